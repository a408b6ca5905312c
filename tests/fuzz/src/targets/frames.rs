//! Frames between nodes: single frames, handshakes with an attacker in the middle, and forwarded writes.

use bytes::Bytes;
use confman_consensus::peer::{
    Acceptor, Addresses, Claims, Credentials, FRAME_FORMAT, Frame, FrameKind, FrameRole, Identity, Initiator, Lane,
    PeerClaim, PeerGuard, Refusal, Remote, Step, VERSIONS,
};
use confman_core::base::limits::HELLO_BYTES_MAX;
use confman_core::base::{GroupId, LogId, NodeId, StorageId, WallTime};
use confman_core::config::Secret;
use confman_core::model::{Key, Namespace, Op};

use super::input::Input;
use super::memory::bounded;
use super::node::FakeNode;

/// The memory limit for decoding a frame. It does not depend on the length of the frame.
const FRAME_MEMORY: usize = 4 << 10;
/// The memory limit of one node for one frame of a handshake.
const HANDSHAKE_MEMORY: usize = 64 << 10;
/// Set in the byte of the role if a log time follows the header.
const HAS_TIME: u8 = 0x80;
const TIME_BYTES: usize = 8;

pub fn run(data: &[u8]) {
    let mut input = Input::new(data);
    match input.u8() % 5 {
        0 => {
            read(input.rest());
        }
        1 => summed(&mut input),
        2 => altered(&mut input),
        3 => handshake(&mut input),
        _ => forwarded(input.rest()),
    }
}

/// Decodes a frame. Encoding it again with its log time must return the same bytes.
fn read(bytes: &[u8]) -> Option<Frame> {
    let bytes = Bytes::copy_from_slice(bytes);
    let mut heard = None;
    let frame = bounded(FRAME_MEMORY, || Frame::decode_with(bytes.clone(), |time| heard = Some(time))).ok()?;
    let encoded = frame.encode_at(heard.unwrap_or(WallTime(0)));
    if heard == Some(WallTime(0)) {
        assert_eq!(encoded.len() + TIME_BYTES, bytes.len(), "a log time of zero is left out");
    } else {
        assert_eq!(encoded, bytes, "a frame with two encodings");
    }
    Some(frame)
}

/// Any header and body with a correct checksum. It must be decoded if and only if its format, kind and role exist,
/// and it has the log time that it announces.
fn summed(input: &mut Input<'_>) {
    let (format, kind, role) = (input.u8() % 4, input.u8(), input.u8());
    let mut bytes = vec![format, kind, role];
    bytes.extend_from_slice(&input.u64().to_le_bytes());
    bytes.extend_from_slice(&input.u32().to_le_bytes());
    let body = input.rest();
    let sum = crc32c::crc32c_append(crc32c::crc32c(&bytes), body);
    bytes.extend_from_slice(&sum.to_le_bytes());
    bytes.extend_from_slice(body);
    let is_kind = FrameKind::ALL.into_iter().any(|known| known as u8 == kind);
    let exists = format == FRAME_FORMAT && is_kind && role & !HAS_TIME <= 3;
    let is_whole = role & HAS_TIME == 0 || body.len() >= TIME_BYTES;
    assert_eq!(read(&bytes).is_some(), exists && is_whole, "format {format}, kind {kind}, role {role}");
}

/// A frame with one changed byte must be refused.
fn altered(input: &mut Input<'_>) {
    let kind = FrameKind::ALL[input.below(FrameKind::ALL.len())];
    let roles = [FrameRole::Request, FrameRole::Response, FrameRole::Failure, FrameRole::Rejection];
    let role = roles[input.below(roles.len())];
    let (call, group, at, mask) = (input.u64(), GroupId(input.u32()), input.u16(), input.u8().max(1));
    let frame = Frame { kind, role, call, group, body: Bytes::copy_from_slice(input.rest()) };
    let mut bytes = frame.encode().to_vec();
    assert_eq!(read(&bytes), Some(frame));
    let at = usize::from(at) % bytes.len();
    bytes[at] ^= mask;
    assert_eq!(read(&bytes), None, "byte {at} was changed");
}

struct AdmitAll;

impl PeerGuard for AdmitAll {
    fn admit(&self, _: &PeerClaim) -> Result<(), Refusal> {
        Ok(())
    }
}

const CALLER: (NodeId, StorageId) = (NodeId(1), StorageId(11));
/// The log id of the membership that the caller claims to use.
const CALLERS_MEMBERS: LogId = LogId::new(3, 33);
const CALLED: (NodeId, StorageId) = (NodeId(2), StorageId(22));

fn claims() -> Claims {
    let addresses = Addresses { peer: "10.0.0.1:7500".to_owned(), url: "http://10.0.0.1:7400".to_owned() };
    Claims { members_at: Some(CALLERS_MEMBERS), addresses: Some(addresses) }
}

fn credentials((node, storage): (NodeId, StorageId)) -> Credentials {
    let identity = Identity { cluster: "test".to_owned(), node, storage };
    Credentials { identity, secret: Some(Secret("a secret of the cluster".to_owned())), versions: VERSIONS }
}

/// A handshake between two nodes that know the secret, with an attacker between them who does not. The attacker
/// replays, alters, reflects, drops and invents frames. If a node opens its link, the other end must be the other
/// node, on the requested lane.
fn handshake(input: &mut Input<'_>) {
    let lane = [Lane::Control, Lane::Append, Lane::Bulk][input.below(3)];
    let (mut initiator, hello) = Initiator::start(credentials(CALLER), CALLED.0, lane, [1; 32], claims());
    let mut acceptor = Acceptor::new(credentials(CALLED), [2; 32]);
    // All frames that either node has sent so far.
    let mut said = vec![hello];
    let (mut initiator_done, mut acceptor_done, mut proven) = (false, false, false);
    let expected = |(node, storage), members_at| Remote { node, storage, lane, version: VERSIONS.max, members_at };
    for _ in 0..12 {
        let choice = input.u8();
        let to_acceptor = choice & 1 == 0;
        let frame = match choice >> 1 & 3 {
            0 | 1 => said[input.below(said.len())].clone(),
            2 => {
                let mut body = said[input.below(said.len())].get(6..).unwrap_or_default().to_vec();
                let (at, mask) = (input.below(body.len()), input.u8());
                if let Some(byte) = body.get_mut(at) {
                    *byte ^= mask;
                }
                body.extend_from_slice(input.piece());
                sealed(&body)
            }
            _ => sealed(input.piece()),
        };
        let step = if to_acceptor {
            if acceptor_done {
                continue;
            }
            bounded(HANDSHAKE_MEMORY, || acceptor.on_frame(&frame, &AdmitAll))
        } else {
            if initiator_done {
                continue;
            }
            bounded(HANDSHAKE_MEMORY, || initiator.on_frame(&frame, &AdmitAll))
        };
        let done = match step {
            Step::Send(bytes) => {
                proven |= !to_acceptor;
                say(&mut said, bytes);
                false
            }
            Step::Ignore => false,
            Step::Open { remote, send } => {
                let (who, members_at) = if to_acceptor { (CALLER, Some(CALLERS_MEMBERS)) } else { (CALLED, None) };
                assert_eq!(remote, expected(who, members_at), "to_acceptor {to_acceptor}");
                assert!(proven, "a link was opened and nobody has proven anything");
                assert!(to_acceptor || acceptor_done, "the caller was welcomed by nobody");
                send.into_iter().for_each(|bytes| say(&mut said, bytes));
                true
            }
            Step::Refuse { refusal, send } => {
                is_fit_for_a_log(&refusal);
                say(&mut said, send);
                true
            }
            Step::Refused(refusal) => {
                is_fit_for_a_log(&refusal);
                true
            }
        };
        if to_acceptor {
            acceptor_done |= done;
        } else {
            initiator_done |= done;
        }
    }
}

fn say(said: &mut Vec<Bytes>, bytes: Bytes) {
    assert!(bytes.len() <= HELLO_BYTES_MAX, "a handshake frame of {} bytes, which nobody reads", bytes.len());
    said.push(bytes);
}

fn is_fit_for_a_log(refusal: &Refusal) {
    let message = &refusal.message;
    assert!(message.len() <= Refusal::MESSAGE_BYTES_MAX && !message.contains(char::is_control), "{message:?}");
}

/// A handshake frame with this body: format, kind 0, checksum.
fn sealed(body: &[u8]) -> Bytes {
    let sum = crc32c::crc32c(body).to_le_bytes();
    [&[FRAME_FORMAT, 0][..], &sum, body].concat().into()
}

/// A write that another node forwards. The proposed operations must only contain valid names.
fn forwarded(body: &[u8]) {
    let node = FakeNode::new();
    let answer = node.run(node.services.main().handle_forward(Bytes::copy_from_slice(body)));
    assert!(!answer.is_empty());
    for op in node.seen.proposed() {
        has_names(&op);
    }
}

/// Checks that the names in `op` are valid. Parsing the text of a name must return the same name.
pub fn has_names(op: &Op) {
    for namespace in op.namespaces() {
        assert_eq!(Namespace::parse(namespace.as_str()).as_ref(), Ok(namespace), "an invalid name was proposed");
    }
    let keys = match op {
        Op::Set { key, .. } | Op::Delete { key, .. } | Op::Rollback { key, .. } => vec![key],
        Op::Txn(txn) => txn.ops().iter().map(|op| op.name().1).collect(),
        _ => Vec::new(),
    };
    for key in keys {
        assert_eq!(Key::parse(key.as_str()).as_ref(), Ok(key), "an invalid name was proposed");
    }
}
