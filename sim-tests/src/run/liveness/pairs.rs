//! The check of liveness mode in which two troubles of different kinds meet, and may leave no healthy majority.

use std::time::Duration;

use confman_core::base::GroupId;

use super::lasting::Troubles;
use super::requests::Requests;
use crate::cluster::leaders::{claims, voters};
use crate::nodes::master_keys;
use crate::runtime::{elapsed, sleep};
use crate::schedule::{Pair, Trouble, Way};

const GROUP: GroupId = GroupId::MAIN;
/// More than a frame that passes a link which stalls.
const VALUE_BYTES: u64 = 2_000;
const WRITE_PAUSE: Duration = Duration::from_millis(500);
/// The time that is judged. It begins when the nodes have had the time for two changes of the leader.
const WINDOW: Duration = Duration::from_secs(60);
/// Enough for one more attempt that fails, with a split vote in each of its elections.
const TERMS_MAX: u64 = 4;

/// Whether a node with this trouble certainly stores the large entries of a leader.
fn can_follow(trouble: Trouble) -> bool {
    matches!(trouble, Trouble::HungStore | Trouble::SlowDisk { .. } | Trouble::WrongClock { .. })
}

/// Whether the first node receives large frames and only cannot send them, and another node leads or can be elected.
/// As the leader it has the longest log, so the others need no less than all their votes. A stuck disk stores none.
fn only_fails_as_leader(pair: Pair) -> bool {
    let can_be_replaced = !pair.is_first_at_leader || pair.second != Some(Trouble::StuckDisk);
    pair.first == Trouble::Stall && pair.only == Some(Way::Outward) && can_be_replaced
}

fn can_lead(trouble: Trouble) -> bool {
    can_follow(trouble) && trouble != Trouble::HungStore
}

pub(super) async fn check(requests: &Requests<'_>, pair: Pair) -> Result<(), String> {
    let cluster = requests.cluster;
    cluster.world().trace.count("pairs of troubles");
    requests.prepare().await?;
    requests.insist(async || requests.write_secret(1, GROUP).await).await?;
    requests.prepare().await?;
    let claim = || claims(cluster, GROUP).ok_or("there is no leader");
    let (_, leader) = claim()?;
    let mut nodes = Vec::from_iter(voters(cluster, GROUP));
    nodes.sort_by_key(|node| (*node == leader) != pair.is_first_at_leader);
    let sick = Vec::from_iter(nodes.iter().copied().zip([Some(pair.first), pair.second].into_iter().flatten()));
    let keyless = if pair.second.is_none() { &nodes[1..] } else { &[] };
    let give_key = |number| {
        for (_, node) in keyless.iter().filter_map(|node| cluster.node(*node)) {
            node.reload_master_keys(master_keys(&[number]));
        }
    };

    let mut troubles = Troubles::new(cluster);
    for ((node, trouble), only) in sick.iter().zip([pair.only, None]) {
        troubles.strike_links(*node, *trouble, only);
    }
    give_key(1);
    keep_writing(requests, requests.bound() * 2).await;
    let newest_term = || requests.cluster.observe().iter().map(|(_, seen)| seen.term).max().unwrap_or(0);
    let first_term = newest_term();
    let (served, last_failure) = keep_writing(requests, WINDOW).await;
    let (terms, last_leader) = (newest_term() - first_term, claim().map(|(_, node)| node));
    give_key(0);
    troubles.end();

    let situation = format!("with {sick:?}, and no master key at {keyless:?}");
    if terms > TERMS_MAX {
        return Err(format!("{situation}, there were {terms} elections within {WINDOW:?}"));
    }
    let follows = |trouble: Trouble| can_follow(trouble) || (trouble == pair.first && only_fails_as_leader(pair));
    let followers = nodes.len() - sick.iter().filter(|(_, trouble)| !follows(*trouble)).count();
    if followers <= nodes.len() / 2 {
        return Ok(());
    }
    if served < WINDOW - requests.bound() {
        return Err(format!("{situation}, writes were served for {served:.1?} of {WINDOW:?}. Last: {last_failure}"));
    }
    if can_lead(pair.first) && keyless.contains(&last_leader?) {
        return Err(format!("{situation}, node {} still leads, and cannot serve secrets", last_leader?));
    }
    Ok(())
}

/// Writes at the leader. Returns the time in which that has succeeded, and the last failure.
async fn keep_writing(requests: &Requests<'_>, time: Duration) -> (Duration, String) {
    let (end, mut served, mut last_failure) = (elapsed() + time, Duration::ZERO, String::new());
    while elapsed() < end {
        let began = elapsed();
        let written = match claims(requests.cluster, GROUP) {
            Some((_, leader)) => requests.write(leader, GROUP, "pair", VALUE_BYTES).await,
            None => Err("there is no leader".to_owned()),
        };
        sleep(WRITE_PAUSE).await;
        match written {
            Ok(_) => served += elapsed() - began,
            Err(why) => last_failure = why,
        }
    }
    (served, last_failure)
}
