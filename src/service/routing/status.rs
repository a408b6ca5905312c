//! Whether this node is ready in all its groups, and what a split would move.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use confman_consensus::raft::Staleness;
use confman_core::host::Work;
use confman_core::model::{Grants, Role, Take, obstacle_to_split};
use confman_storage::apply::model_view;
use confman_storage::keys::split::SplitPreview;

use super::locator::Locator;
use crate::replica::{ApiHandle, ReadError, Readiness};

/// Says whether this node is ready in all groups, and previews splits.
pub struct GroupStatus {
    groups: Arc<Locator>,
    has_caught_up: AtomicBool,
}

impl GroupStatus {
    pub(crate) fn new(groups: &Arc<Locator>) -> Arc<GroupStatus> {
        Arc::new(GroupStatus { groups: groups.clone(), has_caught_up: AtomicBool::default() })
    }

    /// What a split would move, or the reason why it would be refused.
    pub async fn preview(&self, take: Take) -> Result<Result<SplitPreview, String>, ReadError> {
        let view = self.groups.main().view()?;
        let read = move || {
            let quotas = view.quotas(&Grants::everywhere(Role::Reader))?.into_iter().map(|quota| quota.prefix);
            match view.registry().plan(&take, &quotas.collect::<Vec<_>>()) {
                Ok((group, routes)) => match obstacle_to_split(&model_view(&view), &routes, group)? {
                    Some(why) => Ok(Err(why)),
                    None => Ok(Ok(view.preview_split(&routes, group)?)),
                },
                Err(why) => Ok(Err(why)),
            }
        };
        self.groups.host().offload(Work::Read, read).await
    }

    /// Like [`ApiHandle::ready`]. After its start, a node must also have caught up in each group in which it votes:
    /// otherwise a rolling restart could stop a second voter too early. A group without a majority does not count.
    pub fn ready(&self) -> Readiness {
        let readiness = self.groups.main().ready();
        let has_caught_up = &self.has_caught_up;
        if matches!(readiness, Readiness::Ready { .. }) && !has_caught_up.load(Ordering::Relaxed) {
            let is_stranded = |group| {
                let replica = self.groups.replica(group);
                replica.is_some_and(|replica| replica.shared.backend.status.borrow().is_stranded)
            };
            let has_started = |replica: ApiHandle| {
                replica.members().caught_up
                    && replica.age().staleness != Staleness::Unconfirmed
                    && replica.outdated_level().is_none()
            };
            let lags = |group| {
                self.groups.is_staying_voter(group)
                    && !self.groups.readable(group).is_some_and(has_started)
                    && !is_stranded(group)
            };
            if self.groups.registry().ids().any(lags) {
                return Readiness::NotCaughtUp;
            }
            has_caught_up.store(true, Ordering::Relaxed);
        }
        readiness
    }
}
