//! The operators of a run. They change the members, transfer the leadership, and take and restore backups.
//!
//! They use the REST API of the nodes. They do not know the leader, may get no response, and then retry.

use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use axum::http::{Method, Request as HttpRequest, StatusCode};
use bytes::Bytes;
use confman_core::base::LogId;
use confman_core::host::{BoxFuture, File};
use confman_server::node::restore;
use rand::RngExt;
use rand::rngs::StdRng;
use serde_json::json;

use super::{Reply, call};
use crate::cluster::{Cluster, node_of_url};
use crate::confidential::ADMIN_KEY;
use crate::host::net::FIRST_CLIENT;
use crate::laws::members::Asked;
use crate::laws::{Laws, renames, undisturbed};
use crate::runtime::cause::Caused;
use crate::runtime::{Guarded, elapsed, sleep, within};
use crate::schedule::STEP;
use crate::trace::{Member, Trace};
use crate::world::{RESTORED, Stop, World};

const HOPS_MAX: usize = 4;
const STARTS_WITHIN: Duration = Duration::from_millis(300);
/// The place of the operator on the network.
const PLACE: u64 = FIRST_CLIENT + 980;

/// What a node has said about a backup.
#[derive(Clone, Copy)]
pub struct Backup {
    /// That of group 0.
    pub revision: LogId,
    pub is_one_moment: bool,
}

/// How a backup is taken and restored. See [`What::Restore`](crate::schedule::What::Restore).
#[derive(Clone, Copy)]
pub struct RestorePlan {
    pub power_losses: u64,
    pub across_switch: bool,
}

/// Changes the members of a cluster, and takes and restores its backups.
#[derive(Clone)]
pub struct Operator {
    pub cluster: Cluster,
    pub laws: Laws,
    /// The timeout of a request. A change may wait for a node to catch up.
    pub patience: Duration,
}

/// The response that an operator received.
enum Told {
    /// Done, with the log entry of the change if one was needed.
    Done(Option<LogId>),
    /// The leader will complete the change after the new node has caught up.
    Pending,
    /// Definitely not done. A refused request to add or replace a node may have added it as a learner.
    Refused(String),
    /// The member does not exist, so nothing was done.
    NoSuchMember,
    /// It may be done, or be done later.
    Unknown(String),
}

impl fmt::Display for Told {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Told::Done(at) => write!(f, "done at {at:?}"),
            Told::Pending => f.write_str("under way"),
            Told::Refused(why) | Told::Unknown(why) => f.write_str(why),
            Told::NoSuchMember => f.write_str("no such member"),
        }
    }
}

impl Operator {
    fn trace(&self) -> &Trace {
        &self.cluster.world().trace
    }

    /// Requests a change from random nodes until it is done or the time is `until`.
    pub async fn insist(&self, asked: Asked, until: Duration, rng: &mut StdRng) -> bool {
        if self.cluster.schedule().is_undisturbed() {
            // A new node must have started.
            sleep(STARTS_WITHIN).await;
            let node = rng.random_range(1..=self.cluster.schedule().nodes);
            return match self.ask_and_record(node, asked).await {
                told @ (Told::Done(_) | Told::Pending) => matches!(told, Told::Done(_)),
                told => {
                    self.laws.judge(elapsed(), undisturbed::NAME, Err(format!("{asked:?} at node {node}: {told}")));
                    false
                }
            };
        }
        loop {
            if self.ask_once(asked, rng).await {
                return true;
            }
            if elapsed() >= until {
                return false;
            }
            sleep(Duration::from_millis(rng.random_range(20..500))).await;
        }
    }

    /// Requests a change once from a random node. Returns whether it is done.
    pub async fn ask_once(&self, asked: Asked, rng: &mut StdRng) -> bool {
        let mut nodes = self.cluster.in_service();
        // Lost nodes never respond.
        nodes.retain(|node| !self.cluster.is_lost(*node));
        self.ask_at(nodes[rng.random_range(0..nodes.len())], asked).await
    }

    /// The same, from this node.
    pub async fn ask_at(&self, node: u64, asked: Asked) -> bool {
        // If the member to remove does not exist, it is already removed.
        matches!(
            (self.ask_and_record(node, asked).await, asked),
            (Told::Done(_), _) | (Told::NoSuchMember, Asked::Remove { .. })
        )
    }

    async fn ask_and_record(&self, node: u64, asked: Asked) -> Told {
        self.cluster.world().points.begin_operation(STEP);
        self.laws.change_asked(asked);
        let told = self.ask(node, asked).await;
        let what = told.to_string();
        self.trace().of_run("operator", &[("told", Member::Text(&what))], format_args!("{asked:?}"));
        match told {
            Told::Done(Some(at)) => {
                self.trace().count("changes of members done");
                self.laws.change_done(asked, at);
            }
            Told::Refused(_) | Told::NoSuchMember => self.laws.change_refused(asked),
            Told::Done(None) | Told::Pending | Told::Unknown(_) => {}
        }
        told
    }

    /// Requests a change that may be refused. Returns the status and detail of the response.
    pub async fn ask_and_tell(&self, node: u64, asked: Asked) -> String {
        self.ask(node, asked).await.to_string()
    }

    async fn ask(&self, mut node: u64, asked: Asked) -> Told {
        let newcomer = |id: u64| {
            let (peer, url) = (self.cluster.peer_address(id), self.cluster.url(id));
            json!({ "id": id, "peer": peer, "url": url }).to_string()
        };
        let base = "/api/v1/cluster";
        let (method, mut path, body) = match asked {
            Asked::Add { node } => (Method::POST, format!("{base}/members"), newcomer(node)),
            Asked::Remove { node } => (Method::DELETE, format!("{base}/members/{node}"), String::new()),
            Asked::Replace { old, node } => (Method::POST, format!("{base}/members/{old}/replace"), newcomer(node)),
            Asked::Promote { node } => {
                (Method::PUT, format!("{base}/members/{node}"), json!({ "voter": true }).to_string())
            }
            Asked::Lead { node } => (Method::POST, format!("{base}/leader"), json!({ "node": node }).to_string()),
        };
        for _ in 0..HOPS_MAX {
            let request = HttpRequest::builder().method(method.clone()).uri(&path).header("x-api-key", ADMIN_KEY);
            let request = request.header("content-type", "application/json").body(Bytes::from(body.clone()));
            let answer =
                match within(self.patience, call(&self.cluster, PLACE, node, request.expect("sane parts"))).await {
                    Some(Reply::Answer(answer)) => answer,
                    Some(Reply::NotDelivered(why)) => return Told::Refused(why),
                    Some(Reply::Broken) => return Told::Unknown("the connection broke".to_owned()),
                    None => return Told::Unknown("no answer in time".to_owned()),
                };
            if answer.status() != StatusCode::TEMPORARY_REDIRECT {
                return read(&answer);
            }
            let location = answer.headers().get("location").and_then(|location| location.to_str().ok());
            let leads_to = location.and_then(|to| Some((node_of_url(to)?, to.strip_prefix("http://")?.find('/')?, to)));
            let Some((next, at, to)) = leads_to else {
                return Told::Unknown("a redirect that leads nowhere".to_owned());
            };
            (node, path) = (next, to["http://".len() + at..].to_owned());
        }
        Told::Unknown("too many redirects".to_owned())
    }

    /// Takes a backup from a node. Returns it with its content.
    async fn take_backup(&self, node: u64) -> Result<(Backup, Bytes), String> {
        let request = HttpRequest::get("/api/v1/backup").header("x-api-key", ADMIN_KEY).body(Bytes::new());
        match within(self.patience, call(&self.cluster, PLACE, node, request.expect("sane parts"))).await {
            Some(Reply::Answer(answer)) if answer.status() == StatusCode::OK => {
                let revision = answer.headers().get("x-confman-version").and_then(|text| text.to_str().ok());
                let revision = revision.and_then(|text| text.parse().ok()).ok_or("a backup without its revision")?;
                let is_one_moment = !answer.headers().contains_key("x-confman-warning");
                Ok((Backup { revision, is_one_moment }, answer.into_body()))
            }
            Some(Reply::Answer(answer)) => Err(answer.status().to_string()),
            Some(Reply::NotDelivered(why)) => Err(why),
            Some(Reply::Broken) => Err("the connection broke".to_owned()),
            None => Err("no answer in time".to_owned()),
        }
    }

    /// Whether a node knows of a split whose group it does not have yet.
    fn awaits_switch(&self, node: u64) -> bool {
        let Some(groups) = self.cluster.node(node).and_then(|(_, node)| node.groups()) else { return false };
        let registry = groups.registry();
        registry.split.as_ref().is_some_and(|split| !registry.groups.contains_key(&split.group))
    }

    /// Takes a backup from a node, retrying until `until`, and restores it as another cluster. Returns `None` if
    /// there was no backup in time.
    pub async fn restore(
        &self,
        onto: &Cluster,
        from: u64,
        until: Duration,
        plan: RestorePlan,
        rng: &mut StdRng,
    ) -> Option<Backup> {
        let (taken @ Backup { revision, .. }, backup) = loop {
            self.cluster.world().points.begin_operation(STEP);
            match self.take_backup(from).await {
                Ok(_) if plan.across_switch && self.awaits_switch(from) && elapsed() < until => {}
                Ok(taken) => break taken,
                Err(why) if self.cluster.schedule().is_undisturbed() => {
                    self.laws.judge(elapsed(), undisturbed::NAME, Err(format!("a backup of node {from}: {why}")));
                    return None;
                }
                Err(_) if elapsed() >= until => return None,
                Err(_) => sleep(Duration::from_millis(rng.random_range(50..500))).await,
            }
        };
        let bytes = backup.len() as u64;
        let members = [("revision", Member::Text(&revision.to_string())), ("bytes", Member::Number(bytes))];
        self.trace().of_run("backup", &members, format_args!("from node {from}"));
        let world = onto.world();
        if let Err(why) = stage(world, backup).await {
            let what = format!("the backup at {revision} of node {from} could not be laid down: {why}");
            self.laws.judge(elapsed(), crate::laws::restored::NAME, Err(what));
            return None;
        }
        self.laws.judge(elapsed(), renames::NAME, renames::check(RESTORED, &world.disk(RESTORED)));
        onto.stop(RESTORED, Stop::PowerLoss);
        for _ in 0..plan.power_losses {
            onto.start(RESTORED);
            sleep(Duration::from_micros(rng.random_range(0..200_000))).await;
            onto.stop(RESTORED, Stop::PowerLoss);
        }
        onto.start(RESTORED);
        Some(taken)
    }
}

/// Does what `confman restore` does, on the machine [`RESTORED`]. The caller stops that process.
async fn stage(world: &Arc<World>, backup: Bytes) -> Result<(), String> {
    let (process, host) = world.boot(RESTORED);
    let laying = async move { restore::stage(&*host.files, Arc::new(Held(backup))).await };
    let laid = process.tasks().spawn(Caused::new(Guarded::new(laying))).await.map_err(|error| error.to_string())?;
    laid.map_err(|panicked| panicked.0)?.map_err(|error| error.to_string())
}

fn read(answer: &axum::http::Response<Bytes>) -> Told {
    let body: serde_json::Value = serde_json::from_slice(answer.body()).unwrap_or_default();
    let at = || body["revision"].as_str().and_then(|text| text.parse().ok());
    let in_header = || answer.headers().get("x-confman-version")?.to_str().ok()?.parse().ok();
    match answer.status() {
        StatusCode::ACCEPTED => Told::Pending,
        status if status.is_success() => Told::Done(at().or_else(in_header)),
        StatusCode::NOT_FOUND => Told::NoSuchMember,
        status => {
            let why = format!("{status} {}", body["detail"].as_str().unwrap_or_default());
            let is_refused = matches!(status, StatusCode::CONFLICT | StatusCode::SERVICE_UNAVAILABLE);
            if is_refused { Told::Refused(why) } else { Told::Unknown(why) }
        }
    }
}

/// A read-only file in memory.
struct Held(Bytes);

fn read_only() -> BoxFuture<'static, io::Result<()>> {
    Box::pin(std::future::ready(Err(io::Error::other("to be read only"))))
}

impl File for Held {
    fn read_at(&self, offset: u64, len: usize) -> BoxFuture<'static, io::Result<Bytes>> {
        let begin = (offset as usize).min(self.0.len());
        let end = begin.saturating_add(len).min(self.0.len());
        Box::pin(std::future::ready(Ok(self.0.slice(begin..end))))
    }

    fn write_at(&self, _: u64, _: Bytes) -> BoxFuture<'static, io::Result<()>> {
        read_only()
    }

    fn sync(&self) -> BoxFuture<'static, io::Result<()>> {
        read_only()
    }

    fn truncate(&self, _: u64) -> BoxFuture<'static, io::Result<()>> {
        read_only()
    }

    fn len(&self) -> BoxFuture<'static, io::Result<u64>> {
        Box::pin(std::future::ready(Ok(self.0.len() as u64)))
    }
}
