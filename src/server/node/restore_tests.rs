//! Restores backups, with a power loss at any time.

use std::sync::{Arc, Weak};
use std::time::Duration;

use confman_consensus::peer::{Addresses, PeerClaim, PeerGuard, Refusal, RefusalCode, VERSIONS};
use confman_consensus::raft::Standing;
use confman_core::base::{GroupId, LogId, NodeId, Term, WallTime};
use confman_core::host::fake::{self, FakeEntropy, FakeHost};
use confman_core::host::{Files, Rng};
use confman_core::model::{Key, Namespace};
use confman_storage::log::{Wal, WalSettings};
use futures_util::future::{Either, select};
use rand::SeedableRng;
use tokio::sync::watch;

use super::Node;
use super::addresses::AddressBook;
use super::guard::Guard;
use super::restore::{STAGED, stage};
use super::service::Actors;
use super::tests::{set_value, start, try_start};

/// A node with some writes, and a backup from between them.
struct Old {
    node: Node,
    backup: Vec<u8>,
    /// The last revision in the backup.
    last: LogId,
    /// A write that is not in it.
    lost: LogId,
}

async fn old_cluster() -> Old {
    let mut fake = fake::host();
    // The backup is restored on another machine.
    fake.host.entropy = Arc::new(FakeEntropy(8));
    let node = start(&fake).await;
    for n in 0..5 {
        set_value(&node, &format!("v{n}")).await;
    }
    let mut backup = node.services.backups.backup(&Default::default()).await.expect("a backup");
    let last = backup.revision;
    let lost = set_value(&node, "lost").await.revision;
    let mut bytes = Vec::new();
    while let Some(piece) = backup.next().await.expect("it goes on") {
        bytes.extend_from_slice(&piece);
    }
    Old { node, backup: bytes, last, lost }
}

/// A new machine with the backup in its data directory.
async fn staged(old: &Old) -> FakeHost {
    let fake = fake::host();
    stage_backup(old, &fake).await;
    fake
}

async fn stage_backup(old: &Old, fake: &FakeHost) {
    let elsewhere = fake::FakeFiles::new();
    elsewhere.set_contents("backup", old.backup.clone());
    stage(&*fake.host.files, elsewhere.open("backup").await.expect("the file")).await.expect("it is staged");
}

/// Checks that the node continues after the backup, and has exactly its entries.
async fn check_restored(old: &Old, fake: &FakeHost, case: &str) -> Node {
    let node = start(fake).await;
    let (namespace, key) = (Namespace::parse("a").expect("a namespace"), Key::parse("k").expect("a key"));
    let read = node.services.main().read(&namespace, &key).await.expect("it reads").value.expect("an entry");
    assert_eq!((read.content.value.as_str(), read.version, read.revision), ("v4", 5, old.last), "{case}");
    let written = set_value(&node, "new").await;
    assert_eq!(written.version, 6, "{case}");
    assert!(written.revision.term.0 > fake.host.clock.wall().0 / 1000 - 3600, "{case}: {}", written.revision);
    assert!(written.revision.index > old.last.index);

    // In this cluster, the index in the version token of the lost write has another term.
    let view = node.apply.view();
    let term = |index| view.term_at(index).expect("it reads");
    assert_eq!(term(old.last.index), Some(old.last.term), "{case}");
    assert_eq!(term(old.lost.index), Some(written.revision.term), "{case}");
    assert_ne!(term(old.lost.index), Some(old.lost.term), "{case}");

    let members = node.raft.status().members;
    assert_eq!(members.keys().collect::<Vec<_>>(), [&NodeId(1)], "{case}");
    assert_eq!(members[&NodeId(1)].storage, node.storage);
    assert_ne!(node.storage, old.node.storage);
    assert!(!fake.files.names().iter().any(|name| name.starts_with("restore/")), "{case}");
    assert_eq!(fake.fatal_reason(), None, "{case}");
    node
}

#[tokio::test(start_paused = true)]
async fn a_restored_node_has_the_data_of_the_backup_and_continues_in_a_later_term() {
    let old = old_cluster().await;
    let fake = staged(&old).await;
    let node = check_restored(&old, &fake, "at once").await;
    fake.host.sleep(Duration::from_secs(10)).await;
    let events = node.apply.view().audit_events();
    assert_eq!(node.audit.status().events, events, "the audit chain continues");
    assert_eq!(fake.fatal_reason(), None);
    drop(node);
    let fake = fake.kill();
    start(&fake).await;
}

#[tokio::test(start_paused = true)]
async fn a_restore_survives_a_power_loss_at_any_time() {
    let old = old_cluster().await;
    let mut rng = Rng::seed_from_u64(11);
    for calls in 1.. {
        let fake = staged(&old).await;
        fake.files.cut_power_after(calls);
        let started = match select(Box::pin(start(&fake)), Box::pin(fake.files.power_gone())).await {
            Either::Left((node, _)) => Some(node),
            Either::Right(_) => None,
        };
        drop(started);
        let fake = fake.power_loss(&mut rng);
        let ended = !fake.files.names().iter().any(|name| name == STAGED);
        check_restored(&old, &fake, &format!("power loss at call {calls}")).await;
        // Later calls belong to a normal start.
        if ended {
            assert!(calls > 20, "the restore was over after {calls} calls");
            return;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn an_interrupted_staging_does_not_start_a_new_cluster() {
    let old = old_cluster().await;
    let (mut rng, mut refused, mut restored) = (Rng::seed_from_u64(12), 0, 0);
    for calls in 1.. {
        let fake = fake::host();
        fake.files.cut_power_after(calls);
        let gone = match select(Box::pin(stage_backup(&old, &fake)), Box::pin(fake.files.power_gone())).await {
            Either::Left(_) => false,
            Either::Right(_) => true,
        };
        let fake = fake.power_loss(&mut rng);
        let names = fake.files.names();
        if names.iter().any(|name| name == STAGED) {
            restored += 1;
            check_restored(&old, &fake, &format!("power loss at call {calls} of staging")).await;
        } else if let Err(error) = try_start(&fake).await {
            refused += 1;
            assert!(error.to_string().contains("run the command again"), "{error}");
        } else {
            assert!(names.is_empty(), "a new cluster was started with {names:?}");
        }
        if !gone {
            break;
        }
    }
    assert!(refused > 0 && restored > 0, "{refused} {restored}");
}

#[tokio::test(start_paused = true)]
async fn a_restore_does_not_overwrite_existing_data() {
    let old = old_cluster().await;
    let fake = fake::host();
    let node = start(&fake).await;
    set_value(&node, "mine").await;
    drop(node);
    let fake = fake.kill();
    stage_backup(&old, &fake).await;
    let Err(error) = try_start(&fake).await else { panic!("the existing data was overwritten") };
    assert!(error.to_string().contains("also contains other data"), "{error}");
    let fake = fake.kill();
    fake.host.files.remove(STAGED).await.expect("it goes away");
    let node = start(&fake).await;
    let (namespace, key) = (Namespace::parse("a").expect("a namespace"), Key::parse("k").expect("a key"));
    assert_eq!(
        node.services.main().read(&namespace, &key).await.expect("it reads").value.expect("an entry").content.value,
        "mine"
    );
}

#[tokio::test(start_paused = true)]
async fn a_damaged_staged_backup_is_reported_with_its_offset() {
    let old = old_cluster().await;
    for at in (0..old.backup.len()).step_by(37) {
        let fake = staged(&old).await;
        let mut bytes = old.backup.clone();
        bytes[at] ^= 0x40;
        fake.files.set_contents(STAGED, bytes);
        let Err(error) = try_start(&fake).await else { panic!("the damage at byte {at} was not detected") };
        let said = error.to_string();
        let newer = said.contains("format version");
        assert!(newer || (said.contains(STAGED) && said.contains("offset")), "byte {at}: {said}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_term_is_higher_than_in_the_backup_even_with_a_wrong_clock() {
    let old = old_cluster().await;
    let fake = staged(&old).await;
    fake.clock.set_wall(WallTime(3_000));
    let node = start(&fake).await;
    assert!(set_value(&node, "new").await.revision.term > Term(old.last.term.0.max(3)));
}

fn guard_of(node: NodeId, wal: Wal, actors: Weak<Actors>) -> Guard {
    let host = fake::host().host;
    let own = Addresses { peer: "10.0.0.9:7500".to_owned(), url: "http://10.0.0.9:7400".to_owned() };
    let (address_book, _) = AddressBook::new(host.clock.clone(), own);
    Guard::new(&host, node, wal, Vec::new(), address_book, Box::new(|| VERSIONS), watch::channel(actors).1)
}

#[tokio::test(start_paused = true)]
async fn a_node_of_the_old_cluster_and_the_restored_one_refuse_each_other() {
    let old = old_cluster().await;
    let fake = staged(&old).await;
    let node = start(&fake).await;
    let settings = WalSettings { segment_bytes: 4096, reserve_bytes: 0 };
    let wal = Wal::open(&fake::host().host, GroupId::MAIN, settings, None).await.expect("an empty log");
    let guard = |of: &Node| guard_of(NodeId(1), wal.clone(), Arc::downgrade(&of.actors));
    let claim = |node: u64, of: &Node| {
        let members_at = of.raft.status().members_at;
        assert!(members_at.is_some(), "both have a membership");
        PeerClaim { node: NodeId(node), storage: of.storage, members_at, addresses: None, was_called: false }
    };
    // Node id, cluster name and secret are the same. Only the data directories differ.
    assert!(guard(&old.node).admit(&claim(1, &node)).is_err());
    assert!(guard(&node).admit(&claim(1, &old.node)).is_err());
    assert!(guard(&node).admit(&claim(2, &old.node)).is_err(), "no other member is left");
    // The restored cluster has committed much more, but does not know the members of the old one.
    let says = |storage| Refusal {
        as_of: node.raft.status().committed,
        storage: Some(storage),
        ..Refusal::new(RefusalCode::NotMember, "not a member")
    };
    guard(&old.node).refused(NodeId(1), &says(node.storage));
    assert_eq!(old.node.raft.standing(), Standing::Member);
    guard(&old.node).refused(NodeId(1), &says(old.node.storage));
    assert!(matches!(old.node.raft.standing(), Standing::Removed { .. }));
}

#[tokio::test(start_paused = true)]
async fn a_new_node_can_be_added_while_it_is_starting() {
    let old = old_cluster().await;
    let settings = WalSettings { segment_bytes: 4096, reserve_bytes: 0 };
    let wal = Wal::open(&fake::host().host, GroupId::MAIN, settings, None).await.expect("an empty log");
    let starting = guard_of(NodeId(9), wal, Weak::new());
    let members_at = old.node.raft.status().members_at;
    let mut leader =
        PeerClaim { node: NodeId(1), storage: old.node.storage, members_at, addresses: None, was_called: false };
    assert_eq!(starting.admit(&leader), Ok(()));
    leader.members_at = None;
    assert!(starting.admit(&leader).is_err(), "a new node of another cluster");
}
