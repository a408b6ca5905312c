//! Ids, limits, time and text: the types that all other modules share. It imports no other module.

mod alarms;
#[cfg(feature = "node")]
mod build;
mod encoding;
mod ids;
mod json;
mod level;
pub mod limits;
mod local_alarm;
#[cfg(any(test, feature = "testing"))]
pub mod low_limits;
mod packed;
mod pauses;
#[cfg(any(test, feature = "testing"))]
#[allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "only tests use it")]
pub mod pins;
mod session;
mod sha256;
mod text;
mod time;
mod trace;
mod url;
mod versioned;

pub use alarms::AlarmName;
#[cfg(feature = "node")]
pub use build::IS_OPTIMISED;
pub use encoding::{Encoding, Malformed};
pub use ids::{GroupId, LogId, LogIndex, NodeId, ParseLogIdError, RequestId, Revision, StorageId, Term};
pub use json::{JsonObject, JsonValue, json_bytes, write_joined, write_quoted};
pub use level::Level;
pub use local_alarm::{LocalAlarm, Raised, RaisedAlarms, Subject};
pub use packed::{PackedRows, RowRef};
pub use pauses::Pauses;
pub use session::{SessionToken, VersionVector};
pub use sha256::sha256;
pub use text::{NotText, text, with_short_quotes};
pub use time::{HeardTime, Monotonic, SteadyTime, WallTime};
pub use trace::TraceContext;
pub use url::HttpUrl;
pub use versioned::encode_versioned;
