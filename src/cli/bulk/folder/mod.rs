//! A folder with a file for each namespace: `confman pull` writes it, and `confman apply` makes the cluster match it.
//!
//! | file | contents |
//! |---|---|
//! | `layout.rs` | which file belongs to which namespace |
//! | `pull.rs`, `apply.rs` | the commands |
//! | `report.rs` | what `apply` prints |
//! | `proposal.rs` | the change that holds a plan for review |

mod apply;
mod layout;
mod proposal;
mod pull;
mod report;

pub(crate) use self::apply::{Apply, apply};
pub(crate) use self::pull::{Pull, pull};
