use confman_core::base::LogIndex;
use serde::{Deserialize, Serialize};

/// What can be removed once the history floor reaches a change, because no read at the floor or later needs it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Superseded {
    /// The index in history of the state that the change replaced. It may be removed already, if it was a tombstone.
    pub replaced: Option<LogIndex>,
    /// The size of that state in history, key and value.
    pub bytes: u64,
    /// Whether the change created a tombstone. A tombstone only separates the entry before it from the one after it.
    pub is_tombstone: bool,
}
