//! The cache of a client, as a file on this machine.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use confman_core::host::{BoxFuture, CacheFile};
use tokio::task::spawn_blocking;

use super::replace::{Readers, replace_file};

/// The cache at this path. Its folder must exist. Its operations must run on a tokio runtime.
pub fn cache_file(path: impl Into<PathBuf>) -> Arc<dyn CacheFile> {
    Arc::new(LocalFile(path.into()))
}

struct LocalFile(PathBuf);

impl CacheFile for LocalFile {
    fn read(&self) -> BoxFuture<'_, io::Result<Vec<u8>>> {
        let path = self.0.clone();
        Box::pin(async move { spawn_blocking(move || check_regular(&path).and_then(|()| fs::read(&path))).await? })
    }

    fn replace(&self, content: Vec<u8>) -> BoxFuture<'_, io::Result<()>> {
        let path = self.0.clone();
        let replace = move || check_regular(&path).and_then(|()| replace_file(&path, &content, Readers::Owner));
        Box::pin(async move { spawn_blocking(replace).await? })
    }
}

/// Reading a pipe would block, and a device or a link must not be replaced.
fn check_regular(path: &Path) -> io::Result<()> {
    match fs::symlink_metadata(path) {
        Ok(found) if !found.is_file() => Err(io::Error::other("not a regular file")),
        _ => Ok(()),
    }
}
