//! What the items of a file may expand to. A line of two bytes is an item, and each item copies the names above it.

use super::{Destination, Leaf, Unreadable};

/// The number of items that a command takes from a file of any length.
pub const ITEMS_MAX: usize = 1_000_000;
/// A longer file may have an item for this many bytes. No export has shorter ones.
const FILE_BYTES_PER_ITEM: usize = 32;
/// What namespaces and keys may have together, for each item that is allowed.
const NAME_BYTES_PER_ITEM: usize = 64;

/// Counts the items of one file while they are read.
#[derive(Debug, Default)]
pub(super) struct Budget {
    items: usize,
    items_max: usize,
    name_bytes: usize,
    /// What the destination adds to the name of each item.
    added_bytes: usize,
}

impl Budget {
    pub fn new(text: &str, to: &Destination<'_>) -> Budget {
        let items_max = to.items_max.max(text.len() / FILE_BYTES_PER_ITEM);
        let added_bytes = to.namespace.map_or(0, str::len) + to.prefix.len();
        Budget { items_max, added_bytes, ..Budget::default() }
    }

    /// Counts an item, and returns it.
    pub fn admit(&mut self, leaf: Leaf) -> Result<Leaf, Unreadable> {
        let origin_bytes = leaf.origin.as_ref().map_or(0, String::len);
        self.spend(leaf.key.len() + origin_bytes, leaf.labels.is_some())?;
        Ok(leaf)
    }

    /// Counts an item. Its labels need as much memory as another one.
    pub fn spend(&mut self, name_bytes: usize, has_labels: bool) -> Result<(), Unreadable> {
        self.items += 1 + usize::from(has_labels);
        self.name_bytes += self.added_bytes + name_bytes;
        if self.items > self.items_max {
            return Err(Unreadable::too_large(format!("the file has more than {} items", self.items_max)));
        }
        let max = self.items_max * NAME_BYTES_PER_ITEM;
        if self.name_bytes > max {
            let what = format!("the keys of the file have more than {max} bytes, each with its namespace and prefix");
            return Err(Unreadable::too_large(what));
        }
        Ok(())
    }
}
