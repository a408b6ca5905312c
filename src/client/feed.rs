//! Follows the entries of a namespace: for the live view, `confman run` and `confman render`.
//!
//! The feed reads all entries, watches from the revision of that read, and reads again after a change. It also reads
//! again after any error. That one rule covers outages, compacted history, splits and restores.
//!
//! Only the first entries can be old. A majority confirms all later reads, so that a feed never goes back in time.

mod start;

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

pub use self::start::{Source, Start};
use super::cache::{Cached, Provenance};
use super::call::Confirmation;
use super::staleness::age_text;
use super::{Client, Error, Staleness};
use crate::base::{Monotonic, WallTime};
use crate::host::{CacheFile, Clock, until};
use crate::wire::{Entry, Slug};

/// If the changes do not stop, the entries are read after this time.
const QUIET_PERIOD_WAIT_MAX: Duration = Duration::from_secs(5);
/// The pause after an error that passes by itself.
const OUTAGE_PAUSE: Duration = Duration::from_secs(1);
/// The pause after an error that someone has to correct.
const REFUSAL_PAUSE: Duration = Duration::from_secs(5);

/// Why a live view cannot start, or is not up to date.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
#[non_exhaustive]
pub enum LiveError {
    /// The entries cannot be read or watched.
    #[error(transparent)]
    Client(#[from] Error),
    /// This namespace does not exist.
    #[error("namespace not found: {0}")]
    NotFound(String),
    /// The entries do not fit the type. The text never contains a secret.
    #[error("the entries do not fit the type: {0}")]
    Misfit(String),
    /// The cluster is unavailable, and the cache cannot replace it.
    #[error("{outage}\nthe cache cannot be used: {why}")]
    CacheUnusable { outage: Error, why: String },
    /// A warning: the first value is from a cache that was written this long ago.
    #[error("the cluster is unavailable: starting from the cache, which is {} old", age_text(*.age))]
    StartedFromCache { age: Duration },
    /// A warning: the value is up to date, but the cache will not help in an outage.
    #[error("the cache cannot be written: {0}")]
    CacheNotWritten(String),
    /// A warning: the cache lacks these secrets, and will not help in an outage.
    #[error("the cache cannot be used in an outage, because it leaves out the secrets {}", .0.join(", "))]
    SecretsNotCached(Vec<String>),
}

/// The entries to follow.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[doc(hidden)]
pub struct Selection {
    pub namespace: String,
    pub prefix: String,
    /// Whether inherited entries are left out.
    pub own: bool,
    /// Whether references are resolved.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub resolve: bool,
}

#[doc(hidden)]
pub struct Feed {
    client: Client,
    selection: Selection,
    cache: Option<Arc<dyn CacheFile>>,
    caches_secrets: bool,
    /// The revision of the last read. Without it, the next step is a read.
    position: Option<String>,
    /// The pause before the next step.
    pause: Option<Duration>,
    /// Set if an error was returned since the last watch began: whether it was an outage.
    reported: Option<bool>,
    /// What the cache records about the last entries.
    provenance: Provenance,
    /// If the last entries are old: the last time at which they were definitely current.
    current_at: Option<WallTime>,
}

/// All entries at one revision.
struct Listing {
    entries: Vec<Entry>,
    revision: String,
    /// Whether the namespace does not exist.
    is_missing: bool,
    staleness: Option<Staleness>,
    /// How long the first page took.
    response_time: Duration,
}

impl Feed {
    pub fn new(client: &Client, selection: Selection, cache: Option<Arc<dyn CacheFile>>, caches_secrets: bool) -> Feed {
        let client =
            Client { is_effective: !selection.own, is_masked: false, is_resolved: selection.resolve, ..client.clone() };
        Feed {
            client,
            selection,
            cache,
            caches_secrets,
            position: None,
            pause: None,
            reported: None,
            provenance: Provenance::default(),
            current_at: None,
        }
    }

    /// Whether the last entries are from a current node, and no error has interrupted the feed since.
    pub fn is_current(&self) -> bool {
        self.position.is_some()
    }

    /// For a caller that reports stale entries itself. See [`Client::take_staleness`].
    #[cfg(feature = "program")]
    pub fn forget_staleness(&self) {
        self.client.take_staleness();
    }

    /// Waits until the entries may have changed, and then until none has changed for `quiet_period`. Returns all of
    /// them. An error that lasts is returned once. Call this again after an error.
    pub async fn next(&mut self, quiet_period: Duration) -> Result<Vec<Entry>, LiveError> {
        self.client = self.client.reporting_outages();
        loop {
            let error = match self.step(quiet_period).await {
                Err(LiveError::Client(error)) => error,
                outcome => return outcome,
            };
            let needs_only_read = error.oldest().is_some() || error.slug() == Some(Slug::VersionUnknown);
            let is_outage = error.is_outage();
            self.pause = Some(if needs_only_read || is_outage { OUTAGE_PAUSE } else { REFUSAL_PAUSE });
            if !needs_only_read && self.reported.replace(is_outage) != Some(is_outage) {
                return Err(error.into());
            }
        }
    }

    /// Writes the cache. Call this only with entries from the cluster that have proved usable. An error is a warning.
    pub async fn keep(&self, entries: &[Entry]) -> Result<(), LiveError> {
        let Some(file) = &self.cache else { return Ok(()) };
        let written_at = if self.provenance.is_stale { self.current_at } else { Some(self.clock().wall()) };
        // A start from the cache has to tell the age of the entries.
        let Some(written_at) = written_at else { return Ok(()) };
        let (secrets, entries): (Vec<Entry>, Vec<Entry>) =
            entries.iter().cloned().partition(|entry| entry.secret && !self.caches_secrets);
        let cached = Cached {
            addresses: self.addresses().to_vec(),
            selection: self.selection.clone(),
            written_at,
            provenance: self.provenance.clone(),
            entries,
            withheld: secrets.into_iter().map(|entry| entry.key).collect(),
        };
        file.replace(cached.encode()).await.map_err(|error| LiveError::CacheNotWritten(error.to_string()))?;
        if cached.withheld.is_empty() { Ok(()) } else { Err(LiveError::SecretsNotCached(cached.withheld)) }
    }

    async fn step(&mut self, quiet_period: Duration) -> Result<Vec<Entry>, LiveError> {
        if let Some(pause) = self.pause.take() {
            self.clock().sleep_until(self.clock().now().after(pause)).await;
        }
        if let Some(position) = self.position.take() {
            let Selection { namespace, prefix, resolve, .. } = &self.selection;
            // A reference can lead to any effective entry.
            let (client, prefix) =
                if *resolve { (self.client.effective(), "") } else { (self.client.clone(), &**prefix) };
            let from = Some(position.as_str()).filter(|position| !position.is_empty());
            let mut watch = client.masked().watch(Some(namespace), prefix, from).await?;
            self.reported = None;
            watch.next().await?;
            let (clock, burst) = (self.clock(), Burst::new(self.clock(), quiet_period));
            while burst.has_next(clock, watch.next()).await {}
        }
        let listing = self.read(Confirmation::Required).await?;
        self.reported.take_if(|is_outage| *is_outage);
        self.accept(listing)
    }

    /// Reads all entries at one revision. Fails if this client may not read one of the secrets.
    async fn read(&self, confirmation: Confirmation) -> Result<Listing, Error> {
        let Selection { namespace, prefix, .. } = &self.selection;
        let mut pages = self.client.list(namespace, prefix)?.with_confirmation(confirmation);
        let began = self.clock().now();
        let mut next = pages.next_page().await?;
        let response_time = self.clock().now().since(began);
        let revision = next.as_ref().and_then(|page| page.revision.clone()).unwrap_or_default();
        let mut entries = Vec::new();
        while let Some(page) = next {
            entries.extend(page.items);
            // Another node may have a master key that the node of the page lacks.
            for key in &page.withheld {
                entries.extend(self.client.get_at(namespace, key, &revision).await?);
            }
            next = pages.next_page().await?;
        }
        entries.sort_by(|one: &Entry, other| one.key.cmp(&other.key));
        let is_missing = entries.is_empty() && self.client.namespace(namespace).await?.is_none();
        Ok(Listing { entries, revision, is_missing, staleness: pages.staleness(), response_time })
    }

    /// Continues the feed from a listing. After a stale one, the next step is another read.
    fn accept(&mut self, listing: Listing) -> Result<Vec<Entry>, LiveError> {
        if listing.staleness.is_some() {
            self.provenance.is_stale = true;
        } else {
            let response_time_ms = listing.response_time.as_millis() as u64;
            self.provenance = Provenance { response_time_ms, ..Provenance::default() };
            self.position = Some(listing.revision.clone());
        }
        self.provenance.revision = listing.revision;
        if listing.is_missing {
            Err(LiveError::NotFound(self.selection.namespace.clone()))
        } else {
            Ok(listing.entries)
        }
    }

    fn addresses(&self) -> &[String] {
        self.client.inner.config.addresses()
    }

    fn clock(&self) -> &dyn Clock {
        &*self.client.inner.host.clock
    }
}

/// Changes that follow each other closely.
struct Burst {
    quiet_period: Duration,
    deadline: Monotonic,
}

impl Burst {
    fn new(clock: &dyn Clock, quiet_period: Duration) -> Burst {
        Burst { quiet_period, deadline: clock.now().after(QUIET_PERIOD_WAIT_MAX) }
    }

    async fn has_next<T>(&self, clock: &dyn Clock, change: impl Future<Output = Result<T, Error>> + Send) -> bool {
        let now = clock.now();
        now < self.deadline && matches!(until(clock, now.after(self.quiet_period), change).await, Some(Ok(_)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_read_waits_for_the_end_of_the_changes_but_not_for_ever() {
        let fake = crate::host::fake::host();
        let clock = &*fake.host.clock;
        for (changes, expected_ms) in [(0, 500), (3, 800), (1000, 5000)] {
            let (began, mut changes, burst) = (clock.now(), 0..changes, Burst::new(clock, Duration::from_millis(500)));
            let change = async |pause_ms| {
                fake.host.sleep(Duration::from_millis(pause_ms)).await;
                Ok(())
            };
            while burst.has_next(clock, change(changes.next().map_or(60_000, |_| 100))).await {}
            assert_eq!(clock.now().since(began).as_millis(), expected_ms);
        }
    }
}
