//! What a watch needs of a replica. `routing/changes.rs` has the watches themselves.

use confman_core::base::LogId;
use confman_storage::watch::Ended;

use super::ReadError;
use super::past::kept;
use crate::replica::actor::ApiHandle;

impl ApiHandle {
    /// The last applied entry, once this replica has applied `from`. Fails if history no longer has that revision.
    pub(crate) async fn applied_for_watch(&self, from: Option<LogId>) -> Result<LogId, ReadError> {
        let view = match from {
            Some(from) => kept(self.view_with(from, self.read_deadline()).await?, from)?.0,
            None => self.view()?,
        };
        Ok(view.applied().unwrap_or_default())
    }

    /// Returns an error if this node no longer receives new changes. Watches check this periodically.
    pub fn may_watch(&self) -> Result<(), ReadError> {
        self.readable()
    }
}

impl From<Ended> for ReadError {
    fn from(ended: Ended) -> ReadError {
        match ended {
            Ended::Compacted { oldest, current } => ReadError::Compacted { oldest, current },
            Ended::Stopped => ReadError::Stopping,
            Ended::Unavailable(group) => ReadError::GroupUnavailable(group),
            Ended::Failed(error) => error.into(),
        }
    }
}

#[cfg(test)]
mod tests {
    use confman_core::host::StoreError;

    use super::*;

    #[test]
    fn a_store_that_is_opened_again_is_no_failure_to_who_watches() {
        let closed = StoreError::closed("state-0-1", "it is being opened again");
        assert!(matches!(ReadError::from(Ended::Failed(closed)), ReadError::StoreClosed));
        let damaged = StoreError::new("state-0-1", "a checksum does not match");
        assert!(matches!(ReadError::from(Ended::Failed(damaged)), ReadError::Failed(_)));
    }
}
