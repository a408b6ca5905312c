//! How recent the state of a read must be, and the wait for that state.

use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

use confman_consensus::raft::{Age, ReadIndexError};
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, Level, LogId, Monotonic};
use confman_storage::keys::StateView;

use super::ReadError;
use super::cursor::Cursor;
use super::past::Moment;
use crate::replica::WriteError;
use crate::replica::actor::ApiHandle;

limits! {
    /// How long this node waits for a version before it asks the leader whether the version exists. A follower rarely
    /// lags by more than this.
    BEHIND_BRIEFLY: Duration = Duration::from_millis(20);
    /// How long a write waits for a starting node to learn the format level, and how often it looks.
    LEVEL_WAIT: Duration = Duration::from_millis(1500);
    LEVEL_PAUSE: Duration = Duration::from_millis(20);
}

/// The requirements of a read on the state. The read waits until all of them are met.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Freshness<'a> {
    /// The state must include this revision. Without it, a read that is not linearizable is eventual.
    pub min_version: Option<LogId>,
    /// The state must include all writes that any node acknowledged before the read arrived.
    pub linearizable: bool,
    /// The cursor returned with the previous page. The state must include the revision of that page.
    pub cursor: Option<&'a str>,
    /// The state must include these moments. A diff has two, other reads have at most one.
    pub moments: [Option<Moment>; 2],
    /// How long the read may wait. Defaults to the read timeout, which is also the maximum.
    pub timeout: Option<Duration>,
}

impl ApiHandle {
    /// Waits until this node's state meets the requirements. A read that begins afterwards does not wait again.
    pub async fn fresh(&self, freshness: &Freshness<'_>) -> Result<(), ReadError> {
        self.readable()?;
        let longest = self.read_deadline();
        let deadline = match freshness.timeout {
            Some(timeout) => longest.min(self.shared.host.clock.now().after(timeout)),
            None => longest,
        };
        if freshness.linearizable {
            self.shared.backend.consensus.read_index(deadline).await?;
        }
        if let Some(version) = freshness.min_version {
            Box::pin(self.view_with(version, deadline)).await?;
        }
        let Some(cursor) = freshness.cursor else {
            for moment in freshness.moments.into_iter().flatten() {
                Box::pin(self.as_of(moment, deadline)).await?;
            }
            return Ok(());
        };
        // The cursor contains the revisions of its moments. Other errors in the cursor are reported when it is opened.
        match Cursor::unproven_revision(cursor) {
            Some(revision) => match Box::pin(self.view_with(revision, deadline)).await {
                Err(error @ ReadError::VersionNotReached(_)) => Err(error),
                _ => Ok(()),
            },
            None => Ok(()),
        }
    }

    /// How long ago this replica was last sure to be current.
    pub fn age(&self) -> Age {
        self.shared.backend.consensus.age()
    }

    /// The URL of the leader, if another node leads.
    pub fn leader_elsewhere(&self) -> Option<String> {
        let status = self.shared.backend.status.borrow();
        let (leader, member) = status.leader_member()?;
        (leader != self.shared.identity.node).then(|| member.url.clone())
    }

    /// The deadline of a read that begins now.
    pub(crate) fn read_deadline(&self) -> Monotonic {
        self.shared.host.clock.now().after(self.shared.read_timeout)
    }

    /// The newest view, once it includes `version`.
    pub(crate) async fn view_with(&self, version: LogId, deadline: Monotonic) -> Result<StateView, ReadError> {
        let is_plain = version.group() == GroupId::MAIN && self.identity().group == GroupId::MAIN;
        let version = if is_plain { version } else { Box::pin(self.own_version(version, deadline)).await? };
        loop {
            let view = self.view()?;
            if view.applied().is_some_and(|applied| applied.index >= version.index) {
                let term = self.look(&view, move |view| Ok(view.term_at(version.index)?)).await?;
                return if term == Some(version.term) { Ok(view) } else { Err(ReadError::UnknownVersion(version)) };
            }
            // Drop the view before the wait, because a view keeps all superseded rows.
            drop(view);
            Box::pin(self.reach_version(version, deadline)).await?;
        }
    }

    /// The log id of a version. Fails if that cannot be in the history of this group.
    async fn own_version(&self, version: LogId, deadline: Monotonic) -> Result<LogId, ReadError> {
        let group = self.identity().group;
        let is_unknown = || group == GroupId::MAIN && !self.shared.backend.state.view().registry().has(version.group());
        if is_unknown() {
            // This node may not have applied the split yet.
            self.shared.backend.consensus.read_index(deadline).await?;
            if is_unknown() {
                return Err(ReadError::UnknownVersion(version));
            }
        }
        let registry = self.view()?.registry().clone();
        if registry.is_in_history(group, version) {
            Ok(registry.resolve(version))
        } else {
            Err(ReadError::OtherGroup { revision: version, group })
        }
    }

    /// Waits until this node has applied the version's index. Fails early if nothing was ever committed at that index.
    async fn reach_version(&self, version: LogId, deadline: Monotonic) -> Result<(), ReadError> {
        let mut applied = pin!(self.shared.backend.state.wait_applied(version.index));
        let mut beyond = pin!(self.is_beyond_the_log(version, deadline));
        let reached = poll_fn(|cx| match applied.as_mut().poll(cx) {
            Poll::Ready(true) => Poll::Ready(Ok(())),
            Poll::Ready(false) => Poll::Ready(Err(ReadError::Stopping)),
            Poll::Pending => beyond.as_mut().poll(cx).map(|()| Err(ReadError::UnknownVersion(version))),
        });
        self.shared.host.until(deadline, reached).await.unwrap_or(Err(ReadError::VersionNotReached(version)))
    }

    /// Completes if the version's index is greater than the last committed index. Clients only learn committed
    /// versions. So such a version belongs to another history, which ended when a backup was restored.
    async fn is_beyond_the_log(&self, version: LogId, deadline: Monotonic) {
        self.shared.host.sleep(BEHIND_BRIEFLY.get()).await;
        match self.shared.backend.consensus.committed(deadline).await {
            Ok(last) if last.index < version.index => {}
            // The version may exist: keep waiting.
            Ok(_) | Err(_) => std::future::pending().await,
        }
    }

    /// Waits until this replica has applied everything that the group has committed.
    pub async fn catch_up(&self) -> Result<(), WriteError> {
        self.fresh(&Freshness { linearizable: true, ..Freshness::default() }).await.map_err(|_| WriteError::NoLeader)
    }

    /// The format level of the cluster, by the state of this replica.
    pub fn level(&self) -> Level {
        self.shared.backend.state.view().level()
    }

    /// Like [`Self::level`], but waits while this node starts. A new member has level 1 until it gets the state.
    pub(crate) async fn known_level(&self) -> Result<Level, WriteError> {
        let host = &self.shared.host;
        let deadline = host.clock.now().after(LEVEL_WAIT.get());
        loop {
            let has_started = self.shared.backend.status.borrow().caught_up && self.is_initialized();
            let level = self.level();
            // The request may have been admitted before the node had a state, and could see that its level is outdated.
            if (has_started && level >= Level::OLDEST_SERVED) || level >= self.identity().newest_level {
                return Ok(level);
            }
            if host.clock.now() >= deadline {
                return Err(WriteError::NoLeader);
            }
            host.sleep(LEVEL_PAUSE.get()).await;
        }
    }

    /// Whether the group has reached a format level, even if this replica lags.
    pub async fn has_level(&self, level: Level) -> Result<bool, ReadError> {
        if self.view()?.level() < level {
            Box::pin(self.fresh(&Freshness { linearizable: true, ..Freshness::default() })).await?;
        }
        Ok(self.view()?.level() >= level)
    }
}

impl From<ReadIndexError> for ReadError {
    fn from(error: ReadIndexError) -> ReadError {
        match error {
            ReadIndexError::NoLeader => ReadError::NoLeader,
            ReadIndexError::NotApplied { at } => ReadError::VersionNotReached(at),
            ReadIndexError::Overloaded => ReadError::Overloaded,
            ReadIndexError::Stopped => ReadError::Stopping,
        }
    }
}
