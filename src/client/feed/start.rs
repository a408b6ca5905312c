//! Chooses the first entries of a feed: those of a current node, or else the newer of a stale node's and the cache's.

use std::time::Duration;

use confman_core::base::{LogId, WallTime};

use super::{Feed, Listing, LiveError, Update};
use crate::cache::{Cached, Provenance};
use crate::call::Confirmation;
use crate::{Client, Error, Staleness};

/// With a usable cache, the nodes have at least the timeout divided by this to respond: 0.7 s by default.
const PROBE_DIVISOR: u32 = 15;
/// Only a long wait tells a slow cluster from a silent one. One in this many starts pays for that.
const LONG_PROBE_EVERY: u32 = 4;

/// The first entries of a feed.
#[doc(hidden)]
pub struct Start {
    pub update: Update,
    pub source: Source,
}

/// Where the first entries are from.
#[doc(hidden)]
pub enum Source {
    CurrentNode,
    StaleNode(Staleness),
    Cache { age: Duration },
}

impl Feed {
    /// Reads the first entries.
    pub async fn start(&mut self) -> Result<Start, LiveError> {
        let start = self.find_first_entries().await?;
        self.first_wait = Duration::ZERO;
        Ok(start)
    }

    async fn find_first_entries(&mut self) -> Result<Start, LiveError> {
        let cached = match self.read_cache().await.transpose() {
            Ok(Some(cached)) => cached,
            other => {
                return match (self.read(Confirmation::Preferred).await, other) {
                    (Err(outage), Err(why)) if outage.is_outage() => Err(LiveError::CacheUnusable { outage, why }),
                    (listing, _) => self.start_from_node(listing?),
                };
            }
        };
        (self.provenance, self.current_at) = (cached.provenance.clone(), Some(cached.written_at));
        match self.probe_and_read().await {
            Ok(listing) if listing.beats(&cached, self.clock().wall()) => return self.start_from_node(listing),
            Err(error) if !error.is_outage() => return Err(error.into()),
            Ok(_) | Err(_) => {}
        }
        self.reported = Some(true);
        let age = Duration::from_millis(self.clock().wall().0.saturating_sub(cached.written_at.0));
        let update = Update { entries: cached.entries, ancestors: cached.ancestors, ..Update::default() };
        Ok(Start { update, source: Source::Cache { age } })
    }

    /// Whether the first entries are at least as new as everything that anybody had read at this time.
    #[cfg(feature = "program")]
    pub fn covers(&self, time: WallTime) -> bool {
        self.is_current() || self.current_at >= Some(time)
    }

    fn start_from_node(&mut self, listing: Listing) -> Result<Start, LiveError> {
        self.current_at = self.current_at.max(listing.current_at(self.clock().wall()));
        self.reported = listing.staleness.is_some().then_some(true);
        let source = listing.staleness.clone().map_or(Source::CurrentNode, Source::StaleNode);
        Ok(Start { update: self.accept(listing)?, source })
    }

    /// `None` if the feed has no cache.
    async fn read_cache(&self) -> Option<Result<Cached, String>> {
        let bytes = self.cache.as_ref()?.read().await.map_err(|error| error.to_string());
        Some(bytes.and_then(|bytes| Cached::decode(&bytes, self.addresses(), &self.selection)))
    }

    /// Finds the best node by asking all of them for one entry, and then reads from it.
    async fn probe_and_read(&mut self) -> Result<Listing, Error> {
        let timeout = self.client.inner.config.timeout;
        let limit = if self.first_wait.is_zero() { probe_limit(&self.provenance, timeout) } else { timeout };
        // An overlay may repair a reference that the list cannot resolve.
        let unresolved = Client { is_resolved: false, ..self.client.masked() };
        let pages = unresolved.list(&self.selection.namespace, &self.selection.prefix)?;
        let mut pages = pages.with_page_size(1).with_confirmation(Confirmation::Probe(limit));
        let began = self.clock().now();
        let probed = pages.next_page().await;
        let response_time = self.clock().now().since(began);
        // Nodes wait for a majority for half of the limit. After an earlier end, more time would not have helped.
        if (probed.is_err() || pages.staleness().is_some()) && response_time >= limit / 3 {
            self.count_timeout().await;
        }
        probed?;
        let listing = self.read(Confirmation::BySession).await?;
        Ok(Listing { response_time, staleness: listing.staleness.or(pages.staleness()), ..listing })
    }

    async fn count_timeout(&mut self) {
        self.provenance.timeouts = self.provenance.timeouts.wrapping_add(1);
        // Another process may have replaced the file during the wait.
        if let (Some(file), Some(Ok(mut cached))) = (&self.cache, self.read_cache().await) {
            cached.provenance.timeouts = self.provenance.timeouts;
            // A longer wait would not renew a cache that cannot be written.
            let _ = file.replace(cached.encode()).await;
        }
    }
}

/// How long a start with a usable cache waits for a current node.
fn probe_limit(provenance: &Provenance, timeout: Duration) -> Duration {
    if provenance.timeouts % LONG_PROBE_EVERY == 1 {
        return timeout / 2;
    }
    (Duration::from_millis(provenance.response_time_ms) * 3).clamp(timeout / PROBE_DIVISOR, timeout / 2)
}

impl Listing {
    /// When the node of a stale listing was last current.
    fn current_at(&self, now: WallTime) -> Option<WallTime> {
        let age = self.staleness.as_ref()?.age?;
        Some(WallTime(now.0.saturating_sub(age.as_millis() as u64)))
    }

    /// Whether it is current, or definitely not older than the cache.
    fn beats(&self, cached: &Cached, now: WallTime) -> bool {
        // These two reasons also hold for a rebuilt cluster, whose revisions have begun again.
        if self.staleness.is_none() || (!cached.provenance.is_stale && self.current_at(now) > Some(cached.written_at)) {
            return true;
        }
        let revision = |text: &str| text.parse::<LogId>().ok();
        if !cached.provenance.revision.is_empty() {
            return revision(&self.update.mark.revision) >= revision(&cached.provenance.revision);
        }
        // A file of version 0.3.0. An entry that only the node has proves nothing: it may have been deleted since.
        cached.entries.iter().any(|old| {
            let new = self
                .update
                .entries
                .binary_search_by(|new| new.key.cmp(&old.key))
                .map(|index| &self.update.entries[index]);
            new.is_ok_and(|new| new.from == old.from && revision(&new.revision) > revision(&old.revision))
        })
    }
}
