//! The parameter `resolve` of entries, lists and files.

use confman_core::model::{Entry, Namespace};
use confman_core::wire::Slug;
use confman_service::features::Reader;
use confman_service::replica::Moment;
use confman_service::routing::{BrokenReference, Resolved};

use super::secrets;
use crate::http::endpoint::{Parameter, in_query};
use crate::http::openapi::forms;
use crate::http::response::problem::Problem;

pub(super) const RESOLVE: Parameter = in_query(
    "resolve",
    forms::flag,
    "Replace `${key}` in strings with that entry of the effective namespace, and `$${` with `${`. `${key:default}` \
     and `${key:-default}` have a default. An entry that uses a secret is returned as a secret. A reference that \
     cannot be resolved is 422.",
);

pub(super) async fn resolve(
    reader: &Reader<'_>,
    (namespace, at): (&Namespace, Option<Moment>),
    entries: Vec<Entry>,
) -> Result<Resolved, Problem> {
    reader.resolve(namespace, at, entries).await?.map_err(|it| broken(&it))
}

pub(super) fn broken(reference: &BrokenReference) -> Problem {
    let slug = if reference.1.is_some() { Slug::InvalidValue } else { Slug::PayloadTooLarge };
    Problem::new(slug, reference.text()).member("keys", vec![reference.0.as_str()])
}

/// Like [`resolve`], for a response that cannot leave an entry out.
pub(super) async fn resolve_all(
    reader: &Reader<'_>,
    of: (&Namespace, Option<Moment>),
    entries: Vec<Entry>,
) -> Result<Resolved, Problem> {
    let mut resolved = resolve(reader, of, entries).await?;
    let Some((key, (source, why))) = resolved.withheld.pop_first() else { return Ok(resolved) };
    let mut problem = secrets::hidden(source.as_str(), why);
    problem.detail = format!("cannot resolve {key}: {}", problem.detail);
    Err(problem)
}
