//! Generates `src/docs/commands.md` from the definitions of the commands.

use std::collections::BTreeMap;

use clap::{Arg, Command, CommandFactory};

use super::HEADINGS;
use super::manual::page_of;
use crate::Arguments;

const HEAD: &str = "\
# Commands

<!-- Generated. Edit the command in src/cli, and run the test in src/cli/help/reference.rs with UPDATE_EXPECT=1. -->

All commands with their arguments and options. `confman COMMAND --help` adds examples and exit codes.
[Command line](cli.md) explains what they have in common.
";

/// An option that this many commands have with the same text is described once, at the end.
const SHARED_MIN: usize = 3;

/// The commands that do something: `command` itself, or its subcommands.
fn leaves(command: &Command) -> Vec<&Command> {
    let below = command.get_subcommands().filter(|it| !it.is_hide_set() && it.get_name() != "help");
    let mut leaves = Vec::from_iter(below.flat_map(leaves));
    if !command.is_subcommand_required_set() {
        leaves.insert(0, command);
    }
    leaves
}

fn arguments(command: &Command) -> impl Iterator<Item = &Arg> {
    command.get_arguments().filter(|it| !it.is_hide_set() && it.get_id() != "help")
}

/// Text for a terminal as Markdown.
fn escaped(text: &str) -> String {
    let is_code = |n: usize| n % 2 == 1;
    let parts = text.split('`').enumerate().map(|(n, part)| match is_code(n) {
        true => part.to_owned(),
        false => part.replace('<', "\\<").replace('*', "\\*"),
    });
    Vec::from_iter(parts).join("`").replace('\n', " ")
}

/// The item of an argument in a list.
fn item(argument: &Arg) -> String {
    let mut help = escaped(&argument.get_help().map(ToString::to_string).unwrap_or_default());
    if argument.get_action().takes_values() {
        let values = argument.get_possible_values();
        let values = Vec::from_iter(values.iter().filter(|it| !it.is_hide_set()).map(|it| it.get_name()));
        if !values.is_empty() {
            help += &format!(" [{}]", values.join(", "));
        }
        if let [default] = argument.get_default_values()
            && !default.is_empty()
        {
            help += &format!(" [default: {}]", default.display());
        }
    }
    if let Some(variable) = argument.get_env() {
        help += &format!(" [env: {}]", variable.display());
    }
    format!("- `{argument}`: {}\n", help.trim())
}

fn is_connection(argument: &Arg) -> bool {
    argument.get_help_heading() == Some("Connection options")
}

fn section(command: &Command, is_shared: &dyn Fn(&Arg) -> bool) -> String {
    let about = escaped(&command.get_about().expect("each command has a description").to_string());
    let mut text = format!("\n### {}\n\n{about}.\n\n", command.get_bin_name().expect("the program is built"));
    text.extend(arguments(command).filter(|it| !is_shared(it)).map(item));

    let shared = Vec::from_iter(arguments(command).filter(|it| is_shared(it)));
    let mut names = Vec::from_iter(
        shared.iter().filter(|it| !is_connection(it)).filter_map(|it| Some(format!("`--{}`", it.get_long()?))),
    );
    if shared.iter().any(|it| is_connection(it)) {
        names.push("[connection](#connection-options)".to_owned());
    }
    if !names.is_empty() {
        text += &format!("- [Shared](#shared-options): {}\n", names.join(", "));
    }
    text
}

fn page() -> String {
    let mut program = Arguments::command();
    program.build();
    let mut uses = BTreeMap::<(bool, String), usize>::new();
    for option in leaves(&program).into_iter().flat_map(arguments).filter(|it| !it.is_positional()) {
        *uses.entry((is_connection(option), item(option))).or_default() += 1;
    }
    // Options of one name can have several texts. Only the most usual one is shared.
    let all = uses.clone();
    let name = |item: &str| item.split('`').nth(1).map(str::to_owned);
    uses.retain(|(_, item), commands| {
        let is_outnumbered = all.iter().any(|((_, other), more)| name(other) == name(item) && more > commands);
        *commands >= SHARED_MIN && !is_outnumbered
    });
    let is_shared = |option: &Arg| uses.contains_key(&(is_connection(option), item(option)));

    let mut page = HEAD.to_owned();
    for (heading, _, names) in HEADINGS {
        page += &format!("\n## {heading}\n");
        for name in names.iter().filter(|name| **name != "help") {
            let command = program.find_subcommand(name).expect("a heading names commands");
            assert!(page_of(name).is_some(), "help/manual.rs needs a page for {name}");
            page.extend(leaves(command).into_iter().map(|leaf| section(leaf, &is_shared)));
        }
    }
    for (heading, of_connection) in [("Shared options", false), ("Connection options", true)] {
        page += &format!("\n## {heading}\n\n");
        page.extend(uses.keys().filter(|(is_connection, _)| *is_connection == of_connection).map(|(_, item)| &**item));
    }
    page
}

#[test]
fn the_page_of_commands_is_up_to_date() {
    expect_test::expect_file![concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/commands.md")].assert_eq(&page());
}
