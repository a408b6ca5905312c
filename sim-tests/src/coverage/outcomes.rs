//! What each kind of request has come to, under each kind of fault.

use std::hash::{Hash, Hasher};
use std::mem::discriminant;
use std::ops::Range;
use std::time::Duration;

use xxhash_rust::xxh3::Xxh3Default;

use crate::model::{Answered, Exchange, Op};
use crate::runtime::elapsed;
use crate::schedule::{Fault, What};
use crate::trace::Trace;

/// How long a fault shows after its end.
const AFTERMATH_MS: u64 = 300;

/// The time in which a fault can affect requests.
#[derive(Clone, Debug)]
pub struct FaultSpan {
    kind: &'static str,
    time: Range<Duration>,
}

impl FaultSpan {
    pub fn from_now(fault: &Fault) -> FaultSpan {
        use What::*;
        let kind = match &fault.what {
            what if what.is_of_operator() => "operator",
            Crash | RestartStorm { .. } | RollingRestart { .. } | PowerLoss | VoterPowerLoss | StoreLoss { .. } => {
                "restart"
            }
            Outage { .. } | LeftBehind { .. } => "snapshot",
            Pause | SlowNode { .. } | HungCall { .. } | SlowSyncs { .. } | SlowIo { .. } => "stall",
            FailedSync | ReadError | FullDisk { .. } | FlippedBit { .. } | MisdirectedWrite { .. } => "disk",
            ClockStep { .. } | ClockDrift { .. } => "clock",
            Rare(_) => fault.what.name(),
            _ => "network",
        };
        let end = fault.for_ms.map_or(Duration::MAX, |for_ms| elapsed() + Duration::from_millis(for_ms + AFTERMATH_MS));
        FaultSpan { kind, time: elapsed()..end }
    }
}

/// The two highest bits of a number say what a run has reached.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Sort {
    Branch,
    Outcome,
    /// A situation with laws of its own, such as a drill. It can detect what other runs only reach.
    Check,
}

impl Sort {
    pub fn of(number: u64) -> Sort {
        [Sort::Branch, Sort::Outcome, Sort::Check][(number >> 62) as usize]
    }

    pub fn number(self, reached: impl Hash) -> u64 {
        let mut hasher = Xxh3Default::new();
        reached.hash(&mut hasher);
        hasher.finish() >> 2 | (self as u64) << 62
    }
}

/// The number of an outcome.
pub fn number_of(outcome: impl Hash) -> u64 {
    Sort::Outcome.number(outcome)
}

pub fn of_outcome(trace: &Trace, exchange: &Exchange, told: Option<&Answered>, faults: &[FaultSpan]) {
    let (request, response) = (&exchange.request, told.map(|told| (told.status, told.slug())));
    let outcome = match &request.op {
        Op::Write(write) => number_of((discriminant(write), request.consul.is_some(), response)),
        Op::Read(read) => number_of((discriminant(read), response)),
    };
    trace.reach(number_of((outcome, request.is_effective, request.is_dry_run, request.cursor.is_some())));
    for fault in faults.iter().filter(|it| it.time.start <= exchange.ended() && exchange.began <= it.time.end) {
        trace.reach(number_of((outcome, fault.kind)));
    }
}
