//! Follows the entries of a namespace: for the live view, `confman run` and `confman render`.
//!
//! The feed reads all entries, watches from the revision of that read, and reads again after a change. It also reads
//! again after any error. That one rule covers outages, compacted history, splits and restores.

use std::sync::Arc;
use std::time::Duration;

use futures_util::stream::{FuturesUnordered, StreamExt};
use serde::{Deserialize, Serialize};

use super::cache::Cached;
use super::{Client, ClientConfig, Error};
use crate::base::Monotonic;
use crate::host::{CacheFile, ClientHost, Clock, until};
use crate::wire::{Entry, Slug};

/// With a usable cache, the nodes have the timeout divided by this to respond: 0.7 s by default.
const PROBE_DIVISOR: u32 = 15;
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

fn age_text(age: Duration) -> String {
    match age.as_secs() {
        seconds @ ..120 => format!("{seconds} s"),
        seconds @ 120..7200 => format!("{} min", seconds / 60),
        seconds @ 7200..172_800 => format!("{} h", seconds / 3600),
        seconds => format!("{} days", seconds / 86_400),
    }
}

/// The entries to follow.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Selection {
    pub namespace: String,
    pub prefix: String,
    /// Whether inherited entries are left out.
    pub own: bool,
}

pub(crate) struct Feed {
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
}

/// The first entries of a feed.
pub(crate) struct Start {
    pub entries: Vec<Entry>,
    /// Set if the entries are from the cache.
    pub warning: Option<LiveError>,
}

impl Feed {
    pub fn new(client: &Client, selection: Selection, cache: Option<Arc<dyn CacheFile>>, caches_secrets: bool) -> Feed {
        let client = Client { is_effective: !selection.own, is_masked: false, ..client.clone() };
        Feed { client, selection, cache, caches_secrets, position: None, pause: None, reported: None }
    }

    /// Reads the entries from the cluster, or in an outage from the cache.
    pub async fn start(&mut self) -> Result<Start, LiveError> {
        let Some(file) = &self.cache else { return Ok(Start { entries: self.read().await?, warning: None }) };
        let bytes = file.read().await.map_err(|error| error.to_string());
        let cached = bytes.and_then(|bytes| Cached::decode(&bytes, self.addresses(), &self.selection));
        let cached = match cached {
            Ok(cached) if !self.find_responding_node().await => cached,
            cached => match self.read().await {
                Err(LiveError::Client(outage)) if is_outage(&outage) => {
                    cached.map_err(|why| LiveError::CacheUnusable { outage, why })?
                }
                read => return Ok(Start { entries: read?, warning: None }),
            },
        };
        self.reported = Some(true);
        let age = Duration::from_millis(self.clock().wall().0.saturating_sub(cached.written_at.0));
        Ok(Start { entries: cached.entries, warning: Some(LiveError::StartedFromCache { age }) })
    }

    /// Waits until the entries may have changed, and then until none has changed for `quiet_period`. Returns all of
    /// them. An error that lasts is returned once. Call this again after an error.
    pub async fn next(&mut self, quiet_period: Duration) -> Result<Vec<Entry>, LiveError> {
        loop {
            let error = match self.step(quiet_period).await {
                Err(LiveError::Client(error)) => error,
                outcome => return outcome,
            };
            let needs_only_read = error.oldest().is_some() || error.slug() == Some(Slug::VersionUnknown);
            let is_outage = is_outage(&error);
            self.pause = Some(if needs_only_read || is_outage { OUTAGE_PAUSE } else { REFUSAL_PAUSE });
            if !needs_only_read && self.reported.replace(is_outage) != Some(is_outage) {
                return Err(error.into());
            }
        }
    }

    /// Writes the cache. Call this only with entries from the cluster that have proved usable. An error is a warning.
    pub async fn keep(&self, entries: &[Entry]) -> Result<(), LiveError> {
        let Some(file) = &self.cache else { return Ok(()) };
        let (secrets, entries): (Vec<Entry>, Vec<Entry>) =
            entries.iter().cloned().partition(|entry| entry.secret && !self.caches_secrets);
        let cached = Cached {
            addresses: self.addresses().to_vec(),
            selection: self.selection.clone(),
            written_at: self.clock().wall(),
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
            let Selection { namespace, prefix, .. } = &self.selection;
            let from = Some(position.as_str()).filter(|position| !position.is_empty());
            let mut watch = self.client.masked().watch(Some(namespace), prefix, from).await?;
            self.reported = None;
            watch.next().await?;
            let (clock, burst) = (self.clock(), Burst::new(self.clock(), quiet_period));
            while burst.has_next(clock, watch.next()).await {}
        }
        self.read().await
    }

    /// Reads all entries at one revision. Fails if this client may not read one of the secrets.
    async fn read(&mut self) -> Result<Vec<Entry>, LiveError> {
        let Selection { namespace, prefix, .. } = &self.selection;
        let (mut pages, mut entries, mut revision) = (self.client.list(namespace, prefix)?, Vec::new(), None);
        while let Some(page) = pages.next_page().await? {
            let at = revision.get_or_insert(page.revision.unwrap_or_default());
            entries.extend(page.items);
            // Another node may have a master key that the node of the page lacks.
            for key in &page.withheld {
                entries.extend(self.client.get_at(namespace, key, at).await?);
            }
        }
        entries.sort_by(|one: &Entry, other| one.key.cmp(&other.key));
        let is_missing = entries.is_empty() && self.client.namespace(namespace).await?.is_none();
        self.position = revision;
        if is_missing { Err(LiveError::NotFound(namespace.clone())) } else { Ok(entries) }
    }

    /// Asks all nodes at once, so that one that hangs does not hide the others. A refusal is a response. The next
    /// request goes to the node that responded first.
    async fn find_responding_node(&self) -> bool {
        let probes = (0..self.addresses().len()).map(|index| async move { (index, self.probe(index).await) });
        let mut probes = FuturesUnordered::from_iter(probes);
        let deadline = self.clock().now().after(self.client.inner.config.timeout / PROBE_DIVISOR);
        while let Some(Some((index, outcome))) = until(self.clock(), deadline, probes.next()).await {
            if !outcome.is_err_and(|error| is_outage(&error)) {
                self.client.session(|session| session.preferred = index);
                return true;
            }
        }
        false
    }

    /// Reads one entry from one node.
    async fn probe(&self, index: usize) -> Result<(), Error> {
        let ClientHost { transport, clock, entropy } = &self.client.inner.host;
        let host = ClientHost { transport: transport.clone(), clock: clock.clone(), entropy: entropy.clone() };
        let addresses = vec![self.addresses()[index].clone()];
        let client = Client::new(ClientConfig { addresses, ..self.client.inner.config.clone() }, host).masked();
        let mut pages = client.list(&self.selection.namespace, &self.selection.prefix)?.with_page_size(1);
        pages.next_page().await.map(drop)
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

/// Whether the cluster is away. A proxy without nodes can respond with anything, but its 401 and 403 are refusals.
fn is_outage(error: &Error) -> bool {
    match error {
        Error::Invalid(_) => false,
        Error::Refused(refusal) => refusal.problem.is_none() && !matches!(refusal.status, 401 | 403),
        Error::Unavailable { .. } | Error::OutcomeUnknown { .. } | Error::Unexpected { .. } => true,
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
