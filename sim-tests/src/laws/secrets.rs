use std::time::Duration;

/// A secret of an API key ends on all nodes when its time is over, also if nobody writes.
///
/// Source: "Access", "Rotate and revoke a key".
pub const NAME: &str = "a secret is valid until its end";

/// How late a secret may end. Keys expire about a second late.
pub const LATE: Duration = Duration::from_secs(4);
