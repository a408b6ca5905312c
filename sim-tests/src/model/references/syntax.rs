//! The ways to read the text between the braces of a reference as a key with a default.

/// A key, and what follows its colon.
pub struct Choice<'a> {
    pub key: &'a str,
    rest: &'a str,
}

impl<'a> Choice<'a> {
    pub fn default_text(&self) -> Option<&'a str> {
        (!self.rest.starts_with('?')).then(|| self.rest.strip_prefix('-').unwrap_or(self.rest))
    }

    pub fn replaces_empty(&self) -> bool {
        self.rest.starts_with('-')
    }
}

/// The position of the brace that closes a reference, in the text after its `${`.
pub fn closing_brace(text: &str) -> Option<usize> {
    let is_balanced = |end: &usize| text[..*end].matches('{').count() == text[..*end].matches('}').count();
    text.match_indices('}').map(|(end, _)| end).find(is_balanced)
}

/// All choices, the shortest key first.
pub fn choices(inner: &str) -> Vec<Choice<'_>> {
    let all = inner.match_indices(':').map(|(at, _)| Choice { key: &inner[..at], rest: &inner[at + 1..] });
    let mut all = Vec::from_iter(all.filter(|choice| !choice.key.contains('{')));
    // A name before a separator of the shell is not divided.
    let is_name = |key: &str| key.replace(['.', '_', '-', ':'], "").chars().all(char::is_alphanumeric);
    let of_shell = all.iter().position(|it| it.rest.starts_with(['-', '?']) && is_name(it.key));
    all.split_off(of_shell.unwrap_or(0))
}

/// The default if none of the keys exists.
pub fn last_resort<'a>(choices: &[Choice<'a>]) -> Option<&'a str> {
    choices.first()?.default_text()
}
