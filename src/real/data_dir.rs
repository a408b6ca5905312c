use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use super::{OpenError, make_private};

/// The lock file. The process that holds its lock owns the directory. No other part of the node may use this file.
pub(super) const LOCK_FILE: &str = "LOCK";

/// How the names in a data directory begin, up to their first `.` or `-`.
const NAMES: [&str; 13] = [
    LOCK_FILE, "apply", "copy", "erased", "events", "groups", "identity", "log", "oidc", "restore", "served",
    "snapshot", "stores",
];

/// A locked file. The operating system also releases the lock after a crash.
pub(super) struct Locked(pub File);

impl Drop for Locked {
    fn drop(&mut self) {
        // Closing is not enough: a child process has a copy of the descriptor until it executes its program.
        drop(self.0.unlock());
    }
}

/// The data directory of a node. It is locked against other processes while this exists.
pub(super) struct DataDir {
    path: PathBuf,
    _lock: Locked,
}

impl DataDir {
    /// Locks the directory, and makes it private. Creates it if it does not exist.
    pub fn open(path: &Path) -> Result<DataDir, OpenError> {
        create_durably(path).map_err(|source| not_usable(path, source))?;
        let path = path.canonicalize().map_err(|source| not_usable(path, source))?;
        let failed = |source| not_usable(&path, source);
        let mut lock =
            OpenOptions::new().create(true).truncate(false).write(true).open(path.join(LOCK_FILE)).map_err(failed)?;
        match lock.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => {
                let owner = owner(&path);
                return Err(OpenError::DataDirLocked { dir: path, owner });
            }
            Err(TryLockError::Error(error)) => return Err(failed(error)),
        }
        // The PID is for error messages. Writing it also proves that the directory is writable.
        lock.set_len(0).and_then(|()| writeln!(lock, "{}", std::process::id())).map_err(failed)?;
        let is_own = |name: &str| name.split(['.', '-']).next().is_some_and(|start| NAMES.contains(&start));
        make_private(&path, is_own).map_err(failed)?;
        Ok(DataDir { path, _lock: Locked(lock) })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The absolute path of `relative`, which must be plain names joined by `/`, so that it cannot leave the directory.
    pub fn resolve(&self, relative: &str) -> io::Result<PathBuf> {
        Ok(self.path.join(plain_path(relative)?))
    }

    /// Like [`DataDir::resolve`], but also accepts `""`, the directory itself.
    pub fn resolve_dir(&self, relative: &str) -> io::Result<PathBuf> {
        if relative.is_empty() { Ok(self.path.clone()) } else { self.resolve(relative) }
    }
}

fn not_usable(dir: &Path, source: io::Error) -> OpenError {
    let dir = dir.to_owned();
    match source.kind() {
        io::ErrorKind::StorageFull => OpenError::DiskFull { dir },
        _ => OpenError::DataDir { dir, source },
    }
}

/// The PID of the process that has locked the directory, according to the lock file.
pub(super) fn owner(dir: &Path) -> Option<u32> {
    fs::read_to_string(dir.join(LOCK_FILE)).ok()?.trim().parse().ok()
}

/// Checks that `relative` consists of plain names joined by `/`.
pub(super) fn plain_path(relative: &str) -> io::Result<&Path> {
    let plain = |name: &str| !matches!(name, "" | "." | "..") && !name.contains(['\\', '\0']);
    if !relative.split('/').all(plain) || relative == LOCK_FILE {
        let why = format!("{relative:?} is not a path within the data directory");
        return Err(io::Error::new(io::ErrorKind::InvalidInput, why));
    }
    Ok(Path::new(relative))
}

/// Creates `path` and its parents durably. Without syncing the parents, a power loss could lose the directory, and with
/// it synced files.
fn create_durably(path: &Path) -> io::Result<()> {
    let path = std::path::absolute(path)?;
    let mut missing = Vec::new();
    for folder in path.ancestors() {
        if folder.try_exists()? {
            break;
        }
        missing.push(folder);
    }
    fs::create_dir_all(&path)?;
    for made in missing {
        made.parent().map_or(Ok(()), sync_names)?;
    }
    Ok(())
}

/// Makes the names in a folder durable.
pub(super) fn sync_names(dir: &Path) -> io::Result<()> {
    File::open(dir)?.sync_all()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_process_is_refused() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("made/on/the/way");
        let first = DataDir::open(&path).unwrap();
        let Err(refused) = DataDir::open(&path) else { panic!("opened twice") };
        let text = refused.to_string();
        assert!(text.contains(&first.path().display().to_string()), "{text}");
        let owner = format!("another confman process (PID {})", std::process::id());
        assert!(text.contains(&owner), "{text}");
        let _copy_in_a_child = first._lock.0.try_clone().unwrap();
        drop(first);
        DataDir::open(&path).unwrap();
    }

    #[test]
    fn a_file_is_not_a_data_directory() {
        let temp = tempfile::tempdir().unwrap();
        let file = temp.path().join("taken");
        fs::write(&file, "").unwrap();
        let Err(refused) = DataDir::open(&file) else { panic!("opened a file") };
        assert!(refused.to_string().contains("taken"), "{refused}");
    }

    #[test]
    fn no_path_leaves_the_directory() {
        let temp = tempfile::tempdir().unwrap();
        let dir = DataDir::open(temp.path()).unwrap();
        assert_eq!(dir.resolve("log/a.seg").unwrap(), dir.path().join("log/a.seg"));
        for bad in ["", "/", "/etc/passwd", "..", "a/../b", "a//b", "./a", "a/", "a\\b", "a\0", "LOCK"] {
            assert!(dir.resolve(bad).is_err(), "{bad:?}");
        }
    }
}
