//! Read-only access to the files of a folder. Nothing is created, changed or removed.

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use confman_core::host::{self, BoxFuture, Files};

use super::OpenError;
use super::data_dir::{LOCK_FILE, Locked, owner, plain_path};
use super::files::{free_bytes, list_files, read_exactly};

/// Read-only access to a folder.
pub fn read_only_folder(folder: &Path) -> Arc<dyn Files> {
    Arc::new(ReadOnlyFiles { folder: folder.to_owned(), _lock: None })
}

/// Read-only access to a data directory. It is locked, so that no node can start there. Fails if a node is running
/// there. A copy of a data directory may lack the lock file, and is accepted as it is.
pub fn read_only_data_dir(dir: &Path) -> Result<Arc<dyn Files>, OpenError> {
    let not_usable = |source| OpenError::DataDir { dir: dir.to_owned(), source };
    fs::read_dir(dir).map_err(not_usable)?;
    let lock = match OpenOptions::new().read(true).open(dir.join(LOCK_FILE)) {
        Ok(lock) => Some(lock),
        Err(error) if error.kind() == io::ErrorKind::NotFound => None,
        Err(error) => return Err(not_usable(error)),
    };
    match lock.as_ref().map(File::try_lock) {
        None | Some(Ok(())) => Ok(Arc::new(ReadOnlyFiles { folder: dir.to_owned(), _lock: lock.map(Locked) })),
        Some(Err(TryLockError::WouldBlock)) => Err(OpenError::DataDirLocked { dir: dir.to_owned(), owner: owner(dir) }),
        Some(Err(TryLockError::Error(error))) => Err(not_usable(error)),
    }
}

struct ReadOnlyFiles {
    folder: PathBuf,
    _lock: Option<Locked>,
}

impl ReadOnlyFiles {
    fn resolve(&self, path: &str) -> io::Result<PathBuf> {
        if path.is_empty() { Ok(self.folder.clone()) } else { plain_path(path).map(|path| self.folder.join(path)) }
    }
}

fn refused<T: Send + 'static>(path: &str) -> BoxFuture<'static, io::Result<T>> {
    let why = format!("{path}: opened as read-only");
    Box::pin(std::future::ready(Err(io::Error::new(io::ErrorKind::PermissionDenied, why))))
}

fn done<T: Send + 'static>(outcome: io::Result<T>) -> BoxFuture<'static, io::Result<T>> {
    Box::pin(std::future::ready(outcome))
}

impl Files for ReadOnlyFiles {
    fn create(&self, path: &str) -> BoxFuture<'static, io::Result<Arc<dyn host::File>>> {
        refused(path)
    }

    fn open(&self, path: &str) -> BoxFuture<'static, io::Result<Arc<dyn host::File>>> {
        let open = || {
            let path = self.resolve(path)?;
            let file = File::open(&path)?;
            if file.metadata()?.is_dir() {
                return Err(io::Error::from(io::ErrorKind::IsADirectory));
            }
            Ok(Arc::new(ReadOnlyFile(file)) as Arc<dyn host::File>)
        };
        done(open())
    }

    fn rename(&self, from: &str, _to: &str) -> BoxFuture<'static, io::Result<()>> {
        refused(from)
    }

    fn remove(&self, path: &str) -> BoxFuture<'static, io::Result<()>> {
        refused(path)
    }

    fn list(&self, dir: &str) -> BoxFuture<'static, io::Result<Vec<String>>> {
        done(self.resolve(dir).and_then(|dir| match list_files(&dir) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
            listed => listed,
        }))
    }

    fn create_dir(&self, dir: &str) -> BoxFuture<'static, io::Result<()>> {
        refused(dir)
    }

    fn sync_dir(&self, dir: &str) -> BoxFuture<'static, io::Result<()>> {
        refused(dir)
    }

    fn free_bytes(&self) -> BoxFuture<'static, io::Result<u64>> {
        done(free_bytes(&self.folder))
    }
}

struct ReadOnlyFile(File);

impl host::File for ReadOnlyFile {
    fn read_at(&self, offset: u64, len: usize) -> BoxFuture<'static, io::Result<Bytes>> {
        done(read_exactly(&self.0, offset, len))
    }

    fn write_at(&self, _offset: u64, _data: Bytes) -> BoxFuture<'static, io::Result<()>> {
        refused("a file")
    }

    fn sync(&self) -> BoxFuture<'static, io::Result<()>> {
        refused("a file")
    }

    fn truncate(&self, _len: u64) -> BoxFuture<'static, io::Result<()>> {
        refused("a file")
    }

    fn len(&self) -> BoxFuture<'static, io::Result<u64>> {
        done(self.0.metadata().map(|about| about.len()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn files_can_be_read_but_not_changed() {
        let temp = tempfile::tempdir().unwrap();
        fs::create_dir(temp.path().join("log")).unwrap();
        fs::write(temp.path().join("log/a"), "0123456789").unwrap();
        let files = read_only_folder(temp.path());
        assert_eq!(files.list("log").await.unwrap(), ["a"]);
        assert!(files.list("nothing").await.unwrap().is_empty());
        let file = files.open("log/a").await.unwrap();
        assert_eq!(file.read_at(3, 4).await.unwrap(), "3456");
        assert_eq!(file.read_at(8, 99).await.unwrap(), "89");
        assert!(file.write_at(0, Bytes::from_static(b"x")).await.is_err());
        for refused in [files.remove("log/a").await, files.create_dir("x").await, files.rename("log/a", "b").await] {
            assert_eq!(refused.unwrap_err().kind(), io::ErrorKind::PermissionDenied);
        }
        assert!(files.open("../a").await.is_err());
        assert_eq!(fs::read_dir(temp.path()).unwrap().count(), 1);
    }

    #[test]
    fn a_directory_in_use_is_refused_and_a_copy_is_accepted() {
        let temp = tempfile::tempdir().unwrap();
        let node = super::super::data_dir::DataDir::open(temp.path()).unwrap();
        assert!(matches!(read_only_data_dir(temp.path()), Err(OpenError::DataDirLocked { .. })));
        drop(node);
        let held = read_only_data_dir(temp.path()).unwrap();
        assert!(super::super::data_dir::DataDir::open(temp.path()).is_err(), "no node can start in the meantime");
        drop(held);
        fs::remove_file(temp.path().join(LOCK_FILE)).unwrap();
        read_only_data_dir(temp.path()).unwrap();
        assert!(!temp.path().join(LOCK_FILE).exists(), "nothing was created");
        assert!(read_only_data_dir(&temp.path().join("nowhere")).is_err());
    }
}
