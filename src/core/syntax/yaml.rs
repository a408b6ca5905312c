//! YAML as widely used parsers read it.

use std::borrow::Cow;
use std::collections::BTreeSet;

use saphyr_parser::{Event, Marker, Parser, ScalarStyle, ScanError};

use super::{InvalidValue, brackets, size};

/// The parser copies the prefix of a `%TAG` directive for each use.
const TAG_DIRECTIVE_BYTES_MAX: usize = 256;

/// The text as our parser reads it, or where it is wrong.
///
/// YAML 1.2 wants the lines of a list in brackets deeper than its key, the closing bracket too. PyYAML and others do
/// not, and many files have it at the key's column. Within brackets indentation means nothing, so it can be added
/// there.
pub fn parseable_yaml(text: &str) -> Result<Cow<'_, str>, InvalidValue> {
    parseable(text).map_err(|refusal| match refusal {
        ParseError::Invalid(invalid) => invalid,
        ParseError::TooDense(what) => InvalidValue { line: 1, column: 1, what },
    })
}

/// Why a text is not parsed.
pub(super) enum ParseError {
    Invalid(InvalidValue),
    TooDense(String),
}

/// Like [`parseable_yaml`], and tells the causes apart.
pub(super) fn parseable(text: &str) -> Result<Cow<'_, str>, ParseError> {
    let is_long_directive =
        |line: &str| line.len() > TAG_DIRECTIVE_BYTES_MAX && line.trim_start_matches('\u{feff}').starts_with("%TAG");
    if let Some(index) = text.split('\n').position(|line| line.split('\r').any(is_long_directive)) {
        let what = format!("a %TAG directive has more than {TAG_DIRECTIVE_BYTES_MAX} bytes");
        return Err(ParseError::Invalid(InvalidValue { line: index + 1, column: 1, what }));
    }
    let first_error = |parsed: &str| first_error(text, parsed).map_err(ParseError::TooDense);
    let Some(error) = first_error(text)? else { return Ok(Cow::Borrowed(text)) };
    // It says the first only within brackets: elsewhere less indentation ends what was before.
    let is_indentation = matches!(error.info(), "invalid indentation" | "invalid indentation in flow construct");
    let Some(indented) = is_indentation.then(|| brackets::indent(text)).flatten() else {
        return Err(ParseError::Invalid(invalid(text, text, *error.marker(), error.info().to_owned())));
    };
    match first_error(&indented)? {
        Some(error) => Err(ParseError::Invalid(invalid(text, &indented, *error.marker(), error.info().to_owned()))),
        None => Ok(Cow::Owned(indented)),
    }
}

/// Parses a text without keeping anything. Fails if it has too much for the length of the text that was given.
fn first_error(given: &str, parsed: &str) -> Result<Option<ScanError>, String> {
    size::check_lookahead(parsed, given.len())?;
    let mut nodes = 0;
    for event in Parser::new_from_str(parsed) {
        match event {
            Ok((Event::Scalar(..) | Event::Alias(_) | Event::SequenceStart(..) | Event::MappingStart(..), _)) => {
                nodes += 1;
                size::check_nodes(given, nodes)?;
            }
            Ok(_) => {}
            Err(error) => return Ok(Some(error)),
        }
    }
    Ok(None)
}

/// What is wrong at a place of the text that was parsed, by the line and column of the text that was given.
fn invalid(given: &str, parsed: &str, at: Marker, what: String) -> InvalidValue {
    let line = at.line().max(1);
    let length = |text: &str| text.split('\n').nth(line - 1).map_or(0, str::len);
    let what = if what == "recursion limit exceeded" { "more than 255 levels deep".to_owned() } else { what };
    let indented_by = length(parsed).saturating_sub(length(given));
    // The parser counts columns from 0.
    InvalidValue { line, column: at.col().saturating_sub(indented_by) + 1, what }
}

/// A mapping or a list that has begun and not ended.
enum Open<'a> {
    List,
    Mapping { keys: BTreeSet<(Cow<'a, str>, bool)>, is_key_next: bool },
}

/// Refuses a text in which a mapping has a key twice (YAML 1.2.2, section 3.2.1.3). `<<` may be there more than once:
/// it merges other mappings.
pub fn keys_are_unique(text: &str) -> Result<(), InvalidValue> {
    let parsed = parseable_yaml(text)?;
    let mut open = Vec::new();
    for (event, span) in Parser::new_from_str(&parsed).flatten() {
        let begins = match event {
            Event::Scalar(..) | Event::Alias(_) => None,
            Event::SequenceStart(..) => Some(Open::List),
            Event::MappingStart(..) => Some(Open::Mapping { keys: BTreeSet::new(), is_key_next: true }),
            Event::SequenceEnd | Event::MappingEnd => {
                open.pop();
                continue;
            }
            _ => continue,
        };
        if let Some(Open::Mapping { keys, is_key_next }) = open.last_mut() {
            match event {
                Event::Scalar(key, style, ..) if *is_key_next => {
                    let is_plain = style == ScalarStyle::Plain;
                    let is_merge = is_plain && key == "<<";
                    let is_text = !is_plain || is_text(&key);
                    if !is_merge && !keys.insert((key.clone(), is_text)) {
                        return Err(invalid(text, &parsed, span.start, format!("duplicate key {key:?}")));
                    }
                }
                _ => {}
            }
            *is_key_next = !*is_key_next;
        }
        open.extend(begins);
    }
    Ok(())
}

/// The JSON for a scalar without quotes that is null or a boolean in every version of YAML.
pub fn keyword(scalar: &str) -> Option<&'static str> {
    match scalar {
        "" | "~" | "null" | "Null" | "NULL" => Some("null"),
        "true" | "True" | "TRUE" => Some("true"),
        "false" | "False" | "FALSE" => Some("false"),
        _ => None,
    }
}

/// Whether a scalar without quotes is text in every version of YAML: no number, date, boolean or null.
pub fn is_text(scalar: &str) -> bool {
    const WORDS: &[&str] = &["true", "false", "null", "yes", "no", "on", "off", "y", "n"];
    scalar.starts_with(char::is_alphabetic) && !WORDS.iter().any(|word| scalar.eq_ignore_ascii_case(word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn brackets_may_close_at_the_column_of_their_key() {
        let text = "a:\n  command: [\n    x,\n  ]\n  ports: [\n  \"80\",\n  81\n  ]\nb: {\n  c: 1\n}\n";
        let mended = parseable_yaml(text).expect("it is taken");
        assert!(Parser::new_from_str(&mended).all(|event| event.is_ok()));
        let words = |text: &str| text.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
        assert_eq!(words(&mended), words(text));
        for good in ["a: [1, 2]\n", "a: |\n  ]\n b\n", ""] {
            let is_refused = Parser::new_from_str(good).any(|event| event.is_err());
            assert_eq!(parseable_yaml(good).is_err(), is_refused);
        }
        for bad in ["a: b\n]", "a:\n  - b\n ]\n", "a: [\n1\n", "a:\n    b: 1\n  c: 2\n"] {
            assert!(parseable_yaml(bad).is_err(), "{bad:?}");
        }
    }

    #[test]
    fn a_key_that_is_there_twice_is_named_with_its_place() {
        let found = |text: &str| keys_are_unique(text).map_err(|error| error.to_string());
        for good in [
            "a: 1\nb: {a: 2}\nc: [{a: 1}, {a: 2}]\n---\na: 3\n",
            "1: x\n\"1\": y\nyes: 1\n'yes': 2\n",
            "x: &x {a: 1}\ny: {<<: *x, <<: {b: 1}, a: 2}\n",
            "? [a]\n: 1\n? [a, b]\n: 2\na: a\n",
            "a\n",
            "",
        ] {
            assert_eq!(found(good), Ok(()), "{good:?}");
        }
        for (bad, place) in [
            ("a: 1\nb: 2\na: 3\n", "(line 3, column 1)"),
            ("a: 1\n\"a\": 2\n", "(line 2, column 1)"),
            ("x:\n  - {a: 1, a: 2}\n", "(line 2, column 12)"),
            ("x: [\n  {a: 1},\n]\ny: {\n  a: 1,\n  a: 2\n}\n", "(line 6, column 3)"),
            ("x: {\n a: 1,\na: 2 }\n", "(line 3, column 1)"),
        ] {
            assert_eq!(found(bad), Err(format!("duplicate key \"a\" {place}")), "{bad:?}");
        }
    }

    #[test]
    fn a_long_list_is_indented_in_one_pass() {
        let text = format!("a: [\n{}]\n", "x,\n".repeat(20_000));
        assert_eq!(parseable_yaml(&text).map(|parsed| parsed.len()), Ok(text.len() + 20_001));
    }

    #[test]
    fn nothing_grows_out_of_proportion() {
        let deep = format!("{}a: [\n{}]\n", " ".repeat(5_000), "x,\n".repeat(5_000));
        assert_eq!(parseable_yaml(&deep).map_err(|error| error.line), Err(2));
        let tags = format!("# a\n%TAG ! tag:{}\n---\n[!a b]\n", "x".repeat(300));
        assert_eq!(parseable_yaml(&tags).map_err(|error| error.line), Err(2));
    }
}
