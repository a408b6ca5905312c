//! The polls of a feed that reports.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::{Arc, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use confman_core::host::until;
use confman_core::wire::instance::REPORT_LEVEL;
use confman_core::wire::{Entry, InstanceReport, InstanceValues, Slug};
use futures_util::future::{Either, select};
use http::{Method, Response, StatusCode};

use super::{Feed, Listing, LiveError, Mark, QUIET_PERIOD_WAIT_MAX, Selection, Update, refusal};
use crate::call::{Call, Confirmation};
use crate::error::TOO_OLD;
use crate::exchange::X_CONFMAN_VERSION;
use crate::operations::{found, json, parse};
use crate::{Error, Refusal, path};

/// How long a node may hold a poll. Only then can the client notice that the node is frozen.
const LONG_POLL: Duration = Duration::from_secs(5);
/// How often a feed tries again after a poll was not supported.
const UNSUPPORTED_PAUSE: Duration = Duration::from_secs(30);
/// The format level from which nodes take all members of a report.
const REPORT_LEVEL_MIN: u32 = 6;

enum Polled {
    /// The entries are too large, or a proxy allows only GET.
    Unsupported,
    Unchanged {
        is_stale: bool,
    },
    Changed(Box<Listing>),
}

pub(super) fn call(
    selection: &Selection,
    report: &InstanceReport,
    wait: Duration,
    takes_delta: bool,
) -> Result<Call, Error> {
    let (Selection { namespace, prefix, own, resolve, .. }, time) = (selection, format!("{}ms", wait.as_millis()));
    let flags = [("effective", !own), ("resolve", *resolve), ("required", true), ("delta", takes_delta)].into_iter();
    let mut query = vec![("wait", time.as_str()), ("prefix", prefix)];
    query.extend(flags.filter_map(|(name, is_set)| is_set.then_some((name, "true"))));
    query.retain(|(_, value)| !value.is_empty());
    let read = Call::read_state(path::with_query(&path::below("instances", namespace)?, &query));
    Ok(Call {
        method: Method::POST,
        body: json(report).into(),
        long_poll: wait,
        follows_session: report.seen.is_some(),
        ..read
    })
}

impl Feed {
    /// The current entries. `None` if they have to be read as a list.
    pub(super) async fn poll_at_once(&mut self, confirmation: Confirmation) -> Result<Option<Listing>, Error> {
        let began = self.clock().now();
        if self.polls_from.is_none_or(|from| began < from) {
            return Ok(None);
        }
        if let Polled::Changed(listing) = self.poll(None, self.first_wait, confirmation).await? {
            return Ok(Some(Listing { response_time: self.clock().now().since(began), ..*listing }));
        }
        self.polls_from = Some(began.after(UNSUPPORTED_PAUSE));
        Ok(None)
    }

    /// Waits for a change, and then until none has followed for `quiet_period`. `None` if the feed has to read again.
    pub(super) async fn poll_for_change(&self, seen: String, quiet_period: Duration) -> Result<Option<Listing>, Error> {
        let mut newest = loop {
            self.return_home(&seen).await?;
            match self.poll(Some(&seen), LONG_POLL, Confirmation::BySession).await? {
                Polled::Unchanged { is_stale: false } => {}
                Polled::Changed(listing) if listing.staleness.is_none() => break listing,
                _ => return Ok(None),
            }
        };
        let (clock, deadline) = (self.clock(), self.clock().now().after(QUIET_PERIOD_WAIT_MAX));
        while !quiet_period.is_zero() && clock.now() < deadline {
            let next = self.poll(Some(&newest.update.mark.tag), quiet_period, Confirmation::BySession);
            match until(clock, clock.now().after(2 * quiet_period), next).await {
                Some(Ok(Polled::Changed(listing))) if listing.staleness.is_none() => newest = listing,
                _ => break,
            }
        }
        Ok(Some(Listing { response_time: Duration::from_millis(self.provenance.response_time_ms), ..*newest }))
    }

    /// Sends a report to the home node if that is due. The next poll gets any news again.
    async fn return_home(&self, seen: &str) -> Result<(), Error> {
        if let Some(home) = self.client.take_due_return() {
            let report = InstanceReport { seen: Some(seen.to_owned()), ..self.reporter.next_report().0 };
            self.client.move_to(home, &call(&self.selection, &report, Duration::ZERO, true)?).await;
        }
        Ok(())
    }

    async fn poll(&self, seen: Option<&str>, wait: Duration, confirmation: Confirmation) -> Result<Polled, Error> {
        let end = self.clock().now().after(wait);
        let base = self.base().clone().filter(|base| Some(&*base.tag) == seen);
        let response = loop {
            let (report, outdated) = self.reporter.next_report();
            let report = InstanceReport { seen: seen.map(str::to_owned), ..report };
            // A report that keeps changing must not hold the feed at a frozen node.
            let call = Call {
                confirmation,
                ..call(&self.selection, &report, end.since(self.clock().now()), seen.is_none() || base.is_some())?
            };
            if let Either::Left((response, _)) = select(pin!(self.client.exchange(&call)), pin!(outdated)).await {
                break response;
            }
        };
        let staleness = response.as_ref().ok().and_then(|response| response.extensions().get().cloned());
        let revision = response.as_ref().ok().and_then(version).unwrap_or_default();
        let listing = match response.and_then(found) {
            Ok(response) if response.status() == StatusCode::NO_CONTENT => {
                return Ok(Polled::Unchanged { is_stale: staleness.is_some() });
            }
            Ok(response) if report_level(&response) < Some(REPORT_LEVEL_MIN) => return Err(too_old()),
            Ok(response) => self.listing_of(self.completed(parse(&response, false)?, base.as_deref())).await?,
            Err(Error::Refused(refusal)) if is_unsupported(&refusal) => return Ok(Polled::Unsupported),
            Err(Error::Refused(refusal)) if lacks_polls(&refusal) => return Err(too_old()),
            Err(error) => self.unreadable(error, revision).await?,
        };
        Ok(Polled::Changed(Box::new(Listing { staleness, ..listing })))
    }

    fn base(&self) -> MutexGuard<'_, Option<Arc<InstanceValues>>> {
        self.base.lock().expect("no holder of this lock can panic")
    }

    /// Adds the items that a delta has left out, and keeps the result for the next one.
    fn completed(&self, mut values: InstanceValues, base: Option<&InstanceValues>) -> InstanceValues {
        if let Some((removed, base)) = values.removed.take().zip(base) {
            values.items = patched(&base.items, &values.items, &removed);
        }
        *self.base() = values.withheld.is_empty().then(|| Arc::new(values.clone()));
        values
    }

    /// A refusal with a tag is about the entries, and the feed waits for their next change.
    async fn unreadable(&self, error: Error, revision: String) -> Result<Listing, Error> {
        let Error::Refused(Refusal { problem: Some(problem), .. }) = &error else { return Err(error) };
        let Some(tag) = problem.members.get("tag").and_then(|tag| tag.as_str()) else { return Err(error) };
        let key = problem.members.get("keys").and_then(|keys| keys[0].as_str()).map(str::to_owned);
        let mark = Mark { tag: tag.to_owned(), revision, key, ..Mark::default() };
        if mark.key.as_ref().is_some_and(|broken| !self.selection.needs(broken)) {
            return self.exact_entry(mark.tag).await;
        }
        let update = Update { mark, ..Update::default() };
        let is_missing = error.slug() == Some(Slug::NotFound);
        let problem = if is_missing { LiveError::NotFound(self.selection.namespace.clone()) } else { error.into() };
        Ok(Listing { update, problem: Some(problem), ..Listing::default() })
    }

    /// Reads the one needed entry, after a broken reference of a longer key has made the node refuse the poll.
    async fn exact_entry(&self, tag: String) -> Result<Listing, Error> {
        // The refusal names no revision. A confirmed read is at least as new as its tag.
        let mut listing = match self.read_list(Confirmation::Required).await {
            Ok(listing) => listing,
            Err(error) if error.is_outage() => return Err(error),
            Err(error) => Listing { problem: Some(error.into()), ..Listing::default() },
        };
        listing.update.mark.tag = tag;
        Ok(listing)
    }

    async fn listing_of(&self, values: InstanceValues) -> Result<Listing, Error> {
        let InstanceValues { revision, tag, rollout, withheld, error, items, published, added, published_tag, .. } =
            values;
        let ancestors = values.ancestors;
        // With an error, the response has no items at all.
        let key = withheld.iter().find(|key| error.is_some() || self.selection.needs(key)).cloned();
        // A withheld secret leaves the published entries without a tag. If nobody needs it, they are still usable.
        let lacks_only_unneeded = rollout.is_some() && key.is_none() && !withheld.is_empty();
        let published_tag = published_tag.or(lacks_only_unneeded.then(String::new));
        let incomplete = |key| refusal(Slug::Forbidden, format!("the secret {key} is withheld")).into();
        let problem = match &key {
            None => None,
            Some(key) if rollout.is_some() => {
                Some(error.map_or_else(|| incomplete(key), |why| refusal(Slug::InvalidValue, why).into()))
            }
            // The node says which right is missing.
            Some(key) => Some(match self.client.get_at(&self.selection.namespace, key, &revision).await {
                Err(error) if error.is_outage() => return Err(error),
                Err(error) => error.into(),
                Ok(_) => incomplete(key),
            }),
        };
        let published = published_tag.map(|tag| {
            let entries = patched(&items, &published.unwrap_or_default(), &added.unwrap_or_default());
            let mark = Mark { tag, revision: revision.clone(), ..Mark::default() };
            Box::new(Update { entries, ancestors: ancestors.clone(), mark, ..Update::default() })
        });
        let mark = Mark { tag, revision, rollout, key, ..Mark::default() };
        let update = Update { entries: items, ancestors, mark, published, origin: None };
        Ok(Listing { update, problem, ..Listing::default() })
    }
}

fn patched(old: &[Entry], new: &[Entry], removed: &[String]) -> Vec<Entry> {
    let mut all = BTreeMap::from_iter(old.iter().chain(new).map(|it| (&it.key, it)));
    removed.iter().for_each(|key| _ = all.remove(key));
    all.into_values().cloned().collect()
}

fn version(response: &Response<Bytes>) -> Option<String> {
    Some(response.headers().get(X_CONFMAN_VERSION)?.to_str().ok()?.to_owned())
}

fn report_level(response: &Response<Bytes>) -> Option<u32> {
    response.headers().get(REPORT_LEVEL)?.to_str().ok()?.parse().ok()
}

fn is_unsupported(refusal: &Refusal) -> bool {
    refusal.problem.is_none() || refusal.slug() == Some(Slug::PayloadTooLarge)
}

/// Whether the node or its format level has no polls. The 404 of a missing namespace has a tag.
fn lacks_polls(refusal: &Refusal) -> bool {
    refusal.problem.as_ref().is_some_and(|problem| match problem.slug() {
        Some(Slug::NotFound) => !problem.members.contains_key("tag"),
        slug => slug == Some(Slug::UpgradeInProgress),
    })
}

fn too_old() -> Error {
    refusal(Slug::UpgradeInProgress, TOO_OLD.to_owned())
}
