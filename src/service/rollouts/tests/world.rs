//! A fleet, one node and its leader, second by second.

use std::collections::BTreeSet;

use confman_core::base::NodeId;
use confman_core::model::Fate;

use super::*;
use crate::rollouts::collected::NodeReports;
use crate::rollouts::report::ProcessKey;
use crate::rollouts::stage::{Decision, Round, Tracker};
use crate::rollouts::store::{ReportQuery, ReportStore};

/// The stage begins at this time, so the fleet has a past.
pub const START: u64 = 100;

pub struct Process {
    pub host: usize,
    pub is_parent: bool,
    /// The start of its name.
    pub prefix: &'static str,
    pub age: u64,
    /// How long it has run the overlay.
    pub exposure: Option<u64>,
    pub details: Details,
    /// Whether it has started before its host got the overlay, and reads that key only once.
    pub waits: bool,
    number: usize,
}

pub struct World {
    pub time: u64,
    pub processes: Vec<Process>,
    pub rollout: RolloutView,
    pub tracker: Tracker,
    /// The hosts that have had the overlay.
    pub reached: BTreeSet<usize>,
    pub log_entries: usize,
    /// The prefix of new processes.
    pub prefix: &'static str,
    /// Whether the processes read the key of the rollout only at their start.
    pub reads_once: bool,
    store: ReportStore,
    /// The last reports of the processes, with their times.
    endings: Vec<(u64, ProcessKey, Report)>,
    started: usize,
    /// When to start a process, and on which host.
    due: Vec<(u64, usize)>,
}

impl World {
    /// The first hosts are the canaries.
    pub fn new(hosts: usize, percent: u8) -> World {
        let mut world = World {
            time: 0,
            processes: Vec::new(),
            rollout: rolling((hosts * usize::from(percent)).div_ceil(100), percent),
            tracker: Tracker::default(),
            reached: BTreeSet::new(),
            log_entries: 0,
            prefix: "",
            reads_once: false,
            store: ReportStore::default(),
            endings: Vec::new(),
            started: 0,
            due: Vec::new(),
        };
        world.attempt().started_at = wall(START);
        world.attempt().progress.since = wall(START);
        world.attempt().progress.deadline = Some(wall(START + DEADLINE));
        (0..hosts).for_each(|host| world.start(host));
        world
    }

    /// Makes each process an idle parent with one worker.
    pub fn with_parents(mut self) -> World {
        self.processes.iter_mut().for_each(|process| process.is_parent = true);
        (0..self.processes.len()).for_each(|host| self.start(host));
        self
    }

    pub fn attempt(&mut self) -> &mut RolloutAttempt {
        self.rollout.attempt.as_mut().expect("it rolls")
    }

    pub fn fate(&self, host: usize) -> Option<Fate> {
        self.rollout.record(&instance(host)).fate()
    }

    pub fn start(&mut self, host: usize) {
        self.started += 1;
        let details = Details::default();
        self.processes.push(Process {
            host,
            is_parent: false,
            prefix: self.prefix,
            age: 0,
            exposure: None,
            details,
            waits: false,
            number: self.started,
        });
    }

    pub fn start_at(&mut self, time: u64, host: usize) {
        if self.time == time {
            self.start(host);
        }
    }

    /// Ends some workers, without a report if `end` is `None`. Their successors start after `pause`.
    pub fn end(&mut self, end: Option<End>, pause: Option<u64>, which: impl Fn(&Process) -> bool) {
        for process in self.processes.extract_if(.., |process| !process.is_parent && which(process)) {
            if end.is_some() {
                let report = Report { end, ..process.report() };
                self.store.add(process.key(), report.clone(), rights(), at(self.time));
                self.endings.push((self.time, process.key(), report));
            }
            self.due.extend(pause.map(|pause| (self.time + pause, process.host)));
        }
    }

    /// The node restarts, and loses its reports.
    pub fn forget_reports(&mut self) {
        self.store = ReportStore::default();
    }

    /// The same, if the first process that has ended has told another node.
    pub fn forget_all_but_the_first_ending(&mut self) {
        self.forget_reports();
        let (time, key, report) = self.endings[0].clone();
        self.store.add(key, report, rights(), at(time));
    }

    /// Each process serves 20 requests, of which this many fail.
    pub fn serve(&mut self, failed: impl Fn(&Process) -> u64) {
        for process in &mut self.processes {
            let failed = failed(process);
            process.details.requests += Requests { ok: 20 - failed, failed };
        }
    }

    /// Returns `pass`, or the notice of the abort.
    pub fn run(&mut self, mut each_second: impl FnMut(&mut World)) -> String {
        while self.time < 3000 {
            each_second(self);
            for (_, host) in self.due.extract_if(.., |(time, _)| *time <= self.time).collect::<Vec<_>>() {
                self.start(host);
            }
            self.poll();
            if self.time >= START
                && let Some(end) = self.decide()
            {
                return end;
            }
            self.time += 1;
            for process in &mut self.processes {
                process.age += 1;
                process.exposure = process.exposure.map(|time| time + 1);
            }
        }
        "no end".to_owned()
    }

    fn poll(&mut self) {
        self.store.expire(at(self.time));
        for process in &mut self.processes {
            let key = process.key();
            let is_canary = self.time >= START
                && self.rollout.has_picked(&key.instance)
                && self.rollout.record(&key.instance).retirement.is_none()
                && self.store.give(&key, first_stage().rollout);
            let has_news = is_canary != process.exposure.is_some();
            if has_news {
                process.exposure = is_canary.then_some(0);
                process.waits = self.reads_once && is_canary && process.age > 0;
                self.reached.insert(process.host);
            }
            if has_news || process.exposure.unwrap_or(process.age) % 5 == 0 {
                self.store.add(key, process.report(), rights(), at(self.time));
            }
        }
    }

    fn decide(&mut self) -> Option<String> {
        let reports = self.store.select(&ReportQuery::all([shop()].into()), at(self.time));
        let response = NodeReports { uptime: seconds(self.time), reports };
        let collected = &CollectedReports::merge(vec![(NodeId(1), Some(response))], usize::MAX);
        let followed = followed();
        let target = Target { published_version: "published".into(), for_canaries: None };
        let candidates = self.rollout.candidates(collected, &Targets { by_selection: [(followed, target)].into() });
        let attempt = &self.attempt().clone();
        let timing = &timing(self.time);
        let round = Round { rollout: &self.rollout, attempt, collected, candidates: Some(&candidates), timing };
        self.attempt().progress.deadline = match self.tracker.decide(&round) {
            Decision::Wait => return None,
            Decision::Pick { .. } | Decision::Widen { .. } => panic!("the stage has its canaries"),
            Decision::Pass { .. } => return Some("pass".to_owned()),
            Decision::Abort { why, .. } => return Some(why),
            Decision::Amend { deadline, goodbyes } => {
                self.attempt().canaries.entry(shop()).or_default().extend(goodbyes.into_values().flatten());
                deadline
            }
            Decision::Revise { deadline, records } => {
                for (id, record) in records.into_values().flatten() {
                    self.attempt().canaries.entry(shop()).or_default().entry(id.clone()).or_default();
                    self.rollout.records.entry(shop()).or_default().insert(id, record);
                }
                deadline
            }
        };
        self.log_entries += 1;
        None
    }
}

impl Process {
    fn key(&self) -> ProcessKey {
        ProcessKey { instance: instance(self.host), process: format!("{}{}", self.prefix, self.number) }
    }

    fn report(&self) -> Report {
        let mut report = self.exposure.map_or_else(|| on_version("published"), running);
        report.applied.as_mut().expect("it runs").time = seconds(self.exposure.unwrap_or(self.age));
        Report { details: self.details, restart_keys: Vec::from_iter(self.waits.then(|| "k".to_owned())), ..report }
    }
}
