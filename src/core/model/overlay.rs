//! What applications will get after writes that have not been made yet. Plans, reviews, canaries and repairs all ask that.

/// What the writes do to a key in one namespace. `T` is the caller's form of an entry.
pub enum PendingWrite<T> {
    Untouched,
    Set(T),
    Delete,
}

impl<T> PendingWrite<T> {
    /// The write that leaves this entry, or none.
    pub fn leaving(entry: Option<T>) -> PendingWrite<T> {
        entry.map_or(PendingWrite::Delete, PendingWrite::Set)
    }
}

/// The effective entry of a key after the writes. `lineage` has the namespaces to merge, the winning one first.
///
/// The writes apply to each namespace before the merge. So the entry of a child still wins over a new one of its parent,
/// and a delete uncovers the entry of the next ancestor. Nothing after the winning namespace is read.
pub fn effective_after<N: Copy, T, E>(
    lineage: impl IntoIterator<Item = N>,
    pending: impl Fn(N) -> Result<PendingWrite<T>, E>,
    stored: impl Fn(N) -> Result<Option<T>, E>,
) -> Result<Option<T>, E> {
    for namespace in lineage {
        let entry = match pending(namespace)? {
            PendingWrite::Untouched => stored(namespace)?,
            PendingWrite::Set(entry) => Some(entry),
            PendingWrite::Delete => None,
        };
        if entry.is_some() {
            return Ok(entry);
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::collection::btree_map;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn it_is_what_a_read_finds_after_the_writes(
            stored in btree_map(0..4_u8, any::<u32>(), 0..4),
            writes in btree_map(0..4_u8, any::<Option<u32>>(), 0..4),
        ) {
            let mut written: BTreeMap<_, _> = stored.iter().map(|(namespace, entry)| (*namespace, Some(*entry))).collect();
            written.extend(&writes);
            let pending = |namespace| Ok(writes.get(&namespace).map_or(PendingWrite::Untouched, |entry| PendingWrite::leaving(*entry)));
            let after = effective_after(0..4, pending, |namespace| Ok::<_, ()>(stored.get(&namespace).copied()));
            prop_assert_eq!(after, Ok(written.into_values().flatten().next()));
        }
    }
}
