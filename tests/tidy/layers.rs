//! The folders of `src/service/api/` import only downward, directly or through the re-exports of `api/mod.rs`.

use std::collections::BTreeMap;

use crate::source::{Finding, Source, after_each, is_word, once_each};

/// From the top down.
const LAYERS: &[&str] = &["service", "rollouts", "groups", "replica"];

pub fn check(sources: &[Source]) -> Vec<Finding> {
    let exported = sources.iter().find(|source| source.inside() == Some("api/mod.rs")).map(exports).unwrap_or_default();
    let mut findings = Vec::new();
    for source in sources.iter().filter(|source| source.lines.iter().any(|line| !line.in_tests)) {
        let Some(file) = source.inside().and_then(|it| it.strip_prefix("api/")).filter(|file| *file != "mod.rs") else {
            continue;
        };
        let Some(own) = file.split('/').next().and_then(depth) else {
            findings.push(source.finding(0, "this file is in none of the LAYERS (tests/tidy/layers.rs)".to_owned()));
            continue;
        };
        for (at, path) in paths(source) {
            let mut parts = path.split("::");
            let is_visibility = path == "api" && source.lines[at].code.contains("pub(in crate::api)");
            if parts.next() != Some("api") || is_visibility {
                continue;
            }
            let name = parts.next().unwrap_or_default();
            let layer = depth(name).or_else(|| exported.get(name).copied());
            if matches!(name, "" | "self") {
                findings.push(source.finding(at, "import by name, so that the layer can be checked".to_owned()));
            } else if let Some(above) = layer.filter(|layer| *layer < own) {
                let what = format!(
                    "`{}` may not import `{path}` from `{}`: move the code down, or hand it in as a trait",
                    LAYERS[own], LAYERS[above]
                );
                findings.push(source.finding(at, what));
            }
        }
        for (at, line) in source.lines.iter().enumerate() {
            if line.code == "impl ApiHandle {" && LAYERS[own] != "replica" {
                findings.push(source.finding(at, "give the feature its own type, or write a function".to_owned()));
            }
        }
    }
    once_each(findings)
}

fn depth(folder: &str) -> Option<usize> {
    LAYERS.iter().position(|layer| *layer == folder)
}

/// The depth of the layer of each name that `api/mod.rs` re-exports.
fn exports(source: &Source) -> BTreeMap<&str, usize> {
    let single = source.lines.iter().filter_map(|line| line.code.split_once("use ")?.1.strip_suffix(';'));
    let mut exported = BTreeMap::new();
    for path in single.chain(source.expanded.iter().map(|(_, path)| path.as_str())) {
        let layer = path.split("::").find(|part| !matches!(*part, "self" | "super" | "crate" | "api")).and_then(depth);
        exported.extend(path.rsplit([':', ' ']).next().zip(layer));
    }
    exported
}

/// The paths that begin with `crate` or `super`, from the root of the crate, each with its line.
fn paths(source: &Source) -> Vec<(usize, String)> {
    let mut written = source.expanded.clone();
    for (at, line) in source.lines.iter().enumerate() {
        for root in ["crate::", "super::"] {
            for rest in after_each(&line.code, root) {
                let before = &line.code[..line.code.len() - rest.len() - root.len()];
                let is_continued = before.ends_with("::");
                let is_visibility = before.ends_with("pub(in ");
                let path = rest.split(|c| !is_word(c) && c != ':').next().unwrap_or_default();
                let is_group = rest[path.len()..].starts_with('{');
                if !is_continued && !is_group && !is_visibility {
                    written.push((at, format!("{root}{path}")));
                }
            }
        }
    }
    written.into_iter().filter_map(|(at, path)| Some((at, from_root(source, at, &path)?))).collect()
}

fn from_root(source: &Source, at: usize, path: &str) -> Option<String> {
    if let Some(inside) = path.strip_prefix("crate::") {
        return Some(inside.to_owned());
    }
    let mut module = Vec::from_iter(source.inside()?.trim_end_matches(".rs").split('/').filter(|part| *part != "mod"));
    let item = source.lines[..=at].iter().rfind(|line| line.code.starts_with(is_word));
    if item.is_some_and(|line| line.code.split(' ').any(|word| word == "mod")) {
        module.push("inline");
    }
    let rest = path.strip_prefix("super::")?.trim_start_matches("super::");
    module.truncate(module.len().saturating_sub(path.matches("super::").count()));
    module.push(rest);
    Some(module.join("::"))
}

#[test]
fn it_can_fail() {
    let findings = |path: &str, text: &str| {
        let root = "pub use groups::{Tree, Wanted};\npub use service::feed::Feed;";
        let files = [("src/service/api/mod.rs", root), (path, text)].map(|(path, text)| (path.into(), text.into()));
        check(&super::read(files.into())).len()
    };
    for upward in [
        "use crate::api::groups::Wanted;",
        "use crate::api::{Age, Wanted};",
        "use crate::api::Feed;",
        "use super::super::rollouts::Poll;",
        "fn read(tree: crate::api::Tree) {}",
    ] {
        assert_eq!(findings("src/service/api/replica/a.rs", upward), 1, "{upward}");
        assert_eq!(findings("src/service/api/service/a.rs", upward), 0, "{upward}");
    }
    assert_eq!(findings("src/service/api/groups/a.rs", "use crate::api::*;"), 1);
    assert_eq!(findings("src/service/api/groups/a.rs", "impl ApiHandle {"), 1);
    assert_eq!(findings("src/service/api/novel/a.rs", "fn f() {}"), 1);
}
