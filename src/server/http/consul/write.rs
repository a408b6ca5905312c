//! Writes. Each reads first, because it keeps the type and the labels of an entry, and an index is not a revision.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::http::StatusCode;
use axum::response::Response;
use confman_core::base::limits::TXN_OPS_MAX;
use confman_core::model::{Compare, Content, Entry, Key, Namespace, Op, Outcome, Role, Txn, TxnOp};
use confman_core::wire::{NewValue, Slug, ValueType};
use confman_service::features::{Caller, Reader, Submission};
use confman_service::replica::{Detail, OnFollower, Scope};

use super::read::{Named, below, named};
use super::{FLAGS, name_in, names, number, slashes};
use crate::http::HttpState;
use crate::http::protocol::Visit;
use crate::http::request::auth::Authorize;
use crate::http::request::body;
use crate::http::request::write::{Intent, execute};
use crate::http::response::answer::Context;
use crate::http::response::problem::Problem;
use crate::http::response::shape;
use crate::http::rest::config;

struct Writer {
    state: HttpState,
    context: Arc<Context>,
    caller: Arc<Caller>,
}

/// An entry as a namespace shows it.
struct Current {
    entry: Entry,
    modify_index: u64,
}

fn answer(is_done: bool) -> Response {
    shape::json(StatusCode::OK, None, &is_done)
}

pub(super) async fn put(state: HttpState, visit: Visit) -> Result<Response, Problem> {
    let (name, writer) = (name_in(&visit)?.to_owned(), Writer::new(state, &visit)?);
    let (cas, flags) = (number(&visit, "cas", true)?, number(&visit, "flags", true)?.unwrap_or_default());
    let value = String::from_utf8(body::read(&visit.headers, visit.body).await?.into())
        .map_err(|_| Problem::invalid("the value is not UTF-8: encode binary values, for example with base64"))?;
    // An export of Consul has its folders. Here they exist through their keys.
    if name.ends_with('/') {
        let refusal = "a folder cannot have a value: remove the / at the end of the name";
        return if value.is_empty() { Ok(answer(true)) } else { Err(Problem::invalid(refusal)) };
    }
    let name = writer.resolve(&name, false).await?;
    let (namespace, key) = names::entry_of(&name).map_err(|why| Problem::invalid(format!("invalid name: {why}")))?;
    writer.caller.require(Role::Writer, Some(&namespace))?;
    if cas.is_none() && writer.replace_text((&namespace, &key), &value, flags).await? {
        return Ok(answer(true));
    }
    let mut tried = None;
    loop {
        let current = writer.current(&namespace, &key).await?;
        if cas.is_some_and(|cas| current.as_ref().map_or(cas != 0, |current| current.modify_index != cas)) {
            return Ok(answer(false));
        }
        let entry = current.as_ref().map(|current| &current.entry);
        let is_secret = entry.is_some_and(|entry| entry.content.is_sealed);
        let content = writer.content(&namespace, entry, value.clone(), flags).await?;
        // If others only replace the value, the write needs no condition. With one, many writers would starve.
        let form = Some((content.value_type, content.labels.clone(), is_secret));
        let is_settled = cas.is_none() && std::mem::replace(&mut tried, form.clone()) == form;
        let compare = if is_settled { Vec::new() } else { writer.unchanged(&namespace, &key, entry) };
        // Below format level 7, the leader keeps neither the type nor an inherited secret.
        let name = (namespace.clone(), key.clone());
        let intent =
            Intent { secrecy: is_secret.then(|| (name.clone(), true)).into_iter().collect(), untyped: [name].into() };
        let set = TxnOp::Set { namespace: namespace.clone(), key: key.clone(), content };
        if writer.write(compare, vec![set], intent).await? {
            return Ok(answer(true));
        }
    }
}

pub(super) async fn delete(state: HttpState, visit: Visit) -> Result<Response, Problem> {
    let (name, writer) = (name_in(&visit)?.to_owned(), Writer::new(state, &visit)?);
    let cas = number(&visit, "cas", true)?;
    match (visit.query("recurse").is_some(), cas) {
        (true, Some(_)) => return Err(Problem::invalid("a delete has recurse or cas, not both")),
        (true, None) => return writer.delete_tree(&name).await.map(|()| answer(true)),
        _ if name.is_empty() => return Err(Problem::invalid("the name of the key is missing: add it, or add recurse")),
        _ => {}
    }
    let name = writer.resolve(&name, false).await?;
    let Ok((namespace, key)) = names::entry_of(&name) else { return Ok(answer(true)) };
    writer.caller.require(Role::Writer, Some(&namespace))?;
    while let Some(current) = writer.current(&namespace, &key).await? {
        if cas.is_some_and(|cas| current.modify_index != cas) {
            return Ok(answer(false));
        }
        let entry = current.entry;
        if entry.namespace != namespace {
            return Err(inherited(&name, &entry));
        }
        let compare = cas.map_or(Vec::new(), |_| writer.unchanged(&namespace, &key, Some(&entry)));
        let delete = TxnOp::Delete { namespace: namespace.clone(), key: key.clone() };
        if writer.write(compare, vec![delete], Intent::default()).await? {
            break;
        }
    }
    Ok(answer(true))
}

fn inherited(name: &str, entry: &Entry) -> Problem {
    let detail = format!("nothing was deleted: {name} is inherited from {}. Delete it there", entry.namespace);
    Problem::new(Slug::InheritanceConflict, detail)
}

impl Writer {
    fn new(state: HttpState, visit: &Visit) -> Result<Writer, Problem> {
        visit.caller().require_somewhere(Role::Writer)?;
        Ok(Writer { state, context: visit.context.clone(), caller: visit.caller().clone() })
    }

    fn reader(&self) -> Reader<'_> {
        self.state.reader(&self.caller, &self.context)
    }

    async fn resolve(&self, name: &str, is_list: bool) -> Result<String, Problem> {
        if !slashes::has_extra(name) {
            return Ok(name.to_owned());
        }
        let reader = self.reader().linearizable().await?;
        Box::pin(slashes::resolve(&self.state, &reader, name, is_list)).await
    }

    async fn current(&self, namespace: &Namespace, key: &Key) -> Result<Option<Current>, Problem> {
        let scope = Arc::new(Scope::Entry(namespace.clone(), key.clone()));
        let mut tree = self.reader().linearizable().await?.tree(&scope, Detail::Names).await?;
        let Some((_, entry)) = tree.entries.as_mut().and_then(Vec::pop) else { return Ok(None) };
        Ok(Some(Current { entry, modify_index: tree.index }))
    }

    /// Replaces a plain text that this node has, without asking a quorum whether it is current: the write compares its
    /// revision. Returns false if nothing was written.
    async fn replace_text(
        &self,
        (namespace, key): (&Namespace, &Key),
        value: &str,
        flags: u64,
    ) -> Result<bool, Problem> {
        let is_text =
            |old: &Entry| ValueType::from(old.content.value_type) == ValueType::String && !old.content.is_sealed;
        let found = self.reader().entry_at_hand(namespace, key).await;
        let Some(old) = found.filter(is_text) else { return Ok(false) };
        let Ok(content) = self.content(namespace, Some(&old), value.to_owned(), flags).await else { return Ok(false) };
        let set = TxnOp::Set { namespace: namespace.clone(), key: key.clone(), content };
        match self.write(self.unchanged(namespace, key, Some(&old)), vec![set], Intent::default()).await {
            // The entry may have another type by now.
            Err(problem) if matches!(problem.slug.status(), 409 | 422) => Ok(false),
            written => written,
        }
    }

    /// The value with the type of the entry, and with its labels unless it is inherited.
    async fn content(
        &self,
        descendant: &Namespace,
        old: Option<&Entry>,
        value: String,
        flags: u64,
    ) -> Result<Content, Problem> {
        let own_labels = old.filter(|old| old.namespace == *descendant).and_then(|old| old.content.labels.clone());
        let mut labels = own_labels.map(BTreeMap::from).unwrap_or_default();
        labels.remove(FLAGS);
        labels.extend((flags != 0).then(|| (FLAGS.to_owned(), flags.to_string())));
        let new = NewValue {
            labels: Some(labels),
            secret: old.is_some_and(|old| old.content.is_sealed).then_some(true),
            ..NewValue::new(value, old.map_or(ValueType::String, |old| old.content.value_type.into()))
        };
        let cost = new.value_type.check_cost(&new.value);
        self.state.host().compute(cost, move || config::content(new, ValueType::check_new)).await
    }

    /// The conditions under which the namespace still shows this entry. A comparison needs the role reader.
    fn unchanged(&self, descendant: &Namespace, key: &Key, entry: Option<&Entry>) -> Vec<Compare> {
        let compare =
            |namespace: &Namespace, revision| Compare { namespace: namespace.clone(), key: key.clone(), revision };
        let stored = entry.filter(|entry| self.caller.grants.allow(Role::Reader, &entry.namespace));
        let absent = entry.is_none_or(|entry| entry.namespace != *descendant).then(|| compare(descendant, None));
        absent.into_iter().chain(stored.map(|entry| compare(&entry.namespace, Some(entry.revision)))).collect()
    }

    /// Returns false if a comparison has failed. Clients of Consul follow no redirects to other nodes.
    async fn write(&self, compare: Vec<Compare>, ops: Vec<TxnOp>, intent: Intent) -> Result<bool, Problem> {
        let txn = Txn::new(compare, ops).map_err(|error| Problem::invalid(error.to_string()))?;
        let submission = Submission::checked(Op::Txn(txn), &self.caller.grants, self.caller.credential());
        let mut submission = submission.map_err(|missing| self.caller.forbidden(&missing))?;
        submission.intent = intent;
        let sender = (&*self.caller, &Default::default(), 0);
        let applied = execute(&self.state, &self.context, sender, submission, OnFollower::Forward).await?;
        Ok(!matches!(applied.outcome, Outcome::CompareFailed { .. }))
    }

    /// Deletes what a read of the prefix lists. It is atomic if that fits into one transaction.
    async fn delete_tree(&self, asked: &str) -> Result<(), Problem> {
        let prefix = &self.resolve(asked, true).await?;
        // With an empty variable, `shop/$STAGE/` must not delete all of `shop/`.
        if prefix != asked && (asked == "/" || asked.ends_with("//")) {
            return Err(Problem::invalid("nothing was deleted: the last folder of the prefix has an empty name"));
        }
        let (groups, scope) = (self.state.groups(), Arc::new(below(prefix, &self.reader())?));
        let mut tree = self.reader().linearizable().await?.tree(&scope, Detail::Names).await?;
        let found = named(&self.state, &mut tree, prefix).await?;
        let is_own = |it: &&Named| it.descendant == it.entry.namespace;
        let own = BTreeSet::from_iter(found.iter().filter(is_own).map(|it| (&it.descendant, &it.entry.key)));
        if let Some(it) = found.iter().find(|it| !own.contains(&(&it.entry.namespace, &it.entry.key))) {
            return Err(inherited(&it.name, &it.entry));
        }
        let mut by_group = BTreeMap::<_, Vec<TxnOp>>::new();
        for (namespace, key) in own {
            self.caller.require(Role::Writer, Some(namespace))?;
            let delete = TxnOp::Delete { namespace: namespace.clone(), key: key.clone() };
            by_group.entry(groups.group_of(namespace)).or_default().push(delete);
        }
        let parts = Vec::from_iter(by_group.values().flat_map(|ops| ops.chunks(TXN_OPS_MAX)));
        for (done, ops) in parts.iter().enumerate() {
            self.write(Vec::new(), ops.to_vec(), Intent::default()).await.map_err(|mut problem| {
                if done > 0 {
                    let (all, why) = (parts.len(), &problem.detail);
                    problem.detail = format!("only {done} of {all} parts of the tree were deleted. The next: {why}");
                }
                problem
            })?;
        }
        Ok(())
    }
}
