//! A watcher that often continues on another node, from the position that its client reports. A patient one instead
//! keeps its requests open, also across splits.

use std::pin::pin;
use std::time::Duration;

use confman::base::LogId;
use confman::client::{Consistency, Error};
use futures_util::future::{Either, select};
use rand::RngExt;
use rand::rngs::StdRng;

use super::Users;
use crate::clients::words::{begin_operation, end_operation};
use crate::laws::groups::{Followed, SEAM};
use crate::runtime::{elapsed, sleep};
use crate::seed::stream;

/// How long a patient watcher waits for missing writes at the end. Longer than a long poll of the client.
const LAST_WAIT: Duration = Duration::from_secs(40);

pub struct Follower {
    users: Users,
    number: u64,
    rng: StdRng,
    watches: u64,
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
        Follower { users, number, rng, watches: 0, position: Some(from.to_string()), current, earlier: Vec::new() }
    }

    /// Watches until the writers end.
    pub async fn run(mut self) -> Follower {
        let is_patient = self.rng.random_bool(0.3);
        while !self.users.seen().is_over {
            let most = if is_patient { usize::MAX } else { self.rng.random_range(1..40) };
            self.listen(most, (!is_patient).then_some(Duration::from_secs(2))).await;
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
            self.listen(usize::MAX, Some(Duration::from_millis(300))).await;
            sleep(Duration::from_millis(1)).await;
            checked = ledger.check_watch(&self.current);
        }
        checked
    }

    /// Ends after `silence_max`. Without that, when the writers have ended and nothing is missing.
    async fn silence(&self, silence_max: Option<Duration>) {
        if let Some(silence_max) = silence_max {
            return sleep(silence_max).await;
        }
        let mut waited = Duration::ZERO;
        loop {
            let pause = Duration::from_millis(300);
            sleep(pause).await;
            let seen = self.users.seen();
            if seen.is_over {
                waited += pause;
                if waited >= LAST_WAIT || seen.ledger.check_watch(&self.current).is_ok() {
                    return;
                }
            }
        }
    }

    /// Receives messages through one client.
    async fn listen(&mut self, most: usize, silence_max: Option<Duration>) {
        let client = self.users.client(self.number, Consistency::Session, &mut self.rng);
        let (trace, received) = (self.users.cluster.world().trace.clone(), self.current.messages.len());
        self.watches += 1;
        let (id, namespace) = (format!("f{}-{}", self.number, self.watches), self.current.namespace.unwrap_or("*"));
        let from = self.position.as_deref().unwrap_or("now");
        begin_operation(&trace, self.number, &id, None, "watch", format_args!("watch {namespace} from {from}"));
        let listened: Result<(), Error> = async {
            let mut watch = client.watch(self.current.namespace, "", self.position.as_deref()).await?;
            if self.position.is_none() {
                // A write in progress may be before the position or after it.
                self.current.from =
                    self.users.seen().ledger.counts().into_iter().map(|(writer, count)| (writer, count + 1)).collect();
            }
            self.position = Some(watch.position().to_owned());
            for _ in 0..most {
                let message = match select(pin!(watch.next()), pin!(self.silence(silence_max))).await {
                    Either::Left((message, _)) => Some(message?),
                    Either::Right(_) => None,
                };
                self.position = Some(watch.position().to_owned());
                let Some(message) = message else { break };
                self.current.messages.push(message);
                self.users.count("revisions watched");
            }
            Ok(())
        }
        .await;
        let (received, outcome) =
            (self.current.messages.len() - received, if listened.is_ok() { "heard" } else { "refused" });
        end_operation(&trace, self.number, &id, None, outcome, format_args!("{received} revisions"));
        if listened.as_ref().is_err_and(|error| error.oldest().is_some()) {
            let next = Followed { namespace: self.current.namespace, is_last: true, ..Followed::default() };
            self.earlier.push(Followed { is_last: false, ..std::mem::replace(&mut self.current, next) });
            self.position = None;
        }
        self.users.accept(SEAM, listened);
    }
}
