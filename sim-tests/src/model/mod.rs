//! The reference model of the REST API: small, sequential, and without any logic of the product.
//!
//! It knows all writes of one user, who alone changes the namespaces below a root and the API keys on them. For each
//! request it says which responses are allowed. This is model-based testing, as with the state machines of QuickCheck
//! (Claessen and Hughes, 2000).
//!
//! `request` has the requests, `writes` and `reads` their meaning. This file has what concerns all of them: credentials,
//! idempotency keys, format levels, the limit of the history, and which states a read may see.

mod log;
mod pattern;
mod reads;
mod request;
#[cfg(test)]
mod tests;
mod writes;

use std::collections::{BTreeMap, BTreeSet};

use confman::base::{GroupId, LogId};
pub use log::{Id, NOW};
use log::{Log, Stamp, text};
pub use pattern::shorten;
use pattern::{Variables, any, brief};
use reads::Reading;
pub use request::{Condition, Content, Credential, Filter, Freshness, Grant, Name, Op, Read, Request, Role, Write};
use serde_json::{Value, json};

use crate::clients::Answered;

pub const NAME: &str = "each response is one that the model allows";
/// A segment of all namespaces of the model's users.
pub const HOME: &str = "modelled";
/// The principal of [`Credential::Admin`].
const ADMIN: &str = "simulated@client";
/// The number of old secrets that an API key can have.
const SECRETS_KEPT: usize = 31;
/// The number of writes that a violation names.
const WRITES_NAMED: usize = 4;

/// Whether a namespace belongs to a model. The other laws ignore it, because they do not know its writers.
pub fn judges(namespace: &str) -> bool {
    namespace.split('/').any(|segment| segment == HOME)
}

/// What the settings of a run allow.
#[derive(Clone, Copy, Debug, Default)]
pub struct Setting {
    pub trims_history: bool,
    /// The cluster begins at format level 1.
    pub is_upgraded: bool,
    /// The root may move to another Raft group.
    pub has_groups: bool,
}

#[derive(Default)]
pub struct Model {
    /// The names of its API keys begin with the last segment.
    root: String,
    setting: Setting,
    log: Log,
    variables: Variables,
    /// In the order of their creation.
    secrets: Vec<Secret>,
    /// The first request and response, by principal and idempotency key.
    receipts: BTreeMap<(String, String), (Op, LogId, Expected)>,
}

/// A response. A problem may have more members.
#[derive(Clone, Debug)]
struct Expected {
    status: u16,
    body: Value,
    etag: Option<LogId>,
}

#[derive(Clone)]
struct Caller {
    principal: String,
    /// `None` for an admin on everything.
    grants: Option<Vec<Grant>>,
}

struct Secret {
    text: String,
    key: String,
    caller: Caller,
    /// The revision that has revoked or replaced it.
    ended: Option<LogId>,
}

impl Expected {
    fn ok(body: Value) -> Expected {
        Expected { status: 200, body, etag: None }
    }

    fn problem(status: u16, slug: &str) -> Expected {
        Expected { status, body: json!({ "type": format!("https://confman/errors/{slug}") }), etag: None }
    }

    fn absent() -> Expected {
        Expected::problem(404, "not-found")
    }

    fn with(mut self, member: &str, value: Value) -> Expected {
        self.body[member] = value;
        self
    }
}

impl Caller {
    /// Whether it has the role on a namespace, or on any.
    fn has(&self, needed: Role, namespace: Option<&str>) -> bool {
        let covers = |prefix| namespace.is_none_or(|namespace| request::is_within(namespace, prefix));
        self.grants.as_ref().is_none_or(|grants| grants.iter().any(|(role, prefix)| *role >= needed && covers(prefix)))
    }

    fn manages(&self, key: &Value) -> bool {
        key["grants"].as_array().into_iter().flatten().all(|grant| self.has(Role::Admin, grant["prefix"].as_str()))
    }
}

impl Model {
    pub fn new(root: String, setting: Setting) -> Model {
        Model { root, setting, ..Model::default() }
    }

    pub fn root(&self) -> &str {
        &self.root
    }

    /// The name of one of its API keys.
    pub fn key_name(&self, name: impl std::fmt::Display) -> String {
        format!("{}-{name}", self.root.rsplit('/').next().unwrap_or_default())
    }

    /// All secrets that there were, the newest last.
    pub fn secrets(&self) -> Vec<&str> {
        self.secrets.iter().map(|secret| secret.text.as_str()).collect()
    }

    /// The number of changes so far.
    pub fn changes(&self) -> usize {
        self.log.0.len()
    }

    /// The current ETag of an entry or a namespace.
    pub fn revision(&self, id: &Id) -> Option<LogId> {
        self.log.revision(id, NOW)
    }

    /// The revisions that have changed a row, or any row that is in the group of the root.
    pub fn revisions(&self, of: Option<&Id>) -> Vec<LogId> {
        let changes =
            self.log.0.iter().filter(|change| of.map_or(!matches!(change.id, Id::Key(_)), |id| change.id == *id));
        changes.map(|change| change.stamp.at).collect()
    }

    /// The entries that exist.
    pub fn entries(&self) -> Vec<Name> {
        self.log
            .rows(NOW)
            .into_keys()
            .filter_map(|id| if let Id::Entry(name) = id { Some(name.clone()) } else { None })
            .collect()
    }

    /// Checks the response to a request, and performs the request. The status must be below 500.
    pub fn judge(&mut self, request: &Request, told: &Answered) -> Result<(), String> {
        let writes = self.log.0.len();
        self.check(request, told).map_err(|what| {
            let namespaces = request.op.namespaces();
            let own =
                self.log.0[..writes].iter().filter(|it| namespaces.is_empty() || namespaces.contains(&&*it.namespace));
            let named = own.rev().take(WRITES_NAMED).map(|change| {
                let row = change.after.as_ref().map_or_else(String::new, |row| format!(" {}", brief(&row["value"])));
                shorten(&format!(
                    "\n    {} {} {:?}{}",
                    change.stamp.at,
                    change.action,
                    change.id,
                    row.replace(" missing", "")
                ))
            });
            let version = told.version.map(|version| format!(" at {version}")).unwrap_or_default();
            format!(
                "{what}\n  node {} responds{version}: {} {}\n  the last writes there:{}",
                told.node,
                told.status.as_u16(),
                brief(&told.body),
                String::from_iter(named)
            )
        })
    }

    fn check(&mut self, request: &Request, told: &Answered) -> Result<(), String> {
        let (required, allowed) = self.refusals(request, told);
        let is = |(status, slug): &(u16, &str)| *status == told.status && (request.is_head || *slug == told.slug());
        if required.iter().chain(&allowed).any(is) {
            return Ok(());
        }
        let Some(caller) = self.caller(&request.credential).filter(|_| required.is_empty()) else {
            return Err(format!("it must be refused: {required:?}"));
        };
        match &request.op {
            Op::Write(write) => self.check_write(request, write, &caller, told),
            Op::Read(read) => self.check_read(request, read, &caller, told),
        }
    }

    fn secret(&self, credential: &Credential) -> Option<&Secret> {
        self.secrets.iter().find(|secret| matches!(credential, Credential::Secret(text) if *text == secret.text))
    }

    fn caller(&self, credential: &Credential) -> Option<Caller> {
        match credential {
            Credential::Admin => Some(Caller { principal: ADMIN.to_owned(), grants: None }),
            Credential::Secret(_) => self.secret(credential).map(|secret| secret.caller.clone()),
        }
    }

    /// The refusals of which the request must get one, and those that it may get.
    fn refusals(&self, request: &Request, told: &Answered) -> (Vec<Refusal>, Vec<Refusal>) {
        let (op, caller) = (&request.op, self.caller(&request.credential));
        let ended = self.secret(&request.credential).and_then(|secret| secret.ended);
        // A node accepts a secret for reads until it has applied its end, which is in group 0.
        let knows_end = ended.is_some_and(|ended| {
            matches!(op, Op::Write(_))
                || request.freshness == Freshness::Linearizable
                || told.version.is_some_and(|version| version.group() == GroupId::MAIN && version >= ended)
        });
        let is_invalid =
            request.is_misspelt || !op.is_within_limits() || (request.idempotency_key.is_some() && !op.is_repeatable());
        let is_forbidden =
            caller.as_ref().is_some_and(|caller| op.needs().iter().any(|(role, on)| !caller.has(*role, *on)));
        let required = [
            (caller.is_none() || knows_end, (401, "unauthorized")),
            (is_forbidden, (403, "forbidden")),
            (is_invalid, (400, "invalid-request")),
            (op.is_too_large(), (413, "payload-too-large")),
            (!op.has_valid_values(), (422, "invalid-value")),
        ];
        let oldest = told.body["oldest"].as_str().and_then(|oldest| oldest.parse::<LogId>().ok());
        let is_too_old = oldest_needed(op).is_some_and(|needed| oldest.is_none_or(|oldest| needed <= oldest));
        let allowed = [
            (ended.is_some(), (401, "unauthorized")),
            // A key that may write nowhere is refused before its transaction is read.
            (
                is_invalid && matches!(op, Op::Write(Write::Txn { .. })) && request.credential != Credential::Admin,
                (403, "forbidden"),
            ),
            (
                self.setting.is_upgraded && (op.level() > 1 || request.credential != Credential::Admin),
                (409, "upgrade-in-progress"),
            ),
            (self.setting.trims_history && is_too_old, (410, "compacted")),
            (self.setting.trims_history && !request.is_head && matches!(op, Op::Read(_)), (410, "cursor-expired")),
        ];
        let those = |all: &[(bool, Refusal)]| all.iter().filter(|(applies, _)| *applies).map(|(_, it)| *it).collect();
        (those(&required), those(&allowed))
    }

    fn check_write(
        &mut self,
        request: &Request,
        write: &Write,
        caller: &Caller,
        told: &Answered,
    ) -> Result<(), String> {
        let receipt = request.idempotency_key.clone().map(|key| (caller.principal.clone(), key));
        if let Some((op, at, first)) = receipt.as_ref().and_then(|receipt| self.receipts.get(receipt)).cloned() {
            if op != request.op {
                return self.compare(&Expected::problem(422, "idempotency-mismatch"), request, told);
            }
            self.compare(&first, request, told).map_err(|what| format!("as a repeat, {what}"))?;
            return if told.version == Some(at) { Ok(()) } else { Err(format!("a repeat must have the version {at}")) };
        }
        // Without a version, the write was refused before the log. It fails below.
        let at = told.version.unwrap_or(NOW);
        if let Some(later) = self.log.0.iter().find(|it| it.stamp.at.group() == at.group() && it.stamp.at >= at) {
            return Err(format!("its revision must be after {}", later.stamp.at));
        }
        let stamp = Stamp { at, actor: caller.principal.clone(), request: request.id.clone() };
        let expected = writes::perform(&mut self.log, write, caller, &stamp);
        self.compare(&expected, request, told)?;
        if told.version.is_none() {
            return Err("it must have a version".to_owned());
        }
        if told.status.is_success() {
            self.change_secrets(write, at, &told.body);
        }
        self.receipts.extend(receipt.map(|receipt| (receipt, (request.op.clone(), at, expected))));
        Ok(())
    }

    fn change_secrets(&mut self, write: &Write, at: LogId, body: &Value) {
        let (key, kept, grants) = match write {
            Write::CreateKey { name, grants, .. } => (name, 0, Some(grants.clone())),
            Write::RotateKey { name, keeps_old } => (name, if *keeps_old { SECRETS_KEPT } else { 0 }, None),
            Write::RevokeKey(name) => (name, 0, None),
            _ => return,
        };
        let earlier = self.secrets.iter().rfind(|secret| secret.key == *key);
        let grants = grants.or_else(|| earlier?.caller.grants.clone());
        for secret in self.secrets.iter_mut().rev().filter(|secret| secret.key == *key).skip(kept) {
            secret.ended.get_or_insert(at);
        }
        if let Some(secret) = body["secret"].as_str() {
            let caller = Caller { principal: text(&body["apiKey"]["principal"]).to_owned(), grants };
            self.secrets.push(Secret { text: secret.to_owned(), key: key.clone(), caller, ended: None });
        }
    }

    /// The states that a read may show, the newest first.
    fn visible(&self, request: &Request, read: &Read, told: &Answered) -> Vec<LogId> {
        let is_of_all_groups = matches!(read, Read::Namespaces { .. } | Read::Quotas | Read::Audit(_));
        match told.version {
            _ if request.freshness != Freshness::Eventual => vec![NOW],
            Some(version) if !(self.setting.has_groups && is_of_all_groups) => vec![version],
            _ => {
                let all = self.log.0.iter().map(|change| change.stamp.at).chain([LogId::default()]);
                BTreeSet::from_iter(all).into_iter().rev().collect()
            }
        }
    }

    fn check_read(&mut self, request: &Request, read: &Read, caller: &Caller, told: &Answered) -> Result<(), String> {
        // The version of a watch is that of its last change.
        if let (Freshness::Version(least), Some(version)) = (&request.freshness, told.version)
            && !matches!(read, Read::Watch { .. })
            && version.group() == least.group()
            && version < *least
        {
            return Err(format!("its version must be at least {least}"));
        }
        let mut told = told.clone();
        if let Some(Value::Array(items)) = told.body.get_mut("items") {
            items.retain(|item| match read {
                // The admin also sees what belongs to other users.
                Read::Quotas if caller.grants.is_none() => request::is_within(text(&item["path"]), &self.root),
                Read::Keys if caller.grants.is_none() => text(&item["name"]).starts_with(&self.key_name("")),
                // API keys remain in group 0, and only clocks order the events of different groups.
                Read::Audit(_) => !(self.setting.has_groups && text(&item["action"]).starts_with("key.")),
                _ => true,
            });
        }
        let mut first_difference = None;
        for at in self.visible(request, read, &told) {
            let reading = Reading { log: &self.log, at, caller, setting: self.setting };
            match self.compare(&reading.show(read, &told), request, &told) {
                Ok(()) => return Ok(()),
                Err(difference) => first_difference.get_or_insert(difference),
            };
        }
        Err(first_difference.unwrap_or_default())
    }

    fn compare(&mut self, expected: &Expected, request: &Request, told: &Answered) -> Result<(), String> {
        if expected.status != told.status {
            return Err(format!("the response must be {} {}", expected.status, brief(&expected.body)));
        }
        if let Some(etag) =
            expected.etag.map(|etag| format!("\"{etag}\"")).filter(|etag| told.etag.as_ref() != Some(etag))
        {
            return Err(format!("the ETag must be {etag}, and is {:?}", told.etag));
        }
        if request.is_head {
            return Ok(());
        }
        let mut body = expected.body.clone();
        if let (400.., Value::Object(members), Some(found)) = (expected.status, &mut body, told.body.as_object()) {
            for name in found.keys() {
                members.entry(name).or_insert_with(any);
            }
        }
        self.variables.check(&body, &told.body)
    }
}

/// A status with its problem type.
type Refusal = (u16, &'static str);

/// The oldest revision that the history must still have for an operation.
fn oldest_needed(op: &Op) -> Option<LogId> {
    match op {
        Op::Write(Write::RollBack(_, to, _)) => Some(*to),
        Op::Read(Read::Entry { at, .. }) => *at,
        Op::Read(Read::List { filter, .. } | Read::File(filter)) => filter.at,
        Op::Read(Read::Diff { from, to, .. }) => Some(to.map_or(*from, |to| to.min(*from))),
        Op::Read(Read::Watch { from, .. }) => Some(*from),
        _ => None,
    }
}
