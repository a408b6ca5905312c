//! A [`SchemaSet`] in a request between nodes: a map of texts, with its flag as one more key.

use std::collections::BTreeMap;

use confman_core::model::SchemaSet;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The texts of schemas, by their patterns.
type Texts = BTreeMap<String, String>;

/// Among [`Texts`], this says that formats are checked. No pattern is empty, and the frames have no other place for it.
const CHECKS_FORMATS: String = String::new();

fn texts_of(SchemaSet { mut texts, checks_formats }: SchemaSet) -> Texts {
    texts.extend((checks_formats && !texts.is_empty()).then_some((CHECKS_FORMATS, String::new())));
    texts
}

fn schemas_of(mut texts: Texts) -> SchemaSet {
    SchemaSet { checks_formats: texts.remove(&CHECKS_FORMATS).is_some(), texts }
}

pub(super) fn serialize<S: Serializer>(schemas: &SchemaSet, serializer: S) -> Result<S::Ok, S::Error> {
    texts_of(schemas.clone()).serialize(serializer)
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<SchemaSet, D::Error> {
    Texts::deserialize(deserializer).map(schemas_of)
}
