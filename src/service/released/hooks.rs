//! A message to a released hook.

use std::time::Duration;

use crate::api::{AuditRecord, OpenHook};
use crate::base::LogId;
use crate::hooks::{Message, send_message};
use crate::host::{Host, Receivers};
use crate::model::Attempt;
use crate::released::convert::Convert;
use crate::released::model::Hook;

/// Sends the events of a revision once. Without events, it is a test. Also returns the pause that the receiver asks for.
pub async fn send(
    host: &Host,
    receivers: Option<&dyn Receivers>,
    hook: &Hook,
    revision: LogId,
    records: Vec<AuditRecord>,
) -> (Attempt, Option<Duration>) {
    let hook = OpenHook { hook: hook.converted(), old_secret: None };
    send_message(host, receivers, Ok(hook), Message { revision, records, ..Message::default() }).await
}
