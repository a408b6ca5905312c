//! The formats that the cluster uses, and when it switches to those of a new version.
//!
//! All members must support the new formats, and must have run the new version for some time. Until then, the cluster
//! can return to the old version. A cluster below [`Level::OLDEST_SERVED`] serves no client, so it takes that level as
//! soon as all members support it.

use std::time::Duration;

use confman_core::base::{Level, NodeId};
use confman_core::model::Op;

use super::{HealthHandle, MemberView, NodeReport};
use crate::replica::ApiHandle;

/// The first version that reads each level. Older versions name it when they refuse the data.
const FIRST_VERSIONS: [&str; Level::NEWEST.0 as usize] =
    ["0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0"];

/// The formats that this node supports, and its upgrade settings.
#[derive(Clone, Copy)]
struct Formats {
    /// The newest level that it reads.
    newest: Level,
    finish_after: Duration,
}

/// The format level of the cluster, and the condition for the next level.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Upgrade {
    pub level: Level,
    /// The level that the cluster takes next, if `waits` is set.
    pub next: Level,
    pub waits: Option<Waits>,
}

/// The condition for the next level.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Waits {
    /// Members that do not support it or do not respond, with the reason.
    For(Vec<(NodeId, String)>),
    /// All members support it. It is enabled after this time, or when an operator finishes the upgrade.
    Still(Duration),
}

impl Upgrade {
    fn of(level: Level, own: Formats, members: &[MemberView]) -> Upgrade {
        let (next, finish_after) = if level < Level::OLDEST_SERVED {
            (Level::OLDEST_SERVED.min(own.newest), Duration::ZERO)
        } else {
            (own.newest, own.finish_after)
        };
        if level >= next {
            return Upgrade { level, next, waits: None };
        }
        let mut missing = Vec::new();
        let mut running = Duration::MAX;
        for member in members {
            match &member.report {
                Ok(report) if report.reads.newest >= next => {
                    running = running.min(Duration::from_millis(report.reads.running_ms));
                }
                Ok(report) => missing.push((member.node, format!("runs version {}", report.version))),
                Err(why) => missing.push((member.node, format!("does not answer: {why}"))),
            }
        }
        let waits = if missing.is_empty() && !members.is_empty() {
            Waits::Still(finish_after.saturating_sub(running))
        } else {
            Waits::For(missing)
        };
        Upgrade { level, next, waits: Some(waits) }
    }

    /// Whether the next level can be enabled now.
    pub fn is_due(&self) -> bool {
        self.waits == Some(Waits::Still(Duration::ZERO))
    }
}

/// The operation that enables a level.
pub fn raise_level(level: Level) -> Op {
    Op::RaiseLevel { level, by: first_version(level).to_owned() }
}

fn first_version(level: Level) -> &'static str {
    FIRST_VERSIONS[usize::from(level.0 - Level::FIRST.0)]
}

/// What an operator does about a cluster below [`Level::OLDEST_SERVED`].
pub fn outdated_advice(level: Level) -> String {
    let served = Level::OLDEST_SERVED;
    let previous = first_version(served);
    format!(
        "the cluster has format level {level}, and this version serves only from level {served} on. If the other nodes \
         run {previous}, run `confman cluster finish-upgrade`. If they run an older version, stop all nodes, and start \
         all with this one. Each member must respond: start or remove those that `confman status` names"
    )
}

impl HealthHandle {
    /// A voter of an older version that has caught up in the group of a replica. It may serve a level that this version
    /// does not.
    pub async fn older_voter(&self, replica: &ApiHandle) -> Option<NodeId> {
        let group = replica.identity().group;
        let newest = replica.identity().newest_level;
        let may_lead = |report: &NodeReport| {
            report.reads.newest < newest && report.groups.iter().any(|own| own.group == group && own.caught_up)
        };
        let (members, _) = self.ask_group(replica).await;
        members
            .iter()
            .find(|member| member.voter && member.report.as_ref().is_ok_and(may_lead))
            .map(|member| member.node)
    }

    /// The state of the upgrade according to these reports.
    pub(super) fn upgrade_of(&self, members: &[MemberView]) -> Upgrade {
        let identity = self.main().identity();
        let own = Formats { newest: identity.newest_level, finish_after: self.options.finish_upgrade_after };
        let view = self.main().shared.backend.state.view();
        let mut upgrade = Upgrade::of(view.level(), own, members);
        // Apply raises no level meanwhile.
        if view.registry().is_copying() && matches!(upgrade.waits, Some(Waits::Still(_))) {
            let why = "waits for the end of a split: see `confman group list`".to_owned();
            upgrade.waits = Some(Waits::For(vec![(identity.node, why)]));
        }
        upgrade
    }

    /// The state of the upgrade. Asks all members if one is in progress.
    pub async fn upgrade(&self) -> Upgrade {
        let at_rest = self.upgrade_of(&[]);
        if at_rest.waits.is_none() { at_rest } else { self.upgrade_of(&self.ask_members().await) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::health::Reads;
    use crate::testing::World;

    const OWN: Formats = Formats { newest: Level(7), finish_after: Duration::from_secs(60) };

    fn member(id: u64, newest: u16, running_ms: u64) -> MemberView {
        let node = World::new().node(id);
        let (mut report, _) = node.services.health.status_of(&node.api);
        report.version = format!("0.{newest}.0");
        report.reads = Reads { newest: Level(newest), running_ms };
        MemberView {
            node: NodeId(id),
            member: confman_consensus::raft::Member::default(),
            voter: true,
            report: Ok(report),
        }
    }

    #[test]
    fn a_level_waits_for_the_slowest_member() {
        let waits = |members: &[MemberView]| Upgrade::of(Level(6), OWN, members).waits;
        let mut members = vec![member(1, 7, 90_000), member(2, 8, 20_000), member(3, 6, 90_000)];
        assert_eq!(waits(&members), Some(Waits::For(vec![(NodeId(3), "runs version 0.6.0".to_owned())])));
        members[2] = member(3, 7, 59_000);
        assert_eq!(waits(&members), Some(Waits::Still(Duration::from_secs(40))));
        members[1] = member(2, 8, 60_000);
        members[2] = member(3, 7, 60_000);
        assert!(Upgrade::of(Level(6), OWN, &members).is_due());
        members[0].report = Err("no answer within 500 ms".to_owned().into());
        assert!(matches!(waits(&members), Some(Waits::For(missing)) if missing.len() == 1));
        assert_eq!(Upgrade::of(Level(7), OWN, &members).waits, None);
        assert!(!Upgrade::of(Level(6), OWN, &[]).is_due(), "a node that knows no members decides nothing");
    }

    #[test]
    fn the_oldest_served_level_is_due_once_all_members_respond() {
        let mut members = vec![member(1, 7, 0), member(2, 6, 0), member(3, 7, 0)];
        for level in (1..6).map(Level) {
            let upgrade = Upgrade::of(level, OWN, &members);
            assert!(upgrade.is_due());
            assert_eq!(upgrade.next, Level(6));
        }
        members[2].report = Err("no answer within 500 ms".to_owned().into());
        assert!(!Upgrade::of(Level(5), OWN, &members).is_due());
    }
}
