//! Detects the format of a file from its name and from all of its shape. If two formats fit, the user must choose.

use std::path::Path;

use serde_json::value::RawValue;

use super::json::{self, Members};
use super::{Destination, Remedy, Source, Unreadable, dialect, kubernetes, read_as, stores};

/// The members that only the items of Azure App Configuration have.
const OF_AZURE: [&str; 9] =
    ["label", "contentType", "content_type", "tags", "etag", "lastModified", "last_modified", "locked", "description"];

pub(super) fn by_name(name: Option<&Path>) -> Option<Source> {
    let name = name?.file_name()?.to_string_lossy().to_lowercase();
    Some(match name.rsplit('.').next()? {
        "env" => Source::Env,
        "properties" => Source::Properties,
        "ini" => Source::Ini,
        "yaml" | "yml" => Source::Yaml,
        "json" | "jsonc" => Source::Json,
        "toml" => Source::Toml,
        _ if name.starts_with(".env.") => Source::Env,
        _ => return None,
    })
}

/// It may read the file, with this limit on its items.
pub fn detect(name: Option<&Path>, text: &str, items_max: usize) -> Result<Source, Unreadable> {
    match by_name(name) {
        Some(Source::Yaml) => of_yaml(text),
        Some(Source::Json) => of_json(text).unwrap_or(Ok(Source::Json)),
        Some(source) => Ok(source),
        None if text.trim().is_empty() => Ok(Source::Entries),
        None => of_json(text).unwrap_or_else(|| of_other(name, text, items_max)),
    }
}

fn ambiguous(sources: &[Source]) -> Unreadable {
    let names: Vec<&str> = sources.iter().map(|source| source.name()).collect();
    Unreadable::new(format!("the file fits several formats: {}", names.join(", "))).remedy(Remedy::Format)
}

fn of_yaml(text: &str) -> Result<Source, Unreadable> {
    if !text.contains("apiVersion") {
        return Ok(Source::Yaml);
    }
    let roots = dialect::documents(text)?;
    match roots.iter().filter(|root| kubernetes::is_object(root)).count() {
        0 => Ok(Source::Yaml),
        objects if objects == roots.len() => Ok(Source::Kubernetes),
        _ => Err(ambiguous(&[Source::Kubernetes, Source::Yaml])),
    }
}

/// `None` if the text does not begin with a JSON object or list.
fn of_json(text: &str) -> Option<Result<Source, Unreadable>> {
    let text = json::strict(text);
    // The text may be a sequence of entries.
    let first = serde_json::Deserializer::from_str(&text).into_iter::<&RawValue>().next()?.ok()?.get();
    match serde_json::from_str(first) {
        Ok(members) => Some(of_object(&members)),
        Err(_) => first.starts_with('[').then(|| objects(first).map_or(Ok(Source::Json), |items| of_list(&items))),
    }
}

/// The items of a list of objects.
fn objects(list: &str) -> Option<Vec<Members<'_>>> {
    serde_json::from_str(list).ok()
}

fn is_entry(item: &Members<'_>) -> bool {
    item.has(&["namespace", "key", "value"]) && !item.has(&["flags"])
}

fn is_bare_pair(item: &Members<'_>) -> bool {
    item.has_shape(&["key", "value"], &[])
}

fn is_of_azure(item: &Members<'_>) -> bool {
    item.has_shape(&["key", "value"], &OF_AZURE)
}

fn of_list(items: &[Members<'_>]) -> Result<Source, Unreadable> {
    let is_base64 = |item: &Members<'_>| item.text("value").is_some_and(|value| stores::decoded(&value).is_ok());
    if items.iter().all(is_entry) {
        Ok(Source::Entries)
    } else if items.iter().all(|item| item.has_shape(&["key", "flags"], &["value", "namespace", "partition"])) {
        Ok(Source::Consul)
    } else if items.iter().all(|item| is_bare_pair(item) && is_base64(item)) {
        Err(ambiguous(&[Source::Consul, Source::Azure]))
    } else if items.iter().all(is_of_azure) {
        Ok(Source::Azure)
    } else {
        Err(Unreadable::new("the list does not have the shape of an export")
            .advise("The formats with lists are entries, consul and azure")
            .remedy(Remedy::Format))
    }
}

fn of_object(object: &Members<'_>) -> Result<Source, Unreadable> {
    if is_entry(object) {
        return Ok(Source::Entries);
    }
    if object.text("apiVersion").is_some() && object.text("kind").is_some() {
        return Ok(Source::Kubernetes);
    }
    let header = object.get("header").and_then(|header| serde_json::from_str::<Members<'_>>(header.get()).ok());
    let header = header.filter(|header| header.has_shape(&[], &["cluster_id", "member_id", "revision", "raft_term"]));
    match header {
        Some(header) if object.has_shape(&["header"], &["kvs", "more", "count"]) => {
            let is_certain = object.has(&["kvs"]) || header.0.len() > 1;
            return if is_certain { Ok(Source::Etcd) } else { Err(ambiguous(&[Source::Etcd, Source::Json])) };
        }
        _ if object.has(&["header", "kvs"]) => return Err(ambiguous(&[Source::Etcd, Source::Json])),
        _ => {}
    }
    let Some(items) = object.get("items").and_then(|items| objects(items.get())) else { return Ok(Source::Json) };
    if object.has(&["pagination"]) && items.iter().all(is_entry) {
        return Err(Unreadable::new("the file is a page of the REST API, which may lack entries")
            .advise("Import the output of `confman export`, or read the file as a document in the format json")
            .remedy(Remedy::Format));
    }
    // A document with other members has settings of its own.
    if !object.has_shape(&["items"], &["etag", "@nextLink"]) || !items.iter().all(|item| item.has(&["key", "value"])) {
        Ok(Source::Json)
    } else if items.iter().all(is_of_azure) && !items.iter().all(is_bare_pair) {
        Ok(Source::Azure)
    } else {
        Err(ambiguous(&[Source::Azure, Source::Json]))
    }
}

/// Tries each format of text. Formats that give the same entries count as one.
fn of_other(name: Option<&Path>, text: &str, items_max: usize) -> Result<Source, Unreadable> {
    if text.contains("apiVersion") && of_yaml(text).is_ok_and(|source| source == Source::Kubernetes) {
        return Ok(Source::Kubernetes);
    }
    let extension = name.and_then(Path::extension).unwrap_or_default().to_string_lossy().to_lowercase();
    let lines = || text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with(['#', ';']));
    if matches!(extension.as_str(), "ndjson" | "jsonl") {
        return Ok(Source::Entries);
    }
    // Broken JSON can be valid YAML.
    if text.trim_start().starts_with('{') {
        return Ok(Source::Json);
    }
    let has_section = lines().any(|line| line.starts_with('[') && line.contains(']'));
    if has_section && matches!(extension.as_str(), "cfg" | "cnf") {
        return Ok(Source::Ini);
    }
    // Only TOML has arrays of tables.
    let is_ini = has_section && !lines().any(|line| line.starts_with("[["));
    // Java reads any text as properties, so they must look like it.
    let has_assignments = lines().all(|line| line.contains('=') && !line.starts_with("export"));
    let candidates = [
        (Source::Yaml, true),
        (Source::Env, true),
        (Source::Properties, has_assignments),
        (Source::Ini, is_ini),
        (Source::Toml, true),
    ];
    let mut fitting = Vec::new();
    let mut refusal = Unreadable::new("cannot detect the format of the file").remedy(Remedy::Format);
    for (source, _) in candidates.into_iter().filter(|(_, has_shape)| *has_shape) {
        let parsed = match read_as(source, None, text, &Destination { items_max, ..Destination::namespace("n") }) {
            Err(unreadable) if unreadable.is_too_large && !refusal.is_too_large => {
                refusal = unreadable;
                None
            }
            read => read.ok(),
        };
        if parsed.as_ref().is_some_and(|it| it.settings.is_some()) {
            return Ok(source);
        }
        // An invalid name does not count against a format that has a strict syntax.
        let is_strict = source == Source::Toml || (source == Source::Yaml && !has_assignments);
        fitting.extend(parsed.filter(|it| is_strict || it.problems.is_empty()).map(|it| (source, it.lines)));
    }
    match &fitting[..] {
        [] => Err(refusal),
        [(source, lines), others @ ..] if others.iter().all(|(_, other)| other == lines) => Ok(*source),
        _ => Err(ambiguous(&fitting.iter().map(|(source, _)| *source).collect::<Vec<_>>())),
    }
}
