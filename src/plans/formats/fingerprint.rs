//! What programs read from an item of a file, which is more than its entry holds. Digests keep it small.

use std::hash::{DefaultHasher, Hash, Hasher};

use confman_core::syntax::tree::{Kind, Member, Node};
use confman_core::wire::ValueType;

use super::dialect::{self, Dialect};
use super::{erb, existing, ruby};

/// Programs read the same from two items with equal digests.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Fingerprint {
    /// The names around the item: its mappings, or its section.
    pub(super) names: u64,
    /// The type and the value, without the order of members.
    pub(super) value: u64,
    /// The order of the members within the value.
    pub(super) order: u64,
    /// What quotes and tags decide, like the type of the name `404`, or whether `$HOST` is replaced.
    pub(super) notation: u64,
    /// The first line that counts for `notation`, or 0 for the line of the item.
    pub(super) notation_line: u32,
    /// Whether some programs of the format read another value than we do.
    pub(super) is_ambiguous: bool,
    /// Whether it has a tag of ERB that the double quotes of written YAML would change.
    pub(super) has_fragile_tag: bool,
}

pub(super) fn digest(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

impl Fingerprint {
    pub(super) fn of_text(text: &str) -> Fingerprint {
        Fingerprint { value: digest(text), ..Fingerprint::default() }
    }

    /// Adds the name of a member to the names around an item.
    pub(super) fn within(mut self, member: &Member) -> Fingerprint {
        self.names = self.add_name(self.names, member);
        self
    }

    pub(super) fn with_value(mut self, node: &Node) -> Fingerprint {
        self.add_node(0, node);
        self
    }

    /// Returns the digest of the path to the member.
    fn add_name(&mut self, path: u64, member: &Member) -> u64 {
        let path = digest((path, &member.name));
        self.has_fragile_tag |= erb::is_changed_by_quotes(&member.name, member.is_plain);
        if member.is_plain && (!dialect::is_always_text(&member.name) || ruby::is_symbol(&member.name)) {
            self.add_notation(digest((path, "name")), member.line);
        }
        path
    }

    /// Each part counts with its path, so their sum does not depend on the order of members.
    fn add_node(&mut self, path: u64, node: &Node) {
        let content = match &node.kind {
            Kind::Scalar { text, is_plain } => {
                self.has_fragile_tag |= erb::is_changed_by_quotes(text, *is_plain && node.tag.is_none());
                let is_symbol = *is_plain && node.tag.is_none() && ruby::is_symbol(text);
                let is_float_by_tag = node.tag.as_deref() == Some("!!float") && !text.contains(['.', 'e', 'E']);
                if is_symbol || is_float_by_tag {
                    self.add_notation(path, node.line);
                }
                match Dialect::Plain.value(node).unwrap_or_default() {
                    (ValueType::Number, digits) => digest(existing::parts(&digits)),
                    (value_type, value) => digest((value_type.as_str(), value)),
                }
            }
            Kind::List(items) => {
                for (index, item) in items.iter().enumerate() {
                    self.add_node(digest((path, index)), item);
                }
                digest("list")
            }
            Kind::Map(members) => {
                for member in members {
                    let inner = self.add_name(path, member);
                    self.order = digest((self.order, inner));
                    self.add_node(inner, &member.value);
                }
                digest("mapping")
            }
        };
        self.value = self.value.wrapping_add(digest((path, content)));
    }

    fn add_notation(&mut self, part: u64, line: usize) {
        self.notation = self.notation.wrapping_add(digest(part));
        if self.notation_line == 0 {
            self.notation_line = u32::try_from(line).unwrap_or_default();
        }
    }
}
