//! Text from files and standard input, in UTF-8 or UTF-16.

use std::io::{self, Read};
use std::path::Path;

use super::Failure;
use crate::base::limits::BODY_BYTES_MAX;
use crate::base::text;

pub(super) fn file(path: &Path) -> io::Result<String> {
    decode(&std::fs::read(path)?)
}

pub(super) fn stdin() -> io::Result<String> {
    decode(&stdin_bytes()?)
}

pub(super) fn stdin_bytes() -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    io::stdin().lock().read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Standard input as the value or the body of one request.
pub(super) fn stdin_of_request() -> Result<String, Failure> {
    let mut bytes = Vec::new();
    // One byte more than the limit is enough: the node refuses it with an explanation.
    let read = io::stdin().lock().take(BODY_BYTES_MAX as u64 + 1).read_to_end(&mut bytes);
    read.and_then(|_| decode(&bytes)).map_err(|error| {
        let failure = Failure::invalid(format!("cannot read standard input: {error}"));
        let is_text = error.kind() != io::ErrorKind::InvalidData;
        if is_text { failure } else { failure.advise("Values are text: encode binary data, for example with base64") }
    })
}

pub(super) fn decode(bytes: &[u8]) -> io::Result<String> {
    if let Some(text) = from_utf16(bytes) {
        return Ok(text);
    }
    text(bytes).map(str::to_owned).map_err(|why| io::Error::new(io::ErrorKind::InvalidData, why))
}

/// Decodes UTF-16 with a byte order mark, as PowerShell and Notepad write it.
fn from_utf16(bytes: &[u8]) -> Option<String> {
    let unit = match bytes.get(..2)? {
        [0xff, 0xfe] => u16::from_le_bytes,
        [0xfe, 0xff] => u16::from_be_bytes,
        _ => return None,
    };
    let (pairs, rest) = bytes[2..].as_chunks();
    let units: Vec<u16> = pairs.iter().map(|pair| unit(*pair)).collect();
    String::from_utf16(&units).ok().filter(|_| rest.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn utf16_needs_a_byte_order_mark() {
        for (bytes, decoded) in [
            (&b"\xff\xfea\0=\0\xe4\0"[..], Some("a=\u{e4}")),
            (b"\xfe\xff\0a", Some("a")),
            (b"\xff\xfea", None),
            (b"a\0b\0", None),
            (b"\xef\xbb\xbfa", Some("a")),
        ] {
            assert_eq!(decode(bytes).ok().as_deref(), decoded, "{bytes:?}");
        }
    }
}
