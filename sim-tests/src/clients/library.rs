//! Runs Confman's own client, `confman::client`, on the simulated network.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use axum::http::{Request as HttpRequest, Response};
use bytes::Bytes;
use confman::base::{LogId, RequestId};
use confman::client::{Client, ClientConfig, Deleted, Error, Page, Pages, Refusal, RolledBack, Watch, Written};
use confman::host::{BoxFuture, ClientHost, Connection, Entropy, Rng, SendError, Transport};
use confman::wire::{self, Slug};
use serde::de::DeserializeOwned;

use super::answer::{DIFFERENT_GROUPS, compacted, unlike};
use super::transport::{Reply, call};
use super::{
    Became, Change, Changed, Compare, Differs, Heard, Moment, Name, Outcome, PageEnd, Request, Shown, Watched,
};
use crate::cluster::{ADMIN_KEY, Cluster, node_of_url, url};
use crate::host::clock::{ClockSkew, SimClock};
use crate::host::net::Place;
use crate::runtime::{elapsed, within};
use crate::seed::stream;
use crate::world::Incarnation;

/// The precision of the timeout of an operation.
const LATE: Duration = Duration::from_millis(50);

/// A user of the client library: the client with its session, and the data that its transport observed.
pub(super) struct Library {
    cluster: Cluster,
    place: Place,
    seed: u64,
    patience: Duration,
    bearer: bool,
    last: Arc<Mutex<Last>>,
    /// The client, and its preferred node.
    client: Mutex<Option<(u64, Client)>>,
}

/// The node and version of the last response. The client does not expose them.
#[derive(Default)]
pub(super) struct Last {
    node: Option<u64>,
    version: Option<LogId>,
    /// The time of the request.
    asked: Duration,
}

impl Library {
    pub fn new(cluster: Cluster, place: Place, seed: u64, patience: Duration, bearer: bool) -> Library {
        let (last, client) = Default::default();
        Library { cluster, place, seed, patience, bearer, last, client }
    }

    /// The client that prefers this node. Creates a new one if the current client prefers another node.
    fn client(&self, first: u64) -> Client {
        let mut kept = self.client.lock().expect("no panic under this lock");
        if let Some((node, client)) = &*kept
            && *node == first
        {
            return client.clone();
        }
        let others = self.cluster.in_service().into_iter().filter(|node| *node != first);
        let config = ClientConfig::new([first].into_iter().chain(others).map(url)).expect("these are addresses");
        let config = config.with_key(ADMIN_KEY).with_timeout(self.patience);
        let config = if self.bearer { config.as_bearer() } else { config };
        let randomness = (self.seed, format!("client/{}/library/{first}", self.place));
        let client = Client::new(config, client_host(&self.cluster, self.place, randomness, self.last.clone()));
        // Continue the session.
        if let Some(version) = kept.take().and_then(|(_, before)| before.version()) {
            client.seen(&version).expect("a client's version is one");
        }
        *kept = Some((first, client.clone()));
        client
    }

    fn last(&self) -> MutexGuard<'_, Last> {
        self.last.lock().expect("no panic under this lock")
    }

    /// Sends a request with the client. Returns the outcome, and the node that responded.
    pub async fn perform(&self, first: u64, request: &Request, request_id: &str) -> (u64, Outcome) {
        *self.last() = Last::default();
        let began = elapsed();
        let id = RequestId::parse(request_id).expect("the simulator's ids are request ids");
        let client = self.client(first).with_request_id(id);
        let outcome = self.ask(&client, request).await.unwrap_or_else(|error| match error {
            Error::Refused(refusal) if refusal.slug() == Some(Slug::CursorExpired) && request.after().is_some() => {
                Outcome::Refused(refusal.to_string())
            }
            error => refused(error),
        });
        let by = self.last().node.unwrap_or(first);
        // The timeout includes all retries.
        let took = elapsed() - began;
        let is_late = took > self.patience + LATE;
        (by, if is_late { Outcome::Wrong(format!("{took:?}, with a timeout of {:?}", self.patience)) } else { outcome })
    }

    /// Starts a watch on this node, from this revision or from now on.
    pub async fn watch(&self, first: u64, of: &Watched, from: Option<LogId>) -> Result<Watch, Error> {
        let from = from.map(|from| from.to_string());
        self.client(first).watch(of.namespace.as_deref(), &of.prefix, from.as_deref()).await
    }

    /// The node that responded last.
    pub fn who_answered(&self) -> Option<u64> {
        self.last().node
    }

    /// The next message of a watch, or `None` if none arrives in time. Also returns the node and the time of the
    /// request to which it belongs, because one response can contain several messages.
    pub async fn hear(&self, watch: &mut Watch, patience: Duration) -> Option<(u64, Duration, Outcome)> {
        let outcome = within(patience, watch.next()).await?.map_or_else(refused, |message| {
            let events = message.events.into_iter().map(heard_of).collect::<Result<_, _>>();
            let position = watch.position().parse().map_err(|_| format!("a position at {}", watch.position()));
            let heard =
                |events| Ok(self.with_version(|applied| Ok(Outcome::Heard { events, next: position?, applied })));
            events.and_then(heard).unwrap_or_else(Outcome::Wrong)
        });
        let last = self.last();
        Some((last.node.expect("a watch begins with an answer"), last.asked, outcome))
    }

    async fn ask(&self, client: &Client, request: &Request) -> Result<Outcome, Error> {
        Ok(match request {
            Request::Set { name: Name { namespace, key }, value } => {
                self.set(client.set(namespace, key, value, wire::ValueType::default()).await?)
            }
            Request::Delete { name: Name { namespace, key } } => match client.delete(namespace, key).await? {
                Some(deleted) => gone(&deleted),
                None => self.with_version(|revision| Ok(Outcome::Absent { revision })),
            },
            Request::RollBack { name: Name { namespace, key }, to, .. } => {
                match client.rollback(namespace, key, &to.to_string()).await {
                    Ok(RolledBack::Set(written)) => self.set(written),
                    Ok(RolledBack::Deleted(deleted)) => gone(&deleted),
                    Err(error) => self.absent(error)?,
                }
            }
            Request::Txn { compare, changes } => match client.txn(&txn(compare, changes)).await {
                Ok(answer) => committed(&answer),
                Err(error) if error.slug() == Some(Slug::PreconditionFailed) => {
                    let Error::Refused(Refusal { problem: Some(problem), .. }) = error else { return Err(error) };
                    self.with_version(|revision| {
                        let failed = problem.members.get("failed").ok_or("a 412 that does not say what failed")?;
                        Ok(Outcome::NotCommitted { failed: unlike(failed)?, revision })
                    })
                }
                Err(error) => return Err(error),
            },
            Request::Get { name: Name { namespace, key }, at } => {
                let found = match at {
                    None => client.get(namespace, key).await?,
                    Some(at) => client.get_at(namespace, key, &at.to_string()).await?,
                };
                self.with_version(|applied| match found {
                    Some(entry) => Ok(Outcome::Found { entry: shown(entry)?, applied }),
                    None => Ok(Outcome::Absent { revision: applied }),
                })
            }
            Request::List { namespace, prefix, at, limit, after } => {
                let pages = match at {
                    None => client.list(namespace, prefix)?,
                    Some(at) => client.list_at(namespace, prefix, &at.to_string())?,
                };
                let page = next_page(pages, *limit, after).await?;
                self.with_version(|applied| {
                    let items = page.items.into_iter().map(shown).collect::<Result<Vec<_>, _>>()?;
                    let revision = page.revision.as_deref().and_then(|text| text.parse().ok());
                    let revision = revision.ok_or("a list without revision")?;
                    Ok(Outcome::Listed { items, revision, applied, next: page.cursor })
                })
            }
            Request::History { name: Name { namespace, key }, limit, after } => {
                match next_page(client.history(namespace, key)?, *limit, after).await {
                    Ok(page) => self.with_version(|applied| {
                        let states = page.items.into_iter().map(became).collect::<Result<Vec<_>, _>>()?;
                        Ok(Outcome::Remembered { states, applied, next: page.cursor })
                    }),
                    Err(error) => self.absent(error)?,
                }
            }
            Request::File { .. } | Request::Watch { .. } => unreachable!("the client has its own ways to these"),
            Request::Diff { namespace, from, to, limit, after } => {
                let until = to.map_or_else(String::new, |to| to.to_string());
                let page = next_page(client.diff(namespace, &from.to_string(), &until)?, *limit, after).await?;
                self.with_version(|applied| {
                    let items = page.items.into_iter().map(differs).collect::<Result<Vec<_>, _>>()?;
                    // The client does not return the compared revisions.
                    let known = |moment| if let Moment::Revision(revision) = moment { Some(revision) } else { None };
                    let (from, to) = match after {
                        Some(after) => (after.from, Some(after.revision)),
                        None => (known(*from), to.map_or(Some(applied), known)),
                    };
                    Ok(Outcome::Compared { items, from, to, applied, next: page.cursor })
                })
            }
        })
    }

    fn set(&self, written: Written<wire::Entry>) -> Outcome {
        self.with_version(|told| {
            let entry = shown(written.now)?;
            if told != entry.revision {
                return Err(format!("X-Confman-Version {told} and revision {}", entry.revision));
            }
            Ok(Outcome::Set { revision: told, created: written.created, version: entry.version })
        })
    }

    /// Converts an error that means that something does not exist.
    fn absent(&self, error: Error) -> Result<Outcome, Error> {
        match error.slug() {
            Some(Slug::NotFound) => Ok(self.with_version(|revision| Ok(Outcome::Absent { revision }))),
            _ => Err(error),
        }
    }

    fn with_version(&self, outcome: impl FnOnce(LogId) -> Result<Outcome, String>) -> Outcome {
        let version = self.last().version.ok_or("no X-Confman-Version".to_owned());
        version.and_then(outcome).unwrap_or_else(Outcome::Wrong)
    }
}

/// The outcome that an error of the client means.
pub(super) fn refused(error: Error) -> Outcome {
    match error {
        Error::Refused(Refusal { problem: Some(problem), .. }) if problem.slug() == Some(Slug::Compacted) => {
            compacted(&problem.members.into()).unwrap_or_else(Outcome::Wrong)
        }
        Error::Refused(refusal) if refusal.slug() == Some(Slug::DifferentGroups) => {
            Outcome::Refused(format!("422 {DIFFERENT_GROUPS}"))
        }
        Error::Unavailable { why } => Outcome::Refused(why),
        Error::OutcomeUnknown { why } => Outcome::Unknown(why),
        Error::Invalid(_) | Error::Refused(_) | Error::Unexpected { .. } => Outcome::Wrong(error.to_string()),
    }
}

async fn next_page<T: DeserializeOwned>(
    pages: Pages<T>,
    limit: u64,
    after: &Option<PageEnd>,
) -> Result<Page<T>, Error> {
    let pages = pages.with_page_size(limit as usize);
    let mut pages = match after {
        Some(PageEnd { cursor, .. }) => pages.after(cursor.clone()),
        None => pages,
    };
    let none = || Error::Unexpected { what: "no page where one was asked for".to_owned(), may_have_happened: false };
    pages.next_page().await?.ok_or_else(none)
}

fn txn(compare: &[Compare], changes: &[Change]) -> wire::TxnRequest {
    let compare = compare.iter().map(|Compare { name, revision }| wire::Compare {
        namespace: name.namespace.clone(),
        key: name.key.clone(),
        revision: revision.map(|revision| revision.to_string()),
    });
    let ops = changes.iter().map(|Change { name, value }| {
        let (namespace, key) = (name.namespace.clone(), name.key.clone());
        match value.clone() {
            Some(value) => wire::TxnOp::Set { namespace, key, value, value_type: wire::ValueType::default() },
            None => wire::TxnOp::Delete { namespace, key },
        }
    });
    wire::TxnRequest { compare: compare.collect(), ops: ops.collect() }
}

fn committed(answer: &wire::TxnAnswer) -> Outcome {
    let results = answer.results.iter().map(|result| match (result.outcome, result.version) {
        (wire::TxnOutcome::Created | wire::TxnOutcome::Set, Some(version)) => Some(Changed::Set { version }),
        (wire::TxnOutcome::Deleted, None) => Some(Changed::Deleted),
        (wire::TxnOutcome::Absent, None) => Some(Changed::Absent),
        _ => None,
    });
    match (answer.revision.parse(), results.collect()) {
        (Ok(revision), Some(results)) => Outcome::Committed { revision, results },
        _ => Outcome::Wrong(format!("a transaction came to {answer:?}")),
    }
}

fn gone(deleted: &Deleted) -> Outcome {
    match deleted.revision.parse() {
        Ok(revision) => Outcome::Deleted { revision },
        Err(_) => Outcome::Wrong(format!("deleted at {}", deleted.revision)),
    }
}

fn became(state: wire::HistoryItem) -> Result<Became, String> {
    let revision = state.revision.parse().map_err(|_| format!("a state of revision {}", state.revision))?;
    let to = match (state.deleted, state.value, state.version) {
        (true, None, None) => None,
        (false, Some(value), Some(version)) => {
            let name = Name { namespace: state.namespace, key: state.key };
            Some(Shown { name, value, version, revision, updated: state.updated_at })
        }
        _ => return Err(format!("a state at {revision} that is neither there nor deleted")),
    };
    Ok(Became { revision, to })
}

fn heard_of(event: wire::WatchEvent) -> Result<Heard, String> {
    let revision = event.revision.parse().map_err(|_| format!("an event of revision {}", event.revision))?;
    let name = Name { namespace: event.namespace, key: event.key };
    let (entry, previous) = (event.entry.map(shown).transpose()?, event.previous.map(shown).transpose()?);
    Ok(Heard { name, revision, entry, previous })
}

fn differs(item: wire::DiffItem) -> Result<Differs, String> {
    let (before, after) = (item.before.map(shown).transpose()?, item.after.map(shown).transpose()?);
    Ok(Differs { key: item.key, before, after })
}

fn shown(entry: wire::Entry) -> Result<Shown, String> {
    let revision = entry.revision.parse().map_err(|_| format!("an entry of revision {}", entry.revision))?;
    let name = Name { namespace: entry.namespace, key: entry.key };
    Ok(Shown { name, value: entry.value, version: entry.version, revision, updated: entry.updated_at })
}

struct SimTransport {
    cluster: Cluster,
    place: Place,
    last: Arc<Mutex<Last>>,
}

impl Transport for SimTransport {
    fn connect(&self, base: &str) -> BoxFuture<'_, Result<Box<dyn Connection>, String>> {
        let connected = match node_of_url(base) {
            Some(node) => Ok(Box::new(SimConnection {
                cluster: self.cluster.clone(),
                place: self.place,
                node,
                process: self.cluster.node(node).map(|(process, _)| process),
                last: self.last.clone(),
            }) as Box<dyn Connection>),
            None => Err(format!("{base} is none of the simulated nodes")),
        };
        Box::pin(std::future::ready(connected))
    }
}

/// A connection to a process, which ends with it.
struct SimConnection {
    cluster: Cluster,
    place: Place,
    node: u64,
    process: Option<Arc<Incarnation>>,
    last: Arc<Mutex<Last>>,
}

impl Connection for SimConnection {
    fn is_open(&self) -> bool {
        self.process.as_ref().is_some_and(|process| process.is_alive())
    }

    fn send(&mut self, request: HttpRequest<Bytes>) -> BoxFuture<'_, Result<Response<Bytes>, SendError>> {
        let asked = elapsed();
        Box::pin(async move {
            match call(&self.cluster, self.place, self.node, request).await {
                Reply::Answer(answer) => {
                    let version = answer.headers().get("x-confman-version").and_then(|text| text.to_str().ok());
                    let version = version.and_then(|text| text.parse().ok());
                    *self.last.lock().expect("no panic under this lock") =
                        Last { node: Some(self.node), version, asked };
                    Ok(answer)
                }
                Reply::NotDelivered(why) => Err(SendError::NotSent(why)),
                Reply::Broken => Err(SendError::Broken("the connection broke".to_owned())),
            }
        })
    }
}

/// The environment of a client at this place. `seed` and `name` determine its randomness. A client that is created at
/// another time has other randomness. `last` receives the data of the last response.
pub(super) fn client_host(
    cluster: &Cluster,
    place: Place,
    (seed, name): (u64, String),
    last: Arc<Mutex<Last>>,
) -> ClientHost {
    ClientHost {
        transport: Arc::new(SimTransport { cluster: cluster.clone(), place, last }),
        clock: Arc::new(SimClock::new(Arc::new(ClockSkew::default()))),
        entropy: Arc::new(ClientEntropy(seed, format!("{name}/{}", elapsed().as_nanos()))),
    }
}

/// The seed and the name of a client's random streams.
struct ClientEntropy(u64, String);

impl Entropy for ClientEntropy {
    fn fork(&self, label: &'static str) -> Rng {
        let ClientEntropy(seed, name) = self;
        stream(*seed, &format!("{name}/{label}"))
    }
}
