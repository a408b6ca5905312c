//! INI files. A key begins with the names of its section, which may be `[a]` or `[a "b"]`. A section without settings
//! is the empty object, as in TOML.

use std::collections::BTreeSet;

use confman_core::wire::{Labels, ValueType};

use super::fingerprint::digest;
use super::{Destination, KEY_BYTES_MAX, Leaf, Parsed, Unreadable, clipped, ini_writer, nesting, spelling};

const CONTINUED: &str = "some programs read the next line as part of this value, others do not: remove its indentation";
const COMMENT: &str = "some programs read a comment here, others do not: remove it, or put the value in quotes";

pub(super) fn leaves(from: &str, to: &Destination<'_>, parsed: &mut Parsed) -> Result<Vec<Leaf>, Unreadable> {
    // The start of the keys. `None` in an invalid section.
    let (mut section, mut leaves) = (Some(String::new()), Vec::<Leaf>::new());
    let mut indent_of_name: Option<usize> = None;
    // The digest of the header as it is written.
    let mut names = 0;
    let mut has_subsection = false;
    // The current section until its first setting, and the names that an empty section cannot have as its key.
    let mut empty: Option<Leaf> = None;
    let mut taken = BTreeSet::new();
    for (number, line) in (1..).zip(from.lines()) {
        let indent = line.len() - line.trim_start().len();
        let line = line.trim();
        if line.is_empty() || line.starts_with(['#', ';']) {
            continue;
        }
        if let Some(leaf) = leaves.last_mut().filter(|_| indent_of_name.is_some_and(|of_name| indent > of_name)) {
            (leaf.value, leaf.warnings) = (Err(CONTINUED.to_owned()), Vec::new());
            continue;
        }
        if let Some(header) = line.strip_prefix('[') {
            (section, indent_of_name) = (start_of_keys(header, to.separator, number, parsed), None);
            has_subsection = header.split(']').next().is_some_and(|name| name.contains('"'));
            names = digest(header.split(']').next().map(str::trim));
            leaves.extend(empty.take().map(|leaf| parsed.budget.admit(leaf)).transpose()?);
            let name = section.as_deref().and_then(|start| start.strip_suffix(to.separator));
            empty = name.filter(|_| !has_subsection).map(|name| empty_section(number, name));
            continue;
        }
        taken.extend(empty.take().map(|leaf| leaf.key));
        let Some((name, written)) = line.split_once(['=', ':']) else {
            parsed.problems.add(number, "expected [section] or name = value");
            continue;
        };
        indent_of_name = Some(indent);
        let (value, warning) = match section {
            Some(_) => value_of(written.trim()),
            None => (Err("its section is invalid".to_owned()), None),
        };
        let key = format!("{}{}", section.as_deref().unwrap_or("["), name.trim());
        let has_quotes = value.as_ref().is_ok_and(|value| value != written.trim());
        let mut leaf = Leaf::text(number, key, value).with_warning(warning);
        if !has_subsection {
            leaf.labels = label(&leaf.key, section.as_deref().unwrap_or_default(), to);
        }
        let quoting = match &leaf.value {
            // The writer chooses these quotes by itself.
            Ok((_, value)) if has_quotes && ini_writer::php_quote(value) == Ok(&written.trim()[..1]) => None,
            Ok(_) if has_quotes && written.trim().starts_with('"') => Some(spelling::DOUBLE_QUOTED),
            Ok(_) if has_quotes => Some(spelling::SINGLE_QUOTED),
            Ok((_, value)) if ini_writer::php_quote(value) != Ok("") => Some(spelling::PLAIN),
            _ => None,
        };
        quoting.into_iter().for_each(|quoting| spelling::add(&mut leaf.labels, spelling::INI, quoting));
        leaf.fingerprint.names = names;
        leaf.fingerprint.notation = has_quotes.into();
        leaves.push(parsed.budget.admit(leaf)?);
    }
    leaves.extend(empty.map(|leaf| parsed.budget.admit(leaf)).transpose()?);
    let is_section = |leaf: &Leaf| matches!(leaf.value, Ok((ValueType::Json, _)));
    if leaves.iter().any(is_section) {
        taken.extend(leaves.iter().filter(|leaf| !is_section(leaf)).map(|leaf| leaf.key.clone()));
        leaves.retain(|leaf| !is_section(leaf) || taken.insert(leaf.key.clone()));
    }
    Ok(leaves)
}

fn empty_section(line: usize, name: &str) -> Leaf {
    Leaf::new(line, name.to_owned(), Ok((ValueType::Json, ini_writer::EMPTY_SECTION.to_owned())))
}

/// The label that keeps the first name of a key together: a section like `[auth.github]`, or a name before all sections.
fn label(key: &str, start: &str, to: &Destination<'_>) -> Option<Labels> {
    if !to.prefix.is_empty() || key.len() > KEY_BYTES_MAX {
        return None;
    }
    let first = start.strip_suffix(to.separator).unwrap_or(key);
    if !first.contains(to.separator) {
        return None;
    }
    nesting::label(first, to.separator, 0, &[]).ok()?
}

fn start_of_keys(header: &str, separator: &str, number: usize, parsed: &mut Parsed) -> Option<String> {
    let Some((name, rest)) = header.split_once(']') else {
        parsed.problems.add(number, "missing ] after the name of the section");
        return None;
    };
    if !rest.is_empty() && !rest.trim_start().starts_with(['#', ';']) {
        parsed.changes.add(number, "the text after ] is left out");
    } else if name == "DEFAULT" {
        parsed.warnings.add(number, "[DEFAULT] is imported as a section, but Python adds its values to all sections");
    }
    let names = name.split('"').map(str::trim).filter(|part| !part.is_empty());
    let start = names.flat_map(|name| [name, separator]).flat_map(str::chars).take(KEY_BYTES_MAX + 1);
    Some(clipped(&String::from_iter(start)).to_owned())
}

/// The value, and how other programs read it.
pub(super) fn value_of(text: &str) -> (Result<String, String>, Option<&'static str>) {
    // `"x" and "y"` is not one text in quotes.
    let in_quotes = |quote: char| text.strip_prefix(quote)?.strip_suffix(quote).filter(|it| !it.contains(quote));
    if let Some(inside) = in_quotes('"').or_else(|| in_quotes('\'')) {
        return (Ok(inside.to_owned()), Some("imported without the quotes, but Python keeps them"));
    }
    if [" #", " ;", "\t#", "\t;"].iter().any(|sign| text.contains(sign)) {
        return (Err(COMMENT.to_owned()), None);
    }
    let warning = if text.contains(';') || text.starts_with('#') {
        Some("imported to the end of the line, but some programs read a comment: put the value in quotes")
    } else if text.contains('"') {
        Some("imported with the quotes, but PHP and Git remove them")
    } else {
        text.ends_with('\\').then_some("imported with the backslash, but some programs continue on the next line")
    };
    (Ok(text.to_owned()), warning)
}
