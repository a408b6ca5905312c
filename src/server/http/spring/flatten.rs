//! Entries as properties. `json` and `yaml` values are flattened below their key, as by Spring's `YamlProcessor`.

use std::collections::BTreeMap;

use confman_core::model::Entry;
use confman_core::syntax::tree::{self, Builder, Kind, Node};
use confman_core::wire::{Slug, ValueType};
use confman_plans::formats::{Dialect, json, keys};

use super::{Budget, DEPTH_MAX};
use crate::http::response::problem::Problem;

/// A string, a number or a boolean. The last two are JSON.
pub(super) struct Scalar {
    pub value_type: ValueType,
    pub text: String,
    /// Whether it is the empty string of a null.
    pub is_null: bool,
}

/// Distinct keys with their values, in the order of the entries and their text.
pub(super) type Properties = Vec<(String, Scalar)>;

/// Flattens the sources of one request, which share the limits.
pub(super) struct Flattener {
    budget: Budget,
    yaml: Builder,
    properties: Properties,
    positions: BTreeMap<String, usize>,
}

fn unfit(why: &str) -> Problem {
    Problem::new(Slug::InvalidValue, format!("cannot be flattened: {why}"))
}

impl Flattener {
    pub fn new() -> Flattener {
        let (budget, yaml) = (Budget::full(), Dialect::Spring.yaml());
        Flattener { budget, yaml, properties: Vec::new(), positions: BTreeMap::new() }
    }

    /// A later property replaces an earlier one. So the entry `db.url` overrides a member of the entry `db`.
    pub fn properties<'a>(&mut self, entries: impl Iterator<Item = &'a Entry>) -> Result<Properties, Problem> {
        for entry in entries {
            self.entry(entry).map_err(|mut problem| {
                problem.detail = format!("{}/{}: {}", entry.namespace, entry.key, problem.detail);
                problem
            })?;
        }
        self.positions.clear();
        Ok(std::mem::take(&mut self.properties))
    }

    fn entry(&mut self, entry: &Entry) -> Result<(), Problem> {
        let (key, value) = (entry.key.as_str(), entry.content.value.as_str());
        let roots = match ValueType::from(entry.content.value_type) {
            ValueType::Json => vec![json::tree(value).map_err(|_| unfit("invalid JSON"))?.root],
            ValueType::Yaml => self.yaml.documents(value).map_err(|error| match error {
                tree::Error::Invalid(..) => unfit(&error.to_string()),
                tree::Error::TooLarge(..) | tree::Error::TooDense(_) => {
                    Problem::new(Slug::PayloadTooLarge, error.to_string())
                }
            })?,
            value_type => return self.visit(key, 0, Some((value_type, value.to_owned()))),
        };
        let is_blank =
            |root: &Node| matches!(&root.kind, Kind::Scalar { text, is_plain: true } if text.is_empty() || text == "~");
        let mut roots = roots.iter().filter(|root| !is_blank(root));
        roots.try_for_each(|root| keys::flatten(key, root, 0, &mut |key, depth, value| self.visit(key, depth, value)))
    }

    fn visit(&mut self, key: &str, depth: usize, value: Option<(ValueType, String)>) -> Result<(), Problem> {
        if depth > DEPTH_MAX.get() {
            return Err(unfit(&format!("it has more than {} levels", DEPTH_MAX.get())));
        }
        self.budget.spend(key.len())?;
        let Some((value_type, text)) = value else { return Ok(()) };
        let scalar = match value_type {
            ValueType::Json => Scalar { value_type: ValueType::String, text: String::new(), is_null: true },
            _ => Scalar { value_type, text, is_null: false },
        };
        self.budget.spend(scalar.text.len())?;
        let position = *self.positions.entry(key.to_owned()).or_insert(self.properties.len());
        match self.properties.get_mut(position) {
            Some((_, earlier)) => *earlier = scalar,
            None => self.properties.push((key.to_owned(), scalar)),
        }
        Ok(())
    }
}
