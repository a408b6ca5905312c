//! Replaces a file in one step, so that a reader or a crash sees all of the old content or all of the new.
//!
//! The crate `tempfile` is not used here. Its `persist` does not sync, and the new file has neither the owner nor the
//! permissions of the old one. For the random name that remains, it would add six packages to the feature `client`.

use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::path::Path;

/// Who may read a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Readers {
    Owner,
    /// Those of the old file. A new file gets the default permissions of the process.
    AsBefore,
}

/// Writes a hidden file beside `path`, syncs it, and renames it. A symbolic link at `path` is replaced, not followed.
pub fn replace_file(path: &Path, content: &[u8], readers: Readers) -> io::Result<()> {
    let name = path.file_name().ok_or_else(|| io::Error::new(io::ErrorKind::InvalidInput, "not a file name"))?;
    let random = getrandom::u32().map_err(|error| io::Error::other(error.to_string()))?;
    let hidden = path.with_file_name(format!(".{}.{random:08x}", name.to_string_lossy()));
    let old = fs::metadata(path).ok().filter(|_| readers == Readers::AsBefore);
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    if readers == Readers::Owner || old.is_some() {
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    }
    let mut file = options.write(true).create_new(true).open(&hidden)?;
    let mut write = || {
        if let Some(old) = &old {
            // Only root can give a file away. For others, the new file is their own.
            #[cfg(unix)]
            {
                use std::os::unix::fs::{MetadataExt, fchown};
                let _ =
                    fchown(&file, Some(old.uid()), Some(old.gid())).or_else(|_| fchown(&file, None, Some(old.gid())));
            }
            file.set_permissions(old.permissions())?;
        }
        file.write_all(content)?;
        file.sync_all()?;
        fs::rename(&hidden, path)
    };
    write().inspect_err(|_| _ = fs::remove_file(&hidden))
}
