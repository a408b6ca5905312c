//! The results of reads, with released entries and change requests.

use serde::{Deserialize, Serialize};

use crate::api::{self as latest, ReadAnswer, UnreadEntries};
use crate::base::LogId;
use crate::model::{Key, Namespace, Record};
use crate::released::convert::{Convert, twin_enums, twin_structs};
use crate::released::keys::Difference;
use crate::released::model::{ChangeView, Entry, KeyState};

#[derive(Debug)]
pub struct ListAnswer {
    pub entries: Vec<Entry>,
    pub revision: Option<LogId>,
    pub changed: Option<LogId>,
    pub unread: Option<UnreadEntries>,
    pub next_cursor: Option<String>,
}

twin_structs!(ListAnswer { entries: convert, revision, changed, unread, next_cursor } added { ancestors });

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HistoryAnswer {
    pub states: Vec<KeyState>,
    pub applied: Option<LogId>,
    pub next_cursor: Option<String>,
}

twin_structs!(HistoryAnswer { states: convert, applied, next_cursor });

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiffAnswer {
    pub from: LogId,
    pub to: LogId,
    pub differences: Vec<Difference>,
    pub next_cursor: Option<String>,
}

twin_structs!(DiffAnswer { from, to, differences: convert, next_cursor });

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EntryPage {
    pub entries: Vec<Entry>,
    pub revision: LogId,
    pub next: Option<Key>,
}

twin_structs!(EntryPage { entries: convert, revision, next });

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Found {
    Record(Record),
    Change(Namespace, Box<ChangeView>),
}

twin_enums!(Found { Record(it), Change(first, second: convert) });

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct ResourcePage {
    pub found: Vec<Found>,
    pub next: Option<String>,
}

twin_structs!(ResourcePage { found: convert, next });

#[derive(Clone, Debug)]
pub struct Tree {
    pub index: u64,
    pub entries: Option<Vec<(Namespace, Entry)>>,
    pub version: Vec<u8>,
    /// The current tree, for its private fields.
    latest: latest::Tree,
}

impl ListAnswer {
    pub fn has_secrets(&self) -> bool {
        self.entries.iter().any(|entry| entry.content.is_sealed)
    }
}

impl Found {
    pub fn name(&self) -> &str {
        match self {
            Found::Record(record) => &record.id.name,
            Found::Change(_, change) => &change.id,
        }
    }
}

impl Tree {
    pub fn indexes(&self) -> impl Fn(&Entry) -> u64 + use<> {
        let index_of = self.latest.indexes();
        move |entry| index_of(&entry.converted())
    }
}

impl Convert for Tree {
    type Twin = latest::Tree;

    fn convert(self) -> latest::Tree {
        let mut tree = self.latest;
        tree.index = self.index;
        tree.entries = self.entries.convert();
        tree.version = self.version;
        tree
    }
}

impl Convert for latest::Tree {
    type Twin = Tree;

    fn convert(mut self) -> Tree {
        Tree { index: self.index, entries: self.entries.take().convert(), version: self.version.clone(), latest: self }
    }
}

impl<T: Convert> Convert for ReadAnswer<T> {
    type Twin = ReadAnswer<T::Twin>;

    fn convert(self) -> Self::Twin {
        ReadAnswer { applied: self.applied, value: self.value.convert() }
    }
}
