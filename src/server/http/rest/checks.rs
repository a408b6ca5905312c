//! The [warnings](plan::check()) of a transaction, for its author and for its reviewers.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::host::Work;
use confman_core::model::{Key, Namespace};
use confman_core::wire::{ChangeRequest, PlanNote, TxnOp};
use confman_plans::plan::{self, Secrets};
use confman_service::features::Reader;
use confman_service::replica::{Excerpt, ExcerptKeys, ReadError};

use super::reach::{self, Extent};
use crate::http::HttpState;
use crate::http::response::problem::Problem;

limits! {
    /// The number of checks that a node computes at the same time. They do not wait for plans, which take far longer.
    pub(crate) CHECKS_MAX: usize = 4;
    /// How long the read of a draft waits for its warnings.
    DRAFT_WAIT: Duration = Duration::from_secs(1);
}

/// The warnings of these operations, with the grants of the reader.
pub(super) async fn warnings(
    state: &HttpState,
    reader: &Reader<'_>,
    ops: Vec<TxnOp>,
    secrets: Secrets,
) -> Result<Vec<PlanNote>, Problem> {
    let bytes = ops.iter().filter_map(TxnOp::value).map(|(value, _)| value.len()).sum();
    let Subject { ops, namespaces, keys } = state.host().compute(bytes, move || Subject::parse(ops)).await?;
    let excerpt = reader.excerpt(namespaces, keys).await?;
    let turn = state.checks().clone().acquire_owned().await;
    let check = move || {
        let _turn = turn;
        plan::check_with_outline(ops, masked(excerpt), secrets)
    };
    let (mut warnings, outline) = state.host().offload(Work::Compute, check).await;
    for warning in Box::pin(reach::warnings(state, reader, outline, Extent::Excerpt)).await? {
        if !warnings.contains(&warning) {
            warnings.push(warning);
        }
    }
    Ok(warnings)
}

/// The warnings of a draft. They are computed from what the response shows, so they tell nothing about a secret.
/// `disarmed` reads those about unconfirmed change requests.
pub(super) async fn of_draft(
    state: &HttpState,
    reader: &Reader<'_>,
    draft: &ChangeRequest,
    disarmed: impl Future<Output = Result<Vec<String>, ReadError>> + Send,
) -> Vec<PlanNote> {
    let ops = draft.diff.iter().map(plan::operation_of).collect();
    let host = state.host();
    let deadline = host.clock.now().after(DRAFT_WAIT.get());
    let read = async {
        let note = |message| PlanNote { kind: plan::kind::DISARMS_REVERT.to_owned(), message, ..PlanNote::default() };
        let mut all = warnings(state, reader, ops, Secrets::Masked).await?;
        all.extend(disarmed.await?.into_iter().map(note));
        Ok::<_, Problem>(all)
    };
    match host.until(deadline, read).await {
        Some(Ok(warnings)) => warnings,
        Some(Err(_)) => vec![plan::unchecked("the node cannot read the entries")],
        None => vec![plan::unchecked("the node did not read the entries in time")],
    }
}

/// Operations, and what must be read for them.
struct Subject {
    ops: Vec<TxnOp>,
    namespaces: BTreeSet<Namespace>,
    keys: ExcerptKeys,
}

impl Subject {
    fn parse(ops: Vec<TxnOp>) -> Result<Subject, Problem> {
        let mut namespaces = BTreeSet::new();
        let mut keys = ExcerptKeys::default();
        for op in &ops {
            let (namespace, key) = op.name();
            namespaces.insert(Namespace::parse(namespace).map_err(|error| Problem::invalid(error.to_string()))?);
            let key = Key::parse(key).map_err(|error| Problem::invalid(error.to_string()))?;
            if op.value().is_some() {
                plan::enclosing_keys(op.name().1).for_each(|outer| keys.mention(outer));
            }
            match op.value() {
                None => keys.delete(key),
                Some(_) if op.makes_secret() => keys.set_secret(key),
                Some((text, _)) => keys.set(key, text),
            }
        }
        Ok(Subject { ops, namespaces, keys })
    }
}

pub(super) fn masked(excerpt: Excerpt) -> plan::Excerpt {
    let mut entries = Vec::new();
    for (namespace, shown) in excerpt.entries {
        entries.extend(shown.into_iter().map(|entry| Reader::masked(entry, &namespace)));
    }
    plan::Excerpt {
        namespaces: excerpt.namespaces.into_iter().map(Into::into).collect(),
        entries,
        limited_to: (!excerpt.is_complete).then(|| excerpt.keys.iter().map(Key::to_string).collect()),
    }
}
