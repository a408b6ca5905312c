use serde::{Deserialize, Serialize};

macro_rules! points {
    ($($(#[doc = $doc:literal])+ $name:ident,)+) => {
        /// A call from a node to its host at which a fault can start. The code of the node does not depend on these
        /// points.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(rename_all = "camelCase")]
        pub enum Point {
            $($(#[doc = $doc])+ $name,)+
        }

        impl Point {
            const EVERY: &'static [Point] = &[$(Point::$name,)+];

            /// The name in the code.
            pub fn name(self) -> &'static str {
                match self {
                    $(Point::$name => stringify!($name),)+
                }
            }
        }
    };
}

points! {
    /// A process starts its recovery: the first call on its files.
    Boot,
    /// Any call on the files of a process before it accepts its first connection.
    DuringRecovery,
    /// A process receives the first frame from another node.
    FirstFrameAccepted,
    /// A sync of a file or folder starts, and has no effect yet.
    BeforeSync,
    /// Records are about to be written to the log.
    BeforeAppend,
    /// The sync of the log starts. Records are written, but not durable yet.
    AfterAppendBeforeSync,
    /// The records of the log are durable, but the node does not know it yet and has sent no response.
    AfterSyncBeforeAnswer,
    /// A segment of the log is about to be renamed.
    BeforeSegmentRename,
    /// A segment of the log was removed because it is no longer needed.
    SegmentRemoved,
    /// A batch is about to be committed to the store.
    BeforeApply,
    /// A batch is in the store, and no response was sent yet.
    AfterApplyBeforeReply,
    /// The response to a client is ready, but not sent yet.
    BeforeReply,
    /// A store was opened.
    StoreOpened,
    /// The file for a new or a received snapshot was created.
    SnapshotFileCreated,
    /// A part of a snapshot is about to be written.
    DuringSnapshotWrite,
    /// A complete and durable snapshot is about to be renamed.
    BeforeSnapshotRename,
    /// A snapshot was renamed, but its new name is not durable yet.
    AfterSnapshotRename,
    /// A part of a snapshot was sent to another node.
    SnapshotChunkSent,
    /// A node receives a part of a snapshot.
    SnapshotChunkReceived,
    /// Rows of a snapshot are written to a store that is not the current one yet.
    DuringSnapshotInstall,
    /// The file with the name of the current store is about to be replaced.
    BeforeCurrentSwap,
    /// The file with the name of the current store was replaced, but this is not durable yet.
    AfterCurrentSwap,
    /// Any file is about to be renamed.
    BeforeRename,
    /// The names in a folder are about to be synced.
    BeforeDirSync,
    /// The names in a folder are durable, but the node does not know it yet.
    AfterDirSync,
    /// A candidate has sent a vote request.
    VoteSent,
    /// A node receives a vote request.
    VoteReceived,
    /// The response to a vote request was sent.
    VoteAnswered,
    /// The candidate receives the response to a vote request.
    VoteAnswerReceived,
    /// A leader has sent entries or a heartbeat.
    AppendSent,
    /// A follower receives entries or a heartbeat.
    AppendReceived,
    /// A follower has sent its response to entries.
    AppendAnswered,
    /// The leader receives the response to entries.
    AppendAnswerReceived,
    /// A follower has forwarded a client's write.
    ForwardSent,
    /// The leader receives a forwarded write.
    ForwardReceived,
    /// The leader's response to a forwarded write is ready, but not sent yet.
    BeforeForwardAnswer,
    /// A follower's response to entries is ready, but not sent yet.
    BeforeAppendAnswer,
    /// The response to a vote request is ready, but not sent yet.
    BeforeVoteAnswer,
    /// A node receives the request to take over the leadership.
    TransferReceived,
    /// A leader has sent a membership with a single set of voters.
    MembersSent,
    /// A leader has sent a joint membership: a change of the voters is half done.
    JointSent,
    /// A node has begun to copy rows for a new group.
    CopyBegan,
    /// A node has applied the switch of a split.
    Switched,
    /// A node has applied the entry after which sealed rows are removed.
    Born,
    /// The record of a replica is about to be replaced.
    BeforeReplicaRecord,
    /// The record of a replica was replaced, but this is not durable yet.
    AfterReplicaRecord,
    /// A client has sent a request to a node, which does not have it yet.
    RequestSent,
    /// The task that serves a request has to wait.
    RequestWaits,
    /// A part of a response or of a stream was sent, and more may follow.
    PartSent,
    /// A leader of any group is about to send a new entry of a request that waits.
    EntrySent,
    /// The same, if the request has had an entry before, or if an earlier write of its operation has succeeded.
    LaterEntrySent,
}

impl Point {
    /// The points of a cluster with one group.
    pub const ALL: &'static [Point] = Point::EVERY.split_at(Point::CopyBegan as usize).0;
    /// The points of splits and moves.
    pub const OF_GROUPS: &'static [Point] =
        Point::EVERY.split_at(Point::RequestSent as usize).0.split_at(Point::CopyBegan as usize).1;
    /// The points that one request of the workload reaches.
    pub const OF_FLIGHTS: &'static [Point] = Point::EVERY.split_at(Point::RequestSent as usize).1;
    /// Those of them at which the request has a log entry.
    pub const OF_ENTRIES: &'static [Point] = &[Point::EntrySent, Point::LaterEntrySent];
    /// Those on the way of a request.
    pub(super) const OF_REQUESTS: &'static [Point] = &[
        Point::BeforeAppend,
        Point::AfterAppendBeforeSync,
        Point::AfterSyncBeforeAnswer,
        Point::AppendSent,
        Point::AppendReceived,
        Point::BeforeAppendAnswer,
        Point::AppendAnswerReceived,
        Point::BeforeApply,
        Point::AfterApplyBeforeReply,
        Point::BeforeReply,
        Point::ForwardReceived,
        Point::BeforeForwardAnswer,
    ];
    pub(super) const OF_ELECTIONS: &'static [Point] = &[
        Point::VoteSent,
        Point::VoteReceived,
        Point::BeforeVoteAnswer,
        Point::VoteAnswered,
        Point::VoteAnswerReceived,
    ];
    pub(super) const OF_STARTS: &'static [Point] =
        &[Point::Boot, Point::DuringRecovery, Point::StoreOpened, Point::FirstFrameAccepted];
    /// Those of a node that replaces a part of its log with a snapshot.
    pub(super) const OF_SNAPSHOTS: &'static [Point] = &[
        Point::DuringSnapshotWrite,
        Point::BeforeSnapshotRename,
        Point::AfterSnapshotRename,
        Point::BeforeSegmentRename,
        Point::SegmentRemoved,
        Point::BeforeDirSync,
    ];
    /// Those of a snapshot for another node.
    pub(super) const OF_INSTALLS: &'static [Point] = &[
        Point::SnapshotChunkSent,
        Point::SnapshotChunkReceived,
        Point::DuringSnapshotInstall,
        Point::BeforeCurrentSwap,
        Point::AfterCurrentSwap,
    ];

    /// Whether a busy cluster reaches this point many times per second.
    pub(super) fn is_frequent(self) -> bool {
        matches!(
            self,
            Point::BeforeSync
                | Point::BeforeAppend
                | Point::AfterAppendBeforeSync
                | Point::AfterSyncBeforeAnswer
                | Point::BeforeApply
                | Point::AfterApplyBeforeReply
                | Point::BeforeReply
                | Point::AppendSent
                | Point::AppendReceived
                | Point::AppendAnswered
                | Point::AppendAnswerReceived
                | Point::BeforeAppendAnswer
        )
    }
}
