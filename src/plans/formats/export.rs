//! Writes a namespace in the formats of other configuration stores. `confman import` reads these files, too.
//!
//! | format | read by |
//! |---|---|
//! | `ini` | INI parsers; a value is in quotes if PHP requires them |
//! | `consul` | `consul kv import` |
//! | `etcd` | scripts: it has the form of `etcdctl get -w json` |
//! | `azure` | `az appconfig kv import --format json --profile appconfig/kvset` |
//! | `kubernetes` | `kubectl apply`: a ConfigMap |

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use confman_core::wire::{Entry, FileFormat, FileWriter, ValueType};
use serde_json::{Value, json};

use super::{AZURE_CONTENT_TYPE, AZURE_LABEL};

/// Maximum length of the name of a ConfigMap, and of a key in it.
const KUBERNETES_NAME_MAX: usize = 253;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoreFormat {
    Ini,
    Consul,
    Etcd,
    Azure,
    Kubernetes,
}

impl StoreFormat {
    pub const ALL: [(&str, StoreFormat); 5] = [
        ("ini", StoreFormat::Ini),
        ("consul", StoreFormat::Consul),
        ("etcd", StoreFormat::Etcd),
        ("azure", StoreFormat::Azure),
        ("kubernetes", StoreFormat::Kubernetes),
    ];

    /// Writes the entries. The error names an entry that the format cannot represent.
    pub fn write(self, namespace: &str, entries: &[Entry]) -> Result<String, String> {
        match self {
            StoreFormat::Ini => super::ini_writer::write(entries, "."),
            StoreFormat::Consul => {
                let item = |it: &Entry| json!({ "key": it.key, "flags": 0, "value": STANDARD.encode(text(it)) });
                Ok(pretty(&entries.iter().map(item).collect()))
            }
            StoreFormat::Etcd => {
                let item = |it: &Entry| json!({ "key": STANDARD.encode(&it.key), "value": STANDARD.encode(text(it)) });
                let items: Vec<Value> = entries.iter().map(item).collect();
                Ok(pretty(&json!({ "header": {}, "kvs": items, "count": items.len() })))
            }
            StoreFormat::Azure => {
                let item = |it: &Entry| {
                    let mut tags = it.labels.clone().unwrap_or_default();
                    let implied = if it.value_type == ValueType::Json { "application/json" } else { "" };
                    let content_type = tags.remove(AZURE_CONTENT_TYPE).unwrap_or_else(|| implied.to_owned());
                    let (key, value, label) = (&it.key, &it.value, tags.remove(AZURE_LABEL));
                    json!({ "key": key, "value": value, "label": label, "content_type": content_type, "tags": tags })
                };
                Ok(pretty(&json!({ "items": entries.iter().map(item).collect::<Vec<_>>() })))
            }
            StoreFormat::Kubernetes => config_map(namespace, entries),
        }
    }
}

fn text(entry: &Entry) -> &str {
    entry.value_type.as_text(&entry.value)
}

fn pretty(value: &Value) -> String {
    serde_json::to_string_pretty(value).expect("plain data with string keys") + "\n"
}

fn config_map(namespace: &str, entries: &[Entry]) -> Result<String, String> {
    let name: String =
        namespace.to_lowercase().chars().map(|c| if c.is_ascii_alphanumeric() || c == '.' { c } else { '-' }).collect();
    let name = name.trim_end_matches(['-', '.']);
    if name.len() > KUBERNETES_NAME_MAX {
        return Err(format!(
            "the name of the namespace is longer than {KUBERNETES_NAME_MAX} characters, the limit of Kubernetes"
        ));
    }
    // Each value is a string in double quotes on one line, as in a YAML export.
    let mut data = FileWriter::new(FileFormat::Yaml);
    for entry in entries {
        let (key, value) = (&entry.key, text(entry));
        let is_good = key.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte));
        if !is_good || key.len() > KUBERNETES_NAME_MAX {
            return Err(format!(
                "the key {key:?} is not valid in a ConfigMap: up to {KUBERNETES_NAME_MAX} characters of A-Z a-z 0-9 . \
                 _ - are allowed"
            ));
        }
        data.add(key, ValueType::String, value).map_err(|unrepresentable| unrepresentable.why)?;
    }
    let data: String = match entries {
        [] => " {}\n".to_owned(),
        _ => "\n".to_owned() + &data.finish().lines().map(|line| format!("  {line}\n")).collect::<String>(),
    };
    Ok(format!("apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {name:?}\ndata:{data}"))
}

#[cfg(test)]
mod tests {
    use expect_test::expect;

    use super::*;

    fn entries(of: &[(&str, &str)]) -> Vec<Entry> {
        let entry = |(key, value): &(&str, &str)| {
            let entry = json!({
                "namespace": "teams/pay", "key": key, "value": value, "type": "string", "version": 1, "revision": "1:1",
                "createdAt": "", "updatedAt": "", "updatedBy": ""
            });
            serde_json::from_value(entry).expect("an entry")
        };
        of.iter().map(entry).collect()
    }

    #[test]
    fn the_error_names_the_key_that_a_format_cannot_represent() {
        let refused =
            |format: StoreFormat, key, value| format.write("a", &entries(&[(key, value)])).expect_err("refused");
        for value in ["a\nb", " a", "\"a\"", "a #b", ";a"] {
            assert!(refused(StoreFormat::Ini, "k", value).contains("\"k\""));
        }
        for key in ["a/b", "a:b"] {
            assert!(refused(StoreFormat::Kubernetes, key, "v").contains(key));
        }
        for key in ["a:b", "routes[0].id", "a.[0]", "[0]"] {
            assert!(refused(StoreFormat::Ini, key, "v").contains(key));
        }
    }

    #[test]
    fn files_are_readable() {
        let some = entries(&[("db.url", "x"), ("mode", "a\nb")]);
        expect![[r#"
            apiVersion: v1
            kind: ConfigMap
            metadata:
              name: "teams-pay"
            data:
              db.url: "x"
              mode: "a\nb"
        "#]]
        .assert_eq(&StoreFormat::Kubernetes.write("teams/pay", &some).expect("it can be written"));
        expect![[r#"
            mode = on

            [db]
            url = x
        "#]]
        .assert_eq(&StoreFormat::Ini.write("a", &entries(&[("db.url", "x"), ("mode", "on")])).expect("it can"));
    }
}
