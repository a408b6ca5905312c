use std::fmt;

use confman_core::base::{LogId, StorageId};

use super::text::one_line;

/// The reason for a refused handshake, for programs. The numbers are on the wire: never reuse one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub enum RefusalCode {
    /// The caller's message was invalid.
    Malformed = 1,
    /// The nodes have no protocol version in common.
    Versions = 2,
    WrongCluster = 3,
    /// The node at this address is not the one that was called.
    WrongNode = 4,
    /// A node has called itself.
    SelfConnection = 5,
    /// Two nodes have the same id.
    DuplicateNode = 6,
    /// Only the called node has a cluster secret.
    SecretMissing = 7,
    /// Only the caller has a cluster secret.
    SecretUnexpected = 8,
    /// The nodes have different cluster secrets.
    WrongSecret = 9,
    /// The secret is correct, but the node is not admitted yet: this node has no membership to check.
    NotAdmitted = 10,
    /// The secret is correct, but the node is not a member, or no longer one.
    NotMember = 11,
    /// The secret is correct, but the membership has another data directory for this node id.
    OtherDirectory = 12,
    /// A code of a newer version.
    Other = 255,
}

impl RefusalCode {
    pub(super) fn from_wire(byte: u8) -> RefusalCode {
        use RefusalCode::*;
        let known = [
            Malformed,
            Versions,
            WrongCluster,
            WrongNode,
            SelfConnection,
            DuplicateNode,
            SecretMissing,
            SecretUnexpected,
            WrongSecret,
            NotAdmitted,
            NotMember,
            OtherDirectory,
        ];
        known.into_iter().find(|code| *code as u8 == byte).unwrap_or(Other)
    }
}

impl fmt::Display for RefusalCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            RefusalCode::Malformed => "malformed",
            RefusalCode::Versions => "versions",
            RefusalCode::WrongCluster => "wrong-cluster",
            RefusalCode::WrongNode => "wrong-node",
            RefusalCode::SelfConnection => "self-connection",
            RefusalCode::DuplicateNode => "duplicate-node",
            RefusalCode::SecretMissing => "secret-missing",
            RefusalCode::SecretUnexpected => "secret-unexpected",
            RefusalCode::WrongSecret => "wrong-secret",
            RefusalCode::NotAdmitted => "not-admitted",
            RefusalCode::NotMember => "not-member",
            RefusalCode::OtherDirectory => "other-directory",
            RefusalCode::Other => "other",
        })
    }
}

/// A refused handshake: a code for programs, and a message for operators.
///
/// Before the caller has proven that it knows the secret, a refusal contains only the caller's own claims and nothing
/// about the membership. After that it may contain anything.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message} [{code}]")]
pub struct Refusal {
    pub code: RefusalCode,
    pub message: String,
    /// The committed log id up to which the refused node is not a member. Proven with the cluster secret, otherwise
    /// `None`.
    pub as_of: Option<LogId>,
    /// The data directory of the refusing node, covered by the same proof. A cluster restored from a backup may have
    /// the same secret, names and addresses as the original.
    pub storage: Option<StorageId>,
}

impl Refusal {
    /// The maximum length of a message in bytes. Longer ones are cut.
    pub const MESSAGE_BYTES_MAX: usize = 512;

    pub fn new(code: RefusalCode, message: impl AsRef<str>) -> Refusal {
        // The log will contain data from the other node, so this must be a single short line without control
        // characters.
        let message = one_line(message.as_ref(), Refusal::MESSAGE_BYTES_MAX);
        Refusal { code, message, as_of: None, storage: None }
    }
}
