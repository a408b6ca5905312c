use std::collections::BTreeMap;
use std::time::Duration;

use confman_core::base::LogId;

use crate::observation::KeptHistory;
use crate::schedule::History;

/// Old revisions are removed only if they are older than the retention, or if there is more history than its maximum
/// size. In the second case, no more is removed than necessary.
///
/// Source: "How far back history goes" in the guide on operation.
pub struct Retention {
    limits: History,
    /// By log index: by how much the changes of this revision have enlarged the history, and when that was seen.
    revisions: BTreeMap<u64, (u64, Duration)>,
    /// All changes before this log index are known.
    next: u64,
    /// The greatest limit of the history that was checked.
    checked: Option<u64>,
}

pub const NAME: &str = "history is kept as long as was configured";

/// Nodes require that they have had a revision for this time, or for the retention if that is shorter.
const HELD_MIN: Duration = Duration::from_secs(24 * 3600);
/// A change may be seen this much later than it was applied.
const SEEN_LATE: Duration = Duration::from_millis(100);

impl Retention {
    /// `limits` are the settings of all nodes.
    pub fn new(limits: History) -> Retention {
        Retention { limits, revisions: BTreeMap::new(), next: 0, checked: None }
    }

    /// The law of a group that is split off at this entry. Its revisions keep their age. Their size is seen again,
    /// because the group takes only some of their changes.
    pub fn split(&self, birth: LogId) -> Retention {
        let inherited = self.revisions.range(..=birth.index.0).map(|(index, (_, seen))| (*index, (0, *seen)));
        Retention { revisions: inherited.collect(), ..Retention::new(self.limits) }
    }

    /// The first log index whose changes are unknown.
    pub fn unseen_from(&self) -> u64 {
        self.next
    }

    /// Checks the history of a node. `kept` has the changes from [`unseen_from`](Self::unseen_from) on. `gained` is the
    /// most time that a fast clock has gained.
    pub fn observe(&mut self, at: Duration, gained: Duration, node: u64, kept: &KeptHistory) -> Result<(), String> {
        // Changes that were removed before they were seen have an unknown size.
        let is_known = kept.floor.is_none_or(|floor| floor.index.0 < self.next);
        for (index, bytes) in &kept.added {
            self.revisions.entry(*index).or_insert((0, at)).0 += bytes;
        }
        let applied = kept.applied.index.0;
        self.next = self.next.max(applied + 1);
        let Some(floor) = kept.floor.filter(|floor| self.checked < Some(floor.index.0)) else { return Ok(()) };
        self.checked = Some(floor.index.0);
        let from = floor.index.0;
        let Some((_, seen)) = self.revisions.get(&from).copied().filter(|_| is_known) else { return Ok(()) };
        let held_min = Duration::from_millis(self.limits.retention_ms).min(HELD_MIN);
        let is_old = at.saturating_sub(seen) + SEEN_LATE + gained >= held_min;
        // With the last revision that was removed, the history exceeded its maximum size, except for the 64th part that
        // is removed in advance.
        let size: u64 = self.revisions.range(from..=applied).map(|(_, (bytes, _))| bytes).sum();
        if is_old || size >= self.limits.bytes - self.limits.bytes / 64 {
            return Ok(());
        }
        Err(format!(
            "node {node} removes history up to {floor}, which is {:?} old, although from there to {} there are only \
             {size} bytes. {} bytes may be kept for {} ms",
            at.saturating_sub(seen),
            kept.applied,
            self.limits.bytes,
            self.limits.retention_ms
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The history of a node that has applied the entry `applied`, with a limit. Each change has 100 bytes.
    fn kept(added: std::ops::Range<u64>, floor: Option<u64>) -> KeptHistory {
        let applied = LogId::new(1, added.end - 1);
        let floor = floor.map(|index| LogId::new(1, index));
        KeptHistory { applied, floor, bytes: 0, added: added.map(|index| (index, 100)).collect() }
    }

    fn law() -> Retention {
        Retention::new(History { retention_ms: 30_000, bytes: 1_000 })
    }

    #[test]
    fn what_exceeds_the_size_is_removed_and_no_more() {
        let now = Duration::from_secs(1);
        let mut law = law();
        law.observe(now, Duration::ZERO, 1, &kept(0..20, None)).unwrap();
        law.observe(now, Duration::ZERO, 1, &kept(20..21, Some(11))).unwrap();
        law.observe(now, Duration::ZERO, 2, &kept(21..21, Some(11))).unwrap();
        assert!(law.observe(now, Duration::ZERO, 1, &kept(21..22, Some(14))).is_err());
    }

    #[test]
    fn a_new_group_keeps_the_age_of_its_revisions_and_has_a_size_of_its_own() {
        let split_at = |at| {
            let mut main = law();
            main.observe(Duration::from_secs(1), Duration::ZERO, 1, &kept(0..20, None)).unwrap();
            let mut new = main.split(LogId::new(1, 19));
            new.observe(Duration::from_secs(at), Duration::ZERO, 1, &kept(15..20, None)).unwrap();
            new.observe(Duration::from_secs(at), Duration::ZERO, 1, &kept(20..21, Some(16)))
        };
        assert!(split_at(2).is_err());
        split_at(31).unwrap();
    }

    #[test]
    fn what_is_old_may_go_and_what_was_never_seen_is_not_judged() {
        let mut law = law();
        law.observe(Duration::from_secs(1), Duration::ZERO, 1, &kept(0..5, None)).unwrap();
        assert!(law.observe(Duration::from_secs(3), Duration::ZERO, 1, &kept(5..6, Some(2))).is_err());
        law.observe(Duration::from_secs(31), Duration::ZERO, 1, &kept(6..7, Some(4))).unwrap();
        law.observe(Duration::from_secs(32), Duration::ZERO, 1, &kept(7..12, Some(9))).unwrap();
    }
}
