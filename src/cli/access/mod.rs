//! The commands for credentials and encryption.
//!
//! | file | contents |
//! |---|---|
//! | `profile.rs` | `confman login` and `logout`: saved clusters |
//! | `sso/` | `confman login --sso` and `token`: the tokens of an identity provider |
//! | `key.rs`, `keyring.rs` | `confman key` and `secrets` |
//! | `grant.rs` | `confman grant` |
//! | `revoke.rs`, `whoami.rs` | `confman key revoke` and `whoami` |
//! | `secrets.rs` | random keys, secrets and names |
//! | `tls.rs`, `authority.rs` | `confman tls new`; a certificate authority in a folder |

pub(super) mod authority;
pub(super) mod grant;
pub(super) mod key;
pub(super) mod keyring;
pub(super) mod profile;
mod revoke;
pub(super) mod secrets;
pub(super) mod sso;
pub(super) mod tls;
pub(super) mod whoami;
