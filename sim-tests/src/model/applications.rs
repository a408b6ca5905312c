//! What an application may hold: the effective state of some revision, and never an older one than before. A canary may
//! hold its overlay in between.

use std::time::Duration;

use serde_json::{Value, json};

use super::pattern::brief;
use super::state::{Cut, text};
use super::{ADMIN, Model, layouts};

/// The live view refuses a state with a number from this one on.
const MISFIT: u64 = 25;

/// What one process of an application has held, or written to its cache. Both begin with the cache, if it was usable.
#[derive(Clone, Debug)]
pub struct Life {
    pub name: String,
    /// The name in its reports. A cache has none.
    pub instance: Option<String>,
    pub follows: Followed,
    pub values: Vec<(Duration, Value)>,
}

/// The entries of an application.
#[derive(Clone, Copy, Debug)]
pub struct Followed {
    pub namespace: &'static str,
    pub prefix: &'static str,
    pub is_effective: bool,
    /// Whether it has only typed values, like a live view. A feed has whole entries.
    pub is_typed: bool,
}

impl Followed {
    /// What it makes of entries.
    pub fn value<'a>(self, entries: impl IntoIterator<Item = &'a Value>) -> Value {
        let value = |it: &Value| if self.is_typed { layouts::typed(it) } else { json!([it["revision"], it["value"]]) };
        let all = entries.into_iter().map(|entry| (text(&entry["key"]), entry));
        all.filter(|(key, _)| key.starts_with(self.prefix)).map(|(key, entry)| (key, value(entry))).collect()
    }

    /// The request for them.
    pub fn path(self) -> String {
        format!("/api/v1/config/{}/-?effective={}", self.namespace, self.is_effective)
    }
}

/// Whether the type of the live view can have this state.
pub fn fits(value: &Value) -> bool {
    value.as_object().is_some_and(|all| all.values().all(|it| it.as_u64() < Some(MISFIT)))
}

impl Model {
    /// Fails with the time of the first wrong value.
    pub fn judge_life(&self, Life { name, instance, follows, values }: &Life) -> Result<(), (Duration, String)> {
        let (Model { state, logs, .. }, namespace) = (self, follows.namespace);
        let (group, mut least) = (logs.owner(namespace), 0);
        let sources =
            |cut: &Cut| if follows.is_effective { state.sources(namespace, cut) } else { vec![namespace.to_owned()] };
        let canary = json!([namespace, instance, ADMIN]);
        for (at, value) in values {
            let states = |from| state.states(logs, group, from, *at).into_iter();
            let mut overlays =
                states(least).filter_map(|cut| state.overlay(&canary, &sources(&cut), follows.prefix, &cut));
            let is_overlay =
                instance.is_some() && fits(value) && overlays.any(|it| follows.value(it.1.values()) == *value);
            if is_overlay {
                continue;
            }
            let first_from = |index| {
                let found = states(index)
                    .find(|cut| follows.value(state.winners(&sources(cut), cut).into_values().flatten()) == *value);
                found.map(|cut| cut.index(group))
            };
            least = first_from(least).filter(|_| fits(value)).ok_or_else(|| {
                let why = match first_from(0) {
                    _ if !fits(value) => "which does not fit its type".to_owned(),
                    Some(index) => format!("the state of {namespace} at index {index}, after that at {least}"),
                    None => format!("which {namespace} never was"),
                };
                (*at, format!("{name} holds {}, {why}", brief(value)))
            })?;
        }
        Ok(())
    }
}
