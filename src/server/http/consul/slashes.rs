//! Names with a slash too many, like `shop//size` and `/shop/size`.
//!
//! Consul redirects them. Go's client repeats a redirected write as a read, so a node responds directly instead. A key
//! can begin with a slash, so such a name can also be the exact name of an entry. That entry wins.

use std::sync::Arc;

use confman_service::features::Reader;
use confman_service::replica::{Detail, Scope};

use super::read::{named, scope_of};
use crate::http::HttpState;
use crate::http::response::problem::Problem;

pub(super) fn has_extra(name: &str) -> bool {
    name.starts_with('/') || name.contains("//")
}

fn without_extra(name: &str) -> String {
    name.split_inclusive('/').filter(|segment| *segment != "/").collect()
}

/// The name or prefix that a request means. An entry that the caller may not read counts as missing.
pub(super) async fn resolve(
    state: &HttpState,
    reader: &Reader<'_>,
    name: &str,
    is_list: bool,
) -> Result<String, Problem> {
    if let Ok(scope) = scope_of(name, is_list, reader)
        && scope != Scope::Nothing
    {
        let mut tree = reader.tree(&Arc::new(scope), Detail::Names).await?;
        if !named(state, &mut tree, name).await?.is_empty() {
            return Ok(name.to_owned());
        }
    }
    Ok(without_extra(name))
}
