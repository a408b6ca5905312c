//! Source: "Consistency" and "Watching changes" in the guide on the REST API, "The poll" in the one on instances, and
//! "Move" in the one on groups.

use std::time::Duration;

use super::Served;
use crate::exemptions::Exemption;
use crate::lookup::Lookup;
use crate::model::is_token;
use crate::runtime::elapsed;

pub const NAME: &str = "a request waits as long as it has asked for";

/// The default of `requests.readTimeout`.
const READ_TIMEOUT: Duration = Duration::from_secs(5);
/// The default of `requests.writeTimeout`.
const WRITE_TIMEOUT_MS: u64 = 5_000;
/// The default of a long poll.
const WAIT: Duration = Duration::from_secs(25);
/// The precision of a timer.
const PRECISION: Duration = Duration::from_millis(50);
/// A gateway needs this long to notice that a replica is silent.
const GATEWAY_NOTICES: Duration = Duration::from_secs(2);
const ROUND_TRIPS_OF_A_LINK: u32 = 4;
/// A node asks the leader about an API key that it does not know, before the timeout of the read begins.
pub(super) const KEY_CHECK: Duration = Duration::from_secs(1);
/// A node waits this long for the node that has given a ticket.
const TICKET_CHECK: Duration = Duration::from_secs(2);
/// A node waits this long for an identity provider.
const FETCH_TIMEOUT: Duration = Duration::from_secs(5);
/// The time to fetch and save the keys of a provider without a fault.
const FETCH: Duration = Duration::from_millis(500);
/// A node waits this long for the disk that has those keys.
const KEY_FILE_TIMEOUT: Duration = Duration::from_secs(30);

/// When each process has first accepted each API key or token.
#[derive(Default)]
pub struct Credentials(Lookup<(u64, u32, String), Duration>);

impl Credentials {
    pub(super) fn add(&mut self, served: &Served<'_>) {
        let is_accepted = served.response.status().is_success() && served.path().starts_with("/api/v1/config/");
        if is_accepted && (served.has_cluster_key() || is_token(&served.credential())) {
            self.0.entry(Credentials::key(served)).or_insert_with(elapsed);
        }
    }

    fn key(served: &Served<'_>) -> (u64, u32, String) {
        (served.process.node, served.process.number, served.credential())
    }

    /// How long the check of the credential may take.
    fn allowance(&self, served: &Served<'_>) -> Duration {
        let is_known = self.0.get(&Credentials::key(served)).is_some_and(|since| *since < served.began);
        // A key is unknown again after its end. A wrong clock can end it for a while.
        let may_have_ended = served.says("does not know the API key") || !served.world.clock_error().is_zero();
        if served.parameter("ticket").is_some() {
            TICKET_CHECK + KEY_CHECK
        } else if served.has_cluster_key() && (!is_known || may_have_ended) {
            KEY_CHECK
        } else if is_token(&served.credential()) && !is_known {
            wait_for_issuer(served)
        } else {
            Duration::ZERO
        }
    }
}

/// How long a token can wait for the key of its signature.
fn wait_for_issuer(served: &Served<'_>) -> Duration {
    let node = served.process.node;
    let fetch = if served.world.issuer.has_ever_failed(node) { FETCH_TIMEOUT } else { Duration::ZERO };
    let disk = if served.world.disk(node).past_faults().is_empty() { Duration::ZERO } else { KEY_FILE_TIMEOUT };
    FETCH + fetch + disk
}

pub(super) fn check(served: &Served<'_>, slug: &str, credentials: &Credentials) -> Result<(), String> {
    let took = elapsed() - served.began;
    let clock_error = served.world.clock(served.process.node).largest_drift();
    let wait = served.duration("wait").unwrap_or(if served.path() == "/api/v1/watch" { WAIT } else { Duration::ZERO });
    let excuse = |exemption| served.world.trace.count_response("wait".to_owned(), &[exemption].into());
    // A stale query of Consul ends when its node stalls, and says so.
    let has_stalled = served.parameter("index").is_some() && served.header("x-confman-stale-ms").is_some();
    if has_nothing_new(served) && !served.is_stopping && !has_stalled && took + clock_error + PRECISION < wait {
        if !(served.path().ends_with('/') && wait.subsec_nanos() == 0) {
            return Err(format!("it has nothing new, and ends after {took:?} instead of {wait:?}"));
        }
        excuse(Exemption::OtherFolder);
    }

    let was_paused = served.world.paused_until(served.process.node).is_some_and(|until| until >= served.began);
    let has_given_up = served.is_read() && ["version-not-reached", "no-leader"].contains(&slug);
    let longest = served.schedule.knobs.duration("requests.readTimeout").unwrap_or(READ_TIMEOUT);
    let timeout = match writes_entries(served) {
        // It may read first.
        true => longest + time_of_entries(served),
        false => served.duration("timeout").unwrap_or(longest).min(longest),
    };
    let held = served.world.flights.held_for(served.asks("x-request-id").unwrap_or_default());
    let limit = timeout + wait + held + clock_error + PRECISION + credentials.allowance(served);
    let has_good_disk = served.world.disk(served.process.node).past_faults().is_empty();
    let has_limit = has_given_up || (has_good_disk && (has_nothing_new(served) || writes_entries(served)));
    if has_limit && !was_paused && took > limit {
        if served.schedule.groups.is_none() || took > limit + time_to_notice_silence(served) {
            return Err(format!("it ends after {took:?}, with a timeout of {timeout:?} and a wait of {wait:?}"));
        }
        excuse(Exemption::SilentReplica);
    }
    // The check of a credential and the search for a replica have shorter limits of their own.
    let needs_only_a_version =
        served.schedule.groups.is_none() && !served.has_cluster_key() && served.parameter("ticket").is_none();
    let is_early = took + clock_error + PRECISION < timeout && !served.is_stopping;
    if has_given_up && needs_only_a_version && served.says("has not applied version") && is_early {
        return Err(format!("it is refused after {took:?}, before its timeout of {timeout:?}"));
    }
    Ok(())
}

/// A gateway pings a replica whose response is late. The ping may have to open a link.
fn time_to_notice_silence(served: &Served<'_>) -> Duration {
    let round_trip = Duration::from_micros(2 * served.schedule.network.delay_us.1);
    GATEWAY_NOTICES + round_trip * ROUND_TRIPS_OF_A_LINK
}

/// How long the log entries of a write may take. With groups, an erasure has a dry run, and an entry in each group.
fn time_of_entries(served: &Served<'_>) -> Duration {
    let groups = served.schedule.groups.as_ref().filter(|_| served.path().ends_with("/erase"));
    let entries = groups.map_or(1, |plan| 2 + plan.steps.len() as u64);
    Duration::from_millis(entries * served.schedule.knobs.write_timeout_ms.unwrap_or(WRITE_TIMEOUT_MS))
}

fn writes_entries(served: &Served<'_>) -> bool {
    let paths = ["/api/v1/config/", "/api/v1/txn", "/v1/kv/"];
    !served.is_read() && paths.iter().any(|path| served.path().starts_with(path))
}

/// Whether it is a long poll without events, a blocking query with the same index, or the poll of a running instance that
/// has the current entries.
fn has_nothing_new(served: &Served<'_>) -> bool {
    if let Some(index) = served.parameter("index") {
        return served.header("x-consul-index") == Some(index);
    }
    let has = |body: &[u8], text: &str| memchr::memmem::find(body, text.as_bytes()).is_some();
    if served.path().starts_with("/api/v1/instances/") {
        let report = served.request.body();
        return served.status() == 204 && !has(report, r#""leaving":true"#) && !has(report, r#""crashed":true"#);
    }
    let body = served.response.body();
    let is_long_poll = served.path() == "/api/v1/watch" && served.header("content-type") == Some("application/json");
    is_long_poll && served.status() == 200 && has(body, r#""events":[]"#) && !has(body, "withheld")
}
