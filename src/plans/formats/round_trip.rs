//! Checks whether a file comes back from its entries: writes them, reads the result, and compares the fingerprints.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::wire::{Entry, FileFormat, Variables};

use super::fingerprint::Fingerprint;
use super::layout::Layout;
use super::{Destination, Parsed, Problems, Source, existing, ini_writer, json, read_as, ruby};

/// The check copies the entries twice, so it is limited to this many, and to this size of their keys and values.
pub(crate) const ENTRIES_MAX: usize = 50_000;
pub(crate) const BYTES_MAX: usize = 4 << 20;
/// Indentation and escapes make a file longer than its entries.
const WRITTEN_BYTES_MAX: usize = 4 * BYTES_MAX;

pub(crate) const TOO_LARGE: &str = "the entries are too many or too large to check";

/// How a program gets the entries of its file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Writer {
    Layout(Layout),
    Ini,
    /// As variables whose names are the keys.
    Environment,
}

/// What a check needs of an imported file.
pub(crate) struct Original {
    source: Source,
    separator: String,
    /// The writers that may give it back, the usual one first.
    writers: Vec<Writer>,
    items: Vec<Item>,
}

struct Item {
    key: String,
    line: usize,
    fingerprint: Fingerprint,
}

/// The result of a check.
pub(crate) struct Comparison {
    pub writer: Writer,
    /// The names, types and values that change. No message quotes a value.
    pub changes: Problems,
    /// The values that keep their meaning, in a notation that some programs read differently.
    pub warnings: Problems,
    pub loses_order: bool,
}

impl Comparison {
    fn faults(&self) -> (usize, usize) {
        (self.changes.count(), self.warnings.count())
    }
}

/// The items of a written file by their keys, each with its position.
type Written = BTreeMap<String, (usize, Fingerprint)>;

/// Whether programs read files of this format. The others are exports of stores.
pub(crate) fn is_for_programs(source: Source) -> bool {
    matches!(source, Source::Env | Source::Properties | Source::Ini | Source::Yaml | Source::Json | Source::Toml)
}

impl Original {
    /// The file has a format [for programs](is_for_programs). `None` if it has too many items.
    pub fn new(parsed: &Parsed, source: Source, separator: &str) -> Option<Original> {
        if parsed.fingerprints.len() < parsed.lines.len() {
            return None;
        }
        let mut items = Vec::with_capacity(parsed.lines.len());
        for ((entry, line), fingerprint) in parsed.lines.iter().zip(&parsed.numbers).zip(&parsed.fingerprints) {
            items.push(Item { key: entry.key.clone(), line: *line, fingerprint: *fingerprint });
        }
        Some(Original { source, separator: separator.to_owned(), writers: writers(parsed, source, separator), items })
    }

    /// Leaves out the items that are not meant to be stored.
    pub fn retain(&mut self, is_stored: impl Fn(&str) -> bool) {
        self.items.retain(|item| is_stored(&item.key));
    }

    /// Whether its program needs a file to get the entries. Variables also come from `confman run`.
    pub fn needs_file(&self) -> bool {
        self.source != Source::Env && !self.writers.is_empty()
    }

    /// Finds the writer that changes least. The entries are all that it gets, sorted by key. The error says why the
    /// usual writer fails, if all do.
    pub fn check(&self, entries: &[Entry]) -> Result<Comparison, String> {
        let mut best: Option<Comparison> = None;
        let mut refusal = None;
        for writer in &self.writers {
            match self.write_and_read(writer, entries).map(|written| self.compare(writer, &written)) {
                Ok(new) if new.faults() == (0, 0) => return Ok(new),
                Ok(new) if best.as_ref().is_none_or(|best| new.faults() < best.faults()) => best = Some(new),
                Ok(_) => {}
                Err(why) => refusal = refusal.or(Some(why)),
            }
        }
        best.ok_or_else(|| refusal.unwrap_or_else(|| "keys without a separator cannot be nested".to_owned()))
    }

    fn write_and_read(&self, writer: &Writer, entries: &[Entry]) -> Result<Written, String> {
        let text = match writer {
            Writer::Layout(layout) => {
                layout.write(entries, WRITTEN_BYTES_MAX).map_err(|unrepresentable| unrepresentable.why)?
            }
            Writer::Ini => ini_writer::write(entries, &self.separator)?,
            Writer::Environment => return environment(entries),
        };
        if text.len() > WRITTEN_BYTES_MAX {
            return Err(TOO_LARGE.to_owned());
        }
        let objects = &existing::objects(entries.iter());
        if let Some(others) = self.without_keys_in_objects(entries, objects) {
            return self.write_and_read(writer, &others);
        }
        let to = Destination { separator: &self.separator, objects, ..Destination::namespace("n") };
        // The error of a parser may quote a secret.
        let parsed = read_as(self.source, None, &text, &to).map_err(|_| "the written file cannot be read again")?;
        let keys = parsed.lines.into_iter().map(|line| line.key);
        Ok(keys.zip(parsed.fingerprints.into_iter().enumerate()).collect())
    }

    /// Leaves out the entries that the file lacks, and whose keys continue that of an object. The reader would take their
    /// mapping for that object. `None` if there are none.
    fn without_keys_in_objects(&self, entries: &[Entry], objects: &[String]) -> Option<Vec<Entry>> {
        let listed = BTreeSet::from_iter(self.items.iter().map(|item| item.key.as_str()));
        let is_object = |key: &str| objects.binary_search_by(|object| object.as_str().cmp(key)).is_ok();
        let is_in_object = |entry: &Entry| {
            let key = entry.key.as_str();
            !listed.contains(key) && key.match_indices(self.separator.as_str()).any(|(at, _)| is_object(&key[..at]))
        };
        if !entries.iter().any(is_in_object) {
            return None;
        }
        Some(entries.iter().filter(|entry| !is_in_object(entry)).cloned().collect())
    }

    fn compare(&self, writer: &Writer, written: &Written) -> Comparison {
        let mut comparison = Comparison {
            writer: writer.clone(),
            changes: Problems::default(),
            warnings: Problems::default(),
            loses_order: false,
        };
        let mut last_position = 0;
        let mut reported_lines = BTreeSet::new();
        for Item { key, line, fingerprint: old } in &self.items {
            let mut report = |line: usize, why: &str| comparison.changes.add(line, format!("{key:?}: {why}"));
            let Some((position, new)) = written.get(key).filter(|(_, new)| new.names == old.names) else {
                report(*line, "it would come back under another name, or in another section or mapping");
                continue;
            };
            if self.source == Source::Env && old.notation != 0 {
                // The reader has reported that programs get another value.
            } else if new.value != old.value {
                report(*line, "it would come back with another type or value");
            } else if old.has_fragile_tag && self.source == Source::Yaml {
                report(*line, "its <% %> would come back in double quotes, which change its code or its type");
            } else if new.notation != old.notation {
                // One name can be above many items.
                let line = if old.notation_line > 0 { old.notation_line as usize } else { *line };
                if reported_lines.insert(line) {
                    report(line, self.effect_of_notation());
                }
            } else if new.is_ambiguous && !old.is_ambiguous {
                let why = "it would come back in a notation that shells, Node and python-dotenv read differently";
                comparison.warnings.add(*line, format!("{key:?}: {why}"));
            }
            comparison.loses_order |= *position < last_position || (new.value == old.value && new.order != old.order);
            last_position = *position;
        }
        // Variables have no order. If one refers to another, that is a matter of its notation.
        comparison.loses_order &= self.source != Source::Env;
        comparison
    }

    fn effect_of_notation(&self) -> &'static str {
        match self.source {
            Source::Env => "it would come back without the quotes that keep programs from replacing a part of it",
            Source::Ini => "its quotes would change, so PHP or Python would read another value",
            _ => {
                "a name or a value would come back with another type, because an entry does not keep the quotes or the \
                 tag that tell text from a number, a boolean or a Ruby symbol"
            }
        }
    }
}

fn writers(parsed: &Parsed, source: Source, separator: &str) -> Vec<Writer> {
    let flat = |format| Some(Writer::Layout(Layout::Flat(format)));
    let can_nest = !separator.is_empty();
    let nested = |layout: fn(String) -> Layout| can_nest.then(|| Writer::Layout(layout(separator.to_owned())));
    let is_variable = |key: &String| Variables::name(key).as_ref() == Ok(key);
    let is_for_ruby = || parsed.lines.iter().any(|line| ruby::is_evidence(&line.key));
    let all = match source {
        // A file of variables has them in upper case, unless their entries have a label.
        Source::Env if parsed.lines.iter().any(|line| !is_variable(&line.key)) => {
            vec![flat(FileFormat::DotEnv), flat(FileFormat::Env), Some(Writer::Environment)]
        }
        Source::Env => vec![flat(FileFormat::DotEnv), flat(FileFormat::Env)],
        Source::Properties => vec![flat(FileFormat::Properties)],
        Source::Ini => vec![can_nest.then_some(Writer::Ini)],
        Source::Toml => vec![nested(Layout::Toml)],
        Source::Json if parsed.is_nested => vec![nested(Layout::Json)],
        Source::Json => vec![flat(FileFormat::Json)],
        _ if parsed.is_nested => vec![nested(Layout::Yaml)],
        // Only a nested file has symbols.
        _ if is_for_ruby() => vec![nested(Layout::Yaml), flat(FileFormat::Yaml)],
        _ => vec![flat(FileFormat::Yaml), nested(Layout::Yaml)],
    };
    all.into_iter().flatten().collect()
}

/// Variables have no order, and nothing in them is replaced.
fn environment(entries: &[Entry]) -> Result<Written, String> {
    let variable = |Entry { key, value_type, value, .. }: &Entry| {
        if key.contains('=') || value.contains('\0') {
            return Err(format!("the entry {key:?} cannot be a variable"));
        }
        Ok((key.clone(), (0, Fingerprint::of_text(value_type.as_text(value)))))
    };
    entries.iter().map(variable).collect()
}

/// Names the parts of a file that no entry holds.
pub(crate) fn unstored_parts(text: &str, parsed: &Parsed) -> Vec<&'static str> {
    let lines = || text.lines().map(str::trim).filter(|line| !line.is_empty());
    let hashes = |text: &str| text.matches('#').count();
    let has_comments = match parsed.source {
        Some(Source::Json) => json::strict(text).matches('/').count() < text.matches('/').count(),
        Some(Source::Properties) => lines().any(|line| line.starts_with(['#', '!'])),
        Some(Source::Ini) => lines().any(|line| line.starts_with(['#', ';'])),
        _ => {
            let stored: usize = parsed.lines.iter().map(|line| hashes(&line.key) + hashes(&line.value)).sum();
            text.trim_start().starts_with('#') || stored < hashes(text)
        }
    };
    let mut parts = Vec::from_iter(has_comments.then_some("comments"));
    if parsed.source == Some(Source::Env) && lines().any(|line| line.starts_with("export ")) {
        parts.push("the word export");
    }
    if parsed.source == Some(Source::Ini) {
        let are_headers = || lines().filter(|line| !line.starts_with(['#', ';'])).map(|line| line.starts_with('['));
        if are_headers().zip(are_headers().skip(1).chain([true])).any(|(this, next)| this && next) {
            parts.push("empty sections");
        }
    }
    parts
}
