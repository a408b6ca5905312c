//! Hooks.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::base::{GroupId, LogId, LogIndex};
use crate::model::{
    self as latest, Attempt, EventFilter, HookFormat, HookSecret, HookUrl, Record, Registry, Resource, ResourceKind,
};
use crate::released::convert::{Convert, twin_structs};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hook {
    pub url: HookUrl,
    pub filter: EventFilter,
    pub format: HookFormat,
    pub has_values: bool,
    pub secret: HookSecret,
    pub nonce: u128,
    pub positions: BTreeMap<GroupId, LogId>,
    pub attempts: Vec<Attempt>,
}

twin_structs!(Hook {
    url, filter, format, has_values, secret, nonce, positions, attempts,
} added { is_effective, sealed_url, secrets, overlap_until });

impl Resource for Hook {
    const KIND: ResourceKind = latest::Hook::KIND;

    fn describe(&self) -> String {
        self.converted().describe()
    }

    fn audited(&self) -> String {
        self.converted().audited()
    }

    fn replacing(self, before: Hook) -> Hook {
        self.convert().replacing(before.convert()).convert()
    }
}

impl Hook {
    pub fn is_paused(record: &Record, restored: Option<LogIndex>) -> bool {
        latest::Hook::is_paused(record, restored)
    }

    pub fn position(&self, group: GroupId) -> LogId {
        self.converted().position(group)
    }

    pub fn has_reached(&self, group: GroupId, registry: &Registry) -> bool {
        self.converted().has_reached(group, registry)
    }
}
