//! Estimates the memory for a TOML document from its tokens. The parser has no limits, and `a.` is a table of a kilobyte.

use std::collections::BTreeMap;

use toml_parser::Source;
use toml_parser::lexer::TokenKind;

use super::Unreadable;

/// What any document may need, and what a longer one may need for each of its bytes.
const MEMORY_BYTES: usize = 256 << 20;
const MEMORY_PER_BYTE: usize = 16;

const TOKEN_BYTES: usize = 48;
const WORD_BYTES: usize = 150;
const ARRAY_BYTES: usize = 400;
const TABLE_BYTES: usize = 1400;

/// Refuses a document that would need too much. It need not be valid.
pub(super) fn check(text: &str) -> Result<(), Unreadable> {
    let max = MEMORY_BYTES.max(text.len() * MEMORY_PER_BYTE);
    let mut estimate = Estimate::default();
    for token in Source::new(text).lex() {
        estimate.add(token.kind(), &text[token.span().start()..token.span().end()]);
        if estimate.bytes > max {
            let what = format!("the tables and values of the document would need more than {} MiB", max >> 20);
            return Err(Unreadable::too_large(what));
        }
    }
    Ok(())
}

/// A table, identified by the estimate at its start.
type Table = usize;

#[derive(Default)]
struct Estimate<'a> {
    bytes: usize,
    /// The tables that dotted keys have made, by their parents and names.
    dotted: BTreeMap<(Table, &'a str), Table>,
    /// Where the names of headers start. Each `[[` counts as a new root.
    root: Table,
    /// Where other keys start.
    section: Table,
    /// The table of the last word. `None` in a value, where a dot is a part of a number.
    parent: Option<Table>,
    word: &'a str,
    /// The last token of the line that is not white space.
    previous: Option<TokenKind>,
}

impl<'a> Estimate<'a> {
    fn add(&mut self, kind: TokenKind, text: &'a str) {
        self.bytes += TOKEN_BYTES;
        if self.previous.is_none() {
            self.parent = Some(self.section);
        }
        match kind {
            TokenKind::Whitespace | TokenKind::Comment | TokenKind::Eof => return,
            TokenKind::Newline => {
                self.previous = None;
                return;
            }
            TokenKind::LeftSquareBracket if self.previous.is_none() => {
                self.bytes += TABLE_BYTES;
                self.section = self.bytes;
                self.parent = Some(self.root);
            }
            TokenKind::LeftSquareBracket => {
                self.bytes += ARRAY_BYTES;
                if self.previous == Some(kind) {
                    self.root = self.bytes;
                }
            }
            TokenKind::LeftCurlyBracket | TokenKind::RightCurlyBracket => {
                self.bytes += if kind == TokenKind::LeftCurlyBracket { TABLE_BYTES } else { 0 };
                self.section = self.bytes;
                self.parent = Some(self.section);
            }
            TokenKind::Dot => self.parent = self.parent.map(|parent| self.child(parent)),
            TokenKind::Equals => self.parent = None,
            TokenKind::Comma | TokenKind::RightSquareBracket => self.parent = Some(self.section),
            _ => {
                self.bytes += WORD_BYTES;
                self.word = text;
            }
        }
        self.previous = Some(kind);
    }

    /// The table that the last word names. It counts if it is new.
    fn child(&mut self, parent: Table) -> Table {
        *self.dotted.entry((parent, self.word)).or_insert_with(|| {
            self.bytes += TABLE_BYTES;
            self.bytes
        })
    }
}
