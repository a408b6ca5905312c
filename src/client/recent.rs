//! Reads what is wrong now, and what has changed.

use confman_core::wire::RecentList;

use super::call::Call;
use super::operations::parse;
use super::{Client, Error, path};

/// Selects a page of [`Client::recent`]. The default is the first page of all that the API key may read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecentRequest {
    /// Only this namespace, those below it, and what they inherit.
    pub namespace: Option<String>,
    /// Only revisions at or after this time, in RFC 3339.
    pub since: Option<String>,
    /// The maximum number of revisions, from 1 to 1000. By default 50.
    pub limit: Option<usize>,
    /// The `next_cursor` of the previous page.
    pub cursor: Option<String>,
}

impl Client {
    /// A page of revisions, newest first. The first page also has the current problems.
    pub async fn recent(&self, request: &RecentRequest) -> Result<RecentList, Error> {
        let RecentRequest { namespace, since, limit, cursor } = request;
        let limit = limit.map(|limit| limit.to_string());
        let all = [("namespace", namespace), ("since", since), ("limit", &limit), ("cursor", cursor)];
        let given = Vec::from_iter(all.into_iter().filter_map(|(name, value)| Some((name, value.as_deref()?))));
        let call = Call::read_state(path::with_query("/api/v1/recent", &given));
        parse(&self.must_find(&call).await?, false)
    }
}
