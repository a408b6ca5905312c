//! Required stages: their plan, the shortcuts that need an override, and repairs.
//!
//! A plan has the further member `minOutcomes`. The row of a change request has `minOutcomes` of its draft, `waived`, the
//! policies whose stages it may skip, and `repairs` while it is the unedited draft of a revert that needs no stages.
//! `stagedRevert` marks the unedited draft of a revert that has asked for default stages, and is no repair.

use std::time::Duration;

use confman_core::base::WallTime;
use confman_core::model::{Assessment, Verdict};
use serde_json::{Value, json};

use super::changes::{self, changed};
use super::items;
use super::policies::Policies;
use super::rollouts::bake;
use super::steps::require;
use crate::exemptions::Exemption;
use crate::model::pattern::any;
use crate::model::request::{Draft, Name, Role};
use crate::model::state::{Id, text};
use crate::model::writes::Writing;
use crate::model::{Expected, Logged};

fn duration(value: &Value) -> Option<Duration> {
    humantime::parse_duration(text(value)).ok()
}

pub fn plan_of_policy(policy: &Value) -> Value {
    let mut plan = policy["rollout"].clone();
    plan["minOutcomes"] = policy["rolloutMinOutcomes"].clone();
    plan
}

impl Policies<'_> {
    pub fn requiring_stages(&self) -> Vec<String> {
        self.0.iter().filter(|(_, it)| it["rolloutRequired"] == true).map(|(prefix, _)| prefix.clone()).collect()
    }

    pub fn required_plan(&self) -> Option<Value> {
        self.requiring_stages().iter().map(|prefix| plan_of_policy(self.0[prefix])).reduce(merged)
    }
}

/// Each stage of the second plan joins the next equal one of the first, or goes before the next wider one.
fn merged(first: Value, second: Value) -> Value {
    let longer = |a: &Value, b: &Value| if duration(b) > duration(a) { b.clone() } else { a.clone() };
    let mut rest = items(&first["stages"]).iter().cloned().peekable();
    let mut stages = Vec::new();
    for stage in items(&second["stages"]) {
        let kind = |it: &Value| json!([it["percent"], it["labels"], it["bake"].is_null()]);
        let is_wider = |it: &Value| it["labels"].is_null() && it["percent"].as_u64() > stage["percent"].as_u64();
        stages.extend(std::iter::from_fn(|| rest.next_if(|it| kind(it) != kind(stage) && !is_wider(it))));
        let equal = rest.next_if(|it| kind(it) == kind(stage));
        stages
            .push(equal.filter(|it| duration(&it["bake"]) > duration(&stage["bake"])).unwrap_or_else(|| stage.clone()));
    }
    stages.extend(rest);
    let principals = [items(&first["principals"]), items(&second["principals"])].concat();
    json!({
        "stages": stages, "principals": principals, "timeout": longer(&first["timeout"], &second["timeout"]),
        "toleratePercent": first["toleratePercent"].as_u64().min(second["toleratePercent"].as_u64()),
        "minOutcomes": first["minOutcomes"].as_u64().max(second["minOutcomes"].as_u64()),
    })
}

pub fn is_weaker(plan: &Value, required: &Value) -> bool {
    let bakes = |plan: &Value| Vec::from_iter(items(&plan["stages"]).iter().map(|it| duration(&it["bake"])));
    let time = |plan| bakes(plan).into_iter().flatten().sum::<Duration>();
    let [has, needs] = [plan, required].map(|it| items(&it["principals"]));
    time(plan) < time(required)
        || (bakes(required).contains(&None) && !bakes(plan).contains(&None))
        || plan["stages"][0]["percent"].as_u64() > required["stages"][0]["percent"].as_u64()
        || plan["toleratePercent"].as_u64() > required["toleratePercent"].as_u64()
        || plan["minOutcomes"].as_u64() < required["minOutcomes"].as_u64()
        || (!has.is_empty() && !needs.is_empty() && !has.iter().any(|it| needs.contains(it)))
}

impl Writing<'_> {
    pub(super) fn requiring_stages<'n>(&self, namespaces: impl IntoIterator<Item = &'n str>) -> Vec<String> {
        Policies::above(self.state, &self.now(), namespaces).requiring_stages()
    }

    /// Checks a shortcut in these namespaces. Returns its reason if it has overridden their stages.
    pub(in crate::model) fn obeys_stages<'n>(
        &self,
        namespaces: impl IntoIterator<Item = &'n str>,
    ) -> Result<Option<String>, Expected> {
        let prefixes = self.requiring_stages(namespaces);
        let Some(first) = prefixes.first() else { return Ok(None) };
        require(self.override_reason.is_some(), 403, "rollout-required")
            .map_err(|it| it.with("policy", json!(first)).with("noRepair", any()))?;
        require(prefixes.iter().all(|it| self.caller.has(Role::Admin, Some(it))), 403, "forbidden")?;
        Ok(self.override_reason.map(str::to_owned))
    }

    /// The same for a publishing without stages.
    pub(super) fn waive_stages(&self, change: &mut Value) -> Result<Option<String>, Expected> {
        change["waived"] = self.requiring_stages(changed(change)).into();
        if let Some(reason) = self.accepts(&names(change)) {
            return Ok(reason);
        }
        let lacks_evidence = self.logs.entry(self.stamp.at).is_some_and(|it| it.lacks_evidence);
        let is_exempt = lacks_evidence && change["publishAt"].is_null();
        let reason = if is_exempt { None } else { self.obeys_stages(changed(change))? };
        self.obeys_default_stages()?;
        let policies = Policies::above(self.state, &self.now(), changed(change));
        let is_unstaged = self.logged().is_some_and(|logged| logged.assessment == Some(Assessment::Unstaged));
        let is_free = is_unstaged && policies.approvals() == 0 && policies.requiring_stages().is_empty();
        let role = if is_free { Role::Writer } else { Role::Publisher };
        require(changed(change).iter().all(|namespace| self.caller.has(role, Some(namespace))), 403, "forbidden")?;
        Ok(reason)
    }

    /// The log entry of the write. A dry run has none.
    pub(super) fn logged(&self) -> Option<&Logged> {
        if self.stamp.is_dry_run { None } else { self.logs.entry(self.stamp.at) }
    }

    /// Refuses a write whose node has found canaries for the default stages that it asks for.
    pub(in crate::model) fn obeys_default_stages(&self) -> Result<(), Expected> {
        let Some(Assessment::Staged { flaw }) = self.logged().and_then(|logged| logged.assessment) else {
            return Ok(());
        };
        let refusal = Expected::problem(403, "rollout-required").with("rolloutIsDefault", json!(true));
        Err(if flaw.is_some() { refusal.with("noRepair", any()) } else { refusal })
    }

    /// A new draft, with the default stages that its node has added.
    pub(super) fn with_default_stages(&self, draft: &Draft) -> Draft {
        match self.logged().and_then(|logged| logged.plan.as_deref()) {
            Some((plan, min_outcomes)) if draft.rollout.is_none() => {
                Draft { rollout: Some(plan.clone()), min_outcomes: Some(*min_outcomes), ..draft.clone() }
            }
            _ => draft.clone(),
        }
    }

    /// The same for an advance.
    pub(super) fn may_advance(&self, change: &Value) -> Result<Option<String>, Expected> {
        let since = WallTime::parse(text(&change["attempt"]["progress"]["bakingSince"]));
        let is_early = |bake| since.is_none_or(|since| self.stamp.time < since.after(bake));
        if bake(&change["attempt"]).is_some_and(is_early) { self.obeys_stages(changed(change)) } else { Ok(None) }
    }

    /// The verdict of its node, unless a key was written after that.
    fn verdict<'n>(&self, names: impl IntoIterator<Item = &'n Name>) -> Option<Verdict> {
        if self.stamp.is_dry_run {
            self.excuses.grant(Exemption::DryRuns);
            return (!self.stamp.is_forbidden).then_some(Verdict::Repair);
        }
        let Some(Assessment::Judged { at, verdict }) = self.logs.entry(self.stamp.at)?.assessment else { return None };
        let is_overtaken = |(namespace, key): &Name| {
            let sources = self.state.sources(namespace, &self.now()).into_iter();
            let mut latest = sources.filter_map(|it| self.state.changes(&Id::Entry((it, key.clone()))).next_back());
            latest.any(|it| it.stamp.at.index > at.index)
        };
        (self.floor <= at.index.0 && !names.into_iter().any(is_overtaken)).then_some(verdict)
    }

    /// Whether a write of these entries skips its stages without an override. An emergency has a reason all the same.
    pub(super) fn accepts(&self, names: &[Name]) -> Option<Option<String>> {
        match self.verdict(names)? {
            Verdict::Repair => Some(None),
            Verdict::Emergency { failing, instances, .. }
                if names.iter().all(|name| self.caller.has(Role::Publisher, Some(&name.0))) =>
            {
                let found = format!("emergency: {failing} of {instances} instances report failures");
                Some(Some(self.override_reason.map_or(found, str::to_owned)))
            }
            _ => None,
        }
    }

    /// The same for the publishing or the revert of a change request. Without required stages, a revert needs no verdict.
    pub(super) fn accepts_revert(&self, change: &Value) -> Option<Option<String>> {
        if self.requiring_stages(changed(change)).is_empty() { Some(None) } else { self.accepts(&names(change)) }
    }
}

fn names(change: &Value) -> Vec<Name> {
    changes::ops(change).into_iter().map(|(name, _)| name).collect()
}
