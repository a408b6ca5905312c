use bytes::Bytes;
use confman_core::base::GroupId;
use confman_core::host::KeyRange;
use confman_core::model::{Key, Namespace};
use smallvec::SmallVec;

use super::Space;

/// Builds a key field by field. Most keys fit on the stack, and so need one allocation at the end.
pub(super) struct KeyWriter(SmallVec<u8, 96>);

impl KeyWriter {
    pub fn new(space: Space, group: GroupId) -> KeyWriter {
        let mut bytes = SmallVec::new();
        bytes.push(space as u8);
        bytes.extend_from_slice_copy(&group.0.to_be_bytes());
        KeyWriter(bytes)
    }

    /// Adds a complete name.
    pub fn name(mut self, name: &str) -> KeyWriter {
        debug_assert!(!name.as_bytes().contains(&0), "a name contains no zero byte");
        self.0.extend_from_slice_copy(name.as_bytes());
        self.0.push(0);
        self
    }

    /// Adds the beginning of a name. Names contain neither the byte 0, which ends them, nor the byte 1. So a zero byte
    /// in the prefix is replaced by 1, and the prefix matches no name.
    pub fn name_prefix(mut self, prefix: &str) -> KeyWriter {
        self.0.extend(prefix.bytes().map(|byte| byte.max(1)));
        self
    }

    /// The position right after `name`, before any longer or greater name, because every byte of a name is greater than
    /// 1.
    pub fn after_name(mut self, name: &str) -> KeyWriter {
        self.0.extend_from_slice_copy(name.as_bytes());
        self.0.push(1);
        self
    }

    pub fn u64(mut self, number: u64) -> KeyWriter {
        self.0.extend_from_slice_copy(&number.to_be_bytes());
        self
    }

    pub fn u32(mut self, number: u32) -> KeyWriter {
        self.0.extend_from_slice_copy(&number.to_be_bytes());
        self
    }

    pub fn done(self) -> Bytes {
        Bytes::copy_from_slice(&self.0)
    }

    /// All keys that begin with these fields.
    pub fn range_under(self) -> KeyRange {
        let end = next_after_prefix(&self.0);
        KeyRange { start: self.done(), end }
    }
}

/// The first key after all keys that begin with `prefix`.
fn next_after_prefix(prefix: &[u8]) -> Bytes {
    let mut end = prefix.to_vec();
    while end.last() == Some(&u8::MAX) {
        end.pop();
    }
    *end.last_mut().expect("a prefix starts with the byte of its space, which is below 255") += 1;
    end.into()
}

/// Decodes a key field by field. Each method returns `None` if the key does not have that field.
pub(super) struct KeyReader<'a>(&'a [u8]);

impl<'a> KeyReader<'a> {
    pub fn new(space: Space, group: GroupId, key: &'a [u8]) -> Option<KeyReader<'a>> {
        let rest = key.strip_prefix(&[space as u8])?.strip_prefix(&group.0.to_be_bytes())?;
        Some(KeyReader(rest))
    }

    pub fn text(&mut self) -> Option<&'a str> {
        let end = self.0.iter().position(|byte| *byte == 0)?;
        let (name, rest) = self.0.split_at(end);
        self.0 = &rest[1..];
        std::str::from_utf8(name).ok()
    }

    pub fn namespace(&mut self) -> Option<Namespace> {
        Namespace::parse(self.text()?).ok()
    }

    pub fn key(&mut self) -> Option<Key> {
        Key::parse(self.text()?).ok()
    }

    pub fn u64(&mut self) -> Option<u64> {
        let (bytes, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(u64::from_be_bytes(*bytes))
    }

    pub fn u32(&mut self) -> Option<u32> {
        let (bytes, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(u32::from_be_bytes(*bytes))
    }

    /// Returns `None` if there are more bytes.
    pub fn end(self) -> Option<()> {
        self.0.is_empty().then_some(())
    }
}

/// Names for the property tests. They use few letters, so that common prefixes and adjacent names are frequent.
#[cfg(test)]
pub(super) mod strategies {
    use proptest::prelude::*;

    use super::*;

    pub fn namespace() -> impl Strategy<Value = Namespace> {
        proptest::collection::vec("[a0][ab0._-]{0,3}", 1..4)
            .prop_map(|segments| Namespace::parse(&segments.join("/")).unwrap())
    }

    pub fn key() -> impl Strategy<Value = Key> {
        "[ab~:@._/-]{1,6}".prop_filter_map("not a key", |text| Key::parse(&text).ok())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_prefix_ends_before_the_next_one() {
        assert_eq!(next_after_prefix(&[2, 0]), Bytes::from_static(&[2, 1]));
        assert_eq!(next_after_prefix(&[2, 255, 255]), Bytes::from_static(&[3]));
    }
}
