//! A routine is a sequence of requests about one entry, which one client sends in order.
//!
//! Independent draws hardly ever take four certain steps on one entry. A routine only brings the situation about: the
//! model and the laws judge its responses like all others.

use rand::rngs::StdRng;
use serde::{Deserialize, Serialize};

use super::Share;
use super::generate::pick;
use crate::workload::{all_kinds, kind_named};

/// Its text has steps with spaces between them, like `^set delete|txn get+effective`.
///
/// `|` separates the choices of a step. `^` means the same key in the parent, and `^^` in the grandparent. `+` adds
/// an [option](Share).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Routine {
    text: String,
    /// The choices of each step.
    steps: Vec<Vec<RoutineStep>>,
}

/// One request of a routine.
#[derive(Clone, Debug, PartialEq)]
pub struct RoutineStep {
    pub kind: String,
    /// 0 for the namespace of the routine, 1 for its parent, and so on.
    pub ancestor: usize,
    /// The options that it always has.
    pub options: Vec<Share>,
}

impl Routine {
    pub(super) fn has_kind(&self, kind: &str) -> bool {
        self.steps.iter().flatten().any(|step| step.kind == kind)
    }

    pub(super) fn has_option(&self, option: Share) -> bool {
        self.steps.iter().flatten().any(|step| step.options.contains(&option))
    }

    /// Takes one choice for each step.
    pub fn draw(&self, rng: &mut StdRng) -> Vec<RoutineStep> {
        self.steps.iter().map(|choices| pick(rng, choices).clone()).collect()
    }
}

impl RoutineStep {
    fn parse(text: &str) -> Result<RoutineStep, String> {
        let request = text.trim_start_matches('^');
        let mut words = request.split('+');
        let kind = words.next().unwrap_or_default().to_owned();
        if kind_named(&kind).is_none() {
            let known = Vec::from_iter(all_kinds().map(|(name, ..)| *name)).join(", ");
            return Err(format!("{kind:?} is not a kind of request. These are: {known}"));
        }
        let mut options = vec![Share::Routine];
        for name in words {
            options.push(serde_json::from_value(name.into()).map_err(|why| format!("invalid option: {why}"))?);
        }
        Ok(RoutineStep { kind, ancestor: text.len() - request.len(), options })
    }
}

impl TryFrom<String> for Routine {
    type Error = String;

    fn try_from(text: String) -> Result<Routine, String> {
        let mut steps = Vec::new();
        for step in text.split_whitespace() {
            let choices: Result<_, _> = step.split('|').map(RoutineStep::parse).collect();
            steps.push(choices.map_err(|why| format!("routine {text:?}: {why}"))?);
        }
        if steps.is_empty() {
            return Err("a routine needs a step".to_owned());
        }
        Ok(Routine { text, steps })
    }
}

impl From<Routine> for String {
    fn from(routine: Routine) -> String {
        routine.text
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::schedule::Workload;
    use crate::seed::stream;

    #[test]
    fn each_choice_is_drawn_at_its_place() {
        let routine = Routine::try_from("^^set+override  delete|txn".to_owned()).unwrap();
        let rng = &mut stream(1, "routine");
        let mut seconds = BTreeSet::new();
        for _ in 0..20 {
            let [first, second] = &routine.draw(rng)[..] else { panic!("it has two steps") };
            assert_eq!((&*first.kind, first.ancestor, second.ancestor), ("set", 2, 0));
            assert_eq!(first.options, [Share::Routine, Share::Override]);
            seconds.insert(second.kind.clone());
        }
        assert_eq!(Vec::from_iter(seconds), ["delete", "txn"]);
    }

    #[test]
    fn an_unknown_word_is_named() {
        let error = |text: &str| Routine::try_from(text.to_owned()).unwrap_err();
        assert!(error("set gett").contains(r#""gett" is not a kind of request. These are: set, delete, "#));
        assert!(error("set+fast").contains("`fast`, expected one of `session`"));
        assert_eq!(error(" "), "a routine needs a step");
    }

    #[test]
    fn a_hook_in_a_routine_brings_the_checks_of_reviews() {
        let mut workload = Workload::draw(1);
        assert!(!workload.has_reviews());
        workload.routines.push(Routine::try_from("set|setHook".to_owned()).unwrap());
        assert!(workload.has_reviews());
    }
}
