//! What the commands say before, during and after a rollout.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use confman_client::{Client, Error};
use confman_core::wire::{ChangeRequest, ChangeState, Instance, InstanceStatus, ReportingInstances};

use super::text;
use crate::Failure;
use crate::applications::instances::{rejection, restart_keys};
use crate::output::{self, count, one_line};
use crate::review::stages;

const PAUSE: Duration = Duration::from_millis(500);
/// A list of thousands of canaries is much work for the nodes.
const PAUSE_PER_CANARY: Duration = Duration::from_millis(1);
/// A stage with healthy canaries passes within this time, unless it waits for something else.
const PASSES_WITHIN: Duration = Duration::from_secs(5);
const STILL_WAITING: &str = "all canaries are healthy. The stage waits for instances that have just started or ended, \
                             for more requests, or after the failure of a node";
/// The number of canaries or principals that are named.
const NAMED_MAX: usize = 10;
/// Two missed polls. A short deadline passes before the nodes call a canary silent.
const LATE_AFTER_MS: u64 = 10_000;

/// The stages of a draft, who reports, and what the rollout would not see. Empty if it has no stages.
pub(in crate::review) async fn forecast(client: &Client, draft: &ChangeRequest) -> Result<Vec<String>, Failure> {
    let Some(plan) = &draft.rollout else { return Ok(Vec::new()) };
    let ReportingInstances { names, processes, principals, mut warnings, .. } =
        client.canaries(&draft.id).await?.reporting.unwrap_or_default();
    if names == 0 && !plan.principals.is_empty() {
        warnings.extend(other_principals(client, draft, &plan.principals).await);
    }
    let stages = stages::describe(plan, draft.rollout_min_outcomes);
    let names = count(names as usize, "name", "names");
    let processes = count(processes as usize, "process", "processes");
    let mut who = count(principals.len(), "principal", "principals");
    who.extend((1..=NAMED_MAX).contains(&principals.len()).then(|| format!(" ({})", principals.join(", "))));
    let first =
        format!("stages {stages}. Reporting: {names}, {processes}, {who}. Other clients get the change at the end");
    let warnings = warnings.iter().map(|warning| format!("warning: {warning}"));
    Ok([first].into_iter().chain(warnings).map(|line| one_line(&line)).collect())
}

/// A warning if instances report under other principals than the `allowed` ones, which may be mistyped.
async fn other_principals(client: &Client, draft: &ChangeRequest, allowed: &[String]) -> Option<String> {
    let instances = client.instances(&draft.diff.first()?.namespace).await.ok()?.items;
    let other = instances.iter().find(|it| it.processes > 0 && !allowed.contains(&it.principal))?;
    let Instance { name, principal, .. } = other;
    Some(format!("{name} reports as the principal {principal}, but only {} can be canaries", allowed.join(", ")))
}

/// Prints the stages of a change, and the canaries that drop out, while it is scheduled. Returns its last state.
pub(in crate::review) async fn until_ended(client: &Client, change: ChangeRequest) -> Result<ChangeRequest, Failure> {
    until(client, change, |_| false).await
}

/// Like [`until_ended`], and also ends at the first state that `is_last` accepts.
pub(in crate::review) async fn until(
    client: &Client,
    mut change: ChangeRequest,
    is_last: impl Fn(&ChangeRequest) -> bool,
) -> Result<ChangeRequest, Failure> {
    let (mut last_lines, mut named) = (Vec::new(), BTreeSet::new());
    let mut healthy_since = None;
    loop {
        let canaries = canaries(client, &change).await;
        // The line of the progress has the number of all that have dropped out.
        for (label, line) in canary_lines(&change, &canaries).into_iter().take(NAMED_MAX) {
            if label < Label::Restart && named.insert(line.clone()) {
                output::remark(&line);
            }
        }
        if change.state != ChangeState::Scheduled || is_last(&change) {
            return Ok(change);
        }
        let mut lines = Vec::from_iter([progress(&change, &canaries)].into_iter().chain(restart_request(&canaries)));
        healthy_since = are_all_healthy(&change, &canaries).then(|| healthy_since.unwrap_or_else(Instant::now));
        if healthy_since.is_some_and(|since| since.elapsed() > PASSES_WITHIN) {
            lines.push(STILL_WAITING.to_owned());
        }
        lines.iter().filter(|line| !last_lines.contains(*line)).for_each(|line| output::remark(line));
        last_lines = lines;
        tokio::time::sleep(PAUSE_PER_CANARY * canaries.len() as u32).await;
        change = next_state(client, &change.id).await?.ok_or_else(|| super::not_found(&change.id))?;
    }
}

/// Reads a change after a pause. Waits while the cluster is unavailable.
pub(in crate::review) async fn next_state(client: &Client, id: &str) -> Result<Option<ChangeRequest>, Failure> {
    let mut is_told = false;
    loop {
        tokio::time::sleep(PAUSE).await;
        match client.resource(id).await {
            Err(Error::Unavailable { .. }) if is_told => {}
            Err(Error::Unavailable { .. }) => output::remark("the cluster is unavailable: still following"),
            read => return Ok(read?),
        }
        is_told = true;
    }
}

/// The failure for a change that is neither published nor on its way.
pub(in crate::review) fn failure(change: &ChangeRequest) -> Failure {
    let article = if change.state == ChangeState::Draft { "a " } else { "" };
    let why = change.notice.as_ref().map(|notice| format!(": {}", one_line(notice))).unwrap_or_default();
    Failure::failed(format!("change {} is {article}{}{why}", change.id, change.state.as_str()))
}

fn progress(change: &ChangeRequest, canaries: &[Instance]) -> String {
    let Some(stage) = text::progress(change) else {
        let notice = change.notice.as_ref().map(|notice| format!(": {}", one_line(notice))).unwrap_or_default();
        return format!("scheduled for {}{notice}", change.publish_at.as_deref().unwrap_or_default());
    };
    let rollout = change.progress.as_ref().map(|progress| &progress.rollout);
    let is_picking = change.progress.as_ref().is_some_and(|progress| progress.baking_since.is_none());
    let runs_it = |it: &&Instance| it.processes > 0 && it.rollout.as_ref() == rollout && it.needs_restart.is_empty();
    let running = canaries.iter().filter(runs_it).count();
    let healthy = canaries.iter().filter(|it| it.healthy == Some(true)).count();
    if canaries.is_empty() || is_picking {
        return stage;
    }
    let mut line = format!("{stage}: {running} running it, {healthy} healthy");
    let out = canaries.iter().filter(|it| it.fate.is_some()).count();
    if out > 0 {
        line += &format!(", {out} dropped out");
    }
    let away = canaries.iter().filter(|it| it.fate.is_none() && it.status == InstanceStatus::Left).count();
    if away > 0 {
        line += &format!(", waiting for {away} to come back");
    }
    line
}

/// Whether a stage with a time has canaries, and all of them have had that time.
fn are_all_healthy(change: &ChangeRequest, canaries: &[Instance]) -> bool {
    let has_time = change.progress.as_ref().is_some_and(|progress| progress.deadline.is_some());
    let mut taking_part = canaries.iter().filter(|it| it.fate.is_none()).peekable();
    has_time && taking_part.peek().is_some() && taking_part.all(|it| it.healthy == Some(true))
}

/// Names the canaries for whose restart a stage waits.
fn restart_request(canaries: &[Instance]) -> Option<String> {
    let waiting = Vec::from_iter(canaries.iter().filter(|it| it.fate.is_none() && !it.needs_restart.is_empty()));
    let keys = restart_keys(waiting.iter().copied())?;
    let names = Vec::from_iter(waiting.iter().map(|it| format!("{} of {}", it.name, it.namespace)));
    Some(one_line(&format!("restart {} to try {keys}", output::some_of(&names, NAMED_MAX))))
}

/// The canaries of the current or last rollout. A command works without them.
pub(in crate::review) async fn canaries(client: &Client, change: &ChangeRequest) -> Vec<Instance> {
    if change.progress.is_none() && change.last_progress.is_none() {
        return Vec::new();
    }
    client.canaries(&change.id).await.map(|list| list.items).unwrap_or_default()
}

/// The part of a canary in its rollout. The most important one is first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Label {
    Failed,
    /// It no longer takes part, without a failure.
    Retired,
    /// The stage waits for its restart.
    Restart,
    Other,
}

impl Label {
    pub fn as_str(self) -> &'static str {
        ["failed", "retired", "waiting", "canaries"][self as usize]
    }
}

/// A line for each of the first canaries that have dropped out, and one with the others.
pub(super) fn canary_lines(change: &ChangeRequest, canaries: &[Instance]) -> Vec<(Label, String)> {
    let (mut lines, mut others) = (Vec::new(), Vec::new());
    let has_several_namespaces = canaries.iter().any(|it| it.namespace != canaries[0].namespace);
    for canary @ Instance { name, namespace, .. } in canaries {
        let Some(fate) = fate(change, canary) else {
            others.push(if has_several_namespaces { format!("{name} of {namespace}") } else { name.clone() });
            continue;
        };
        let label = if matches!(fate, "left" | "unaffected") { Label::Retired } else { Label::Failed };
        let fate = if canary.replaced { "replaced by a new instance" } else { fate };
        let why = rejection(canary).map(|why| format!(" {why}")).unwrap_or_default();
        lines.push((label, one_line(&format!("canary {name} of {namespace}: {fate}{why}"))));
    }
    // A silent canary is a guess, and must not hide a cause.
    lines.sort_by_key(|(label, line)| (*label, line.ends_with(": silent")));
    if let Some(&(label, _)) = lines.get(NAMED_MAX) {
        let more = lines.split_off(NAMED_MAX).len();
        lines.push((label, format!("and {more} more that have dropped out")));
    }
    if change.state == ChangeState::Scheduled {
        lines.extend(restart_request(canaries).map(|line| (Label::Restart, line)));
    }
    if !others.is_empty() {
        let more = others.split_off(NAMED_MAX.min(others.len())).len();
        let more = if more > 0 { format!(" and {more} more") } else { String::new() };
        lines.push((Label::Other, one_line(&others.join(", ")) + &more));
    }
    lines
}

/// After an abort, the last report stands in for a missing fate: silence has none.
fn fate<'a>(change: &ChangeRequest, canary: &'a Instance) -> Option<&'a str> {
    if canary.fate.is_some() || change.state != ChangeState::Draft {
        return canary.fate.as_deref();
    }
    match (canary.status, canary.age_ms?) {
        (InstanceStatus::Rejected | InstanceStatus::Silent, _) => Some(canary.status.as_str()),
        (InstanceStatus::Current | InstanceStatus::Outdated, LATE_AFTER_MS..) => Some("silent"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failed_canaries_are_named_before_those_that_left() {
        let canary = |name: &str, fate: Option<&str>| Instance {
            namespace: "shop".to_owned(),
            name: name.to_owned(),
            fate: fate.map(str::to_owned),
            ..Instance::default()
        };
        let mut canaries = vec![canary("old", Some("left")); NAMED_MAX + 1];
        canaries.extend([canary("fine", None), canary("sick", Some("vanished"))]);
        let lines = canary_lines(&ChangeRequest::default(), &canaries);
        assert_eq!(lines[0], (Label::Failed, "canary sick of shop: vanished".to_owned()));
        assert_eq!(lines[NAMED_MAX].1, "and 2 more that have dropped out");
        assert_eq!(lines[NAMED_MAX + 1], (Label::Other, "fine".to_owned()));

        let replaced = Instance { replaced: true, ..canary("old", Some("left")) };
        let line = "canary old of shop: replaced by a new instance".to_owned();
        assert_eq!(canary_lines(&ChangeRequest::default(), &[replaced]), [(Label::Retired, line)]);
    }
}
