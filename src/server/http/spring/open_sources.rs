//! The warnings of a policy. A Spring application gets more namespaces than that of its profile, and they may need fewer
//! approvals, or no stages. Writes to those are refused (`model/spring.rs`), but what they store is still served.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::model::{Namespace, Protection, SpringSource};
use confman_service::features::{Reader, Refusal};
use confman_service::replica::PageRequest;
use confman_service::routing::EntryQuery;

use super::address::{DEFAULT_PROFILE, SHARED};
use crate::http::HttpState;

limits! {
    /// The number of namespaces in one list, and how long the whole search may take.
    NAMESPACES_MAX: usize = 500;
    LOOK_TIME_MAX: Duration = Duration::from_secs(1);
    /// The number of sources whose keys a warning names, and of the keys of each.
    NAMED_MAX: usize = 10;
}

/// The warnings for a policy that gives this protection.
pub(crate) async fn policy_warnings(
    state: &HttpState,
    reader: &Reader<'_>,
    prefix: &Namespace,
    needed: Protection,
) -> Vec<String> {
    if needed == Protection::default() {
        return Vec::new();
    }
    let search = Search { reader, prefix, needed };
    let deadline = state.host().clock.now().after(LOOK_TIME_MAX.get());
    match state.host().until(deadline, search.warnings(state)).await {
        Some(Ok(warnings)) => warnings,
        _ => vec!["could not check the sources of Spring: check the policy again later".to_owned()],
    }
}

struct Search<'a> {
    reader: &'a Reader<'a>,
    prefix: &'a Namespace,
    needed: Protection,
}

impl Search<'_> {
    async fn warnings(&self, state: &HttpState) -> Result<Vec<String>, Refusal> {
        let Search { prefix, needed, .. } = self;
        let protocols = state.protocols();
        let lack =
            if needed.requires_stages { "with fewer approvals or without stages" } else { "with fewer approvals" };
        let mut warnings = Vec::new();
        if protocols.spring
            && let Some(open) = self.open(self.config_sources().await?).await?
        {
            let names = names(&open);
            warnings.push(match protocols.spring_needs_reviews {
                true => format!(
                    "Spring applications that read {prefix} do not get {names}, {lack}. That also holds if they run \
                     without a profile. Set a policy there if they need those values"
                ),
                false => format!(
                    "Spring applications that read {prefix} also get values from {names}, {lack}{}. To write there, set a \
                     policy there. If no Spring application reads {prefix}, give its policy --no-spring",
                    self.stored_in(&open).await?
                ),
            });
        }
        if protocols.spring
            && let Some(open) = self.open(self.applications_of_shared_profile().await?).await?
        {
            warnings.push(format!(
                "Spring applications that read {prefix} also get their own values, as from {}, {lack}. Set a policy on \
                 this profile of each application",
                names(&open)
            ));
        }
        if protocols.consul
            && let Some(open) = self.open(self.consul_sources()).await?
        {
            warnings.push(format!(
                "with Spring Cloud Consul, applications that read {prefix} can also get values from {}, {lack}{}. \
                 Set a policy there",
                names(&open),
                self.stored_in(&open).await?
            ));
        }
        Ok(warnings)
    }

    /// Continues a warning with the first keys of those sources that the caller may read.
    async fn stored_in(&self, sources: &[Namespace]) -> Result<String, Refusal> {
        let mut lists = Vec::new();
        for source in sources.iter().filter(|source| self.reader.require(source).is_ok()).take(NAMED_MAX.get()) {
            let page =
                self.reader.entries(&EntryQuery { limit: NAMED_MAX.get(), ..EntryQuery::all(source.clone()) }).await?;
            let keys: Vec<&str> = page.entries.iter().map(|entry| entry.key.as_str()).collect();
            let more = if page.next.is_some() { " and more" } else { "" };
            if !keys.is_empty() {
                lists.push(format!("{source} has {}{more}", keys.join(", ")));
            }
        }
        Ok(if lists.is_empty() { String::new() } else { format!(" ({})", lists.join("; ")) })
    }

    /// The sources that exist and are less protected. `None` if there are none.
    async fn open(&self, sources: BTreeSet<String>) -> Result<Option<Vec<Namespace>>, Refusal> {
        let mut existing = BTreeSet::new();
        for source in sources.iter().filter_map(|source| Namespace::parse(source).ok()) {
            if source.is_within(self.prefix) {
                continue;
            }
            // The admin of a profile may have no grant on its application, and must still hear of it.
            let may_exist = self.prefix.is_within(&source) && self.reader.require(&source).is_err();
            if may_exist || self.existing(source.as_str(), 1).await?.contains(&source) {
                existing.insert(source);
            }
        }
        let mut open = self.reader.protections(&existing).await?;
        open.retain(|_, given| !given.covers(self.needed));
        Ok((!open.is_empty()).then(|| open.into_keys().collect()))
    }

    /// What Spring Cloud Config reads besides. The prefix can be a profile, or an application.
    async fn config_sources(&self) -> Result<BTreeSet<String>, Refusal> {
        let mut sources = BTreeSet::new();
        if let Some(application) = self.prefix.parent() {
            sources.extend([application.to_string(), format!("{application}/{DEFAULT_PROFILE}")]);
            // The name of an application can begin at any segment.
            for shared in application.with_parents().map(|first| shared_beside(&first)) {
                sources
                    .extend([last_segment(self.prefix), DEFAULT_PROFILE].map(|profile| format!("{shared}/{profile}")));
                sources.insert(shared);
            }
        }
        let Ok(shared) = Namespace::parse(&shared_beside(self.prefix)) else { return Ok(sources) };
        // The application can run any profile, also one for which it has no namespace.
        let profiles = self.existing(shared.as_str(), NAMESPACES_MAX.get()).await?;
        let profiles = profiles.iter().filter(|it| **it == shared || it.parent().as_ref() == Some(&shared));
        sources.extend(profiles.map(Namespace::to_string));
        Ok(sources)
    }

    /// For a prefix like `application/prod`, the namespaces like `shop/prod`.
    async fn applications_of_shared_profile(&self) -> Result<BTreeSet<String>, Refusal> {
        let Some(shared) = self.prefix.parent().filter(|it| last_segment(it) == SHARED) else {
            return Ok(BTreeSet::new());
        };
        let base = shared.as_str().trim_end_matches(SHARED);
        let mut found = self.existing(base, NAMESPACES_MAX.get()).await?;
        found.retain(|it| it.as_str()[base.len()..].split_once('/').unzip().1 == Some(last_segment(self.prefix)));
        Ok(found.iter().map(Namespace::to_string).collect())
    }

    /// What Spring Cloud Consul reads besides. It asks for each folder alone, so the node cannot withhold one.
    fn consul_sources(&self) -> BTreeSet<String> {
        let Some(folder) = self.prefix.parent().filter(|it| last_segment(it) == SpringSource::CONSUL_FOLDER) else {
            return BTreeSet::new();
        };
        // The folder itself has the profiles with a comma.
        let mut sources = BTreeSet::from([folder.to_string(), format!("{folder}/{SHARED}")]);
        let name = last_segment(self.prefix);
        for (at, _) in name.match_indices('-') {
            let (application, profile) = name.split_at(at);
            sources.extend([format!("{folder}/{application}"), format!("{folder}/{SHARED}{profile}")]);
        }
        sources
    }

    async fn existing(&self, start: &str, limit: usize) -> Result<BTreeSet<Namespace>, Refusal> {
        let found = self.reader.namespaces(start, PageRequest { limit, cursor: None }).await?.1;
        Ok(found.iter().filter_map(|it| Namespace::parse(&it.path).ok()).collect())
    }
}

fn names(sources: &[Namespace]) -> String {
    sources.iter().map(Namespace::as_str).collect::<Vec<_>>().join(", ")
}

fn shared_beside(application: &Namespace) -> String {
    application.parent().map_or(SHARED.to_owned(), |above| format!("{above}/{SHARED}"))
}

fn last_segment(namespace: &Namespace) -> &str {
    namespace.as_str().rsplit('/').next().unwrap_or_default()
}
