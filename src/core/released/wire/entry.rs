//! The released entries of the state machine as JSON.

use crate::base::JsonValue;
use crate::released::convert::Convert;
use crate::wire::{self as latest, Entry, NewValue, SetRequest};
use crate::{model, released};

#[derive(Clone, Copy, Debug)]
pub struct EntryView<'a> {
    pub entry: &'a released::model::Entry,
    pub members: Option<&'a [&'static str]>,
}

impl EntryView<'_> {
    pub fn write_as(&self, heir: &model::Namespace, plain: Option<&str>, json: &mut Vec<u8>) {
        latest::EntryView { entry: &self.entry.converted(), members: self.members }.write_as(heir, plain, json);
    }
}

impl JsonValue for EntryView<'_> {
    fn write_json(&self, json: &mut Vec<u8>) {
        self.write_as(&self.entry.namespace, None, json);
    }
}

#[cfg(feature = "node")]
impl schemars::JsonSchema for EntryView<'_> {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        latest::EntryView::schema_name()
    }

    fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
        latest::EntryView::json_schema(generator)
    }
}

impl From<released::model::Entry> for Entry {
    fn from(entry: released::model::Entry) -> Entry {
        entry.convert().into()
    }
}

impl TryFrom<SetRequest> for released::model::Content {
    type Error = model::InvalidLabels;

    fn try_from(request: SetRequest) -> Result<released::model::Content, model::InvalidLabels> {
        Ok(latest::FullNewValue::from(NewValue::from(request)).into_content()?.convert())
    }
}
