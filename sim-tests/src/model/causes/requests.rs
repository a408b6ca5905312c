//! The other requests that can have influenced a response, although they have changed nothing that it shows.

use std::time::Duration;

use confman_core::base::LogId;

use super::Cause;
use crate::model::request::{Op, Read, Request};
use crate::model::{Answered, Exchange, Model, version_of};

/// The most requests that are told for an idempotency key, and for a wait.
const EACH_MAX: usize = 2;
/// The most characters of a request that are shown.
const TEXT_MAX: usize = 120;
/// A request without a response has waited about this long at most.
const ABANDONED_WITHIN: Duration = Duration::from_secs(5);

/// A request, and what it shares with the one that is explained.
type Related<'a> = (&'a Exchange, String);

impl Model {
    /// The requests that are related to `own`. `report` is the text of the violation.
    pub(super) fn related_requests<'a>(&self, own: &Exchange, all: &'a [Exchange], report: &str) -> Vec<Cause<'a>> {
        let others = Vec::from_iter(all.iter().filter(|other| other.id != own.id && other.began <= own.ended()));
        let mut related = self.with_idempotency_key(own, &others);
        related.extend(that_showed_version(own, &others, report));
        related.extend(that_issued_cursor(own, &others));
        related.extend(with_body(own, &others));
        related.extend(with_same_write(own, &others));
        related.extend(with_wait(own, &others));
        let mut causes: Vec<Cause<'a>> = Vec::new();
        for (other, relation) in related {
            if causes.iter().all(|cause| cause.request != other.id) {
                causes.push(Cause { request: &other.id, line: Some(format!("{relation}: {}", summary(other))) });
            }
        }
        causes
    }

    /// Those with a log entry come first, because the first of them decides the response.
    fn with_idempotency_key<'a>(&self, own: &Exchange, others: &[&'a Exchange]) -> Vec<Related<'a>> {
        let Some(key) = &own.request.idempotency_key else { return Vec::new() };
        let principal = |it: &Exchange| self.secrets.caller(&it.request.credential).map(|caller| &caller.principal);
        let same = others.iter().copied().filter(|other| other.request.idempotency_key.as_ref() == Some(key));
        let mut same = Vec::from_iter(same.map(|other| (other, self.log_entry_of(&other.id))));
        same.sort_by_key(|(other, entry)| (principal(other) != principal(own), entry.is_none(), *entry));
        let relate = |(other, entry): (&'a Exchange, Option<LogId>)| {
            let content = if principal(other) != principal(own) {
                "another principal"
            } else if other.request.op == own.request.op && other.request.condition == own.request.condition {
                "the same content"
            } else {
                "another content"
            };
            let entry = entry.map_or("not in the log".to_owned(), |entry| format!("in the log at {entry}"));
            (other, format!("the same idempotency key with {content}, {entry}"))
        };
        same.into_iter().take(EACH_MAX).map(relate).collect()
    }
}

/// The first response with the version that the report demands.
fn that_showed_version<'a>(own: &Exchange, others: &[&'a Exchange], report: &str) -> Option<Related<'a>> {
    let (version, reason) = report.lines().next()?.split_once("must include ")?.1.split_once(',')?;
    let version: LogId = version.parse().ok()?;
    let shows = |other: &Exchange| other.response.as_ref().and_then(|(_, it)| version_of(it)) == Some(version);
    let is_at_node = |other: &Exchange| other.node == own.node || !reason.contains("this node");
    let earlier = others.iter().copied().filter(|other| other.ended() < own.began && shows(other) && is_at_node(other));
    Some((earlier.min_by_key(|other| other.ended())?, format!("{version} was shown before")))
}

fn that_issued_cursor<'a>(own: &Exchange, others: &[&'a Exchange]) -> Option<Related<'a>> {
    let cursor = own.request.cursor.as_deref()?;
    let issues = |other: &&Exchange| answered(other).is_some_and(|told| told.next_cursor() == Some(cursor));
    Some((others.iter().copied().find(issues)?, "the page with its cursor".to_owned()))
}

/// A node keeps encoded bodies. Returns the first read that got this one there, and the last read of the same thing.
fn with_body<'a>(own: &Exchange, others: &[&'a Exchange]) -> Vec<Related<'a>> {
    let Some(told) = answered(own).filter(|_| !own.request.op.is_write()) else { return Vec::new() };
    let reads = others.iter().copied().filter(|other| other.node == own.node && !other.request.op.is_write());
    // The end of a list has its revision, which is not kept with its items.
    let is_same = |other: Answered| match told.items() {
        [] => !told.body.is_null() && other.body == told.body,
        items => other.items() == items,
    };
    let mut related = Vec::new();
    let mut add = |other: &'a Exchange, what: &str| {
        let key = if other.request.credential == own.request.credential { "" } else { ", with another API key" };
        related.push((other, format!("{what}{key}")));
    };
    if told.status.is_success()
        && let Some(first) = reads.clone().find(|other| answered(other).is_some_and(is_same))
    {
        add(first, "the first response of this node with the same content");
    }
    if let Some(last) = { reads }.rfind(|other| other.request.op == own.request.op) {
        add(last, "the previous read of the same thing on this node");
    }
    related
}

/// Whether a request that began before the end of `own` was still running at its beginning.
fn overlaps(own: &Exchange, other: &Exchange) -> bool {
    match other.response {
        Some((ended, _)) => ended >= own.began,
        None => other.began + ABANDONED_WITHIN >= own.began,
    }
}

/// The last equal write that has raced with this one, on any node. It may have been refused, and so be no write of the story.
fn with_same_write<'a>(own: &Exchange, others: &[&'a Exchange]) -> Option<Related<'a>> {
    let races =
        |other: &&Exchange| own.request.op.is_write() && other.request.op == own.request.op && overlaps(own, other);
    Some((others.iter().copied().rfind(races)?, "the same write at the same time".to_owned()))
}

/// The requests that have waited for the same thing on the same node. Those that ended at the same time come first.
fn with_wait<'a>(own: &Exchange, others: &[&'a Exchange]) -> Vec<Related<'a>> {
    let mut related = Vec::new();
    for other in others.iter().copied().filter(|other| other.node == own.node && overlaps(own, other)) {
        if let Some(wait) = shared_wait(&own.request, &other.request) {
            related.push((other, format!("waiting for {wait} on this node too")));
        }
    }
    related.sort_by_key(|(other, _)| other.ended().abs_diff(own.ended()));
    related.truncate(EACH_MAX);
    related
}

fn shared_wait(one: &Request, other: &Request) -> Option<String> {
    let follows =
        |request: &Request| matches!(request.op, Op::Read(Read::Watch { .. } | Read::Poll { .. } | Read::Tree(_)));
    if one.op.is_write() && other.op.is_write() {
        Some("a commit".to_owned())
    } else if one.is_linearizable && other.is_linearizable {
        Some("a read index".to_owned())
    } else if let Some(version) = one.versions.iter().find(|version| other.versions.contains(version)) {
        Some(version.to_string())
    } else {
        (follows(one) && follows(other)).then(|| "changes".to_owned())
    }
}

fn answered(exchange: &Exchange) -> Option<Answered> {
    exchange.response.as_ref().map(|(_, response)| Answered::of(exchange.node.unwrap_or(0), response))
}

/// A request and its response, in one line.
fn summary(exchange: &Exchange) -> String {
    let response = answered(exchange).map_or("no response".to_owned(), |told| {
        let version = told.version.map(|version| format!(" at {version}")).unwrap_or_default();
        format!("{} {}", told.status.as_u16(), told.slug()).trim_end().to_owned() + &version
    });
    let text = exchange.text.lines().next().unwrap_or_default();
    format!("{text:.TEXT_MAX$} -> {response}")
}
