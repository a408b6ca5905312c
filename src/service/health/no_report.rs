//! Why a member has sent no report.

use confman_consensus::peer::{PeerError, RefusalCode};
use confman_core::wire::diagnosis::CallFailure;

/// Words in the errors of the operating system, its resolver and the TLS library. The most specific come first.
const LINK_FAILURES: &[(&[&str], CallFailure)] = &[
    (&["certificate", "tls "], CallFailure::Tls),
    (&["lookup", "look up", "resolve"], CallFailure::HostName),
    (&["too many open files"], CallFailure::NoDescriptors),
    (&["refused"], CallFailure::NotListening),
];
/// The peer protocol has no code for a node that is starting, so its error begins with this text.
const STARTING: &str = "this node is starting";

/// A failed request for the report of a member.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{text}")]
pub struct NoReport {
    pub kind: CallFailure,
    text: String,
}

impl NoReport {
    /// The failure of a call to this address.
    pub(super) fn of_call(error: &PeerError, address: &str) -> NoReport {
        let kind = match error {
            PeerError::Refused(refusal) => match refusal.code {
                RefusalCode::WrongSecret | RefusalCode::SecretMissing | RefusalCode::SecretUnexpected => {
                    CallFailure::Secret
                }
                RefusalCode::OtherDirectory => CallFailure::OtherDirectory,
                RefusalCode::Versions => CallFailure::Versions,
                RefusalCode::NotAdmitted if refusal.message.starts_with(STARTING) => CallFailure::Starting,
                _ => CallFailure::Identity,
            },
            PeerError::Remote(why) if why.starts_with(STARTING) => CallFailure::Starting,
            PeerError::Unreachable(why) | PeerError::Broken(why) => link_failure(&why.replace(address, "")),
            PeerError::Remote(_) | PeerError::TimedOut => CallFailure::Other,
        };
        NoReport { kind, text: error.to_string() }
    }
}

/// A failure without a known cause.
impl From<String> for NoReport {
    fn from(text: String) -> NoReport {
        NoReport { kind: CallFailure::Other, text }
    }
}

fn link_failure(error: &str) -> CallFailure {
    let text = format!("{} ", error.to_lowercase());
    let known = LINK_FAILURES.iter().find(|(words, _)| words.iter().any(|word| text.contains(word)));
    known.map_or(CallFailure::Other, |(_, kind)| *kind)
}

#[cfg(test)]
mod tests {
    use confman_consensus::peer::Refusal;

    use super::*;

    #[test]
    fn neither_an_address_nor_the_text_of_a_refusal_changes_the_kind() {
        let kind = |error: PeerError| NoReport::of_call(&error, "lookup:7500").kind;
        let unreachable = |why: &str| PeerError::Unreachable(format!("connecting to lookup:7500{why}"));
        assert_eq!(kind(unreachable(": Connection refused")), CallFailure::NotListening);
        assert_eq!(kind(unreachable(" took too long")), CallFailure::Other);
        let refused = |code, message| PeerError::Refused(Refusal::new(code, message));
        assert_eq!(kind(refused(RefusalCode::SecretMissing, "no")), CallFailure::Secret);
        assert_eq!(kind(refused(RefusalCode::WrongCluster, "the cluster is [versions]")), CallFailure::Identity);
        assert_eq!(kind(refused(RefusalCode::NotAdmitted, "this node is starting: try again")), CallFailure::Starting);
    }
}
