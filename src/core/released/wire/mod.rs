//! Closed JSON types, and the types that carry their later members. [`crate::wire`] has the same JSON.

mod change;
mod entry;
mod history;
mod hook;
mod policy;

use std::ops::Deref;

use serde::{Deserialize, Serialize};

pub use change::{ChangeDetails, ChangeDiff, ChangeExtras, ChangeRequest, DiffExtras, DraftExtras, DraftRequest};
pub use entry::EntryView;
pub use history::{HistoryExtras, HistoryItem, HistoryList};
pub use hook::{Hook, HookExtras, SetHookRequest};
pub use policy::{Policy, PolicyCheck, PolicyExtras, SetPolicyRequest, Warnings};

/// One JSON object with the members of both.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Extended<B, M> {
    #[serde(flatten)]
    pub base: B,
    #[serde(flatten)]
    pub more: M,
}

impl<B, M> Extended<B, M> {
    pub fn new(base: B, more: M) -> Extended<B, M> {
        Extended { base, more }
    }
}

impl<B, M> Deref for Extended<B, M> {
    type Target = B;

    fn deref(&self) -> &B {
        &self.base
    }
}

/// Adds the members of `M` to the schema of a released type. They are all optional.
#[cfg(feature = "node")]
fn add_members<M: schemars::JsonSchema>(schema: &mut schemars::Schema) {
    let settings = schemars::generate::SchemaSettings::draft2020_12().with(|it| it.inline_subschemas = true);
    let more = M::json_schema(&mut settings.into_generator()).remove("properties");
    if let (Some(serde_json::Value::Object(members)), Some(serde_json::Value::Object(more))) =
        (schema.get_mut("properties"), more)
    {
        members.extend(more);
    }
}
