//! The layout of a group's store.
//!
//! A key consists of one byte for the space, the group (4 bytes), and the fields of the space. Numbers are big-endian,
//! and names end with a zero byte, which no name contains. So the byte order of the keys is the order of their fields,
//! and no name is a prefix of another. A value consists of one byte for its format and the record (postcard).
//!
//! | space | key | value |
//! |---|---|---|
//! | [`meta`] | name | format of the store; applied id, log time, hashes, cursor key; membership |
//! | [`config`] | namespace, key | current entry, or tombstone |
//! | [`history`] | namespace, key, index | the superseded state that the revision with that index created |
//! | [`changes`] | index, n | namespace, key: what a revision changed, and what that superseded |
//! | [`namespaces`] | namespace | its state, or tombstone |
//! | [`audit`] | index, n | one event |
//! | [`audit`] by namespace | namespace, index, n | nothing: the event is in the row above |
//! | [`series`] | series, index | the term of a revision of that series |
//! | [`dedup`] | principal, idempotency key | the outcome of the request with that key |
//! | [`dedup`] by time | steady time, index | principal, idempotency key: the order in which receipts expire |
//! | [`terms`] | first index | the term that starts there |
//! | [`namespace_history`] | namespace, index | the superseded state that the revision with that index created |
//! | [`namespace_changes`] | index, namespace | what the revision superseded of the namespace |
//! | [`lists`] | namespace, or nothing | the revision that last changed the list of its entries, or of namespaces |
//! | [`api_keys`] | name | the principal, the grants and the hashes of the secrets of an API key |
//! | [`quotas`] | namespace | its limits, and how much of them is used |
//! | [`resources`] | kind, name | a policy, a change request, a hook, the keyring, or the way from a parent to its child |
//!
//! The two spaces of changes are also the queue of what is removed once the history floor has passed it:
//! [`Superseded`].
//!
//! All spaces share one keyspace, so that a batch over several of them is atomic. All of them are in [`everything`],
//! which is the range of a snapshot.
//!
//! A row of a new format is only written from a new [`Level`](confman_core::base::Level) on, which raises the format of the
//! whole store ([`meta::format_row`]). So a node detects whether it can read all rows when it opens the store.
//!
//! **Values are stored once.** When an entry changes, its old row moves from `config` to `history` as it is. So a PUT writes
//! five rows: these two, one in `changes`, and the audit event with its index. An idempotency key adds two. The rows of
//! `lists`, `namespaces` and `meta` are written once for a whole batch, and reach the disk once for each table. The row in
//! `changes` and the index could be derived from the audit events. They are small, and without them applying takes as long.

mod ahead;
pub mod api_keys;
pub mod audit;
pub mod changes;
mod conceal;
pub mod config;
mod current;
pub mod dedup;
mod descendants;
mod effective;
mod excerpt;
mod floor;
pub mod history;
mod key;
pub mod lists;
pub mod meta;
pub mod namespace_changes;
pub mod namespace_history;
pub mod namespaces;
mod past;
mod people;
#[cfg(test)]
mod pinned;
pub mod quotas;
mod record;
mod referrers;
pub mod resources;
mod revisions;
mod row_map;
mod scan;
mod search;
pub mod series;
mod since;
mod space;
mod spellings;
pub mod split;
mod superseded;
pub mod terms;
mod tree;
mod view;

pub use api_keys::ApiKeys;
pub(crate) use conceal::SecretSearch;
pub use current::{CurrentRows, MissedChanges};
pub use descendants::{DescendantsByAncestor, ParentsByNamespace};
pub use effective::{Lineage, descendant_bytes};
pub use excerpt::{Excerpt, ExcerptKeys, ExcerptReader};
pub use floor::history_bytes;
pub use past::{DiffPage, Difference, HistoryPage};
pub use people::{NamedGrant, People};
pub use record::RowError;
pub use referrers::ReferrerIndex;
pub use revisions::AuditedRevisions;
pub use scan::Steps;
pub use search::{Match, MatchPage};
pub use since::{Changed, ChangedPage, KeyChange};
pub use space::{Space, everything, space_of};
pub use superseded::Superseded;
pub use tree::{Branch, Detail, EntryIndexes, Scope, TREE_BYTES_MAX};
pub use view::{ListPage, NamespacePage, Selection, StateView, Views, namespace_bytes};
