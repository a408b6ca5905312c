//! Ids, limits, time and text: the types that all other modules share. It imports no other module.

mod ids;
mod json;
mod level;
pub mod limits;
mod packed;
mod sha256;
mod text;
mod time;
mod trace;

pub use ids::{GroupId, LogId, LogIndex, NodeId, ParseLogIdError, RequestId, Revision, StorageId, Term};
pub use json::{Text, json_bytes};
pub use level::Level;
pub use packed::{PackedRows, RowRef};
pub use sha256::sha256;
pub use text::{NotText, text};
pub use time::{Monotonic, SteadyTime, WallTime};
pub use trace::TraceContext;
