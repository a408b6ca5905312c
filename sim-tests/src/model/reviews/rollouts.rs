//! The stages of a change request. Its row has `plan`, the stages of its draft, `skipped`, and `attempt`, the last one with
//! its `plan`, `startedAt`, `progress`, `canaries` and their `fates`. A canary is its namespace, its name and its
//! principal.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_core::base::WallTime;
use confman_core::model::{Canaries, CanaryRecords, Fate, Objection, RolloutStep};
use serde_json::{Value, json};

use super::changes::{changed, is_in};
use super::items;
use super::policies::Policies;
use super::required::{is_weaker, plan_of_policy};
use super::steps::{Stepped, enter, push, require};
use crate::model::Expected;
use crate::model::pattern::variable;
use crate::model::request::{Step, is_within};
use crate::model::state::{Cut, Id, State, text};
use crate::model::writes::Writing;

/// A step of the leader, with the attempt before and after it.
pub struct Decision {
    pub id: Id,
    pub before: Value,
    pub after: Value,
    /// Whether the stage, or its first wave, has passed.
    pub has_passed: bool,
    /// The reason that the leader has given for an abort.
    pub failure: Option<String>,
    /// The namespaces that must get canaries in this stage, also if no instance there has its labels.
    pub bound: BTreeSet<String>,
}

pub fn is_rolling(change: &Value) -> bool {
    is_in(change, &["scheduled"]) && change["attempt"].is_object()
}

fn number(attempt: &Value) -> usize {
    attempt["progress"]["stage"].as_u64().unwrap_or(0) as usize
}

/// The plan of the current stage.
pub fn stage(attempt: &Value) -> &Value {
    &attempt["plan"]["stages"][number(attempt) - 1]
}

/// Why a canary gets the published values again.
pub fn fate<'a>(attempt: &'a Value, canary: &Value) -> Option<&'a str> {
    attempt["fates"][canary.to_string()].as_str()
}

/// The time of the current stage.
pub fn bake(attempt: &Value) -> Option<Duration> {
    humantime::parse_duration(text(&stage(attempt)["bake"])).ok()
}

/// The innermost plan above a namespace that has stages, or principals.
pub fn default_plan(namespace: &str, member: &str, state: &State, cut: &Cut) -> Option<Value> {
    let policies = Policies::above(state, cut, [namespace]);
    let mut plans = policies.0.values().copied().map(plan_of_policy).chain(policies.required_plan());
    plans.rfind(|plan| !items(&plan[member]).is_empty())
}

/// Whether a namespace requires stages by a policy that is not above the entries of a change request.
pub fn has_own_policy(change: &Value, namespace: &str, state: &State, cut: &Cut) -> bool {
    let prefixes = Policies::above(state, cut, [namespace]).requiring_stages();
    prefixes.iter().any(|prefix| !changed(change).iter().any(|it| is_within(it, prefix)))
}

/// The lists of principals that a change request and the policies of a namespace have for its canaries.
pub fn named_principals(change: &Value, namespace: &str, state: &State, cut: &Cut) -> Vec<Vec<Value>> {
    let of_change = current_plan(change, state, cut).filter(|_| !has_own_policy(change, namespace, state, cut));
    let plans = [of_change, default_plan(namespace, "principals", state, cut)];
    let lists = plans.iter().flatten().map(|plan| items(&plan["principals"]).to_vec());
    lists.filter(|list| !list.is_empty()).collect()
}

/// Whether both a change request and the policies of a namespace allow canaries of a principal.
pub fn admits(change: &Value, namespace: &str, principal: &str, state: &State, cut: &Cut) -> bool {
    named_principals(change, namespace, state, cut).iter().all(|allowed| allowed.contains(&json!(principal)))
}

/// Whether an instance that checks nothing is no evidence for a change request, from format level 7 on.
pub fn needs_checks(change: &Value, namespace: &str, state: &State, cut: &Cut) -> bool {
    let is_strict = |policy: &&Value| policy["rolloutRequired"] == true && policy["rolloutAcceptUnchecked"] != true;
    let has_time = |plan: Value| items(&plan["stages"]).iter().any(|stage| stage["bake"].is_string());
    Policies::above(state, cut, [namespace]).0.values().any(is_strict)
        && current_plan(change, state, cut).is_some_and(has_time)
}

/// The plan by which a change request rolls, has rolled, or would roll.
pub fn current_plan(change: &Value, state: &State, cut: &Cut) -> Option<Value> {
    match text(&change["state"]) {
        "draft" => plan_of(change, state, cut),
        "scheduled" if !is_rolling(change) && change["skipped"] != true => plan_of(change, state, cut),
        _ => change["attempt"].get("plan").cloned(),
    }
}

/// The plan by which a change request would roll.
pub fn plan_of(change: &Value, state: &State, cut: &Cut) -> Option<Value> {
    let defaults =
        |member: &'static str| changed(change).into_iter().map(move |it| default_plan(it, member, state, cut));
    let required = Policies::above(state, cut, changed(change)).required_plan();
    let is_required = required.is_some();
    let own = Some(change["plan"].clone()).filter(Value::is_object);
    let mut plan = required.or(own).or_else(|| defaults("stages").flatten().next())?;
    if is_required || change["plan"]["principals"].is_null() {
        let naming = Vec::from_iter(defaults("principals"));
        let all = BTreeSet::from_iter(naming.iter().flatten().flat_map(|it| items(&it["principals"])).map(text));
        let is_open = all.is_empty() || (is_required && naming.contains(&None));
        plan["principals"] = json!((!is_open).then_some(all));
    }
    plan["minOutcomes"] =
        json!(plan["minOutcomes"].as_u64().max(change["minOutcomes"].as_u64()).filter(|min| *min > 0));
    let is_exempt = if is_required {
        change["repairs"] == true
    } else {
        change["reverts"].is_string() && change["stagedRevert"] != true
    };
    (!is_exempt).then_some(plan)
}

/// Whether a change request, or a policy above its entries, has ever had stages.
pub fn may_have_stages(state: &State, id: &str) -> bool {
    let has_default = |namespace: &&str| {
        let mut all = state.changes.iter().filter(|it| matches!(&it.id, Id::Policy(top) if is_within(namespace, top)));
        all.any(|it| it.after.as_ref().is_some_and(|policy| !items(&policy["rollout"]["stages"]).is_empty()))
    };
    let mut versions = state.changes(&Id::Change(id.to_owned())).filter_map(|it| it.after.as_deref());
    versions.any(|change| change["plan"].is_object() || changed(change).iter().any(has_default))
}

/// Replaces these members of a row with those of the API.
pub fn show(change: &mut Value, state: &State, cut: &Cut) {
    let plan = current_plan(change, state, cut);
    let member = if is_rolling(change) { "progress" } else { "lastProgress" };
    let [own, attempt, ..] =
        ["plan", "attempt", "skipped", "waived", "repairs", "minOutcomes", "waitsFor", "stagedRevert", "series"]
            .map(|hidden| change[hidden].take());
    if let Some(mut plan) = plan {
        let is_required = Policies::above(state, cut, changed(change)).required_plan().is_some();
        change["rolloutRequired"] = json!((is_required && is_in(change, &["draft", "scheduled"])).then_some(true));
        change["rolloutMinOutcomes"] = plan["minOutcomes"].take();
        change["rolloutIsDefault"] = json!((own["stages"] != plan["stages"]).then_some(true));
        (change["rollout"], change[member]) = (plan, attempt["progress"].clone());
    }
}

fn begin_stage(attempt: &mut Value, stage: usize, at: WallTime, is_picked: bool) {
    (attempt["progress"]["stage"], attempt["progress"]["canaries"]) =
        (json!(stage), json!(items(&attempt["canaries"]).len()));
    let timeout = humantime::parse_duration(text(&attempt["plan"]["timeout"])).unwrap_or(Duration::from_secs(300));
    attempt["progress"]["deadline"] = json!(bake(attempt).map(|bake| at.after(bake + timeout).to_string()));
    attempt["progress"]["bakingSince"] = json!(is_picked.then(|| at.to_string()));
}

fn is_at(change: &Value, named: &Value) -> bool {
    is_rolling(change) && ["rollout", "stage"].iter().all(|it| change["attempt"]["progress"][it] == named[it])
}

impl Writing<'_> {
    /// Returns the reason if it has overridden required stages.
    pub(super) fn choose_rollout(&self, change: &mut Value, skips: bool) -> Result<Option<String>, Expected> {
        let repair = if change["repairs"] == true { self.accepts_revert(change) } else { None };
        change["repairs"] = repair.is_some().into();
        let has_plan = plan_of(change, self.state, &self.now()).is_some();
        require(
            !has_plan || self.logs.entry(self.stamp.at).is_none_or(|it| !it.lacks_instances),
            409,
            "change-conflict",
        )?;
        if let Some(objection) = self.logged().and_then(|logged| logged.objection.as_ref()).filter(|_| has_plan) {
            return Err(self.refusal_of(objection));
        }
        (change["skipped"], change["attempt"]) = (json!(has_plan && skips), Value::Null);
        if has_plan && skips { self.waive_stages(change) } else { Ok(repair.flatten()) }
    }

    /// Only a reader of the namespace learns its principals.
    fn refusal_of(&self, objection: &Objection) -> Expected {
        let refusal = Expected::problem(409, "change-conflict");
        match objection {
            Objection::SeveralPrincipals { namespace, principals, .. } => {
                let shown = if self.caller.reads(namespace.as_str()) { json!(principals) } else { json!([]) };
                refusal.with("objection", json!("several-principals")).with("principals", shown)
            }
            Objection::Unchecked { .. } => refusal.with("objection", json!("unchecked")),
        }
    }

    pub(super) fn roll_or_publish(&mut self, change: &mut Value) -> Stepped {
        self.may_publish(change)?;
        if self.requiring_stages(changed(change)).iter().any(|it| !items(&change["waived"]).contains(&json!(it))) {
            change["skipped"] = false.into();
        }
        let Some(plan) = plan_of(change, self.state, &self.now()).filter(|_| change["skipped"] != true) else {
            return self.publish(change);
        };
        self.must_be_revertible(change).and(self.must_roll_alone(change))?;
        enter(change, "scheduled");
        let progress = json!({ "rollout": self.stamp.at.to_string() });
        change["attempt"] = json!({ "plan": plan, "startedAt": self.stamp.time(), "progress": progress });
        begin_stage(&mut change["attempt"], 1, self.stamp.time, false);
        Ok("change.schedule")
    }

    fn reaches(&self, change: &Value, namespace: &str) -> bool {
        self.state.reaches(change, namespace, &self.now())
    }

    fn must_roll_alone(&self, change: &Value) -> Result<(), Expected> {
        let blocker = self.blocker(change);
        require(blocker.is_null(), 409, "change-conflict").map_err(|refusal| refusal.with("blockingChange", blocker))
    }

    /// The id of the first rollout that is in the way.
    pub(super) fn blocker(&self, change: &Value) -> Value {
        let all = self.state.namespaces().chain(changed(change));
        let reached = Vec::from_iter(all.filter(|namespace| self.reaches(change, namespace)));
        let meets = |other: &Value| {
            let has_canary = |namespace| items(&other["attempt"]["canaries"]).iter().any(|it| it[0] == namespace);
            reached.iter().any(|namespace| self.reaches(other, namespace) || has_canary(*namespace))
        };
        let others =
            self.open_changes().into_iter().filter(|it| it["id"] != change["id"] && is_rolling(it) && meets(it));
        others.map(|it| text(&it["id"]).to_owned()).min().into()
    }

    /// A person advances or aborts.
    pub(super) fn intervene(&mut self, mut change: Value, step: &Step) -> Result<Expected, Expected> {
        require(
            if let Step::Advance(named) = step { is_at(&change, named) } else { is_rolling(&change) },
            409,
            "change-conflict",
        )?;
        let first = self.state.changes.len();
        let overridden = if let Step::Advance(_) = step { self.may_advance(&change)? } else { None };
        let (action, comment) = match step {
            Step::Abort(_) => (self.abort(&mut change), Some(change["notice"].clone())),
            _ => (self.spread(&mut change, 1, self.stamp.time, None)?, None),
        };
        let stored = self.store(change, action, comment, &Value::Null);
        self.state.note(first, "override", overridden.into());
        Ok(stored)
    }

    /// A decision of the leader. `None` if it has no effect.
    pub(in crate::model) fn decide(&mut self, id: &str, step: &RolloutStep) -> Result<Option<Decision>, String> {
        use RolloutStep::*;
        let (Pick(stage, ..)
        | Pass(stage, ..)
        | Widen(stage, ..)
        | Amend(stage, ..)
        | Revise(stage, ..)
        | Fail(stage, _)
        | FailWith(stage, ..)) = step
        else {
            unreachable!("{step:?}")
        };
        let named = json!({ "rollout": stage.rollout.to_string(), "stage": stage.number });
        let found = self.state.latest(&Id::Change(id.to_owned())).filter(|change| is_at(change, &named));
        let Some((mut change, attempt)) = found.map(|it| (it.clone(), it["attempt"].clone())) else { return Ok(None) };
        if let Revise(.., records) | FailWith(.., records) = step {
            self.revise(&mut change, records);
        }
        let done = match step {
            Pick(..) if attempt["progress"]["bakingSince"].is_string() => return Ok(None),
            Widen(..) if attempt["widened"] == stage.number => return Ok(None),
            Pick(_, at, canaries) => self.spread(&mut change, 0, *at, Some(canaries)),
            Widen(_, at, canaries) => {
                change["attempt"]["widened"] = stage.number.into();
                self.spread(&mut change, 0, *at, Some(canaries))
            }
            Pass(_, at, canaries) => self.spread(&mut change, 1, *at, canaries.as_ref()),
            Amend(_, deadline, _) | Revise(_, deadline, _) => {
                let later = WallTime::parse(text(&attempt["progress"]["deadline"])).max(*deadline);
                change["attempt"]["progress"]["deadline"] = json!(later.map(|time| time.to_string()));
                Ok("change.progress")
            }
            _ => Ok(self.abort(&mut change)),
        };
        let Ok(action) = done else { return Ok(None) };
        let allowed = items(&attempt["plan"]["principals"]);
        let is_foreign = |it: &&Value| {
            let is_new = !items(&attempt["canaries"]).contains(it);
            is_new && !allowed.contains(&it[2]) && !has_own_policy(&change, text(&it[0]), self.state, &self.now())
        };
        if let Some(canary) =
            items(&change["attempt"]["canaries"]).iter().find(is_foreign).filter(|_| !allowed.is_empty())
        {
            return Err(format!(
                "{} makes {canary} a canary, whose principal is not one of {allowed:?}",
                self.stamp.at
            ));
        }
        let after = change["attempt"].clone();
        let has_time = bake(&attempt).is_some();
        let is_last = number(&after) == items(&after["plan"]["stages"]).len();
        let mut bound = BTreeSet::from_iter(items(&after["canaries"]).iter().map(|it| text(&it[0]).to_owned()));
        bound.retain(|namespace| {
            let is_required = !self.requiring_stages([namespace.as_str()]).is_empty();
            has_own_policy(&change, namespace, self.state, &self.now()) || (is_required && is_last)
        });
        self.store(change, action, None, &Value::Null);
        Ok(Some(Decision {
            id: Id::Change(id.to_owned()),
            before: attempt,
            after,
            bound,
            has_passed: matches!(step, Pass(..)) || (matches!(step, Widen(..)) && has_time),
            failure: if let Fail(_, why) | FailWith(_, why, _) = step { Some(why.clone()) } else { None },
        }))
    }

    /// Records fates. An instance without one becomes a canary.
    fn revise(&self, change: &mut Value, records: &CanaryRecords) {
        for (namespace, records) in records {
            let is_reached = self.reaches(change, namespace.as_str());
            let attempt = &mut change["attempt"];
            for (id, record) in records {
                let canary = json!([namespace.as_str(), id.name, id.principal]);
                attempt["fates"][canary.to_string()] = json!(record.fate().map(Fate::as_str));
                if is_reached && record.fate().is_none() && !items(&attempt["canaries"]).contains(&canary) {
                    push(&mut attempt["canaries"], canary);
                }
            }
            attempt["progress"]["canaries"] = json!(items(&attempt["canaries"]).len());
        }
    }

    pub(super) fn abort(&self, change: &mut Value) -> &'static str {
        enter(change, "draft");
        change["notice"] = variable(format_args!("notice {}", self.stamp.at));
        "change.abort"
    }

    /// Goes this many stages on, and adds canaries. After the last stage, it publishes.
    fn spread(&mut self, change: &mut Value, stages: usize, at: WallTime, canaries: Option<&Canaries>) -> Stepped {
        let stage = number(&change["attempt"]) + stages;
        let done = self.may_publish(change).and_then(|()| {
            let required = Policies::above(self.state, &self.now(), changed(change)).required_plan();
            require(!required.is_some_and(|it| is_weaker(&change["attempt"]["plan"], &it)), 409, "change-conflict")?;
            if stage > items(&change["attempt"]["plan"]["stages"]).len() {
                return self.publish(change);
            }
            self.must_roll_alone(change)?;
            for (namespace, id) in
                canaries.into_iter().flatten().flat_map(|(of, all)| all.keys().map(move |id| (of.as_str(), id)))
            {
                if self.reaches(change, namespace) {
                    push(&mut change["attempt"]["canaries"], json!([namespace, id.name, id.principal]));
                }
            }
            begin_stage(&mut change["attempt"], stage, at, canaries.is_some());
            Ok("change.stage")
        });
        done.or_else(|refusal| {
            if [Expected::UNCHECKED, 403].contains(&refusal.status) { Err(refusal) } else { Ok(self.abort(change)) }
        })
    }
}
