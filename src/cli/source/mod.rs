//! Parsers for the files that `confman import` accepts.
//!
//! | file | formats |
//! |---|---|
//! | `entries.rs` | the output of `confman export` and `confman list -o json` |
//! | `json.rs`, `yaml.rs` | documents: a key is the path of names to a value; a list is one value |
//! | `flat.rs` | `.env`, `.properties`, INI |
//! | `stores.rs` | exports of Consul, etcd and Azure App Configuration; Kubernetes ConfigMaps and Secrets |

mod entries;
mod flat;
mod json;
mod scalar;
mod stores;
pub(super) mod tree;
mod yaml;

use std::collections::BTreeMap;
use std::path::Path;

use clap::ValueEnum;

use super::Failure;
use super::entries::Line;
use crate::base::limits::VALUE_BYTES_MAX;
use crate::wire::{CheckValue, ValueType, check_names};

/// Maximum number of problems that are listed.
const PROBLEMS_SHOWN: usize = 50;

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Source {
    /// The output of `confman export` or `confman list -o json`
    Entries,
    /// A .env file, or variables for a shell
    #[value(alias = "dotenv")]
    Env,
    /// Java properties
    Properties,
    /// An INI file
    Ini,
    /// A YAML document
    Yaml,
    /// A JSON document, like appsettings.json
    Json,
    /// The output of `consul kv export`
    Consul,
    /// The output of `etcdctl get --prefix "" -w json`
    Etcd,
    /// The output of `az appconfig kv list` or `az appconfig kv export`
    Azure,
    /// ConfigMaps and Secrets, in YAML or JSON
    Kubernetes,
}

/// Where the entries of a file are imported to.
pub(super) struct Destination<'a> {
    pub namespace: Option<&'a str>,
    pub prefix: &'a str,
    pub separator: &'a str,
}

impl<'a> Destination<'a> {
    /// A namespace, with the defaults of `confman import`.
    pub const fn namespace(namespace: &'a str) -> Destination<'a> {
        Destination { namespace: Some(namespace), prefix: "", separator: "." }
    }
}

/// The content of a file.
#[derive(Debug, Default)]
pub(super) struct Parsed {
    pub lines: Vec<Line>,
    /// The reasons why the other items cannot be entries.
    pub problems: Problems,
    /// Items that other programs read differently, or that lose a part of their meaning.
    pub warnings: Problems,
    /// Whether it has a Kubernetes Secret.
    pub has_secrets: bool,
}

/// Problems of a file, each with its line number.
#[derive(Debug, Default)]
pub(super) struct Problems(Vec<(usize, String)>);

/// A value, and the path of names to it.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Leaf {
    line: usize,
    path: Vec<String>,
    value_type: ValueType,
    value: String,
}

impl Source {
    #[cfg(test)]
    pub fn named(name: &str) -> Option<Source> {
        Source::from_str(name, false).ok()
    }

    /// Detects the format from the name and the content of the file.
    fn detect(name: Option<&Path>, text: &str) -> Source {
        let name = name.and_then(Path::file_name).map(|name| name.to_string_lossy().to_lowercase()).unwrap_or_default();
        match name.rsplit('.').next().unwrap_or_default() {
            "env" => Source::Env,
            _ if name.starts_with(".env.") => Source::Env,
            "properties" => Source::Properties,
            "ini" => Source::Ini,
            "yaml" | "yml" if stores::is_kubernetes(text) => Source::Kubernetes,
            "yaml" | "yml" => Source::Yaml,
            _ if entries::starts_with_entry(text) => Source::Entries,
            "json" => stores::detect_json(text),
            _ if text.trim_start().starts_with(['{', '[']) => stores::detect_json(text),
            _ => Source::Entries,
        }
    }
}

/// Parses a file. Fails if the file does not have its format.
pub(super) fn read(
    name: Option<&Path>,
    text: &str,
    source: Option<Source>,
    destination: &Destination<'_>,
) -> Result<Parsed, Failure> {
    // Old Macintosh editors end lines with a carriage return.
    let text = &if text.contains('\n') { text.to_owned() } else { text.replace('\r', "\n") };
    let source = source.unwrap_or_else(|| Source::detect(name, text));
    let (mut problems, mut has_secrets) = (Problems::default(), false);
    let leaves = match source {
        Source::Entries => return entries::read(text, destination),
        Source::Env => flat::env(text, &mut problems),
        Source::Properties => flat::properties(text, &mut problems),
        Source::Ini => flat::ini(text, &mut problems),
        Source::Yaml => yaml::leaves(text, &mut problems)?,
        Source::Json => json::leaves(text)?,
        Source::Consul => stores::consul(text, &mut problems)?,
        Source::Etcd => stores::etcd(text, &mut problems)?,
        Source::Azure => stores::azure(text, &mut problems)?,
        Source::Kubernetes => stores::kubernetes(text, &mut problems, &mut has_secrets)?,
    };
    let Some(namespace) = destination.namespace else {
        return Err(Failure::invalid("the file does not name a namespace").advise("Set it with --namespace"));
    };
    let lines = leaves.into_iter().map(|Leaf { line, path, value_type, value }| {
        let key = format!("{}{}", destination.prefix, path.join(destination.separator));
        (line, Line { namespace: namespace.to_owned(), key, value_type, value, ..Line::default() })
    });
    let mut parsed = Parsed { lines: Vec::new(), problems, has_secrets, ..Parsed::default() };
    parsed.add_lines(lines, ValueType::check_new);
    Ok(parsed)
}

impl Parsed {
    /// Adds the valid lines, and a problem for each of the others.
    fn add_lines(&mut self, lines: impl Iterator<Item = (usize, Line)>, check_value: CheckValue) {
        let mut seen = BTreeMap::new();
        for (number, line) in lines {
            let why = match check_line(&line, check_value) {
                Err(why) => Some(why),
                Ok(()) => seen.insert((line.namespace.clone(), line.key.clone()), number).map(|earlier| {
                    format!("duplicate key {:?} in {:?}: first set on line {earlier}", line.key, line.namespace)
                }),
            };
            match why {
                Some(why) => self.problems.add(number, why),
                None => self.lines.push(line),
            }
        }
        self.problems.0.sort_by_key(|(line, _)| *line);
    }
}

fn check_line(line: &Line, check_value: CheckValue) -> Result<(), String> {
    check_names(&line.namespace, &line.key).map_err(|error| format!("{:?}: {error}", line.key))?;
    if line.value.len() > VALUE_BYTES_MAX {
        let bytes = line.value.len();
        return Err(format!("{:?}: the value has {bytes} bytes; the limit is {VALUE_BYTES_MAX}", line.key));
    }
    check_value(line.value_type, &line.value)
        .map_err(|error| format!("{:?}: invalid value for its type: {error}", line.key))
}

impl Problems {
    fn add(&mut self, line: usize, why: impl Into<String>) {
        self.0.push((line, why.into()));
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn text(&self) -> String {
        let mut lines: Vec<String> =
            self.0.iter().take(PROBLEMS_SHOWN).map(|(line, why)| format!("line {line}: {why}")).collect();
        if let more @ 1.. = self.0.len().saturating_sub(PROBLEMS_SHOWN) {
            lines.push(format!("and {more} more"));
        }
        lines.join("\n")
    }
}

/// The offsets of the lines of a text.
struct Lines<'a> {
    text: &'a str,
    starts: Vec<usize>,
}

impl<'a> Lines<'a> {
    fn of(text: &'a str) -> Lines<'a> {
        let starts = std::iter::once(0).chain(text.match_indices('\n').map(|(at, _)| at + 1)).collect();
        Lines { text, starts }
    }

    /// The number of the line on which a part of the text begins.
    fn number(&self, part: &str) -> usize {
        let at = (part.as_ptr() as usize).saturating_sub(self.text.as_ptr() as usize);
        self.starts.partition_point(|start| *start <= at)
    }
}

#[cfg(test)]
mod tests;
