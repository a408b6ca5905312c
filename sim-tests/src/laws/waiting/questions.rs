//! When nodes have asked the replicas on other nodes.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use confman_core::base::GroupId;

/// The times of the questions of each node to each group.
#[derive(Default)]
pub struct Questions(BTreeMap<(u64, GroupId), Vec<Duration>>);

impl Questions {
    pub fn sent(&mut self, node: u64, group: GroupId, at: Duration) {
        self.0.entry((node, group)).or_default().push(at);
    }

    /// For how much of this time one of the questions, or its answer, can have been on its way.
    pub(super) fn travel(&self, node: u64, groups: &[GroupId], during: Range<Duration>, frame: Duration) -> Duration {
        let all = groups.iter().filter_map(|group| self.0.get(&(node, *group))).flatten();
        let mut times = Vec::from_iter(all.copied().filter(|at| during.contains(at)).chain([during.end]));
        times.sort();
        times.windows(2).map(|pair| (pair[1] - pair[0]).min(frame * 2)).sum()
    }
}
