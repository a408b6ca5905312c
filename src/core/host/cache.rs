//! The file in which a client keeps its last good configuration.

use std::io;

use super::BoxFuture;

/// One file that is read and replaced as a whole.
pub trait CacheFile: Send + Sync {
    /// The content. A missing file is [`io::ErrorKind::NotFound`].
    fn read(&self) -> BoxFuture<'_, io::Result<Vec<u8>>>;
    /// Replaces the content atomically. Only the owner can read the new file.
    fn replace(&self, content: Vec<u8>) -> BoxFuture<'_, io::Result<()>>;
}
