//! Counts what nodes send to each other.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{Net, Place};

#[derive(Default)]
pub(super) struct Traffic {
    /// By the receiver and the kind of the frames.
    sent: BTreeMap<(Place, &'static str), u64>,
    received: BTreeMap<(Place, &'static str), u64>,
    /// How often a part of a slow frame has arrived.
    parts: BTreeMap<(Place, &'static str), u64>,
    longest_travel: Duration,
}

impl Traffic {
    pub fn send(&mut self, to: Place, kind: &'static str, bytes: usize) {
        *self.sent.entry((to, kind)).or_default() += bytes as u64;
    }

    pub fn receive(&mut self, by: Place, kind: &'static str, bytes: usize, travel: Duration) {
        *self.received.entry((by, kind)).or_default() += bytes as u64;
        self.longest_travel = self.longest_travel.max(travel);
    }

    pub fn receive_part(&mut self, by: Place, kind: &'static str) {
        *self.parts.entry((by, kind)).or_default() += 1;
    }
}

impl Net {
    /// The bytes of all frames of a [kind](super::FrameTap::what) that were sent to a node.
    pub fn sent_to(&self, node: Place, kind: &'static str) -> u64 {
        self.lock().traffic.sent.get(&(node, kind)).copied().unwrap_or(0)
    }

    /// The same for all kinds. Only the main cluster of a run tells them apart.
    pub fn all_sent_to(&self, node: Place) -> u64 {
        self.lock().traffic.sent.iter().filter(|((to, _), _)| *to == node).map(|(_, bytes)| bytes).sum()
    }

    /// The bytes of a kind that it has read.
    pub fn received_by(&self, node: Place, kind: &'static str) -> u64 {
        self.lock().traffic.received.get(&(node, kind)).copied().unwrap_or(0)
    }

    /// The parts of slow frames of a kind that it has read.
    pub fn parts_received_by(&self, node: Place, kind: &'static str) -> u64 {
        self.lock().traffic.parts.get(&(node, kind)).copied().unwrap_or(0)
    }

    /// The longest time so far between sending and reading a frame.
    pub fn longest_travel(&self) -> Duration {
        self.lock().traffic.longest_travel
    }
}
