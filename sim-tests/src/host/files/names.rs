//! The names of the files and folders of a disk, and their changes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::disk::File;

#[derive(Clone, Default)]
pub(super) struct Names {
    pub files: BTreeMap<String, File>,
    folders: BTreeSet<String>,
}

#[derive(Clone)]
pub(super) enum NameChange {
    Create { path: String, file: File },
    Rename { from: String, to: String, file: File },
    Remove { path: String, file: File },
    CreateFolder { path: String },
}

impl NameChange {
    pub fn folder(&self) -> &str {
        match self {
            NameChange::Create { path, .. } | NameChange::Remove { path, .. } => parent(path),
            NameChange::CreateFolder { path } => parent(path),
            NameChange::Rename { to, .. } => parent(to),
        }
    }
}

impl Names {
    /// Applies a change, also if earlier changes were lost.
    pub fn make(&mut self, change: &NameChange) {
        let is = |names: &Names, path: &str, file: &File| names.files.get(path).is_some_and(|f| Arc::ptr_eq(f, file));
        match change {
            NameChange::Create { path, file } => {
                self.files.insert(path.clone(), file.clone());
            }
            NameChange::Rename { from, to, file } => {
                if is(self, from, file) {
                    self.files.remove(from);
                }
                self.files.insert(to.clone(), file.clone());
            }
            NameChange::Remove { path, file } => {
                if is(self, path, file) {
                    self.files.remove(path);
                }
            }
            NameChange::CreateFolder { path } => {
                self.folders.insert(path.clone());
            }
        }
    }

    pub fn has_folder(&self, folder: &str) -> bool {
        folder.is_empty() || self.folders.contains(folder)
    }

    pub fn drop_orphans(&mut self) {
        let reachable = |folders: &BTreeSet<String>, mut folder: &str| {
            while !folder.is_empty() {
                if !folders.contains(folder) {
                    return false;
                }
                folder = parent(folder);
            }
            true
        };
        let folders = std::mem::take(&mut self.folders);
        self.folders = folders.iter().filter(|folder| reachable(&folders, folder)).cloned().collect();
        let Names { files, folders } = self;
        files.retain(|path, _| reachable(folders, parent(path)));
    }
}

pub(super) fn parent(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(folder, _)| folder)
}
