//! The live view: a namespace as a value of the caller's type, which a watch keeps up to date.

use std::marker::PhantomData;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::future::{Either, select};
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::sync::watch;

use super::feed::{Feed, LiveError, Selection, Source, Start};
use super::{Client, Error};
use crate::host::CacheFile;
use crate::wire::{Entry, ValueType};

/// Changes that follow each other within this time cause one read.
const QUIET_PERIOD: Duration = Duration::from_millis(50);

impl Client {
    /// Prepares a live view of a namespace, with what it inherits. Each key is a field of `T`. An entry of the type
    /// `number`, `boolean` or `json` is that JSON value, and all others are strings.
    ///
    /// ```no_run
    /// # async fn example(client: confman::client::Client) -> Result<(), confman::client::LiveError> {
    /// #[derive(serde::Deserialize)]
    /// struct Settings {
    ///     #[serde(rename = "db.url")]
    ///     db_url: String,
    /// }
    ///
    /// let (settings, updates) = client.live::<Settings>("payments").start().await?;
    /// tokio::spawn(updates.run(|error| eprintln!("configuration: {error}")));
    /// println!("{}", settings.get().db_url);
    /// # Ok(()) }
    /// ```
    pub fn live<T: DeserializeOwned>(&self, namespace: &str) -> LiveBuilder<T> {
        let selection =
            Selection { namespace: namespace.to_owned(), prefix: String::new(), own: false, resolve: self.is_resolved };
        LiveBuilder { client: self.clone(), selection, cache: None, caches_secrets: false, value: PhantomData }
    }
}

/// The options of a live view. See [`Client::live`].
#[must_use]
pub struct LiveBuilder<T> {
    client: Client,
    selection: Selection,
    cache: Option<Arc<dyn CacheFile>>,
    caches_secrets: bool,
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

    /// Keeps the last good entries in a [file](crate::real::cache_file). The view starts from it if no current node
    /// responds in time, and no stale node has newer entries. It waits for a fifteenth of the client's timeout, and for
    /// up to half of it if earlier starts have found the cluster slow or silent.
    pub fn with_cache(self, cache: Arc<dyn CacheFile>) -> Self {
        LiveBuilder { cache: Some(cache), ..self }
    }

    /// Lets the cache keep secrets, in plain text. A cache that lacks a secret starts nothing.
    pub fn with_cached_secrets(self) -> Self {
        LiveBuilder { caches_secrets: true, ..self }
    }

    /// Reads the first value. The view changes only while [`LiveUpdates::run`] is running.
    pub async fn start(self) -> Result<(Live<T>, LiveUpdates<T>), LiveError> {
        let mut feed = Feed::new(&self.client, self.selection, self.cache, self.caches_secrets);
        let Start { entries, source } = feed.start().await?;
        let (sender, receiver) = watch::channel(Arc::new(deserialize(&entries)?));
        let warnings = match source {
            Source::CurrentNode => Vec::from_iter(feed.keep(&entries).await.err()),
            Source::StaleNode(staleness) => {
                let stale = LiveError::Client(Error::Unavailable { why: staleness.to_string() });
                [stale].into_iter().chain(feed.keep(&entries).await.err()).collect()
            }
            Source::Cache { age } => vec![LiveError::StartedFromCache { age }],
        };
        let is_current = Arc::new(AtomicBool::new(feed.is_current()));
        let live = Live(receiver, is_current.clone());
        Ok((live, LiveUpdates { feed, sender, is_current, current: as_json(&entries), warnings }))
    }
}

/// The last good value of a namespace. Cheap to clone.
pub struct Live<T>(watch::Receiver<Arc<T>>, Arc<AtomicBool>);

impl<T> Clone for Live<T> {
    fn clone(&self) -> Self {
        Live(self.0.clone(), self.1.clone())
    }
}

impl<T> Live<T> {
    /// The current value, which shows one revision. Never waits for the cluster.
    pub fn get(&self) -> Arc<T> {
        self.0.borrow().clone()
    }

    /// Whether the value follows the cluster. It is false after a start from the cache or a stale node, and after an
    /// error that keeps the value from changing, until the view has recovered.
    pub fn is_current(&self) -> bool {
        self.1.load(Ordering::Relaxed) && self.0.has_changed().is_ok()
    }

    /// Waits for a newer value than this function last returned. `None` if the updates have been dropped.
    pub async fn changed(&mut self) -> Option<Arc<T>> {
        self.0.changed().await.ok()?;
        Some(self.0.borrow_and_update().clone())
    }
}

/// The work that keeps a [`Live`] up to date.
#[must_use = "the view changes only while `run` is running"]
pub struct LiveUpdates<T> {
    feed: Feed,
    sender: watch::Sender<Arc<T>>,
    is_current: Arc<AtomicBool>,
    /// The JSON of the current value.
    current: String,
    /// The warnings of the start.
    warnings: Vec<LiveError>,
}

impl<T: DeserializeOwned> LiveUpdates<T> {
    /// Updates the view until all its clones are dropped. After an error, it calls `report` and continues, and the view
    /// keeps its value.
    pub async fn run(mut self, mut report: impl FnMut(LiveError)) {
        self.warnings.drain(..).for_each(&mut report);
        loop {
            let next = match select(pin!(self.feed.next(QUIET_PERIOD)), pin!(self.sender.closed())).await {
                Either::Left((next, _)) => next,
                Either::Right(_) => return,
            };
            if let Err(error) = self.update(next).await {
                report(error);
            }
        }
    }

    async fn update(&mut self, next: Result<Vec<Entry>, LiveError>) -> Result<(), LiveError> {
        let published = next.and_then(|entries| self.publish(&entries).map(|()| entries));
        self.is_current.store(published.is_ok(), Ordering::Relaxed);
        self.feed.keep(&published?).await
    }

    fn publish(&mut self, entries: &[Entry]) -> Result<(), LiveError> {
        let json = as_json(entries);
        if json != self.current {
            self.sender.send_replace(Arc::new(deserialize(entries)?));
            self.current = json;
        }
        Ok(())
    }
}

/// A JSON object with one entry on each line, from line 2 on.
fn as_json(entries: &[Entry]) -> String {
    let member = |Entry { key, value, value_type, .. }: &Entry| {
        let value = match value_type {
            // In JSON, a line break can only be white space.
            ValueType::Number | ValueType::Boolean | ValueType::Json => value.replace('\n', " "),
            ValueType::String | ValueType::Yaml => Value::from(value.as_str()).to_string(),
        };
        format!("{}:{value}", Value::from(key.as_str()))
    };
    format!("{{\n{}\n}}", Vec::from_iter(entries.iter().map(member)).join(",\n"))
}

fn deserialize<T: DeserializeOwned>(entries: &[Entry]) -> Result<T, LiveError> {
    serde_json::from_str(&as_json(entries)).map_err(|error| {
        let text = error.to_string();
        let why = text.rsplit_once(" at line ").map_or(text.as_str(), |(why, _)| why);
        let entry = error.line().checked_sub(2).and_then(|index| entries.get(index));
        // serde quotes values. An error without an entry can quote any of them.
        let is_secret = entry.map_or_else(|| entries.iter().any(|entry| entry.secret), |entry| entry.secret);
        let why = if is_secret && !why.starts_with("missing field") { "invalid value" } else { why };
        LiveError::Misfit(entry.map_or_else(|| why.to_owned(), |entry| format!("{}: {why}", entry.key)))
    })
}
