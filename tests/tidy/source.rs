//! Rust files as the rules read them, and what a rule finds.

use std::fmt;

/// The crates that count as one module. Their `Cargo.toml` says what they may import.
pub const SINGLE_MODULES: &[&str] = &["cli", "client", "real"];

/// A violation of a rule, and what to do about it.
pub struct Finding {
    pub file: String,
    pub line: usize,
    pub what: String,
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}: {}", self.file, self.line, self.what)
    }
}

/// One line of Rust.
pub struct Line {
    pub text: String,
    /// The text without comments.
    pub code: String,
    pub in_tests: bool,
}

/// One file of Rust.
pub struct Source {
    pub path: String,
    pub lines: Vec<Line>,
    /// The full paths of grouped imports, each with its line: `a::{b, c}` stands for `a::b` and `a::c`.
    pub expanded: Vec<(usize, String)>,
}

impl Source {
    /// The path of a file of the product from its top-level module on, like `raft/actor.rs`. `None` for the roots of
    /// crates, and outside of the product.
    pub fn inside(&self) -> Option<&str> {
        let below_src = self.path.strip_prefix("src/")?;
        let (folder, in_crate) = below_src.split_once('/')?;
        match in_crate {
            "lib.rs" => None,
            _ if SINGLE_MODULES.contains(&folder) => Some(below_src),
            _ => Some(in_crate),
        }
    }

    /// The top-level module that a file of the product belongs to.
    pub fn module(&self) -> Option<&str> {
        self.inside()?.split(['/', '.']).next()
    }

    pub fn finding(&self, line: usize, what: String) -> Finding {
        Finding { file: self.path.clone(), line: line + 1, what }
    }
}

/// Reads Rust files, and marks the lines that belong to tests.
pub fn read(files: Vec<(String, String)>) -> Vec<Source> {
    let mut test_files = Vec::new();
    let mut sources: Vec<Source> = files
        .into_iter()
        .map(|(path, text)| {
            let mut lines: Vec<Line> = text
                .lines()
                .map(|text| Line { text: text.to_owned(), code: without_comment(text).to_owned(), in_tests: false })
                .collect();
            mark_tests(&path, &mut lines, &mut test_files);
            let expanded = expand_groups(&lines);
            Source { path, lines, expanded }
        })
        .collect();
    for source in &mut sources {
        let in_tests_folder = source.path.starts_with("sim-tests/tests/") || source.path.starts_with("tests/");
        if in_tests_folder || test_files.iter().any(|test| is_within(&source.path, test)) {
            source.lines.iter_mut().for_each(|line| line.in_tests = true);
        }
    }
    sources
}

/// Whether `path` is the file `module.rs`, or lies in the folder `module/`.
fn is_within(path: &str, module: &str) -> bool {
    path.strip_prefix(module).is_some_and(|rest| rest == ".rs" || rest.starts_with('/') || rest.is_empty())
}

fn without_comment(text: &str) -> &str {
    if text.trim_start().starts_with("//") {
        return "";
    }
    // " // " also occurs in strings. The text after it is then not checked, which does no harm.
    text.find(" // ").map_or(text, |at| &text[..at])
}

/// Marks the items under `#[cfg(test)]`, and collects the modules that are declared there.
fn mark_tests(path: &str, lines: &mut [Line], test_files: &mut Vec<String>) {
    let (folder, file) = path.rsplit_once('/').unwrap_or(("", path));
    let stem = file.trim_end_matches(".rs");
    let children = if matches!(stem, "mod" | "lib" | "main") { folder.to_owned() } else { format!("{folder}/{stem}") };
    let mut at = 0;
    while at < lines.len() {
        let attribute = lines[at].code.trim();
        let is_for_tests = attribute.starts_with("#[cfg(") && attribute.contains("test") && !attribute.contains("not(");
        if !is_for_tests {
            at += 1;
            continue;
        }
        let indent = lines[at].code.len() - lines[at].code.trim_start().len();
        let mut moved_to = None;
        let mut end = at + 1;
        // Skip other attributes before the item.
        while end < lines.len() && lines[end].code.trim().starts_with("#[") {
            if let Some(rest) = lines[end].code.trim().strip_prefix("#[path = \"") {
                moved_to = rest.strip_suffix("\"]").map(|file| format!("{folder}/{}", file.trim_end_matches(".rs")));
            }
            end += 1;
        }
        let item = lines.get(end).map_or("", |line| line.code.trim()).to_owned();
        if let Some(name) = item.strip_suffix(';').and_then(|item| item.rsplit_once("mod ")).map(|(_, name)| name) {
            test_files.push(moved_to.unwrap_or_else(|| format!("{children}/{name}")));
        } else if !item.ends_with(';') {
            // A block ends at the brace with the same indentation.
            let closes = |line: &Line| line.code.trim_end() == format!("{}}}", " ".repeat(indent));
            while end < lines.len() && !closes(&lines[end]) {
                end += 1;
            }
        }
        let last = end.min(lines.len() - 1);
        lines[at..=last].iter_mut().for_each(|line| line.in_tests = true);
        at = last + 1;
    }
}

pub fn is_word(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// The full paths inside each `prefix::{...}`. Groups may be nested, and may span several lines.
fn expand_groups(lines: &[Line]) -> Vec<(usize, String)> {
    let mut expanded = Vec::new();
    // The open groups. Each is the path before its brace.
    let mut groups: Vec<String> = Vec::new();
    let mut path = String::new();
    let mut path_has_ended = false;
    for (at, line) in lines.iter().enumerate() {
        for c in line.code.chars().chain([' ']) {
            match c {
                // The word after a space is the alias in `a as b`.
                c if is_word(c) || c == ':' => {
                    if !path_has_ended {
                        path.push(c);
                    }
                    continue;
                }
                ' ' if groups.is_empty() => path.clear(),
                ' ' => path_has_ended = !path.is_empty(),
                '{' if path.ends_with("::") => {
                    let prefix = groups.last().map_or("", String::as_str);
                    groups.push(format!("{prefix}{}", std::mem::take(&mut path)));
                }
                ',' | '}' => {
                    if let (Some(prefix), false) = (groups.last(), path.is_empty()) {
                        expanded.push((at, format!("{prefix}{path}")));
                    }
                    if c == '}' {
                        groups.pop();
                    }
                    path.clear();
                }
                _ => path.clear(),
            }
            path_has_ended = path_has_ended && !path.is_empty();
        }
    }
    expanded
}

/// The text after each occurrence of `what`. Occurrences at the end of a longer name are ignored.
pub fn after_each<'a>(text: &'a str, what: &str) -> Vec<&'a str> {
    let is_whole = |at: usize| !text[..at].chars().next_back().is_some_and(|c| is_word(c) && what.starts_with(is_word));
    text.match_indices(what).filter(|(at, _)| is_whole(*at)).map(|(at, found)| &text[at + found.len()..]).collect()
}

/// Keeps one finding for a line that breaks the same rule twice.
pub fn once_each(mut findings: Vec<Finding>) -> Vec<Finding> {
    findings.sort_by(|a, b| (&a.file, a.line, &a.what).cmp(&(&b.file, b.line, &b.what)));
    findings.dedup_by(|a, b| (&a.file, a.line, &a.what) == (&b.file, b.line, &b.what));
    findings
}
