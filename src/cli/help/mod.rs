//! What the program says about its commands: the headings of `confman --help`, examples, completions, and advice.

mod advice;
pub(super) mod completions;
mod manual;
#[cfg(test)]
mod reference;
pub(super) mod short;
mod time_of_day;

use std::fmt::Write;

use clap::Command;

pub(super) use self::manual::with_manual;
use super::terminal::namespace_option;

/// Each heading, the folder in `cli/` that has its code, and its commands.
const HEADINGS: &[(&str, &str, &[&str])] = &[
    (
        "Entries",
        "entries",
        &["get", "set", "delete", "list", "txn", "history", "diff", "revert", "rollback", "erase", "search"],
    ),
    ("Many entries at once", "bulk", &["export", "import", "pull", "apply", "promote"]),
    ("Applications", "applications", &["run", "render", "instances", "watch"]),
    ("Namespaces", "namespaces", &["namespaces", "quota"]),
    ("Review and audit", "review", &["change", "policy", "recent", "audit", "hook"]),
    ("Access and encryption", "access", &["login", "logout", "token", "whoami", "key", "grant", "secrets", "tls"]),
    ("Cluster", "cluster", &["status", "debug", "cluster", "group", "bench"]),
    ("Nodes", "nodes", &["dev", "init", "serve", "config"]),
    ("Backups", "backups", &["backup", "restore", "inspect"]),
    ("Help", "help", &["completions", "help"]),
];

/// Lists the commands of `program` under their headings. clap has one heading for all commands, so it renders each list
/// as that of a program of its own. This takes time: call it only to print help.
pub(super) fn with_headings(program: Command) -> Command {
    // Building adds the command `help`.
    let mut built = program.clone();
    built.build();
    let style = *program.get_styles().get_header();
    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n\n".to_owned();
    for (heading, _, names) in HEADINGS {
        let commands = names.iter().filter_map(|name| built.find_subcommand(name));
        let list = Command::new("confman")
            .disable_help_subcommand(true)
            .subcommands(commands.enumerate().map(|(n, command)| command.clone().display_order(n)))
            .help_template("{subcommands}")
            .render_help();
        let _ = writeln!(template, "{style}{heading}:{style:#}\n{}", list.ansi());
    }
    program.help_template(format!("{template}{style}Options:{style:#}\n{{options}}{{after-help}}"))
}

/// Gives each subcommand the examples of its command that use it, and lets clap wrap the texts around them.
pub(super) fn with_examples(program: Command) -> Command {
    program.mut_subcommands(|command| {
        let (name, help) = (command.get_name().to_owned(), after_help(&command));
        command.after_help(unwrapped(&help)).mut_subcommands(|inner| {
            let (words, own) = (format!("confman {name} {} ", inner.get_name()), unwrapped(&after_help(&inner)));
            let lines = help.lines().filter(|line| line.starts_with("  ") && format!("{line} ").contains(&words));
            let examples = Vec::from_iter(lines).join("\n");
            if own.contains("Examples:") {
                inner.after_help(own)
            } else {
                inner.after_help(format!("Examples:\n{examples}\n\n{own}"))
            }
        })
    })
}

/// Says of each argument that `--namespace` can replace that it does.
pub(super) fn with_namespace_option(command: Command) -> Command {
    let command = command.mut_subcommands(with_namespace_option);
    let Some(id) = namespace_option::argument_of(&command).map(|argument| argument.get_id().clone()) else {
        return command;
    };
    // `mut_arg` would move the argument to the end.
    command.mut_args(|argument| match argument.get_help().filter(|_| *argument.get_id() == id) {
        Some(help) => argument.clone().help(format!("{help} [or: --namespace]")),
        None => argument,
    })
}

/// Joins the lines of a paragraph, which are as wide as the source.
fn unwrapped(text: &str) -> String {
    let is_prose = |line: &str| line.starts_with(|c: char| !c.is_whitespace());
    let lines = Vec::from_iter(text.lines());
    let paragraphs = lines.chunk_by(|one, next| one.len() > 100 && is_prose(one) && is_prose(next));
    Vec::from_iter(paragraphs.map(|lines| lines.join(" "))).join("\n")
}

fn after_help(command: &Command) -> String {
    command.get_after_help().map(ToString::to_string).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use clap::CommandFactory;

    use super::*;
    use crate::Arguments;

    #[test]
    fn the_help_shows_each_command_once_under_its_heading() {
        let mut program = with_headings(Arguments::command());
        let help = program.render_help().to_string();
        let mut shown = Vec::new();
        for (heading, _, names) in HEADINGS {
            let list = help.split("\n\n").find_map(|block| block.strip_prefix(&format!("{heading}:\n")));
            // A description that is too long continues on a line with more indentation.
            let rows = list.expect(heading).lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
            assert_eq!(Vec::from_iter(rows.filter(|name| !name.is_empty())), *names, "{help}");
            shown.extend_from_slice(names);
        }
        let mut all = Vec::from_iter(program.get_subcommands().filter(|it| !it.is_hide_set()).map(Command::get_name));
        all.sort_unstable();
        shown.sort_unstable();
        assert_eq!(shown, all);
    }

    #[test]
    fn each_command_has_an_example() {
        let program = with_examples(Arguments::command());
        for command in program.get_subcommands().filter(|it| !it.is_hide_set()) {
            let inner = command.get_subcommands().filter(|it| !it.is_hide_set()).map(|it| (it.get_name(), it));
            for (name, it) in inner.chain([("", command)]) {
                let (words, help) = (format!("confman {} {name}", command.get_name()), after_help(it));
                assert!(help.split_once("Example").is_some_and(|(_, rest)| rest.contains(words.trim())), "{words}");
            }
        }
    }

    #[test]
    fn each_heading_has_its_folder() {
        for (_, folder, _) in HEADINGS {
            assert!(Path::new(env!("CARGO_MANIFEST_DIR")).join(folder).is_dir(), "{folder}");
        }
    }
}
