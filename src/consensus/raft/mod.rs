//! Consensus: openraft with its storage and network, and the Raft actor in front of it.
//!
//! | file | content |
//! |---|---|
//! | `types` | openraft's type configuration, generic over the async runtime |
//! | `codec` | log payloads, votes and memberships as versioned bytes |
//! | `stored` | stored votes and memberships, for code outside of consensus |
//! | `log_store`, `recent` | openraft's log storage on [`confman_storage::log::Wal`], and its last entries in memory |
//! | `state_machine` | openraft's state machine on [`confman_storage::apply::ApplyHandle`] and snapshot files |
//! | `network` | openraft's calls to other nodes, on [`crate::peer::PeerHandle`] |
//! | `retries` | the pauses between attempts to replicate to a node that has failed |
//! | `pipeline`, `turns` | several appends in flight: how the leader sends them, and their order at the follower |
//! | `voter` | responds to the requests of an election |
//! | `rivals`, `abstention` | elections on slow networks, and on slow disks |
//! | `health`, `apply_queue` | how fast logs and stores are; the work that waits for a store |
//! | `succession`, `give_way`, `ping` | when a leader should go, and to whom; how it goes; what it asks the others first |
//! | `age` | how long ago a replica was last sure to be current |
//! | `server` | passes frames of other nodes to openraft |
//! | `read_index` | finds the entry that a linearizable read must see |
//! | `actor` | the Raft actor: checks, stamps and proposes commands, and runs one membership change at a time |
//! | `start` | starts openraft, the actor and their background tasks |
//! | `birth` | fills the storage of a new group from group 0 |
//! | `heartbeats`, `timing` | the timers, and the times that follow from the settings |
//! | `stamp` | timestamps for proposals |
//! | `members`, `membership_change`, `joint` | changes of the membership and of the leader: their types, and their execution |
//! | `catch_up`, `vacate` | their waits: for a new member's log, and until an old member has left all other groups |
//! | `probe` | asks a node about itself before it is a member |
//! | `publish`, `status` | publishes what a node knows about its group, and requests snapshots |
//!
//! openraft's runtime is a type parameter, `R`. It is used only in this module and in `Node::start`; the handles hide
//! it.

mod abstention;
mod actor;
mod age;
mod apply_queue;
mod birth;
mod catch_up;
mod clock_readings;
mod codec;
mod give_way;
mod health;
mod heartbeats;
mod joint;
mod log_store;
mod members;
#[cfg(test)]
mod members_tests;
mod membership_change;
mod network;
#[cfg(test)]
mod network_tests;
mod ping;
mod pipeline;
mod probe;
mod publish;
mod purge;
mod read_index;
#[cfg(test)]
mod read_index_tests;
mod recent;
mod refusals;
mod requester;
mod reserve;
mod retries;
mod rivals;
mod rollbacks;
mod server;
#[cfg(test)]
mod snapshot_tests;
mod stamp;
mod start;
mod state_machine;
mod status;
mod stored;
mod succession;
mod symptoms;
#[cfg(test)]
mod test_cluster;
#[cfg(test)]
mod tests;
mod timing;
mod turns;
mod type_config;
mod types;
mod vacate;
mod voter;

pub use actor::{ProposeError, RaftHandle};
pub use age::{Age, Staleness};
pub use birth::{CopyDoesNotFit, derive_replica};
pub use confman_storage::log::{Replication, Steps};
pub use members::{ChangeError, Changed, Forceable, MemberChange, MembershipRequest};
pub use ping::{is_ping, large_frames_pass};
pub use probe::{ProbeError, ProbeResponse, answer_probe, probe, probe_at};
pub use read_index::ReadIndexError;
pub use server::RaftServer;
pub use start::{GroupStorage, RaftSettings, start};
pub use state_machine::apply_log;
pub use status::{Member, RaftRole, RaftStatus, Standing};
pub use stored::{MembershipContent, VoteContent, membership_of_one, read_membership, read_vote, vote_for_itself};
pub use succession::{Candidate, Impairment, Impairments};
pub use timing::Timing;
pub(crate) use type_config::type_config;
pub(crate) use types::{EntryOf, LeaderId, PayloadOf, Reply};
pub use types::{Types, Vote, log_id_of};
