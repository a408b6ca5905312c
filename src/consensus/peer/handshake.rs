//! The handshake, in which two nodes identify themselves and prove that they know the secret of the cluster. This
//! module has no I/O: it receives and returns bytes.
//!
//! ```text
//! initiator                                                         acceptor
//!     | -- Hello: versions, cluster, node, storage, expects, lane, nonce --> |
//!     | <-- Challenge: version, nonce -------------------------------------- |
//!     | -- Proof: HMAC(secret, "initiator", Hello, Challenge) -------------> |  its guard decides
//!     | <-- Welcome: node, storage, HMAC(secret, "acceptor", all of it) ---- |
//!     |  its guard decides                                                   |
//! ```
//!
//! Instead of the next message, either side can send a Refusal and close the link. Both nonces are new, so recorded
//! messages cannot be replayed. The labels in the proofs differ, so a proof cannot be reflected. The proofs cover every
//! byte of the conversation, including both identities. The acceptor reveals its identity only after the caller has
//! proven that it knows the secret. The secret authenticates only the handshake. Later frames are neither encrypted nor
//! authenticated, so peers need a private network.
//!
//! The format of these messages (format byte, kind 0, CRC-32C, postcard) never changes, because they negotiate the
//! versions. A later version may append fields. Unknown fields are ignored, but the proofs cover them. Hello was
//! extended in this way with the caller's membership, and later with its addresses. Refusal was extended with the log
//! id up to which the caller is not a member. This extension has its own proof, because the refused node may stop
//! serving requests.
//!
//! A message that is identical to the previous one is ignored, because networks can repeat messages.

use bytes::{BufMut, Bytes, BytesMut};
use confman_core::base::limits::HELLO_BYTES_MAX;
use confman_core::base::{Level, LogId, NodeId, StorageId};
use confman_core::config::Secret;
use hmac::{Hmac, KeyInit, Mac};
use serde::{Deserialize, Serialize};
use sha2::Sha256;

use super::frame::{FRAME_FORMAT, FrameError, KIND_HANDSHAKE, check_format};
use super::refusal::{Refusal, RefusalCode};
use super::text::one_line;
use super::{Addresses, Identity, Lane, PeerClaim, PeerGuard};

/// The protocol versions that a node supports after the handshake, from `min` to `max`. They are its format levels. A
/// node that cannot read the formats of its cluster is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Versions {
    pub min: u16,
    pub max: u16,
}

/// The versions of a node whose cluster does not use the newest level yet.
pub const VERSIONS: Versions = Versions::new(Level::OLDEST_SERVED, Level::NEWEST);

impl Versions {
    /// The versions of a node that can read formats up to `newest`, in a cluster at level `used`.
    pub const fn new(used: Level, newest: Level) -> Versions {
        Versions { min: used.0, max: newest.0 }
    }

    /// The newest version that both nodes support.
    fn common(self, other: Versions) -> Option<u16> {
        let newest = self.max.min(other.max);
        (newest >= self.min && newest >= other.min).then_some(newest)
    }
}

/// A random number for a single handshake.
pub type Nonce = [u8; 32];
type Tag = [u8; 32];

/// The identity and the secret of a node.
#[derive(Clone, Debug)]
pub struct Credentials {
    pub identity: Identity,
    /// Both nodes must have the same secret, or none.
    pub secret: Option<Secret>,
    pub versions: Versions,
}

/// The other node after a successful handshake.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Remote {
    pub node: NodeId,
    pub storage: StorageId,
    pub lane: Lane,
    /// The protocol version of the link.
    pub version: u16,
    /// The caller's membership.
    pub members_at: Option<LogId>,
}

impl Remote {
    /// The claim of a caller, for the guard.
    pub(super) fn claim<'a>(&self, addresses: Option<&'a Addresses>) -> PeerClaim<'a> {
        let Remote { node, storage, members_at, .. } = *self;
        PeerClaim { node, storage, members_at, addresses, was_called: false }
    }
}

/// What to do after a frame was received.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Send this, then continue.
    Send(Bytes),
    /// Nothing. The frame was a repetition.
    Ignore,
    /// The handshake has succeeded. If there is something to send, send it first.
    Open { remote: Remote, send: Option<Bytes> },
    /// This node refuses the other one: send this, then close the link.
    Refuse { refusal: Refusal, send: Bytes },
    /// The other node refuses this one: close the link.
    Refused(Refusal),
}

impl Step {
    fn refuse(code: RefusalCode, message: impl AsRef<str>) -> Step {
        Step::refuse_with(Refusal::new(code, message), &())
    }

    fn refuse_with(refusal: Refusal, extension: &impl Serialize) -> Step {
        let send = encode_with(&Message::Refusal { code: refusal.code as u8, message: &refusal.message }, extension);
        Step::Refuse { refusal, send }
    }
}

#[derive(Debug, Serialize, Deserialize)]
enum Message<'a> {
    Hello(#[serde(borrow)] Hello<'a>),
    Challenge { version: u16, nonce: Nonce },
    Proof { tag: Option<Tag> },
    Welcome { node: NodeId, storage: StorageId, tag: Option<Tag> },
    Refusal { code: u8, message: &'a str },
}

#[derive(Debug, Serialize, Deserialize)]
struct Hello<'a> {
    versions: Versions,
    cluster: &'a str,
    node: NodeId,
    storage: StorageId,
    /// The node that the caller wants to connect to.
    expects: NodeId,
    lane: u8,
    has_secret: bool,
    nonce: Nonce,
}

/// Fields after Hello that describe the caller.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Claims {
    /// The caller's membership.
    pub members_at: Option<LogId>,
    pub addresses: Option<Addresses>,
}

/// Longer addresses are not sent, because the message must fit in [`HELLO_BYTES_MAX`].
const ADDRESSES_BYTES_MAX: usize = 1 << 10;

impl Claims {
    fn decode(hello: &[u8]) -> Claims {
        // Each field was added in a later version than the one before.
        let mut claims = Claims::default();
        let Ok((_, extension)) = decode_with(hello) else { return claims };
        let Ok((members_at, extension)) = postcard::take_from_bytes(extension) else { return claims };
        claims.members_at = members_at;
        claims.addresses = postcard::take_from_bytes(extension).ok().and_then(|(addresses, _later_fields)| addresses);
        claims
    }
}

/// The fields after a Refusal that is based on the membership.
#[derive(Debug, Serialize, Deserialize)]
struct RefusalExtension {
    as_of: LogId,
    storage: StorageId,
    tag: Option<Tag>,
}

fn encode(message: &Message<'_>) -> Bytes {
    encode_with(message, &())
}

fn encode_with(message: &Message<'_>, extension: &impl Serialize) -> Bytes {
    // These types contain no map and no sequence of unknown length, so postcard cannot fail.
    let body = postcard::to_vec(&(message, extension)).expect("a handshake message is plain data");
    let mut out = BytesMut::with_capacity(6 + body.len());
    out.put_u8(FRAME_FORMAT);
    out.put_u8(KIND_HANDSHAKE);
    out.put_u32_le(crc32c::crc32c(&body));
    out.put_slice(&body);
    out.freeze()
}

fn decode(bytes: &[u8]) -> Result<Message<'_>, FrameError> {
    decode_with(bytes).map(|(message, _later_fields)| message)
}

/// A message and the bytes after it. Borrows from `bytes`: nothing is allocated.
fn decode_with(bytes: &[u8]) -> Result<(Message<'_>, &[u8]), FrameError> {
    check_format(bytes)?;
    if bytes.len() > HELLO_BYTES_MAX {
        return Err(FrameError::TooLong(bytes.len()));
    }
    let Some((&[_, KIND_HANDSHAKE, c0, c1, c2, c3], body)) = bytes.split_first_chunk::<6>() else {
        return Err(FrameError::Handshake);
    };
    if crc32c::crc32c(body) != u32::from_le_bytes([c0, c1, c2, c3]) {
        return Err(FrameError::Checksum);
    }
    postcard::take_from_bytes(body).map_err(|_| FrameError::Handshake)
}

/// The fields after a message, if its sender supports them.
fn decode_extension<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Option<T> {
    let (_, extension) = decode_with(bytes).ok()?;
    postcard::take_from_bytes(extension).ok().map(|(extension, _later_fields)| extension)
}

/// The refusal in a handshake frame, if it contains one. It may also arrive after the acceptor has opened the link.
pub(super) fn refusal_in(bytes: &[u8]) -> Option<Refusal> {
    match decode(bytes) {
        Ok(Message::Refusal { code, message }) => Some(Refusal::new(RefusalCode::from_wire(code), message)),
        _ => None,
    }
}

/// The side that creates a proof. Each has its own label, so a reflected proof is invalid.
#[derive(Clone, Copy)]
enum Role {
    Initiator,
    Acceptor,
    /// An acceptor that refuses the caller.
    Refuser,
}

/// The proof that `role` knows `secret`. It covers the whole conversation. `welcome` is the identity of the acceptor.
fn mac(
    secret: &Secret,
    role: Role,
    hello: &[u8],
    challenge: &[u8],
    welcome: Option<(NodeId, StorageId)>,
) -> Hmac<Sha256> {
    // HMAC accepts keys of any length (RFC 2104, section 2).
    let mut mac = Hmac::<Sha256>::new_from_slice(secret.0.as_bytes()).expect("HMAC takes any key");
    mac.update(match role {
        Role::Initiator => b"confman peer handshake, initiator",
        Role::Acceptor => b"confman peer handshake, acceptor.",
        Role::Refuser => b"confman peer handshake, refuser..",
    });
    // The lengths ensure that different conversations never have the same bytes.
    for part in [hello, challenge] {
        mac.update(&(part.len() as u64).to_le_bytes());
        mac.update(part);
    }
    if let Some((node, storage)) = welcome {
        mac.update(&node.0.to_le_bytes());
        mac.update(&storage.0.to_le_bytes());
    }
    mac
}

/// The acceptor's proof that the caller is not a member as of this committed log id. Also covers its data directory.
fn refusal_mac(secret: &Secret, hello: &[u8], challenge: &[u8], as_of: LogId, storage: StorageId) -> Hmac<Sha256> {
    let mut mac = mac(secret, Role::Refuser, hello, challenge, None);
    mac.update(&storage.0.to_le_bytes());
    mac.update(&as_of.term.0.to_le_bytes());
    mac.update(&as_of.index.0.to_le_bytes());
    mac
}

/// Checks a proof in constant time. Without a secret there must not be one.
fn proves(expected: Option<Hmac<Sha256>>, tag: Option<Tag>) -> bool {
    match (expected, tag) {
        (Some(mac), Some(tag)) => mac.verify_slice(&tag).is_ok(),
        (None, None) => true,
        (Some(_), None) | (None, Some(_)) => false,
    }
}

fn versions_refusal(format: u8) -> Step {
    Step::refuse(
        RefusalCode::Versions,
        format!(
            "handshake format {format} is newer than {FRAME_FORMAT}, the newest format that this node can read: \
             upgrade this node"
        ),
    )
}

fn malformed(error: &FrameError) -> Step {
    match error {
        FrameError::NewerFormat(format) => versions_refusal(*format),
        _ => Step::refuse(
            RefusalCode::Malformed,
            "invalid handshake message: check that this is the peer port of a confman node",
        ),
    }
}

const WRONG_SECRET: &str =
    "the cluster secrets of the two nodes differ: set the same peer secret on all nodes of the cluster";

/// The side that connects.
pub struct Initiator {
    credentials: Credentials,
    expects: NodeId,
    lane: Lane,
    hello: Bytes,
    nonce: Nonce,
    /// The challenge, after it was result, and its version.
    challenge: Option<(Bytes, u16)>,
}

impl Initiator {
    /// Starts a handshake with the node that is expected at the other end. Returns the first frame to send.
    pub fn start(
        credentials: Credentials,
        expects: NodeId,
        lane: Lane,
        nonce: Nonce,
        mut claims: Claims,
    ) -> (Initiator, Bytes) {
        let identity = &credentials.identity;
        let hello = Message::Hello(Hello {
            versions: credentials.versions,
            cluster: &identity.cluster,
            node: identity.node,
            storage: identity.storage,
            expects,
            lane: lane as u8,
            has_secret: credentials.secret.is_some(),
            nonce,
        });
        claims.addresses = claims.addresses.filter(|it| it.peer.len() + it.url.len() <= ADDRESSES_BYTES_MAX);
        let hello = encode_with(&hello, &claims);
        let initiator = Initiator { credentials, expects, lane, hello: hello.clone(), nonce, challenge: None };
        (initiator, hello)
    }

    /// Handles a frame. `Open`, `Refuse` and `Refused` end the handshake.
    pub fn on_frame(&mut self, bytes: &Bytes, guard: &dyn PeerGuard) -> Step {
        match (decode(bytes), &self.challenge) {
            (Ok(Message::Refusal { code, message }), _) => {
                let (as_of, storage) = self.refused_by(bytes).unzip();
                Step::Refused(Refusal { as_of, storage, ..Refusal::new(RefusalCode::from_wire(code), message) })
            }
            (Ok(Message::Challenge { version, nonce }), None) => self.on_challenge(bytes, version, nonce),
            (Ok(Message::Challenge { .. }), Some((result, _))) if result == bytes => Step::Ignore,
            (Ok(Message::Welcome { node, storage, tag }), Some((challenge, version))) => {
                self.on_welcome(challenge, *version, node, storage, tag, guard)
            }
            (Ok(_), _) => malformed(&FrameError::Handshake),
            (Err(error), _) => malformed(&error),
        }
    }

    /// The log id up to which the refusal is valid, and the data directory of the node that sent it, if both are
    /// proven.
    fn refused_by(&self, refusal: &[u8]) -> Option<(LogId, StorageId)> {
        let (challenge, _) = self.challenge.as_ref()?;
        let RefusalExtension { as_of, storage, tag } = decode_extension(refusal)?;
        let secret = self.credentials.secret.as_ref();
        let expected = secret.map(|secret| refusal_mac(secret, &self.hello, challenge, as_of, storage));
        proves(expected, tag).then_some((as_of, storage))
    }

    fn on_challenge(&mut self, bytes: &Bytes, version: u16, nonce: Nonce) -> Step {
        let Versions { min, max } = self.credentials.versions;
        if !(min..=max).contains(&version) {
            return Step::refuse(
                RefusalCode::Versions,
                format!("protocol version {version} was chosen, but the caller supports {min} to {max}"),
            );
        }
        if nonce == self.nonce {
            return Step::refuse(
                RefusalCode::WrongSecret,
                "the caller received its own nonce: the message was reflected",
            );
        }
        let secret = self.credentials.secret.as_ref();
        let tag = secret.map(|s| mac(s, Role::Initiator, &self.hello, bytes, None).finalize().into_bytes().into());
        self.challenge = Some((bytes.clone(), version));
        Step::Send(encode(&Message::Proof { tag }))
    }

    fn on_welcome(
        &self,
        challenge: &Bytes,
        version: u16,
        node: NodeId,
        storage: StorageId,
        tag: Option<Tag>,
        guard: &dyn PeerGuard,
    ) -> Step {
        let secret = self.credentials.secret.as_ref();
        let expected = secret.map(|s| mac(s, Role::Acceptor, &self.hello, challenge, Some((node, storage))));
        if !proves(expected, tag) {
            return Step::refuse(RefusalCode::WrongSecret, WRONG_SECRET);
        }
        if storage == self.credentials.identity.storage {
            return Step::refuse(RefusalCode::SelfConnection, self_connection(self.expects));
        }
        if node != self.expects {
            return Step::refuse(
                RefusalCode::WrongNode,
                format!("node {node} responded instead of node {}: check the peer addresses", self.expects),
            );
        }
        if let Err(refusal) =
            guard.admit(&PeerClaim { node, storage, members_at: None, addresses: None, was_called: true })
        {
            return Step::refuse_with(refusal, &());
        }
        Step::Open { remote: Remote { node, storage, lane: self.lane, version, members_at: None }, send: None }
    }
}

fn self_connection(expects: NodeId) -> String {
    format!("the peer address of node {expects} is the caller's own address: correct it")
}

/// The side that accepts a connection.
pub struct Acceptor {
    credentials: Credentials,
    nonce: Nonce,
    claimed: Option<NodeId>,
    caller: Option<Caller>,
}

/// The content of Hello, which is not proven yet.
struct Caller {
    remote: Remote,
    addresses: Option<Addresses>,
    hello: Bytes,
    challenge: Bytes,
}

impl Acceptor {
    pub fn new(credentials: Credentials, nonce: Nonce) -> Acceptor {
        Acceptor { credentials, nonce, claimed: None, caller: None }
    }

    /// The node id that the caller claims, for logs. It is proven only when the link is open.
    pub fn claimed(&self) -> Option<NodeId> {
        self.claimed
    }

    /// Handles a frame. `Open`, `Refuse` and `Refused` end the handshake.
    pub fn on_frame(&mut self, bytes: &Bytes, guard: &dyn PeerGuard) -> Step {
        match (decode(bytes), &self.caller) {
            (Ok(Message::Refusal { code, message }), _) => {
                Step::Refused(Refusal::new(RefusalCode::from_wire(code), message))
            }
            (Ok(Message::Hello(hello)), None) => {
                self.claimed = Some(hello.node);
                match self.on_hello(bytes, &hello) {
                    Ok((caller, challenge)) => {
                        self.caller = Some(caller);
                        Step::Send(challenge)
                    }
                    Err(refusal) => Step::refuse_with(refusal, &()),
                }
            }
            (Ok(Message::Hello(_)), Some(caller)) if caller.hello == *bytes => Step::Ignore,
            (Ok(Message::Proof { tag }), Some(caller)) => self.on_proof(caller, tag, guard),
            (Ok(_), _) => malformed(&FrameError::Handshake),
            (Err(error), _) => malformed(&error),
        }
    }

    // The caller has proven nothing yet, so responses contain only its own claims.
    fn on_hello(&self, bytes: &Bytes, hello: &Hello<'_>) -> Result<(Caller, Bytes), Refusal> {
        let own = &self.credentials.identity;
        if hello.cluster != own.cluster {
            let message = format!(
                "the caller belongs to cluster \"{}\", but the called node does not: check the cluster name of both \
                 nodes, and the peer address",
                one_line(hello.cluster, 64)
            );
            return Err(Refusal::new(RefusalCode::WrongCluster, message));
        }
        let Some(version) = self.credentials.versions.common(hello.versions) else {
            let (ours, theirs) = (self.credentials.versions, hello.versions);
            let message = format!(
                "the caller supports protocol versions {} to {}, the called node {} to {}: upgrade the older node",
                theirs.min, theirs.max, ours.min, ours.max
            );
            return Err(Refusal::new(RefusalCode::Versions, message));
        };
        if hello.storage == own.storage {
            return Err(Refusal::new(RefusalCode::SelfConnection, self_connection(hello.expects)));
        }
        if hello.expects != own.node {
            let message = format!("this is not node {}: check its peer address", hello.expects);
            return Err(Refusal::new(RefusalCode::WrongNode, message));
        }
        let Some(lane) = Lane::from_wire(hello.lane) else {
            return Err(Refusal::new(
                RefusalCode::Versions,
                format!("unknown lane {}: upgrade the called node", hello.lane),
            ));
        };
        match (hello.has_secret, self.credentials.secret.is_some()) {
            (false, true) => {
                let message = "the called node has a cluster secret, but the caller has none: set the same secret on \
                               both";
                return Err(Refusal::new(RefusalCode::SecretMissing, message));
            }
            (true, false) => {
                let message = "the caller has a cluster secret, but the called node has none: set the same secret on \
                               both";
                return Err(Refusal::new(RefusalCode::SecretUnexpected, message));
            }
            (true, true) | (false, false) => {}
        }
        if hello.nonce == self.nonce {
            return Err(Refusal::new(
                RefusalCode::WrongSecret,
                "the called node received its own nonce: the message was reflected",
            ));
        }
        let challenge = encode(&Message::Challenge { version, nonce: self.nonce });
        let Claims { members_at, addresses } = Claims::decode(bytes);
        let remote = Remote { node: hello.node, storage: hello.storage, lane, version, members_at };
        Ok((Caller { remote, addresses, hello: bytes.clone(), challenge: challenge.clone() }, challenge))
    }

    fn on_proof(&self, caller: &Caller, tag: Option<Tag>, guard: &dyn PeerGuard) -> Step {
        let own = &self.credentials.identity;
        let secret = self.credentials.secret.as_ref();
        let expected = secret.map(|s| mac(s, Role::Initiator, &caller.hello, &caller.challenge, None));
        if !proves(expected, tag) {
            return Step::refuse(RefusalCode::WrongSecret, WRONG_SECRET);
        }
        let remote = caller.remote;
        if remote.node == own.node {
            let message = format!("two nodes are configured as node {}: give each its own id", own.node);
            return Step::refuse(RefusalCode::DuplicateNode, message);
        }
        if let Err(refusal) = guard.admit(&remote.claim(caller.addresses.as_ref())) {
            let Some(as_of) = refusal.as_of else { return Step::refuse_with(refusal, &()) };
            let storage = own.storage;
            let proof = secret.map(|secret| refusal_mac(secret, &caller.hello, &caller.challenge, as_of, storage));
            let tag = proof.map(|proof| proof.finalize().into_bytes().into());
            return Step::refuse_with(refusal, &RefusalExtension { as_of, storage, tag });
        }
        let who = (own.node, own.storage);
        let tag = secret.map(|s| {
            mac(s, Role::Acceptor, &caller.hello, &caller.challenge, Some(who)).finalize().into_bytes().into()
        });
        let welcome = encode(&Message::Welcome { node: own.node, storage: own.storage, tag });
        Step::Open { remote, send: Some(welcome) }
    }
}

#[cfg(test)]
mod tests;

#[cfg(test)]
mod pinned {
    use confman_core::base::pins::Pins;

    use super::*;

    #[test]
    fn bytes() {
        Pins::verify("handshake", |pins| {
            pins.check_with("Message", &mut |message: Message<'static>, observed| {
                observed.fact("frame", &hex::encode(encode(&message)));
            });
            pins.check_with("Claims", &mut |(members_at, addresses), observed| {
                observed.fact("sent as", &hex::encode(postcard::to_vec(&Claims { members_at, addresses }).unwrap()));
            });
            for byte in 0..=u8::MAX {
                let code = RefusalCode::from_wire(byte);
                if code as u8 == byte {
                    pins.check_codec(&format!("RefusalCode.{code:?}"), &mut |_, _| Ok(vec![byte]));
                }
                if let Some(lane) = Lane::from_wire(byte) {
                    pins.check_codec(&format!("Lane.{lane:?}"), &mut |_, _| Ok(vec![byte]));
                }
            }
            pins.check::<RefusalExtension>("RefusalExtension");
        });
    }
}
