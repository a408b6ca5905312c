//! Files of entries: a reader and a writer for each format. Nothing here does I/O, or names an option of a command.
//!
//! [`read`] decides what a file means, for `import`, `apply` and the console. A file has what the programs of its format
//! read. An item that cannot be taken is a problem. An item from which a program would get something else than from
//! its file is a change of meaning, which stops the import. Other items that programs read differently are warnings.
//!
//! | file | contents |
//! |---|---|
//! | `source.rs`, `detect.rs`, `encoding.rs` | the formats; the format of a file, from its name and its shape; its text |
//! | `problems.rs` | what is wrong with a file or with its items |
//! | `budget.rs`, `toml_size.rs` | refuse a file that would need too much memory for its length |
//! | `entries.rs` | the output of `confman export` and `confman list -o json` |
//! | `dialect.rs`, `json.rs`, `toml.rs` | YAML, JSON and TOML as trees of `syntax`, and what their scalars mean |
//! | `document.rs` | the entries of a tree: a key is the path of names to a value; a list is one value |
//! | `keys.rs`, `nesting.rs`, `nested.rs` | how keys are flattened and nested again; nested YAML, JSON and TOML |
//! | `layout.rs` | the file of a namespace for a program: flat, nested or indexed |
//! | `consul_names.rs` | the entries that the names of Consul stand for |
//! | `pulled/` | the file of a namespace that `confman pull` writes |
//! | `env.rs`, `properties.rs`, `ini.rs` | formats of lines |
//! | `variables.rs` | replaces `${HOST}` in a `.env` file |
//! | `spelling.rs` | the labels that keep quotes and words like `no` |
//! | `spring.rs`, `spring/` | selects and merges the documents of Spring profiles; warns of items that work only in a file |
//! | `stores.rs`, `kubernetes.rs` | exports of Consul, etcd and Azure App Configuration; ConfigMaps and Secrets |
//! | `export.rs`, `ini_writer.rs` | write the formats of those stores, and INI. `wire::FileWriter` writes the flat files for programs |
//! | `ruby.rs` | the symbols of Ruby in YAML |
//! | `erb.rs` | the tags of templates, like `<%= x %>` |
//! | `round_trip.rs`, `fingerprint.rs` | check whether programs read the same from a file and from its export |
//! | `whole.rs` | a file as one entry |
//! | `existing.rs` | keeps the types and labels of existing entries, where a format cannot express them |

#[cfg(feature = "program")]
mod argument;
mod budget;
pub mod consul_names;
mod detect;
mod dialect;
mod document;
mod encoding;
mod entries;
mod env;
mod erb;
pub mod existing;
#[cfg(feature = "program")]
pub mod export;
mod fingerprint;
mod ini;
pub mod ini_writer;
pub mod json;
pub mod keys;
mod kubernetes;
mod layers;
pub mod layout;
pub mod nested;
pub mod nesting;
mod problems;
mod properties;
pub mod pulled;
pub mod round_trip;
mod ruby;
mod source;
pub mod spelling;
mod spring;
mod stores;
mod toml;
mod toml_size;
mod variables;
pub(crate) mod whole;

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use confman_core::base::limits::VALUE_BYTES_MAX;
use confman_core::wire::{CheckValue, Labels, Settings, ValueType, check_names};

use self::budget::Budget;
pub use self::budget::ITEMS_MAX;
#[cfg(feature = "program")]
pub use self::detect::detect;
pub use self::dialect::Dialect;
use self::document::Notation;
pub use self::encoding::decode;
pub use self::entries::Line;
use self::fingerprint::Fingerprint;
pub use self::problems::{Problems, Remedy, Unreadable};
pub use self::source::Source;
use self::stores::{AZURE_CONTENT_TYPE, AZURE_LABEL};
use self::variables::Replaced;

/// No key is longer.
pub const KEY_BYTES_MAX: usize = 512;

/// Where the entries of a file are imported to.
#[derive(Clone, Copy)]
pub struct Destination<'a> {
    pub namespace: Option<&'a str>,
    pub prefix: &'a str,
    pub separator: &'a str,
    /// The active Spring profiles.
    pub profiles: &'a [String],
    /// The sorted keys at which a mapping is one entry: see [`existing::objects`].
    pub objects: &'a [String],
    /// The number of items that a file of any length may have.
    pub items_max: usize,
}

impl<'a> Destination<'a> {
    /// A namespace, with the defaults of `confman import`.
    pub const fn namespace(namespace: &'a str) -> Destination<'a> {
        Destination {
            namespace: Some(namespace),
            prefix: "",
            separator: ".",
            profiles: &[],
            objects: &[],
            items_max: ITEMS_MAX,
        }
    }
}

/// The content of a file.
#[derive(Debug, Default)]
pub struct Parsed {
    pub lines: Vec<Line>,
    /// The line number of each of `lines`.
    pub numbers: Vec<usize>,
    /// What programs read from each of `lines`. Empty if they are too many for [`round_trip`].
    fingerprints: Vec<Fingerprint>,
    /// `Some` exactly for a pulled file.
    pub settings: Option<Settings>,
    /// The keys that a pulled file names as secrets, without the prefix of the destination.
    pub secrets: BTreeSet<String>,
    /// Whether it is the configuration of a Spring application.
    pub is_of_spring: bool,
    /// The reasons why the other items cannot be entries.
    pub problems: Problems,
    /// Items that keep their meaning, but that other programs read differently.
    pub warnings: Problems,
    /// Items from which a program would get something else than from the file.
    pub changes: Problems,
    /// The values of a `.env` file in which variables were replaced, by their keys without the prefix.
    pub(crate) replaced: BTreeMap<String, Replaced>,
    /// Whether it has a Kubernetes Secret.
    pub has_secrets: bool,
    /// Whether the file says that it is a part of a longer list.
    pub is_partial: bool,
    /// Whether a mapping became several entries, which [`Destination::objects`] can change.
    pub is_nested: bool,
    /// The format that it was read in.
    pub source: Option<Source>,
    budget: Budget,
}

/// An item of a file.
#[derive(Clone, Debug)]
struct Leaf {
    line: usize,
    /// Without the prefix of the destination.
    key: String,
    /// The error says why the item cannot be an entry.
    value: Result<(ValueType, String), String>,
    labels: Option<Labels>,
    warnings: Vec<LeafWarning>,
    /// Tells it from another item with the same key, like `ConfigMap "orders"`.
    origin: Option<String>,
    fingerprint: Fingerprint,
}

/// A warning about an item.
#[derive(Clone, Copy, Debug)]
struct LeafWarning {
    line: usize,
    /// It does not repeat the value, which may be a secret.
    why: &'static str,
    changes_meaning: bool,
}

impl Leaf {
    fn new(line: usize, key: String, value: Result<(ValueType, String), String>) -> Leaf {
        Leaf { line, key, value, labels: None, warnings: Vec::new(), origin: None, fingerprint: Fingerprint::default() }
    }

    fn text(line: usize, key: String, value: Result<String, String>) -> Leaf {
        let fingerprint = Fingerprint::of_text(value.as_deref().unwrap_or_default());
        Leaf { fingerprint, ..Leaf::new(line, key, value.map(|text| (ValueType::String, text))) }
    }

    /// Nearly any text is a valid key, so the rules for keys do not find a mistyped line. It may have a password.
    fn unless_mistyped(mut self, source: Source) -> Leaf {
        let (key, is_null) = (&self.key, self.value.as_ref().is_ok_and(|(_, value)| value == "null"));
        let is_odd = match source {
            Source::Env if is_unusual(key) => {
                self.value = self.value.and(Err("invalid character in the name of a variable".to_owned()));
                false
            }
            Source::Ini => is_unusual(key) && !matches!(self.value, Ok((ValueType::Json, _))),
            Source::Properties => key.starts_with(['"', '\'', '{', '<', '>', ';']),
            Source::Yaml => is_null && key.contains('='),
            _ => false,
        };
        self.with_warning(is_odd.then_some("the name has unusual characters: check that this line is a setting"))
    }

    fn with_warning(mut self, why: Option<&'static str>) -> Leaf {
        self.warnings.extend(why.map(|why| LeafWarning { line: self.line, why, changes_meaning: false }));
        self
    }

    /// Says why a program would get something else than from the file.
    fn changed(mut self, why: Option<&'static str>) -> Leaf {
        self.warnings.extend(why.map(|why| LeafWarning { line: self.line, why, changes_meaning: true }));
        self
    }
}

/// Parses a file. Fails if the file does not have its format. A YAML or JSON file with the marker is a pulled one.
pub fn read(
    name: Option<&Path>,
    text: &str,
    source: Option<Source>,
    destination: &Destination<'_>,
) -> Result<Parsed, Unreadable> {
    // No format allows it, and some would take it as a part of a name or a value.
    if text.contains('\0') {
        return Err(encoding::not_text("it has a zero byte"));
    }
    // Old Macintosh editors end lines with a carriage return.
    let text = &if text.contains('\n') { text.to_owned() } else { text.replace('\r', "\n") };
    if let Some(source) = source.filter(|source| *source != Source::Pulled) {
        return read_as(source, name, text, destination);
    }
    let source = detect::detect(name, text, destination.items_max)?;
    let is_guessed = detect::by_name(name).is_none() && matches!(source, Source::Yaml | Source::Properties);
    // The error message of a program, like `Error from server: no`, is valid in these formats.
    let unless_prose = |parsed: Parsed| match parsed.lines.iter().position(|line| line.key.contains(' ')) {
        Some(n) if is_guessed && !parsed.is_nested && parsed.settings.is_none() => {
            Err(problems::refuse(parsed.numbers[n], "this looks like a sentence, and not like a setting"))
        }
        _ => Ok(parsed),
    };
    read_as(source, name, text, destination).and_then(unless_prose).map_err(|unreadable| {
        if detect::by_name(name) == Some(source) || unreadable.option.is_some() {
            return unreadable;
        }
        let before = unreadable.advice.as_ref().map_or(String::new(), |advice| format!("{advice}. "));
        unreadable.advise(format!("{before}The file was read as {}", source.name())).remedy(Remedy::Format)
    })
}

fn read_as(source: Source, name: Option<&Path>, text: &str, to: &Destination<'_>) -> Result<Parsed, Unreadable> {
    if !to.profiles.is_empty() && !matches!(source, Source::Yaml | Source::Properties) {
        return Err(Unreadable::new("Spring profiles require a YAML or properties file").remedy(Remedy::NoProfile));
    }
    let mut parsed = Parsed { source: Some(source), budget: Budget::new(text, to), ..Parsed::default() };
    let leaves = match source {
        Source::Entries => {
            entries::read(text, to, &mut parsed)?;
            return Ok(parsed);
        }
        Source::Env => last_of_each(env::leaves(text, &mut parsed)?, &mut parsed.warnings),
        Source::Properties => {
            let documents = properties::documents(text, &mut parsed.budget)?.into_iter();
            let documents = documents.map(|leaves| last_of_each(leaves, &mut parsed.warnings)).collect();
            last_of_each(spring::select(documents, name, to, &mut parsed)?, &mut parsed.warnings)
        }
        Source::Ini => ini::leaves(text, to, &mut parsed)?,
        Source::Yaml | Source::Pulled => {
            let roots = dialect::documents(text).map_err(|error| spring::explain_syntax(error, text))?;
            match pulled::leaves(&roots, Notation::Yaml, to, &mut parsed)? {
                Some(leaves) => leaves,
                None => {
                    let leaves = spring::select(document::yaml(&roots, to, &mut parsed)?, name, to, &mut parsed)?;
                    ruby::check_order_of_databases(&leaves, to.separator, &mut parsed.changes);
                    leaves
                }
            }
        }
        Source::Json => {
            let text = json::strict(text);
            let tree = json::tree(&text)?;
            match pulled::leaves(std::slice::from_ref(&tree.root), Notation::Json, to, &mut parsed)? {
                Some(leaves) => leaves,
                None => document::json(&tree, to, &mut parsed)?,
            }
        }
        Source::Toml => document::toml(text, to, &mut parsed)?,
        Source::Consul => stores::consul(text, &mut parsed)?,
        Source::Etcd => stores::etcd(text, &mut parsed)?,
        Source::Azure => stores::azure(text, &mut parsed)?,
        Source::Kubernetes => kubernetes::leaves(text, &mut parsed)?,
    };
    if matches!(source, Source::Env | Source::Properties | Source::Ini) {
        refuse_torn_pem(text, &leaves)?;
    }
    if to.namespace.is_none() && source != Source::Consul {
        return Err(Unreadable::new("the file does not name a namespace").remedy(Remedy::Namespace));
    }
    // A flat file says nothing about the nesting of its keys.
    let is_flat = matches!(source, Source::Yaml | Source::Json) && parsed.settings.is_none() && !parsed.is_nested;
    let keeps_fingerprints = leaves.len() <= round_trip::ENTRIES_MAX;
    let mut items = Vec::with_capacity(leaves.len());
    for Leaf { line: number, key, value, mut labels, warnings, origin, fingerprint } in
        leaves.into_iter().map(|leaf| leaf.unless_mistyped(source))
    {
        let key = format!("{}{key}", to.prefix);
        for LeafWarning { line, why, changes_meaning } in warnings {
            let list = if changes_meaning { &mut parsed.changes } else { &mut parsed.warnings };
            list.add(line, format!("{key:?}: {why}"));
        }
        if is_flat {
            labels.iter_mut().for_each(|labels| _ = labels.remove(nesting::LABEL));
            labels.take_if(|labels| labels.is_empty());
        }
        let mut problem = value.as_ref().err().cloned();
        let (namespace, key) = match to.namespace.ok_or_else(|| consul_names::entry_of(&key)) {
            Ok(namespace) => (namespace.to_owned(), key),
            Err(Ok((namespace, key))) => (namespace.to_string(), key.to_string()),
            Err(Err(invalid)) => {
                problem = Some(invalid.0);
                (String::new(), key)
            }
        };
        let (value_type, value) = value.unwrap_or_default();
        let line = Line { namespace, key, value_type, value, labels, secret: None };
        let fingerprint = keeps_fingerprints.then(|| Box::new(fingerprint));
        items.push(Item { number, line, problem, origin, fingerprint });
    }
    // A pulled file has the values as they are stored, and an old one may have a member twice.
    parsed.add_items(items, if parsed.settings.is_some() { ValueType::check } else { ValueType::check_new });
    Ok(parsed)
}

/// If a value has only the first line of a PEM block, the other lines would become keys. Names are no secrets.
fn refuse_torn_pem(text: &str, leaves: &[Leaf]) -> Result<(), Unreadable> {
    let only_begins = |it: &str| it.contains("-----BEGIN") && !it.contains("-----END");
    let begins = |leaf: &&Leaf| only_begins(&leaf.key) || leaf.value.as_ref().is_ok_and(|(_, it)| only_begins(it));
    let marks = LazyCell::new(|| BTreeMap::from_iter((1..).zip(text.lines()).filter(|(_, it)| it.contains("-----"))));
    for leaf in leaves.iter().filter(begins) {
        if marks.range(leaf.line + 1..).next().is_some_and(|(_, next)| next.trim_start().starts_with("-----END")) {
            let refusal = problems::refuse(leaf.line, "the next lines of this key or certificate are not in its value");
            return Err(refusal.advise("Put it in quotes in a .env file, or set this entry from a file of its own"));
        }
    }
    Ok(())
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
#[derive(Default)]
struct Item {
    number: usize,
    line: Line,
    problem: Option<String>,
    origin: Option<String>,
    fingerprint: Option<Box<Fingerprint>>,
}

impl Parsed {
    /// Whether the labels of its lines are those of [`nesting`].
    pub fn tells_nesting(&self) -> bool {
        self.settings.is_none() && (self.is_nested || self.source == Some(Source::Toml))
    }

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
        for (item, _) in items.into_iter().zip(is_valid).filter(|(_, is_valid)| *is_valid) {
            self.numbers.push(item.number);
            self.lines.push(item.line);
            self.fingerprints.extend(item.fingerprint.as_deref());
        }
        self.problems.sort();
        self.warnings.sort();
        self.changes.sort();
    }
}

/// Whether a key has other characters than letters, digits and common separators.
fn is_unusual(key: &str) -> bool {
    !key.chars().all(|c| c.is_alphanumeric() || "._~:@/-[]+,".contains(c))
}

/// A text as one word of a command that a message suggests.
pub fn shell_word(text: &str) -> String {
    let is_plain = !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "._:@/-+,%".contains(c));
    if is_plain { text.to_owned() } else { format!("'{}'", text.replace('\'', r"'\''")) }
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
mod round_trip_tests;
#[cfg(test)]
mod sizes;
#[cfg(test)]
mod tests;
