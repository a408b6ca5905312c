//! The live view: a namespace as a value of the caller's type, which follows each change.

mod shape;

use std::marker::PhantomData;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use confman_core::host::{CacheFile, InstanceName};
use futures_util::future::{Either, select};
use serde::de::DeserializeOwned;
use tokio::sync::watch;

use self::shape::Shape;
use super::feed::{Feed, LiveError, Reporter, RestartKeys, Selection, Source, Start, Update};
use super::{Client, Error};

/// The pause after an update. The changes during it cause one more.
const UPDATE_PAUSE: Duration = Duration::from_millis(50);

impl Client {
    /// Prepares a live view of a namespace, with what it inherits. Each key is a field of `T`. An entry of the type
    /// `number`, `boolean` or `json` is that JSON value, and all others are strings.
    ///
    /// The view is an instance of its namespace: it reports which values it holds, and can be the canary of a rollout.
    /// It rejects values that do not fit `T`.
    ///
    /// ```no_run
    /// # async fn example(client: confman_client::Client) -> Result<(), confman_client::LiveError> {
    /// #[derive(serde::Deserialize)]
    /// struct Settings {
    ///     #[serde(rename = "db.url")]
    ///     db_url: String,
    /// }
    ///
    /// let (settings, updates) = client.live::<Settings>("payments").with_restart_keys(["db.*"]).start().await?;
    /// tokio::spawn(updates.run(|error| eprintln!("configuration: {error}")));
    /// println!("{}", settings.get().db_url);
    /// # Ok(()) }
    /// ```
    pub fn live<T: DeserializeOwned>(&self, namespace: &str) -> LiveBuilder<T> {
        let selection =
            Selection { namespace: namespace.to_owned(), resolve: self.is_resolved, ..Selection::default() };
        LiveBuilder {
            client: self.clone(),
            selection,
            cache: None,
            caches_secrets: false,
            shape: Shape::Flat,
            instance: InstanceName::default(),
            restart_keys: Vec::new(),
            value: PhantomData,
        }
    }
}

/// The options of a live view. See [`Client::live`].
#[must_use]
pub struct LiveBuilder<T> {
    client: Client,
    selection: Selection,
    cache: Option<Arc<dyn CacheFile>>,
    caches_secrets: bool,
    shape: Shape,
    instance: InstanceName,
    restart_keys: Vec<String>,
    value: PhantomData<fn() -> T>,
}

impl<T: DeserializeOwned> LiveBuilder<T> {
    /// Selects only the keys with this prefix. The prefix remains part of the field names.
    pub fn with_prefix(mut self, prefix: &str) -> Self {
        prefix.clone_into(&mut self.selection.prefix);
        self
    }

    /// Leaves out what the namespace inherits.
    pub fn own(mut self) -> Self {
        self.selection.own = true;
        self
    }

    /// Nests the keys like `confman render --nested`: `pool.size` is the field `size` of the field `pool`. The key `a`
    /// beside `a.b` then fits no type.
    pub fn nested(self) -> Self {
        LiveBuilder { shape: Shape::Nested, ..self }
    }

    /// Keeps the last good entries in a file of `real::cache_file`. The view starts from it if no current node
    /// responds in time, and no stale node has newer entries. It waits for a fifteenth of the client's timeout, and for
    /// up to half of it if earlier starts have found the cluster slow or silent.
    pub fn with_cache(self, cache: Arc<dyn CacheFile>) -> Self {
        LiveBuilder { cache: Some(cache), ..self }
    }

    /// Lets the cache keep secrets, in plain text. A cache that lacks a secret starts nothing.
    pub fn with_cached_secrets(self) -> Self {
        LiveBuilder { caches_secrets: true, ..self }
    }

    /// Names the instance. The default is `CONFMAN_INSTANCE`, or else the name of the host. Processes with the same name
    /// get the same values.
    pub fn with_instance(mut self, name: &str) -> Self {
        self.instance.name = Some(name.to_owned());
        self
    }

    /// Adds a label to those of `CONFMAN_INSTANCE_LABELS`. A stage can select its canaries by labels.
    pub fn with_label(mut self, name: &str, value: &str) -> Self {
        self.instance.labels.insert(name.to_owned(), value.to_owned());
        self
    }

    /// Names the keys that the application reads only at its start, like `db.*` or `listen`. A star stands for any text, and
    /// a pattern also covers the keys below it. After a change of one, the instance is outdated until its restart, and a
    /// rollout waits for that.
    pub fn with_restart_keys(mut self, patterns: impl IntoIterator<Item = impl Into<String>>) -> Self {
        self.restart_keys.extend(patterns.into_iter().map(Into::into));
        self
    }

    /// Reads the first value. The view changes only while [`LiveUpdates::run`] is running.
    pub async fn start(self) -> Result<(Live<T>, LiveUpdates<T>), LiveError> {
        let feed = Feed::new(&self.client, self.selection, self.cache, self.caches_secrets).reporting(self.instance)?;
        let feed = if self.restart_keys.is_empty() { feed } else { feed.with_restart_keys() };
        let reporter = feed.reporter().clone();
        let error = match LiveUpdates::start(feed, self.shape, RestartKeys::new(self.restart_keys)).await {
            Ok(started) => return Ok(started),
            Err(error) => error,
        };
        reporter.ends(false).await;
        Err(error)
    }
}

/// The last good value of a namespace. Cheap to clone.
pub struct Live<T>(Handle, watch::Receiver<Arc<T>>);

// A panic cannot leave a view half changed, because its value is replaced as a whole.
impl<T> UnwindSafe for Live<T> {}
impl<T> RefUnwindSafe for Live<T> {}

/// What a view shares with its updates.
struct Shared {
    reporter: Reporter,
    is_current: AtomicBool,
}

/// Notices a view that is dropped by a panic: it must not say goodbye.
#[derive(Clone)]
struct Handle {
    shared: Arc<Shared>,
}

impl Drop for Handle {
    fn drop(&mut self) {
        self.shared.reporter.notice_panic();
    }
}

impl<T> Clone for Live<T> {
    fn clone(&self) -> Self {
        Live(self.0.clone(), self.1.clone())
    }
}

impl<T> Live<T> {
    /// The current value, which shows one revision. Never waits for the cluster.
    pub fn get(&self) -> Arc<T> {
        self.1.borrow().clone()
    }

    /// Whether the value follows the cluster. It is false after a start from the cache or a stale node, and after an
    /// error that keeps the value from changing, until the view has recovered. It is also false while keys need a restart.
    pub fn is_current(&self) -> bool {
        let follows = self.0.shared.is_current.load(Ordering::Relaxed) && self.1.has_changed().is_ok();
        follows && self.needs_restart().is_empty()
    }

    /// The [restart keys](LiveBuilder::with_restart_keys) that have other values than at the start.
    pub fn needs_restart(&self) -> Vec<String> {
        self.0.shared.reporter.needs_restart()
    }

    /// Reports that the application cannot work with the current value. If the value is of a rollout, that is aborted,
    /// and the view returns to the published value, also while the cluster is away. A published value stays.
    ///
    /// All readers of the namespace can see `reason`, so it must quote no secret.
    pub fn reject(&self, reason: &str) {
        self.0.shared.reporter.judges(Err(reason));
    }

    /// Counts a request that the application has served, and whether it has succeeded. A rollout is aborted if its
    /// canaries fail clearly more requests than before, and than the other instances.
    ///
    /// It costs one atomic addition. The next report carries the counts.
    pub fn record(&self, ok: bool) {
        self.0.shared.reporter.record(ok);
    }

    /// Waits for a newer value than this function last returned. `None` if the updates have been dropped.
    pub async fn changed(&mut self) -> Option<Arc<T>> {
        self.1.changed().await.ok()?;
        Some(self.1.borrow_and_update().clone())
    }
}

/// The work that keeps a [`Live`] up to date.
#[must_use = "the view changes only while `run` is running"]
pub struct LiveUpdates<T> {
    feed: Feed,
    sender: watch::Sender<Arc<T>>,
    shared: Arc<Shared>,
    shape: Shape,
    restart_keys: RestartKeys,
    /// The JSON of the current value.
    current: Option<String>,
    /// The warnings of the start.
    warnings: Vec<LiveError>,
}

impl<T: DeserializeOwned> LiveUpdates<T> {
    async fn start(
        mut feed: Feed,
        shape: Shape,
        mut restart_keys: RestartKeys,
    ) -> Result<(Live<T>, LiveUpdates<T>), LiveError> {
        let (Start { mut update, source }, reporter) = (feed.start().await?, feed.reporter().clone());
        let mut warnings = Vec::from_iter(match source {
            Source::CurrentNode => None,
            Source::StaleNode(staleness) => Some(LiveError::Client(Error::Unavailable { why: staleness.to_string() })),
            Source::Cache { age } => Some(LiveError::StartedFromCache { age }),
        });
        let (sender, receiver) = watch::channel(Arc::new(match (fit(&reporter, &update, shape), update.published()) {
            (Err(misfit), Some(published)) if update.mark.is_overlay() => {
                warnings.push(misfit);
                update = published.clone();
                fit(&reporter, &update, shape)?
            }
            (value, _) => value?,
        }));
        reporter.starts(&restart_keys.mark(&update, &update.mark));
        reporter.judges(Ok(()));
        warnings.extend(reporter.take_warning());
        warnings.extend(keep::<T>(&reporter, &update, shape, true).await.err());
        let shared = Arc::new(Shared { reporter, is_current: feed.is_current().into() });
        let live = Live(Handle { shared: shared.clone() }, receiver);
        Ok((live, LiveUpdates { feed, sender, shared, shape, restart_keys, current: shape.json(&update), warnings }))
    }

    /// Updates the view until all its clones are dropped, and then says goodbye to the cluster. After an error, it calls
    /// `report` and continues, and the view keeps its value.
    pub async fn run(mut self, mut report: impl FnMut(LiveError)) {
        self.warnings.drain(..).for_each(&mut report);
        while let Some(next) = self.next().await {
            let shown = next.as_ref().map_err(Clone::clone).and_then(|update| self.show(update));
            let Shared { reporter, is_current, .. } = &*self.shared;
            is_current.store(shown.is_ok() && self.feed.is_current() && !reporter.is_stuck(), Ordering::Relaxed);
            let kept = if let Ok(update) = &next {
                keep::<T>(reporter, update, self.shape, shown.is_ok()).await
            } else {
                Ok(())
            };
            shown.err().into_iter().chain(reporter.take_warning()).chain(kept.err()).for_each(&mut report);
            self.feed.pause(UPDATE_PAUSE);
        }
        self.shared.reporter.take_warning().into_iter().for_each(&mut report);
        self.shared.reporter.ends(true).await;
    }

    /// `None` when all clones of the view are dropped.
    async fn next(&mut self) -> Option<Result<Update, LiveError>> {
        match select(pin!(self.feed.next(Duration::ZERO)), pin!(self.sender.closed())).await {
            Either::Left((next, _)) => Some(next),
            Either::Right(_) => None,
        }
    }

    fn show(&mut self, update: &Update) -> Result<(), LiveError> {
        let (json, reporter) = (self.shape.json(update), &self.shared.reporter);
        if json == self.current {
            reporter.continues(&self.restart_keys.mark(update, &update.mark));
            return Ok(());
        }
        let value = Arc::new(fit(reporter, update, self.shape)?);
        reporter.starts(&self.restart_keys.mark(update, &update.mark));
        reporter.judges(Ok(()));
        self.sender.send_replace(value);
        self.current = json;
        Ok(())
    }
}

/// Keeps the published part of an update, if that fits the type.
async fn keep<T: DeserializeOwned>(
    reporter: &Reporter,
    update: &Update,
    shape: Shape,
    fits: bool,
) -> Result<(), LiveError> {
    let is_usable = |it: &&Update| if update.mark.is_overlay() { shape.deserialize::<T>(it).is_ok() } else { fits };
    let Some(published) = update.published().filter(is_usable) else { return Ok(()) };
    reporter.keep(published).await
}

/// The value of an update. If it does not fit, the update is rejected.
fn fit<T: DeserializeOwned>(reporter: &Reporter, update: &Update, shape: Shape) -> Result<T, LiveError> {
    shape.deserialize(update).map_err(|(key, why)| {
        // The text of serde can quote a value of a draft, which not every reader of the namespace may see.
        reporter.rejects(
            &update.mark,
            key.as_deref(),
            if why.starts_with("missing field") { &why } else { "invalid value" },
        );
        LiveError::Misfit(key.map_or_else(|| why.clone(), |key| format!("{key}: {why}")))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `catch_unwind` needs the last two.
    #[test]
    fn a_view_has_all_stable_auto_traits() {
        fn check<T: Send + Sync + Unpin + UnwindSafe + RefUnwindSafe>() {}
        check::<Live<String>>();
        check::<Live<Box<dyn Send + Sync>>>();
    }
}
