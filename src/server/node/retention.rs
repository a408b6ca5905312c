//! The leader raises the floor of the history, by age and by size.
//!
//! The rows of `changes` say what can be removed. Each command removes a limited number of rows (`apply/trim.rs`), and the
//! leader repeats it until nothing is left below the floor.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use confman_consensus::raft::{RaftHandle, RaftRole};
use confman_core::base::limits::limits;
use confman_core::base::{LogId, LogIndex, Monotonic, NodeId, RequestId, WallTime};
use confman_core::host::{Host, Rng, StoreError, Work};
use confman_core::model::{Command, Op};
use confman_service::features::duties::Duties;
use confman_service::health::{HealthHandle, HistoryLimits};
use confman_service::replica::ApiHandle;
use confman_storage::apply::ApplyHandle;
use futures_util::future::join_all;
use rand::RngExt;

limits! {
    /// How often a leader checks the size of the history, and the minimum time between two floors.
    CHECK_INTERVAL: Duration = Duration::from_secs(1);
    /// The maximum time between two checks of the age of the history. With a short retention they are more frequent.
    AGE_CHECK_INTERVAL_MAX: Duration = Duration::from_secs(600);
    /// History is removed by age only if this node itself has had it for this long, or for the retention if that is
    /// shorter. The times in the log are from clocks, which may have been wrong on all nodes.
    HELD_MIN: Duration = Duration::from_secs(24 * 3600);
    /// The minimum time between two rounds of trimming. Each pause is at least as long as the round before it, so that
    /// half of the time remains for writes.
    PAUSE_MIN: Duration = Duration::from_millis(10);
    /// The maximum number of steps in one round. The number doubles as long as there is more to trim.
    STEPS_MAX: usize = 16;
    STEP_DEADLINE: Duration = Duration::from_secs(5);
}

/// While this node is the leader, decides how much history is kept, and has all nodes remove older history.
pub(super) struct Trimmer {
    host: Host,
    own: HistoryLimits,
    raft: RaftHandle,
    apply: ApplyHandle,
    api: ApiHandle,
    health: HealthHandle,
    rng: Rng,
    /// The last known limits of the voters.
    known: BTreeMap<NodeId, HistoryLimits>,
    /// What this node had applied at which time, oldest first.
    checkpoints: VecDeque<(Monotonic, LogIndex)>,
    next_check: Monotonic,
    next_age_check: Monotonic,
    steps: usize,
}

impl Trimmer {
    pub(super) fn new(Duties { host, api, raft, apply, services, .. }: Duties, own: HistoryLimits) -> Trimmer {
        Trimmer {
            rng: host.entropy.fork("retention"),
            host,
            own,
            raft,
            apply,
            api,
            health: services.health.clone(),
            known: BTreeMap::new(),
            checkpoints: VecDeque::new(),
            next_check: Monotonic::default(),
            next_age_check: Monotonic::default(),
            steps: 1,
        }
    }

    pub(super) async fn run(mut self) {
        loop {
            self.add_checkpoint();
            let status = self.raft.status();
            let leads = status.role == RaftRole::Leader && status.caught_up;
            let floor =
                if leads && !self.apply.view().registry().is_copying() { self.next_floor().await } else { Ok(None) };
            let floor = floor.unwrap_or_else(|error| {
                // Apply has the same problem, and its message says what to do.
                tracing::debug!(%error, "cannot determine the floor of the history");
                None
            });
            let pause = match floor {
                Some(floor) => self.trim(floor).await,
                None => CHECK_INTERVAL.get(),
            };
            self.host.sleep(pause).await;
        }
    }

    /// If the limits of the nodes differ, the largest apply: the configuration of one node must not remove history from
    /// all.
    fn limits(&self) -> HistoryLimits {
        self.known.values().fold(self.own, |one, other| one.max_of_each(*other))
    }

    /// How long this node must have had history before it is removed by age.
    fn held_min(&self) -> Duration {
        self.limits().retention().min(HELD_MIN.get())
    }

    fn add_checkpoint(&mut self) {
        let (now, held_min) = (self.host.clock.now(), self.held_min());
        let is_due = self.checkpoints.back().is_none_or(|(at, _)| now.since(*at) >= held_min / 32);
        if let Some(applied) = self.apply.status().applied.filter(|_| is_due) {
            self.checkpoints.push_back((now, applied.index));
        }
        while self.checkpoints.get(1).is_some_and(|(at, _)| now.since(*at) >= held_min) {
            self.checkpoints.pop_front();
        }
    }

    /// The new floor, or the current one if there still are rows below it.
    async fn next_floor(&mut self) -> Result<Option<LogId>, StoreError> {
        let view = self.apply.view();
        if view.summary().is_trimming() {
            return Ok(view.floor());
        }
        self.steps = 1;
        let now = self.host.clock.now();
        let is_too_large = view.history_bytes() > self.own.max_bytes;
        // Receipts expire as log time advances, which happens only with writes.
        let can_expire = view.history_bytes() > 0 || view.summary().receipts_from.is_some();
        let is_age_check_due = now >= self.next_age_check && can_expire;
        if now < self.next_check || !(is_too_large || is_age_check_due) {
            return Ok(None);
        }
        self.next_check = now.after(CHECK_INTERVAL.get());
        let log_time = view.log_time();
        // The view would keep the rows that are replaced in the meantime.
        drop(view);
        if is_age_check_due {
            let every = (self.own.retention() / 64).clamp(CHECK_INTERVAL.get(), AGE_CHECK_INTERVAL_MAX.get());
            self.next_age_check = now.after(every);
            // Without writes, log time must advance by itself.
            if log_time.after(every) < self.host.clock.wall() {
                self.propose(Op::Tick).await;
            }
        }
        let voters = self.health.ask_voters(&self.api).await;
        self.known.retain(|node, _| voters.history.contains_key(node));
        self.known.extend(voters.history.into_iter().filter_map(|(node, limits)| Some((node, limits?))));
        let limits = self.limits();
        let view = self.apply.view();
        // A step that had timed out may have raised the floor in the meantime. The size still has the rows below it.
        if view.summary().is_trimming() {
            return Ok(view.floor());
        }
        if view.history_bytes() > limits.max_bytes {
            // Frees a little more than necessary, so that the floor does not move with every write.
            let bytes = view.history_bytes() - limits.max_bytes + limits.max_bytes / 64;
            return self.host.offload(Work::Read, move || view.floor_that_frees(bytes)).await;
        }
        // A wrong clock on the leader alone must not remove history.
        let (Some(agreed), true) = (voters.time, is_age_check_due) else { return Ok(None) };
        let had = self.checkpoints.front().filter(|(at, _)| self.host.clock.now().since(*at) >= self.held_min());
        let Some(&(_, had)) = had else { return Ok(None) };
        let before = agreed.min(view.log_time()).before(limits.retention());
        let revision_at = self.api.revision_finder();
        let last_change = move || match revision_at(&view, before)? {
            Some(old) => view.last_change(old.index.min(had)),
            None => Ok(None),
        };
        self.host.offload(Work::Read, last_change).await
    }

    /// Executes one round of steps. Returns the pause until the next one.
    async fn trim(&mut self, floor: LogId) -> Duration {
        let began = self.host.clock.now();
        let steps: Vec<Command> = (0..self.steps).map(|_| self.command(Op::Trim { floor })).collect();
        self.steps = STEPS_MAX.get().min(self.steps * 2);
        let deadline = began.after(STEP_DEADLINE.get());
        let done = join_all(steps.into_iter().map(|step| self.raft.propose_command(step, deadline))).await;
        match done.into_iter().find_map(Result::err) {
            None => self.host.clock.now().since(began).max(PAUSE_MIN.get()),
            Some(error) => {
                tracing::debug!(%error, %floor, "cannot trim the history");
                CHECK_INTERVAL.get()
            }
        }
    }

    async fn propose(&mut self, op: Op) {
        let command = self.command(op);
        if let Err(error) = self.raft.propose_command(command, self.host.clock.now().after(STEP_DEADLINE.get())).await {
            tracing::debug!(%error, "cannot advance log time");
        }
    }

    fn command(&mut self, op: Op) -> Command {
        let request_id = RequestId::from_random(self.rng.random());
        Command { stamp: WallTime(0), actor: "confman".to_owned(), request_id, write: op.into() }
    }
}

#[cfg(test)]
mod tests {
    use confman_core::host::{Clock, fake};

    use super::*;
    use crate::node::Node;
    use crate::node::tests::{FEW_HEARTBEATS, set_value, start_with};

    fn floor(node: &Node) -> Option<LogId> {
        node.apply.view().floor()
    }

    #[tokio::test(start_paused = true)]
    async fn after_a_clock_jump_history_is_kept_until_the_node_has_had_it_long_enough() {
        let fake = fake::host();
        let settings = format!("[history]\nretention = \"60s\"\n{FEW_HEARTBEATS}");
        let node = start_with(&fake, &settings).await;
        set_value(&node, "1").await;
        let second = set_value(&node, "2").await.revision;
        drop(node);

        let fake = fake.kill();
        fake.clock.set_wall(fake.clock.wall().after(Duration::from_secs(100 * 24 * 3600)));
        let node = start_with(&fake, &settings).await;
        set_value(&node, "3").await;
        fake.host.sleep(Duration::from_secs(50)).await;
        assert_eq!(floor(&node), None);
        fake.host.sleep(Duration::from_secs(30)).await;
        assert!(floor(&node) >= Some(second), "{:?}", floor(&node));
    }

    #[tokio::test(start_paused = true)]
    async fn log_time_advances_without_writes_while_there_are_receipts() {
        let fake = fake::host();
        let node = start_with(&fake, &format!("[history]\nretention = \"10s\"\n{FEW_HEARTBEATS}")).await;
        set_value(&node, "1").await;
        fake.host.sleep(Duration::from_secs(60)).await;
        let view = node.apply.view();
        assert!(view.history_bytes() == 0 && view.summary().receipts_from.is_some());
        assert!(view.log_time().after(Duration::from_secs(10)) > fake.clock.wall());
    }

    #[tokio::test(start_paused = true)]
    async fn history_above_its_size_limit_is_trimmed_immediately() {
        let fake = fake::host();
        let node = start_with(&fake, "[history]\nmaxBytes = \"64KiB\"\n").await;
        let long = "x".repeat(10 << 10);
        for _ in 0..5 {
            set_value(&node, &long).await;
        }
        fake.host.sleep(Duration::from_secs(5)).await;
        assert_eq!(floor(&node), None);
        for _ in 0..5 {
            set_value(&node, &long).await;
        }
        fake.host.sleep(Duration::from_secs(5)).await;
        assert!(floor(&node).is_some());
        let bytes = node.apply.view().history_bytes();
        assert!((40 << 10..=64 << 10).contains(&bytes), "{bytes}");
    }

    #[tokio::test(start_paused = true)]
    async fn the_largest_of_different_limits_applies() {
        let fake = fake::host();
        let node = start_with(&fake, "").await;
        let limits = |days: u64, max_bytes| HistoryLimits { retention_ms: days * 86_400_000, max_bytes };
        let duties = Duties {
            host: fake.host.clone(),
            api: node.services.main().clone(),
            raft: node.raft.clone(),
            apply: node.apply.clone(),
            services: node.services.clone(),
            main: node.apply.clone(),
        };
        let mut trimmer = Trimmer::new(duties, limits(7, 1 << 20));
        trimmer.known = [(NodeId(2), limits(30, 1 << 10)), (NodeId(3), limits(1, 1 << 30))].into();
        assert_eq!(trimmer.limits(), limits(30, 1 << 30));
        assert_eq!(trimmer.held_min(), Duration::from_secs(86_400), "at most a day");
    }
}
