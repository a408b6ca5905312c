//! Low limits for unit tests, so that they reach them quickly.
//!
//! `cfg!(test)` is false in a dependency, and a feature would also reach the program of `make dev`. So each program of
//! unit tests lowers the limits before its first test starts.

pub use ctor::declarative::ctor;

use super::limits;

/// Lowers the limits of this process.
pub fn lower() {
    limits::TRIMMED_CHANGES.set(3);
    limits::LOG_BATCH_BYTES.set(32 << 10);
    limits::INSTALL_BATCH_BYTES.set(16 << 10);
    limits::CHANGES_PASSED.set(200);
    limits::RESPONSE_PART_BYTES.set(16 << 10);
}

/// Calls [`lower`] before `main`. That is sound, because it only stores numbers.
#[macro_export]
macro_rules! lower_limits_before_tests {
    () => {
        $crate::base::low_limits::ctor! {
            #[ctor(unsafe)]
            fn lower_limits() {
                $crate::base::low_limits::lower();
            }
        }
    };
}
