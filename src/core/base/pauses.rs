use std::time::Duration;

/// The pauses between attempts that keep failing. Each is twice as long as the one before, up to a limit.
#[derive(Clone, Copy, Debug)]
pub struct Pauses {
    first: Duration,
    next: Duration,
    max: Duration,
}

impl Pauses {
    pub fn new(first: Duration, max: Duration) -> Pauses {
        Pauses { first, next: first, max }
    }

    /// The pause after a failure.
    pub fn after_failure(&mut self) -> Duration {
        let pause = self.next.min(self.max);
        self.next = pause.saturating_mul(2);
        pause
    }

    /// Begins again with the first pause.
    pub fn reset(&mut self) {
        self.next = self.first;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_double_up_to_their_limit_until_a_reset() {
        let mut pauses = Pauses::new(Duration::from_secs(2), Duration::from_secs(9));
        assert_eq!([(); 5].map(|()| pauses.after_failure().as_secs()), [2, 4, 8, 9, 9]);
        pauses.reset();
        assert_eq!(pauses.after_failure().as_secs(), 2);
    }
}
