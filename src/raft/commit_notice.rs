//! Lets new entries carry the commit index while writes follow each other closely.
//!
//! After each commit, openraft sends an append without entries: a commit notice. It costs as many frames as the write
//! itself, and the next entries wait for its response. So a notice waits a moment for these entries, but only after
//! many writes without a pause: reads, watches and forwarded writes on the follower may be waiting for it.

use std::sync::Arc;
use std::time::Duration;

use futures_util::{Stream, StreamExt, stream};

use crate::base::limits::BUSY_APPENDS;
use crate::base::limits::limits;
use crate::host::{Clock, until};

limits! {
    /// How long a notice waits. Timers can add another millisecond. A longer time from a response to the next append is
    /// a pause.
    DELAY: Duration = Duration::from_millis(1);
}

/// The appends for one follower, without the notices that the next append replaces in time. That one continues at the
/// same place in the log, and its commit index is at least as high.
///
/// The result is always the last append that was taken from `appends`. openraft counts an append as sent when it is
/// taken, so reading ahead would let an older response confirm the leadership for a later time.
pub(super) fn merge<A: Send>(
    appends: impl Stream<Item = A> + Send + Unpin,
    is_notice: fn(&A) -> bool,
    clock: Arc<dyn Clock>,
) -> impl Stream<Item = A> + Send {
    stream::unfold((appends.fuse(), clock, 0), move |(mut appends, clock, without_pause)| async move {
        let idle_since = clock.now();
        let mut append = appends.next().await?;
        let now = clock.now();
        let mut without_pause = if now.since(idle_since) > DELAY.get() { 0 } else { without_pause + 1 };
        while without_pause > BUSY_APPENDS.get() && is_notice(&append) {
            match until(&*clock, now.after(DELAY.get()), appends.next()).await.flatten() {
                Some(next) => append = next,
                None => without_pause = 0,
            }
        }
        Some((append, (appends, clock, without_pause)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::host::fake;
    use crate::peer::FrameKind;
    use crate::raft::test_cluster::TestCluster;

    /// Each append has its name, and the milliseconds before it. Returns the sent ones with their times.
    async fn sent(busy: usize, appends: &[(&'static str, u64)]) -> Vec<(&'static str, u128)> {
        let host = fake::host().host;
        let began = host.clock.now();
        let appends = stream::repeat(("entries", 0)).take(busy).chain(stream::iter(appends.to_vec()));
        let appends = appends.then(|(name, ms)| async move {
            tokio::time::sleep(Duration::from_millis(ms)).await;
            name
        });
        let merged = merge(Box::pin(appends), |name| name.starts_with("notice"), host.clock.clone());
        merged.skip(busy).map(|name| (name, host.clock.now().since(began).as_millis())).collect().await
    }

    #[tokio::test(start_paused = true)]
    async fn notices_wait_for_entries_only_after_many_appends_without_a_pause() {
        let (busy, appends) = (BUSY_APPENDS.get(), [("notice", 0), ("a", 0), ("b", 0)]);
        assert_eq!(sent(busy, &appends).await, [("a", 0), ("b", 0)]);
        assert_eq!(sent(busy - 1, &appends).await, [("notice", 0), ("a", 0), ("b", 0)]);
        assert_eq!(sent(busy, &[("a", 5), ("notice", 0), ("b", 0)]).await, [("a", 5), ("notice", 5), ("b", 5)]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_series_of_writes_needs_one_append_for_each_write_and_follower() {
        let cluster = TestCluster::start(3, Duration::ZERO).await;
        let leader = cluster.leader().await;
        let mut appends = Vec::new();
        for _ in 0..BUSY_APPENDS.get() + 20 {
            leader.write("v").await;
            appends.push(cluster.net.requests(FrameKind::Append));
        }
        let [before, .., after] = appends.last_chunk::<11>().unwrap();
        assert_eq!(after - before, 20);
        tokio::time::sleep(DELAY.get() * 3).await;
        assert!(cluster.nodes.iter().all(|node| node.apply.status() == leader.apply.status()));
    }

    #[tokio::test(start_paused = true)]
    async fn the_last_notice_is_always_sent() {
        let busy = BUSY_APPENDS.get();
        assert_eq!(sent(busy, &[("notice 1", 0), ("notice 2", 0), ("a", 50)]).await, [("notice 2", 1), ("a", 50)]);
        assert_eq!(sent(busy, &[("notice", 0)]).await, [("notice", 0)]);
    }
}
