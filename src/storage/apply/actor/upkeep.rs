//! Work on the files of the store, beside the Apply actor.

use std::pin::pin;
use std::time::Duration;

use confman_core::base::RaisedAlarms;
use confman_core::base::limits::limits;
use confman_core::host::{Host, Store, StoreError, Work};

use super::{ApplyHandle, Msg};
use crate::apply::published::lock;
use crate::keys::everything;

limits! {
    /// How often the published view is replaced while the store waits for the end of old views.
    REPUBLISH_INTERVAL: Duration = Duration::from_millis(100);
    /// The size of one step of [`ApplyHandle::measure`].
    MEASURED_ROWS: usize = 2048;
    MEASURED_BYTES: usize = 1 << 20;
    /// A snapshot stores two lengths with each row.
    ROW_HEAD_BYTES: usize = 8;
}

impl ApplyHandle {
    /// Writes the state to disk. Otherwise the next start may have to apply the last log entries again, or to install a
    /// snapshot if the log no longer has them.
    pub async fn persist(&self, host: &Host) -> Result<(), StoreError> {
        let store = lock(&self.published).store.clone();
        // A closed store is opened again after a failure. Its last entries are still in the log.
        let Some(store) = store else { return Ok(()) };
        host.offload(Work::Read, move || store.store.persist()).await
    }

    /// Where the tasks of this replica say that they wait, or keep failing.
    pub fn raised_alarms(&self) -> RaisedAlarms {
        lock(&self.published).alarms.clone()
    }

    /// See [`Store::merge_needs_bytes`].
    pub fn merge_needs_bytes(&self) -> Option<u64> {
        lock(&self.published).store.as_ref()?.store.merge_needs_bytes()
    }

    /// See [`Store::shred`]. It fails while the store is closed: the replica stops, or opens it again.
    pub async fn shred(&self, host: &Host) -> Result<bool, StoreError> {
        self.compact(host, |store| store.shred()).await
    }

    /// See [`Store::reclaim`].
    pub async fn reclaim(&self, host: &Host, state_bytes: u64, spare_bytes: u64) -> Result<bool, StoreError> {
        self.compact(host, move |store| store.reclaim(state_bytes, spare_bytes)).await
    }

    async fn compact(
        &self,
        host: &Host,
        work: impl FnOnce(&dyn Store) -> Result<bool, StoreError> + Send + 'static,
    ) -> Result<bool, StoreError> {
        let store = lock(&self.published).store.clone();
        let store = store.ok_or_else(|| StoreError::closed(self.view().store_name(), "it is closed"))?;
        let mut work = pin!(host.offload(Work::Read, move || work(&*store.store)));
        loop {
            match host.until(host.clock.now().after(REPUBLISH_INTERVAL.get()), work.as_mut()).await {
                Some(done) => return done,
                // A busy actor publishes anyway.
                None => drop(self.inbox.try_send(Msg::Republish)),
            }
        }
    }

    /// The approximate size of a snapshot of the state, in bytes. Reads all rows.
    pub async fn measure(&self, host: &Host) -> Result<u64, StoreError> {
        let (mut rest, mut bytes) = (everything(), 0);
        loop {
            let (view, range) = (self.view().stored(), rest.clone());
            let scan = move || view.scan_bytes(&range, MEASURED_ROWS.get(), MEASURED_BYTES.get());
            let rows = host.offload(Work::Read, scan).await?;
            let Some((last, _)) = rows.last() else { return Ok(bytes) };
            rest.start = [&last[..], &[0]].concat().into();
            bytes +=
                rows.iter().map(|(key, value)| (ROW_HEAD_BYTES.get() + key.len() + value.len()) as u64).sum::<u64>();
        }
    }
}

#[cfg(test)]
mod tests {
    use confman_core::base::GroupId;
    use confman_core::host::fake;

    use super::*;
    use crate::apply::ApplySettings;

    /// A compaction waits for the end of old views, and an idle actor would keep its published one for ever.
    #[tokio::test(start_paused = true)]
    async fn an_idle_actor_publishes_again_on_request() {
        let host = fake::host().host;
        let apply =
            ApplyHandle::start(&host, GroupId::MAIN, ApplySettings::OF_TESTS, Default::default()).await.unwrap();
        let mut status = apply.subscribe();
        let mut publishes =
            async || host.until(host.clock.now().after(REPUBLISH_INTERVAL.get()), status.changed()).await.is_some();
        // It also publishes when it has loaded its rows.
        while publishes().await {}
        assert!(apply.inbox.try_send(Msg::Republish).is_ok());
        assert!(publishes().await);
    }
}
