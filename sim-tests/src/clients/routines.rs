//! Leads a client through the routines of its workload.

use std::collections::VecDeque;

use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;

use crate::schedule::{NAMESPACES, Operation, RoutineStep, Share, Workload};
use crate::workload::{AGAIN, key_name, parent_of};

/// The clients of a topic use this many keys at a time.
const KEYS_PER_ROUND: u64 = 5;

/// The routine that a client follows.
#[derive(Default)]
pub(super) struct Progress {
    /// The number of routines that it has begun.
    rounds: u64,
    key: String,
    remaining: VecDeque<RoutineStep>,
    /// The IDs of its steps that had an idempotency key.
    repeatable: Vec<String>,
}

impl Progress {
    /// Makes the next step of a drawn operation. Between two routines, the operation often stays as it is.
    pub fn advance(&mut self, drawn: Operation, workload: &Workload, rng: &mut StdRng) -> Operation {
        if self.remaining.is_empty()
            && let Some(routine) = workload.routines.choose(rng)
            && rng.random_ratio(2, 3)
        {
            // Most routines have their entry to themselves. With many keys, the next ones leave it to its timers.
            let block = self.rounds % (workload.keys / KEYS_PER_ROUND).max(1);
            let own = key_name((block * KEYS_PER_ROUND + drawn.client) % workload.keys);
            let key = if rng.random_ratio(1, 4) { drawn.key.clone() } else { own };
            *self =
                Progress { rounds: self.rounds + 1, key, remaining: routine.draw(rng).into(), repeatable: Vec::new() };
        }
        let Some(RoutineStep { kind, ancestor, options }) = self.remaining.pop_front() else { return drawn };
        if options.contains(&Share::IdempotencyKey) {
            self.repeatable.push(drawn.id.clone());
        }
        let namespace = (0..ancestor).fold(NAMESPACES[0], |child, _| parent_of(child));
        let key = match self.repeatable.choose(rng) {
            Some(write) if kind == AGAIN => write,
            _ => &self.key,
        };
        Operation { kind, namespace: namespace.to_owned(), key: key.clone(), options, ..drawn }
    }
}
