//! Runs scripts about change requests. Their steps are separated by `;` or by line ends.
//!
//! `STEP -> RESULT` asserts the state of the change request after a step, or its refusal. A step without an arrow must
//! succeed. Its actor is `ann`, with all roles. `ben: STEP` names another, `ben writer:n: STEP` limits the grants, and
//! `ben key: STEP` uses the API key `ben`. A step may end with `override`, or with `if-match REVISION`.
//!
//! | steps | meaning |
//! |---|---|
//! | `create a=1 m/b=2`, `edit del:a` | a draft, optionally with `at TIME`, `within TIME`, `outcomes N` and `stages COUNT` |
//! | `approve`, `publish` | with the current digest, or with the `first`; `publish` with `no-rollout`, `no-instances` or `no-evidence` |
//! | `confirm`, `revert`, `reject`, `comment` | the other steps of a review |
//! | `fire`, `fire TIME`, `give-up` | the leader ends a timer |
//! | `pick x m/y`, `pass`, `pass x`, `advance`, `abort`, `fail` | steps of a rollout, optionally of `stage N` or `attempt 1:0` |
//! | `amend x`, `amend-return x` | canaries leave or return, optionally with the deadline `at TIME` |
//! | `txn a=1`, `rollback a 1:2`, `quota ENTRIES`, `inherit CHILD PARENT`, `raise LEVEL` | other commands |
//! | `key NAME`, `key NAME GRANT`, `rotate NAME`, `revoke NAME` | API keys; `rotate` keeps the old string `within TIME` |
//! | `policy n APPROVALS` | a policy, optionally with `self`, `schema`, `no-spring`, `require KEY`, `binding`, `outcomes N` and `stages COUNT` |
//! | `clock TIME`, `level N`, `restore` | the surroundings: times are in seconds, from 10 |
//! | `change N` | the following steps are of the Nth change request, instead of the newest |
//! | `state`, `notice`, `approvals`, `edits`, `canaries`, `deadline`, `min-outcomes`, `entries`, `audit`, `alarms` | queries |

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::super::{State, txn};
use crate::base::{Level, LogId, LogIndex, RequestId, WallTime};
use crate::model::testing::grants;
use crate::model::{
    ApiKeyName, Canaries, CanaryMark, ChangeRequest, Clearance, ClosedChange, Command, Credential, Denial, Digest,
    Draft, FailedChange, InstanceId, Key, Limits, Namespace, NewApiKey, Op, OpenChange, Outcome, Policy, Qualifier,
    Record, Resource, Review, Revisions, RolloutPlan, RolloutStep, Settings, Stage, StageId, Step, View, Write, apply,
};

/// A state, and what the script has done to it.
pub(super) struct Scene {
    state: State,
    next_index: u64,
    clock: WallTime,
    created: Vec<Created>,
    /// The position in `created` of the change request that steps are about.
    current: usize,
    /// The actions of the audit events of the last command.
    audit: Vec<String>,
}

struct Created {
    id: String,
    first_digest: Digest,
}

/// The words of a step.
#[derive(Default)]
struct Words<'a> {
    verb: &'a str,
    arguments: Vec<&'a str>,
    options: BTreeMap<&'a str, &'a str>,
}

#[track_caller]
pub(super) fn check(script: &str) -> Scene {
    let state = State { level: Some(Level::TEAMS), last_term: Some(LogId::new(1, 0).term), ..State::default() };
    let mut scene =
        Scene { state, next_index: 1, clock: time("10"), created: Vec::new(), current: 0, audit: Vec::new() };
    for (number, line) in script.split([';', '\n']).map(str::trim).filter(|line| !line.is_empty()).enumerate() {
        if let Some((step, expected)) = line.split_once(" -> ") {
            let (Ok(found) | Err(found)) = scene.step(step);
            assert_eq!(found, expected, "step {number}, `{step}`, of: {script}");
        } else if let Err(refusal) = scene.step(line) {
            panic!("{refusal} at step {number}, `{line}`, of: {script}");
        }
    }
    scene
}

impl Scene {
    /// Returns the result of a step, or its refusal. In both, `#N` replaces the id of the Nth change request.
    pub fn step(&mut self, step: &str) -> Result<String, String> {
        let (caller, step) = step.split_once(": ").unwrap_or(("ann", step));
        let words = Words::parse(step);
        let mut result = Ok(String::new());
        match words.verb {
            "clock" => self.clock = time(words.arguments[0]),
            "level" => self.state.level = Some(Level(words.arguments[0].parse().unwrap())),
            "restore" => self.state.restored = Some(LogIndex(self.next_index - 1)),
            "change" => self.current = words.arguments[0].parse::<usize>().unwrap() - 1,
            verb => result = self.query(verb).map_or_else(|| self.execute(caller, &words), Ok),
        }
        let (Ok(text) | Err(text)) = &mut result;
        for (number, created) in (1..).zip(&self.created) {
            *text = text.replace(&created.id, &format!("#{number}"));
        }
        result
    }

    fn execute(&mut self, caller: &str, words: &Words<'_>) -> Result<String, String> {
        let (actor, credential) = match caller.split_once(' ') {
            None => (caller, None),
            Some((actor, "key")) => (actor, Some(Credential::Key { name: key_name(actor), secret: [1; 32] })),
            Some((actor, granted)) => (actor, Some(Credential::Token(grants(granted)))),
        };
        let mut write = Write { credential: credential.map(Box::new), ..self.op(words).into() };
        write.condition.if_match = words.option("if-match").map(|it| Revisions::OneOf(vec![it.parse().unwrap()]));
        if words.has("override") {
            write.clearance =
                Some(Box::new(Clearance { override_reason: Some("outage".into()), ..Clearance::default() }));
        }
        let command = Command { stamp: self.clock, actor: actor.to_owned(), request_id: RequestId::default(), write };
        let at = LogId::new(1, self.next_index);
        self.next_index += 1;
        let Ok(effects) = apply(&self.state, at, &command);
        let has_effects = !effects.changes.is_empty() || !effects.events.is_empty();
        self.audit = effects.events.iter().map(|event| event.action.to_string()).collect();
        let outcome = self.state.take(at, effects);
        if let Outcome::Reviewed { change: view, created: true } = &outcome {
            self.current = self.created.len();
            self.created.push(Created { id: view.id.clone(), first_digest: view.change.digest });
        }
        self.assert_rows_agree();
        // A refusal that has effects is not shown as one, so it fails each test that expects it.
        match outcome {
            Outcome::Reviewed { .. } => Ok(self.state_name()),
            _ if has_effects => Ok("done".to_owned()),
            refusal => Err(describe(refusal)),
        }
    }

    fn op(&self, words: &Words<'_>) -> Op {
        let first = words.arguments.first().copied().unwrap_or_default();
        match words.verb {
            "txn" => Op::Txn(words.draft().txn),
            "rollback" => {
                let revision = words.arguments[1].parse().unwrap();
                Op::Rollback { namespace: namespace("n"), key: Key::parse(first).unwrap(), revision }
            }
            "policy" => Op::set_resource(first, Some(namespace(first)), &words.policy()),
            "quota" => {
                Op::SetQuota { prefix: namespace("n"), limits: Limits { entries: first.parse().ok(), bytes: None } }
            }
            "inherit" => {
                let parents = Some(vec![namespace(words.arguments[1])]);
                Op::Settings(Settings { namespace: namespace(first), description: None, owner: None, parents }.into())
            }
            "key" => Op::CreateApiKey(Box::new(NewApiKey {
                name: key_name(first),
                principal: first.to_owned(),
                grants: grants(words.arguments.get(1).unwrap_or(&"publisher")),
                expires_at: None,
                secret: [1; 32],
            })),
            "rotate" => {
                let keep_old =
                    Duration::from_secs(words.option("within").map_or(0, |seconds| seconds.parse().unwrap()));
                Op::RotateApiKey { name: key_name(first), secret: [1; 32], keep_old }
            }
            "raise" => Op::RaiseLevel { level: Level(first.parse().unwrap()), by: String::new() },
            "revoke" => Op::RevokeApiKey { name: key_name(first) },
            "create" => Review { qualifier: words.qualifier(), ..Review::create(words.draft()) }.into(),
            _ => self.op_on_change(words),
        }
    }

    fn op_on_change(&self, words: &Words<'_>) -> Op {
        let id = self.record().id.name.clone();
        let home = self.record().id.home.clone().unwrap();
        let digest = if words.has("first") { self.created[self.current].first_digest } else { self.change().digest };
        let step = match words.verb {
            "edit" => Step::Edit(words.draft()),
            "approve" => Step::Approve(digest),
            "publish" => Step::Publish(digest),
            "withdraw" => Step::Withdraw,
            "confirm" => Step::Confirm,
            "revert" => Step::Revert,
            "reject" => Step::Reject,
            "comment" => Step::Comment("why?".into()),
            "fire" => Step::Fire(words.arguments.first().copied().map_or(self.clock, time)),
            "give-up" => return Op::GiveUpTimer { home, id },
            _ => return Op::Rollout { home, id, step: self.rollout_step(words) },
        };
        Review { home, id, step, qualifier: words.qualifier() }.into()
    }

    fn rollout_step(&self, words: &Words<'_>) -> RolloutStep {
        let current = self.change().rollout.attempt.map(|attempt| attempt.progress.stage);
        let current = current.unwrap_or(StageId { rollout: LogId::default(), number: 1 });
        let stage = StageId {
            rollout: words.option("attempt").map_or(current.rollout, |revision| revision.parse().unwrap()),
            number: words.option("stage").map_or(current.number, |number| number.parse().unwrap()),
        };
        match words.verb {
            "pick" => RolloutStep::Pick(stage, self.clock, words.canaries(None)),
            "widen" => RolloutStep::Widen(stage, self.clock, words.canaries(None)),
            "pass" if words.arguments.is_empty() => RolloutStep::Pass(stage, self.clock, None),
            "pass" => RolloutStep::Pass(stage, self.clock, Some(words.canaries(None))),
            "advance" => RolloutStep::Advance(stage),
            "amend" => RolloutStep::Amend(stage, words.option("at").map(time), words.canaries(Some(self.clock))),
            "amend-return" => RolloutStep::Amend(stage, None, words.canaries(None)),
            "abort" => RolloutStep::Abort("by hand".into()),
            "fail" => RolloutStep::Fail(stage, "a canary rejected it".into()),
            other => panic!("unknown step {other}"),
        }
    }

    fn query(&self, verb: &str) -> Option<String> {
        let attempt = || self.change().rollout.attempt;
        let mut items = Vec::new();
        match verb {
            "state" => items.push(self.state_name()),
            "notice" => items.extend(self.change().notice),
            "audit" => items.clone_from(&self.audit),
            "alarms" => items.extend(self.rows::<FailedChange>().into_iter().map(|row| row.id.name)),
            "approvals" => items.extend(self.change().approvals.into_iter().map(|(principal, _)| principal)),
            "deadline" => items.extend(attempt().unwrap().progress.deadline.map(|time| (time.0 / 1000).to_string())),
            "min-outcomes" => items.push(attempt().unwrap().plan.min_outcomes.to_string()),
            "edits" => {
                let replaced = self.change().last_edits.into_iter().flat_map(|edits| edits.replaced);
                items.extend(replaced.map(|((_, key), earlier)| format!("{key}:{earlier:?}")));
            }
            "entries" => {
                let live = self.state.keys.values().filter_map(|state| state.clone().live());
                items.extend(live.map(|entry| format!("{}={}", entry.key, entry.content.value)));
            }
            "canaries" => {
                let all = attempt().into_iter().flat_map(|attempt| attempt.canaries.into_values().flatten());
                items.extend(all.map(|(id, left_at)| if left_at.is_some() { id.name + ":left" } else { id.name }));
            }
            _ => return None,
        }
        Some(if items.is_empty() { "none".to_owned() } else { items.join(" ") })
    }

    /// The state of the change request. One that rolls is `picking N` or `baking N`, with the number of its stage.
    fn state_name(&self) -> String {
        let change = self.change();
        if !change.is_rolling() {
            return change.state.as_str().to_owned();
        }
        let progress = change.rollout.attempt.unwrap().progress;
        format!("{} {}", if progress.is_picked { "baking" } else { "picking" }, progress.stage.number)
    }

    fn record(&self) -> &Record {
        &self.state.resources[&(ChangeRequest::KIND.byte, self.created[self.current].id.clone())]
    }

    fn change(&self) -> ChangeRequest {
        ChangeRequest::of(self.record(), self.state.restored)
    }

    fn rows<R: Resource>(&self) -> Vec<Record> {
        let Ok(rows) = self.state.resources(R::KIND.byte, usize::MAX);
        rows
    }

    /// Each change request has one row as open or closed. While it rolls, each namespace with canaries has a mark.
    fn assert_rows_agree(&self) {
        let mut timers = Vec::new();
        let mut closed = Vec::new();
        let mut marks = BTreeSet::new();
        for record in self.rows::<ChangeRequest>() {
            let change: ChangeRequest = record.body();
            let id = record.id.name;
            if change.is_rolling() {
                let canaries = &change.rollout.attempt.as_ref().unwrap().canaries;
                marks.extend(canaries.keys().map(|namespace| format!("{namespace} {id}")));
            }
            if change.state.is_open() {
                timers.push((id, change.timer));
            } else {
                assert_eq!(change.timer, None);
                closed.push(id);
            }
        }
        let timer_of = |row: &Record| (row.id.name.clone(), row.body::<OpenChange>().timer);
        assert_eq!(Vec::from_iter(self.rows::<OpenChange>().iter().map(timer_of)), timers);
        let mut queued = Vec::from_iter(self.rows::<ClosedChange>().iter().map(|row| row.body::<ClosedChange>().id));
        queued.sort();
        assert_eq!(queued, closed);
        assert_eq!(BTreeSet::from_iter(self.rows::<CanaryMark>().into_iter().map(|row| row.id.name)), marks);
    }
}

impl<'a> Words<'a> {
    fn parse(step: &'a str) -> Words<'a> {
        let mut rest = step.split(' ');
        let mut words = Words { verb: rest.next().unwrap(), ..Words::default() };
        while let Some(word) = rest.next() {
            if ["at", "within", "stages", "stage", "attempt", "require", "outcomes", "if-match"].contains(&word) {
                words.options.insert(word, rest.next().unwrap());
            } else if [
                "first",
                "no-rollout",
                "no-instances",
                "no-evidence",
                "binding",
                "self",
                "schema",
                "no-spring",
                "override",
            ]
            .contains(&word)
            {
                words.options.insert(word, "");
            } else {
                words.arguments.push(word);
            }
        }
        words
    }

    fn option(&self, name: &str) -> Option<&'a str> {
        self.options.get(name).copied()
    }

    fn has(&self, name: &str) -> bool {
        self.options.contains_key(name)
    }

    fn draft(&self) -> Draft {
        Draft {
            reason: "a reason".to_owned(),
            txn: txn(&self.arguments.join(" ")),
            publish_at: self.option("at").map(time),
            confirm_within: self.option("within").map(|seconds| Duration::from_secs(seconds.parse().unwrap())),
        }
    }

    fn policy(&self) -> Policy {
        Policy {
            approvals: self.arguments[1].parse().unwrap(),
            self_approval: self.has("self"),
            schemas: if self.has("schema") { [("a".into(), r#"{"maxLength":9}"#.into())].into() } else { [].into() },
            required: self.option("require").map(|key| [Key::parse(key).unwrap()].into()),
            rollout: self.plan(),
            rollout_required: self.has("binding").then_some(true),
            rollout_min_outcomes: self.option("outcomes").map(|min| min.parse().unwrap()),
            spring: self.has("no-spring").then_some(false),
            ..Policy::default()
        }
    }

    /// Each stage has a bake of 60 seconds, and the default timeout of 300.
    fn plan(&self) -> Option<RolloutPlan> {
        let count: usize = self.option("stages")?.parse().unwrap();
        let stage = Stage { percent: 50, bake: Some(Duration::from_secs(60)), ..Stage::default() };
        (count > 0).then(|| RolloutPlan { stages: vec![stage; count], ..RolloutPlan::default() })
    }

    fn qualifier(&self) -> Option<Qualifier> {
        self.options.keys().find_map(|name| match *name {
            "stages" => Some(Qualifier::Plan(self.plan())),
            "outcomes" => Some(Qualifier::MinOutcomes(
                self.options[name].parse().unwrap(),
                self.has("stages").then(|| self.plan()),
            )),
            "no-evidence" => Some(Qualifier::NoEvidence),
            "no-rollout" => Some(Qualifier::NoRollout),
            "no-instances" => Some(Qualifier::NoInstances),
            _ => None,
        })
    }

    fn canaries(&self, left_at: Option<WallTime>) -> Canaries {
        let mut canaries = Canaries::new();
        for &word in &self.arguments {
            let (path, name) = word.split_once('/').unwrap_or(("n", word));
            let id = InstanceId { name: name.to_owned(), principal: "app".to_owned() };
            canaries.entry(namespace(path)).or_default().insert(id, left_at);
        }
        canaries
    }
}

/// Describes a refusal. A conflict is its first sentence.
fn describe(refusal: Outcome) -> String {
    match refusal {
        Outcome::Denied(denial) => match *denial {
            Denial::ChangeConflict { why } => why.split(". ").next().unwrap().to_owned(),
            Denial::Inheritance(why) => why.split(". ").next().unwrap().to_owned(),
            Denial::RolloutRequired { prefix, shortcut } => format!("{prefix} refuses {shortcut:?}"),
            Denial::Forbidden(grant) => format!("requires {grant}"),
            Denial::ApprovalMissing { has, needs } => format!("has {has} of {needs}"),
            Denial::Stale(names) => names.iter().fold("stale".to_owned(), |text, (_, key)| format!("{text} {key}")),
            Denial::WeakSource { policy: Some(policy), .. } => format!("weaker than {policy}"),
            Denial::WeakSource { policy: None, .. } => "weaker than a hidden policy".to_owned(),
            Denial::SameMaker { maker, is_writer: true, .. } => format!("{maker} is behind a writer"),
            Denial::SameMaker { maker, is_writer: false, .. } => format!("{maker} is behind an approval"),
            Denial::Violations(_) => "Violations".to_owned(),
            other => format!("{other:?}"),
        },
        other => format!("{other:?}").split(' ').next().unwrap().to_owned(),
    }
}

fn time(seconds: &str) -> WallTime {
    WallTime(1000 * seconds.parse::<u64>().unwrap())
}

fn namespace(path: &str) -> Namespace {
    Namespace::parse(path).unwrap()
}

fn key_name(name: &str) -> ApiKeyName {
    ApiKeyName::parse(name).unwrap()
}
