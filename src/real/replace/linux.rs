//! ACLs, and files without a name.

use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};

use rustix::buffer::spare_capacity;
use rustix::fs::{self, AtFlags, CWD, Mode, OFlags, XattrFlags};
use rustix::io::Errno;

/// The extended attribute with the ACL of a file.
const ACL: &str = "system.posix_acl_access";
/// The limit of the kernel for an extended attribute.
const ATTRIBUTE_BYTES_MAX: usize = 64 << 10;

/// `None` if that fails, or if [`link`] would fail because `/proc` is missing.
pub fn create_unnamed(folder: &Path, mode: u32) -> Option<File> {
    let flags = OFlags::TMPFILE | OFlags::WRONLY | OFlags::CLOEXEC;
    let file = File::from(fs::openat(CWD, folder, flags, Mode::from_raw_mode(mode)).ok()?);
    // Before Linux 6.0, file systems without ACLs ignore the umask here. A file with a name heeds it.
    let may_ignore_umask = fs::fstat(&file).ok()?.st_mode & 0o022 == 0o022;
    (path_in_proc(&file).exists() && !may_ignore_umask).then_some(file)
}

/// Gives a name to a file of [`create_unnamed`].
pub fn link(file: &File, name: &Path) -> io::Result<()> {
    Ok(fs::linkat(CWD, path_in_proc(file), CWD, name, AtFlags::SYMLINK_FOLLOW)?)
}

fn path_in_proc(file: &File) -> PathBuf {
    format!("/proc/self/fd/{}", file.as_raw_fd()).into()
}

/// The encoded ACL. It is empty if the file has none.
pub fn acl_of(path: &Path) -> io::Result<Vec<u8>> {
    let mut acl = Vec::with_capacity(ATTRIBUTE_BYTES_MAX);
    allow_missing(fs::getxattr(path, ACL, spare_capacity(&mut acl)))?;
    Ok(acl)
}

pub fn acl_of_open(file: &File) -> io::Result<Vec<u8>> {
    let mut acl = Vec::with_capacity(ATTRIBUTE_BYTES_MAX);
    allow_missing(fs::fgetxattr(file, ACL, spare_capacity(&mut acl)))?;
    Ok(acl)
}

/// Sets the ACL, and with it the permission bits of the mode.
pub fn set_acl(file: &File, acl: &[u8]) -> io::Result<()> {
    Ok(fs::fsetxattr(file, ACL, acl, XattrFlags::empty())?)
}

pub fn remove_acl(file: &File) -> io::Result<()> {
    Ok(fs::fremovexattr(file, ACL)?)
}

/// It is no error if the file has no ACL, or if its file system knows none.
fn allow_missing(result: Result<usize, Errno>) -> io::Result<()> {
    match result {
        Ok(_) | Err(Errno::NODATA | Errno::OPNOTSUPP | Errno::NOSYS) => Ok(()),
        Err(error) => Err(error.into()),
    }
}
