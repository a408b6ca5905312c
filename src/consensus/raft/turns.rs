//! Keeps the order of requests that run in tasks of their own.

use std::pin::pin;
use std::sync::Mutex;

use futures_util::future::poll_immediate;
use tokio::sync::oneshot;

/// Gives out turns. It keeps the end of the last one. Each request has its own task, so it has a lock.
#[derive(Default)]
pub(super) struct Turns(Mutex<Option<oneshot::Receiver<()>>>);

pub(super) struct Turn {
    previous: Option<oneshot::Receiver<()>>,
    /// Dropped at the end of the turn.
    own: oneshot::Sender<()>,
}

impl Turns {
    pub fn next(&self) -> Turn {
        let (own, end) = oneshot::channel();
        Turn { previous: self.0.lock().expect("no holder of this lock can panic").replace(end), own }
    }
}

impl Turn {
    /// Begins `work` after that of the previous turn has begun. Then both run at the same time.
    pub async fn begin<T>(self, work: impl Future<Output = T>) -> T {
        if let Some(previous) = self.previous {
            previous.await.ok();
        }
        let mut work = pin!(work);
        let done = poll_immediate(work.as_mut()).await;
        drop(self.own);
        match done {
            Some(done) => done,
            None => work.await,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn work_begins_in_the_order_of_its_turns_and_does_not_wait_for_its_end() {
        let (turns, steps) = (Turns::default(), Mutex::new(Vec::new()));
        let (first, second, (finish, finished)) = (turns.next(), turns.next(), oneshot::channel());
        let second = second.begin(async {
            steps.lock().unwrap().push(2);
            finish.send(()).unwrap();
        });
        let first = first.begin(async {
            steps.lock().unwrap().push(1);
            finished.await.unwrap();
        });
        futures_util::future::join(second, first).await;
        assert_eq!(*steps.lock().unwrap(), [1, 2]);
    }
}
