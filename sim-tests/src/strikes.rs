//! The faults that have struck in a run, for its summary and its reports.

use std::time::Duration;

use serde::Serialize;
use serde_json::Value;

use crate::runtime::elapsed;

/// A report names so many of the last faults before its violation.
const FAULTS_TOLD: usize = 4;
/// A fault counts as recent for this long after its end.
const FAULT_IS_RECENT: Duration = Duration::from_secs(10);

/// A fault that has begun.
#[derive(Clone, Debug)]
pub struct Strike {
    pub id: u64,
    pub name: &'static str,
    /// The members of the fault as a schedule has them, like `{"percent":20}`. Empty if it has none.
    pub members: String,
    pub nodes: Vec<u64>,
    pub at: Duration,
    /// The end of the faults can cut it short. `None` if it stays.
    pub end: Option<Duration>,
}

impl Strike {
    /// A fault that begins now. `what` is its variant in the schedule.
    pub fn new(id: u64, name: &'static str, what: &impl Serialize, nodes: &[u64], length: Option<Duration>) -> Strike {
        let what = serde_json::to_value(what).expect("plain data has a JSON form");
        let members = what.as_object().into_iter().flat_map(|variant| variant.values());
        let members = members.filter(|members| members.is_object()).map(Value::to_string).collect();
        Strike { id, name, members, nodes: nodes.to_vec(), at: elapsed(), end: length.map(|length| elapsed() + length) }
    }

    /// Its nodes and its duration, such as `nodes 1, 3, for 700 ms`.
    pub fn extent(&self) -> String {
        let numbers: Vec<String> = self.nodes.iter().map(u64::to_string).collect();
        let nodes = format!("{} {}", if numbers.len() == 1 { "node" } else { "nodes" }, numbers.join(", "));
        match self.end.map(|end| (end - self.at).as_millis()) {
            Some(0) => nodes,
            Some(ms @ ..10_000) => format!("{nodes}, for {ms} ms"),
            Some(ms) => format!("{nodes}, for {} s", ms / 1_000),
            None => format!("{nodes}, for good"),
        }
    }
}

/// The last faults before a violation, newest first. If there are only a few, as after shrinking, each may matter.
pub fn last_before(mut strikes: Vec<Strike>, at: Duration) -> Vec<Strike> {
    strikes.retain(|strike| strike.at <= at);
    if strikes.len() > FAULTS_TOLD {
        strikes.retain(|strike| strike.end.is_none_or(|end| end + FAULT_IS_RECENT >= at));
    }
    strikes.into_iter().rev().take(FAULTS_TOLD).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_many_faults_only_the_recent_and_lasting_ones_are_told() {
        let strikes = [(0, None), (1, Some(2)), (2, Some(3)), (3, Some(30)), (20, Some(21))].map(|(at, end)| Strike {
            id: at,
            name: "crash",
            members: String::new(),
            nodes: vec![1],
            at: Duration::from_secs(at),
            end: end.map(Duration::from_secs),
        });
        let told =
            |at| last_before(strikes.to_vec(), Duration::from_secs(at)).iter().map(|it| it.id).collect::<Vec<_>>();
        assert_eq!([told(19), told(31), told(32)], [vec![3, 2, 1, 0], vec![20, 3, 0], vec![3, 0]]);
    }
}
