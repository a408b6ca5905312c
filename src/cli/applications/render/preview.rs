//! The copy of a new file that `--check` gets.
//!
//! It must not be in the folder of the file, or below it: some programs load whatever appears there. But a check may need
//! the name of the file, and the files that it includes by relative paths. So a temporary folder mirrors the path of the
//! file, with a symbolic link for everything beside that path:
//!
//! ```text
//! SCRATCH/etc/nginx/nginx.conf     the copy
//! SCRATCH/etc/nginx/mime.types  -> /etc/nginx/mime.types
//! SCRATCH/etc/ssl               -> /etc/ssl
//! ```
//!
//! The copy has the rights of the new file, and each folder has those of its original. So the same users can read it.

use std::ffi::OsStr;
use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, symlink};
use std::path::{Path, PathBuf};
use std::{env, process};

use confman_real::Scratch;
use confman_real::replace::rights::Rights;
use confman_real::replace::{Replacement, folder_of};

use crate::output;

/// The links for each folder above that of the file. One like `/tmp` can have any number of unrelated files.
const OUTER_LINKS_MAX: usize = 10_000;

/// The copy is removed when this is dropped.
pub(super) struct Preview {
    pub path: PathBuf,
    _mirror: Option<Scratch>,
    _unnamed: Option<Replacement>,
}

impl Preview {
    pub fn new(out: &Path, text: &str, rights: &Rights) -> io::Result<Preview> {
        let folder = fs::canonicalize(folder_of(out))?;
        let out = folder.join(out.file_name().unwrap_or_default());
        for place in places(&folder) {
            if let Ok(preview) = Preview::in_mirror(&place, &out, text, rights) {
                return Ok(preview);
            }
        }
        Preview::unnamed(&out, text)
    }

    fn in_mirror(place: &Path, out: &Path, text: &str, rights: &Rights) -> io::Result<Preview> {
        let mirror = Scratch::new(place)?;
        let mirrored = |original: &Path| mirror.path().join(original.strip_prefix("/").unwrap_or(original));
        let path = mirrored(out);
        DirBuilder::new().recursive(true).mode(0o700).create(folder_of(&path))?;
        let mut copy = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path)?;
        copy.write_all(text.as_bytes())?;
        if rights.give_to(&copy)?.mode() & 0o100 != 0 {
            // The check may run a script, which a mount with `noexec` prevents.
            rustix::fs::access(&path, rustix::fs::Access::EXEC_OK)?;
        }
        // The outermost folder comes last. Until then, no other user can reach anything.
        for child in out.ancestors() {
            let Some(folder) = child.parent() else { break };
            let links_max = if child == out { usize::MAX } else { OUTER_LINKS_MAX };
            link_content(folder, &mirrored(folder), child.file_name().unwrap_or_default(), links_max)?;
            copy_rights(folder, &mirrored(folder))?;
        }
        Ok(Preview { path, _mirror: Some(mirror), _unnamed: None })
    }

    /// The last resort, if only the folder of the file is writable.
    fn unnamed(out: &Path, text: &str) -> io::Result<Preview> {
        const CAUSE: &str = "no temporary folder outside that of --out is writable (set TMPDIR)";
        let unnamed = Replacement::new(out, Replacement::PRIVATE)?;
        if unnamed.hidden_path().is_some() {
            return Err(io::Error::other(format!("--check needs a copy, and {CAUSE}")));
        }
        unnamed.file().write_all(text.as_bytes())?;
        output::note(&format!("--check gets a file without a name, because {CAUSE}"));
        let path = PathBuf::from(format!("/proc/{}/fd/{}", process::id(), unnamed.file().as_raw_fd()));
        Ok(Preview { path, _mirror: None, _unnamed: Some(unnamed) })
    }
}

/// Where to try a mirror of this folder, the best place first. `/dev/shm` keeps secrets off the disk.
fn places(folder: &Path) -> Vec<PathBuf> {
    let mut usual = Vec::from_iter(env::var_os("TMPDIR").map(PathBuf::from));
    usual.extend(["/dev/shm", "/tmp", "/var/tmp", "/run"].map(PathBuf::from));
    let mut places = Vec::from_iter(usual.iter().filter_map(|place| fs::canonicalize(place).ok()));
    // A check that runs as another user cannot enter a private folder.
    places.sort_by_cached_key(|place| fs::metadata(place).is_ok_and(|found| found.mode() & 0o011 == 0));
    let outer = Vec::from_iter(folder.ancestors().map(Path::to_owned));
    places.extend(outer.into_iter().rev());
    // No program loads all that is below the root.
    if folder.parent().is_some() {
        places.retain(|place| !place.starts_with(folder));
    }
    places
}

fn link_content(folder: &Path, mirror: &Path, except: &OsStr, links_max: usize) -> io::Result<()> {
    // A user may be allowed to pass through a folder, but not to list it.
    let Ok(entries) = fs::read_dir(folder) else { return Ok(()) };
    for entry in entries.flatten().take(links_max) {
        let name = entry.file_name();
        if name != except {
            match symlink(entry.path(), mirror.join(name)) {
                // A file that is being replaced can be listed twice.
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
                linked => linked?,
            }
        }
    }
    Ok(())
}

/// Only the owner may write to the mirror, so that it can be removed.
fn copy_rights(folder: &Path, mirror: &Path) -> io::Result<()> {
    let mirror = File::open(mirror)?;
    let own = mirror.metadata()?;
    let mut rights = Rights::of(folder)?;
    rights.set_mode(0o700 | (rights.mode() & 0o055));
    // A filter of system calls may kill a process for chown(2), so it is not called in vain.
    let is_group_like_others = !rights.has_acl() && (rights.mode() >> 3) & 0o7 == rights.mode() & 0o7;
    if is_group_like_others {
        rights.group = own.gid();
    }
    if own.uid() != 0 || (is_group_like_others && rights.mode() == 0o755) {
        rights.user = own.uid();
    }
    rights.give_to(&mirror).map(drop)
}
