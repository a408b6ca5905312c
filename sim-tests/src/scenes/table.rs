//! All scenes: the name of each, when a run plays it, and the law that it checks.

use futures_util::future::LocalBoxFuture;

use super::checked::Checked;
use super::stage::Stage;
use super::{
    blackout, budgets, clocks, disks, empty_member, erasure, handover, key_rotation, lag, laggards, leftovers, limits,
    log, lost_leader, meetings, members, mistakes, monitoring, overload, pages, peers, prompt, quorum, removal,
    repairs, restore, sessions, setbacks, settings, slow_reader, snapshots, space, split_preview, spread, steady_fleet,
    stopped, stores, tight_disk, way_back,
};
use crate::laws::{self, drills};
use crate::model;
use crate::schedule::Scene;

/// The moments of a run at which it plays scenes, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum When {
    /// After the clients, or during the lasting faults of liveness mode.
    Rollout,
    /// After the faults and the clients.
    Calm,
    /// The same, if any voter can fail. The cluster must recover from each of these scenes.
    Trial,
    /// After all other requests.
    Idle,
    /// After the run has read the whole state.
    Backup,
    /// In a cluster that was restored from a backup.
    Restored,
    /// Before the run reads the whole state once more.
    Blackout,
    /// After the model has checked the run.
    AtRest,
    /// Without a node.
    NoNode,
    /// In a new cluster without faults.
    Drill,
}

pub struct Row {
    pub when: When,
    /// A failure of the scene violates this law.
    pub law: &'static str,
    pub(super) play: fn(&mut Stage) -> LocalBoxFuture<'_, Checked>,
}

macro_rules! table {
    ($($scene:ident: $when:ident, $law:path, $play:path;)+) => {
        pub fn row(scene: Scene) -> Row {
            match scene {
                $(Scene::$scene => Row { when: When::$when, law: $law, play: |stage| Box::pin($play(stage)) },)+
            }
        }
    };
}

table! {
    SteadyFleet:      Rollout,  laws::rollouts::ENDS,     steady_fleet::play;
    PromptResponses:  Calm,     laws::prompt::NAME,       prompt::responses;
    PromptWatches:    Calm,     laws::prompt::NAME,       prompt::watches;
    LostSession:      Calm,     laws::sessions::NAME,     sessions::lost_session;
    KeyRotation:      Calm,     laws::secrets::NAME,      key_rotation::play;
    EmptyMember:      Calm,     laws::emptied::NAME,      empty_member::play;
    WrongClocks:      Calm,     laws::clocks::NAME,       clocks::play;
    Handover:         Calm,     laws::handover::NAME,     handover::play;
    LostQuorum:       Calm,     laws::quorum::NAME,       quorum::play;
    LostLeader:       Calm,     laws::failover::NAME,     lost_leader::play;
    FullDisks:        Calm,     laws::disks::NAME,        disks::full_disks;
    HangingLeader:    Calm,     laws::disks::NAME,        disks::hanging_leader;
    HangingFollower:  Calm,     laws::disks::NAME,        disks::hanging_follower;
    ReopenedStore:    Calm,     laws::disks::NAME,        disks::reopened_store;
    DeadLinks:        Trial,    laws::links::NAME,        peers::dead_links;
    CopiedMember:     Trial,    laws::strangers::NAME,    peers::copied_member;
    DamagedRow:       Trial,    laws::damage::NAME,       stores::damaged_row;
    UnreadableRow:    Trial,    laws::state::NAME,        stores::unreadable_row;
    LostStore:        Trial,    laws::rows::NAME,         stores::lost_store;
    FailedRebuild:    Trial,    laws::rows::NAME,         stores::failed_rebuild;
    LaggingSuccessor: Trial,    laws::handover::NAME,     lag::lagging_successor;
    SlowReader:       Trial,    model::NAME,              slow_reader::play;
    LongTruncation:   Trial,    laws::recovery::NAME,     overload::long_truncation;
    MissedChanges:    Trial,    laws::rows::NAME,         lag::missed_changes;
    Overload:         Trial,    model::NAME,              overload::overload;
    Leftovers:        Idle,     laws::leftovers::NAME,    leftovers::play;
    Restore:          Backup,   laws::restored::NAME,     restore::play;
    KeyExpiry:        Restored, laws::expiry::NAME,       restore::key_expiry;
    Blackout:         Blackout, laws::served::NAME,       blackout::play;
    SplitPreview:     AtRest,   laws::reports::CALM,      split_preview::play;
    Mistakes:         AtRest,   laws::mistakes::NAME,     mistakes::play;
    IdleDisks:        AtRest,   laws::rest::NAME,         monitoring::idle_disks;
    Metrics:          AtRest,   laws::reports::CALM,      monitoring::metrics;
    ReloadedKeys:     AtRest,   laws::reports::CALM,      monitoring::reloaded_keys;
    TracedWrite:      AtRest,   laws::traces::NAME,       monitoring::traced_write;
    SmallPages:       AtRest,   laws::sizes::NAME,        pages::play;
    StoppedNodes:     AtRest,   laws::stopped::NAME,      stopped::play;
    Log:              NoNode,   laws::storage::LOG,       log::play;
    Snapshots:        NoNode,   laws::storage::SNAPSHOTS, snapshots::play;
    Settings:         Drill,    drills::SETTINGS,         settings::play;
    Members:          Drill,    drills::MEMBERS,          members::play;
    Limits:           Drill,    drills::LIMITS,           limits::play;
    Repairs:          Drill,    drills::REPAIRS,          repairs::play;
    Meetings:         Drill,    drills::MEETINGS,         meetings::play;
    Budgets:          Drill,    drills::COSTS,            budgets::play;
    Erasure:          Drill,    drills::ERASURE,          erasure::play;
    Spread:           Drill,    drills::SPREAD,           spread::play;
    Space:            Drill,    drills::SPACE,            space::play;
    Laggards:         Drill,    drills::LAGGARDS,         laggards::play;
    Removal:          Drill,    drills::MEMBERS,          removal::play;
    TightDisk:        Drill,    drills::TIGHT_DISK,       tight_disk::play;
    Setbacks:         Drill,    drills::SETBACKS,         setbacks::play;
    WayBack:          Drill,    drills::WAY_BACK,         way_back::play;
}

#[cfg(test)]
mod tests {
    use clap::ValueEnum;

    use super::*;

    #[test]
    fn the_names_are_in_the_order_in_which_a_run_plays_them() {
        assert!(Scene::value_variants().iter().map(|scene| row(*scene).when as u8).is_sorted());
        for scene in Scene::value_variants() {
            assert_eq!(scene.is_drill(), row(*scene).when == When::Drill, "{scene:?}");
        }
    }
}
