//! Tags like `<%= ENV["HOST"] %>`, which Rails and others replace before they parse a file.

pub(super) fn has_tags(text: &str) -> bool {
    text.split_once("<%").is_some_and(|(_, rest)| rest.contains("%>"))
}

/// Whether double quotes around a scalar of YAML change the code of its tags, or can change the type of their result.
pub(super) fn is_changed_by_quotes(scalar: &str, is_plain: bool) -> bool {
    if !has_tags(scalar) {
        return false;
    }
    let mut is_always_text = !is_plain;
    for part in scalar.split("%>") {
        let (literal, code) = part.split_once("<%").unwrap_or((part, ""));
        if code.contains(['"', '\\', '\n', '\t']) {
            return true;
        }
        is_always_text |= literal.contains(|c: char| c.is_alphabetic() || c == '/');
    }
    // A tag without output can be a condition, which chooses among words like `true` and `false`.
    let has_statement = scalar.split("<%").skip(1).any(|code| !code.starts_with('='));
    !is_always_text || (is_plain && has_statement)
}
