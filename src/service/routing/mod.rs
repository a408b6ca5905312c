//! All Raft groups, as one node sees them. Each node has group 0 with the registry, so it can route any request. It uses
//! its own replica of a group if it has one, and is a gateway to the replicas on other nodes otherwise.
//!
//! These files reach a group:
//!
//! | file | content |
//! |---|---|
//! | `locator` | finds the group of a namespace, and its replica on this node |
//! | `wanted` | how new a read must be in each group |
//! | `rpc` | the traits of typed requests |
//! | `transport`, `streams` | send a request to a node, and receive a response that is longer than a frame |
//! | `calls` | passes a request up to the layer that serves it |
//! | `contacts` | which node to ask, and the age of what this node shows |
//! | `gateway` | asks a replica, on whichever node |
//!
//! Each other file is a feature over several groups. It has its own type, its state and its requests.
//!
//! A cluster of one group takes the same paths, with two exceptions: its audit pages and backups need no common log time. For a
//! read of one namespace, the REST API relays the whole request to a replica, because the typed requests lack the ETags, filters
//! and history that it needs.
//!
//! **Time** is a hybrid logical clock (Kulkarni and others, 2014). From the first split on, each frame carries the highest
//! log time that its sender has heard of, and a leader stamps at least that time, without the limits of `raft/stamp.rs`. A session
//! raises it to one millisecond after its own time, but only as far as a node has stamped: clients can send any time. A
//! list over groups takes the time of the last change in any of them, and waits until the log time of each has passed it.

pub(crate) mod approvals;
pub(crate) mod audit;
pub(crate) mod audit_search;
pub(crate) mod calls;
mod change_requests;
pub(crate) mod change_sources;
pub(crate) mod changes;
pub(crate) mod codec;
pub(crate) mod contacts;
pub(crate) mod disclosure;
pub(crate) mod erasure;
pub(crate) mod excerpts;
pub(crate) mod gateway;
pub(crate) mod inherited;
pub(crate) mod lists;
pub(crate) mod locator;
pub(crate) mod read;
pub(crate) mod references;
pub(crate) mod relatives;
pub(crate) mod relay;
pub(crate) mod resources;
pub(crate) mod rpc;
pub(crate) mod series;
mod spring;
pub(crate) mod state;
pub(crate) mod status;
pub(crate) mod streams;
pub(crate) mod transport;
pub(crate) mod tree;
pub(crate) mod violations;
pub(crate) mod wanted;
pub(crate) mod watcher;
pub(crate) mod write;

pub use self::audit_search::EventFilter;
pub use self::calls::CallReceiver;
pub use self::disclosure::{Audience, Disclosure, Hidden};
pub use self::locator::Locator;
pub use self::read::{EntryPage, EntryQuery};
pub use self::references::{BrokenReference, Resolved};
pub use self::relay::RelayedReads;
pub use self::resources::{Found, ResourcePage, ResourceQuery};
pub use self::state::{OpenState, Readied, SentState};
pub use self::transport::OwnRequests;
pub use self::tree::Tree;
pub use self::wanted::Wanted;
pub use self::watcher::GroupWatcher;
