//! A user of Confman's own client, `confman_client`.
//!
//! The model checks the responses of the nodes, with the session that the library must keep. This file checks what the
//! library makes of them.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use axum::http::Response;
use bytes::Bytes;
use confman_client::{ChangeAction, Client, ClientConfig, Error, Pages, Watch};
use confman_core::base::{LogId, RequestId};
use confman_core::wire::{self, Slug};
use confman_plans::plan::Pace;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::library_host::{Wire, client_host};
use super::{Team, planner};
use crate::cluster::{node_of_url, url};
use crate::confidential::ADMIN_KEY;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::laws::clients;
use crate::model::{self, Answered, Exchange, Moment, Op, Read, Step, Write};
use crate::plain::Plain;
use crate::runtime::{elapsed, within};

/// The precision of the timeout of an operation.
const LATE: Duration = Duration::from_millis(50);
/// The maximum number of pages that it reads.
const PAGES_MAX: usize = 5;

/// See the module.
pub(super) struct Library {
    team: Arc<Team>,
    place: Place,
    patience: Duration,
    wire: Arc<Mutex<Wire>>,
    /// The client, and its preferred node.
    client: Option<(u64, Client)>,
}

impl Library {
    pub fn new(team: &Arc<Team>, number: u64, patience: Duration) -> Library {
        Library { team: team.clone(), place: FIRST_CLIENT + number, patience, wire: Arc::default(), client: None }
    }

    /// The client that prefers this node. A new one continues the session of the one before.
    pub fn client(&mut self, first: u64) -> Client {
        if let Some((_, client)) = self.client.as_ref().filter(|(node, _)| *node == first) {
            return client.clone();
        }
        let cluster = &self.team.cluster;
        let others = cluster.in_service().into_iter().filter(|node| *node != first);
        let config = ClientConfig::new([first].into_iter().chain(others).map(url)).expect("these are addresses");
        let config = config.with_key(ADMIN_KEY).with_timeout(self.patience);
        let config = if self.place.is_multiple_of(2) { config.as_bearer() } else { config };
        let randomness = (cluster.world().seed, format!("client/{}/library/{first}", self.place));
        let client = Client::new(config, client_host(cluster, self.place, randomness, self.wire.clone()));
        if let Some(version) = self.client.replace((first, client.clone())).and_then(|(_, before)| before.version()) {
            client.seen(&version).expect("a client's version is one");
        }
        client
    }

    fn wire(&self) -> MutexGuard<'_, Wire> {
        self.wire.lock().expect("no panic under this lock")
    }

    fn violate(&self, what: String) {
        self.team.laws.judge(elapsed(), clients::LIBRARY, Err(what));
    }

    /// Does what a request asks for, with the options that the library has. Returns the last response, if it has led to
    /// a result. `None` if the library has no such operation, or if that needs `manages`.
    pub async fn perform(&mut self, first: u64, id: &str, plain: &Plain, manages: bool) -> Option<Option<Answered>> {
        let request = model::parse(&plain.to_http(&plain.path, ADMIN_KEY)).filter(model::Request::is_valid)?;
        if request.is_dry_run || request.override_reason.is_some() || request.is_effective || request.takes_duplicates {
            return None;
        }
        let client = self.client(first).with_request_id(RequestId::parse(id).expect("it is visible ASCII"));
        let client = if request.uses_default_stages { client.with_default_stages() } else { client };
        let client = if request.resolves { client.resolved() } else { client };
        Some(match &request.op {
            Op::Write(write) if manages && let Some(told) = Box::pin(self.manage(&client, id, write, plain)).await => {
                told
            }
            Op::Write(write) => self.write(&client, id, write, plain).await?,
            Op::Read(read) => self.read(&client, id, read, request.limit).await?,
        })
    }

    async fn write(&self, client: &Client, id: &str, write: &Write, plain: &Plain) -> Option<Option<Answered>> {
        let body = || plain.body.clone().unwrap_or_default();
        Some(match write {
            Write::Set((namespace, key), ..) => {
                let new = serde_json::from_value(body()).ok()?;
                self.ask(id, true, client.set_entry(namespace, key, &new), |it| Some(json!(it.now))).await
            }
            Write::Delete((namespace, key), _) => self.ask(id, true, client.delete(namespace, key), |_| None).await,
            Write::RollBack((namespace, key), to, _) => {
                self.ask(id, true, client.rollback(namespace, key, &to.to_string()), |_| None).await
            }
            Write::Txn { .. } => {
                let txn: wire::TxnRequest = serde_json::from_value(body()).ok()?;
                self.ask(id, true, client.txn(&txn), |it| Some(json!(it))).await
            }
            Write::SetNamespace { path, description: Some(description), owner: Some(owner), parents: None, .. } => {
                self.ask(id, true, client.set_namespace(path, description, owner), |it| Some(json!(it.now))).await
            }
            Write::DeleteNamespace(path, _) => self.ask(id, true, client.delete_namespace(path), |_| None).await,
            _ => return None,
        })
    }

    /// Most of these writes have no idempotency key. A second attempt would fail where the first one has succeeded.
    async fn manage(&self, client: &Client, id: &str, write: &Write, plain: &Plain) -> Option<Option<Answered>> {
        fn body<T: DeserializeOwned>(plain: &Plain) -> Option<T> {
            serde_json::from_value(plain.body.clone()?).ok()
        }
        let began = elapsed();
        let call = async {
            Some(match write {
                Write::SetQuota { path, .. } => client.set_quota(path, &body(plain)?).await.map(drop),
                Write::DeleteQuota(path) => client.delete_quota(path).await.map(drop),
                Write::CreateKey { .. } => client.create_api_key(&body(plain)?).await.map(drop),
                Write::RotateKey { name, .. } => client.rotate_api_key(name, None).await.map(drop),
                Write::RevokeKey(name) => client.revoke_api_key(name).await.map(drop),
                Write::SetPolicy { path, is_forced, .. } => {
                    client.put_policy(path, &body(plain)?, None, *is_forced).await.map(drop)
                }
                Write::DeletePolicy(path) => client.delete_resource::<wire::Policy>(path).await.map(drop),
                Write::Propose(_) => client.create_change(body(plain)?).await.map(drop),
                Write::Step(id, Step::Publish(digest)) => {
                    client.act_on_change(id, ChangeAction::Publish { digest: digest.clone() }).await.map(drop)
                }
                Write::Step(id, Step::Confirm) => client.act_on_change(id, ChangeAction::Confirm).await.map(drop),
                Write::Step(id, Step::Revert) => client.act_on_change(id, ChangeAction::Revert).await.map(drop),
                _ => return None,
            })
        };
        let result = call.await?;
        self.check_time(id, began);
        Some(self.ask(id, true, std::future::ready(result), |()| None).await)
    }

    /// Makes the plan for the wish in a request, and executes it.
    pub async fn executes(&mut self, first: u64, id: &str, wish: &Plain, is_atomic: bool) {
        let (client, pace) = (self.client(first), if is_atomic { Pace::Atomic } else { Pace::Stream });
        let (wish, trace) = (wish.body.clone().unwrap_or_default(), &self.team.cluster.world().trace);
        if let Err(what) = Box::pin(planner::carry_out(&client, &wish, pace, trace)).await {
            self.violate(model::shorten(&format!("the plan of {id}: {what}\n  {wish}")));
        }
    }

    async fn read(&self, client: &Client, id: &str, read: &Read, limit: usize) -> Option<Option<Answered>> {
        let text = |moment: &Moment| match moment {
            Moment::Time(time) => time.to_string(),
            Moment::Revisions(all) => Vec::from_iter(all.iter().map(ToString::to_string)).join(","),
        };
        let entry = |found: Option<wire::Entry>| found.map(|entry| json!(entry));
        Some(match read {
            Read::Entry { name: (namespace, key), at: None, .. } => {
                self.ask(id, false, client.get(namespace, key), entry).await
            }
            Read::Entry { name: (namespace, key), at: Some(at), .. } => {
                self.ask(id, false, client.get_at(namespace, key, &text(at)), entry).await
            }
            Read::List { filter, .. } => {
                let pages = match &filter.at {
                    Some(at) => client.list_at(&filter.namespace, &filter.prefix, &text(at)),
                    None => client.list_with_labels(&filter.namespace, &filter.prefix, &filter.labels),
                };
                self.turn(id, pages.ok()?, limit).await
            }
            Read::History((namespace, key)) => self.turn(id, client.revisions(namespace, key).ok()?, limit).await,
            Read::Diff { namespace, from, to } => {
                let pages = client.diff(namespace, &text(from), &to.as_ref().map(text).unwrap_or_default());
                self.turn(id, pages.ok()?, limit).await
            }
            Read::Audit(namespace, filters) if filters.is_empty() => {
                self.turn(id, client.audit(namespace.as_deref()).ok()?, limit).await
            }
            Read::Namespaces(prefix, _) => self.turn(id, client.namespaces(prefix), limit).await,
            _ => return None,
        })
    }

    /// Returns the first page.
    async fn turn<T: Serialize + DeserializeOwned>(&self, id: &str, pages: Pages<T>, limit: usize) -> Option<Answered> {
        let (mut pages, mut first) = (pages.with_page_size(limit), None);
        for _ in 0..PAGES_MAX {
            let told = self.ask(id, false, pages.next_page(), |page| Some(json!(page?.items))).await;
            let has_more = told.as_ref().is_some_and(|told| told.next_cursor().is_some());
            first = first.or(told);
            if !has_more {
                break;
            }
        }
        first
    }

    /// Awaits one call. `shown` turns its result into the body of the response, or into the items there.
    async fn ask<T>(
        &self,
        id: &str,
        is_write: bool,
        call: impl Future<Output = Result<T, Error>>,
        shown: impl FnOnce(T) -> Option<Value>,
    ) -> Option<Answered> {
        self.take_stale_response();
        let (began, result) = (elapsed(), call.await.map(shown));
        let last = self.wire().last.take();
        let told = self.take_stale_response().or(last).map(|(node, response)| Answered::of(node, &response));
        self.check_time(id, began);
        let is_absent = result.is_ok() && told.as_ref().is_some_and(|told| told.status == 404);
        if is_write && (is_absent || matches!(result, Err(Error::Refused(_) | Error::Unavailable { .. }))) {
            self.team.cluster.history().not_executed(id);
        }
        let is_shown = |shown: &Value, body: &Value| shown == body.get("items").unwrap_or(body);
        match (&result, &told) {
            (Err(Error::Unavailable { .. } | Error::OutcomeUnknown { .. }), _) => return None,
            (Err(Error::Refused(problem)), Some(told))
                if told.status.is_client_error() && told.status == problem.status => {}
            (Ok(None), Some(told)) if told.status == 404 || (is_write && told.status.is_success()) => {}
            (Ok(Some(shown)), Some(told)) if is_shown(shown, &told.body) => {}
            _ => self.violate(model::shorten(&format!("{id} ends with {result:?}, after {told:?}"))),
        }
        if let Some(version) = told.as_ref()?.version {
            self.wire().seen.entry(version.group()).and_modify(|seen| *seen = version.max(*seen)).or_insert(version);
            let all: Vec<LogId> = self.wire().seen.values().copied().collect();
            all.into_iter().for_each(|seen| self.check_session(id, seen));
        }
        told
    }

    fn check_time(&self, id: &str, began: Duration) {
        if elapsed() - began > self.patience + LATE {
            self.violate(format!("{id} has taken {:?}, with a timeout of {:?}", elapsed() - began, self.patience));
        }
    }

    /// Checks that the session includes the version of an earlier result. A read would show that only at a node that lags.
    fn check_session(&self, id: &str, version: LogId) {
        let session = self.client.as_ref().and_then(|(_, client)| client.version()).unwrap_or_default();
        let seen = model::versions(session.split('@').next().unwrap_or_default());
        if !seen.iter().any(|seen| seen.group() == version.group() && *seen >= version) {
            self.violate(format!(
                "the client has returned the state of {version}, and after {id} its session is {session:?}"
            ));
        }
    }

    /// The response that the client has reported as stale since the last call, with its node.
    fn take_stale_response(&self) -> Option<(u64, Response<Bytes>)> {
        let node = node_of_url(&self.client.as_ref()?.1.take_staleness()?.node)?;
        self.wire().last_of.remove_entry(&node)
    }

    /// Waits for a message of a watch. The model checks it as a response to `request` from the position before.
    pub async fn hear(&self, watch: &mut Watch, request: Plain, patience: Duration) -> Result<(), Error> {
        let (plain, began) = (request.asking("from", [watch.position()]), elapsed());
        let heard = within(patience, watch.next()).await.transpose();
        let events = heard.as_ref().ok().and_then(Option::as_ref).map_or(&[][..], |message| &message.events);
        let body = json!({ "events": events, "next": watch.position() }).to_string();
        self.team.cluster.history().add(Exchange {
            id: format!("watcher {}", self.place - FIRST_CLIENT),
            operation: String::new(),
            node: None,
            request: model::parse(&plain.to_http(&plain.path, ADMIN_KEY)).expect("the model knows watches"),
            text: plain.path,
            began,
            response: Some((elapsed(), Response::new(body.into()))),
            events: Vec::new(),
        });
        heard.map(drop)
    }

    /// Whether the position of a watch remains valid after this error.
    pub fn may_resume(&self, error: &Error) -> bool {
        let is_gone = error.slug() == Some(Slug::Compacted);
        if !is_gone && !matches!(error, Error::Unavailable { .. }) {
            self.violate(format!("a watch fails: {error:?}"));
        }
        !is_gone
    }
}
