//! Spreads instances over the nodes.
//!
//! A client stays with the node that has responded last, so a rolling restart drives all clients to one node. Therefore
//! each instance has a random home node, and returns to it.

use std::time::Duration;

use confman_core::base::Monotonic;
use confman_core::host::until;
use rand::RngExt;

use super::Client;
use super::call::Call;
use super::exchange::Attempt;

/// The pause between two returns is between half of this and all of it.
const PAUSE_MAX: Duration = Duration::from_secs(240);
/// A silent home delays one report by this time.
const RETURN_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Clone, Copy)]
pub(super) struct Home {
    /// The index of its address.
    node: usize,
    next_return: Monotonic,
}

impl Client {
    /// The address of the home node, if the client is elsewhere and a return is due.
    pub(super) fn take_due_return(&self) -> Option<&str> {
        let addresses = self.inner.config.addresses();
        let now = self.inner.host.clock.now();
        let old = self.session(|session| session.home);
        let node = match old {
            Some(home) if now < home.next_return => return None,
            Some(home) => home.node,
            None => self.inner.rng.lock().random_range(0..addresses.len()),
        };
        let next_return = now.after(self.jittered(PAUSE_MAX));
        self.session(|session| session.home = Some(Home { node, next_return }));
        old?;
        if let [only] = addresses {
            // It may be a load balancer, which picks a node for each connection.
            self.inner.pool.close(only);
        }
        self.session(|session| session.preferred != node).then_some(&addresses[node])
    }

    /// Moves to a node if this read succeeds there, and a majority confirms that the node is current.
    pub(super) async fn move_to(&self, base: &str, read: &Call) {
        let Ok(mut operation) = self.operation(read) else { return };
        operation.is_linearizable = true;
        operation.node_timeout = RETURN_TIMEOUT;
        let clock = &*self.inner.host.clock;
        let (previous, seen) = self.session(|session| (session.preferred, session.seen.clone()));
        let attempt = Box::pin(self.attempt(&mut operation, base.to_owned()));
        match until(clock, clock.now().after(RETURN_TIMEOUT), attempt).await {
            Some(Attempt::Done(Ok(response))) if response.status().is_success() => {
                self.inner.pool.close(&self.inner.config.addresses()[previous]);
            }
            // A refusal of that node must neither attract the session nor end it.
            _ => self.session(|session| {
                session.preferred = previous;
                session.seen.merge(&seen);
            }),
        }
    }
}
