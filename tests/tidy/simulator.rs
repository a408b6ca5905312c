//! The modules of the simulator import only downward, and the manual names each of its laws.

use std::collections::BTreeSet;

use crate::source::{Finding, Source, after_each, is_word, once_each};

/// From the bottom up. The modules of one layer may import each other.
const LAYERS: &[&[&str]] = &[
    &[
        "confidential",
        "exemptions",
        "goal",
        "lookup",
        "observation",
        "plain",
        "receiver",
        "seed",
        "sometimes",
        "tokens",
    ],
    &["model"],
    &["host", "runtime", "schedule", "strikes", "trace", "workload", "world"],
    &["coverage"],
    &["laws"],
    &["cluster"],
    &["clients", "logs", "nodes"],
    &["probes"],
    &["scenes"],
    &["run"],
    &["archive", "explain", "search", "shrink"],
    &["commands", "lib"],
];

const PROMISES: &str = "src/docs/promises.md";

pub fn check_layers(sources: &[Source]) -> Vec<Finding> {
    let layer_of = |module: &str| LAYERS.iter().position(|layer| layer.contains(&module));
    let mut findings = Vec::new();
    for source in sources {
        let Some(module) = source.path.strip_prefix("sim-tests/src/").and_then(|it| it.split(['/', '.']).next()) else {
            continue;
        };
        let Some(own) = layer_of(module) else {
            findings.push(source.finding(0, "this file is in none of the LAYERS (tests/tidy/simulator.rs)".to_owned()));
            continue;
        };
        for (at, line) in source.lines.iter().enumerate().filter(|(_, line)| !line.in_tests) {
            for path in after_each(&line.code, "crate::") {
                let imported = path.split(|c: char| !is_word(c)).next().unwrap_or_default();
                if layer_of(imported).is_none_or(|layer| layer > own) {
                    let what = format!("`{module}` may not import `crate::{imported}`: name a module of a lower layer");
                    findings.push(source.finding(at, what));
                }
            }
        }
    }
    once_each(findings)
}

pub fn check_promises(files: &[(String, String)]) -> Vec<Finding> {
    let has_laws = |path: &str| path.starts_with("sim-tests/src/laws/") || path == "sim-tests/src/model/mod.rs";
    let laws = BTreeSet::from_iter(files.iter().filter(|(path, _)| has_laws(path)).flat_map(|(_, text)| names(text)));
    let page = files.iter().find(|(path, _)| path == PROMISES).map_or("", |(_, text)| text);
    let named = BTreeSet::from_iter(page.split('`').skip(1).step_by(2).filter(|it| is_sentence(it)));
    let finding = |what: String| Finding { file: PROMISES.to_owned(), line: 1, what };
    let missing = laws.difference(&named).map(|law| finding(format!("name the promise that `{law}` checks")));
    let unknown = named.difference(&laws).map(|law| finding(format!("the simulator has no law `{law}`")));
    missing.chain(unknown).collect()
}

/// The public constants that are sentences.
fn names(text: &str) -> impl Iterator<Item = &str> {
    let constants =
        text.split("pub const ").skip(1).filter_map(|rest| rest.split(";\n").next()?.split_once(": &str ="));
    constants.filter_map(|(_, value)| value.split('"').nth(1)).filter(|it| is_sentence(it))
}

fn is_sentence(text: &str) -> bool {
    text.contains(' ')
}

#[test]
fn the_layers_can_fail() {
    let findings = |path: &str, text: &str| {
        check_layers(&super::read(vec![(format!("sim-tests/src/{path}"), text.to_owned())])).len()
    };
    assert_eq!(findings("laws/a.rs", "use crate::model::Model;"), 0);
    assert_eq!(findings("model/a.rs", "use crate::laws::Laws;"), 1);
    assert_eq!(findings("model/a.rs", "use crate::{laws, seed};"), 1);
    assert_eq!(findings("novel.rs", "fn f() {}"), 1);
}

#[test]
fn the_promises_can_fail() {
    let findings = |page: &str| {
        let law = ("sim-tests/src/laws/a.rs".to_owned(), "pub const NAME: &str =\n    \"no task spins\";\n".to_owned());
        check_promises(&[law, (PROMISES.to_owned(), page.to_owned())]).len()
    };
    assert_eq!(findings("| `wait` ends | `no task spins` |"), 0);
    assert_eq!(findings("| `wait` ends | |"), 1);
    assert_eq!(findings("| `no task spins`, `all is well` |"), 1);
}
