//! `confman inspect --master-key`: whether a file has the key for the secrets of a backup.

use std::path::Path;

use confman_server::inspect::{DirectoryReport, Report, StateReport};
use confman_service::secrets::MasterKeys;

use crate::{Failure, input};

/// The result of the check.
pub(super) struct Fit {
    pub fits: bool,
    pub sentence: String,
}

/// Reads a file of master keys.
pub(super) fn read(file: &Path) -> Result<MasterKeys, Failure> {
    let invalid = |why: &dyn std::fmt::Display| Failure::invalid(format!("cannot use {}: {why}", file.display()));
    let keys =
        MasterKeys::parse(&input::file(file).map_err(|error| invalid(&error))?).map_err(|error| invalid(&error))?;
    if keys.newest().is_some() { Ok(keys) } else { Err(invalid(&"it contains no master key")) }
}

/// Compares the keys of `file` with the one that the inspected data needs. An id is a hash of its key.
pub(super) fn check(report: &Report, keys: &MasterKeys, file: &Path) -> Result<Fit, Failure> {
    let of_file = report.snapshot.as_ref().map(|snapshot| &snapshot.state);
    let state = of_file.or_else(|| final_state(report.directory.as_ref()?)).ok_or_else(|| {
        Failure::invalid("cannot tell which master key this needs: its log may have a later one")
            .advise("Inspect a backup, or the directory that `confman restore` makes of this one")
    })?;
    let file = file.display();
    let ids = keys.ids();
    let (fits, sentence) = match &state.master_key {
        None => (true, "no master key is needed: there are no secrets".to_owned()),
        Some(id) if ids.contains(id) => (true, format!("the master key fits: {file} has {id}")),
        Some(id) => {
            (false, format!("the master key does not fit: the secrets need {id}, but {file} has {}", ids.join(", ")))
        }
    };
    Ok(Fit { fits, sentence })
}

/// The state of a directory, if it includes all that is committed.
fn final_state(directory: &DirectoryReport) -> Option<&StateReport> {
    if let Some(restored) = &directory.restore {
        return Some(&restored.state);
    }
    let state = directory.store.as_ref()?.state.as_ref()?;
    (state.applied >= directory.log.as_ref()?.committed).then_some(state)
}
