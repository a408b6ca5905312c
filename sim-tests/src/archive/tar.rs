//! Reads the regular files of a `.tar.gz` (POSIX, `pax`, "ustar Interchange Format").
//!
//! The paths in an archive of `confman debug` are short, so extensions for long ones are skipped like all other entries.

use std::io::{self, ErrorKind, Read};
use std::ops::Range;

use flate2::read::GzDecoder;

const BLOCK_BYTES: usize = 512;
/// The fields of a header.
const NAME: Range<usize> = 0..100;
const SIZE: Range<usize> = 124..136;
const TYPE: usize = 156;
const MAGIC: Range<usize> = 257..262;
/// Unpacked. The files of a node have about a megabyte, and a file that is given by mistake can have gigabytes.
const BYTES_MAX: u64 = 256 << 20;

/// The path and the content of each file.
pub(super) fn unpack(compressed: impl Read) -> io::Result<Vec<(String, Vec<u8>)>> {
    let mut bytes = Vec::new();
    GzDecoder::new(compressed).take(BYTES_MAX).read_to_end(&mut bytes)?;
    if bytes.len() as u64 == BYTES_MAX {
        return Err(invalid("it is too large"));
    }
    let mut files = Vec::new();
    let mut rest = bytes.as_slice();
    loop {
        let (header, after) = rest.split_at_checked(BLOCK_BYTES).ok_or_else(|| invalid("it ends early"))?;
        if header.iter().all(|byte| *byte == 0) {
            return Ok(files);
        }
        let size = usize::from_str_radix(text(&header[SIZE]).trim(), 8).ok().filter(|_| header[MAGIC] == *b"ustar");
        let size = size.ok_or_else(|| invalid("invalid tar header"))?;
        rest = after.get(size.next_multiple_of(BLOCK_BYTES)..).ok_or_else(|| invalid("it ends early"))?;
        if matches!(header[TYPE], b'0' | 0) {
            files.push((text(&header[NAME]), after[..size].to_vec()));
        }
    }
}

/// A field up to its first zero.
fn text(field: &[u8]) -> String {
    String::from_utf8_lossy(field.split(|byte| *byte == 0).next().unwrap_or_default()).into_owned()
}

fn invalid(why: &str) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, why)
}
