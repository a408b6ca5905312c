//! The patches in the items of a diff. Many patches are right, so the model applies the one that it gets.
//!
//! Source: RFC 6902, and RFC 6901 for the paths.

use serde_json::Value;

use super::pattern::brief;
use super::state::text;

/// Checks that an item with two values of the type `json` has a patch from the one to the other.
pub fn check(item: &Value) -> Result<(), String> {
    let document = |entry: &Value| match entry["type"] == "json" {
        true => serde_json::from_str::<Value>(entry["value"].as_str()?).ok(),
        false => None,
    };
    let (Some(mut before), Some(after)) = (document(&item["before"]), document(&item["after"])) else { return Ok(()) };
    let operations = item["patch"].as_array().ok_or_else(|| format!("{} must have a patch", item["key"]))?;
    if operations.iter().all(|operation| apply(&mut before, operation).is_some()) && before == after {
        return Ok(());
    }
    Err(format!("the patch of {} must lead to {}, and is {}", item["key"], brief(&after), brief(&item["patch"])))
}

/// `None` if the operation fails. A difference needs only these three kinds.
fn apply(document: &mut Value, operation: &Value) -> Option<()> {
    let path = operation["path"].as_str()?;
    let value = operation.get("value").cloned();
    if operation["op"] == "replace" {
        *document.pointer_mut(path)? = value?;
        return Some(());
    }
    let (parent, last) = path.rsplit_once('/')?;
    let name = last.replace("~1", "/").replace("~0", "~");
    let place = name.parse::<usize>().ok();
    match (text(&operation["op"]), document.pointer_mut(parent)?) {
        ("add", Value::Object(members)) => drop(members.insert(name, value?)),
        ("add", Value::Array(items)) if name == "-" => items.push(value?),
        ("add", Value::Array(items)) => items.insert(place.filter(|place| *place <= items.len())?, value?),
        ("remove", Value::Object(members)) => drop(members.remove(&name)?),
        ("remove", Value::Array(items)) => drop(items.remove(place.filter(|place| *place < items.len())?)),
        _ => return None,
    }
    Some(())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_patch_must_lead_to_the_new_value() {
        let with = |patch: Value| {
            let entry = |value: &str| json!({ "type": "json", "value": value });
            check(
                &json!({ "before": entry(r#"{"a/b":[1,2]}"#), "after": entry(r#"{"a/b":[2],"c":3}"#), "patch": patch }),
            )
        };
        let add = json!({ "op": "add", "path": "/c", "value": 3 });
        let remove = |path: &str| json!({ "op": "remove", "path": path });
        with(json!([remove("/a~1b/0"), add])).unwrap();
        assert!(with(json!([remove("/a~1b/1"), add])).is_err());
        assert!(with(json!([remove("/a~1b/2"), add])).is_err());
        assert!(with(Value::Null).is_err());
    }
}
