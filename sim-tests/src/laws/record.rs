//! All requests that reach a node, with their responses. The transport records them, whichever client sends them.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use axum::http::Response;
use bytes::Bytes;
use confman_core::base::{GroupId, LogId, WallTime};

use super::Laws;
use super::applications::Late;
use crate::lookup::Lookup;
use crate::model::{Answered, Credential, Exchange, Life, Op, Read, Write, is_token, version_of};
use crate::runtime::elapsed;

/// The exchanges with one cluster. Cheap to clone.
#[derive(Clone, Default)]
pub struct History {
    inner: Arc<Mutex<Inner>>,
    laws: Laws,
}

#[derive(Default)]
struct Inner {
    exchanges: Vec<Exchange>,
    acknowledged: Vec<LogId>,
    not_executed: Vec<String>,
    lives: Vec<Life>,
    late: Option<Late>,
    /// The credential that has got each ticket.
    tickets: Lookup<String, Credential>,
}

impl History {
    /// These laws check each acknowledged write against the disks.
    pub fn judged_by(laws: Laws) -> History {
        History { inner: Arc::default(), laws }
    }

    pub fn laws(&self) -> &Laws {
        &self.laws
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().expect("no panic under this lock")
    }

    /// Returns the number of the exchange.
    pub fn add(&self, mut exchange: Exchange) -> usize {
        if matches!(exchange.request.op, Op::Write(Write::RotateKeyring { .. })) {
            self.laws.rotation_asked();
        }
        let Inner { exchanges, tickets, .. } = &mut *self.lock();
        if let Some(holder) = exchange.request.ticket.as_ref().and_then(|ticket| tickets.get(ticket)) {
            exchange.request.credential = holder.clone();
        }
        exchanges.push(exchange);
        exchanges.len() - 1
    }

    pub fn respond(&self, number: usize, response: &Response<Bytes>) {
        let mut inner = self.lock();
        let exchange = &mut inner.exchanges[number];
        exchange.response = Some((elapsed(), response.clone()));
        let is_acknowledged =
            exchange.request.op.is_write() && !exchange.request.is_dry_run && response.status().is_success();
        if exchange.request.op == Op::Read(Read::Ticket)
            && let Some(ticket) = Answered::of(0, response).body["ticket"].as_str()
        {
            let holder = exchange.request.credential.clone();
            inner.tickets.insert(ticket.to_owned(), holder);
        }
        if let Some(revision) = version_of(response).filter(|_| is_acknowledged) {
            inner.acknowledged.push(revision);
            self.laws.acknowledged(revision);
        }
    }

    /// Records the times that a node may go by, if they decide about the token of an exchange.
    pub fn add_clocks(&self, number: usize, times: impl FnOnce() -> [WallTime; 2]) {
        let request = &mut self.lock().exchanges[number].request;
        if matches!(&request.credential, Credential::Secret(text) if is_token(text)) {
            request.clocks.extend(times());
        }
    }

    pub fn add_event(&self, number: usize, event: u64) {
        self.lock().exchanges[number].events.push(event);
    }

    /// The client library has told its user that no attempt of an operation has had an effect.
    pub fn not_executed(&self, operation: &str) {
        self.lock().not_executed.push(operation.to_owned());
    }

    /// Adds the processes of an application.
    pub fn add_lives(&self, lives: Vec<Life>) {
        self.lock().lives.extend(lives);
    }

    pub fn add_late(&self, late: Late) {
        self.lock().late = Some(late);
    }

    pub fn applications(&self) -> (Vec<Life>, Option<Late>) {
        let inner = self.lock();
        (inner.lives.clone(), inner.late.clone())
    }

    /// The last requests that a node has received until a time, and has not responded to. The newest is first.
    pub fn unanswered(&self, node: u64, until: Duration, count_max: usize) -> Vec<Exchange> {
        let is_open = |it: &&Exchange| it.node == Some(node) && it.began <= until && it.response.is_none();
        self.lock().exchanges.iter().rev().filter(is_open).take(count_max).cloned().collect()
    }

    /// The revisions of all acknowledged writes.
    pub fn acknowledged(&self) -> Vec<LogId> {
        self.lock().acknowledged.clone()
    }

    /// The newest of them in a group.
    pub fn newest_acknowledged(&self, group: GroupId) -> Option<LogId> {
        self.lock().acknowledged.iter().copied().filter(|revision| revision.group() == group).max()
    }

    /// Ends the history. Returns its exchanges, and the operations that were [not executed](Self::not_executed).
    pub fn end(&self) -> (Vec<Exchange>, Vec<String>) {
        let inner = self.lock();
        (inner.exchanges.clone(), inner.not_executed.clone())
    }
}
