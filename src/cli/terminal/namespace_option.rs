//! Lets all commands take their namespace in the same way: `confman get --namespace app mode` is `confman get app mode`.

use std::ffi::OsString;

use clap::{Arg, Command};

/// The names of the arguments that are namespaces.
const VALUE_NAMES: [&str; 4] = ["NAMESPACE", "NAMESPACES", "OTHER", "PREFIX"];
const OPTION: &str = "--namespace";
const NO_VALUE: &str = "--namespace needs the name of a namespace";
const TWICE: &str = "the namespace is given twice: use --namespace, or the first argument";

/// The first argument of a command, if it is a namespace and the command has no such option of its own.
pub(crate) fn argument_of(command: &Command) -> Option<&Arg> {
    if command.get_arguments().any(|it| it.get_long() == Some("namespace")) {
        return None;
    }
    command.get_positionals().next().filter(|first| is_namespace(first))
}

fn is_namespace(argument: &Arg) -> bool {
    argument.get_value_names().and_then(<[_]>::first).is_some_and(|name| VALUE_NAMES.contains(&name.as_str()))
}

/// Whether a word is the option, with or without its value. It has no short form: `-n 5` looks like a limit.
pub(super) fn is_option(word: &str) -> bool {
    word.split('=').next() == Some(OPTION)
}

/// Makes the value of the option an argument. The error says what is wrong with the option.
pub(crate) fn as_argument(program: &Command, words: &[OsString]) -> Result<Vec<OsString>, &'static str> {
    let (mut command, mut place) = (program, 1);
    while let Some(below) = words.get(place).and_then(|word| command.find_subcommand(word)) {
        command = below;
        place += 1;
    }
    if argument_of(command).is_none() {
        return Ok(words.to_vec());
    }
    let (mut words, positions) = without_option(words)?;
    // The two sides of a comparison keep their order.
    if command.get_positionals().all(is_namespace) {
        return Ok(words);
    }
    let position = match positions[..] {
        [] => return Ok(words),
        [position] => position,
        _ => return Err(TWICE),
    };
    let namespace = words.remove(position);
    if words.get(place) == Some(&namespace) {
        return Err(TWICE);
    }
    words.insert(place, namespace);
    Ok(words)
}

/// The words with only the value of each option, and the positions of those values.
fn without_option(words: &[OsString]) -> Result<(Vec<OsString>, Vec<usize>), &'static str> {
    let (mut kept, mut positions) = (Vec::new(), Vec::new());
    let mut rest = words.iter();
    while let Some(word) = rest.next() {
        if word == "--" {
            kept.extend([word].into_iter().chain(rest).cloned());
            break;
        }
        let Some(option) = word.to_str().filter(|text| is_option(text)) else {
            kept.push(word.clone());
            continue;
        };
        let value = option.split_once('=').map(|(_, value)| value).or_else(|| rest.next()?.to_str());
        positions.push(kept.len());
        kept.push(value.filter(|value| !value.starts_with('-')).ok_or(NO_VALUE)?.into());
    }
    Ok((kept, positions))
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::Arguments;

    #[test]
    fn the_option_becomes_an_argument() {
        let program = Arguments::command();
        let changed = |line: &str| {
            let words = Vec::from_iter(format!("confman {line}").split(' ').map(OsString::from));
            as_argument(&program, &words).map(|words| words[1..].join(" ".as_ref()).into_string().expect("UTF-8"))
        };
        for (typed, meant) in [
            ("get --namespace app mode", Ok("get app mode")),
            ("set mode fast --namespace app --secret", Ok("set app mode fast --secret")),
            ("ls --namespace=app", Ok("ls app")),
            ("policy show --namespace app", Ok("policy show app")),
            ("export --namespace a --namespace b", Ok("export a b")),
            ("diff a --namespace b", Ok("diff a b")),
            ("set --namespace app flags -- --namespace", Ok("set app flags -- --namespace")),
            ("get --namespace a --namespace b", Err(TWICE)),
            ("set --namespace app app mode", Err(TWICE)),
            ("get mode --namespace", Err(NO_VALUE)),
            ("get --namespace -o json", Err(NO_VALUE)),
        ] {
            assert_eq!(changed(typed), meant.map(str::to_owned));
        }
        for line in ["get app mode", "audit -n 5", "run --namespace a -- x", "status --namespace a"] {
            assert_eq!(changed(line).as_deref(), Ok(line));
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
