//! The log statements of the product that a run has reached. Most branches that only a fault reaches contain one, such
//! as handled errors, retries and refusals. So a swarm can list the branches that no seed has reached.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Mutex;

/// The location of a statement: `src/consensus/raft/actor.rs:421`.
pub type Site = String;

/// The folders with code whose decisions depend on faults.
const FOLDERS: [&str; 12] = [
    "service/features",
    "service/replica",
    "service/rollouts",
    "service/routing",
    "storage/apply",
    "storage/audit",
    "storage/keys",
    "storage/log",
    "server/node",
    "consensus/peer",
    "consensus/raft",
    "storage/watch",
];
const STATEMENTS: [&str; 4] = ["::error!(", "::warn!(", "::info!(", "::debug!("];

static REACHED: Mutex<BTreeSet<(&str, u32)>> = Mutex::new(BTreeSet::new());

/// Records that this process has reached a statement.
pub fn note(file: &'static str, line: u32) {
    REACHED.lock().expect("no panic under this lock").insert((file, line));
}

/// The statements that this process has reached.
pub fn reached() -> BTreeSet<Site> {
    let reached = REACHED.lock().expect("no panic under this lock");
    reached.iter().map(|(file, line)| format!("{file}:{line}")).collect()
}

/// All statements in the source code under `root`, with their messages. Empty if the source code is missing.
pub fn all(root: &Path) -> BTreeMap<Site, String> {
    let mut found = BTreeMap::new();
    for folder in FOLDERS {
        in_folder(root, &format!("src/{folder}"), &mut found);
    }
    found
}

fn in_folder(root: &Path, folder: &str, found: &mut BTreeMap<Site, String>) {
    for entry in std::fs::read_dir(root.join(folder)).into_iter().flatten().flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        let path = format!("{folder}/{name}");
        if entry.path().is_dir() {
            in_folder(root, &path, found);
        } else if name.ends_with(".rs") && !name.contains("test") {
            let text = std::fs::read_to_string(entry.path()).unwrap_or_default();
            let product = text.split("\n#[cfg(test)]\nmod ").next().unwrap_or_default();
            found.extend(statements(product).map(|(line, says)| (format!("{path}:{line}"), format!("{path}: {says}"))));
        }
    }
}

/// The statements of a file: line number from 1, and message.
fn statements(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let begins = STATEMENTS.iter().flat_map(|statement| text.match_indices(statement));
    begins.map(|(at, statement)| {
        let (before, after) = text.split_at(at + statement.len());
        let message = after.split('"').nth(1).unwrap_or_default();
        (before.lines().count(), message)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statements_are_found_with_their_lines_and_messages() {
        let text =
            "fn f() {\n    crate::warn!(\n        %error, n = 1, \"it broke\"\n    );\n    crate::info!(\"well\");\n}";
        assert_eq!(statements(text).collect::<BTreeSet<_>>(), [(2, "it broke"), (5, "well")].into());
    }

    #[test]
    fn the_products_own_are_found() {
        let all = all(&Path::new(env!("CARGO_MANIFEST_DIR")).join(".."));
        assert!(all.values().any(|says| says == "src/consensus/raft/actor.rs: leadership transferred"), "{all:#?}");
        for folder in FOLDERS {
            assert!(Path::new(env!("CARGO_MANIFEST_DIR")).join("../src").join(folder).is_dir(), "{folder}");
        }
    }
}
