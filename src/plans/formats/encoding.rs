//! The text of a file: UTF-8, UTF-16, or ISO-8859-1 for Java properties.

use std::io;
use std::path::Path;

use super::{Problems, Source, detect};
use crate::base::text;

/// Decodes a file. Java properties that are not UTF-8 are ISO-8859-1, as for Java's `PropertyResourceBundle`.
pub fn decode(name: Option<&Path>, bytes: &[u8], source: Option<Source>) -> io::Result<(String, Problems)> {
    let is_properties = source.or_else(|| detect::by_name(name)) == Some(Source::Properties);
    let (text, mut warnings) = (unicode(bytes), Problems::default());
    let is_marked = [&b"\xef\xbb\xbf"[..], b"\xff\xfe", b"\xfe\xff"].iter().any(|mark| bytes.starts_with(mark));
    if !is_properties || is_marked || bytes.contains(&0) {
        return Ok((text?, warnings));
    }
    let is_utf8 = text.is_ok();
    let text = text.unwrap_or_else(|_| bytes.iter().copied().map(char::from).collect());
    let (is_doubtful, why): (fn(char) -> bool, _) = match is_utf8 {
        true => (|c| !c.is_ascii(), r"read as UTF-8, but some Java programs read ISO-8859-1: use \u escapes"),
        false => (
            |c| ('\u{80}'..'\u{a0}').contains(&c),
            "read as ISO-8859-1, which has control characters here: save the file as UTF-8",
        ),
    };
    let has_doubt = |line: &str| !line.trim_start().starts_with(['#', '!']) && line.contains(is_doubtful);
    if let Some(index) = text.lines().position(has_doubt) {
        warnings.add(index + 1, why);
    }
    Ok((text, warnings))
}

/// Decodes UTF-8 or UTF-16.
pub fn unicode(bytes: &[u8]) -> io::Result<String> {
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
            assert_eq!(unicode(bytes).ok().as_deref(), decoded, "{bytes:?}");
        }
    }
}
