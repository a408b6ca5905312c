//! The formats that the cluster uses, and when it switches to those of a new version.
//!
//! All members must support the new formats, and must have run the new version for some time. Until then, the cluster
//! can return to the old version.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::MemberView;
use crate::api::replica::actor::ApiHandle;
use crate::base::{Level, NodeId};
use crate::model::Op;

/// The first version that reads each level. Older versions name it when they refuse the data.
const FIRST_VERSIONS: [&str; Level::NEWEST.0 as usize] = ["0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0"];

/// The formats that this node supports, and its upgrade settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Formats {
    /// The newest level that it reads.
    pub newest: Level,
    /// How long all members must have run a version that reads a new level before the cluster uses that level.
    pub finish_after: Duration,
}

impl Default for Formats {
    fn default() -> Formats {
        Formats { newest: Level::NEWEST, finish_after: Duration::ZERO }
    }
}

/// The formats that a node reports. Version 0.1.0 reports none, and supports [`Level::FIRST`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reads {
    /// The newest level that the node reads.
    pub newest: Level,
    /// How long it has been running.
    pub running_ms: u64,
}

/// The format level of the cluster, and the condition for the next level.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Upgrade {
    pub level: Level,
    /// The newest level that this node supports.
    pub newest: Level,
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
        let newest = own.newest;
        if level >= newest {
            return Upgrade { level, newest, waits: None };
        }
        let mut missing = Vec::new();
        let mut running = Duration::MAX;
        for member in members {
            match &member.report {
                Ok(report) if report.reads.newest >= newest => {
                    running = running.min(Duration::from_millis(report.reads.running_ms));
                }
                Ok(report) => missing.push((member.node, format!("runs version {}", report.version))),
                Err(why) => missing.push((member.node, format!("does not answer: {why}"))),
            }
        }
        let waits = if missing.is_empty() && !members.is_empty() {
            Waits::Still(own.finish_after.saturating_sub(running))
        } else {
            Waits::For(missing)
        };
        Upgrade { level, newest, waits: Some(waits) }
    }

    /// Whether the next level can be enabled now.
    pub fn is_due(&self) -> bool {
        self.waits == Some(Waits::Still(Duration::ZERO))
    }

    /// The operation that enables the next level.
    #[doc(hidden)]
    pub fn raise_level(&self) -> Op {
        let first = (1..).map(Level).zip(FIRST_VERSIONS).find(|(level, _)| *level == self.newest);
        let by = first.map_or(env!("CARGO_PKG_VERSION"), |(_, version)| version);
        Op::RaiseLevel { level: self.newest, by: by.to_owned() }
    }
}

impl ApiHandle {
    /// Sets the formats that this node reports.
    pub fn publish_formats(&self, formats: Formats) {
        *self.shared.formats.lock().expect("no holder of this lock can panic") = formats;
    }

    pub(in crate::api) fn formats(&self) -> Formats {
        *self.shared.formats.lock().expect("no holder of this lock can panic")
    }

    pub(in crate::api) fn reads(&self) -> Reads {
        let running = self.shared.host.clock.now().since(self.shared.started);
        Reads { newest: self.formats().newest, running_ms: u64::try_from(running.as_millis()).unwrap_or(u64::MAX) }
    }

    /// The state of the upgrade according to these reports.
    pub fn upgrade_of(&self, members: &[MemberView]) -> Upgrade {
        let view = self.shared.backend.state.view();
        let mut upgrade = Upgrade::of(view.level(), self.formats(), members);
        // Apply raises no level meanwhile.
        if view.registry().is_copying() && matches!(upgrade.waits, Some(Waits::Still(_))) {
            let why = "waits for the end of a split: see `confman group list`".to_owned();
            upgrade.waits = Some(Waits::For(vec![(self.identity().node, why)]));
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
    use crate::api::testing::World;

    #[test]
    fn a_level_waits_for_the_slowest_member() {
        let world = World::new();
        let node = world.node(1);
        let own = Formats { newest: Level(2), finish_after: Duration::from_secs(60) };
        let member = |id: u64, newest: u16, running_ms: u64| {
            let mut report = node.api.report();
            report.reads = Reads { newest: Level(newest), running_ms };
            let (node, member) = (NodeId(id), crate::raft::Member::default());
            MemberView { node, member, voter: true, report: Ok(report) }
        };
        let waits = |members: &[MemberView]| Upgrade::of(Level(1), own, members).waits;
        let mut members = vec![member(1, 2, 90_000), member(2, 3, 20_000), member(3, 1, 90_000)];
        assert_eq!(waits(&members), Some(Waits::For(vec![(NodeId(3), "runs version 0.1.0".to_owned())])));
        members[2] = member(3, 2, 59_000);
        assert_eq!(waits(&members), Some(Waits::Still(Duration::from_secs(40))));
        members[1] = member(2, 3, 60_000);
        members[2] = member(3, 2, 60_000);
        assert!(Upgrade::of(Level(1), own, &members).is_due());
        members[0].report = Err("no answer within 500 ms".to_owned());
        assert!(matches!(waits(&members), Some(Waits::For(missing)) if missing.len() == 1));
        assert_eq!(Upgrade::of(Level(2), own, &members).waits, None);
        assert!(!Upgrade::of(Level(1), own, &[]).is_due(), "a node that knows no members decides nothing");
    }
}
