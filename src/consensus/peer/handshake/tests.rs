use std::sync::Mutex;

use proptest::prelude::*;

use super::*;

/// Admits the listed nodes, each with its storage id.
struct Members(Vec<(u64, u128)>);

impl PeerGuard for Members {
    fn admit(&self, peer: &PeerClaim<'_>) -> Result<(), Refusal> {
        let node = peer.node;
        match self.0.iter().find(|(id, _)| *id == node.0) {
            None => {
                let message = format!("node {node} is not a member: add it with `cluster add`");
                let as_of = (!peer.was_called).then_some(AS_OF);
                Err(Refusal { as_of, ..Refusal::new(RefusalCode::NotAdmitted, message) })
            }
            Some((_, known)) if *known != peer.storage.0 => {
                let message = format!("node {node} has another data directory than the one that joined");
                Err(Refusal::new(RefusalCode::NotAdmitted, message))
            }
            Some(_) => Ok(()),
        }
    }
}

const AS_OF: LogId = LogId::new(3, 33);

fn members() -> Members {
    Members(vec![(1, 11), (2, 22), (3, 33)])
}

fn credentials(node: u64) -> Credentials {
    Credentials {
        identity: Identity { cluster: "blue".into(), node: NodeId(node), storage: StorageId(u128::from(node) * 11) },
        secret: Some(Secret("correct horse".into())),
        versions: VERSIONS,
    }
}

struct Session {
    initiator: Initiator,
    acceptor: Acceptor,
    hello: Bytes,
}

fn session(caller: Credentials, called: Credentials) -> Session {
    session_expecting(caller, called, 2)
}

fn session_expecting(caller: Credentials, called: Credentials, expects: u64) -> Session {
    let (initiator, hello) = Initiator::start(caller, NodeId(expects), Lane::Append, [1; 32], Claims::default());
    Session { initiator, acceptor: Acceptor::new(called, [2; 32]), hello }
}

fn sent(step: Step) -> Bytes {
    match step {
        Step::Send(bytes) | Step::Open { send: Some(bytes), .. } => bytes,
        other => panic!("nothing to send in {other:?}"),
    }
}

/// Runs a handshake, and returns the last steps of the initiator and of the acceptor.
fn run(mut session: Session, guard_of_caller: &dyn PeerGuard, guard_of_called: &dyn PeerGuard) -> (Step, Step) {
    let mut to_acceptor = session.hello.clone();
    loop {
        let theirs = session.acceptor.on_frame(&to_acceptor, guard_of_called);
        let back = match &theirs {
            Step::Send(bytes) | Step::Open { send: Some(bytes), .. } | Step::Refuse { send: bytes, .. } => {
                bytes.clone()
            }
            other => panic!("the acceptor has nothing to say: {other:?}"),
        };
        let ours = session.initiator.on_frame(&back, guard_of_caller);
        match ours {
            Step::Send(bytes) => to_acceptor = bytes,
            Step::Refuse { ref send, .. } => {
                let theirs = session.acceptor.on_frame(send, guard_of_called);
                return (ours, theirs);
            }
            _ => return (ours, theirs),
        }
    }
}

/// Checks that the acceptor refuses, and that the initiator receives the same refusal.
fn acceptor_refuses(session: Session, code: RefusalCode, says: &str) -> String {
    let (ours, theirs) = run(session, &members(), &members());
    let Step::Refuse { refusal, .. } = theirs else { panic!("not refused: {theirs:?}") };
    assert_eq!(refusal.code, code);
    assert!(refusal.message.contains(says), "{}", refusal.message);
    let storage = refusal.as_of.map(|_| StorageId(22));
    assert_eq!(ours, Step::Refused(Refusal { storage, ..refusal.clone() }));
    refusal.message
}

/// Checks that the initiator refuses, and that the acceptor receives the same refusal.
fn initiator_refuses(session: Session, guard: &dyn PeerGuard, code: RefusalCode, says: &str) {
    let (ours, theirs) = run(session, guard, &members());
    let Step::Refuse { refusal, .. } = ours else { panic!("not refused: {ours:?}") };
    assert_eq!(refusal.code, code);
    assert!(refusal.message.contains(says), "{}", refusal.message);
    assert_eq!(theirs, Step::Refused(refusal));
}

#[test]
fn two_members_identify_each_other() {
    for secret in [None, Some(Secret("correct horse".into()))] {
        let with = |node| Credentials { secret: secret.clone(), ..credentials(node) };
        let (ours, theirs) = run(session(with(1), with(2)), &members(), &members());
        let remote = |node: u64| Remote {
            node: NodeId(node),
            storage: StorageId(u128::from(node) * 11),
            lane: Lane::Append,
            version: VERSIONS.max,
            members_at: None,
        };
        assert_eq!(ours, Step::Open { remote: remote(2), send: None });
        assert!(matches!(theirs, Step::Open { remote: found, .. } if found == remote(1)), "{theirs:?}");
    }
}

#[test]
fn a_caller_sends_its_membership_and_its_addresses() {
    /// Records the claims of callers.
    #[derive(Default)]
    struct Hears(Mutex<Vec<Claims>>);
    impl PeerGuard for Hears {
        fn admit(&self, peer: &PeerClaim<'_>) -> Result<(), Refusal> {
            self.0.lock().unwrap().push(Claims { members_at: peer.members_at, addresses: peer.addresses.cloned() });
            Ok(())
        }
    }
    let members_at = Some(LogId::new(7, 70));
    let at = |url: String| Some(Addresses { peer: "db-3.internal:7500".into(), url });
    for (addresses, heard) in [
        (at("http://db-3:7400".into()), at("http://db-3:7400".into())),
        (None, None),
        (at("x".repeat(HELLO_BYTES_MAX)), None),
    ] {
        let claims = Claims { members_at, addresses };
        let (initiator, hello) = Initiator::start(credentials(1), NodeId(2), Lane::Append, [1; 32], claims);
        let hears = Hears::default();
        let (_, theirs) =
            run(Session { initiator, acceptor: Acceptor::new(credentials(2), [2; 32]), hello }, &members(), &hears);
        assert!(matches!(theirs, Step::Open { remote, .. } if remote.members_at == members_at), "{theirs:?}");
        assert_eq!(*hears.0.lock().unwrap(), [Claims { members_at, addresses: heard }]);
    }
}

#[test]
fn fields_that_older_versions_do_not_send_are_empty() {
    let (_, hello) = Initiator::start(credentials(1), NodeId(2), Lane::Append, [1; 32], Claims::default());
    let message = decode(&hello).unwrap();
    let members_at = Some(LogId::new(7, 70));
    assert_eq!(Claims::decode(&encode_with(&message, &())), Claims::default());
    assert_eq!(Claims::decode(&encode_with(&message, &members_at)), Claims { members_at, addresses: None });
}

#[test]
fn a_refusal_by_membership_needs_a_proof() {
    for secret in [None, Some(Secret("correct horse".into()))] {
        let with = |node| Credentials { secret: secret.clone(), ..credentials(node) };
        let (ours, _) = run(session(with(9), with(2)), &members(), &members());
        assert!(matches!(&ours, Step::Refused(refusal) if refusal.as_of == Some(AS_OF)), "{ours:?}");
        assert!(matches!(&ours, Step::Refused(refusal) if refusal.storage == Some(StorageId(22))), "{ours:?}");
    }
    let Session { mut initiator, mut acceptor, hello } = session(credentials(9), credentials(2));
    let forged = |tag| {
        let refusal = Message::Refusal { code: RefusalCode::NotMember as u8, message: "gone" };
        encode_with(&refusal, &RefusalExtension { as_of: LogId::new(9, 9), storage: StorageId(22), tag })
    };
    let not_proven = |initiator: &mut Initiator| {
        for tag in [None, Some([7; 32])] {
            let step = initiator.on_frame(&forged(tag), &members());
            assert!(matches!(&step, Step::Refused(refusal) if refusal.as_of.is_none()), "{step:?}");
        }
    };
    not_proven(&mut initiator);
    let challenge = sent(acceptor.on_frame(&hello, &members()));
    sent(initiator.on_frame(&challenge, &members()));
    not_proven(&mut initiator);
}

#[test]
fn a_refusal_of_another_cluster_does_not_contain_our_name() {
    let mut caller = credentials(1);
    caller.identity.cluster = "green\n".into();
    let message = acceptor_refuses(session(caller, credentials(2)), RefusalCode::WrongCluster, "\"green \"");
    assert!(!message.contains("blue"), "{message}");
}

#[test]
fn the_newest_common_version_is_used() {
    let speaks = |node, min, max| Credentials { versions: Versions { min, max }, ..credentials(node) };
    let (ours, _) = run(session(speaks(1, 1, 4), speaks(2, 2, 3)), &members(), &members());
    assert!(matches!(ours, Step::Open { remote: Remote { version: 3, .. }, .. }), "{ours:?}");
    acceptor_refuses(session(speaks(1, 1, 2), speaks(2, 3, 4)), RefusalCode::Versions, "upgrade the older node");
    acceptor_refuses(session(speaks(1, 5, 6), speaks(2, 3, 4)), RefusalCode::Versions, "upgrade the older node");
    // An acceptor that chooses a version that was not offered.
    let mut liar = session(speaks(1, 1, 2), speaks(2, 2, 3));
    let challenge = encode(&Message::Challenge { version: 3, nonce: [2; 32] });
    let step = liar.initiator.on_frame(&challenge, &members());
    assert!(matches!(step, Step::Refuse { refusal: Refusal { code: RefusalCode::Versions, .. }, .. }), "{step:?}");
}

#[test]
fn a_newer_handshake_format_is_distinguished_from_invalid_data() {
    let mut newer = session(credentials(1), credentials(2));
    let mut hello = newer.hello.to_vec();
    hello[0] = FRAME_FORMAT + 1;
    let step = newer.acceptor.on_frame(&hello.into(), &members());
    assert!(matches!(&step, Step::Refuse { refusal: Refusal { code: RefusalCode::Versions, .. }, .. }), "{step:?}");
    let step = Acceptor::new(credentials(2), [2; 32]).on_frame(&Bytes::from_static(b"GET / HTTP/1.1"), &members());
    assert!(matches!(&step, Step::Refuse { refusal, .. } if refusal.code != RefusalCode::Other), "{step:?}");
}

#[test]
fn unknown_fields_are_ignored_but_covered_by_the_proof() {
    let mut session = session(credentials(1), credentials(2));
    let mut body = session.hello[6..].to_vec();
    body.extend_from_slice(b"more");
    let mut hello = session.hello[..2].to_vec();
    hello.extend_from_slice(&crc32c::crc32c(&body).to_le_bytes());
    hello.extend_from_slice(&body);
    session.hello = hello.clone().into();
    // If they are added in transit, the proof is invalid...
    let (mut initiator, mut acceptor) = (session.initiator, session.acceptor);
    let challenge = sent(acceptor.on_frame(&session.hello, &members()));
    let proof = sent(initiator.on_frame(&challenge, &members()));
    let step = acceptor.on_frame(&proof, &members());
    assert!(matches!(&step, Step::Refuse { refusal, .. } if refusal.code == RefusalCode::WrongSecret), "{step:?}");
    // ...but not if the caller has sent them.
    let (mut initiator, _) = Initiator::start(credentials(1), NodeId(2), Lane::Append, [1; 32], Claims::default());
    initiator.hello = hello.into();
    let acceptor = Acceptor::new(credentials(2), [2; 32]);
    let (ours, _) = run(Session { hello: initiator.hello.clone(), initiator, acceptor }, &members(), &members());
    assert!(matches!(ours, Step::Open { .. }), "{ours:?}");
}

#[test]
fn a_node_that_calls_itself_is_refused() {
    acceptor_refuses(
        session(credentials(1), credentials(1)),
        RefusalCode::SelfConnection,
        "node 2 is the caller's own",
    );
}

#[test]
fn the_acceptor_must_be_the_node_that_was_called() {
    let message = acceptor_refuses(session(credentials(1), credentials(3)), RefusalCode::WrongNode, "not node 2");
    assert!(!message.contains('3'), "it must not reveal its id: {message}");
    // An acceptor that knows the secret, but has another node id than the caller expected.
    let lying = Credentials { identity: Identity { node: NodeId(2), ..credentials(3).identity }, ..credentials(3) };
    let mut session = session(credentials(1), lying);
    let challenge = sent(session.acceptor.on_frame(&session.hello, &members()));
    let proof = sent(session.initiator.on_frame(&challenge, &members()));
    session.acceptor.credentials.identity.node = NodeId(3);
    let welcome = sent(session.acceptor.on_frame(&proof, &members()));
    let step = session.initiator.on_frame(&welcome, &members());
    assert!(matches!(&step, Step::Refuse { refusal, .. } if refusal.code == RefusalCode::WrongNode), "{step:?}");
}

#[test]
fn two_nodes_with_the_same_id_are_refused() {
    let mut caller = credentials(2);
    caller.identity.storage = StorageId(99);
    acceptor_refuses(session(caller, credentials(2)), RefusalCode::DuplicateNode, "two nodes are configured as node 2");
}

#[test]
fn secrets_must_be_the_same_or_absent_on_both_sides() {
    let without = |node| Credentials { secret: None, ..credentials(node) };
    let other = |node| Credentials { secret: Some(Secret("battery staple".into())), ..credentials(node) };
    let says = "set the same";
    acceptor_refuses(session(without(1), credentials(2)), RefusalCode::SecretMissing, says);
    acceptor_refuses(session(credentials(1), without(2)), RefusalCode::SecretUnexpected, says);
    let message = acceptor_refuses(session(other(1), credentials(2)), RefusalCode::WrongSecret, says);
    assert!(!message.contains("horse") && !message.contains("battery"), "{message}");
}

#[test]
fn an_acceptor_without_the_secret_is_refused() {
    // It admits everyone, and the caller must notice that.
    let mut session = session(credentials(1), credentials(2));
    let challenge = sent(session.acceptor.on_frame(&session.hello, &members()));
    session.initiator.on_frame(&challenge, &members());
    for tag in [None, Some([0; 32])] {
        let welcome = encode(&Message::Welcome { node: NodeId(2), storage: StorageId(22), tag });
        let step = session.initiator.on_frame(&welcome, &members());
        assert!(matches!(&step, Step::Refuse { refusal, .. } if refusal.code == RefusalCode::WrongSecret), "{step:?}");
    }
}

#[test]
fn a_caller_cannot_omit_its_proof() {
    let mut session = session(credentials(1), credentials(2));
    session.acceptor.on_frame(&session.hello, &members());
    let step = session.acceptor.on_frame(&encode(&Message::Proof { tag: None }), &members());
    assert!(matches!(&step, Step::Refuse { refusal, .. } if refusal.code == RefusalCode::WrongSecret), "{step:?}");
}

#[test]
fn neither_side_admits_unknown_or_wiped_nodes() {
    acceptor_refuses(session(credentials(4), credentials(2)), RefusalCode::NotAdmitted, "not a member");
    let mut wiped = credentials(1);
    wiped.identity.storage = StorageId(99);
    acceptor_refuses(session(wiped, credentials(2)), RefusalCode::NotAdmitted, "another data directory");
    let without_2 = Members(vec![(1, 11)]);
    initiator_refuses(session(credentials(1), credentials(2)), &without_2, RefusalCode::NotAdmitted, "not a member");
    let mut wiped = credentials(2);
    wiped.identity.storage = StorageId(99);
    initiator_refuses(session(credentials(1), wiped), &members(), RefusalCode::NotAdmitted, "another data directory");
}

#[test]
fn the_membership_is_revealed_only_after_the_proof() {
    let caller = Credentials { secret: Some(Secret("guess".into())), ..credentials(4) };
    acceptor_refuses(session(caller, credentials(2)), RefusalCode::WrongSecret, "differ");
}

#[test]
fn reflected_messages_are_refused() {
    // An acceptor without the secret responds to node 1, and returns node 1's own proof.
    let mut session = session(credentials(1), credentials(2));
    let challenge = sent(session.acceptor.on_frame(&session.hello, &members()));
    let proof = sent(session.initiator.on_frame(&challenge, &members()));
    let Ok(Message::Proof { tag }) = decode(&proof) else { panic!("not a proof") };
    let welcome = encode(&Message::Welcome { node: NodeId(2), storage: StorageId(22), tag });
    let step = session.initiator.on_frame(&welcome, &members());
    assert!(matches!(&step, Step::Refuse { refusal, .. } if refusal.code == RefusalCode::WrongSecret), "{step:?}");
    // The labels alone distinguish the two proofs.
    let secret = Secret("correct horse".into());
    let tag = |role| mac(&secret, role, b"hello", b"challenge", None).finalize().into_bytes();
    assert_ne!(tag(Role::Initiator), tag(Role::Acceptor));
    // The caller's hello is reflected to a node with the same id and secret.
    let mut same = Acceptor::new(credentials(1), [2; 32]);
    let step = same.on_frame(&session.hello, &members());
    assert!(matches!(&step, Step::Refuse { refusal, .. } if refusal.code == RefusalCode::SelfConnection), "{step:?}");
    // Reflected nonces.
    let (mut initiator, _) = Initiator::start(credentials(1), NodeId(2), Lane::Append, [1; 32], Claims::default());
    let step =
        initiator.on_frame(&encode(&Message::Challenge { version: Level::NEWEST.0, nonce: [1; 32] }), &members());
    assert!(matches!(&step, Step::Refuse { refusal, .. } if refusal.code == RefusalCode::WrongSecret), "{step:?}");
}

#[test]
fn replayed_messages_are_refused() {
    let mut old = session(credentials(1), credentials(2));
    let challenge = sent(old.acceptor.on_frame(&old.hello, &members()));
    let proof = sent(old.initiator.on_frame(&challenge, &members()));
    let welcome = sent(old.acceptor.on_frame(&proof, &members()));
    // Replayed to the acceptor, which has a new nonce.
    let mut acceptor = Acceptor::new(credentials(2), [3; 32]);
    sent(acceptor.on_frame(&old.hello, &members()));
    let step = acceptor.on_frame(&proof, &members());
    assert!(matches!(&step, Step::Refuse { refusal, .. } if refusal.code == RefusalCode::WrongSecret), "{step:?}");
    // Replayed to the initiator, which has a new hello.
    let (mut initiator, _) = Initiator::start(credentials(1), NodeId(2), Lane::Append, [4; 32], Claims::default());
    sent(initiator.on_frame(&challenge, &members()));
    let step = initiator.on_frame(&welcome, &members());
    assert!(matches!(&step, Step::Refuse { refusal, .. } if refusal.code == RefusalCode::WrongSecret), "{step:?}");
}

#[test]
fn repeated_frames_are_ignored() {
    let mut session = session(credentials(1), credentials(2));
    let challenge = sent(session.acceptor.on_frame(&session.hello, &members()));
    assert_eq!(session.acceptor.on_frame(&session.hello, &members()), Step::Ignore);
    let proof = sent(session.initiator.on_frame(&challenge, &members()));
    assert_eq!(session.initiator.on_frame(&challenge, &members()), Step::Ignore);
    let welcome = sent(session.acceptor.on_frame(&proof, &members()));
    assert!(matches!(session.initiator.on_frame(&welcome, &members()), Step::Open { .. }));
}

#[test]
fn frames_in_the_wrong_order_are_refused() {
    let proof = encode(&Message::Proof { tag: None });
    let welcome = encode(&Message::Welcome { node: NodeId(2), storage: StorageId(22), tag: None });
    let mut fresh = session(credentials(1), credentials(2));
    for step in [fresh.acceptor.on_frame(&proof, &members()), fresh.initiator.on_frame(&welcome, &members())] {
        assert!(matches!(&step, Step::Refuse { refusal, .. } if refusal.code == RefusalCode::Malformed), "{step:?}");
    }
    // A different hello after the first one is not a repetition.
    let mut begun = session(credentials(1), credentials(2));
    sent(begun.acceptor.on_frame(&begun.hello, &members()));
    let (_, other_hello) = Initiator::start(credentials(1), NodeId(2), Lane::Bulk, [9; 32], Claims::default());
    let step = begun.acceptor.on_frame(&other_hello, &members());
    assert!(matches!(&step, Step::Refuse { refusal, .. } if refusal.code == RefusalCode::Malformed), "{step:?}");
}

/// Corrects the checksum, as an attacker would.
fn reseal(bytes: &mut [u8]) {
    let sum = crc32c::crc32c(&bytes[6..]).to_le_bytes();
    bytes[2..6].copy_from_slice(&sum);
}

proptest! {
    #[test]
    fn arbitrary_bytes_never_panic(bytes in prop::collection::vec(any::<u8>(), 0..200), kind in 0..5u8) {
        let mut framed = vec![FRAME_FORMAT, KIND_HANDSHAKE, 0, 0, 0, 0, kind];
        framed.extend_from_slice(&bytes);
        reseal(&mut framed);
        for bytes in [bytes, framed] {
            let bytes = Bytes::from(bytes);
            let mut session = session(credentials(1), credentials(2));
            session.acceptor.on_frame(&bytes, &members());
            session.initiator.on_frame(&bytes, &members());
        }
    }

    #[test]
    fn every_altered_message_is_detected(message in 0..4usize, at in any::<prop::sample::Index>(), bit in 0..8u8) {
        let tamper = |frame: Bytes, index: usize| {
            if index != message {
                return frame;
            }
            let mut bytes = frame.to_vec();
            let at = 6 + at.index(bytes.len() - 6);
            bytes[at] ^= 1 << bit;
            reseal(&mut bytes);
            Bytes::from(bytes)
        };
        let mut session = session(credentials(1), credentials(2));
        let mut outcome = || -> Option<()> {
            let step = session.acceptor.on_frame(&tamper(session.hello.clone(), 0), &members());
            let Step::Send(challenge) = step else { return None };
            let Step::Send(proof) = session.initiator.on_frame(&tamper(challenge, 1), &members()) else { return None };
            let Step::Open { send: Some(welcome), .. } = session.acceptor.on_frame(&tamper(proof, 2), &members()) else {
                return None;
            };
            // The acceptor must have detected it before the welcome.
            assert!(message == 3, "the acceptor did not detect the altered message {message}");
            matches!(session.initiator.on_frame(&tamper(welcome, 3), &members()), Step::Open { .. }).then_some(())
        };
        prop_assert_eq!(outcome(), None);
    }
}
