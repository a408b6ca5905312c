use confman_core::base::LogId;

use super::{DurableState, Judged, quorum};
use crate::laws::Laws;
use crate::runtime::elapsed;

/// When a node acknowledges entries to a leader, they are durable on its disk.
///
/// Raft (Ongaro and Ousterhout, 2014), figure 2: log[] is "updated on stable storage before responding to RPCs". The
/// leader counts these acknowledgments to commit. A later leader may have truncated the entries before the response
/// was sent.
pub const NAME: &str = "an append is durable before it is acknowledged";

impl DurableState {
    fn append_acknowledged(&mut self, node: u64, term: u64, upto: LogId) -> Judged {
        if self.machine(node).held_in(term, upto) {
            return Ok(());
        }
        Err((NAME, format!("node {node} told the leader of term {term} that it has {upto}, and its disk does not")))
    }

    fn commit_told(&mut self, node: u64, term: u64, id: LogId) -> Judged {
        self.fates.leads(node, term);
        self.committed(node, term, id)
    }
}

impl Laws {
    /// A node acknowledges all entries up to `upto` to the leader of this term.
    pub fn append_acknowledged(&self, node: u64, term: u64, upto: LogId) {
        let mut inner = self.lock();
        let judged = inner.durable.of_term(term).append_acknowledged(node, term, upto);
        let about = inner.trace.last_of(node);
        inner.check_all(elapsed(), &[NAME], judged, about.as_slice());
    }

    /// The leader of this term tells a follower that all entries up to `id` are committed.
    pub fn commit_told(&self, leader: u64, term: u64, id: LogId) {
        let mut inner = self.lock();
        let judged = inner.durable.of_term(term).commit_told(leader, term, id);
        let about = inner.trace.last_of(leader);
        inner.check_all(elapsed(), &[quorum::NAME], judged, about.as_slice());
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{Disks, append, truncate, vote};
    use super::*;

    #[test]
    fn an_answer_before_the_sync_is_seen() {
        let mut disks = Disks::of_three(&[append(1, 0)]);
        disks.write(1, &[append(1, 1)]);
        let told = |disks: &mut Disks, term, id: (u64, u64)| {
            disks.state(|state| state.append_acknowledged(1, term, LogId::new(id.0, id.1))).is_ok()
        };
        assert!(told(&mut disks, 1, (1, 0)) && !told(&mut disks, 1, (1, 1)));
        disks.sync(1);
        assert!(told(&mut disks, 1, (1, 1)) && !told(&mut disks, 2, (2, 1)));
        disks.write(1, &[truncate(1, 0)]);
        disks.sync(1);
        assert!(!told(&mut disks, 1, (1, 1)), "no later leader had it truncated");
        disks.write(1, &[vote(2, 3, true)]);
        disks.sync(1);
        assert!(told(&mut disks, 1, (1, 1)) && !told(&mut disks, 2, (1, 1)));
    }
}
