use std::io;
use std::sync::Arc;

use bytes::Bytes;

use super::BoxFuture;

/// The files of a node's data directory.
///
/// Paths are relative and separated by `/`, like `log/0000000001.seg`. After a power loss, the bytes of a file are kept
/// if [`File::sync`] returned, and a created, renamed or removed name is kept if [`Files::sync_dir`] of its directory
/// returned. Everything else may be kept, lost, or kept in part (any subset of 512-byte sectors).
pub trait Files: Send + Sync {
    /// Creates an empty file for reading and writing. Fails with `AlreadyExists` if the name is taken.
    fn create(&self, path: &str) -> BoxFuture<'static, io::Result<Arc<dyn File>>>;
    /// Opens an existing file for reading and writing. Fails with `NotFound`.
    fn open(&self, path: &str) -> BoxFuture<'static, io::Result<Arc<dyn File>>>;
    /// Renames a file, replacing an existing file of that name.
    fn rename(&self, from: &str, to: &str) -> BoxFuture<'static, io::Result<()>>;
    /// Removes a file. Fails with `NotFound`.
    fn remove(&self, path: &str) -> BoxFuture<'static, io::Result<()>>;
    /// The names of the files in a directory, sorted. Empty if the directory does not exist. Not recursive.
    fn list(&self, dir: &str) -> BoxFuture<'static, io::Result<Vec<String>>>;
    /// Creates a directory and its parents, if they do not exist.
    fn create_dir(&self, dir: &str) -> BoxFuture<'static, io::Result<()>>;
    /// Makes the names in a directory durable. The data directory itself is `""`.
    fn sync_dir(&self, dir: &str) -> BoxFuture<'static, io::Result<()>>;
    /// The free space on this disk that the node may use, in bytes.
    fn free_bytes(&self) -> BoxFuture<'static, io::Result<u64>>;
}

/// An open file. Calls on one file take effect in the order in which they are made.
#[expect(clippy::len_without_is_empty, reason = "it would not be used")]
pub trait File: Send + Sync {
    /// Reads `len` bytes from `offset`, and fewer only at the end of the file.
    fn read_at(&self, offset: u64, len: usize) -> BoxFuture<'static, io::Result<Bytes>>;
    /// Writes all of `data` at `offset`. Extends the file if necessary, with zeros before `offset`.
    fn write_at(&self, offset: u64, data: Bytes) -> BoxFuture<'static, io::Result<()>>;
    /// Makes all bytes written before this call durable (fdatasync, with the length).
    fn sync(&self) -> BoxFuture<'static, io::Result<()>>;
    /// [`File::write_at`], and then [`File::sync`] if that succeeded, as a single call.
    fn write_and_sync(&self, offset: u64, data: Bytes) -> BoxFuture<'static, io::Result<()>> {
        let (write, sync) = (self.write_at(offset, data), self.sync());
        Box::pin(async move {
            write.await?;
            sync.await
        })
    }
    /// Shortens the file, or extends it with zeros.
    fn truncate(&self, len: u64) -> BoxFuture<'static, io::Result<()>>;
    /// The length in bytes.
    fn len(&self) -> BoxFuture<'static, io::Result<u64>>;
}
