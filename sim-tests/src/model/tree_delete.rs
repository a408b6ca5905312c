//! A delete of Consul with `recurse`. It deletes what a read of its prefix lists, with one transaction for each group.
//!
//! Source: the guide on Consul, "Writes".

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::GroupId;

use super::Model;
use super::access::Caller;
use super::logs::Does;
use super::request::{Name, Role};
use super::state::{Cut, text};
use crate::model::{Answered, Exchange};

/// The maximum number of keys in one transaction.
const KEYS_MAX: usize = 512;

/// What a node can have listed in one group.
#[derive(Default)]
struct Listed {
    /// The entries that their namespaces store.
    own: BTreeSet<Name>,
    /// Whether a namespace inherits an entry that is not among those.
    has_inherited: bool,
}

impl Listed {
    /// The status with which a node refuses to delete this.
    fn refusal(&self, caller: &Caller) -> Option<u16> {
        if self.has_inherited {
            return Some(400);
        }
        self.own.iter().any(|(namespace, _)| !caller.has(Role::Writer, Some(namespace))).then_some(403)
    }
}

impl Model {
    pub(super) fn check_tree_delete(&self, exchange: &Exchange, prefix: &str, told: &Answered) -> Result<(), String> {
        let caller = self.secrets.caller(&exchange.request.credential);
        let mut is_explained = told.status == 403 && caller.is_some_and(|caller| !caller.reads_a_part_of(prefix));
        let is_done = told.body == true;
        let mut proposed = self.proposed_deletes(exchange)?;
        for (group, namespaces) in caller.map(|caller| self.covered(prefix, caller)).unwrap_or_default() {
            let caller = caller.expect("it covers namespaces");
            let deleted = proposed.remove(&group).unwrap_or_default();
            let states = self.shown.during(&self.state, &self.logs, namespaces[0], exchange);
            let listed = Vec::from_iter(states.iter().map(|cut| self.listed(prefix, &namespaces, cut)));
            is_explained |= listed.iter().any(|it| it.refusal(caller) == Some(told.status.as_u16()));
            let fits = |it: &Listed| if is_done { it.own == deleted } else { it.own.is_superset(&deleted) };
            if (is_done || !deleted.is_empty()) && !listed.iter().any(|it| fits(it) && it.refusal(caller).is_none()) {
                let first = &listed[0];
                let refusal =
                    first.refusal(caller).map(|it| format!(", which is refused with {it}")).unwrap_or_default();
                return Err(format!(
                    "it deletes {deleted:?} in group {group}, and a read lists {:?}{refusal}",
                    first.own
                ));
            }
        }
        if let Some(names) = proposed.values().next() {
            return Err(format!("it must not delete {names:?}"));
        }
        let may_succeed = is_done && caller.is_some_and(|caller| caller.reads_a_part_of(prefix));
        if is_done && self.executions.statuses_of(&exchange.id).iter().any(|status| *status != 200) {
            return Err("it must be refused, as one of its transactions is".to_owned());
        }
        // The log has decided about the key of a write with an effect.
        if (may_succeed && self.took_effect(exchange))
            || self.ends_without_effect(exchange, told, is_explained || may_succeed)?
        {
            return Ok(());
        }
        Err("it cannot have this status".to_owned())
    }

    /// The entries in the transactions of a request, by their groups in the end. Fails if it has too many parts.
    fn proposed_deletes(&self, exchange: &Exchange) -> Result<BTreeMap<GroupId, BTreeSet<Name>>, String> {
        let own = Does::Request(exchange.id.clone());
        let mut proposed: BTreeMap<GroupId, BTreeSet<Name>> = BTreeMap::new();
        for (group, entries) in &self.logs.entries {
            let parts = entries.iter().filter(|(_, logged)| logged.does == own).map(|(_, logged)| &logged.deleted);
            // A node may propose a part again.
            let parts = BTreeSet::from_iter(parts);
            let names = Vec::from_iter(parts.iter().copied().flatten());
            // A split can move several parts of one request into the log of group 0.
            let owners = BTreeSet::from_iter(names.iter().map(|name| self.logs.owner(&name.0)));
            if parts.len() > names.len().div_ceil(KEYS_MAX) + owners.len().saturating_sub(1) {
                return Err(format!("it must be atomic, and has {} transactions in group {group}", parts.len()));
            }
            for name in names {
                proposed.entry(self.logs.owner(&name.0)).or_default().insert(name.clone());
            }
        }
        Ok(proposed)
    }

    fn listed(&self, prefix: &str, namespaces: &[&str], cut: &Cut) -> Listed {
        let mut own = BTreeSet::new();
        let mut stored = BTreeSet::new();
        for namespace in namespaces {
            for (_, entry) in self.named(prefix, namespace, cut) {
                let name = (text(&entry["namespace"]).to_owned(), text(&entry["key"]).to_owned());
                if name.0 == *namespace {
                    own.insert(name.clone());
                }
                stored.insert(name);
            }
        }
        Listed { has_inherited: stored != own, own }
    }
}
