//! The types of the state machine as version 0.4.0 has them. Their twins in `crate::model` have the documentation.

mod commands;
mod entries;
mod hooks;
mod outcomes;
mod policies;
mod reviews;
pub mod view;

pub use commands::{Command, Op, Write};
pub use entries::{Content, Entry, KeyState, Kind, Txn, TxnOp};
pub use hooks::Hook;
pub use outcomes::{Applied, Change, Denial, Effects, Outcome, Receipt, StoredOutcome};
pub use policies::{HeirPolicies, NewValues, Policies, Policy, SchemaPolicies};
pub use reviews::{ChangeRequest, ChangeView, ClosedChange, Draft, Moved, OpenChange, Review, Step};
pub use view::{View, apply, apply_unchanged, lineage_in, obstacle_to_split};
