//! The change of a staged write. A job that repeats continues its earlier change, or replaces it.

use confman_client::{ChangeAction, Client};
use confman_core::base::sha256;
use confman_core::wire::{ChangeDiff, ChangeRequest, ChangeState, DraftRequest, Slug, TxnOp, TxnRequest};

use crate::review::change;
use crate::{Failure, output};

/// The reason of such a change begins with this.
const MARK: &str = "[staged]";
/// How many drafts of failed runs a principal keeps in a namespace: a quarter of its limit of open changes.
const DRAFTS_KEPT_MAX: usize = 50;

pub(super) enum Prepared {
    /// The entries already have the values. The change is not open.
    Unchanged(ChangeRequest),
    /// The change to publish, or to wait for.
    Pending(ChangeRequest),
}

/// Finds or creates the change of a transaction.
pub(super) async fn prepare(
    client: &Client,
    txn: TxnRequest,
    idempotency_key: Option<&str>,
) -> Result<Prepared, Failure> {
    let request = change::draft(&reason(&txn), txn);
    if let Some(key) = idempotency_key {
        return prepare_once(client, request, key).await;
    }
    let wanted = client.dry_run_change(&request).await?;
    match rolling_on_entries(client, &wanted).await? {
        Some(rolling) if is_same(&rolling, &wanted) => return Ok(Prepared::Pending(rolling)),
        Some(rolling) => return Err(occupied(&rolling)),
        None => {}
    }
    let mut earlier = earlier_drafts(client, &wanted).await?;
    let is_reusable = |draft: &ChangeRequest| is_same(draft, &wanted) && draft.rollout == wanted.rollout;
    let same = earlier.iter().position(is_reusable).map(|n| earlier.remove(n));
    reject_replaced(client, &earlier, &wanted).await;
    if is_unchanged(client, &request, &wanted).await? {
        return Ok(Prepared::Unchanged(wanted));
    }
    Ok(Prepared::Pending(match same {
        Some(draft) => draft,
        None => client.create_change(request).await?,
    }))
}

/// With an idempotency key, the write always has a change of its own. A repetition reads the first result from that.
async fn prepare_once(client: &Client, request: DraftRequest, key: &str) -> Result<Prepared, Failure> {
    // The refused direct write has used the key itself.
    let key = hex::encode(sha256(&[MARK.as_bytes(), key.as_bytes()]));
    let created = client.with_idempotency_key(key).create_change(request.clone()).await?;
    let current = change::fetch(client, &created.id).await?;
    if current.state == ChangeState::Draft {
        if current.last_progress.is_some() || current.digest != created.digest {
            return Err(super::unpublished(&current));
        }
        reject_replaced(client, &earlier_drafts(client, &created).await?, &created).await;
        if let Some(rolling) = rolling_on_entries(client, &created).await?.filter(|it| it.id != created.id) {
            return Err(occupied(&rolling));
        }
    }
    if !is_unchanged(client, &request, &created).await? {
        return Ok(Prepared::Pending(ChangeRequest { digest: created.digest, ..current }));
    }
    if current.state == ChangeState::Draft {
        client.act_on_change(&created.id, ChangeAction::Reject).await?;
    }
    Ok(Prepared::Unchanged(created))
}

/// The draft of earlier values.
pub(super) fn of_revert(txn: TxnRequest, reason: &str) -> DraftRequest {
    // A revert can name any number of revisions.
    change::draft(&format!("{MARK} {reason:.200}"), txn)
}

/// Closes the drafts that earlier writes have left on the entries of a new one.
pub(super) async fn replace_earlier(client: &Client, created: &ChangeRequest) -> Result<(), Failure> {
    reject_replaced(client, &earlier_drafts(client, created).await?, created).await;
    Ok(())
}

fn reason(txn: &TxnRequest) -> String {
    let [op] = &txn.ops[..] else { return format!("{MARK} Write {} entries", txn.ops.len()) };
    let (namespace, key) = op.name();
    let verb = if op.value().is_some() { "Set" } else { "Delete" };
    format!("{MARK} {verb} {namespace}/{key}")
}

/// The changes in the first namespace of `wanted`, newest first.
async fn neighbours(
    client: &Client,
    wanted: &ChangeRequest,
    state: ChangeState,
) -> Result<Vec<ChangeRequest>, Failure> {
    let namespace = wanted.diff.first().map_or("", |item| &item.namespace);
    Ok(client.list_changes(namespace, Some(state)).all().await?)
}

async fn rolling_on_entries(client: &Client, wanted: &ChangeRequest) -> Result<Option<ChangeRequest>, Failure> {
    let scheduled = neighbours(client, wanted, ChangeState::Scheduled).await?;
    Ok(scheduled.into_iter().find(|other| other.progress.is_some() && overlaps(other, wanted)))
}

/// If a newer value replaced a rolling one, a job that runs more often than its stages take would never publish.
fn occupied(ChangeRequest { id, rollout_required, .. }: &ChangeRequest) -> Failure {
    let or_skip = if *rollout_required { "" } else { ". With --no-rollout, the write wins and aborts it" };
    Failure::refused(format!("change {id} is rolling out, and writes one of these entries")).advise(format!(
        "Run the command again after `confman change follow {id}` or `confman change abort {id}`{or_skip}"
    ))
}

/// The drafts that staged writes of this principal have left, unless somebody has edited them.
async fn earlier_drafts(client: &Client, wanted: &ChangeRequest) -> Result<Vec<ChangeRequest>, Failure> {
    let mut drafts = neighbours(client, wanted, ChangeState::Draft).await?;
    drafts.retain(|draft| draft.author == wanted.author && draft.reason.starts_with(MARK) && draft.edited.is_none());
    drafts.retain(|draft| draft.id != wanted.id);
    Ok(drafts)
}

/// Closes the drafts with an entry of `wanted`, and the oldest ones. The write does not depend on that.
async fn reject_replaced(client: &Client, earlier: &[ChangeRequest], wanted: &ChangeRequest) {
    for (n, draft) in earlier.iter().enumerate() {
        if n >= DRAFTS_KEPT_MAX || overlaps(draft, wanted) {
            output::note(&match client.act_on_change(&draft.id, ChangeAction::Reject).await {
                Ok(_) => format!("rejected change {}, the draft of an earlier write", draft.id),
                Err(error) => format!("cannot reject change {}, the draft of an earlier write: {error}", draft.id),
            });
        }
    }
}

fn name(item: &ChangeDiff) -> (&str, &str) {
    (&item.namespace, &item.key)
}

fn overlaps(one: &ChangeRequest, other: &ChangeRequest) -> bool {
    one.diff.iter().any(|item| other.diff.iter().any(|it| name(it) == name(item)))
}

/// Whether publishing `found` has the effect of `wanted`. A change shows no secrets, so those are never the same.
fn is_same(found: &ChangeRequest, wanted: &ChangeRequest) -> bool {
    let has_secret = wanted.diff.iter().flat_map(|item| &item.proposed).any(|new| new.value.is_none());
    let has_same_ops = Iterator::eq(
        found.diff.iter().map(|item| (name(item), &item.proposed)),
        wanted.diff.iter().map(|item| (name(item), &item.proposed)),
    );
    has_same_ops && !has_secret && !found.stale && found.compare == wanted.compare && found.confirm_within.is_none()
}

async fn is_unchanged(client: &Client, request: &DraftRequest, change: &ChangeRequest) -> Result<bool, Failure> {
    for (op, item) in request.ops.iter().zip(&change.diff) {
        if has_effect(client, op, item).await? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// A secret that this key may not read counts as changed.
async fn has_effect(client: &Client, op: &TxnOp, item: &ChangeDiff) -> Result<bool, Failure> {
    let (Some(base), Some(new)) = (&item.base, &item.proposed) else {
        return Ok(item.base.is_some() || item.proposed.is_some());
    };
    let keeps_labels = new.labels.as_ref().is_none_or(|labels| labels.iter().eq(base.labels.iter().flatten()));
    if !keeps_labels || new.value_type != base.value_type || new.secret != base.secret {
        return Ok(true);
    }
    let old = match base.secret {
        None => base.value.clone(),
        Some(_) => match client.get(&item.namespace, &item.key).await {
            Err(error) if error.slug() == Some(Slug::Forbidden) => None,
            read => read?.filter(|entry| entry.revision == base.revision).map(|entry| entry.value),
        },
    };
    Ok(old.as_deref() != op.value().map(|(value, _)| value))
}
