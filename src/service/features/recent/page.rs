//! The part of a page that one group has, and the merge of these parts.

use std::collections::BTreeMap;
use std::sync::Arc;

use confman_core::base::{LogId, WallTime};
use confman_core::host::StoreError;
use confman_core::model::Grants;
use confman_core::wire::RecentRevision;
use serde::{Deserialize, Serialize};

use super::changes::{self, ChangeProblem};
use super::row::{Links, Row};
use super::scope::Scope;
use super::walk::{Place, States, Walk};
use crate::routing::lists::fitting;
use crate::routing::rpc::{Encoded, Rpc, RpcKind, Served, Serving};

/// Selects the rows of the namespaces that a group has now, also those from before its split.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct RecentQuery {
    /// Those of the client.
    pub(super) grants: Arc<Grants>,
    /// The part of them that the client has asked for.
    pub(super) selected: Grants,
    pub(super) since: Option<WallTime>,
    pub(super) before: Option<Place>,
    pub(super) limit: usize,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct RecentShare {
    pub(super) applied: Option<LogId>,
    pub(super) problems: Vec<ChangeProblem>,
    rows: Vec<Row>,
    /// If there may be more rows, they are before this place.
    end: Option<Place>,
}

/// Requests a share, and the links of each of its rows.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct RecentWithReverts {
    pub(super) query: RecentQuery,
}

impl Rpc for RecentWithReverts {
    const KIND: RpcKind = RpcKind::RecentWithReverts;
    type Response = (Vec<Links>, RecentShare);

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        let now = on.groups.host().clock.wall();
        let read = move |states: &States| {
            let share = self.query.read(states, now)?;
            Ok(Encoded::new(&(share.rows.iter().map(|row| row.links).collect(), share)))
        };
        States::read(&on, read).await
    }
}

impl RecentShare {
    pub(super) fn with_links(mut self, links: Vec<Links>) -> RecentShare {
        for (row, links) in self.rows.iter_mut().zip(links) {
            row.links = links;
        }
        self
    }
}

impl RecentQuery {
    fn read(&self, states: &States, now: WallTime) -> Result<RecentShare, StoreError> {
        let scope = Scope::within(&states.own, &self.selected)?;
        let problems = if self.before.is_none() { changes::problems(&scope, &self.grants, now)? } else { Vec::new() };
        let mut walk = Walk::new(states, &scope, self.before)?;
        let mut rows = Vec::<Row>::new();
        let mut end = None;
        while let Some(visit) = walk.step()?.filter(|visit| Some(visit.place.time) >= self.since) {
            if !visit.events.is_empty() {
                if rows.len() == self.limit {
                    end = rows.last().map(|row| row.place);
                    break;
                }
                rows.push(Row::read(&states.own, &self.grants, &visit)?);
            }
            if walk.is_exhausted() {
                end = Some(visit.place);
                break;
            }
        }
        Ok(RecentShare { applied: states.own.applied(), problems, rows, end })
    }
}

pub(super) struct Merged {
    pub items: Vec<RecentRevision>,
    /// If there may be more items, they are before this place.
    pub end: Option<Place>,
}

pub(super) fn merge(shares: Vec<RecentShare>, limit: usize) -> Merged {
    // The page ends where the first share does that has more.
    let mut end = shares.iter().filter_map(|share| share.end).max();
    let mut by_place = BTreeMap::<Place, Row>::new();
    for mut row in shares.into_iter().flat_map(|share| share.rows).filter(|row| Some(row.place) >= end) {
        if let Some(other) = by_place.remove(&row.place) {
            row.join(other);
        }
        by_place.insert(row.place, row);
    }
    let rows: Vec<_> = by_place.into_values().rev().collect();
    let mut items = Vec::new();
    let mut newer = None;
    for row in rows.iter().take(limit) {
        items.push(row.show(newer));
        newer = Some(row);
    }
    let json_bytes = |item: &RecentRevision| serde_json::to_vec(item).expect("plain data becomes JSON").len();
    items.truncate(fitting(items.iter().map(json_bytes)));
    if items.len() < rows.len() {
        end = rows[..items.len()].last().map(|row| row.place);
    }
    Merged { items, end }
}
