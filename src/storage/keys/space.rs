use bytes::Bytes;
use confman_core::base::GroupId;
use confman_core::host::KeyRange;

use super::key::KeyWriter;

/// The kinds of rows. The number is the first byte of the key, on disk and in snapshots. Never reuse one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Space {
    Meta = 1,
    Config = 2,
    History = 3,
    Changes = 4,
    Namespaces = 5,
    Audit = 6,
    AuditByNamespace = 7,
    Dedup = 8,
    Terms = 9,
    NamespaceHistory = 10,
    DedupByTime = 11,
    Lists = 12,
    NamespaceChanges = 13,
    ApiKeys = 14,
    Quotas = 15,
    Resources = 16,
    Series = 17,
}

impl Space {
    pub const ALL: [Space; 17] = [
        Space::Meta,
        Space::Config,
        Space::History,
        Space::Changes,
        Space::Namespaces,
        Space::Audit,
        Space::AuditByNamespace,
        Space::Dedup,
        Space::Terms,
        Space::NamespaceHistory,
        Space::DedupByTime,
        Space::Lists,
        Space::NamespaceChanges,
        Space::ApiKeys,
        Space::Quotas,
        Space::Resources,
        Space::Series,
    ];

    /// Whether its rows only exist for history, and are removed with it.
    pub fn is_history(self) -> bool {
        matches!(self, Space::History | Space::Changes | Space::NamespaceHistory | Space::NamespaceChanges)
    }

    /// Whether its rows are needed by all writes and by reads of the current state. These rows are kept in memory.
    pub fn is_current(self) -> bool {
        matches!(
            self,
            Space::Config
                | Space::Namespaces
                | Space::Terms
                | Space::Lists
                | Space::ApiKeys
                | Space::Quotas
                | Space::Resources
        )
    }

    /// Whether a split moves its rows with their namespaces. The audit log does not move.
    pub const fn is_moved(self) -> bool {
        use Space::*;
        match self {
            Config | History | Changes | Namespaces | NamespaceHistory | Lists | NamespaceChanges | Quotas
            | Resources => true,
            Meta | Audit | AuditByNamespace | Series | Dedup | Terms | DedupByTime | ApiKeys => false,
        }
    }

    /// All rows of this space in `group`.
    pub fn range(self, group: GroupId) -> KeyRange {
        KeyWriter::new(self, group).range_under()
    }
}

/// The space of a key. `None` if it is unknown or belongs to another group.
pub fn space_of(group: GroupId, key: &[u8]) -> Option<Space> {
    let space = Space::ALL.into_iter().find(|space| key.first() == Some(&(*space as u8)))?;
    (key.get(1..5)? == group.0.to_be_bytes()).then_some(space)
}

/// All rows of a store, in all spaces.
pub fn everything() -> KeyRange {
    KeyRange { start: Bytes::from_static(&[0]), end: Bytes::from_static(&[u8::MAX]) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_tells_its_space_and_group() {
        for space in Space::ALL {
            let range = space.range(GroupId(3));
            assert_eq!(space_of(GroupId(3), &range.start), Some(space));
            assert_eq!(space_of(GroupId(4), &range.start), None);
            assert!(everything().start < range.start && range.end < everything().end);
        }
        for nothing in [&[][..], &[1], &[1, 0, 0, 0], &[0, 0, 0, 0, 3], &[18, 0, 0, 0, 3]] {
            assert_eq!(space_of(GroupId(3), nothing), None);
        }
    }
}
