//! The members of one listed instance. All of them must follow from the same choice of one report for each process.
//!
//! Choices with the same sum are followed once, so the work does not double with each uncertain process.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

use confman_core::base::LogId;
use serde_json::{Value, json};

use super::collection::FRESH_FOR;
use super::status::Status;
use crate::model::state::{revision, text};

/// The key and the error of a rejection are cut at this length.
const ERROR_CHARS_MAX: usize = 512;

/// What a node can have known of a process.
pub(super) struct Choice<'a> {
    pub report: &'a Value,
    pub age: RangeInclusive<Duration>,
    pub status: Status,
}

/// The choices for one process. `None` stands for no report.
pub(super) type Choices<'a> = Vec<Option<Choice<'a>>>;

/// What a list of canaries knows besides the reports.
#[derive(Clone, Copy)]
pub(super) struct Canary<'a> {
    pub rollout: &'a Value,
    pub fate: Option<&'a str>,
    /// Whether the log can say that it has left.
    pub may_have_left: bool,
}

/// What some processes run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Running {
    oldest: Option<LogId>,
    /// `None` without an overlay. Otherwise whether the item shows one of them.
    shows_rollout: Option<bool>,
}

/// What the chosen reports add up to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Sum {
    alive: u64,
    worst: Option<Status>,
    running: Running,
    /// `None` if no process needs a restart. Otherwise whether the item shows the keys of one.
    shows_restart: Option<bool>,
    ok: u64,
    failed: u64,
    /// `None` without a rejection that counts. Otherwise whether the item shows one of them.
    shows_rejection: Option<bool>,
    /// The same for the rejections of the rollout of a canary.
    shows_veto: Option<bool>,
    /// What the newest report runs, and whether it is a goodbye.
    newest: Option<(Running, bool)>,
}

impl Running {
    fn with(self, applied: &Value, item: &Value) -> Running {
        let shows_rollout = applied["rollout"].as_str().map(|rollout| item["rollout"] == rollout);
        Running {
            oldest: self.oldest.into_iter().chain(revision(applied)).min(),
            shows_rollout: self.shows_rollout.max(shows_rollout),
        }
    }
}

fn shows(item: &Value, rejected: &Value) -> bool {
    ["tag", "rollout", "key", "error"]
        .iter()
        .all(|member| text(&rejected[member]).chars().take(ERROR_CHARS_MAX).eq(text(&item["rejected"][member]).chars()))
}

impl Sum {
    fn with(mut self, choice: &Choice<'_>, age: Duration, item: &Value, canary: Option<Canary<'_>>) -> Sum {
        let report = choice.report;
        let rejected = &report["rejected"];
        let is_alive = age <= FRESH_FOR && report["leaving"] != true && report["crashed"] != true;
        if is_alive {
            self.alive += 1;
            self.worst = self.worst.max(Some(choice.status));
            self.running = self.running.with(&report["applied"], item);
            self.shows_restart =
                self.shows_restart.max(report.get("needsRestart").map(|it| item["needsRestart"] == *it));
            self.ok += report["outcomes"]["ok"].as_u64().unwrap_or(0);
            self.failed += report["outcomes"]["failed"].as_u64().unwrap_or(0);
        }
        let has_crashed =
            report["crashed"] == true && (age <= FRESH_FOR || report["applied"]["tag"] != rejected["tag"]);
        if choice.status == Status::Rejected && (is_alive || has_crashed) {
            self.shows_rejection = self.shows_rejection.max(Some(shows(item, rejected)));
        }
        if canary.is_some_and(|canary| rejected["rollout"] == *canary.rollout) {
            self.shows_veto = self.shows_veto.max(Some(shows(item, rejected)));
        }
        self
    }

    /// The status of the instance, and whether the item shows the rejection that has caused it.
    fn status(&self, item: &Value, canary: Option<Canary<'_>>) -> (&'static str, Option<bool>) {
        if self.shows_veto.is_some() || canary.is_some_and(|it| it.fate == Some("rejected")) {
            return ("rejected", self.shows_veto);
        }
        match self.worst {
            _ if item["status"] == "left" && canary.is_some_and(|it| it.may_have_left) => ("left", None),
            Some(Status::Current) => ("current", None),
            None if matches!(self.newest, Some((_, true))) => ("left", None),
            _ if self.shows_rejection.is_some() => ("rejected", self.shows_rejection),
            Some(_) => ("outdated", None),
            None => ("silent", None),
        }
    }

    fn differences(&self, item: &Value, canary: Option<Canary<'_>>) -> Vec<String> {
        let (status, shows_rejection) = self.status(item, canary);
        let running = match self.newest {
            Some((last, _)) if self.alive == 0 => last,
            _ => self.running,
        };
        let reported = |member: &str, is_shown| match is_shown {
            Some(true) => item[member].clone(),
            Some(false) => json!("as reported"),
            None => Value::Null,
        };
        let expected = [
            ("status", json!(status)),
            ("processes", json!(self.alive)),
            ("revision", json!(running.oldest.map(|it| it.to_string()))),
            ("rollout", reported("rollout", running.shows_rollout)),
            ("rejected", reported("rejected", shows_rejection)),
            ("needsRestart", reported("needsRestart", self.shows_restart)),
            ("outcomes", json!((self.ok + self.failed > 0).then(|| json!({ "ok": self.ok, "failed": self.failed })))),
        ];
        let wrong = expected.into_iter().filter(|(member, value)| item[member] != *value);
        wrong.map(|(member, value)| format!("{member} must be {value}")).collect()
    }
}

/// Fails with the differences to the closest choice.
pub(super) fn check(item: &Value, processes: &[Choices<'_>], canary: Option<Canary<'_>>) -> Result<(), String> {
    let least_age = item["ageMs"].as_u64().map_or(Duration::MAX, Duration::from_millis);
    let no_labels = json!({});
    let mut sums = BTreeSet::from([Sum::default()]);
    for choices in processes {
        let mut next = if choices.iter().any(Option::is_none) { sums.clone() } else { BTreeSet::new() };
        for choice in choices.iter().flatten().filter(|it| *it.age.end() >= least_age) {
            let Choice { report, age, .. } = choice;
            let may_be_newest =
                age.contains(&least_age) && item["labels"] == *report.get("labels").unwrap_or(&no_labels);
            let is_goodbye = report["leaving"] == true && report["crashed"] != true;
            let newest = Some((Running::default().with(&report["applied"], item), is_goodbye));
            for sum in &sums {
                next.extend([least_age.max(*age.start()), *age.end()].map(|age| sum.with(choice, age, item, canary)));
                if may_be_newest {
                    // The item has rounded the age down.
                    let ages = [least_age, least_age + Duration::from_millis(1)];
                    next.extend(ages.map(|age| Sum { newest, ..sum.with(choice, age, item, canary) }));
                }
            }
        }
        // Sums only grow. A few wrong ones stay, to explain a difference.
        if next.len() > 64 {
            let ok = item["outcomes"]["ok"].as_u64().unwrap_or(0);
            next.retain(|sum| Some(sum.alive) <= item["processes"].as_u64() && sum.ok <= ok);
        }
        sums = next;
    }
    let may_lack_reports = canary.is_some() && item["ageMs"].is_null() && item["labels"] == no_labels;
    sums.retain(|sum| sum.newest.is_some() || may_lack_reports);
    match sums.iter().map(|sum| sum.differences(item, canary)).min_by_key(Vec::len) {
        Some(differences) if differences.is_empty() => Ok(()),
        Some(differences) => Err(differences.join(", and ")),
        None => Err("ageMs and labels must be those of its newest report".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn known(report: &Value, seconds: u64, status: Status) -> Option<Choice<'_>> {
        Some(Choice { report, age: Duration::from_secs(seconds)..=Duration::from_secs(seconds + 1), status })
    }

    fn item(status: &str, processes: u64, seconds: u64, revision: &str) -> Value {
        json!({ "status": status, "processes": processes, "ageMs": seconds * 1000, "revision": revision, "labels": {} })
    }

    #[test]
    fn all_members_follow_from_the_same_reports() {
        let [old, new] = ["1:9", "1:10"].map(|revision| json!({ "applied": { "revision": revision } }));
        let processes = [vec![known(&new, 2, Status::Current)], vec![None, known(&old, 5, Status::Outdated)]];
        let check = |item| check(&item, &processes, None);
        check(item("current", 1, 2, "1:10")).unwrap();
        check(item("outdated", 2, 2, "1:9")).unwrap();
        assert_eq!(check(item("current", 2, 2, "1:9")).unwrap_err(), r#"status must be "outdated""#);
        assert!(check(item("outdated", 2, 2, "1:10")).is_err());
        assert!(check(item("outdated", 2, 5, "1:9")).is_err());
    }

    #[test]
    fn an_instance_is_silent_after_30_seconds_unless_it_has_left() {
        for (is_leaving, status, wrong) in [(false, "silent", "left"), (true, "left", "silent")] {
            let report = json!({ "applied": { "revision": "1:9" }, "leaving": is_leaving });
            let processes = [vec![known(&report, 31, Status::Current)]];
            check(&item(status, 0, 31, "1:9"), &processes, None).unwrap();
            assert!(check(&item(wrong, 0, 31, "1:9"), &processes, None).is_err());
            assert!(check(&item("current", 1, 31, "1:9"), &processes, None).is_err());
        }
    }
}
