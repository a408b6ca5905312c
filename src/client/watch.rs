use std::collections::VecDeque;
use std::time::Duration;

use confman_core::base::{LogId, Monotonic, VersionVector};
use confman_core::wire::{WatchMessage, WatchPage};
use futures_util::{Stream, stream};

use super::call::{Call, Confirmation};
use super::environments::Shows;
use super::operations::{found, parse};
use super::{Client, Error, path};

/// How long a node may hold a request if nothing changes. Only then can the client notice that the node is cut off.
/// With the search for another node, that has to take less than 10 s.
const LONG_POLL: Duration = Duration::from_secs(4);
/// A caller that drops each poll early never sees a node fail. Its watch changes the node after this time.
const DROPPED_POLLS_MAX: Duration = Duration::from_secs(3);
/// With this timeout, and the long polls around it, an outage is reported within 30 s.
const REPORTING_TIMEOUT_MAX: Duration = Duration::from_secs(12);

/// Receives changes of entries, revision by revision: each change exactly once, and in order. See [`Client::watch`].
pub struct Watch {
    client: Client,
    /// The query parameters that select the entries.
    query: Vec<(&'static str, String)>,
    /// All changes up to this revision were returned.
    position: String,
    /// Changes after `position` that were received, but not returned yet.
    ready: VecDeque<WatchMessage>,
    /// The revision from which to poll next.
    next: String,
    /// A long poll without changes proves nothing: a majority has to confirm the node of the next one.
    confirmation: Confirmation,
    /// No long poll has ended since this time.
    polling_since: Option<Monotonic>,
}

impl Client {
    /// Watches the entries of a namespace, or of all namespaces, whose keys begin with `prefix`. Starts after the
    /// revision `from`, or, without it, now.
    ///
    /// History is kept for a limited time. If `from` is too old, the watch is refused with
    /// [`Slug::Compacted`](confman_core::wire::Slug::Compacted). The same happens to a watch that was not polled for that
    /// long. See [`Error::oldest`].
    pub async fn watch(&self, namespace: Option<&str>, prefix: &str, from: Option<&str>) -> Result<Watch, Error> {
        let parameters = [("namespace", namespace.unwrap_or_default()), ("prefix", prefix)];
        let parameters = parameters.into_iter().filter(|(_, value)| !value.is_empty());
        let query = parameters.map(|(name, value)| (name, value.to_owned())).collect();
        let position = from.unwrap_or_default().to_owned();
        let mut watch = Watch {
            client: self.clone(),
            query,
            next: position.clone(),
            position,
            ready: VecDeque::new(),
            confirmation: Confirmation::BySession,
            polling_since: None,
        };
        watch.poll(Duration::ZERO).await?;
        if from.is_none() {
            // Changes in the first response happened before the watch started.
            watch.ready.clear();
            watch.position.clone_from(&watch.next);
        }
        Ok(watch)
    }

    /// A client for a caller that reports errors and continues. A long timeout would delay the report and the recovery.
    pub(crate) fn reporting_outages(&self) -> Client {
        Client { timeout: self.timeout.min(REPORTING_TIMEOUT_MAX), ..self.clone() }
    }
}

impl Watch {
    /// Waits for the next revision that changes watched entries, and returns all of its changes. After an error, or if
    /// this future was dropped, it can be called again, and continues at the same position on any node.
    ///
    /// The watch leaves a node that is cut off within 10 s. If it finds no current node within the client's timeout,
    /// the error is [`Error::Unavailable`].
    pub async fn next(&mut self) -> Result<WatchMessage, Error> {
        loop {
            if let Some(message) = self.step().await? {
                return Ok(message);
            }
        }
    }

    /// Like [`Watch::next`], with at most one long poll.
    #[doc(hidden)]
    pub async fn step(&mut self) -> Result<Option<WatchMessage>, Error> {
        if self.is_drained() {
            self.long_poll().await?;
        }
        let message = self.ready.pop_front();
        self.position = match &message {
            Some(message) if !self.ready.is_empty() => advanced(&self.position, &message.revision),
            _ => self.next.clone(),
        };
        Ok(message)
    }

    /// See `Client::reporting_outages`.
    #[cfg(feature = "program")]
    #[doc(hidden)]
    pub fn reporting_outages(self) -> Watch {
        Watch { client: self.client.reporting_outages(), ..self }
    }

    /// Whether all received changes were returned.
    #[doc(hidden)]
    pub fn is_drained(&self) -> bool {
        self.ready.is_empty()
    }

    /// The revision up to which all changes were returned. Another watch can continue `from` there. In a watch
    /// over several Raft groups, it has a revision of each, joined by commas.
    pub fn position(&self) -> &str {
        &self.position
    }

    /// The changes as a stream, which ends after the first error.
    pub fn stream(self) -> impl Stream<Item = Result<WatchMessage, Error>> {
        stream::try_unfold(self, |mut watch| async move { Ok(Some((watch.next().await?, watch))) })
    }

    async fn long_poll(&mut self) -> Result<(), Error> {
        let now = self.client.inner.host.clock.now();
        if now.since(*self.polling_since.get_or_insert(now)) >= DROPPED_POLLS_MAX {
            self.client.prefer_next_node();
            // The caller may not wait long enough for a majority.
            (self.polling_since, self.confirmation) = (Some(now), Confirmation::BySession);
        }
        let outcome = self.poll(LONG_POLL).await;
        self.polling_since = None;
        self.confirmation = if self.ready.is_empty() { Confirmation::Required } else { Confirmation::BySession };
        outcome
    }

    /// Requests the changes after `next`.
    async fn poll(&mut self, wait: Duration) -> Result<(), Error> {
        let wait_text = format!("{}ms", wait.as_millis());
        let mut query = vec![("wait", wait_text.as_str())];
        query.extend(self.query.iter().map(|(name, value)| (*name, value.as_str())));
        if !self.next.is_empty() {
            query.push(("from", &self.next));
        }
        let call = Call::read_state(path::with_query("/api/v1/watch", &query));
        let call = Call { long_poll: wait, confirmation: self.confirmation, ..call };
        let shows =
            if self.query.iter().any(|(name, _)| *name == "namespace") { Shows::Namespace } else { Shows::Secrets };
        let WatchPage { events, next, withheld } = parse(&found(self.client.show(call, shows).await?)?, false)?;
        let mut ready = VecDeque::<WatchMessage>::new();
        for event in events {
            match ready.back_mut().filter(|message| message.revision == event.revision) {
                Some(message) => message.events.push(event),
                None => ready.push_back(WatchMessage {
                    revision: event.revision.clone(),
                    events: vec![event],
                    withheld: Vec::new(),
                }),
            }
        }
        if !is_in_order(&self.next, &ready, &next) {
            let what = format!("the changes after {} are out of order", self.next);
            return Err(Error::Unexpected { what, may_have_happened: false });
        }
        // A page does not say at which of its revisions they were withheld.
        match ready.back_mut() {
            Some(last) => last.withheld = withheld,
            None if withheld.is_empty() => {}
            None => ready.push_back(WatchMessage { revision: next.clone(), events: Vec::new(), withheld }),
        }
        // The positions within the page derive from the one that was sent, which may name more groups.
        (self.ready, self.position) = (ready, std::mem::replace(&mut self.next, next));
        Ok(())
    }
}

/// The position after a revision. A watch over several Raft groups has a revision of each as its position.
fn advanced(position: &str, revision: &str) -> String {
    let Some(mut several) = position.parse::<VersionVector>().ok().filter(|position| position.len() > 1) else {
        return revision.to_owned();
    };
    several.extend(revision.parse::<LogId>());
    several.to_string()
}

/// Whether the revisions of each group increase from one position to the next.
fn is_in_order(from: &str, messages: &VecDeque<WatchMessage>, next: &str) -> bool {
    let Ok(next) = next.parse::<VersionVector>() else { return from.is_empty() && messages.is_empty() };
    let mut reached: VersionVector = from.parse().unwrap_or_default();
    for message in messages {
        match message.revision.parse::<LogId>() {
            Ok(revision) if Some(revision) > reached.get(revision.group()) => reached.extend([revision]),
            _ => return false,
        }
    }
    // If `next` were before the last change, that change would be returned twice.
    next.iter().all(|next| Some(next) >= reached.get(next.group()))
}
