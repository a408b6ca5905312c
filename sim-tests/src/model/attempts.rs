//! A leader proposes a write again if Apply finds that it lacks a check or an encryption. It must learn from that.

use std::collections::BTreeMap;

use confman_core::base::LogId;

/// One state asks for at most an encryption, a check of schemas, and five searches for profiles in other groups.
const ATTEMPTS_MAX: u32 = 8;

/// The log entries of each request since the state or the leader has changed.
#[derive(Default)]
pub struct Attempts<'a> {
    term: u64,
    changes: usize,
    by_request: BTreeMap<&'a str, u32>,
}

impl<'a> Attempts<'a> {
    /// Counts an entry. `changes` is the number of changes that the state has had before it.
    pub fn add(&mut self, request: &'a str, at: LogId, changes: usize) -> Result<(), String> {
        if (self.term, self.changes) != (at.term.0, changes) {
            *self = Attempts { term: at.term.0, changes, by_request: BTreeMap::new() };
        }
        let attempts = self.by_request.entry(request).or_default();
        *attempts += 1;
        if *attempts > ATTEMPTS_MAX {
            return Err(format!(
                "up to {at}, the leader has proposed it {attempts} times, and Apply has decided nothing"
            ));
        }
        Ok(())
    }
}
