//! A namespace with what it inherits, at one revision.

use std::collections::VecDeque;

use confman_core::base::limits::ROWS_PASSED;
use confman_core::base::{LogId, LogIndex, WallTime};
use confman_core::host::{Direction, Row, StoreError};
use confman_core::model::{self, Entry, Key, KeyState, Namespace, Tombstone};

use super::view::{ListPage, Selection, StateView, entry_bytes};
use super::{Changed, ChangedPage, DiffPage, Difference, KeyChange, Steps, config, namespace_changes, namespaces};

const NOW: LogIndex = LogIndex(u64::MAX);

/// Reads the rows of several namespaces together, key by key.
struct Merge<'a> {
    view: &'a StateView,
    sources: Vec<Source<'a>>,
    /// The number of rows that were taken.
    taken: usize,
}

struct Source<'a> {
    namespace: &'a Namespace,
    past: StateView,
    /// Where the key begins in the key of a row.
    offset: usize,
    steps: Steps,
    ahead: VecDeque<Row>,
    /// Its row for the current key.
    row: Option<Row>,
}

impl<'a> Merge<'a> {
    fn new(view: &'a StateView, namespaces: &'a [Namespace], prefix: &str, after: Option<&Key>) -> Merge<'a> {
        let source = |namespace| Source {
            namespace,
            past: view.reading_ahead(Direction::Forward),
            offset: config::range(view.group, namespace, "", None).start.len(),
            steps: Steps::new(config::range(view.group, namespace, prefix, after)),
            ahead: VecDeque::new(),
            row: None,
        };
        Merge { view, sources: namespaces.iter().map(source).collect(), taken: 0 }
    }

    /// Goes to the next key. Returns false at the end. `wanted` is the number of keys that the caller expects to need.
    fn advance(&mut self, wanted: usize) -> Result<bool, StoreError> {
        for source in self.sources.iter_mut().filter(|source| source.ahead.is_empty() && !source.steps.is_done()) {
            source.ahead = source.steps.next(self.view.raw(), wanted.max(self.taken))?.into();
        }
        let heads = self.sources.iter().enumerate().filter_map(|(n, source)| Some((source.next_key()?, n)));
        let Some((_, first)) = heads.min() else { return Ok(false) };
        let (earlier, rest) = self.sources.split_at_mut(first);
        let (first, later) = rest.split_first_mut().expect("it was found among them");
        earlier.iter_mut().for_each(|source| source.row = None);
        for source in later {
            source.row = if source.next_key() == first.next_key() { source.ahead.pop_front() } else { None };
            self.taken += usize::from(source.row.is_some());
        }
        first.row = first.ahead.pop_front();
        self.taken += 1;
        Ok(true)
    }

    fn key(&self) -> Result<Key, StoreError> {
        let first = self.sources.iter().find_map(|source| Some((source.namespace, &source.row.as_ref()?.0)));
        let (namespace, row_key) = first.expect("the current key has a row");
        config::decode_key_in(self.view.group, namespace, row_key).map_err(|e| self.view.unreadable(e))
    }

    /// The first entry for the current key in these sources. The others are not decoded.
    fn entry(&self, order: impl IntoIterator<Item = usize>, at: LogIndex) -> Result<Option<Entry>, StoreError> {
        for Source { namespace, row, past, .. } in order.into_iter().map(|n| &self.sources[n]) {
            if let Some((row_key, row)) = row
                && let Some(entry) = past.listed(namespace, row_key, row, at)?
            {
                return Ok(Some(entry));
            }
        }
        Ok(None)
    }
}

impl Source<'_> {
    fn next_key(&self) -> Option<&[u8]> {
        self.ahead.front().map(|(row_key, _)| &row_key[self.offset..])
    }
}

/// A namespace and its ancestors at a revision, in the order in which their entries win.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lineage {
    pub namespaces: Vec<Namespace>,
    at: LogIndex,
}

impl StateView {
    /// `None` if a split has since taken one of the ancestors to another group.
    pub fn lineage(&self, namespace: &Namespace, at: Option<LogIndex>) -> Result<Option<Lineage>, StoreError> {
        let at = at.unwrap_or(NOW);
        let parents = self.parents(namespace, at)?;
        let mut namespaces = model::lineage(&parents, |namespace| self.parents(namespace, at))?;
        namespaces.insert(0, namespace.clone());
        Ok(namespaces[1..].iter().all(|ancestor| self.owns(ancestor)).then_some(Lineage { namespaces, at }))
    }

    fn parents(&self, namespace: &Namespace, at: LogIndex) -> Result<Vec<Namespace>, StoreError> {
        let row_key = namespaces::key(self.group, namespace);
        let Some(row) = self.raw().get(&row_key)? else { return Ok(Vec::new()) };
        Ok(self.listed_namespace(&row_key, &row, at)?.map(|state| state.parents).unwrap_or_default())
    }

    /// The entry that wins. It has the namespace that stores it.
    pub fn read_effective_entry(&self, lineage: &Lineage, key: &Key) -> Result<Option<Entry>, StoreError> {
        let found = |namespace| Ok(self.read_key_state_at(namespace, key, lineage.at)?.and_then(KeyState::live));
        lineage.namespaces.iter().find_map(|namespace| found(namespace).transpose()).transpose()
    }

    /// The last revision that changed an entry or the parents of a current lineage.
    pub fn lineage_changed(&self, lineage: &Lineage) -> Result<Option<LogId>, StoreError> {
        let mut last = None;
        for namespace in &lineage.namespaces {
            let row = self.raw().get(&namespaces::key(self.group, namespace))?;
            let record = row.map(|row| namespaces::decode(namespace.clone(), &row).map_err(|e| self.unreadable(e)));
            last = last.max(record.transpose()?.map(|it| it.revision())).max(self.list_changed(Some(namespace))?);
        }
        Ok(last)
    }

    /// Like [`StateView::read_list`], of the entries that win. The filter applies to those.
    pub fn read_effective_list(
        &self,
        lineage: &Lineage,
        of: Selection<'_>,
        after: Option<&Key>,
        limit: usize,
        bytes_max: usize,
    ) -> Result<ListPage, StoreError> {
        if lineage.namespaces.len() == 1 {
            return self.read_list(of, after, limit, bytes_max, Some(lineage.at));
        }
        let mut merge = Merge::new(self, &lineage.namespaces, of.prefix, after);
        let (mut entries, mut bytes) = (Vec::<Entry>::new(), 0);
        while merge.advance(limit + 1 - entries.len())? {
            let found = merge.entry(0..lineage.namespaces.len(), lineage.at)?;
            if let Some(entry) = found.filter(|entry| of.content.selects(&entry.content)) {
                let length = entry_bytes(&entry) + descendant_bytes(of.namespace);
                if let Some(last) = entries.last().filter(|_| entries.len() == limit || bytes + length > bytes_max) {
                    return Ok(ListPage { next: Some(last.key.clone()), entries, bytes, next_bytes: Some(length) });
                }
                bytes += length;
                entries.push(entry);
            }
            if merge.taken >= ROWS_PASSED.get() + entries.len() * lineage.namespaces.len() {
                return Ok(ListPage { entries, next: Some(merge.key()?), bytes, next_bytes: None });
            }
        }
        Ok(ListPage { entries, next: None, bytes, next_bytes: None })
    }

    /// Like [`StateView::read_diff`], of the entries that win. `differ` compares two of them.
    pub fn read_effective_diff(
        &self,
        (from, to): (&Lineage, &Lineage),
        (prefix, after): (&str, Option<&Key>),
        (limit, bytes_max): (usize, usize),
        differ: impl Fn(&Entry, &Entry) -> bool + Copy,
    ) -> Result<DiffPage, StoreError> {
        let mut all = from.namespaces.clone();
        all.extend(to.namespaces.iter().filter(|it| !from.namespaces.contains(it)).cloned());
        let later = Vec::from_iter(to.namespaces.iter().filter_map(|it| all.iter().position(|one| one == it)));
        let mut merge = Merge::new(self, &all, prefix, after);
        let (mut differences, mut bytes) = (Vec::<Difference>::new(), 0);
        while merge.advance(usize::MAX)? {
            let before = merge.entry(0..from.namespaces.len(), from.at)?;
            let after = merge.entry(later.iter().copied(), to.at)?;
            if let Some(difference) = Difference::between(before, after, differ) {
                bytes += difference.bytes() + 2 * descendant_bytes(&all[0]);
                if let Some(last) = differences.last().filter(|_| differences.len() == limit || bytes > bytes_max) {
                    return Ok(DiffPage { next: Some(last.key.clone()), differences });
                }
                differences.push(difference);
            }
            if merge.taken >= ROWS_PASSED.get() + differences.len() * all.len() {
                return Ok(DiffPage { differences, next: Some(merge.key()?) });
            }
        }
        Ok(DiffPage { differences, next: None })
    }

    /// Like [`StateView::read_changed_since`], with a [marker](KeyChange::is_of_parents) for each change of the parents of a
    /// wanted namespace.
    pub fn read_changed_with_parents(
        &self,
        after: LogIndex,
        wanted: &dyn Fn(&Namespace, &Key) -> bool,
        bytes_max: usize,
    ) -> Result<ChangedPage, StoreError> {
        let mut page = self.read_changed_since(after, wanted, bytes_max)?;
        let mut steps = Steps::new(namespace_changes::range(self.group, after.next(), page.upto.index));
        while !steps.is_done() {
            for (row_key, _) in steps.next(self.raw(), usize::MAX)? {
                let (at, namespace) =
                    namespace_changes::decode_key(self.group, &row_key).map_err(|e| self.unreadable(e))?;
                let key = Key::parse("parents").expect("it is a valid key");
                if wanted(&namespace, &key)
                    && self.parents(&namespace, at)? != self.parents(&namespace, LogIndex(at.0 - 1))?
                {
                    let revision = LogId { term: self.term_at(at)?.expect("a recorded change was applied"), index: at };
                    let marker =
                        Tombstone { namespace, key, revision, deleted_at: WallTime(0), deleted_by: String::new() };
                    let marker = KeyChange { n: KeyChange::OF_PARENTS, before: None, after: KeyState::Deleted(marker) };
                    page.revisions.push(Changed { revision, changes: vec![marker] });
                }
            }
        }
        // A revision that changes parents changes no entry.
        page.revisions.sort_by_key(|changed| changed.revision);
        Ok(page)
    }
}

/// What an inherited entry adds to its JSON.
pub fn descendant_bytes(descendant: &Namespace) -> usize {
    descendant.as_str().len() + 16
}
