//! Reads the regular files of a `.tar.gz`.

use std::io::{self, ErrorKind, Read};

use flate2::read::GzDecoder;

/// Unpacked. The files of a node have about a megabyte, and a file that is given by mistake can have gigabytes.
const BYTES_MAX: u64 = 256 << 20;

/// The path and the content of each file.
pub(super) fn unpack(compressed: impl Read) -> io::Result<Vec<(String, Vec<u8>)>> {
    // The checksum of gzip follows the end of the archive, so all of it is read first.
    let mut bytes = Vec::new();
    GzDecoder::new(compressed).take(BYTES_MAX).read_to_end(&mut bytes)?;
    if bytes.len() as u64 == BYTES_MAX {
        return Err(io::Error::new(ErrorKind::InvalidData, "it is too large"));
    }
    let mut files = Vec::new();
    for entry in tar::Archive::new(bytes.as_slice()).entries()? {
        let mut entry = entry?;
        if entry.header().entry_type().is_file() {
            let mut content = Vec::new();
            entry.read_to_end(&mut content)?;
            files.push((entry.path()?.to_string_lossy().into_owned(), content));
        }
    }
    Ok(files)
}
