//! What clients know from responses. Their next requests depend on it.

use std::collections::BTreeMap;
use std::time::Duration;

use confman_core::base::{LogId, WallTime};
use serde_json::Value;

use super::{Drawn, REVIEWER};
use crate::model::{Answered, Name, consul_name};

/// What all clients know, like a team that shares it.
#[derive(Default)]
pub struct Memory {
    /// The time of the run. Requests are also drawn without a run.
    pub now: Duration,
    /// The revisions of entries, and with an empty key of namespaces. The newest is the last.
    pub revisions: BTreeMap<Name, Vec<LogId>>,
    /// The newest `ModifyIndex` of each key of Consul.
    pub indexes: BTreeMap<String, u64>,
    /// The versions of responses, by the namespace of their requests.
    pub versions: BTreeMap<String, Vec<LogId>>,
    /// The revisions of lists over all groups, and the positions of watches.
    pub positions: Vec<String>,
    /// Of changes.
    pub times: Vec<WallTime>,
    /// Each with the prefix of its first grant.
    pub secrets: Vec<(String, String)>,
    /// The values of claims that have got a grant of the cluster, each with the prefix of that.
    pub teams: Vec<(String, String)>,
    /// All strings that each API key has had, by its name. The newest is the last.
    pub key_strings: BTreeMap<String, Vec<String>>,
    /// Writes with an idempotency key.
    pub repeatable: Vec<Drawn>,
    /// Reads, each with the ETag of its response.
    pub cached: Vec<(Drawn, String)>,
    /// The secrets of the API keys that may approve everything.
    pub reviewers: Vec<String>,
    /// The one that has changed last is the last.
    pub changes: Vec<KnownChange>,
    /// The name of a hook, and the revision of a message that has failed.
    pub failing: Vec<(String, String)>,
    pub tickets: Vec<String>,
}

/// A change request, as the newest response has shown it.
#[derive(Clone)]
pub struct KnownChange {
    pub id: String,
    pub state: String,
    /// The entry of its first operation.
    pub first: Name,
    /// All that it has had.
    pub digests: Vec<String>,
    pub approvals: usize,
    pub needs: usize,
    pub is_stale: bool,
    pub revision: String,
    pub progress: Value,
    index: u64,
}

impl KnownChange {
    pub fn is_pending(&self) -> bool {
        self.state == "draft" || self.state == "scheduled"
    }
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

/// What one client has seen.
#[derive(Default)]
pub struct Session {
    /// The last version of any group, as a client of version 0.1.0 keeps it.
    pub version: Option<LogId>,
    /// The first version that it has seen.
    pub first: Option<LogId>,
    /// The last `X-Confman-Session`.
    pub token: Option<String>,
}

impl Memory {
    /// Learns from the response to a request that was drawn for this entry.
    pub fn learn(&mut self, name: &Name, told: &Answered) {
        let body = &told.body;
        if let Some(version) = told.version {
            self.versions.entry(name.0.clone()).or_default().push(version);
        }
        if told.status == 204
            && let Some(version) = told.version
        {
            self.add_revision(name.clone(), version);
        }
        let of_consul = body.as_array().into_iter().flatten();
        self.indexes.extend(of_consul.filter_map(|it| Some((text(it.get("Key")?), it["ModifyIndex"].as_u64()?))));
        let results = body["results"].as_array().into_iter().flatten();
        for row in [body].into_iter().chain(results).chain(told.items().iter().take(3)) {
            let namespace = row.get("namespace").or(row.get("path")).map(text);
            let revision = text(row.get("revision").unwrap_or(&body["revision"])).parse();
            if let (Some(namespace), Ok(revision), None) =
                (namespace, revision, row.get("entries").or(row.get("processes")))
            {
                self.add_revision((namespace, text(&row["key"])), revision);
            }
            self.times.extend(WallTime::parse(&text(&row["updatedAt"])));
        }
        if body["claim"].is_string() {
            self.teams.push((text(&body["value"]), text(&body["grants"][0]["prefix"])));
        }
        self.tickets.extend(body["ticket"].as_str().map(str::to_owned));
        for hook in [body].into_iter().chain(told.items()).filter(|hook| hook["responses"][0]["delivered"] == false) {
            self.failing.push((text(&hook["name"]), text(&hook["responses"][0]["revision"])));
        }
        let vectors = [&body["next"], &body["revision"]].into_iter().filter_map(Value::as_str);
        self.positions.extend(vectors.filter(|vector| vector.contains(',')).map(str::to_owned));
        match body["secret"].as_str().zip(body["apiKey"]["name"].as_str()) {
            Some((secret, name)) if name.starts_with(REVIEWER) => self.reviewers.push(secret.to_owned()),
            Some((secret, name)) => {
                self.secrets.push((secret.to_owned(), text(&body["apiKey"]["grants"][0]["prefix"])));
                self.key_strings.entry(name.to_owned()).or_default().push(secret.to_owned());
            }
            None => {}
        }
        [body]
            .into_iter()
            .chain(told.items())
            .filter(|row| row["digest"].is_string())
            .for_each(|row| self.add_change(row));
    }

    fn add_change(&mut self, row: &Value) {
        let mut change = KnownChange {
            id: text(&row["id"]),
            state: text(&row["state"]),
            first: (text(&row["diff"][0]["namespace"]), text(&row["diff"][0]["key"])),
            digests: vec![text(&row["digest"])],
            approvals: row["approvals"].as_array().map_or(0, Vec::len),
            needs: row["approvalsNeeded"].as_u64().unwrap_or(0) as usize,
            is_stale: row["stale"] == true,
            revision: text(&row["revision"]),
            progress: row["progress"].clone(),
            index: text(&row["revision"]).parse().map_or(0, |revision: LogId| revision.index.0),
        };
        let Some(place) = self.changes.iter().position(|known| known.id == change.id) else {
            return self.changes.push(change);
        };
        let known = &mut self.changes[place];
        change.digests.splice(..0, known.digests.clone());
        change.digests.dedup();
        if change.index == known.index {
            *known = change;
        } else if change.index > known.index {
            self.changes.remove(place);
            self.changes.push(change);
        }
    }

    fn add_revision(&mut self, name: Name, revision: LogId) {
        let newest = self.indexes.entry(consul_name(&name.0, &name.1)).or_default();
        *newest = revision.index.0.max(*newest);
        let revisions = self.revisions.entry(name).or_default();
        if let Err(place) = revisions.binary_search(&revision) {
            revisions.insert(place, revision);
        }
    }
}

impl Session {
    pub fn learn(&mut self, told: &Answered) {
        if let Some(version) = told.version {
            self.first.get_or_insert(version);
            self.version = self.version.filter(|known| known.group() == version.group()).max(Some(version));
        }
        if told.session.is_some() {
            self.token.clone_from(&told.session);
        }
    }
}
