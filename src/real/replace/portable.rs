//! The functions of `linux.rs` with the standard library alone: it has neither ACLs nor files without a name.

use std::fs::File;
use std::io;
use std::path::Path;

pub fn create_unnamed(_folder: &Path, _mode: u32) -> Option<File> {
    None
}

pub fn link(_file: &File, _name: &Path) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

#[cfg(unix)]
pub fn acl_of(_path: &Path) -> io::Result<Vec<u8>> {
    Ok(Vec::new())
}

#[cfg(unix)]
pub fn acl_of_open(_file: &File) -> io::Result<Vec<u8>> {
    Ok(Vec::new())
}

#[cfg(unix)]
pub fn set_acl(_file: &File, _acl: &[u8]) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

#[cfg(unix)]
pub fn remove_acl(_file: &File) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}
