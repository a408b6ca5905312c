//! The operations on each entry, taken from requests and responses.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde_json::Value;
use xxhash_rust::xxh3::xxh3_64;

use super::entry::Told;
use super::{Does, Searched, Step, judge_entry};
use crate::laws::history::Broken;
use crate::model::{Answered, Exchange, Name, Op, Read, Write, consul_name};

/// Collects the exchanges of a run.
#[derive(Default)]
pub struct Registers<'a> {
    steps: BTreeMap<Name, Vec<Step>>,
    /// The writes with each idempotency key. All attempts of one are a single operation.
    keyed: BTreeMap<&'a str, Vec<Attempts<'a>>>,
    /// The entries that drafts name, and those of Consul. Requests and responses do not tell enough about their
    /// writes, so only the model checks them.
    drafted: BTreeSet<&'a Name>,
    /// The same for the prefixes of the trees that clients of Consul delete.
    trees: Vec<&'a str>,
}

struct Attempts<'a> {
    first: &'a Exchange,
    invoked: Duration,
    /// Empty while all attempts were refused.
    steps: Vec<(Name, Step)>,
}

impl<'a> Registers<'a> {
    /// Exchanges must come in the order of their responses.
    pub fn add(&mut self, exchange: &'a Exchange, told: Option<&Answered>) {
        if let Op::Write(Write::DeleteTree(prefix)) = &exchange.request.op {
            return self.trees.push(prefix);
        }
        let is_draft = matches!(exchange.request.op, Op::Write(Write::Propose(_) | Write::Step(..)));
        if is_draft || exchange.request.consul.is_some() {
            return self.drafted.extend(exchange.request.op.txn().into_iter().flat_map(|txn| txn.1).map(|op| &op.0));
        } else if exchange.request.is_dry_run {
            return;
        }
        let (request, steps) = (&exchange.request, steps(exchange, told));
        let Some(key) = &request.idempotency_key else {
            return steps.into_iter().for_each(|(name, step)| self.steps.entry(name).or_default().push(step));
        };
        let all = self.keyed.entry(key).or_default();
        match all
            .iter_mut()
            .find(|it| (&it.first.request.op, &it.first.request.credential) == (&request.op, &request.credential))
        {
            Some(same) => {
                same.invoked = same.invoked.min(exchange.began);
                if !steps.is_empty() && same.steps.first().is_none_or(|(_, step)| step.returned.is_none()) {
                    same.steps = steps;
                }
            }
            None => all.push(Attempts { first: exchange, invoked: exchange.began, steps }),
        }
    }

    pub fn check(mut self) -> Result<Vec<Searched>, Broken> {
        for all in self.keyed.values() {
            for Attempts { first, invoked, steps } in all {
                // Two credentials can have one principal. Then one of the writes is a repeat.
                let is_ambiguous = all.iter().filter(|other| other.first.request.op == first.request.op).count() > 1;
                for (name, step) in steps {
                    let step =
                        Step { invoked: *invoked, returned: step.returned.filter(|_| !is_ambiguous), ..step.clone() };
                    self.steps.entry(name.clone()).or_default().push(step);
                }
            }
        }
        let is_in_tree =
            |(namespace, key): &Name| self.trees.iter().any(|it| consul_name(namespace, key).starts_with(it));
        self.steps.retain(|name, _| !self.drafted.contains(name) && !is_in_tree(name));
        self.steps.iter().map(|(name, steps)| judge_entry(name, steps, super::BUDGET)).collect()
    }
}

fn hash(value: &str) -> u64 {
    xxh3_64(value.as_bytes())
}

/// What an exchange does to entries, or has seen of them.
fn steps(exchange: &Exchange, told: Option<&Answered>) -> Vec<(Name, Step)> {
    let (request, told) = (&exchange.request, told.filter(|told| !told.is_in_doubt()));
    let (status, body) = told.map_or((0, &Value::Null), |told| (told.status.as_u16(), &told.body));
    let version = |of: &Value| of["version"].as_u64().unwrap_or(0);
    let set =
        |value: Option<&str>, created, of: &Value| Does::Set(value.map(hash), Told { created, version: version(of) });
    let shown = |entry: &Value| Does::Read(Some((hash(entry["value"].as_str().unwrap_or_default()), version(entry))));
    let is_whole = !request.is_head && !request.is_effective && !request.is_masked && !request.resolves;
    let is_exact = request.is_linearizable && is_whole && request.cursor.is_none();
    let all = match (&request.op, status) {
        (Op::Write(Write::Set(name, content, _)), 0 | 200 | 201) => {
            vec![(name.clone(), set(Some(&content.value), status == 201, body))]
        }
        (Op::Write(Write::Delete(name, _)), 0 | 204 | 404) => {
            vec![(name.clone(), Does::Delete { existed: status == 204 })]
        }
        (Op::Write(Write::RollBack(name, ..)), 0 | 200 | 201 | 204) => {
            let sets = (status != 204).then(|| set(body["value"].as_str(), status == 201, body));
            let deletes = [0, 204].contains(&status).then_some(Does::Delete { existed: true });
            sets.into_iter().chain(deletes).map(|does| (name.clone(), does)).collect()
        }
        (Op::Write(Write::Txn { ops, .. }), 0 | 200) => {
            Vec::from_iter(ops.iter().enumerate().map(|(n, (name, content))| {
                let result = &body["results"][n];
                let sets = content.as_ref().map(|it| set(Some(&it.value), result["outcome"] == "created", result));
                (name.clone(), sets.unwrap_or(Does::Delete { existed: result["outcome"] == "deleted" }))
            }))
        }
        (Op::Read(Read::Entry { name, at: None, is_raw: false }), 200) if is_exact => vec![(name.clone(), shown(body))],
        (Op::Read(Read::Entry { name, at: None, .. }), 404) if is_exact => vec![(name.clone(), Does::Read(None))],
        (Op::Read(Read::List { filter, fields: None }), 200) if is_exact && filter.at.is_none() => {
            let name = |entry: &Value| (filter.namespace.clone(), entry["key"].as_str().unwrap_or_default().to_owned());
            told.map_or(&[][..], Answered::items).iter().map(|entry| (name(entry), shown(entry))).collect()
        }
        _ => Vec::new(),
    };
    let returned = told.map(|_| exchange.ended());
    let step = |does| Step {
        id: exchange.id.clone(),
        events: exchange.events.clone(),
        invoked: exchange.began,
        returned,
        does,
    };
    all.into_iter().map(|(name, does)| (name, step(does))).collect()
}
