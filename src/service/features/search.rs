//! Searches all groups for a text.

use std::sync::Arc;

use confman_core::base::{GroupId, VersionVector};
use confman_core::host::Work;
use confman_core::model::{Grants, Key, Namespace};
use confman_storage::keys::{Match, MatchPage};
use futures_util::future::try_join_all;
use serde::{Deserialize, Serialize};
use tokio::sync::Semaphore;

use crate::replica::read::cursor::{Cursor, Position, Query};
use crate::replica::{PageRequest, ReadError};
use crate::routing::Wanted;
use crate::routing::gateway::Gateway;
use crate::routing::locator::Locator;
use crate::routing::rpc::{Encoded, Rpc, RpcKind, Served, Serving, Versioned};

/// A page of the matches in one group. It is sent between nodes.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct SearchQuery {
    text: String,
    grants: Arc<Grants>,
    after: Option<(Namespace, Key)>,
    limit: usize,
}

/// A node searches on one thread at a time, and leaves the others to small requests.
struct SearchTurn(Arc<Semaphore>);

impl Default for SearchTurn {
    fn default() -> SearchTurn {
        SearchTurn(Arc::new(Semaphore::new(1)))
    }
}

/// Searches keys and values.
pub struct Search {
    groups: Arc<Locator>,
    gateway: Arc<Gateway>,
    turn: SearchTurn,
}

impl Search {
    pub(crate) fn new(groups: &Arc<Locator>, gateway: &Arc<Gateway>) -> Arc<Search> {
        Arc::new(Search { groups: groups.clone(), gateway: gateway.clone(), turn: SearchTurn::default() })
    }

    /// A page of the current entries that `grants` allow to read, and that have the text in their key or value. Returns
    /// the revisions that were read, the page, and the next cursor. A page can be empty, and still not be the last.
    pub async fn search_entries(
        &self,
        text: &str,
        grants: Arc<Grants>,
        page: PageRequest<'_>,
        wanted: &Wanted,
    ) -> Result<(VersionVector, Vec<Match>, Option<String>), ReadError> {
        let query = Query::Search(text).encode();
        let after = match self.groups.main().open_cursor(page.cursor, &query)?.map(|cursor| cursor.position) {
            None => None,
            Some(Position::AfterEntry(namespace, key)) => Some((namespace, key)),
            Some(_) => return Err(ReadError::InvalidCursor),
        };
        let asked = SearchQuery { text: text.to_owned(), grants, after, limit: page.limit };
        let ask = |group| self.gateway.ask_with(self, group, wanted, asked.clone());
        let shares = self
            .groups
            .between_splits(|| try_join_all(self.groups.listed_groups("", &asked.grants).into_iter().map(&ask)))
            .await?;
        let revisions: VersionVector = shares.iter().filter_map(|share| share.applied).collect();
        // The page ends where the first one does that has more.
        let mut next = shares.iter().filter_map(|share| share.value.next.clone()).min();
        let name = |found: &Match| (found.namespace.clone(), found.key.clone());
        let mut matches: Vec<_> = shares.into_iter().flat_map(|share| share.value.matches).collect();
        matches.retain(|found| next.as_ref().is_none_or(|end| name(found) <= *end));
        matches.sort_by_cached_key(name);
        if matches.len() > page.limit {
            matches.truncate(page.limit);
            next = matches.last().map(name);
        }
        let next = next.map(|(namespace, key)| Position::AfterEntry(namespace, key));
        let next_cursor =
            Cursor::of_next_page(&self.groups.main().view()?, revisions.get(GroupId::MAIN), next, &query)?;
        Ok((revisions, matches, next_cursor))
    }
}

impl Rpc<Search> for SearchQuery {
    const KIND: RpcKind = RpcKind::Search;
    type Response = Versioned<MatchPage>;

    async fn serve(self, on: Serving<'_, Search>) -> Served<Self::Response> {
        let SearchQuery { text, grants, after, limit } = self;
        let host = on.groups.host();
        let read = async {
            let turn = on.state.turn.0.clone().acquire_owned().await;
            let view = on.replica.view()?;
            let search = move || {
                let _turn = turn;
                let value = view.search((&text, &grants), after.as_ref(), limit)?;
                Ok(Encoded::new(&Versioned { applied: view.applied(), value }))
            };
            host.offload(Work::Read, search).await
        };
        host.until(on.replica.read_deadline(), read).await.unwrap_or(Err(ReadError::Overloaded))
    }
}
