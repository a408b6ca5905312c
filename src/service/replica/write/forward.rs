//! The messages between a follower and the leader for a forwarded request.
//!
//! Each message is a format byte followed by postcard, so the order of fields and variants is fixed. A node that
//! receives another format replies with [`ForwardReply::Refused`].

use bytes::Bytes;
use confman_consensus::raft::Forceable;
use confman_core::base::{NodeId, RequestId, TraceContext};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::{Done, Operation};

/// The format of both messages.
const FORMAT: u8 = 4;

/// A request that a client sent to a follower. The receiver never forwards it again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ForwardRequest {
    pub operation: Operation,
    /// The principal that the follower authenticated.
    pub actor: String,
    pub request_id: RequestId,
    /// How long the follower still waits. This is a duration and not a deadline, because the clocks of two nodes
    /// differ.
    pub wait_ms: u64,
}

/// The leader's reply.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub(crate) enum ForwardReply {
    Done(Done),
    /// Not executed: the receiver is not the leader. A membership change may be partly done; the next leader finishes
    /// it.
    NotLeader,
    /// Not executed.
    Overloaded,
    /// Not executed.
    StorageFull {
        free_bytes: u64,
    },
    OutcomeUnknown,
    /// Not executed: the receiver is about to stop.
    Stopping,
    /// Not executed: the receiver does not understand the request.
    Refused(String),
    /// See [`WriteError::Conflict`](crate::replica::WriteError).
    Conflict(String),
    NoSuchMember(NodeId),
    /// Not executed: the format level of the group is too low.
    UpgradeInProgress,
    /// See `WriteError::Forceable`. New variants go before this one.
    #[serde(skip)]
    Forceable(Forceable),
}

/// Encodes a message.
pub(crate) fn encode(message: &impl Serialize) -> Bytes {
    let encoded = postcard::to_vec(&(FORMAT, message)).expect("plain data into memory always encodes");
    Bytes::from(encoded)
}

/// Encodes a request with its trace context, if it has one.
pub(super) fn encode_request(request: &ForwardRequest, trace: Option<TraceContext>) -> Bytes {
    match trace {
        Some(trace) => encode(&(request, trace)),
        None => encode(request),
    }
}

pub(crate) fn decode_request(bytes: &[u8]) -> Result<(ForwardRequest, Option<TraceContext>), String> {
    let (request, trace): (ForwardRequest, _) = match decode(bytes) {
        Ok(request) => (request, None),
        Err(error) => decode(bytes).map(|(request, trace)| (request, Some(trace))).map_err(|_| error)?,
    };
    // The principal becomes a part of keys in the store, where these characters separate the parts.
    if request.actor.contains(['\0', '\x01']) {
        return Err("its principal has a control character".to_owned());
    }
    Ok((request, trace))
}

/// Decodes a message. The error says what is wrong with it.
pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    match bytes.split_first() {
        Some((&FORMAT, body)) => {
            let (message, rest) = postcard::take_from_bytes(body).map_err(|error| error.to_string())?;
            if rest.is_empty() { Ok(message) } else { Err(format!("{} bytes too many", rest.len())) }
        }
        Some((&format, _)) => Err(format!("format {format}, this node knows {FORMAT}: upgrade the older node")),
        None => Err("empty".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use confman_consensus::raft::{Changed, MemberChange, MembershipRequest};
    use confman_core::base::LogId;
    use confman_core::model::{Applied, Condition, Content, Key, Namespace, Op, Outcome, Revisions, ValueType, Write};
    use expect_test::expect;

    use super::*;

    /// The previous and the next release must use the same encoding.
    #[test]
    fn messages_keep_their_bytes() {
        let at = LogId::new(2, 7);
        let namespace = Namespace::parse("a/b").expect("a namespace");
        let key = Key::parse("k").expect("a key");
        let condition = Condition { if_match: Some(Revisions::OneOf(vec![at])), if_none_match: None };
        let write = Write { condition, ..Write::from(Op::Rollback { namespace, key, revision: at }) };
        let (peer, url) = ("p:1".to_owned(), "http://u".to_owned());
        let change = MemberChange::Replace { old: NodeId(1), node: NodeId(4), peer, url };
        let request = |operation| ForwardRequest {
            operation,
            actor: "dev".to_owned(),
            request_id: RequestId::parse("r").expect("a request id"),
            wait_ms: 300,
        };
        let replies = [
            ForwardReply::Done(Done::Written(Applied { revision: at, outcome: Outcome::Deleted })),
            ForwardReply::Done(Done::MembersChanged(Changed { at: Some(at), pending: true })),
            ForwardReply::NotLeader,
            ForwardReply::Overloaded,
            ForwardReply::StorageFull { free_bytes: 9 },
            ForwardReply::OutcomeUnknown,
            ForwardReply::Stopping,
            ForwardReply::Refused("x".to_owned()),
            ForwardReply::Conflict("y".to_owned()),
            ForwardReply::NoSuchMember(NodeId(4)),
        ];
        let mut bytes = hex::encode(encode(&request(Operation::Write(Arc::new(write))))) + "\n";
        bytes += &hex::encode(encode(&request(Operation::ChangeMembers(MembershipRequest { change, force: true }))));
        for reply in replies {
            bytes += &format!("\n{}", hex::encode(encode(&reply)));
        }
        expect![[r#"
            04000603612f62016b020701010102070000036465760172ac02
            040103010403703a3108687474703a2f2f7501036465760172ac02
            040000020702
            04000101020701
            0401
            0402
            040309
            0404
            0405
            04060178
            04070179
            040804"#]]
        .assert_eq(&bytes);
    }

    #[test]
    fn messages_read_back_and_other_formats_are_refused() {
        let request = ForwardRequest {
            operation: Operation::Write(Arc::new(Write::from(Op::Set {
                namespace: Namespace::parse("a/b").expect("a namespace"),
                key: Key::parse("k").expect("a key"),
                content: Content::new("v", ValueType::Json),
            }))),
            actor: "dev".to_owned(),
            request_id: RequestId::parse("r").expect("a request id"),
            wait_ms: 5000,
        };
        let bytes = encode(&request);
        assert_eq!(decode::<ForwardRequest>(&bytes), Ok(request.clone()));

        assert_eq!(decode_request(&bytes), Ok((request.clone(), None)));
        let trace = TraceContext { trace: 7, span: 8, sampled: true };
        let traced = encode_request(&request, Some(trace));
        assert_eq!(hex::encode(&traced[bytes.len()..]), "070801", "it is appended");
        assert_eq!(decode_request(&traced), Ok((request.clone(), Some(trace))));
        assert!(decode_request(&traced[..traced.len() - 1]).is_err());
        assert!(decode_request(&encode(&ForwardRequest { actor: "a\0b".to_owned(), ..request.clone() })).is_err());

        let reply =
            ForwardReply::Done(Done::Written(Applied { revision: LogId::new(2, 7), outcome: Outcome::Deleted }));
        assert_eq!(decode::<ForwardReply>(&encode(&reply)), Ok(reply));

        let mut newer = bytes.to_vec();
        newer[0] = FORMAT + 1;
        assert!(decode::<ForwardRequest>(&newer).expect_err("another format").contains("upgrade"));
        let mut longer = bytes.to_vec();
        longer.push(0);
        assert!(decode::<ForwardRequest>(&longer).is_err());
        assert!(decode::<ForwardRequest>(&[]).is_err());
        for cut in 1..bytes.len() {
            assert!(decode::<ForwardRequest>(&bytes[..cut]).is_err(), "cut at {cut}");
        }
    }
}
