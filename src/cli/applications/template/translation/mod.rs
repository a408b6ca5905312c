//! Translates a template into one that calls filters where MiniJinja has no hooks. MiniJinja parses the first, and
//! compiles and runs the second like any other.
//!
//! `{{ a.b + 1 }}` becomes `{{ "a"|_lookup|_item("b")|_add(0|_constant) }}`. Each part stays on its line, for errors.

mod expressions;
mod statements;

use minijinja::Value;
use minijinja::machinery::{Span, WhitespaceConfig, parse};
use minijinja::syntax::SyntaxConfig;

use super::NAME;

/// The start of the names of the filters that only a translation may call.
pub(super) const PRIVATE: char = '_';

/// A translated template.
#[derive(Default)]
pub(super) struct Translation {
    pub text: String,
    /// The literals, and the text between the tags. The filter `_constant` takes an index.
    pub constants: Vec<Value>,
}

pub(super) fn translate(source: &str) -> Result<Translation, String> {
    let whitespace = WhitespaceConfig { keep_trailing_newline: true, ..WhitespaceConfig::default() };
    let template = parse(source, NAME, SyntaxConfig, whitespace).map_err(|error| error.to_string())?;
    let mut writer = Writer { line: 1, ..Writer::default() };
    writer.statement(&template);
    if writer.exits > 0 {
        writer.refuse("'break' and 'continue' must be placed inside a loop");
    }
    writer.refusal.map_or(Ok(writer.translation), Err)
}

#[derive(Default)]
struct Writer {
    translation: Translation,
    line: u16,
    /// The number of `break` and `continue` so far, without those of finished loops.
    exits: usize,
    refusal: Option<String>,
}

impl Writer {
    fn push(&mut self, text: &str) {
        self.translation.text.push_str(text);
    }

    /// Continues the current tag on the line of this part of the source.
    fn move_to(&mut self, span: Span) {
        while self.line < span.start_line {
            self.push("\n");
            self.line += 1;
        }
    }

    fn refuse(&mut self, why: &str) {
        self.refusal.get_or_insert(format!("syntax error: {why} (in {NAME}:{})", self.line));
    }
}
