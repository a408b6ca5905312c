use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use confman_core::base::Monotonic;
use confman_core::host::{Clock, Connection};

/// Much less than 75 s, after which nodes close idle connections by default. If a node closes a connection just when a
/// write is sent, the outcome of the write is unknown.
const IDLE_MAX: Duration = Duration::from_secs(30);
/// Maximum number of idle connections per node.
const IDLE_CONNECTIONS_MAX: usize = 8;

/// Idle connections, by base URL.
pub(super) struct Pool {
    clock: Arc<dyn Clock>,
    idle: Mutex<BTreeMap<String, Vec<Idle>>>,
}

struct Idle {
    connection: Box<dyn Connection>,
    since: Monotonic,
}

impl Pool {
    pub fn new(clock: Arc<dyn Clock>) -> Pool {
        Pool { clock, idle: Mutex::default() }
    }

    /// Takes the most recently used connection that is still open.
    pub fn take(&self, base: &str) -> Option<Box<dyn Connection>> {
        let now = self.clock.now();
        let mut idle = self.lock();
        let connections = idle.get_mut(base)?;
        while let Some(Idle { connection, since }) = connections.pop() {
            if connection.is_open() && now.since(since) < IDLE_MAX {
                return Some(connection);
            }
        }
        None
    }

    /// Returns a connection after the complete response was read.
    pub fn give_back(&self, base: &str, connection: Box<dyn Connection>) {
        if !connection.is_open() {
            return;
        }
        let since = self.clock.now();
        let mut idle = self.lock();
        let connections = idle.entry(base.to_owned()).or_default();
        connections.retain(|one| one.connection.is_open() && since.since(one.since) < IDLE_MAX);
        if connections.len() < IDLE_CONNECTIONS_MAX {
            connections.push(Idle { connection, since });
        }
    }

    /// Closes the idle connections to a node. Behind a load balancer, a new one may lead to a better node.
    pub fn close(&self, base: &str) {
        self.lock().remove(base);
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Vec<Idle>>> {
        self.idle.lock().expect("no holder of this lock can panic")
    }
}
