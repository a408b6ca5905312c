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
