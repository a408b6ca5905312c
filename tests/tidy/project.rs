//! Rules for the tests and the packages of the project.

use crate::source::{Finding, Source, after_each, once_each};

/// The files that may sleep on real time, and for what.
const SLEEPERS: &[(&str, &str)] = &[
    ("tests/support/wait.rs", "between two looks at a condition"),
    ("tests/support/load.rs", "between two requests of a load"),
    ("tests/host_contract/clock.rs", "to keep virtual time slower than real time"),
    ("src/real/stores/engine.rs", "between two looks at the merges of fjall"),
];

/// Tests wait for conditions. A sleep is too long on a fast machine, and too short on a busy one. Sleeps on virtual time
/// are exact, and allowed.
pub fn check_sleeps(sources: &[Source]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for source in sources.iter().filter(|source| SLEEPERS.iter().all(|(path, _)| *path != source.path)) {
        let has_real_time = source.path.starts_with("tests/") || matches!(source.module(), Some("real" | "cli"));
        let is_virtual = !has_real_time || source.lines.iter().any(|line| line.code.contains("start_paused = true"));
        let patterns: &[&str] =
            if is_virtual { &["thread::sleep"] } else { &["thread::sleep", "sleep(", "time::sleep_until("] };
        let lines = source.lines.iter().map(|line| line.code.as_str()).enumerate();
        for (at, code) in lines.chain(source.expanded.iter().map(|(at, path)| (*at, path.as_str()))) {
            if source.lines[at].in_tests && patterns.iter().any(|pattern| !after_each(code, pattern).is_empty()) {
                findings
                    .push(source.finding(at, "a sleep in a test: wait for the condition with `wait_for`".to_owned()));
            }
        }
    }
    once_each(findings)
}

/// `cargo install --git` fails if more than one package of the repository has a program, in whichever workspace.
pub fn check_programs(files: &[(String, String)]) -> Vec<Finding> {
    let manifests = files.iter().filter_map(|(path, text)| Some((path.strip_suffix("/Cargo.toml")?, text)));
    let has_program = |(folder, text): &(&str, &String)| {
        let is_found =
            |path: &str| path == format!("{folder}/src/main.rs") || path.starts_with(&format!("{folder}/src/bin/"));
        text.contains("[[bin]]") || !text.contains("autobins = false") && files.iter().any(|(path, _)| is_found(path))
    };
    let what = "a second package with a program breaks `cargo install --git`: make it an example";
    let finding = |(folder, _)| Finding { file: format!("{folder}/Cargo.toml"), line: 1, what: what.to_owned() };
    manifests.filter(has_program).map(finding).collect()
}
