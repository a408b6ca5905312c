//! The content of an entry: the type that commands, transactions, rows, history and receipts embed.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::ValueType;
use crate::base::Level;

/// A value, with its type and labels.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Content {
    pub value: String,
    pub value_type: ValueType,
    /// `None` in a write keeps the existing labels. An entry without labels has `None`.
    pub labels: Option<Labels>,
    /// Whether it is a secret. `value` is then its encrypted form, which only fits its own namespace and key.
    pub is_sealed: bool,
    /// Whether `value` is plain text that was resolved from secrets, for one reader and with its rights. It counts as
    /// sealed. Such content is never stored or sent.
    pub is_resolved: bool,
}

/// Two more forms count as sealed, so that no code shows them by mistake. No encrypted value begins with these.
const ERASED: char = '#';
const CONCEALED: char = '!';

impl Content {
    pub fn new(value: impl Into<String>, value_type: ValueType) -> Content {
        Content { value: value.into(), value_type, labels: None, is_sealed: false, is_resolved: false }
    }

    /// The size of the value and of the labels.
    #[cfg(feature = "node")]
    pub fn text_bytes(&self) -> usize {
        let labels = self.labels.iter().flat_map(Labels::iter);
        self.value.len() + labels.map(|(name, value)| name.len() + value.len()).sum::<usize>()
    }

    /// The content that is stored if the entry had these labels before.
    pub fn stored(&self, labels_before: Option<&Labels>) -> Content {
        let labels = self.labels.as_ref().or(labels_before).filter(|labels| !labels.is_empty()).cloned();
        Content { value: self.value.clone(), labels, ..*self }
    }

    /// Replaces the value with its encrypted form.
    pub fn seal(&mut self, sealed: String) {
        (self.value, self.is_sealed, self.is_resolved) = (sealed, true, false);
    }

    /// Removes the value for good. The values of different revisions stay different.
    #[cfg(feature = "node")]
    pub fn erase(&mut self, revision: crate::base::LogId) {
        self.seal(format!("{ERASED}{revision}"));
    }

    pub fn is_erased(&self) -> bool {
        self.is_sealed && !self.is_resolved && self.value.starts_with(ERASED)
    }

    /// Makes an old plain value of a secret read like a secret. Reads do that: no entry is stored so.
    pub fn conceal(&mut self) {
        if !self.is_sealed {
            self.seal(format!("{CONCEALED}{}", self.value));
        }
    }

    /// The plain text, if it is only [concealed](Self::conceal).
    #[cfg(feature = "node")]
    pub fn unconcealed(&self) -> Option<&str> {
        self.value.strip_prefix(CONCEALED).filter(|_| self.is_sealed && !self.is_resolved)
    }

    /// Makes it a secret with this resolved text.
    #[cfg(feature = "node")]
    pub fn seal_resolved(&mut self, text: &str) {
        self.seal(text.to_owned());
        self.is_resolved = true;
    }

    /// The text of [`Self::seal_resolved`].
    #[cfg(feature = "node")]
    pub fn resolved_secret(&self) -> Option<&str> {
        self.is_resolved.then_some(&self.value)
    }

    /// The lowest format level whose nodes can read it.
    pub fn level(&self) -> Level {
        match self {
            Content { is_sealed: true, .. } => Level::ENVIRONMENTS,
            Content { labels: Some(_), .. } => Level::LABELS,
            _ => Level::FIRST,
        }
    }
}

/// Up to 16 short `name: value` pairs, in the order of their names. Decoding fails for labels that break a rule.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "BTreeMap<String, String>")]
pub struct Labels(BTreeMap<String, String>);

/// Labels that break a rule. The message says which one.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidLabels(String);

/// The maximum number of labels of an entry.
pub const LABELS_MAX: usize = 16;
/// The maximum length of a label's name, in bytes.
pub const LABEL_NAME_BYTES_MAX: usize = 64;
/// The maximum length of a label's value, in characters.
pub const LABEL_VALUE_CHARS_MAX: usize = 128;

impl TryFrom<BTreeMap<String, String>> for Labels {
    type Error = InvalidLabels;

    fn try_from(labels: BTreeMap<String, String>) -> Result<Labels, InvalidLabels> {
        if labels.len() > LABELS_MAX {
            return Err(InvalidLabels(format!("an entry has at most {LABELS_MAX} labels, not {}", labels.len())));
        }
        let is_name = |name: &str| {
            let mut bytes = name.bytes();
            name.len() <= LABEL_NAME_BYTES_MAX
                && bytes.next().is_some_and(|byte| byte.is_ascii_alphanumeric())
                && bytes.all(|byte| byte.is_ascii_alphanumeric() || b"._/-".contains(&byte))
        };
        if let Some(name) = labels.keys().find(|name| !is_name(name)) {
            return Err(InvalidLabels(format!(
                "invalid label name {name:?}: a letter or digit, followed by up to {} of A-Z a-z 0-9 . _ / -",
                LABEL_NAME_BYTES_MAX - 1
            )));
        }
        let is_value =
            |value: &str| value.chars().count() <= LABEL_VALUE_CHARS_MAX && !value.contains(char::is_control);
        if let Some((name, value)) = labels.iter().find(|(_, value)| !is_value(value)) {
            return Err(InvalidLabels(format!(
                "invalid value {value:?} of label {name}: up to {LABEL_VALUE_CHARS_MAX} characters, none of them a control character"
            )));
        }
        Ok(Labels(labels))
    }
}

impl Labels {
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl From<Labels> for BTreeMap<String, String> {
    fn from(labels: Labels) -> BTreeMap<String, String> {
        labels.0
    }
}

/// Selects entries by their content. The default matches all entries.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ContentFilter {
    pub value_type: Option<ValueType>,
    /// An entry must have all of these labels.
    pub labels: Vec<LabelFilter>,
}

impl ContentFilter {
    pub fn selects(&self, content: &Content) -> bool {
        let has = |filter: &LabelFilter| content.labels.as_ref().is_some_and(|labels| filter.matches(labels));
        self.value_type.is_none_or(|it| it == content.value_type) && self.labels.iter().all(has)
    }
}

/// A label that an entry must have: `name:value`, or `name` with any value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct LabelFilter {
    name: String,
    value: Option<String>,
}

impl LabelFilter {
    pub fn parse(text: &str) -> LabelFilter {
        match text.split_once(':') {
            Some((name, value)) => LabelFilter { name: name.to_owned(), value: Some(value.to_owned()) },
            None => LabelFilter { name: text.to_owned(), value: None },
        }
    }

    fn matches(&self, labels: &Labels) -> bool {
        labels.get(&self.name).is_some_and(|found| self.value.as_ref().is_none_or(|value| value == found))
    }
}

/// The encoding of type and labels. The first variants are those of [`ValueType`], so that content without labels has
/// the bytes that version 0.1.0 can read. A later member of [`Content`] gets a variant of its own, which includes all
/// previous members.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Kind {
    String,
    Number,
    Boolean,
    Json,
    Yaml,
    Labelled(ValueType, Labels),
    Sealed(ValueType, Option<Labels>),
}

impl Kind {
    pub fn of(content: &Content) -> Kind {
        match (&content.labels, content.value_type) {
            (labels, value_type) if content.is_sealed => Kind::Sealed(value_type, labels.clone()),
            (Some(labels), value_type) => Kind::Labelled(value_type, labels.clone()),
            (None, ValueType::String) => Kind::String,
            (None, ValueType::Number) => Kind::Number,
            (None, ValueType::Boolean) => Kind::Boolean,
            (None, ValueType::Json) => Kind::Json,
            (None, ValueType::Yaml) => Kind::Yaml,
        }
    }

    /// The content with this value.
    pub fn with(self, value: String) -> Content {
        let is_sealed = matches!(self, Kind::Sealed(..));
        let (value_type, labels) = match self {
            Kind::String => (ValueType::String, None),
            Kind::Number => (ValueType::Number, None),
            Kind::Boolean => (ValueType::Boolean, None),
            Kind::Json => (ValueType::Json, None),
            Kind::Yaml => (ValueType::Yaml, None),
            Kind::Labelled(value_type, labels) => (value_type, Some(labels)),
            Kind::Sealed(value_type, labels) => (value_type, labels),
        };
        Content { value, value_type, labels, is_sealed, is_resolved: false }
    }
}

impl Serialize for Content {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        assert!(!self.is_resolved, "a resolved secret stays on the node of its reader");
        (&self.value, Kind::of(self)).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Content {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Content, D::Error> {
        let (value, kind): (String, Kind) = Deserialize::deserialize(deserializer)?;
        Ok(kind.with(value))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::model::testing::content;

    proptest! {
        #[test]
        fn content_reads_back_and_is_unchanged_without_labels(content in content()) {
            let bytes = postcard::to_vec(&content).unwrap();
            prop_assert_eq!(postcard::from_bytes::<Content>(&bytes), Ok(content.clone()));
            if content.labels.is_none() {
                prop_assert_eq!(bytes, postcard::to_vec(&(&content.value, content.value_type)).unwrap());
            }
        }
    }

    #[test]
    fn labels_are_limited_in_number_and_length() {
        let parse = |name: &str, value: &str| Labels::try_from(BTreeMap::from([(name.to_owned(), value.to_owned())]));
        let (name, value) = ("n".repeat(64), "ä".repeat(128));
        for (name, value) in [("env", "prod"), ("example.org/team_a-1", ""), ("9", "a: b, c"), (&name, &value)] {
            assert!(parse(name, value).is_ok(), "{name}: {value}");
        }
        let (long_name, long_value) = ("n".repeat(65), "v".repeat(129));
        for (name, value) in
            [("", "v"), ("-a", "v"), ("a:b", "v"), ("a b", "v"), ("a", "x\ny"), (&long_name, "v"), ("a", &long_value)]
        {
            assert!(parse(name, value).is_err(), "{name}: {value}");
        }
        let many = |count: usize| (0..count).map(|n| (n.to_string(), String::new())).collect::<BTreeMap<_, _>>();
        assert!(Labels::try_from(many(LABELS_MAX)).is_ok());
        let error = Labels::try_from(many(LABELS_MAX + 1)).unwrap_err();
        assert_eq!(error.to_string(), "an entry has at most 16 labels, not 17");
    }
}
