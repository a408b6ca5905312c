//! The grants of the cluster as rows, and who has access to a namespace. Source: the guide on access.

use std::collections::BTreeMap;

use confman_core::base::{GroupId, LogId};
use serde_json::{Value, json};

use super::access::grants_of;
use super::pattern::optional;
use super::reads::Reading;
use super::request::{Grant, Op, Role, Write, is_within};
use super::reviews::{items, rows_of};
use super::state::{Id, text};
use super::writes::Writing;
use super::{Exchange, Expected};
use crate::exemptions::Exemption;
use crate::tokens::EMAIL;

/// The prefix of a grant. Clients draw grants with one role.
pub(super) fn prefix(grant: &Value) -> &str {
    text(&grant["grants"][0]["prefix"])
}

/// The detail of its audit events.
pub(super) fn describe(grant: &Value) -> String {
    let [claim, value, issuer] = ["claim", "value", "issuer"].map(|member| text(&grant[member]));
    let prefix = if prefix(grant).is_empty() { "everything" } else { prefix(grant) };
    let until = grant["expiresAt"].as_str().map(|time| format!(", until {time}")).unwrap_or_default();
    format!("{claim}={value} of {issuer}: {} on {prefix}{until}", text(&grant["grants"][0]["role"]))
}

/// What a client has asked to give to a team.
pub(super) fn of_team(exchanges: &[Exchange], team: &str) -> Vec<Grant> {
    let asked = exchanges.iter().find_map(|exchange| match &exchange.request.op {
        Op::Write(Write::SetGrant(_, grant)) if grant["value"] == team => Some(grant),
        _ => None,
    });
    Vec::from_iter(asked.into_iter().flat_map(grants_of).map(|(role, prefix)| (role, prefix.to_owned())))
}

/// The names of the subjects of [`LOGIN`](crate::tokens::LOGIN). Only some of their tokens have one.
pub(super) fn names() -> Value {
    json!({ "names": { "oidc:ada": optional(EMAIL), "oidc:bob": optional(EMAIL) } })
}

/// The innermost namespace that has both others in it. It is empty if there is none.
fn common_prefix(one: &str, other: &str) -> String {
    let shared = one.split('/').zip(other.split('/')).take_while(|(one, other)| one == other);
    Vec::from_iter(shared.map(|(segment, _)| segment)).join("/")
}

/// The highest role that a key or a grant gives in a namespace, and whether it reads secrets there.
fn access_of(row: &Value, namespace: &str) -> Option<(Option<&'static str>, bool)> {
    let held = Vec::from_iter(grants_of(row).filter(|(_, prefix)| is_within(namespace, prefix)).map(|(role, _)| role));
    let highest = held.iter().filter(|role| **role != Role::Secrets).max();
    let reads_secrets = held.iter().any(|role| role.includes(Role::Secrets));
    (!held.is_empty()).then_some((highest.map(|role| role.name()), reads_secrets))
}

impl Writing<'_> {
    pub(super) fn set_grant(&mut self, name: &str, grant: &Value) -> Result<Expected, Expected> {
        let (id, first) = (Id::Grant(name.to_owned()), self.state.changes.len());
        let (status, namespace) = match self.state.latest(&id) {
            Some(before) if !self.caller.manages(before) => return Err(Expected::problem(403, "forbidden")),
            Some(before) => (200, common_prefix(prefix(before), prefix(grant))),
            None => (201, prefix(grant).to_owned()),
        };
        self.meets(&id, &self.condition)?;
        let mut row = grant.clone();
        (row["name"], row["updatedAt"], row["updatedBy"]) = (json!(name), self.stamp.time(), json!(self.stamp.actor));
        if !grant["expiresAt"].is_null() {
            row["inactive"] = optional("it has expired");
        }
        self.state.change(self.stamp, "grant.set", &namespace, id.clone(), Some(row));
        self.state.note(first, "detail", describe(grant).into());
        Ok(Expected { status, ..Expected::ok(self.state.latest(&id).cloned().into()) })
    }

    pub(super) fn delete_grant(&mut self, name: &str) -> Result<Expected, Expected> {
        let (id, first) = (Id::Grant(name.to_owned()), self.state.changes.len());
        let grant =
            self.state.latest(&id).filter(|it| self.caller.manages(it)).cloned().ok_or_else(Expected::absent)?;
        self.meets(&id, &self.condition)?;
        let deleted = self.remove("grant.delete", prefix(&grant), id);
        self.state.note(first, "detail", describe(&grant).into());
        deleted
    }
}

impl Reading<'_> {
    /// Checks the keys and grants of the cluster in the list. The model does not know the files of the nodes.
    pub(super) fn check_access(&mut self, namespace: &str, version: LogId) -> Result<(), String> {
        let cut = self.logs.cut(GroupId::MAIN, self.fresh_index(GroupId::MAIN, version)?);
        self.check_status(200)?;
        if self.request.is_head {
            return Ok(());
        }
        for (kind, first) in [("key", Id::Key(String::new())), ("grant", Id::Grant(String::new()))] {
            let of_kind = items(&self.told.body["items"]).iter().filter(|item| item["source"]["kind"] == kind);
            let mut listed = BTreeMap::from_iter(of_kind.map(|item| (text(&item["source"]["name"]), item)));
            for (_, row) in rows_of(self.state, &first, &cut).filter(|(_, row)| self.caller.manages(row)) {
                let name = text(&row["name"]);
                let shown = listed.remove(name).map(|item| (item["role"].as_str(), item["readsSecrets"] == true));
                if shown == access_of(row, namespace) {
                    continue;
                }
                if shown.is_some() || row["expiresAt"].is_null() {
                    return Err(format!("the access of the {kind} {name} must be {:?}", access_of(row, namespace)));
                }
                self.learned.excuses.grant(Exemption::ClockOfNode);
            }
            if let Some(name) = listed.keys().next() {
                return Err(format!("it must not have the {kind} {name}"));
            }
        }
        Ok(())
    }
}
