//! Disks that are full, or hang, and stores that must be reopened. Nothing else disturbs the cluster,
//! so it is clear what must work.

use std::time::Duration;

use confman_core::base::{GroupId, LogId};
use rand::seq::IndexedRandom;

use super::checked::{Checked, needs};
use super::prompt::polls;
use super::stage::{CAUSE, PLACE, Stage};
use crate::cluster::leaders::{group_now, head, leads_a_group, replicas, who_leads};
use crate::confidential::ADMIN_KEY;
use crate::host::files::{Disk, DiskFault};
use crate::laws::prompt::{self, Prompt};
use crate::model::Answered;
use crate::plain::Plain;
use crate::runtime::cause::spawn;
use crate::runtime::{elapsed, sleep, sleep_until, within};

const ENTRY: &str = "calm/disks";
/// Much longer than a response may take.
const PATIENCE: Duration = Duration::from_secs(4);
/// The time in which the nodes notice that the free space has changed. They check it every half second.
const NOTICED_WITHIN: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(50);
/// With longer election timeouts, a leader whose disk hangs hands over after many seconds.
const ELECTION_TIMEOUT_MAX: Duration = Duration::from_millis(600);
/// How much longer reads take while a store is reopened. The node waits 200 ms before that, and a read of the last
/// commit must still be in progress then.
const READS_LATE_BY: Duration = Duration::from_millis(600);
/// How long reads are late: until the store is open again.
const REOPENED_WITHIN: Duration = Duration::from_millis(1_200);
/// A node repeats a failed read for its watches after a second.
const WATCHES_WITHIN: Duration = Duration::from_secs(2);
/// The time in which a node gets the few entries that it has missed.
pub(super) const CAUGHT_UP_WITHIN: Duration = Duration::from_secs(1);
/// What a leader logs when it gives way.
const GIVES_WAY: [&str; 2] = ["so that the others can elect a leader", "handing the leadership over"];
/// The time in which a watch reaches a node and starts.
const WATCH_STARTS_WITHIN: Duration = Duration::from_millis(500);

pub(super) async fn full_disks(stage: &mut Stage) -> Checked {
    stage.spare_voters()?;
    stage.without_election(with_full_disks(stage).await)
}

pub(super) async fn hanging_leader(stage: &mut Stage) -> Checked {
    needs(stage.election_timeout_max() <= ELECTION_TIMEOUT_MAX, "short election timeouts")?;
    needs(group_now(&stage.cluster, "calm") == GroupId::MAIN, "its namespace in group 0")?;
    Ok(with_a_hanging_leader(stage, &stage.spare_voters()?).await?)
}

pub(super) async fn hanging_follower(stage: &mut Stage) -> Checked {
    let follower = pick_follower(stage)?;
    // After the scene before, the leader may still be connecting to it.
    set(stage, stage.leader, "d5-before").await;
    stage.caught_up(follower).await?;
    stage.without_election(with_a_hanging_follower(stage, follower).await)
}

pub(super) async fn reopened_store(stage: &mut Stage) -> Checked {
    let follower = pick_follower(stage)?;
    stage.without_election(with_a_reopened_store(stage, follower).await)
}

fn pick_follower(stage: &mut Stage) -> Checked<u64> {
    let mut followers = stage.spare_voters()?;
    followers.retain(|node| !leads_a_group(&stage.cluster, *node));
    needs(!followers.is_empty(), "a voter that leads no group")?;
    Ok(*followers.choose(&mut stage.rng).expect("there is one"))
}

async fn ask(stage: &Stage, node: u64, request: Plain) -> Option<Answered> {
    stage.ask(node, request.within(PATIENCE)).await
}

async fn set(stage: &Stage, node: u64, id: &str) -> Option<Answered> {
    ask(stage, node, Plain::set(ENTRY, &format!("{id}|"))).await
}

/// Repeats a write until the leader gives the expected response.
async fn set_until(stage: &Stage, id: &str, is_expected: impl Fn(&Option<Answered>) -> bool) -> Result<(), String> {
    let give_up_at = elapsed() + NOTICED_WITHIN;
    for number in 1.. {
        let outcome = set(stage, stage.leader, &format!("{id}-{number}")).await;
        if is_expected(&outcome) {
            break;
        }
        if elapsed() > give_up_at {
            return Err(format!("a write is told {outcome:?}"));
        }
        sleep(PAUSE).await;
    }
    Ok(())
}

async fn with_full_disks(stage: &Stage) -> Result<(), String> {
    let is_refused = |told: &Option<Answered>| told.as_ref().is_some_and(|told| told.slug() == "storage-full");
    set_until(stage, "d1", is_set).await?;
    let before = head(&stage.cluster, group_now(&stage.cluster, "calm"));
    // The reserve of the nodes is four segments. With less than two, they would write no new segment.
    let free = 3 * stage.schedule().knobs.segment_bytes;
    let world = stage.cluster.world();
    let disks: Vec<Disk> = stage.cluster.members().into_iter().map(|node| world.disk(node)).collect();
    disks.iter().for_each(|disk| disk.disturb(CAUSE, DiskFault::Scarce(free)));
    let refused = set_until(stage, "d2", is_refused).await;
    let read = reads_the_present(stage, before).await;
    disks.iter().for_each(|disk| disk.mend(CAUSE));
    refused.map_err(|what| format!("with {free} bytes of free space, {what}"))?;
    read?;
    set_until(stage, "d3", is_set).await.map_err(|what| format!("with enough space again, {what}"))
}

/// Reads the last write at its own time, on every node. That must wait until log time has passed it. `before`
/// is an entry from before the disks were full.
async fn reads_the_present(stage: &Stage, before: LogId) -> Result<(), String> {
    let get = Plain::get(format!("/api/v1/config/{ENTRY}"));
    let found = ask(stage, stage.leader, get.clone()).await;
    let Some(updated) = found.as_ref().and_then(|found| found.body["updatedAt"].as_str()) else { return Ok(()) };
    for node in stage.cluster.members() {
        // An earlier fault may have broken an idle connection, which the leader finds out with its next entry.
        if lacks(stage, node, before) {
            continue;
        }
        let began = elapsed();
        let outcome = ask(stage, node, get.clone().asking("at", [updated])).await;
        let judged = Prompt { within: prompt::WITHIN, took: elapsed() - began }.judge(outcome.as_ref());
        judged.map_err(|why| format!("with full disks, a read at the time {updated} from node {node}: {why}"))?;
    }
    Ok(())
}

/// Whether a node has a replica of the entry's group, and has not applied it.
fn lacks(stage: &Stage, node: u64, entry: LogId) -> bool {
    let applied = match group_now(&stage.cluster, "calm") {
        GroupId::MAIN => stage.cluster.node(node).map(|(_, serving)| serving.observe().applied),
        group => replicas(&stage.cluster, group).get(&node).map(|report| report.applied),
    };
    applied.is_some_and(|applied| applied < Some(entry))
}

async fn with_a_hanging_follower(stage: &Stage, follower: u64) -> Result<(), String> {
    // A node knows no leader after a silence of two election timeouts, and checks that once in one.
    let until = elapsed() + stage.election_timeout_max() * 3 + Duration::from_millis(700);
    let disk = stage.cluster.world().disk(follower);
    disk.disturb(CAUSE, DiskFault::Stall(until));
    let began = elapsed();
    let outcome = set(stage, stage.leader, "d6").await;
    let judged = Prompt { within: prompt::WITHIN, took: elapsed() - began }.judge(outcome.as_ref());
    let mut told = judged.map_err(|why| format!("a write, while the disk of node {follower} hangs: {why}"));
    while told.is_ok() && elapsed() < until {
        sleep(PAUSE).await;
        let knows = stage.cluster.node(follower).map(|(_, serving)| serving.observe().leader);
        if knows.is_some_and(|leader| leader != Some(stage.leader)) {
            told = Err(format!("node {follower}, whose disk hangs, does not know its leader {}", stage.leader));
        }
    }
    disk.mend(CAUSE);
    told
}

/// The store of a follower accepts no more commits, and the node reopens it. Reads that are in progress find it
/// closed. Afterwards, a watch at this node must report a new change.
async fn with_a_reopened_store(stage: &Stage, follower: u64) -> Result<(), String> {
    // A node reads new changes only for watches.
    let _unjudged = start_poll(stage, follower, "heard");
    sleep(WATCH_STARTS_WITHIN).await;
    let (disk, until) = (stage.cluster.world().disk(follower), elapsed() + REOPENED_WITHIN);
    disk.disturb(CAUSE, DiskFault::LateReads(READS_LATE_BY));
    disk.disturb(CAUSE, DiskFault::FailTable);
    for number in 1..=5 {
        set(stage, stage.leader, &format!("d9-{number}")).await;
        sleep(PAUSE).await;
    }
    sleep(until.saturating_sub(elapsed())).await;
    disk.mend(CAUSE);
    sleep(WATCHES_WITHIN).await;
    let polling = start_poll(stage, follower, "disks");
    sleep(WATCH_STARTS_WITHIN).await;
    if !is_set(&set(stage, stage.leader, "d10").await) {
        return Ok(());
    }
    let heard = match within(prompt::WITHIN, polling).await {
        Some(Ok(heard)) => heard,
        Some(Err(error)) => Err(error.to_string()),
        None => Err("no answer within a second".to_owned()),
    };
    match heard {
        Ok(text) if text.contains("d10|") => Ok(()),
        Ok(text) | Err(text) => {
            Err(format!("node {follower} has reopened its store, and a watch there does not report d10: {text}"))
        }
    }
}

/// Starts a long poll for a change of this entry.
fn start_poll(stage: &Stage, node: u64, key: &'static str) -> madsim::task::JoinHandle<Result<String, String>> {
    let cluster = stage.cluster.clone();
    spawn(async move { polls(&cluster, node, key).await })
}

/// A leader hands over after four election timeouts, and checks that at intervals of one. After ten of them,
/// another node must lead and accept writes. Each time that the leader has given way before doubles its patience.
async fn with_a_hanging_leader(stage: &Stage, followers: &[u64]) -> Result<(), String> {
    // With so few entries in memory, the leader would need its disk to send those that the followers lack.
    if stage.schedule().knobs.limits.contains_key("recentEntriesBytes") {
        let last_log = |node: u64| stage.cluster.node(node).map(|(_, serving)| serving.observe().last_log);
        let give_up_at = elapsed() + PATIENCE;
        while elapsed() < give_up_at && followers.iter().any(|node| last_log(*node) != last_log(stage.leader)) {
            sleep(PAUSE).await;
        }
    }
    let (terms, _) = who_leads(&stage.cluster).unwrap_or_default();
    let world = stage.cluster.world();
    let setbacks: usize = GIVES_WAY.iter().map(|words| world.logged_by(stage.leader, words)).sum();
    let until = elapsed() + stage.election_timeout_max() * (6 + (4 << setbacks.min(5))) + Duration::from_secs(1);
    let disk = world.disk(stage.leader);
    disk.disturb(CAUSE, DiskFault::Stall(until));
    // The outcome of a write that waits for this disk is unknown.
    let cluster = &stage.cluster;
    Plain::set(ENTRY, "d7|").within(Duration::from_millis(300)).send(cluster, PLACE, stage.leader, ADMIN_KEY).await;
    let mut told = Err(format!("the disk of the leader, node {}, hangs, and no other node leads", stage.leader));
    for number in 1.. {
        if elapsed() >= until {
            break;
        }
        sleep(PAUSE).await;
        let next = who_leads(cluster).filter(|(term, leader)| *term > terms && *leader != stage.leader);
        if let Some((_, next)) = next
            && is_set(&set(stage, next, &format!("d8-{number}")).await)
        {
            told = Ok(());
            break;
        }
    }
    disk.mend(CAUSE);
    // The calls that hang already return only then, and the next scene may need this node.
    sleep_until(until + CAUGHT_UP_WITHIN).await;
    told
}

fn is_set(told: &Option<Answered>) -> bool {
    told.as_ref().is_some_and(|told| told.status.is_success())
}
