//! The branches of the product that this process has run. `scripts/branches` lets LLVM's SanitizerCoverage count them.
//!
//! Generic code that only the simulator instantiates has no counters. That is a part of `raft/` and `node/`.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicU8, Ordering};

static COUNTERS: OnceLock<&'static [AtomicU8]> = OnceLock::new();

/// The instrumented code calls this before `main`.
///
/// # Safety
///
/// The pointers are the bounds of one writable section of the program.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn __sanitizer_cov_8bit_counters_init(start: *const AtomicU8, end: *const AtomicU8) {
    // SAFETY: see above. Only the thread of the run uses the counters.
    COUNTERS.get_or_init(|| unsafe { std::slice::from_raw_parts(start, end.offset_from_unsigned(start)) });
}

/// Their numbers, which are valid for this build. Empty if it has no counters.
pub fn reached() -> impl Iterator<Item = u64> {
    let all = (0..).zip(COUNTERS.get().copied().unwrap_or_default());
    all.filter(|(_, count)| count.load(Ordering::Relaxed) > 0).map(|(number, _)| number)
}
