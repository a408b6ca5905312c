//! What the body of `POST /plans` asks for, and what that means for one key.

use std::collections::BTreeMap;

use confman_core::base::{LogId, WallTime};
use serde_json::Value;

use super::file::File;
use super::reads::KeyState;
use super::revert::Revert;
use crate::model::access::Caller;
use crate::model::environments::is_secret;
use crate::model::layouts::JOINED;
use crate::model::overrides::member;
use crate::model::parse::content;
use crate::model::request::{Content, Moment, Ops};
use crate::model::reviews::changes::name;
use crate::model::state::text;
use crate::model::types::member_type;
use crate::model::versions;
use crate::model::writes::content_of;
use crate::model::writes::nesting::{named_label, with_label};

/// The body of a request for a plan.
#[derive(Clone, Debug, PartialEq)]
pub struct Wish {
    pub namespace: String,
    pub goal: Goal,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Goal {
    /// An edit without a content deletes its entry.
    Edits(BTreeMap<String, Option<Content>>),
    File(File),
    /// The namespace of its wish is empty, unless that limits it.
    Revert(Revert),
    /// Only the warnings of these operations. Clients draw them in one namespace.
    Check(Ops),
    /// Without `keys`, it is about all keys. So is a rollback.
    Promotion {
        from: String,
        keys: Vec<String>,
        secrets: Vec<String>,
        prunes: bool,
    },
    Rollback {
        to: Moment,
        keys: Vec<String>,
        keeps_secrets: bool,
    },
}

/// What a plan does with one key.
#[derive(Debug)]
pub enum Decision {
    /// The wish is not about the key.
    Nothing,
    Unchanged,
    /// With the kind of the note.
    Problem(&'static str),
    Skipped(&'static str),
    Set(Content),
    Delete,
}

impl Wish {
    pub fn parse(body: &Value) -> Option<Wish> {
        if let Some(ops) = body["check"].as_array() {
            let op = |op: &Value| (name(op.get("set").unwrap_or(&op["delete"])), op.get("set").map(content));
            let ops = Ops::from_iter(ops.iter().map(op));
            let ((namespace, _), _) = ops.first()?.clone();
            return Some(Wish { namespace, goal: Goal::Check(ops) });
        }
        if let Some(revert) = body.get("revert") {
            let namespace = body["namespace"].as_str().unwrap_or_default().to_owned();
            return Some(Wish { namespace, goal: Goal::Revert(Revert::parse(revert)?) });
        }
        let texts = |list: &Value| serde_json::from_value::<Vec<String>>(list.clone()).unwrap_or_default();
        let goal = if let Some(edits) = body["edits"].as_array() {
            Goal::Edits(edits.iter().map(|it| (text(&it["key"]).to_owned(), it.get("set").map(content))).collect())
        } else if let Some(file) = body.get("file") {
            Goal::File(File::parse(file)?)
        } else if let Some(promotion) = body.get("promote") {
            Goal::Promotion {
                from: promotion["from"].as_str()?.to_owned(),
                keys: texts(&promotion["keys"]),
                secrets: texts(&promotion["secrets"]),
                prunes: promotion["prune"] == true,
            }
        } else {
            let rollback = body.get("rollback")?;
            let to = rollback["to"].as_str()?;
            Goal::Rollback {
                to: WallTime::parse(to).map_or_else(|| Moment::Revisions(versions(to)), Moment::Time),
                keys: texts(&rollback["keys"]),
                keeps_secrets: rollback["keepSecrets"] == true,
            }
        };
        Some(Wish { namespace: body["namespace"].as_str()?.to_owned(), goal })
    }

    /// In a check, an invalid key is an error of the request. In edits, it is a problem of the plan.
    pub fn is_valid(&self) -> bool {
        match &self.goal {
            Goal::Check(ops) => ops.iter().all(|((_, key), _)| key.len() <= 512),
            _ => self.origin() != Some(&self.namespace),
        }
    }

    /// The namespace from which it promotes.
    pub fn origin(&self) -> Option<&str> {
        if let Goal::Promotion { from, .. } = &self.goal { Some(from) } else { None }
    }

    /// The namespaces that it names, the one to change first.
    pub fn namespaces(&self) -> Vec<&str> {
        [self.namespace.as_str()].into_iter().chain(self.origin()).filter(|it| !it.is_empty()).collect()
    }

    pub fn reverted(&self) -> Option<LogId> {
        if let Goal::Revert(revert) = &self.goal { Some(revert.revision) } else { None }
    }

    pub fn moment(&self) -> Option<&Moment> {
        if let Goal::Rollback { to, .. } = &self.goal { Some(to) } else { None }
    }

    /// The values of its edits.
    pub fn contents(&self) -> Vec<&Content> {
        match &self.goal {
            Goal::Edits(edits) => edits.values().flatten().collect(),
            Goal::Check(ops) => ops.iter().flat_map(|(_, content)| content).collect(),
            _ => Vec::new(),
        }
    }

    /// The keys that it names.
    pub fn keys(&self) -> Vec<&str> {
        match &self.goal {
            Goal::Edits(edits) => edits.keys().map(String::as_str).collect(),
            Goal::File(file) => file.keys(),
            Goal::Revert(_) => Vec::new(),
            Goal::Check(ops) => ops.iter().map(|((_, key), _)| key.as_str()).collect(),
            Goal::Promotion { keys, .. } | Goal::Rollback { keys, .. } => keys.iter().map(String::as_str).collect(),
        }
    }

    /// The line of its file that has a key.
    pub fn line(&self, key: &str) -> Option<usize> {
        if let Goal::File(file) = &self.goal { file.line(key) } else { None }
    }

    /// What the plan does with a key in one state.
    pub fn decide(&self, key: &str, state: &KeyState<'_>, caller: &Caller) -> Decision {
        let wanted = match super::file::with_variable_name(self.wanted(key, state, caller), state, &self.namespace) {
            Decision::Set(new) if named_label(&new).is_none() => Decision::Set(self.labelled(new, state, caller)),
            other => other,
        };
        match (wanted, state.own(&self.namespace)) {
            (Decision::Delete, None) => Decision::Unchanged,
            (Decision::Set(new), Some(old)) if is_secret(old) && new.secret == Some(false) => {
                Decision::Problem("secret")
            }
            // A secret that the caller may not read gets a step, so that a plan tells nothing about a guess.
            (Decision::Set(new), Some(old)) if caller.may_see(old) && has_content(old, &new) => Decision::Unchanged,
            (Decision::Set(new), Some(old)) if is_secret(old) => Decision::Set(Content { secret: Some(true), ..new }),
            (Decision::Set(new), None)
                if new.secret.is_none() && overrides_secret(key, &new, state, &self.namespace) =>
            {
                Decision::Set(Content { secret: Some(true), ..new })
            }
            (decision, _) => decision,
        }
    }

    /// The label with which it refuses a derived one, if it decides the names of its keys.
    pub fn unjoined_label(&self) -> Option<&'static str> {
        match &self.goal {
            Goal::File(file) if file.is_nested() => Some("0"),
            Goal::Rollback { .. } => Some(""),
            _ => None,
        }
    }

    /// A set without the label of joined names keeps that of the effective entry, or says that it wants none.
    fn labelled(&self, new: Content, state: &KeyState<'_>, caller: &Caller) -> Content {
        let own = state.own(&self.namespace);
        let current = state.effective(&self.namespace).and_then(|entry| entry["labels"][JOINED].as_str());
        let is_unchanged = own.is_some_and(|old| caller.may_see(old) && has_content(old, &new));
        match self.unjoined_label() {
            None => with_label(&new, own, current),
            label if current.is_some() || (state.has_joined_sibling && !is_unchanged) => with_label(&new, own, label),
            _ => new,
        }
    }

    /// What it asks for, before that is compared with the entry.
    fn wanted(&self, key: &str, state: &KeyState<'_>, caller: &Caller) -> Decision {
        let own = state.own(&self.namespace);
        let effective = state.effective(&self.namespace);
        let names = |keys: &[String]| keys.iter().any(|it| it == key);
        match &self.goal {
            Goal::Edits(edits) => match edits.get(key) {
                None => Decision::Nothing,
                Some(None) => Decision::Delete,
                Some(Some(new)) => {
                    let of_member = || member_type(key, state.enclosing?);
                    let kept = effective.map(|entry| text(&entry["type"])).or_else(of_member);
                    let kept = kept.filter(|_| new.keeps_type).unwrap_or(&new.value_type);
                    let new = Content { value_type: kept.to_owned(), keeps_type: false, ..new.clone() };
                    if new.has_its_type() && !new.has_duplicate_keys() {
                        Decision::Set(new)
                    } else {
                        Decision::Problem("invalid")
                    }
                }
            },
            Goal::Check(_) | Goal::Revert(_) => Decision::Nothing,
            Goal::File(file) => file.wanted(key, state, &self.namespace, caller),
            Goal::Promotion { from, keys, secrets, prunes } => {
                let origin = state.own(from);
                let has_subject = origin.is_some() || *prunes && own.is_some();
                let sides = Vec::from_iter([state.effective(from), effective].into_iter().flatten());
                if !names(keys) && (!keys.is_empty() || !has_subject) {
                    Decision::Nothing
                } else if !has_subject {
                    Decision::Problem("missing")
                } else if sides.iter().any(|entry| entry["labels"]["promote"] == "never") {
                    Decision::Skipped("promote-never")
                } else if sides.into_iter().any(is_secret) && !names(secrets) {
                    Decision::Skipped("secret")
                } else {
                    copied(origin, effective, caller)
                }
            }
            Goal::Rollback { keys, keeps_secrets, .. } => {
                let then = state.then;
                if !names(keys) && (!keys.is_empty() || then.or(own).is_none()) {
                    Decision::Nothing
                } else if then.map(|it| &it["revision"]) == own.map(|it| &it["revision"]) {
                    Decision::Unchanged
                } else if *keeps_secrets && then.into_iter().chain(effective).any(is_secret) {
                    Decision::Skipped("secret")
                } else {
                    copied(then, effective, caller)
                }
            }
        }
    }
}

/// Whether a new entry or a member of it takes the place of an inherited secret, or of a member of one.
fn overrides_secret(key: &str, new: &Content, state: &KeyState<'_>, namespace: &str) -> bool {
    let is_member = |secret: &Value| !member(&new.value, &text(&secret["key"])[key.len()..]).is_null();
    state.effective(namespace).or(state.enclosing.filter(|outer| outer["type"] == "json")).is_some_and(is_secret)
        || (new.value_type == "json" && state.secrets_within.iter().any(is_member))
}

/// Whether a write would leave an entry as it is.
fn has_content(old: &Value, new: &Content) -> bool {
    let stored = content_of(old);
    new.value == stored.value
        && new.value_type == stored.value_type
        && (new.labels.is_none() || new.labels == stored.labels)
        && new.secret.is_none_or(|secret| secret == is_secret(old))
}

/// Makes an entry equal to another one. It is a secret if that is one, or if it takes the place of one.
fn copied(origin: Option<&Value>, replaced: Option<&Value>, caller: &Caller) -> Decision {
    let Some(origin) = origin else { return Decision::Delete };
    if !caller.may_see(origin) {
        return Decision::Problem("secret");
    }
    let secret = (is_secret(origin) || replaced.is_some_and(is_secret)).then_some(true);
    Decision::Set(Content { secret, ..content_of(origin) })
}
