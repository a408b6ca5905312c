//! Scripted scenes: situations that random faults do not produce, or in which they would hide what must happen.
//!
//! A scene is a function of a `Stage`, and a row in `table.rs`. All laws go on while it plays. Prefer a law to a new
//! scene: a law checks its promise in every run, together with all features and faults.

mod blackout;
mod budgets;
mod checked;
mod clocks;
mod disks;
mod empty_member;
mod erasure;
mod handover;
mod key_rotation;
mod lag;
mod laggards;
mod leftovers;
mod limits;
mod log;
mod log_damage;
mod lost_leader;
mod machine;
mod meetings;
mod members;
mod mistakes;
mod monitoring;
mod new_cluster;
mod overload;
mod pages;
mod peers;
mod prompt;
mod quorum;
mod removal;
mod repairs;
mod requests;
mod restore;
mod sessions;
mod setbacks;
mod settings;
mod slow_reader;
mod snapshots;
mod space;
mod split_preview;
mod spread;
mod stage;
mod steady_fleet;
mod stopped;
mod stores;
mod table;
mod tight_disk;
mod way_back;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use checked::{Checked, Undecided, guarded, needs, with_steps};
use rand::seq::IndexedRandom;
use serde_json::Value;
use stage::{SECOND, Stage};
pub use steady_fleet::FLEET;
pub use table::{When, row};

use crate::clients::Backup;
use crate::cluster::Cluster;
use crate::cluster::leaders::who_leads;
use crate::laws::{Laws, deaths};
use crate::probes::{Stopped, converges, judge_rows, serves, stop_if_violated};
use crate::runtime::{elapsed, progress, sleep, sleep_until, within};
use crate::schedule::{Expect, Scene};
use crate::seed::stream;
use crate::trace::short;
use crate::world::{COPIES, Stop};

/// The limit of a drill, and that of any other scene, in virtual time.
pub const DRILL_PATIENCE: Duration = Duration::from_secs(1_200);
const PATIENCE: Duration = Duration::from_secs(400);
/// How long a scene waits for the end of an election.
const ELECTED_WITHIN: Duration = Duration::from_secs(5);

/// Plays the scenes of a run. Cheap to clone.
#[derive(Clone)]
pub struct Scenes {
    laws: Laws,
    memory: Arc<Mutex<Memory>>,
}

#[derive(Default)]
struct Memory {
    played: BTreeSet<Scene>,
    events: Arc<[Value]>,
    restored: Option<(Cluster, Backup)>,
}

impl Scenes {
    pub fn new(laws: Laws) -> Scenes {
        Scenes { laws, memory: Arc::default() }
    }

    /// The scenes that have had a verdict.
    pub fn played(&self) -> BTreeSet<Scene> {
        self.memory().played.clone()
    }

    /// Gives later scenes the audit log that the model has checked.
    pub fn keep_events(&self, events: Vec<Value>) {
        self.memory().events = events.into();
    }

    /// The cluster that a scene has restored.
    pub fn take_restored(&self) -> Option<(Cluster, Backup)> {
        self.memory().restored.take()
    }

    /// Plays the scenes of the schedule that belong to this moment.
    pub async fn play(&self, when: When, cluster: &Cluster) -> Result<(), Stopped> {
        self.play_at(when, cluster, COPIES).await
    }

    /// The same, for the moments at which only this node must work.
    pub async fn play_at(&self, when: When, cluster: &Cluster, node: u64) -> Result<(), Stopped> {
        let trace = &cluster.world().trace;
        for &scene in cluster.schedule().scenes.iter().filter(|scene| row(**scene).when == when) {
            trace.of_run("phase", &[], format_args!("scene {}", scene.name()));
            let mut stage = self.stage(scene, cluster, node);
            let mut played = perform(scene, &mut stage, true).await;
            if let Err(error) = &played
                && let Some(Undecided::Election) = error.downcast_ref()
            {
                trace.count("scenes played again after an election");
                serves(cluster, &self.laws, &BTreeSet::new()).await?;
                stage = self.stage(scene, cluster, node);
                played = perform(scene, &mut stage, false).await;
            }
            self.conclude(scene, stage, played, cluster)?;
            if when == When::Trial {
                serves(cluster, &self.laws, &BTreeSet::new()).await?;
                converges(cluster, &self.laws, &BTreeSet::new()).await?;
                judge_rows(cluster, &self.laws)?;
            }
        }
        Ok(())
    }

    fn memory(&self) -> MutexGuard<'_, Memory> {
        self.memory.lock().expect("no panic under this lock")
    }

    fn stage(&self, scene: Scene, cluster: &Cluster, node: u64) -> Stage {
        if matches!(row(scene).when, When::NoNode | When::Drill) {
            stop_all(cluster);
        }
        let cluster = match scene {
            Scene::Limits => new_cluster::create(cluster, 1),
            _ if scene.is_drill() => new_cluster::create(cluster, 3),
            _ => cluster.clone(),
        };
        Stage {
            rng: scene.choices(cluster.schedule().seed),
            cluster,
            laws: self.laws.clone(),
            leader: node,
            follower: node,
            leaders: None,
            events: self.memory().events.clone(),
            steps: Vec::new(),
            restored: None,
        }
    }

    /// Records the result of a scene. `cluster` is that of the run.
    fn conclude(&self, scene: Scene, stage: Stage, mut played: Checked, cluster: &Cluster) -> Result<(), Stopped> {
        let trace = &cluster.world().trace;
        if scene.is_drill() {
            let world = stage.cluster.world();
            played = deaths::check(world, stage.cluster.history()).map_err(Into::into).and(played);
            stop_all(&stage.cluster);
            // The events of its nodes are kept apart. Twins still compare them.
            trace.of_run("drill", &[], format_args!("hash {}", short(world.trace.identity().0)));
        }
        match played.map_err(|error| error.downcast::<Stopped>()) {
            Ok(()) => {
                trace.count("scenes played");
                self.laws.judge(elapsed(), row(scene).law, Ok(()));
                let mut memory = self.memory();
                memory.played.insert(scene);
                memory.restored = stage.restored;
            }
            Err(Ok(stopped)) => return Err(*stopped),
            Err(Err(error)) if error.is::<Undecided>() => {
                trace.count("scenes left out");
                trace.of_run("phase", &[], format_args!("scene {} is left out: {error}", scene.name()));
            }
            Err(Err(error)) => {
                let what = with_steps(&format!("in the scene {}: {error}", scene.name()), &stage.steps);
                self.laws.judge(elapsed(), row(scene).law, Err(what));
            }
        }
        stop_if_violated(&self.laws)
    }
}

/// Plays a scene once. Only in the `first` play may an election explain a failure.
async fn perform(scene: Scene, stage: &mut Stage, first: bool) -> Checked {
    progress::step();
    let row = row(scene);
    match row.when {
        When::Calm | When::Trial | When::AtRest => cast(stage, row.when).await?,
        When::Drill => sleep_until(Duration::from_secs(elapsed().as_secs() + 1)).await,
        _ => {}
    }
    if !first {
        stage.leaders = None;
    }
    guarded(if scene.is_drill() { DRILL_PATIENCE } else { PATIENCE }, (row.play)(stage)).await
}

/// Finds the leader, and chooses a follower.
async fn cast(stage: &mut Stage, when: When) -> Checked {
    let cluster = &stage.cluster;
    let elected = async {
        loop {
            match who_leads(cluster) {
                Some(leaders) => return leaders,
                None => sleep(SECOND / 100).await,
            }
        }
    };
    let leaders = within(ELECTED_WITHIN, elected).await.ok_or(Undecided::Needs("a leader in each group"))?;
    stage.leaders = Some(leaders);
    stage.leader = leaders.1;
    let others = if when == When::Trial {
        stage.spare_voters()?
    } else {
        let voters = stage.node(stage.leader)?.observe().membership.voters;
        Vec::from_iter(cluster.members().into_iter().filter(|node| *node != stage.leader && voters.contains(node)))
    };
    if when != When::Calm {
        needs(cluster.schedule().expect == Expect::Holds, "disks without damage")?;
        needs(!others.is_empty(), "another voter")?;
    }
    let mut rng = stream(cluster.schedule().seed, if when == When::Trial { "trial" } else { "later" });
    stage.follower = others.choose(&mut rng).copied().unwrap_or(stage.leader);
    Ok(())
}

fn stop_all(cluster: &Cluster) {
    for node in cluster.world().nodes() {
        cluster.stop(node, Stop::Crash);
    }
}
