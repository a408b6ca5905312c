//! A Spring application gets more namespaces than that of its profile. They may need fewer approvals, or no stages.

use std::collections::BTreeSet;
use std::time::Duration;

use super::address::{Address, SHARED};
use crate::api::{PageRequest, Reader, Refusal};
use crate::base::limits::limits;
use crate::http::HttpState;
use crate::model::{Namespace, Protection};

limits! {
    /// The number of namespaces of a policy whose sources are looked at, and how long that may take.
    PROFILES_MAX: usize = 100;
    LOOK_TIME_MAX: Duration = Duration::from_secs(1);
}

/// Leaves out the sources that are less protected than one of the namespaces of the application.
pub(super) async fn keep_reviewed(reader: &Reader<'_>, address: &mut Address) -> Result<(), Refusal> {
    let all = address.namespaces.iter().map(|named| named.namespace.clone()).collect();
    let protections = reader.linearizable().await?.protections(&all).await?;
    let own = address.namespaces.iter().filter(|named| !named.is_optional);
    let needed = own.map(|named| protections[&named.namespace]).fold(Protection::default(), Protection::and);
    address.namespaces.retain(|named| protections[&named.namespace].covers(needed));
    Ok(())
}

/// A warning for a policy that gives this protection.
pub(crate) async fn weaker_sources(
    state: &HttpState,
    reader: &Reader<'_>,
    prefix: &Namespace,
    needed: Protection,
) -> Option<String> {
    let (host, interfaces) = (state.host(), state.interfaces());
    if needed == Protection::default() || !interfaces.spring || interfaces.spring_needs_reviews {
        return None;
    }
    let Some(Ok(weaker)) =
        host.until(host.clock.now().after(LOOK_TIME_MAX.get()), weaker(reader, prefix, needed)).await
    else {
        return Some("could not check the sources of Spring: check the policy again later".to_owned());
    };
    let lack = if needed.requires_stages { "with fewer approvals or without stages" } else { "with fewer approvals" };
    (!weaker.is_empty()).then(|| {
        format!(
            "Spring applications that read {prefix} also get values from {}, {lack}. Set a policy there, or \
             the setting protocols.springSources = \"reviewed\"",
            weaker.join(", ")
        )
    })
}

/// Anybody who may write the namespace of an application can create it. Few teams use the shared ones, so those count
/// only if they exist.
async fn weaker(reader: &Reader<'_>, prefix: &Namespace, needed: Protection) -> Result<Vec<String>, Refusal> {
    let mut covered = existing(reader, prefix).await?;
    covered.extend(covered.is_empty().then(|| prefix.clone()));
    let shared = |beside: &Namespace| {
        Namespace::parse(&beside.parent().map_or(SHARED.to_owned(), |above| format!("{above}/{SHARED}"))).ok()
    };
    // Each can be an application, or one of its profiles.
    let mut sources = BTreeSet::from_iter(covered.iter().filter_map(Namespace::parent));
    let last = |namespace: &Namespace| namespace.as_str().rsplit('/').next().map(str::to_owned);
    for top in BTreeSet::from_iter(sources.iter().chain(&covered).filter_map(shared).filter(|it| !it.is_within(prefix)))
    {
        let is_source = |it: &Namespace| *it == top || covered.iter().any(|profile| last(profile) == last(it));
        sources.extend(existing(reader, &top).await?.into_iter().filter(is_source));
    }
    sources.retain(|source| !source.is_within(prefix));
    let protections = reader.protections(&sources).await?.into_iter();
    Ok(protections.filter(|(_, given)| !given.covers(needed)).map(|(source, _)| source.to_string()).collect())
}

async fn existing(reader: &Reader<'_>, top: &Namespace) -> Result<BTreeSet<Namespace>, Refusal> {
    let found = reader.namespaces(top.as_str(), PageRequest { limit: PROFILES_MAX.get(), cursor: None }).await?.1;
    Ok(found.iter().filter_map(|it| Namespace::parse(&it.path).ok()).filter(|it| it.is_within(top)).collect())
}
