//! Rules for each file: its length, its first comment, and text that it must not contain.

use crate::source::{Finding, Line, Source, after_each};

/// A file should have one purpose. A file longer than this may have two.
pub const FILE_LINES_SOFT: usize = 600;
pub const FILE_LINES_HARD: usize = 900;
/// Files over the soft limit, each with its reason.
pub const LONG_FILES: &[(&str, &str)] = &[];

/// Folders with the files of a user. The strings are split, so that this file does not contain them.
pub const MACHINE_PATHS: &[&str] =
    &[concat!("/wor", "k/"), concat!("/roo", "t/"), concat!("/hom", "e/"), concat!("/User", "s/")];

/// Lints that must not be disabled. The strings are split, so that this file does not disable them.
pub const EXCUSES: &[&str] = &[concat!("dead_", "code"), concat!("unuse", "d)"), concat!("unuse", "d,")];

/// Finds files that are too long.
pub fn check_sizes(sources: &[Source], listed: &[(&str, &str)]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for source in sources {
        let lines = source.lines.len();
        let listed = listed.iter().find(|(path, _)| *path == source.path);
        let what = if lines > FILE_LINES_HARD {
            format!("{lines} lines, more than {FILE_LINES_HARD}: split it by idea")
        } else if lines > FILE_LINES_SOFT && listed.is_none() {
            format!(
                "{lines} lines, more than {FILE_LINES_SOFT}: split it, or give the reason in LONG_FILES (tests/tidy/files.rs)"
            )
        } else if lines <= FILE_LINES_SOFT && listed.is_some() {
            format!("{lines} lines: take it off LONG_FILES (tests/tidy/files.rs)")
        } else {
            continue;
        };
        findings.push(source.finding(0, what));
    }
    for (path, reason) in listed {
        if reason.is_empty() || !sources.iter().any(|source| source.path == *path) {
            let what = "LONG_FILES names it: it does not exist, or the reason is missing".to_owned();
            findings.push(Finding { file: (*path).to_owned(), line: 1, what });
        }
    }
    findings
}

/// Each module must begin with a comment that describes it.
pub fn check_module_docs(sources: &[Source]) -> Vec<Finding> {
    let is_module = |source: &&Source| ["mod.rs", "lib.rs", "main.rs"].iter().any(|name| source.path.ends_with(name));
    let says_something = |line: &Line| line.text.strip_prefix("//! ").is_some_and(|doc| doc.len() > 20);
    sources
        .iter()
        .filter(is_module)
        .filter(|source| !source.lines.first().is_some_and(says_something))
        .map(|source| source.finding(0, "begin with `//!` and a sentence: what is this module for?".to_owned()))
        .collect()
}

/// Finds paths of a user's machine, and code that allows unused code.
pub fn check_texts(files: &[(String, String)]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (path, text) in files {
        for (at, line) in text.lines().enumerate() {
            let mut found = |what: &str| {
                findings.push(Finding { file: path.clone(), line: at + 1, what: what.to_owned() });
            };
            if MACHINE_PATHS.iter().any(|folder| names_path(line, folder)) {
                found("a path of somebody's machine: write one that is right for every reader, a relative one");
            }
            let names_lint = EXCUSES.iter().any(|lint| !after_each(line, lint).is_empty());
            let in_code = path.ends_with(".rs") && (line.contains("allow(") || line.contains("expect("));
            let in_settings = path.ends_with(".toml") && line.contains("allow");
            if names_lint && (in_code || in_settings) {
                found("unused code is deleted, or put under `#[cfg(test)]`, not excused");
            }
        }
    }
    findings
}

/// Whether a line contains a path that begins with `folder`. A path with `folder` in its middle does not count.
fn names_path(line: &str, folder: &str) -> bool {
    let begins = |at: usize| {
        !line[..at]
            .chars()
            .next_back()
            .is_some_and(|c| c.is_alphanumeric() || matches!(c, '.' | '_' | '-' | '}' | ')' | '/' | '*' | '~'))
    };
    line.match_indices(folder).any(|(at, _)| begins(at))
}
