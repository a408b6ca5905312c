//! The log entries that change the members.

use super::{ChangeDetails, Transition, apply_unchanged};
use crate::base::{GroupId, Level, LogId};
use crate::model::membership::Membership;
use crate::model::{Change, Command, Effects, Op, Outcome, Requester, Resource, View};

/// Returns the effects of a log entry with a membership. Those of group 0 are the members of the cluster.
pub fn apply_membership<V: View>(view: &V, at: LogId, stored: &[u8]) -> Result<Effects, V::Error> {
    if view.group() != GroupId::MAIN || view.level() < Level::EVIDENCE {
        return Ok(apply_unchanged(view, at));
    }
    let before = view.membership()?.and_then(|(_, before)| Membership::decode(&before));
    let events = match (before, Membership::decode(stored)) {
        (Some(before), Some(after)) => after.events_since(&before),
        _ => Vec::new(),
    };
    if events.is_empty() {
        return Ok(apply_unchanged(view, at));
    }
    let record = view.resource(Requester::KIND.byte, Requester::NAME)?;
    let Requester { actor, request_id } = record.as_ref().map_or_else(Requester::unknown, |record| record.body());
    let command = Command { stamp: view.log_time(), actor, request_id, write: Op::Tick.into() };
    let mut step = Transition::begin(view, at, &command);
    step.effects.changes.extend(record.map(|record| Change::DeleteResource(record.id)));
    for event in events {
        step.notes.detail = Some(event.detail);
        step.record(ChangeDetails::bare(event.action.into(), None, event.key.as_ref()));
    }
    Ok(step.finish(at, Outcome::None))
}
