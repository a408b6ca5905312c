//! Whether the values of a request name their types.

use serde_json::Value;

use super::draw::{Draw, Drawn};
use crate::schedule::Share;

impl Draw<'_> {
    /// Leaves out the types of some values. All others name theirs, because a string must not be refused for the type
    /// that an entry happens to have.
    pub(super) fn with_types(&mut self, mut drawn: Drawn) -> Drawn {
        let is_entry = drawn.plain.path.starts_with("/api/v1/config/");
        let Some(body) = &mut drawn.plain.body else { return drawn };
        if is_entry && let Value::String(text) = body {
            if !self.omits_type(text) {
                *body = serde_json::json!({ "value": text, "type": "string" });
            }
        } else if is_entry {
            self.choose_type(body);
        } else {
            for member in ["ops", "edits", "check"] {
                let ops = body.get_mut(member).and_then(Value::as_array_mut).into_iter().flatten();
                ops.filter_map(|op| op.get_mut("set")).for_each(|set| self.choose_type(set));
            }
        }
        drawn
    }

    fn choose_type(&mut self, set: &mut Value) {
        let Some(value) = set["value"].as_str() else { return };
        if self.omits_type(value) {
            set["type"] = Value::Null;
            if self.one_in(2) {
                set.as_object_mut().expect("it has a value").remove("type");
            }
        } else if set["type"].is_null() {
            set["type"] = "string".into();
        }
    }

    /// The model reads YAML only if it is JSON, or the unique value of a client.
    fn omits_type(&mut self, value: &str) -> bool {
        self.has_option(Share::Untyped) && (value.contains('|') || serde_json::from_str::<Value>(value).is_ok())
    }
}
