//! One client of the load: a connection to a node for reads, and one to the leader for writes.

use std::rc::Rc;

use confman_real::ClientTls;

use super::connection::{Address, Connection, Head};
use super::fanout::Watcher;
use super::load;
use super::requests::{Requests, key};

/// A request is redirected at most this often: once more than necessary if the leader changes in between.
const REDIRECTS_MAX: usize = 2;

/// What all sessions share.
pub struct Target {
    pub nodes: Vec<Address>,
    /// The index of the leader in `nodes`, when the measurement began.
    pub leader: usize,
    /// For nodes with HTTPS. By default, they are verified with the authorities of the system.
    pub tls: Option<ClientTls>,
    /// The header with the API key. Empty if a client certificate replaces the key.
    pub credentials: String,
    pub namespace: String,
    pub consistency: &'static str,
    pub value_bytes: usize,
}

impl Target {
    fn requests(&self, address: &Address) -> Requests {
        let query = format!("consistency={}", self.consistency);
        Requests::new(&address.authority(), &self.credentials, &self.namespace, &query, self.value_bytes)
    }

    async fn connect(&self, address: &Address) -> Result<Connection, String> {
        Connection::open(address, self.tls.as_ref()).await.map_err(|error| error.to_string())
    }
}

/// The connection to one node.
struct Link {
    target: Rc<Target>,
    address: Address,
    requests: Requests,
    connection: Option<Connection>,
}

impl Link {
    fn new(target: &Rc<Target>, address: &Address) -> Link {
        let requests = target.requests(address);
        Link { target: target.clone(), address: address.clone(), requests, connection: None }
    }

    /// Sends a request. After an error, the next one uses a new connection.
    async fn exchange(&mut self, request: impl Fn(&mut Requests) -> &[u8]) -> Result<Head, String> {
        // Taken out, so that a request that is cancelled by its timeout leaves no connection with half a response.
        let mut connection = match self.connection.take() {
            Some(connection) => connection,
            None => self.target.connect(&self.address).await?,
        };
        let head = connection.exchange(request(&mut self.requests)).await.map_err(|error| error.to_string())?;
        if !head.closes {
            self.connection = Some(connection);
        }
        Ok(head)
    }
}

pub struct Session {
    target: Rc<Target>,
    /// Sends reads, and writes too if its node is the leader.
    reads: Link,
    /// Sends writes if the node of `reads` is not the leader.
    writes: Option<Link>,
    /// The index of the node that a write is sent to if the leader does not respond.
    next: usize,
    is_writing: bool,
}

impl Session {
    /// A client that reads from this node, an index in `target.nodes`.
    pub fn new(target: Rc<Target>, node: usize) -> Session {
        let reads = Link::new(&target, &target.nodes[node]);
        let writes = (node != target.leader).then(|| Link::new(&target, &target.nodes[target.leader]));
        Session { next: target.leader, target, reads, writes, is_writing: false }
    }

    fn write_to(&mut self, address: &Address) {
        self.writes = (*address != self.reads.address).then(|| Link::new(&self.target, address));
    }

    /// Like every client, follows redirects. They are a part of the latency.
    async fn write(&mut self, key: u64, value: &str) -> Result<(), String> {
        for _ in 0..=REDIRECTS_MAX {
            let link = self.writes.as_mut().unwrap_or(&mut self.reads);
            let head = link.exchange(|requests| requests.put(key, value)).await?;
            let redirect = head.location.as_deref().and_then(Address::of).filter(|_| head.status == 307);
            match redirect {
                Some(leader) => self.write_to(&leader),
                None => return succeeded(&head),
            }
        }
        Err("redirected too often".to_owned())
    }
}

fn succeeded(head: &Head) -> Result<(), String> {
    if (200..300).contains(&head.status) { Ok(()) } else { Err(format!("status {}", head.status)) }
}

impl load::Session for Session {
    async fn get(&mut self, key: u64) -> Result<(), String> {
        succeeded(&self.reads.exchange(|requests| requests.get(key)).await?)
    }

    async fn put(&mut self, key: u64, value: &str) -> Result<(), String> {
        // Still set if the last write failed, or was cancelled by its timeout.
        if std::mem::replace(&mut self.is_writing, true) {
            // The leader may be down. Any other node knows the new one.
            self.next = (self.next + 1) % self.target.nodes.len();
            let target = self.target.clone();
            self.write_to(&target.nodes[self.next]);
        }
        self.write(key, value).await?;
        self.is_writing = false;
        Ok(())
    }

    async fn list(&mut self, key: u64) -> Result<(), String> {
        succeeded(&self.reads.exchange(|requests| requests.list(key)).await?)
    }
}

/// A stream of the changes of one key.
pub struct Stream {
    target: Rc<Target>,
    node: usize,
    key: u64,
    connection: Option<Connection>,
}

impl Stream {
    pub fn new(target: Rc<Target>, node: usize, key: u64) -> Stream {
        Stream { target, node, key, connection: None }
    }
}

impl Watcher for Stream {
    async fn begin(&mut self) -> Result<(), String> {
        let Target { nodes, credentials, namespace, .. } = &*self.target;
        let (address, key) = (&nodes[self.node], key(self.key));
        let request = format!(
            "GET /api/v1/watch?namespace={namespace}&prefix={key} HTTP/1.1\r\nHost: {}\r\n{credentials}\
             Accept: text/event-stream\r\n\r\n",
            address.authority()
        );
        let mut connection = self.target.connect(address).await?;
        succeeded(&connection.begin(request.as_bytes()).await.map_err(|error| error.to_string())?)?;
        self.connection = Some(connection);
        Ok(())
    }

    async fn next(&mut self) -> Result<(), String> {
        let connection = self.connection.as_mut().ok_or("the watch has not begun")?;
        let mut has_data = false;
        loop {
            let chunk = connection.chunk().await.map_err(|error| error.to_string())?;
            if chunk.is_empty() {
                return Err("the node ended the watch".to_owned());
            }
            // A message without data only has the revision. A large one has several chunks.
            has_data |= chunk.windows(6).any(|text| text == b"\ndata:");
            if has_data && chunk.ends_with(b"\n\n") {
                return Ok(());
            }
        }
    }
}
