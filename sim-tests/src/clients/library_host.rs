//! The environment of Confman's own client, `confman_client`, on the simulated network.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::http::{Request as HttpRequest, Response};
use bytes::Bytes;
use confman_client::{Client, ClientConfig, Feed, Selection};
use confman_core::base::{GroupId, LogId};
use confman_core::host::{BoxFuture, ClientHost, Connection, Entropy, InstanceName, Rng, SendError, Transport};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;

use super::transport::{Reply, Seen, call};
use crate::cluster::{Cluster, node_of_url, url};
use crate::confidential::ADMIN_KEY;
use crate::host::clock::{ClockSkew, SimClock};
use crate::host::net::Place;
use crate::runtime::elapsed;
use crate::seed::stream;
use crate::world::Incarnation;

/// The timeout of an operator's request, over all its attempts.
const PATIENCE: Duration = Duration::from_secs(3);

/// What the user of a client and its transport tell each other.
#[derive(Default)]
pub(super) struct Wire {
    /// The last response, with its node.
    pub last: Option<(u64, Response<Bytes>)>,
    /// The last response of each node. A read that finds no current node returns one of them.
    pub last_of: BTreeMap<u64, Response<Bytes>>,
    /// The versions that the next reads must include.
    pub seen: BTreeMap<GroupId, LogId>,
    /// Whether the polls of an instance wait less than it asks for, so that a stage fits into a dense run.
    pub hurries: bool,
}

/// A client of an operator, which asks the nodes in a random order.
pub fn admin_client(cluster: &Cluster, place: Place, rng: &mut StdRng) -> Client {
    let mut nodes = cluster.in_service();
    nodes.retain(|node| !cluster.is_lost(*node) && !cluster.has_given_up(*node));
    nodes.shuffle(rng);
    let config = ClientConfig::new(nodes.into_iter().map(url)).expect("these are addresses");
    let randomness = (cluster.world().seed, format!("client/{place}/admin"));
    Client::new(
        config.with_key(ADMIN_KEY).with_timeout(PATIENCE),
        client_host(cluster, place, randomness, Arc::default()),
    )
}

/// The client of `confman status`, with the default timeout.
pub fn status_client(cluster: &Cluster, place: Place, rng: &mut StdRng) -> Client {
    let mut nodes = cluster.members();
    nodes.shuffle(rng);
    let config = ClientConfig::new(nodes.into_iter().map(url)).expect("these are addresses");
    let host = client_host(cluster, place, (rng.random(), "status".to_owned()), Arc::default());
    Client::new(config.with_key(ADMIN_KEY), host)
}

/// The feed of a new process of an instance, with the default timeouts.
pub fn instance_feed(cluster: &Cluster, place: Place, namespace: &str, name: &str, rng: &mut StdRng) -> Feed {
    let mut nodes = cluster.members();
    nodes.shuffle(rng);
    let config = ClientConfig::new(nodes.into_iter().map(url)).expect("these are addresses");
    let host = client_host(cluster, place, (rng.random(), name.to_owned()), Arc::default());
    let client = Client::new(config.with_key(ADMIN_KEY), host);
    let selection = Selection { namespace: namespace.to_owned(), ..Selection::default() };
    let own = InstanceName { name: Some(name.to_owned()), ..InstanceName::default() };
    Feed::new(&client, selection, None, false).reporting(own).expect("the name is valid")
}

struct SimTransport {
    cluster: Cluster,
    place: Place,
    wire: Arc<Mutex<Wire>>,
}

impl Transport for SimTransport {
    fn connect(&self, base: &str) -> BoxFuture<'_, Result<Box<dyn Connection>, String>> {
        let connected = match node_of_url(base) {
            Some(node) => Ok(Box::new(SimConnection {
                cluster: self.cluster.clone(),
                place: self.place,
                node,
                process: self.cluster.node(node).map(|(process, _)| process),
                wire: self.wire.clone(),
            }) as Box<dyn Connection>),
            None => Err(format!("{base} is not a simulated node")),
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
    wire: Arc<Mutex<Wire>>,
}

impl Connection for SimConnection {
    fn is_open(&self) -> bool {
        self.process.as_ref().is_some_and(|process| process.is_alive())
    }

    fn send(&mut self, mut request: HttpRequest<Bytes>) -> BoxFuture<'_, Result<Response<Bytes>, SendError>> {
        let seen = self.wire.lock().expect("no panic under this lock").seen.values().copied().collect();
        request.extensions_mut().insert(Seen(seen));
        if self.wire.lock().expect("no panic under this lock").hurries {
            let uri = request.uri().to_string();
            let waits = uri.split(['?', '&']).find(|it| it.starts_with("wait=") && it.len() > "wait=999ms".len());
            *request.uri_mut() =
                waits.map_or(uri.clone(), |it| uri.replace(it, "wait=300ms")).parse().expect("it is a URI");
        }
        Box::pin(async move {
            match call(&self.cluster, self.place, self.node, request).await {
                Reply::Answer(answer) => {
                    let mut wire = self.wire.lock().expect("no panic under this lock");
                    wire.last = Some((self.node, answer.clone()));
                    wire.last_of.insert(self.node, answer.clone());
                    Ok(answer)
                }
                Reply::NotDelivered(why) => Err(SendError::NotSent(why)),
                Reply::Broken => Err(SendError::Broken("the connection broke".to_owned())),
            }
        })
    }
}

/// The environment of a client at this place. `seed` and `name` determine its randomness. A client that is created at
/// another time has other randomness.
pub(super) fn client_host(
    cluster: &Cluster,
    place: Place,
    (seed, name): (u64, String),
    wire: Arc<Mutex<Wire>>,
) -> ClientHost {
    ClientHost {
        transport: Arc::new(SimTransport { cluster: cluster.clone(), place, wire }),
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
