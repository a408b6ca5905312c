//! Advances log time while reads wait for it. Log time only advances with writes, so on an idle cluster a read at a
//! recent time would wait forever. While such a read waits, this node writes an [`Op::Tick`].

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{RequestId, WallTime};
use confman_core::model::Op;
use rand::RngExt;
use tokio::sync::watch;

use super::{LeaderRequest, OnFollower, Operation, WritePath};

limits! {
    /// The minimum time between two ticks, however many reads wait.
    TICK_EVERY: Duration = Duration::from_millis(100);
    /// The maximum pause while all reads wait for a time in the future. It is short, because clocks may differ.
    LOOK_AGAIN: Duration = Duration::from_secs(1);
    TICK_DEADLINE: Duration = Duration::from_secs(1);
}

/// The times that reads wait for, and the number of reads for each.
type Waiting = BTreeMap<WallTime, usize>;

/// Advances log time while reads wait for it.
#[derive(Clone)]
pub(crate) struct LogTime {
    waiting: Arc<watch::Sender<Waiting>>,
}

/// A read that waits for this time.
pub(crate) struct Waiter {
    waiting: Arc<watch::Sender<Waiting>>,
    time: WallTime,
}

impl LogTime {
    pub fn start(write_path: Arc<WritePath>) -> LogTime {
        let waiting = Arc::new(watch::Sender::new(Waiting::new()));
        let host = write_path.host().clone();
        host.spawn("log-time", run(write_path, waiting.subscribe()));
        LogTime { waiting }
    }

    /// Advances log time past `time`, until the waiter is dropped.
    pub fn wait(&self, time: WallTime) -> Waiter {
        self.waiting.send_modify(|waiting| *waiting.entry(time).or_default() += 1);
        Waiter { waiting: self.waiting.clone(), time }
    }
}

impl Drop for Waiter {
    fn drop(&mut self) {
        self.waiting.send_modify(|waiting| {
            let count = waiting.get_mut(&self.time).expect("each waiter is counted");
            *count -= 1;
            if *count == 0 {
                waiting.remove(&self.time);
            }
        });
    }
}

async fn run(write_path: Arc<WritePath>, mut waiting: watch::Receiver<Waiting>) {
    let mut rng = write_path.host().entropy.fork("log-time");
    while waiting.wait_for(|waiting| !waiting.is_empty()).await.is_ok() {
        let request = LeaderRequest {
            operation: Operation::Write(Arc::new(Op::Tick.into())),
            actor: "confman".to_owned(),
            request_id: RequestId::from_random(rng.random()),
            on_follower: OnFollower::Forward,
            trace: None,
        };
        let deadline = write_path.host().clock.now().after(TICK_DEADLINE.get());
        if let Err(error) = write_path.send(&request, deadline).await {
            tracing::debug!(%error, "log time does not pass");
        }
        write_path.host().sleep(TICK_EVERY.get()).await;
        // A read at a future time needs no tick before that time. A new read ends the pause.
        let now = write_path.backend.state.status().log_time;
        let earliest = waiting.borrow_and_update().first_key_value().map(|(time, _)| *time);
        if let Some(ahead) = earliest.and_then(|earliest| earliest.0.checked_sub(now.0)) {
            let look_again = write_path.host().clock.now().after(LOOK_AGAIN.get().min(Duration::from_millis(ahead)));
            write_path.host().until(look_again, waiting.changed()).await;
        }
    }
}
