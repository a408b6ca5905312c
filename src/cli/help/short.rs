//! The help of `-h`, which fits a screen. `--help` has the rest.

use std::ffi::OsString;

use clap::builder::StyledStr;
use clap::{Arg, Command};

use super::{HEADINGS, after_help};

/// The lines of a small terminal.
const LINES_MAX: usize = 24;

/// The short help of the command that these words name, if they ask for it. `program` has its examples.
pub(crate) fn for_words(mut program: Command, words: &[OsString]) -> Option<StyledStr> {
    let mut options = words.iter().take_while(|word| *word != "--");
    options.find(|word| *word == "-h" || *word == "--help").filter(|word| *word == "-h")?;
    // Building gives each command its full name.
    program.build();
    let mut command = &program;
    for word in &words[1..] {
        let Some(below) = command.find_subcommand(word) else { break };
        command = below;
    }
    Some(if command.get_name() == program.get_name() { of_program(&program) } else { of_command(command) })
}

fn of_program(program: &Command) -> StyledStr {
    let width = HEADINGS.iter().map(|(heading, ..)| heading.len()).max().unwrap_or_default();
    let line = |(heading, _, names): &(&str, &str, &[&str])| format!("  {heading:width$}  {}\n", names.join(", "));
    let rest = "Start with `confman dev`. `confman COMMAND -h` describes a command, and `confman --help` all of them.";
    let template = format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{}",
        String::from_iter(HEADINGS.iter().map(line))
    );
    program.clone().help_template(format!("{template}\n{rest}")).render_help()
}

/// It describes as many of the first options as fit, and only names the other ones.
fn of_command(command: &Command) -> StyledStr {
    let is_own = |option: &&Arg| {
        !option.is_positional()
            && !option.is_hide_set()
            && option.get_help_heading().is_none()
            && option.get_id() != "help"
    };
    let options = Vec::from_iter(command.get_arguments().filter(is_own));
    let fits = |help: &StyledStr| help.to_string().lines().count() <= LINES_MAX;
    let mut candidates = (1..=options.len()).rev().map(|count| render(command, options.split_at(count)));
    candidates.find(fits).unwrap_or_else(|| render(command, (&[], &options)))
}

fn render(command: &Command, (described, named): (&[&Arg], &[&Arg])) -> StyledStr {
    let mut footer = String::new();
    if !named.is_empty() {
        let names = named.iter().filter_map(|option| option.get_long()).map(|name| format!("--{name}"));
        footer += &format!("More options: {}\n\n", Vec::from_iter(names).join(", "));
    }
    let name = command.get_bin_name().unwrap_or_default();
    let examples = after_help(command);
    if let Some(example) = examples.lines().find(|line| line.starts_with("  ") && line.contains(name)) {
        footer += &format!("Example:\n{example}\n\n");
    }
    footer += &format!("`{name} --help` has the details.");
    let mut short = command.clone().after_help(footer);
    let usage = short.render_usage().to_string();
    let shorten = |argument: Arg| {
        let is_shown = argument.is_positional() || described.iter().any(|it| it.get_id() == argument.get_id());
        let help = argument.get_help().map(|help| first_sentence(&help.to_string()).to_owned()).unwrap_or_default();
        argument.help(help).hide_default_value(true).hide_env(true).hide(!is_shown)
    };
    let shorten_below = |below: Command| {
        let about = below.get_about().map(|about| first_sentence(&about.to_string()).to_owned()).unwrap_or_default();
        let is_hidden = below.is_hide_set() || below.get_name() == "help";
        below.about(about).hide(is_hidden)
    };
    let short = short.override_usage(usage.trim_start_matches("Usage: ").to_owned());
    short.mut_args(shorten).mut_subcommands(shorten_below).render_help()
}

/// Without the default and the variable that may follow it.
fn first_sentence(text: &str) -> &str {
    let end = [". ", " [default", " [env"].iter().filter_map(|mark| text.find(mark)).min();
    &text[..end.unwrap_or(text.len())]
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::Arguments;
    use crate::help::with_examples;

    fn help(words: &[&str]) -> Option<String> {
        let words = Vec::from_iter(["confman"].iter().chain(words).map(OsString::from));
        for_words(with_examples(Arguments::command().term_width(100)), &words).map(|help| help.to_string())
    }

    #[test]
    fn the_short_help_of_each_command_fits_a_screen() {
        let mut program = with_examples(Arguments::command().term_width(100));
        program.build();
        let all = program.get_subcommands().flat_map(|command| command.get_subcommands().chain([command]));
        for command in all.filter(|command| command.get_name() != "help") {
            let help = of_command(command).to_string();
            assert!(help.lines().count() <= LINES_MAX, "{help}");
        }
        assert!(of_program(&program).to_string().lines().count() <= LINES_MAX);
    }

    #[test]
    fn it_names_all_options_of_the_command_itself() {
        let shown = help(&["run", "-n", "app", "-h"]).expect("it is asked for");
        for text in ["Usage: confman run [OPTIONS] --namespace", "--health-grace", "Example:", "`confman run --help`"] {
            assert!(shown.contains(text), "{text}: {shown}");
        }
        assert_eq!(help(&["run", "--help"]), None);
        assert_eq!(help(&["run", "--help", "--", "-h"]), None);
    }
}
