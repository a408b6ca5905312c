//! A bare `19:16` is a revision. If a command cannot find that, its user has probably meant a time of day.

use clap::{Arg, ArgMatches, Command};
use confman_core::base::LogId;
use confman_core::wire::Slug;

use crate::terminal::times;
use crate::{Failure, NOT_FOUND};

/// With these words, nodes of all versions begin to guess why a revision is unknown.
const GUESS: &str = ": a backup was restored since";

impl Failure {
    /// Says how to write a time, if the command has failed because of a revision that looks like one.
    pub(super) fn with_time_of_day(mut self, command: &Command, matches: &ArgMatches) -> Failure {
        for argument in command.get_arguments().filter(|argument| takes(argument, "REVISION")) {
            let values = matches.get_raw(argument.get_id().as_str()).into_iter().flatten();
            let mut texts = values.filter_map(|value| value.to_str());
            let Some(text) = texts.find(|text| times::time_of_day(text).is_some() && self.is_caused_by(text)) else {
                continue;
            };
            if let Some(start) = self.what.find(GUESS) {
                self.what.truncate(start);
            }
            let instead = if takes(argument, "TIME") {
                format!("For a time, write 'today {text}' or 'yesterday {text}'")
            } else {
                format!("To find the revisions since a time, run `confman recent --since 'today {text}'`")
            };
            let earlier = self.advice.take().map(|advice| advice + "\n  ").unwrap_or_default();
            return self.advise(format!("{earlier}{text} was read as a revision. {instead}"));
        }
        self
    }

    fn is_caused_by(&self, revision: &str) -> bool {
        let has = |slug: Slug| self.what.contains(&format!(" {}: ", slug.as_str()));
        // A revision has no leading zeros, as in 19:05.
        if revision.parse::<LogId>().is_err() || has(Slug::Compacted) {
            return true;
        }
        let mut numbers = self.what.split(|c: char| !c.is_ascii_digit() && c != ':');
        let is_named = numbers.any(|number| number.trim_matches(':') == revision);
        let slugs = [Slug::VersionUnknown, Slug::VersionNotReached, Slug::DifferentGroups, Slug::NotFound];
        is_named && (self.exit_code == NOT_FOUND || slugs.into_iter().any(has))
    }
}

/// Whether the help names this kind of value, as in `<REVISION|TIME>`.
fn takes(argument: &Arg, kind: &str) -> bool {
    argument.get_value_names().into_iter().flatten().any(|name| name.contains(kind))
}
