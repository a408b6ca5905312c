use std::collections::BTreeSet;

use confman_core::base::limits::limits;

limits! {
    /// The number of remembered calls. Much larger than the number of calls in progress on a link.
    REMEMBERED_MAX: usize = 4096;
}

/// Remembers the calls of a link, so that a repeated frame is not executed twice.
///
/// Call ids increase within a link. The newest calls are remembered individually, and all older ones count as seen. If
/// the network delays a call until thousands of others have arrived, it is not executed, and its caller waits until the
/// deadline. The guarantee is at most once, not exactly once.
#[derive(Debug, Default)]
pub struct RepeatWindow {
    /// All ids below this count as seen.
    floor: u64,
    seen: BTreeSet<u64>,
}

impl RepeatWindow {
    /// Whether this call is new. Remembers it.
    pub fn is_new(&mut self, call: u64) -> bool {
        if call < self.floor || !self.seen.insert(call) {
            return false;
        }
        if self.seen.len() > REMEMBERED_MAX.get()
            && let Some(oldest) = self.seen.pop_first()
        {
            self.floor = oldest.saturating_add(1);
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_call_is_new_only_once() {
        let mut window = RepeatWindow::default();
        for call in [5, 3, 4, 0, u64::MAX] {
            assert!(window.is_new(call), "{call}");
        }
        for call in [0, 3, 4, 5, u64::MAX] {
            assert!(!window.is_new(call), "{call}");
        }
    }

    #[test]
    fn forgotten_calls_count_as_seen() {
        let mut window = RepeatWindow::default();
        let calls = 3 * REMEMBERED_MAX.get() as u64;
        assert!((1..=calls).all(|call| window.is_new(call)));
        assert_eq!(window.seen.len(), REMEMBERED_MAX.get());
        assert!((0..=calls).all(|call| !window.is_new(call)));
        assert!(window.is_new(calls + 1));
    }
}
