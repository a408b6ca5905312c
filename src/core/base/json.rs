//! Writes the JSON of entries and audit events. The bytes are those of serde_json, which is slower:
//! it examines each byte of each name and value separately.

use super::{LogId, WallTime};

/// A value that can append itself to JSON text.
pub trait JsonValue {
    fn write_json(&self, json: &mut Vec<u8>);
}

/// A JSON object that is being written.
pub struct JsonObject<'a> {
    json: &'a mut Vec<u8>,
    wanted: Option<&'a [&'static str]>,
    is_empty: bool,
}

impl<'a> JsonObject<'a> {
    /// Begins an object at the end of `json`. With `wanted`, it gets only these members.
    pub fn begin(json: &'a mut Vec<u8>, wanted: Option<&'a [&'static str]>) -> JsonObject<'a> {
        json.push(b'{');
        JsonObject { json, wanted, is_empty: true }
    }

    /// Adds a member. Its name must not need escapes.
    #[inline(always)]
    pub fn add(&mut self, name: &'static str, value: &(impl JsonValue + ?Sized)) {
        if self.wanted.is_some_and(|wanted| !wanted.contains(&name)) {
            return;
        }
        if !std::mem::take(&mut self.is_empty) {
            self.json.push(b',');
        }
        write_quoted(self.json, &[name.as_bytes()]);
        self.json.push(b':');
        value.write_json(self.json);
    }

    /// Adds a member if it has a value.
    pub fn add_some(&mut self, name: &'static str, value: Option<&(impl JsonValue + ?Sized)>) {
        if let Some(value) = value {
            self.add(name, value);
        }
    }

    pub fn end(self) {
        self.json.push(b'}');
    }
}

/// Appends a string that consists of these parts. They must not need escapes.
#[inline(always)]
pub fn write_quoted(json: &mut Vec<u8>, parts: &[&[u8]]) {
    json.push(b'"');
    for part in parts {
        json.extend_from_slice(part);
    }
    json.push(b'"');
}

impl JsonValue for bool {
    fn write_json(&self, json: &mut Vec<u8>) {
        json.extend_from_slice(if *self { b"true" } else { b"false" });
    }
}

impl JsonValue for str {
    fn write_json(&self, json: &mut Vec<u8>) {
        if needs_escapes(self) {
            serde_json::to_writer(json, self).expect("every string has a form in JSON");
        } else {
            write_quoted(json, &[self.as_bytes()]);
        }
    }
}

impl JsonValue for u64 {
    fn write_json(&self, json: &mut Vec<u8>) {
        serde_json::to_writer(json, self).expect("every integer has a form in JSON");
    }
}

/// Appends a string of numbers that are joined by colons.
pub fn write_joined(json: &mut Vec<u8>, numbers: &[u64]) {
    for (position, number) in numbers.iter().enumerate() {
        json.push(if position == 0 { b'"' } else { b':' });
        number.write_json(json);
    }
    json.push(b'"');
}

impl JsonValue for LogId {
    fn write_json(&self, json: &mut Vec<u8>) {
        write_joined(json, &[self.term.0, self.index.0]);
    }
}

impl JsonValue for WallTime {
    fn write_json(&self, json: &mut Vec<u8>) {
        write_quoted(json, &[&self.text()]);
    }
}

fn needs_escapes(text: &str) -> bool {
    // Most texts have nothing to escape. This loop has no branch, so that it is vectorised.
    let is_special = |byte: u8| (byte < 0x20) | (byte == b'"') | (byte == b'\\');
    text.bytes().fold(0, |found, byte| found | u8::from(is_special(byte))) != 0
}

/// The length of `text` as a JSON string with quotes. Characters that are not ASCII are not escaped.
pub fn json_bytes(text: &str) -> usize {
    if !needs_escapes(text) {
        return 2 + text.len();
    }
    let escaped = |byte: u8| match byte {
        b'"' | b'\\' | 0x08 | 0x09 | 0x0a | 0x0c | 0x0d => 2,
        0..0x20 => 6,
        _ => 1,
    };
    2 + text.bytes().map(escaped).sum::<usize>()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strings_and_their_lengths_are_those_of_serde_json() {
        let long = "x".repeat(70);
        for special in (0..=0x7f_u8).map(char::from).chain("ä€😀\u{2028}".chars()) {
            for text in [String::new(), format!("{special}"), format!("{special}{long}"), format!("{long}{special}")] {
                let mut written = Vec::new();
                text.write_json(&mut written);
                assert_eq!(written, serde_json::to_vec(&text).unwrap(), "{text:?}");
                assert_eq!(json_bytes(&text), written.len(), "{text:?}");
            }
        }
    }
}
