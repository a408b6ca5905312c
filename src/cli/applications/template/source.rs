//! Checks the size of a template, so that compiling it needs little memory and stack.

use minijinja::machinery::{Token, WhitespaceConfig, tokenize};
use minijinja::syntax::SyntaxConfig;

/// The maximum number of names, literals and signs within all tags.
const TOKENS_MAX: usize = 500_000;
/// The maximum number of operators in one expression. The compiler recurses for each.
const OPERATORS_MAX: usize = 2_000;

/// Refuses a template that is too large. The parser reports invalid syntax.
pub(super) fn check(text: &str) -> Result<(), String> {
    let mut operators = 0;
    // The operators before each open bracket.
    let mut outer = Vec::new();
    let tokens = tokenize(text, false, SyntaxConfig, WhitespaceConfig::default()).map_while(Result::ok);
    for (count, (token, span)) in tokens.enumerate() {
        match token {
            Token::VariableStart | Token::BlockStart | Token::Comma => operators = outer.last().copied().unwrap_or(0),
            Token::ParenOpen | Token::BracketOpen | Token::BraceOpen => {
                operators += 1;
                outer.push(operators);
            }
            Token::ParenClose | Token::BracketClose | Token::BraceClose => {
                outer.pop();
            }
            Token::Ident("and" | "or" | "not" | "if" | "is" | "in") => operators += 1,
            Token::Ident(_) | Token::Str(_) | Token::String(_) | Token::Int(_) | Token::Int128(_) | Token::Float(_) => {
            }
            _ => operators += 1,
        }
        if count >= TOKENS_MAX {
            return Err(format!("it has more than {TOKENS_MAX} names, values and signs"));
        }
        if operators > OPERATORS_MAX {
            return Err(format!("line {}: an expression has more than {OPERATORS_MAX} operators", span.start_line));
        }
    }
    Ok(())
}
