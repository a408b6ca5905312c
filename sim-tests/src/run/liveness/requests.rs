//! The requests of liveness mode. Their clients reach each node without faults, and remember the acknowledged writes.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::time::Duration;

use confman_core::base::{GroupId, LogId};
use futures_util::future::try_join_all;
use serde_json::json;

use crate::clients::{Reply, call};
use crate::cluster::Cluster;
use crate::confidential::ADMIN_KEY;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::laws::liveness::catch_up::ENTRY_BYTES;
use crate::laws::liveness::current::Staleness;
use crate::laws::liveness::service;
use crate::model::{Answered, version_of};
use crate::plain::Plain;
use crate::runtime::{elapsed, sleep, within};
use crate::schedule::{Knobs, Liveness};

/// The client of node `n` is `n` places after this one.
const PLACES: Place = FIRST_CLIENT + 800;
pub(super) const PAUSE: Duration = Duration::from_millis(250);
/// The time that nodes need to pass on what they know.
const HANDLING: Duration = Duration::from_millis(50);
/// The entry that is read. The version of a response shows which writes its node has.
const MARK: &str = "mark";

pub(super) struct Requests<'a> {
    pub cluster: &'a Cluster,
    pub round_trip: Duration,
    /// The size of all writes that may be in a log.
    pub written: Cell<u64>,
    election_timeout_max: Duration,
    namespaces: BTreeMap<GroupId, &'static str>,
    /// In the order of time.
    acknowledged: RefCell<Vec<(Duration, LogId)>>,
    attempts: Cell<u64>,
}

/// The response to an eventual read.
pub(super) struct Shown {
    pub version: LogId,
    /// The true age when the read began, and the one in `X-Confman-Stale-Ms`.
    pub age: Duration,
    pub told: Option<Duration>,
}

impl<'a> Requests<'a> {
    pub fn new(
        cluster: &'a Cluster,
        namespaces: BTreeMap<GroupId, &'static str>,
        knobs: &Knobs,
        plan: &Liveness,
    ) -> Self {
        let [round_trip, election_timeout_max] =
            [plan.round_trip_ms, knobs.election_timeout_ms.1].map(Duration::from_millis);
        let (written, acknowledged, attempts) = Default::default();
        Requests { cluster, round_trip, written, election_timeout_max, namespaces, acknowledged, attempts }
    }

    pub fn groups(&self) -> impl Iterator<Item = GroupId> {
        self.namespaces.keys().copied()
    }

    pub fn bound(&self) -> Duration {
        service::bound(self.election_timeout_max)
    }

    pub fn staleness(&self) -> Staleness {
        let travel = self.cluster.world().net.longest_travel() + self.round_trip + HANDLING;
        Staleness::new(self.election_timeout_max, travel)
    }

    /// The time since the first write of a group after `version` was acknowledged.
    pub fn age(&self, group: GroupId, version: LogId, at: Duration) -> Duration {
        let acknowledged = self.acknowledged.borrow();
        let lacked = acknowledged.iter().find(|(_, it)| it.group() == group && it.index > version.index);
        lacked.map(|(since, _)| at.saturating_sub(*since)).unwrap_or_default()
    }

    /// Repeats a request for as long as a group may be without service.
    pub async fn insist<T>(&self, request: impl AsyncFn() -> Result<T, String>) -> Result<T, String> {
        let give_up_at = elapsed() + self.bound();
        loop {
            match request().await {
                Err(_) if elapsed() < give_up_at => sleep(PAUSE).await,
                done => return done.map_err(|why| format!("after {:?}, {why}", self.bound())),
            }
        }
    }

    /// Creates the entries that are read, and waits until each member serves them.
    pub async fn prepare(&self) -> Result<(), String> {
        for group in self.groups() {
            self.insist(async || self.write(1, group, MARK, 0).await).await?;
            let serves = async |node| self.insist(async || self.read_linearizably(node, group).await).await;
            try_join_all(self.cluster.members().into_iter().map(serves)).await?;
        }
        Ok(())
    }

    async fn send(&self, node: u64, request: &Plain) -> Option<Answered> {
        Box::pin(request.send(self.cluster, PLACES + node, node, ADMIN_KEY)).await
    }

    pub async fn write(&self, node: u64, group: GroupId, key: &str, value_bytes: u64) -> Result<LogId, String> {
        let number = self.attempts.replace(self.attempts.get() + 1);
        let value = format!("{number}{}", ".".repeat(value_bytes as usize));
        let request = Plain::set(&format!("{}/-/{key}", self.namespaces[&group]), &value);
        self.written.set(self.written.get() + value_bytes + ENTRY_BYTES);
        let told = self.send(node, &request).await;
        if told.as_ref().is_some_and(Answered::is_unavailable) {
            self.written.set(self.written.get() - value_bytes - ENTRY_BYTES);
        }
        let revision = success(node, "a write", told)?.version.ok_or("a write has no version")?;
        self.acknowledged.borrow_mut().push((elapsed(), revision));
        Ok(revision)
    }

    /// Gives the cluster its keys for secrets.
    pub async fn write_secret(&self, node: u64, group: GroupId) -> Result<(), String> {
        let path = format!("/api/v1/config/{}/-/secret", self.namespaces[&group]);
        let request = Plain::put(path, json!({ "value": "s", "secret": true }));
        success(node, "a write of a secret", self.send(node, &request).await).map(drop)
    }

    fn mark(&self, group: GroupId) -> Plain {
        Plain::get(format!("/api/v1/config/{}/-/{MARK}", self.namespaces[&group]))
    }

    pub async fn read_linearizably(&self, node: u64, group: GroupId) -> Result<(), String> {
        let request = self.mark(group).asking("consistency", ["linearizable"]);
        success(node, "a linearizable read", self.send(node, &request).await).map(drop)
    }

    pub async fn read(&self, node: u64, group: GroupId) -> Result<Shown, String> {
        let (request, began) = (self.mark(group), elapsed());
        let reply = Box::pin(call(self.cluster, PLACES + node, node, request.to_http(&request.path, ADMIN_KEY)));
        let Some(Reply::Answer(response)) = within(request.patience, reply).await else {
            return Err(format!("node {node} does not respond to an eventual read"));
        };
        success(node, "an eventual read", Some(Answered::of(node, &response)))?;
        let version = version_of(&response).ok_or("a read has no version")?;
        let told = response.headers().get("x-confman-stale-ms").and_then(|ms| ms.to_str().ok()?.parse().ok());
        Ok(Shown { version, age: self.age(group, version, began), told: told.map(Duration::from_millis) })
    }

    pub async fn ready(&self, node: u64) -> Result<(), String> {
        success(node, "/health/ready", self.send(node, &Plain::get("/health/ready")).await).map(drop)
    }

    /// Watches entries of group 0 that nobody writes, for a minute at most.
    pub async fn watch(&self, node: u64, as_stream: bool) {
        let (namespace, minute) = (self.namespaces[&GroupId::MAIN], Duration::from_secs(60));
        let watch =
            Plain::get(format!("/api/v1/watch?namespace={namespace}&prefix=quiet&timeout=400ms")).within(minute);
        self.send(node, &if as_stream { watch.listening(minute) } else { watch.asking("wait", ["55s"]) }).await;
    }
}

fn success(node: u64, request: &str, told: Option<Answered>) -> Result<Answered, String> {
    match told {
        Some(told) if told.status.is_success() => Ok(told),
        Some(told) => Err(format!("node {node} responds to {request} with {} {}", told.status, told.body["detail"])),
        None => Err(format!("node {node} does not respond to {request}")),
    }
}
