//! The promises of a release: programs written for it keep working, its data can be opened, and its clusters can be
//! upgraded node by node.
//!
//! The released versions are stored beside the repository. These tests are skipped if they are missing.

mod commands;
mod data;
mod interface;
mod upgrade;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use confman::base::Level;
use serde_json::Value;
use tempfile::TempDir;

use crate::support::skip;

/// Declares all tests for one release.
macro_rules! release {
    ($name:ident, $commit:literal, $version:literal, $level:literal) => {
        mod $name {
            release!(@tests $commit, $version, $level:
                data::its_data_opens,
                data::its_backup_restores,
                upgrade::its_cluster_is_upgraded_node_by_node_under_load,
                interface::its_rest_interface_is_all_there,
                commands::its_commands_and_flags_are_all_there,
                commands::its_commands_work,
                commands::its_commands_work_on_a_split_cluster
            );
        }
    };
    (@tests $commit:literal, $version:literal, $level:literal: $($module:ident::$test:ident),*) => {$(
        #[test]
        fn $test() {
            if let Some(release) = super::Release::find($commit, $version, super::Level($level)) {
                super::$module::$test(&release);
            }
        }
    )*};
}

release!(version_0_1, "17a4461", "0.1.0", 1);
release!(version_0_2, "97891c7", "0.2.0", 2);

struct Release {
    folder: PathBuf,
    version: &'static str,
    level: Level,
    /// For its program, and for the files of a test.
    scratch: TempDir,
}

impl Release {
    fn find(commit: &str, version: &'static str, level: Level) -> Option<Release> {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../shared/released").join(commit);
        if !folder.exists() {
            skip(&format!("the tests against version {version}: ../shared/released/{commit} is missing"));
            return None;
        }
        Some(Release { folder, version, level, scratch: tempfile::tempdir().expect("a temporary folder") })
    }

    /// Unpacks the program.
    fn binary(&self) -> PathBuf {
        let old = self.scratch.path().join("confman");
        // Another process writes the file, because a binary cannot be started while this process has it open for writing.
        let mut unpack = Command::new("sh");
        unpack.args(["-c", "xz -dc \"$0\" > \"$1\" && chmod +x \"$1\""]).arg(self.folder.join("confman.xz")).arg(&old);
        assert!(unpack.status().expect("sh runs").success(), "the binary cannot be unpacked");
        old
    }

    fn json(&self, name: &str) -> Value {
        read_json(&self.folder.join(name))
    }
}

fn read_json(file: &Path) -> Value {
    let text = fs::read_to_string(file).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    serde_json::from_str(&text).expect("JSON")
}

fn members(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}
