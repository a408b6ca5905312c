//! The schedules that have reached something new.

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;

use super::Reached;
use crate::coverage::Sort;
use crate::lookup::Lookup;
use crate::schedule::Schedule;

/// What one run in this many reaches needs no schedule of its own.
const COMMON_ONE_IN: usize = 6;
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
    /// All that it reaches, except what was common already.
    rare: Vec<u64>,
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
        let mut kept = Kept { schedule, new: Vec::new(), rare: Vec::new(), work: work.max(1) };
        for number in coverage {
            let hits = self.hits.entry(number).or_default();
            *hits += 1;
            kept.new.extend((*hits == 1).then_some(number));
            kept.rare.extend((*hits <= COMMON_ONE_IN + self.runs / COMMON_ONE_IN).then_some(number));
        }
        self.branches += kept.new.iter().filter(|number| Sort::of(**number) == Sort::Branch).count();
        self.kept.extend((!kept.new.is_empty()).then_some(kept));
    }

    /// Prefers cheap schedules whose discoveries few runs have repeated (Böhme and others, 2016).
    pub(super) fn choose(&self, rng: &mut StdRng) -> Option<&Schedule> {
        let weight = |it: &Kept| worth(&it.new, |n| (self.hits[&n] as f64).powi(-2)).sqrt() / it.work as f64;
        self.kept.choose_weighted(rng, weight).ok().map(|it| &it.schedule)
    }

    /// At most this many schedules. Each one reaches the most, for its work, of what those before it do not reach.
    /// Those with a missing check come first: a drill is too costly to win otherwise, and finds what nothing else does.
    pub fn corpus(mut self, most: usize) -> Vec<Schedule> {
        let (mut corpus, common) = (Vec::new(), 1 + self.runs / COMMON_ONE_IN);
        while corpus.len() < most {
            self.kept
                .iter_mut()
                .for_each(|it| it.rare.retain(|n| self.hits.get(n).is_some_and(|hits| *hits <= common)));
            let has_check = |it: &Kept| it.rare.iter().any(|number| Sort::of(*number) == Sort::Check);
            let lacks_check = self.kept.iter().any(has_check);
            let wanted = self.kept.iter().enumerate().filter(|(_, it)| has_check(it) || !lacks_check);
            let gains = wanted.map(|(place, it)| (place, worth(&it.rare, |_| 1.0) / it.work as f64));
            let Some((best, _)) = gains.filter(|it| it.1 > 0.0).max_by(|one, other| one.1.total_cmp(&other.1)) else {
                break;
            };
            let best = self.kept.swap_remove(best);
            best.rare.iter().for_each(|number| _ = self.hits.remove(number));
            corpus.push(best.schedule);
        }
        // If there is room, also what only the search has made common.
        self.kept.retain(|it| it.new.iter().any(|number| self.hits.contains_key(number)));
        corpus.into_iter().chain(self.kept.into_iter().rev().map(|it| it.schedule)).take(most).collect()
    }
}
