use std::marker::PhantomData;

use confman_core::base::limits::PAGE_ITEMS_MAX;
use confman_core::wire::Pagination;
use futures_util::Stream;
use futures_util::stream::{self, TryStreamExt};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::call::{Call, Confirmation};
use super::environments::Shows;
use super::operations::{found, parse};
use super::{Client, Error, Staleness, path};

/// A list that is read page by page. The timeout of the client applies to each page.
pub struct Pages<T> {
    client: Client,
    path: String,
    /// Query parameters other than those for pagination.
    query: Vec<(&'static str, String)>,
    limit: usize,
    next: Next,
    shows: Shows,
    /// Of the first page, which determines the revision of all.
    confirmation: Confirmation,
    staleness: Option<Staleness>,
    ancestors: Vec<String>,
    items: PhantomData<fn() -> T>,
}

enum Next {
    First,
    After(String),
    End,
}

/// A page of a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page<T> {
    pub items: Vec<T>,
    /// The revision of the state that the page shows.
    pub revision: Option<String>,
    /// The cursor for [`Pages::after`]. Absent on the last page.
    pub cursor: Option<String>,
    /// The keys of the secrets that are left out, because this client may not read them.
    pub withheld: Vec<String>,
}

/// The JSON of a page.
#[derive(Deserialize)]
struct WirePage<T> {
    items: Vec<T>,
    revision: Option<String>,
    pagination: Pagination,
    #[serde(default)]
    withheld: Vec<String>,
    #[serde(default)]
    ancestors: Vec<String>,
}

impl<T: DeserializeOwned> Pages<T> {
    pub(super) fn new(client: Client, path: String, query: &[(&'static str, &str)]) -> Pages<T> {
        let given = query.iter().filter(|(_, value)| !value.is_empty());
        let query = given.map(|(name, value)| (*name, (*value).to_owned())).collect();
        Pages {
            client,
            path,
            query,
            limit: PAGE_ITEMS_MAX,
            next: Next::First,
            shows: Shows::Neither,
            confirmation: Confirmation::BySession,
            staleness: None,
            ancestors: Vec::new(),
            items: PhantomData,
        }
    }

    /// Adds a filter of the list, by its name in the REST API.
    #[cfg(feature = "program")]
    #[doc(hidden)]
    pub fn with_filter(mut self, name: &'static str, value: Option<&str>) -> Pages<T> {
        self.query.extend(value.map(|value| (name, value.to_owned())));
        self
    }

    pub(super) fn showing(self, shows: Shows) -> Pages<T> {
        Pages { shows, ..self }
    }

    pub(super) fn with_confirmation(self, confirmation: Confirmation) -> Pages<T> {
        Pages { confirmation, ..self }
    }

    /// Set if the first page was stale.
    pub(super) fn staleness(&self) -> Option<Staleness> {
        self.staleness.clone()
    }

    /// Those of an effective list, if it has several.
    #[doc(hidden)]
    pub fn ancestors(&self) -> &[String] {
        &self.ancestors
    }

    /// Sets the maximum number of items per page. The default is 1000, which is also the limit.
    pub fn with_page_size(self, limit: usize) -> Pages<T> {
        Pages { limit, ..self }
    }

    /// Continues after an earlier page of the same list.
    pub fn after(self, cursor: String) -> Pages<T> {
        Pages { next: Next::After(cursor), ..self }
    }

    /// Like [`Pages::next_page`], but a page with an erased value comes without the values of secrets.
    #[cfg(feature = "program")]
    #[doc(hidden)]
    pub async fn next_page_despite_erasure(&mut self) -> Result<Option<Page<T>>, Error> {
        match self.next_page().await {
            Err(error) if error.is_erased() && !self.client.is_masked => {
                self.client.is_masked = true;
                let page = self.next_page().await;
                self.client.is_masked = false;
                page
            }
            page => page,
        }
    }

    /// Reads the next page. `None` after the last one. After an error, the same page can be requested again.
    pub async fn next_page(&mut self) -> Result<Option<Page<T>>, Error> {
        let limit = self.limit.to_string();
        let mut query = vec![("limit", limit.as_str())];
        query.extend(self.query.iter().map(|(name, value)| (*name, value.as_str())));
        match &self.next {
            Next::First => {}
            Next::After(cursor) => query.push(("cursor", cursor)),
            Next::End => return Ok(None),
        }
        let call = Call { confirmation: self.confirmation, ..Call::read_state(path::with_query(&self.path, &query)) };
        // A list can belong to something that does not exist, like the history of a key that was never set.
        let response = found(self.client.show(call, self.shows).await?)?;
        let WirePage { items, revision, pagination, withheld, ancestors } = parse(&response, false)?;
        if matches!(self.next, Next::First) {
            self.ancestors = ancestors;
            (self.confirmation, self.staleness) = (Confirmation::BySession, response.extensions().get().cloned());
        }
        let unexpected = |what: &str| Error::Unexpected { what: what.to_owned(), may_have_happened: false };
        let cursor = pagination.next_cursor.filter(|_| pagination.has_more);
        self.next = match (&cursor, &self.next) {
            (None, _) if pagination.has_more => return Err(unexpected("a page with hasMore, but without a cursor")),
            (None, _) => Next::End,
            (Some(cursor), Next::After(before)) if cursor == before => {
                return Err(unexpected("a page whose cursor refers to the same page"));
            }
            (Some(cursor), _) => Next::After(cursor.clone()),
        };
        Ok(Some(Page { items, revision, cursor, withheld }))
    }

    /// Reads all remaining pages, and returns their items.
    pub async fn all(mut self) -> Result<Vec<T>, Error> {
        let mut all = Vec::new();
        while let Some(page) = self.next_page().await? {
            all.extend(page.items);
        }
        Ok(all)
    }

    /// The remaining items as a stream, which ends after the first error. Only one page is in memory at a time.
    pub fn stream(self) -> impl Stream<Item = Result<T, Error>> {
        let pages = stream::try_unfold(self, |mut pages| async move {
            let page = pages.next_page().await?;
            Ok::<_, Error>(page.map(|page| (stream::iter(page.items.into_iter().map(Ok)), pages)))
        });
        pages.try_flatten()
    }
}
