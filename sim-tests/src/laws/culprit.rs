//! The law of a harmful value that is written without a rollout. It uses what the applications did, and no report.
//!
//! Source: the guide on the REST API, on recent revisions.

use std::time::Duration;

use serde_json::{Value, json};

use crate::schedule::{Fleet, Harm};

pub const NAME: &str = "the recent revisions name a failing fleet and its cause, until that is mended";

/// The instances of a fleet are harmed within this time, and report that.
const UNCERTAINTY: Duration = Duration::from_secs(2);

/// What has happened to a fleet. A harmless write comes before the harmful one, and another one after it.
pub struct Accident<'a> {
    pub fleet: &'a Fleet,
    /// The revision of the harmful write.
    pub culprit: String,
    /// When the later write was sent.
    pub later_write_at: Duration,
    /// When the first process was harmed.
    pub harmed_at: Duration,
    /// The problems of each page while the value was in effect, with the time of its response.
    pub problems: Vec<(Duration, Value)>,
    /// Those that remain when all instances run a good value again.
    pub remaining: Vec<Value>,
}

impl Accident<'_> {
    pub fn check(&self) -> Result<(), String> {
        let Fleet { name, instances, .. } = self.fleet;
        for (at, problem) in &self.problems {
            self.check_problem(*at, problem).map_err(|why| format!("fleet {name}, at {at:.1?}: {why}: {problem}"))?;
        }
        let all = format!("{instances} of {instances} instances ");
        if !self.problems.iter().any(|(_, problem)| message(problem).starts_with(&all)) {
            let last = self.problems.last().map(|(_, problem)| message(problem));
            return Err(format!(
                "fleet {name}: {all}fail on {}, and no page says so. The last: {last:?}",
                self.culprit
            ));
        }
        let is_rejected_at_once = self.fleet.effect.is_some_and(|it| it.harm == Harm::Rejects && it.after == 0);
        let is_advised = self.problems.iter().any(|(_, problem)| problem["revert"].is_object());
        if is_rejected_at_once && !is_advised && self.problems.iter().any(|(_, problem)| self.can_revert(problem)) {
            return Err(format!("fleet {name}: all instances reject {}, and no page advises its revert", self.culprit));
        }
        match self.remaining.first() {
            Some(problem) => Err(format!("fleet {name} runs a good value again, and still has the problem {problem}")),
            None => Ok(()),
        }
    }

    /// Whether the history still has what the harmful write has replaced. The model checks that member of a row.
    fn can_revert(&self, problem: &Value) -> bool {
        let mut writes = problem["writes"].as_array().into_iter().flatten();
        writes.any(|row| row["revision"] == self.culprit && row["revertible"] == true)
    }

    fn check_problem(&self, at: Duration, problem: &Value) -> Result<(), String> {
        let kind = match self.fleet.effect.map(|effect| effect.harm) {
            Some(Harm::Rejects) => "rejecting",
            Some(Harm::Fails(_)) => "failing-requests",
            _ => "crashing",
        };
        if at < self.harmed_at {
            return Err("no instance has failed yet".to_owned());
        }
        if problem["kind"] != kind {
            return Err(format!("the kind must be {kind}"));
        }
        let advice = &problem["revert"]["revisions"];
        if !advice.is_null() && *advice != json!([self.culprit]) {
            return Err(format!("it must advise no other revert than that of {}", self.culprit));
        }
        let writes = Vec::from_iter(problem["writes"].as_array().into_iter().flatten().map(|row| &row["revision"]));
        if !writes.iter().any(|revision| **revision == self.culprit) {
            return Err(format!("it must show revision {}", self.culprit));
        }
        if self.harmed_at + UNCERTAINTY < self.later_write_at && *writes[0] != self.culprit {
            return Err("it must not suspect a write from after the harm".to_owned());
        }
        Ok(())
    }
}

fn message(problem: &Value) -> &str {
    problem["message"].as_str().unwrap_or_default()
}
