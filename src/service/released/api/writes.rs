//! The ways of a released command into the API, and from there to Raft.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::api::{self as latest, Submission, Upgrade};
use crate::base::{LogId, LogIndex, Monotonic, NodeId};
use crate::config::RaftConfig;
use crate::host::BoxFuture;
use crate::model;
use crate::model::{Credential, Grants, Missing};
use crate::raft::{Age, ChangeRequest, Changed, ProposeError, RaftHandle, ReadIndexError, Replication, Steps};
use crate::released::convert::{Convert, twin_enums};
use crate::released::encoding::errors::{forceable_text, parse_forceable};
use crate::released::model::{Applied, Command, Denial, Op};
use crate::released::raft::ChangeError;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SubmitError {
    #[error("the time of the session is too far ahead of this cluster")]
    SessionAhead,
    #[error("a secret cannot be encrypted")]
    Denied(Denial),
    #[error(transparent)]
    Write(#[from] WriteError),
}

twin_enums!(SubmitError { SessionAhead, Denied(it: convert), Write(it: convert) });

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum WriteError {
    #[error("the leader is at {leader_url}")]
    NotLeader { leader_url: String },
    #[error("there is no leader")]
    NoLeader,
    #[error("whether the write takes effect is not known")]
    OutcomeUnknown,
    #[error("too many requests are waiting")]
    Overloaded,
    #[error("{free_bytes} bytes of disk are free, less than the reserve")]
    StorageFull { free_bytes: u64 },
    #[error("the node is stopping")]
    Stopping,
    #[error("the upgrade of the cluster is not finished")]
    UpgradeInProgress,
    #[error("{0}")]
    Conflict(String),
    #[error("node {0} is not a member")]
    NoSuchMember(NodeId),
}

twin_enums!(WriteError {
    NotLeader { leader_url }, NoLeader, OutcomeUnknown, Overloaded, StorageFull { free_bytes }, Stopping,
    UpgradeInProgress, Conflict(it), NoSuchMember(it),
} to_latest {
    Self::Conflict(ref text) if let Some(refusal) = parse_forceable(text) => latest::WriteError::Forceable(refusal),
} to_released {
    Self::Forceable(refusal) => WriteError::Conflict(forceable_text(&refusal)),
});

impl Submission {
    pub fn new(op: Op, grants: &Grants, credential: Option<Credential>) -> Result<Submission, Missing> {
        Submission::checked(op.convert(), grants, credential)
    }
}

impl Upgrade {
    pub fn finish(&self) -> Op {
        self.raise_level().convert()
    }
}

pub trait Consensus: Send + Sync {
    fn propose(&self, command: Command, deadline: Monotonic) -> BoxFuture<'static, Result<Applied, ProposeError>>;
    fn change_members(
        &self,
        request: ChangeRequest,
        deadline: Monotonic,
    ) -> BoxFuture<'static, Result<Changed, ChangeError>>;
    fn read_index(&self, deadline: Monotonic) -> BoxFuture<'static, Result<LogId, ReadIndexError>>;
    fn committed(&self, deadline: Monotonic) -> BoxFuture<'static, Result<LogId, ReadIndexError>>;
    fn steps(&self, _index: LogIndex) -> Option<Steps> {
        None
    }

    fn replications(&self, _index: LogIndex) -> Vec<Replication> {
        Vec::new()
    }

    fn follow_replication(&self) {}

    fn age(&self) -> Age {
        Age::default()
    }

    fn may_serve(&self, is_caught_up: bool) -> bool {
        is_caught_up
    }

    fn config(&self) -> Option<&RaftConfig> {
        None
    }
}

/// The methods of either trait, with its types. `$inner` returns the implementation of the other one.
macro_rules! delegate_consensus {
    ($inner:ident, $command:ty, $applied:ty, $error:ty) => {
        fn propose(
            &self,
            command: $command,
            deadline: Monotonic,
        ) -> BoxFuture<'static, Result<$applied, ProposeError>> {
            let proposed = $inner(self).propose(command.convert(), deadline);
            Box::pin(async move { Ok(proposed.await?.convert()) })
        }

        fn change_members(
            &self,
            request: ChangeRequest,
            deadline: Monotonic,
        ) -> BoxFuture<'static, Result<Changed, $error>> {
            let changed = $inner(self).change_members(request, deadline);
            Box::pin(async move { changed.await.map_err(Convert::convert) })
        }

        fn read_index(&self, deadline: Monotonic) -> BoxFuture<'static, Result<LogId, ReadIndexError>> {
            $inner(self).read_index(deadline)
        }

        fn committed(&self, deadline: Monotonic) -> BoxFuture<'static, Result<LogId, ReadIndexError>> {
            $inner(self).committed(deadline)
        }

        fn steps(&self, index: LogIndex) -> Option<Steps> {
            $inner(self).steps(index)
        }

        fn replications(&self, index: LogIndex) -> Vec<Replication> {
            $inner(self).replications(index)
        }

        fn follow_replication(&self) {
            $inner(self).follow_replication()
        }

        fn age(&self) -> Age {
            $inner(self).age()
        }

        fn may_serve(&self, is_caught_up: bool) -> bool {
            $inner(self).may_serve(is_caught_up)
        }

        fn config(&self) -> Option<&RaftConfig> {
            $inner(self).config()
        }
    };
}

/// A released consensus as a current one.
pub(super) struct AsLatest(pub Arc<dyn Consensus>);

fn released(adapter: &AsLatest) -> &dyn Consensus {
    &*adapter.0
}

impl latest::Consensus for AsLatest {
    delegate_consensus!(released, model::Command, model::Applied, latest::ChangeError);
}

fn current(raft: &RaftHandle) -> &dyn latest::Consensus {
    raft
}

impl Consensus for RaftHandle {
    delegate_consensus!(current, Command, Applied, ChangeError);
}
