//! Coverage points: rare situations that a good test should reach sometimes. A swarm counts them. If many seeds do not
//! reach a point, a fault, setting or workload no longer has its intended effect.
//!
//! The idea is from the `sometimes` assertions of FoundationDB and Antithesis. The code of the nodes has no hooks for
//! them. They are derived from the calls to the host ([`Trace::sometimes`](crate::trace::Trace::sometimes)), the
//! reports of the nodes ([`Watcher`]), their log lines ([`sites`]), and the responses to clients
//! ([`of_exchange`]). The search also follows the [`branches`] of the product, and the outcomes of requests.

pub mod branches;
mod history;
mod outcomes;
pub mod rare;
pub mod sites;
mod watcher;

pub use history::{of_credential, of_exchange, of_reviews};
pub use outcomes::{FaultSpan, Sort, number_of, of_outcome};
pub use watcher::Watcher;
