//! The encryption of secrets. Nothing here does I/O.
//!
//! A master key is in a file on each node. It encrypts the keyring, which the cluster stores: numbered data keys, and
//! a key for the fingerprints of requests. A data key encrypts values. So a new master key rewrites only the keyring.
//!
//! The first secret creates the keyring, in group 0. In other modules:
//!
//! - The node that receives a secret encrypts it (`features/submit.rs`). The leader encrypts plain values that a write would
//!   put over own or inherited secrets (`replica/prepare/sealing.rs`).
//! - A relayed response with a secret is encrypted for its way to the gateway.
//! - Erased values count as sealed too (`model/content.rs`), and so does a plain value whose entry has been a secret since.
//!   Reads find that in the history (`keys/conceal.rs`). `audit/json.rs` withholds the digests against which a guess could be tested.
//! - An entry whose references have used a secret counts as sealed. Its reader needs the right on each source
//!   (`routing/references.rs`).

mod cipher;
mod master;
#[cfg(test)]
mod tests;

use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD as BASE64;
use confman_core::host::Rng;
use confman_core::model::{Fingerprint, Key, Keyring, Namespace};
pub use master::{InvalidKeyFile, MasterKey, MasterKeys};
use rand::RngExt;
use ring::hmac;
use serde::{Deserialize, Serialize};

use self::cipher::Secret;

/// The maximum length of a secret. Its encrypted form is a third longer, and is within the limit of any value.
pub const SECRET_BYTES_MAX: usize = confman_core::base::limits::SECRET_BYTES_MAX;
/// The first byte of an encrypted value. The number of its data key follows, in four bytes.
const FORMAT: u8 = 1;
const HEADER_BYTES: usize = 5;
/// Stands for a data key that was lost, so that no number is used twice.
const LOST: Secret = [0; 32];
const KEYRING: &[u8] = b"keyring";

/// The content of a [`Keyring`].
#[derive(Clone, Serialize, Deserialize)]
pub struct DataKeys {
    fingerprints: Secret,
    /// Oldest first. Never empty.
    data: Vec<Secret>,
}

/// Why a value cannot be decrypted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unopened {
    /// Its data key is newer than this keyring.
    NewerKey,
    /// It was altered, or belongs to another entry.
    Damaged,
}

impl DataKeys {
    pub fn new(rng: &mut Rng) -> DataKeys {
        DataKeys { fingerprints: rng.random(), data: vec![rng.random()] }
    }

    /// With one more data key, which encrypts from now on.
    pub fn rotated(&self, rng: &mut Rng) -> DataKeys {
        DataKeys { data: self.data.iter().copied().chain([rng.random()]).collect(), ..*self }
    }

    /// The successor of a keyring whose master key is lost.
    pub(crate) fn after_loss(lost: &Keyring, rng: &mut Rng) -> DataKeys {
        DataKeys { fingerprints: rng.random(), data: vec![LOST; lost.data_keys as usize] }.rotated(rng)
    }

    pub(crate) fn has_losses(&self) -> bool {
        self.data[0] == LOST
    }

    /// Whether the data key of a value was lost.
    pub(crate) fn has_lost(&self, sealed: &str) -> bool {
        key_number(sealed).and_then(|number| self.data.get(number)) == Some(&LOST)
    }

    pub fn wrap(&self, master: &MasterKey, rng: &mut Rng) -> Keyring {
        let plain = postcard::to_vec(self).expect("plain data into memory always encodes");
        let wrapped = cipher::encrypt(master.secret(), rng.random(), KEYRING, &plain);
        Keyring { master_key: master.id(), data_keys: self.data.len() as u32, wrapped }
    }

    /// `None` without the master key of the keyring.
    pub fn unwrap(keyring: &Keyring, masters: &MasterKeys) -> Option<DataKeys> {
        let plain = cipher::decrypt(masters.find(&keyring.master_key)?.secret(), KEYRING, &keyring.wrapped)?;
        postcard::from_bytes(&plain).ok()
    }

    /// The encrypted form of a value. It is bound to its entry, but not to a revision: a rollback copies it.
    pub fn seal(&self, name: (&Namespace, &Key), value: &str, salt: [u8; 32]) -> String {
        let number = self.data.len() - 1;
        let header = [&[FORMAT][..], &(number as u32).to_be_bytes()].concat();
        let encrypted = cipher::encrypt(&self.data[number], salt, &context(&header, name), value.as_bytes());
        BASE64.encode([header, encrypted].concat())
    }

    pub fn open(&self, name: (&Namespace, &Key), sealed: &str) -> Result<String, Unopened> {
        let bytes = BASE64.decode(sealed).map_err(|_| Unopened::Damaged)?;
        let (header @ [_, number @ ..], encrypted) =
            bytes.split_first_chunk::<HEADER_BYTES>().ok_or(Unopened::Damaged)?;
        let key = self.data.get(u32::from_be_bytes(*number) as usize).ok_or(Unopened::NewerKey)?;
        let plain = cipher::decrypt(key, &context(header, name), encrypted).ok_or(Unopened::Damaged)?;
        String::from_utf8(plain).map_err(|_| Unopened::Damaged)
    }

    /// False if the value was encrypted with a newer data key.
    pub fn has_key_of(&self, sealed: &str) -> bool {
        key_number(sealed).is_none_or(|number| number < self.data.len())
    }

    /// A fingerprint that does not allow to test guesses of its request. Rotation does not change it.
    pub fn keyed(&self, Fingerprint(plain): Fingerprint) -> Fingerprint {
        let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &self.fingerprints), &plain);
        Fingerprint(tag.as_ref().try_into().expect("SHA-256 has 32 bytes"))
    }
}

/// No name contains a zero byte.
fn context(header: &[u8], (namespace, key): (&Namespace, &Key)) -> Vec<u8> {
    [header, namespace.as_str().as_bytes(), &[0], key.as_str().as_bytes()].concat()
}

fn key_number(sealed: &str) -> Option<usize> {
    // Eight digits are the header, and one more byte.
    let start = BASE64.decode(sealed.get(..8)?).ok()?;
    Some(u32::from_be_bytes(start.get(1..HEADER_BYTES)?.try_into().ok()?) as usize)
}
