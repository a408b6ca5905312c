//! API keys of the cluster. The state contains only hashes of their secrets.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Grants, InvalidName, Key};
use crate::base::{LogId, WallTime};

/// The SHA-256 of a secret.
pub type SecretHash = [u8; 32];

/// The maximum number of secrets of a key: the current one, and those that [`Op::RotateApiKey`](super::Op) kept.
const SECRETS_MAX: usize = 32;

/// The name of an API key: a letter or digit, followed by up to 63 of `A-Z a-z 0-9 . _ @ -`. Decoding fails for any
/// other text.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct ApiKeyName(String);

impl ApiKeyName {
    pub fn parse(text: &str) -> Result<ApiKeyName, InvalidName> {
        ApiKeyName::try_from(text.to_owned())
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl TryFrom<String> for ApiKeyName {
    type Error = InvalidName;

    fn try_from(text: String) -> Result<ApiKeyName, InvalidName> {
        let mut bytes = text.bytes();
        let is_valid = text.len() <= 64
            && bytes.next().is_some_and(|byte| byte.is_ascii_alphanumeric())
            && bytes.all(|byte| byte.is_ascii_alphanumeric() || b"._@-".contains(&byte));
        let rule = "the name of an API key is a letter or digit, followed by up to 63 of A-Z a-z 0-9 . _ @ -";
        if is_valid { Ok(ApiKeyName(text)) } else { Err(InvalidName(rule.to_owned())) }
    }
}

impl From<&ApiKeyName> for Key {
    fn from(name: &ApiKeyName) -> Key {
        Key::parse(&name.0).expect("every name of an API key is a valid key")
    }
}

impl fmt::Display for ApiKeyName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// An API key to create.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewApiKey {
    pub name: ApiKeyName,
    /// The author of what is written with it.
    pub principal: String,
    pub grants: Grants,
    pub expires_at: Option<WallTime>,
    pub secret: SecretHash,
}

/// The state of an API key. Its grants never change, so a secret has the same rights as long as it is valid.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApiKeyState {
    pub name: ApiKeyName,
    pub principal: String,
    pub grants: Grants,
    pub created_at: WallTime,
    pub created_by: String,
    /// The log time from which on no secret is valid.
    pub expires_at: Option<WallTime>,
    /// The command that created it or last changed its secrets.
    pub revision: LogId,
    /// The current one first.
    secrets: Vec<Secret>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Secret {
    hash: SecretHash,
    /// The log time from which on it is not valid.
    until: Option<WallTime>,
}

/// What authenticated a request. Apply checks the request against it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Credential {
    /// An API key of the cluster. It may have been revoked in the meantime.
    Key { name: ApiKeyName, secret: SecretHash },
    /// The grants of a token from an identity provider. The node has verified it.
    Token(Grants),
}

impl ApiKeyState {
    pub(super) fn new(new: &NewApiKey, created_by: &str, created_at: WallTime, revision: LogId) -> ApiKeyState {
        let NewApiKey { name, principal, grants, expires_at, secret } = new.clone();
        let secrets = vec![Secret { hash: secret, until: None }];
        ApiKeyState {
            name,
            principal,
            grants,
            created_at,
            created_by: created_by.to_owned(),
            expires_at,
            revision,
            secrets,
        }
    }

    /// The key with a new secret. The current one stays valid for `keep_old`.
    pub(super) fn rotated(&self, hash: SecretHash, keep_old: Duration, now: WallTime, revision: LogId) -> ApiKeyState {
        let old_until = now.after(keep_old);
        let old = self.secrets.iter().map(|secret| Secret {
            until: Some(secret.until.map_or(old_until, |until| until.min(old_until))),
            ..secret.clone()
        });
        let valid = old.filter(|secret| secret.until > Some(now)).take(SECRETS_MAX - 1);
        let secrets = [Secret { hash, until: None }].into_iter().chain(valid).collect();
        ApiKeyState { secrets, revision, ..self.clone() }
    }

    /// Whether the key has this secret, and it is valid at this log time.
    pub fn accepts(&self, hash: &SecretHash, now: WallTime) -> bool {
        let is_before = |end: Option<WallTime>| end.is_none_or(|end| now < end);
        is_before(self.expires_at) && self.secrets.iter().any(|secret| secret.hash == *hash && is_before(secret.until))
    }

    /// The hashes of all its secrets, valid or not.
    pub fn secrets(&self) -> impl Iterator<Item = &SecretHash> {
        self.secrets.iter().map(|secret| &secret.hash)
    }

    /// The log times at which one of its secrets, or all of them, cease to be valid.
    pub fn ends(&self) -> impl Iterator<Item = WallTime> {
        self.secrets.iter().map(|secret| secret.until).chain([self.expires_at]).flatten()
    }

    /// What the audit log shows of it, as canonical JSON. It does not contain secrets.
    pub fn describe(&self) -> String {
        #[derive(Serialize)]
        #[serde(rename_all = "camelCase")]
        struct Description<'a> {
            #[serde(skip_serializing_if = "Option::is_none")]
            expires_at: Option<String>,
            grants: Vec<String>,
            principal: &'a str,
        }
        let described = Description {
            expires_at: self.expires_at.map(|time| time.to_string()),
            grants: match self.grants.is_empty() {
                true => vec!["backups".to_owned()],
                false => self.grants.iter().map(ToString::to_string).collect(),
            },
            principal: &self.principal,
        };
        serde_json::to_string(&described).expect("texts always become JSON")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::testing::grants;

    #[test]
    fn a_name_is_also_a_key() {
        for good in ["a", "ci@build", "0_x.y-z", "n".repeat(64).as_str()] {
            assert_eq!(Key::from(&ApiKeyName::parse(good).unwrap()).as_str(), good);
        }
        for bad in ["", "-a", ".", "a/b", "a b", "ä", "n".repeat(65).as_str()] {
            assert!(ApiKeyName::parse(bad).is_err(), "{bad}");
            assert!(postcard::from_bytes::<ApiKeyName>(&postcard::to_vec(bad).unwrap()).is_err(), "{bad}");
        }
    }

    #[test]
    fn old_secrets_end_when_they_were_said_to() {
        let new = NewApiKey {
            name: ApiKeyName::parse("ci").unwrap(),
            principal: "ci@build".to_owned(),
            grants: grants("writer:a"),
            expires_at: Some(WallTime(1000)),
            secret: [1; 32],
        };
        let key = ApiKeyState::new(&new, "root", WallTime(10), LogId::new(1, 1));
        assert!(key.accepts(&[1; 32], WallTime(999)) && !key.accepts(&[1; 32], WallTime(1000)));
        assert!(!key.accepts(&[2; 32], WallTime(10)));
        let kept = key.rotated([2; 32], Duration::from_millis(50), WallTime(100), LogId::new(1, 2));
        assert!(kept.accepts(&[1; 32], WallTime(149)) && !kept.accepts(&[1; 32], WallTime(150)));
        assert!(kept.accepts(&[2; 32], WallTime(999)) && !kept.accepts(&[2; 32], WallTime(1000)));
        assert_eq!(kept.ends().collect::<Vec<_>>(), [WallTime(150), WallTime(1000)]);
        // A later rotation does not prolong the first secret, and can end both at once.
        let again = kept.rotated([3; 32], Duration::from_secs(1), WallTime(120), LogId::new(1, 3));
        assert!(!again.accepts(&[1; 32], WallTime(150)) && again.accepts(&[2; 32], WallTime(999)));
        let none = again.rotated([4; 32], Duration::ZERO, WallTime(130), LogId::new(1, 4));
        assert_eq!(none.secrets().collect::<Vec<_>>(), [&[4; 32]]);
        // Frequent rotations do not end a secret early.
        let many = (5_u8..20).fold(none, |key, secret| {
            key.rotated([secret; 32], Duration::from_millis(50), WallTime(140), LogId::new(1, secret.into()))
        });
        assert!((4..20).all(|secret| many.accepts(&[secret; 32], WallTime(189))));
    }
}
