//! Reads JSON whose syntax has been checked. Unlike a parsed value, it keeps digits, order and duplicates.

use std::borrow::Cow;

/// The text that has not been read yet. Commas and colons are skipped like white space.
pub struct Scanner<'a>(pub &'a str);

impl<'a> Scanner<'a> {
    /// The text from the next name, value or bracket on.
    pub fn next_text(&mut self) -> &'a str {
        self.0 = self.0.trim_start_matches([',', ':', ' ', '\t', '\n', '\r']);
        self.0
    }

    /// Reads this bracket, if it comes next.
    pub fn take(&mut self, bracket: char) -> bool {
        self.next_text().strip_prefix(bracket).map(|rest| self.0 = rest).is_some()
    }

    /// Reads a name or a scalar, and says whether it has no quotes. `None` if there is none, or if a string has half of
    /// a surrogate pair.
    pub fn scalar(&mut self) -> Option<(Cow<'a, str>, bool)> {
        let text = self.next_text();
        let is_plain = !text.starts_with('"');
        let end = match is_plain {
            true => text.find([',', ']', '}', ' ', '\t', '\n', '\r']).unwrap_or(text.len()),
            false => end_of_string(text),
        };
        let literal = Some(&text[..end]).filter(|literal| !literal.is_empty())?;
        self.0 = &text[end..];
        let content = match is_plain {
            true => literal.into(),
            false if literal.contains('\\') => Cow::Owned(serde_json::from_str(literal).ok()?),
            false => literal[1..].strip_suffix('"')?.into(),
        };
        Some((content, is_plain))
    }
}

/// The number of names, scalars, lists and objects in a text, which need not be valid.
#[cfg(feature = "node")]
pub fn count_nodes(text: &[u8]) -> usize {
    let (mut nodes, mut is_in_word) = (0, false);
    let mut bytes = text.iter();
    while let Some(byte) = bytes.next() {
        let was_in_word = std::mem::take(&mut is_in_word);
        match byte {
            b'"' => {
                nodes += 1;
                while bytes.find(|byte| matches!(byte, b'"' | b'\\')) == Some(&b'\\') {
                    bytes.next();
                }
            }
            b'[' | b'{' => nodes += 1,
            b']' | b'}' | b',' | b':' | ..=b' ' => {}
            _ => {
                nodes += usize::from(!was_in_word);
                is_in_word = true;
            }
        }
    }
    nodes
}

/// The length of the string literal at the start of the text.
pub fn end_of_string(text: &str) -> usize {
    let mut is_escaped = false;
    let end = text.char_indices().skip(1).find(|(_, c)| {
        let ends = *c == '"' && !is_escaped;
        is_escaped = *c == '\\' && !is_escaped;
        ends
    });
    end.map_or(text.len(), |(at, _)| at + 1)
}

/// A text as a JSON string.
pub fn quoted(text: &str) -> String {
    serde_json::to_string(text).expect("a string is JSON")
}
