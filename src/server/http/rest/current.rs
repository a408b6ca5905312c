//! The current list or file of a namespace, which most clients get without a read of its entries.

use axum::body::Body;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::Response;
use confman_core::base::LogId;
use confman_service::features::Reader;
use confman_service::replica::{ReadAnswer, Selection};
use serde::Serialize;

use super::file::content_type;
use crate::http::HttpState;
use crate::http::request::conditional;
use crate::http::response::cache::{self, Encoded, Vacancy};
use crate::http::response::problem::Problem;
use crate::http::response::{gzip, shape};

/// A request for a list or a file.
pub(crate) struct Asked<'a> {
    pub state: &'a HttpState,
    pub headers: &'a HeaderMap,
    pub of: Selection<'a>,
    pub reader: &'a Reader<'a>,
    pub media_type: &'static str,
    /// Makes the ETag from the last change.
    pub etag: &'a (dyn Fn(Option<LogId>) -> HeaderValue + Sync),
    /// Makes the end of a whole body from the revision that was read.
    pub end: &'a (dyn Fn(Option<LogId>) -> Vec<u8> + Sync),
}

/// The place in the cache for the entries after this last change.
pub(crate) struct Place<'a>(Vacancy<'a>, Option<LogId>);

impl<'a> Asked<'a> {
    /// Responds if the client or the cache has the current body. `form` is all else that the body depends on.
    pub async fn known(&self, form: impl Serialize + Send) -> Result<Result<Response, Place<'a>>, Problem> {
        let Selection { namespace, prefix, content, is_effective } = self.of;
        let ReadAnswer { applied, value: changed } = self.reader.last_change(self.of).await?;
        let etag = (self.etag)(changed);
        if conditional::is_known(self.headers, &etag)? {
            // A cache applies a 304 with a strong ETag only to a body with a strong one (RFC 9111, section 4.3.4).
            let weak = gzip::is_preferred(self.headers).then(|| shape::weak(etag.clone()));
            let etag = weak.filter(|weak| conditional::is_known_as(self.headers, weak)).unwrap_or(etag);
            return conditional::read(self.headers, etag, applied, || unreachable!("the client has this ETag")).map(Ok);
        }
        let group = self.state.api().identity().group;
        let entries = (group, namespace, prefix, content.value_type, &content.labels, is_effective);
        let key = cache::Key::new(self.reader, &(self.media_type, entries, form));
        match self.state.cache().find(key, &cache::name(&changed)).await {
            Ok(body) => self.respond(&body, &(self.end)(applied), etag, applied).await.map(Ok),
            Err(vacancy) => Ok(Err(Place(vacancy, changed))),
        }
    }

    /// Responds with a whole body without secrets, and keeps it.
    pub async fn keep(&self, place: Place<'_>, body: Vec<u8>, applied: Option<LogId>) -> Result<Response, Problem> {
        let (Place(vacancy, changed), end) = (place, (self.end)(applied));
        debug_assert!(body.ends_with(&end));
        self.respond(&vacancy.fill(body, end.len()), &end, (self.etag)(changed), applied).await
    }

    async fn respond(
        &self,
        body: &Encoded,
        end: &[u8],
        etag: HeaderValue,
        applied: Option<LogId>,
    ) -> Result<Response, Problem> {
        let compressed = self.state.cache().compressed(body, end, gzip::Preference::of(self.headers)).await;
        let mut response = shape::empty(StatusCode::OK, applied);
        response.headers_mut().insert(header::CONTENT_TYPE, content_type(self.media_type));
        let (response, bytes, etag) = match compressed {
            Some(bytes) => (gzip::mark(response), bytes, shape::weak(etag)),
            None => (response, body.plain(end), etag),
        };
        conditional::read(self.headers, etag, applied, || response.map(|_| Body::from(bytes)))
    }
}

impl Place<'_> {
    /// False if the entries have changed since the cache was asked.
    pub fn is_for(&self, changed: Option<LogId>) -> bool {
        self.1 == changed
    }
}
