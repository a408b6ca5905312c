//! Entries and transactions.

use std::collections::BTreeSet;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::base::{Level, LogId, WallTime};
use crate::model::{
    self as latest, Compare, ContentFilter, Digest, InvalidTxn, Key, Labels, Namespace, Tombstone, ValueType,
};
use crate::released::convert::{Convert, twin_enums, twin_structs};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Content {
    pub value: String,
    pub value_type: ValueType,
    pub labels: Option<Labels>,
    pub is_sealed: bool,
}

twin_structs!(Content { value, value_type, labels, is_sealed } added { is_resolved });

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

twin_enums!(Kind { String, Number, Boolean, Json, Yaml, Labelled(first, second), Sealed(first, second) });

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    pub namespace: Namespace,
    pub key: Key,
    pub content: Content,
    pub version: u64,
    pub revision: LogId,
    pub created_at: WallTime,
    pub updated_at: WallTime,
    pub updated_by: String,
}

twin_structs!(Entry { namespace, key, content: convert, version, revision, created_at, updated_at, updated_by });

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KeyState {
    Live(Entry),
    Deleted(Tombstone),
}

twin_enums!(KeyState { Live(it: convert), Deleted(it) });

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TxnOp {
    Set { namespace: Namespace, key: Key, content: Content },
    Delete { namespace: Namespace, key: Key },
}

twin_enums!(TxnOp { Set { namespace, key, content: convert }, Delete { namespace, key } });

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Txn {
    compare: Vec<Compare>,
    ops: Vec<TxnOp>,
}

impl Content {
    pub fn new(value: impl Into<String>, value_type: ValueType) -> Content {
        latest::Content::new(value, value_type).convert()
    }

    pub fn stored(&self, labels_before: Option<&Labels>) -> Content {
        self.converted().stored(labels_before).convert()
    }

    pub fn seal(&mut self, sealed: String) {
        self.value = sealed;
        self.is_sealed = true;
    }

    pub fn level(&self) -> Level {
        self.converted().level()
    }
}

impl Serialize for Content {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.converted().serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Content {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Content, D::Error> {
        Ok(latest::Content::deserialize(deserializer)?.convert())
    }
}

impl Kind {
    pub fn of(content: &Content) -> Kind {
        latest::Kind::of(&content.converted()).convert()
    }

    pub fn with(self, value: String) -> Content {
        self.convert().with(value).convert()
    }
}

impl ContentFilter {
    pub fn matches(&self, content: &Content) -> bool {
        self.selects(&content.converted())
    }
}

impl Digest {
    pub fn of_content(content: &Content) -> Digest {
        content.converted().digest()
    }
}

impl KeyState {
    pub fn revision(&self) -> LogId {
        self.converted().revision()
    }

    pub fn live(self) -> Option<Entry> {
        self.convert().live().convert()
    }
}

impl TxnOp {
    pub fn name(&self) -> (&Namespace, &Key) {
        let (TxnOp::Set { namespace, key, .. } | TxnOp::Delete { namespace, key }) = self;
        (namespace, key)
    }

    pub fn value_bytes(&self) -> usize {
        self.converted().value_bytes()
    }
}

impl Txn {
    pub fn new(compare: Vec<Compare>, ops: Vec<TxnOp>) -> Result<Txn, InvalidTxn> {
        Ok(latest::Txn::new(compare, ops.convert())?.convert())
    }

    pub fn level(&self) -> Level {
        self.converted().level()
    }

    pub fn namespaces(&self) -> BTreeSet<&Namespace> {
        let changed = self.ops.iter().map(|op| op.name().0);
        changed.chain(self.compare.iter().map(|compare| &compare.namespace)).collect()
    }

    pub fn compare(&self) -> &[Compare] {
        &self.compare
    }

    pub fn ops(&self) -> &[TxnOp] {
        &self.ops
    }

    pub(super) fn contents_mut(&mut self) -> Vec<(&Namespace, &Key, &mut Content)> {
        let mut contents = Vec::new();
        for op in &mut self.ops {
            if let TxnOp::Set { namespace, key, content } = op {
                contents.push((&*namespace, &*key, content));
            }
        }
        contents
    }
}

impl<'de> Deserialize<'de> for Txn {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Txn, D::Error> {
        Ok(latest::Txn::deserialize(deserializer)?.convert())
    }
}

impl Convert for Txn {
    type Twin = latest::Txn;

    fn convert(self) -> latest::Txn {
        latest::Txn::new(self.compare, self.ops.convert()).expect("it was checked when it was made")
    }
}

impl Convert for latest::Txn {
    type Twin = Txn;

    fn convert(self) -> Txn {
        Txn { compare: self.compare().to_vec(), ops: self.ops().to_vec().convert() }
    }
}
