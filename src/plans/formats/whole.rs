//! A file as one entry, byte for byte. Its syntax is checked only for what all programs of its format refuse.

use std::path::Path;

use confman_core::base;
use confman_core::base::limits::VALUE_BYTES_MAX;
use confman_core::syntax::yaml::{keys_are_unique, parseable_yaml};
use confman_core::wire::ValueType;
use serde_json::value::RawValue;

use super::problems::refuse;
use super::{
    Budget, Destination, Leaf, Line, Parsed, Problems, Remedy, Source, Unreadable, check_line, detect, env, erb, json,
    properties, round_trip, toml,
};

/// Reads a file as the entry `key`. Without `source`, its name or the key tells the format, or it is any text.
pub fn read(
    name: Option<&Path>,
    key: &str,
    bytes: &[u8],
    source: Option<Source>,
    to: &Destination<'_>,
) -> Result<Parsed, Unreadable> {
    let Some(namespace) = to.namespace else {
        return Err(Unreadable::new("the file does not name a namespace").remedy(Remedy::Namespace));
    };
    if bytes.len() > VALUE_BYTES_MAX {
        let what = format!("the file has {} bytes; the limit of an entry is {VALUE_BYTES_MAX}", bytes.len());
        return Err(Unreadable::too_large(what));
    }
    let text = base::text(bytes).map_err(|why| Unreadable::new(format!("an entry cannot keep this file: {why}")))?;
    if text.contains('\0') {
        return Err(Unreadable::new("the file is not text: it has a zero byte"));
    }
    if text.trim().is_empty() {
        return Err(Unreadable::new("the file is empty"));
    }
    let source = source.or_else(|| detect::by_name(name)).or_else(|| detect::by_name(Some(Path::new(key))));
    let mut warnings = Problems::default();
    if let Some(source) = source {
        check_syntax(text, source, to, &mut warnings)?;
    }
    let line = Line {
        namespace: namespace.to_owned(),
        key: format!("{}{key}", to.prefix),
        // Unlike `text`, it has the byte order mark.
        value: String::from_utf8_lossy(bytes).into_owned(),
        ..Line::default()
    };
    check_line(&line, ValueType::check_new).map_err(Unreadable::new)?;
    let has_secrets = text.lines().any(|line| line.trim_end() == "kind: Secret");
    Ok(Parsed { lines: vec![line], numbers: vec![1], source, has_secrets, warnings, ..Parsed::default() })
}

fn check_syntax(text: &str, source: Source, to: &Destination<'_>, warnings: &mut Problems) -> Result<(), Unreadable> {
    let mut parsed = Parsed { budget: Budget::new(text, to), ..Parsed::default() };
    match source {
        // A template has the syntax of its format only after its tags are replaced.
        _ if round_trip::is_for_programs(source) && erb::has_tags(text) => Ok(()),
        Source::Yaml | Source::Kubernetes | Source::Pulled => check_yaml(text, warnings),
        Source::Json => json::document::<&RawValue>(&json::strict(text)).map(drop),
        Source::Toml => toml::tree(text).map(drop),
        Source::Ini => check_sections(text),
        Source::Env => check_variables(text, &mut parsed),
        Source::Properties => {
            let mut leaves = properties::documents(text, &mut parsed.budget)?.into_iter().flatten();
            let invalid = leaves.find(|leaf| leaf.value.as_ref().is_err_and(|why| why == properties::INVALID_ESCAPE));
            invalid.map_or(Ok(()), |leaf| Err(refuse(leaf.line, properties::INVALID_ESCAPE)))
        }
        Source::Entries | Source::Consul | Source::Etcd | Source::Azure => Err(Unreadable::new(format!(
            "the format {} is a list of entries, so it cannot be one entry",
            source.name()
        ))),
    }
}

fn check_yaml(text: &str, warnings: &mut Problems) -> Result<(), Unreadable> {
    if let Err(error) = parseable_yaml(text) {
        let why = format!("invalid YAML: {}. `confman set --file` stores a file without this check", error.what);
        return Err(refuse(error.line, why));
    }
    if let Err(error) = keys_are_unique(text) {
        warnings.add(error.line, "duplicate key: some programs refuse it, and others take one of its values");
    }
    Ok(())
}

/// Some programs accept names without values, and values of several lines.
fn check_sections(text: &str) -> Result<(), Unreadable> {
    match text.lines().position(|line| line.starts_with('[') && !line.contains(']')) {
        Some(index) => Err(refuse(index + 1, "missing ] after the name of the section")),
        None => Ok(()),
    }
}

fn check_variables(text: &str, parsed: &mut Parsed) -> Result<(), Unreadable> {
    for Leaf { line, value, .. } in env::leaves(text, parsed)? {
        value.map_err(|why| refuse(line, why))?;
    }
    let lines = Vec::from_iter(text.lines());
    // Docker passes a bare name on from its own environment, and a shell has commands.
    let is_valid = |line: &str| {
        let words = Vec::from_iter(line.split_whitespace());
        matches!(words[..], [_] | ["export" | "unset" | "set" | "source" | ".", ..])
    };
    match parsed.problems.iter().find(|(number, _)| !is_valid(lines[number - 1])) {
        Some((number, why)) => Err(refuse(number, why)),
        None => Ok(()),
    }
}
