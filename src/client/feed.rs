//! Follows the entries of a namespace: for the live view, `confman run` and `confman render`.
//!
//! A feed that reports is an instance: it sends one poll after the other (`poll.rs`). Where the cluster does not offer
//! that, it reads all entries, watches from the revision of that read, and reads again after a change. Both read again
//! after any error. That one rule covers outages, compacted history, splits and restores.
//!
//! Only the first entries can be old. A majority confirms each read after an error, so a feed never goes back in time.
//! It leaves an overlay for the last published entries that have proved usable.

mod poll;
mod reporter;
mod restart;
mod start;

use std::collections::BTreeSet;
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use confman_core::base::{Monotonic, WallTime};
use confman_core::host::{CacheFile, Clock, InstanceName, until};
use confman_core::wire::{Entry, InstanceValues, Problem, Slug};
use futures_util::future::{Either, select};
use serde::{Deserialize, Serialize};

pub use self::reporter::{Mark, Reporter};
pub use self::restart::RestartKeys;
pub use self::start::{Source, Start};
use super::cache::{CacheWriter, Origin, Provenance};
use super::call::Confirmation;
use super::staleness::age_text;
use super::{Client, Error, Refusal, Staleness};

/// If the changes do not stop, the entries are read after this time.
const QUIET_PERIOD_WAIT_MAX: Duration = Duration::from_secs(5);
const FIRST_WAIT_MAX: Duration = Duration::from_secs(2);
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
    /// A warning: this canary has rejected the values of a rollout. `keys` has the entry at fault, or else all entries
    /// that the rollout changes.
    #[error("this canary rejects {} of rollout {rollout}: {reason}", values_text(.keys))]
    #[non_exhaustive]
    Rejected { rollout: String, keys: Vec<String>, reason: String },
}

fn values_text(keys: &[String]) -> String {
    if keys.is_empty() { "the values".to_owned() } else { keys.join(", ") }
}

/// What a list refuses, a poll leaves to its client: a withheld secret, or a broken reference of an overlay.
fn refusal(slug: Slug, detail: String) -> Error {
    let problem = Problem::new(slug, detail, String::new(), String::new(), Default::default());
    Error::Refused(Refusal { status: slug.status(), problem: Some(Box::new(problem)) })
}

/// The entries to follow.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[doc(hidden)]
pub struct Selection {
    pub namespace: String,
    pub prefix: String,
    /// Whether the prefix is the one key that is needed. Nodes select only by prefix, so an update may have longer keys.
    #[serde(default, rename = "exact", skip_serializing_if = "std::ops::Not::not")]
    pub is_exact: bool,
    /// Whether inherited entries are left out.
    pub own: bool,
    /// Whether references are resolved.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub resolve: bool,
}

impl Selection {
    /// Whether a key with the prefix has to be readable, and is cached.
    pub(super) fn needs(&self, key: &str) -> bool {
        !self.is_exact || key == self.prefix
    }
}

/// All entries at one revision.
#[derive(Clone, Default)]
#[doc(hidden)]
pub struct Update {
    pub entries: Vec<Entry>,
    /// The order in which inherited entries win. Empty if there is one ancestor.
    pub ancestors: Vec<String>,
    pub mark: Mark,
    /// Of an overlay: the same without it, if that is complete.
    published: Option<Box<Update>>,
    /// What the cache records about them. `None` if it must not be written.
    origin: Option<Origin>,
}

impl Update {
    /// The entries that may be [kept](Reporter::keep).
    pub fn published(&self) -> Option<&Update> {
        if self.mark.is_overlay() { self.published.as_deref() } else { Some(self) }
    }

    /// The mark for a process that makes a file or variables of the entries. `yields_same` says whether other entries
    /// have the same result as these.
    pub fn mark_by_effect(&self, yields_same: impl FnOnce(&Update) -> bool) -> Mark {
        // A rollout that changes no value affects nobody, and must still pass.
        let published = self.published.as_ref().filter(|it| !it.changed_keys(self).is_empty());
        Mark { is_unaffected: published.is_some_and(|it| yields_same(it)), ..self.mark.clone() }
    }

    /// The keys whose values differ in `other`, in byte order.
    fn changed_keys(&self, other: &Update) -> Vec<String> {
        let [own, other] =
            [self, other].map(|all| BTreeSet::from_iter(all.entries.iter().map(|it| (&it.key, &it.value))));
        let mut keys = Vec::from_iter(own.symmetric_difference(&other).map(|(key, _)| (*key).clone()));
        keys.dedup();
        keys
    }
}

#[doc(hidden)]
pub struct Feed {
    client: Client,
    selection: Selection,
    cache: Option<Arc<dyn CacheFile>>,
    reporter: Reporter,
    /// From when on a read tries a poll first. `None` if the feed does not report.
    polls_from: Option<Monotonic>,
    /// How long a node may hold the first poll, so that the process can start as a canary.
    first_wait: Duration,
    /// The last complete response to a poll.
    base: Mutex<Option<Arc<InstanceValues>>>,
    /// The revision of the last read. Without it, the next step is a read.
    position: Option<String>,
    /// Whether the last read has found no namespace.
    is_missing: bool,
    /// The pause before the next step.
    pause: Option<Duration>,
    /// Set if an error was returned since the last watch began: whether it was an outage.
    reported: Option<bool>,
    /// What the cache records about the last entries.
    provenance: Provenance,
    /// If the last entries are old: the last time at which they were definitely current.
    current_at: Option<WallTime>,
}

/// The result of a read.
#[derive(Default)]
struct Listing {
    update: Update,
    /// Why it has no usable entries. Only a change can end that.
    problem: Option<LiveError>,
    staleness: Option<Staleness>,
    /// How long the first page took.
    response_time: Duration,
}

impl Feed {
    #[cfg(feature = "program")]
    #[doc(hidden)]
    pub fn client(&self) -> &Client {
        &self.client
    }

    pub fn new(client: &Client, selection: Selection, cache: Option<Arc<dyn CacheFile>>, caches_secrets: bool) -> Feed {
        let client =
            Client { is_effective: !selection.own, is_masked: false, is_resolved: selection.resolve, ..client.clone() };
        Feed {
            reporter: Reporter::new(
                &client,
                &selection,
                cache.clone().map(|file| CacheWriter { file, keeps_secrets: caches_secrets }),
            ),
            client,
            selection,
            cache,
            polls_from: None,
            first_wait: Duration::ZERO,
            base: Mutex::default(),
            position: None,
            is_missing: false,
            pause: None,
            reported: None,
            provenance: Provenance::default(),
            current_at: None,
        }
    }

    /// Makes it an instance. What `given` lacks is taken from the host.
    pub fn reporting(self, given: InstanceName) -> Result<Feed, Error> {
        let mut own = self.client.inner.host.transport.instance().map_err(Error::Invalid)?;
        own.labels.extend(given.labels);
        own.name = given.name.or(own.name);
        self.reporter.name(own)?;
        Ok(Feed { polls_from: Some(self.clock().now()), ..self })
    }

    /// The application reads some keys only at its start, so its first entries are worth a longer wait.
    pub fn with_restart_keys(self) -> Feed {
        let first_wait = FIRST_WAIT_MAX.min(self.client.inner.config.timeout / 5);
        Feed { first_wait, ..self }
    }

    /// The next step begins no earlier than after this time.
    pub(super) fn pause(&mut self, time: Duration) {
        self.pause = self.pause.max(Some(time));
    }

    /// For what the caller makes of the entries.
    pub fn reporter(&self) -> &Reporter {
        &self.reporter
    }

    /// Whether the last entries are from a current node, and no error has interrupted the feed since.
    pub fn is_current(&self) -> bool {
        self.position.is_some()
    }

    /// The needed entries of an update, if this feed replaces references.
    #[cfg(feature = "program")]
    #[doc(hidden)]
    pub fn resolved<'a>(&'a self, update: &'a Update) -> impl Iterator<Item = &'a Entry> {
        update.entries.iter().filter(|entry| self.selection.resolve && self.selection.needs(&entry.key))
    }

    /// For a caller that reports stale entries itself. See [`Client::take_staleness`].
    #[cfg(feature = "program")]
    pub fn forget_staleness(&self) {
        self.client.take_staleness();
    }

    /// Waits until the entries may have changed, and then until none has changed for `quiet_period`. Returns all of
    /// them. An error that lasts is returned once. Call this again after an error.
    pub async fn next(&mut self, quiet_period: Duration) -> Result<Update, LiveError> {
        let reporter = self.reporter.clone();
        match select(pin!(reporter.retreat()), pin!(self.next_of_cluster(quiet_period))).await {
            Either::Left((usable, _)) => Ok(usable),
            Either::Right((next, _)) => next,
        }
    }

    /// Like [`Feed::next`], for a caller that waits for [`Reporter::retreat`] itself.
    pub async fn next_of_cluster(&mut self, quiet_period: Duration) -> Result<Update, LiveError> {
        self.client = self.client.reporting_outages();
        loop {
            let error = match self.step(quiet_period).await {
                Ok(listing) => {
                    self.reported.take_if(|is_outage| *is_outage || listing.update.mark.is_polled());
                    return self.accept(listing);
                }
                Err(error) => error,
            };
            // What has refused a poll may have been a proxy without nodes.
            (self.position, self.polls_from) = (None, self.polls_from.and(Some(self.clock().now())));
            let needs_only_read = error.oldest().is_some() || error.slug() == Some(Slug::VersionUnknown);
            let is_outage = error.is_outage();
            self.pause =
                Some(self.client.jittered(if needs_only_read || is_outage { OUTAGE_PAUSE } else { REFUSAL_PAUSE }));
            if !needs_only_read && self.reported.replace(is_outage) != Some(is_outage) {
                return Err(error.into());
            }
        }
    }

    async fn step(&mut self, quiet_period: Duration) -> Result<Listing, Error> {
        if let Some(pause) = self.pause.take() {
            self.clock().sleep_until(self.clock().now().after(pause)).await;
        }
        if let Some(seen) = self.reporter.seen().filter(|_| self.position.is_some()) {
            if let Some(listing) = self.poll_for_change(seen, quiet_period).await? {
                return Ok(listing);
            }
            self.position = None;
        } else if let Some(position) = self.position.take() {
            let Selection { namespace, prefix, resolve, .. } = &self.selection;
            // A reference can lead to any effective entry.
            let (client, prefix) =
                if *resolve { (self.client.effective(), "") } else { (self.client.clone(), &**prefix) };
            let from = Some(position.as_str()).filter(|position| !position.is_empty());
            let mut watch = client.masked().watch(Some(namespace), prefix, from).await?;
            self.reported = None;
            while watch.step().await?.is_none() {
                // The entries may fit into a poll again.
                if let Some(listing) = self.poll_at_once(Confirmation::Required).await? {
                    return Ok(listing);
                }
                // A watch has no event for a new namespace without entries.
                if self.is_missing && self.client.namespace(&self.selection.namespace).await?.is_some() {
                    break;
                }
            }
            let (clock, burst) = (self.clock(), Burst::new(self.clock(), quiet_period));
            while burst.has_next(clock, watch.next()).await {}
        }
        self.read(Confirmation::Required).await
    }

    /// Reads all entries at one revision. Fails if this client may not read one of the secrets.
    async fn read(&mut self, confirmation: Confirmation) -> Result<Listing, Error> {
        if let Some(listing) = self.poll_at_once(confirmation).await? {
            return Ok(listing);
        }
        self.read_list(confirmation).await
    }

    async fn read_list(&self, confirmation: Confirmation) -> Result<Listing, Error> {
        let Selection { namespace, prefix, .. } = &self.selection;
        let mut pages = self.client.list(namespace, prefix)?.with_confirmation(confirmation);
        if self.selection.is_exact {
            // A key comes before all others that begin with it.
            pages = pages.with_page_size(1);
        }
        let began = self.clock().now();
        let mut next = pages.next_page().await?;
        let response_time = self.clock().now().since(began);
        let revision = next.as_ref().and_then(|page| page.revision.clone()).unwrap_or_default();
        let mut entries = Vec::new();
        while let Some(page) = next {
            entries.extend(page.items);
            // Another node may have a master key that the node of the page lacks.
            for key in page.withheld.iter().filter(|key| self.selection.needs(key)) {
                entries.extend(self.client.get_at(namespace, key, &revision).await?);
            }
            next = if self.selection.is_exact { None } else { pages.next_page().await? };
        }
        entries.sort_by(|one: &Entry, other| one.key.cmp(&other.key));
        let is_missing = entries.is_empty() && self.client.namespace(namespace).await?.is_none();
        let ancestors = pages.ancestors().to_vec();
        let update = Update { entries, ancestors, mark: Mark { revision, ..Mark::default() }, ..Update::default() };
        let problem = is_missing.then(|| LiveError::NotFound(namespace.clone()));
        Ok(Listing { update, problem, staleness: pages.staleness(), response_time })
    }

    /// Continues the feed from a listing. After a stale one, the next step is another read.
    fn accept(&mut self, listing: Listing) -> Result<Update, LiveError> {
        let Listing { mut update, problem, staleness, response_time } = listing;
        self.is_missing = matches!(problem, Some(LiveError::NotFound(_)));
        if staleness.is_some() {
            self.provenance.is_stale = true;
        } else {
            let response_time_ms = response_time.as_millis() as u64;
            self.provenance = Provenance { response_time_ms, ..Provenance::default() };
            self.position = Some(update.mark.revision.clone());
        }
        self.provenance.revision.clone_from(&update.mark.revision);
        self.reporter.receive(&mut update, problem.as_ref());
        let origin = Some(Origin { provenance: self.provenance.clone(), current_at: self.current_at });
        // A stale node may have missed the abort.
        let is_unwanted = update.mark.is_overlay() && (staleness.is_some() || self.reporter.has_rejected(&update.mark));
        match (update.published.take().map(|published| Update { origin: origin.clone(), ..*published }), problem) {
            (Some(published), _) if is_unwanted => Ok(published),
            (_, Some(problem)) => Err(problem),
            (None, None) if is_unwanted => {
                Err(refusal(Slug::InvalidValue, "the published entries cannot be read".to_owned()).into())
            }
            (published, None) => Ok(Update { published: published.map(Box::new), origin, ..update }),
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
        let fake = confman_core::host::fake::host();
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
