//! The commands that review changes before they are made, and report them afterwards.

pub(super) mod audit;
pub(super) mod change;
pub(super) mod hook;
pub(super) mod policy;
pub(super) mod recent;
pub(super) mod staged;
mod stages;

use crate::client::Error;
use crate::wire::Slug;

/// Writes a resource if it still has this revision. Below format level 4, nodes refuse that condition, and get none.
async fn if_supported<'a, T, F: Future<Output = Result<T, Error>>>(
    revision: Option<&'a str>,
    write: impl Fn(Option<&'a str>) -> F,
) -> Result<T, Error> {
    match write(revision).await {
        Err(error)
            if revision.is_some() && matches!(error.slug(), Some(Slug::UpgradeInProgress | Slug::InvalidRequest)) =>
        {
            write(None).await
        }
        done => done,
    }
}
