//! Parsers for the files that `confman import` accepts.
//!
//! An import has what the reader of the format reads. An item that cannot be taken is a problem, and an item that
//! programs read differently is a warning.
//!
//! | file | contents |
//! |---|---|
//! | `detect.rs` | the format of a file, from its name and its shape |
//! | `entries.rs` | the output of `confman export` and `confman list -o json` |
//! | `tree.rs`, `scalar.rs`, `json.rs`, `toml.rs` | YAML, JSON and TOML as trees |
//! | `document.rs` | the entries of a tree: a key is the path of names to a value; a list is one value |
//! | `env.rs`, `properties.rs`, `ini.rs` | formats of lines |
//! | `spring.rs` | selects the documents of Spring profiles |
//! | `stores.rs`, `kubernetes.rs` | exports of Consul, etcd and Azure App Configuration; ConfigMaps and Secrets |
//! | `existing.rs` | keeps the types and labels of existing entries, where a format cannot express them |
//! | `probe.rs` | the parsers without a cluster, for the fuzzer and for tests |

mod detect;
mod document;
mod entries;
mod env;
pub(super) mod existing;
mod ini;
mod json;
mod kubernetes;
pub(super) mod probe;
mod properties;
mod scalar;
mod spring;
mod stores;
mod toml;
pub(super) mod tree;

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use clap::ValueEnum;

pub(super) use self::detect::detect;
pub(super) use self::stores::{AZURE_CONTENT_TYPE, AZURE_LABEL};
use super::entries::Line;
use super::{Failure, input};
use crate::base::limits::VALUE_BYTES_MAX;
use crate::wire::{CheckValue, Labels, ValueType, check_names};

/// Maximum number of problems that are listed.
const PROBLEMS_SHOWN: usize = 50;
/// No key is longer.
const KEY_BYTES_MAX: usize = 512;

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
    /// A TOML document
    Toml,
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
#[derive(Clone, Copy)]
pub(super) struct Destination<'a> {
    pub namespace: Option<&'a str>,
    pub prefix: &'a str,
    pub separator: &'a str,
    /// The active Spring profiles.
    pub profiles: &'a [String],
    /// The sorted keys at which a mapping is one entry: see [`existing::objects`].
    pub objects: &'a [String],
}

impl<'a> Destination<'a> {
    /// A namespace, with the defaults of `confman import`.
    pub const fn namespace(namespace: &'a str) -> Destination<'a> {
        Destination { namespace: Some(namespace), prefix: "", separator: ".", profiles: &[], objects: &[] }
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
    /// Whether the file says that it is a part of a longer list.
    pub is_partial: bool,
    /// Whether a mapping became several entries.
    pub is_nested: bool,
    /// The format that it was read in.
    pub source: Option<Source>,
}

/// Problems of a file, each with its line number.
#[derive(Debug, Default)]
pub(super) struct Problems(Vec<(usize, String)>);

/// An item of a file.
#[derive(Clone, Debug)]
struct Leaf {
    line: usize,
    /// Without the prefix of the destination.
    key: String,
    /// The error says why the item cannot be an entry.
    value: Result<(ValueType, String), String>,
    labels: Option<Labels>,
    /// Warnings, each with its line. They do not repeat the value, which may be a secret.
    doubts: Vec<(usize, &'static str)>,
    /// Tells it from another item with the same key, like `ConfigMap "orders"`.
    origin: Option<String>,
}

impl Leaf {
    fn new(line: usize, key: String, value: Result<(ValueType, String), String>) -> Leaf {
        Leaf { line, key, value, labels: None, doubts: Vec::new(), origin: None }
    }

    fn text(line: usize, key: String, value: Result<String, String>) -> Leaf {
        Leaf::new(line, key, value.map(|text| (ValueType::String, text)))
    }

    fn doubted(mut self, why: Option<&'static str>) -> Leaf {
        self.doubts.extend(why.map(|why| (self.line, why)));
        self
    }
}

impl Source {
    pub fn named(name: &str) -> Option<Source> {
        Source::from_str(name, false).ok()
    }

    /// The value of `--format`.
    fn name(self) -> String {
        self.to_possible_value().expect("no format is hidden").get_name().to_owned()
    }
}

/// Decodes a file. Java properties that are not UTF-8 are ISO-8859-1, as for Java's `PropertyResourceBundle`.
pub(super) fn decode(name: Option<&Path>, bytes: &[u8], source: Option<Source>) -> io::Result<(String, Problems)> {
    let is_properties = source.or_else(|| detect::by_name(name)) == Some(Source::Properties);
    let (text, mut warnings) = (input::decode(bytes), Problems::default());
    let is_marked = [&b"\xef\xbb\xbf"[..], b"\xff\xfe", b"\xfe\xff"].iter().any(|mark| bytes.starts_with(mark));
    if !is_properties || is_marked || bytes.contains(&0) {
        return Ok((text?, warnings));
    }
    let is_utf8 = text.is_ok();
    let text = text.unwrap_or_else(|_| bytes.iter().copied().map(char::from).collect());
    let (is_doubtful, why): (fn(char) -> bool, _) = match is_utf8 {
        true => (|c| !c.is_ascii(), r"read as UTF-8, but some Java programs read ISO-8859-1: use \u escapes"),
        false => (
            |c| ('\u{80}'..'\u{a0}').contains(&c),
            "read as ISO-8859-1, which has control characters here: save the file as UTF-8",
        ),
    };
    let has_doubt = |line: &str| !line.trim_start().starts_with(['#', '!']) && line.contains(is_doubtful);
    if let Some(index) = text.lines().position(has_doubt) {
        warnings.add(index + 1, why);
    }
    Ok((text, warnings))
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
    if let Some(source) = source {
        return read_as(source, name, text, destination);
    }
    let source = detect(name, text)?;
    read_as(source, name, text, destination).map_err(|failure| {
        if detect::by_name(name) == Some(source) || failure.what == NO_NAMESPACE {
            return failure;
        }
        let before = failure.advice.as_ref().map_or(String::new(), |advice| format!("{advice}. "));
        failure.advise(format!("{before}The file was read as {}: select another format with --format", source.name()))
    })
}

const NO_NAMESPACE: &str = "the file does not name a namespace";

fn read_as(source: Source, name: Option<&Path>, text: &str, destination: &Destination<'_>) -> Result<Parsed, Failure> {
    if !destination.profiles.is_empty() && !matches!(source, Source::Yaml | Source::Properties) {
        return Err(Failure::invalid("--spring-profile requires a YAML or properties file"));
    }
    let mut parsed = Parsed { source: Some(source), ..Parsed::default() };
    let leaves = match source {
        Source::Entries => {
            entries::read(text, destination, &mut parsed)?;
            return Ok(parsed);
        }
        Source::Env => last_of_each(env::leaves(text, &mut parsed.problems), &mut parsed.warnings),
        Source::Properties => {
            let documents = properties::documents(text).into_iter();
            let documents = documents.map(|leaves| last_of_each(leaves, &mut parsed.warnings)).collect();
            last_of_each(spring::select(documents, name, destination, &mut parsed)?, &mut parsed.warnings)
        }
        Source::Ini => ini::leaves(text, destination.separator, &mut parsed),
        Source::Yaml => {
            let documents = document::yaml(text, destination, &mut parsed)?;
            spring::select(documents, name, destination, &mut parsed)?
        }
        Source::Json => document::json(text, destination, &mut parsed)?,
        Source::Toml => document::toml(text, destination, &mut parsed)?,
        Source::Consul => stores::consul(text, &mut parsed)?,
        Source::Etcd => stores::etcd(text, &mut parsed)?,
        Source::Azure => stores::azure(text, &mut parsed)?,
        Source::Kubernetes => kubernetes::leaves(text, &mut parsed)?,
    };
    let Some(namespace) = destination.namespace else {
        return Err(Failure::invalid(NO_NAMESPACE).advise("Set it with --namespace"));
    };
    let mut items = Vec::new();
    for Leaf { line: number, key, value, labels, doubts, origin } in leaves {
        let key = format!("{}{key}", destination.prefix);
        doubts.into_iter().for_each(|(line, why)| parsed.warnings.add(line, format!("{key:?}: {why}")));
        let problem = value.as_ref().err().cloned();
        let (value_type, value) = value.unwrap_or_default();
        let line = Line { namespace: namespace.to_owned(), key, value_type, value, labels, secret: None };
        items.push(Item { number, line, problem, origin });
    }
    parsed.add_items(items, ValueType::check_new);
    Ok(parsed)
}

/// Keeps the last item of each key, valid or not.
fn last_of_each(leaves: Vec<Leaf>, warnings: &mut Problems) -> Vec<Leaf> {
    let (mut places, mut kept) = (BTreeMap::new(), Vec::<Leaf>::new());
    for leaf in leaves {
        let place = *places.entry(leaf.key.clone()).or_insert(kept.len());
        match kept.get_mut(place) {
            Some(earlier) => {
                warnings.add(leaf.line, format!("{:?}: replaces the value on line {}", leaf.key, earlier.line));
                *earlier = leaf;
            }
            None => kept.push(leaf),
        }
    }
    kept
}

/// An entry that has not been checked yet.
struct Item {
    number: usize,
    line: Line,
    problem: Option<String>,
    origin: Option<String>,
}

impl Parsed {
    /// Adds the valid items, and a problem for each of the others. No item of a duplicate key is valid.
    fn add_items(&mut self, items: Vec<Item>, check_value: CheckValue) {
        let (mut first, mut is_valid) = (BTreeMap::new(), Vec::new());
        let of = |item: &Item| item.origin.as_ref().map_or(String::new(), |origin| format!(" ({origin})"));
        for (index, item) in items.iter().enumerate() {
            let Line { namespace, key, .. } = &item.line;
            let earlier = *first.entry((namespace, key)).or_insert(index);
            let checked = match &item.problem {
                Some(why) => Err(format!("{key:?}: {why}")),
                None => check_line(&item.line, check_value),
            };
            is_valid.push(checked.is_ok() && earlier == index);
            is_valid[earlier] &= earlier == index;
            if let Err(why) = checked {
                self.problems.add(item.number, why);
            } else if earlier != index {
                let (here, line, there) = (of(item), items[earlier].number, of(&items[earlier]));
                let why = format!("duplicate key {key:?}{here} in {namespace:?}: first set on line {line}{there}");
                self.problems.add(item.number, why);
            }
        }
        self.lines.extend(items.into_iter().zip(is_valid).filter(|(_, is_valid)| *is_valid).map(|(item, _)| item.line));
        self.problems.0.sort_by_key(|(line, _)| *line);
        self.warnings.0.sort_by_key(|(line, _)| *line);
    }
}

/// The start of a name that is repeated for many items. A name that was cut is too long for a key.
fn clipped(name: &str) -> &str {
    &name[..name.ceil_char_boundary(KEY_BYTES_MAX + 1)]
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

    pub fn extend(&mut self, others: Problems) {
        self.0.extend(others.0);
        self.0.sort_by_key(|(line, _)| *line);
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
        self.at((part.as_ptr() as usize).saturating_sub(self.text.as_ptr() as usize))
    }

    /// The number of the line that has this offset.
    fn at(&self, at: usize) -> usize {
        self.starts.partition_point(|start| *start <= at)
    }
}

#[cfg(test)]
mod mistakes;
#[cfg(test)]
mod tests;
