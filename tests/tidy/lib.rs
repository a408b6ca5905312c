//! Rules that the compiler does not check: which modules may import which, which names are banned, and how long a file
//! may be.
//!
//! The rules read lines of text, not Rust syntax. They are correct as long as the code is formatted. Each rule says
//! what to do instead, and has a test in `can_fail.rs` that shows it failing. To change a rule, change it here, and
//! give the reason.

mod can_fail;
mod exemptions;
mod layers;
mod limits;
mod project;
mod reads;
mod released;
mod simulator;
mod workspace;

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// The crates that are one module. Their `lib.rs` says what they may import.
const SINGLE_MODULES: &[&str] = &["cli", "client", "real"];

/// The imports of the modules that share a crate, from the top layer down. Each may also import `base` and itself.
const IMPORTS: &[(&str, &[&str])] = &[
    ("inspect", &["node", "raft", "apply", "audit", "log", "keys", "model", "host"]),
    (
        "node",
        &[
            "api", "raft", "apply", "audit", "watch", "peer", "config", "host", "log", "keys", "http", "wire", "model",
            "metrics", "oidc", "hooks", "secrets",
        ],
    ),
    (
        "http",
        &[
            "api", "wire", "model", "host", "config", "metrics", "oidc", "hooks", "schema", "secrets", "plan",
            "formats", "syntax",
        ],
    ),
    ("hooks", &["api", "wire", "model", "host"]),
    ("oidc", &["model", "host", "config", "metrics"]),
    (
        "api",
        &[
            "raft", "audit", "watch", "apply", "keys", "model", "peer", "host", "config", "wire", "metrics", "schema",
            "secrets", "oidc",
        ],
    ),
    ("plan", &["formats", "schema", "wire", "model"]),
    ("formats", &["wire", "syntax", "model"]),
    ("schema", &["wire", "model"]),
    ("secrets", &["model", "host"]),
    ("raft", &["apply", "log", "peer", "model", "host", "config"]),
    ("apply", &["watch", "keys", "model", "host"]),
    ("audit", &["keys", "model", "host", "apply", "wire"]),
    ("watch", &["keys", "model", "host"]),
    ("log", &["host", "model", "config", "metrics"]),
    ("keys", &["host", "model", "config"]),
    ("peer", &["host", "model", "config", "metrics"]),
    ("wire", &["syntax", "model"]),
    ("syntax", &[]),
    ("metrics", &[]),
    // The grants of tokens.
    ("config", &["model"]),
    ("model", &[]),
    ("host", &[]),
    ("base", &[]),
];

/// A file should have one purpose. A file longer than this may have two.
const FILE_LINES_SOFT: usize = 600;
const FILE_LINES_HARD: usize = 900;
/// Files over the soft limit, each with its reason.
const LONG_FILES: &[(&str, &str)] = &[];

/// The code that a ban applies to.
#[derive(Clone, Copy, PartialEq)]
enum Where {
    /// `src/`, except `real/`, `cli/`, `main.rs`, tests and comments. This is the code that the simulator runs.
    Simulated,
    /// All Rust code of the product and the simulator, including tests, but not comments.
    Code,
    /// All Rust text under `src/`, including comments.
    ProductText,
}

/// Banned patterns, where they are banned, and what to do instead.
const BANS: &[(Where, &[&str], &str)] = &[
    (Where::Simulated, &["std::fs", "tokio::fs"], "go through `Host::files`: the simulator has its own disk"),
    (Where::Simulated, &["std::net", "tokio::net"], "go through `Host::peers`: the simulator has its own network"),
    (Where::Simulated, &["std::thread"], "spawn a task through `Host::spawn`; only real/ has threads"),
    (Where::Simulated, &["SystemTime"], "ask `Host::clock` for `wall()`, or carry the time as data"),
    (Where::Simulated, &["Instant::now"], "ask `Host::clock` for `now()`"),
    (Where::Simulated, &["tokio::spawn", "tokio::task"], "spawn through `Host::spawn`"),
    (Where::Simulated, &["tokio::time"], "sleep through `Host::sleep` and bound work with `Host::until`"),
    (Where::Simulated, &["tokio::runtime", "tokio::signal", "tokio::process"], "only real/ and cli/ have a runtime"),
    (Where::Simulated, &["rand::rng(", "thread_rng", "getrandom"], "draw from a fork of `Host::entropy`"),
    (Where::Simulated, &["println!", "eprintln!", "print!", "eprint!"], "log with `crate::info!`"),
    (Where::Simulated, &["HashMap", "HashSet"], "use BTreeMap or BTreeSet: a hash order must reach nothing visible"),
    (Where::Simulated, &["unbounded_channel"], "use a bounded channel, its bound a limit with a name and a reason"),
    (Where::Simulated, &["select!"], "poll in a fixed order: `futures_util::future::select`, the older work first"),
    (Where::ProductText, &["madsim"], "the product does not know its simulator; that belongs in sim-tests/"),
    (
        Where::ProductText,
        &[
            "tracing::trace",
            "tracing::debug",
            "tracing::info",
            "tracing::warn",
            "tracing::error",
            "tracing::instrument",
            "tracing::event",
            "tracing::debug_span",
            "tracing::info_span",
        ],
        "its target would name the crate: use a macro of base/logging.rs, like `crate::warn!`",
    ),
    (Where::Code, &["todo!", "unimplemented!"], "finish it, or answer with an error that says so"),
    (Where::Code, &["dbg!"], "remove it, or log with `tracing`"),
    (Where::Code, &["#[ignore"], "a test runs or is deleted; what is slow goes where slow tests run"),
];

/// Types of `std::net` that are allowed, because they open no socket.
const ADDRESSES: &[&str] = &["IpAddr", "Ipv4Addr", "Ipv6Addr", "SocketAddr", "AddrParseError"];

/// Folders with the files of a user. The strings are split, so that this file does not contain them.
const MACHINE_PATHS: &[&str] =
    &[concat!("/wor", "k/"), concat!("/roo", "t/"), concat!("/hom", "e/"), concat!("/User", "s/")];

/// Lints that must not be disabled. The strings are split, so that this file does not disable them.
const EXCUSES: &[&str] = &[concat!("dead_", "code"), concat!("unuse", "d)"), concat!("unuse", "d,")];

/// A violation of a rule, and what to do about it.
struct Finding {
    file: String,
    line: usize,
    what: String,
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}: {}", self.file, self.line, self.what)
    }
}

/// One line of Rust.
struct Line {
    text: String,
    /// The text without comments.
    code: String,
    in_tests: bool,
}

/// One file of Rust.
struct Source {
    path: String,
    lines: Vec<Line>,
    /// The full paths of grouped imports, each with its line: `a::{b, c}` stands for `a::b` and `a::c`.
    expanded: Vec<(usize, String)>,
}

impl Source {
    /// The path of a file of the product from its top-level module on, like `raft/actor.rs`. `None` for the roots of
    /// crates, and outside of the product.
    fn inside(&self) -> Option<&str> {
        let below_src = self.path.strip_prefix("src/")?;
        let (folder, in_crate) = below_src.split_once('/')?;
        match in_crate {
            "lib.rs" => None,
            _ if SINGLE_MODULES.contains(&folder) && !in_crate.starts_with("released/") => Some(below_src),
            _ => Some(in_crate),
        }
    }

    /// The top-level module that a file of the product belongs to.
    fn module(&self) -> Option<&str> {
        self.inside()?.split(['/', '.']).next()
    }

    fn is_simulated(&self) -> bool {
        !matches!(self.module(), None | Some("real" | "cli"))
    }

    fn finding(&self, line: usize, what: String) -> Finding {
        Finding { file: self.path.clone(), line: line + 1, what }
    }
}

/// Reads Rust files, and marks the lines that belong to tests.
fn read(files: Vec<(String, String)>) -> Vec<Source> {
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

fn is_word(c: char) -> bool {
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
fn after_each<'a>(text: &'a str, what: &str) -> Vec<&'a str> {
    let is_whole = |at: usize| !text[..at].chars().next_back().is_some_and(|c| is_word(c) && what.starts_with(is_word));
    text.match_indices(what).filter(|(at, _)| is_whole(*at)).map(|(at, found)| &text[at + found.len()..]).collect()
}

/// Modules may only import the layers below them.
fn check_imports(sources: &[Source]) -> Vec<Finding> {
    let table: BTreeMap<&str, &[&str]> = IMPORTS.iter().copied().collect();
    let mut findings = Vec::new();
    for source in sources {
        // `released` adapts all layers, and `tidy/released.rs` says who may import it.
        let Some(module) = source.module().filter(|module| *module != "released") else { continue };
        for (at, line) in source.lines.iter().enumerate() {
            if after_each(&line.code, "confman_").iter().any(|rest| rest.trim_start_matches(is_word).starts_with("::"))
            {
                findings.push(source.finding(at, "only lib.rs names other crates: write `crate::`".to_owned()));
            }
        }
        if SINGLE_MODULES.contains(&module) {
            continue;
        }
        let Some(allowed) = table.get(module) else {
            let what = format!("module `{module}` has no row in IMPORTS (tests/tidy/lib.rs): say what it may import");
            findings.push(source.finding(0, what));
            continue;
        };
        let mut check = |at: usize, imported: &str| {
            let fine = imported == module || matches!(imported, "base" | "released") || allowed.contains(&imported);
            if !fine {
                let what = format!(
                    "`{module}` may not import `{imported}`: it may import {}. Move the code down, or hand it in as a \
                     trait (IMPORTS in tests/tidy/lib.rs)",
                    if allowed.is_empty() { "base".to_owned() } else { allowed.join(", ") }
                );
                findings.push(source.finding(at, what));
            }
        };
        let root = "crate::";
        for (at, line) in source.lines.iter().enumerate() {
            for rest in after_each(&line.code, root) {
                let imported = rest.split(|c: char| !is_word(c)).next().unwrap_or_default();
                let is_macro = rest[imported.len()..].starts_with('!');
                if !imported.is_empty() && !is_macro {
                    check(at, imported);
                }
            }
        }
        for (at, path) in &source.expanded {
            if let Some(inside) = path.strip_prefix(root) {
                check(*at, inside.split(':').next().unwrap_or_default());
            }
        }
        let depth = source.path.matches('/').count() - 1 - usize::from(source.path.ends_with("/mod.rs"));
        for (at, line) in source.lines.iter().enumerate() {
            // An indented import belongs to an inline module, which is one level deeper.
            let Some(path) = line.code.strip_prefix("use ").or(line.code.strip_prefix("pub use ")) else { continue };
            if path.matches("super::").count() >= depth && path.starts_with("super::") {
                findings.push(source.finding(at, "`super` climbs to the crate's root: write `crate::`".to_owned()));
            }
        }
    }
    once_each(findings)
}

/// Keeps one finding for a line that breaks the same rule twice.
fn once_each(mut findings: Vec<Finding>) -> Vec<Finding> {
    findings.sort_by(|a, b| (&a.file, a.line, &a.what).cmp(&(&b.file, b.line, &b.what)));
    findings.dedup_by(|a, b| (&a.file, a.line, &a.what) == (&b.file, b.line, &b.what));
    findings
}

/// Finds banned patterns.
fn check_bans(sources: &[Source]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for source in sources {
        for (scope, patterns, instead) in BANS {
            let applies = match scope {
                Where::Simulated => source.is_simulated(),
                Where::ProductText => source.path.starts_with("src/"),
                Where::Code => true,
            };
            if !applies {
                continue;
            }
            let whole_lines = source.lines.iter().enumerate().map(|(at, line)| {
                (at, if *scope == Where::ProductText { line.text.as_str() } else { line.code.as_str() })
            });
            let expanded = source.expanded.iter().map(|(at, path)| (*at, path.as_str()));
            for (at, text) in whole_lines.chain(expanded) {
                if *scope == Where::Simulated && source.lines[at].in_tests {
                    continue;
                }
                for pattern in *patterns {
                    if after_each(text, pattern).into_iter().any(|rest| is_broken(pattern, rest)) {
                        findings.push(source.finding(at, format!("`{pattern}`: {instead}")));
                    }
                }
            }
        }
    }
    once_each(findings)
}

fn is_broken(pattern: &str, rest: &str) -> bool {
    // `std::fs` does not match `std::fsomething`. `println!` and `#[ignore` match regardless of the next character.
    let ends = !pattern.ends_with(is_word) || pattern.starts_with('#') || !rest.starts_with(is_word);
    let is_address = || {
        let names = rest.trim_start_matches("::");
        // `std::net::{...}` is checked by its expanded paths, which include the imported names.
        names.starts_with('{') || ADDRESSES.iter().any(|address| names.starts_with(address))
    };
    let names_target = rest.starts_with("!(target: ");
    ends && !names_target && !(pattern == "std::net" && is_address())
}

/// Finds files that are too long.
fn check_sizes(sources: &[Source], listed: &[(&str, &str)]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for source in sources {
        let lines = source.lines.len();
        let listed = listed.iter().find(|(path, _)| *path == source.path);
        let what = if lines > FILE_LINES_HARD {
            format!("{lines} lines, more than {FILE_LINES_HARD}: split it by idea")
        } else if lines > FILE_LINES_SOFT && listed.is_none() {
            format!(
                "{lines} lines, more than {FILE_LINES_SOFT}: split it, or give the reason in LONG_FILES (tests/tidy/lib.rs)"
            )
        } else if lines <= FILE_LINES_SOFT && listed.is_some() {
            format!("{lines} lines: take it off LONG_FILES (tests/tidy/lib.rs)")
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
fn check_module_docs(sources: &[Source]) -> Vec<Finding> {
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
fn check_texts(files: &[(String, String)]) -> Vec<Finding> {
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

// ---- Tests of the current tree.

/// The folders at the top of the project. Others belong to its user, like the data of `make dev`.
const FOLDERS: &[&str] = &[".cargo", ".ci", "scripts", "sim-tests", "src", "tests"];

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// The project's text files: its manuals and settings, and all in [`FOLDERS`] except the output of builds.
fn texts() -> &'static [(String, String)] {
    static TEXTS: OnceLock<Vec<(String, String)>> = OnceLock::new();
    TEXTS.get_or_init(read_texts)
}

fn read_texts() -> Vec<(String, String)> {
    let root = root();
    let mut paths = Vec::new();
    walk(&root, &root, &mut paths);
    paths.sort();
    // A file that is not UTF-8 is not a text file.
    paths
        .into_iter()
        .filter_map(|path| std::fs::read_to_string(root.join(&path)).ok().map(|text| (path, text)))
        .collect()
}

fn walk(root: &Path, folder: &Path, found: &mut Vec<String>) {
    for entry in std::fs::read_dir(folder).expect("a folder of the project").flatten() {
        let path = entry.path();
        let name = entry.file_name();
        let name = name.to_string_lossy();
        if path.is_dir() {
            let is_output = name.starts_with('.') || matches!(&*name, "target" | "node_modules" | "dist");
            let is_ours = if folder == root { FOLDERS.contains(&&*name) } else { !is_output };
            if is_ours {
                walk(root, &path, found);
            }
        } else if let Ok(relative) = path.strip_prefix(root)
            && (folder != root || name == "Makefile" || name.ends_with(".md") || name.ends_with(".toml"))
        {
            found.push(relative.to_string_lossy().into_owned());
        }
    }
}

fn sources() -> &'static [Source] {
    static SOURCES: OnceLock<Vec<Source>> = OnceLock::new();
    let is_ours = |path: &str| path.ends_with(".rs") && (path.starts_with("src/") || path.starts_with("sim-tests/"));
    SOURCES.get_or_init(|| read(texts().iter().filter(|(path, _)| is_ours(path)).cloned().collect()))
}

fn assert_none(findings: Vec<Finding>) {
    let list: Vec<_> = findings.iter().map(Finding::to_string).collect();
    assert!(list.is_empty(), "\n\n{}\n", list.join("\n"));
}

#[test]
fn imports_point_downward() {
    assert_none(check_imports(sources()));
}

#[test]
fn the_layers_of_the_api_import_downward() {
    assert_none(layers::check(sources()));
}

#[test]
fn what_is_banned_is_not_there() {
    assert_none(check_bans(sources()));
}

#[test]
fn sizes_counts_and_times_are_limits() {
    assert_none(limits::check(sources()));
}

#[test]
fn protocols_read_with_a_reader() {
    assert_none(reads::check(sources()));
}

#[test]
fn only_codecs_import_the_past() {
    assert_none(released::check(sources()));
}

#[test]
fn the_modules_of_the_simulator_import_downward() {
    assert_none(simulator::check_layers(sources()));
}

#[test]
fn the_manual_names_each_law() {
    assert_none(simulator::check_promises(texts()));
}

#[test]
fn the_exemptions_of_the_simulator_are_few_and_covered() {
    assert_none(exemptions::check(texts(), exemptions::ROWS_MAX));
}

#[test]
fn files_hold_one_idea() {
    assert_none(check_sizes(sources(), LONG_FILES));
}

#[test]
fn modules_say_what_they_are() {
    assert_none(check_module_docs(sources()));
}

#[test]
fn texts_are_free_of_machines_and_excuses() {
    assert_none(check_texts(texts()));
}

#[test]
fn tests_do_not_sleep() {
    // These rules contain the patterns that they look for.
    let files = texts().iter().filter(|(path, _)| path.ends_with(".rs") && !path.starts_with("tests/tidy"));
    assert_none(project::check_sleeps(&read(files.cloned().collect())));
}

#[test]
fn only_one_package_has_a_program() {
    assert_none(project::check_programs(texts()));
}

#[test]
fn each_rule_sees_its_files() {
    let has_module = |module: &str| sources().iter().any(|source| source.module() == Some(module));
    let modules = IMPORTS.iter().map(|(module, _)| module).chain(SINGLE_MODULES).chain(limits::MODULES);
    modules.chain(&["released"]).for_each(|module| assert!(has_module(module), "no file is in `{module}`"));
}

#[test]
fn the_builds_name_each_crate() {
    assert_none(workspace::check(texts()));
}
