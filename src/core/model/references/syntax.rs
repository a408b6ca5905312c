//! How references are written.
//!
//! A colon begins a default, but keys and defaults can contain colons too. So `${a:b:c}` has a whole name and two
//! `Split`s, and the keys that exist decide between them.

/// The maximum length of a key.
pub(super) const KEY_BYTES_MAX: usize = 512;

/// A part of a text that is no reference.
pub(super) struct Literal<'a> {
    pub text: &'a str,
    /// Its length as it is written.
    pub stored_bytes: usize,
}

/// A text that begins with the `${` of a reference, and may continue after it.
#[derive(Clone, Copy)]
pub(super) struct Reference<'a>(pub &'a str);

/// One way to read a reference as a key with a default.
pub(super) struct Split<'a> {
    pub key: &'a str,
    pub separator: Separator,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Separator {
    /// Spring's `:`. The default replaces a missing key.
    IfMissing,
    /// The shell's `:-`. The default also replaces an empty value.
    IfEmpty,
    /// The shell's `:?`. A message follows, which must not become a value.
    Required,
}

/// The start of a text, up to its next reference or escape. `None` if it begins with a reference.
pub(super) fn literal(text: &str) -> Option<Literal<'_>> {
    if text.starts_with("$${") {
        return Some(Literal { text: "${", stored_bytes: "$${".len() });
    }
    let text = match text.split_once("${") {
        Some(("", _)) => return None,
        Some((before, _)) => before.strip_suffix('$').unwrap_or(before),
        None => text,
    };
    Some(Literal { text, stored_bytes: text.len() })
}

/// The references of a text as they are written, up to the first one without an end.
#[cfg(feature = "program")]
pub fn references_in(mut text: &str) -> Vec<&str> {
    let mut references = Vec::new();
    while !text.is_empty() {
        if let Some(literal) = literal(text) {
            text = &text[literal.stored_bytes..];
            continue;
        }
        let Some(end) = Reference(text).end() else { break };
        references.push(&text[..=end]);
        text = &text[end + 1..];
    }
    references
}

/// The existing keys with a colon that a text names without `:-` or `:?`. If such a key is deleted, its end becomes a
/// default.
pub fn ambiguous_keys(text: &str, exists: impl Fn(&str) -> bool) -> Vec<&str> {
    let mut keys = Vec::new();
    for (at, _) in text.match_indices("${") {
        let reference = Reference(&text[at..]);
        let is_escaped = text[..at].ends_with('$');
        if is_escaped || reference.fallback().is_none_or(|split| split.separator != Separator::IfMissing) {
            continue;
        }
        let whole_name = reference.inner().split(['{', '}']).next();
        let mut names = whole_name.into_iter().chain(reference.splits().rev().map(|split| split.key));
        keys.extend(names.find(|name| name.contains(':') && exists(name)));
    }
    keys
}

impl<'a> Reference<'a> {
    fn inner(self) -> &'a str {
        &self.0["${".len()..]
    }

    /// The text up to the first closing brace.
    pub fn whole_name(self) -> Option<&'a str> {
        self.inner().split_once('}').map(|(name, _)| name)
    }

    /// The position of the closing brace. A default can contain pairs of braces.
    pub fn end(self) -> Option<usize> {
        let mut depth = 0_usize;
        for (position, byte) in self.0.bytes().enumerate() {
            match byte {
                b'{' => depth += 1,
                b'}' if depth == 1 => return Some(position),
                b'}' => depth -= 1,
                _ => {}
            }
        }
        None
    }

    /// A split for each colon before the next brace, the shortest key first.
    pub fn splits(self) -> impl DoubleEndedIterator<Item = Split<'a>> {
        let inner = self.inner();
        let bytes = inner.as_bytes();
        let length = inner.bytes().take(KEY_BYTES_MAX + 1).take_while(|byte| !b"{}".contains(byte)).count();
        (0..length).filter(move |at| bytes[*at] == b':').map(move |at| {
            let separator = match bytes.get(at + 1) {
                Some(b'-') => Separator::IfEmpty,
                Some(b'?') => Separator::Required,
                _ => Separator::IfMissing,
            };
            Split { key: &inner[..at], separator }
        })
    }

    /// The split that applies if no key exists. It is the first one, unless a separator of the shell follows a usual
    /// name, as in `${Logging:Level:-Info}`.
    pub fn fallback(self) -> Option<Split<'a>> {
        let is_usual = |key: &str| key.chars().all(|it| it.is_alphanumeric() || "._-:".contains(it));
        let of_shell = self.splits().find(|split| split.separator != Separator::IfMissing);
        of_shell.filter(|split| is_usual(split.key)).or_else(|| self.splits().next())
    }
}

impl Split<'_> {
    /// The position of the default in its reference.
    pub fn default_start(&self) -> usize {
        let separator_bytes = if self.separator == Separator::IfMissing { 1 } else { 2 };
        "${".len() + self.key.len() + separator_bytes
    }
}
