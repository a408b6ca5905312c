//! Writes a plan, one request after the other.
//!
//! Each transaction is applied completely or not at all, and the client repeats it until a node reports the outcome. So
//! an execution that stops knows how far it got, and a new plan of the same goal has the rest.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use confman_core::wire::{FailedCompare, Namespace, Slug, TxnAnswer, TxnRequest};
use confman_plans::plan::{Pace, Plan, Write};

use super::{Refused, changed_by_others};
use crate::Client;

/// See the module. It builds one transaction at a time.
pub struct Execution<'a> {
    client: Client,
    plan: &'a Plan,
    writes: VecDeque<Write>,
    /// The namespaces whose settings it has written.
    written: BTreeMap<String, Namespace>,
    /// The changes that were made: one for each entry, and for each write of settings.
    pub done: usize,
    pub total: usize,
    /// The revision of the last write.
    pub revision: Option<String>,
}

/// What one request has done.
#[derive(Debug)]
pub enum Event {
    Settings,
    Entries(TxnAnswer),
    /// These entries are not deleted, because somebody has changed them since the plan.
    Kept(Vec<FailedCompare>),
}

fn changes(write: &Write) -> usize {
    if let Write::Entries(batch) = write { batch.len() } else { 1 }
}

impl<'a> Execution<'a> {
    pub fn new(client: Client, plan: &'a Plan, writes: Vec<Write>) -> Execution<'a> {
        let total = writes.iter().map(changes).sum();
        let mut execution =
            Execution { client, plan, writes: writes.into(), written: BTreeMap::new(), done: 0, total, revision: None };
        execution.join_writes();
        execution
    }

    /// Several writes form a series.
    fn join_writes(&mut self) {
        if self.writes.len() > 1 && self.client.series.is_none() {
            self.client = self.client.with_new_series();
        }
    }

    /// The client of its writes, with their series.
    pub fn client(&self) -> &Client {
        &self.client
    }

    /// The changes of the next request. They are in doubt if that is abandoned, or if its outcome is unknown.
    pub fn pending(&self) -> usize {
        self.writes.front().map_or(0, changes)
    }

    /// The next request, if it is a transaction.
    pub fn pending_transaction(&self) -> Option<TxnRequest> {
        let Write::Entries(batch) = self.writes.front()? else { return None };
        Some(self.plan.transaction(batch))
    }

    /// Records that the caller has written that transaction in another way.
    pub fn complete(&mut self, response: TxnAnswer) -> Event {
        self.revision = Some(response.revision.clone());
        self.done += self.pending();
        self.writes.pop_front();
        Event::Entries(response)
    }

    /// Makes the next write. `None` after the last one.
    pub async fn advance(&mut self) -> Result<Option<Event>, Refused> {
        loop {
            let event = match self.writes.front().cloned() {
                None => return Ok(None),
                Some(Write::Settings(namespace, new)) => {
                    let current = self.written.get(&namespace).or(self.plan.current(&namespace));
                    let written = self.client.write_settings((&namespace, current), &new, false).await;
                    let written = written.map_err(|error| Refused::Settings(namespace.clone(), error))?;
                    self.revision = Some(written.revision.clone());
                    self.written.insert(namespace, written);
                    Event::Settings
                }
                Some(Write::Entries(batch)) => match self.client.restore(&self.plan.transaction(&batch)).await {
                    Ok(response) => return Ok(Some(self.complete(response))),
                    Err(error) if error.slug() == Some(Slug::DifferentGroups) => {
                        let parts = self.plan.batches(batch, true);
                        if parts.len() == 1 {
                            return Err(Refused::Entries(error));
                        }
                        self.replace(parts);
                        continue;
                    }
                    Err(error) => {
                        let changed = changed_by_others(&error);
                        if changed.is_empty() || self.plan.pace() == Pace::Atomic {
                            return Err(Refused::Entries(error));
                        }
                        self.leave_out(batch, &changed);
                        return Ok(Some(Event::Kept(changed)));
                    }
                },
            };
            self.done += self.pending();
            self.writes.pop_front();
            return Ok(Some(event));
        }
    }

    /// The whole transaction was refused. It is repeated without these entries.
    fn leave_out(&mut self, mut batch: Vec<usize>, changed: &[FailedCompare]) {
        let names = BTreeSet::from_iter(changed.iter().map(|it| (&it.namespace, &it.key)));
        self.total -= batch.len();
        batch.retain(|n| !names.contains(&(&self.plan.steps[*n].namespace, &self.plan.steps[*n].key)));
        self.total += batch.len();
        self.replace(vec![batch]);
    }

    /// Puts these transactions in the place of the next one.
    fn replace(&mut self, batches: Vec<Vec<usize>>) {
        self.writes.pop_front();
        for batch in batches.into_iter().rev().filter(|batch| !batch.is_empty()) {
            self.writes.push_front(Write::Entries(batch));
        }
        self.join_writes();
    }
}
