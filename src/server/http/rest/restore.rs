//! The member `restore` of a draft: secrets that return by their revisions. No response has their values.

use std::collections::BTreeMap;

use confman_core::base::LogId;
use confman_core::model::nesting::{LABEL, NO_LABEL, has_separator};
use confman_core::model::{Content, Denial, Draft, Key, Labels, Txn, TxnOp};
use confman_core::wire::{Restore, Slug};
use confman_service::features::{Caller, EarlierValue, Reader};

use crate::http::request::write::Intent;
use crate::http::response::denial;
use crate::http::response::problem::{self, Problem};

/// Replaces the last operations of a draft, which hold the places of these secrets. Returns the revision that was read.
pub(super) async fn fill(
    reader: &Reader<'_>,
    caller: &Caller,
    secrets: &[Restore],
    draft: &mut Draft,
    intent: &mut Intent,
) -> Result<LogId, Problem> {
    let mut ops = draft.txn.ops().to_vec();
    let places = ops.split_off(ops.len() - secrets.len());
    let mut wanted = Vec::new();
    for (place, secret) in places.iter().zip(secrets) {
        let (namespace, key) = place.name();
        wanted.push((namespace.clone(), key.clone(), super::instances::revision(&secret.revision)?));
    }
    let (at, values) = reader.earlier_values(wanted.clone()).await?;
    for ((namespace, key, revision), value) in wanted.into_iter().zip(values) {
        let name = format!("{namespace}/-/{key}");
        let content = match value {
            EarlierValue::Found(content) => with_exact_labels(&key, content),
            EarlierValue::Erased => return Err(problem::erased(&name, &revision.to_string())),
            EarlierValue::Compacted(oldest) => return Err(problem::compacted(oldest, at)),
            EarlierValue::TooLarge => return Err(denial::problem(Denial::TooLarge, caller)),
            EarlierValue::Absent => {
                return Err(Problem::new(Slug::NotFound, format!("revision {revision} has not set {name}")));
            }
            EarlierValue::InAnotherGroup => {
                let detail =
                    "nothing was written: the secrets are in several groups. Propose one change for each group";
                return Err(Problem::new(Slug::DifferentGroups, detail));
            }
        };
        // An old plain value of a secret must not show in the draft.
        if !content.is_sealed {
            intent.secrecy.insert((namespace.clone(), key.clone()), true);
        }
        ops.push(TxnOp::Set { namespace, key, content });
    }
    draft.txn = Txn::new(draft.txn.compare().to_vec(), ops).expect("the names are the same");
    Ok(at)
}

/// The entry neither keeps its present labels, nor gets a derived one.
fn with_exact_labels(key: &Key, content: Content) -> Content {
    let labels = content.labels.clone().unwrap_or_default();
    let mut named = BTreeMap::from(labels.clone());
    if has_separator(key.as_str()) {
        named.entry(LABEL.to_owned()).or_insert_with(|| NO_LABEL.to_owned());
    }
    Content { labels: Some(Labels::try_from(named).unwrap_or(labels)), ..content }
}
