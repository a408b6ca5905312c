//! Private copies, for commands that must not change the original.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use tempfile::TempDir;

/// A folder that only its owner can read. It is deleted when the result is dropped.
pub fn temporary_folder(within: &Path) -> io::Result<TempDir> {
    // By default, others could read it.
    tempfile::Builder::new().prefix("confman-").permissions(Permissions::from_mode(0o700)).tempdir_in(within)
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
