//! Advice names only options of the command that gives it.
//!
//! Code that several commands share cannot know their options. So it puts each option into a sentence of its own, and the
//! sentences that do not apply are left out here, before any failure is printed. Text in backticks is another command.

use clap::{ArgMatches, Command};

use crate::Failure;

impl Failure {
    /// Leaves out the advice that the command of this command line cannot follow.
    pub(crate) fn for_command_line(self, program: &Command, matches: &ArgMatches) -> Failure {
        match matches.subcommand().and_then(|(name, below)| Some((program.find_subcommand(name)?, below))) {
            Some((command, below)) => self.for_command_line(command, below),
            None => self.with_time_of_day(program, matches).for_command(program),
        }
    }

    fn for_command(self, command: &Command) -> Failure {
        let has = |option: &str| command.get_arguments().any(|argument| argument.get_long() == Some(option));
        let lines = self.advice.iter().flat_map(|advice| advice.split("\n  "));
        let lines = lines.map(|line| Vec::from_iter(line.split(". ").filter(|it| options(it).all(has))).join(". "));
        let advice = Vec::from_iter(lines.filter(|line| !line.is_empty())).join("\n  ");
        Failure { advice: Some(advice).filter(|advice| !advice.is_empty()), ..self }
    }
}

/// The long options that a text names outside of backticks, without their dashes.
fn options(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split('`').step_by(2).flat_map(|plain| plain.split([' ', '\n', ',', ';', ':', '(', ')']));
    words.filter_map(|word| word.strip_prefix("--")).filter(|name| !name.is_empty())
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;
    use confman_client::{Error, Refusal};
    use confman_core::wire::{Problem, Slug};
    use serde_json::{Value, json};

    use super::*;
    use crate::Arguments;

    fn refused(slug: Slug, detail: &str, members: Value) -> Error {
        let Value::Object(members) = members else { panic!("members are an object") };
        let problem = Problem::new(slug, detail.to_owned(), String::new(), String::new(), members);
        Error::Refused(Refusal { status: slug.status(), problem: Some(Box::new(problem)) })
    }

    #[test]
    fn no_command_advises_an_option_that_it_lacks() {
        let members = json!({ "policy": "prod", "ifForced": "does it anyway" });
        let mut errors = Vec::from_iter(Slug::ALL.iter().map(|slug| refused(*slug, "no", members.clone())));
        let whys = ["no leader", confman_real::UNKNOWN_AUTHORITY];
        errors.extend(whys.map(|why| Error::Unavailable { why: why.to_owned() }));
        let program = Arguments::command();
        let mut commands = vec![&program];
        while let Some(command) = commands.pop() {
            commands.extend(command.get_subcommands());
            let own = Vec::from_iter(command.get_arguments().filter_map(|it| Some(format!("--{}", it.get_long()?))));
            for error in &errors {
                let text = Failure::from(error.clone()).for_command(command).to_string();
                let words = text.replace("`confman change --help`", "").replace(['.', ','], "");
                for option in words.split_whitespace().filter(|word| word.starts_with("--")) {
                    assert!(own.iter().any(|own| own == option), "{}: {text}", command.get_name());
                }
            }
        }
    }

    #[test]
    fn a_command_keeps_the_advice_that_it_can_follow() {
        let advice = |line: &str, error: &Error| {
            let (program, words) = (Arguments::command(), line.split(' '));
            let matches = program.clone().try_get_matches_from(words).expect("a command line");
            Failure::from(error.clone()).for_command_line(&program, &matches).advice
        };
        let review = refused(Slug::ChangeRequired, "no", json!({ "policy": "prod" }));
        let both = "Add --propose REASON to create a draft for review. In an emergency, an admin of prod can add \
                    --override REASON. See `confman change --help`";
        assert_eq!(advice("confman set a b c", &review).as_deref(), Some(both));
        assert_eq!(advice("confman change confirm 1", &review).as_deref(), Some("See `confman change --help`"));
        let unavailable = advice("confman get a b", &Error::Unavailable { why: "no leader".to_owned() });
        assert!(unavailable.is_some_and(|it| it.contains("`confman status`") && it.contains("--address")));
        let members = json!({ "cause": "no", "ifForced": "does it anyway" });
        let error = refused(Slug::MembershipConflict, "no. force=true does it anyway", members);
        assert_eq!(error.to_string(), "409 membership-conflict: no");
        assert_eq!(advice("confman cluster remove 3", &error).as_deref(), Some("--force does it anyway"));
        assert_eq!(advice("confman cluster transfer 3", &error), None);
    }
}
