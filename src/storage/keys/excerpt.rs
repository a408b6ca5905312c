//! Reads the entries that decide the warnings of a write. The work depends on the write, not on the size of a namespace.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use confman_core::base::limits::limits;
use confman_core::host::{Direction, StoreError};
use confman_core::model::mentions::mentioned_keys;
use confman_core::model::{Entry, Key, MEMBER_SEPARATORS, Namespace, NamespaceState, ValueType};
use serde::{Deserialize, Serialize};

use super::view::entry_bytes;
use super::{Lineage, ReferrerIndex, StateView, config};

limits! {
    /// The keys, the size and the point reads of one excerpt.
    KEYS_MAX: usize = 4096;
    BYTES_MAX: usize = 16 << 20;
    READS_MAX: usize = 200_000;
    /// The entries that refer to the written ones, also through others.
    REFERRERS_MAX: usize = 256;
    /// A longer value may make an entry that refers to it too large.
    HARMLESS_VALUE_BYTES_MAX: usize = 4096;
}

/// The keys that an excerpt starts from. They are sent between nodes, so they include no value.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ExcerptKeys {
    written: BTreeSet<Key>,
    /// The written keys whose referrers may break.
    endangered: BTreeSet<Key>,
    /// The keys that the new values may refer to, or that may enclose the written ones.
    mentioned: BTreeSet<Key>,
    /// Whether they have too many references to list.
    mentions_more: bool,
}

impl ExcerptKeys {
    pub fn delete(&mut self, key: Key) {
        self.endangered.insert(key.clone());
        self.written.insert(key);
    }

    /// A plan does not see the references in a secret.
    pub fn set_secret(&mut self, key: Key) {
        self.written.insert(key);
    }

    pub fn set(&mut self, key: Key, text: &str) {
        // An empty value makes `${key:-default}` take its default, which may be broken.
        let has_harmless_size = !text.trim().is_empty() && text.len() <= HARMLESS_VALUE_BYTES_MAX.get();
        if !has_harmless_size || mentioned_keys(text).next().is_some() {
            self.endangered.insert(key.clone());
        }
        self.written.insert(key);
        let mut names = mentioned_keys(text);
        let room = KEYS_MAX.get().saturating_sub(self.mentioned.len());
        self.mentioned.extend(names.by_ref().take(room).filter_map(|name| Key::parse(name).ok()));
        self.mentions_more |= names.next().is_some();
    }

    /// Adds a key that is read, although it is not written.
    pub fn mention(&mut self, name: &str) {
        if self.mentioned.len() < KEYS_MAX.get() {
            self.mentioned.extend(Key::parse(name).ok());
        } else {
            self.mentions_more = true;
        }
    }

    pub fn needs_referrers(&self) -> bool {
        !self.endangered.is_empty()
    }
}

/// Some keys in a family of namespaces, at one revision. It is sent between nodes.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Excerpt {
    pub namespaces: Vec<NamespaceState>,
    /// The entries of each namespace. If one of its parents is not in the excerpt, they include the inherited ones.
    pub entries: BTreeMap<Namespace, Vec<Entry>>,
    /// The keys that were read in all namespaces.
    pub keys: BTreeSet<Key>,
    /// Whether it has all that was asked for.
    pub is_complete: bool,
}

/// Makes one [`Excerpt`].
pub struct ExcerptReader<'a> {
    view: &'a StateView,
    excerpt: Excerpt,
    /// Each namespace of the excerpt reads its entries from one of these lineages.
    lineages: Vec<Lineage>,
    wanted: BTreeSet<Key>,
    unread: VecDeque<Key>,
    reads_left: usize,
}

impl<'a> ExcerptReader<'a> {
    pub fn new(view: &'a StateView, namespaces: Vec<NamespaceState>) -> Result<ExcerptReader<'a>, StoreError> {
        let paths = BTreeSet::from_iter(namespaces.iter().map(|namespace| &namespace.path));
        let mut lineages = Vec::new();
        for namespace in &namespaces {
            let Some(mut lineage) = view.lineage(&namespace.path, None)? else { continue };
            if namespace.parents.iter().all(|parent| paths.contains(parent)) {
                lineage.namespaces.truncate(1);
            }
            lineages.push(lineage);
        }
        Ok(ExcerptReader {
            view,
            excerpt: Excerpt { namespaces, is_complete: true, ..Excerpt::default() },
            lineages,
            wanted: BTreeSet::new(),
            unread: VecDeque::new(),
            reads_left: READS_MAX.get(),
        })
    }

    /// Reads the keys, their referrers if there is an index, their other spellings, and what all of those refer to.
    pub fn read(mut self, keys: &ExcerptKeys, index: Option<&mut ReferrerIndex>) -> Result<Excerpt, StoreError> {
        let sources = BTreeSet::from_iter(self.lineages.iter().flat_map(|lineage| lineage.namespaces.clone()));
        keys.written.iter().chain(&keys.mentioned).for_each(|key| self.want(key));
        self.excerpt.is_complete &= !keys.mentions_more;
        if let Some(index) = index {
            self.want_referrers(index, &sources, &keys.endangered)?;
        }
        // The other half remains for the entries.
        let mut seeks_left = self.reads_left / 2;
        self.reads_left -= seeks_left;
        for source in &sources {
            for key in &keys.written {
                self.view.spellings(source, key, &mut seeks_left)?.iter().for_each(|other| self.want(other));
            }
        }
        // A member of a `json` value may override an inherited secret.
        let parents: BTreeSet<Namespace> =
            self.excerpt.namespaces.iter().flat_map(|state| state.parents.clone()).collect();
        let hidden = self.lineages.iter().flat_map(|lineage| &lineage.namespaces[1..]);
        let ancestors: BTreeSet<Namespace> = hidden.cloned().chain(parents).collect();
        for ancestor in &ancestors {
            for key in &keys.written {
                self.secrets_within(ancestor, key, &mut seeks_left)?.iter().for_each(|secret| self.want(secret));
            }
        }
        self.read_wanted()?;
        self.excerpt.is_complete &= seeks_left > 0 && self.excerpt.keys.len() == self.wanted.len();
        Ok(self.excerpt)
    }

    /// The keys of the secrets of a namespace that `outer` encloses. Each row reduces `reads_left`.
    fn secrets_within(
        &self,
        namespace: &Namespace,
        outer: &Key,
        reads_left: &mut usize,
    ) -> Result<Vec<Key>, StoreError> {
        let view = self.view;
        let mut secrets = Vec::new();
        for separator in MEMBER_SEPARATORS {
            let (prefix, mut after) = (format!("{outer}{separator}"), None);
            while *reads_left > 0 {
                let range = config::range(view.group(), namespace, &prefix, after.as_ref());
                let Some((row_key, row)) = view.raw().scan(&range, 1, Direction::Forward)?.pop() else { break };
                *reads_left -= 1;
                let key = config::decode_key_in(view.group(), namespace, &row_key).map_err(|e| view.unreadable(e))?;
                let state =
                    config::decode_state(namespace.clone(), key.clone(), &row).map_err(|e| view.unreadable(e))?;
                secrets.extend(state.live().filter(|entry| entry.content.is_sealed).map(|entry| entry.key));
                after = Some(key);
            }
        }
        Ok(secrets)
    }

    fn want(&mut self, key: &Key) {
        if self.wanted.len() >= KEYS_MAX.get() {
            self.excerpt.is_complete = false;
        } else if self.wanted.insert(key.clone()) {
            self.unread.push_back(key.clone());
        }
    }

    fn want_referrers(
        &mut self,
        index: &mut ReferrerIndex,
        sources: &BTreeSet<Namespace>,
        endangered: &BTreeSet<Key>,
    ) -> Result<(), StoreError> {
        let mut found = BTreeSet::new();
        let mut next = Vec::from_iter(endangered.iter().cloned());
        while !next.is_empty() {
            let keys = std::mem::take(&mut next);
            for source in sources {
                let referrers = index.of(self.view, source)?;
                self.excerpt.is_complete &= !referrers.is_partial;
                for referrer in keys.iter().flat_map(|key| referrers.to(key)) {
                    if found.len() >= REFERRERS_MAX.get() {
                        self.excerpt.is_complete = false;
                        return Ok(());
                    }
                    if found.insert(referrer.clone()) {
                        self.want(referrer);
                        next.push(referrer.clone());
                    }
                }
            }
            // If the namespaces do not fit into the index together, each round would scan them again.
            if !next.is_empty() && !sources.iter().all(|source| index.has(source)) {
                self.excerpt.is_complete = false;
                break;
            }
        }
        Ok(())
    }

    fn read_wanted(&mut self) -> Result<(), StoreError> {
        let lineages = std::mem::take(&mut self.lineages);
        let mut bytes = 0;
        while let Some(key) = self.unread.pop_front() {
            for lineage in &lineages {
                if bytes > BYTES_MAX.get() || self.reads_left < lineage.namespaces.len() {
                    return Ok(());
                }
                self.reads_left -= lineage.namespaces.len();
                let Some(entry) = self.view.read_effective_entry(lineage, &key)? else { continue };
                bytes += entry_bytes(&entry);
                if !entry.content.is_sealed && entry.content.value_type == ValueType::String {
                    self.want_mentioned(&entry.content.value);
                }
                self.excerpt.entries.entry(lineage.namespaces[0].clone()).or_default().push(entry);
            }
            self.excerpt.keys.insert(key);
        }
        Ok(())
    }

    fn want_mentioned(&mut self, text: &str) {
        for name in mentioned_keys(text) {
            // A text can repeat its mentions, so each one counts as a read.
            if self.reads_left == 0 {
                self.excerpt.is_complete = false;
                return;
            }
            self.reads_left -= 1;
            Key::parse(name).iter().for_each(|key| self.want(key));
        }
    }
}
