//! Limited bandwidth in one direction between two nodes. The connections take turns, one packet at a time.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;

use super::pipe::Pipe;
use super::{Net, Place};
use crate::runtime::cause::Caused;
use crate::runtime::sleep;

/// The largest packet. A frame that needs more than one is large.
pub(super) const PACKET_BYTES: u64 = 1_400;

/// The connections that have something to send, each at most once.
pub(super) type Wire = mpsc::UnboundedSender<Arc<Pipe>>;

/// The time in which so many bytes pass.
pub fn transmission(bytes: u64, kbit_per_s: u64) -> Duration {
    Duration::from_micros(bytes * 8_000 / kbit_per_s)
}

/// Starts a task that runs until the end of the run, so it must not be called by a node.
pub(super) fn lay(net: Net, from: Place, to: Place) -> Wire {
    let (wire, mut turns) = mpsc::unbounded_channel::<Arc<Pipe>>();
    let again = wire.clone();
    madsim::task::spawn(Caused::new(async move {
        while let Some(pipe) = turns.recv().await {
            let bytes = pipe.next_packet();
            if let Some(kbit_per_s) = net.conditions(from, to).kbit_per_s {
                sleep(transmission(bytes, kbit_per_s)).await;
            }
            if pipe.transmit(&net, bytes) {
                again.send(pipe).ok();
            }
        }
    }));
    wire
}
