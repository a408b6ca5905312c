use axum::http::StatusCode;
use bytes::Bytes;
use confman::base::LogId;
use serde_json::Value;

use super::stream;
use super::{Became, Change, Changed, Differs, Heard, Name, Outcome, Request, Shown, Unlike, Was};

/// The problem type for an idempotency key that was used for another request.
pub(super) const MISMATCH: &str = "idempotency-mismatch";

/// The problem type for a request that names several groups.
pub const DIFFERENT_GROUPS: &str = "different-groups";

pub(super) type Answer = axum::http::Response<Bytes>;

/// The outcome that a response means for the client. `None` for a redirect, which the caller must follow.
pub(super) fn read(request: &Request, answer: &Answer) -> Option<Outcome> {
    let status = answer.status();
    let slug = || slug_of(answer);
    let outcome = match (request, status) {
        (_, StatusCode::TEMPORARY_REDIRECT) => return None,
        (Request::Set { .. } | Request::RollBack { .. }, StatusCode::OK | StatusCode::CREATED) => {
            set(request, answer, status == StatusCode::CREATED)
        }
        (Request::Delete { .. } | Request::RollBack { .. }, StatusCode::NO_CONTENT) => {
            version(answer).map(|revision| Outcome::Deleted { revision })
        }
        (
            Request::Delete { .. } | Request::RollBack { .. } | Request::Get { .. } | Request::History { .. },
            StatusCode::NOT_FOUND,
        ) => version(answer).map(|revision| Outcome::Absent { revision }),
        (Request::Txn { .. }, StatusCode::PRECONDITION_FAILED) => not_committed(answer),
        (_, StatusCode::PRECONDITION_FAILED) if request.is_write() => failed(answer),
        (Request::Txn { changes, .. }, StatusCode::OK) => committed(answer, changes),
        (Request::Get { .. }, StatusCode::OK) => found(answer),
        (Request::List { .. }, StatusCode::OK) => list(answer),
        (Request::File { .. }, StatusCode::OK) => file(answer),
        (Request::History { .. }, StatusCode::OK) => history(answer),
        (Request::Diff { .. }, StatusCode::OK) => diff(answer),
        (Request::Watch { streams: false, .. }, StatusCode::OK) => heard(answer),
        (Request::Watch { streams: true, .. }, StatusCode::OK) => stream::heard(answer),
        // The state of the previous pages is no longer kept, so the client must start again.
        (_, StatusCode::GONE) if request.after().is_some() && slug() == "cursor-expired" => {
            Ok(Outcome::Refused("410 cursor-expired".to_owned()))
        }
        (_, StatusCode::GONE) if slug() == "compacted" => json(answer).and_then(|problem| compacted(&problem)),
        (_, StatusCode::UNPROCESSABLE_ENTITY) if request.is_write() && slug() == MISMATCH => {
            Ok(Outcome::Refused(format!("422 {MISMATCH}")))
        }
        (_, StatusCode::UNPROCESSABLE_ENTITY) if slug() == DIFFERENT_GROUPS => {
            Ok(Outcome::Refused(format!("422 {DIFFERENT_GROUPS}")))
        }
        (_, StatusCode::SERVICE_UNAVAILABLE | StatusCode::INSUFFICIENT_STORAGE) => {
            Ok(Outcome::Refused(format!("{} {}", status.as_u16(), slug())))
        }
        (_, StatusCode::GATEWAY_TIMEOUT) => Ok(Outcome::Unknown(format!("504 {}", slug()))),
        _ => Err("a status that the contract does not have here".to_owned()),
    };
    Some(outcome.unwrap_or_else(|what| Outcome::Wrong(format!("{} {}: {what}", status.as_u16(), slug()))))
}

/// The target of a redirect.
pub(super) fn location(answer: &Answer) -> Option<&str> {
    answer.headers().get("location")?.to_str().ok()
}

fn slug_of(answer: &Answer) -> String {
    let kind = json(answer).ok().and_then(|body| Some(body["type"].as_str()?.to_owned()));
    kind.and_then(|kind| Some(kind.rsplit('/').next()?.to_owned())).unwrap_or_default()
}

fn set(request: &Request, answer: &Answer, created: bool) -> Result<Outcome, String> {
    let entry = shown(&json(answer)?)?;
    let told = version(answer)?;
    let asked = match request {
        Request::Set { value, .. } | Request::RollBack { was: Was::Set(value), .. } => Some(value),
        _ => None,
    };
    if asked != Some(&entry.value) || request.name() != Some(&entry.name) {
        return Err("it shows another entry than was asked for".to_owned());
    }
    if told != entry.revision {
        return Err(format!("X-Confman-Version {told} and revision {} for one write", entry.revision));
    }
    Ok(Outcome::Set { revision: entry.revision, created, version: entry.version })
}

fn failed(answer: &Answer) -> Result<Outcome, String> {
    let etag = answer.headers().get("etag").map(|etag| etag.to_str().unwrap_or_default());
    let current = etag.map(|etag| etag.trim_matches('"').parse().map_err(|_| format!("an ETag that is none: {etag}")));
    Ok(Outcome::Failed { current: current.transpose()?, revision: version(answer)? })
}

fn found(answer: &Answer) -> Result<Outcome, String> {
    Ok(Outcome::Found { entry: shown(&json(answer)?)?, applied: version(answer)? })
}

fn committed(answer: &Answer, changes: &[Change]) -> Result<Outcome, String> {
    let (body, told) = (json(answer)?, version(answer)?);
    let revision = revision(&body, "revision")?;
    if told != revision {
        return Err(format!("X-Confman-Version {told} and revision {revision} for one transaction"));
    }
    let result = |(result, change): (&Value, &Change)| {
        if name(result)? != change.name {
            return Err("results in another order than the operations".to_owned());
        }
        match (text(result, "outcome")?.as_str(), result["version"].as_u64()) {
            ("created", Some(1)) => Ok(Changed::Set { version: 1 }),
            ("set", Some(version)) if version > 1 => Ok(Changed::Set { version }),
            ("deleted", None) => Ok(Changed::Deleted),
            ("absent", None) => Ok(Changed::Absent),
            (outcome, version) => Err(format!("a result that is none: {outcome}, version {version:?}")),
        }
    };
    let results = body["results"].as_array().ok_or("a transaction without results")?;
    if results.len() != changes.len() {
        return Err(format!("{} results of {} operations", results.len(), changes.len()));
    }
    Ok(Outcome::Committed { revision, results: results.iter().zip(changes).map(result).collect::<Result<_, _>>()? })
}

fn not_committed(answer: &Answer) -> Result<Outcome, String> {
    Ok(Outcome::NotCommitted { failed: unlike(&json(answer)?["failed"])?, revision: version(answer)? })
}

/// The failed comparisons in a problem.
pub(super) fn unlike(failed: &Value) -> Result<Vec<Unlike>, String> {
    let one = |failed: &Value| {
        let current = if failed["current"].is_null() { None } else { Some(revision(failed, "current")?) };
        Ok(Unlike { name: name(failed)?, current })
    };
    failed.as_array().ok_or("a 412 that does not say what failed")?.iter().map(one).collect()
}

/// The limit of the history in a problem.
pub(super) fn compacted(problem: &Value) -> Result<Outcome, String> {
    Ok(Outcome::Compacted { oldest: revision(problem, "oldest")?, current: revision(problem, "current")? })
}

fn list(answer: &Answer) -> Result<Outcome, String> {
    let body = json(answer)?;
    let items = items(&body)?.iter().map(shown).collect::<Result<Vec<_>, _>>()?;
    Ok(Outcome::Listed { items, revision: revision(&body, "revision")?, applied: version(answer)?, next: next(&body)? })
}

fn file(answer: &Answer) -> Result<Outcome, String> {
    let values = serde_json::from_slice(answer.body()).map_err(|error| format!("a file that is none: {error}"))?;
    Ok(Outcome::Filed { values, applied: version(answer)? })
}

fn history(answer: &Answer) -> Result<Outcome, String> {
    let body = json(answer)?;
    let became = |state: &Value| {
        let deleted = state["deleted"].as_bool().ok_or("a state without deleted")?;
        let to = if deleted { None } else { Some(shown(state)?) };
        Ok::<_, String>(Became { revision: revision(state, "revision")?, to })
    };
    let states = items(&body)?.iter().map(became).collect::<Result<_, _>>()?;
    Ok(Outcome::Remembered { states, applied: version(answer)?, next: next(&body)? })
}

/// An entry that may be absent.
fn side(of: &Value, side: &str) -> Result<Option<Shown>, String> {
    (!of[side].is_null()).then(|| shown(&of[side])).transpose()
}

fn heard(answer: &Answer) -> Result<Outcome, String> {
    let body = json(answer)?;
    Ok(Outcome::Heard { events: events(&body)?, next: revision(&body, "next")?, applied: version(answer)? })
}

/// The changes in the response to a watch.
pub(super) fn events(body: &Value) -> Result<Vec<Heard>, String> {
    let heard = |event: &Value| {
        let heard = Heard {
            name: name(event)?,
            revision: revision(event, "revision")?,
            entry: side(event, "entry")?,
            previous: side(event, "previous")?,
        };
        let action = if heard.entry.is_some() { "set" } else { "delete" };
        if event["action"] == action {
            Ok(heard)
        } else {
            Err(format!("a {action} that is called {}", event["action"]))
        }
    };
    let events = body["events"].as_array().ok_or("a watch without events")?;
    events.iter().map(heard).collect()
}

fn diff(answer: &Answer) -> Result<Outcome, String> {
    let body = json(answer)?;
    let differs = |item: &Value| {
        let differs = Differs { key: text(item, "key")?, before: side(item, "before")?, after: side(item, "after")? };
        let change = match (&differs.before, &differs.after) {
            (None, _) => "added",
            (_, None) => "removed",
            _ => "changed",
        };
        if item["change"] == change { Ok(differs) } else { Err(format!("{} is said to be {}", change, item["change"])) }
    };
    let items = items(&body)?.iter().map(differs).collect::<Result<_, _>>()?;
    let (from, to) = (Some(revision(&body, "from")?), Some(revision(&body, "to")?));
    Ok(Outcome::Compared { items, from, to, applied: version(answer)?, next: next(&body)? })
}

fn items(body: &Value) -> Result<&Vec<Value>, String> {
    body["items"].as_array().ok_or("a list without items".to_owned())
}

/// The cursor of the next page, if there is one.
fn next(body: &Value) -> Result<Option<String>, String> {
    let more = body["pagination"]["hasMore"].as_bool().ok_or("a list without pagination.hasMore")?;
    let next = body["pagination"]["nextCursor"].as_str().map(str::to_owned);
    if next.is_some() != more {
        return Err(format!("hasMore is {more}, and nextCursor {next:?}"));
    }
    Ok(next)
}

/// The body as JSON.
pub(super) fn json(answer: &Answer) -> Result<Value, String> {
    serde_json::from_slice(answer.body()).map_err(|error| format!("a body that is no JSON: {error}"))
}

/// An entry in a body.
pub(super) fn shown(entry: &Value) -> Result<Shown, String> {
    Ok(Shown {
        name: name(entry)?,
        value: text(entry, "value")?,
        version: entry["version"].as_u64().ok_or("an entry without version")?,
        revision: revision(entry, "revision")?,
        updated: text(entry, "updatedAt")?,
    })
}

fn name(of: &Value) -> Result<Name, String> {
    Ok(Name { namespace: text(of, "namespace")?, key: text(of, "key")? })
}

fn text(of: &Value, member: &str) -> Result<String, String> {
    of[member].as_str().map(str::to_owned).ok_or(format!("something without {member}"))
}

pub(super) fn revision(of: &Value, member: &str) -> Result<LogId, String> {
    let text = text(of, member)?;
    text.parse().map_err(|_| format!("a {member} that is no revision: {text}"))
}

pub(super) fn version(answer: &Answer) -> Result<LogId, String> {
    let header = answer.headers().get("x-confman-version").ok_or("no X-Confman-Version")?;
    let text = header.to_str().map_err(|_| "an X-Confman-Version that is no text")?;
    text.parse().map_err(|_| format!("an X-Confman-Version that is none: {text}"))
}
