//! How this program was compiled.

/// False in the builds of `make dev` and of plain `cargo build`. Code cannot see its level of optimisation, but these
/// builds have debug assertions.
pub const IS_OPTIMISED: bool = !cfg!(debug_assertions);
