//! Rephrases error details, which nodes write for REST clients, for users of the command line.

/// Phrases in the details of problems, and their replacements. Longer phrases come first.
const REPLACEMENTS: &[(&str, &str)] = &[
    (" after the time in Retry-After", " later"),
    ("use another node, or add onStale=redirect", "or use another node"),
    (
        "create it with PUT, or by setting an entry in it. GET /api/v1/namespaces lists all namespaces",
        "create it by setting an entry in it. `confman namespaces list` shows all",
    ),
    (
        "create it with PUT, or list the keys of the namespace with GET",
        "create it with `confman set`, or see the keys with `confman list`",
    ),
    ("send it as 'X-API-Key: ...' or 'Authorization: Bearer ...'", "run `confman login`, or set CONFMAN_KEY"),
    (
        "Send a valid one as 'X-API-Key: ...' or 'Authorization: Bearer ...', not both",
        "Run `confman login`, or set CONFMAN_KEY",
    ),
    ("this idempotency key was used", "--idempotency-key was used"),
    (". With ?reveal=false, an entry or a list is shown without such values", ""),
    ("?force=true", "--force"),
    ("force=true", "--force"),
    ("?override=REASON", "--override REASON"),
    ("POST /api/v1/changes", "`confman change new`"),
    ("see GET /api/v1/cluster/members, and repeat the request", "see `confman cluster status`, and repeat the command"),
    ("GET /api/v1/cluster/members", "`confman cluster status`"),
    ("GET /api/v1/cluster", "`confman status`"),
    (", or follow the Location", ""),
    ("send an X-Confman-Version or a revision unchanged", "use a revision as another command printed it"),
];

/// The detail of a problem, for a user who has typed a command.
pub(super) fn for_command_line(detail: &str) -> String {
    let text = REPLACEMENTS.iter().fold(detail.to_owned(), |text, (rest, command)| text.replace(rest, command));
    // Drops the hint at a REST request, like "(GET /api/v1/...)".
    match text.split_once(" (GET ").and_then(|(before, rest)| Some((before, rest.split_once(')')?.1))) {
        Some((before, after)) => format!("{before}{after}"),
        None => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::http::details_of_problems;

    #[test]
    fn no_error_of_a_command_mentions_rest() {
        // Problems that commands cannot cause.
        let only_rest = ["this path accepts", "Content-Type", "Accept:", "Transfer-Encoding", "Content-Encoding"];
        let details = details_of_problems();
        for detail in details.iter().filter(|detail| !only_rest.iter().any(|sign| detail.contains(sign))) {
            let text = for_command_line(detail);
            for word in ["GET", "PUT", "POST", "DELETE", "Retry-After", "X-", "Location", "=true", "/api/"] {
                assert!(!text.contains(word), "{text}");
            }
        }
        assert!(details.len() > 20);
    }
}
