//! The parts of a run that only a workload with reviews has: the clocks at each entry, and the end of timers and hooks.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use confman_core::base::WallTime;
use confman_core::host::Clock;
use serde_json::Value;

use super::Course;
use crate::clients::Scan;
use crate::cluster::Cluster;
use crate::cluster::leaders::{head, newest_registry};
use crate::confidential::ADMIN_KEY;
use crate::host::clock::SimClock;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::laws::timers::{self, Timeline};
use crate::laws::{hooks, served};
use crate::plain::Plain;
use crate::probes::Stopped;
use crate::runtime::cause::spawn;
use crate::runtime::{elapsed, sleep};
use crate::schedule::Share;

const PLACE: Place = FIRST_CLIENT + 966;
const PAUSE: Duration = Duration::from_millis(200);
/// The run waits for the timers that are due within this time.
const SOON: Duration = Duration::from_secs(2);
/// A stage that waits for instances moves its deadline by at most this time.
const POSTPONED_MAX: Duration = Duration::from_secs(180);

impl Course {
    /// Disturbs the receivers, and follows the clocks until the end of the run.
    pub(super) fn reviews_begin(&self, cluster: &Cluster) -> Option<madsim::task::JoinHandle<()>> {
        let workload = &self.schedule.workload;
        workload.has_reviews().then(|| {
            cluster.world().inbox.disturb(workload.shares.get(&Share::FailingReceiver).copied().unwrap_or(0));
            // A majority has at least two clocks, unless the cluster can have a single voter.
            let clocks = if self.schedule.nodes > 1 && !self.schedule.changes_members() { 2 } else { 1 };
            spawn(follow_clocks(cluster.clone(), self.timeline.clone(), clocks))
        })
    }

    /// After the faults and the clients: all due timers fire, and the hooks catch up.
    pub(super) async fn reviews_end(&self, cluster: &Cluster) -> Result<(), Stopped> {
        if self.schedule.workload.has_reviews() {
            self.phase("timers and hooks");
            self.timers_end(cluster).await?;
        }
        self.hooks_catch_up(cluster).await
    }

    /// Waits for the timers that are due, and stops the others. A wrong clock can have set them hours ahead.
    async fn timers_end(&self, cluster: &Cluster) -> Result<(), Stopped> {
        let (members, give_up_at) = (cluster.members(), elapsed() + SOON + served::WITHIN);
        let clocks = members.iter().map(|node| SimClock::new(cluster.world().clock(*node)).wall());
        let (soon, scan) = (clocks.min().unwrap_or_default().after(SOON), Scan { cluster, node: members[0] });
        let mut last_deadline = soon;
        loop {
            let mut waiting = None;
            for (state, member, step) in [("scheduled", "publishAt", "reject"), ("unconfirmed", "confirmBy", "confirm")]
            {
                for change in self.served(scan.items(&format!("/api/v1/changes?state={state}")).await)? {
                    let id = change["id"].as_str().unwrap_or_default();
                    let needs_a_person = change["progress"].is_object() && change["progress"]["deadline"].is_null();
                    if needs_a_person || change[member].as_str().and_then(WallTime::parse) > Some(soon) {
                        let stop = Plain::post(format!("/api/v1/changes/{id}/{step}"), None);
                        stop.send(cluster, PLACE, scan.node, ADMIN_KEY).await;
                    }
                    let deadline = change["progress"]["deadline"].as_str().and_then(WallTime::parse);
                    last_deadline = last_deadline.max(deadline.unwrap_or(soon));
                    waiting = Some(format!("change {id} is still {state}, with {member} {}", change[member]));
                }
            }
            let Some(what) = waiting else { return self.stop_if_violated() };
            let postponed = Duration::from_millis(last_deadline.0 - soon.0).min(POSTPONED_MAX);
            self.goes_on_until(give_up_at + postponed, timers::NAME, what).await?;
        }
    }

    /// Waits until no hook reports a lag. The model checks that this is true.
    pub(super) async fn hooks_catch_up(&self, cluster: &Cluster) -> Result<(), Stopped> {
        if !self.schedule.workload.has_reviews() {
            return Ok(());
        }
        // The pause after a failure doubles, so it can equal the duration of the run so far.
        let (node, give_up_at) = (cluster.members()[0], elapsed() * 2 + served::WITHIN);
        for hook in self.served(Scan { cluster, node }.items("/api/v1/hooks").await)? {
            let read = Plain::get(format!("/api/v1/hooks/{}", hook["name"].as_str().unwrap_or_default()));
            loop {
                let told = read.send(cluster, PLACE, node, ADMIN_KEY).await.map_or(Value::Null, |told| told.body);
                if told["lag"] == 0 {
                    break;
                }
                self.goes_on_until(give_up_at, hooks::NAME, format!("a hook does not catch up: {told}")).await?;
            }
        }
        self.stop_if_violated()
    }

    /// Pauses. The law is violated if the time is over.
    async fn goes_on_until(&self, give_up_at: Duration, law: &'static str, what: String) -> Result<(), Stopped> {
        if elapsed() > give_up_at {
            self.laws.judge(elapsed(), law, Err(what));
            return Err(Stopped::Violation);
        }
        sleep(PAUSE).await;
        self.stop_if_violated()
    }
}

/// Records the latest time that this many machines have read from their clocks.
async fn follow_clocks(cluster: Cluster, timeline: Arc<Mutex<Timeline>>, clocks: usize) {
    loop {
        sleep(PAUSE).await;
        let mut read =
            Vec::from_iter(cluster.world().nodes().into_iter().map(|node| cluster.world().clock(node).latest()));
        read.sort_unstable();
        for group in newest_registry(&cluster).ids() {
            let applied = head(&cluster, group);
            timeline.lock().expect("no panic under this lock").observe(applied, read[read.len() - clocks]);
        }
    }
}
