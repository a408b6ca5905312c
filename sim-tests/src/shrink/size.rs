use std::fmt;

use crate::schedule::Schedule;

/// The size of a schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Size {
    pub faults: usize,
    /// `None` if the clients draw them.
    pub operations: Option<usize>,
    pub clients: u64,
    pub nodes: u64,
    /// The number of listed lost messages. 0 if they are drawn.
    pub lost: usize,
    pub disturbed_ms: u64,
}

impl Size {
    pub fn of(schedule: &Schedule) -> Size {
        let operations = schedule.workload.operations.as_ref().map(Vec::len);
        Size {
            faults: schedule.faults.len(),
            operations,
            clients: schedule.workload.clients,
            nodes: schedule.nodes,
            lost: schedule.lost.as_ref().map_or(0, Vec::len),
            disturbed_ms: schedule.disturbed_ms,
        }
    }
}

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let some = |count: u64, what: &str| format!("{count} {what}{}", if count == 1 { "" } else { "s" });
        let operations = match self.operations {
            Some(count) => some(count as u64, "operation"),
            None => "drawn operations".to_owned(),
        };
        let lost = if self.lost > 0 { some(self.lost as u64, "lost message") + ", " } else { String::new() };
        write!(
            f,
            "{}, {lost}{operations} of {}, {}, {:.1} s",
            some(self.faults as u64, "fault"),
            some(self.clients, "client"),
            some(self.nodes, "node"),
            self.disturbed_ms as f64 / 1_000.0
        )
    }
}
