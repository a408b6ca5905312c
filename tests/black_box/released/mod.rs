//! The promises of the releases. The data of each one opens. Programs written for the previous one keep working, and its
//! clusters are upgraded node by node.
//!
//! `tests/released` has a small record of each release. Its program and a large record are stored beside the repository.
//! Only the tests of those are skipped if their folder is missing.

mod commands;
mod data;
mod interface;
mod record;
mod replay;
mod reviews;
mod rollouts;
mod teams;
mod timers;
mod unfinished;
mod upgrade;

use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use confman_core::base::Level;
use serde_json::Value;
use tempfile::TempDir;

use self::record::Record;
use crate::environments::{KEY_FILE, give_keys, master_key};
use crate::support::node::Node;
use crate::support::{ADMIN, Cluster, SuchThat, skip, wait_for};

const HOOKS: &str = "[hooks]\nallow = [\"127.0.0.0/8\"]\n";

/// Declares the releases, oldest first, and the tests of their data.
macro_rules! releases {
    ($($name:ident: $commit:literal, $version:literal, $level:literal;)*) => {
        /// The commit, the version and the format level of each.
        const RELEASES: &[(&str, &str, Level)] = &[$(($commit, $version, Level($level))),*];
        $(mod $name {
            releases!(@tests Some(super::Release::of($version)) =>
                data::its_data_opens,
                data::its_backup_restores,
                replay::its_whole_log_replays,
                replay::its_data_replays
            );
            releases!(@tests super::Release::of($version).with_program() =>
                data::its_large_data_opens,
                data::its_large_backup_restores,
                replay::its_large_data_replays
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
    version_0_6: "ba86814", "0.6.0", 6;
}

struct Release {
    commit: &'static str,
    /// The folder beside the repository. It may be missing.
    folder: PathBuf,
    version: &'static str,
    level: Level,
    /// For its program, and for the files of a test.
    scratch: TempDir,
    program: OnceCell<PathBuf>,
}

impl Release {
    fn of(version: &str) -> Release {
        let &(commit, version, level) = RELEASES.iter().find(|release| release.1 == version).expect("a release");
        let folder = repository().join("../shared/released").join(commit);
        let scratch = tempfile::tempdir().expect("a temporary folder");
        Release { commit, folder, version, level, scratch, program: OnceCell::new() }
    }

    /// The release before this version.
    fn previous() -> Release {
        Release::of(RELEASES[RELEASES.len() - 1].1)
    }

    /// Returns `None`, and records that the test is skipped, if the folder of the program is missing.
    fn with_program(self) -> Option<Release> {
        if self.folder.exists() {
            return Some(self);
        }
        let Release { version, commit, .. } = self;
        // `scripts/checks/runner.py` allows this skip by its text.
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

    /// The program. The first call unpacks it.
    fn binary(&self) -> &Path {
        self.program.get_or_init(|| {
            let old = self.scratch.path().join("confman");
            // Another process writes the file, because a binary cannot be started while this process has it open for writing.
            let mut unpack = Command::new("sh");
            unpack
                .args(["-c", "xz -dc \"$0\" > \"$1\" && chmod +x \"$1\""])
                .arg(self.folder.join("confman.xz"))
                .arg(&old);
            assert!(unpack.status().expect("sh runs").success(), "the binary cannot be unpacked");
            old
        })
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

    /// Starts a cluster with its program, and waits until it is ready.
    fn start(&self, count: u64, settings: &str) -> Cluster {
        let mut cluster = self.prepare(count, settings);
        cluster.nodes.iter_mut().for_each(|node| serve(node, self.binary()));
        cluster.wait_ready();
        cluster
    }

    /// Checks that its program has refused data of the newest level, and has named the first version that reads it.
    fn assert_refused(&self, output: &Output) {
        assert!(self.level < Level::NEWEST, "version {} reads the newest level", self.version);
        let advice = format!("start confman {} or later", env!("CARGO_PKG_VERSION"));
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

/// Stops a node, and starts it with this program. Does not wait until it is ready.
fn restart(cluster: &mut Cluster, id: u64, binary: &Path) {
    cluster.node(id).stop();
    serve(cluster.node(id), binary);
}

/// Like [`Cluster::converge`], for all groups. Each running node must have a replica of each.
#[track_caller]
fn converge_all_groups(cluster: &Cluster) {
    // The replicas of a node, as that node shows them.
    let replicas = |id: u64| -> Result<Vec<Value>, String> {
        let shown = cluster.http.stale().get(&format!("{}/api/v1/cluster", cluster.url(id)), Some(ADMIN))?.json();
        let own = items(&shown["nodes"]).filter(|node| node["node"] == id);
        Ok(own.flat_map(|node| items(&node["groups"])).cloned().collect())
    };
    let distinct = |nodes: &[Vec<Value>], member: &str| -> BTreeSet<Vec<String>> {
        nodes.iter().map(|groups| groups.iter().map(|group| group[member].to_string()).collect()).collect()
    };
    let nodes = wait_for("all nodes to apply the same logs", || {
        let nodes = cluster.running().into_iter().map(replicas).collect::<Result<Vec<_>, _>>()?;
        nodes.such_that(|nodes| !nodes[0].is_empty() && distinct(nodes, "applied").len() == 1)
    });
    assert_eq!(distinct(&nodes, "stateHash").len(), 1, "same applied ids, another state: {nodes:?}");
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
