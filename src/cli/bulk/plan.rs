//! Changes of many entries of one namespace that a person sees before they are made: for `confman promote`, `rollback
//! --to`, and `namespaces delete --recursive`.

use std::collections::BTreeMap;

use serde_json::json;

use crate::base::limits::TXN_OPS_MAX;
use crate::cli::Failure;
use crate::cli::connection::Format;
use crate::cli::entries::history::{DIFF_COLUMNS, diff_row};
use crate::cli::output::{self, Screen, count};
use crate::cli::review::change::{self, ReviewOptions};
use crate::client::{Client, Error};
use crate::wire::{ChangeRequest, Compare, DiffChange, DiffItem, Entry, NewValue, Slug, TxnOp, TxnRequest};

/// The maximum size of a transaction in JSON. Encrypted, it is still within the limit of a node.
const TXN_BYTES_MAX: usize = 5 << 20;

#[derive(clap::Args)]
pub(in crate::cli) struct PlanOptions {
    /// Show the changes without making them.
    #[arg(long)]
    pub dry_run: bool,
    /// Do not ask on a terminal.
    #[arg(long, short)]
    yes: bool,
}

/// The entries that a namespace stores, at one revision. Secrets are masked.
pub(in crate::cli) struct Snapshot {
    pub namespace: String,
    pub revision: String,
    pub entries: BTreeMap<String, Entry>,
}

impl Snapshot {
    /// An empty `at` means now.
    pub async fn read(client: &Client, namespace: &str, at: &str) -> Result<Snapshot, Failure> {
        let (mut pages, mut revision, mut entries) =
            (client.masked().list_at(namespace, "", at)?, None, BTreeMap::new());
        while let Some(page) = pages.next_page().await? {
            revision = page.revision;
            entries.extend(page.items.into_iter().map(|entry| (entry.key.clone(), entry)));
        }
        Ok(Snapshot { namespace: namespace.to_owned(), revision: revision.unwrap_or_default(), entries })
    }

    /// One of its entries with its value, also if it is a secret.
    pub async fn revealed(&self, client: &Client, entry: &Entry) -> Result<Entry, Error> {
        let found = if entry.masked { client.get_at(&self.namespace, &entry.key, &self.revision).await? } else { None };
        Ok(found.unwrap_or_else(|| entry.clone()))
    }
}

/// An operation that depends on the revision that was shown.
#[derive(Clone)]
pub(in crate::cli) struct Step {
    compare: Compare,
    op: TxnOp,
    /// The size of both in JSON.
    bytes: usize,
}

impl Step {
    /// Without `new`, it deletes the entry.
    pub fn new(namespace: &str, key: &str, old: Option<&Entry>, new: Option<NewValue>) -> Step {
        let (namespace, key, revision) = (namespace.to_owned(), key.to_owned(), old.map(|it| it.revision.clone()));
        let compare = Compare { namespace: namespace.clone(), key: key.clone(), revision };
        let op = match new {
            Some(new) => TxnOp::set(namespace, key, new),
            None => TxnOp::Delete { namespace, key },
        };
        let bytes = serde_json::to_vec(&(&op, &compare)).expect("plain data with string keys").len();
        Step { compare, op, bytes }
    }
}

/// Packs steps into transactions, in order. A unit is divided only if it exceeds one transaction.
pub(in crate::cli) fn transactions(units: impl IntoIterator<Item = Vec<Step>>) -> Vec<TxnRequest> {
    let (mut all, mut used) = (Vec::<TxnRequest>::new(), 0);
    for unit in units {
        // The first step needs room for the whole unit.
        let mut whole = Some((unit.len(), unit.iter().map(|step| step.bytes).sum()));
        for Step { compare, op, bytes } in unit {
            let (ops, needed) = whole.take().unwrap_or((1, bytes));
            if all.last().is_none_or(|last| last.ops.len() + ops > TXN_OPS_MAX || used + needed > TXN_BYTES_MAX) {
                all.push(TxnRequest::default());
                used = 0;
            }
            let last = all.last_mut().expect("one was added");
            last.compare.push(compare);
            last.ops.push(op);
            used += bytes;
        }
    }
    all
}

/// See the module.
pub(in crate::cli) struct Plan {
    target: Snapshot,
    /// What to set each key to. `None` deletes it.
    changes: BTreeMap<String, Option<Entry>>,
}

/// What became of a plan.
pub(in crate::cli) enum Made {
    /// It was empty, or a dry run.
    Nothing,
    /// The revision of its last transaction.
    Written(String),
    Proposed(Box<ChangeRequest>),
}

impl Plan {
    pub fn new(target: Snapshot) -> Plan {
        Plan { target, changes: BTreeMap::new() }
    }

    pub fn target(&self) -> &Snapshot {
        &self.target
    }

    /// Sets an entry to the content of this one, unless it is known to have that already.
    pub async fn set(&mut self, client: &Client, new: Entry) -> Result<(), Failure> {
        if let Some(old) = self.target.entries.get(&new.key) {
            let old = match self.target.revealed(client, old).await {
                Err(error) if error.slug() == Some(Slug::Forbidden) => old.clone(),
                found => found?,
            };
            // A secret remains one.
            if old.has_content_of(&Entry { secret: new.secret || old.secret, ..new.clone() }) {
                return Ok(());
            }
        }
        self.changes.insert(new.key.clone(), Some(new));
        Ok(())
    }

    pub fn delete(&mut self, key: &str) {
        self.changes.insert(key.to_owned(), None);
    }

    /// Without the values of secrets.
    fn items(&self) -> Vec<DiffItem> {
        let item = |(key, after): (&String, &Option<Entry>)| {
            let before = self.target.entries.get(key).cloned();
            let was_secret = before.as_ref().is_some_and(|before| before.secret);
            let after =
                after.clone().map(|it| if it.secret || was_secret { crate::cli::entries::masked(it) } else { it });
            let change = match (&before, &after) {
                (None, _) => DiffChange::Added,
                (_, None) => DiffChange::Removed,
                _ => DiffChange::Changed,
            };
            DiffItem { key: key.clone(), change, before, after, patch: None }
        };
        self.changes.iter().map(item).collect()
    }

    fn transactions(&self) -> Vec<TxnRequest> {
        let step = |(key, new): (&String, &Option<Entry>)| {
            let old = self.target.entries.get(key);
            let new = new.clone().map(|Entry { value, value_type, labels, secret, .. }| {
                // Without the member, the entry would keep its labels.
                let labels = labels.or_else(|| old.is_some_and(|old| old.labels.is_some()).then(Default::default));
                NewValue { value, value_type, labels, secret: secret.then_some(true) }
            });
            Step::new(&self.target.namespace, key, old, new)
        };
        transactions([self.changes.iter().map(step).collect()])
    }

    /// Shows the changes, asks, and makes them. Where a policy wants approvals, it proposes them with `reason`.
    pub async fn execute(
        &self,
        client: &Client,
        (options, review, format): (&PlanOptions, &ReviewOptions, Format),
        reason: &str,
    ) -> Result<Made, Failure> {
        let (txns, namespace, changes) =
            (self.transactions(), &self.target.namespace, count(self.changes.len(), "change", "changes"));
        if format == Format::Text && !txns.is_empty() {
            output::print_painted(
                &Screen::stdout().table(DIFF_COLUMNS, &Vec::from_iter(self.items().into_iter().map(diff_row))),
            )?;
        }
        for txn in &txns {
            crate::cli::entries::warn_of_new_secrets(client, txn).await;
        }
        if txns.len() > 1 {
            let all = txns.len();
            output::note(&format!(
                "{changes} exceed one transaction: they take {all}, and readers see the states in between"
            ));
        }
        if txns.is_empty() || options.dry_run {
            return Ok(Made::Nothing);
        }
        if !options.yes {
            output::confirm(&format!("{reason}: make {changes}?"))?;
        }
        let since = client.masked().diff(namespace, &self.target.revision, "")?.all().await?;
        if let Some(first) = since.first() {
            return Err(outrun(namespace, &first.key));
        }
        let (writer, mut made) = (review.writer(client.clone()), Made::Nothing);
        for (done, txn) in txns.iter().enumerate() {
            let written = if review.propose.is_some() { None } else { Some(writer.restore(txn).await) };
            made = match written {
                Some(Ok(answer)) => Made::Written(answer.revision),
                Some(Err(error)) if done > 0 => {
                    let advice = format!(
                        "{done} of {} transactions were written. Run the command again to continue",
                        txns.len()
                    );
                    return Err(Failure::from(error).advise(advice));
                }
                Some(Err(error)) if error.slug() == Some(Slug::PreconditionFailed) => {
                    return Err(outrun(namespace, "an entry"));
                }
                Some(Err(error)) if error.slug() != Some(Slug::ChangeRequired) => return Err(error.into()),
                _ if txns.len() > 1 => {
                    let what = "nothing was changed: this needs a draft, and a draft is one transaction";
                    return Err(Failure::refused(what).advise("Divide the entries among several changes"));
                }
                _ => Made::Proposed(Box::new(
                    change::propose(client, review.propose.as_deref().unwrap_or(reason), txn.clone()).await?,
                )),
            };
        }
        Ok(made)
    }

    /// Prints the result. `did` says what was done, like `rolled back a to 5:42`.
    pub fn report(&self, made: &Made, format: Format, did: &str) -> Result<(), Failure> {
        let (mut result, changes) = (json!({ "items": self.items() }), count(self.changes.len(), "change", "changes"));
        let text = match made {
            Made::Nothing if self.changes.is_empty() => format!("nothing to change in {}\n", self.target.namespace),
            Made::Nothing => format!("dry run: {changes}\n"),
            Made::Written(revision) => {
                result["revision"] = json!(revision);
                format!("{did}: {changes}, revision {revision}\n")
            }
            Made::Proposed(draft) => {
                result["change"] = json!(draft);
                change::created_line(draft)
            }
        };
        output::print_result(format, &result, &text)
    }
}

fn outrun(namespace: &str, what: &str) -> Failure {
    Failure::refused(format!("nothing was written: somebody has changed {what} in {namespace} in the meantime"))
        .advise("Run the command again")
}
