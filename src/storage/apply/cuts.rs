//! Readers that wait for the state at a log time. The Apply actor ends a batch there, so that this state exists.

use confman_core::base::WallTime;
use tokio::sync::oneshot;

use super::{ApplyEntry, ApplyPayload};

/// The waiting readers, each with its time.
pub(super) struct Cuts<T>(Vec<(WallTime, oneshot::Sender<T>)>);

impl<T> Cuts<T> {
    pub fn new() -> Cuts<T> {
        Cuts(Vec::new())
    }

    pub fn add(&mut self, time: WallTime, reader: oneshot::Sender<T>) {
        self.0.push((time, reader));
    }

    /// The position and the time of the first entry that is later than the time of a reader.
    pub fn next_in(&mut self, batch: &[ApplyEntry]) -> Option<(usize, WallTime)> {
        self.0.retain(|(_, reader)| !reader.is_closed());
        let earliest = self.0.iter().map(|(time, _)| *time).min()?;
        batch.iter().enumerate().find_map(|(position, entry)| match &entry.payload {
            ApplyPayload::Command(command) if command.stamp > earliest => Some((position, command.stamp)),
            _ => None,
        })
    }

    /// Gives a state to the readers of all times before this one.
    pub fn serve_before(&mut self, time: WallTime, state: impl Fn() -> T) {
        for (_, reader) in self.0.extract_if(.., |(wanted, _)| *wanted < time) {
            drop(reader.send(state()));
        }
    }
}
