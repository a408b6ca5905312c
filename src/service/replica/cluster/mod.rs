//! The state of the cluster as its members report it, and its alarms.

mod clocks;
pub(crate) mod group_view;
pub(crate) mod handicaps;
pub(crate) mod health;
mod no_report;
#[cfg(test)]
mod tests;
pub(crate) mod timers;
pub(crate) mod upgrade;

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use confman_consensus::peer::{FrameKind, PeerTarget};
use confman_consensus::raft::{Member, RaftRole, RaftStatus, Staleness, Standing};
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, Level, LogId, LogIndex, NodeId, Term, WallTime};
use confman_core::config::{HistoryConfig, Unencrypted};
use confman_core::wire::AlarmKind;
use futures_util::future::join_all;
use serde::{Deserialize, Serialize};

use self::health::Health;
use self::no_report::NoReport;
use self::upgrade::{Reads, Upgrade};
use super::actor::ApiHandle;
use super::write::forward;

limits! {
    /// How often the leader compares the states of all members.
    COMPARE_EVERY: Duration = Duration::from_secs(10);
    /// How long to wait for a member's report, besides the round trip.
    REPORT_WAIT: Duration = Duration::from_millis(500);
}

/// The report of one node about itself. It is sent between nodes, so the order of fields is fixed, also in nested
/// types.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeReport {
    /// The version of the node.
    pub version: String,
    /// See [`ApiHandle::publish_key_set`].
    pub key_set: u64,
    /// The node's wall clock.
    pub clock: WallTime,
    /// The history limits in the node's settings.
    pub history: HistoryLimits,
    pub groups: Vec<GroupReport>,
    pub reads: Reads,
    pub unencrypted: Unencrypted,
}

/// The history limits in one node's settings.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct HistoryLimits {
    pub retention_ms: u64,
    pub max_bytes: u64,
}

impl HistoryLimits {
    pub fn of(config: &HistoryConfig) -> HistoryLimits {
        let retention_ms = u64::try_from(config.retention.as_millis()).unwrap_or(u64::MAX);
        HistoryLimits { retention_ms, max_bytes: config.max_bytes }
    }

    pub fn retention(self) -> Duration {
        Duration::from_millis(self.retention_ms)
    }

    /// The larger value of each limit.
    pub fn max_of_each(self, other: HistoryLimits) -> HistoryLimits {
        HistoryLimits {
            retention_ms: self.retention_ms.max(other.retention_ms),
            max_bytes: self.max_bytes.max(other.max_bytes),
        }
    }
}

/// The voters' clocks and history limits. They decide how much history the cluster keeps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VoterReports {
    /// The latest time that the clocks of a majority have passed. `None` if too few voters respond.
    pub time: Option<WallTime>,
    /// The limits of each voter. `None` if the voter does not respond.
    pub history: BTreeMap<NodeId, Option<HistoryLimits>>,
}

/// The state of one Raft group on one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupReport {
    pub group: GroupId,
    /// Never [`RaftRole::Stopped`].
    pub role: RaftRole,
    pub term: Term,
    pub leader: Option<NodeId>,
    pub last_log: Option<LogIndex>,
    pub committed: Option<LogId>,
    pub applied: Option<LogId>,
    pub snapshot: Option<LogId>,
    pub purged: Option<LogId>,
    /// The hash of the state at `applied`.
    pub state_hash: u128,
    /// Set if the state is damaged, and therefore not served. Says what to do.
    pub alarm: Option<String>,
    pub caught_up: bool,
}

/// All members, the alarms, and the state of the upgrade.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterView {
    /// Sorted by id.
    pub members: Vec<MemberView>,
    pub alarms: Vec<Alarm>,
    pub upgrade: Upgrade,
}

/// One member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberView {
    pub node: NodeId,
    pub member: Member,
    pub voter: bool,
    /// The member's report, or the reason why there is none.
    pub report: Result<NodeReport, NoReport>,
}

/// A condition that needs an operator.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Alarm {
    pub kind: AlarmKind,
    pub nodes: Vec<NodeId>,
    /// A description of the condition, and what to do.
    pub detail: String,
}

/// The state mismatches seen so far, by group and pair of nodes. They stay until this node restarts.
pub(crate) type StickyAlarms = BTreeMap<(GroupId, NodeId, NodeId), Alarm>;

/// Whether this node can serve clients.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Readiness {
    Ready {
        leader_url: String,
    },
    /// The node has not caught up since it started, or its cluster is new and not initialized yet.
    NotCaughtUp,
    /// The cluster is below [`Level::OLDEST_SERVED`].
    Outdated(Level),
    /// The node's state is damaged.
    Damaged,
    /// The node knows no leader, or is stale and gets nothing from it.
    NoLeader,
    /// The node is not a member of the cluster. `detail` says what to do.
    NotAMember {
        detail: &'static str,
    },
}

const REMOVED: &str = "this node was removed from the cluster, and its data is stale: stop it. To bring the machine \
    back, give it an empty data directory and a new id, and add it";
const NOT_ADDED: &str = "this node is empty, but the cluster already exists: add it with `confman cluster add`, or \
                         use it to replace a lost node with `confman cluster replace`; its log has the full command";
const COPIED: &str = "this node runs on a copy of a data directory whose node went on without it, at the address that \
    the cluster knows: stop it. A node that is to move is stopped first, and moves with the directory as it is then; \
    one that is to be added begins with an empty directory and an id of its own";

/// What to do about a node that is not a member. `None` for a member.
fn stands_outside(standing: Standing) -> Option<&'static str> {
    match standing {
        Standing::Member => None,
        Standing::NotAdded => Some(NOT_ADDED),
        Standing::Copied => Some(COPIED),
        Standing::Removed { .. } => Some(REMOVED),
    }
}

impl ApiHandle {
    /// Whether this node has caught up after its start, knows a leader, and is current or makes progress.
    pub fn ready(&self) -> Readiness {
        let status = self.shared.backend.status.borrow();
        if let Some(detail) = stands_outside(status.standing) {
            return Readiness::NotAMember { detail };
        }
        match status.leader_member() {
            _ if self.shared.backend.state.status().alarm.is_some() => Readiness::Damaged,
            // A node that replays an old log passes through its levels.
            Some(_) if !status.caught_up => Readiness::NotCaughtUp,
            _ if let Some(level) = self.outdated_level() => Readiness::Outdated(level),
            _ if !status.caught_up => Readiness::NotCaughtUp,
            Some(_) if !self.is_initialized() => Readiness::NotCaughtUp,
            Some((_, member)) => match self.age().staleness {
                Staleness::Stalled => Readiness::NoLeader,
                Staleness::Current | Staleness::CatchingUp => Readiness::Ready { leader_url: member.url.clone() },
                _ => Readiness::NotCaughtUp,
            },
            None => Readiness::NoLeader,
        }
    }

    /// Whether this node has the secrets of the cluster. A new cluster creates them once its format level is settled.
    pub fn is_initialized(&self) -> bool {
        self.shared.backend.state.view().cursor_key().is_some()
    }

    /// Sets the digest of all API keys that this node knows. Members with different digests raise an alarm.
    pub fn publish_key_set(&self, digest: u64) {
        self.shared.key_set.store(digest, Ordering::Relaxed);
    }

    /// This node's view of its Raft group and the members.
    pub fn members(&self) -> RaftStatus {
        self.shared.backend.status.borrow().clone()
    }

    /// The report of this node.
    pub fn report(&self) -> NodeReport {
        let mut report = self.report_of_group();
        report.groups.extend(self.other_replicas().iter().flat_map(|replica| replica.report_of_group().groups));
        report
    }

    fn report_of_group(&self) -> NodeReport {
        let raft = self.members();
        // The hash and the applied id must match. So both come from the state, and not from Raft's status.
        let state = self.shared.backend.state.status();
        NodeReport {
            version: self.shared.identity.version.clone(),
            key_set: self.shared.key_set.load(Ordering::Relaxed),
            clock: self.shared.host.clock.uncorrected_wall(),
            history: self.shared.history,
            groups: vec![GroupReport {
                group: self.shared.identity.group,
                role: if raft.role == RaftRole::Stopped { RaftRole::Learner } else { raft.role },
                term: raft.term,
                leader: raft.leader,
                last_log: raft.last_log.map(|last| last.index),
                committed: raft.committed,
                applied: state.applied,
                snapshot: raft.snapshot,
                purged: raft.purged,
                state_hash: state.state_hash,
                alarm: state.alarm,
                caught_up: raft.caught_up,
            }],
            reads: self.reads(),
            unencrypted: self.shared.identity.unencrypted,
        }
    }

    /// Handles a request for this node's report ([`FrameKind::Status`]).
    pub fn handle_status(&self) -> Bytes {
        let health = self.health();
        forward::encode(&(self.report(), &health, &health.troubles))
    }

    /// Asks all members at once. A member that does not respond in time has an error instead of a report.
    pub async fn cluster(&self) -> ClusterView {
        self.cluster_and_health().await.0
    }

    pub async fn cluster_and_health(&self) -> (ClusterView, BTreeMap<NodeId, Health>) {
        let (members, health) = self.ask_members_and_health().await;
        let mut alarms = self.mismatches(&members);
        alarms.extend(damaged(&members));
        alarms.extend(key_sets_that_differ(&members));
        alarms.extend(history_that_differs(&members));
        alarms.extend(clocks::that_differ(&members));
        if let Some(detail) = stands_outside(self.shared.backend.status.borrow().standing) {
            let nodes = vec![self.shared.identity.node];
            alarms.push(Alarm { kind: AlarmKind::NotAMember, nodes, detail: detail.to_owned() });
        }
        let upgrade = self.upgrade_of(&members);
        (ClusterView { members, alarms, upgrade }, health)
    }

    /// Asks the voters for their clocks and history limits.
    pub async fn ask_voters(&self) -> VoterReports {
        let members = self.ask_members().await;
        let voters = members.iter().filter(|member| member.voter);
        let clocks = voters.clone().filter_map(|voter| Some(voter.report.as_ref().ok()?.clock));
        let history = voters.clone().map(|voter| (voter.node, voter.report.as_ref().ok().map(|report| report.history)));
        let time = clocks::that_most_have_passed(clocks.collect(), voters.clone().count());
        VoterReports { time, history: history.collect() }
    }

    /// Compares the members' states while this node leads, for as long as the node runs. State mismatches and wrong
    /// clocks are logged even if nobody requests `/cluster`.
    pub async fn watch_states(self) {
        let mut told = Vec::new();
        loop {
            self.shared.host.sleep(COMPARE_EVERY.get()).await;
            if self.shared.backend.status.borrow().role != RaftRole::Leader {
                told.clear();
                *self.shared.log_time_ahead.lock().expect("no holder of this lock can panic") = None;
                self.shared.compared_alarms.lock().expect("no holder of this lock can panic").clear();
                continue;
            }
            let ClusterView { alarms, members, .. } = self.cluster().await;
            *self.shared.log_time_ahead.lock().expect("no holder of this lock can panic") =
                self.log_time_ahead(&members);
            let mut by_kind = BTreeMap::new();
            alarms.iter().for_each(|alarm| *by_kind.entry(alarm.kind).or_default() += 1);
            *self.shared.compared_alarms.lock().expect("no holder of this lock can panic") = by_kind;
            let off = alarms.into_iter().find(|alarm| alarm.kind == AlarmKind::ClocksDiffer);
            let nodes = off.as_ref().map_or_else(Vec::new, |alarm| alarm.nodes.clone());
            // Log it once, not at every comparison.
            if let Some(alarm) = off.filter(|alarm| alarm.nodes != told) {
                tracing::warn!(node = self.shared.identity.node.0, "{}", alarm.detail);
            }
            told = nodes;
        }
    }

    /// The reports of all members.
    pub async fn ask_members(&self) -> Vec<MemberView> {
        self.ask_members_and_health().await.0
    }

    async fn ask_members_and_health(&self) -> (Vec<MemberView>, BTreeMap<NodeId, Health>) {
        let status = &self.members();
        let round_trips = &self.shared.backend.peers.round_trips();
        let reports = status.members.iter().map(|(&node, member)| async move {
            let wait = REPORT_WAIT.get() + round_trips.get(&node).copied().unwrap_or_default() + self.congestion(node);
            let (report, health) = match self.report_of(node, member, wait).await {
                Ok((report, health)) => (Ok(report), health),
                Err(why) => (Err(why), Health::default()),
            };
            (MemberView { node, member: member.clone(), voter: status.is_voter(node), report }, (node, health))
        });
        join_all(reports).await.into_iter().unzip()
    }

    async fn report_of(&self, node: NodeId, member: &Member, wait: Duration) -> Result<(NodeReport, Health), NoReport> {
        if node == self.shared.identity.node {
            return Ok((self.report(), self.health()));
        }
        let deadline = self.shared.host.clock.now().after(wait);
        // Version 0.6.0 sends its whole report only in response to this body.
        let question = Bytes::from(postcard::to_vec(&(Level::NEWEST, true, true)).expect("numbers always encode"));
        let to = PeerTarget { node, address: member.peer.clone() };
        let group = self.shared.identity.group;
        let call = self.shared.backend.peers.call(to, group, FrameKind::Status, question, deadline);
        match self.shared.host.until(deadline, call).await {
            Some(Ok(answer)) => {
                let (report, health, troubles): (_, Health, _) = forward::decode(&answer)?;
                Ok((report, Health { troubles, ..health }))
            }
            Some(Err(error)) => Err(NoReport::of_call(&error, &member.peer)),
            None => Err(format!("no answer within {} ms", wait.as_millis()).into()),
        }
    }

    /// All state mismatches seen so far, including those of `members`.
    fn mismatches(&self, members: &[MemberView]) -> Vec<Alarm> {
        let mut sticky = self.shared.sticky_alarms.lock().expect("no holder of this lock can panic");
        for (pair, alarm) in state_mismatches(members) {
            sticky.entry(pair).or_insert_with(|| {
                tracing::error!(node = self.shared.identity.node.0, group = pair.0.0, "{}", alarm.detail);
                alarm
            });
        }
        sticky.values().cloned().collect()
    }
}

fn state_mismatches(members: &[MemberView]) -> StickyAlarms {
    let mut found = StickyAlarms::new();
    let groups =
        |member: &MemberView| member.report.as_ref().map_or_else(|_| Vec::new(), |report| report.groups.clone());
    for (at, a) in members.iter().enumerate() {
        for b in &members[at + 1..] {
            for ours in groups(a) {
                for theirs in groups(b) {
                    let Some(applied) = ours.applied else { continue };
                    let same_moment = ours.group == theirs.group && theirs.applied == Some(applied);
                    if !same_moment || ours.state_hash == theirs.state_hash {
                        continue;
                    }
                    let detail = format!(
                        "nodes {} and {} have different states at {applied} in group {}: {:032x} and {:032x}. Compare \
                         with the other nodes to find the wrong one, and replace that node",
                        a.node, b.node, ours.group, ours.state_hash, theirs.state_hash
                    );
                    let alarm = Alarm { kind: AlarmKind::StateHashMismatch, nodes: vec![a.node, b.node], detail };
                    found.insert((ours.group, a.node, b.node), alarm);
                }
            }
        }
    }
    found
}

/// An alarm for each member with a damaged state.
fn damaged(members: &[MemberView]) -> Vec<Alarm> {
    let mut alarms = Vec::new();
    for member in members {
        for group in member.report.iter().flat_map(|report| &report.groups) {
            if let Some(detail) = group.alarm.clone() {
                alarms.push(Alarm { kind: AlarmKind::StateDamaged, nodes: vec![member.node], detail });
            }
        }
    }
    alarms
}

/// The alarm names the nodes that differ from a majority. Without a majority, it names all nodes that responded.
fn key_sets_that_differ(members: &[MemberView]) -> Option<Alarm> {
    let mut by_set: BTreeMap<u64, Vec<NodeId>> = BTreeMap::new();
    for member in members {
        if let Ok(report) = &member.report {
            by_set.entry(report.key_set).or_default().push(member.node);
        }
    }
    if by_set.len() < 2 {
        return None;
    }
    by_set.retain(|_, nodes| nodes.len() <= members.len() / 2);
    let mut nodes: Vec<NodeId> = by_set.into_values().flatten().collect();
    nodes.sort();
    let detail = "not all nodes accept the same API keys and tokens: give all nodes the same [auth] settings and send them \
                  SIGHUP, or restart a node whose identity provider differs";
    Some(Alarm { kind: AlarmKind::ApiKeysDiffer, nodes, detail: detail.to_owned() })
}

fn history_that_differs(members: &[MemberView]) -> Option<Alarm> {
    let known: Vec<(NodeId, HistoryLimits)> =
        members.iter().filter_map(|member| Some((member.node, member.report.as_ref().ok()?.history))).collect();
    let differs = known.windows(2).any(|two| two[0].1 != two[1].1);
    let detail = "not all nodes have the same [history] settings: the most generous hold until they have. Give all \
                  nodes the same, and restart those that had others";
    let nodes = known.into_iter().map(|(node, _)| node).collect();
    differs.then(|| Alarm { kind: AlarmKind::HistoryDiffers, nodes, detail: detail.to_owned() })
}
