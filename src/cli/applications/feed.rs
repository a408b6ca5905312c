//! The options that `confman run` and `confman render` share: the entries to follow, and their cache.

use std::path::PathBuf;
use std::time::Duration;

use crate::cli::{Failure, namespaces, output};
use crate::client::{Client, Feed, LiveError, Selection, Source, Start};
use crate::real;
use crate::wire::Entry;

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
    pub fn feed(&self, client: &Client) -> Feed {
        let selection = Selection {
            namespace: self.namespace.clone(),
            prefix: self.prefix.clone(),
            own: self.own,
            resolve: self.resolve,
        };
        Feed::new(client, selection, self.cache.clone().map(real::cache_file), self.cache_secrets)
    }
}

/// What a command that follows changes says at the end of an outage.
pub(super) const RECOVERED: &str = "recovered: receiving changes from a current node again";

/// Reads the first entries, and warns if they may be old.
pub(super) async fn start(feed: &mut Feed) -> Result<Start, Failure> {
    let start = feed.start().await?;
    feed.forget_staleness();
    match &start.source {
        Source::CurrentNode => {}
        Source::StaleNode(staleness) => output::note(&staleness.to_string()),
        Source::Cache { age } => {
            let warning = LiveError::StartedFromCache { age: *age };
            output::note(&format!("{warning}. No current node has responded in time (see --timeout)"));
        }
    }
    Ok(start)
}

/// Waits for the next entries, and reports the end of an outage.
pub(super) async fn next(feed: &mut Feed) -> Result<Vec<Entry>, LiveError> {
    let was_current = feed.is_current();
    let next = feed.next(QUIET_PERIOD).await;
    feed.forget_staleness();
    if feed.is_current() && !was_current {
        output::note(RECOVERED);
    }
    next
}

/// Writes the cache, and warns if it will not help in an outage.
pub(super) async fn keep(feed: &Feed, entries: &[Entry]) {
    match feed.keep(entries).await {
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
