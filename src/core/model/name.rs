use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, de};

use crate::base::Level;

/// A namespace: 1 to 8 segments of `[A-Za-z0-9][A-Za-z0-9._-]{0,63}` joined by `/`. Decoding fails for any other text.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub struct Namespace(Arc<str>);

/// A key: 1 to 512 bytes of printable characters, without a space at its ends. It has no empty, `.` or `..` segment
/// between its slashes, but may begin with one. Decoding fails for any other text. See also [`Key::level`].
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub struct Key(Arc<str>);

/// A name that breaks a rule. The message contains the rule.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidName(pub String);

impl Namespace {
    pub fn parse(text: &str) -> Result<Namespace, InvalidName> {
        let is_valid_segment = |segment: &str| {
            let mut bytes = segment.bytes();
            segment.len() <= 64
                && bytes.next().is_some_and(|b| b.is_ascii_alphanumeric())
                && bytes.all(|b| b.is_ascii_alphanumeric() || b"._-".contains(&b))
        };
        if text.split('/').count() > 8 || !text.split('/').all(is_valid_segment) {
            let rule = "a namespace is 1 to 8 segments joined by '/', each a letter or digit followed by up to 63 of A-Z a-z \
                        0-9 . _ -";
            return Err(InvalidName(rule.to_owned()));
        }
        Ok(Namespace(text.into()))
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The namespace directly above. `None` for a namespace of one segment.
    pub fn parent(&self) -> Option<Namespace> {
        self.0.rsplit_once('/').map(|(parent, _)| Namespace(parent.into()))
    }

    /// Whether this is `top`, or a namespace below it.
    pub fn is_within(&self, top: &Namespace) -> bool {
        self.0.strip_prefix(top.as_str()).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    }

    /// This namespace, and all namespaces above it.
    pub fn with_parents(&self) -> impl Iterator<Item = Namespace> + use<> {
        std::iter::successors(Some(self.clone()), Namespace::parent)
    }
}

impl std::borrow::Borrow<str> for Namespace {
    fn borrow(&self) -> &str {
        &self.0
    }
}

impl TryFrom<String> for Namespace {
    type Error = InvalidName;

    fn try_from(text: String) -> Result<Namespace, InvalidName> {
        Namespace::parse(&text)
    }
}

impl Key {
    pub fn parse(text: &str) -> Result<Key, InvalidName> {
        if let Some(bad) = text.chars().find(|c| !is_printable(*c)) {
            let rule = "a key has no control, invisible or direction characters";
            return Err(InvalidName(format!("invalid character U+{:04X} in a key: {rule}", u32::from(bad))));
        }
        if !(1..=512).contains(&text.len()) {
            return Err(InvalidName("a key has 1 to 512 bytes".to_owned()));
        }
        if text.starts_with(' ') || text.ends_with(' ') {
            return Err(InvalidName("a key has no space at its ends".to_owned()));
        }
        if text.strip_prefix('/').unwrap_or(text).split('/').any(|segment| matches!(segment, "" | "." | "..")) {
            return Err(InvalidName("a key has no empty, '.' or '..' segment, and no '/' at its end".to_owned()));
        }
        Ok(Key(text.into()))
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The lowest format level at which this is a valid key.
    pub fn level(&self) -> Level {
        let of_byte = |byte: u8| match byte {
            b'.' | b'_' | b'~' | b':' | b'@' | b'/' | b'-' => Level::FIRST,
            b'[' | b']' | b'+' | b',' => Level::LABELS,
            _ => Level::TEAMS,
        };
        let signs = self.0.bytes().filter(|byte| !byte.is_ascii_alphanumeric());
        signs.map(of_byte).fold(if self.0.starts_with('/') { Level::LABELS } else { Level::FIRST }, Level::max)
    }
}

/// What no key has: controls, white space but U+0020, format characters, default ignorable code points, blanks and
/// private use, as of Unicode 15. It is a part of the stored format, so it does not follow the tables of a library.
#[rustfmt::skip]
pub const UNPRINTABLE: &[(u32, u32)] = &[
    (0, 0x1f), (0x7f, 0xa0), (0xad, 0xad), (0x34f, 0x34f), (0x600, 0x605), (0x61c, 0x61c), (0x6dd, 0x6dd), (0x70f, 0x70f),
    (0x890, 0x891), (0x8e2, 0x8e2), (0x115f, 0x1160), (0x1680, 0x1680), (0x17b4, 0x17b5), (0x180b, 0x180f),
    (0x2000, 0x200f), (0x2028, 0x202f), (0x205f, 0x206f), (0x2800, 0x2800), (0x3000, 0x3000), (0x3164, 0x3164),
    (0xe000, 0xf8ff), (0xfdd0, 0xfdef), (0xfe00, 0xfe0f), (0xfeff, 0xfeff), (0xffa0, 0xffa0), (0xfff0, 0xffff),
    (0x110bd, 0x110bd), (0x110cd, 0x110cd), (0x13430, 0x1343f), (0x1bca0, 0x1bca3), (0x1d173, 0x1d17a),
    (0x1fffe, 0x1ffff), (0x2fffe, 0x2ffff), (0x3fffe, 0x10ffff),
];

fn is_printable(c: char) -> bool {
    matches!(c, ' '..='~') || !UNPRINTABLE.iter().any(|(first, last)| (*first..=*last).contains(&c.into()))
}

impl TryFrom<String> for Key {
    type Error = InvalidName;

    fn try_from(text: String) -> Result<Key, InvalidName> {
        Key::parse(&text)
    }
}

impl fmt::Display for Namespace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Parses a name without a copy of its text.
struct NameVisitor<T>(fn(&str) -> Result<T, InvalidName>);

impl<T> de::Visitor<'_> for NameVisitor<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a string")
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<T, E> {
        self.0(text).map_err(E::custom)
    }
}

impl<'de> Deserialize<'de> for Namespace {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Namespace, D::Error> {
        from.deserialize_str(NameVisitor(Namespace::parse))
    }
}

impl<'de> Deserialize<'de> for Key {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Key, D::Error> {
        from.deserialize_str(NameVisitor(Key::parse))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_follow_their_rules() {
        let long_segment = "a".repeat(64);
        for good in ["a", "teams/payments", "a/b/c/d/e/f/g/h", "9.x_y-z", long_segment.as_str()] {
            assert!(Namespace::parse(good).is_ok(), "{good}");
        }
        let too_long = "a".repeat(65);
        for bad in ["", "/", "a/", "/a", "a//b", "-", "a/-/b", ".a", "a b", "ä", "a/b/c/d/e/f/g/h/i", too_long.as_str()]
        {
            assert!(Namespace::parse(bad).is_err(), "{bad}");
        }
        let longest = "k".repeat(512);
        for good in ["a", "db.url", "a/b/c", "~x:@-", "...", longest.as_str()] {
            assert_eq!(Key::parse(good).map(|key| key.level()), Ok(Level::FIRST), "{good}");
        }
        for wider in ["routes[0].id", "/registry/a", "a+b,c"] {
            assert_eq!(Key::parse(wider).map(|key| key.level()), Ok(Level::LABELS), "{wider}");
        }
        for widest in ["%prod.x", "a.\"b.c\"", "cors[/**]", "a b", "größe", "名前"] {
            assert_eq!(Key::parse(widest).map(|key| key.level()), Ok(Level::TEAMS), "{widest}");
        }
        let too_long = "k".repeat(513);
        for bad in [
            "",
            "/",
            "//a",
            "a//b",
            "a/",
            "/../a",
            "../a",
            "a/./b",
            " a",
            "a ",
            "a\tb",
            "a\u{202e}",
            "a\u{200b}",
            too_long.as_str(),
        ] {
            assert!(Key::parse(bad).is_err(), "{bad}");
        }
    }

    /// Names from another node, from a log or from a row are checked like names from a client.
    #[test]
    fn decoding_an_invalid_name_fails() {
        let encoded = |text: &str| postcard::to_vec(text).expect("text");
        let (namespace, key) = (Namespace::parse("a/b").expect("a namespace"), Key::parse("k").expect("a key"));
        assert_eq!(postcard::to_vec(&namespace), Ok(encoded("a/b")));
        assert_eq!(postcard::from_bytes(&encoded("a/b")), Ok(namespace));
        assert_eq!(postcard::from_bytes(&encoded("k")), Ok(key));
        for bad in ["", "a\0b", "/", "a "] {
            assert!(postcard::from_bytes::<Namespace>(&encoded(bad)).is_err(), "{bad:?}");
            assert!(postcard::from_bytes::<Key>(&encoded(bad)).is_err(), "{bad:?}");
        }
    }
}
