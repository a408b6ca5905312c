use std::sync::{Mutex, Weak};
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{GroupId, LogId};
use confman_core::host::{Host, StoreError, Work};
use confman_core::model::{ChainHash, EventId};
use serde::{Deserialize, Serialize};

use super::actor::AuditStatus;
use super::chain::{Broken, Verified, verify};
use crate::keys::{StateView, Views};

limits! {
    /// The number of events in one step, which takes a fraction of a millisecond.
    STEP_EVENTS: usize = 128;
    /// The pause between two steps while there are unverified events: a million events take about half an hour, at less
    /// than one percent of a core.
    STEP_PAUSE: Duration = Duration::from_millis(200);
    /// The pause if a client waits for the result: about as long as a step, so that other tasks get half of the time.
    STEP_PAUSE_REQUESTED: Duration = Duration::from_millis(1);
    /// The pause once all events are verified.
    IDLE_PAUSE: Duration = Duration::from_secs(1);
    /// The pause after the store could not be read, which does not improve by itself.
    UNREADABLE_PAUSE: Duration = Duration::from_secs(60);
}

/// Verifies the chain from its beginning, and then all new events, until the last handle of the actor is dropped. A
/// broken chain stops the node, because its other data may be wrong too.
pub(super) async fn run(host: Host, group: GroupId, views: Views, status: Weak<Mutex<AuditStatus>>) {
    let mut verified = Verified::START;
    loop {
        host.sleep(STEP_PAUSE.get()).await;
        let Some(status) = status.upgrade() else { return };
        match verify_next(&host, &views, verified).await {
            Ok(Step { now, .. }) if now == verified => {
                drop(status);
                host.sleep(IDLE_PAUSE.get()).await;
            }
            Ok(Step { now, done }) => {
                if done {
                    tracing::debug!(%group, events = now.events, "the audit chain is valid");
                }
                verified = now;
                *status.lock().expect("no panic under this lock") =
                    AuditStatus { verified_up_to: now.last, events: now.events };
            }
            Err(Failed::Broken(broken)) => {
                host.fatal(&format!(
                    "{broken} (group {group}). Verify the audit log on another node. If it is valid there, the store of \
                     this node is damaged: remove the file apply/CURRENT-{group} in its data directory, and start the \
                     node again. It rebuilds its state from snapshot and log. If that does not help, replace the node. If \
                     the event is the same on all nodes, the audit log was altered: keep all data directories as evidence"
                ));
                return;
            }
            Err(Failed::Unreadable(error)) => {
                // The Apply actor and the scrub handle a failing store.
                tracing::error!(%group, %error, "cannot verify the audit log");
                drop(status);
                host.sleep(UNREADABLE_PAUSE.get()).await;
            }
        }
    }
}

struct Step {
    now: Verified,
    /// Whether all events of the view are verified.
    done: bool,
}

enum Failed {
    Broken(Broken),
    Unreadable(StoreError),
}

/// The result of a verification that a client requested.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verification {
    /// The last log entry in the verified state.
    pub applied: Option<LogId>,
    /// The valid part of the chain.
    pub verified: Verified,
    /// The first event of the log.
    pub first: Option<EventId>,
    pub broken: Option<Break>,
}

/// Where and why a chain is broken.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Break {
    /// The first event that does not follow the previous ones, if there is one.
    pub event: Option<EventId>,
    pub what: String,
}

/// Verifies all current events from the first one, in small steps, so that it needs little memory and other tasks can
/// run. Each step reads the newest view: events never change, and an old view would keep all rows that are superseded
/// in the meantime.
///
/// An error means that this node cannot verify the chain now, because its store is being opened again or rebuilt.
pub(super) async fn verify_all(host: &Host, views: &Views) -> Result<Verification, StoreError> {
    let (view, mut verified) = (views(), Verified::START);
    let (end, applied) = (End::of(&view), view.applied());
    let first = host.offload(Work::Read, move || view.audit_after(None, 1)).await;
    let first = first.ok().and_then(|events| events.first().map(|event| event.id));
    let broken = loop {
        let view = views();
        if End::of(&view).events < end.events {
            return Err(StoreError::closed("of the audit log", "it is being rebuilt"));
        }
        match host.offload(Work::Read, move || step(&view, verified, end)).await {
            Ok(Step { now, done }) => {
                verified = now;
                if done {
                    break None;
                }
            }
            Err(Failed::Broken(broken)) => {
                verified = broken.upto;
                break Some(Break { event: broken.event, what: broken.what.to_owned() });
            }
            Err(Failed::Unreadable(error)) if error.is_closed => return Err(error),
            // The store fails, or a row is damaged. In both cases the chain cannot be verified.
            Err(Failed::Unreadable(error)) => break Some(Break { event: None, what: error.to_string() }),
        }
        host.sleep(STEP_PAUSE_REQUESTED.get()).await;
    };
    Ok(Verification { applied, verified, first, broken })
}

/// Verifies the next events of the newest view.
async fn verify_next(host: &Host, views: &Views, from: Verified) -> Result<Step, Failed> {
    let view = views();
    let end = End::of(&view);
    // The state was set aside and is being rebuilt from the beginning, and so the verification starts again.
    let from = if end.events < from.events { Verified::START } else { from };
    host.offload(Work::Read, move || step(&view, from, end)).await
}

/// The end of the chain, according to the summary of the state.
#[derive(Clone, Copy)]
struct End {
    head: ChainHash,
    events: u64,
}

impl End {
    fn of(view: &StateView) -> End {
        End { head: view.audit_head(), events: view.audit_events() }
    }
}

/// Verifies some of the events after `from`, but none after `end`.
fn step(view: &StateView, from: Verified, end: End) -> Result<Step, Failed> {
    let mut events = view.audit_after(from.position(), STEP_EVENTS.get()).map_err(Failed::Unreadable)?;
    if view.audit_events() > end.events {
        // Ignores later events.
        events.truncate(usize::try_from(end.events - from.events).unwrap_or(usize::MAX));
    }
    let now = verify(from, &events).map_err(Failed::Broken)?;
    let done = events.len() < STEP_EVENTS.get();
    if done && (now.head, now.events) != (end.head, end.events) {
        let broken = Broken {
            upto: now,
            event: None,
            what: "its end does not match the summary of the state: events are missing or altered",
        };
        return Err(Failed::Broken(broken));
    }
    Ok(Step { now, done })
}
