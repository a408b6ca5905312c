//! The folders of `src/api/` import only downward, directly or through the re-exports of `api/mod.rs`.

use std::collections::BTreeMap;

use super::released::paths;
use super::{Finding, Source, once_each};

/// From the top down.
const LAYERS: &[&str] = &["service", "rollouts", "groups", "replica"];

pub fn check(sources: &[Source]) -> Vec<Finding> {
    let exported = sources.iter().find(|source| source.path == "src/api/mod.rs").map(exports).unwrap_or_default();
    let mut findings = Vec::new();
    for source in sources.iter().filter(|source| source.lines.iter().any(|line| !line.in_tests)) {
        let Some(file) = source.path.strip_prefix("src/api/").filter(|file| *file != "mod.rs") else { continue };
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
            let name = parts.find(|part| *part != "latest").unwrap_or_default();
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

#[test]
fn it_can_fail() {
    let findings = |path: &str, text: &str| {
        let root = "pub use groups::{Tree, Wanted};\npub mod latest {\n    pub use super::service::feed::Feed;\n}";
        let files = [("src/api/mod.rs", root), (path, text)].map(|(path, text)| (path.into(), text.into()));
        check(&super::read(files.into())).len()
    };
    for upward in [
        "use crate::api::groups::Wanted;",
        "use crate::api::{Age, Wanted};",
        "use crate::api::latest::Feed;",
        "use super::super::rollouts::Poll;",
        "fn read(tree: crate::api::Tree) {}",
    ] {
        assert_eq!(findings("src/api/replica/a.rs", upward), 1, "{upward}");
        assert_eq!(findings("src/api/service/a.rs", upward), 0, "{upward}");
    }
    assert_eq!(findings("src/api/groups/a.rs", "use crate::api::*;"), 1);
    assert_eq!(findings("src/api/groups/a.rs", "impl ApiHandle {"), 1);
    assert_eq!(findings("src/api/novel/a.rs", "fn f() {}"), 1);
}
