//! Replaces a file in one step, so that a reader or a crash sees all of the old content or all of the new.
//!
//! | file | contents |
//! |---|---|
//! | `rights.rs` | who may use a file, and how that passes to another file |
//! | `linux.rs` | ACLs, and files without a name |
//! | `portable.rs` | the same functions for other systems, and for the feature `client`, which lacks `rustix` |
//!
//! The crate `tempfile` is not used here. It cannot give a name to a file that has none, it neither syncs nor keeps
//! rights, and it would add six packages to the feature `client`.

#[cfg(all(target_os = "linux", feature = "node"))]
mod linux;
#[cfg(not(all(target_os = "linux", feature = "node")))]
mod portable;
#[cfg(unix)]
pub mod rights;

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

#[cfg(all(target_os = "linux", feature = "node"))]
use self::linux as system;
#[cfg(not(all(target_os = "linux", feature = "node")))]
use self::portable as system;

/// How much of the target's name a hidden name repeats. File systems allow 255 bytes in all.
const NAME_BYTES_MAX: usize = 200;

/// Who may read a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Readers {
    Owner,
    /// Those of the old file. A new file gets the default permissions of the process. An ACL is kept only on Linux, with
    /// the feature `node`.
    AsBefore,
}

/// Writes a new file beside `path`, syncs it, and renames it. A symbolic link at `path` is replaced, not followed.
pub fn replace_file(path: &Path, content: &[u8], readers: Readers) -> io::Result<()> {
    let keeps_rights = readers == Readers::AsBefore && path.exists();
    let is_private = readers == Readers::Owner || keeps_rights;
    let replacement = Replacement::new(path, if is_private { Replacement::PRIVATE } else { Replacement::DEFAULT })?;
    replacement.file().write_all(content)?;
    if keeps_rights {
        #[cfg(unix)]
        rights::Rights::of(path)?.give_to(replacement.file())?;
        #[cfg(not(unix))]
        replacement.file().set_permissions(fs::metadata(path)?.permissions())?;
    }
    replacement.commit()
}

/// A new file that has not replaced its target yet. It is removed when this is dropped.
pub struct Replacement {
    file: File,
    target: PathBuf,
    /// Its hidden name beside the target, while it has one.
    hidden: Option<PathBuf>,
}

impl Replacement {
    /// The mode of a file for its owner alone. It also masks the default ACL of the folder.
    pub const PRIVATE: u32 = 0o600;
    /// The mode that leaves the rights to the umask, or to the default ACL of the folder.
    pub const DEFAULT: u32 = 0o666;

    /// Creates an empty file. If the system can do that, the file has no name until it is complete. Then no program
    /// that reads the folder sees a part of it, and a killed process leaves nothing behind.
    pub fn new(target: &Path, mode: u32) -> io::Result<Replacement> {
        match system::create_unnamed(folder_of(target), mode) {
            Some(file) => Ok(Replacement { file, target: target.to_owned(), hidden: None }),
            None => Replacement::named(target, mode),
        }
    }

    /// Creates an empty file with a hidden name.
    pub fn named(target: &Path, mode: u32) -> io::Result<Replacement> {
        let hidden = hidden_name(target)?;
        let mut options = OpenOptions::new();
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, mode);
        #[cfg(not(unix))]
        let _ = mode;
        let file = options.write(true).create_new(true).open(&hidden)?;
        Ok(Replacement { file, target: target.to_owned(), hidden: Some(hidden) })
    }

    pub fn file(&self) -> &File {
        &self.file
    }

    /// `None` if the file has no name.
    #[cfg(feature = "program")]
    pub fn hidden_path(&self) -> Option<&Path> {
        self.hidden.as_deref()
    }

    /// Syncs the file, and puts it in the place of the target.
    pub fn commit(mut self) -> io::Result<()> {
        self.file.sync_all()?;
        // Only a rename replaces a file, and it needs a name.
        if self.hidden.is_none() {
            let hidden = hidden_name(&self.target)?;
            system::link(&self.file, &hidden)?;
            self.hidden = Some(hidden);
        }
        fs::rename(self.hidden.as_ref().expect("it has a name now"), &self.target)?;
        self.hidden = None;
        Ok(())
    }
}

impl Drop for Replacement {
    fn drop(&mut self) {
        if let Some(hidden) = &self.hidden {
            let _ = fs::remove_file(hidden);
        }
    }
}

/// The folder of a file, also if its path is only a name.
pub fn folder_of(file: &Path) -> &Path {
    match file.parent() {
        Some(folder) if !folder.as_os_str().is_empty() => folder,
        _ => Path::new("."),
    }
}

fn hidden_name(target: &Path) -> io::Result<PathBuf> {
    let name = target.file_name().ok_or_else(|| io::Error::new(io::ErrorKind::InvalidInput, "not a file name"))?;
    let name = name.to_string_lossy();
    let name = &name[..name.floor_char_boundary(NAME_BYTES_MAX)];
    let random = getrandom::u32().map_err(|error| io::Error::other(error.to_string()))?;
    Ok(target.with_file_name(format!(".{name}.{random:08x}.partial")))
}

#[cfg(all(test, target_os = "linux", feature = "node"))]
mod tests {
    use super::*;

    #[test]
    fn the_folder_shows_only_a_complete_file() {
        let folder = tempfile::tempdir().unwrap();
        let target = folder.path().join("€".repeat(85));
        let files = || fs::read_dir(&folder).unwrap().count();
        drop(Replacement::named(&target, Replacement::PRIVATE).unwrap());
        let replacement = Replacement::new(&target, Replacement::PRIVATE).unwrap();
        replacement.file().write_all(b"new").unwrap();
        assert_eq!(files(), 0);
        replacement.commit().unwrap();
        assert_eq!(files(), 1);
        assert_eq!(fs::read(&target).unwrap(), b"new");
    }
}
