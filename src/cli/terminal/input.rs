//! Text from files and standard input, in UTF-8 or UTF-16.

use std::io::{self, Read};
use std::path::Path;

use crate::base::limits::BODY_BYTES_MAX;
use crate::cli::Failure;
use crate::formats::unicode;

pub(in crate::cli) fn file(path: &Path) -> io::Result<String> {
    unicode(&std::fs::read(path)?)
}

pub(in crate::cli) fn stdin() -> io::Result<String> {
    unicode(&stdin_bytes()?)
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
