//! How a simulated node stops itself.

use std::sync::Arc;

use confman_core::host::Lifeline;

use crate::world::Incarnation;

/// The [`Lifeline`] of a node. Records the reason, then stops the process.
pub struct SimLifeline(Arc<Incarnation>);

impl SimLifeline {
    pub fn new(process: Arc<Incarnation>) -> SimLifeline {
        SimLifeline(process)
    }
}

impl Lifeline for SimLifeline {
    fn fatal(&self, reason: &str) {
        self.0.fatal(reason);
    }
}
