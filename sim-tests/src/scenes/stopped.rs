//! The data directories of stopped nodes: an operator inspects them, makes a backup of them, and damages them.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::{Level, NodeId};
use confman_core::host::{Direction, Files, Host, KeyRange, Row, StoreError, StoreView};
use confman_server::inspect::{self, Report, StoreFiles};
use confman_server::node::salvage::{Entries, SalvageError, salvage};
use futures_util::TryStreamExt;
use futures_util::future::join;
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;

use super::checked::{Checked, needs};
use super::stage::{CAUSE, Stage};
use crate::cluster::leaders::{newest_registry, replicas};
use crate::host::workers::at_work;
use crate::laws::{prompt, stopped};
use crate::observation::Observation;
use crate::plain::Plain;
use crate::runtime::cause::Caused;
use crate::runtime::{Guarded, MadRuntime, Panicked, sleep, within};
use crate::seed::stream;
use crate::world::{COPIES, Stop};

/// Larger disks are left out, because reading them takes too much real time.
const BYTES_MAX: u64 = 3 << 20;
/// All kinds of files have a checksum of this many first bytes.
const HEAD_BYTES: u64 = 24;
/// The time in which a node without faults has written and reported its state.
const SETTLES_WITHIN: Duration = Duration::from_millis(100);
const BACKUP: &str = "backup";

pub(super) async fn play(stage: &mut Stage) -> Checked {
    needs(stage.becomes_quiet().await, "logs that do not grow")?;
    let cluster = &stage.cluster.clone();
    let world = cluster.world();
    let groups = newest_registry(cluster).groups.clone();
    let has_all = groups.keys().all(|group| replicas(cluster, *group).contains_key(&stage.follower));
    let seen = stops_all_nodes(stage).await?;
    for (node, seen) in seen.into_iter().filter(|(node, _)| world.disk(*node).used() <= BYTES_MAX) {
        copy(stage, node);
        let report = on_the_copy(stage, inspection).await?;
        if stopped::has_full_segment(&report) {
            continue;
        }
        stage.count("stopped nodes examined");
        if node == stage.follower {
            let log_bytes = stage.schedule().knobs.snapshot_log_bytes;
            let judged =
                stopped::check_inspection(node, &seen, log_bytes, &report).and(saves(stage, &seen, has_all).await);
            judged.map_err(|what| format!("node {node}: {what}"))?;
        }
        for round in 0..3 {
            starts_a_copy(stage, node, &seen, round).await.map_err(|what| format!("node {node}, {what}"))?;
        }
    }
    Ok(())
}

/// Kills all nodes but the follower, which stops gracefully and ends its watch. Returns the last reports of the
/// follower and the leader.
async fn stops_all_nodes(stage: &Stage) -> Result<Vec<(u64, Observation)>, String> {
    let (cluster, world) = (&stage.cluster, stage.cluster.world());
    let (process, follower) = cluster.node(stage.follower).ok_or("the follower does not run")?;
    let watch = Plain::get("/api/v1/watch?namespace=probe").listening(prompt::WITHIN * 5).within(prompt::WITHIN * 2);
    let before = cluster.node(stage.leader).map(|(_, leader)| leader.observe());
    let stop = async {
        sleep(prompt::WITHIN).await;
        let leader = cluster.node(stage.leader).map(|(_, leader)| (stage.leader, leader.observe()));
        // What has just changed may not be on disk.
        let leader = leader.filter(|(_, seen)| Some(seen) == before.as_ref());
        for node in world.nodes().into_iter().chain([COPIES]) {
            cluster.begin_outage(node, CAUSE);
            if node != stage.follower {
                world.stop(node, Stop::Crash);
            }
        }
        // Frames may still be on their way.
        sleep(SETTLES_WITHIN).await;
        let seen = (stage.follower, follower.observe());
        let has_stopped = within(prompt::WITHIN * 4, process.tasks().spawn(Caused::new(follower.stop()))).await;
        has_stopped.map(|_| Vec::from_iter([seen].into_iter().chain(leader)))
    };
    let (heard, seen) = join(stage.ask(stage.follower, watch), stop).await;
    world.stop(stage.follower, Stop::Crash);
    heard.and(seen).ok_or_else(|| format!("node {} does not stop, or does not end its watch", stage.follower))
}

/// Makes a backup from the copy. That fails if the node lacks a group.
async fn saves(stage: &Stage, seen: &Observation, has_all_groups: bool) -> Result<(), String> {
    match on_the_copy(stage, backup).await? {
        Ok(report) if has_all_groups => stopped::check_backup(seen, &report),
        Err(SalvageError::GroupMissing { .. }) if !has_all_groups => Ok(()),
        other => Err(format!("a backup of its directory ends with {other:?}")),
    }
}

/// Starts the node alone, with a damaged file or with wrong settings.
async fn starts_a_copy(stage: &mut Stage, node: u64, seen: &Observation, round: u64) -> Result<(), String> {
    copy(stage, node);
    let (mut newest, mut id) = (Level::NEWEST, node);
    let (harm, words, is_whole) = match stage.rng.random_range(0..12) {
        0 if seen.level > Level::OLDEST_SERVED => {
            newest = Level::OLDEST_SERVED;
            ("with an older version".to_owned(), "version".to_owned(), false)
        }
        1 => {
            id += 100;
            ("with another id".to_owned(), "belongs to".to_owned(), false)
        }
        _ => {
            let rng = stream(stage.schedule().seed, &format!("later/{node}/{round}"));
            let paths = stage.cluster.world().disk(COPIES).paths();
            let harmed = on_the_copy(stage, async |host| damage(&*host.files, paths, rng).await).await?;
            let (path, how) = harmed.map_err(|error| error.to_string())?;
            let folder = path.split('/').next().unwrap_or_default().to_owned();
            (format!("with {path} {how}"), folder, on_the_copy(stage, inspection).await?.is_whole())
        }
    };
    let is_foreign = (newest, id) != (Level::NEWEST, node);
    let started =
        stage.cluster.start_stranger(node, |config| (config.storage.newest, config.node) = (newest, NodeId(id)));
    let started = started.await;
    sleep(SETTLES_WITHIN).await;
    let started = started.map(|serving| serving.observe());
    stage.cluster.world().stop(COPIES, Stop::Crash);
    if is_foreign && started.is_ok() {
        return Err(format!("{harm}: it starts"));
    }
    stopped::check_start(seen, started, is_whole, &words).map_err(|what| format!("{harm}: {what}"))
}

/// Gives the files and the stores of a node to the machine [`COPIES`].
fn copy(stage: &Stage, node: u64) {
    let world = stage.cluster.world();
    let disk = world.disk(node).copy(1.0, stream(stage.schedule().seed, "later/copy"));
    world.exchange_disk(COPIES, disk.clone());
    world.shelf(COPIES).return_stores(world.shelf(node).copy_stores());
    // A replica of another group than group 0 stops the node if it cannot start.
    (1..=4).for_each(|later| disk.hurt(world.incarnation(COPIES) + later));
}

/// Runs a job with the files of the machine [`COPIES`].
async fn on_the_copy<T>(stage: &Stage, job: impl AsyncFnOnce(Host) -> T) -> Result<T, String> {
    let (_process, host) = stage.cluster.world().boot(COPIES);
    let done = Guarded::new(job(host)).await;
    stage.cluster.world().stop(COPIES, Stop::Crash);
    done.map_err(|Panicked(what)| what)
}

/// A store of a program that may wait for the disk.
struct Blocking(Arc<dyn StoreView>);

impl StoreView for Blocking {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StoreError> {
        at_work(|| self.0.get(key))
    }

    fn scan(&self, range: &KeyRange, limit: usize, direction: Direction) -> Result<Vec<Row>, StoreError> {
        at_work(|| self.0.scan(range, limit, direction))
    }
}

async fn inspection(host: Host) -> Report {
    let open = async |name: &str| {
        let view = host.stores.open(name).await.expect("a copy has no faults").view();
        StoreFiles { store: Some(Arc::new(Blocking(view))), damage: Vec::new(), bytes: 0 }
    };
    inspect::directory::<MadRuntime>(&*host.files, open).await
}

/// Makes a backup from a data directory, and inspects it.
async fn backup(host: Host) -> Result<Report, SalvageError> {
    let mut bytes = Vec::new();
    for group in salvage::<MadRuntime>(std::slice::from_ref(&host), Entries::Committed).await?.values() {
        bytes.extend(group.section().try_collect::<Vec<Bytes>>().await.expect("a section can be read").concat());
    }
    let file = host.files.create(BACKUP).await.expect("a copy has no faults");
    file.write_at(0, bytes.into()).await.expect("a copy has no faults");
    Ok(inspect::file::<MadRuntime>(&*host.files, BACKUP).await)
}

/// Damages a file of group 0, or all of its log. Returns the path, and what has happened.
async fn damage(files: &dyn Files, mut paths: Vec<String>, mut rng: StdRng) -> io::Result<(String, &'static str)> {
    paths.retain(|path| path == "identity" || path.contains("/0-") || path.ends_with("CURRENT-0"));
    let folder = *["identity", "apply", "snapshot", "log", "log", "log"].choose(&mut rng).expect("there are some");
    if paths.iter().any(|path| path.starts_with(folder)) {
        paths.retain(|path| path.starts_with(folder));
    }
    let path = paths.choose(&mut rng).expect("a node has files").clone();
    let file = files.open(&path).await?;
    let bytes = file.len().await?;
    // Without the last segments, a log looks like an older one.
    let is_needed_later = paths.iter().filter(|other| other.starts_with("log/") && **other > path).count() >= 2;
    let how = match rng.random_range(0..7) {
        0 | 1 if !path.starts_with("log/") || is_needed_later => files.remove(&path).await.map(|()| "removed"),
        2 => file.truncate(rng.random_range(0..=bytes)).await.map(|()| "cut short"),
        3 => file.write_at(bytes, Bytes::from_static(b"more")).await.map(|()| "made longer"),
        4 => {
            let other = files.open(paths.choose(&mut rng).expect("there is one")).await?;
            let content = other.read_at(0, other.len().await? as usize).await?;
            file.truncate(0).await?;
            file.write_at(0, content).await.map(|()| "overwritten with its neighbor")
        }
        5 if folder == "log" => {
            for path in &paths {
                files.remove(path).await?;
            }
            Ok("removed with all others")
        }
        _ => {
            let at = rng.random_range(0..HEAD_BYTES.min(bytes.max(1)));
            let byte = file.read_at(at, 1).await?.first().copied().unwrap_or_default();
            file.write_at(at, vec![byte ^ (1 << rng.random_range(0..8))].into()).await.map(|()| "flipped in its header")
        }
    };
    Ok((path, how?))
}
