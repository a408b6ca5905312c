use bytes::{Buf, BufMut, Bytes, BytesMut};
use confman_core::base::{GroupId, WallTime, limits};

/// The frame format that this node writes, and the newest that it can read.
pub const FRAME_FORMAT: u8 = 1;
/// Format, kind, role, call id, group, checksum.
const HEADER_BYTES: usize = 1 + 1 + 1 + 8 + 4 + 4;
/// The maximum size of a body, so that the whole frame fits in [`limits::FRAME_BYTES_MAX`].
pub const BODY_BYTES_MAX: usize = limits::FRAME_BYTES_MAX - HEADER_BYTES - TIME_BYTES;
/// Set in the byte of the role if a log time follows the header.
const HAS_TIME: u8 = 0x80;
const TIME_BYTES: usize = 8;
/// The kind of handshake frames (`handshake.rs`). No call may use it.
pub(super) const KIND_HANDSHAKE: u8 = 0;

/// The kind of a call. The numbers are on the wire: never reuse one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub enum FrameKind {
    /// Raft: log entries and heartbeats.
    Append = 1,
    /// Raft: a candidate requests a vote.
    Vote = 2,
    /// Raft: asks whether this node would vote for the sender (Ongaro's thesis, section 9.6).
    PreVote = 3,
    /// Raft: the leader asks this node to become the leader.
    TransferLeader = 4,
    /// A follower asks the leader for the index that a linearizable read must see.
    ReadIndex = 5,
    /// A chunk of a snapshot.
    SnapshotChunk = 6,
    /// A client's write, forwarded to the leader.
    Forward = 7,
    /// Asks a node about itself. Answered even by a node without a membership.
    Probe = 8,
    /// Asks for the status of a node.
    Status = 9,
    /// Redeems a ticket that this node has issued. It can be used only once.
    Ticket = 10,
    /// A request to a replica of a group, from a node that may have none.
    Group = 11,
}

impl FrameKind {
    pub const ALL: [FrameKind; 11] = [
        FrameKind::Append,
        FrameKind::Vote,
        FrameKind::PreVote,
        FrameKind::TransferLeader,
        FrameKind::ReadIndex,
        FrameKind::SnapshotChunk,
        FrameKind::Forward,
        FrameKind::Probe,
        FrameKind::Status,
        FrameKind::Ticket,
        FrameKind::Group,
    ];

    fn from_wire(byte: u8) -> Option<FrameKind> {
        FrameKind::ALL.into_iter().find(|kind| *kind as u8 == byte)
    }

    /// Whether a request may be executed twice. Raft is designed for networks that repeat messages. A repeated ticket
    /// request costs at most the ticket, and the client gets another one. The receiver ignores repetitions of forwarded
    /// writes (see [`RepeatWindow`](super::RepeatWindow)).
    pub fn is_idempotent(self) -> bool {
        !matches!(self, FrameKind::Forward | FrameKind::Group)
    }
}

/// The role of a frame within a call. The numbers are on the wire.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum FrameRole {
    Request = 0,
    /// The response of the service.
    Response = 1,
    /// The service returned an error. The body is its message.
    Failure = 2,
    /// The request was not executed. The body says why.
    Rejection = 3,
}

impl FrameRole {
    const ALL: [FrameRole; 4] = [FrameRole::Request, FrameRole::Response, FrameRole::Failure, FrameRole::Rejection];

    fn from_wire(byte: u8) -> Option<FrameRole> {
        FrameRole::ALL.into_iter().find(|role| *role as u8 == byte)
    }
}

/// A message between nodes after the handshake.
///
/// On the wire, little-endian: format `u8`, kind `u8`, role `u8`, call id `u64`, group `u32`, CRC-32C `u32` of
/// everything before it and of the body, then the body. The link delimits frames. In a cluster with several groups,
/// the body is preceded by the highest log time that the sender has heard of, `u64`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Frame {
    pub kind: FrameKind,
    pub role: FrameRole,
    /// Increases within a link. A response has the id of its request.
    pub call: u64,
    pub group: GroupId,
    pub body: Bytes,
}

/// An invalid frame. Its link must be closed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FrameError {
    #[error("a frame of {0} bytes, shorter than its header")]
    TooShort(usize),
    #[error("a frame of {0} bytes, more than {max}", max = limits::FRAME_BYTES_MAX)]
    TooLong(usize),
    #[error(
        "frame format {0} is newer than {FRAME_FORMAT}, the newest format that this node can read: upgrade this node"
    )]
    NewerFormat(u8),
    #[error("invalid frame format {0}")]
    UnknownFormat(u8),
    #[error("unknown frame kind {0}")]
    UnknownKind(u8),
    #[error("unknown frame role {0}")]
    UnknownRole(u8),
    #[error("wrong checksum of a frame")]
    Checksum,
    #[error("invalid handshake message")]
    Handshake,
}

impl Frame {
    /// Encodes the frame. The caller must have checked that the body fits in [`BODY_BYTES_MAX`].
    pub fn encode(&self) -> Bytes {
        self.encode_at(WallTime(0))
    }

    /// Encodes the frame with a log time, unless that is zero.
    pub fn encode_at(&self, heard: WallTime) -> Bytes {
        let time = if heard.0 == 0 { &[][..] } else { &heard.0.to_le_bytes() };
        assert!(self.body.len() <= BODY_BYTES_MAX, "the body of a frame has {} bytes", self.body.len());
        let mut out = BytesMut::with_capacity(HEADER_BYTES + time.len() + self.body.len());
        out.put_u8(FRAME_FORMAT);
        out.put_u8(self.kind as u8);
        out.put_u8(self.role as u8 | if time.is_empty() { 0 } else { HAS_TIME });
        out.put_u64_le(self.call);
        out.put_u32_le(self.group.0);
        let sum = crc32c::crc32c_append(crc32c::crc32c_append(crc32c::crc32c(&out), time), &self.body);
        out.put_u32_le(sum);
        out.put_slice(time);
        out.put_slice(&self.body);
        out.freeze()
    }

    /// Decodes a frame. Its body shares the memory of `bytes`, so nothing is allocated.
    pub fn decode(bytes: Bytes) -> Result<Frame, FrameError> {
        Frame::decode_with(bytes, |_| ())
    }

    /// Decodes a frame, and passes its log time to `hear` if it has one.
    pub fn decode_with(bytes: Bytes, hear: impl FnOnce(WallTime)) -> Result<Frame, FrameError> {
        check_format(&bytes)?;
        if bytes.len() < HEADER_BYTES {
            return Err(FrameError::TooShort(bytes.len()));
        }
        if bytes.len() > limits::FRAME_BYTES_MAX {
            return Err(FrameError::TooLong(bytes.len()));
        }
        let mut body = bytes.slice(HEADER_BYTES..);
        let sum = crc32c::crc32c_append(crc32c::crc32c(&bytes[..HEADER_BYTES - 4]), &body);
        let mut header = &bytes[1..HEADER_BYTES];
        let kind = header.get_u8();
        let role = header.get_u8();
        let call = header.get_u64_le();
        let group = GroupId(header.get_u32_le());
        if header.get_u32_le() != sum {
            return Err(FrameError::Checksum);
        }
        let kind = FrameKind::from_wire(kind).ok_or(FrameError::UnknownKind(kind))?;
        let has_time = role & HAS_TIME != 0;
        let role = FrameRole::from_wire(role & !HAS_TIME).ok_or(FrameError::UnknownRole(role))?;
        if has_time {
            hear(WallTime(body.try_get_u64_le().map_err(|_| FrameError::TooShort(bytes.len()))?));
        }
        Ok(Frame { kind, role, call, group, body })
    }

    /// Whether these bytes claim to be a handshake message and not part of a call.
    pub(super) fn is_handshake(bytes: &[u8]) -> bool {
        bytes.get(1) == Some(&KIND_HANDSHAKE)
    }
}

/// The first byte of a frame determines its format.
pub(super) fn check_format(bytes: &[u8]) -> Result<(), FrameError> {
    match bytes.first() {
        None => Err(FrameError::TooShort(0)),
        Some(&FRAME_FORMAT) => Ok(()),
        Some(&newer) if newer > FRAME_FORMAT => Err(FrameError::NewerFormat(newer)),
        Some(&unknown) => Err(FrameError::UnknownFormat(unknown)),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn frames() -> impl Strategy<Value = Frame> {
        let kinds = prop::sample::select(FrameKind::ALL.to_vec());
        let roles = prop::sample::select(FrameRole::ALL.to_vec());
        (kinds, roles, any::<u64>(), any::<u32>(), prop::collection::vec(any::<u8>(), 0..200)).prop_map(
            |(kind, role, call, group, body)| Frame { kind, role, call, group: GroupId(group), body: body.into() },
        )
    }

    #[test]
    fn a_log_time_follows_the_header() {
        let frame =
            Frame { kind: FrameKind::Group, role: FrameRole::Request, call: 7, group: GroupId(2), body: "x".into() };
        let (bytes, mut heard) = (frame.encode_at(WallTime(0x0102)), None);
        assert_eq!(bytes[..3], [1, 11, 0x80 | FrameRole::Request as u8]);
        assert_eq!(bytes[HEADER_BYTES..], [2, 1, 0, 0, 0, 0, 0, 0, b'x']);
        assert_eq!(Frame::decode_with(bytes, |time| heard = Some(time)), Ok(frame));
        assert_eq!(heard, Some(WallTime(0x0102)));
    }

    proptest! {
        #[test]
        fn decoding_reverses_encoding(frame in frames()) {
            prop_assert_eq!(Frame::decode(frame.encode()), Ok(frame));
        }

        #[test]
        fn arbitrary_bytes_never_panic(mut bytes in prop::collection::vec(any::<u8>(), 0..100)) {
            let _ = Frame::decode(bytes.clone().into());
            if let Some(first) = bytes.first_mut() {
                *first = FRAME_FORMAT;
            }
            let _ = Frame::decode(bytes.into());
        }

        #[test]
        fn every_flipped_bit_is_detected(frame in frames(), at in any::<prop::sample::Index>(), bit in 0..8u8) {
            let mut bytes = frame.encode().to_vec();
            let at = at.index(bytes.len());
            bytes[at] ^= 1 << bit;
            prop_assert!(Frame::decode(bytes.into()).is_err());
        }

        #[test]
        fn every_truncation_is_detected(frame in frames(), keep in any::<prop::sample::Index>()) {
            let bytes = frame.encode();
            prop_assert!(Frame::decode(bytes.slice(..keep.index(bytes.len()))).is_err());
        }
    }

    #[test]
    fn the_wire_format_does_not_change() {
        let frame = Frame {
            kind: FrameKind::Vote,
            role: FrameRole::Response,
            call: 0x0102,
            group: GroupId(7),
            body: Bytes::from_static(b"yes"),
        };
        assert_eq!(hex::encode(frame.encode()), "0102010201000000000000070000002ab49979796573");
    }

    #[test]
    fn a_newer_format_is_refused_with_advice() {
        let frame = Frame {
            kind: FrameKind::Probe,
            role: FrameRole::Request,
            call: 1,
            group: GroupId::MAIN,
            body: Bytes::new(),
        };
        let mut bytes = frame.encode().to_vec();
        bytes[0] = FRAME_FORMAT + 1;
        let error = Frame::decode(bytes.into()).expect_err("a newer format");
        assert_eq!(error, FrameError::NewerFormat(2));
        assert!(error.to_string().contains("upgrade this node"), "{error}");
    }

    #[test]
    fn a_frame_above_the_size_limit_is_refused() {
        let bytes = vec![FRAME_FORMAT; limits::FRAME_BYTES_MAX + 1];
        assert_eq!(Frame::decode(bytes.into()), Err(FrameError::TooLong(limits::FRAME_BYTES_MAX + 1)));
    }

    #[test]
    fn no_call_has_the_kind_of_the_handshake() {
        assert_eq!(FrameKind::from_wire(KIND_HANDSHAKE), None);
        assert!(FrameKind::ALL.into_iter().all(|kind| FrameKind::from_wire(kind as u8) == Some(kind)));
    }
}

#[cfg(test)]
mod pinned {
    use confman_core::base::pins::Pins;

    use super::*;

    #[test]
    fn bytes() {
        Pins::verify("frames", |pins| {
            let kinds = FrameKind::ALL.map(|kind| format!("{kind:?}"));
            let roles = FrameRole::ALL.map(|role| format!("{role:?}"));
            for name in kinds.iter().chain(&roles) {
                pins.check_codec(name, &mut |bytes, observed| {
                    let mut heard = WallTime(0);
                    let frame =
                        Frame::decode_with(bytes.into(), |time| heard = time).map_err(|error| error.to_string())?;
                    observed.value(&(&frame, heard));
                    Ok(frame.encode_at(heard).to_vec())
                });
            }
        });
    }
}
