//! Removes what could be a value or a credential from the texts of a bug report.

use std::sync::LazyLock;

use regex::Regex;

pub(super) const OMITTED: &str = "(omitted)";
const CHARS_MAX: usize = 1_000;

/// The scheme and the host of a URL are its two groups.
static URL: LazyLock<Regex> =
    LazyLock::new(|| pattern(r#"([[:word:]]+://)(?:[^\s"/]*@)?([[:word:].:\[\]-]*)(?:[/?#][^\s"]*)?"#));
/// All from the first quotation mark to the last, the message of a panic, and what has the form of a key or a token.
static SENSITIVE: LazyLock<Regex> =
    LazyLock::new(|| pattern(r#"(?s)"(?:.*"|.*)|(panicked:? ).*|\b(?:cf?m_|whsec_|eyJ)[[:word:].+/=-]+"#));

fn pattern(text: &str) -> Regex {
    Regex::new(text).expect("the pattern is valid")
}

/// Reduces each URL to its scheme, host and port. All other parts can be credentials.
pub(super) fn with_bare_urls(text: &str) -> String {
    URL.replace_all(text, "$1$2").into_owned()
}

/// Redacts a sentence that a node has written.
pub(crate) fn redacted(text: &str) -> String {
    let text = SENSITIVE.replace_all(text, format!("${{1}}{OMITTED}"));
    with_bare_urls(&text).chars().take(CHARS_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotations_panics_keys_and_the_details_of_urls_are_removed() {
        for (text, expected) in [
            ("run `confman status` at http://[::1]:7400, now", "run `confman status` at http://[::1]:7400, now"),
            ("the proxy http://me:p@ss@proxy:3128/ fails", "the proxy http://proxy:3128 fails"),
            ("https://a.example/T0/x@y?token=1 and http://b?k=2", "https://a.example and http://b"),
            ("it is \"a \"quoted\"\nvalue\": invalid", "it is (omitted): invalid"),
            ("it is \"cut off", "it is (omitted)"),
            ("task apply panicked: [1, 2]\nmore", "task apply panicked: (omitted)"),
            ("cannot read /etc/cfm_master_00ff: not found", "cannot read /etc/(omitted): not found"),
        ] {
            assert_eq!(redacted(text), expected);
        }
    }
}
