//! Reads the namespaces of an environment, and what they inherit.

use std::collections::BTreeMap;

use super::Budget;
use super::address::{Address, Label, Named, unknown_label};
use crate::api::latest::ReadError;
use crate::api::{EntryQuery, Locator, Moment, Reader, Refusal};
use crate::base::{GroupId, LogId, VersionVector};
use crate::http::response::problem::Problem;
use crate::model::latest::Entry;
use crate::model::{Key, Namespace};

pub(super) struct Environment {
    /// Strongest first.
    pub sources: Vec<Source>,
    /// What the strongest label stood for. It is a label itself.
    pub version: String,
}

pub(super) struct Source {
    pub name: String,
    pub entries: BTreeMap<Key, Entry>,
    namespace: Namespace,
}

type Revisions = BTreeMap<GroupId, LogId>;

/// Secrets are still encrypted.
pub(super) async fn read(groups: &Locator, reader: &Reader<'_>, address: &Address) -> Result<Environment, Problem> {
    let mut readable = Vec::new();
    for named in &address.namespaces {
        match reader.require(&named.namespace) {
            Ok(()) => readable.push(named),
            Err(_) if named.is_optional => {}
            Err(refusal) => return Err(refusal.into()),
        }
    }
    let newest = reader.linearizable().await?;
    groups.between_splits(|| read_labels(groups, [&newest, reader], &readable, &address.labels)).await
}

async fn read_labels(
    groups: &Locator,
    [newest, reader]: [&Reader<'_>; 2],
    named: &[&Named],
    labels: &[Label],
) -> Result<Environment, Problem> {
    let current = current(groups, newest, named).await?;
    let (mut budget, mut sources, mut version) = (Budget::full(), Vec::new(), None);
    for label in labels {
        let (revisions, registry) = (revisions(label, &current)?, groups.registry());
        let tokens = VersionVector::from_iter(revisions.iter().map(|(group, at)| registry.to_token(*group, *at)));
        let mut found = read_label(groups, reader, named, (label, &revisions), &mut budget).await?;
        // Spring's client keeps one source for each name.
        if version.is_some() {
            found.iter_mut().for_each(|source| source.name.push_str(&format!(" at {tokens}")));
        }
        sources.append(&mut found);
        version.get_or_insert(tokens.to_string());
    }
    Ok(Environment { sources, version: version.unwrap_or_default() })
}

/// The revision that each group has reached.
async fn current(groups: &Locator, reader: &Reader<'_>, named: &[&Named]) -> Result<Revisions, Refusal> {
    let mut revisions = Revisions::new();
    for Named { namespace, .. } in named {
        let group = groups.group_of(namespace);
        if revisions.keys().all(|known| *known != group) {
            let query = EntryQuery { limit: 1, ..EntryQuery::all(namespace.clone()) };
            revisions.insert(group, reader.entries(&query).await?.revision);
        }
    }
    Ok(revisions)
}

/// Refuses a revision of the future, for which a read would wait.
fn revisions(label: &Label, current: &Revisions) -> Result<Revisions, Problem> {
    let Label::At(versions) = label else { return Ok(current.clone()) };
    let of_group = |(group, current): (&GroupId, &LogId)| match versions.for_group(*group) {
        Some(revision) if revision.index <= current.index => Ok((*group, revision)),
        _ => Err(unknown_label(&format!("{versions} is not in the history of group {group}"))),
    };
    current.iter().map(of_group).collect()
}

/// The named sources, and then their ancestors. Those have only the entries that an effective read shows, because the
/// caller may have no grant on them.
async fn read_label(
    groups: &Locator,
    reader: &Reader<'_>,
    named: &[&Named],
    (label, revisions): (&Label, &Revisions),
    budget: &mut Budget,
) -> Result<Vec<Source>, Problem> {
    let failed =
        |error: Refusal| match error {
            Refusal::Failed(
                ReadError::UnknownVersion(_) | ReadError::Compacted { .. } | ReadError::OtherGroup { .. },
            ) if *label != Label::Current => unknown_label(&Problem::from(error).detail),
            error => error.into(),
        };
    let source = |name: String, namespace: Namespace| Source { name, namespace, entries: BTreeMap::new() };
    let mut sources = Vec::from_iter(named.iter().map(|named| source(named.name.clone(), named.namespace.clone())));
    for Named { namespace, .. } in named {
        // After a split, the caller starts again.
        let group = groups.group_of(namespace);
        let at = *revisions.get(&group).ok_or(ReadError::GroupUnavailable(group))?;
        let mut query =
            EntryQuery { at: Some(Moment::Revision(at)), is_effective: true, ..EntryQuery::all(namespace.clone()) };
        loop {
            let page = reader.entries(&query).await.map_err(failed)?;
            if page.entries.iter().any(|entry| position(&sources, &entry.namespace).is_none()) {
                for ancestor in reader.lineage(namespace, at).await.map_err(failed)? {
                    if position(&sources, &ancestor).is_none() {
                        sources.push(source(ancestor.to_string(), ancestor));
                    }
                }
            }
            for entry in page.entries {
                let n = position(&sources, &entry.namespace).ok_or(ReadError::GroupUnavailable(group))?;
                let bytes = entry.key.as_str().len() + entry.content.value.len();
                if sources[n].entries.insert(entry.key.clone(), entry).is_none() {
                    budget.spend(bytes)?;
                }
            }
            query.after = page.next;
            if query.after.is_none() {
                break;
            }
        }
    }
    Ok(sources)
}

fn position(sources: &[Source], namespace: &Namespace) -> Option<usize> {
    sources.iter().position(|source| source.namespace == *namespace)
}
