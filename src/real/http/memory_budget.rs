use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// A memory limit for all connections together. The limit per connection is not enough, because there may be ten
/// thousand of them.
#[derive(Clone)]
pub(super) struct Budget(Arc<Shared>);

struct Shared {
    bytes_max: usize,
    reserved: AtomicUsize,
}

/// Reserved bytes of a budget, until this is dropped.
pub(super) struct Reservation {
    budget: Budget,
    bytes: usize,
}

impl Budget {
    pub fn new(bytes_max: usize) -> Budget {
        Budget(Arc::new(Shared { bytes_max, reserved: AtomicUsize::new(0) }))
    }

    pub fn reserve_nothing(&self) -> Reservation {
        Reservation { budget: self.clone(), bytes: 0 }
    }
}

impl Reservation {
    /// This reservation if it has at least `bytes`, and otherwise a new one. `None` if that exceeds the budget.
    pub fn at_least(self: &Arc<Self>, bytes: usize) -> Option<Arc<Reservation>> {
        if bytes <= self.bytes {
            return Some(self.clone());
        }
        let mut larger = self.budget.reserve_nothing();
        larger.grow(bytes).then(|| Arc::new(larger))
    }

    /// Reserves more bytes. Returns false, and reserves nothing, if that exceeds the budget.
    pub fn grow(&mut self, bytes: usize) -> bool {
        let shared = &self.budget.0;
        let grown = |reserved: usize| reserved.checked_add(bytes).filter(|reserved| *reserved <= shared.bytes_max);
        let granted = shared.reserved.try_update(Ordering::Relaxed, Ordering::Relaxed, grown).is_ok();
        if granted {
            self.bytes += bytes;
        }
        granted
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.budget.0.reserved.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dropped_reservations_are_released() {
        let budget = Budget::new(10);
        let (mut one, mut two) = (budget.reserve_nothing(), budget.reserve_nothing());
        assert!(one.grow(6) && two.grow(4) && !two.grow(1) && !two.grow(usize::MAX));
        drop(one);
        assert!(two.grow(6) && !two.grow(1));
    }
}
