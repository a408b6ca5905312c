//! The keys that a text may refer to. This errs on the side of too many: only `references.rs` resolves a text.

/// The longest key and a colon.
const MENTION_BYTES_MAX: usize = 513;

/// The content of each `${...}`, as far as it can name a key.
pub fn mentions(text: &str) -> impl Iterator<Item = &str> {
    text.match_indices("${").map(|(at, opening)| {
        let rest = &text[at + opening.len()..];
        let rest = &rest[..rest.floor_char_boundary(MENTION_BYTES_MAX)];
        rest.split_once('}').map_or(rest, |(content, _)| content)
    })
}

/// Each mention, and each part of it that a default may follow.
pub fn mentioned_keys(text: &str) -> impl Iterator<Item = &str> {
    mentions(text).flat_map(|mention| mention.match_indices(':').map(move |(at, _)| &mention[..at]).chain([mention]))
}
