//! Nodes send the error of a read in its released form. An erased value is a failure with a fixed text there.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::api::latest;
use crate::base::LogId;
use crate::model::{Key, Namespace};
use crate::released::api::ReadError;
use crate::released::convert::Convert;

/// No other failure begins with this text.
const ERASED: &str = "erased ";

pub(in crate::released) fn erased_text(namespace: &Namespace, key: &Key, revision: LogId) -> String {
    format!("{ERASED}{revision} {namespace}/-/{key}")
}

pub(in crate::released) fn parse_erased(text: &str) -> Option<latest::ReadError> {
    let (revision, name) = text.strip_prefix(ERASED)?.split_once(' ')?;
    let (namespace, key) = name.split_once("/-/")?;
    Some(latest::ReadError::Erased {
        namespace: Namespace::parse(namespace).ok()?,
        key: Key::parse(key).ok()?,
        revision: revision.parse().ok()?,
    })
}

impl Serialize for latest::ReadError {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.converted().serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for latest::ReadError {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        ReadError::deserialize(deserializer).map(Convert::convert)
    }
}
