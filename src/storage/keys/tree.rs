//! Entries of many namespaces with what they inherit, and when they last changed.
//!
//! Consul's clients wait on one number for a set of entries. It is derived from the revisions of rows and tombstones, and from
//! the history floor where tombstones may have been removed. Nothing is stored for it, so every node has the same number.

use std::collections::BTreeSet;
use std::sync::Arc;

use confman_core::base::limits::{PAGE_ITEMS_BYTES, PAGE_ITEMS_MAX, limits};
use confman_core::base::{LogId, LogIndex};
use confman_core::host::{Direction, StoreError};
use confman_core::model::{ContentFilter, Entry, Grants, Key, Namespace, NamespaceRecord, Role};
use serde::{Deserialize, Serialize};

use super::view::{Selection, StateView};
use super::{Lineage, Steps, config, namespace_history, namespaces};

limits! {
    /// The maximum size of the entries of a tree in one group. They are in memory at once.
    pub TREE_BYTES_MAX: usize = 32 << 20;
}

/// A set of entries. It is sent between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Scope {
    Nothing,
    Entry(Namespace, Key),
    Prefixes {
        /// All entries of the namespaces that begin with this text, and that `grants` allow to read.
        namespaces: String,
        grants: Arc<Grants>,
        /// In other namespaces, the keys that begin with a text. Each namespace is named once.
        keys: Vec<(Namespace, String)>,
    },
}

impl Scope {
    /// Whether it has this key of the namespace. Without a key, whether it may have any.
    pub fn covers(&self, namespace: &Namespace, key: Option<&Key>) -> bool {
        match self {
            Scope::Nothing => false,
            Scope::Entry(own, own_key) => own == namespace && key.is_none_or(|key| key == own_key),
            Scope::Prefixes { namespaces, keys, .. } => {
                let has_key = |prefix: &str| key.is_none_or(|key| key.as_str().starts_with(prefix));
                namespace.as_str().starts_with(namespaces)
                    || keys.iter().any(|(own, prefix)| own == namespace && has_key(prefix))
            }
        }
    }
}

/// How much of its entries a read returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Detail {
    Nothing,
    /// Their values are empty.
    Names,
    Values,
}

/// What one group has of a [`Scope`]. It is sent between nodes.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Branch {
    /// Not before the last change of these entries. It never decreases, also not when tombstones are removed.
    pub changed: LogIndex,
    /// Each with the namespace that shows it.
    pub entries: Vec<(Namespace, Entry)>,
    /// The namespaces that they can be inherited from.
    pub ancestors: BTreeSet<Namespace>,
    /// Beyond [`TREE_BYTES_MAX`], entries are missing.
    pub bytes: usize,
    /// They are sent separately, from format level 5 on.
    #[serde(skip)]
    pub indexes: EntryIndexes,
}

/// When each entry of a [`Branch`] last changed for the namespace that shows it.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct EntryIndexes {
    /// For each entry, [`Branch::changed`] of a read of only that entry.
    pub changed: Vec<LogIndex>,
    /// Removing history can raise these indexes without raising that of the branch. This number then changes.
    pub version: u64,
}

impl Branch {
    fn note(&mut self, revision: Option<LogId>) {
        self.changed = self.changed.max(revision.unwrap_or_default().index);
    }
}

impl StateView {
    /// Reads the current state.
    pub fn read_branch(&self, scope: &Scope, detail: Detail) -> Result<Branch, StoreError> {
        let mut branch = Branch::default();
        match scope {
            Scope::Entry(namespace, key) if self.owns(namespace) => self.add_entry(&mut branch, namespace, key)?,
            Scope::Nothing | Scope::Entry(..) => {}
            Scope::Prefixes { namespaces: prefix, grants, keys } => {
                branch.note(self.forgotten(None)?);
                let mut steps = Steps::new(namespaces::range(self.group, prefix, None));
                while !steps.is_done() {
                    for (row_key, _) in steps.next(self.raw(), usize::MAX)? {
                        let namespace = namespaces::decode_key(self.group, &row_key).map_err(|e| self.unreadable(e))?;
                        if self.owns(&namespace) && grants.allow(Role::Reader, &namespace) {
                            self.add_keys(&mut branch, &namespace, "", detail)?;
                        }
                    }
                }
                for (namespace, prefix) in keys.iter().filter(|(namespace, _)| self.owns(namespace)) {
                    self.add_keys(&mut branch, namespace, prefix, detail)?;
                }
            }
        }
        Ok(branch)
    }

    fn current_lineage(&self, branch: &mut Branch, namespace: &Namespace) -> Result<Lineage, StoreError> {
        let lineage = self.lineage(namespace, None)?.expect("no split separates a namespace from its current parents");
        branch.ancestors.extend(lineage.namespaces[1..].iter().cloned());
        Ok(lineage)
    }

    fn add_entry(&self, branch: &mut Branch, namespace: &Namespace, key: &Key) -> Result<(), StoreError> {
        for source in &self.current_lineage(branch, namespace)?.namespaces {
            let state = self.read_key_state(source, key)?;
            branch.note(state.as_ref().map(|state| state.revision()));
            if let Some(entry) = state.and_then(|state| state.live()) {
                branch.entries.push((namespace.clone(), entry));
                branch.indexes.changed.push(branch.changed);
                break;
            }
            self.note_besides_rows(branch, source)?;
        }
        Ok(())
    }

    fn add_keys(
        &self,
        branch: &mut Branch,
        descendant: &Namespace,
        prefix: &str,
        detail: Detail,
    ) -> Result<(), StoreError> {
        let lineage = self.current_lineage(branch, descendant)?;
        let mut besides_rows = Vec::new();
        for source in &lineage.namespaces {
            let mut steps = Steps::new(config::range(self.group, source, prefix, None));
            if prefix.is_empty() {
                branch.note(self.list_changed(Some(source))?);
            }
            while !prefix.is_empty() && !steps.is_done() {
                for (row_key, row) in steps.next(self.raw(), usize::MAX)? {
                    let key = config::decode_key_in(self.group, source, &row_key);
                    let state = key.and_then(|key| config::decode_state(source.clone(), key, &row));
                    branch.note(Some(state.map_err(|e| self.unreadable(e))?.revision()));
                }
            }
            let mut of_source = Branch::default();
            self.note_besides_rows(&mut of_source, source)?;
            branch.changed = branch.changed.max(of_source.changed);
            besides_rows.push(of_source.changed);
        }
        // The last source cannot have overridden an entry.
        besides_rows.pop();
        branch.indexes.version += besides_rows.iter().map(|index| index.0).sum::<u64>();
        let of = Selection { namespace: descendant, prefix, content: &ContentFilter::default(), is_effective: true };
        let mut after = None;
        while detail != Detail::Nothing && branch.bytes <= TREE_BYTES_MAX.get() {
            let page =
                self.read_effective_list(&lineage, of, after.as_ref(), PAGE_ITEMS_MAX, PAGE_ITEMS_BYTES.get())?;
            for mut entry in page.entries {
                if detail == Detail::Names {
                    entry.content.value = String::new();
                }
                branch.bytes += size_of::<Entry>() + entry.key.as_str().len() + entry.content.text_bytes();
                branch.indexes.changed.push(self.shown_since(&entry, &lineage, &besides_rows)?);
                branch.entries.push((descendant.clone(), entry));
            }
            let Some(next) = page.next else { break };
            after = Some(next);
        }
        Ok(())
    }

    /// Not before the entry began to win in this lineage. `besides_rows` is in the order of the lineage.
    fn shown_since(&self, entry: &Entry, lineage: &Lineage, besides_rows: &[LogIndex]) -> Result<LogIndex, StoreError> {
        let mut since = entry.revision.index;
        let stronger = lineage.namespaces.iter().take_while(|source| **source != entry.namespace);
        for (source, changed) in stronger.zip(besides_rows) {
            since = since.max(*changed);
            if let Some(tombstone) = self.read_key_state(source, &entry.key)? {
                since = since.max(tombstone.revision().index);
            }
        }
        Ok(since)
    }

    /// Notes what may have changed the entries of a namespace without a row that says so.
    fn note_besides_rows(&self, branch: &mut Branch, namespace: &Namespace) -> Result<(), StoreError> {
        branch.note(self.forgotten(Some(namespace))?);
        let Some(row) = self.raw().get(&namespaces::key(self.group, namespace))? else { return Ok(()) };
        let record = namespaces::decode(namespace.clone(), &row).map_err(|e| self.unreadable(e))?;
        let revision = record.revision();
        if revision.index <= branch.changed {
            return Ok(());
        }
        // Its parents may have changed, unless it was only created.
        let is_plain = matches!(&record, NamespaceRecord::Live(state) if state.parents.is_empty());
        if !is_plain || self.floor().is_some_and(|floor| revision.index <= floor.index) {
            branch.note(Some(revision));
            return Ok(());
        }
        let earlier = self.raw().scan(&namespace_history::range(self.group, namespace), 1, Direction::Backward)?.pop();
        let earlier = earlier.map(|(_, row)| namespace_history::decode(namespace.clone(), &row));
        branch.note(match earlier.transpose().map_err(|e| self.unreadable(e))? {
            Some(NamespaceRecord::Live(_)) => Some(revision),
            // Its deletion counts. Once that is removed from the history, the floor stands for it.
            Some(deleted) => Some(deleted.revision()),
            None => self.floor(),
        });
        Ok(())
    }

    /// Not before any removed tombstone of the keys of a namespace, or of any namespace.
    fn forgotten(&self, namespace: Option<&Namespace>) -> Result<Option<LogId>, StoreError> {
        let Some(floor) = self.floor() else { return Ok(None) };
        let last = match self.list_changed(namespace)? {
            None => self.list_changed(None)?,
            last => last,
        };
        Ok(Some(last.filter(|last| last.index < floor.index).unwrap_or(floor)))
    }
}
