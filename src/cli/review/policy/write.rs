//! `confman policy set` and `update`.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::limits::JSON_NODES_MAX;
use confman_core::wire::{Policy, Rollout, SetPolicyRequest};
use confman_plans::formats::json::count_nodes;
use confman_plans::schema::Schemas;
use serde_json::Value;

use super::{HEADING, not_found, reverts, row, warn};
use crate::Failure;
use crate::connection::ConnectionOptions;
use crate::review::stages::RolloutOptions;
use crate::terminal::input::InputOptions;
use crate::terminal::output::{self, Screen};

const UPDATE_ADVICE: &str = "`confman policy update` keeps all that you do not name";

#[derive(clap::Args)]
pub(super) struct Set {
    /// The namespace of the policy.
    prefix: String,
    /// How many principals must approve a change. From 1 on, entries cannot be written directly.
    #[arg(long, value_name = "COUNT")]
    approvals: Option<u64>,
    /// Count the approval of the author.
    #[arg(long)]
    self_approval: bool,
    /// Check the keys of this pattern with the JSON Schema in this file. * matches any characters. Can be repeated.
    #[arg(long = "schema", value_name = "PATTERN=FILE")]
    schemas: Vec<String>,
    #[command(flatten)]
    input: InputOptions,
    /// Let the keyword format of the schemas refuse values.
    #[arg(long)]
    check_formats: bool,
    /// A key that no namespace may lose. Can be repeated.
    #[arg(long = "require", value_name = "KEY")]
    required: Vec<String>,
    /// No application reads these namespaces with Spring, so allow writes to less protected sources like `application`.
    #[arg(long)]
    no_spring: bool,
    /// Set the policy even if a schema refuses current values, blocks a revert, or seems to have a typo.
    #[arg(long)]
    force: bool,
    /// Weaken the policy without a question. A script needs this for a `set` that omits a rule of the old policy.
    #[arg(long, short)]
    yes: bool,
    #[command(flatten)]
    stages: RolloutOptions,
    /// Let no write skip the stages, except a repair. Name them with --rollout, and the canaries with --rollout-principal.
    #[arg(long, help_heading = "Rollout")]
    rollout_required: bool,
    /// Let instances that check nothing pass the required stages, like `render --watch` without a check.
    #[arg(long, help_heading = "Rollout")]
    rollout_accept_unchecked: bool,
    #[command(flatten)]
    connection: ConnectionOptions,
}

#[derive(clap::Args)]
pub(super) struct Update {
    /// Do not count the approval of the author.
    #[arg(long, conflicts_with = "self_approval")]
    no_self_approval: bool,
    /// Do not check formats.
    #[arg(long, conflicts_with = "check_formats")]
    no_check_formats: bool,
    /// Refuse writes to less protected sources of Spring again.
    #[arg(long, conflicts_with = "no_spring")]
    spring: bool,
    /// Remove the schema of this pattern. Can be repeated.
    #[arg(long, value_name = "PATTERN")]
    remove_schema: Vec<String>,
    /// No longer require this key. Can be repeated.
    #[arg(long, value_name = "KEY")]
    remove_required: Vec<String>,
    /// Keep the stages as defaults, and no longer require them.
    #[arg(long, conflicts_with = "rollout_required", help_heading = "Rollout")]
    no_rollout_required: bool,
    /// No longer let instances that check nothing pass the required stages.
    #[arg(long, conflicts_with = "rollout_accept_unchecked", help_heading = "Rollout")]
    no_rollout_accept_unchecked: bool,
    #[command(flatten)]
    added: Set,
}

/// All that a policy asks.
#[derive(Default, PartialEq)]
struct Rules {
    approvals: u64,
    self_approval: bool,
    schemas: BTreeMap<String, Value>,
    checks_formats: bool,
    required: BTreeSet<String>,
    rollout: Rollout,
    requires_rollout: bool,
    min_outcomes: u64,
    accepts_unchecked: bool,
    ignores_spring: bool,
}

impl Rules {
    fn of(policy: &Policy) -> Rules {
        Rules {
            approvals: policy.approvals,
            self_approval: policy.self_approval,
            schemas: policy.schemas.clone(),
            checks_formats: policy.check_formats == Some(true),
            required: policy.required.iter().flatten().cloned().collect(),
            rollout: policy.rollout.clone().flatten().unwrap_or_default(),
            requires_rollout: policy.rollout_required == Some(true),
            min_outcomes: policy.rollout_min_outcomes.unwrap_or(0),
            accepts_unchecked: policy.rollout_accept_unchecked == Some(true),
            ignores_spring: policy.spring == Some(false),
        }
    }

    fn add(&mut self, named: &Set, schemas: BTreeMap<String, Value>) {
        self.approvals = named.approvals.unwrap_or(self.approvals);
        self.self_approval |= named.self_approval;
        self.schemas.extend(schemas);
        self.checks_formats |= named.check_formats;
        self.ignores_spring |= named.no_spring;
        self.required.extend(named.required.iter().cloned());
        self.rollout = named.stages.over(std::mem::take(&mut self.rollout));
        self.requires_rollout |= named.rollout_required;
        self.accepts_unchecked |= named.rollout_accept_unchecked;
        self.min_outcomes = named.stages.min_outcomes().unwrap_or(self.min_outcomes);
    }

    /// What is lost if these replace the old ones.
    fn weakened(&self, old: &Rules) -> Vec<String> {
        let (before, after, mut lost) = (old.approvals, self.approvals, Vec::new());
        lost.extend((after < before).then(|| format!("lowers the approvals from {before} to {after}")));
        let counts_own = before > 0 && self.self_approval && !old.self_approval;
        lost.extend(counts_own.then(|| "lets authors approve their own changes".to_owned()));
        let removed = old.schemas.keys().filter(|pattern| !self.schemas.contains_key(*pattern));
        lost.extend(removed.map(|pattern| format!("removes the schema of {pattern}")));
        lost.extend((old.checks_formats && !self.checks_formats).then(|| "no longer checks formats".to_owned()));
        lost.extend(old.required.difference(&self.required).map(|key| format!("no longer requires {key}")));
        let opens_sources = (old.approvals > 0 || old.requires_rollout) && self.ignores_spring && !old.ignores_spring;
        lost.extend(opens_sources.then(|| "allows writes to less protected sources of Spring".to_owned()));
        let (before, after) = (&old.rollout, &self.rollout);
        lost.extend(
            (after.stages.is_empty() && !before.stages.is_empty()).then(|| "removes the default stages".to_owned()),
        );
        let admits_all = after.principals.is_empty() && !before.principals.is_empty();
        lost.extend(admits_all.then(|| "lets any reader be a canary".to_owned()));
        lost.extend((old.requires_rollout && !self.requires_rollout).then(|| "no longer requires stages".to_owned()));
        let trusts_more = old.requires_rollout && self.accepts_unchecked && !old.accepts_unchecked;
        lost.extend(trusts_more.then(|| "lets instances that check nothing pass its stages".to_owned()));
        let (before, after) = (old.min_outcomes, self.min_outcomes);
        lost.extend((after < before).then(|| format!("lowers the outcomes of a stage from {before} to {after}")));
        lost
    }
}

pub(super) fn set(named: &Set) -> Result<(), Failure> {
    let schemas = read_schemas(&named.schemas, &named.input)?;
    let old = current(named)?;
    let mut updated = old.as_ref().map(Rules::of).unwrap_or_default();
    updated.add(named, schemas.clone());
    let mut rules = Rules::default();
    rules.add(named, schemas);
    let unnamed_losses = rules.weakened(&updated);
    if !unnamed_losses.is_empty() && !named.yes && !output::can_ask() {
        let failure = Failure::refused(format!("nothing was changed: this {}", unnamed_losses.join(", and ")));
        return Err(failure.advise(format!("{UPDATE_ADVICE}. To replace the whole policy, add --yes")));
    }
    write(named, old.as_ref(), rules, &format!(". {UPDATE_ADVICE}"))
}

pub(super) fn update(
    Update {
        no_self_approval,
        no_check_formats,
        spring,
        remove_schema,
        remove_required,
        no_rollout_required,
        no_rollout_accept_unchecked,
        added,
    }: &Update,
) -> Result<(), Failure> {
    let schemas = read_schemas(&added.schemas, &added.input)?;
    let old = current(added)?.ok_or_else(|| not_found(&added.prefix))?;
    let mut rules = Rules::of(&old);
    rules.self_approval &= !no_self_approval;
    rules.checks_formats &= !no_check_formats;
    rules.ignores_spring &= !spring;
    rules.requires_rollout &= !no_rollout_required;
    rules.accepts_unchecked &= !no_rollout_accept_unchecked;
    if let Some(pattern) = remove_schema.iter().find(|pattern| rules.schemas.remove(*pattern).is_none()) {
        return Err(Failure::not_found(format!("nothing was changed: the policy has no schema for {pattern}")));
    }
    if let Some(key) = remove_required.iter().find(|key| !rules.required.remove(*key)) {
        return Err(Failure::not_found(format!("nothing was changed: the policy does not require {key}")));
    }
    rules.add(added, schemas);
    if rules == Rules::of(&old) {
        output::note("the policy already has all this");
    }
    write(added, Some(&old), rules, "")
}

fn current(Set { prefix, connection, .. }: &Set) -> Result<Option<Policy>, Failure> {
    connection.run_linearizable(async |client| Ok(client.resource(prefix).await?))
}

fn write(
    Set { prefix, force, yes, connection, .. }: &Set,
    old: Option<&Policy>,
    new: Rules,
    advice: &str,
) -> Result<(), Failure> {
    let (format, before) = (connection.format()?, old.map(Rules::of).unwrap_or_default());
    if new.requires_rollout && new.rollout.stages.is_empty() {
        return Err(Failure::invalid("a policy that requires stages must name them")
            .advise("Set them with --rollout STAGES. --no-rollout-required ends the requirement"));
    }
    let changed = new.schemas.iter().filter(|(pattern, schema)| before.schemas.get(*pattern) != Some(schema));
    let texts: BTreeMap<String, String> =
        changed.map(|(pattern, schema)| (pattern.clone(), schema.to_string())).collect();
    if !force && let Some(typo) = Schemas::typos(&texts, new.checks_formats).first() {
        let failure = Failure::refused(format!("nothing was changed: {typo}"));
        return Err(failure.advise("Correct it, or add --force. Begin keywords of your own with x-"));
    }
    if !force && !texts.is_empty() {
        connection
            .run_linearizable(async |client| reverts::check(&client, prefix, &texts, new.checks_formats).await)?;
    }
    let lost = new.weakened(&before);
    if !lost.is_empty() {
        output::note(&format!("warning: this {}{advice}", lost.join(", and ")));
        if !yes {
            output::confirm(&format!("Weaken the policy of {prefix}?"))?;
        }
    }
    // The policy keeps the value of an absent member.
    let check_formats = Some(new.checks_formats).filter(|checks| *checks != before.checks_formats);
    let required = Some(new.required).filter(|keys| *keys != before.required).map(Vec::from_iter);
    let rollout = (new.rollout != before.rollout).then_some(Some(new.rollout));
    let request = SetPolicyRequest {
        approvals: new.approvals,
        self_approval: new.self_approval,
        schemas: new.schemas,
        check_formats,
        required,
        rollout,
        rollout_required: (new.requires_rollout != before.requires_rollout).then_some(new.requires_rollout),
        rollout_min_outcomes: (new.min_outcomes != before.min_outcomes).then_some(new.min_outcomes),
        rollout_accept_unchecked: (new.accepts_unchecked != before.accepts_unchecked).then_some(new.accepts_unchecked),
        spring: (new.ignores_spring != before.ignores_spring).then_some(!new.ignores_spring),
    };
    let policy = connection.run_change(async |client| {
        let revision = old.map(|old| old.revision.as_str());
        let policy = client.put_policy(prefix, &request, revision, *force).await?;
        // The body has all of them.
        client.take_warnings();
        Ok(policy)
    })?;
    warn(&policy.warnings);
    output::print_painted_result(format, &policy, &Screen::stdout().table(HEADING, &[row(policy.clone())]))
}

fn read_schemas(options: &[String], input: &InputOptions) -> Result<BTreeMap<String, Value>, Failure> {
    let mut schemas = BTreeMap::new();
    let mut nodes = 0;
    for option in options {
        let (pattern, file) = option.split_once('=').ok_or_else(|| {
            Failure::invalid(format!("invalid --schema {option:?}: use PATTERN=FILE, like limits=limits.json"))
        })?;
        let text = input.file_or_stdin(file.as_ref());
        let text = text.map_err(|error| Failure::invalid(format!("cannot read {file}: {error}")))?;
        nodes += count_nodes(text.as_bytes());
        if nodes > JSON_NODES_MAX {
            return Err(Failure::refused(format!("the schemas have more than {JSON_NODES_MAX} names and values")));
        }
        let schema: Value = serde_json::from_str(&text)
            .map_err(|error| Failure::invalid(format!("invalid JSON in {file}: {error}")))?;
        if schemas.insert(pattern.to_owned(), schema).is_some() {
            return Err(Failure::invalid(format!("the pattern {pattern:?} has two schemas")));
        }
    }
    Ok(schemas)
}
