//! An index in memory from a key to the plain entries that may refer to it.
//!
//! Writes do not maintain it. The first search in a namespace scans that, and later ones read what has changed since.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::LogIndex;
use confman_core::base::limits::limits;
use confman_core::host::StoreError;
use confman_core::model::mentions::mentions;
use confman_core::model::{Entry, Key, Namespace, ValueType};

use super::{StateView, Steps, changes, config};

limits! {
    /// The size of the index of one namespace, and that of all others together.
    INDEX_BYTES_MAX: usize = 32 << 20;
    /// What a namespace or a mention takes in the index, besides its texts.
    OVERHEAD_BYTES: usize = 256;
}

/// The index of one replica. Its views must not go back.
#[derive(Default)]
pub struct ReferrerIndex {
    namespaces: BTreeMap<Namespace, Referrers>,
    bytes: usize,
}

/// The index of one namespace.
#[derive(Default)]
pub struct Referrers {
    /// The state that it describes. `None` before the first scan.
    at: Option<LogIndex>,
    by_mention: BTreeMap<String, BTreeSet<Key>>,
    by_referrer: BTreeMap<Key, Vec<String>>,
    bytes: usize,
    /// Whether mentions did not fit.
    pub is_partial: bool,
}

impl ReferrerIndex {
    /// Whether this index can describe the namespace without a scan.
    pub fn has(&self, namespace: &Namespace) -> bool {
        self.namespaces.contains_key(namespace)
    }

    /// The index of a namespace in this view.
    pub fn of(&mut self, view: &StateView, namespace: &Namespace) -> Result<&Referrers, StoreError> {
        let old = self.namespaces.remove(namespace);
        self.bytes -= old.as_ref().map_or(0, |old| old.bytes + OVERHEAD_BYTES.get());
        if self.bytes > INDEX_BYTES_MAX.get() {
            *self = ReferrerIndex::default();
        }
        let mut referrers = old.unwrap_or_default();
        if !referrers.catch_up(view, namespace)? {
            referrers = Referrers::scan(view, namespace)?;
        }
        referrers.at = view.applied().map(|applied| applied.index);
        self.bytes += referrers.bytes + OVERHEAD_BYTES.get();
        Ok(self.namespaces.entry(namespace.clone()).or_insert(referrers))
    }
}

impl Referrers {
    /// The entries with `${key}` or `${key:default}`. One may appear twice.
    pub fn to<'a>(&'a self, key: &Key) -> impl Iterator<Item = &'a Key> + use<'a> {
        // The semicolon follows the colon in ASCII.
        let with_default = self.by_mention.range(format!("{key}:")..format!("{key};")).map(|(_, keys)| keys);
        self.by_mention.get(key.as_str()).into_iter().chain(with_default).flatten()
    }

    fn scan(view: &StateView, namespace: &Namespace) -> Result<Referrers, StoreError> {
        let mut referrers = Referrers::default();
        let mut steps = Steps::new(config::range(view.group, namespace, "", None));
        while !steps.is_done() {
            for (row_key, row) in steps.next(view.raw(), usize::MAX)? {
                // Most rows need not be decoded.
                if row.contains(&b'$')
                    && let Some(entry) = view.listed(namespace, &row_key, &row, LogIndex(u64::MAX))?
                {
                    referrers.add(&entry);
                }
            }
        }
        Ok(referrers)
    }

    /// Reads the entries that have changed. Returns false if a scan is necessary or cheaper.
    fn catch_up(&mut self, view: &StateView, namespace: &Namespace) -> Result<bool, StoreError> {
        let Some(at) = self.at else { return Ok(false) };
        let Some(changed) = view.list_changed(Some(namespace))? else { return Ok(false) };
        if changed.index <= at {
            return Ok(true);
        }
        let has_room_again = self.is_partial && self.bytes < INDEX_BYTES_MAX.get() / 2;
        if has_room_again || view.floor().is_some_and(|floor| at < floor.index) {
            return Ok(false);
        }
        let mut rows_left = view.namespace(namespace)?.map_or(0, |state| state.entries);
        let mut steps = Steps::new(changes::range(view.group, at.next(), changed.index));
        while !steps.is_done() {
            for (_, row) in steps.next(view.raw(), usize::MAX)? {
                if rows_left == 0 {
                    return Ok(false);
                }
                rows_left -= 1;
                let (of, key) = changes::decode(&row).map_err(|e| view.unreadable(e))?;
                if of == *namespace {
                    self.remove(&key);
                    view.read_entry(namespace, &key)?.iter().for_each(|entry| self.add(entry));
                }
            }
        }
        Ok(true)
    }

    fn add(&mut self, Entry { key, content, .. }: &Entry) {
        if content.is_sealed || content.value_type != ValueType::String {
            return;
        }
        for mention in mentions(&content.value) {
            if self.bytes > INDEX_BYTES_MAX.get() {
                self.is_partial = true;
                return;
            }
            if self.by_mention.entry(mention.to_owned()).or_default().insert(key.clone()) {
                self.by_referrer.entry(key.clone()).or_default().push(mention.to_owned());
                self.bytes += size(key, mention);
            }
        }
    }

    fn remove(&mut self, key: &Key) {
        for mention in self.by_referrer.remove(key).unwrap_or_default() {
            self.bytes -= size(key, &mention);
            let keys = self.by_mention.get_mut(&mention).expect("both maps have each mention");
            keys.remove(key);
            if keys.is_empty() {
                self.by_mention.remove(&mention);
            }
        }
    }
}

fn size(referrer: &Key, mention: &str) -> usize {
    2 * (referrer.as_str().len() + mention.len()) + OVERHEAD_BYTES.get()
}
