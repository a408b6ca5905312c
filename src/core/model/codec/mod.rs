//! The bytes of the types that are not encoded as serde would derive it.
//!
//! Format level 4 put new operations, refusals and fields into the forms of level 3. Those bytes are frozen. Later levels
//! append variants and fields instead.

mod change_view;
mod operations;
mod refusals;
mod sentinel;

use serde::Serialize;
use serde::de::DeserializeOwned;

#[cfg(test)]
pub(super) use self::operations::ExtraOp;
pub use self::sentinel::{Sentinel, with_sentinels};
use super::{Applied, Denial, Op, Receipt};

with_sentinels!(Op, Denial, Applied, Receipt);

/// Implements the encoding of a [`Resource`](super::Resource) that got more fields after its first release.
///
/// `annexes!(TEAMS: [a, b])` lists the fields that each format level has added, oldest level first. They have
/// `#[serde(skip)]`. The fields of a level are its *annex*. The annexes follow the body, up to the last one in which a
/// field differs from its default. So older nodes can read a resource that uses no new field.
macro_rules! annexes {
    ($($level:ident: [$($field:ident),+]),+) => {
        fn body_level(&self) -> Level {
            let mut level = Self::KIND.level;
            $(if $(!$crate::model::codec::is_default(&self.$field))||+ {
                level = Level::$level;
            })+
            level
        }

        fn write_body(&self, body: &mut Vec<u8>) {
            $crate::model::codec::append(self, body);
            $(if self.body_level() >= Level::$level {
                $($crate::model::codec::append(&self.$field, body);)+
            })+
        }

        fn read_body(body: &mut &[u8]) -> Option<Self> {
            let mut resource: Self = $crate::model::codec::take(body)?;
            $(if !body.is_empty() {
                $(resource.$field = $crate::model::codec::take(body)?;)+
            })+
            Some(resource)
        }
    };
}

pub(super) use annexes;

pub(super) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// Encodes a value at the end of `bytes`.
pub(super) fn append(value: &impl Serialize, bytes: &mut Vec<u8>) {
    postcard::to_extend(value, bytes).expect("plain data into memory always encodes");
}

/// Decodes a value from the start of `bytes`, and leaves the rest there.
pub(super) fn take<T: DeserializeOwned>(bytes: &mut &[u8]) -> Option<T> {
    let (value, rest) = postcard::take_from_bytes(bytes).ok()?;
    *bytes = rest;
    Some(value)
}

pub(super) fn encoded_bytes(value: &impl Serialize) -> usize {
    postcard::serialized_size(value).expect("plain data always encodes")
}
