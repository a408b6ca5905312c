//! The file `tokens.toml`, beside `profiles.toml`. That file cannot have the tokens: released commands refuse unknown
//! members.

use std::collections::BTreeMap;
use std::fs::{DirBuilder, File, OpenOptions, TryLockError};
use std::io;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use confman_real::{Readers, replace_file};
use serde::{Deserialize, Serialize};

use super::provider::request_timeout;
use super::tokens::Token;
use crate::access::profile;
use crate::{Failure, input};

/// The time between two attempts to take the lock.
const LOCK_PAUSE: Duration = Duration::from_millis(20);

/// The tokens of a profile, and what their renewal needs.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct SignIn {
    /// Those of the profile at the sign-in. An older command can change the profile, and does not know this file.
    pub addresses: Vec<String>,
    pub client_id: String,
    pub audience: String,
    pub token_endpoint: String,
    pub revocation_endpoint: Option<String>,
    pub refresh_token: Option<String>,
    /// Absent if the provider has ended the sign-in.
    pub token: Option<Token>,
}

#[derive(Default, Serialize, Deserialize)]
struct Content {
    #[serde(default)]
    profiles: BTreeMap<String, SignIn>,
}

/// Readers need no lock, because the file is replaced atomically.
pub(super) struct Store {
    path: PathBuf,
}

/// The right to spend a refresh token, and to write the file. It ends when this is dropped, or with the process.
pub(super) struct Locked<'a> {
    store: &'a Store,
    _lock: File,
}

impl Store {
    pub fn beside_profiles() -> Result<Store, Failure> {
        Ok(Store { path: profile::path()?.with_file_name("tokens.toml") })
    }

    pub fn exists(&self) -> bool {
        self.path.exists()
    }

    /// The sign-in of a profile, if it was made for these addresses.
    pub fn get(&self, name: &str, addresses: &[String]) -> Result<Option<SignIn>, Failure> {
        Ok(self.read()?.profiles.remove(name).filter(|sign_in| sign_in.addresses == addresses))
    }

    fn read(&self) -> Result<Content, Failure> {
        let path = self.path.display();
        match input::file(&self.path) {
            // The error of the parser can quote a token.
            Ok(text) => toml::from_str(&text).map_err(|_| {
                Failure::invalid(format!("{path} is damaged")).advise("Remove it, and run `confman login NAME --sso`")
            }),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Content::default()),
            Err(error) => Err(Failure::invalid(format!("cannot read {path}: {error}"))),
        }
    }

    /// Waits for the lock, long enough for some requests of other commands with this timeout.
    pub fn lock(&self, timeout: Duration) -> Result<Locked<'_>, Failure> {
        self.lock_within(request_timeout(timeout).saturating_mul(3))
    }

    /// The lock has a file of its own, which is never replaced.
    pub fn lock_within(&self, wait: Duration) -> Result<Locked<'_>, Failure> {
        let path = self.path.with_extension("lock");
        let cannot = |error: io::Error| Failure::failed(format!("cannot lock {}: {error}", path.display()));
        DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(path.parent().unwrap_or(Path::new(".")))
            .map_err(cannot)?;
        let file = OpenOptions::new().create(true).append(true).mode(0o600).open(&path).map_err(cannot)?;
        let began = Instant::now();
        loop {
            match file.try_lock() {
                Ok(()) => return Ok(Locked { store: self, _lock: file }),
                Err(TryLockError::Error(error)) => return Err(cannot(error)),
                Err(TryLockError::WouldBlock) if began.elapsed() > wait => {
                    return Err(Failure::unavailable(format!("another command keeps {} locked", path.display())));
                }
                Err(TryLockError::WouldBlock) => std::thread::sleep(LOCK_PAUSE),
            }
        }
    }
}

impl Locked<'_> {
    /// Saves or removes the sign-in of a profile. Returns the previous one.
    pub fn set(&self, name: &str, sign_in: Option<SignIn>) -> Result<Option<SignIn>, Failure> {
        let mut content = self.store.read()?;
        let previous = match sign_in {
            Some(sign_in) => content.profiles.insert(name.to_owned(), sign_in),
            None if content.profiles.contains_key(name) => content.profiles.remove(name),
            None => return Ok(None),
        };
        let (path, text) = (&self.store.path, toml::to_string(&content).expect("text and small numbers are TOML"));
        replace_file(path, text.as_bytes(), Readers::Owner)
            .map_err(|error| Failure::failed(format!("cannot write {}: {error}", path.display())))?;
        Ok(previous)
    }
}
