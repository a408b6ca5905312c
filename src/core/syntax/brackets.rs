//! Finds the lines within brackets in one pass, and indents them. The parser reports only the first line that needs it.
//!
//! This follows the tokens of YAML 1.2.2 just far enough to tell a bracket from text. The parser judges the result.

/// A text may grow by this factor, and by the second number of bytes. Only absurdly deep keys need more.
const GROWTH_MAX: (usize, usize) = (8, 64 << 10);

/// The text with each line within brackets deeper than the key or the dash before them. `None` if it grows too much.
pub(super) fn indent(text: &str) -> Option<String> {
    let mut scanner = Scanner { text: text.as_bytes(), at: 0, line_start: 0, depth: 0, insertions: Vec::new() };
    scanner.blocks();
    let added: usize = scanner.insertions.iter().map(|(_, spaces)| spaces).sum();
    if added > text.len() * GROWTH_MAX.0 + GROWTH_MAX.1 {
        return None;
    }
    let (mut indented, mut copied) = (String::with_capacity(text.len() + added), 0);
    for (at, spaces) in scanner.insertions {
        indented.push_str(&text[std::mem::replace(&mut copied, at)..at]);
        indented.extend(std::iter::repeat_n(' ', spaces));
    }
    Some(indented + &text[copied..])
}

struct Scanner<'a> {
    text: &'a [u8],
    at: usize,
    line_start: usize,
    /// The least column of a line that belongs to the last key or dash.
    depth: usize,
    /// Offsets of lines, and the spaces that they lack.
    insertions: Vec<(usize, usize)>,
}

fn is_break(byte: u8) -> bool {
    matches!(byte, b'\n' | b'\r')
}

fn is_space(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t') || is_break(byte)
}

fn ends_item(byte: u8) -> bool {
    b",[]{}".contains(&byte)
}

impl Scanner<'_> {
    /// After the end, there are line breaks.
    fn peek(&self, ahead: usize) -> u8 {
        self.text.get(self.at + ahead).copied().unwrap_or(b'\n')
    }

    fn is_done(&self) -> bool {
        self.at >= self.text.len()
    }

    fn column(&self) -> usize {
        self.at - self.line_start
    }

    fn step(&mut self) {
        if is_break(self.peek(0)) {
            self.line_start = self.at + 1;
        }
        self.at += 1;
    }

    fn skip_while(&mut self, is_skipped: impl Fn(u8) -> bool) {
        while !self.is_done() && is_skipped(self.peek(0)) {
            self.step();
        }
    }

    fn skip_line(&mut self) {
        self.skip_while(|byte| !is_break(byte));
    }

    fn is_at(&self, bytes: &[u8]) -> bool {
        self.text.get(self.at..).is_some_and(|rest| rest.starts_with(bytes))
    }

    fn is_at_document_marker(&self) -> bool {
        self.column() == 0 && (self.is_at(b"---") || self.is_at(b"...")) && is_space(self.peek(3))
    }

    /// Whether the next line with text, at whose start this is, belongs to a scalar outside of brackets.
    fn continues_scalar(&self) -> bool {
        !self.is_done() && self.column() >= self.depth && !self.is_at_document_marker()
    }

    fn blocks(&mut self) {
        // Where the node begins that may turn out to be a key: its line and its column.
        let mut node = None;
        loop {
            self.skip_while(is_space);
            if self.is_done() {
                return;
            }
            if self.column() == 0 && self.is_at("\u{feff}".as_bytes()) {
                self.at += 3;
                self.line_start = self.at;
                continue;
            }
            let begin = node.filter(|(line, _)| *line == self.line_start).unwrap_or((self.line_start, self.column()));
            node = Some(begin);
            match self.peek(0) {
                _ if self.is_at_document_marker() => (self.at, self.depth, node) = (self.at + 3, 0, None),
                b'%' if self.column() == 0 => self.skip_line(),
                b'#' => self.skip_line(),
                b'-' | b'?' | b':' if is_space(self.peek(1)) => {
                    (self.at, self.depth, node) = (self.at + 1, begin.1 + 1, None)
                }
                b'&' | b'*' | b'!' => self.skip_while(|byte| !is_space(byte)),
                b'|' | b'>' => self.block_scalar(),
                b'"' | b'\'' => self.quoted(),
                b'[' | b'{' => self.brackets(),
                _ => self.plain(),
            }
        }
    }

    fn block_scalar(&mut self) {
        loop {
            self.skip_line();
            self.skip_while(|byte| byte == b' ' || is_break(byte));
            if !self.continues_scalar() {
                return;
            }
        }
    }

    /// Outside of brackets.
    fn plain(&mut self) {
        loop {
            self.step();
            if self.peek(0) == b':' && is_space(self.peek(1)) {
                return;
            }
            if is_space(self.peek(0)) {
                self.skip_while(is_space);
                let is_at_key_end = self.peek(0) == b':' && is_space(self.peek(1));
                if self.peek(0) == b'#' || is_at_key_end || !self.continues_scalar() {
                    return;
                }
            }
        }
    }

    /// Two single quotes within single quotes count as two scalars here.
    fn quoted(&mut self) {
        let quote = self.peek(0);
        self.step();
        while !self.is_done() && self.peek(0) != quote {
            if quote == b'"' && self.peek(0) == b'\\' {
                self.step();
            }
            self.step();
        }
        self.step();
    }

    fn brackets(&mut self) {
        let (mut open, mut is_in_plain) = (0_usize, false);
        loop {
            let (before, line) = (self.at, self.line_start);
            self.skip_while(is_space);
            if self.is_done() || self.is_at_document_marker() {
                return;
            }
            if self.line_start != line && self.column() < self.depth {
                // A tab is no indentation for any parser.
                if !self.text[self.line_start..self.at].contains(&b'\t') {
                    self.insertions.push((self.line_start, self.depth - self.column()));
                }
            }
            let was_in_plain = std::mem::take(&mut is_in_plain);
            match self.peek(0) {
                b'#' if self.at > before => self.skip_line(),
                b'[' | b'{' => (self.at, open) = (self.at + 1, open + 1),
                b']' | b'}' if open == 1 => return self.step(),
                b']' | b'}' => (self.at, open) = (self.at + 1, open - 1),
                b',' => self.step(),
                b':' if !was_in_plain || is_space(self.peek(1)) || ends_item(self.peek(1)) => self.step(),
                b'?' if !was_in_plain && is_space(self.peek(1)) => self.step(),
                b'"' | b'\'' if !was_in_plain => self.quoted(),
                b'!' if !was_in_plain && self.peek(1) == b'<' => self.skip_while(|byte| !is_space(byte)),
                b'&' | b'*' | b'!' if !was_in_plain => self.skip_while(|byte| !is_space(byte) && !ends_item(byte)),
                _ => (self.at, is_in_plain) = (self.at + 1, true),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use saphyr_parser::{Event, Parser};

    /// The events of a text, or `None` if it is invalid.
    fn events(text: &str) -> Option<Vec<Event<'_>>> {
        Parser::new_from_str(text).map(|event| event.ok().map(|(event, _)| event)).collect()
    }

    /// The obvious way, in quadratic time: indents each line about which the parser complains.
    fn indented_by_the_parser(text: &str) -> String {
        let mut text = text.to_owned();
        while let Some(error) = Parser::new_from_str(&text).find_map(Result::err)
            && matches!(error.info(), "invalid indentation" | "invalid indentation in flow construct")
        {
            text.insert(text.split_inclusive('\n').take(error.marker().line() - 1).map(str::len).sum(), ' ');
        }
        text
    }

    /// Values, with `^` for the indentation of their key. Many have brackets that are text.
    const VALUES: &[&str] = &[
        "[\nx,\ny\n]",
        "[\n^x, # it's ]\n^\"]\", 'a''[', b c\n^d,\n^]",
        "&a !!map {\n^k: [\n^a\"b,\n^],\n^\"q\":\"\\\"}\", u: http://x#y,\n}",
        "\n^  [\n^x\n^]",
        "|\n^  [\n^  x\n\n^   \" # a",
        ">-\n^  - [\n^  k: 'a",
        "a [ b\n^  [ c\n^  ' d",
        "\"a [\n^  b \\\" [\"",
        "'a'' [' # [ \"",
        "a:[ #b",
        "[a, [b]]",
    ];

    fn document() -> impl Strategy<Value = String> {
        let item = (0..6_usize, proptest::sample::select(VALUES));
        (proptest::collection::vec(item, 1..8), any::<bool>()).prop_map(|(items, has_returns)| {
            let places =
                [("k: ", 0), ("'[': ", 0), ("k:\n  a b : ", 2), ("k:\n- ", 0), ("k:\n  - &x a: ", 4), ("---\nk: ", 0)];
            let lines = items.into_iter().map(|(place, value)| {
                let (key, column) = places[place];
                format!("{key}{}\n", value.replace('^', &" ".repeat(column)))
            });
            lines.collect::<String>().replace('\n', if has_returns { "\r\n" } else { "\n" })
        })
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(300))]

        #[test]
        fn the_result_means_what_it_would_with_the_advice_of_the_parser(text in document()) {
            let (indented, expected) = (super::indent(&text).expect("a text"), indented_by_the_parser(&text));
            prop_assert!(events(&expected).is_some());
            prop_assert_eq!(events(&indented), events(&expected));
        }

        #[test]
        fn a_valid_text_keeps_its_meaning_and_no_text_panics(text in "([-?:,#|'\"&!é\\[\\]{}\\\\a]|: |- | |\n|\n |\n  ){0,24}") {
            let indented = super::indent(&text).expect("a text");
            if let Some(expected) = events(&text) {
                prop_assert_eq!(events(&indented), Some(expected));
            }
        }
    }
}
