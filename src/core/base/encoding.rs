//! Decodes the files that users provide.

use std::str::FromStr;

/// The encoding of files that have no byte order mark. The default is UTF-8.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Encoding(&'static encoding_rs::Encoding);

/// Bytes that are not valid in the encoding of this name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("it is not valid {0}")]
pub struct Malformed(&'static str);

impl Encoding {
    pub const UTF_8: Encoding = Encoding(encoding_rs::UTF_8);

    /// Decodes a file. A byte order mark of UTF-8 or UTF-16 overrides the encoding, and is not a part of the text.
    pub fn decode(self, bytes: &[u8]) -> Result<String, Malformed> {
        let (text, used, has_errors) = self.0.decode(bytes);
        if has_errors { Err(Malformed(used.name())) } else { Ok(text.into_owned()) }
    }
}

impl Default for Encoding {
    fn default() -> Encoding {
        Encoding::UTF_8
    }
}

/// Parses a label of the WHATWG Encoding Standard. Those of its encoding `replacement` are refused: it decodes nothing.
impl FromStr for Encoding {
    type Err = &'static str;

    fn from_str(label: &str) -> Result<Encoding, Self::Err> {
        let known = encoding_rs::Encoding::for_label_no_replacement(label.as_bytes());
        known.map(Encoding).ok_or("unsupported encoding: expected a label like windows-1252, shift_jis or utf-16le")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decode(label: &str, bytes: &[u8]) -> Result<String, Malformed> {
        label.parse::<Encoding>().expect(label).decode(bytes)
    }

    #[test]
    fn a_byte_order_mark_overrides_the_label() {
        for bytes in [&b"\xef\xbb\xbfa\xc3\xa4"[..], b"\xff\xfea\0\xe4\0", b"\xfe\xff\0a\0\xe4"] {
            for label in ["utf-8", "latin1", "utf-16le"] {
                assert_eq!(decode(label, bytes).as_deref(), Ok("aä"), "{label} {bytes:?}");
            }
        }
    }

    #[test]
    fn a_label_selects_the_encoding() {
        assert_eq!(decode("Latin1", b"\xe4\x80").as_deref(), Ok("ä€"));
        assert_eq!(decode("shift_jis", b"\x93\xfa").as_deref(), Ok("日"));
        assert_eq!(decode("utf-16be", b"\0a").as_deref(), Ok("a"));
        for label in ["", "utf-32", "replacement", "iso-2022-kr"] {
            assert!(label.parse::<Encoding>().is_err(), "{label}");
        }
    }

    #[test]
    fn malformed_bytes_are_refused() {
        assert_eq!(decode("utf-8", b"M\xfcller"), Err(Malformed("UTF-8")));
        assert_eq!(decode("utf-8", b"\xff\xfea"), Err(Malformed("UTF-16LE")));
        assert_eq!(decode("shift_jis", b"\x93"), Err(Malformed("Shift_JIS")));
    }
}
