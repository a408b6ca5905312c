//! Makes a backup from the data directories of stopped nodes, for `confman restore`.

use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};

use confman_server::node::identity;
use confman_server::node::salvage::{Entries, salvage};
use futures_util::TryStreamExt;

use super::offline;
use crate::Failure;
use crate::output::count;

/// Not copied. A node that starts on a directory with `restore` has not run there yet.
const NOT_DATA: [&str; 3] = ["LOCK", "lost+found", "restore"];

/// Writes the backup to a new file. Returns sentences that say what may be missing. The directories stay as they are.
pub(super) fn backup_of(directories: &[PathBuf], entries: Entries, file: &Path) -> Result<Vec<String>, Failure> {
    let locked = directories.iter().map(|directory| offline::data_dir(directory)).collect::<Result<Vec<_>, _>>()?;
    let mut cluster = None;
    for (directory, files) in directories.iter().zip(&locked) {
        let invalid = |why: &str| Failure::invalid(format!("{} {why}", directory.display()));
        let owner = offline::block_on(identity::look(&**files))?
            .map_err(|error| invalid(&format!("cannot be used: {error}")))?;
        let owner = owner
            .ok_or_else(|| invalid("is not a data directory").advise("Give the `dataDir` of a node, or a backup"))?;
        if *cluster.get_or_insert(owner.cluster.clone()) != owner.cluster {
            return Err(invalid("belongs to another cluster than the first directory"));
        }
    }
    // Snapshot and log have the same state as a store that turns out to be damaged.
    attempt(directories, &NOT_DATA, entries, file).or_else(|failure| {
        attempt(directories, &[&NOT_DATA[..], &["stores"]].concat(), entries, file).map_err(|_| failure)
    })
}

fn attempt(directories: &[PathBuf], without: &[&str], entries: Entries, file: &Path) -> Result<Vec<String>, Failure> {
    let failed = |error: &dyn std::fmt::Display| Failure::failed(error.to_string()).advise("Nothing was restored");
    let no_space = |error: std::io::Error| {
        Failure::failed(format!("cannot make a temporary copy: {error}"))
            .advise("Set TMPDIR to a folder with enough space")
    };
    let copies = offline::temporary_folder()?;
    offline::block_on(async {
        let mut hosts = Vec::new();
        for (number, directory) in directories.iter().enumerate() {
            let copy = copies.path().join(number.to_string());
            confman_real::copy_folder(directory, &copy, without).map_err(no_space)?;
            hosts.push(confman_real::offline_host(&copy).map_err(|error| failed(&error))?);
        }
        let groups = salvage::<confman_real::Runtime>(&hosts, entries).await.map_err(|error| failed(&error))?;
        let (mut out, mut missing) = (File::create(file).map_err(no_space)?, Vec::new());
        for (group, state) in &groups {
            let mut section = state.section();
            while let Some(bytes) = section.try_next().await.map_err(|error| failed(&error))? {
                out.write_all(&bytes).map_err(no_space)?;
            }
            let (last, time) = (state.last, state.log_time);
            missing.push(format!(
                "Group {group} ends at revision {last}, {time}. Later writes that only other nodes had are missing."
            ));
            if state.left_out > 0 {
                missing.push(format!(
                    "Group {group} has {} after that, not known to be committed. They may have been acknowledged: \
                     --with-uncommitted includes them.",
                    count(state.left_out as usize, "log entry", "log entries")
                ));
            }
        }
        if groups.len() > 1 {
            missing.push(
                "The groups may end at different times, so a write may be there without an earlier one.".to_owned(),
            );
        }
        Ok(missing)
    })?
}
