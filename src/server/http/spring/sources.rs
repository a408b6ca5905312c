//! Reads the namespaces of an environment, and what they inherit.

use std::collections::BTreeMap;

use confman_core::base::{GroupId, LogId, VersionVector};
use confman_core::model::{Entry, Key, Namespace};
use confman_service::features::{Reader, Refusal};
use confman_service::replica::{Moment, ReadError};
use confman_service::routing::{EntryQuery, Locator};

use super::Budget;
use super::address::{Address, Label, Named, unknown_label};
use crate::http::response::problem::Problem;

pub(super) struct Environment {
    /// Strongest first.
    pub sources: Vec<Source>,
    /// What the strongest label stood for. It is a label itself.
    pub version: String,
}

/// A namespace at one label.
pub(super) struct Source {
    pub name: String,
    pub origin: Origin,
    pub entries: BTreeMap<Key, Entry>,
    /// `None` if the caller does not get its entries.
    namespace: Option<Namespace>,
}

/// Why an environment has a namespace.
#[derive(Clone, Copy, Default, PartialEq)]
pub(super) struct Origin {
    /// The application would not have it under other profiles.
    pub is_of_profile: bool,
    /// The path does not name it.
    pub is_ancestor: bool,
    pub is_of_weaker_label: bool,
}

type Revisions = BTreeMap<GroupId, LogId>;

/// Secrets are still encrypted.
pub(super) async fn read(groups: &Locator, reader: &Reader<'_>, address: &Address) -> Result<Environment, Problem> {
    let mut readable = Vec::new();
    for named in address.namespaces.iter().filter(|named| !named.is_withheld) {
        match reader.require(&named.namespace) {
            Ok(()) => readable.push(named),
            Err(_) if named.is_optional => {}
            Err(refusal) => return Err(refusal.into()),
        }
    }
    let newest = reader.linearizable().await?;
    groups.between_splits(|| read_labels(groups, [&newest, reader], &readable, address)).await
}

async fn read_labels(
    groups: &Locator,
    [newest, reader]: [&Reader<'_>; 2],
    named: &[&Named],
    address: &Address,
) -> Result<Environment, Problem> {
    let current = current(groups, newest, named).await?;
    let (mut budget, mut sources, mut version) = (Budget::full(), Vec::new(), None);
    for label in &address.labels {
        let (revisions, registry) = (revisions(label, &current)?, groups.registry());
        let tokens = VersionVector::from_iter(revisions.iter().map(|(group, at)| registry.to_token(*group, *at)));
        let mut found = empty_sources(address, named);
        read_label(groups, reader, named, (label, &revisions), &mut found, &mut budget).await?;
        if version.is_some() {
            // Spring's client keeps one source for each name, so a name must not change with the state.
            let label = if *label == Label::Current { "main".to_owned() } else { tokens.to_string() };
            for source in &mut found {
                source.name = format!("{} at {label}", source.name);
                source.origin.is_of_weaker_label = true;
            }
        }
        sources.append(&mut found);
        version.get_or_insert(tokens.to_string());
    }
    Ok(Environment { sources, version: version.unwrap_or_default() })
}

fn empty_sources(address: &Address, readable: &[&Named]) -> Vec<Source> {
    let source = |named: &Named| {
        let is_readable = readable.iter().any(|it| it.namespace == named.namespace);
        Source {
            name: named.name.clone(),
            origin: Origin { is_of_profile: named.is_of_profile, ..Origin::default() },
            entries: BTreeMap::new(),
            namespace: is_readable.then(|| named.namespace.clone()),
        }
    };
    address.namespaces.iter().map(source).collect()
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

/// Fills the named sources, and appends their ancestors. Those have only the entries that an effective read shows,
/// because the caller may have no grant on them.
async fn read_label(
    groups: &Locator,
    reader: &Reader<'_>,
    named: &[&Named],
    (label, revisions): (&Label, &Revisions),
    sources: &mut Vec<Source>,
    budget: &mut Budget,
) -> Result<(), Problem> {
    let failed =
        |error: Refusal| match error {
            Refusal::Failed(
                ReadError::UnknownVersion(_) | ReadError::Compacted { .. } | ReadError::OtherGroup { .. },
            ) if *label != Label::Current => unknown_label(&Problem::from(error).detail),
            error => error.into(),
        };
    for Named { namespace, is_of_profile, .. } in named {
        // After a split, the caller starts again.
        let group = groups.group_of(namespace);
        let at = *revisions.get(&group).ok_or(ReadError::GroupUnavailable(group))?;
        for ancestor in reader.lineage(namespace, at).await.map_err(failed)? {
            add_ancestor(sources, ancestor, *is_of_profile);
        }
        let mut query =
            EntryQuery { at: Some(Moment::Revision(at)), is_effective: true, ..EntryQuery::all(namespace.clone()) };
        loop {
            let page = reader.entries(&query).await.map_err(failed)?;
            for entry in page.entries {
                let n = position(sources, &entry.namespace).ok_or(ReadError::GroupUnavailable(group))?;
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
    Ok(())
}

fn add_ancestor(sources: &mut Vec<Source>, ancestor: Namespace, is_of_profile: bool) {
    match position(sources, &ancestor) {
        Some(n) if sources[n].origin.is_ancestor => sources[n].origin.is_of_profile &= is_of_profile,
        Some(_) => {}
        None => sources.push(Source {
            name: ancestor.to_string(),
            origin: Origin { is_of_profile, is_ancestor: true, is_of_weaker_label: false },
            entries: BTreeMap::new(),
            namespace: Some(ancestor),
        }),
    }
}

fn position(sources: &[Source], namespace: &Namespace) -> Option<usize> {
    sources.iter().position(|source| source.namespace.as_ref() == Some(namespace))
}
