//! What plans read of the past, and how they get it from nodes before version 0.5.0.

use std::collections::BTreeMap;

use futures_util::future::try_join_all;
use http::Method;

use crate::base::LogId;
use crate::client::call::Call;
use crate::client::environments::Shows;
use crate::client::operations::{json, parse};
use crate::client::{Client, Error, Pages, path};
use crate::plan::{Events, Listed};
use crate::wire::{self, AuditEvent, Entry, FullEntry, Me, PlanRequest, PlanRevert, Role};

/// The number of audit logs that are searched at the same time.
const SEARCHES_MAX: usize = 8;
/// Most reverts are of a recent revision.
const FIRST_PAGE_EVENTS: usize = 16;
const LATER_PAGE_EVENTS: usize = 1000;

impl Client {
    pub(super) async fn events_of(&self, revision: LogId) -> Result<Events, Error> {
        let revert = PlanRevert {
            revision: revision.to_string(),
            secrets: false,
            also: Vec::new(),
            events_only: true,
            by_revision: false,
        };
        let body = json(&PlanRequest { revert: Some(revert), ..PlanRequest::default() });
        let call = Call { method: Method::POST, body: body.into(), ..Call::get("/api/v1/plans".to_owned()) };
        match self.must_find(&call).await {
            // Older nodes lack the member or the route.
            Err(Error::Refused(refusal)) if matches!(refusal.status, 400 | 404 | 405) => {
                self.search_audit_logs(revision).await
            }
            response => {
                let found = parse::<wire::Plan>(&response?, false)?.written.unwrap_or_default();
                Ok(Events { readable: found.events, is_incomplete: Some(found.incomplete) })
            }
        }
    }

    /// An admin of everything has one log. All others must search that of each namespace.
    async fn search_audit_logs(&self, revision: LogId) -> Result<Events, Error> {
        let grants = self.must_read::<Me>("/api/v1/me").await.map(|me| me.grants).unwrap_or_default();
        let mut found = Events::default();
        if grants.iter().any(|grant| grant.prefix.is_none() && grant.role == Role::Admin) {
            found.readable = search(self.audit(None)?, revision).await?;
            found.is_incomplete = Some(false);
        } else {
            for part in self.namespaces("").all().await?.chunks(SEARCHES_MAX) {
                let mut searches = Vec::new();
                for namespace in part {
                    searches.push(search(self.audit(Some(&namespace.path))?, revision));
                }
                found.readable.append(&mut try_join_all(searches).await?.concat());
            }
        }
        found.readable.sort_by_cached_key(|event| event.id.rsplit(':').next()?.parse::<u32>().ok());
        Ok(found)
    }

    /// The events that set or delete a namespace, newest first.
    pub(super) async fn settings_events(&self, namespace: &str) -> Result<Vec<AuditEvent>, Error> {
        let filtered = Pages::new(self.clone(), path::audit(Some(namespace))?, &[("action", "namespace")]);
        match filtered.all().await {
            Err(error) if error.is_unknown_parameter() => {
                let mut all = self.audit(Some(namespace))?.all().await?;
                all.retain(|event| event.action.starts_with("namespace."));
                Ok(all)
            }
            events => events,
        }
    }

    /// An older node refuses a list with an erased value. So this lists the entries without values, and then reads those
    /// plain ones that have changed since.
    pub(super) async fn list_around_erased(&self, namespace: &str, at: &str) -> Result<Listed, Error> {
        let current = self.list(namespace, "")?.all().await?;
        let mut current = BTreeMap::from_iter(current.into_iter().map(|entry| (entry.key.clone(), entry)));
        let mut fields = [FullEntry::MEMBERS, FullEntry::FURTHER_MEMBERS].concat();
        fields.retain(|name| *name != "value");
        let fields = fields.join(",");
        let pages = Pages::<FullEntry>::new(self.clone(), path::list(namespace)?, &[("at", at), ("fields", &fields)]);
        let mut pages = pages.showing(Shows::Namespace);

        let mut listed = Listed::default();
        while let Some(page) = pages.next_page().await? {
            listed.revision = page.revision.unwrap_or_default();
            for item in page.items {
                let entry = match current.remove(&item.key) {
                    Some(entry) if entry.revision == item.revision => Some(entry),
                    _ if item.secret.is_some() => Some(Entry::from(item)),
                    _ => self.get_at(namespace, &item.key, &listed.revision).await?,
                };
                listed.entries.extend(entry);
            }
        }
        Ok(listed)
    }
}

/// Reads a log back to a revision, and returns the events of that.
async fn search(log: Pages<AuditEvent>, revision: LogId) -> Result<Vec<AuditEvent>, Error> {
    let mut log = log.with_page_size(FIRST_PAGE_EVENTS);
    let mut found = Vec::new();
    while let Some(page) = log.next_page().await? {
        for event in page.items {
            match event.revision.parse::<LogId>() {
                Ok(other) if other == revision => found.push(event),
                Ok(other) if other.group() == revision.group() && other.index < revision.index => return Ok(found),
                _ => {}
            }
        }
        log = log.with_page_size(LATER_PAGE_EVENTS);
    }
    Ok(found)
}
