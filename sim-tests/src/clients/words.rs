//! Records the requests and responses of clients in the trace.

use std::fmt::Arguments;

use confman::base::LogId;

use super::{Last, Moment, MustBe, Name, Outcome, PageEnd, Request, Terms, Watched};
use crate::runtime::cause;
use crate::schedule::Consistency;
use crate::trace::{Actor, Event, Member, Trace};

const ANY_NODE: Member<'static> = Member::Text("any node");

/// Records a request.
pub(super) fn ask(
    trace: &Trace,
    client: u64,
    request_id: &str,
    node: u64,
    request: &Request,
    terms: &Terms,
    consistency: Consistency,
) -> u64 {
    let what = match request {
        Request::Set { .. } => "set",
        Request::Delete { .. } => "delete",
        Request::RollBack { .. } => "roll back",
        Request::Txn { .. } => "transaction",
        Request::Get { .. } => "get",
        Request::List { .. } => "list",
        Request::File { .. } => "file",
        Request::History { .. } => "history",
        Request::Diff { .. } => "diff",
        Request::Watch { .. } => "watch",
    };

    let fresh = match consistency {
        Consistency::Session if !request.is_write() => ", session",
        Consistency::Linearizable if !request.is_write() => ", linearizable",
        _ => "",
    };
    let detail = format_args!("{}{}{fresh}", brief(request), on_terms(terms));
    begin_operation(trace, client, request_id, Some(node), what, detail)
}

/// Records the start of any operation. `to` is the node, unless the client library chooses it.
pub(super) fn begin_operation(
    trace: &Trace,
    client: u64,
    id: &str,
    to: Option<u64>,
    what: &str,
    detail: Arguments<'_>,
) -> u64 {
    let members = [("op", Member::Text(id)), ("to", to.map_or(ANY_NODE, Member::Place)), ("what", Member::Text(what))];
    trace.record(Event { actor: Actor::Client(client), kind: "ask", cause: None, members: &members, detail })
}

/// Records the end of any operation.
pub(super) fn end_operation(
    trace: &Trace,
    client: u64,
    id: &str,
    by: Option<u64>,
    outcome: &str,
    detail: Arguments<'_>,
) -> u64 {
    let members =
        [("op", Member::Text(id)), ("from", by.map_or(ANY_NODE, Member::Place)), ("outcome", Member::Text(outcome))];
    trace.record(Event {
        actor: Actor::Client(client),
        kind: "told",
        cause: cause::current(),
        members: &members,
        detail,
    })
}

/// Records a response.
pub(super) fn tell(trace: &Trace, client: u64, request_id: &str, by: u64, outcome: &Outcome) -> u64 {
    let short = match outcome {
        Outcome::Set { .. } => "set",
        Outcome::Deleted { .. } => "deleted",
        Outcome::Absent { .. } => "absent",
        Outcome::Failed { .. } | Outcome::NotCommitted { .. } => "failed",
        Outcome::Committed { .. } => "committed",
        Outcome::Found { .. } => "found",
        Outcome::Listed { .. } | Outcome::Remembered { .. } | Outcome::Compared { .. } => "listed",
        Outcome::Filed { .. } => "filed",
        Outcome::Heard { .. } => "heard",
        Outcome::Compacted { .. } => "compacted",
        Outcome::Refused(_) => "refused",
        Outcome::Unknown(_) => "unknown",
        Outcome::Wrong(_) => "wrong",
    };
    end_operation(trace, client, request_id, Some(by), short, format_args!("{}", told(outcome)))
}

fn brief(request: &Request) -> String {
    let entry = |Name { namespace, key }: &Name| format!("{namespace}/{key}");
    let what = match request {
        Request::Set { name, value } => format!("set {} ({} bytes)", entry(name), value.len()),
        Request::Delete { name } => format!("delete {}", entry(name)),
        Request::RollBack { name, to, .. } => format!("roll back {} to {to}", entry(name)),
        Request::Txn { compare, changes } => {
            let compared = compare.iter().map(|compare| match compare.revision {
                Some(revision) => format!("{} is at {revision}", entry(&compare.name)),
                None => format!("{} is absent", entry(&compare.name)),
            });
            let changed = changes.iter().map(|change| match &change.value {
                Some(value) => format!("set {} ({} bytes)", entry(&change.name), value.len()),
                None => format!("delete {}", entry(&change.name)),
            });
            let (compared, changed) = (compared.collect::<Vec<_>>(), changed.collect::<Vec<_>>());
            let on = if compared.is_empty() { String::new() } else { format!(" if {}", compared.join(" and ")) };
            format!("transaction: {}{on}", changed.join(", "))
        }
        Request::Get { name, at } => format!("get {}{}", entry(name), as_of(at)),
        Request::List { namespace, prefix, at, limit, .. } => {
            format!("list {namespace}/{prefix}*{}, limit {limit}", as_of(at))
        }
        Request::File { namespace, prefix, at } => {
            let at = at.map_or_else(String::new, |at| format!(" as of {at}"));
            format!("file of {namespace}/{prefix}*{at}")
        }
        Request::Watch { of: Watched { namespace, prefix }, from, .. } => {
            let (all, now) = ("*".to_owned(), "now".to_owned());
            let (namespace, from) = (namespace.as_ref().unwrap_or(&all), from.map_or(now, |from| from.to_string()));
            format!("watch {namespace}/{prefix}* from {from}")
        }
        Request::History { name, limit, .. } => format!("history of {}, limit {limit}", entry(name)),
        Request::Diff { namespace, from, to, limit, .. } => {
            let to = to.map_or("now".to_owned(), |to| to.to_string());
            format!("diff of {namespace} from {from} to {to}, limit {limit}")
        }
    };
    match request.after() {
        None => what,
        Some(PageEnd { last: Last::Key(key), revision, .. }) => format!("{what}, as of {revision} after {key}"),
        Some(PageEnd { last: Last::Revision(last), .. }) => format!("{what}, before {last}"),
    }
}

fn as_of(at: &Option<Moment>) -> String {
    at.map_or_else(String::new, |at| format!(" as of {at}"))
}

fn on_terms(terms: &Terms) -> String {
    let once = match terms {
        Terms { key_of_others: true, .. } => ", under an idempotency key that others use",
        Terms { once: true, .. } => ", once",
        _ => "",
    };
    match terms.must_be {
        Some(MustBe::At(revision)) => format!("{once}, if it is at {revision}"),
        Some(MustBe::Absent) => format!("{once}, if it is absent"),
        None => once.to_owned(),
    }
}

pub(super) fn told(outcome: &Outcome) -> String {
    match outcome {
        Outcome::Set { revision, created, version } => format!("set at {revision}, version {version}, new {created}"),
        Outcome::Deleted { revision } => format!("deleted at {revision}"),
        Outcome::Absent { revision } => format!("absent as of {revision}"),
        Outcome::Failed { current: Some(current), revision } => format!("not made at {revision}: it is at {current}"),
        Outcome::Failed { current: None, revision } => format!("not made at {revision}: it is absent"),
        Outcome::Committed { revision, results } => format!("committed at {revision}: {results:?}"),
        Outcome::NotCommitted { failed, revision } => format!("failed at {revision}: {failed:?}"),
        Outcome::Found { entry, applied } => {
            format!("version {} at {}, as of {applied}", entry.version, entry.revision)
        }
        Outcome::Listed { items, revision, applied, next } => {
            let more = next.is_some();
            format!("{} entries as of {revision}, more {more}, applied {applied}", items.len())
        }
        Outcome::Filed { values, applied } => format!("{} entries, applied {applied}", values.len()),
        Outcome::Remembered { states, applied, next } => {
            format!("{} states as of {applied}, more {}", states.len(), next.is_some())
        }
        Outcome::Compared { items, from, to, applied, next } => {
            let (more, text) = (next.is_some(), |id: &Option<LogId>| id.map_or("?".to_owned(), |id| id.to_string()));
            let (from, to) = (text(from), text(to));
            format!("{} differences between {from} and {to}, more {more}, applied {applied}", items.len())
        }
        Outcome::Heard { events, next, .. } => format!("{} changes up to {next}", events.len()),
        Outcome::Compacted { oldest, current } => format!("compacted: {oldest} is the oldest at {current}"),
        Outcome::Refused(why) => format!("refused: {why}"),
        Outcome::Unknown(why) => format!("unknown: {why}"),
        Outcome::Wrong(why) => format!("wrong: {why}"),
    }
}

pub(super) fn kind(request: &Request, outcome: &Outcome) -> &'static str {
    let write = request.is_write();
    match outcome {
        Outcome::Refused(_) if write => "writes refused",
        Outcome::Refused(_) => "reads refused",
        Outcome::Unknown(_) if write => "writes unknown",
        Outcome::Unknown(_) => "reads unknown",
        Outcome::Wrong(_) => "answers wrong",
        Outcome::Failed { .. } | Outcome::NotCommitted { .. } => "conditions that did not hold",
        Outcome::Committed { .. } => "transactions made",
        Outcome::Heard { .. } => "watches answered",
        Outcome::Compacted { .. } => "asked for what is no longer kept",
        _ if write => "writes acknowledged",
        Outcome::Listed { .. } | Outcome::Remembered { .. } | Outcome::Compared { .. } if request.after().is_some() => {
            "further pages read"
        }
        _ => "reads answered",
    }
}
