//! Accepts options before the command: `confman -o json get app mode` is `confman get -o json app mode`.

use std::ffi::OsString;

use clap::Command;

use super::namespace_option;

/// Moves options that precede the command to the place after it. If they are not options of that command, the line
/// stays unchanged, and clap reports the error.
pub(crate) fn move_options_after_command(command: &Command, words: Vec<OsString>) -> Vec<OsString> {
    let (mut leading, mut rest) = (Vec::new(), words.iter().skip(1).peekable());
    let Some(first) = words.iter().skip(1).find_map(|word| command.find_subcommand(word)) else { return words };
    while let Some(word) = rest.next_if(|word| command.find_subcommand(word).is_none()) {
        let text = word.to_string_lossy();
        leading.push(word.clone());
        let (name, has_value) = text.split_once('=').map_or((&*text, false), |(name, _)| (name, true));
        match takes_value(first, name) {
            None => return words,
            Some(true) if !has_value && !is_short_with_value(name) => leading.extend(rest.next().cloned()),
            Some(_) => {}
        }
    }
    let (mut ordered, mut at) = (vec![words[0].clone()], command);
    while let Some((word, next)) = rest.peek().and_then(|word| Some((*word, at.find_subcommand(word)?))) {
        ordered.push(word.clone());
        at = next;
        rest.next();
    }
    ordered.extend(leading);
    ordered.extend(rest.cloned());
    ordered
}

/// Whether an option of a command or of its subcommands takes a value; `None` if there is no such option.
fn takes_value(command: &Command, name: &str) -> Option<bool> {
    let is_it = |argument: &&clap::Arg| match name.strip_prefix("--") {
        Some(long) => argument.get_long() == Some(long),
        None => {
            argument.get_short().is_some_and(|short| name.strip_prefix('-').is_some_and(|it| it.starts_with(short)))
        }
    };
    let own = command.get_arguments().find(is_it).map(|argument| argument.get_action().takes_values());
    let is_namespace = namespace_option::is_option(name) && namespace_option::argument_of(command).is_some();
    own.or(is_namespace.then_some(true))
        .or_else(|| command.get_subcommands().find_map(|below| takes_value(below, name)))
}

/// Whether this is a short option with its value, like `-ojson`.
fn is_short_with_value(name: &str) -> bool {
    !name.starts_with("--") && name.len() > 2
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn options_are_accepted_before_the_command() {
        let command = crate::Arguments::command();
        let ordered = |line: &str| {
            let words = line.split(' ').map(OsString::from).collect();
            move_options_after_command(&command, words).join(" ".as_ref()).into_string().expect("UTF-8")
        };
        for (typed, meant) in [
            ("confman -o json get app mode", "confman get -o json app mode"),
            ("confman -ojson --address=http://a get app mode", "confman get -ojson --address=http://a app mode"),
            ("confman --dev get cluster remove 4", "confman cluster remove --dev get 4"),
            ("confman --dev data cluster remove 4", "confman cluster remove --dev data 4"),
            ("confman --watch run -n a -- get x", "confman run --watch -n a -- get x"),
            ("confman --namespace app get mode", "confman get --namespace app mode"),
            ("confman --timeout 1s status", "confman status --timeout 1s"),
            ("confman get app mode -o json", "confman get app mode -o json"),
            ("confman --version", "confman --version"),
            ("confman --nonsense get a b", "confman --nonsense get a b"),
            ("confman get", "confman get"),
            ("confman", "confman"),
        ] {
            assert_eq!(ordered(typed), meant);
        }
    }
}
