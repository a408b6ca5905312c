/// A cluster without requests does not write. A node reads a small, current state from its memory.
///
/// Source: ARCHITECTURE.md, "The current state is in memory".
pub const NAME: &str = "a cluster without requests needs no disk";
