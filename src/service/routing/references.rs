//! Resolves the references of entries that were read, at their revision and with the rights of their reader.

use std::collections::BTreeMap;

use confman_core::base::LogId;
use confman_core::host::Work;
use confman_core::model::references::{Referent, Resolver, Unresolved, has_references};
use confman_core::model::{Entry, Key, Namespace, ValueType};
use confman_core::wire;

use super::disclosure::{Disclosure, Hidden};
use crate::replica::read::effective::lineage;
use crate::replica::{ApiHandle, Moment, ReadError};

/// Entries with their references replaced, for one reader. An entry that has used a secret is a secret, and still needs
/// the [`Disclosure`] of that reader to be shown.
#[derive(Default)]
pub struct Resolved {
    pub entries: Vec<Entry>,
    /// The secrets that are left out, each with the source that the reader does not get.
    pub withheld: BTreeMap<Key, (Key, Hidden)>,
    /// Identifies the versions of all sources, and the keys that were missing.
    pub sources: String,
}

/// An entry that cannot be resolved, and why. Without a cause, all of them together are too large.
#[derive(Clone)]
pub struct BrokenReference(pub Key, pub Option<String>);

impl BrokenReference {
    pub fn text(&self) -> String {
        let why = self.1.as_deref().unwrap_or("the references of this read make more than 32 MiB. Select fewer keys");
        format!("cannot resolve {}: {why}", self.0)
    }
}

fn may_refer(Entry { content, .. }: &Entry) -> bool {
    content.value_type == ValueType::String && (content.is_sealed || has_references(&content.value))
}

/// `plain` is the text of a secret, if it is decrypted.
fn referent(Entry { content, .. }: &Entry, plain: Option<String>) -> Referent {
    if content.is_sealed && plain.is_none() {
        return Referent::masked();
    }
    let text = wire::ValueType::from(content.value_type).as_text(plain.as_ref().unwrap_or(&content.value)).to_owned();
    let has_defaults = !content.is_sealed || content.unconcealed().is_some();
    Referent { text, is_string: content.value_type == ValueType::String, is_secret: content.is_sealed, has_defaults }
}

/// Whether the references of plain entries lead to a wanted key.
pub(crate) fn refer_to<'a>(
    entries: impl Iterator<Item = &'a Entry>,
    sources: &BTreeMap<Key, Entry>,
    is_wanted: impl Fn(&Key) -> bool,
) -> bool {
    let mut resolver = Resolver::new(|name: &str| match Key::parse(name).ok() {
        Some(key) if is_wanted(&key) => Err(()),
        key => Ok(key.and_then(|key| sources.get(&key)).map(|source| referent(source, None))),
    });
    let mut plain = entries.filter(|entry| may_refer(entry) && !entry.content.is_sealed);
    plain.any(|entry| {
        matches!(resolver.resolve(entry.key.as_str(), referent(entry, None)), Err(Unresolved::Unreadable(())))
    })
}

/// Whether the references of a plain entry cannot be resolved. `find` returns an entry of the effective namespace.
pub(crate) fn is_broken<E: Clone>(key: &Key, find: impl Fn(&Key) -> Result<Option<Entry>, E>) -> Result<bool, E> {
    let Some(entry) = find(key)?.filter(|entry| may_refer(entry) && !entry.content.is_sealed) else { return Ok(false) };
    let mut resolver = Resolver::new(|name: &str| match Key::parse(name) {
        Ok(key) => Ok(find(&key)?.map(|source| referent(&source, None))),
        Err(_) => Ok(None),
    });
    match resolver.resolve(key.as_str(), referent(&entry, None)) {
        Ok(_) => Ok(false),
        Err(Unresolved::Unreadable(error)) => Err(error),
        Err(Unresolved::Broken(_) | Unresolved::TooLarge) => Ok(true),
    }
}

/// `find` returns an entry of the effective namespace.
pub(crate) fn resolve(
    find: &dyn Fn(&Key) -> Result<Option<Entry>, ReadError>,
    all: Vec<Entry>,
    disclosure: &Disclosure,
) -> Result<Result<Resolved, BrokenReference>, ReadError> {
    let Resolved { mut entries, mut withheld, mut sources } = Resolved::default();
    let mut resolver = Resolver::new(|name: &str| {
        let Ok(key) = Key::parse(name) else { return Ok(None) };
        let found = find(&key).map_err(|error| (key.clone(), Hidden::Failed(error)))?;
        let Some(source) = found else {
            sources += "missing,";
            return Ok(None);
        };
        sources += &format!("{} {},", source.namespace, source.revision);
        match disclosure.plain_if_wanted(&source) {
            Ok(plain) => Ok(Some(referent(&source, plain))),
            Err(hidden) => Err((key, hidden)),
        }
    });
    for mut entry in all {
        // A secret that the reader does not get, or does not want, remains unchanged.
        let plain = if may_refer(&entry) { Hidden::withheld(disclosure.plain_if_wanted(&entry))? } else { None };
        if let Some(plain) = plain.filter(|plain| plain.is_some() == entry.content.is_sealed) {
            let resolved = match resolver.resolve(entry.key.as_str(), referent(&entry, plain)) {
                Ok(resolved) => resolved,
                Err(Unresolved::Broken(why)) => return Ok(Err(BrokenReference(entry.key, Some(why)))),
                Err(Unresolved::TooLarge) => return Ok(Err(BrokenReference(entry.key, None))),
                Err(Unresolved::Unreadable((_, Hidden::Failed(error)))) => return Err(error),
                Err(Unresolved::Unreadable(source)) => {
                    withheld.insert(entry.key, source);
                    continue;
                }
            };
            if resolved.is_secret {
                entry.content.seal_resolved(&resolved.text);
            } else {
                entry.content.value.clone_from(&resolved.text);
            }
        }
        entries.push(entry);
    }
    Ok(Ok(Resolved { entries, withheld, sources }))
}

pub(crate) async fn resolve_at(
    replica: &ApiHandle,
    (namespace, at): (Namespace, Option<Moment>),
    entries: Vec<Entry>,
    disclosure: Disclosure,
) -> Result<Result<Resolved, BrokenReference>, ReadError> {
    if !entries.iter().any(may_refer) {
        return Ok(Ok(Resolved { entries, ..Resolved::default() }));
    }
    let (view, at) = replica.view_at(at, replica.read_deadline()).await?;
    let work = move || {
        let lineage = lineage(&view, &namespace, at.map(|at: LogId| at.index))?;
        resolve(&|key| Ok(view.read_effective_entry(&lineage, key)?), entries, &disclosure)
    };
    replica.shared.host.offload(Work::Read, work).await
}
