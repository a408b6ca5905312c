use std::ops::Deref;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{fs, io};

use bytes::Bytes;
use confman_core::host::{BoxFuture, File, Files};

use super::data_dir::{DataDir, LOCK_FILE, sync_names};
use super::pool::{Pool, Strand};
use super::write_back;

/// The maximum length of one call of the kernel that writes zeros: a page.
const WRITE_BYTES_MAX: usize = 4096;

/// [`Files`] in a data directory on disk.
///
/// Each open file has its own queue: calls take effect in the order in which they are made, and a slow sync of one file
/// does not delay others. Operations on names share one queue.
pub(super) struct DiskFiles {
    dir: Arc<DataDir>,
    pool: Arc<Pool>,
    names: Arc<Strand>,
}

impl DiskFiles {
    pub fn new(dir: Arc<DataDir>, pool: Arc<Pool>) -> DiskFiles {
        let names = Strand::new(&pool);
        DiskFiles { dir, pool, names }
    }

    /// Runs `work` after all earlier operations on names.
    fn on_names<T: Send + 'static>(
        &self,
        path: &str,
        work: impl FnOnce(&DataDir, &str) -> io::Result<T> + Send + 'static,
    ) -> BoxFuture<'static, io::Result<T>> {
        let (dir, path) = (self.dir.clone(), path.to_owned());
        let done = self.names.run(move || work(&dir, &path).map_err(|error| name_path(error, &path)));
        Box::pin(async move { done.await? })
    }

    fn open_with(&self, path: &str, options: fs::OpenOptions) -> BoxFuture<'static, io::Result<Arc<dyn File>>> {
        let (dir, pool) = (self.dir.clone(), self.pool.clone());
        self.on_names(path, move |_, path| {
            let calls = Strand::new(&pool);
            let file = ClosedInBackground { file: Some(options.open(dir.resolve(path)?)?), calls: calls.clone() };
            let open = OpenFile { file, path: path.to_owned(), sync_failed: AtomicBool::new(false), _dir: dir };
            Ok(Arc::new(DiskFile { open: Arc::new(open), calls }) as Arc<dyn File>)
        })
    }
}

impl Files for DiskFiles {
    fn create(&self, path: &str) -> BoxFuture<'static, io::Result<Arc<dyn File>>> {
        let mut options = fs::OpenOptions::new();
        options.read(true).write(true).create_new(true);
        self.open_with(path, options)
    }

    fn open(&self, path: &str) -> BoxFuture<'static, io::Result<Arc<dyn File>>> {
        let mut options = fs::OpenOptions::new();
        options.read(true).write(true);
        self.open_with(path, options)
    }

    fn rename(&self, from: &str, to: &str) -> BoxFuture<'static, io::Result<()>> {
        let to = to.to_owned();
        self.on_names(from, move |dir, from| fs::rename(dir.resolve(from)?, dir.resolve(&to)?))
    }

    fn remove(&self, path: &str) -> BoxFuture<'static, io::Result<()>> {
        self.on_names(path, |dir, path| fs::remove_file(dir.resolve(path)?))
    }

    fn list(&self, dir: &str) -> BoxFuture<'static, io::Result<Vec<String>>> {
        self.on_names(dir, |root, dir| match list_files(&root.resolve_dir(dir)?) {
            Ok(mut names) => {
                names.retain(|name| !(dir.is_empty() && name == LOCK_FILE));
                Ok(names)
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
            Err(error) => Err(error),
        })
    }

    fn create_dir(&self, dir: &str) -> BoxFuture<'static, io::Result<()>> {
        self.on_names(dir, |root, dir| fs::create_dir_all(root.resolve_dir(dir)?))
    }

    fn sync_dir(&self, dir: &str) -> BoxFuture<'static, io::Result<()>> {
        self.on_names(dir, |root, dir| sync_names(&root.resolve_dir(dir)?))
    }

    fn free_bytes(&self) -> BoxFuture<'static, io::Result<u64>> {
        // Called before every commit. Therefore it does not switch threads: the kernel has these numbers in memory.
        Box::pin(std::future::ready(free_bytes(self.dir.path())))
    }
}

/// The names of the files in `dir`, sorted. Names that are not Unicode are skipped: confman creates none.
pub(super) fn list_files(dir: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for found in fs::read_dir(dir)? {
        let found = found?;
        if found.file_type()?.is_file()
            && let Ok(name) = found.file_name().into_string()
        {
            names.push(name);
        }
    }
    names.sort();
    Ok(names)
}

/// Up to `len` bytes from `offset`; fewer only at the end of the file.
pub(super) fn read_exactly(file: &fs::File, offset: u64, len: usize) -> io::Result<Bytes> {
    // Allocates only as much as the file has.
    let available = file.metadata()?.len().saturating_sub(offset);
    let mut bytes = vec![0; len.min(usize::try_from(available).unwrap_or(usize::MAX))];
    let mut filled = 0;
    while filled < bytes.len() {
        match file.read_at(&mut bytes[filled..], offset + filled as u64) {
            Ok(0) => break,
            Ok(read) => filled += read,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    bytes.truncate(filled);
    Ok(bytes.into())
}

/// The free space for unprivileged processes (`f_bavail`, without the reserve for root).
pub(super) fn free_bytes(dir: &Path) -> io::Result<u64> {
    let stats = rustix::fs::statvfs(dir)?;
    Ok(stats.f_bavail.saturating_mul(stats.f_frsize))
}

/// Adds the path to an error.
fn name_path(error: io::Error, path: &str) -> io::Error {
    io::Error::new(error.kind(), format!("{path}: {error}"))
}

struct DiskFile {
    open: Arc<OpenFile>,
    calls: Arc<Strand>,
}

/// Closing a deleted file frees its space. For a snapshot or a backup, that can take longer than an election timeout,
/// so it must not happen in the task that drops the file.
struct ClosedInBackground {
    file: Option<fs::File>,
    calls: Arc<Strand>,
}

impl Deref for ClosedInBackground {
    type Target = fs::File;

    fn deref(&self) -> &fs::File {
        self.file.as_ref().expect("only drop takes it")
    }
}

impl Drop for ClosedInBackground {
    fn drop(&mut self) {
        let file = self.file.take();
        self.calls.submit(move || drop(file));
    }
}

struct OpenFile {
    file: ClosedInBackground,
    path: String,
    /// After a failed sync, the kernel may have dropped the pages. A later successful sync would prove nothing.
    sync_failed: AtomicBool,
    /// Keeps the directory locked while a file is open.
    _dir: Arc<DataDir>,
}

impl OpenFile {
    fn sync(&self) -> io::Result<()> {
        if self.sync_failed.load(Ordering::SeqCst) {
            return Err(io::Error::other("an earlier sync failed: later ones cannot be trusted"));
        }
        self.file.sync_data().inspect_err(|_| self.sync_failed.store(true, Ordering::SeqCst))
    }
}

impl DiskFile {
    fn call<T: Send + 'static>(
        &self,
        work: impl FnOnce(&OpenFile) -> io::Result<T> + Send + 'static,
    ) -> BoxFuture<'static, io::Result<T>> {
        let open = self.open.clone();
        let done = self.calls.run(move || work(&open).map_err(|error| name_path(error, &open.path)));
        Box::pin(async move { done.await? })
    }
}

impl File for DiskFile {
    fn read_at(&self, offset: u64, len: usize) -> BoxFuture<'static, io::Result<Bytes>> {
        self.call(move |open| read_exactly(&open.file, offset, len))
    }

    fn write_at(&self, offset: u64, data: Bytes) -> BoxFuture<'static, io::Result<()>> {
        self.call(move |open| {
            // Zeros are preallocated space, which is overwritten later.
            // The kernel keeps what one call writes as one unit. Each later write of a few bytes would count as a write
            // of the whole unit, in its statistics and against the limit of unwritten data.
            let is_zeros = data.iter().all(|byte| *byte == 0);
            let mut at = offset;
            for piece in data.chunks(if is_zeros { WRITE_BYTES_MAX } else { write_back::BYTES }) {
                open.file.write_all_at(piece, at)?;
                at += piece.len() as u64;
                // The kernel reports an error only once.
                write_back::after(&open.file, piece.len(), at)
                    .inspect_err(|_| open.sync_failed.store(true, Ordering::SeqCst))?;
            }
            Ok(())
        })
    }

    fn sync(&self) -> BoxFuture<'static, io::Result<()>> {
        self.call(OpenFile::sync)
    }

    /// One job instead of two: each switch of threads costs about a third of a sync on a fast disk.
    fn write_and_sync(&self, offset: u64, data: Bytes) -> BoxFuture<'static, io::Result<()>> {
        self.call(move |open| {
            open.file.write_all_at(&data, offset)?;
            open.sync()
        })
    }

    fn truncate(&self, len: u64) -> BoxFuture<'static, io::Result<()>> {
        self.call(move |open| open.file.set_len(len))
    }

    fn len(&self) -> BoxFuture<'static, io::Result<u64>> {
        self.call(|open| Ok(open.file.metadata()?.len()))
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read;
    use std::os::fd::OwnedFd;
    use std::os::unix::net::UnixStream;

    use super::*;
    use crate::ProcessLifeline;
    use crate::priority::Priority;

    #[test]
    fn a_file_is_closed_by_the_pool() {
        let calls =
            Strand::new(&Pool::start("test", 1, Priority::Normal, Arc::new(ProcessLifeline::exiting())).unwrap());
        let (resume, paused) = std::sync::mpsc::channel();
        calls.submit(move || paused.recv().unwrap());
        // The other end of a socket shows when it is closed.
        let (file, mut other_end) = UnixStream::pair().unwrap();
        drop(ClosedInBackground { file: Some(OwnedFd::from(file).into()), calls });
        other_end.set_nonblocking(true).unwrap();
        assert_eq!(other_end.read(&mut [0]).unwrap_err().kind(), io::ErrorKind::WouldBlock);
        resume.send(()).unwrap();
        other_end.set_nonblocking(false).unwrap();
        assert_eq!(other_end.read(&mut [0]).unwrap(), 0);
    }
}
