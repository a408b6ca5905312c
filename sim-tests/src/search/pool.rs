//! The schedules that have reached something new.

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;

use super::Reached;
use crate::coverage::Sort;
use crate::lookup::Lookup;
use crate::schedule::Schedule;

/// A function has many branches, and they have adjacent numbers. So many count as one thing.
const NEIGHBORS: u64 = 16;

#[derive(Default)]
pub struct Pool {
    kept: Vec<Kept>,
    /// The number of runs that have reached each branch and outcome.
    hits: Lookup<u64, usize>,
    runs: usize,
    branches: usize,
}

struct Kept {
    schedule: Schedule,
    /// What it was the first to reach.
    new: Vec<u64>,
    work: u64,
}

/// The worth of sorted numbers. A rare branch says more than a rare outcome, of which most are combinations.
fn worth(numbers: &[u64], each: impl Fn(u64) -> f64) -> f64 {
    let firsts = numbers.chunk_by(|one, next| one / NEIGHBORS == next / NEIGHBORS).map(|same| same[0]);
    let weight = |number| match Sort::of(number) {
        Sort::Outcome => 0.2,
        Sort::Branch => 1.0,
        Sort::Check => 15.0,
    };
    firsts.map(|number| each(number) * weight(number)).sum()
}

impl Pool {
    pub fn runs(&self) -> usize {
        self.runs
    }

    /// The numbers of kept schedules, of branches, and of outcomes.
    pub fn size(&self) -> [usize; 3] {
        [self.kept.len(), self.branches, self.hits.len() - self.branches]
    }

    pub(super) fn add(&mut self, schedule: Schedule, Reached { coverage, work }: Reached) {
        self.runs += 1;
        let mut kept = Kept { schedule, new: Vec::new(), work: work.max(1) };
        for number in coverage {
            let hits = self.hits.entry(number).or_default();
            *hits += 1;
            kept.new.extend((*hits == 1).then_some(number));
        }
        self.branches += kept.new.iter().filter(|number| Sort::of(**number) == Sort::Branch).count();
        self.kept.extend((!kept.new.is_empty()).then_some(kept));
    }

    /// Prefers cheap schedules whose discoveries few runs have repeated (Böhme and others, 2016).
    pub(super) fn choose(&self, rng: &mut StdRng) -> Option<&Schedule> {
        let weight = |it: &Kept| worth(&it.new, |n| (self.hits[&n] as f64).powi(-2)).sqrt() / it.work as f64;
        self.kept.choose_weighted(rng, weight).ok().map(|it| &it.schedule)
    }
}
