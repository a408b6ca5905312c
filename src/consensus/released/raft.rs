//! The calls and types of Raft with released commands and errors.

use serde::{Deserialize, Serialize};

use crate::base::{Monotonic, NodeId};
use crate::raft::{self as latest, ChangeRequest, Changed, ProposeError, RaftHandle};
use crate::released::convert::{Convert, twin_enums};
use crate::released::encoding::{forceable_text, parse_forceable};
use crate::released::model::{Applied, Command};

crate::raft::type_config!(Command, Applied);

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum ChangeError {
    #[error("this node is not the leader")]
    NotLeader,
    #[error("{0}")]
    Conflict(String),
    #[error("node {0} is not a member")]
    NoSuchMember(NodeId),
    #[error("the outcome of the change is unknown")]
    OutcomeUnknown,
}

twin_enums!(ChangeError {
    NotLeader, Conflict(it), NoSuchMember(it), OutcomeUnknown,
} to_latest {
    Self::Conflict(ref text) if let Some(refusal) = parse_forceable(text) => latest::ChangeError::Forceable(refusal),
} to_released {
    Self::Forceable(refusal) => ChangeError::Conflict(forceable_text(&refusal)),
});

impl RaftHandle {
    pub async fn change_members(&self, request: ChangeRequest, deadline: Monotonic) -> Result<Changed, ChangeError> {
        self.change_membership(request, deadline).await.map_err(Convert::convert)
    }

    pub fn propose(
        &self,
        command: Command,
        deadline: Monotonic,
    ) -> impl Future<Output = Result<Applied, ProposeError>> + Send + use<> {
        let proposed = self.propose_command(command.convert(), deadline);
        async move { Ok(proposed.await?.convert()) }
    }
}
