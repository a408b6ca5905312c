//! Text from files and standard input, in UTF-8 or UTF-16.

use std::io::{self, Read};
use std::path::Path;

use crate::base::limits::BODY_BYTES_MAX;
use crate::cli::Failure;
use crate::formats::unicode;

/// The maximum size of a value, a transaction, a schema, a template or a file of settings: a request in UTF-16, with
/// as much white space.
const TEXT_BYTES_MAX: usize = 4 * BODY_BYTES_MAX;

pub(in crate::cli) fn file(path: &Path) -> io::Result<String> {
    text(std::fs::File::open(path)?)
}

pub(in crate::cli) fn stdin() -> io::Result<String> {
    text(io::stdin().lock())
}

fn text(from: impl Read) -> io::Result<String> {
    let mut bytes = Vec::new();
    if from.take(TEXT_BYTES_MAX as u64 + 1).read_to_end(&mut bytes)? > TEXT_BYTES_MAX {
        return Err(io::Error::other(format!("it has more than {} MiB", TEXT_BYTES_MAX >> 20)));
    }
    unicode(&bytes)
}

pub(in crate::cli) fn stdin_bytes() -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    io::stdin().lock().read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Standard input as the value or the body of one request.
pub(in crate::cli) fn stdin_of_request() -> Result<String, Failure> {
    let mut bytes = Vec::new();
    // One byte more than the limit is enough: the node refuses it with an explanation.
    let read = io::stdin().lock().take(BODY_BYTES_MAX as u64 + 1).read_to_end(&mut bytes);
    read.and_then(|_| unicode(&bytes)).map_err(|error| {
        let failure = Failure::invalid(format!("cannot read standard input: {error}"));
        let is_text = error.kind() != io::ErrorKind::InvalidData;
        if is_text { failure } else { failure.advise("Values are text: encode binary data, for example with base64") }
    })
}
