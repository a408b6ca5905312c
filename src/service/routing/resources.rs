//! Reads of resources of any kind, in whichever group they are.

use std::sync::Arc;

use bytes::Bytes;
use confman_core::base::limits::{PAGE_ITEMS_BYTES, limits};
use confman_core::base::{GroupId, LogId, VersionVector};
use confman_core::host::{StoreError, Work};
use confman_core::model::{
    ChangeRequest, ChangeState, ChangeView, Grants, Namespace, OpenChange, Record, Resource, ResourceKind, Scope,
};
use confman_storage::keys::{StateView, Steps, resources};
use futures_util::StreamExt;
use futures_util::future::try_join_all;
use futures_util::stream::FuturesUnordered;
use serde::{Deserialize, Serialize};

use super::gateway::Gateway;
use super::lists::fitting;
use super::locator::Locator;
use super::rpc::{Encoded, Rpc, RpcKind, Served, Serving, Versioned};
use super::{Wanted, change_requests};
use crate::replica::{ApiHandle, ReadError};

limits! {
    /// A page of a list by time ends early after it has skipped this much.
    SKIPPED_BYTES_MAX: usize = 32 << 20;
}

/// Which resources to read. It is sent between nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ResourceQuery {
    pub kind: u8,
    pub grants: Arc<Grants>,
    /// Only this one.
    pub name: Option<String>,
    /// Only those about this namespace, or about one below it.
    pub namespace: Option<Namespace>,
    /// Only change requests in this state.
    pub state: Option<ChangeState>,
    /// The end of the page before.
    pub after: Option<String>,
    pub limit: usize,
}

/// A resource that was read.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Found {
    Record(Record),
    /// With its home.
    Change(Namespace, Box<ChangeView>),
}

/// A page of resources, in the order of their names, or newest first.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct ResourcePage {
    pub found: Vec<Found>,
    /// If there may be more, the name to continue after.
    pub next: Option<String>,
}

impl ResourceQuery {
    /// For all resources of a kind that these grants allow to read.
    pub fn all<R: Resource>(grants: Arc<Grants>, limit: usize) -> ResourceQuery {
        ResourceQuery { kind: R::KIND.byte, grants, name: None, namespace: None, state: None, after: None, limit }
    }

    pub fn one<R: Resource>(grants: Arc<Grants>, name: &str) -> ResourceQuery {
        ResourceQuery { name: Some(name.to_owned()), ..ResourceQuery::all::<R>(grants, 1) }
    }

    fn is_backward(&self) -> bool {
        ResourceKind::of(self.kind).is_some_and(|kind| kind.is_named_by_time)
    }

    /// False if a resource about these namespaces is definitely not selected.
    fn may_select(&self, namespaces: &[&str]) -> bool {
        let has_one_within = |top: Option<&Namespace>| {
            let Some(top) = top else { return true };
            let mut rests = namespaces.iter().filter_map(|namespace| namespace.strip_prefix(top.as_str()));
            rests.any(|rest| rest.is_empty() || rest.starts_with('/'))
        };
        has_one_within(self.namespace.as_ref()) && self.grants.iter().any(|grant| has_one_within(grant.prefix.as_ref()))
    }

    fn select(&self, view: &StateView, record: Record) -> Result<Option<Found>, StoreError> {
        let is_about = |top: &Namespace| record.namespaces.iter().any(|namespace| namespace.is_within(top));
        let is_own = record.id.group(&view.registry().routes) == view.group();
        if !is_own || !record.is_readable(&self.grants) || !self.namespace.as_ref().is_none_or(is_about) {
            return Ok(None);
        }
        let Some(home) = record.id.home.clone().filter(|_| self.kind == ChangeRequest::KIND.byte) else {
            return Ok(Some(Found::Record(record)));
        };
        if self.state.is_some_and(|state| ChangeRequest::of(&record, view.summary().restored).state != state) {
            return Ok(None);
        }
        Ok(Some(Found::Change(home, Box::new(change_requests::read(view, &record)?))))
    }

    fn read(&self, view: &StateView) -> Result<ResourcePage, StoreError> {
        let decode = |row: &[u8]| resources::decode(row).map_err(|error| error.in_store(view.store_name()));
        let key = |name: &str| resources::key(view.group(), self.kind, name);
        let mut page = ResourcePage::default();
        if let Some(name) = &self.name {
            if let Some(row) = view.raw().get(&key(name))? {
                page.found.extend(self.select(view, decode(&row)?)?);
            }
            return Ok(page);
        }
        // The rows of open change requests lead past all closed ones.
        let scanned = if self.state.is_some_and(ChangeState::is_open) { OpenChange::KIND.byte } else { self.kind };
        let select = |row: &Bytes, heading: &resources::Heading<'_>| {
            if !self.may_select(&heading.namespaces) {
                return Ok(None);
            }
            let whole = if scanned == self.kind { Some(row.clone()) } else { view.raw().get(&key(heading.name))? };
            whole.map_or(Ok(None), |row| self.select(view, decode(&row)?))
        };
        let key = |name: &str| resources::key(view.group(), scanned, name);
        let mut range = resources::range(view.group(), scanned);
        match &self.after {
            Some(after) if self.is_backward() => range.end = key(after),
            Some(after) => range.start = [&key(after)[..], &[0]].concat().into(),
            None => {}
        }
        let mut steps = if self.is_backward() { Steps::backward(range) } else { Steps::new(range) };
        let mut bytes = 0;
        let mut skipped = 0;
        let mut last = None;
        while !steps.is_done() {
            for (_, row) in steps.next(view.raw(), usize::MAX)? {
                let heading = resources::decode_heading(&row).map_err(|error| error.in_store(view.store_name()))?;
                let found = select(&row, &heading)?;
                let is_full = found.is_some() && (page.found.len() >= self.limit || bytes > PAGE_ITEMS_BYTES.get());
                // The name of a skipped resource may only be shown if it says nothing but a time.
                if is_full || (self.is_backward() && skipped > SKIPPED_BYTES_MAX.get()) {
                    return Ok(ResourcePage { next: last, ..page });
                }
                if found.is_some() || self.is_backward() {
                    last = Some(heading.name.to_owned());
                }
                bytes += found.as_ref().map_or(0, Found::bytes);
                skipped += if found.is_none() { row.len() } else { 0 };
                page.found.extend(found);
            }
        }
        Ok(page)
    }
}

impl Found {
    pub fn name(&self) -> &str {
        match self {
            Found::Record(record) => &record.id.name,
            Found::Change(_, change) => &change.id,
        }
    }

    fn bytes(&self) -> usize {
        match self {
            Found::Record(record) => record.body.len(),
            Found::Change(_, change) => change.bytes(),
        }
    }
}

/// Reads policies, change requests, hooks and the keyring.
pub struct Resources {
    groups: Arc<Locator>,
    gateway: Arc<Gateway>,
}

impl Resources {
    pub(crate) fn new(groups: &Arc<Locator>, gateway: &Arc<Gateway>) -> Arc<Resources> {
        Arc::new(Resources { groups: groups.clone(), gateway: gateway.clone() })
    }

    /// A page of resources, and the versions of the groups that were read. Resources have no history, so each group
    /// shows its current ones.
    pub async fn resources(
        &self,
        query: &ResourceQuery,
        wanted: &Wanted,
    ) -> Result<(VersionVector, ResourcePage), ReadError> {
        self.groups.between_splits(|| self.read_resources(query, wanted)).await
    }

    async fn read_resources(
        &self,
        query: &ResourceQuery,
        wanted: &Wanted,
    ) -> Result<(VersionVector, ResourcePage), ReadError> {
        let tree = query.name.as_deref().and_then(|name| Namespace::parse(name).ok());
        let mut groups = match (ResourceKind::of(query.kind).map(|kind| kind.scope), tree) {
            (Some(Scope::Tree), Some(top)) => vec![GroupId::MAIN, self.groups.registry().routes.group_of(&top)],
            (Some(Scope::Cluster), _) => vec![GroupId::MAIN],
            _ => self.groups.listed_groups("", &query.grants),
        };
        groups.dedup();
        let ask = |group| self.gateway.ask(group, wanted, query.clone());
        if query.name.is_some() {
            // The group that has it is enough.
            let mut asked: FuturesUnordered<_> = groups.into_iter().map(ask).collect();
            let mut versions = VersionVector::default();
            let mut failure = None;
            while let Some(share) = asked.next().await {
                match share {
                    Ok(Versioned { applied, value: page }) if !page.found.is_empty() => {
                        return Ok((applied.into_iter().collect(), page));
                    }
                    Ok(share) => versions.extend(share.applied),
                    Err(error) => failure = Some(error),
                }
            }
            return failure.map_or(Ok((versions, ResourcePage::default())), Err);
        }
        let shares = try_join_all(groups.into_iter().map(ask)).await?;
        let versions = shares.iter().filter_map(|share| share.applied).collect();
        let order = |one: &str, other: &str| if query.is_backward() { other.cmp(one) } else { one.cmp(other) };
        // The page ends where the first one does that has more.
        let mut next =
            shares.iter().filter_map(|share| share.value.next.clone()).min_by(|one, other| order(one, other));
        let mut found: Vec<_> = shares.into_iter().flat_map(|share| share.value.found).collect();
        found.retain(|resource| next.as_ref().is_none_or(|end| order(resource.name(), end).is_le()));
        found.sort_by(|one, other| order(one.name(), other.name()));
        found.dedup_by(|one, other| one.name() == other.name());
        let count = fitting(found.iter().map(Found::bytes)).min(query.limit);
        if count < found.len() {
            found.truncate(count);
            next = found.last().map(|last| last.name().to_owned());
        }
        Ok((versions, ResourcePage { found, next }))
    }

    /// The resources in one replica of this node, and its version.
    pub async fn of_replica(
        replica: &ApiHandle,
        query: ResourceQuery,
    ) -> Result<(Option<LogId>, ResourcePage), ReadError> {
        let view = replica.view()?;
        let applied = view.applied();
        let host = &replica.shared.host;
        let read = host.offload(Work::Read, move || query.read(&view));
        Ok((applied, host.until(replica.read_deadline(), read).await.ok_or(ReadError::Overloaded)??))
    }
}

impl Rpc for ResourceQuery {
    const KIND: RpcKind = RpcKind::Resources;
    type Response = Versioned<ResourcePage>;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        let (applied, value) = Resources::of_replica(on.replica, self).await?;
        Ok(on.groups.host().offload(Work::Compute, move || Encoded::new(&Versioned { applied, value })).await)
    }
}
