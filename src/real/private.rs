//! Folders that only their owner can use.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;

/// The rights of the group and of all others.
const NOT_OWNER: u32 = 0o077;

/// Makes all files and folders private that this process and its children create from now on, also in libraries.
pub fn create_only_private_files() {
    rustix::process::umask(rustix::fs::Mode::RWXG | rustix::fs::Mode::RWXO);
}

/// Closes a folder to everybody but its owner. `is_own` knows the names that Confman uses in it.
///
/// A folder that also has other files, like a home folder, keeps its rights. So does one of another user, like a volume
/// of Kubernetes. Then Confman's files in it are closed instead.
pub fn make_private(folder: &Path, is_own: impl Fn(&str) -> bool) -> io::Result<()> {
    let entries = fs::read_dir(folder)?.collect::<io::Result<Vec<_>>>()?;
    let (own, others): (Vec<_>, Vec<_>) =
        entries.iter().partition(|entry| is_own(&entry.file_name().to_string_lossy()));
    if others.iter().all(|entry| entry.file_name() == "lost+found") {
        close(folder)?;
    }
    own.iter().try_for_each(|entry| close(&entry.path()))
}

fn close(path: &Path) -> io::Result<()> {
    let found = fs::symlink_metadata(path)?;
    if found.is_symlink() || found.mode() & NOT_OWNER == 0 || found.uid() != rustix::process::geteuid().as_raw() {
        return Ok(());
    }
    match fs::set_permissions(path, Permissions::from_mode(found.mode() & 0o7777 & !NOT_OWNER)) {
        // Some file systems have no rights of their own, like shared folders of virtual machines.
        Err(error) if matches!(error.kind(), io::ErrorKind::PermissionDenied | io::ErrorKind::Unsupported) => Ok(()),
        changed => changed,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shared_folder_keeps_its_rights() {
        let folder = tempfile::tempdir().unwrap();
        let paths = [folder.path().to_owned(), folder.path().join("log"), folder.path().join("photos")];
        for path in &paths {
            fs::create_dir_all(path).unwrap();
            fs::set_permissions(path, Permissions::from_mode(0o755)).unwrap();
        }
        let modes = || paths.each_ref().map(|path| path.metadata().unwrap().mode() & 0o777);
        make_private(folder.path(), |name| name == "log").unwrap();
        assert_eq!(modes(), [0o755, 0o700, 0o755]);
        make_private(folder.path(), |_| true).unwrap();
        assert_eq!(modes(), [0o700; 3]);
    }
}
