//! An application that follows its configuration: with the live view, the feed of `run` and `render`, or Consul's
//! blocking queries. Its process crashes now and then, and only its cache file remains. In a run with rollouts, a feed is
//! an instance too, and some values of an overlay kill it.

use std::cmp::Reverse;
use std::io;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use confman_client::{Client, ClientConfig, Feed, LiveError, Selection, Source, Start, Update};
use confman_core::host::{BoxFuture, CacheFile, InstanceName};
use confman_core::wire::Slug;
use futures_util::future::{Either, join, select};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, SliceRandom};
use serde::{Deserialize, Deserializer};
use serde_json::{Value, json};
use tokio::sync::Notify;

use super::library_host::{Wire, client_host};
use super::{Scan, Team};
use crate::cluster::url;
use crate::confidential::ADMIN_KEY;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::model::{Followed, Life, fits};
use crate::plain::Plain;
use crate::runtime::{elapsed, sleep, within};
use crate::schedule::{Application, NAMESPACES, Share};

const FIRST_PLACE: Place = FIRST_CLIENT + 600;
const PATIENCE: Duration = Duration::from_secs(2);
/// How long a blocking query waits. That is much longer than a change may take.
const WAIT: Duration = Duration::from_secs(4);
const PAUSE: Duration = Duration::from_millis(100);
/// On an overlay with this value, a feed dies without a word after a moment. It rejects one with the other.
pub const FATAL: &str = "7";
pub const REFUSED: &str = "25";

/// See the module.
pub struct Program {
    pub name: String,
    pub kind: Application,
    /// The name in its reports. Some applications share one.
    instance: Option<String>,
    /// Whether only values kill it, and its polls are as long as in production.
    is_steady: bool,
    team: Arc<Team>,
    place: Place,
    follows: Followed,
    /// What a client of Consul reads instead.
    tree: String,
    caches_secrets: bool,
    state: Mutex<State>,
    dismissed: Notify,
}

#[derive(Default)]
struct State {
    /// For each process, its values and those of its cache.
    lives: Vec<[Life; 2]>,
    /// What the running process holds.
    value: Option<Value>,
    /// The last error or restart.
    trouble: Option<(Duration, String)>,
    /// Whether a read was refused since the last value, because a reference is broken.
    is_unresolved: bool,
    cache: Option<Vec<u8>>,
}

/// The type of the live view.
struct Settings(Value);

impl<'de> Deserialize<'de> for Settings {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Settings, D::Error> {
        Some(Value::deserialize(from)?).filter(fits).map(Settings).ok_or(serde::de::Error::custom("out of range"))
    }
}

impl CacheFile for Program {
    fn read(&self) -> BoxFuture<'_, io::Result<Vec<u8>>> {
        Box::pin(async { self.state().cache.clone().ok_or(io::ErrorKind::NotFound.into()) })
    }

    fn replace(&self, content: Vec<u8>) -> BoxFuture<'_, io::Result<()>> {
        Box::pin(async {
            sleep(PAUSE / 20).await;
            let mut state = self.state();
            state.lives.last_mut().into_iter().for_each(|[_, cache]| cache.values.extend(self.cached(&content)));
            state.cache = Some(content);
            Ok(())
        })
    }
}

impl Program {
    pub fn new(number: u64, kind: Application, team: &Arc<Team>) -> Program {
        let (name, rng) = (format!("application {number} ({kind:?})"), &mut team.rng(&format!("application/{number}")));
        // The first namespaces have the most ancestors.
        let namespace = NAMESPACES[rng.random_range(0..team.workload.namespaces.min(2))];
        let (prefix, is_effective) = (if rng.random_bool(0.2) { "k" } else { "" }, rng.random_bool(0.85));
        let end = ["?recurse", "?recurse", "/?recurse", "/k?recurse", "/k0"].choose(rng).expect("there are choices");
        let caches_secrets = rng.random_bool(0.7);
        let resolves = team.workload.has_option(Share::ResolvingApplication, rng);
        Program {
            instance: team.workload.has_rollouts().then(|| format!("app{}", number % 5)),
            is_steady: false,
            name,
            kind,
            team: team.clone(),
            place: FIRST_PLACE + number,
            follows: Followed { namespace, prefix, is_effective, is_typed: kind == Application::Live, resolves },
            tree: format!("/v1/kv/{namespace}{end}"),
            caches_secrets,
            state: Mutex::default(),
            dismissed: Notify::new(),
        }
    }

    /// A feed of a whole namespace that only values kill.
    pub fn steady(number: u64, namespace: &'static str, team: &Arc<Team>) -> Program {
        let follows = Followed { namespace, prefix: "", is_effective: true, is_typed: false, resolves: false };
        Program { follows, is_steady: true, ..Program::new(number, Application::Feed, team) }
    }

    /// Makes the process of a feed say goodbye. A steady one does not return.
    pub fn dismiss(&self) {
        self.dismissed.notify_one();
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no panic under this lock")
    }

    pub fn value(&self) -> Option<Value> {
        self.state().value.clone()
    }

    /// The time and the text of its last error or restart.
    pub fn trouble(&self) -> Option<(Duration, String)> {
        self.state().trouble.clone()
    }

    /// Whether it reads only every few seconds. A feed without polls does that while a reference is broken.
    pub fn pauses(&self) -> bool {
        self.instance.is_none() && self.state().is_unresolved
    }

    pub fn lives(&self) -> Vec<Life> {
        self.state().lives.concat()
    }

    /// The request for what it follows.
    pub fn path(&self) -> String {
        if self.kind == Application::Consul { self.tree.clone() } else { self.follows.path() }
    }

    /// What it must come to hold. `None` if it has to keep what it has.
    pub async fn wanted(&self, scan: Scan<'_>) -> Option<Value> {
        let get = async |plain: Plain| plain.send(scan.cluster, self.place, scan.node, ADMIN_KEY).await;
        if self.kind == Application::Consul {
            return get(Plain::get(&self.tree))
                .await
                .filter(|told| told.index.is_some())
                .map(|told| consul_keys(&told.body));
        }
        let path =
            format!("/api/v1/namespaces/{}?consistency=linearizable", self.follows.namespace.replace('/', "%2F"));
        get(Plain::get(path)).await.filter(|told| told.status == 200)?;
        self.follows.value_of_list(&scan.items(&self.follows.path()).await.ok()?).filter(fits)
    }

    /// Runs one process after the other, until it is aborted.
    pub async fn runs(self: Arc<Self>) {
        let rng = &mut self.team.rng(&self.name);
        if self.kind == Application::Consul {
            return self.queries(rng).await;
        }
        loop {
            let life = self.team.cluster.schedule().pause(rng.random_range(1..6_000));
            let is_confined = rng.random_bool(0.4) && !self.team.is_over();
            let client = self.client(is_confined, rng);
            let crash = Box::pin(async {
                sleep(life).await;
                if self.team.is_over() && !is_confined {
                    std::future::pending().await
                }
                if self.instance.is_some() && !self.follows.is_typed && life.as_millis().is_multiple_of(2) {
                    self.dismiss();
                    sleep(PAUSE).await;
                }
            });
            self.begins();
            let process = Box::pin(async {
                let ended = if self.follows.is_typed { self.views(client).await } else { self.feeds(client).await };
                ended.unwrap_or_else(|error| self.suffers(error));
            });
            select(crash, process).await;
            self.state().value = None;
            sleep(PAUSE).await;
        }
    }

    /// It knows all machines, in a new order. A confined one has only the node that lags most, as in a partition.
    fn client(&self, is_confined: bool, rng: &mut StdRng) -> Client {
        let cluster = &self.team.cluster;
        let mut nodes = cluster.world().nodes();
        nodes.shuffle(rng);
        if is_confined {
            nodes.sort_by_key(|node| Reverse(cluster.node(*node).map(|(_, it)| Reverse(it.observe().applied))));
            nodes.truncate(1);
        }
        // A cache belongs to the clients that share an address with it. Nothing listens at this one.
        let config = ClientConfig::new(nodes.into_iter().map(url).chain(["http://nowhere.test".to_owned()]))
            .expect("these are addresses");
        let wire = Mutex::new(Wire { hurries: self.instance.is_some() && !self.is_steady, ..Wire::default() });
        let host = client_host(cluster, self.place, (cluster.world().seed, self.name.clone()), Arc::new(wire));
        Client::new(config.with_key(ADMIN_KEY).with_timeout(PATIENCE), host)
    }

    fn begins(&self) {
        self.suffers("it starts");
        let mut state = self.state();
        let values = Vec::from_iter(state.cache.as_ref().and_then(|file| self.cached(file)));
        let names = [(self.name.clone(), self.instance.clone()), (format!("the cache of {}", self.name), None)];
        state.lives.push(names.map(|(name, instance)| Life {
            name,
            instance,
            follows: self.follows,
            values: values.clone(),
        }));
    }

    /// The value in a cache file, unless it lacks a secret.
    fn cached(&self, file: &[u8]) -> Option<(Duration, Value)> {
        let content = &serde_json::from_slice::<Value>(file).ok()?["content"];
        let entries = content["entries"].as_array().filter(|_| content["withheld"] == json!([]))?;
        Some((elapsed(), self.follows.value(entries)))
    }

    fn holds(&self, value: Value) {
        let mut state = self.state();
        state.lives.last_mut().into_iter().for_each(|[life, _]| life.values.push((elapsed(), value.clone())));
        state.value = Some(value);
        state.is_unresolved = false;
    }

    fn suffers(&self, error: impl ToString) {
        self.state().trouble = Some((elapsed(), error.to_string()));
    }

    async fn views(self: &Arc<Self>, client: Client) -> Result<(), LiveError> {
        let client = if self.follows.resolves { client.resolved() } else { client };
        let builder = client.live(self.follows.namespace).with_prefix(self.follows.prefix).with_cache(self.clone());
        let builder = if self.follows.is_effective { builder } else { builder.own() };
        let builder = builder.with_instance(self.instance.as_ref().unwrap_or(&self.name)).with_label("zone", "a");
        let (mut live, updates) =
            if self.caches_secrets { builder.with_cached_secrets() } else { builder }.start().await?;
        let reads = async {
            let mut next: Option<Arc<Settings>> = Some(live.get());
            while let Some(settings) = next {
                self.holds(settings.0.clone());
                next = live.changed().await;
            }
        };
        join(reads, updates.run(|error| self.suffers(error))).await;
        Ok(())
    }

    async fn feeds(self: &Arc<Self>, client: Client) -> Result<(), LiveError> {
        let Followed { namespace, prefix, is_effective, resolves, .. } = self.follows;
        let selection = Selection {
            namespace: namespace.to_owned(),
            prefix: prefix.to_owned(),
            is_exact: false,
            own: !is_effective,
            resolve: resolves,
        };
        let mut feed = Feed::new(&client, selection, Some(self.clone()), self.caches_secrets);
        if self.instance.is_some() {
            let mut own = InstanceName::default();
            own.name.clone_from(&self.instance);
            feed = feed.reporting(own)?;
        }
        let (Start { update, source }, reporter) = (feed.start().await?, feed.reporter().clone());
        if matches!(source, Source::Cache { .. }) {
            self.team.cluster.world().trace.count("feeds started from their cache");
        }
        let is_dismissed = matches!(
            select(Box::pin(self.follows_feed(feed, update)), pin!(self.dismissed.notified())).await,
            Either::Right(_)
        );
        if is_dismissed {
            reporter.ends(true).await;
            if self.is_steady {
                std::future::pending().await
            }
        }
        Ok(())
    }

    /// Returns when a value has killed the process.
    async fn follows_feed(&self, mut feed: Feed, mut update: Update) {
        loop {
            let (Update { entries, mark, .. }, reporter) = (&update, feed.reporter());
            let has = |value| entries.iter().any(|it| it.value == value && Some(&it.revision) == mark.rollout.as_ref());
            self.holds(self.follows.value(json!(entries).as_array().into_iter().flatten()));
            if let Some(published) = update.published() {
                // It only warns of secrets that the cache lacks.
                let _ = reporter.keep(published).await;
            }
            reporter.starts(mark);
            reporter.judges(if has(REFUSED) { Err("refused") } else { Ok(()) });
            if has(FATAL) {
                return drop(within(PAUSE, feed.next(Duration::ZERO)).await);
            }
            update = loop {
                match feed.next(PAUSE / 10).await {
                    Ok(next) => break next,
                    Err(error) => {
                        let is_broken =
                            matches!(&error, LiveError::Client(it) if it.slug() == Some(Slug::InvalidValue));
                        self.state().is_unresolved |= is_broken;
                        self.suffers(error);
                    }
                }
            };
        }
    }

    /// Sends one blocking query after the other, each with the last index. The model checks the responses.
    async fn queries(&self, rng: &mut StdRng) {
        let (cluster, mut index) = (&self.team.cluster, None);
        loop {
            let query =
                Plain::get(&self.tree).asking("stale", rng.random_ratio(1, 4).then_some("")).asking("index", index);
            let query = query.asking("wait", [format!("{}s", WAIT.as_secs())]).with("x-consul-token", ADMIN_KEY);
            let node = *cluster.members().choose(rng).expect("a cluster has nodes");
            match query.within(WAIT + PATIENCE).send(cluster, self.place, node, "").await {
                Some(told) if told.index.is_some() => {
                    index = told.index;
                    self.holds(consul_keys(&told.body));
                }
                told => self.suffers(format!("{:?}", told.map(|told| told.body))),
            }
            sleep(PAUSE / rng.random_range(1..10)).await;
        }
    }
}

/// The keys in a response of Consul, without folders and indexes. An index can grow without a change.
fn consul_keys(body: &Value) -> Value {
    let items = body.as_array().into_iter().flatten();
    let keys = items.filter(|item| item["Key"].as_str().is_some_and(|name| !name.ends_with('/')));
    keys.map(|item| serde_json::json!({ "Key": item["Key"], "Value": item["Value"], "Flags": item["Flags"] })).collect()
}
