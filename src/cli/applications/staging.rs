//! The hidden files beside a rendered file: its next content, and the mark that `--exec` still has to succeed.

use std::ffi::OsString;
use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use tempfile::TempPath;

use super::access::Access;
use crate::cli::{Failure, output};
use crate::real::Readers;

/// A complete new file that has not replaced the old one yet. It is removed when this is dropped.
pub(super) struct Staged {
    pub path: TempPath,
    warning: Option<&'static str>,
}

impl Staged {
    /// A file that `is_checked` has the extension of `out`, from which some programs take the format.
    pub fn write(out: &Path, text: &str, access: &Access, readers: Readers, is_checked: bool) -> io::Result<Staged> {
        let old = fs::metadata(out).ok();
        let mode = if access.mode(old.as_ref(), readers).is_some() { 0o600 } else { 0o666 };
        let suffix = out.extension().filter(|_| is_checked).map(|it| format!(".{}", it.display())).unwrap_or_default();
        let mut builder = tempfile::Builder::new();
        builder.prefix(".confman-").suffix(&suffix).permissions(Permissions::from_mode(mode));
        let (mut file, path) = builder.tempfile_in(std::path::absolute(out)?.with_file_name(""))?.into_parts();
        let warning = access.apply(&file, old.as_ref(), readers)?;
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
        Ok(Staged { path, warning })
    }

    /// Replaces the old file. The mark comes first, so that a process that is killed does not lose the command.
    pub fn commit(self, out: &Path, needs_exec: bool) -> io::Result<()> {
        let adds_mark = needs_exec && !has_mark(out);
        if adds_mark {
            File::create_new(mark(out))?;
        }
        if let Err(failed) = self.path.persist(out) {
            if adds_mark {
                remove_mark(out);
            }
            return Err(failed.error);
        }
        self.warning.into_iter().for_each(output::note);
        Ok(())
    }
}

fn mark(out: &Path) -> PathBuf {
    out.with_file_name(OsString::from_iter([".".as_ref(), out.file_name().unwrap_or_default(), ".pending".as_ref()]))
}

pub(super) fn has_mark(out: &Path) -> bool {
    fs::symlink_metadata(mark(out)).is_ok()
}

/// A mark that cannot be removed only repeats the command.
pub(super) fn remove_mark(out: &Path) {
    let _ = fs::remove_file(mark(out));
}

/// Refuses what a rename would destroy.
pub(super) fn check_regular(out: &Path) -> Result<(), Failure> {
    let advice = match fs::symlink_metadata(out) {
        Ok(found) if found.is_symlink() => "It is a symbolic link: give --out the file that it points to",
        Ok(found) if found.is_dir() => "Name a file in this folder",
        Ok(found) if !found.is_file() => "Use --out - and redirect standard output",
        _ => return Ok(()),
    };
    Err(Failure::invalid(format!("--out {} is not a regular file", out.display())).advise(advice))
}

pub(super) fn unwritable(out: &Path, error: &io::Error) -> Failure {
    let failure = Failure::failed(format!("cannot write {}: {error}", out.display()));
    let advice = match error.kind() {
        ErrorKind::ResourceBusy | ErrorKind::CrossesDevices => {
            "A mounted file cannot be replaced by a rename: mount its folder instead"
        }
        ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem => {
            "The file is replaced by a rename, so its folder must be writable"
        }
        ErrorKind::NotFound => return failure.advise("Create its folder first"),
        _ => return failure,
    };
    failure.advise(format!("{advice}. Or render to another file, and copy that with --exec"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mounted_file_gets_advice() {
        let failure = unwritable(Path::new("a"), &io::Error::from_raw_os_error(libc::EBUSY));
        assert!(failure.to_string().contains("mount its folder"), "{failure}");
    }
}
