//! The ports of a local cluster.
//!
//! A node binds its TCP ports some time after they were chosen, and releases them when it is killed. So `confman dev`
//! holds the UDP port of the same number for as long as it runs, and uses no port whose UDP port it cannot get. The
//! system grants a UDP port to one process, and releases it when that process exits.

use std::collections::BTreeMap;
use std::io;
use std::net::{TcpListener, UdpSocket};
use std::time::{Duration, Instant};

use super::folder::DevNode;
use crate::Failure;

/// The distance between the HTTP port and the peer port of a node.
const PEER_PORT_OFFSET: u16 = 100;
/// How long to wait for ports that stopping nodes still use.
const PORT_TIMEOUT: Duration = Duration::from_secs(2);
const PORT_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Addresses that no other `confman dev` uses until this is dropped.
#[derive(Default)]
pub(super) struct Ports(BTreeMap<String, UdpSocket>);

impl Ports {
    /// Finds and reserves an HTTP port and a peer port for each node of a new cluster.
    pub fn choose(&mut self, count: u64, from: u16) -> Result<Vec<(u16, u16)>, Failure> {
        let mut free = |from: u16| -> Vec<u16> {
            let ports =
                (from..from + PEER_PORT_OFFSET).filter(|port| self.reserve(&format!("127.0.0.1:{port}")).is_ok());
            ports.take(count as usize).collect()
        };
        let ports: Vec<_> = free(from).into_iter().zip(free(from + PEER_PORT_OFFSET)).collect();
        if ports.len() as u64 == count {
            return Ok(ports);
        }
        let what = format!("not enough free ports between {from} and {}", from + 2 * PEER_PORT_OFFSET);
        Err(Failure::invalid(what).advise("Choose another first port with --port"))
    }

    /// Reserves the ports in the configuration of the nodes. Waits a moment, because nodes of the previous run may
    /// still be stopping.
    pub fn reserve_for(&mut self, nodes: &[DevNode]) -> Result<(), Failure> {
        let started_at = Instant::now();
        for (node, listen) in nodes.iter().flat_map(|node| [(node, &node.http_listen), (node, &node.peer_listen)]) {
            while let Err(error) = self.reserve(listen) {
                if started_at.elapsed() > PORT_TIMEOUT {
                    let what = format!("node {} cannot listen on {listen}: {error}", node.id);
                    return Err(Failure::invalid(what).advise(format!(
                        "If a cluster is already running there, or node {0} was started manually, stop it first. \
                         Otherwise change the port in {1} (and in [[members]] of the other nodes), or choose another \
                         folder with --data",
                        node.id,
                        node.config.display()
                    )));
                }
                std::thread::sleep(PORT_POLL_INTERVAL);
            }
        }
        Ok(())
    }

    fn reserve(&mut self, address: &str) -> io::Result<()> {
        if !self.0.contains_key(address) {
            // In this order, the test of the TCP port cannot disturb a node of another `confman dev`.
            let reservation = UdpSocket::bind(address)?;
            drop(TcpListener::bind(address)?);
            self.0.insert(address.to_owned(), reservation);
        }
        Ok(())
    }
}
