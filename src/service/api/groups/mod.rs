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
//! | `contacts` | which node to ask, and the age of what this node shows |
//! | `gateway` | asks a replica, on whichever node |
//!
//! Each other file is a feature over several groups. It has its own type, its state and its requests.

pub(super) mod approvals;
pub(super) mod audit;
pub(super) mod audit_search;
pub(super) mod backup;
mod change_requests;
pub(super) mod changes;
pub(super) mod codec;
pub(super) mod contacts;
pub(super) mod disclosure;
pub(super) mod erasure;
pub(super) mod excerpts;
pub(super) mod gateway;
pub(super) mod inherited;
pub(super) mod lists;
pub(super) mod locator;
pub(super) mod read;
pub(super) mod references;
pub(super) mod relatives;
pub(super) mod relay;
pub(super) mod resources;
pub(super) mod rpc;
mod spring;
pub(super) mod state;
pub(super) mod status;
pub(super) mod streams;
pub(super) mod transport;
pub(super) mod tree;
pub(super) mod violations;
pub(super) mod wanted;
pub(super) mod watcher;
pub(super) mod write;

pub(super) use read::{EntryPage, EntryQuery};
pub(super) use resources::{Found, ResourceQuery};
pub(super) use wanted::Wanted;
