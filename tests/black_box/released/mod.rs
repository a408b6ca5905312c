//! The promises of a release: programs written for it keep working, its data can be opened, and its clusters can be
//! upgraded node by node.
//!
//! `tests/released` has a small record of each release. Its program and a large record are stored beside the repository.
//! Only the tests of those are skipped if their folder is missing.

mod commands;
mod data;
mod interface;
mod recent;
mod record;
mod reviews;
mod rollouts;
mod teams;
mod timers;
mod upgrade;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use confman::base::Level;
use serde_json::Value;
use tempfile::TempDir;

use self::record::Record;
use crate::environments::{KEY_FILE, give_keys, master_key};
use crate::support::node::Node;
use crate::support::{Cluster, skip};

const HOOKS: &str = "[hooks]\nallow = [\"127.0.0.0/8\"]\n";

/// Declares all tests for each release, oldest first.
macro_rules! releases {
    ($($name:ident: $commit:literal, $version:literal, $level:literal;)*) => {
        const LEVELS: &[(&str, Level)] = &[$(($version, Level($level))),*];
        $(mod $name {
            fn release() -> super::Release {
                super::Release::new($commit, $version, super::Level($level))
            }
            releases!(@tests Some(release()) =>
                data::its_data_opens,
                data::its_backup_restores,
                interface::its_rest_interface_is_all_there,
                commands::its_commands_and_flags_are_all_there
            );
            releases!(@tests release().with_program() =>
                data::its_large_data_opens,
                data::its_large_backup_restores,
                data::it_reads_new_data_of_its_level_and_refuses_other,
                upgrade::its_cluster_is_upgraded_node_by_node_under_load,
                commands::its_commands_work,
                commands::its_commands_work_on_a_split_cluster
            );
        })*
    };
    (@tests $release:expr => $($module:ident::$test:ident),*) => {$(
        #[test]
        fn $test() {
            if let Some(release) = $release {
                super::$module::$test(&release);
            }
        }
    )*};
}

releases! {
    version_0_1: "17a4461", "0.1.0", 1;
    version_0_2: "97891c7", "0.2.0", 2;
    version_0_3: "4294e64", "0.3.0", 3;
    version_0_4: "7dcd98b", "0.4.0", 4;
    version_0_5: "a82be18", "0.5.0", 5;
}

struct Release {
    commit: &'static str,
    /// The folder beside the repository. It may be missing.
    folder: PathBuf,
    version: &'static str,
    level: Level,
    /// For its program, and for the files of a test.
    scratch: TempDir,
}

impl Release {
    fn new(commit: &'static str, version: &'static str, level: Level) -> Release {
        let folder = repository().join("../shared/released").join(commit);
        Release { commit, folder, version, level, scratch: tempfile::tempdir().expect("a temporary folder") }
    }

    /// Returns `None`, and records that the test is skipped, if the folder of the program is missing.
    fn with_program(self) -> Option<Release> {
        if self.folder.exists() {
            return Some(self);
        }
        let Release { version, commit, .. } = self;
        // `scripts/runner.py` allows this skip by its text.
        skip(&format!("the tests that run the program of version {version}: ../shared/released/{commit} is missing"));
        None
    }

    /// The small record, which the repository has.
    fn record(&self) -> Record {
        Record { folder: repository().join("tests/released").join(self.version), nodes: 1 }
    }

    /// The large record, which is beside the program.
    fn large_record(&self) -> Record {
        Record { folder: self.folder.clone(), nodes: 3 }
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

    /// Writes the configuration files of a cluster that both the release and this version can run.
    fn prepare(&self, count: u64, settings: &str) -> Cluster {
        if self.level < Level::ENVIRONMENTS {
            return Cluster::prepare(count, settings);
        }
        let mut cluster = Cluster::prepare(count, &format!("{settings}\n{KEY_FILE}\n{HOOKS}"));
        (1..=count).for_each(|id| give_keys(&mut cluster, id, &master_key('1')));
        cluster
    }

    /// Checks that its program has refused data of the newest level, and has named the first version that reads it.
    fn assert_refused(&self, output: &Output) {
        let first = LEVELS.iter().find(|(_, level)| *level == Level::NEWEST);
        let advice = match self.level {
            Level::FIRST => "newer release".to_owned(),
            _ => format!("start confman {} or later", first.map_or(env!("CARGO_PKG_VERSION"), |(version, _)| version)),
        };
        let said = String::from_utf8_lossy(&output.stderr) + String::from_utf8_lossy(&output.stdout);
        assert!(!output.status.success() && said.contains(&advice), "{said}");
    }
}

fn repository() -> PathBuf {
    std::env::var_os("CARGO_MANIFEST_DIR").expect("cargo says where the crate is").into()
}

fn serve_command(node: &Node, binary: &Path) -> Command {
    let mut command = Command::new(binary);
    command.arg("serve").arg("--config").arg(&node.config);
    command
}

fn serve(node: &mut Node, binary: &Path) {
    node.run_command(serve_command(node, binary));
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
