//! Takes back the writes of entries. Contents decide, as in Git: an entry that was changed and changed back is no conflict.

use std::collections::BTreeMap;

use confman_core::base::LogId;
use confman_core::model::Content;
use confman_core::wire::{AuditEvent, Entry, PlanNote};

use super::{Revert, writes_entry};
use crate::plan::make::Source;
use crate::plan::nesting::Nesting;
use crate::plan::state::{State, Stored};
use crate::plan::{Step, Wanted, general_note, goals, kind, note};

/// What the revisions did, by namespace and key.
#[derive(Default)]
pub(super) struct Writes(BTreeMap<String, BTreeMap<String, Write>>);

/// What the revisions did to one entry.
struct Write {
    /// The state before the first of them. `None` if that created the entry.
    before: Option<LogId>,
    digest_before: Option<String>,
    last: LogId,
    /// What the last one wrote. `None` if it deleted the entry.
    digest: Option<String>,
    /// Whether another revision changed the entry between two of them.
    is_interrupted: bool,
}

/// An entry before the revisions, after them, and now.
struct Versions<'a> {
    namespace: &'a str,
    key: &'a str,
    write: &'a Write,
    before: Option<Entry>,
    /// Read only if the entry was written again.
    after: Option<Entry>,
    now: Option<Entry>,
    /// Whether it is known to have the secret of the last revision again.
    is_restored: bool,
}

impl Write {
    fn is_latest(&self, now: Option<&Entry>) -> bool {
        now.map_or(self.digest.is_none(), |entry| entry.revision == self.last.to_string())
    }
}

/// A leader begins its term with an empty log entry, so the one before a write has the same term.
fn preceding(revision: LogId) -> LogId {
    LogId::new(revision.term.0, revision.index.0.saturating_sub(1))
}

impl Writes {
    /// Adds a revision that is later than all others.
    pub fn add(&mut self, revision: LogId, events: &[AuditEvent]) {
        for event in events.iter().filter(|event| writes_entry(event)) {
            let keys = self.0.entry(event.namespace.clone()).or_default();
            let write = keys.entry(event.key.clone().unwrap_or_default()).or_insert_with(|| Write {
                before: event.old_digest.is_some().then(|| preceding(revision)),
                digest_before: event.old_digest.clone(),
                last: revision,
                digest: event.old_digest.clone(),
                is_interrupted: false,
            });
            write.is_interrupted |= write.digest != event.old_digest;
            write.last = revision;
            write.digest.clone_from(&event.new_digest);
        }
    }

    pub fn namespaces(&self) -> Vec<String> {
        self.0.keys().cloned().collect()
    }

    /// Whether nobody has written these entries since.
    pub fn are_latest(&self, state: &State) -> bool {
        self.0.iter().all(|(namespace, keys)| keys.iter().all(|(key, it)| it.is_latest(state.own(namespace, key))))
    }

    pub async fn take_back<S: Source>(
        &self,
        source: &S,
        state: &State,
        revert: &Revert,
        wanted: &mut Wanted,
    ) -> Result<(), S::Error> {
        let includes_secrets = revert.includes_secrets;
        let needs_no_history = wanted.notes.change.is_some() && (includes_secrets || self.are_plain(state));
        let all = match self.versions(source, state).await {
            Err(error) if S::is_compacted(&error) && needs_no_history => {
                let why = "the history is no longer kept, so only the change shows the values that it restores";
                wanted.notes.warnings.push(general_note(kind::UNCHECKED, why.to_owned()));
                return Ok(());
            }
            read => read?,
        };
        for mut versions in all {
            if versions.has_secret() && !includes_secrets {
                wanted.notes.skipped.push(versions.why_skipped());
                wanted.notes.change = None;
                continue;
            }
            // A change request has the old secrets itself.
            if wanted.notes.change.is_none()
                && let Some(problem) = versions.reveal(source, state).await?
            {
                if revert.by_revision && problem.kind == kind::SECRET {
                    versions.decide_unread(source, wanted).await?;
                } else {
                    wanted.notes.problems.push(problem);
                }
                continue;
            }
            versions.decide(wanted);
        }
        for namespace in self.0.keys() {
            wanted.nesting.insert(namespace.clone(), Nesting::RESTORED);
            let exists = state.namespaces.contains_key(namespace) || wanted.settings.contains_key(namespace);
            if !exists && wanted.steps.iter().any(|step| step.namespace == *namespace) {
                let why = format!("{namespace} was deleted, and returns without parents. Revert its deletion too");
                wanted.notes.warnings.push(note(kind::NEW_NAMESPACE, namespace, None, why));
            }
        }
        Ok(())
    }

    /// Whether all entries exist, and are no secrets.
    fn are_plain(&self, state: &State) -> bool {
        let is_plain = |namespace: &str, key: &str| state.own(namespace, key).is_some_and(|entry| !entry.secret);
        self.0.iter().all(|(namespace, keys)| keys.keys().all(|key| is_plain(namespace, key)))
    }

    async fn versions<S: Source>(&self, source: &S, state: &State) -> Result<Vec<Versions<'_>>, S::Error> {
        let mut all = Vec::new();
        for (namespace, keys) in &self.0 {
            let oldest = keys.values().filter_map(|write| write.before).min().unwrap_or_default();
            let mut past = Past { namespace, keys, oldest, states: BTreeMap::new() };
            for (key, write) in keys {
                let now = state.own(namespace, key).cloned();
                let mut versions =
                    Versions { namespace, key, write, before: None, after: None, now, is_restored: false };
                if let Some(before) = write.before {
                    versions.before = match past.oldest_if_replaced(source, key, write).await? {
                        Some(entry) => Some(entry),
                        None => past.entry(source, key, before).await?,
                    };
                }
                if write.digest.is_some() && versions.now.is_some() && !versions.is_latest() {
                    versions.after = past.entry(source, key, write.last).await?;
                }
                all.push(versions);
            }
        }
        Ok(all)
    }
}

/// The earlier states of one namespace. Each is read once, and has only the entries that are needed of it.
struct Past<'a> {
    namespace: &'a str,
    keys: &'a BTreeMap<String, Write>,
    /// The first state that it needs.
    oldest: LogId,
    states: BTreeMap<LogId, Stored>,
}

impl Past<'_> {
    /// The entry in the oldest state, if the write has replaced exactly that. So the revert of an import reads the
    /// namespace once, and not once for each transaction.
    async fn oldest_if_replaced<S: Source>(
        &mut self,
        source: &S,
        key: &str,
        write: &Write,
    ) -> Result<Option<Entry>, S::Error> {
        let entry = self.entry(source, key, self.oldest).await?;
        let is_replaced = |entry: &Entry| !entry.secret && Some(digest(entry)) == write.digest_before;
        Ok(entry.filter(|entry| write.before == Some(self.oldest) || is_replaced(entry)))
    }

    async fn entry<S: Source>(&mut self, source: &S, key: &str, at: LogId) -> Result<Option<Entry>, S::Error> {
        if let Some(stored) = self.states.get_mut(&at) {
            return Ok(stored.entries.remove(key));
        }
        let mut listed = source.entries(self.namespace, &at.to_string(), false).await?;
        let is_needed = |write: &Write| at == self.oldest || write.before == Some(at) || write.last == at;
        listed.entries.retain(|entry| self.keys.get(&entry.key).is_some_and(is_needed));
        Ok(self.states.entry(at).or_insert(listed.into()).entries.remove(key))
    }
}

/// The digest of a plain entry in the audit log.
fn digest(entry: &Entry) -> String {
    let labels = entry.labels.clone().and_then(|labels| labels.try_into().ok());
    Content { labels, ..Content::new(entry.value.as_str(), entry.value_type.into()) }.digest().to_string()
}

const ERASED: &str = "its earlier value was erased";

impl Versions<'_> {
    fn is_latest(&self) -> bool {
        self.write.is_latest(self.now.as_ref())
    }

    fn has_secret(&self) -> bool {
        self.before.iter().chain(&self.now).any(|entry| entry.secret)
    }

    fn note(&self, kind: &str, message: impl Into<String>) -> PlanNote {
        note(kind, self.namespace, Some(self.key), message)
    }

    /// An erased value reads as a secret, but no write turns a secret into a plain entry.
    fn why_skipped(&self) -> PlanNote {
        match &self.now {
            Some(now) if now.secret => self.note(kind::SECRET, "it is a secret"),
            Some(_) if self.is_latest() => self.note(kind::ERASED, ERASED),
            _ => self.note(kind::SECRET, format!("it was a secret, or {ERASED}")),
        }
    }

    /// Reads the secrets that it must copy or compare. Returns a problem if it cannot.
    async fn reveal<S: Source>(&mut self, source: &S, state: &State) -> Result<Option<PlanNote>, S::Error> {
        let Versions { namespace, key, write, .. } = *self;
        let is_latest = self.is_latest();
        let mut needed = vec![(&mut self.before, write.before.unwrap_or_default().to_string())];
        if !is_latest {
            needed.push((&mut self.after, write.last.to_string()));
            needed.push((&mut self.now, state.revision(namespace).to_owned()));
        }
        for (entry, at) in needed {
            if entry.as_ref().is_none_or(|entry| !entry.masked) {
                continue;
            }
            match source.secret(namespace, key, &at).await {
                Err(error) if S::is_erased(&error) => {
                    return Ok(Some(note(kind::ERASED, namespace, Some(key), ERASED)));
                }
                Err(error) if S::is_forbidden(&error) => {
                    let why = format!("your key may not read the secrets of {namespace}");
                    return Ok(Some(note(kind::SECRET, namespace, Some(key), why)));
                }
                found => *entry = found?,
            }
        }
        Ok(None)
    }

    /// Decides about a secret that the caller may not read. A restored secret has the digest that it had before.
    async fn decide_unread<S: Source>(mut self, source: &S, wanted: &mut Wanted) -> Result<(), S::Error> {
        let (Some(now), false) = (&self.now, self.is_latest()) else {
            self.decide(wanted);
            return Ok(());
        };
        let events = source.events(now.revision.parse().unwrap_or_default()).await?.readable;
        let is_own = |event: &AuditEvent| event.namespace == self.namespace && event.key.as_deref() == Some(self.key);
        let digest = events.into_iter().find(is_own).and_then(|event| event.new_digest);
        if digest.is_some() && digest == self.write.digest_before {
            wanted.notes.unchanged += 1;
        } else {
            self.is_restored = digest.is_some() && digest == self.write.digest;
            self.decide(wanted);
        }
        Ok(())
    }

    fn decide(self, wanted: &mut Wanted) {
        let now = self.now.as_ref();
        let is_now = |then: &Option<Entry>| now.zip(then.as_ref()).is_some_and(|(now, then)| now.has_content_of(then));
        if is_now(&self.before) || (now.is_none() && self.before.is_none()) {
            wanted.notes.unchanged += 1;
        } else if self.write.is_interrupted {
            wanted.notes.problems.push(self.note(kind::CHANGED, "another revision has changed it between these"));
        } else if self.is_latest() || self.is_restored || is_now(&self.after) {
            let is_unread = self.before.as_ref().is_some_and(|entry| entry.masked);
            wanted.steps.push(Step { is_unread, ..goals::exact_copy(self.namespace, self.key, self.before.as_ref()) });
        } else {
            let why = match now {
                Some(now) => format!("it has changed since, last in revision {} by {}", now.revision, now.updated_by),
                None => "it has been deleted since".to_owned(),
            };
            wanted.notes.problems.push(self.note(kind::CHANGED, why));
        }
    }
}
