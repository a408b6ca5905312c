//! Who stands behind an API key or a grant, and whose approvals therefore count once. Source: the guide on reviews,
//! "Keys and grants of a team's admin".
//!
//! A *maker* is `{"principal", "admin"}`, with the prefixes on which it was an admin. A *party* also has `makers`. A change
//! request has `parties`: a list of its `writers`, and its `approvers` by their principals.

use std::time::Duration;

use confman_core::base::{GroupId, Level};
use confman_core::model::Origin;
use serde_json::{Value, json};

use super::changes::changed;
use super::items;
use super::policies::Policies;
use super::steps::{push, require};
use crate::model::access::grants_of;
use crate::model::logs::Does;
use crate::model::request::{Op, Role, Step, Write, is_within};
use crate::model::state::{Change, Id, State, text};
use crate::model::writes::Writing;
use crate::model::{Exchange, Expected, Model};

/// The prefix of a policy, and a namespace below it.
type Demand<'a> = (&'a str, &'a str);

fn is_admin(maker: &Value, namespace: &str) -> bool {
    items(&maker["admin"]).iter().any(|prefix| is_within(namespace, text(prefix)))
}

/// The principals behind a party, and whether the policy binds each. One from before format level 7 has only its name.
fn behind<'a>(principal: &'a str, party: &'a Value, (prefix, namespace): Demand<'_>) -> Vec<(&'a str, bool)> {
    let makers = items(&party["makers"]).iter().filter(|maker| is_admin(maker, namespace));
    let own = (principal, party.is_object() && !is_admin(party, prefix));
    makers.map(|maker| (text(&maker["principal"]), !is_admin(maker, prefix))).chain([own]).collect()
}

/// Whether an approver is another person than the writers, and than those whose approvals count already.
fn is_independent(
    change: &Value,
    party: &Value,
    counted: &[&str],
    policies: &Policies<'_>,
    demand: Demand<'_>,
) -> bool {
    let parties = &change["parties"];
    let mut others: Vec<_> =
        counted.iter().flat_map(|other| behind(other, &parties["approvers"][*other], demand)).collect();
    if !policies.allow_self_approval() {
        others.extend(items(&change["writers"]).iter().map(|writer| (text(writer), false)));
        let writers = items(&parties["writers"]).iter();
        others.extend(writers.flat_map(|writer| behind(text(&writer["principal"]), writer, demand)));
    }
    behind(text(&party["principal"]), party, demand).into_iter().all(|(principal, is_bound)| {
        others.iter().all(|(other, is_other_bound)| principal != *other || !(is_bound || *is_other_bound))
    })
}

/// The principals whose approvals count for one policy.
pub(super) fn counted<'a>(change: &'a Value, policies: &Policies<'_>, demand: Demand<'_>) -> Vec<&'a str> {
    let mut counted = Vec::new();
    for principal in items(&change["approvals"]).iter().map(|approval| &approval["principal"]) {
        let party = &change["parties"]["approvers"][text(principal)];
        if items(&change["terms"][text(principal)]["namespaces"]).contains(&json!(demand.1))
            && (policies.allow_self_approval() || !items(&change["writers"]).contains(principal))
            && (party.is_null() || is_independent(change, party, &counted, policies, demand))
        {
            counted.push(text(principal));
        }
    }
    counted
}

fn makers_in(origin: &Origin) -> impl Iterator<Item = Value> {
    origin.makers.iter().map(|maker| {
        let prefixes = maker.admin_of.iter().map(|grant| grant.prefix.as_ref().map_or("", |prefix| prefix.as_str()));
        json!({ "principal": maker.principal, "admin": prefixes.collect::<Vec<_>>() })
    })
}

impl State {
    /// The makers of an API key now. Those of a key from before format level 7 are its creator, and so on.
    fn makers_of(&self, key: &Value) -> Vec<Value> {
        let mut makers: Vec<Value> = Vec::new();
        let mut next = Some(key);
        while let Some(key) = next.take() {
            let creator = &key["createdBy"];
            if let Some(known) = self.makers.get(text(&key["name"])) {
                makers.extend(known.iter().cloned());
            } else if makers.iter().all(|maker| maker["principal"] != *creator) {
                next = self.latest(&Id::Key(text(creator).to_owned())).filter(|named| {
                    named["principal"] == *creator && text(&named["createdAt"]) <= text(&key["createdAt"])
                });
                let admin = next.map_or(vec![""], |named| {
                    grants_of(named).filter(|(role, _)| *role == Role::Admin).map(|(_, prefix)| prefix).collect()
                });
                makers.push(json!({ "principal": creator, "admin": admin }));
            }
        }
        makers
    }
}

impl Writing<'_> {
    /// The caller, as far as these namespaces are concerned. Clients draw tokens with one grant of the cluster, or none.
    fn party<'n>(&self, namespaces: impl IntoIterator<Item = &'n str>) -> Value {
        let namespaces: Vec<&str> = namespaces.into_iter().collect();
        let is_needed = |top: &&str| top.is_empty() || namespaces.iter().any(|namespace| is_within(namespace, top));
        let admin: Vec<&str> = self.caller.administered().filter(is_needed).collect();
        let name = self.caller.key.as_deref().and_then(|key| key.split(' ').next());
        let key = name.and_then(|name| self.state.latest(&Id::Key(name.to_owned())));
        let makers = match key.filter(|_| self.stamp.at.group() == GroupId::MAIN) {
            Some(key) => self.state.makers_of(key),
            // The node of the request has read them in group 0.
            None => self.findings().into_iter().flat_map(|found| &found.origins).flat_map(makers_in).collect(),
        };
        json!({ "principal": self.stamp.actor, "admin": admin, "makers": makers })
    }

    /// Follows the creation or the rotation of an API key.
    pub(in crate::model) fn record_makers(&mut self, key: &Value, keep_old: Duration) {
        if self.level < Level::MAKERS {
            return;
        }
        let mut party = self.party(grants_of(key).map(|(_, prefix)| prefix));
        let inherited = party["makers"].take();
        let mut makers = if keep_old.is_zero() { Vec::new() } else { self.state.makers_of(key) };
        if !self.caller.has(Role::Admin, Some("")) {
            makers.extend(items(&inherited).iter().cloned());
        }
        makers.push(party);
        let mut distinct = Vec::new();
        for maker in makers {
            if !distinct.contains(&maker) {
                distinct.push(maker);
            }
        }
        self.state.makers.insert(text(&key["name"]).to_owned(), distinct);
    }

    pub(super) fn record_writer(&self, change: &mut Value) {
        if self.level >= Level::MAKERS {
            let party = self.party(changed(change));
            push(&mut change["parties"]["writers"], party);
            change["parties"]["approvers"] = Value::Null;
        }
    }

    /// Refuses an approval that would count for no policy. The change request has no earlier approval of the caller.
    pub(super) fn record_approver(&self, change: &mut Value, covered: &[&str]) -> Result<(), Expected> {
        if self.level < Level::MAKERS {
            return Ok(());
        }
        let party = self.party(changed(change));
        let mut counts = Vec::new();
        for namespace in covered {
            let policies = Policies::above(self.state, &self.now(), [*namespace]);
            for (prefix, _) in policies.0.iter().filter(|(_, policy)| policy["approvals"] != 0) {
                let others = counted(change, &policies, (prefix, namespace));
                counts.push(is_independent(change, &party, &others, &policies, (prefix, namespace)));
            }
        }
        require(counts.is_empty() || counts.contains(&true), 403, "forbidden")?;
        change["parties"]["approvers"][&self.stamp.actor] = party;
        Ok(())
    }
}

impl Model {
    /// Checks that the node of an approval has named a maker of its key or grant, if the group cannot know them.
    pub fn judge_makers(&self, exchange: &Exchange) -> Result<(), String> {
        let request = &exchange.request;
        let Some(at) = self.executions.effect_of(&exchange.id) else { return Ok(()) };
        let entries = self.logs.entries.values().flatten();
        let raises =
            entries.filter(|(_, logged)| matches!(logged.does, Does::RaiseLevel(level) if level >= Level::MAKERS));
        let raised = raises.map(|(_, logged)| logged.seen).max();
        let is_raised = self.executions.levels.get(&at.group()).is_some_and(|level| *level >= Level::MAKERS);
        // In an upgrade, a node or a group may not have had the level yet.
        let is_after_upgrade = is_raised && raised.is_some_and(|raised| raised < exchange.began);
        if !matches!(request.op, Op::Write(Write::Step(_, Step::Approve(_)))) || !is_after_upgrade {
            return Ok(());
        }
        let key = self.secrets.caller(&request.credential).and_then(|caller| caller.key.as_deref()?.split(' ').next());
        let key = key.filter(|_| at.group() != GroupId::MAIN);
        let team = self.token(request).and_then(|token| token.team.as_deref());
        let is_origin = |change: &&Change| match &change.id {
            Id::Key(name) => Some(name.as_str()) == key,
            Id::Grant(_) => change.after.as_ref().is_some_and(|grant| team.is_some_and(|team| grant["value"] == team)),
            _ => false,
        };
        let actors: Vec<&String> =
            self.state.changes.iter().filter(is_origin).map(|change| &change.stamp.actor).collect();
        let found = self.logs.entry(at).and_then(|logged| logged.findings.as_deref());
        let mut named = found.into_iter().flat_map(|found| &found.origins).flat_map(|origin| &origin.makers);
        if actors.is_empty() || named.any(|maker| actors.contains(&&maker.principal)) {
            Ok(())
        } else {
            Err(format!("its node must name one of {actors:?} as a maker"))
        }
    }
}
