//! Which modules may import which, in their own crate and in those below it.

use std::collections::BTreeMap;

use crate::source::{Finding, SINGLE_MODULES, Source, after_each, is_word, once_each};

/// The imports of the modules that share a crate, from the top layer down. Each may also import itself, `base` and
/// `testing`.
pub const IMPORTS: &[(&str, &[&str])] = &[
    ("inspect", &["node", "raft", "apply", "audit", "log", "keys", "model", "host"]),
    (
        "node",
        &[
            "features", "rollouts", "health", "routing", "replica", "raft", "apply", "audit", "watch", "peer",
            "config", "host", "log", "keys", "http", "wire", "model", "metrics", "oidc", "secrets",
        ],
    ),
    (
        "http",
        &[
            "features", "rollouts", "health", "routing", "replica", "wire", "model", "host", "config", "metrics",
            "oidc", "schema", "secrets", "plan", "formats", "syntax",
        ],
    ),
    ("oidc", &["model", "host", "config", "metrics"]),
    (
        "features",
        &[
            "rollouts", "health", "routing", "replica", "raft", "audit", "watch", "apply", "keys", "model", "peer",
            "host", "config", "wire", "metrics", "schema", "secrets", "oidc",
        ],
    ),
    (
        "rollouts",
        &[
            "health", "routing", "replica", "raft", "audit", "watch", "apply", "keys", "model", "peer", "host",
            "config", "wire", "metrics", "schema", "secrets", "oidc",
        ],
    ),
    ("health", &["routing", "replica", "raft", "peer", "model", "host", "config", "wire", "metrics"]),
    (
        "routing",
        &[
            "replica", "raft", "audit", "watch", "apply", "keys", "model", "peer", "host", "config", "wire", "metrics",
            "schema", "secrets", "oidc",
        ],
    ),
    (
        "replica",
        &[
            "raft", "audit", "watch", "apply", "keys", "model", "peer", "host", "config", "wire", "metrics", "schema",
            "secrets", "oidc",
        ],
    ),
    (
        "testing",
        &[
            "features", "replica", "raft", "audit", "watch", "apply", "keys", "model", "peer", "host", "config",
            "wire", "metrics", "schema", "secrets", "oidc",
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

/// Modules may only import the layers below them.
pub fn check_imports(sources: &[Source]) -> Vec<Finding> {
    let table: BTreeMap<&str, &[&str]> = IMPORTS.iter().copied().collect();
    let mut findings = Vec::new();
    for source in sources {
        let Some(module) = source.module() else { continue };
        if SINGLE_MODULES.contains(&module) {
            continue;
        }
        let Some(allowed) = table.get(module) else {
            let what =
                format!("module `{module}` has no row in IMPORTS (tests/tidy/imports.rs): say what it may import");
            findings.push(source.finding(0, what));
            continue;
        };
        let mut check = |at: usize, imported: &str| {
            let fine = [module, "base", "testing"].contains(&imported) || allowed.contains(&imported);
            if !fine {
                let what = format!(
                    "`{module}` may not import `{imported}`: it may import {}. Move the code down, or hand it in as a \
                     trait (IMPORTS in tests/tidy/imports.rs)",
                    if allowed.is_empty() { "base".to_owned() } else { allowed.join(", ") }
                );
                findings.push(source.finding(at, what));
            }
        };
        let lines = source.lines.iter().enumerate().map(|(at, line)| (at, &line.code));
        for (at, code) in lines.chain(source.expanded.iter().map(|(at, path)| (*at, path))) {
            // A text, like the target of a log line, imports nothing.
            let code = &code.replace("\"confman_", "");
            let of_other_crates = after_each(code, "confman_")
                .into_iter()
                .filter_map(|rest| rest.trim_start_matches(is_word).strip_prefix("::"));
            for rest in of_other_crates.chain(after_each(code, "crate::")) {
                let imported = rest.split(|c: char| !is_word(c)).next().unwrap_or_default();
                let is_macro = rest[imported.len()..].starts_with('!');
                if !imported.is_empty() && !is_macro {
                    check(at, imported);
                }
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
