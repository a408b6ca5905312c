//! The checks of liveness mode in which each majority has a slow disk or a hung store.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_core::base::GroupId;
use futures_util::future::{join_all, try_join};

use super::lasting::Troubles;
use super::requests::{PAUSE, Requests};
use crate::cluster::leaders::{claims, voters};
use crate::host::files::DiskFault;
use crate::runtime::{elapsed, sleep};
use crate::schedule::Trouble;

/// Differs from the ids of all other faults.
const CAUSE: u64 = 999_999;
/// The writes go on for this many syncs.
const SYNCS: u32 = 6;
const WRITES_PER_SYNC: u32 = 3;
/// With slower syncs, a write may exceed its timeout.
const SYNC_IN_TIME: Duration = Duration::from_secs(1);
/// Enough for a split vote, an election and the first write.
const FAILOVER_SYNCS: u32 = 12;

/// One group, as it was before the fault.
pub(super) struct Trial<'a> {
    requests: &'a Requests<'a>,
    group: GroupId,
    term: u64,
    leader: u64,
    followers: Vec<u64>,
}

impl<'a> Trial<'a> {
    pub async fn begin(requests: &'a Requests<'a>, group: GroupId) -> Result<Trial<'a>, String> {
        requests.prepare().await?;
        let (term, leader) = claims(requests.cluster, group).ok_or(format!("group {group} has no leader"))?;
        let followers = voters(requests.cluster, group).into_iter().filter(|node| *node != leader).collect();
        Ok(Trial { requests, group, term, leader, followers })
    }

    /// All followers become slow, and later the leader crashes.
    pub async fn slow_majority(&self, sync: Duration, with_leader: bool) -> Result<(), String> {
        let world = self.requests.cluster.world();
        world.trace.count("slow majority");
        let slow = BTreeSet::from_iter(self.followers.iter().copied().chain(with_leader.then_some(self.leader)));
        slow.iter().for_each(|node| world.disk(*node).disturb(CAUSE, DiskFault::LateSyncs(sync)));
        let writes = self.keeps_writing(sync);
        if with_leader {
            writes.await?;
        } else {
            try_join(writes, self.reads_promptly(sync)).await?;
        }
        self.has_kept_leader()?;

        let mut crash = Troubles::new(self.requests.cluster);
        crash.strike(self.leader, Trouble::Dead { has_power: true });
        self.writes_within(self.requests.bound() + sync * FAILOVER_SYNCS).await?;
        slow.iter().for_each(|node| world.disk(*node).mend(CAUSE));
        crash.end();
        Ok(())
    }

    /// A store hangs for this many commits. Then its node is needed for each majority.
    pub async fn hung_store(&self, commits: u64, at_leader: bool) -> Result<(), String> {
        let mut troubles = Troubles::new(self.requests.cluster);
        let hung = if at_leader { self.leader } else { self.followers[0] };
        troubles.strike(hung, Trouble::HungStore);
        for _ in 0..commits {
            self.writes_within(self.requests.bound()).await?;
        }
        let minority = self.followers.len() / 2;
        for node in self.followers.iter().rev().take(minority) {
            troubles.strike(*node, Trouble::Dead { has_power: true });
        }
        self.writes_within(self.requests.bound()).await?;
        troubles.end();
        Ok(())
    }

    /// No write waits for an earlier one, so the log always has new entries.
    async fn keeps_writing(&self, sync: Duration) -> Result<(), String> {
        let write = async |number: u32| {
            sleep(sync * number / WRITES_PER_SYNC).await;
            self.requests.write(self.leader, self.group, &format!("slow{number}"), 0).await.err()
        };
        let failures = join_all((0..SYNCS * WRITES_PER_SYNC).map(write)).await;
        let allowed = if sync <= SYNC_IN_TIME { 0 } else { failures.len() / 2 };
        failures.into_iter().flatten().nth(allowed).map_or(Ok(()), Err)
    }

    /// A read may wait for the round before its own, and each round for the heartbeat in flight.
    async fn reads_promptly(&self, sync: Duration) -> Result<(), String> {
        let end = elapsed() + sync * SYNCS;
        while elapsed() < end {
            let began = elapsed();
            self.requests.read_linearizably(self.leader, self.group).await?;
            if elapsed() > began + self.requests.round_trip * 4 + PAUSE {
                return Err(format!("a linearizable read at the leader took {:.1?}", elapsed() - began));
            }
            sleep(PAUSE).await;
        }
        Ok(())
    }

    fn has_kept_leader(&self) -> Result<(), String> {
        match claims(self.requests.cluster, self.group) {
            Some((term, _)) if term == self.term => Ok(()),
            _ => Err(format!("node {} has lost the leadership of group {}", self.leader, self.group)),
        }
    }

    /// Waits until a leader has served a write.
    async fn writes_within(&self, time: Duration) -> Result<(), String> {
        let end = elapsed() + time;
        loop {
            let written = match claims(self.requests.cluster, self.group) {
                Some((_, leader)) => self.requests.write(leader, self.group, "disks", 0).await.map(drop),
                None => Err(format!("group {} has no leader", self.group)),
            };
            if written.is_ok() || elapsed() >= end {
                return written.map_err(|why| format!("after {time:?}, {why}"));
            }
            sleep(PAUSE).await;
        }
    }
}
