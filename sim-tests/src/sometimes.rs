//! The coverage points. [`coverage`](crate::coverage) explains them.

macro_rules! points {
    ($($(#[doc = $story:literal])+ $point:ident = $name:literal,)+) => {
        /// A coverage point.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Point {
            $($(#[doc = $story])+ $point,)+
        }

        impl Point {
            pub const ALL: &'static [Point] = &[$(Point::$point),+];

            /// The name in the output of a swarm.
            pub fn name(self) -> &'static str {
                match self {
                    $(Point::$point => $name),+
                }
            }
        }
    };
}

points! {
    /// A partition dropped a message between nodes.
    FrameCutOff = "a frame met a cut",
    /// A message between nodes was lost.
    FrameLost = "a frame was lost",
    /// A message between nodes was duplicated.
    FrameRepeated = "a frame arrived twice",
    /// A message between nodes may have overtaken earlier ones.
    FrameReordered = "a frame could overtake others",
    /// A message was held until the end of a partition, and then sent.
    FrameHeld = "a frame waited for a cut to end",
    /// A message was sent to a process that had stopped.
    FrameToDeadProcess = "a frame was sent to a process that was gone",
    /// A sender waited because the receiver did not read earlier messages.
    SenderWaited = "a sender waited for the other side to read",
    /// A client's request was lost.
    RequestLost = "a client's request was lost",
    /// A node's response to a client was lost.
    AnswerLost = "an answer to a client was lost",
    /// A client followed a redirect.
    RedirectFollowed = "a client followed a redirect",
    /// A power loss removed unsynced data of a file.
    UnsyncedBytesLost = "a power loss took unsynced bytes",
    /// Unsynced data remained after a power loss.
    UnsyncedBytesKept = "a power loss left unsynced bytes",
    /// A power loss removed an unsynced name from a folder.
    UnsyncedNameLost = "a power loss took an unsynced name",
    /// A crash removed the last batches of a store.
    StoreLostItsMemory = "a crash took the rows that a store had in memory",
    /// A power loss removed the last batches of a store.
    StoreCameBackShort = "a store came back short after a power loss",
    /// A store did not open after a power loss.
    StoreBroke = "a store did not open after a power loss",
    /// A store was silently empty after a power loss.
    StoreCameBackEmpty = "a store came back empty after a power loss",
    /// A power loss removed the whole folder of a store.
    StoreVanished = "a store was gone after a power loss",
    /// A process stopped before it served requests, possibly during its recovery.
    StoppedWhileStarting = "a process died while it was starting",
    /// A node stopped itself, as required after a failed sync.
    StoppedItself = "a node stopped itself",
    /// No node was running.
    AllDown = "all nodes were down at once",
    /// Fewer nodes than a quorum were running.
    QuorumDown = "fewer nodes than a quorum were up",
    /// The process of a leader stopped.
    LeaderDied = "a leader's process died",
    /// A restarted node had to catch up.
    RestartedNodeLagged = "a restarted node had applied less than others had committed",
    /// The leadership changed to another node.
    LeaderChanged = "another node came to lead",
    /// A node was leader again in a later term.
    SameLeaderAgain = "a node was elected again in a later term",
    /// At least one term had no visible leader, because of a split vote or a lost candidate.
    TermWithoutLeader = "a term passed without a leader",
    /// There was no leader for a second.
    NoLeaderForLong = "nobody led for a second",
    /// Two nodes reported themselves as leader at the same time, in different terms.
    TwoClaimLeadership = "two nodes took themselves for the leader at once",
    /// A candidate became a follower again.
    ElectionLost = "a candidate did not win",
    /// A leader with uncommitted entries in its log was lost.
    LeaderLostInFlight = "a leader was lost with entries in flight",
    /// A new leader had uncommitted entries of an earlier term.
    EntriesInherited = "a new leader had uncommitted entries of an earlier term",
    /// The entries of a later leader replaced uncommitted entries.
    ConflictTruncated = "a log's conflicting tail was replaced",
    /// A node had applied 50 entries fewer than another.
    FollowerFarBehind = "a node was fifty entries behind",
    /// A node had 10 committed entries that it had not applied.
    AppliedLagsCommitted = "a node had ten committed entries to apply",
    /// A learner received the log.
    LearnerFollowed = "a learner followed",
    /// The old and the new voters decided together, in a joint membership.
    VotersJoint = "a change of voters was half done",
    /// A new leader found an unfinished change of the voters.
    JointInherited = "a new leader had a change of voters to finish",
    /// A removed node learned that it is no longer a member.
    RemovedNodeKnew = "a removed node knew that it was removed",
    /// A node built a snapshot.
    SnapshotBuilt = "a node built a snapshot",
    /// A log was purged to its last applied entry.
    PurgedToTheTip = "a log was purged to its tip",
    /// A snapshot was installed on a node whose log was longer.
    SnapshotOverLongerLog = "a snapshot was installed over a log that reached further",
    /// A write took effect, and its node did not report that.
    UnknownTookEffect = "a write of unknown outcome took effect",
    /// A write did not take effect, and its node did not report that.
    UnknownDidNot = "a write of unknown outcome did not take effect",
    /// A comparison of a transaction did not hold.
    TxnCompareFailed = "a transaction's comparison failed",
    /// The condition of a write did not hold.
    ConditionFailed = "a write's condition did not hold",
    /// An entry was rolled back to an earlier value.
    RolledBack = "an entry was rolled back",
    /// An entry was rolled back to a revision where it was deleted.
    RolledBackToAbsent = "an entry was rolled back to where it was deleted",
    /// A read returned the state at a time.
    ReadAtATime = "a read showed what was at a time",
    /// A history had more than one page.
    HistoryInPages = "a history was read in pages",
    /// A diff of two times or revisions had differences.
    Differences = "two moments were compared, and differed",
    /// A watch waited, and then returned a change.
    HeardAsItCame = "a watcher waited until something changed",
    /// A watch returned 20 changes at once.
    HeardOfMany = "a watcher was twenty changes behind",
    /// A request for a removed part of the history was refused.
    AskedBelowTheFloor = "what was asked for is no longer kept",
    /// A request was refused because there was no leader.
    RefusedWithoutLeader = "a request was refused for want of a leader",
    /// A write was refused because the leader's disk was full.
    RefusedStorageFull = "a write was refused for want of space",
    /// A client connected to a machine without a running node.
    ConnectionRefused = "a client's connection was refused",
    /// A client's connection broke after its request was sent.
    ConnectionBroke = "a client's connection broke",
    /// A write needed more than a quota allows.
    QuotaExceeded = "a write exceeded a quota",
    /// A write had the idempotency key of another one.
    KeyOfAnotherRequest = "an idempotency key was used for another request",
    /// A repeated write got the first response.
    Repeated = "a write was repeated, and done once",
    /// A write had a secret that has ended, or never was one.
    WriteWithoutSecret = "a write had an invalid secret",
    /// A read named a version that was never committed.
    VersionUnknown = "a version was unknown",
    /// An empty namespace was deleted.
    NamespaceDeleted = "a namespace was deleted",
    /// A cached list was still current.
    ListNotModified = "a list was not modified",
    /// A write took more than a second until its acknowledgment.
    SlowWrite = "a write was acknowledged after more than a second",
    /// A value of at least 20 kB was acknowledged.
    LargeValue = "a value of twenty kilobytes was written",
    /// A policy refused a direct write, because it requires approvals.
    ChangeRequired = "a write needed a change request",
    /// A policy refused a write to a source of Spring that is less protected.
    WeakSource = "a source of Spring was too weak",
    /// An approval was refused, because one admin stood behind it and an author or another approval.
    SameMaker = "an approval had the maker of another party",
    /// A policy refused a request that would have skipped its stages.
    RolloutRequired = "a request needed stages",
    /// A schema refused a value.
    SchemaViolated = "a schema refused a value",
    /// New parents, or the deletion of a parent, were refused.
    InheritanceRefused = "inheritance was refused",
    /// A read found an entry of an ancestor.
    ReadInherited = "an inherited entry was read",
    /// A watch reported an entry of an ancestor.
    HeardOfInherited = "a watch heard of an inherited entry",
    /// A response named a secret that its caller may not read.
    SecretWithheld = "a secret was withheld",
    /// A read failed because of a broken reference, or of an entry that its format cannot represent.
    ValueUnreadable = "a value could not be resolved or written",
    /// A node sent a nested file with resolved references.
    NestedAndResolved = "a file was nested and resolved",
    /// A node made a plan with a warning.
    PlanWarned = "a plan had a warning",
    /// The leader encrypted a value that was sent for a secret.
    SecretKept = "a write without the member kept a secret",
    /// A dry run reported a success.
    DryRunPassed = "a dry run passed",
    /// A change request was published or scheduled with the approvals that a policy requires.
    PublishedWithApprovals = "a change was published with approvals",
    /// A change request had too few approvals.
    ApprovalMissing = "a change lacked approvals",
    /// A step named the digest from before an edit.
    OldDigest = "a step had an old digest",
    /// An entry of a change request had changed.
    ChangeStale = "a change was stale",
    /// A revert needed approvals, and created a draft.
    RevertDrafted = "a revert became a draft",
    /// The leader published a scheduled change request.
    TimerPublished = "a timer published a change",
    /// The leader reverted an unconfirmed change request.
    TimerReverted = "a timer reverted a change",
    /// A timer could not publish or revert its change request.
    TimerFailed = "a timer could not do its work",
    /// A policy or an open change request was in the way of a split.
    SplitMetReview = "a split would have cut a policy or a change",
    /// A receiver got a message that it had accepted before.
    MessageRepeated = "a hook repeated a message",
    /// A receiver refused a message of a group other than group 0.
    HookLaggedAfterSplit = "a hook lagged after a split",
    /// A receiver accepted the last part of a revision.
    MessageDivided = "a hook divided a message",
    /// A receiver accepted a message with the signatures of two keys.
    MessageSignedTwice = "a message had two signatures",
    /// An admin gave up a message that had failed.
    MessageSkipped = "a message of a hook was skipped",
    /// A read or a rollback was refused, because it needed an erased value.
    AskedForErased = "a request needed an erased value",
    /// A change request had lost a value in an erasure.
    ErasedInChange = "a change request showed an erased value",
    /// A request with a token of the identity provider succeeded.
    TokenAccepted = "a token was accepted",
    /// A node could not verify a token, because it lacked the key.
    TokenWithoutKey = "a node lacked the key of a token",
    /// A watch with a ticket was admitted by another node than the one that gave the ticket.
    TicketOfAnotherNode = "a node accepted the ticket of another one",
}
