//! The simulated host passes the same contract tests as the real one, and a power loss has the expected effects.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use confman_core::host::{Batch, Host, Link, Store, contract};
use sim_tests::host::files::{DiskFault, DiskSettings};
use sim_tests::host::net::{Disturbance, Effect, NetSettings};
use sim_tests::host::workers::at_work;
use sim_tests::runtime::{elapsed, sleep, within};
use sim_tests::trace::Trace;
use sim_tests::world::{Incarnation, Stop, World};

fn in_a_world<F: Future<Output = ()>>(seed: u64, test: impl FnOnce(Arc<World>) -> F) {
    madsim::runtime::Runtime::with_seed_and_config(seed, madsim::Config::default()).block_on(async {
        let world = World::new(seed, Trace::default(), &[1, 2], DiskSettings::default(), NetSettings::default());
        world.net.name("one:7500", 1);
        world.net.name("two:7500", 2);
        test(world).await;
    });
}

#[test]
fn files_keep_the_contract() {
    in_a_world(1, |world| async move {
        let (_, host) = world.boot(1);
        contract::files(host.files).await;
    });
}

#[test]
fn stores_keep_the_contract() {
    in_a_world(1, |world| async move {
        let (_, host) = world.boot(1);
        contract::stores(&host).await;
    });
}

#[test]
fn links_keep_the_contract() {
    in_a_world(1, |world| async move {
        world.net.name("three:7500", 3);
        let ((_one, near), (_two, far)) = (world.boot(1), world.boot(2));
        contract::links(&near, &far, "two:7500", "three:7500").await;
    });
}

async fn write(host: &Host, path: &str, text: &'static str, sync: bool) {
    let file = host.files.create(path).await.unwrap();
    file.write_at(0, Bytes::from_static(text.as_bytes())).await.unwrap();
    if sync {
        file.sync().await.unwrap();
        host.files.sync_dir("").await.unwrap();
    }
}

#[test]
fn a_crash_keeps_what_was_written_and_a_power_loss_what_was_synced() {
    let (mut unsynced_lost, mut unsynced_kept) = (false, false);
    for seed in 0..40 {
        let mut seen = None;
        in_a_world(seed, |world| {
            let seen = &mut seen;
            async move {
                let (_, host) = world.boot(1);
                write(&host, "synced", "safe", true).await;
                write(&host, "unsynced", "maybe", false).await;
                world.stop(1, Stop::Crash);
                let (_, host) = world.boot(1);
                assert_eq!(host.files.list("").await.unwrap(), ["synced", "unsynced"]);
                world.stop(1, Stop::PowerLoss);
                let (_, host) = world.boot(1);
                let names = host.files.list("").await.unwrap();
                assert!(names.contains(&"synced".to_owned()), "{names:?}");
                let safe = host.files.open("synced").await.unwrap().read_at(0, 10).await.unwrap();
                assert_eq!(safe, "safe");
                *seen = Some(names.len());
            }
        });
        unsynced_kept |= seen == Some(2);
        unsynced_lost |= seen == Some(1);
    }
    assert!(unsynced_lost && unsynced_kept);
}

#[test]
fn a_rename_without_its_folders_sync_may_be_lost_and_is_never_half_done() {
    let (mut before, mut after) = (false, false);
    for seed in 0..40 {
        let mut seen = None;
        in_a_world(seed, |world| {
            let seen = &mut seen;
            async move {
                let (_, host) = world.boot(1);
                write(&host, "a", "old", true).await;
                write(&host, "b", "new", true).await;
                host.files.rename("b", "a").await.unwrap();
                world.stop(1, Stop::PowerLoss);
                let (_, host) = world.boot(1);
                *seen = Some(host.files.open("a").await.unwrap().read_at(0, 10).await.unwrap());
            }
        });
        before |= seen.as_deref() == Some(b"old");
        after |= seen.as_deref() == Some(b"new");
        assert!(matches!(seen.as_deref(), Some(b"old" | b"new")));
    }
    assert!(before && after);
}

#[test]
fn a_power_loss_leaves_a_prefix_of_a_stores_batches_or_nothing_that_opens() {
    let (mut shorter, mut broken) = (false, false);
    for seed in 0..60 {
        let mut seen = None;
        in_a_world(seed, |world| {
            let seen = &mut seen;
            async move {
                let (_, host) = world.boot(1);
                let store = host.stores.open("s").await.unwrap();
                for i in 0..20u8 {
                    let mut batch = Batch::default();
                    batch.put(Bytes::from(vec![i]), Bytes::new());
                    batch.put(Bytes::from_static(b"last"), Bytes::from(vec![i]));
                    at_work(|| store.commit(batch)).unwrap();
                }
                world.stop(1, Stop::PowerLoss);
                let (_, host) = world.boot(1);
                match host.stores.open("s").await {
                    Err(_) => *seen = Some(None),
                    Ok(store) => {
                        let last = at_work(|| store.view().get(b"last")).unwrap().map(|value| value[0]);
                        let present = (0..20)
                            .filter(|i| at_work(|| store.view().get(&[*i])).unwrap().is_some())
                            .collect::<Vec<u8>>();
                        let expected = last.map_or(0..0, |last| 0..last + 1);
                        assert_eq!(present, expected.collect::<Vec<u8>>());
                        *seen = Some(Some(present.len()));
                    }
                }
            }
        });
        broken |= seen == Some(None);
        shorter |= matches!(seen, Some(Some(1..20)));
    }
    assert!(shorter && broken);
}

#[test]
fn a_dead_processs_handles_change_nothing() {
    in_a_world(3, |world| async move {
        let (_, dead) = world.boot(1);
        let file = dead.files.create("a").await.unwrap();
        let store = dead.stores.open("s").await.unwrap();
        world.stop(1, Stop::Crash);
        let (_, host) = world.boot(1);
        assert!(file.write_at(0, Bytes::from_static(b"x")).await.is_err());
        let mut batch = Batch::default();
        batch.put(Bytes::from_static(b"k"), Bytes::new());
        assert!(at_work(|| store.commit(batch)).is_err());
        assert!(dead.files.create("b").await.is_err());
        dead.fatal("too late");
        assert!(world.deaths().is_empty());
        assert_eq!(host.files.open("a").await.unwrap().len().await.unwrap(), 0);
        let store = host.stores.open("s").await.unwrap();
        assert_eq!(at_work(|| store.view().get(b"k")).unwrap(), None);
    });
}

struct Joined {
    world: Arc<World>,
    near: Link,
    far: Link,
    _processes: [Arc<Incarnation>; 2],
}

async fn join(world: Arc<World>) -> Joined {
    let ((one, near_host), (two, far_host)) = (world.boot(1), world.boot(2));
    let near = near_host.peers.connect("two:7500").await.unwrap();
    let far = far_host.peers.accept().await.unwrap();
    Joined { world, near, far, _processes: [one, two] }
}

fn frame(number: u8) -> Bytes {
    Bytes::from(vec![number])
}

fn cut(from: u64, to: u64, holds: bool) -> Disturbance {
    Disturbance { from: [from].into(), to: [to].into(), effect: Effect::Cut { holds } }
}

/// Two connections from node 1 to node 2, with this effect on that direction.
async fn two_links(world: &Arc<World>, effect: Effect) -> [(Link, Link); 2] {
    let ((_, near), (_, far)) = (world.boot(1), world.boot(2));
    world.net.disturb(Disturbance { effect, ..cut(1, 2, false) });
    let link = async || (near.peers.connect("two:7500").await.unwrap(), far.peers.accept().await.unwrap());
    [link().await, link().await]
}

#[test]
fn connections_share_a_thin_link_and_each_keeps_its_order() {
    in_a_world(4, |world| async move {
        let [mut long, mut short] = two_links(&world, Effect::Thin { kbit_per_s: 800 }).await;
        let began = elapsed();
        long.0.sender.send(vec![vec![0; 300_000].into(), frame(1)]).await.unwrap();
        short.0.sender.send(vec![vec![0; 100_000].into()]).await.unwrap();
        let next = async |link: &mut Link| {
            let frame = link.receiver.recv(1 << 20).await.unwrap().unwrap();
            (frame.len(), (elapsed() - began).as_millis() / 100)
        };
        assert_eq!(next(&mut short.1).await, (100_000, 20));
        assert_eq!(next(&mut long.1).await, (300_000, 40));
        assert_eq!(next(&mut long.1).await, (1, 40));
    });
}

#[test]
fn a_connection_stalls_at_its_first_large_frame_and_another_one_works() {
    in_a_world(4, |world| async move {
        for (mut near, mut far) in two_links(&world, Effect::Stall).await {
            near.sender.send(vec![frame(1), vec![0; 1_401].into(), frame(2)]).await.unwrap();
            assert_eq!(far.receiver.recv(1 << 20).await.unwrap(), Some(frame(1)));
            assert!(within(Duration::from_secs(20), far.receiver.recv(1 << 20)).await.is_none());
        }
    });
}

#[test]
fn frames_arrive_in_order_until_the_link_is_closed() {
    in_a_world(4, |world| async move {
        let mut link = join(world).await;
        link.near.sender.send((0..50).map(frame).collect()).await.unwrap();
        drop(link.near);
        for number in 0..50 {
            assert_eq!(link.far.receiver.recv(10).await.unwrap(), Some(frame(number)));
        }
        assert_eq!(link.far.receiver.recv(10).await.unwrap(), None);
    });
}

#[test]
fn a_frame_too_long_is_refused() {
    in_a_world(5, |world| async move {
        let mut link = join(world).await;
        link.near.sender.send(vec![Bytes::from(vec![0; 11])]).await.unwrap();
        let error = link.far.receiver.recv(10).await.unwrap_err();
        assert_eq!(error.kind(), std::io::ErrorKind::InvalidData);
    });
}

#[test]
fn a_one_way_cut_loses_or_holds_one_direction() {
    for holds in [false, true] {
        in_a_world(6, |world| async move {
            let mut link = join(world.clone()).await;
            let number = world.net.disturb(cut(1, 2, holds));
            link.near.sender.send(vec![frame(1)]).await.unwrap();
            link.far.sender.send(vec![frame(2)]).await.unwrap();
            assert_eq!(link.near.receiver.recv(10).await.unwrap(), Some(frame(2)));
            let second = Duration::from_secs(1);
            assert!(within(second, link.far.receiver.recv(10)).await.is_none());
            world.net.calm(number);
            let after = within(second, link.far.receiver.recv(10)).await;
            assert_eq!(after.map(Result::unwrap), holds.then(|| Some(frame(1))));
        });
    }
}

#[test]
fn connecting_into_a_cut_hangs_until_it_heals_and_to_nobody_is_refused() {
    in_a_world(7, |world| async move {
        let ((_one, host), (_two, _)) = (world.boot(1), world.boot(2));
        let number = world.net.disturb(cut(2, 1, true));
        assert!(within(Duration::from_secs(60), host.peers.connect("two:7500")).await.is_none());
        world.net.calm(number);
        assert!(host.peers.connect("two:7500").await.is_ok());
        world.stop(2, Stop::Crash);
        let refused = host.peers.connect("two:7500").await.err().unwrap();
        assert_eq!(refused.kind(), std::io::ErrorKind::ConnectionRefused);
        world.stop(2, Stop::PowerLoss);
        assert!(within(Duration::from_secs(60), host.peers.connect("two:7500")).await.is_none());
    });
}

#[test]
fn a_crash_closes_links_and_a_power_loss_does_not() {
    for how in [Stop::Crash, Stop::PowerLoss] {
        in_a_world(8, |world| async move {
            let mut link = join(world).await;
            link.world.stop(2, how);
            let told = within(Duration::from_secs(10), link.near.receiver.recv(10)).await;
            assert_eq!(told.map(Result::unwrap), (how == Stop::Crash).then_some(None));
        });
    }
}

#[test]
fn a_frame_to_a_machine_that_has_restarted_ends_the_reads_once_resets_are_reported() {
    for is_reported in [false, true] {
        in_a_world(8, |world| async move {
            let mut link = join(world).await;
            if is_reported {
                link.world.net.report_resets();
            }
            link.world.stop(2, Stop::PowerLoss);
            let _again = link.world.boot(2);
            link.near.sender.send(vec![frame(1)]).await.unwrap();
            let told = within(Duration::from_secs(10), link.near.receiver.recv(10)).await;
            assert_eq!(told.map(|told| told.is_err()), is_reported.then_some(true));
            sleep(Duration::from_secs(1)).await;
            assert!(link.near.sender.send(vec![frame(2)]).await.is_err());
        });
    }
}

#[test]
fn frames_are_lost_repeated_and_reordered_as_told() {
    in_a_world(9, |world| async move {
        let mut link = join(world.clone()).await;
        for effect in [Effect::Loss(0.2), Effect::Duplication(0.2), Effect::Reordering(0.5)] {
            world.net.disturb(Disturbance { from: [1].into(), to: [2].into(), effect });
        }
        for number in 0..200 {
            link.near.sender.send(vec![frame(number)]).await.unwrap();
        }
        let mut got = Vec::new();
        while let Some(next) = within(Duration::from_secs(1), link.far.receiver.recv(10)).await {
            got.push(next.unwrap().unwrap()[0]);
        }
        let mut distinct = got.clone();
        distinct.sort_unstable();
        distinct.dedup();
        assert!(!got.is_sorted());
        assert!(distinct.len() < 200 && distinct.len() > 100, "{}", distinct.len());
        assert!(got.len() > distinct.len());
    });
}

#[test]
fn a_panic_in_a_task_stops_the_node() {
    sim_tests::runtime::remember_panics(true);
    in_a_world(10, |world| async move {
        let (process, host) = world.boot(1);
        host.spawn("breaks", async { panic!("a broken truth") });
        sleep(Duration::from_millis(1)).await;
        assert!(!process.is_alive());
        let deaths = world.deaths();
        assert!(deaths[0].reason.contains("a broken truth"), "{deaths:?}");
        assert!(deaths[0].at <= elapsed());
    });
}

#[test]
fn a_store_without_disk_for_its_tables_takes_commits_again_once_it_is_opened_anew() {
    let (mut reopened, mut broken) = (0, 0);
    for seed in 0..20 {
        let (reopened, broken) = (&mut reopened, &mut broken);
        in_a_world(seed, |world| async move {
            let (_, host) = world.boot(1);
            let store = host.stores.open("s").await.unwrap();
            let commit = |store: &Arc<dyn Store>, number: u32| {
                let mut batch = Batch::default();
                batch.put(Bytes::from_static(b"last"), Bytes::copy_from_slice(&number.to_be_bytes()));
                at_work(|| store.commit(batch))
            };
            world.disk(1).disturb(1, DiskFault::Free(0));
            let failed = (0..1000).find(|number| commit(&store, *number).is_err()).expect("it needs a table");
            assert!(commit(&store, failed).is_err(), "nothing more is committed");
            let last = at_work(|| store.view().get(b"last")).unwrap().unwrap();
            assert_eq!(last[..], (failed - 1).to_be_bytes(), "what was committed can be read");
            world.disk(1).mend(1);
            drop(store);
            match host.stores.open("s").await {
                Ok(store) => {
                    commit(&store, failed).unwrap();
                    *reopened += 1;
                }
                Err(_) => *broken += 1,
            }
        });
    }
    assert!(reopened > 0 && broken > 0, "{reopened} {broken}");
}
