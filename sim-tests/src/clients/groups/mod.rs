//! Clients for the laws of reads over several Raft groups. They use `confman::client`, on another node for each
//! request.

mod follower;
mod writer;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use confman::client::{Client, ClientConfig, Consistency, Error};
use confman::wire::{AuditEvent, Slug};
use rand::rngs::StdRng;
use rand::seq::SliceRandom;

use super::library::client_host;
use crate::cluster::{ADMIN_KEY, Cluster, url};
use crate::host::net::FIRST_CLIENT;
use crate::laws::Laws;
use crate::laws::groups::{Cut, Ledger, State};
use crate::runtime::elapsed;
use crate::schedule::NAMESPACES;

pub use follower::Follower;
pub use writer::Writer;

/// The timeout of one operation, over all its attempts.
const PATIENCE: Duration = Duration::from_secs(3);

/// What the clients share. Cheap to clone.
#[derive(Clone)]
pub struct Users {
    pub cluster: Cluster,
    pub laws: Laws,
    /// Whether no history is removed in this run.
    pub keeps_history: bool,
    /// The nodes to ask. By default, all that are in service.
    pub nodes: Option<Vec<u64>>,
    pub seen: Arc<Mutex<Seen>>,
}

/// What is checked at the end of the run, when all writes are known.
#[derive(Default)]
pub struct Seen {
    pub ledger: Ledger,
    pub cuts: Vec<Cut>,
    /// The first pages of audit logs, each of all namespaces or of one.
    pub audits: Vec<(Option<&'static str>, Vec<AuditEvent>)>,
    /// The writers end when this is set.
    pub is_over: bool,
}

impl Users {
    pub fn seen(&self) -> MutexGuard<'_, Seen> {
        self.seen.lock().expect("no panic under this lock")
    }

    /// A client without a session, which asks the nodes in a random order.
    pub fn client(&self, number: u64, consistency: Consistency, rng: &mut StdRng) -> Client {
        let mut nodes = self.nodes.clone().unwrap_or_else(|| self.cluster.in_service());
        nodes.retain(|node| !self.cluster.is_lost(*node) && !self.cluster.has_given_up(*node));
        nodes.shuffle(rng);
        let config = ClientConfig::new(nodes.into_iter().map(url)).expect("these are addresses");
        let config = config.with_key(ADMIN_KEY).with_timeout(PATIENCE).with_consistency(consistency);
        let randomness = (self.cluster.world().seed, format!("client/{number}/groups"));
        Client::new(config, client_host(&self.cluster, FIRST_CLIENT + number, randomness, Arc::default()))
    }

    pub fn violate(&self, law: &'static str, what: String) {
        self.laws.judge(elapsed(), law, Err(what));
    }

    pub fn count(&self, what: &'static str) {
        self.cluster.world().trace.count(what);
    }

    /// The result of a read. It may fail only because of faults, or because its history is gone.
    pub fn accept<T>(&self, law: &'static str, read: Result<T, Error>) -> Option<T> {
        let error = match read {
            Ok(found) => return Some(found),
            Err(error) => error,
        };
        let is_gone = matches!(error.slug(), Some(Slug::Compacted | Slug::CursorExpired)) && !self.keeps_history;
        if !is_gone && !matches!(error, Error::Unavailable { .. }) {
            self.violate(law, format!("a read fails: {error:?}"));
        }
        None
    }
}

/// Reads all namespaces as an export does, or at a time.
pub async fn read_cut(client: &Client, time: Option<String>, page_size: usize) -> Result<Cut, Error> {
    let mut cut = Cut {
        has_namespaces: time.is_none(),
        at: time.unwrap_or_default(),
        state: State::new(),
        includes: BTreeMap::new(),
    };
    let (mut pages, mut paths) = (client.namespaces("").with_page_size(page_size), Vec::new());
    while cut.has_namespaces
        && let Some(page) = pages.next_page().await?
    {
        if cut.at.is_empty() {
            cut.at = page.revision.unwrap_or_default();
        }
        for namespace in page.items {
            if paths.last() >= Some(&namespace.path) {
                return Err(Error::Invalid(format!("{} is listed after {paths:?}", namespace.path)));
            }
            if let Some((_, writer)) = namespace.path.rsplit_once("/of") {
                cut.state.insert((namespace.path.clone(), writer.to_owned()), namespace.description);
            }
            paths.push(namespace.path);
        }
    }
    let listed = NAMESPACES.into_iter().filter(|name| !cut.has_namespaces || paths.iter().any(|path| path == name));
    let lists = listed.map(|name| client.list_at(name, "", &cut.at).map(|pages| pages.with_page_size(page_size).all()));
    let lists = futures_util::future::try_join_all(lists.collect::<Result<Vec<_>, _>>()?).await?;
    cut.state.extend(lists.into_iter().flatten().map(|entry| ((entry.namespace, entry.key), entry.value)));
    Ok(cut)
}
