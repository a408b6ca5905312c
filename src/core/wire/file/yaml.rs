//! One YAML mapping with a line for each key, which readers of YAML 1.1 and 1.2 understand alike: all text is in double
//! quotes, and `json` values are flow collections.

use super::ValueType;
use crate::syntax::write;

/// Appends a line. The error says what of the value cannot be said.
pub(super) fn write(text: &mut String, key: &str, value_type: ValueType, value: &str) -> Result<(), &'static str> {
    let line_start = text.len();
    write::name(text, key);
    if text.len() - line_start > write::NAME_BYTES_MAX {
        text.insert_str(line_start, "? ");
        text.push('\n');
    }
    text.push_str(": ");
    write::value(text, value, value_type.is_json()).inspect_err(|_| text.truncate(line_start))?;
    text.push('\n');
    Ok(())
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use saphyr_parser::{Event, Parser, ScalarStyle};

    use super::super::FileFormat::Yaml as AsYaml;
    use super::super::tests::file;
    use crate::wire::ValueType::{Boolean, Json as AJson, Number, String as Text, Yaml};

    #[test]
    fn values_have_their_types() {
        let entries = [
            ("1.5", Text, "a key that is a number"),
            ("NO", Text, "true"),
            ("big", Number, "123456789012345678901234567890"),
            ("db.url", Text, "postgres://a # b: c"),
            ("deep", AJson, " {\"a b\" : [1 , -2.5e10,null, {}, [ ] ],\n \"\\ud83d\\ude00\":\"x\\/\\u0000y\"}\n"),
            ("e", Number, "1e6"),
            ("lines", Text, "a\n\tb\r\n"),
            ("on", Boolean, "true"),
            ("text", AJson, "\"5\""),
            ("yaml", Yaml, "x: 1\n---\ny: 2\n"),
            ("zero", AJson, "0"),
        ];
        expect![[r#"
            "1.5": "a key that is a number"
            "NO": "true"
            big: 123456789012345678901234567890
            db.url: "postgres://a # b: c"
            deep: {"a b": [1, -2.5e+10, null, {}, []], "😀": "x/\x00y"}
            e: 1.0e+6
            lines: "a\n\tb\r\n"
            "on": true
            text: "5"
            yaml: "x: 1\n---\ny: 2\n"
            zero: 0
        "#]]
        .assert_eq(&file(AsYaml, &entries).expect("all of it can be said"));
    }

    #[test]
    fn names_that_a_mapping_cannot_have_cannot_be_said() {
        let long = format!("{{\"{}\":1}}", "x".repeat(1000));
        for json in [r#"{"a":1,"a":2}"#, r#"[{"x":{"a":1,"\u0061":2}}]"#, &long] {
            let error = file(AsYaml, &[("k", AJson, json)]).expect_err("it cannot be said");
            assert_eq!((error.keys.as_slice(), error.why.contains("\"k\"")), (&["k".to_owned()][..], true), "{error}");
        }
        assert!(file(AsYaml, &[("k", AJson, r#"[{"a":1},{"a":2},{"b":{"a":3},"a":4}]"#)]).is_ok());
    }

    /// Every text comes through a parser of YAML as it is.
    #[test]
    fn text_is_read_as_it_was_set() {
        let mut values: Vec<String> = (0..=0x2ff).filter_map(char::from_u32).map(|c| format!("a{c}b{c}")).collect();
        let harder =
            ["", " ", "\n", "- x", "? x", "{{ x }}", "%x", "---", "\u{2028}\u{feff}\u{ffff}", "😀", "\\", "\"", "'"];
        values.extend(harder.map(str::to_owned));
        let keys: Vec<String> = (0..values.len()).map(|n| format!("k{n}")).collect();
        let entries: Vec<_> =
            keys.iter().zip(&values).map(|(key, value)| (key.as_str(), Text, value.as_str())).collect();
        let text = file(AsYaml, &entries).expect("all of it can be said");
        // Line breaks to readers of YAML 1.1, and what is not printable.
        assert!(text.chars().all(|c| c == '\n' || !(c.is_control() || "\u{2028}\u{2029}\u{feff}\u{ffff}".contains(c))));
        let mut read = Vec::new();
        for event in Parser::new_from_str(&text) {
            if let (Event::Scalar(value, ScalarStyle::DoubleQuoted, ..), _) = event.expect("YAML") {
                read.push(value.into_owned());
            }
        }
        assert_eq!(read, values);
    }

    #[test]
    fn the_deepest_json_is_no_stack_overflow() {
        let deep = format!("{}{}", "[".repeat(127), "]".repeat(127));
        assert_eq!(AJson.check(&deep), Ok(()));
        assert_eq!(file(AsYaml, &[("k", AJson, &deep)]), Ok(format!("k: {deep}\n")));
    }
}
