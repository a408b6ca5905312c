//! How much a document may have for its length. A node of one or two bytes needs a hundred in a tree.

use std::cell::Cell;

use saphyr_parser::Parser;

use crate::base::limits::VALUE_BYTES_MAX;

/// The names, scalars, lists and mappings that any text may have. The densest value, `[:,:,:]`, has fewer.
const NODES: usize = 1_600_000;
/// A longer text may have a node for this many bytes.
const BYTES_PER_NODE: usize = 5;
/// The tokens that the parser of YAML may hold. A text of the size of a value is not limited.
const HELD_TOKENS: usize = VALUE_BYTES_MAX + 4096;

/// Refuses a text with too many nodes.
pub fn check_nodes(text: &str, nodes: usize) -> Result<(), String> {
    let max = NODES.max(text.len() / BYTES_PER_NODE);
    if nodes > max {
        return Err(format!("the document has more than {max} names and values"));
    }
    Ok(())
}

/// Refuses YAML of which the parser would hold too many tokens. It holds all tokens of a pair of brackets that may
/// turn out to be a key. So this ends its input once it has read too much without reporting an event.
/// `given_bytes` is the length of the text before it was indented.
pub(super) fn check_lookahead(text: &str, given_bytes: usize) -> Result<(), String> {
    if given_bytes <= HELD_TOKENS || with_tokens(text).map(|(_, tokens)| tokens).sum::<usize>() <= HELD_TOKENS {
        return Ok(());
    }
    let held = Cell::new(0);
    let input = with_tokens(text).map_while(|(c, tokens)| {
        held.set(held.get() + tokens);
        (held.get() <= HELD_TOKENS).then_some(c)
    });
    for event in Parser::new_from_iter(input) {
        if held.get() > HELD_TOKENS {
            return Err("a value or a pair of brackets has more than a million items and punctuation marks".to_owned());
        }
        if event.is_err() {
            break;
        }
        held.set(0);
    }
    Ok(())
}

/// Each character with an estimate of the tokens that it ends: a punctuation mark, and the scalar before that.
fn with_tokens(text: &str) -> impl Iterator<Item = (char, usize)> {
    let (mut is_after_scalar, mut is_after_quote) = (false, false);
    text.chars().map(move |c| {
        let tokens = match c {
            '"' | '\'' => 1,
            // In a list, these also begin and end a mapping. After a quote they are mostly JSON.
            ':' | '?' if !is_after_quote => 4,
            ',' | '[' | ']' | '{' | '}' | ':' | '?' | '&' | '*' | '!' | '#' | '%' => 1 + usize::from(is_after_scalar),
            _ => 0,
        };
        if !c.is_ascii_whitespace() {
            is_after_scalar = tokens == 0;
            is_after_quote = c == '"';
        }
        (c, tokens)
    })
}
