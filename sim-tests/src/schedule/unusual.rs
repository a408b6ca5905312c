//! What sets a schedule apart, in words.

use confman_core::base::Level;

use super::{GroupChange, History, Schedule};

/// Of more limits, most have nothing to do with a violation. Shrinking keeps those that matter.
const LIMITS_NAMED_MAX: usize = 5;

impl Schedule {
    /// The settings and the operations on groups that are often part of the cause of a violation, one per line.
    pub fn unusual(&self) -> Vec<String> {
        let (knobs, mut lines) = (&self.knobs, Vec::new());
        lines.extend(self.liveness.iter().flat_map(|plan| plan.unusual(knobs)));
        lines.extend(self.workload.topic.iter().map(|name| format!("the topic `{name}`")));
        if knobs.history != History::default() {
            lines.push(format!("history of {} ms or {} bytes", knobs.history.retention_ms, knobs.history.bytes));
        }
        lines.extend(knobs.write_timeout_ms.map(|ms| format!("a write timeout of {ms} ms")));
        lines.extend(knobs.settings.iter().map(|(name, value)| format!("{name} = {value}")));
        let first_level = knobs.data_level.unwrap_or(Level::OLDEST_SERVED);
        lines.extend(knobs.upgrade_after_ms.map(|_| format!("an upgrade from format level {first_level}")));
        for step in self.groups.iter().flat_map(|plan| &plan.steps) {
            let change = match &step.change {
                GroupChange::Split(prefix) => format!("a split of {prefix}"),
                GroupChange::SplitSlots(slots) => format!("a split of the slots {slots}"),
                GroupChange::Cancel(prefix) => format!("a cancelled split of {prefix}"),
                GroupChange::Move { size, .. } => format!("a move to {size} nodes"),
            };
            lines.push(format!("{change}, from {} ms on", step.at_ms));
        }
        if knobs.limits.len() > LIMITS_NAMED_MAX {
            lines.push(format!("{} changed limits, which are in knobs.limits of the schedule", knobs.limits.len()));
        } else if !knobs.limits.is_empty() {
            let limits = Vec::from_iter(knobs.limits.iter().map(|(name, limit)| format!("{name} {limit}")));
            lines.push(format!("the limits {}", limits.join(", ")));
        }
        lines
    }
}
