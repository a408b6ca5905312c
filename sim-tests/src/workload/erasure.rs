//! The requests that erase the earlier values of an entry.

use super::draw::Draw;
use super::kinds::Kind;
use crate::plain::Plain;

pub const ERASURE_KINDS: &[Kind] = &[("erase", 4, |d| {
    if d.one_in(2) {
        d.prefer_entry_with_history();
    }
    Plain::post(d.below("erase"), None)
})];

impl Draw<'_> {
    /// Takes an entry that has had several values, or the first one of a change request.
    fn prefer_entry_with_history(&mut self) {
        let revisions = self.memory.revisions.iter();
        let rewritten = revisions.filter(|((_, key), all)| !key.is_empty() && all.len() > 1).map(|(name, _)| name);
        let proposed = self.memory.changes.iter().map(|change| &change.first);
        if let Some(name) = self.recent(&Vec::from_iter(rewritten.chain(proposed))) {
            self.name = name.clone();
        }
    }
}
