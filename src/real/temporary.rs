//! Private copies, for commands that must not change the original.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// A folder that only its owner can read. It is deleted when this is dropped.
pub struct TemporaryFolder(PathBuf);

impl TemporaryFolder {
    pub fn new(within: &Path) -> io::Result<TemporaryFolder> {
        // By default, others could read it.
        let folder = tempfile::Builder::new()
            .prefix("confman-")
            .permissions(Permissions::from_mode(0o700))
            .tempdir_in(within)?;
        // This type deletes it: its `Drop` is a part of the released API.
        Ok(TemporaryFolder(folder.keep()))
    }

    pub fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for TemporaryFolder {
    fn drop(&mut self) {
        // If this fails, the system cleans up its folder for temporary files.
        let _ = fs::remove_dir_all(&self.0);
    }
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
