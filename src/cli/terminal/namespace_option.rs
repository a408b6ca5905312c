//! Lets all commands take their namespace in the same way: `confman get --namespace app mode` is `confman get app mode`.

use std::ffi::OsString;

use clap::{Arg, Command};

/// The names of the arguments that are namespaces.
const VALUE_NAMES: [&str; 3] = ["NAMESPACE", "NAMESPACES", "PREFIX"];

/// The first argument of a command, if it is a namespace and the command has no such option of its own.
pub(in crate::cli) fn argument_of(command: &Command) -> Option<&Arg> {
    if command.get_arguments().any(|it| it.get_long() == Some("namespace") || it.get_short() == Some('n')) {
        return None;
    }
    let first = command.get_positionals().next()?;
    VALUE_NAMES.contains(&first.get_value_names()?.first()?.as_str()).then_some(first)
}

/// Whether a word is the option, with or without its value.
pub(super) fn is_option(word: &str) -> bool {
    word == "--namespace" || word.starts_with("--namespace=") || word.starts_with("-n")
}

/// Makes the value of the option the first argument. If that is not possible, clap reports the error.
pub(in crate::cli) fn as_argument(program: &Command, words: Vec<OsString>) -> Vec<OsString> {
    let (mut command, mut place) = (program, 1);
    while let Some(below) = words.get(place).and_then(|word| command.find_subcommand(word)) {
        command = below;
        place += 1;
    }
    let Some(argument) = argument_of(command) else { return words };
    let Some((namespaces, others)) = split(&words[place..]) else { return words };
    let takes_several = matches!(argument.get_action(), clap::ArgAction::Append);
    if namespaces.len() > 1 && !takes_several {
        return words;
    }
    [&words[..place], &namespaces, &others].concat()
}

/// The values of the option, and all other words. `None` if a value is missing.
fn split(words: &[OsString]) -> Option<(Vec<OsString>, Vec<OsString>)> {
    let (mut namespaces, mut others) = (Vec::new(), Vec::new());
    let mut rest = words.iter();
    while let Some(word) = rest.next() {
        let value = match word.to_str() {
            Some("--") => {
                others.extend([word].into_iter().chain(rest).cloned());
                break;
            }
            Some("--namespace" | "-n") => rest.next()?.to_str()?,
            Some(text) if is_option(text) => text.split_once('=').map_or(&text["-n".len()..], |(_, value)| value),
            _ => {
                others.push(word.clone());
                continue;
            }
        };
        if value.starts_with('-') {
            return None;
        }
        namespaces.push(value.into());
    }
    Some((namespaces, others))
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::cli::Arguments;

    #[test]
    fn the_option_becomes_the_first_argument() {
        let program = Arguments::command();
        let changed = |line: &str| {
            let words = format!("confman {line}").split(' ').map(OsString::from).collect();
            as_argument(&program, words)[1..].join(" ".as_ref()).into_string().expect("UTF-8")
        };
        for (typed, meant) in [
            ("get --namespace app mode", "get app mode"),
            ("set mode fast -n app --secret", "set app mode fast --secret"),
            ("ls --namespace=app", "ls app"),
            ("policy show -napp", "policy show app"),
            ("export -n a -n b", "export a b"),
            ("set -n app flags -- -n", "set app flags -- -n"),
        ] {
            assert_eq!(changed(typed), meant);
        }
        for line in ["get app mode", "get -n a -n b", "get mode -n", "get -n -o json", "run -n a -- x", "status -n a"] {
            assert_eq!(changed(line), line);
        }
    }

    /// Otherwise the value of another option could be taken for this one.
    #[test]
    fn no_value_of_these_commands_begins_with_a_hyphen() {
        let program = Arguments::command();
        let all = program.get_subcommands().flat_map(|command| command.get_subcommands().chain([command]));
        for command in all.filter(|command| argument_of(command).is_some()) {
            assert!(!command.get_arguments().any(Arg::is_allow_hyphen_values_set), "{}", command.get_name());
        }
    }
}
