//! What the node of a request tells apply, because it is not in the state of the group.
//!
//! - Apply refuses a write to a weak source of Spring. If the source can reach a policy in another group, apply returns
//!   `ProfilesUnknown`. The node of the request reads those policies, and sends the write again (`routing/write.rs`).
//! - Group 0 has the makers of each API key and grant. A change request copies them for its writers and approvers. For a
//!   token, or in another group, the node of the request adds them.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Namespace, Origin, Protection, SeriesId, SpringMode, Untyped};

/// See the module. Writes have it from format level 7 on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Findings {
    /// Where the roles of the request come from. Only group 0 knows that, and only for API keys.
    pub origins: Vec<Origin>,
    /// Whether the request has the token of a person who can sign in.
    pub is_person: bool,
    /// How the node serves Spring.
    pub spring: SpringMode,
    /// The sources of Spring whose profiles were looked for in all groups.
    pub sources: BTreeSet<Namespace>,
    /// What the policies of those profiles demand, by their prefixes.
    pub demands: BTreeMap<Namespace, Protection>,
    pub untyped: Untyped,
    /// The series that the client has named.
    pub series: Option<SeriesId>,
}
