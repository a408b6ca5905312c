//! Which page of the manual teaches a command.

use clap::Command;

use super::after_help;

/// The path of a page on a node, and its commands.
const PAGES: &[(&str, &[&str])] = &[
    ("/docs/access", &["key", "grant", "whoami", "quota"]),
    ("/docs/alarms", &["status"]),
    ("/docs/backup", &["backup", "restore", "inspect"]),
    ("/docs/bug-reports", &["debug"]),
    ("/docs/cli", &["get", "set", "delete", "list", "txn", "watch", "run", "render", "bench", "completions"]),
    ("/docs/configuration", &["serve", "config"]),
    ("/docs/deploy", &["init"]),
    ("/docs/deploy#master-keys", &["secrets"]),
    ("/docs/environments", &["namespaces", "promote", "search", "erase"]),
    ("/docs/git", &["pull", "apply"]),
    ("/docs/groups", &["group"]),
    ("/docs/hooks", &["hook"]),
    ("/docs/import", &["import", "export"]),
    ("/docs/incidents", &["recent", "audit", "history", "diff", "revert", "rollback"]),
    ("/docs/instances", &["instances"]),
    ("/docs/operate", &["cluster"]),
    ("/docs/people", &["login", "logout", "token"]),
    ("/docs/reviews", &["change", "policy"]),
    ("/docs/rollouts#steps", &["change follow", "change advance", "change abort"]),
    ("/docs/tls", &["tls"]),
    ("/docs/tutorial", &["dev"]),
];

pub(super) fn page_of(command: &str) -> Option<&'static str> {
    PAGES.iter().find(|(_, commands)| commands.contains(&command)).map(|(page, _)| *page)
}

/// Ends the help of each command with its page. A subcommand without one has that of its command.
pub(crate) fn with_manual(program: Command) -> Command {
    program.mut_subcommands(|command| match page_of(command.get_name()) {
        Some(page) => {
            let name = command.get_name().to_owned();
            with_page(command, &name, page)
        }
        None => command,
    })
}

fn with_page(command: Command, name: &str, page: &str) -> Command {
    let help = format!("{}\n\nManual: {page}, at the address of any node.", after_help(&command).trim_end());
    command.after_help(help).mut_subcommands(|below| {
        let name = format!("{name} {}", below.get_name());
        with_page(below, &name, page_of(&name).unwrap_or(page))
    })
}
