use std::fmt::Debug;
use std::hash::Hash;
use std::time::Duration;

use super::line::{Event, Line};
use crate::lookup::Lookup;

/// The sequential behavior of an object.
pub trait Specification {
    type State: Clone + Debug + Eq + Hash;
    type Operation;

    /// The state after an operation with this response. `None` if the response is impossible in this state.
    fn step(state: &Self::State, operation: &Self::Operation) -> Option<Self::State>;
}

/// An operation in a history.
#[derive(Clone, Debug)]
pub struct Call<O> {
    pub operation: O,
    pub invoked: Duration,
    pub end: End,
}

/// The end of an operation, as its client saw it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// The client received a response.
    Returned(Duration),
    /// The outcome is unknown. The operation may still take effect. Operations with the same `alike` have the same
    /// effect on every state.
    Unknown { alike: Option<u32> },
}

impl<O> Call<O> {
    /// The time of the response.
    pub fn returned(&self) -> Option<Duration> {
        match self.end {
            End::Returned(at) => Some(at),
            End::Unknown { .. } => None,
        }
    }
}

/// The result of a search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Found<S> {
    Linearizable,
    /// There is no valid order. The history is linearizable up to the return of `call`, but not with it. One of the
    /// orders up to there leads to `state`.
    Stuck {
        call: usize,
        state: S,
    },
    /// The budget was exhausted before the search ended.
    OutOfBudget,
}

/// Searches an order of the calls that explains all responses and keeps the order of calls that do not overlap.
///
/// Wing and Gong, "Testing and verifying concurrent objects" (1993), with Lowe's cache of visited configurations and
/// his doubly linked list of invocations and returns ("Testing for linearizability", 2017, section 3). There are three
/// additions:
///
/// - If an answered call is possible now and does not change the state, it is taken now.
/// - Calls without a return can take effect at any time after their invocation, or never. Calls that are alike are
///   taken in the order of their invocations. This excludes no result, because only their invocations limit them.
/// - A configuration is not tried again with more of these calls used, because unused calls can always be left out.
///
/// `budget` is the maximum number of steps.
pub fn search<S: Specification>(start: S::State, calls: &[Call<S::Operation>], budget: u64) -> Found<S::State> {
    let mut search: Search<'_, S> = Search::of(start, calls);
    let mut next = Next::Answered(search.line.first());
    for _ in 0..budget {
        next = match next {
            Next::Answered(place) => match search.line.event(place) {
                None => return Found::Linearizable,
                Some(Event::Invoked(call)) => {
                    search.step(Which::Answered(call), call, Next::Answered(search.line.after(place)))
                }
                // All calls that can come first were invoked before this return.
                Some(Event::Returned(until)) => Next::Unknown { kind: 0, until },
            },
            Next::Unknown { kind, until } if kind < search.unknown.len() => {
                let then = Next::Unknown { kind: kind + 1, until };
                match search.unknown[kind].get(search.used[kind]) {
                    Some(call) if Some(calls[*call].invoked) <= calls[until].returned() => {
                        search.step(Which::Unknown(kind), *call, then)
                    }
                    _ => then,
                }
            }
            Next::Unknown { until, .. } => {
                search.note_stuck(until);
                Next::Nothing
            }
            Next::Nothing => match search.step_back() {
                Some(next) => next,
                None => {
                    let (call, state) = search.stuck.expect("nothing goes back to the start that was stuck nowhere");
                    return Found::Stuck { call, state };
                }
            },
        };
    }
    Found::OutOfBudget
}

/// A search in one configuration.
struct Search<'a, S: Specification> {
    calls: &'a [Call<S::Operation>],
    /// The calls without a return, by kind, and the number of calls taken of each kind.
    unknown: Vec<Vec<usize>>,
    used: Vec<usize>,
    /// The remaining answered calls, and those that were taken.
    line: Line,
    done: Done,
    state: S::State,
    /// The calls that led to this configuration.
    trail: Vec<Taken<S::State>>,
    /// All configurations that were tried, with the number of used calls of each kind.
    tried: Lookup<(Done, S::State), Vec<Vec<usize>>>,
    /// The latest return that no order could pass.
    stuck: Option<(usize, S::State)>,
}

impl<'a, S: Specification> Search<'a, S> {
    fn of(start: S::State, calls: &'a [Call<S::Operation>]) -> Search<'a, S> {
        let unknown = kinds(calls);
        Search {
            calls,
            used: vec![0; unknown.len()],
            unknown,
            line: Line::of(calls),
            done: Done::default(),
            state: start,
            trail: Vec::new(),
            tried: Lookup::default(),
            stuck: None,
        }
    }

    /// Takes a call if it is possible now and leads to a new configuration. Returns the next attempt.
    fn step(&mut self, which: Which, call: usize, then: Next) -> Next {
        let Some(after) = S::step(&self.state, &self.calls[call].operation) else { return then };
        let idle = after == self.state;
        let (done, used, then) = match which {
            // A call without a return and without an effect can be left out.
            Which::Unknown(_) if idle => return then,
            Which::Unknown(kind) => {
                let mut used = self.used.clone();
                used[kind] += 1;
                (self.done.clone(), used, then)
            }
            Which::Answered(call) => {
                // The call does not change the state. So every order that has it later is also possible with it now.
                let then = if idle { Next::Nothing } else { then };
                (self.done.and(self.line.number(call)), self.used.clone(), then)
            }
        };
        let tried = self.tried.entry((done.clone(), after.clone())).or_default();
        if tried.iter().any(|theirs| theirs.iter().zip(&used).all(|(theirs, ours)| theirs <= ours)) {
            return then;
        }
        tried.push(used.clone());
        if let Which::Answered(call) = which {
            self.line.lift(call);
        }
        self.used = used;
        let (state, done) = (std::mem::replace(&mut self.state, after), std::mem::replace(&mut self.done, done));
        self.trail.push(Taken { which, state, done, then });
        Next::Answered(self.line.first())
    }

    /// Undoes the last call, and returns the next alternative. `None` at the start.
    fn step_back(&mut self) -> Option<Next> {
        let Taken { which, state, done, then } = self.trail.pop()?;
        match which {
            Which::Answered(call) => self.line.put_back(call),
            Which::Unknown(kind) => self.used[kind] -= 1,
        }
        (self.state, self.done) = (state, done);
        Some(then)
    }

    fn note_stuck(&mut self, at: usize) {
        let returned = |call: usize| self.calls[call].returned();
        if self.stuck.as_ref().is_none_or(|(other, _)| returned(*other) < returned(at)) {
            self.stuck = Some((at, self.state.clone()));
        }
    }
}

/// The next attempt in a configuration. The answered calls, all of which must be taken at some time, come first. Then
/// come the calls without a return that were invoked before the return of `until`.
#[derive(Clone, Copy)]
enum Next {
    Answered(usize),
    Unknown {
        kind: usize,
        until: usize,
    },
    /// Go back to the previous configuration.
    Nothing,
}

#[derive(Clone, Copy)]
enum Which {
    /// This call.
    Answered(usize),
    /// The next call of this kind.
    Unknown(usize),
}

/// A call that was taken, and the configuration before it.
struct Taken<S> {
    which: Which,
    state: S,
    done: Done,
    /// The next alternative.
    then: Next,
}

/// The calls without a return by kind, each in the order of the invocations.
fn kinds<O>(calls: &[Call<O>]) -> Vec<Vec<usize>> {
    let mut kinds: Vec<(Option<u32>, Vec<usize>)> = Vec::new();
    for (number, call) in calls.iter().enumerate() {
        let End::Unknown { alike } = call.end else { continue };
        match kinds.iter_mut().find(|(kind, _)| alike.is_some() && *kind == alike) {
            Some((_, kind)) => kind.push(number),
            None => kinds.push((alike, vec![number])),
        }
    }
    let sorted = |(_, mut kind): (Option<u32>, Vec<usize>)| {
        kind.sort_by_key(|call| (calls[*call].invoked, *call));
        kind
    };
    kinds.into_iter().map(sorted).collect()
}

/// A set of answered calls, by their numbers in the order of invocations: all numbers below `low`, and those in
/// `ahead`.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
struct Done {
    low: usize,
    ahead: Vec<usize>,
}

impl Done {
    fn and(&self, number: usize) -> Done {
        let mut done = self.clone();
        let place = done.ahead.partition_point(|other| *other < number);
        done.ahead.insert(place, number);
        let run = done.ahead.iter().zip(done.low..).take_while(|(number, expected)| *number == expected).count();
        done.ahead.drain(..run);
        done.low += run;
        done
    }
}
