use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use tokio::sync::watch;

use super::Stopped;

/// Waiters for a value that only increases: the applied index, or log time. Each is woken once, however many entries
/// are applied in the meantime. Waiters with the same goal share one channel. They register under a lock, and need no
/// message.
pub(super) struct Waiters<T>(Arc<Mutex<State<T>>>);

struct State<T> {
    reached: Option<T>,
    stopped: bool,
    by_goal: BTreeMap<T, watch::Sender<()>>,
}

/// A waiter. The channel is removed with its last waiter.
struct Waiter<'a, T: Ord + Copy> {
    waiters: &'a Waiters<T>,
    goal: T,
    woken: Option<watch::Receiver<()>>,
}

// A derived implementation would require `T: Clone`.
impl<T> Clone for Waiters<T> {
    fn clone(&self) -> Self {
        Waiters(self.0.clone())
    }
}

impl<T: Ord + Copy> Waiters<T> {
    pub fn new(reached: Option<T>) -> Waiters<T> {
        Waiters(Arc::new(Mutex::new(State { reached, stopped: false, by_goal: BTreeMap::new() })))
    }

    fn lock(&self) -> MutexGuard<'_, State<T>> {
        self.0.lock().expect("nothing panics while it holds this lock")
    }

    /// Waits until the value has reached `goal`.
    pub async fn until(&self, goal: T) -> Result<(), Stopped> {
        let Some(woken) = self.subscribe(goal)? else { return Ok(()) };
        let mut waiter = Waiter { waiters: self, goal, woken: Some(woken) };
        let woken = waiter.woken.as_mut().expect("it is taken only when this is dropped");
        // Nothing is ever sent. The channel is closed when its goal is reached, or when the actor ends.
        let _ = woken.changed().await;
        if self.lock().reached >= Some(goal) { Ok(()) } else { Err(Stopped) }
    }

    /// `None` if the goal is already reached.
    fn subscribe(&self, goal: T) -> Result<Option<watch::Receiver<()>>, Stopped> {
        let mut state = self.lock();
        if state.reached >= Some(goal) {
            return Ok(None);
        }
        if state.stopped {
            return Err(Stopped);
        }
        Ok(Some(state.by_goal.entry(goal).or_default().subscribe()))
    }

    /// Sets the value, after it can be read, and wakes the waiters.
    pub fn reach(&self, reached: Option<T>) {
        let mut state = self.lock();
        state.reached = reached;
        // Dropping a channel wakes all its waiters.
        while state.by_goal.first_key_value().is_some_and(|(goal, _)| Some(*goal) <= reached) {
            state.by_goal.pop_first();
        }
    }

    /// The value will not increase any more.
    pub fn stop(&self) {
        let mut state = self.lock();
        state.stopped = true;
        state.by_goal.clear();
    }
}

impl<T: Ord + Copy> Drop for Waiter<'_, T> {
    fn drop(&mut self) {
        let mut state = self.waiters.lock();
        drop(self.woken.take());
        if state.by_goal.get(&self.goal).is_some_and(watch::Sender::is_closed) {
            state.by_goal.remove(&self.goal);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use confman_core::base::LogIndex;
    use futures_util::poll;

    use super::*;

    fn channels(waiters: &Waiters<LogIndex>) -> usize {
        waiters.lock().by_goal.len()
    }

    #[tokio::test]
    async fn a_waiter_is_woken_when_its_index_is_reached() {
        let waiters = Waiters::new(Some(LogIndex(3)));
        waiters.until(LogIndex(3)).await.unwrap();
        let (mut five, mut seven) = (pin!(waiters.until(LogIndex(5))), pin!(waiters.until(LogIndex(7))));
        assert!(poll!(&mut five).is_pending() && poll!(&mut seven).is_pending());
        waiters.reach(Some(LogIndex(4)));
        assert!(poll!(&mut five).is_pending());
        // Several entries are applied together.
        waiters.reach(Some(LogIndex(6)));
        assert!(poll!(&mut five).is_ready() && poll!(&mut seven).is_pending());
        waiters.stop();
        assert_eq!(seven.await, Err(Stopped));
        assert_eq!(waiters.until(LogIndex(8)).await, Err(Stopped));
        waiters.until(LogIndex(6)).await.unwrap();
    }

    #[tokio::test]
    async fn passing_a_goal_wakes_its_waiters() {
        let waiters = Waiters::new(Some(5));
        let (mut one, mut two) = (pin!(waiters.until(7)), pin!(waiters.until(9)));
        assert!(poll!(&mut one).is_pending() && poll!(&mut two).is_pending());
        waiters.reach(Some(6));
        assert!(poll!(&mut one).is_pending());
        waiters.reach(Some(8));
        assert!(poll!(&mut one).is_ready() && poll!(&mut two).is_pending());
    }

    #[tokio::test]
    async fn waiters_for_the_same_index_share_a_channel() {
        let waiters = Waiters::new(None);
        let mut all: Vec<_> = (0..1000).map(|_| Box::pin(waiters.until(LogIndex(9)))).collect();
        for one in &mut all {
            assert!(poll!(one).is_pending());
        }
        assert_eq!(channels(&waiters), 1);
        all.truncate(1);
        assert_eq!(channels(&waiters), 1);
        all.clear();
        assert_eq!(channels(&waiters), 0);
    }
}
