//! Limits the work that waits for a slow or hung store.
//!
//! openraft queues each commit for the state machine. While that queue is full, it neither stores entries nor votes. So
//! the queue is long, and a follower learns of further commits only as its store advances. A leader whose store hangs
//! gives way long before the queue is full.
//!
//! A node whose store hangs still stores entries and votes. Its backlog waits in the log, and not in memory.

use confman_core::base::limits::limits;
use confman_core::base::{LogId, LogIndex};

use super::types::{RaftLogId, log_id_of, raft_log_id};

limits! {
    /// The commits in the queue. It needs memory only for those that it has.
    pub(super) COMMITS_MAX: u64 = 1 << 20;
    /// How many entries the commit index of a follower may be ahead of its store.
    AHEAD_MAX: u64 = 16 << 10;
}

/// The commit that a follower takes from an append. `previous` is the entry before the append, and `id_at` reads the
/// follower's log.
pub(super) fn admitted_commit(
    commit: Option<RaftLogId>,
    previous: Option<RaftLogId>,
    applied: Option<RaftLogId>,
    id_at: impl Fn(LogIndex) -> Option<LogId>,
) -> Option<RaftLogId> {
    let limit = applied.map_or(0, |id| id.index) + AHEAD_MAX.get();
    let Some(previous) = previous else { return commit };
    if commit?.index.min(previous.index) <= limit {
        return commit;
    }
    // The entry at the limit is the committed one only if the log matches that of the leader.
    let matches = id_at(LogIndex(previous.index)) == Some(log_id_of(&previous));
    if matches { id_at(LogIndex(limit)).map(raft_log_id) } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_commit_far_ahead_of_the_store_is_lowered_to_an_entry_of_the_leader() {
        let id = |term, index| Some(raft_log_id(LogId::new(term, index)));
        let limit = 7 + AHEAD_MAX.get();
        let admitted = |commit, previous| admitted_commit(commit, previous, id(1, 7), |at| Some(LogId::new(1, at.0)));
        assert_eq!(admitted(id(1, limit), id(1, limit + 9)), id(1, limit));
        assert_eq!(admitted(id(1, limit + 5), id(1, limit + 9)), id(1, limit));
        assert_eq!(admitted(id(2, limit + 5), id(2, limit + 9)), None, "the logs differ");
        assert_eq!(admitted(id(2, limit + 5), id(1, 9)), id(2, limit + 5), "the log lags, not the store");
    }
}
