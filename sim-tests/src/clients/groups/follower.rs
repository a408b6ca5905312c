//! A watcher that often continues on another node, from the position that its client reports.

use std::time::Duration;

use confman::base::LogId;
use confman::client::{Consistency, Error};
use rand::RngExt;
use rand::rngs::StdRng;

use super::Users;
use crate::laws::groups::{Followed, SEAM};
use crate::runtime::{elapsed, sleep, within};
use crate::seed::stream;

pub struct Follower {
    users: Users,
    number: u64,
    rng: StdRng,
    /// `None` after its history was removed.
    position: Option<String>,
    current: Followed,
    earlier: Vec<Followed>,
}

impl Follower {
    /// Watches from a revision before the first write.
    pub fn new(users: Users, number: u64, namespace: Option<&'static str>, from: LogId) -> Follower {
        let rng = stream(users.cluster.world().seed, &format!("client/{number}/follower"));
        let current = Followed { namespace, is_last: true, ..Followed::default() };
        Follower { users, number, rng, position: Some(from.to_string()), current, earlier: Vec::new() }
    }

    /// Watches until the writers end.
    pub async fn run(mut self) -> Follower {
        while !self.users.seen().is_over {
            let most = self.rng.random_range(1..40);
            self.listen(most, Duration::from_secs(2)).await;
            // Sometimes it misses a whole split.
            let pause_ms = if self.rng.random_bool(0.2) { 2_000 } else { 20 };
            sleep(Duration::from_millis(self.rng.random_range(1..pause_ms))).await;
        }
        self
    }

    /// Watches until it has all writes, and checks what it has received.
    pub async fn finish(mut self, deadline: Duration) -> Result<(), String> {
        let ledger = self.users.seen().ledger.clone();
        self.earlier.iter().try_for_each(|followed| ledger.check_watch(followed))?;
        let mut checked = ledger.check_watch(&self.current);
        while checked.is_err() && elapsed() < deadline {
            self.listen(usize::MAX, Duration::from_millis(300)).await;
            sleep(Duration::from_millis(1)).await;
            checked = ledger.check_watch(&self.current);
        }
        checked
    }

    /// Receives messages through one client.
    async fn listen(&mut self, most: usize, silence_max: Duration) {
        let client = self.users.client(self.number, Consistency::Session, &mut self.rng);
        let listened: Result<(), Error> = async {
            let mut watch = client.watch(self.current.namespace, "", self.position.as_deref()).await?;
            if self.position.is_none() {
                // A write in progress may be before the position or after it.
                self.current.from =
                    self.users.seen().ledger.counts().into_iter().map(|(writer, count)| (writer, count + 1)).collect();
            }
            self.position = Some(watch.position().to_owned());
            for _ in 0..most {
                let message = within(silence_max, watch.next()).await.transpose()?;
                self.position = Some(watch.position().to_owned());
                let Some(message) = message else { break };
                self.current.messages.push(message);
                self.users.count("revisions watched");
            }
            Ok(())
        }
        .await;
        if listened.as_ref().is_err_and(|error| error.oldest().is_some()) {
            let next = Followed { namespace: self.current.namespace, is_last: true, ..Followed::default() };
            self.earlier.push(Followed { is_last: false, ..std::mem::replace(&mut self.current, next) });
            self.position = None;
        }
        self.users.accept(SEAM, listened);
    }
}
