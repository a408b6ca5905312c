//! AES-256-GCM, with a key of its own for each message: HKDF-SHA-256 (RFC 5869) of a secret and a random salt.

use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce};
use ring::hkdf::{HKDF_SHA256, Salt};

pub(super) type Secret = [u8; 32];

/// The salt, the ciphertext and the tag. `context` is authenticated, and not included.
pub(super) fn encrypt(secret: &Secret, salt: [u8; 32], context: &[u8], plain: &[u8]) -> Vec<u8> {
    let mut bytes = [&salt, plain].concat();
    let tag = key(secret, &salt).seal_in_place_separate_tag(nonce(), Aad::from(context), &mut bytes[salt.len()..]);
    bytes.extend(tag.expect("a value is far below the limit of GCM").as_ref());
    bytes
}

/// `None` if the secret or the context is another one, or if the bytes were altered.
pub(super) fn decrypt(secret: &Secret, context: &[u8], bytes: &[u8]) -> Option<Vec<u8>> {
    let (salt, encrypted) = bytes.split_first_chunk()?;
    let mut plain = encrypted.to_vec();
    let length = key(secret, salt).open_in_place(nonce(), Aad::from(context), &mut plain).ok()?.len();
    plain.truncate(length);
    Some(plain)
}

fn key(secret: &Secret, salt: &[u8; 32]) -> LessSafeKey {
    let extracted = Salt::new(HKDF_SHA256, salt).extract(secret);
    LessSafeKey::new(extracted.expand(&[b"confman secret"], &AES_256_GCM).expect("HKDF can yield 32 bytes").into())
}

/// Each key is used once.
fn nonce() -> Nonce {
    Nonce::assume_unique_for_key([0; NONCE_LEN])
}
