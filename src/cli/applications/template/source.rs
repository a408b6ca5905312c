//! Prepares the text of a template, so that compiling it needs little memory and stack.

use minijinja::machinery::{Token, WhitespaceConfig, tokenize};
use minijinja::syntax::SyntaxConfig;

/// A filter that returns its input.
pub(super) const UNCHANGED: &str = "_unchanged";

/// The maximum number of names, literals and signs within all tags.
const TOKENS_MAX: usize = 500_000;
/// The maximum number of operators in one expression. The compiler recurses for each.
const OPERATORS_MAX: usize = 2_000;

/// Checks the size of a template, and keeps the compiler from computing products like `"x" * 99999999`, which nothing
/// would count. The compiler reports invalid syntax.
pub(super) fn prepare(text: &str) -> Result<String, String> {
    let (mut prepared, mut copied) = (String::new(), 0);
    let (mut operators, mut is_after_constant) = (0, false);
    // The operators before each open bracket.
    let mut outer = Vec::new();
    let tokens = tokenize(text, false, SyntaxConfig, WhitespaceConfig::default()).map_while(Result::ok);
    for (count, (token, span)) in tokens.enumerate() {
        if matches!(token, Token::Mul) && is_after_constant {
            let at = span.start_offset as usize;
            prepared.extend([&text[copied..at], "|", UNCHANGED]);
            copied = at;
        }
        is_after_constant = false;
        match token {
            Token::VariableStart | Token::BlockStart | Token::Comma => operators = outer.last().copied().unwrap_or(0),
            Token::ParenOpen | Token::BracketOpen | Token::BraceOpen => {
                operators += 1;
                outer.push(operators);
            }
            Token::ParenClose | Token::BracketClose | Token::BraceClose => {
                outer.pop();
                is_after_constant = true;
            }
            Token::Str(_) | Token::String(_) | Token::Int(_) | Token::Int128(_) | Token::Float(_) => {
                is_after_constant = true
            }
            Token::Ident("and" | "or" | "not" | "if" | "is" | "in") => operators += 1,
            Token::Ident(name) => is_after_constant = matches!(name, "true" | "True" | "false" | "False"),
            _ => operators += 1,
        }
        if count >= TOKENS_MAX {
            return Err(format!("it has more than {TOKENS_MAX} names, values and signs"));
        }
        if operators > OPERATORS_MAX {
            return Err(format!("line {}: an expression has more than {OPERATORS_MAX} operators", span.start_line));
        }
    }
    Ok(prepared + &text[copied..])
}
