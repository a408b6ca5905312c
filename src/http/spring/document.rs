//! The bodies of responses. Numbers are copied as text, so they keep their digits.

use serde_json::json;

use super::address::{Address, Format};
use super::flatten::Properties;
use super::merge::Merged;
use super::{BYTES_MAX, DEPTH_MAX};
use crate::formats::Dialect;
use crate::formats::keys::Group;
use crate::formats::nested::{self, Style};
use crate::http::response::problem::Problem;

/// Spring's `Environment`.
pub(super) fn environment(address: &Address, version: &str, sources: &[(&str, Properties)]) -> String {
    let source = |(name, properties): &(&str, Properties)| {
        let members =
            properties.iter().map(|(key, value)| format!("{}:{}", json!(key), value.value_type.as_json(&value.text)));
        format!(r#"{{"name":{},"source":{{{}}}}}"#, json!(name), Vec::from_iter(members).join(","))
    };
    format!(
        r#"{{"name":{},"profiles":{},"label":{},"version":{},"state":null,"propertySources":[{}]}}"#,
        json!(address.name),
        json!(address.profiles),
        json!(address.label),
        json!(version),
        Vec::from_iter(sources.iter().map(source)).join(",")
    )
}

pub(super) fn file(format: Format, properties: Merged) -> Result<String, Problem> {
    let mut text = String::new();
    let root = || {
        let values = properties.iter().map(|(key, value)| (key.as_str(), (value.value_type, value.text.as_str())));
        Group::root(values, Dialect::Spring, DEPTH_MAX.get())
    };
    match format {
        // Spring escapes nothing. A line break would let one value define other properties.
        Format::Properties => {
            for (key, value) in &properties {
                // With these, it would be another key or a comment.
                let key =
                    ["\\", " ", "=", "#", "!"].iter().fold(key.clone(), |key, c| key.replace(c, &format!("\\{c}")));
                text.push_str(&format!("{key}: {}", value.text).replace('\n', "\\n").replace('\r', "\\r"));
                // So would a last backslash, which continues the line.
                let backslashes = text.len() - text.trim_end_matches('\\').len();
                text.push_str(if backslashes % 2 == 1 { "\\\n" } else { "\n" });
            }
        }
        Format::Json => nested::json(&mut text, root(), None, BYTES_MAX.get()),
        // The caller refuses a text beyond the limit.
        Format::Yaml => {
            nested::yaml(&mut text, root(), &Style::QUOTED, 0, BYTES_MAX.get()).map_err(Problem::internal)?
        }
    }
    Ok(text)
}
