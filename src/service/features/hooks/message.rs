//! The messages of webhooks: their two formats, and their signatures as the Standard Webhooks specification has them.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use confman_core::base::limits::limits;
use confman_core::base::{Level, LogId, WallTime, sha256};
use confman_core::host::{Host, Receivers};
use confman_core::model::{Attempt, Grants, HookFormat, HookSecret, Role};
use confman_core::wire::AuditEvent;
use confman_storage::audit::{AuditRecord, Recipient};
use hmac::{Hmac, KeyInit, Mac};
use http::Request;
use http::header::{CONNECTION, CONTENT_TYPE, RETRY_AFTER};
use serde_json::json;
use sha2::Sha256;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc2822;

use super::credentials::OpenHook;
use super::slack;

limits! {
    /// From resolving the name to the headers of the response.
    TIMEOUT: Duration = Duration::from_secs(10);
}

/// Why a node without receivers sends nothing.
pub const OFF: &str = "hooks are off: the setting hooks.allow names no receiver";

/// A secret as its receiver needs it.
pub fn secret_text(secret: &HookSecret) -> String {
    format!("whsec_{}", STANDARD.encode(secret.0))
}

/// The events of a revision, or some of them.
#[derive(Clone, Default)]
pub struct Message {
    pub revision: LogId,
    pub records: Vec<AuditRecord>,
    /// Its number from 1 on, and the number of all parts.
    pub part: Option<(usize, usize)>,
    /// Whether it lacks values that are no secrets, although its hook wants them.
    pub is_trimmed: bool,
    /// The URL of the console, for links to change requests.
    pub console_page: Option<String>,
    /// The format level of the cluster.
    pub level: Level,
}

impl Message {
    /// At least its length as JSON.
    pub fn bytes(&self) -> usize {
        self.records.iter().map(AuditRecord::bytes).sum()
    }
}

/// Sends a message once, and also returns the pause that the receiver asks for. A message without events is a test.
/// `hook` may say why its credentials cannot be read.
pub async fn send_message(
    host: &Host,
    receivers: Option<&dyn Receivers>,
    hook: Result<OpenHook, String>,
    message: Message,
) -> (Attempt, Option<Duration>) {
    let at = host.clock.wall();
    let revision = message.revision;
    let invalid = || "the URL is invalid".to_owned();
    let request = host.compute(message.bytes(), move || request(&hook?, message, at).ok_or_else(invalid)).await;
    let response = match (receivers, request) {
        (None, _) => Err(OFF.to_owned()),
        (_, Err(why)) => Err(why),
        (Some(receivers), Ok(request)) => {
            let response = host.until(host.clock.now().after(TIMEOUT.get()), receivers.send(request)).await;
            response.unwrap_or_else(|| Err(format!("no response within {} s", TIMEOUT.get().as_secs())))
        }
    };
    let pause = response
        .as_ref()
        .ok()
        .and_then(|response| retry_after(response.headers().get(RETRY_AFTER)?.to_str().ok()?, at));
    (Attempt { at, revision, result: response.map(|response| response.status().as_u16()) }, pause)
}

/// Seconds or a date (RFC 9110, section 10.2.3).
fn retry_after(text: &str, now: WallTime) -> Option<Duration> {
    let until_date = || {
        let date = OffsetDateTime::parse(text, &Rfc2822).ok()?.unix_timestamp();
        u64::try_from(date).ok()?.checked_sub(now.0 / 1000)
    };
    text.parse().ok().or_else(until_date).map(Duration::from_secs)
}

fn request(OpenHook { hook, old_secret }: &OpenHook, message: Message, now: WallTime) -> Option<Request<Bytes>> {
    let Message { revision, records, part, is_trimmed, console_page, level } = message;
    // Only an admin of everything can set a hook without a namespace. Its receiver may keep the chain.
    let rights = if hook.filter.namespace.is_none() { Grants::everywhere(Role::Secrets) } else { Grants::none() };
    let recipient = Recipient { rights: &rights, level };
    let events: &Vec<AuditEvent> = &records.into_iter().map(|record| recipient.show(record)).collect();
    // These only accompany another event.
    let is_own =
        |event: &&AuditEvent| !["policy.override", "change.reason", "change.approval-void"].contains(&&*event.action);
    let mut own = events.iter().filter(is_own);
    let main = own.clone().rfind(|event| event.action.starts_with("change.")).or(own.next_back()).or(events.last());
    let body = match hook.format {
        HookFormat::Json => {
            let mut data = json!({ "revision": revision.to_string(), "events": events });
            if let Some((number, count)) = part {
                (data["part"], data["parts"]) = (number.into(), count.into());
            }
            if is_trimmed {
                data["valuesTrimmed"] = true.into();
            }
            let timestamp = main.map_or_else(|| now.to_string(), |event| event.timestamp.clone());
            json!({ "type": main.map_or("hook.test", |event| &event.action), "timestamp": timestamp, "data": data })
        }
        HookFormat::Slack => {
            let part = part.map(|(number, count)| format!("\n(part {number} of {count})")).unwrap_or_default();
            let trimmed = if is_trimmed { "\n(some values were trimmed)" } else { "" };
            json!({ "text": slack::text(events, console_page.as_deref()) + &part + trimmed, "mrkdwn": false })
        }
    };
    // A repeated message has the same id, and each test has its own.
    let subject = match (events.first(), part) {
        (None, _) => format!("test {}", now.0),
        (_, None) => revision.to_string(),
        (Some(first), Some((number, count))) => format!("{} {} {number} {count}", first.id, events.len()),
    };
    let id = format!("msg_{}", hex::encode(&sha256(&[&hook.nonce.to_be_bytes(), subject.as_bytes()])[..16]));
    let body = body.to_string();
    let seconds = now.0 / 1000;
    let sign = |secret: &HookSecret| {
        let mut mac = Hmac::<Sha256>::new_from_slice(&secret.0).expect("HMAC takes a key of any length");
        mac.update(format!("{id}.{seconds}.").as_bytes());
        mac.update(body.as_bytes());
        format!("v1,{}", STANDARD.encode(mac.finalize().into_bytes()))
    };
    let signature = [&hook.secret].into_iter().chain(old_secret).map(sign).collect::<Vec<_>>().join(" ");
    let request = Request::post(&hook.url.0).header(CONTENT_TYPE, "application/json").header(CONNECTION, "close");
    let request = request.header("webhook-id", id).header("webhook-timestamp", seconds);
    request.header("webhook-signature", signature).body(body.into()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pause_is_seconds_or_a_date() {
        let now = WallTime::parse("2026-01-02T03:04:05Z").unwrap();
        let seconds = |text| retry_after(text, now).map(|pause| pause.as_secs());
        assert_eq!(["7", "Fri, 02 Jan 2026 03:05:05 GMT", "soon"].map(seconds), [Some(7), Some(60), None]);
    }
}
