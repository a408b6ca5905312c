//! The items of a file, as a program of its format reads them.

use saphyr_parser::{Event, Parser, Span};
use serde_json::Value;
use toml::de::{DeTable, DeValue};

use crate::model::files::read;

/// A line with a key, or a member of a mapping.
#[derive(Clone, Debug, PartialEq)]
pub struct Item {
    /// The names of the mappings around it, and its own.
    pub names: Vec<String>,
    pub value: Value,
    pub line: usize,
}

/// The names of each member of a document, with its line.
type Places = Vec<(Vec<String>, usize)>;

/// A mapping comes before its members. `None` if the text does not have the format.
pub fn parse(format: &str, text: &str) -> Option<Vec<Item>> {
    let mut places = Places::new();
    let document = match format {
        "properties" | "env" => return of_lines(format, text),
        "toml" => {
            add_toml_places(DeTable::parse(text).ok()?.get_ref(), text, &[], &mut places);
            read("toml", &text.into()).ok()?
        }
        "json" | "yaml" => {
            let events = &mut Parser::new_from_str(text).map_while(Result::ok);
            events.find(|(event, _)| matches!(event, Event::MappingStart(..)))?;
            add_yaml_places(events, &[], &mut places);
            read("yaml", &text.into()).ok()?
        }
        _ => return None,
    };
    let item = |(names, line): (Vec<String>, usize)| {
        let value = names.iter().fold(&document, |outer, name| &outer[name]).clone();
        Item { names, value, line }
    };
    Some(places.into_iter().map(item).collect())
}

/// Clients draw no escapes, and no values of several lines.
fn of_lines(format: &str, text: &str) -> Option<Vec<Item>> {
    let item = |(line, text): (usize, &str)| {
        let assignment = if format == "env" { shlex::split(text)?.pop()? } else { text.to_owned() };
        let (name, value) = assignment.split_once('=')?;
        Some(Item { names: vec![name.to_owned()], value: value.into(), line })
    };
    (1..).zip(text.lines()).filter(|(_, text)| !text.starts_with('#')).map(item).collect()
}

/// Reads to the end of a mapping. Clients draw only scalars in lists.
fn add_yaml_places<'a>(events: &mut impl Iterator<Item = (Event<'a>, Span)>, outer: &[String], places: &mut Places) {
    while let Some((Event::Scalar(name, ..), span)) = events.next() {
        let names = [outer, &[name.into_owned()]].concat();
        places.push((names.clone(), span.start.line()));
        match events.next() {
            Some((Event::MappingStart(..), _)) => add_yaml_places(events, &names, places),
            Some((Event::SequenceStart(..), _)) => drop(events.find(|(event, _)| *event == Event::SequenceEnd)),
            _ => {}
        }
    }
}

fn add_toml_places(table: &DeTable<'_>, text: &str, outer: &[String], places: &mut Places) {
    for (name, value) in table.iter() {
        let names = [outer, &[name.get_ref().to_string()]].concat();
        places.push((names.clone(), text[..name.span().start].split('\n').count()));
        if let DeValue::Table(inner) = value.get_ref() {
            add_toml_places(inner, text, &names, places);
        }
    }
}
