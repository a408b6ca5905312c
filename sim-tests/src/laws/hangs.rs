//! A run that hangs is a violation. Confman's own laws; `runtime/progress.rs` detects both kinds.

/// All that the run waits for happens within its limit of virtual time.
pub const ENDS: &str = "every wait of a run ends";

/// On a real node, a task that spins takes a core, and often the thread of other tasks.
pub const SPINS: &str = "no task spins";
