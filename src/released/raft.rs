//! The calls and types of Raft that contain commands.

use crate::base::Monotonic;
use crate::model::{Applied, Command};
use crate::raft::{ProposeError, RaftHandle};
use crate::released::convert::Convert;

crate::raft::type_config!(Command, Applied);

impl RaftHandle {
    pub fn propose(
        &self,
        command: Command,
        deadline: Monotonic,
    ) -> impl Future<Output = Result<Applied, ProposeError>> + Send + use<> {
        let proposed = self.propose_command(command.convert(), deadline);
        async move { Ok(proposed.await?.convert()) }
    }
}
