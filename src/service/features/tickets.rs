//! One-time tickets that replace an API key, for clients that cannot send the key. The node that issued a ticket
//! remembers it, and the other nodes ask that node. So a ticket is valid on every node, but only once.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bytes::Bytes;
use confman_consensus::peer::{FrameKind, PeerTarget};
use confman_core::base::limits::limits;
use confman_core::base::{Monotonic, NodeId, sha256};
use confman_core::host::Rng;
use rand::RngExt;

use crate::replica::ApiHandle;

limits! {
    /// How long a ticket is valid.
    GOOD_FOR: Duration = Duration::from_secs(30);
    /// The maximum number of valid tickets per node. It is more than the node has connections for.
    TICKETS_MAX: usize = 20_000;
    /// How long to wait for the node that issued a ticket.
    ASKED_FOR: Duration = Duration::from_secs(2);
}
/// Longer than any ticket.
const TICKET_CHARS_MAX: usize = 64;

/// Whom a ticket stands for, as `http/rest/tickets.rs` encodes it.
type Holder = Bytes;

/// Issues tickets, and accepts those of all nodes.
pub struct Tickets {
    /// The replica of group 0.
    main: ApiHandle,
    /// The lock makes the use of a ticket atomic. Nothing waits while it is held.
    issued: Mutex<Issued>,
}

/// The unused tickets that this node issued.
struct Issued {
    secrets: Rng,
    /// Keyed by the ticket's digest, so that the time of a lookup reveals nothing about the ticket.
    good: BTreeMap<[u8; 32], (Holder, Monotonic)>,
}

impl Issued {
    fn give(&mut self, node: NodeId, holder: Holder, now: Monotonic) -> Option<String> {
        let secret: [u8; 24] = self.secrets.random();
        let ticket = format!("{node}.{}", URL_SAFE_NO_PAD.encode(secret));
        if self.good.len() >= TICKETS_MAX.get() {
            self.good.retain(|_, (_, until)| *until > now);
        }
        let has_room = self.good.len() < TICKETS_MAX.get();
        if has_room {
            self.good.insert(sha256(&[ticket.as_bytes()]), (holder, now.after(GOOD_FOR.get())));
        }
        has_room.then_some(ticket)
    }

    fn take(&mut self, ticket: &[u8], now: Monotonic) -> Option<Holder> {
        self.good.remove(&sha256(&[ticket])).filter(|(_, until)| *until > now).map(|(holder, _)| holder)
    }
}

impl Tickets {
    pub(super) fn new(main: &ApiHandle) -> Tickets {
        let issued = Issued { secrets: main.shared.host.entropy.fork("watch-ticket"), good: BTreeMap::new() };
        Tickets { main: main.clone(), issued: Mutex::new(issued) }
    }

    fn issued(&self) -> MutexGuard<'_, Issued> {
        self.issued.lock().expect("no holder of this lock can panic")
    }

    /// Issues a ticket. `None` if this node has reached its maximum of valid tickets.
    pub fn give_ticket(&self, holder: Holder) -> Option<String> {
        self.issued().give(self.main.shared.identity.node, holder, self.main.shared.host.clock.now())
    }

    /// Uses up a ticket of any node, and returns whom it stands for. `None` if the ticket is invalid, or if its node
    /// does not respond.
    pub async fn take_ticket(&self, ticket: &str) -> Option<Holder> {
        let giver = ticket.split_once('.').and_then(|(node, _)| node.parse().ok()).map(NodeId)?;
        if ticket.len() > TICKET_CHARS_MAX {
            return None;
        }
        let now = self.main.shared.host.clock.now();
        if giver == self.main.shared.identity.node {
            return self.issued().take(ticket.as_bytes(), now);
        }
        let address = self.main.shared.backend.status.borrow().members.get(&giver)?.peer.clone();
        let to = PeerTarget { node: giver, address };
        let group = self.main.shared.identity.group;
        let body = Bytes::copy_from_slice(ticket.as_bytes());
        let deadline = now.after(ASKED_FOR.get());
        let call = self.main.shared.backend.peers.call(to, group, FrameKind::Ticket, body, deadline);
        let answer = self.main.shared.host.until(deadline, call).await?;
        answer.ok().filter(|holder| !holder.is_empty())
    }

    /// Handles a ticket request from another node ([`FrameKind::Ticket`]). Returns the holder, or nothing if the ticket
    /// is invalid.
    pub(super) fn handle_ticket(&self, ticket: &[u8]) -> Bytes {
        self.issued().take(ticket, self.main.shared.host.clock.now()).unwrap_or_default()
    }
}
