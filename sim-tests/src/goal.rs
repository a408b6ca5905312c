//! A symptom that a run should show: a text in the log of a node, or the slug of a problem that a client gets.
//!
//! Looking for a goal records no event, so a run is the same with and without one.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use confman_core::wire::{Slug, TYPE_BASE};
use serde::{Deserialize, Serialize};

/// The only type of a problem that [`Slug`] lacks.
const ROLLOUT_REQUIRED: &str = "rollout-required";
/// What a real node logs with the reason for which it stops itself. The simulated host logs nothing.
const FATAL_LINE: &str = "fatal error: stopping the node";
/// A text with at most this edit distance to a slug gets a warning.
const TYPOS_MAX: usize = 2;
/// The phase in which the cluster is formed.
const START: &str = "start";

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Goal {
    /// Only a response counts, because many slugs are also usual words of the log.
    Slug(String),
    /// A part of a log line, or of the reason for which a node stops itself.
    Logged(String),
}

/// The first event of a run that shows its goal.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Symptom {
    /// Its number in the trace.
    pub event: u64,
    pub at: Duration,
    pub what: String,
    /// The operation that got the slug.
    pub operation: Option<String>,
}

/// Looks for a goal in the events of a run.
pub struct Detector {
    goal: Goal,
    /// Each new cluster refuses requests until it has a leader.
    is_starting: bool,
    symptom: Option<Symptom>,
}

fn slugs() -> impl Iterator<Item = &'static str> {
    Slug::ALL.iter().map(|slug| slug.as_str()).chain([ROLLOUT_REQUIRED])
}

impl FromStr for Goal {
    type Err = String;

    fn from_str(text: &str) -> Result<Goal, String> {
        if text.trim().is_empty() {
            return Err("a goal is a slug or a part of a log line, and cannot be empty".to_owned());
        }
        let slug = text.strip_prefix(TYPE_BASE).unwrap_or(text);
        if slugs().any(|known| known == slug) {
            Ok(Goal::Slug(slug.to_owned()))
        } else {
            Ok(Goal::Logged(text.to_owned()))
        }
    }
}

impl Goal {
    /// The text from which it is parsed.
    pub fn text(&self) -> &str {
        let (Goal::Slug(text) | Goal::Logged(text)) = self;
        text
    }

    /// A warning if the text may be a mistyped slug: words with hyphens, or a text that is close to a slug.
    pub fn warning(&self) -> Option<String> {
        let Goal::Logged(text) = self else { return None };
        let name = text.strip_prefix(TYPE_BASE).unwrap_or(text).to_lowercase();
        let (typos, nearest) = slugs().map(|slug| (strsim::osa_distance(&name, slug), slug)).min()?;
        let has_form = name.contains('-') && name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'-');
        (has_form || typos <= TYPOS_MAX).then(|| {
            format!("{text:?} is not a known slug, so it is searched as log text. The nearest slug is {nearest}")
        })
    }

    /// The line of a report that says that it was not reached.
    pub fn missed(&self) -> String {
        match self {
            Goal::Slug(slug) => format!("goal NOT REACHED: no client got the problem {slug}"),
            Goal::Logged(text) => format!("goal NOT REACHED: no node logged {text:?}"),
        }
    }
}

impl fmt::Display for Symptom {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "goal REACHED at {:.3} s, event #{}: {}", self.at.as_secs_f64(), self.event, self.what)
    }
}

impl Detector {
    pub fn new(goal: Goal) -> Detector {
        Detector { goal, is_starting: false, symptom: None }
    }

    pub fn symptom(&self) -> Option<&Symptom> {
        self.symptom.as_ref()
    }

    /// Looks at an event of the run itself, or of a node.
    pub fn see_event(&mut self, event: u64, at: Duration, node: Option<u64>, kind: &str, detail: fmt::Arguments<'_>) {
        match (&self.goal, kind, node) {
            (_, "phase", _) => self.is_starting = detail.to_string() == START,
            (Goal::Logged(text), "log" | "fatal", Some(node)) if self.symptom.is_none() => {
                let line = detail.to_string();
                let is_fatal = kind == "fatal";
                let is_in_fatal_line = is_fatal && format!("{FATAL_LINE} reason={line:?}").contains(text);
                if line.contains(text) || is_in_fatal_line {
                    let verb = if is_fatal { "stops itself" } else { "logs" };
                    let what = format!("node {node} {verb}: {line}");
                    self.symptom = Some(Symptom { event, at, what, operation: None });
                }
            }
            _ => {}
        }
    }

    /// Looks at the body of a response that has reached its client. The problem can also be the end of a stream.
    pub fn see_response(&mut self, event: u64, at: Duration, node: u64, request_id: &str, body: &[u8]) {
        let Goal::Slug(slug) = &self.goal else { return };
        if self.is_starting || self.symptom.is_some() {
            return;
        }
        if memchr::memmem::find(body, format!("\"{TYPE_BASE}{slug}\"").as_bytes()).is_some() {
            let what = format!("request {request_id} gets {slug} from node {node}");
            // The ID of a request is that of its operation, a `+` for a rival, and the number of the attempt.
            let operation = request_id.rsplit_once('.').map(|(operation, _)| operation.replace('+', ""));
            self.symptom = Some(Symptom { event, at, what, operation });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn detector(goal: &str) -> Detector {
        Detector::new(goal.parse().unwrap())
    }

    #[test]
    fn a_mistyped_slug_gets_a_warning_with_the_nearest_one() {
        let warning = |text: &str| text.parse::<Goal>().unwrap().warning();
        for (text, slug) in
            [("version-unkown", "version-unknown"), ("overlaoded", "overloaded"), ("NO_LEADER", "no-leader")]
        {
            assert!(warning(text).unwrap().ends_with(slug), "{text}");
        }
        for text in ["no-leader", "leader", "fatal error", "a read-only disk"] {
            assert_eq!(warning(text), None);
        }
    }

    #[test]
    fn a_slug_counts_in_a_response_after_the_start() {
        let body = br#"{"type":"https://confman/errors/no-leader"}"#;
        let mut detector = detector("no-leader");
        detector.see_event(0, Duration::ZERO, None, "phase", format_args!("start"));
        detector.see_response(1, Duration::ZERO, 1, "r.1", body);
        detector.see_event(2, Duration::ZERO, None, "phase", format_args!("disturb"));
        detector.see_event(3, Duration::ZERO, Some(1), "log", format_args!("request failed: no-leader"));
        detector.see_response(4, Duration::ZERO, 1, "c1-1.2", br#"{"value":"no-leader"}"#);
        assert_eq!(detector.symptom(), None);
        detector.see_response(5, Duration::ZERO, 1, "c1-2+.3", body);
        detector.see_response(6, Duration::ZERO, 1, "c1-3.4", body);
        let symptom = detector.symptom().unwrap();
        assert_eq!(symptom.event, 5);
        assert_eq!(symptom.operation.as_deref(), Some("c1-2"));
    }

    #[test]
    fn a_text_counts_in_the_log_and_in_the_reason_of_a_stop() {
        let is_reached = |goal: &str, kind: &str| {
            let mut detector = detector(goal);
            detector.see_event(0, Duration::ZERO, Some(1), kind, format_args!("the \"log\" is damaged"));
            detector.symptom().is_some()
        };
        assert!(is_reached("\"log\" is", "log"));
        assert!(is_reached("\"log\" is", "fatal"));
        assert!(is_reached("fatal error: stopping", "fatal"));
        assert!(!is_reached("fatal error: stopping", "log"));
        assert!(!is_reached("damaged", "write"));
    }
}
