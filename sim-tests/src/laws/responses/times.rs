//! Source: "Consistency" and "Watching changes" in the guide on the REST API, "The poll" in the one on instances, and
//! "Move" in the one on groups.

use std::time::Duration;

use super::Served;
use crate::confidential::ADMIN_KEY;
use crate::runtime::elapsed;

pub const NAME: &str = "a request waits as long as it has asked for";

/// `requests.readTimeout` of all nodes.
const READ_TIMEOUT: Duration = Duration::from_secs(5);
/// The default of a long poll.
const WAIT: Duration = Duration::from_secs(25);
/// The precision of a timer.
const PRECISION: Duration = Duration::from_millis(50);
/// A gateway needs this long to notice that a replica is silent.
const GATEWAY_NOTICES: Duration = Duration::from_secs(2);
/// A node asks the leader about an API key that it does not know, before the timeout of the read begins.
const KEY_CHECK: Duration = Duration::from_secs(1);

pub(super) fn check(served: &Served<'_>, slug: &str) -> Result<(), String> {
    let took = elapsed() - served.began;
    let clock_error = served.world.clock(served.process.node).largest_drift();
    let duration = |name| served.parameter(name).and_then(|text| humantime::parse_duration(text).ok());
    let wait = duration("wait").unwrap_or(if served.path() == "/api/v1/watch" { WAIT } else { Duration::ZERO });
    if has_nothing_new(served) && !served.is_stopping && took + clock_error + PRECISION < wait {
        return Err(format!("it has nothing new, and ends after {took:?} instead of {wait:?}"));
    }

    let was_paused = served.world.paused_until(served.process.node).is_some_and(|until| until >= served.began);
    let has_given_up = served.is_read() && ["version-not-reached", "no-leader"].contains(&slug);
    let gateway = if served.schedule.groups.is_some() { GATEWAY_NOTICES } else { Duration::ZERO };
    let timeout = duration("timeout").unwrap_or(READ_TIMEOUT).min(READ_TIMEOUT);
    let held = served.world.flights.held_for(served.asks("x-request-id").unwrap_or_default());
    let credentials = ["authorization", "x-api-key"].map(|name| served.asks(name).unwrap_or_default());
    let key_check = if credentials.iter().any(|it| it.ends_with(ADMIN_KEY)) { Duration::ZERO } else { KEY_CHECK };
    if has_given_up && !was_paused && took > key_check + timeout + wait + held + gateway + clock_error + PRECISION {
        return Err(format!("it is refused after {took:?}, with a timeout of {timeout:?}"));
    }
    Ok(())
}

/// Whether it is a long poll without events, or the poll of a running instance that has the current entries.
fn has_nothing_new(served: &Served<'_>) -> bool {
    let has = |body: &[u8], text: &str| memchr::memmem::find(body, text.as_bytes()).is_some();
    if served.path().starts_with("/api/v1/instances/") {
        let report = served.request.body();
        return served.status() == 204 && !has(report, r#""leaving":true"#) && !has(report, r#""crashed":true"#);
    }
    let body = served.response.body();
    let is_long_poll = served.path() == "/api/v1/watch" && served.header("content-type") == Some("application/json");
    is_long_poll && served.status() == 200 && has(body, r#""events":[]"#) && !has(body, "withheld")
}
