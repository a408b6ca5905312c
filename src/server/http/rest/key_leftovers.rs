//! Finds the grants, the hooks and the changes that stay in effect when an API key is revoked, as far as the caller may read them.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::WallTime;
use confman_core::base::limits::PAGE_ITEMS_MAX;
use confman_core::model::{ChangeRequest, ChangeState, Hook, Namespace};
use confman_core::wire::{ApiKey, KeyLeftovers};
use confman_service::features::{Caller, Reader, Refusal, ResourceFilter};
use confman_service::replica::{PageRequest, People};
use confman_service::routing::{EventFilter, Found};

/// `all` has the keys that the caller may manage.
pub(super) async fn of_key(reader: &Reader<'_>, key: &ApiKey, all: &[ApiKey]) -> Result<KeyLeftovers, Refusal> {
    let hooks = hooks(reader, &key.principal).await?;
    let mut left = KeyLeftovers { created_keys: key.descendants(all), hooks, ..KeyLeftovers::default() };
    for (namespace, changes) in scheduled_changes(reader, &key.principal).await? {
        let oldest = changes.iter().filter(|change| !change.is_own).map(|change| change.created_at).min();
        let published = match oldest {
            Some(since) => published_by(reader, &key.principal, &namespace, since).await?,
            None => BTreeSet::new(),
        };
        for change in changes.into_iter().filter(|change| change.is_own || published.contains(&change.id)) {
            let list = if change.is_rolling { &mut left.rollouts } else { &mut left.scheduled_changes };
            list.push(change.id);
        }
    }
    Ok(left)
}

/// The grants of the cluster that one of these principals has set last, and that the caller may manage.
pub(super) fn grants(people: &People, caller: &Caller, principals: &[&str]) -> Vec<String> {
    let own = people.grants().filter(|named| principals.contains(&named.set_by.as_str()));
    let managed = own.filter(|named| caller.grants.require_management(&named.grant.grants).is_ok());
    managed.map(|named| named.name.clone()).collect()
}

/// The hooks that a principal has set last. Only group 0 is asked.
pub(super) async fn hooks(reader: &Reader<'_>, principal: &str) -> Result<Vec<String>, Refusal> {
    let mut names = Vec::new();
    let mut after = None;
    loop {
        let (_, page) = reader.resources::<Hook>(ResourceFilter::default(), after, PAGE_ITEMS_MAX).await?;
        let own = page.found.iter().filter(|it| matches!(it, Found::Record(hook) if hook.updated_by == principal));
        names.extend(own.map(|hook| hook.name().to_owned()));
        after = page.next;
        if after.is_none() {
            return Ok(names);
        }
    }
}

/// A change that waits for its time, or is rolling out.
struct Scheduled {
    id: String,
    created_at: WallTime,
    is_rolling: bool,
    /// Whether the principal has written or edited it.
    is_own: bool,
}

/// Those of all groups, by the first namespace that they change.
async fn scheduled_changes(
    reader: &Reader<'_>,
    principal: &str,
) -> Result<BTreeMap<Namespace, Vec<Scheduled>>, Refusal> {
    let mut all = BTreeMap::<Namespace, Vec<Scheduled>>::new();
    let mut after = None;
    loop {
        let filter = ResourceFilter { namespace: None, state: Some(ChangeState::Scheduled) };
        let (_, page) = reader.resources::<ChangeRequest>(filter, after, PAGE_ITEMS_MAX).await?;
        for found in page.found {
            let Found::Change(home, view) = found else { continue };
            let change = &view.change;
            all.entry(change.draft.changed().pop_first().unwrap_or(home)).or_default().push(Scheduled {
                id: view.id.clone(),
                created_at: change.created_at,
                is_rolling: change.is_rolling(),
                is_own: change.writers.contains(principal),
            });
        }
        after = page.next;
        if after.is_none() {
            return Ok(all);
        }
    }
}

/// The ids of the changes whose schedule or rollout a principal has started. Only the audit log records that.
async fn published_by(
    reader: &Reader<'_>,
    principal: &str,
    namespace: &Namespace,
    since: WallTime,
) -> Result<BTreeSet<String>, Refusal> {
    let filter =
        EventFilter { action: Some("change.schedule".to_owned()), since: Some(since), ..EventFilter::default() };
    let mut ids = BTreeSet::new();
    let mut cursor: Option<String> = None;
    loop {
        let request = PageRequest { limit: PAGE_ITEMS_MAX, cursor: cursor.as_deref() };
        let (_, page, _) = reader.events(Some(namespace.clone()), &filter, request).await?;
        let own = page.records.into_iter().filter(|record| record.event.actor == principal);
        ids.extend(own.filter_map(|record| record.event.notes?.change));
        cursor = page.next_cursor;
        if cursor.is_none() {
            return Ok(ids);
        }
    }
}
