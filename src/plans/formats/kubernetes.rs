//! ConfigMaps and Secrets of Kubernetes, and lists of them, in YAML or JSON.

use std::collections::BTreeSet;
use std::rc::Rc;

use confman_core::syntax::tree::{Kind, Member, Node};
use confman_core::wire::ValueType;

use super::dialect::{Dialect, documents};
use super::document::ALIAS_ENTRIES_MAX;
use super::problems::refuse;
use super::stores::decoded;
use super::{Leaf, Parsed, Remedy, Unreadable, clipped, json};

/// Whether a document has the members of a Kubernetes object.
pub(super) fn is_object(node: &Node) -> bool {
    text(node, "apiVersion").is_some() && text(node, "kind").is_some()
}

pub(super) fn leaves(from: &str, parsed: &mut Parsed) -> Result<Vec<Leaf>, Unreadable> {
    let roots = match from.trim_start().starts_with('{').then(|| json::tree(&json::strict(from)).map(|it| it.root)) {
        Some(Ok(root)) => vec![root],
        Some(Err(failure)) => documents(from).map_err(|_| failure)?,
        None => documents(from)?,
    };
    // Without aliases, an entry takes more than one byte of the file.
    let mut objects = Objects { parsed, leaves: Vec::new(), leaves_max: from.len() + ALIAS_ENTRIES_MAX };
    roots.iter().try_for_each(|root| objects.add(root, None))?;
    Ok(objects.leaves)
}

struct Objects<'a> {
    parsed: &'a mut Parsed,
    leaves: Vec<Leaf>,
    leaves_max: usize,
}

impl Objects<'_> {
    /// The API server leaves out the kind in the items of a `ConfigMapList`: it is then `implied`.
    fn add(&mut self, object: &Node, implied: Option<&str>) -> Result<(), Unreadable> {
        if self.leaves.len() + self.parsed.problems.count() > self.leaves_max {
            return Err(refuse(object.line, format!("aliases add more than {ALIAS_ENTRIES_MAX} entries")));
        }
        let metadata = get(object, "metadata");
        match text(object, "kind").or(implied) {
            Some(kind @ ("ConfigMap" | "Secret")) => {
                let name = metadata.and_then(|metadata| text(metadata, "name"));
                self.add_data(object, kind == "Secret", name.map(|name| format!("{kind} {:?}", clipped(name))))?;
            }
            Some(kind @ ("List" | "ConfigMapList" | "SecretList")) => {
                self.parsed.is_partial |= metadata.and_then(|it| text(it, "continue")).is_some_and(|it| !it.is_empty());
                let implied = kind.strip_suffix("List").filter(|kind| !kind.is_empty());
                match get(object, "items") {
                    Some(Node { kind: Kind::List(items), .. }) => {
                        items.iter().try_for_each(|item| self.add(item, implied))?;
                    }
                    Some(other) if !is_null(other) => self.parsed.problems.add(other.line, "items must be a list"),
                    _ => {}
                }
            }
            Some(kind) => {
                let line = get(object, "kind").unwrap_or(object).line;
                let why = format!("unsupported kind {kind:?}: expected ConfigMap or Secret");
                self.parsed.problems.add(line, why);
                self.parsed.problems.remedies.insert(Remedy::Format);
            }
            None => self.parsed.problems.add(object.line, "missing kind: expected ConfigMap or Secret"),
        }
        Ok(())
    }

    fn add_data(&mut self, object: &Node, is_secret: bool, origin: Option<String>) -> Result<(), Unreadable> {
        self.parsed.has_secrets |= is_secret;
        // In a Secret, `stringData` overrides `data`.
        let overriding = get(object, "stringData").filter(|_| is_secret).map_or(&[][..], members);
        let overriding: BTreeSet<&str> = overriding.iter().map(|member| member.name.as_str()).collect();
        for Member { name: field, line, value: data, .. } in members(object) {
            let is_encoded = match field.as_str() {
                "data" => is_secret,
                "binaryData" => true,
                "stringData" => false,
                _ => continue,
            };
            if !matches!(data.kind, Kind::Map(_)) && !is_null(data) {
                self.parsed.problems.add(*line, format!("{field} must be a mapping"));
            }
            let items = members(data).iter().filter(|it| field != "data" || !overriding.contains(it.name.as_str()));
            for Member { name, line, value, .. } in items {
                let value = string(value).and_then(|text| if is_encoded { decoded(&text) } else { Ok(text) });
                let leaf = Leaf { origin: origin.clone(), ..Leaf::text(*line, name.clone(), value) };
                self.leaves.push(self.parsed.budget.admit(leaf)?);
            }
        }
        Ok(())
    }
}

/// Kubernetes reads a null as an empty text.
fn string(node: &Node) -> Result<String, String> {
    let Kind::Scalar { text, .. } = &node.kind else { return Err("the value is not a string".to_owned()) };
    Dialect::Plain
        .value(node)
        .map(|(value_type, _)| if value_type == ValueType::Json { String::new() } else { text.clone() })
}

fn is_null(node: &Node) -> bool {
    matches!(node.kind, Kind::Scalar { .. })
        && Dialect::Plain.value(node).is_ok_and(|(value_type, _)| value_type == ValueType::Json)
}

fn members(node: &Node) -> &[Member] {
    if let Kind::Map(members) = &node.kind { members } else { &[] }
}

fn get<'a>(node: &'a Node, name: &str) -> Option<&'a Node> {
    members(node).iter().rfind(|member| member.name == name).map(|member| Rc::as_ref(&member.value))
}

fn text<'a>(node: &'a Node, name: &str) -> Option<&'a str> {
    let node = get(node, name).filter(|node| !is_null(node))?;
    if let Kind::Scalar { text, .. } = &node.kind { Some(text) } else { None }
}
