use rand::SeedableRng;

use super::*;

fn name(namespace: &str, key: &str) -> (Namespace, Key) {
    (Namespace::parse(namespace).unwrap(), Key::parse(key).unwrap())
}

fn file(keys: &[u8]) -> MasterKeys {
    MasterKeys::parse(&keys.iter().map(|byte| MasterKey::new([*byte; 32]).line()).collect::<String>()).unwrap()
}

#[test]
fn a_value_opens_only_unaltered_and_in_its_own_entry() {
    let keys = DataKeys::new(&mut Rng::seed_from_u64(1));
    let (namespace, key) = name("a/b", "c");
    let sealed = keys.seal((&namespace, &key), "hunter2", [1; 32]);
    assert_eq!(keys.open((&namespace, &key), &sealed).as_deref(), Ok("hunter2"));
    assert_ne!(keys.seal((&namespace, &key), "hunter2", [2; 32]), sealed);
    for (namespace, key) in [name("a", "b/c"), name("a/b", "d")] {
        assert_eq!(keys.open((&namespace, &key), &sealed), Err(Unopened::Damaged));
    }
    let bytes = BASE64.decode(&sealed).unwrap();
    for position in 0..bytes.len() {
        let mut altered = bytes.clone();
        altered[position] ^= 1;
        assert!(keys.open((&namespace, &key), &BASE64.encode(altered)).is_err(), "byte {position}");
        assert!(keys.open((&namespace, &key), &BASE64.encode(&bytes[..position])).is_err(), "{position} bytes");
    }
}

#[test]
fn after_a_rotation_the_new_master_key_alone_opens_old_values() {
    let mut rng = Rng::seed_from_u64(1);
    let (namespace, key) = name("a", "k");
    let old = DataKeys::new(&mut rng);
    let keyring = old.rotated(&mut rng).wrap(file(&[1, 2]).newest().unwrap(), &mut rng);
    assert!(DataKeys::unwrap(&keyring, &file(&[1])).is_none());
    let new = DataKeys::unwrap(&keyring, &file(&[2])).unwrap();
    assert_eq!(new.open((&namespace, &key), &old.seal((&namespace, &key), "v", [1; 32])).as_deref(), Ok("v"));
    assert_eq!(old.open((&namespace, &key), &new.seal((&namespace, &key), "v", [1; 32])), Err(Unopened::NewerKey));
    let plain = Fingerprint([7; 32]);
    assert!(new.keyed(plain) == old.keyed(plain) && new.keyed(plain) != plain);
}

/// The value was encrypted with Python's `cryptography`.
#[test]
fn the_stored_form_does_not_change() {
    let keys = DataKeys { fingerprints: [0; 32], data: vec![[3; 32]] };
    let (namespace, key) = name("a", "k");
    assert_eq!(
        keys.seal((&namespace, &key), "v", [1; 32]),
        "AQAAAAABAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAc2IHN2hNLQ97bjqu6nmuc0h"
    );
}

#[test]
fn a_key_file_may_be_saved_by_any_editor() {
    let line = MasterKey::new([0xab; 32]).line();
    let saved = format!("\u{feff}# keys\r\n\r\n  {}", line.replace('\n', "\r\n"));
    assert_eq!(MasterKeys::parse(&saved), Ok(file(&[0xab])));
    let error = MasterKeys::parse(&format!("{line}{}", &line[..40])).unwrap_err().to_string();
    assert!(error.starts_with("line 2 ") && !error.contains("abab"), "{error}");
}
