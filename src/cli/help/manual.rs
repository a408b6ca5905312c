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
    ("/docs/tls", &["tls"]),
    ("/docs/tutorial", &["dev"]),
];

pub(super) fn page_of(command: &str) -> Option<&'static str> {
    PAGES.iter().find(|(_, commands)| commands.contains(&command)).map(|(page, _)| *page)
}

/// Ends the help of each command, and of its subcommands, with its page.
pub(in crate::cli) fn with_manual(program: Command) -> Command {
    program.mut_subcommands(|command| match page_of(command.get_name()) {
        Some(page) => with_page(command, page),
        None => command,
    })
}

fn with_page(command: Command, page: &str) -> Command {
    let help = format!("{}\n\nManual: {page}, at the address of any node.", after_help(&command).trim_end());
    command.after_help(help).mut_subcommands(|below| with_page(below, page))
}
