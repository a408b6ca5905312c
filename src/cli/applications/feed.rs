//! The options that `confman run` and `confman render` share: the entries to follow, and their cache.

use std::path::PathBuf;
use std::pin::pin;
use std::time::Duration;

use confman_client::{Client, Feed, LiveError, Reporter, Selection, Source, Start, Update};
use confman_core::host::InstanceName;
use futures_util::future::select;
use tokio::sync::watch;
use tokio::task::JoinHandle;

use crate::entries::references;
use crate::{Failure, namespaces, output};

/// Changes that follow each other within this time cause one update: an import is several transactions.
const QUIET_PERIOD: Duration = Duration::from_millis(500);

#[derive(clap::Args)]
pub(super) struct FeedOptions {
    /// The namespace.
    #[arg(long, short, value_name = "NAMESPACE")]
    pub namespace: String,
    /// Use only keys with this prefix. The prefix remains part of the names.
    #[arg(long, value_name = "PREFIX", default_value = "")]
    prefix: String,
    /// Leave out what the namespace inherits.
    #[arg(long)]
    own: bool,
    /// Replace references like ${db.host} with those entries.
    #[arg(long)]
    resolve: bool,
    /// Keep the last good configuration in this file, and start from it if no current node responds.
    #[arg(long, value_name = "FILE", conflicts_with = "min_version")]
    pub cache: Option<PathBuf>,
    /// Keep secrets in the cache, in plain text. A cache that lacks a secret starts nothing.
    #[arg(long, requires = "cache")]
    cache_secrets: bool,
}

impl FeedOptions {
    /// Only a feed that follows changes is an instance.
    pub fn feed(&self, client: &Client, follows: bool) -> Result<Feed, Failure> {
        self.feed_of(client, None, follows)
    }

    /// With a key, the feed follows that entry instead of `--prefix`.
    pub fn feed_of(&self, client: &Client, key: Option<&str>, follows: bool) -> Result<Feed, Failure> {
        let selection = Selection {
            namespace: self.namespace.clone(),
            prefix: key.unwrap_or(&self.prefix).to_owned(),
            is_exact: key.is_some(),
            own: self.own,
            resolve: self.resolve,
        };
        let feed = Feed::new(client, selection, self.cache.clone().map(confman_real::cache_file), self.cache_secrets);
        feed.reporter().log_rejections(|warning| output::note(&warning.to_string()));
        Ok(if follows { feed.reporting(InstanceName::default())? } else { feed })
    }
}

/// What a command that follows changes says at the end of an outage.
pub(super) const RECOVERED: &str = "recovered: receiving changes from a current node again";

/// Reads the first entries, and warns if they may be old.
pub(super) async fn start(feed: &mut Feed) -> Result<Start, Failure> {
    let start = feed.start().await;
    if let Err(LiveError::NotFound(namespace)) = &start {
        namespaces::below::note(feed.client(), namespace).await;
    }
    let start = start?;
    feed.forget_staleness();
    match &start.source {
        Source::CurrentNode => {}
        Source::StaleNode(staleness) => output::note(&staleness.to_string()),
        Source::Cache { age } => {
            let warning = LiveError::StartedFromCache { age: *age };
            output::note(&format!("{warning}. No current node has responded in time (see --timeout)"));
        }
    }
    references::note_left(feed.resolved(&start.update));
    Ok(start)
}

/// A task that ends when this is dropped.
pub(super) struct Task(pub JoinHandle<()>);

impl Drop for Task {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// The newest entries of a feed. That has a task of its own, so that it reports while a command starts or stops.
pub(super) struct Updates {
    newest: watch::Receiver<Update>,
    reporter: Reporter,
    _task: Task,
}

impl Updates {
    /// `tell` gets the errors.
    pub fn of(mut feed: Feed, tell: fn(LiveError)) -> Updates {
        let ((sender, newest), reporter) = (watch::channel(Update::default()), feed.reporter().clone());
        let task = tokio::spawn(async move {
            loop {
                let was_current = feed.is_current();
                let next = feed.next_of_cluster(QUIET_PERIOD).await;
                feed.forget_staleness();
                if feed.is_current() && !was_current {
                    output::note(RECOVERED);
                }
                if let Ok(update) = &next {
                    references::note_left(feed.resolved(update));
                }
                next.map_or_else(tell, |update| drop(sender.send_replace(update)));
            }
        });
        Updates { newest, reporter, _task: Task(task) }
    }

    /// The newest update, or else the last usable entries if an overlay has to be left.
    pub async fn next(&mut self) -> Update {
        let changed = async {
            self.newest.changed().await.expect("the task never ends");
            self.newest.borrow_and_update().clone()
        };
        let update = select(pin!(changed), pin!(self.reporter.retreat())).await.factor_first().0;
        // It may have been rejected while it waited.
        update.published().filter(|_| self.reporter.has_rejected(&update.mark)).cloned().unwrap_or(update)
    }
}

/// Keeps usable entries, and warns if the cache will not help in an outage.
pub(super) async fn keep(reporter: &Reporter, published: &Update) {
    match reporter.keep(published).await {
        Ok(()) => {}
        Err(warning @ LiveError::SecretsNotCached(_)) => output::note(&format!("{warning}. Add --cache-secrets")),
        Err(warning) => output::note(&warning.to_string()),
    }
}

impl From<LiveError> for Failure {
    fn from(error: LiveError) -> Failure {
        match error {
            LiveError::Client(error) => error.into(),
            LiveError::NotFound(namespace) => namespaces::not_found(&namespace),
            LiveError::CacheUnusable { outage, why } => {
                let Failure { what, advice, .. } = Failure::from(outage);
                Failure { advice, ..Failure::unavailable(format!("{what}\nthe cache cannot be used: {why}")) }
            }
            other => Failure::failed(other.to_string()),
        }
    }
}
