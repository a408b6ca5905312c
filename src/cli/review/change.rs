//! `confman change`, and the options `--propose` and `--override` of the commands that write entries.

mod checks;
mod editor;
pub(super) mod follow;
mod rollout;
mod text;

use std::io::{self, IsTerminal};

use clap::{ArgGroup, Subcommand};
use confman_client::{ChangeAction, Client};
use confman_core::base::limits::TXN_OPS_MAX;
use confman_core::wire::{ChangeRequest, ChangeState, DraftRequest, EditRequest, EntryName, Slug, TxnOp, TxnRequest};

use self::editor::{Edited, Sheet, Workspace};
pub(crate) use self::text::result as result_line;
use super::staged;
use super::stages::{self, RolloutOptions};
use crate::Failure;
use crate::bulk::plan::consent::WarningOptions;
use crate::bulk::plan::notes::{self, Files};
use crate::connection::{ConnectionOptions, Format, WriteOptions};
use crate::entries::txn;
use crate::entries::warnings::Warnings;
use crate::input::InputOptions;
use crate::output::{self, Listing, plain};
use crate::terminal::times;

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    command: Command,
}

const EXAMPLES: &str = "\
A change is a stored transaction with a reason. Readers of entries see it only once it is published. The commands set,
delete, txn, import and rollback also create one, with --propose REASON.

Examples:
  confman change new payments db.url db.pool --reason 'New database' --confirm-within 10m
  confman change list --state draft
  confman change show 19b7d5c1a2e4f09c
  confman change comment 19b7d5c1a2e4f09c 'Make it 60'
  confman change edit 19b7d5c1a2e4f09c
  confman change reject 19b7d5c1a2e4f09c --reason 'The replica is not ready'
  confman change approve 19b7d5c1a2e4f09c
  confman change withdraw 19b7d5c1a2e4f09c
  confman change publish 19b7d5c1a2e4f09c
  confman change follow 19b7d5c1a2e4f09c
  confman change advance 19b7d5c1a2e4f09c --stage 1
  confman change abort 19b7d5c1a2e4f09c --reason 'Errors are rising'
  confman change confirm 19b7d5c1a2e4f09c
  confman change revert 19b7d5c1a2e4f09c

Exit codes: 0 success, 1 not found, cancelled or aborted, 2 usage, 3 refused, 4 unavailable (nothing was changed),
5 outcome unknown.";

#[derive(Subcommand)]
enum Command {
    /// Edit entries in $VISUAL or $EDITOR, and create a draft of what differs.
    New(New),
    /// Edit a change, or rebase it on the current entries. All approvals become void.
    Edit(Edit),
    /// List changes, newest first.
    List {
        /// List only changes in this namespace and below it.
        #[arg(long, short, value_name = "NAMESPACE")]
        namespace: Option<String>,
        /// List only changes in this state. Rolling changes are scheduled.
        #[arg(long, value_name = "STATE", value_enum)]
        state: Option<ChangeState>,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// Show a change with its approvals, canaries, comments and differences.
    Show {
        /// The id of the change.
        id: String,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// Approve a change.
    Approve(Decision),
    /// Withdraw your approval. A scheduled or rolling change that needs it becomes a draft.
    Withdraw(Step),
    /// Reject a change. It cannot be published afterwards.
    Reject {
        /// Why it is rejected. The change and the audit log show it.
        #[arg(long, value_name = "TEXT")]
        reason: Option<String>,
        #[command(flatten)]
        step: Step,
    },
    /// Publish a change, schedule it if it has a time, or roll it out if it has stages.
    Publish(rollout::Publish),
    /// Show the stages of a rolling change until it is published. Fails if it is aborted.
    Follow {
        /// The id of the change.
        id: String,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// Pass the current stage of a rolling change, without waiting for its canaries.
    Advance {
        /// Only if this is the current stage.
        #[arg(long, value_name = "NUMBER")]
        stage: Option<u64>,
        /// Pass a required stage before its time. Only an admin of the policy may, and the audit log shows the reason.
        #[arg(long = "override", value_name = "REASON")]
        override_reason: Option<String>,
        #[command(flatten)]
        step: Step,
    },
    /// Stop a rolling change. Its canaries get the published values again, and it becomes a draft.
    Abort {
        /// Why it is stopped.
        #[arg(long, value_name = "TEXT", default_value = "no reason was given")]
        reason: String,
        #[command(flatten)]
        step: Step,
    },
    /// Confirm a published change, so that it is not reverted at its deadline.
    Confirm(Step),
    /// Restore what a change has replaced. Where approvals are needed, this creates a draft.
    Revert {
        /// Revert at once, without approvals or stages. Only an admin of the policies may, and the audit log shows the reason.
        #[arg(long = "override", value_name = "REASON")]
        override_reason: Option<String>,
        /// Revert at once, without the default stages of a policy, even if that is not a repair.
        #[arg(long)]
        no_rollout: bool,
        #[command(flatten)]
        warnings: WarningOptions,
        #[command(flatten)]
        step: Step,
    },
    /// Add a comment to a change.
    Comment {
        /// The id of the change.
        id: String,
        /// The comment.
        text: String,
        #[command(flatten)]
        options: WriteOptions,
    },
}

#[derive(clap::Args)]
struct New {
    /// The namespace.
    #[arg(required_unless_present = "file", conflicts_with = "file")]
    namespace: Option<String>,
    /// The keys to edit [default: all of the namespace].
    #[arg(value_name = "KEY")]
    keys: Vec<String>,
    /// Why the change is needed.
    #[arg(long, value_name = "TEXT")]
    reason: String,
    #[command(flatten)]
    content: Content,
    #[command(flatten)]
    options: WriteOptions,
}

#[derive(clap::Args)]
struct Edit {
    /// The id of the change.
    id: String,
    /// Why the change is needed [default: its current reason].
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
    /// Keep all operations, and open no editor: only rebase the change, or set its reason, its times or its stages.
    #[arg(long, conflicts_with = "file")]
    keep: bool,
    #[command(flatten)]
    content: Content,
    #[command(flatten)]
    options: WriteOptions,
}

#[derive(clap::Args)]
struct Content {
    /// Read a transaction in JSON from this file, or from standard input with -, and open no editor.
    #[arg(long, value_name = "FILE")]
    file: Option<String>,
    #[command(flatten)]
    input: InputOptions,
    /// Publishing schedules the change for this time, like 2h or 'tomorrow 6:00'. '' removes the time.
    #[arg(long, value_name = "TIME", value_parser = times::future_or_empty)]
    publish_at: Option<String>,
    /// Revert the change unless somebody confirms it within this time, like 10m. '' removes the deadline.
    #[arg(long, value_name = "DURATION")]
    confirm_within: Option<String>,
    #[command(flatten)]
    warnings: WarningOptions,
    #[command(flatten)]
    stages: RolloutOptions,
}

impl Content {
    /// A time that is not given is taken from `old`.
    fn draft(&self, reason: &str, txn: TxnRequest, old: Option<&ChangeRequest>) -> Result<DraftRequest, Failure> {
        let time = |given: &Option<String>, old: Option<&String>| {
            given.as_ref().or(old).filter(|time| !time.is_empty()).cloned()
        };
        let draft = DraftRequest {
            publish_at: time(&self.publish_at, old.and_then(|old| old.publish_at.as_ref())),
            confirm_within: time(&self.confirm_within, old.and_then(|old| old.confirm_within.as_ref())),
            ..draft(reason, txn)
        };
        self.stages.add_to(draft, old)
    }
}

#[derive(clap::Args)]
struct Step {
    /// The id of the change.
    id: String,
    #[command(flatten)]
    options: WriteOptions,
}

#[derive(clap::Args)]
struct Decision {
    /// The id of the change.
    id: String,
    /// The digest of the version that you have reviewed [default: the current one; on a terminal, the command shows
    /// the change and asks].
    #[arg(long, value_name = "DIGEST")]
    digest: Option<String>,
    #[command(flatten)]
    options: WriteOptions,
}

/// Options of commands that write entries, for namespaces whose policy requires approvals or stages.
#[derive(clap::Args, Default)]
#[command(group = ArgGroup::new("staged").args(stages::OPTIONS).multiple(true).requires("propose").conflicts_with("override_reason"))]
pub(crate) struct ReviewOptions {
    /// Write nothing, and create a draft with this reason instead. See `confman change`.
    #[arg(long, value_name = "REASON", help_heading = "Review")]
    pub propose: Option<String>,
    /// Write without the approvals or stages that a policy requires. Only its admin may, and the audit log shows the reason.
    #[arg(long = "override", value_name = "REASON", conflicts_with = "propose", help_heading = "Review")]
    override_reason: Option<String>,
    /// Write at once, without the default stages of a policy. Any writer may. Required stages still apply.
    #[arg(long, conflicts_with = "propose", help_heading = "Review")]
    no_rollout: bool,
    #[command(flatten)]
    pub stages: RolloutOptions,
}

impl ReviewOptions {
    /// The request for a draft of a transaction, with the given stages.
    pub fn draft(&self, reason: &str, txn: TxnRequest) -> Result<DraftRequest, Failure> {
        self.stages.add_to(draft(reason, txn), None)
    }

    /// The client for a direct write.
    pub fn writer(&self, client: Client) -> Client {
        match &self.override_reason {
            Some(reason) => client.with_override(reason.as_str()),
            None => self.proposer(client),
        }
    }

    /// The client for a draft that the command publishes itself.
    pub fn proposer(&self, client: Client) -> Client {
        if self.no_rollout || self.override_reason.is_some() { client } else { client.with_default_stages() }
    }
}

/// The names of the states on the command line are those in JSON.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    match &arguments.command {
        Command::New(arguments) => new(arguments),
        Command::Edit(arguments) => edit(arguments),
        Command::List { namespace, state, connection } => {
            let heading = &["ID", "STATE", "AUTHOR", "UPDATED", "APPROVALS", "ENTRIES", "REASON"];
            let mut listing = Listing::new(connection.format()?, heading);
            connection.run_linearizable(async |client| {
                let pages = client.list_changes(namespace.as_deref().unwrap_or_default(), *state);
                listing.show_names("AUTHOR", &client);
                listing.print_pages(pages, None, row, Failure::from).await
            })?;
            listing.end()
        }
        Command::Show { id, connection } => {
            let format = connection.format()?;
            let (canaries, change) = connection.run_linearizable(async |client| {
                let change = fetch(&client, id).await?;
                let canaries = follow::canaries(&client, &change).await;
                Ok((canaries, if format == Format::Text { text::with_names(&client, change).await } else { change }))
            })?;
            output::print_result(format, &change, &text::describe(&change, &canaries))
        }
        Command::Approve(decision) => approve(decision),
        Command::Publish(arguments) => rollout::publish(arguments),
        Command::Follow { id, connection } => rollout::follow(connection, id),
        Command::Advance { stage, override_reason, step: Step { id, options } } => {
            rollout::advance(id, *stage, override_reason.as_deref(), options)
        }
        Command::Abort { reason, step: Step { id, options } } => rollout::abort(id, reason, options),
        Command::Withdraw(Step { id, options }) => withdraw(options, id),
        Command::Reject { reason: Some(reason), step: Step { id, options } } => {
            step(options, id, ChangeAction::RejectWithReason { reason: reason.clone() })
        }
        Command::Reject { reason: None, step: Step { id, options } } => step(options, id, ChangeAction::Reject),
        Command::Confirm(Step { id, options }) => step(options, id, ChangeAction::Confirm),
        Command::Revert { override_reason, no_rollout, warnings, step: Step { id, options } } => {
            let found = options.connection().run_linearizable(async |client| checks::of_revert(&client, id).await)?;
            warnings.check(&found)?;
            let override_reason = override_reason.clone();
            let review = ReviewOptions { override_reason, no_rollout: *no_rollout, ..ReviewOptions::default() };
            step_as(options, id, ChangeAction::Revert, &review)
        }
        Command::Comment { id, text, options } => step(options, id, ChangeAction::Comment { text: text.clone() }),
    }
}

fn approve(decision: &Decision) -> Result<(), Failure> {
    let Decision { id, options, .. } = decision;
    let change = options.run(async |client| Ok(text::with_names(&client, fetch(&client, id).await?).await));
    let digest = decision.digest("Approve", change, &[])?;
    step(options, id, ChangeAction::Approve { digest })
}

fn row(change: ChangeRequest) -> Vec<output::Cell> {
    let (state, entries) = (text::state(&change), change.diff.len().to_string());
    let approvals = format!("{}/{}", text::counted(&change), change.approvals_needed);
    [change.id, state, change.author, change.updated_at, approvals, entries, change.reason].map(plain).to_vec()
}

pub(super) async fn fetch(client: &Client, id: &str) -> Result<ChangeRequest, Failure> {
    client.resource(id).await?.ok_or_else(|| not_found(id))
}

fn not_found(id: &str) -> Failure {
    Failure::not_found(format!("change not found: {id}"))
}

pub(super) fn draft(reason: &str, TxnRequest { compare, ops }: TxnRequest) -> DraftRequest {
    DraftRequest { reason: reason.to_owned(), ops, compare, ..DraftRequest::default() }
}

/// Creates a draft of a transaction.
pub(crate) async fn propose(
    client: &Client,
    review: &ReviewOptions,
    reason: &str,
    txn: TxnRequest,
) -> Result<ChangeRequest, Failure> {
    check_size(&txn)?;
    Ok(client.with_default_stages().create_change(review.draft(reason, txn)?).await.map(summary)?)
}

/// Creates a draft of earlier values.
pub(crate) async fn propose_revert(
    client: &Client,
    review: &ReviewOptions,
    reason: &str,
    revert: &staged::Revert,
) -> Result<ChangeRequest, Failure> {
    check_size(&revert.txn)?;
    revert.propose(client, review.draft(reason, revert.txn.clone())?).await.map(summary)
}

/// Creates a draft of one operation.
pub(crate) async fn propose_op(
    client: &Client,
    review: &ReviewOptions,
    reason: &str,
    op: TxnOp,
) -> Result<ChangeRequest, Failure> {
    propose(client, review, reason, TxnRequest { compare: Vec::new(), ops: vec![op] }).await
}

fn check_size(txn: &TxnRequest) -> Result<(), Failure> {
    let count = txn.ops.len();
    if count <= TXN_OPS_MAX {
        return Ok(());
    }
    let what = format!("a change can set or delete at most {TXN_OPS_MAX} entries, and this one has {count}");
    Err(Failure::invalid(what).advise("Nothing was changed. Divide the entries among several changes"))
}

/// The members that a command prints of a draft that it has written. `confman change show` prints all.
pub(crate) fn summary(mut change: ChangeRequest) -> ChangeRequest {
    for item in &mut change.diff {
        item.inherited = None;
        item.erased.clear();
    }
    ChangeRequest {
        approvals_missing: Vec::new(),
        rollout: None,
        rollout_is_default: false,
        rollout_required: false,
        rollout_min_outcomes: None,
        progress: None,
        last_progress: None,
        edited: None,
        ..change
    }
}

pub(crate) fn print_created(format: Format, change: &ChangeRequest) -> Result<(), Failure> {
    output::print_result(format, change, &created_line(change))
}

pub(crate) fn created_line(change: &ChangeRequest) -> String {
    text::result("created", change)
}

/// Submits the transaction of a file, or the one that the user makes of a sheet in the editor.
fn compose<T>(
    content: &Content,
    sheet: impl FnOnce() -> Result<Sheet, Failure>,
    submit: impl FnOnce(Edited) -> Result<T, Failure>,
) -> Result<T, Failure> {
    let submit = |edited: Edited| check_size(&edited.txn).and_then(|()| submit(edited));
    if let Some(file) = &content.file {
        return submit(Edited { txn: txn::read(file, &content.input)?, keep: Vec::new() });
    }
    let sheet = sheet()?;
    let workspace = Workspace::new(sheet.text())?;
    let edited = workspace.edit().and_then(|text| sheet.edited(&text).map_err(Failure::invalid));
    let submitted = match edited {
        Ok(Edited { txn, keep }) if txn.ops.is_empty() && keep.is_empty() => {
            return Err(Failure::failed("no entry differs, so no change was saved"));
        }
        edited => edited.and_then(submit),
    };
    submitted.map_err(|failure| workspace.keep(failure))
}

fn new(arguments: &New) -> Result<(), Failure> {
    let New { namespace, keys, reason, content, options } = arguments;
    let format = options.format()?;
    let namespace = namespace.as_deref().unwrap_or_default();
    let read = || {
        options.run(async |client| {
            let mut sheet = Sheet::for_new();
            if keys.is_empty() {
                for entry in client.masked().list(namespace, "")?.all().await? {
                    sheet.add_entry(&entry);
                }
            }
            for key in keys {
                match client.masked().get(namespace, key).await? {
                    Some(entry) => sheet.add_entry(&entry),
                    None => sheet.add_absent(namespace, key),
                }
            }
            Ok(sheet)
        })
    };
    let submit = |Edited { txn, .. }| {
        let mut draft = content.draft(reason, txn, None)?;
        options.run(async |client| {
            Warnings::after_offer(&client, &mut draft.ops, &content.warnings).await?.check(&content.warnings)?;
            Ok(summary(client.with_default_stages().create_change(draft).await?))
        })
    };
    print_created(format, &compose(content, read, submit)?)
}

fn edit(arguments: &Edit) -> Result<(), Failure> {
    let Edit { id, reason, keep, content, options } = arguments;
    let format = options.format()?;
    let old = options.run(async |client| fetch(&client, id).await)?;
    let read = || {
        options.run(async |client| {
            let mut sheet = Sheet::for_edit();
            for item in &old.diff {
                // The response omits live values beyond a limit.
                let live = match (item.stale, &item.live) {
                    (false, _) => item.base.clone().map(Into::into),
                    (true, Some(live)) => Some(live.clone().into()),
                    (true, None) => client.masked().get(&item.namespace, &item.key).await?,
                };
                sheet.add_proposed(item, live);
            }
            for compare in &old.compare {
                if !old.diff.iter().any(|item| item.namespace == compare.namespace && item.key == compare.key) {
                    sheet.add_condition(compare, client.masked().get(&compare.namespace, &compare.key).await?.as_ref());
                }
            }
            Ok(sheet)
        })
    };
    let submit = |Edited { txn, keep }| {
        let draft = content.draft(reason.as_ref().unwrap_or(&old.reason), txn, Some(&old))?;
        // What it keeps must be what it has read.
        let revision = (!keep.is_empty()).then_some(old.revision.as_str());
        let keep = keep.into_iter().map(|(namespace, key)| EntryName { namespace, key }).collect();
        options.run(async |client| {
            let mut draft = draft;
            // The author has already accepted the warnings of the old version.
            let warnings = Warnings::after_offer(&client, &mut draft.ops, &content.warnings).await?;
            let warnings = warnings.besides(&old.warnings);
            warnings.check(&content.warnings)?;
            let edit = EditRequest { keep, ..draft.into() };
            let edited = client.update_change(id, edit, revision).await.map_err(Failure::of_resource)?;
            // Only the node has the operations that were kept.
            if let Ok(draft) = fetch(&client, id).await {
                warnings.print_further(draft.warnings);
            }
            Ok(edited)
        })
    };
    let change = match keep {
        true => read().and_then(|sheet| sheet.edited(sheet.text()).map_err(Failure::invalid)).and_then(submit)?,
        false => compose(content, read, submit)?,
    };
    output::print_result(format, &change, &text::result("edited", &summary(change.clone())))
}

impl Decision {
    /// The given digest, or else that of the change. Prints its warnings first. `forecast` says what the step will do.
    fn digest(
        &self,
        verb: &str,
        change: Result<ChangeRequest, Failure>,
        forecast: &[String],
    ) -> Result<String, Failure> {
        let tell = || forecast.iter().for_each(|text| output::note(text));
        if let Some(digest) = &self.digest {
            notes::warn(change.iter().flat_map(|change| &change.warnings), &Files::new());
            tell();
            return Ok(digest.clone());
        }
        let change = change?;
        if io::stdin().is_terminal() && io::stderr().is_terminal() {
            output::remark(&text::describe(&change, &[]));
        } else {
            notes::warn(&change.warnings, &Files::new());
        }
        tell();
        output::confirm(&format!("{verb} this change?"))?;
        Ok(change.digest)
    }
}

/// Makes a step, and prints its result.
fn step(options: &WriteOptions, id: &str, step: ChangeAction) -> Result<(), Failure> {
    step_as(options, id, step, &ReviewOptions::default())
}

fn withdraw(options: &WriteOptions, id: &str) -> Result<(), Failure> {
    let format = options.format()?;
    let change = options.run(async |client| match client.act_on_change(id, ChangeAction::Withdraw).await {
        Err(error) if error.slug() == Some(Slug::NotFound) => Err(not_found(id)),
        result => Ok(result?),
    })?;
    if change.state == ChangeState::Scheduled {
        output::note("the change still has the approvals that it needs. To stop it, reject it");
    }
    print_step(format, &ChangeAction::Withdraw, &change)
}

fn step_as(options: &WriteOptions, id: &str, step: ChangeAction, review: &ReviewOptions) -> Result<(), Failure> {
    let format = options.format()?;
    let change = options.run(async |client| {
        review.writer(client).act_on_change(id, step.clone()).await.map_err(Failure::of_resource)
    })?;
    if step == ChangeAction::Revert && change.state == ChangeState::Draft {
        if change.rollout.is_some() && change.approvals_needed == 0 {
            let change = options
                .connection()
                .run_linearizable(async |client| staged::repair_or_roll_out(&review.proposer(client), change).await)?;
            return output::print_result(format, &change, &text::result("published", &change));
        }
        output::note(
            "nothing is reverted until this draft is approved and published. In an emergency, use --override REASON",
        );
    }
    print_step(format, &step, &change)
}

fn print_step(format: Format, step: &ChangeAction, change: &ChangeRequest) -> Result<(), Failure> {
    let did = match step {
        ChangeAction::Approve { .. } => "approved",
        ChangeAction::Publish { .. } | ChangeAction::PublishWithoutRollout { .. } => "published",
        ChangeAction::Advance { .. } => "advanced",
        ChangeAction::Abort { .. } => "aborted",
        ChangeAction::Confirm => "confirmed",
        ChangeAction::Revert if change.state == ChangeState::Draft => "created",
        ChangeAction::Revert => "reverted",
        ChangeAction::Reject | ChangeAction::RejectWithReason { .. } => "rejected",
        ChangeAction::Withdraw => "withdrew the approval of",
        ChangeAction::Comment { .. } => "commented on",
        _ => "updated",
    };
    output::print_result(format, change, &text::result(did, change))
}
