//! The grants of the cluster and the names of people, as this node has applied them.

use std::sync::Arc;
use std::time::Duration;

use confman_core::base::RequestId;
use confman_core::base::limits::limits;
use confman_core::model::{ClusterGrant, Grants, Op, PrincipalName, TOKEN_GRANTS_MAX, Write};
use confman_storage::keys::NamedGrant;

use super::actor::ApiHandle;
use crate::oidc::Session;
use crate::replica::{LeaderRequest, OnFollower};

limits! {
    /// How long a write waits for the name of its author to be stored. The next write tries again.
    NAME_WAIT: Duration = Duration::from_secs(1);
}

/// All that a token may do now.
pub struct TokenRights {
    pub all: Arc<Grants>,
    /// The grants of the cluster that are a part of it, oldest first.
    pub of_cluster: Vec<Arc<NamedGrant>>,
    /// The names of the further ones, which would exceed [`TOKEN_GRANTS_MAX`].
    pub ignored: Vec<String>,
}

impl ApiHandle {
    /// Adds the grants of the cluster to those of a session. Call it on the replica of group 0.
    ///
    /// The admin of any team can give grants to any claim. So too many of them do not refuse a token, and newer ones
    /// never displace older ones.
    pub fn rights_of(&self, session: &Session) -> TokenRights {
        let mut rights = TokenRights { all: session.grants.clone(), of_cluster: Vec::new(), ignored: Vec::new() };
        if session.person().values.is_empty() {
            return rights;
        }
        let view = self.shared.backend.state.view();
        let people = view.api_keys().people();
        let mut matching: Vec<_> = session.person().values.iter().flat_map(|value| people.grants_for(value)).collect();
        matching.retain(|named| !self.has_expired(&named.grant));
        matching.sort_unstable_by_key(|named| named.set_at);
        let mut all: Vec<_> = session.grants.iter().cloned().collect();
        for named in matching {
            if all.len() + named.grant.grants.iter().count() > TOKEN_GRANTS_MAX {
                rights.ignored.push(named.name.clone());
            } else {
                all.extend(named.grant.grants.iter().cloned());
                rights.of_cluster.push(named.clone());
            }
        }
        TokenRights { all: Arc::new(Grants::union(all)), ..rights }
    }

    /// Grants expire by log time, like API keys. Without a leader that stands still, and the clock of this node decides.
    pub fn has_expired(&self, grant: &ClusterGrant) -> bool {
        let backend = &self.shared.backend;
        grant.expires_at.is_some()
            && (grant.has_expired(backend.state.view().log_time())
                || (grant.has_expired(self.shared.host.clock.wall()) && backend.status.borrow().leader.is_none()))
    }

    /// Stores the name of a principal that is about to write, if it is new. A failure only leaves the old name.
    pub async fn note_name(&self, principal: &str, name: &str, request_id: &RequestId) {
        let view = self.shared.backend.state.view();
        if view.api_keys().people().name_of(principal) == Some(name) {
            return;
        }
        drop(view);
        let request = LeaderRequest {
            operation: Write::from(Op::set_resource(principal, None, &PrincipalName(name.to_owned()))),
            actor: principal.to_owned(),
            request_id: request_id.clone(),
            on_follower: OnFollower::Forward,
            trace: None,
        };
        let host = &self.shared.host;
        host.until(host.clock.now().after(NAME_WAIT.get()), self.write(request)).await;
    }
}
