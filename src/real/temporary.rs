//! Private copies, for commands that must not change the original.

use std::fs::{self, DirEntry, File, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;

use tempfile::TempDir;

/// No other folder has a name like that of a [`Scratch`].
const SCRATCH_PREFIX: &str = ".confman-scratch-";

/// A folder that only its owner can read. It is deleted when the result is dropped.
pub fn temporary_folder(within: &Path) -> io::Result<TempDir> {
    private_folder(within, "confman-")
}

fn private_folder(within: &Path, prefix: &str) -> io::Result<TempDir> {
    // By default, others could read it.
    tempfile::Builder::new().prefix(prefix).permissions(Permissions::from_mode(0o700)).tempdir_in(within)
}

/// A [temporary folder](temporary_folder) for copies that nobody will miss.
///
/// A process that is killed cannot delete it. So it is locked while it is in use, and the next one in the same place
/// deletes those without a lock.
pub struct Scratch {
    folder: TempDir,
    _lock: File,
}

impl Scratch {
    pub fn new(within: &Path) -> io::Result<Scratch> {
        for entry in fs::read_dir(within).into_iter().flatten().flatten() {
            if entry.file_name().to_string_lossy().starts_with(SCRATCH_PREFIX) {
                // Another process may be deleting it too.
                let _ = delete_if_abandoned(&entry);
            }
        }
        let folder = private_folder(within, SCRATCH_PREFIX)?;
        let lock = File::open(folder.path())?;
        // On a file system without locks, nothing counts as abandoned.
        let _ = lock.try_lock();
        Ok(Scratch { folder, _lock: lock })
    }

    pub fn path(&self) -> &Path {
        self.folder.path()
    }
}

fn delete_if_abandoned(entry: &DirEntry) -> io::Result<()> {
    let found = entry.metadata()?;
    let is_own_folder = found.is_dir() && found.uid() == rustix::process::geteuid().as_raw();
    // An empty one may be about to get its lock.
    if is_own_folder && fs::read_dir(entry.path())?.next().is_some() {
        let lock = File::open(entry.path())?;
        lock.try_lock()?;
        fs::remove_dir_all(entry.path())?;
    }
    Ok(())
}

/// Copies the content of a folder, except the names in `without`. Returns the total size of the files.
pub fn copy_folder(from: &Path, to: &Path, without: &[&str]) -> io::Result<u64> {
    fs::create_dir_all(to)?;
    let mut bytes = 0;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (path, copy) = (entry.path(), to.join(entry.file_name()));
        if without.iter().any(|name| entry.file_name() == *name) {
            continue;
        }
        if path.is_dir() {
            bytes += copy_folder(&path, &copy, &[])?;
        } else if path.is_file() {
            // `fs::copy` would keep the permissions of a read-only original.
            bytes += io::copy(&mut fs::File::open(&path)?, &mut fs::File::create(&copy)?)?;
        }
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_scratch_folder_without_a_process_is_deleted() {
        let place = tempfile::tempdir().unwrap();
        let in_use = Scratch::new(place.path()).unwrap();
        let abandoned = place.path().join(format!("{SCRATCH_PREFIX}killed"));
        let linked = temporary_folder(place.path()).unwrap();
        let folders = [in_use.path(), &abandoned, linked.path()];
        for folder in folders {
            fs::create_dir_all(folder.join("copy")).unwrap();
        }
        for link in [abandoned.join("link"), place.path().join(format!("{SCRATCH_PREFIX}link"))] {
            std::os::unix::fs::symlink(linked.path(), link).unwrap();
        }
        Scratch::new(place.path()).unwrap();
        assert_eq!(folders.map(|folder| folder.join("copy").exists()), [true, false, true]);
    }
}
