//! The values of one entry before and after a revision, as applications saw them.

use confman_core::base::limits::limits;
use confman_core::base::{LogId, LogIndex};
use confman_core::host::StoreError;
use confman_core::model::{AuditEvent, Content, Entry, Key, KeyState, Namespace};
use confman_storage::keys::StateView;
use serde::{Deserialize, Serialize};

limits! {
    /// The length of an excerpt, and of its part before the first difference.
    EXCERPT_CHARS: usize = 80;
    CONTEXT_CHARS: usize = 20;
}

/// It is sent between nodes.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Excerpts {
    pub is_secret: bool,
    pub old: Option<String>,
    pub new: Option<String>,
}

/// The write of one entry.
#[derive(Clone, Copy)]
pub(super) struct Written<'a> {
    namespace: &'a Namespace,
    key: &'a Key,
    at: LogIndex,
    /// The revision of the entry that it has replaced.
    replaced: Option<LogIndex>,
}

impl<'a> Written<'a> {
    pub fn of(event: &'a AuditEvent) -> Option<Written<'a>> {
        let (namespace, key) = event.namespace.as_ref().zip(event.key.as_ref())?;
        let replaced = event.old_revision.map(|revision| revision.index);
        Some(Written { namespace, key, at: event.id.revision.index, replaced })
    }

    pub fn state_after(&self, view: &StateView) -> Result<Option<KeyState>, StoreError> {
        view.read_key_state_of(self.namespace, self.key, self.at)
    }

    fn state_before(&self, view: &StateView) -> Result<Option<KeyState>, StoreError> {
        match self.replaced {
            Some(replaced) => view.read_key_state_of(self.namespace, self.key, replaced),
            None => view.read_key_state_at(self.namespace, self.key, before(self.at)),
        }
    }
}

impl Excerpts {
    /// Where the namespace has no entry of its own, it has the inherited one.
    pub fn read(view: &StateView, write: &Written<'_>) -> Result<Excerpts, StoreError> {
        let Written { namespace, key, at, replaced } = *write;
        let effective = |at, own: Option<LogIndex>| {
            if let Some(own) = own
                && let Some(KeyState::Live(entry)) = view.read_key_state_of(namespace, key, own)?
            {
                return Ok(Some(entry));
            }
            match view.lineage(namespace, Some(at))? {
                Some(lineage) => view.read_effective_entry(&lineage, key),
                None => entry_at(view, namespace, key, at),
            }
        };
        let entries = [effective(before(at), replaced)?, effective(at, Some(at))?];
        let mut is_secret = was_last_a_secret(view, namespace, key)?;
        for entry in entries.iter().flatten() {
            is_secret |= is_readable_secret(entry) || was_last_a_secret(view, &entry.namespace, key)?;
        }
        if is_secret {
            return Ok(Excerpts { is_secret, old: None, new: None });
        }
        let [old, new] = entries.map(|entry| entry.map(|entry| entry.content).filter(|content| !content.is_erased()));
        let start = old.as_ref().zip(new.as_ref()).map_or(0, |(old, new)| start_of_excerpts(&old.value, &new.value));
        let cut = |content: Content| excerpt(&content.value, start);
        Ok(Excerpts { is_secret, old: old.map(cut), new: new.map(cut) })
    }

    /// Whether a revert of the revision skips this entry, unless it includes secrets.
    pub fn is_of_secret(view: &StateView, namespace: &Namespace, key: &Key, at: LogIndex) -> Result<bool, StoreError> {
        let entries = [entry_at(view, namespace, key, before(at))?, view.read_entry(namespace, key)?];
        Ok(entries.iter().flatten().any(|entry| entry.content.is_sealed))
    }
}

/// The revision whose write of an entry a later one has taken back, if the history shows that.
pub(super) fn reverted_by(view: &StateView, write: &Written<'_>) -> Result<Option<LogId>, StoreError> {
    let Written { namespace, key, .. } = *write;
    let Some(replaced) = write.state_before(view)? else { return Ok(None) };
    let revision = replaced.revision();
    if view.floor().is_some_and(|floor| revision.index <= floor.index) {
        return Ok(None);
    }
    let content = |entry: Option<Entry>| entry.map(|entry| entry.content);
    let new = content(write.state_after(view)?.and_then(KeyState::live));
    let is_back =
        new != content(replaced.live()) && new == content(entry_at(view, namespace, key, before(revision.index))?);
    Ok(is_back.then_some(revision))
}

fn before(index: LogIndex) -> LogIndex {
    LogIndex(index.0 - 1)
}

fn entry_at(view: &StateView, namespace: &Namespace, key: &Key, at: LogIndex) -> Result<Option<Entry>, StoreError> {
    Ok(view.read_key_state_at(namespace, key, at)?.and_then(KeyState::live))
}

fn is_readable_secret(entry: &Entry) -> bool {
    entry.content.is_sealed && !entry.content.is_erased()
}

/// Deleting a secret must not uncover its old plain values.
fn was_last_a_secret(view: &StateView, namespace: &Namespace, key: &Key) -> Result<bool, StoreError> {
    let last = match view.read_key_state(namespace, key)? {
        Some(KeyState::Deleted(tombstone)) => entry_at(view, namespace, key, before(tombstone.revision.index))?,
        state => state.and_then(KeyState::live),
    };
    Ok(last.as_ref().is_some_and(is_readable_secret))
}

/// The number of characters to skip, so that both excerpts have the first difference.
fn start_of_excerpts(old: &str, new: &str) -> usize {
    let fits = |text: &str| text.chars().nth(EXCERPT_CHARS.get()).is_none();
    if old == new || (fits(old) && fits(new)) {
        return 0;
    }
    let common = old.chars().zip(new.chars()).take_while(|(one, other)| one == other).count();
    common.saturating_sub(CONTEXT_CHARS.get())
}

pub(super) fn excerpt(text: &str, start: usize) -> String {
    let mut rest = text.chars().skip(start);
    let mut excerpt = String::from(if start > 0 { "…" } else { "" });
    excerpt.extend(rest.by_ref().take(EXCERPT_CHARS.get()));
    if rest.next().is_some() {
        excerpt.push('…');
    }
    excerpt
}
