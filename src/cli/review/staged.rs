//! A write under the stages of a policy, required or default. The command proposes it, publishes it, and waits.
//!
//! A command first tries its direct write, because only the cluster knows all policies and instances. Such commands
//! are often jobs that repeat: `draft.rs` finds what earlier runs have left.

mod draft;
mod revert;
mod secret;

use std::pin::pin;

use confman_client::{ChangeAction, Client, Error};
use confman_core::base::LogId;
use confman_core::wire::{
    ChangeDiff, ChangeRequest, ChangeState, FullEntry, Problem, Slug, TxnAnswer, TxnOp, TxnOutcome, TxnRequest,
    TxnResult,
};
use futures_util::future::{Either, select};

use self::draft::Prepared;
pub(crate) use self::revert::{Revert, repair_or_roll_out, tell_why_staged};
use super::change::{self, follow};
use crate::connection::WriteOptions;
use crate::signals::{self, Signals};
use crate::{Failure, output};

/// What a command writes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose<'a> {
    NewValues,
    /// Earlier values. They skip the stages if the cluster accepts them as a repair.
    Rollback {
        reason: &'a str,
    },
}

/// A transaction whose values are live: its change is published, or the entries already had them.
pub(crate) struct StagedWrite {
    change: ChangeRequest,
}

impl StagedWrite {
    pub fn is_unchanged(&self) -> bool {
        self.change.published_revision.is_none()
    }

    /// The revision of the publication, or else the newest one of the entries.
    pub fn revision(&self) -> String {
        let bases = self.change.diff.iter().filter_map(|item| item.base.as_ref());
        let newest = bases.map(|base| &base.revision).max_by_key(|text| text.parse::<LogId>().ok());
        self.change.published_revision.as_ref().or(newest).unwrap_or(&self.change.revision).clone()
    }

    /// The entry of the first operation, without the value of a secret. `None` after a delete.
    pub fn entry(&self, options: &WriteOptions) -> Option<FullEntry> {
        let derived = self.entry_of(self.change.diff.first()?)?;
        let FullEntry { namespace, key, revision, .. } = &derived;
        // Only the stored entry says who has passed the last stage. The write has succeeded even if this read fails.
        let stored = options.run(async |client| Ok(client.masked().entry(namespace, key, Some(revision)).await?));
        Some(stored.ok().flatten().unwrap_or(derived))
    }

    fn entry_of(&self, item: &ChangeDiff) -> Option<FullEntry> {
        let (new, base) = (item.proposed.clone()?, item.base.as_ref());
        let Some(published_at) = &self.change.published_at else { return base.cloned() };
        Some(FullEntry {
            namespace: item.namespace.clone(),
            key: item.key.clone(),
            value: new.value,
            value_type: new.value_type,
            version: base.map_or(1, |base| base.version + 1),
            revision: self.revision(),
            created_at: base.map_or(published_at, |base| &base.created_at).clone(),
            updated_at: published_at.clone(),
            updated_by: self.change.author.clone(),
            labels: new.labels.or_else(|| base?.labels.clone()).filter(|labels| !labels.is_empty()),
            secret: new.secret,
            from: None,
        })
    }

    /// The response that a direct write would have had.
    pub fn response(&self) -> TxnAnswer {
        let result = |item: &ChangeDiff| TxnResult {
            namespace: item.namespace.clone(),
            key: item.key.clone(),
            outcome: match (&item.base, &item.proposed) {
                (None, Some(_)) => TxnOutcome::Created,
                (Some(_), Some(_)) => TxnOutcome::Set,
                (Some(_), None) => TxnOutcome::Deleted,
                (None, None) => TxnOutcome::Absent,
            },
            version: self.entry_of(item).map(|entry| entry.version),
        };
        TxnAnswer { revision: self.revision(), results: self.change.diff.iter().map(result).collect() }
    }
}

/// The result of a direct write. `None` if it needs stages.
pub(crate) fn unless_required<T>(written: Result<T, Error>) -> Result<Option<T>, Error> {
    match written {
        Err(error) if error.is_rollout_required() => Ok(None),
        written => written.map(Some),
    }
}

/// Like [`write()`], for a command that has one transaction.
pub(crate) fn run(options: &WriteOptions, txn: TxnRequest) -> Result<StagedWrite, Failure> {
    options.connection().run_linearizable(async |client| write(&client, txn, options.idempotency_key()).await)
}

/// Like [`write()`], for a command that has one operation.
pub(crate) fn run_op(options: &WriteOptions, op: TxnOp) -> Result<StagedWrite, Failure> {
    run(options, TxnRequest { compare: Vec::new(), ops: vec![op] })
}

/// Takes a transaction through its stages. Succeeds only when its values are live.
pub(crate) async fn write(
    client: &Client,
    txn: TxnRequest,
    idempotency_key: Option<&str>,
) -> Result<StagedWrite, Failure> {
    let client = &client.with_default_stages();
    let change = match Box::pin(draft::prepare(client, txn, idempotency_key)).await? {
        Prepared::Unchanged(change) => {
            output::note("no entry differs, so nothing was rolled out");
            change
        }
        Prepared::Pending(change) => publish(client, change).await?,
    };
    Ok(StagedWrite { change })
}

/// Publishes a change if it is a draft, and waits for its publication.
pub(crate) async fn publish(client: &Client, change: ChangeRequest) -> Result<ChangeRequest, Failure> {
    let (id, digest) = (change.id.clone(), change.digest.clone());
    let is_default = !change.rollout_required;
    output::note(&if is_default {
        format!("a policy has stages: this write is change {id}. --no-rollout skips them")
    } else {
        format!("a policy requires stages: this write is change {id}")
    });
    let advice = format!("The change may still be published: see `confman change follow {id}`");
    let work = async {
        let started = start(client, change).await?;
        let in_doubt = |failure| Failure { exit_code: 5, ..failure }.advise(&advice);
        let is_last = |change: &ChangeRequest| is_default && waits_for_person(change);
        let ended = follow::until(client, started, is_last).await.map_err(in_doubt)?;
        if is_default && ended.digest == digest && has_no_effect(client, &ended).await {
            return Ok(publish_without_canaries(client, &ended).await?.unwrap_or(ended));
        }
        Ok::<_, Failure>(ended)
    };
    let mut signals = Signals::catch_unless_ignored().map_err(signals::unhandled)?;
    let ended = match select(Box::pin(work), pin!(signals.next_stop())).await {
        Either::Left((ended, _)) => ended?,
        Either::Right((signal, _)) => return Err(signals::interrupted(signal).advise(&advice)),
    };
    if ended.digest != digest {
        Err(Failure::failed(format!("somebody has edited change {id}"))
            .advise(format!("See `confman change show {id}`")))
    } else if let Some(progress) = &ended.progress {
        let what = format!("change {id} is not published yet: stage {} waits for a person", progress.stage);
        Err(Failure { exit_code: 5, ..Failure::failed(what) }.advise(format!(
            "A publisher continues with `confman change advance {id}`. `confman change abort {id}` ends it"
        )))
    } else if ended.published_revision.is_none() {
        Err(unpublished(&ended))
    } else {
        Ok(ended)
    }
}

fn waits_for_person(change: &ChangeRequest) -> bool {
    change.progress.as_ref().is_some_and(|progress| progress.deadline.is_none())
}

/// Whether a rollout was aborted because it altered neither the file nor the variables of any canary.
async fn has_no_effect(client: &Client, change: &ChangeRequest) -> bool {
    let Some(progress) = change.last_progress.as_ref().filter(|_| change.state == ChangeState::Draft) else {
        return false;
    };
    let canaries = follow::canaries(client, change).await;
    let unaffected = canaries.iter().filter(|canary| canary.fate.as_deref() == Some("unaffected")).count();
    unaffected > 0 && unaffected as u64 == progress.canaries
}

/// Publishes a draft with default stages at once. `None` if the cluster finds an instance that could vouch for it.
async fn publish_without_canaries(client: &Client, draft: &ChangeRequest) -> Result<Option<ChangeRequest>, Failure> {
    let action = ChangeAction::PublishWithoutRollout { digest: draft.digest.clone() };
    match client.with_default_stages().act_on_change(&draft.id, action).await {
        Err(Error::Refused(refusal)) if refusal.status == 403 => Ok(None),
        published => {
            let published = published?;
            output::note("no instance can try the change, so it was published at once");
            Ok(Some(published))
        }
    }
}

fn unpublished(change: &ChangeRequest) -> Failure {
    follow::failure(change).advise(format!("The change wrote nothing. See `confman change show {}`", change.id))
}

/// Starts the rollout of a draft, after those that are in its way.
async fn start(client: &Client, draft: ChangeRequest) -> Result<ChangeRequest, Failure> {
    if draft.state != ChangeState::Draft {
        return Ok(draft);
    }
    let id = &draft.id;
    follow::forecast(client, &draft).await?.iter().for_each(|line| output::note(line));
    loop {
        let error = match client.act_on_change(id, ChangeAction::Publish { digest: draft.digest.clone() }).await {
            Err(error) if error.slug() == Some(Slug::ChangeConflict) => error,
            started => return Ok(started?),
        };
        // Another run of the same command may have been faster.
        let current = change::fetch(client, id).await?;
        if current.state != ChangeState::Draft {
            return Ok(current);
        }
        let or_skip = if draft.rollout_required { "" } else { ", or add --no-rollout to write at once" };
        if problem(&error).is_some_and(|problem| problem.members.contains_key("objection")) {
            return Err(Failure::from(error).advise(format!("Then run the command again{or_skip}")));
        }
        let Some(other) = problem(&error).and_then(Problem::blocking_change) else {
            if !draft.rollout_required {
                let advice = "Add --no-rollout to this command to write at once";
                let published = publish_without_canaries(client, &draft).await?;
                return published.ok_or_else(|| Failure::from(error).advise(advice));
            }
            return Err(Failure::from(error).advise(format!(
                "Change {id} stays a draft. If no instance can be a canary, a publisher can run `confman change publish \
                 {id} --no-rollout`"
            )));
        };
        if !await_rollout(client, other).await? {
            return Err(
                Failure::from(error).advise(format!("Run the command again when that rollout has ended{or_skip}"))
            );
        }
    }
}

fn problem(error: &Error) -> Option<&Problem> {
    let Error::Refused(refusal) = error else { return None };
    refusal.problem.as_deref()
}

/// Waits for the end of another rollout. Returns false if that waits for a person, or if this key may not read it.
async fn await_rollout(client: &Client, id: &str) -> Result<bool, Failure> {
    output::note(&format!("waiting for change {id}, which is rolling out to the same namespace"));
    loop {
        let Some(other) = follow::next_state(client, id).await? else { return Ok(false) };
        if other.progress.is_none() || waits_for_person(&other) {
            return Ok(other.progress.is_none());
        }
    }
}
