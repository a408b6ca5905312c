//! A run, from its schedule to the verdict: operations and faults, the end of the faults, and the final checks.

mod addresses;
mod applications;
mod clients;
mod ending;
mod erasure;
mod faults;
mod fleets;
mod groups;
mod leadership;
mod liveness;
mod notice;
mod observer;
mod old_data;
mod report;
mod reports;
mod restored;
mod resumed;
mod retention;
mod reviews;
mod settle;
mod start;
mod tokens;
mod undisturbed;
mod upgrade;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};

use confman_core::base::Level;
use faults::Faults;
pub use faults::Played;
use madsim::runtime::Runtime;
use madsim::task::JoinHandle;
use observer::Observer;
pub use report::{HARNESS_FAILED, Report, Verdict};

use crate::clients::{IndexReader, Scan, check_reports, verify_audits};
use crate::cluster::leaders::groups_survive;
use crate::cluster::{Cluster, NodeFactory};
use crate::host::net::Losses;
use crate::laws::timers::Timeline;
use crate::laws::waiting::Abilities;
use crate::laws::{AfterViolation, History, Laws, durable, hangs, served, votes::VoteTap};
use crate::probes::{self, Stopped, power};
use crate::runtime::cause::spawn;
use crate::runtime::progress::{self, Hang};
use crate::runtime::{elapsed, remember_panics, sleep};
use crate::scenes::{self, Scenes, When};
use crate::schedule::{Expect, Operation, Schedule, limits};
use crate::seed::stream;
use crate::trace::{FORMAT, Member, Trace, moment};
use crate::world::{Stop, World};

/// The limit of a run, in virtual time.
const LONGEST_RUN: Duration = Duration::from_secs(600).saturating_add(scenes::DRILL_PATIENCE);

/// Runs a schedule. Only once per process: see the documentation of the crate.
pub fn run(
    schedule: Schedule,
    factory: Arc<dyn NodeFactory>,
    trace: Trace,
    after: AfterViolation,
    quiet: bool,
) -> Report {
    remember_panics(quiet);
    let schedule = schedule.with_defaults();
    limits::set(&schedule.knobs.limits);
    let began = Instant::now();
    let runtime = Runtime::with_seed_and_config(schedule.scheduler(), madsim::Config::default());
    let laws = Laws::new(trace.clone(), after);
    laws.election_timeout(Duration::from_millis(schedule.knobs.election_timeout_ms.1));
    if schedule.workload.may_collect_reports() || schedule.fleets.is_some() {
        laws.expect_rollouts();
    }
    let (history, issued) = (History::judged_by(laws.clone()), Arc::<Mutex<Vec<Operation>>>::default());
    let losses = Losses::new(schedule.lost.clone());
    let played = Arc::<Mutex<Played>>::default();
    let scenes = Scenes::new(laws.clone());
    let course = Course {
        played: played.clone(),
        schedule: schedule.clone(),
        laws: laws.clone(),
        history: history.clone(),
        issued: issued.clone(),
        losses: losses.clone(),
        trace: trace.clone(),
        scenes: scenes.clone(),
        timeline: Arc::default(),
        abilities: Arc::default(),
        phase: Mutex::default(),
        cluster: OnceLock::new(),
    };
    let (verdict, simulated) = runtime.block_on(async move {
        let verdict = course.run(factory).await;
        (verdict, elapsed())
    });
    // The remaining tasks must not run destructors outside of virtual time. The process ends soon anyway.
    std::mem::forget(runtime);
    let violations = laws.violations();
    let (operations, lost) = (issued.lock().expect("no panic under this lock").clone(), losses.lost());
    let played = played.lock().expect("no panic under this lock").clone();
    let scenes = scenes.played();
    let (checks, took) = (laws.checks(), began.elapsed());
    Report { schedule, played, scenes, verdict, violations, checks, operations, lost, simulated, took, trace }
}

struct Course {
    played: Arc<Mutex<Played>>,
    schedule: Schedule,
    laws: Laws,
    history: History,
    issued: Arc<Mutex<Vec<Operation>>>,
    losses: Losses,
    trace: Trace,
    scenes: Scenes,
    timeline: Arc<Mutex<Timeline>>,
    abilities: Arc<Mutex<Abilities>>,
    /// The name of the current phase, and its beginning.
    phase: Mutex<(String, Duration)>,
    cluster: OnceLock<Cluster>,
}

impl Course {
    async fn run(self, factory: Arc<dyn NodeFactory>) -> Verdict {
        let schedule = serde_json::to_string(&self.schedule).expect("plain data has a JSON form");
        let unusual = self.schedule.unusual().join("; ");
        let members = [
            ("format", Member::Number(FORMAT.into())),
            ("schedule", Member::Json(&schedule)),
            ("unusual", Member::Text(&unusual)),
        ];
        self.trace.of_run("run", &members, format_args!(""));
        let ended = progress::watch(LONGEST_RUN, self.phases(factory)).await;
        let ended = ended.unwrap_or_else(|hang| Err(self.hangs(hang)));
        let verdict = self.verdict(ended);
        self.trace.of_run("end", &[("verdict", Member::Text(verdict.name()))], format_args!(""));
        verdict
    }

    /// Records the violation of a run that hangs.
    fn hangs(&self, hang: Hang) -> Stopped {
        let (law, what) = match hang {
            Hang::Waits(wait) => (hangs::ENDS, format!("the run still waits for {wait}")),
            Hang::Spins(what) => (hangs::SPINS, what),
        };
        let (phase, since) = self.phase.lock().expect("no panic under this lock").clone();
        let mut what = format!("{what}\n  in the phase `{phase}`, which began at {}", moment(since));
        if let Some(last) = self.history.end().0.last() {
            let response = last
                .response
                .as_ref()
                .map_or("no response", |(_, response)| response.status().canonical_reason().unwrap_or_default());
            what += &format!("\n  the last request, at {}: {}: {response}", moment(last.began), last.text);
        }
        self.laws.judge(elapsed(), law, Err(what));
        Stopped::Violation
    }

    fn verdict(&self, ended: Result<(), Stopped>) -> Verdict {
        if let Some(mut violation) = self.laws.violations().into_iter().next() {
            // A task that spins may hold the locks of its node.
            if let Some(cluster) = self.cluster.get().filter(|_| violation.law != hangs::SPINS) {
                let difference = probes::where_to_look(cluster, &violation.what);
                self.trace.of_run("difference", &[], format_args!("{difference}"));
                violation.what += &difference;
            }
            return Verdict::Violated(violation);
        }
        match ended {
            Err(Stopped::Harness(why)) => Verdict::HarnessFailed(why),
            Err(Stopped::Violation) => Verdict::HarnessFailed("a phase gave up with no law broken".to_owned()),
            Ok(()) if self.history.acknowledged().is_empty() => {
                Verdict::Inconclusive("no write was acknowledged, so nothing could be lost".to_owned())
            }
            Ok(()) => Verdict::Holds,
        }
    }

    async fn phases(&self, factory: Arc<dyn NodeFactory>) -> Result<(), Stopped> {
        let schedule = &self.schedule;
        let nodes: Vec<u64> = (1..=schedule.machines()).collect();
        let (disk, network) = (schedule.disk.clone(), schedule.network.clone());
        let world = World::new(schedule.seed, self.trace.clone(), &nodes, disk, network);
        world.net.set_losses(self.losses.clone());
        if let Some(tap) = factory.vote_tap(VoteTap::new(self.laws.clone())) {
            world.net.set_tap(tap);
        }
        for node in &nodes {
            world.disk(*node).set_tap(Arc::new(durable::Tap::new(*node, self.laws.clone())));
        }
        let cluster = Cluster::new(world, factory, schedule.clone(), self.history.clone());
        self.cluster.get_or_init(|| cluster.clone());
        let observer = Observer::new(cluster.clone(), self.laws.clone(), self.abilities.clone(), schedule.nodes);
        let observer = spawn(observer.run());
        let retention = retention::watch(&cluster, schedule.knobs.history, &self.laws);
        self.laws.first_members(cluster.members().into_iter().collect());
        if let Some(finish_after_ms) = schedule.knobs.upgrade_after_ms {
            self.laws.upgrade_begins((1..=schedule.nodes).collect(), Duration::from_millis(finish_after_ms));
        } else {
            self.laws.first_level(Level::NEWEST);
        }

        self.phase("start");
        if let Some(plan) = &schedule.liveness {
            return Box::pin(self.stays_live(&cluster, plan)).await;
        }
        cluster.start_all();
        self.silences_a_new_member(&cluster).await?;
        self.upgrades_old_data(&cluster).await?;
        let nobody = BTreeSet::new();
        self.serves(&cluster, &nobody).await?;
        self.becomes_ready(&cluster).await?;

        if let Some(plan) = &schedule.groups {
            self.prepares_splits(&cluster, plan).await?;
            if let Some(speedup) = plan.speedup {
                return self.scales(&cluster, plan, speedup).await;
            }
        }
        let team = self.gathers_clients(&cluster).await;
        let splitting = schedule.groups.as_ref().map(|plan| self.splits_begin(&cluster, plan));

        self.phase("disturb");
        if let Some(theme) = schedule.theme {
            self.trace.count(theme.name());
        }
        let until = elapsed() + Duration::from_millis(schedule.disturbed_ms);
        let clocks = self.reviews_begin(&cluster);
        cluster.world().flights.set_open(true);
        let working = self.put_to_work(&cluster, &team);
        let applications = self.applications_begin(&team);
        let leaders = schedule.is_undisturbed().then(|| self.keeps_its_leaders(&cluster));
        let reader = IndexReader::new(cluster.clone(), self.laws.clone());
        let rng = stream(schedule.seed, "client/read-index");
        spawn(reader.clone().run(rng, until));
        if schedule.expect == Expect::Holds {
            let rng = stream(schedule.seed, "client/audit");
            spawn(verify_audits(cluster.clone(), self.laws.clone(), rng, until));
            let rng = stream(schedule.seed, "client/reports");
            spawn(check_reports(cluster.clone(), self.laws.clone(), rng, until));
        }
        power::try_losses(&cluster, schedule.seed, schedule.knobs.segment_bytes, &self.laws, until);
        let faults = Faults::unleash(&cluster, schedule, &self.laws, &self.played);
        self.wait_until(until).await?;

        // In a long run with groups, the clients go on until the operator is done.
        if splitting.is_none() || schedule.is_dense {
            team.end();
        }
        self.phase("heal");
        faults.heal();
        let lost = faults.for_good();
        if !lost.is_empty() {
            // A move could put a group on the lost nodes.
            if splitting.as_ref().is_none_or(|it| it.is_finished() && groups_survive(&cluster, &lost)) {
                self.trace.count("runs with a minority lost for good");
                self.serves(&cluster, &lost).await?;
            }
            if splitting.is_none() {
                self.converges(&cluster, &lost).await?;
            }
            self.phase("heal all");
            faults.heal_all();
        }
        self.restart_damaged(&cluster);
        if schedule.changes_members() {
            self.phase("settle");
            self.members_settle(&cluster, &faults.unfinished()).await?;
            self.outsiders_know(&cluster).await?;
        }
        self.serves(&cluster, &nobody).await?;
        let told = reader.every_node_tells(elapsed() + served::WITHIN).await;
        self.laws.judge(elapsed(), served::NAME, told);
        self.knows_all_addresses(&cluster).await?;
        self.finishes_the_upgrade(&cluster).await?;
        if let Some(operator) = splitting {
            self.splits_end(&cluster, operator).await?;
        }
        team.end();
        if let Some(leaders) = leaders {
            leaders.abort();
            self.keeps_its_links(&cluster);
        }
        // Until here, so that hooks also lag during the splits that the faults have postponed.
        cluster.world().inbox.disturb(0);
        faults.release_requests();
        self.lets_clients_finish(&cluster, working).await?;
        cluster.world().flights.set_open(false);
        self.fetches_keys_again(&cluster).await?;
        self.reviews_end(&cluster).await?;
        self.applications_end(&cluster, applications).await?;
        Box::pin(self.rolls_out(Scan { cluster: &cluster, node: cluster.members()[0] })).await?;

        self.checks_calmly(&cluster).await?;
        let events = self.ends(&cluster, faults.restored()).await?;
        self.scenes.keep_events(events);
        self.scenes.play(When::AtRest, &cluster).await?;
        [observer, retention].iter().chain(&clocks).for_each(JoinHandle::abort);
        self.scenes.play(When::NoNode, &cluster).await?;
        self.scenes.play(When::Drill, &cluster).await
    }

    /// Gives a change with stages to the fleets of the schedule, or else to a small steady one.
    async fn rolls_out(&self, scan: Scan<'_>) -> Result<(), Stopped> {
        match &self.schedule.fleets {
            Some(fleets) => self.rolls_out_to_fleets(scan, fleets).await,
            None => self.scenes.play_at(When::Rollout, scan.cluster, scan.node).await,
        }
    }

    /// The checks between the end of the clients and the verdict of the model.
    async fn checks_calmly(&self, cluster: &Cluster) -> Result<(), Stopped> {
        self.phase("calm");
        cluster.world().net.report_resets();
        self.abilities.lock().expect("no panic under this lock").calm_from = elapsed();
        self.reports_the_truth(cluster).await?;
        self.scenes.play(When::Calm, cluster).await?;
        self.serves(cluster, &BTreeSet::new()).await?;
        self.converges(cluster, &BTreeSet::new()).await?;
        self.limits_its_history(cluster).await?;
        self.converges(cluster, &BTreeSet::new()).await?;
        self.scenes.play(When::Trial, cluster).await?;
        if !self.schedule.is_brief {
            self.lets_each_voter_lead(cluster).await?;
        }
        self.converges(cluster, &BTreeSet::new()).await?;
        self.scenes.play(When::Idle, cluster).await
    }

    /// Restarts nodes with damaged disks. A start reads all files that it depends on, and so must detect the damage.
    fn restart_damaged(&self, cluster: &Cluster) {
        for node in cluster.world().nodes() {
            if !cluster.world().disk(node).damages().is_empty() && cluster.stop(node, Stop::Crash) {
                cluster.start(node);
            }
        }
    }

    fn phase(&self, name: &str) {
        progress::step();
        *self.phase.lock().expect("no panic under this lock") = (name.to_owned(), elapsed());
        self.trace.of_run("phase", &[], format_args!("{name}"));
    }

    fn stop_if_violated(&self) -> Result<(), Stopped> {
        probes::stop_if_violated(&self.laws)
    }

    async fn wait_until(&self, until: Duration) -> Result<(), Stopped> {
        while elapsed() < until {
            self.stop_if_violated()?;
            sleep(Duration::from_millis(50)).await;
        }
        self.stop_if_violated()
    }

    async fn serves(&self, cluster: &Cluster, without: &BTreeSet<u64>) -> Result<(), Stopped> {
        probes::serves(cluster, &self.laws, without).await
    }

    async fn converges(&self, cluster: &Cluster, without: &BTreeSet<u64>) -> Result<(), Stopped> {
        probes::converges(cluster, &self.laws, without).await
    }

    /// Unwraps what a node must serve.
    fn served<T>(&self, read: Result<T, String>) -> Result<T, Stopped> {
        probes::must_serve(&self.laws, read)
    }
}
