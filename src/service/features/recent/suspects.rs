//! The writes that can have made instances fail: those after their last good values, and before the failure.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::host::StoreError;
use confman_core::model::{AuditEvent, Digest, Key};

use super::reached::Reached;
use super::walk::{Place, Visit};
use crate::rollouts::Evidence;

limits! {
    /// How many revisions are read for one failure, and how many writes are shown.
    REVISIONS_MAX: usize = 1000;
    SHOWN_MAX: usize = 5;
    /// The time of a write is from the clock of the leader, and that of a failure from the clock of another node.
    CLOCK_SLACK: Duration = Duration::from_millis(500);
}

/// The writes that have reached some failing instances. All lists begin with the newest.
pub(super) struct Suspects {
    /// Those from after the beginning of the failure. None of them is its cause.
    later: Vec<Visit>,
    /// Those from before it, as far back as needed.
    earlier: Vec<Visit>,
    /// The indexes of the suspects in `earlier`.
    suspects: Vec<usize>,
    /// Whether there are no further suspects.
    is_complete: bool,
}

impl Suspects {
    pub fn find(mut reached: Reached<'_, '_>, evidence: &Evidence) -> Result<Suspects, StoreError> {
        let mut found = Suspects { later: Vec::new(), earlier: Vec::new(), suspects: Vec::new(), is_complete: false };
        let mut writes = 0;
        let mut keys = BTreeSet::new();
        for _ in 0..REVISIONS_MAX.get() {
            let Some(visit) = reached.step()? else {
                found.is_complete = true;
                break;
            };
            if visit.events.is_empty() {
                continue;
            }
            if is_after_failure(evidence, visit.place) {
                found.later.push(visit);
                continue;
            }
            if has_worked(evidence, visit.place) {
                found.is_complete = true;
                // Without a suspect, the last write is still worth knowing.
                found.earlier.extend(found.earlier.is_empty().then_some(visit));
                break;
            }
            if let (Some(rejected), []) = (&evidence.key, &found.earlier[..]) {
                keys = reached.sources_of(rejected, visit.place)?;
            }
            writes += usize::from(!found.earlier.last().is_some_and(|newer| continues(&visit, newer)));
            let has_key = may_change(&keys, &visit);
            found.suspects.push(found.earlier.len());
            found.earlier.push(visit);
            let has_enough = match evidence.key {
                Some(_) => has_key && !evidence.knows_good_values(),
                None => writes >= SHOWN_MAX.get() && !evidence.is_stuck,
            };
            if has_enough {
                break;
            }
        }
        if found.earlier[..found.suspects.len()].iter().any(|visit| may_change(&keys, visit)) {
            found.suspects.retain(|n| may_change(&keys, &found.earlier[*n]));
        }
        Ok(found)
    }

    /// The suspects, or else the last write before the failure.
    pub fn shown(&self) -> Vec<&Visit> {
        let suspects: Vec<_> = self.suspects().take(SHOWN_MAX.get()).collect();
        if suspects.is_empty() { self.earlier.iter().collect() } else { suspects }
    }

    fn suspects(&self) -> impl DoubleEndedIterator<Item = &Visit> {
        self.suspects.iter().map(|n| &self.earlier[*n])
    }

    fn likeliest(&self, evidence: &Evidence) -> Option<&Visit> {
        if evidence.is_stuck { self.suspects().next_back() } else { self.suspects().next() }
    }

    /// The last write before the failure, unless something speaks against it or for another one.
    pub fn last_before(&self, evidence: &Evidence) -> Option<&Visit> {
        let is_alone = match evidence.knows_good_values() {
            true => self.is_one_write(),
            false => !evidence.may_be_older || evidence.key.is_some(),
        };
        let last = self.suspects().next().filter(|last| !self.is_taken_back(last))?;
        (is_alone && !evidence.is_refuted).then_some(last)
    }

    fn is_one_write(&self) -> bool {
        let all: Vec<_> = self.suspects().collect();
        self.is_complete && all.windows(2).all(|pair| continues(pair[1], pair[0]))
    }

    /// The revisions to take back, if the evidence leaves one write.
    pub fn culprit(&self, evidence: &Evidence) -> Option<Vec<&Visit>> {
        self.last_before(evidence).filter(|_| evidence.knows_good_values())?;
        let mut parts: Vec<_> = self.suspects().collect();
        // An import goes on after the part that does the harm.
        let newer = self.later.iter().chain(&self.earlier[..self.suspects[0]]);
        for visit in newer.clone().collect::<Vec<_>>().into_iter().rev() {
            if continues(parts[0], visit) {
                parts.insert(0, visit);
            }
        }
        for visit in &self.earlier[self.suspects[self.suspects.len() - 1] + 1..] {
            if continues(visit, parts[parts.len() - 1]) {
                parts.push(visit);
            }
        }
        // A later write to one of the entries must go too. That is right only if it has written nothing else.
        let own: Vec<_> = parts.iter().flat_map(|part| &part.events).collect();
        let has_changed = |event: &&&AuditEvent| self.current_digest(event) != event.new_digest;
        let changed: Vec<_> = own.iter().filter(has_changed).copied().collect();
        let is_part = |visit: &Visit| parts.iter().any(|part| part.place == visit.place);
        let touches = |visit: &&Visit| !is_part(visit) && visit.events.iter().any(|event| has_entry(&changed, event));
        let mut all: Vec<_> = newer.filter(touches).collect();
        let writes_more =
            |fix: &&Visit| fix.series().is_some() || fix.events.iter().any(|event| !has_entry(&own, event));
        if all.iter().any(writes_more) {
            return None;
        }
        all.extend(parts);
        Some(all)
    }

    /// Whether a write after the last crash has replaced the values that were suspected. A dead process cannot say so.
    pub fn is_mended(&self, evidence: &Evidence) -> bool {
        let (Some(crashed_at), Some(suspect)) = (evidence.crashed_at, self.likeliest(evidence)) else { return false };
        let is_new = |visit: &&Visit| visit.place.time > crashed_at && visit.place > suspect.place;
        let all = || self.later.iter().chain(&self.earlier).take_while(|visit| visit.place >= suspect.place);
        let has_failed = |event: &AuditEvent| {
            let mut before = all().filter(|visit| !is_new(visit)).flat_map(|visit| &visit.events);
            before.any(|old| old.key == event.key && old.new_digest == self.current_digest(event))
        };
        let mut rewrites = all().filter(is_new).flat_map(|visit| &visit.events);
        rewrites.any(|event| suspect.events.iter().any(|own| own.key == event.key) && !has_failed(event))
    }

    fn is_taken_back(&self, visit: &Visit) -> bool {
        visit.events.iter().all(|event| self.current_digest(event) == event.old_digest)
    }

    /// The digest of the entry of an event now.
    fn current_digest(&self, event: &AuditEvent) -> Option<Digest> {
        let mut all = self.later.iter().chain(&self.earlier).flat_map(|visit| &visit.events);
        all.find(|other| is_same_entry(other, event)).and_then(|newest| newest.new_digest)
    }
}

fn is_after_failure(evidence: &Evidence, place: Place) -> bool {
    match evidence.failed_with {
        Some(revision) => place.revision.index > revision.index,
        None => place.time > evidence.since.after(CLOCK_SLACK.get()),
    }
}

fn has_worked(evidence: &Evidence, place: Place) -> bool {
    evidence.good.is_some_and(|good| place.revision.index <= good.index) || Some(place.time) < evidence.proven_until
}

/// New parents can change any key.
fn may_change(keys: &BTreeSet<Key>, visit: &Visit) -> bool {
    !keys.is_empty() && visit.events.iter().any(|event| event.key.as_ref().is_none_or(|key| keys.contains(key)))
}

fn continues(older: &Visit, newer: &Visit) -> bool {
    older.series().is_some() && older.series() == newer.series()
}

fn is_same_entry(one: &AuditEvent, other: &AuditEvent) -> bool {
    one.key == other.key && one.namespace == other.namespace
}

fn has_entry(events: &[&AuditEvent], event: &AuditEvent) -> bool {
    events.iter().any(|other| is_same_entry(other, event))
}
