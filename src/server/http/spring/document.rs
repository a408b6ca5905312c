//! The bodies of responses. Numbers are copied as text, so they keep their digits.

use confman_plans::formats::Dialect;
use confman_plans::formats::keys::Group;
use confman_plans::formats::nested::{self, Style};
use serde_json::json;

use super::address::{Address, Format};
use super::flatten::Scalar;
use super::merge::Merged;
use super::property_sources::PropertySource;
use super::{BYTES_MAX, Budget, DEPTH_MAX};
use crate::http::response::problem::Problem;

/// Spring's `Environment`.
pub(super) fn environment(address: &Address, version: &str, sources: &[PropertySource<'_>]) -> Result<String, Problem> {
    check_size(sources.iter().flat_map(|source| source.properties.iter().copied()))?;
    let source = |PropertySource { name, properties, .. }: &PropertySource<'_>| {
        let members =
            properties.iter().map(|(key, value)| format!("{}:{}", json!(key), value.value_type.as_json(&value.text)));
        format!(r#"{{"name":{},"source":{{{}}}}}"#, json!(name), Vec::from_iter(members).join(","))
    };
    Ok(format!(
        r#"{{"name":{},"profiles":{},"label":{},"version":{},"state":null,"propertySources":[{}]}}"#,
        json!(address.name),
        json!(address.profiles),
        json!(address.label),
        json!(version),
        Vec::from_iter(sources.iter().map(source)).join(",")
    ))
}

/// One value can stand in many sources, or under many spellings of its key.
fn check_size<'a>(mut properties: impl Iterator<Item = (&'a str, &'a Scalar)>) -> Result<(), Problem> {
    let mut budget = Budget::full();
    properties.try_for_each(|(key, value)| budget.spend(key.len() + value.text.len()))
}

/// A line that `java.util.Properties` reads as this key and value.
fn property_line(key: &str, value: &str) -> String {
    let key =
        ["\\", " ", "\t", "=", ":", "#", "!"].iter().fold(key.to_owned(), |key, c| key.replace(c, &format!("\\{c}")));
    let start = if value.starts_with([' ', '\t', '\x0c']) { "\\" } else { "" };
    let line = format!("{key}: {start}{}", value.replace('\\', "\\\\"));
    line.replace('\n', "\\n").replace('\r', "\\r") + "\n"
}

pub(super) fn file(format: Format, properties: Merged<'_>) -> Result<String, Problem> {
    check_size(properties.iter().map(|(key, value)| (*key, *value)))?;
    let mut text = String::new();
    let root = || {
        let values = properties.iter().map(|(key, value)| (*key, (value.value_type, value.text.as_str())));
        Group::root(values, Dialect::Spring, DEPTH_MAX.get())
    };
    match format {
        Format::Properties => text.extend(properties.iter().map(|(key, value)| property_line(key, &value.text))),
        Format::Json => nested::json(&mut text, root(), None, BYTES_MAX.get()),
        // The caller refuses a text beyond the limit.
        Format::Yaml => {
            nested::yaml(&mut text, root(), &Style::QUOTED, 0, BYTES_MAX.get()).map_err(Problem::internal)?
        }
    }
    Ok(text)
}
