//! How links are opened and closed.

use bytes::Bytes;

use super::world::{Behaviour, Faults};
use super::*;

#[test]
fn a_link_that_fails_during_a_call_is_opened_again() {
    pair(|world, nodes| async move {
        let (one, two) = nodes;
        one.ask(2, "hello").await.expect("a response");
        let waiting = one.ask(2, "wait 1000");
        let kill = async {
            world.sleep_ms(100).await;
            drop(two.handle);
            world.network().behaviour.insert(address(2), Behaviour::Refuse);
        };
        let (broken, ()) = futures_util::future::join(waiting, kill).await;
        assert!(matches!(broken, Err(PeerError::Broken(_))), "{broken:?}");
        unreachable(&one.ask(2, "gone").await, "refused");
        world.network().behaviour.clear();
        let again = Node::start(&world, 2);
        world.sleep_ms(60).await;
        assert_eq!(one.ask(2, "again").await.as_deref(), Ok("again"));
        assert_eq!(again.service.times("gone"), 0);
    });
}

#[test]
fn a_dead_link_is_replaced() {
    pair(|world, nodes| async move {
        let (one, _two) = nodes;
        one.ask(2, "hello").await.expect("a response");
        // Frames are lost, and neither node notices.
        world.network().faults = Faults { loss: 1.0, ..Faults::default() };
        for _ in 0..6 {
            let lost = one.call(2, Lane::Control, FrameKind::Append, "lost", world.in_ms(150)).await;
            assert!(lost.is_err(), "{lost:?}");
        }
        assert!(world.network().connects("node-2:1") >= 2, "it was opened again");
        world.network().faults = Faults::default();
        world.sleep_ms(3000).await;
        assert_eq!(one.ask(2, "back").await.as_deref(), Ok("back"));
    });
}

#[test]
fn a_new_address_gets_a_new_link_and_the_old_link_ends() {
    pair(|world, nodes| async move {
        let (one, two) = nodes;
        let tasks = world.live_tasks();
        let waiting = one.ask(2, "wait 100");
        let moved = async {
            world.sleep_ms(10).await;
            drop(two);
            let moved = Node::start_with(
                &world,
                7,
                |identity| (identity.node, identity.storage) = storage_of(2),
                Some("secret"),
            );
            let to = PeerTarget { node: NodeId(2), address: address(7) };
            let body = Bytes::from_static(b"moved");
            let response = one.handle.call(&to, Lane::Control, GROUP, FrameKind::Status, body, world.in_ms(100)).await;
            assert_eq!(response.as_deref(), Ok(&b"moved"[..]));
            moved
        };
        let (broken, _moved) = futures_util::future::join(waiting, moved).await;
        assert!(matches!(broken, Err(PeerError::Broken(_))), "{broken:?}");
        world.sleep_ms(200).await;
        assert_eq!(world.live_tasks(), tasks + 2, "a link and its session");
    });
}

#[test]
fn dropping_the_last_handle_ends_all_tasks() {
    pair(|world, nodes| async move {
        let (one, two) = nodes;
        let tasks = world.live_tasks();
        one.ask(2, "x").await.expect("a response");
        two.ask(1, "x").await.expect("a response");
        assert_eq!(world.live_tasks(), tasks + 4, "two links, two sessions");
        drop(one.handle.clone());
        one.ask(2, "still there").await.expect("a response");
        drop((one, two));
        world.sleep_ms(1).await;
        assert_eq!(world.live_tasks(), tasks - 2, "the accept loops have ended too");
    });
}

#[test]
fn a_new_link_of_a_peer_replaces_the_old_one() {
    pair(|world, nodes| async move {
        let (one, two) = nodes;
        one.ask(2, "x").await.expect("a response");
        let tasks = world.live_tasks();
        // The same node after a crash that node 2 did not notice.
        let again = Node::start(&world, 1);
        again.ask(2, "y").await.expect("a response");
        world.sleep_ms(1).await;
        // The new node has an accept loop and a link. Its session has replaced the old one, and the old link has ended.
        assert_eq!(world.live_tasks(), tasks + 2);
        assert_eq!(two.service.times("y"), 1);
    });
}

#[test]
fn a_call_of_the_peer_ends_the_backoff() {
    let world = World::new(1);
    let in_world = world.clone();
    world.run(async move {
        let world = in_world;
        let one = Node::start(&world, 1);
        for _ in 0..100 {
            unreachable(&one.ask(2, "x").await, "refused");
            world.sleep_ms(100).await;
        }
        unreachable(&one.ask(2, "x").await, "refused");
        let two = Node::start(&world, 2);
        let attempts = world.network().connects("node-2:1");
        unreachable(&one.ask(2, "x").await, "refused");
        assert_eq!(world.network().connects("node-2:1"), attempts, "the backoff continues");
        two.ask(1, "here I am").await.expect("a response");
        assert_eq!(one.ask(2, "x").await.as_deref(), Ok("x"));
    });
}
