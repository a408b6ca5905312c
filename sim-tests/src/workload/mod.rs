//! The one workload: every kind of request and every option is drawn independently.
//!
//! Each seed leaves out a random part of them, and has others very often. This is swarm testing (Groce and others,
//! 2012): some bugs need many requests of one kind, and others need that one kind is absent.

mod credentials;
mod draw;
mod environments;
mod erasure;
mod files;
mod grants;
mod hooks;
mod imports;
mod kinds;
mod memory;
mod old_data;
mod plans;
mod protocols;
mod reviews;
mod rollouts;
mod routines;
#[cfg(test)]
mod tests;
mod types;

pub use credentials::TICKET_KINDS;
pub use draw::{Draw, Drawn, key_name};
pub use environments::{PARENT_KINDS, SECRET_KINDS};
pub use erasure::ERASURE_KINDS;
pub use grants::GRANT_KINDS;
pub use hooks::HOOK_KINDS;
pub use kinds::{AGAIN, KINDS, Kind, WATCH, all_kinds, kind_named};
pub use memory::{Memory, Session};
pub use old_data::OldWrite;
pub use plans::{PLAN_KINDS, is_executed_plan};
pub use protocols::{CONSUL_KINDS, SPRING_KINDS};
pub use reviews::{REVIEW_KINDS, REVIEWED, REVIEWER};
pub use rollouts::ROLLOUT_KINDS;
pub use routines::parent_of;
