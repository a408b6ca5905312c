use serde::{Deserialize, Serialize};

use super::{Point, Rare};

/// A fault, or an action of an operator.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Fault {
    /// The unique ID. It determines the randomness of the fault, so that it does not depend on other faults.
    pub id: u64,
    pub when: When,
    /// The duration in milliseconds, 0 for an instant fault. `None` is permanent: the fault continues until the other
    /// nodes have shown that they work without the affected ones.
    #[serde(default = "an_instant", skip_serializing_if = "is_instant")]
    pub for_ms: Option<u64>,
    pub who: Who,
    pub what: What,
}

fn an_instant() -> Option<u64> {
    Some(0)
}

fn is_instant(for_ms: &Option<u64>) -> bool {
    *for_ms == an_instant()
}

/// The start of a fault, relative to the start of the operations and faults.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum When {
    AtMs(u64),
    At(At),
}

/// A call during which a fault starts. If the call never happens, the fault does not start.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct At {
    pub point: Point,
    pub node: Where,
    /// Which of these calls after `from_ms`. The first is 1.
    #[serde(default = "the_first", skip_serializing_if = "is_first")]
    pub nth: u64,
    pub from_ms: u64,
    /// Calls count only once the next operation of this kind has begun, or with `step` the next step of an operator.
    /// At the points of requests, only the requests of this kind or [class](super::Class) count.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub during: Option<String>,
}

impl At {
    /// The first such call of any node.
    pub fn first(point: Point, from_ms: u64) -> At {
        At { point, node: Where::One(Whose::Any), nth: 1, from_ms, during: None }
    }
}

fn the_first() -> u64 {
    1
}

fn is_first(nth: &u64) -> bool {
    *nth == 1
}

/// The node whose calls count.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Where {
    Node(u64),
    One(Whose),
}

/// Any node, or a role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Whose {
    Any,
    /// The leader at that time.
    Leader,
}

/// The nodes that a fault affects.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Who {
    Nodes(Vec<u64>),
    /// The leader at that time, or the first node if there is none.
    Leader,
    All,
    /// The node that reached the point at which the fault starts.
    There,
}

/// The kinds of faults, and the actions of operators. "These nodes" are the nodes that the fault affects.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase", deny_unknown_fields)]
pub enum What {
    /// A partition between these nodes and the others, and also the clients if `clients`. Messages are lost, or held
    /// until the end.
    Cut {
        #[serde(default, skip_serializing_if = "is_false")]
        holds: bool,
        #[serde(default, skip_serializing_if = "is_false")]
        clients: bool,
    },
    /// A one-way partition: messages from these nodes to the others do not arrive.
    CutOutward {
        #[serde(default, skip_serializing_if = "is_false")]
        holds: bool,
    },
    /// A one-way partition: messages from the others to these nodes do not arrive.
    CutInward {
        #[serde(default, skip_serializing_if = "is_false")]
        holds: bool,
    },
    /// The others are split into two halves that can communicate only with these nodes, not with each other.
    Bridge {
        #[serde(default, skip_serializing_if = "is_false")]
        holds: bool,
    },
    /// These nodes are partitioned one after another, and reconnected in another order (FoundationDB's swizzle).
    Swizzle {
        #[serde(default, skip_serializing_if = "is_false")]
        holds: bool,
    },
    /// Frames and requests to and from these nodes are lost with this probability.
    Loss { percent: u32 },
    /// The maximum additional delay of frames and requests to and from these nodes.
    Delay { ms: u64 },
    /// The maximum additional delay of frames from these nodes to one node.
    LinkDelay { to: u64, ms: u64 },
    /// Frames to and from these nodes are duplicated with this probability.
    Duplication { percent: u32 },
    /// Frames to and from these nodes are reordered with this probability.
    Reordering { percent: u32 },
    /// The process crashes, and is restarted at the end of the fault.
    Crash,
    /// The process crashes repeatedly, also during its recovery. Each time, it runs for at most `life_ms`.
    RestartStorm { life_ms: u64 },
    /// The processes crash one after another, and each is restarted after `down_ms`. The outages overlap if this is
    /// longer than `every_ms`.
    RollingRestart { every_ms: u64, down_ms: u64 },
    /// The process crashes. It is restarted after the others have made this many snapshots, so that they no longer
    /// have the log entries that it needs.
    Outage { snapshots: u64 },
    /// The process is paused (`paused`) or partitioned from the other nodes, and keeps its pending requests. This
    /// lasts until the others have made this many snapshots, so that they no longer have the log entries that it
    /// needs.
    LeftBehind { snapshots: u64, paused: bool },
    /// All connections to other nodes are reset, while both processes run.
    Reset,
    /// The process is paused.
    Pause,
    /// The process is paused repeatedly.
    SlowNode { paused_ms: u64, every_ms: u64 },
    /// The process crashes, which causes an election if it is the leader. The first node whose vote arrives then loses
    /// power. Both are restarted at the end of the fault.
    VoterPowerLoss,
    /// The machine loses power, and is restarted at the end of the fault.
    PowerLoss,
    /// The machine loses power, with this effect on its stores.
    StoreLoss { how: StoreLoss },
    /// The next sync fails, which stops the node. It is restarted soon.
    FailedSync,
    /// The next read of a file fails.
    ReadError,
    /// The next call on a file or a name takes this much longer. Other calls of the node can overtake it.
    HungCall { ms: u64 },
    /// The disk has only this much free space.
    FullDisk { bytes: u64 },
    /// Syncs take this many times as long.
    SlowSyncs { factor: u32 },
    /// Reads, writes and syncs take this many times as long.
    SlowIo { factor: u32 },
    /// A bit flips in the written part of a file.
    FlippedBit { file: Damaged },
    /// Data for another sector is also written to a sector of this file.
    MisdirectedWrite { file: Damaged },
    /// The wall clock jumps by this much, and back at the end of the fault. From the start of the run, it is a wrong
    /// clock.
    ClockStep { ms: i64 },
    /// The clocks of the machine are faster by this many parts per million. Negative values make them slower.
    ClockDrift { ppm: i64 },
    /// The process crashes, and restarts with another address. Only nodes that start later have the new address in
    /// their settings.
    Move,
    /// The process crashes, and restarts with another URL for clients. Its address for other nodes stays the same.
    NewUrl,
    /// The process crashes, and restarts with the new version. See [`Knobs::upgrade_after_ms`](super::Knobs).
    Upgrade,
    /// The process crashes, and restarts with the old version.
    PutBack,
    /// The request at whose call the fault starts has a rare outcome. The fault ends with that.
    Rare(Rare),
    /// An operator starts these spare nodes without data and adds them, with retries until the end of the fault.
    AddMember,
    /// An operator removes these nodes from the cluster.
    RemoveMember,
    /// An operator starts a spare node without data, and replaces the affected node with it. If `lost`, the machine of
    /// the affected node is lost with all its data.
    ReplaceMember {
        with: u64,
        #[serde(default, skip_serializing_if = "is_false")]
        lost: bool,
    },
    /// An operator transfers the leadership to the affected node.
    TransferLeader,
    /// An operator takes a backup from the affected node, and restores it as a separate cluster. The machine of that
    /// cluster loses power this many times at its start. With `across_switch`, the operator repeats the backup while
    /// a split is being prepared, so that the last one is in flight when the routes switch.
    Restore {
        power_losses: u64,
        #[serde(default, skip_serializing_if = "is_false")]
        across_switch: bool,
    },
}

/// The state of a store after a power loss.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum StoreLoss {
    DoesNotOpen,
    /// The last batches are silently missing.
    OpensShort,
    /// The store is silently empty.
    OpensEmpty,
    /// The folder is missing.
    IsGone,
}

/// The files that damage can affect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Damaged {
    /// Any segment of the log. The vote is in the log too.
    Log,
    /// The last records of the log.
    LogTail,
    Snapshot,
    /// The file with the identity of the node.
    Identity,
    /// The file with the name of the current store.
    Current,
}

impl Damaged {
    pub const ALL: [Damaged; 5] =
        [Damaged::Log, Damaged::LogTail, Damaged::Snapshot, Damaged::Identity, Damaged::Current];
}

fn is_false(flag: &bool) -> bool {
    !flag
}

impl What {
    /// The number of names.
    pub const KINDS: usize = 53;

    /// The name of the kind, for the summary.
    pub fn name(&self) -> &'static str {
        match self {
            What::Cut { .. } => "cut",
            What::CutOutward { .. } => "one-way cut outward",
            What::CutInward { .. } => "one-way cut inward",
            What::Bridge { .. } => "bridge",
            What::Swizzle { .. } => "swizzle",
            What::Loss { .. } => "loss",
            What::Delay { .. } => "delay",
            What::LinkDelay { .. } => "delay of one link",
            What::Duplication { .. } => "duplication",
            What::Reordering { .. } => "reordering",
            What::Crash => "crash",
            What::RestartStorm { .. } => "restart storm",
            What::RollingRestart { .. } => "rolling restart",
            What::Outage { .. } => "outage beyond the log",
            What::LeftBehind { paused: true, .. } => "paused beyond the log",
            What::LeftBehind { paused: false, .. } => "cut off beyond the log",
            What::Reset => "reset connections",
            What::Pause => "pause",
            What::SlowNode { .. } => "slow node",
            What::VoterPowerLoss => "power loss of a voter",
            What::PowerLoss => "power loss",
            What::StoreLoss { how: StoreLoss::DoesNotOpen } => "store does not open",
            What::StoreLoss { how: StoreLoss::OpensShort } => "store opens short",
            What::StoreLoss { how: StoreLoss::OpensEmpty } => "store opens empty",
            What::StoreLoss { how: StoreLoss::IsGone } => "store is gone",
            What::FailedSync => "failed sync",
            What::ReadError => "read error",
            What::HungCall { .. } => "hung call",
            What::FullDisk { .. } => "full disk",
            What::SlowSyncs { .. } => "slow syncs",
            What::SlowIo { .. } => "slow disk",
            What::FlippedBit { .. } => "flipped bit",
            What::MisdirectedWrite { .. } => "misdirected write",
            What::ClockStep { ms } if *ms < 0 => "clock step back",
            What::ClockStep { .. } => "clock step forward",
            What::ClockDrift { .. } => "clock drift",
            What::Move => "member moved",
            What::NewUrl => "URL of a member moved",
            What::Upgrade => "node upgraded",
            What::PutBack => "old version put back",
            What::Rare(rare) => rare.name(),
            What::AddMember => "member added",
            What::RemoveMember => "member removed",
            What::ReplaceMember { lost: false, .. } => "member replaced",
            What::ReplaceMember { lost: true, .. } => "lost member replaced",
            What::TransferLeader => "leader transferred",
            What::Restore { .. } => "backup restored",
        }
    }

    /// Whether the fault can be permanent. The others must then work without the affected nodes.
    pub fn can_be_permanent(&self) -> bool {
        matches!(
            self,
            What::Crash
                | What::PowerLoss
                | What::Pause
                | What::Cut { .. }
                | What::CutOutward { .. }
                | What::CutInward { .. }
        )
    }

    /// Whether it changes the members of the cluster.
    pub fn changes_members(&self) -> bool {
        matches!(self, What::AddMember | What::RemoveMember | What::ReplaceMember { .. })
    }

    /// Whether an operator asks the cluster for it.
    pub fn is_request(&self) -> bool {
        self.changes_members() || matches!(self, What::TransferLeader | What::Restore { .. })
    }

    /// Whether it is a step of an operator.
    pub fn is_of_operator(&self) -> bool {
        self.is_request() || matches!(self, What::Upgrade | What::PutBack | What::Move | What::NewUrl)
    }

    /// The kind of file that it damages, if it does.
    pub fn damages(&self) -> Option<Damaged> {
        match self {
            What::FlippedBit { file } | What::MisdirectedWrite { file } => Some(*file),
            _ => None,
        }
    }

    /// Whether it has no duration.
    pub fn is_instant(&self) -> bool {
        self.damages().is_some()
            || matches!(self, What::FailedSync | What::ReadError | What::HungCall { .. } | What::Reset)
    }
}
