//! What all commands have of their process: arguments, standard input and output, and signals.

pub(super) mod detached;
pub(super) mod diff;
pub(super) mod input;
pub(super) mod names;
pub(super) mod namespace_option;
pub(super) mod order;
pub(super) mod output;
pub(super) mod progress;
pub(super) mod secret;
pub(super) mod signals;
pub(super) mod times;
