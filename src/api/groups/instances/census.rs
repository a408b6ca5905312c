//! The reports of all nodes, and what they say about an instance.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use futures_util::{StreamExt, stream};
use serde::{Deserialize, Serialize};

use super::inventory::ProcessKey;
use super::{End, Followed, Offer, Rejected, Report};
use crate::api::groups::replica::GroupRequest;
use crate::api::groups::streams::Piece;
use crate::api::replica::write::forward;
use crate::api::{Groups, ReadError, Wanted};
use crate::base::limits::limits;
use crate::base::{GroupId, LogId, NodeId};
use crate::host::Work;
use crate::model::{InstanceId, Namespace};
use crate::peer::PeerError;
use crate::wire::{self, InstanceStatus};

limits! {
    /// How long a census waits for the first bytes of a node, besides a few round trips.
    FIRST_PIECE_WAIT: Duration = Duration::from_secs(1);
    REST_WAIT: Duration = Duration::from_secs(10);
}

pub(crate) type InstanceKey = (Namespace, InstanceId);

/// Selects the first `limit` instances of some namespaces after a key. It is sent between nodes.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct CensusQuery {
    pub namespaces: BTreeSet<Namespace>,
    pub after: Option<InstanceKey>,
    pub limit: usize,
}

/// How long a node has taken reports, and the selected ones.
type Share = (Duration, Vec<(ProcessKey, Report)>);

#[derive(Default)]
pub(crate) struct Census {
    pub instances: BTreeMap<InstanceKey, Processes>,
    pub unreachable: BTreeSet<NodeId>,
    /// The time since the last start of a node that has responded.
    pub uptime_min: Duration,
}

/// The last report of each process of an instance.
#[derive(Clone, Default)]
pub(crate) struct Processes(pub BTreeMap<String, Report>);

/// What the processes of each selection should run.
#[derive(Default)]
pub(crate) struct Targets<'a>(BTreeMap<&'a Followed, Target>);

struct Target {
    /// The version of the published entries.
    published: String,
    /// Only if it has canaries.
    offer: Option<Arc<Offer>>,
}

impl Census {
    pub fn processes(&self, key: &InstanceKey) -> &Processes {
        static NONE: Processes = Processes(BTreeMap::new());
        self.instances.get(key).unwrap_or(&NONE)
    }
}

impl Processes {
    pub fn newest(&self) -> Option<&Report> {
        self.0.values().min_by_key(|report| report.age)
    }

    pub fn alive(&self) -> impl Iterator<Item = &Report> {
        self.0.values().filter(|report| report.is_alive())
    }

    /// Whether the newest report has all these labels.
    pub fn have_labels(&self, wanted: &BTreeMap<String, String>) -> bool {
        let own = self.newest().map_or(&[][..], |report| &report.labels);
        wanted.iter().all(|label| own.iter().any(|(name, value)| (name, value) == label))
    }

    /// Whether the last of them has said goodbye.
    pub fn have_left(&self) -> bool {
        self.alive().next().is_none() && self.newest().is_some_and(|report| report.end == Some(End::Goodbye))
    }

    /// The rejection of an overlay counts whatever has become of its process.
    pub fn rejection_of(&self, rollout: LogId) -> Option<&Rejected> {
        self.0.values().filter_map(|report| report.rejected.as_ref()).find(|it| it.rollout == Some(rollout))
    }

    /// The instance as the API shows it.
    pub fn shown(
        &self,
        (namespace, id): &InstanceKey,
        (status, rejected): (InstanceStatus, Option<&Rejected>),
    ) -> wire::Instance {
        let (text, newest) = (|id: LogId| id.to_string(), self.newest());
        let speakers = self.alive().chain(newest.filter(|_| self.alive().next().is_none()));
        let applied = Vec::from_iter(speakers.filter_map(|report| report.applied.as_ref()));
        let of_wire =
            |Rejected { tag, rollout, key, error }| wire::Rejection { tag, rollout: rollout.map(text), key, error };
        wire::Instance {
            namespace: namespace.to_string(),
            name: id.name.clone(),
            principal: id.principal.clone(),
            processes: self.alive().count() as u64,
            status,
            revision: applied.iter().filter_map(|it| it.revision).min().map(text),
            rollout: applied.iter().find_map(|it| it.rollout).map(text),
            age_ms: newest.map(|report| report.age.as_millis() as u64),
            labels: newest.into_iter().flat_map(|report| report.labels.clone()).collect(),
            rejected: rejected.cloned().map(of_wire),
            healthy: None,
        }
    }
}

impl Groups {
    /// Asks all members. A process may have polled several, and its highest sequence number wins.
    pub(crate) async fn census(&self, query: CensusQuery) -> Census {
        let nodes = Vec::from_iter(self.main.members().members.keys().copied());
        let shares = join_all(nodes.iter().map(|node| self.share_of(*node, query.clone()))).await;
        let bytes = shares.iter().flatten().map(|(_, reports)| size_of_val(&reports[..])).sum();
        let merge = move || {
            let mut census = Census { uptime_min: Duration::MAX, ..Census::default() };
            for (node, share) in nodes.into_iter().zip(shares) {
                census.unreachable.extend(share.is_none().then_some(node));
                let Some((uptime, reports)) = share else { continue };
                census.uptime_min = census.uptime_min.min(uptime);
                for ((instance, process), report) in reports {
                    let Processes(known) = census.instances.entry(instance).or_default();
                    if known.get(&process).is_none_or(|old| (old.sequence, report.age) < (report.sequence, old.age)) {
                        known.insert(process, report);
                    }
                }
            }
            while census.instances.len() > query.limit {
                census.instances.pop_last();
            }
            census
        };
        self.host().compute(bytes, merge).await
    }

    /// The census of whole namespaces.
    pub(crate) async fn census_of(&self, namespaces: BTreeSet<Namespace>) -> Census {
        self.census(CensusQuery { namespaces, after: None, limit: usize::MAX }).await
    }

    async fn share_of(&self, node: NodeId, query: CensusQuery) -> Option<Share> {
        let round_trip = self.main.shared.backend.peers.round_trips().get(&node).copied().unwrap_or_default();
        let timeout = FIRST_PIECE_WAIT.get() + 4 * round_trip;
        let ask = || self.call(node, GroupId::MAIN, GroupRequest::Reports(query.clone()), timeout);
        let first: Result<Piece, ReadError> = match ask().await {
            // An idle link to a node that has restarted fails only when it is used.
            Err(PeerError::Broken(_)) => ask().await.ok()?,
            first => first.ok()?,
        };
        let rest = self.decode(self.pull(node, GroupId::MAIN, first.ok()?));
        self.host().until(self.host().clock.now().after(REST_WAIT.get()), rest).await?
    }

    pub(in crate::api::groups) async fn send_reports(&self, query: CensusQuery) -> Result<Piece, ReadError> {
        let (groups, now) = (self.clone(), self.host().clock.now());
        let select = move || {
            let table = groups.instance_table();
            let uptime = table.settings.get().map_or(Duration::ZERO, |(_, started)| now.since(*started));
            forward::encode(&(uptime, table.inventory.select(&query, now)))
        };
        let bytes = self.host().offload(Work::Compute, select).await;
        self.table().streams.begin(self.host(), stream::iter([Ok(bytes)]).boxed()).await
    }

    /// To be read after the census, so that a process that is ahead of this node hardly ever looks outdated.
    pub(crate) async fn targets<'a>(&self, census: &'a Census) -> Result<Targets<'a>, ReadError> {
        let reports = census.instances.values().flat_map(|processes| processes.0.values());
        let selections =
            BTreeSet::from_iter(reports.filter(|it| it.is_fresh() || it.has_crashed()).map(|it| &it.followed));
        let mut targets = Targets::default();
        for followed in selections {
            let mut position = self.position(&followed.namespace, &Wanted::default()).await?;
            let mut offer = None;
            if position.stamp.canaries.is_some() {
                offer = Some(self.offer(followed, &mut position).await?).filter(|offer| offer.overlay.is_some());
            }
            targets.0.insert(followed, Target { published: self.version_of(followed, &position.stamp, None), offer });
        }
        Ok(targets)
    }

    /// The status of an instance of the census, with the rejection that decides it.
    pub(crate) fn status_of<'p>(
        &self,
        targets: &Targets<'_>,
        id: &InstanceId,
        processes: &'p Processes,
    ) -> (InstanceStatus, Option<&'p Rejected>) {
        let judge = |report: &'p Report| {
            let Target { published, offer } = &targets.0[&report.followed];
            let rollout = offer.as_ref().and_then(|offer| offer.rollout_for(id));
            let overlaid = offer.as_ref().filter(|_| rollout.is_some());
            let overlaid = overlaid.map(|offer| self.version_of(&report.followed, &offer.position.stamp, rollout));
            let is_wanted = |tag: &str| tag.starts_with(overlaid.as_ref().unwrap_or(published));
            match &report.rejected {
                Some(it) if is_wanted(&it.tag) || (rollout.is_some() && it.rollout == rollout) => {
                    (InstanceStatus::Rejected, Some(it))
                }
                _ if report.applied.as_ref().is_some_and(|it| is_wanted(&it.tag)) => (InstanceStatus::Current, None),
                _ => (InstanceStatus::Outdated, None),
            }
        };
        let crashed = processes.0.values().filter(|report| report.has_crashed());
        match processes.alive().map(judge).max_by_key(|(status, _)| *status) {
            // The successor of a crashed process has shown that the values work.
            Some(current @ (InstanceStatus::Current, _)) => current,
            None if processes.have_left() => (InstanceStatus::Left, None),
            alive => crashed.map(judge).find(|(_, rejected)| rejected.is_some()).or(alive).unwrap_or_default(),
        }
    }
}
