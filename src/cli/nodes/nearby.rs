//! Finds existing data near a folder in which a command would start an empty cluster.
//!
//! After a mistyped or forgotten path, that cluster would have the addresses of the real one, and none of its entries.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use confman_core::config::NodeConfig;
use confman_server::node::identity::{self, IdentityContent};
use confman_server::node::restore;

use super::dev;
use crate::backups::offline;
use crate::{Failure, input};

/// The data directory of `confman init` and of the packages.
const DATA_DIR_USUAL: &str = "/var/lib/confman";
/// The mode bit of folders like /tmp.
const STICKY: u32 = 0o1000;

/// Refuses to form a new cluster if the data that the node was meant to use is nearby. `file` has its configuration.
pub(super) fn check_node(config: &NodeConfig, file: &Path) -> Result<(), Failure> {
    let folder = absolute(&config.data_dir);
    // Only the first member forms a cluster.
    let forms_cluster = config.members.first().is_some_and(|first| first.id == config.node);
    if !forms_cluster || has_data(&folder) || folder.join("log").exists() || folder.join("restore").exists() {
        return Ok(());
    }
    // Other members can run on the same machine.
    let is_meant = |other: &PathBuf| match owner(other) {
        Some(owner) => {
            let is_other_member = owner.node != config.node && config.members.iter().any(|one| one.id == owner.node);
            owner.cluster == config.cluster && !is_other_member
        }
        None => has_data(other),
    };
    let is_backup = |path: &Path| path.extension().is_some_and(|extension| extension == "backup");
    let found = (children(&folder).into_iter().find(|inner| has_data(inner) || is_dev(inner) || is_backup(inner)))
        .or_else(|| folder.ancestors().find(|outer| has_data(outer)).map(Path::to_owned))
        .or_else(|| other_places(&folder, file).into_iter().find(is_meant));
    let Some(found) = found else { return Ok(()) };
    let what = format!(
        "the data directory {} has no data, but {} has: this node would start an empty cluster",
        folder.display(),
        found.display()
    );
    Err(Failure::invalid(what).advise(if is_backup(&found) {
        "Move the backup out of the data directory, and use `confman restore`"
    } else {
        "Set dataDir to that directory. To start a new cluster, move it to another place first"
    }))
}

/// Where the data directory was before a path, a variable or the working directory changed.
fn other_places(folder: &Path, file: &Path) -> Vec<PathBuf> {
    let file = absolute(file);
    let mut places = vec![PathBuf::from(DATA_DIR_USUAL)];
    places.extend([folder, &file].into_iter().filter_map(Path::parent).flat_map(children));
    // A pipe cannot be read again.
    let text = if file.is_file() { input::file(&file).ok() } else { None };
    let settings = text.and_then(|text| text.parse::<toml::Table>().ok()).unwrap_or_default();
    if let Some(written) = settings.get("dataDir").and_then(toml::Value::as_str) {
        places.extend(file.parent().map(|base| base.join(written)));
        places.push(absolute(Path::new(written)));
    }
    places
}

/// Refuses a new `confman dev` cluster in or within existing data. If the person has not named the folder, a cluster in
/// or above the working directory counts too.
pub(super) fn check_dev(folder: &Path, is_named: bool) -> Result<(), Failure> {
    if dev::is_cluster(folder) {
        return Ok(());
    }
    let folder = absolute(folder);
    let mut places = children(&folder);
    places.extend(folder.ancestors().map(Path::to_owned));
    let enclosed = places.into_iter().find(|place| has_data(place) || is_dev(place));
    let forgotten = || {
        let home = std::env::var_os("HOME").map(PathBuf::from);
        let project =
            folder.ancestors().skip(2).take_while(|outer| !is_shared(outer) && Some(*outer) != home.as_deref());
        let mut places = folder.parent().map(children).unwrap_or_default();
        places.extend(project.map(|outer| outer.join(dev::FOLDER_DEFAULT)));
        places.into_iter().find(|place| is_dev(place))
    };
    let (found, advice) = match enclosed {
        Some(found) => (found, "choose another folder with --data".to_owned()),
        None if is_named => return Ok(()),
        None => {
            let Some(found) = forgotten() else { return Ok(()) };
            (found, format!("use --data {}", dev::FOLDER_DEFAULT))
        }
    };
    let command = if is_dev(&found) { "`confman dev --data`" } else { "`confman serve`" };
    let what = format!("{} has data, and this would start an empty cluster in {}", found.display(), folder.display());
    Err(Failure::invalid(what).advise(format!("Run that data with {command}. For a new cluster, {advice}")))
}

/// The node to which a data directory belongs.
pub(super) fn owner(folder: &Path) -> Option<IdentityContent> {
    if !folder.join("identity").is_file() {
        return None;
    }
    offline::block_on(identity::look(&*confman_real::read_only_folder(folder))).ok()?.ok()?
}

/// Whether this is the data directory of a node, or one that was restored.
fn has_data(folder: &Path) -> bool {
    folder.join(restore::STAGED).is_file() || owner(folder).is_some()
}

/// Whether this is the folder of a `confman dev` cluster. Many projects have a `dev.json` of their own.
fn is_dev(folder: &Path) -> bool {
    dev::is_cluster(folder) && folder.join("node-1").is_dir()
}

/// The files and folders in a folder, sorted. Those in a shared folder have nothing to do with each other.
fn children(folder: &Path) -> Vec<PathBuf> {
    if is_shared(folder) {
        return Vec::new();
    }
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
    paths.sort();
    paths
}

fn is_shared(folder: &Path) -> bool {
    folder.parent().is_none() || folder.metadata().is_ok_and(|found| found.mode() & STICKY != 0)
}

/// The path without `..` and links, as far as it exists.
fn absolute(path: &Path) -> PathBuf {
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let resolve = |outer: &Path| {
        let mut resolved = outer.canonicalize().ok()?;
        resolved.extend(path.strip_prefix(outer).ok()?);
        Some(resolved)
    };
    path.ancestors().find_map(resolve).unwrap_or_else(|| path.clone())
}
