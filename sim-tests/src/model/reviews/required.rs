//! Required stages: their plan, the shortcuts that need an override, and repairs.
//!
//! A plan has the further member `minOutcomes`. The row of a change request has `minOutcomes` of its draft, `waived`, the
//! policies whose stages it may skip, and `repairs` while it is the unedited draft of a revert that needs no stages.

use std::time::Duration;

use confman_core::base::{LogId, WallTime};
use serde_json::{Value, json};

use super::changes::{self, changed};
use super::items;
use super::policies::Policies;
use super::rollouts::bake;
use super::steps::require;
use crate::model::Expected;
use crate::model::request::{Content, Name, Role};
use crate::model::state::{Change, Id, text};
use crate::model::writes::{Writing, written};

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
            .map_err(|it| it.with("policy", json!(first)))?;
        require(prefixes.iter().all(|it| self.caller.has(Role::Admin, Some(it))), 403, "forbidden")?;
        Ok(self.override_reason.map(str::to_owned))
    }

    /// The same for a publishing without stages.
    pub(super) fn waive_stages(&self, change: &mut Value) -> Result<Option<String>, Expected> {
        change["waived"] = self.requiring_stages(changed(change)).into();
        let is_repair = self.is_repair(change);
        if is_repair && changes::ops(change).iter().all(|(name, content)| content.is_some() || self.is_new_entry(name))
        {
            return Ok(None);
        }
        let lacks_evidence = self.logs.entry(self.stamp.at).is_some_and(|it| it.lacks_evidence);
        let is_exempt = is_repair || (lacks_evidence && change["publishAt"].is_null());
        let reason = if is_exempt { None } else { self.obeys_stages(changed(change))? };
        require(changed(change).iter().all(|it| self.caller.has(Role::Publisher, Some(it))), 403, "forbidden")?;
        Ok(reason)
    }

    /// The same for an advance.
    pub(super) fn may_advance(&self, change: &Value) -> Result<Option<String>, Expected> {
        let since = WallTime::parse(text(&change["attempt"]["progress"]["bakingSince"]));
        let is_early = |bake| since.is_none_or(|since| self.stamp.time < since.after(bake));
        if bake(&change["attempt"]).is_some_and(is_early) { self.obeys_stages(changed(change)) } else { Ok(None) }
    }

    /// The latest write of an entry, unless it was a revert.
    fn repairable_write(&self, name: &Name) -> Option<&Change> {
        self.state.changes(&Id::Entry(name.clone())).next_back().filter(|it| !it.is_revert)
    }

    /// Whether the latest write of an entry is less than a day old, and later than the policies that require its stages.
    fn is_new_entry(&self, name: &Name) -> bool {
        let Some(write) = self.repairable_write(name) else { return false };
        let is_earlier = |prefix: String| {
            self.state
                .changes(&Id::Policy(prefix))
                .rfind(|it| it.after.is_some())
                .is_some_and(|it| it.stamp.at < write.stamp.at)
        };
        let is_recent = self.stamp.time < write.stamp.time.after(Duration::from_secs(86_400));
        is_recent && self.requiring_stages([name.0.as_str()]).into_iter().all(is_earlier)
    }

    /// Whether the history has what a revision has replaced.
    fn is_above_floor(&self, at: LogId) -> bool {
        at.index.0 > self.floor
    }

    pub(super) fn is_repairing_rollback(&self, name: &Name, to: LogId) -> bool {
        let previous = self.state.changes(&Id::Entry(name.clone())).nth_back(1).filter(|it| it.stamp.at == to);
        let Some((previous, latest)) = previous.zip(self.repairable_write(name)) else { return false };
        let needed = if previous.after.is_some() { latest.stamp.at } else { to };
        !self.requiring_stages([name.0.as_str()]).is_empty() && self.is_above_floor(needed)
    }

    /// Whether a change request skips required stages, and restores what the latest writes of its entries have replaced.
    pub(super) fn is_repair(&self, change: &Value) -> bool {
        let skips = change["skipped"] == true && !items(&change["waived"]).is_empty();
        let ops = self.state.published(change, changes::ops(change), &self.now());
        skips && ops.iter().all(|(name, content)| self.restores(name, content.as_ref()))
    }

    fn restores(&self, name: &Name, content: Option<&Content>) -> bool {
        let Some(latest) = self.repairable_write(name) else { return false };
        let (Some(content), Some(previous)) = (content, &latest.before) else {
            return content.is_none() && latest.before.is_none();
        };
        let row = written(name, content, latest.after.as_deref().unwrap_or(&Value::Null), Value::Null, "");
        let is_same = ["value", "type", "labels", "secret"].iter().all(|it| row[it] == previous[it]);
        let is_kept = self.state.erasure_of(previous).is_none();
        is_same && is_kept && row["secret"].is_null() && self.is_above_floor(latest.stamp.at)
    }

    pub(super) fn revert_needs_stages(&self, change: &Value) -> bool {
        let is_latest = |name: &Name| {
            self.repairable_write(name).is_some_and(|it| change["publishedRevision"] == it.stamp.at.to_string())
        };
        let is_repair = change["reverts"].is_null() && changes::undoing(change).iter().all(|(name, _)| is_latest(name));
        !is_repair && !self.requiring_stages(changed(change)).is_empty()
    }

    /// The changes from this one on are reverts. The cluster remembers that where stages are required.
    pub(in crate::model) fn mark_reverts(&mut self, first: usize) {
        for number in first..self.state.changes.len() {
            let is_bound = !self.requiring_stages([self.state.changes[number].namespace.as_str()]).is_empty();
            self.state.changes[number].is_revert = is_bound;
        }
    }
}
