//! The laws of a rollout to a fleet. They use what the applications did, and no report.
//!
//! Source: the guide on rollouts.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use crate::schedule::{Effect, Fleet, Harm, Incident, Restarts, Victims};

pub const STOPS: &str = "a harmful value is not published, reaches few instances, and leaves them in time";
pub const PASSES: &str = "a value without an effect is published in time";
pub const SHARE: &str = "a stage has its share, rounded up, and not more";

/// The end of a span that has not ended.
pub const NEVER: Duration = Duration::MAX;
const SECOND: Duration = Duration::from_secs(1);
/// The leader acts within this time on what a process reports. The times of stages are as inexact.
const REPORTED_WITHIN: Duration = Duration::from_secs(3);
/// The same for what it must conclude from silence or counters.
const NOTICED_WITHIN: Duration = Duration::from_secs(30);
/// A process has vanished if it is silent for so long.
const SILENCE: Duration = Duration::from_secs(15);
/// From the end of a rollout until all processes have the published value.
pub const BACK_WITHIN: Duration = Duration::from_secs(10);
/// An instance counts towards the size of its fleet for this time after its end.
const REMEMBERED_FOR: Duration = Duration::from_secs(35);
/// A stage may take three times its time, and this.
const STAGE_SLACK: Duration = Duration::from_secs(90);
/// What failures of nodes may add to each limit.
const FAULT_SLACK: Duration = Duration::from_secs(150);
/// A rolling restart or a deployment ends all instances within this time.
pub const ROLLING_TIME: Duration = Duration::from_secs(20);
/// A value is harmful if it raises the share of failed requests by this many percentage points.
const HARMFUL_POINTS: u32 = 25;
/// Enough requests: so many in each second, for so long.
const ENOUGH_REQUESTS: u32 = 10;
const ENOUGH_TIME: Duration = Duration::from_secs(60);

/// What one process did.
#[derive(Clone, Debug)]
pub struct Process {
    pub instance: usize,
    /// The number of its namespace.
    pub service: usize,
    /// The number of a worker, or else 0.
    pub slot: usize,
    /// Whether it uses the key. A parent does not.
    pub is_affected: bool,
    pub is_job: bool,
    pub lived: Range<Duration>,
    /// When it ran the new value.
    pub held: Vec<Range<Duration>>,
    pub harmed_at: Option<Duration>,
    /// The requests that it has served on the overlay.
    pub served: u64,
}

/// What became of a rollout.
pub struct Outcome<'a> {
    pub fleet: &'a Fleet,
    pub processes: Vec<Process>,
    /// The span of each stage that has begun.
    pub stages: Vec<Range<Duration>>,
    pub ended_at: Duration,
    /// `None` if it was published.
    pub notice: Option<String>,
    pub has_faults: bool,
    /// The fewest namespaces with which a stage begins.
    pub wave_min: usize,
}

/// How long a rollout may take, if its instances change at most once, besides jobs and workers.
pub fn time_limit(fleet: &Fleet, has_faults: bool) -> Duration {
    let for_traffic = fleet.min_outcomes / u64::from(fleet.requests.max(1));
    let of_stage = |bake: u64| {
        3 * Duration::from_secs(bake.max(for_traffic) + fleet.start_time) + STAGE_SLACK + 3 * restart_time(fleet)
    };
    let waves = if fleet.services.is_some() { 2 } else { 1 };
    waves * fleet.stages.iter().map(|(_, bake)| of_stage(*bake)).sum::<Duration>() + FAULT_SLACK * u32::from(has_faults)
}

/// How long the operator of a fleet needs to notice that instances wait, and to restart them.
pub fn restart_time(fleet: &Fleet) -> Duration {
    match fleet.restarts {
        None => Duration::ZERO,
        Some(Restarts::Named(pause)) => NOTICED_WITHIN + Duration::from_secs(pause + fleet.start_time),
        Some(_) => NOTICED_WITHIN + ROLLING_TIME + Duration::from_secs(fleet.restart_pause + fleet.start_time),
    }
}

fn overlaps(one: &Range<Duration>, other: &Range<Duration>) -> bool {
    one.start <= other.end && other.start < one.end
}

impl Outcome<'_> {
    /// The name under which a run counts it.
    pub fn class(&self) -> &'static str {
        let is_harmful = self.harmful_from().is_some() || self.must_show_harm();
        match (self.fleet.effect, is_harmful, &self.notice) {
            (None, _, None) => "fleets: harmless values published",
            (None, _, Some(_)) => "fleets: harmless values aborted",
            (_, true, None) => "fleets: harmful values published",
            (_, true, Some(_)) => "fleets: harmful values aborted",
            (_, false, None) => "fleets: values with less harm published",
            (_, false, Some(_)) => "fleets: values with less harm aborted",
        }
    }

    /// Whether requests that have failed by chance have aborted a harmless value.
    pub fn is_false_alarm(&self) -> bool {
        let blames_requests =
            self.notice.as_ref().is_some_and(|it| it.contains("requests") && !it.contains("deadline"));
        self.fleet.effect.is_none() && self.fleet.is_noisy() && blames_requests
    }

    pub fn check_passes(&self) -> Result<(), String> {
        match (self.fleet.effect, &self.notice) {
            (None, Some(_)) if !self.has_lost_its_namespaces() => Err("it was not published".to_owned()),
            _ => Ok(()),
        }
    }

    /// Whether no instance is left in any namespace that had the value. A value that drives them out looks the same, and
    /// must not move on to other namespaces.
    fn has_lost_its_namespaces(&self) -> bool {
        let holders = self.processes.iter().filter(|process| !process.held.is_empty());
        let reached: BTreeSet<usize> = holders.map(|process| process.service).collect();
        !reached.is_empty() && self.count(|it| reached.contains(&it.service) && it.lived.end > self.ended_at) == 0
    }

    pub fn check_stops(&self) -> Result<(), String> {
        let harmful_from = self.harmful_from();
        if self.notice.is_none() {
            let is_harmful = harmful_from.is_some() || self.must_show_harm();
            return if is_harmful { Err("it was published".to_owned()) } else { Ok(()) };
        }
        let due = harmful_from.map_or(NEVER, |at| at + self.reaction() + FAULT_SLACK * u32::from(self.has_faults));
        let due = due.min(self.ended_at);
        let back_at = due + BACK_WITHIN * if self.has_faults { 3 } else { 1 } + 2 * restart_time(self.fleet);
        if self.holders(back_at..NEVER) > 0 {
            return Err(format!("{} instances have it after {back_at:.0?}", self.holders(back_at..NEVER)));
        }
        let Some(first_harm) = self.harmed().first().map(|(at, _)| *at) else { return Ok(()) };
        let stage = self.stages.iter().rposition(|span| span.start <= due).unwrap_or(0);
        let reached = self.holders(first_harm.max(self.stages[stage].start)..NEVER);
        match self.share_max(stage) {
            share if reached > 2 * share => Err(format!("it has reached {reached} instances, with a share of {share}")),
            _ => Ok(()),
        }
    }

    pub fn check_share(&self) -> Result<(), String> {
        for (stage, span) in self.stages.iter().enumerate() {
            let (number, share) = (stage + 1, self.share_max(stage));
            let arrivals = self.processes.iter().flat_map(|it| &it.held).map(|held| held.start + SECOND);
            for at in arrivals.filter(|at| *at >= span.start && *at + self.lag() < span.end) {
                if self.holders(at..at) > share {
                    return Err(format!("stage {number} has {} canaries at {at:.0?}", self.holders(at..at)));
                }
            }
            if number == self.stages.len() && self.notice.is_some() {
                break;
            }
            let is_steady = |it: &Process| it.lived.start + self.lag() < span.start && it.lived.end > span.end;
            let uses_key = |instance| self.processes.iter().any(|it| it.instance == instance && it.is_affected);
            let steady = self.count(|it| is_steady(it) && uses_key(it.instance));
            let least = self.share(stage, steady - steady % self.fleet.services.unwrap_or(1));
            let canaries = self.holders(Duration::ZERO..span.end - REPORTED_WITHIN);
            // The leader cannot pick the instances of a node that it does not reach.
            if canaries < if self.has_faults { 1 } else { least.max(1) } {
                return Err(format!("stage {number} has passed with {canaries} canaries instead of {least}"));
            }
        }
        Ok(())
    }

    /// No further namespace gets the value before the first ones have run it for the time of the first stage.
    pub fn check_first_wave(&self) -> Result<(), String> {
        let arrivals = || self.processes.iter().filter_map(|it| Some((it.held.first()?.start, it.service)));
        let Some((first, _)) = arrivals().min() else { return Ok(()) };
        let end = first + Duration::from_secs(self.fleet.stages[0].1) - REPORTED_WITHIN;
        let reached = BTreeSet::from_iter(arrivals().filter(|(at, _)| *at < end).map(|(_, service)| service)).len();
        if reached > self.first_wave(0) { Err(format!("it has begun with {reached} namespaces")) } else { Ok(()) }
    }

    pub fn check_traffic(&self) -> Result<(), String> {
        let of_all_stages = self.fleet.min_outcomes * self.fleet.stages.len() as u64;
        match self.processes.iter().map(|it| it.served).sum::<u64>() {
            served if self.notice.is_none() && served < of_all_stages => {
                Err(format!("it was published after {served} requests"))
            }
            _ => Ok(()),
        }
    }

    /// The fleet, its stages, and the first processes that had the overlay.
    pub fn describe(&self) -> String {
        let span = |it: &Range<Duration>| match it.end {
            NEVER => format!("{:.1?}..", it.start),
            _ => format!("{it:.1?}"),
        };
        let end = self.notice.as_deref().unwrap_or("published");
        let mut text = format!("\n    {}\n    stages {:.0?}: {end}", serde_json::json!(self.fleet), self.stages);
        let had_overlay = |it: &&Process| it.held.first().is_some_and(|held| held.start + SECOND < self.ended_at);
        for process in self.processes.iter().filter(had_overlay).take(16) {
            let Process { instance, slot, lived, held, .. } = process;
            let kind = if process.is_affected { if process.is_job { "job" } else { "process" } } else { "idle" };
            let held = Vec::from_iter(held.iter().map(span)).join(" ");
            text += &format!("\n    {kind} i{instance}/{slot} lived {}, had it {held}", span(lived));
            text.extend(process.harmed_at.map(|at| format!(", harmed at {at:.1?}")));
        }
        text
    }

    /// The number of instances with such a process.
    fn count(&self, is_wanted: impl Fn(&Process) -> bool) -> usize {
        BTreeSet::from_iter(self.processes.iter().filter(|it| is_wanted(it)).map(|it| it.instance)).len()
    }

    /// The number of instances that have used the new value within a span.
    fn holders(&self, span: Range<Duration>) -> usize {
        self.count(|it| it.is_affected && it.held.iter().any(|held| overlaps(held, &span)))
    }

    fn share(&self, stage: usize, instances: usize) -> usize {
        let services = self.fleet.services.unwrap_or(1);
        let has_all = self.fleet.is_required || stage + 1 == self.fleet.stages.len();
        let of_service = (self.fleet.stages[stage].0 * instances.div_ceil(services)).div_ceil(100);
        of_service * if has_all { services } else { self.first_wave(stage) }
    }

    /// The number of namespaces with which a stage begins.
    fn first_wave(&self, stage: usize) -> usize {
        let services = self.fleet.services.unwrap_or(1);
        (self.fleet.stages[stage].0 * services).div_ceil(100).max(self.wave_min).min(services)
    }

    /// The share of the largest size that the fleet has had until the end of a stage.
    fn share_max(&self, stage: usize) -> usize {
        let starts = self.processes.iter().map(|it| it.lived.start).filter(|at| *at <= self.stages[stage].end);
        let size = |at: Duration| self.count(|it| overlaps(&it.lived, &(at.saturating_sub(REMEMBERED_FOR)..at)));
        self.share(stage, starts.map(size).max().unwrap_or(0))
    }

    fn lag(&self) -> Duration {
        if self.has_faults { NOTICED_WITHIN / 2 } else { REPORTED_WITHIN }
    }

    /// How long the leader may need to learn that the value is harmful.
    fn reaction(&self) -> Duration {
        match self.fleet.effect.map(|effect| effect.harm) {
            Some(Harm::Rejects | Harm::Crashes) => self.lag(),
            _ => NOTICED_WITHIN,
        }
    }

    /// In the order of time.
    fn harmed(&self) -> Vec<(Duration, &Process)> {
        let mut all = Vec::from_iter(self.processes.iter().filter_map(|it| Some((it.harmed_at?, it))));
        all.sort_by_key(|(at, _)| *at);
        all
    }

    /// When the value had harmed more canaries than are tolerated, if that was within the stages.
    fn harmful_from(&self) -> Option<Duration> {
        let harm = self.fleet.effect?.harm;
        let (mut times, mut failed) = (BTreeMap::<_, u32>::new(), BTreeSet::new());
        for (mut at, process) in self.harmed() {
            let times = *times.entry((process.instance, process.slot)).and_modify(|it| *it += 1).or_insert(1);
            let has_failed = match harm {
                Harm::Rejects | Harm::Crashes => true,
                Harm::Restarts => times >= 3,
                // Deaths in quick succession count as one. If the canary is then scaled down, its replacement shows the harm.
                Harm::Vanishes => {
                    times >= 3 && self.count(|it| it.instance == process.instance && it.lived.end > at + SILENCE) > 0
                }
                // Each alone looks like scaling down.
                Harm::Leaves => false,
                Harm::Fails(points) => {
                    at += ENOUGH_TIME;
                    self.has_enough_failures(points) && process.held.iter().any(|held| held.contains(&at))
                }
            };
            failed.extend(has_failed.then_some(process.instance));
            let known_at = at + self.reaction();
            let canaries = self.count(|it| it.held.first().is_some_and(|held| held.start <= known_at));
            if harm == Harm::Rejects || 100 * failed.len() > self.fleet.tolerate_percent * canaries {
                return (if self.notice.is_some() { at } else { known_at } <= self.ended_at).then_some(at);
            }
        }
        None
    }

    fn has_enough_failures(&self, points: u32) -> bool {
        points >= HARMFUL_POINTS && self.fleet.requests >= ENOUGH_REQUESTS
    }

    /// Whether the value harms the canaries of the last stage within its time, if that has the right ones.
    fn must_show_harm(&self) -> bool {
        let Some(Effect { harm, after, victims }) = self.fleet.effect else { return false };
        let Some((percent, bake)) = self.fleet.stages.last().copied() else { return false };
        let needs = match harm {
            Harm::Fails(points) if !self.has_enough_failures(points) => return false,
            Harm::Fails(_) => ENOUGH_TIME,
            Harm::Vanishes => NOTICED_WITHIN,
            _ => REPORTED_WITHIN,
        };
        let others = self.count(|it| it.instance > 0 && it.is_affected && !it.is_job && it.lived.end > self.ended_at);
        let has_others = others > 0 || self.fleet.incidents.iter().any(|it| matches!(it, (0, Incident::Restart(_))));
        let has_victims = victims == Victims::All || (victims == Victims::AllButFirst && percent == 100 && has_others);
        has_victims && Duration::from_secs(after) + needs <= Duration::from_secs(bake)
    }
}
