//! The file of master keys: one key on each line, the newest one last. `#` begins a comment.

use std::fmt;

use confman_core::base::sha256;

use super::cipher::Secret;

/// What a key begins with, so that secret scanners can find leaked ones.
const PREFIX: &str = "cfm_master_";

/// One master key. It is printed as its id.
#[derive(Clone, PartialEq, Eq)]
pub struct MasterKey(Secret);

/// The keys of a file, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MasterKeys(Vec<MasterKey>);

/// It does not quote the line, which may be nearly a key.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {0} is not a master key, which is {PREFIX} and 64 hexadecimal digits")]
pub struct InvalidKeyFile(usize);

impl MasterKey {
    pub fn new(random: [u8; 32]) -> MasterKey {
        MasterKey(random)
    }

    /// A name that tells nothing about the key.
    pub fn id(&self) -> String {
        hex::encode(&sha256(&[b"confman master key", &self.0])[..8])
    }

    /// Its line in the file.
    pub fn line(&self) -> String {
        format!("{PREFIX}{} # {}\n", hex::encode(self.0), self.id())
    }

    pub(super) fn secret(&self) -> &Secret {
        &self.0
    }
}

impl fmt::Debug for MasterKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.id())
    }
}

impl MasterKeys {
    pub fn parse(text: &str) -> Result<MasterKeys, InvalidKeyFile> {
        let lines = text.trim_start_matches('\u{feff}').lines().map(|line| line.split('#').next().unwrap_or("").trim());
        let parse = |(number, line): (usize, &str)| {
            let mut secret = [0; 32];
            let decoded = line.strip_prefix(PREFIX).and_then(|digits| hex::decode_to_slice(digits, &mut secret).ok());
            decoded.map(|()| MasterKey(secret)).ok_or(InvalidKeyFile(number))
        };
        (1..).zip(lines).filter(|(_, line)| !line.is_empty()).map(parse).collect::<Result<_, _>>().map(MasterKeys)
    }

    pub fn newest(&self) -> Option<&MasterKey> {
        self.0.last()
    }

    pub fn ids(&self) -> Vec<String> {
        self.0.iter().map(MasterKey::id).collect()
    }

    pub(crate) fn find(&self, id: &str) -> Option<&MasterKey> {
        self.0.iter().find(|key| key.id() == id)
    }
}
