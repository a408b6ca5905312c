//! The patch of an item of a diff (RFC 6902). Many patches are right, so the model applies the one that it gets.

use serde_json::Value;

use super::pattern::brief;
use super::state::text;

/// Checks that an item has a patch exactly if it shows two JSON values, and that this leads from one to the other.
pub fn check(item: &Value) -> Result<(), String> {
    let document = |entry: &Value| match text(&entry["type"]) {
        "json" => serde_json::from_str::<Value>(entry["value"].as_str()?).ok(),
        _ => None,
    };
    let key = &item["key"];
    let (Some(mut patched), Some(after)) = (document(&item["before"]), document(&item["after"])) else {
        return if item["patch"].is_null() { Ok(()) } else { Err(format!("{key} must have no patch")) };
    };
    for operation in item["patch"].as_array().ok_or_else(|| format!("{key} must have a patch"))? {
        apply(&mut patched, operation).ok_or_else(|| format!("the patch of {key} fails at {operation}"))?;
    }
    if patched == after { Ok(()) } else { Err(format!("the patch of {key} leads to {}", brief(&patched))) }
}

/// `None` if the operation is invalid, or does not fit the document.
fn apply(document: &mut Value, operation: &Value) -> Option<()> {
    let path = operation["path"].as_str()?;
    let value = || operation.get("value").cloned();
    match text(&operation["op"]) {
        "add" => add(document, path, value()?),
        "remove" => remove(document, path).map(drop),
        "replace" => {
            *document.pointer_mut(path)? = value()?;
            Some(())
        }
        "move" => {
            let moved = remove(document, operation["from"].as_str()?)?;
            add(document, path, moved)
        }
        "copy" => {
            let copy = document.pointer(operation["from"].as_str()?)?.clone();
            add(document, path, copy)
        }
        "test" => (*document.pointer(path)? == value()?).then_some(()),
        _ => None,
    }
}

/// The value that contains the one at a pointer (RFC 6901), and the name or index there.
fn parent<'a>(document: &'a mut Value, path: &str) -> Option<(&'a mut Value, String)> {
    let (outer, name) = path.rsplit_once('/')?;
    Some((document.pointer_mut(outer)?, name.replace("~1", "/").replace("~0", "~")))
}

fn add(document: &mut Value, path: &str, value: Value) -> Option<()> {
    if path.is_empty() {
        *document = value;
        return Some(());
    }
    match parent(document, path)? {
        (Value::Object(members), name) => drop(members.insert(name, value)),
        (Value::Array(items), index) if index == "-" => items.push(value),
        (Value::Array(items), index) => items.insert(index.parse().ok().filter(|index| *index <= items.len())?, value),
        _ => return None,
    }
    Some(())
}

fn remove(document: &mut Value, path: &str) -> Option<Value> {
    match parent(document, path)? {
        (Value::Object(members), name) => members.remove(&name),
        (Value::Array(items), index) => Some(items.remove(index.parse().ok().filter(|index| *index < items.len())?)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn item(patch: Value) -> Value {
        let entry = |value| json!({ "type": "json", "value": value });
        json!({ "before": entry(r#"{"a/b": 1, "c": [1, 2, 3]}"#), "after": entry(r#"{"a/b": 2, "c": [1]}"#), "patch": patch })
    }

    #[test]
    fn a_patch_must_lead_to_the_new_value() {
        let replace = json!({ "op": "replace", "path": "/a~1b", "value": 2 });
        let remove = |path| json!({ "op": "remove", "path": path });
        check(&item(json!([replace, remove("/c/2"), remove("/c/1")]))).unwrap();
        for wrong in [json!([replace, remove("/c/1"), remove("/c/2")]), json!([replace]), Value::Null] {
            assert!(check(&item(wrong)).is_err());
        }
    }

    #[test]
    fn a_masked_secret_has_no_patch() {
        let mut masked = item(json!([]));
        masked["after"]["value"] = Value::Null;
        assert!(check(&masked).is_err());
    }
}
