//! An ordered map of rows in memory, whose versions share the parts that did not change.
//!
//! It is a B+ tree whose nodes have their keys in one allocation. The persistent maps of other crates follow a pointer
//! for each comparison, and count references for each key that they copy. With many keys, each is a cache miss.

use std::ops::ControlFlow;
use std::sync::Arc;

use confman_core::base::limits::{MEMORY_BLOCK_BYTES, limits};
use confman_core::base::{PackedRows, RowRef};
use confman_core::host::{Direction, KeyRange};

/// The memory for a block in addition to its rows and its key: two allocations, and its share of the tree.
const BLOCK_OVERHEAD_BYTES: usize = 192;
limits! {
    /// With more children, a search visits fewer branches, and a change copies more references.
    CHILDREN_MAX: usize = if cfg!(test) { 4 } else { 16 };
}

/// A key, and what becomes of its row: `None` removes it, and `Some(None)` keeps the key without a value.
pub(super) type Change<'a> = (&'a [u8], Option<Option<&'a [u8]>>);

/// Cheap to clone. A change copies the blocks that it touches, and the branches above them.
#[derive(Clone, Default)]
pub(super) struct RowMap {
    root: Option<Node>,
    bytes: usize,
}

/// A node is never empty.
#[derive(Clone)]
enum Node {
    Block(PackedRows),
    Branch(Arc<Branch>),
}

struct Branch {
    /// The last key of each child.
    keys: PackedRows,
    children: Vec<Node>,
}

impl RowMap {
    /// The approximate memory usage.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// The block with the row of a key, and the position of the row in it.
    pub fn find(&self, key: &[u8]) -> Option<(&PackedRows, usize)> {
        let mut node = self.root.as_ref()?;
        loop {
            match node {
                Node::Block(block) => return Some((block, block.find(key)?)),
                Node::Branch(branch) => node = &branch.children[branch.child_for(key)],
            }
        }
    }

    /// Like [`RowMap::find`], for the first `limit` rows of a range.
    pub fn scan(&self, range: &KeyRange, limit: usize, direction: Direction) -> Vec<(&PackedRows, usize)> {
        let mut found = Vec::new();
        if let Some(root) = &self.root {
            let _ = root.scan(range, limit, direction, &mut found);
        }
        found
    }

    /// Applies changes whose keys are sorted and unique.
    pub fn change(&mut self, changes: &[Change<'_>]) {
        let mut nodes = Vec::new();
        match self.root.take() {
            Some(root) => self.change_node(&root, changes, &mut nodes),
            None => self.change_block(None, changes, &mut nodes),
        }
        while nodes.len() > 1 {
            nodes = branches(nodes).collect();
        }
        self.root = nodes.pop();
        while let Some(Node::Branch(root)) = &self.root
            && let [only] = &root.children[..]
        {
            self.root = Some(only.clone());
        }
    }

    /// Appends the nodes that replace `old` to `nodes`.
    fn change_node(&mut self, old: &Node, mut changes: &[Change<'_>], nodes: &mut Vec<Node>) {
        let old = match old {
            Node::Block(block) => return self.change_block(Some(block), changes, nodes),
            Node::Branch(branch) => branch,
        };
        let mut children = Vec::with_capacity(old.children.len());
        let (mut next, mut has_same_keys) = (0, true);
        while let Some((first, _)) = changes.first() {
            let position = old.child_for(first);
            children.extend_from_slice(&old.children[next..position]);
            next = position + 1;
            let (last_key, is_last_child) = (old.keys.key(position), next == old.children.len());
            let count = changes.iter().take_while(|(key, _)| is_last_child || *key <= last_key).count();
            self.change_node(&old.children[position], &changes[..count], &mut children);
            changes = &changes[count..];
            has_same_keys &= children.len() == next && children[position].last_key() == last_key;
        }
        children.extend_from_slice(&old.children[next..]);
        if has_same_keys {
            nodes.push(Node::Branch(Arc::new(Branch { keys: old.keys.clone(), children })));
        } else {
            nodes.extend(branches(children));
        }
    }

    /// Appends as many blocks to `nodes` as the rows of `old` need after the changes.
    fn change_block(&mut self, old: Option<&PackedRows>, changes: &[Change<'_>], nodes: &mut Vec<Node>) {
        let mut rows: Vec<RowRef<'_>> = Vec::with_capacity(old.map_or(0, PackedRows::count) + changes.len());
        let mut old_rows = old.into_iter().flat_map(PackedRows::rows).peekable();
        for (key, change) in changes {
            rows.extend(std::iter::from_fn(|| old_rows.next_if(|(old_key, _)| old_key < key)));
            old_rows.next_if(|(old_key, _)| old_key == key);
            rows.extend(change.map(|value| (*key, value)));
        }
        rows.extend(old_rows);
        self.bytes -= old.map_or(0, block_bytes);
        for block in PackedRows::split(&rows, MEMORY_BLOCK_BYTES.get()) {
            self.bytes += block_bytes(&block);
            nodes.push(Node::Block(block));
        }
    }
}

impl Node {
    fn last_key(&self) -> &[u8] {
        match self {
            Node::Block(block) => last_key(block),
            Node::Branch(branch) => last_key(&branch.keys),
        }
    }

    /// Breaks once `found` has `limit` rows.
    fn scan<'a>(
        &'a self,
        range: &KeyRange,
        limit: usize,
        direction: Direction,
        found: &mut Vec<(&'a PackedRows, usize)>,
    ) -> ControlFlow<()> {
        let mut positions = match self {
            Node::Block(block) => block.positions(&range.start, &range.end),
            Node::Branch(branch) => branch.child_for(&range.start)..branch.child_for(&range.end) + 1,
        };
        let visit = |position| match self {
            _ if found.len() == limit => ControlFlow::Break(()),
            Node::Block(block) => {
                found.push((block, position));
                ControlFlow::Continue(())
            }
            Node::Branch(branch) => branch.children[position].scan(range, limit, direction, found),
        };
        match direction {
            Direction::Forward => positions.try_for_each(visit),
            Direction::Backward => positions.rev().try_for_each(visit),
        }
    }
}

impl Branch {
    /// The position of the child that has this key, or would get it.
    fn child_for(&self, key: &[u8]) -> usize {
        self.keys.count_before(key).min(self.children.len() - 1)
    }
}

/// Divides nodes among branches of similar size.
fn branches(nodes: Vec<Node>) -> impl Iterator<Item = Node> {
    let mut nodes = nodes.into_iter();
    (1..=nodes.len().div_ceil(CHILDREN_MAX.get())).rev().map(move |remaining| {
        let count = nodes.len().div_ceil(remaining);
        let children = Vec::from_iter(nodes.by_ref().take(count));
        let keys = PackedRows::new(&Vec::from_iter(children.iter().map(|child| (child.last_key(), None))));
        Node::Branch(Arc::new(Branch { keys, children }))
    })
}

fn last_key(rows: &PackedRows) -> &[u8] {
    rows.key(rows.count() - 1)
}

fn block_bytes(block: &PackedRows) -> usize {
    BLOCK_OVERHEAD_BYTES + last_key(block).len() + block.bytes()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use confman_core::host::Rng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    type Rows = BTreeMap<[u8; 2], Option<Vec<u8>>>;

    fn assert_range(map: &RowMap, rows: &Rows, start: u16, end: u16) {
        let (start, end) = (start.to_be_bytes(), end.to_be_bytes());
        let range = KeyRange { start: start.to_vec().into(), end: end.to_vec().into() };
        let expected = || rows.range(start..end).map(|(key, value)| (&key[..], value.as_deref()));
        for limit in [0, 7, usize::MAX] {
            let found = |direction| {
                map.scan(&range, limit, direction).into_iter().map(|(block, at)| (block.key(at), block.value(at)))
            };
            assert!(found(Direction::Forward).eq(expected().take(limit)), "{range:?}");
            assert!(found(Direction::Backward).eq(expected().rev().take(limit)), "{range:?}");
        }
        assert_eq!(map.find(&start).map(|(block, at)| block.value(at)), rows.get(&start).map(Option::as_deref));
    }

    #[test]
    fn each_version_has_its_rows_while_the_map_grows_and_shrinks() {
        let mut rng = Rng::seed_from_u64(1);
        let (mut map, mut rows, mut versions) = (RowMap::default(), Rows::new(), Vec::new());
        for round in 0..1_200 {
            let mut commit = BTreeMap::new();
            for _ in 0..rng.random_range(1..20) {
                let value = rng.random_bool(0.9).then(|| vec![round as u8; rng.random_range(0..1_000)]);
                let is_kept = rng.random_bool(if round < 600 { 0.9 } else { 0.05 });
                commit.insert(rng.random_range(1..1_500_u16).to_be_bytes(), is_kept.then_some(value));
            }
            map.change(&Vec::from_iter(commit.iter().map(|(key, row)| (&key[..], row.as_ref().map(Option::as_deref)))));
            for (key, change) in commit {
                rows.remove(&key);
                rows.extend(change.map(|value| (key, value)));
            }
            for _ in 0..5 {
                let start = rng.random_range(0..1_510);
                assert_range(&map, &rows, start, start + rng.random_range(1..30));
            }
            versions.extend((round % 100 == 0).then(|| (map.clone(), rows.clone())));
        }
        versions.iter().for_each(|(map, rows)| assert_range(map, rows, 0, u16::MAX));
        map.change(&Vec::from_iter(rows.keys().map(|key| (&key[..], None))));
        assert_eq!((map.bytes(), map.root.is_none()), (0, true));
    }

    fn height(node: &Node) -> usize {
        let Node::Branch(branch) = node else { return 0 };
        assert!(branch.children.len() <= CHILDREN_MAX.get());
        1 + branch.children.iter().map(height).max().unwrap()
    }

    #[test]
    fn the_tree_stays_low_if_keys_are_added_at_one_end_and_removed_at_the_other() {
        let (mut map, value) = (RowMap::default(), vec![0; MEMORY_BLOCK_BYTES.get()]);
        for key in 64..2_000_u16 {
            map.change(&[(&(key - 64).to_be_bytes(), None), (&key.to_be_bytes(), Some(Some(&value)))]);
            assert!(map.root.as_ref().map(height) <= Some(6), "with key {key}");
        }
    }
}
