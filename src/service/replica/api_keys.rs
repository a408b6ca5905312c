//! The API keys of the cluster, as this node has applied them.

use std::sync::Arc;
use std::time::Duration;

use confman_consensus::raft::RaftRole;
use confman_core::base::limits::limits;
use confman_core::model::{ApiKeyState, SecretHash};
use confman_storage::keys::ApiKeys;

use super::actor::ApiHandle;
use super::read::{ReadAnswer, ReadError};

limits! {
    /// How often the leader looks for an API key that has expired: keys outlive their time by about this much.
    EXPIRE_EVERY: Duration = Duration::from_secs(1);
    /// How long one attempt to advance log time may take.
    ADVANCE_WAIT: Duration = Duration::from_secs(5);
}

impl ApiHandle {
    /// The API key of the cluster that has this secret, if the secret is known to be valid.
    pub fn api_key(&self, secret: &SecretHash) -> Option<Arc<ApiKeyState>> {
        let view = self.shared.backend.state.view();
        let key = view.api_keys().authenticate(secret, view.log_time())?;
        // Without a leader, log time stands still.
        let may_have_ended =
            !key.accepts(secret, self.shared.host.clock.wall()) && self.shared.backend.status.borrow().leader.is_none();
        (!may_have_ended).then(|| key.clone())
    }

    /// All API keys of the cluster.
    pub fn api_keys(&self) -> Result<ReadAnswer<ApiKeys>, ReadError> {
        let view = self.view()?;
        Ok(ReadAnswer { applied: view.applied(), value: view.api_keys().clone() })
    }

    /// Lets API keys expire where nobody writes, for as long as the node runs. They expire by log time, so that all
    /// nodes agree, and log time advances only with writes. So the leader adds one when a key is due.
    pub async fn expire_api_keys(self) {
        let host = &self.shared.host;
        loop {
            host.sleep(EXPIRE_EVERY.get()).await;
            if self.shared.backend.status.borrow().role != RaftRole::Leader {
                continue;
            }
            let state = &self.shared.backend.state;
            let view = state.view();
            let due = view.api_keys().next_end(view.log_time()).filter(|end| *end <= host.clock.wall());
            // Drop the view before the wait, because a view keeps all superseded rows.
            drop(view);
            if let Some(end) = due {
                let _waiter = self.shared.log_time.wait(end);
                host.until(host.clock.now().after(ADVANCE_WAIT.get()), state.wait_log_time(end)).await;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use confman_core::base::{RequestId, WallTime};
    use confman_core::model::{ApiKeyName, Grants, NewApiKey, Op, Role};

    use super::*;
    use crate::testing::{LOG_TIME, World};

    #[test]
    fn a_key_expires_on_an_idle_cluster() {
        let world = World::new();
        let node = world.node(1);
        let end = LOG_TIME.after(Duration::from_secs(60));
        let new = NewApiKey {
            name: ApiKeyName::parse("ci").expect("a name"),
            principal: "ci".to_owned(),
            grants: Grants::everywhere(Role::Reader),
            expires_at: Some(end),
            secret: [1; 32],
        };
        node.state.apply(Op::CreateApiKey(Box::new(new)), "boss".to_owned(), RequestId::default());
        let host = node.host.clone();
        host.spawn("expire", Box::pin(node.api.clone().expire_api_keys()));
        let applied_after = |seconds| {
            let host = node.host.clone();
            world.run(async move { host.sleep(Duration::from_secs(seconds)).await });
            node.state.applied()
        };
        let created = node.state.applied();
        assert_eq!(applied_after(58), created, "it is not due");
        // Here, a tick advances log time by a millisecond.
        node.state.set_log_time(WallTime(end.0 - 2));
        assert!(node.api.api_key(&[1; 32]).is_some());
        let expired = applied_after(4);
        assert!(expired > created && node.api.api_key(&[1; 32]).is_none());
        assert_eq!(applied_after(60), expired, "there is nothing more to wait for");
    }
}
