//! The file of `--out`, and the hidden file beside it that says that `--exec` still has to succeed.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use confman_client::Mark;
use confman_core::base::WallTime;
use confman_real::replace::Replacement;
use confman_real::replace::rights::Rights;

use super::access::Access;
use super::content::Content;
use super::preview::Preview;
use crate::{Failure, output};

pub(super) struct OutFile<'a> {
    path: &'a Path,
    access: &'a Access,
    /// Set while the file has the values of a rollout, whose secrets may restrict it.
    overlay: Option<OverlayRights>,
}

struct OverlayRights {
    before: Rights,
    during: Rights,
}

impl<'a> OutFile<'a> {
    pub fn new(path: &'a Path, access: &'a Access) -> OutFile<'a> {
        OutFile { path, access, overlay: None }
    }

    /// Fails if something other than a file has taken its place.
    pub fn has(&self, content: &Content) -> Result<bool, Failure> {
        check_regular(self.path)?;
        Ok(fs::read(self.path).is_ok_and(|old| old == content.text.as_bytes()))
    }

    /// When the file was modified. `None` if writing `content` loses nothing: the file is missing, empty or the same.
    pub fn differs_since(&self, content: &Content) -> Option<WallTime> {
        if fs::read(self.path).is_ok_and(|old| old.is_empty() || old == content.text.as_bytes()) {
            return None;
        }
        let modified = fs::metadata(self.path).ok()?.modified().ok()?;
        Some(WallTime(modified.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as u64))
    }

    /// A copy of what [`OutFile::replace`] would write.
    pub fn preview(&self, content: &Content) -> Result<Preview, Failure> {
        let rights = self.next_rights(content);
        let preview = rights.and_then(|rights| Preview::new(self.path, &content.text, &rights));
        preview.map_err(|error| unwritable(self.path, &error))
    }

    /// Replaces a file that has this content, if it needs other rights.
    pub fn update_rights(&mut self, content: &Content, mark: &Mark) -> Result<(), Failure> {
        let current = Rights::of(self.path).map_err(|error| unwritable(self.path, &error))?;
        if self.access.wanted(self.without_overlay(&current), content.has_secrets) != current {
            return self.replace(content, mark, false);
        }
        if !mark.is_overlay() {
            self.overlay = None;
        }
        Ok(())
    }

    pub fn replace(&mut self, content: &Content, mark: &Mark, needs_exec: bool) -> Result<(), Failure> {
        self.write(content, mark, needs_exec).map_err(|error| unwritable(self.path, &error))
    }

    fn write(&mut self, content: &Content, mark: &Mark, needs_exec: bool) -> io::Result<()> {
        let old = self.old_rights()?;
        let replacement = Replacement::new(self.path, self.access.initial_mode(old.as_ref(), content.has_secrets))?;
        replacement.file().write_all(content.text.as_bytes())?;
        let applied = self.access.apply(replacement.file(), old.as_ref(), content.has_secrets)?;
        // This comes first, so that a process that is killed does not lose the command.
        let becomes_pending = needs_exec && !self.is_exec_pending();
        if becomes_pending {
            File::create_new(self.pending_path())?;
        }
        if let Err(error) = replacement.commit() {
            if becomes_pending {
                self.clear_exec_pending();
            }
            return Err(error);
        }
        applied.warning.into_iter().for_each(output::note);
        self.overlay = match old {
            Some(before) if mark.is_overlay() => Some(OverlayRights { before, during: applied.rights }),
            _ => None,
        };
        Ok(())
    }

    /// An empty file shows what the folder and the privileges of this process make of the wanted rights.
    fn next_rights(&self, content: &Content) -> io::Result<Rights> {
        let old = self.old_rights()?;
        let empty = Replacement::new(self.path, self.access.initial_mode(old.as_ref(), content.has_secrets))?;
        Ok(self.access.apply(empty.file(), old.as_ref(), content.has_secrets)?.rights)
    }

    /// The rights that the next file takes over. `None` if it is the first one.
    fn old_rights(&self) -> io::Result<Option<Rights>> {
        // The target of a link may rely on the rights of another folder.
        if self.path.is_symlink() {
            return Err(io::Error::other("it has become a symbolic link"));
        }
        match Rights::of(self.path) {
            Ok(current) => Ok(Some(self.without_overlay(&current).clone())),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// The rights from before a rollout come back, unless somebody has set others in the meantime.
    fn without_overlay<'b>(&'b self, current: &'b Rights) -> &'b Rights {
        match &self.overlay {
            Some(overlay) if overlay.during == *current => &overlay.before,
            _ => current,
        }
    }

    pub fn is_exec_pending(&self) -> bool {
        fs::symlink_metadata(self.pending_path()).is_ok()
    }

    /// If this fails, the command is only repeated.
    pub fn clear_exec_pending(&self) {
        let _ = fs::remove_file(self.pending_path());
    }

    fn pending_path(&self) -> PathBuf {
        let mut name = OsString::from(".");
        name.push(self.path.file_name().unwrap_or_default());
        name.push(".pending");
        self.path.with_file_name(name)
    }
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

fn unwritable(out: &Path, error: &io::Error) -> Failure {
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
