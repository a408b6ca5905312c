//! Reads of a key or of a prefix, which can wait for a change.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::http::{HeaderName, HeaderValue, StatusCode};
use axum::response::Response;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use confman_core::base::limits::limits;
use confman_core::base::{JsonValue, Monotonic};
use confman_core::host::AnyVisitor;
use confman_core::model::{Entry, Namespace};
use confman_core::wire::Slug;
use confman_service::features::Reader;
use confman_service::replica::{Age, Detail, Readiness, Scope, Staleness, TREE_BYTES_MAX};
use confman_service::routing::Tree;
use futures_util::future::{Either, select};
use serde::Serialize;

use super::spring_watch::{self, Siblings};
use super::{flags_of, name_in, names, number, plain_text, slashes};
use crate::http::HttpState;
use crate::http::protocol::{Visit, reveal};
use crate::http::response::answer::{Context, OwnBody};
use crate::http::response::cache::{self, Vacancy};
use crate::http::response::problem::Problem;
use crate::http::response::{shape, stale};
use crate::http::rest::watch;

limits! {
    /// How long a blocking query waits by default, and at most, as in Consul.
    WAIT: Duration = Duration::from_secs(300);
    WAIT_MAX: Duration = Duration::from_secs(600);
    /// It keeps a watcher of the catalog from spinning. Anybody may ask, so it is short.
    CATALOG_WAIT_MAX: Duration = Duration::from_secs(1);
}

const INDEX: HeaderName = HeaderName::from_static("x-consul-index");
const KNOWN_LEADER: HeaderName = HeaderName::from_static("x-consul-knownleader");
const LAST_CONTACT: HeaderName = HeaderName::from_static("x-consul-lastcontact");

/// An entry with its name, and the namespace that shows it.
pub(super) struct Named {
    pub name: String,
    pub descendant: Namespace,
    pub entry: Entry,
    /// Its `ModifyIndex`.
    pub index: u64,
}

/// All that the body of a response depends on, besides the entries and the grants.
#[derive(Clone, Copy, Serialize)]
struct Form<'a> {
    name: &'a str,
    /// Present if the response has only names.
    separator: Option<&'a str>,
    is_list: bool,
    is_raw: bool,
}

/// A read, without its name and its form.
#[derive(Clone, Copy)]
struct Query<'a> {
    state: &'a HttpState,
    context: &'a Context,
    visitor: Option<&'a AnyVisitor>,
    /// It reads whatever state the node has.
    eventual: &'a Reader<'a>,
    is_stale: bool,
    /// The index that the client has.
    after: Option<u64>,
    /// `None` if it does not block.
    deadline: Option<Monotonic>,
    waits_like_spring: bool,
}

pub(super) async fn get(state: HttpState, visit: Visit) -> Result<Response, Problem> {
    let (name, caller) = (name_in(&visit)?.to_owned(), visit.caller().clone());
    let [wants_keys, wants_tree, is_raw, is_stale, is_consistent] =
        ["keys", "recurse", "raw", "stale", "consistent"].map(|switch| visit.query(switch).is_some());
    if is_stale && is_consistent {
        return Err(Problem::invalid("a read is stale or consistent, not both"));
    }
    let (after, wait) = (number(&visit, "index", false)?.filter(|index| *index > 0), wait(visit.query("wait"))?);
    let separator = wants_keys.then(|| visit.query("separator").unwrap_or_default().to_owned());
    let is_list = wants_keys || wants_tree;
    let waits_like_spring = after.is_some() && visit.query("wait").is_some_and(spring_watch::is_wait_of_spring);
    // The rest of the request is freed before a wait, and not when thousands of queries end.
    let (context, visitor) = visit.into_rest();
    let form = Form { name: &name, separator: separator.as_deref(), is_list, is_raw: is_raw && !is_list };
    let query = Query {
        state: &state,
        context: &context,
        visitor: visitor.as_ref(),
        eventual: &state.reader(&caller, &context),
        is_stale,
        after,
        deadline: after.map(|_| state.host().clock.now().after(wait)),
        waits_like_spring,
    };
    if slashes::has_extra(&name) {
        return Box::pin(respond_with_extra_slash(query, form)).await;
    }
    respond(query, form).await
}

/// The meaning of such a name changes when an entry of exactly that name is created or deleted. That ends a wait.
async fn respond_with_extra_slash(query: Query<'_>, form: Form<'_>) -> Result<Response, Problem> {
    let reader = if query.is_stale { query.eventual.clone() } else { query.eventual.linearizable().await? };
    let resolve = || slashes::resolve(query.state, &reader, form.name, form.is_list);
    let (Some(deadline), Ok(exact)) = (query.deadline, scope_of(form.name, form.is_list, &reader)) else {
        return respond(query, Form { name: &resolve().await?, ..form }).await;
    };
    let exact = Arc::new(exact);
    let seen = Arc::new(reader.tree(&exact, Detail::Nothing).await?);
    let name = resolve().await?;
    let response = Box::pin(respond(query, Form { name: &name, ..form }));
    let exact_change = pin!(reader.tree_after(seen, &exact, deadline, &|| false));
    if let Either::Left((response, _)) = select(response, exact_change).await
        && (name != form.name || response.is_err())
    {
        return response;
    }
    respond(Query { deadline: None, ..query }, Form { name: &resolve().await?, ..form }).await
}

async fn respond(query: Query<'_>, form: Form<'_>) -> Result<Response, Problem> {
    let Query { state, context, eventual, is_stale, after, deadline, .. } = query;
    let Form { name, is_list, .. } = form;
    let lists_values = is_list && form.separator.is_none();
    let scope = Arc::new(match scope_of(name, is_list, eventual) {
        Err(_) if lists_values && names::is_tried_by_spring(name, eventual.grants()) => Scope::Nothing,
        scope => scope?,
    });
    let may_be_spring = lists_values && (after.is_none() || query.waits_like_spring);
    let siblings = if may_be_spring { Siblings::of(state, eventual, name) } else { None };
    if let (Some(siblings), None) = (&siblings, after) {
        Box::pin(siblings.remember()).await;
    }

    let groups = state.groups();
    let reader = if is_stale { eventual.clone() } else { eventual.linearizable().await? };
    let is_shared = is_list || after.is_some();
    let dated = if is_stale { groups.groups_of(&scope) } else { Vec::new() };
    let (tree, mut age) = {
        let read = pin!(reader.tree(&scope, if is_shared { Detail::Nothing } else { Detail::Values }));
        state.services().contacts.with_age(&dated, read).await
    };
    let mut tree = tree?;
    let (index, body) = if is_shared {
        let key = cache::Key::new(&reader, &("consul", &form));
        // The client has seen more at another node.
        if is_stale && Some(tree.index) < after {
            tree = Box::pin(reader.linearizable().await?.tree(&scope, Detail::Nothing)).await?;
        }
        let mut tree = Arc::new(tree);
        if let Some(deadline) = deadline.filter(|_| Some(tree.index) <= after) {
            watch::stay(query.visitor)?;
            let is_stalled = || dated.iter().any(|group| state.services().contacts.is_stalled(*group));
            let began = state.host().clock.now();
            let own_change = pin!(reader.tree_after(tree.clone(), &scope, deadline, &is_stalled));
            let woken = match &siblings {
                None => own_change.await,
                Some(siblings) => match select(own_change, Box::pin(siblings.changed(deadline))).await {
                    Either::Left((woken, _)) => woken,
                    Either::Right((None, own_change)) => own_change.await,
                    Either::Right(_) => {
                        Box::pin(reader.not_before(&tree).tree(&scope, Detail::Nothing)).await.map(Arc::new)
                    }
                },
            };
            context.progress.blocked(state.host().clock.now().since(began));
            tree = woken?;
            age = Age::oldest(dated.iter().map(|group| state.services().contacts.age(*group)));
        }
        match state.cache().find(key, &tree.version).await {
            Ok(kept) => (tree.index, Some(kept.bytes.clone())),
            Err(vacancy) => Box::pin(read_and_keep(state, &reader, (&scope, &tree), &form, vacancy)).await?,
        }
    } else {
        let (body, _) = encode(state, &reader, &mut tree, &form).await?;
        (tree.index, body.map(Bytes::from))
    };
    let mut response = match body {
        None if siblings.is_some() && after.is_some_and(|after| after < index) => {
            shape::json_bytes(StatusCode::OK, None, Bytes::from(spring_watch::empty_folder(name, index)))
        }
        None => {
            let mut response = shape::empty(StatusCode::NOT_FOUND, None);
            response.extensions_mut().insert(OwnBody);
            response
        }
        Some(body) if form.is_raw => plain_text(body),
        Some(body) => shape::json_bytes(StatusCode::OK, None, body),
    };
    let has_leader = !is_stale || (state.api().ready() != Readiness::NoLeader && age.staleness != Staleness::Stalled);
    let headers = response.headers_mut();
    headers.insert(INDEX, index.into());
    headers.insert(KNOWN_LEADER, HeaderValue::from_static(if has_leader { "true" } else { "false" }));
    headers.insert(LAST_CONTACT, stale::milliseconds(age));
    stale::mark(Ok(response), age)
}

/// The health check of Spring asks for it without a token.
pub(super) async fn services(state: HttpState, visit: Visit) -> Result<Response, Problem> {
    if number(&visit, "index", false)?.is_some_and(|index| index > 0) {
        let clock = &state.host().clock;
        clock.sleep_until(clock.now().after(wait(visit.query("wait"))?.min(CATALOG_WAIT_MAX.get()))).await;
    }
    let mut response = shape::json(StatusCode::OK, None, &serde_json::json!({}));
    let headers = [(INDEX, "1"), (KNOWN_LEADER, "true"), (LAST_CONTACT, "0")];
    response.headers_mut().extend(headers.map(|(name, value)| (name, HeaderValue::from_static(value))));
    Ok(response)
}

/// Reads the entries of a tree, or newer ones. Returns their index, and their body if there are any.
async fn read_and_keep(
    state: &HttpState,
    reader: &Reader<'_>,
    (scope, seen): (&Arc<Scope>, &Tree),
    form: &Form<'_>,
    vacancy: Vacancy<'_>,
) -> Result<(u64, Option<Bytes>), Problem> {
    let detail = if form.separator.is_some() { Detail::Names } else { Detail::Values };
    let mut tree = reader.not_before(seen).tree(scope, detail).await?;
    let (body, has_secrets) = encode(state, reader, &mut tree, form).await?;
    let is_kept = tree.version == seen.version && !has_secrets;
    let body = body.map(|body| if is_kept { vacancy.fill(body, 0).bytes.clone() } else { body.into() });
    Ok((tree.index, body))
}

/// Takes the entries out of a tree. Returns their body if there are any, and whether it has secrets.
async fn encode(
    state: &HttpState,
    reader: &Reader<'_>,
    tree: &mut Tree,
    form: &Form<'_>,
) -> Result<(Option<Vec<u8>>, bool), Problem> {
    let mut found = named(state, tree, form.name).await?;
    let has_secrets = form.separator.is_none() && found.iter().any(|it| it.entry.content.is_sealed);
    for Named { entry, .. } in found.iter_mut().filter(|_| has_secrets) {
        Box::pin(reveal(reader, entry)).await?;
    }
    if found.is_empty() || form.is_raw {
        return Ok((found.pop().map(|it| it.entry.content.value.into_bytes()), has_secrets));
    }
    let bytes = found.iter().map(|it| it.name.len() + it.entry.content.value.len()).sum();
    let (separator, prefix_bytes) = (form.separator.map(str::to_owned), form.name.len());
    let encode = move || match separator {
        Some(separator) => shape::to_json(&folded(&found, prefix_bytes, &separator)),
        None => pairs(&found),
    };
    Ok((Some(state.host().compute(bytes, encode).await), has_secrets))
}

pub(super) fn scope_of(name: &str, is_list: bool, reader: &Reader<'_>) -> Result<Scope, Problem> {
    if is_list { below(name, reader) } else { one(name, reader) }
}

/// An invalid name has no entry. Traefik reads one to test its connection.
fn one(name: &str, reader: &Reader<'_>) -> Result<Scope, Problem> {
    if name.is_empty() {
        return Err(Problem::invalid("the name of the key is missing: add it, or add recurse"));
    }
    let Ok((namespace, key)) = names::entry_of(name) else { return Ok(Scope::Nothing) };
    reader.require(&namespace)?;
    Ok(Scope::Entry(namespace, key))
}

pub(super) fn below(prefix: &str, reader: &Reader<'_>) -> Result<Scope, Problem> {
    names::below(prefix, reader.grants()).ok_or_else(|| {
        Problem::new(
            Slug::Forbidden,
            format!("requires reader on a part of {prefix:?}: the token has {}", reader.grants()),
        )
    })
}

/// Takes the entries whose names begin with `prefix` out of the tree, in the order of their names.
pub(super) async fn named(state: &HttpState, tree: &mut Tree, prefix: &str) -> Result<Vec<Named>, Problem> {
    let entries = tree.entries.take().ok_or_else(|| {
        let detail = format!("these entries have more than {} MiB: use a longer prefix", TREE_BYTES_MAX.get() >> 20);
        Problem::new(Slug::PayloadTooLarge, detail)
    })?;
    let (bytes, prefix) = (entries.len() * size_of::<Named>(), prefix.to_owned());
    let indexes = std::mem::take(&mut tree.entry_indexes);
    let sort = move || {
        let all = entries.into_iter().zip(indexes);
        let all = all.map(|((descendant, entry), index)| Named {
            name: names::name_of(&descendant, &entry.key),
            descendant,
            entry,
            index,
        });
        let mut found = Vec::from_iter(all.filter(|it| it.name.starts_with(&prefix)));
        found.sort_by(|one, other| one.name.cmp(&other.name));
        found
    };
    Ok(state.host().compute(bytes, sort).await)
}

/// The names, each cut after the first separator that follows the prefix.
fn folded<'a>(found: &'a [Named], prefix_bytes: usize, separator: &str) -> Vec<&'a str> {
    let cut = |name: &'a str| match name[prefix_bytes..].find(separator).filter(|_| !separator.is_empty()) {
        Some(at) => &name[..prefix_bytes + at + separator.len()],
        None => name,
    };
    let mut names = Vec::from_iter(found.iter().map(|it| cut(&it.name)));
    names.dedup();
    names
}

/// The entries as JSON.
fn pairs(found: &[Named]) -> Vec<u8> {
    let expected = found.iter().map(|it| 160 + it.name.len() + it.entry.content.value.len() * 4 / 3).sum();
    let mut json = Vec::with_capacity(expected);
    for Named { name, entry, index, .. } in found {
        let value = &entry.content.value;
        json.push(if json.is_empty() { b'[' } else { b',' });
        json.extend(br#"{"LockIndex":0,"Key":"#);
        name.as_str().write_json(&mut json);
        json.extend(br#","Flags":"#);
        flags_of(entry).write_json(&mut json);
        json.extend(br#","Value":"#);
        if value.is_empty() {
            json.extend(b"null");
        } else {
            let begin = json.len() + 1;
            json.resize(begin + value.len().div_ceil(3) * 4 + 1, b'"');
            STANDARD.encode_slice(value, &mut json[begin..]).expect("it has four characters for three bytes");
        }
        for member in [br#","CreateIndex":"#, br#","ModifyIndex":"#] {
            json.extend(member);
            index.write_json(&mut json);
        }
        json.push(b'}');
    }
    json.push(b']');
    json
}

/// Parses a duration of Go, like `1m30.5s`. Zero is the default.
fn wait(text: Option<&str>) -> Result<Duration, Problem> {
    let invalid = || Problem::invalid("wait is a duration like 500ms, 30s or 5m0s");
    let is_number = |c: char| c.is_ascii_digit() || c == '.';
    let (mut rest, mut seconds) = (text.filter(|text| *text != "0").unwrap_or_default(), 0.0);
    while !rest.is_empty() {
        let (number, after) = rest.split_at(rest.find(|c| !is_number(c)).ok_or_else(invalid)?);
        let unit;
        (unit, rest) = after.split_at(after.find(is_number).unwrap_or(after.len()));
        let unit = match unit {
            "ns" => 1e-9,
            "us" | "\u{b5}s" | "\u{3bc}s" => 1e-6,
            "ms" => 1e-3,
            "s" => 1.0,
            "m" => 60.0,
            "h" => 3600.0,
            _ => return Err(invalid()),
        };
        seconds += unit * number.parse::<f64>().map_err(|_| invalid())?;
    }
    Ok(if seconds == 0.0 { WAIT.get() } else { Duration::from_secs_f64(seconds.min(WAIT_MAX.get().as_secs_f64())) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wait_is_a_duration_of_go() {
        for (text, millis) in [("", 300_000), ("0", 300_000), ("1.5s", 1500), ("1m2s500ms", 62_500), ("24h", 600_000)] {
            assert_eq!(wait(Some(text)).map(|wait| wait.as_millis()).ok(), Some(millis), "{text}");
        }
        for text in ["5", "s", "-1s", "1d", "1..s", "1s2"] {
            assert!(wait(Some(text)).is_err(), "{text}");
        }
    }
}
