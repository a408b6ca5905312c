//! What responses say about the deliveries of a hook: `position`, `lag` and `responses`. They also show which message can
//! be skipped.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_core::base::{GroupId, LogId};
use serde_json::Value;

use super::Life;
use super::order::Arrivals;
use crate::model::request::{Op, Read, Write};
use crate::model::reviews::items;
use crate::model::state::{Cut, Id, revision, text};
use crate::model::{Answered, Exchange, Model, version_of, versions};
use crate::receiver::Message;

/// A hook in a response.
pub(super) struct Report<'a> {
    request: &'a str,
    at: Duration,
    /// In group 0, which has the hooks.
    version: LogId,
    position: Cut,
    hook: Value,
}

pub(super) fn all(exchanges: &[Exchange]) -> Vec<Report<'_>> {
    let mut reports = Vec::new();
    for exchange in exchanges {
        let shows_hooks = match &exchange.request.op {
            Op::Read(Read::Resource(id) | Read::Resources { first: id, .. }) => matches!(id, Id::Hook(_)),
            Op::Read(_) => false,
            Op::Write(write) => matches!(write, Write::SetHook(..) | Write::SkipMessage(..) | Write::RotateHook(..)),
        };
        let Some((at, response)) = exchange.response.as_ref().filter(|_| shows_hooks) else { continue };
        let told = Answered::of(0, response);
        for hook in told.items().iter().chain([&told.body]).filter(|hook| hook["url"].is_string()) {
            let position = Cut::from_iter(versions(text(&hook["position"])));
            let version = told.version.unwrap_or_default();
            reports.push(Report { request: &exchange.id, at: *at, version, position, hook: hook.clone() });
        }
    }
    reports
}

impl Report<'_> {
    fn is_of(&self, life: &Life<'_>) -> bool {
        life.row(text(&self.hook["url"])).is_some()
    }

    /// The responses of messages that have failed and still wait.
    fn failures(&self) -> impl Iterator<Item = &Value> {
        let waits = |response: &&Value| revision(response).is_some_and(|at| !self.position.has(at));
        items(&self.hook["responses"]).iter().filter(|response| response["delivered"] == false).filter(waits)
    }

    /// Each one is a response that a receiver has sent.
    fn check_responses(&self, life: &Life<'_>, messages: &[&Message]) -> Result<(), String> {
        for response in items(&self.hook["responses"]) {
            let status = response["status"].as_u64().map(|status| status as u16);
            let is_same = |message: &&Message| {
                let is_about = life.is_for_slack() || revision(response) == Some(message.revision());
                is_about && message.at <= self.at && message.status() == status
            };
            let has_cause = if status.is_some() { messages.iter().any(is_same) } else { response["error"].is_string() };
            if !has_cause || response["delivered"] != matches!(status, Some(200..300)) {
                return Err(format!("no message has had the response {response}"));
            }
        }
        Ok(())
    }

    /// It has passed only what was accepted or skipped, and all that was skipped.
    fn check_position(&self, life: &Life<'_>, arrivals: &Arrivals) -> Result<(), String> {
        let is_passed = |(at, arrived): &&(LogId, Option<Duration>)| {
            self.position.has(*at) && arrived.is_none_or(|arrived| arrived > self.at)
        };
        if let Some((at, _)) = arrivals.iter().find(is_passed) {
            return Err(format!("its position {} has passed {at}, which was not accepted", self.hook["position"]));
        }
        for (at, skip) in life.skipped() {
            if self.position.has(at) != (self.version >= skip.stamp.at) {
                return Err(format!("its position is {}, and {} skips {at}", self.hook["position"], skip.stamp.at));
            }
        }
        Ok(())
    }
}

impl Model {
    pub(super) fn check_reports(
        &self,
        life: &Life<'_>,
        messages: &[&Message],
        arrivals: &Arrivals,
        reports: &[Report<'_>],
    ) -> Result<(), String> {
        for report in reports.iter().filter(|report| report.is_of(life)) {
            let failed = |what| format!("in the response to {} at {}, {what}", report.request, report.version);
            report.check_responses(life, messages).map_err(failed)?;
            report.check_position(life, arrivals).map_err(failed)?;
            self.check_lag(report).map_err(failed)?;
        }
        for (at, skip) in life.skipped() {
            let has_failed = |it: &&Message| !it.is_delivered() && (life.is_for_slack() || it.revision() == at);
            if !messages.iter().any(has_failed) {
                return Err(format!("{} skips {at}, which has not failed", skip.stamp.at));
            }
        }
        Ok(())
    }

    /// It counts the revisions after the position. Only the state of group 0 is known.
    fn check_lag(&self, report: &Report<'_>) -> Result<(), String> {
        let Some(lag) = report.hook["lag"].as_u64() else { return Ok(()) };
        let mut least = BTreeSet::new();
        let mut most = BTreeSet::new();
        for change in self.state.changes.iter().filter(|it| !report.position.has(it.stamp.at)) {
            let at = change.stamp.at;
            let wants = if change.stamp.asked <= report.at { self.wants(&report.hook, change) } else { Some(false) };
            if wants != Some(false) {
                most.insert(at);
            }
            if wants == Some(true) && at.group() == GroupId::MAIN && at <= report.version {
                least.insert(at);
            }
        }
        let allowed = least.len()..=most.len();
        if allowed.contains(&(lag as usize)) {
            Ok(())
        } else {
            Err(format!("its lag is {lag}, and must be in {allowed:?}"))
        }
    }
}

/// A skip must succeed if the same failure waits before and after it.
pub(super) fn check_refused_skips(
    life: &Life<'_>,
    reports: &[Report<'_>],
    exchanges: &[Exchange],
) -> Result<(), String> {
    for exchange in exchanges {
        let Op::Write(Write::SkipMessage(name, named)) = &exchange.request.op else { continue };
        let refusal = exchange.response.as_ref().filter(|(_, response)| response.status() == 412);
        let Some(at) = refusal.and_then(|(_, response)| version_of(response)) else { continue };
        let own = reports.iter().filter(|report| report.is_of(life) && report.hook["name"] == *name);
        let later = Vec::from_iter(own.clone().filter(|report| report.version >= at).flat_map(Report::failures));
        let mut earlier = own.filter(|report| report.version <= at).flat_map(Report::failures);
        if let Some(failure) = earlier.find(|it| later.contains(it) && named.is_none_or(|at| revision(it) == Some(at)))
        {
            return Err(format!("{} is refused at {at}, although this message waits: {failure}", exchange.id));
        }
    }
    Ok(())
}
