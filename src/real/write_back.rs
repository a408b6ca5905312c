//! Gives a large file to the disk in small pieces while it is written. A sync of the log waits for all that the disk has
//! accepted before it, so one sync at the end of a large file would delay every write of a client.

use std::fs::File;
use std::io;

/// The size of a piece.
pub const BYTES: usize = 1 << 20;

/// To be called after a write of `bytes` that ends at the offset `end`. If that has completed a piece, waits until the
/// disk has the previous one, and gives it this one. Nothing becomes durable.
pub fn after(file: &File, bytes: usize, end: u64) -> io::Result<()> {
    // Also for a deleted file, such as that of a backup: the kernel would soon write all of it at once.
    if end % (BYTES as u64) < bytes as u64 { begin(file) } else { Ok(()) }
}

#[cfg(target_os = "linux")]
fn begin(file: &File) -> io::Result<()> {
    use std::os::fd::AsRawFd;

    let flags = libc::SYNC_FILE_RANGE_WAIT_BEFORE | libc::SYNC_FILE_RANGE_WRITE;
    // SAFETY: the call has no memory arguments, and the file is open. The length 0 means all of it.
    if unsafe { libc::sync_file_range(file.as_raw_fd(), 0, 0, flags) } == 0 {
        return Ok(());
    }
    let error = io::Error::last_os_error();
    // Some sandboxes lack the call, and pipes do not have it.
    let is_missing = matches!(error.raw_os_error(), Some(libc::ENOSYS | libc::EPERM | libc::EINVAL | libc::ESPIPE));
    if is_missing { Ok(()) } else { Err(error) }
}

#[cfg(not(target_os = "linux"))]
fn begin(_: &File) -> io::Result<()> {
    Ok(())
}
