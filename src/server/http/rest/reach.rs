//! The [warnings that only a node can find](plan::Reach), for a single write and for a plan.

use std::collections::BTreeSet;
use std::sync::Arc;

use confman_core::base::Level;
use confman_core::base::limits::TXN_OPS_MAX;
use confman_core::host::Work;
use confman_core::model::{Grants, Key, Namespace, Role};
use confman_core::wire::{PlanNote, PlanOutline, Slug};
use confman_plans::plan::kind::BLOCKS_REVERT;
use confman_plans::plan::{self, Follower, Reach};
use confman_service::features::Reader;
use confman_service::replica::ExcerptKeys;

use super::checks::masked;
use super::plans::{self, Node};
use crate::http::HttpState;
use crate::http::response::problem::Problem;

/// How much a check may read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Extent {
    /// An excerpt, whose size does not depend on that of a namespace.
    Excerpt,
    /// All entries, if an excerpt is not enough. The request has its turn among the plans.
    InTurn,
    /// The same, after waiting for a turn.
    AfterTurn,
}

/// The warnings of a write with this outline.
pub(super) async fn warnings(
    state: &HttpState,
    reader: &Reader<'_>,
    mut outlines: Vec<PlanOutline>,
    extent: Extent,
) -> Result<Vec<PlanNote>, Problem> {
    namespaces_of(&outlines)?.iter().try_for_each(|namespace| reader.require(namespace))?;
    let mut warnings = blocked_reverts(state, reader, &outlines).await?;
    outlines.retain(|outline| outline.parents.is_some() || outline.keys().next().is_some());
    let written = namespaces_of(&outlines)?;
    let checks_instances =
        state.main().level() >= Level::FOLLOWERS && outlines.iter().any(PlanOutline::may_expose_secrets);
    if !checks_instances && !has_hidden_descendants(reader, &written).await? {
        return Ok(warnings);
    }
    let (reach, is_complete) = read(state, reader, written, outlines, extent).await?;
    reader.confirm_after_read()?;
    if let Some(reach) = reach {
        warnings.extend(find(state, reader, Arc::new(reach), checks_instances).await?);
    }
    if !is_complete {
        warnings.push(plan::unchecked("not all related entries could be read"));
    }
    Ok(warnings)
}

fn namespaces_of(outlines: &[PlanOutline]) -> Result<BTreeSet<Namespace>, Problem> {
    outlines.iter().map(|outline| plans::namespace_of(&outline.namespace)).collect()
}

async fn blocked_reverts(
    state: &HttpState,
    reader: &Reader<'_>,
    outlines: &[PlanOutline],
) -> Result<Vec<PlanNote>, Problem> {
    let mut writes = Vec::new();
    for outline in outlines {
        let namespace = plans::namespace_of(&outline.namespace)?;
        let deleted: BTreeSet<&String> = outline.deleted_keys.iter().collect();
        for key in outline.keys().chain(&outline.rewritten_keys) {
            writes.push((namespace.clone(), parse_key(key)?, deleted.contains(key)));
        }
    }
    let found = state.services().warnings.blocked_reverts(writes, reader.grants()).await?;
    let note = |message| PlanNote { kind: BLOCKS_REVERT.to_owned(), message, stops: true, ..PlanNote::default() };
    Ok(found.into_iter().map(note).collect())
}

fn parse_key(key: &str) -> Result<Key, Problem> {
    Key::parse(key).map_err(|error| Problem::invalid(error.to_string()))
}

async fn has_hidden_descendants(reader: &Reader<'_>, written: &BTreeSet<Namespace>) -> Result<bool, Problem> {
    let may_write = written.iter().all(|namespace| reader.grants().allow(Role::Writer, namespace));
    Ok(may_write && !reader.with_hidden_descendants(written.clone()).await?.is_empty())
}

/// Reads with the right to all namespaces. Also returns whether nothing is missing.
async fn read(
    state: &HttpState,
    reader: &Reader<'_>,
    written: BTreeSet<Namespace>,
    outlines: Vec<PlanOutline>,
    extent: Extent,
) -> Result<(Option<Reach>, bool), Problem> {
    let grants = Grants::clone(reader.grants());
    let unrestricted = reader.unrestricted();
    let has_parents = outlines.iter().any(|outline| outline.parents.is_some());
    if !has_parents && outlines.iter().flat_map(PlanOutline::keys).count() <= TXN_OPS_MAX {
        let excerpt = unrestricted.excerpt(written, excerpt_keys(&outlines)?).await?;
        let is_complete = excerpt.is_complete;
        if is_complete || extent == Extent::Excerpt {
            let make = move || Reach::of_excerpt(outlines, masked(excerpt), &grants);
            return Ok((Some(compute(state, make).await), is_complete));
        }
    }
    let _turn = if extent == Extent::AfterTurn { Some(plans::turn(state).await?) } else { None };
    let reach = match Reach::read(&Node::of_family(state, unrestricted), outlines, grants).await {
        Err(problem) if problem.slug == Slug::PayloadTooLarge => None,
        read => Some(read?),
    };
    let is_complete = reach.is_some();
    Ok((reach, is_complete))
}

fn excerpt_keys(outlines: &[PlanOutline]) -> Result<ExcerptKeys, Problem> {
    let mut keys = ExcerptKeys::default();
    for outline in outlines {
        // The entries that refer to a new secret are needed, like those that refer to a deleted entry.
        for key in outline.deleted_keys.iter().chain(&outline.secret_keys) {
            keys.delete(parse_key(key)?);
        }
        for (key, text) in &outline.texts {
            keys.set(parse_key(key)?, text);
        }
        for key in &outline.plain_keys {
            keys.set(parse_key(key)?, "plain");
        }
    }
    Ok(keys)
}

async fn find(
    state: &HttpState,
    reader: &Reader<'_>,
    reach: Arc<Reach>,
    checks_instances: bool,
) -> Result<Vec<PlanNote>, Problem> {
    let shared = reach.clone();
    let examine = move || {
        let exposed = if checks_instances { shared.exposed_namespaces() } else { Vec::new() };
        (shared.warnings_of_hidden(), exposed)
    };
    let (mut warnings, exposed) = compute(state, examine).await;
    if exposed.is_empty() {
        return Ok(warnings);
    }
    let exposed = exposed.iter().map(|path| plans::namespace_of(path)).collect::<Result<_, _>>()?;
    let found = reader.unrestricted().followers(exposed).await?;
    let followers = found.running.into_iter().map(|(principal, followed, rights)| Follower {
        namespace: followed.namespace.to_string(),
        principal,
        prefix: followed.prefix,
        is_effective: followed.is_effective,
        resolves: followed.resolves,
        rights,
    });
    let followers: Vec<_> = followers.collect();
    warnings.extend(compute(state, move || reach.warnings_of_followers(&followers)).await);
    if !found.is_complete {
        warnings.push(plan::unknown_instances());
    }
    Ok(warnings)
}

async fn compute<T: Send + 'static>(state: &HttpState, work: impl FnOnce() -> T + Send + 'static) -> T {
    let turn = state.checks().clone().acquire_owned().await;
    let in_turn = move || {
        let _turn = turn;
        work()
    };
    state.host().offload(Work::Compute, in_turn).await
}
