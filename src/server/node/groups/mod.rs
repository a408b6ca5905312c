//! The replicas of all groups other than group 0. The registry says what should be, and these tasks make it so. They
//! keep no state of their own, so any node can fail between any two steps.
//!
//! | file | content |
//! |---|---|
//! | `replica` | on each node: creates, runs and deletes its replica of a group |
//! | `record` | the file that says which of these a node has done |
//! | `fetch` | gives the state of a group to a voter that was away during the split |
//! | `scope` | ends all tasks of a replica |
//! | `split` | on the leader of group 0: advances a split |
//! | `placement` | on the leader of each other group: changes its members |

mod fetch;
mod placement;
mod record;
mod replica;
mod scope;
mod split;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use confman_consensus::peer::PeerHandle;
use confman_consensus::raft::RaftHandle;
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, RequestId};
use confman_core::config::NodeConfig;
use confman_core::host::{Host, Traces};
use confman_core::model::{Applied, GroupOp, Op, Outcome, Write};
use confman_service::features::Services;
use confman_service::replica::{LeaderRequest, OnFollower};
use confman_storage::apply::{ApplyHandle, GroupSignals};
use openraft::AsyncRuntime;
use rand::RngExt;
pub use record::ReplicaRecord;
pub(super) use scope::Scope;
use tracing::Instrument;

use super::replica::Replica;
use super::served::Served;

limits! {
    /// How often the tasks look at what changes without the registry, like the leader of a group.
    CHECK_INTERVAL: Duration = Duration::from_millis(500);
}

/// What the tasks of all groups share.
pub(super) struct Context {
    pub host: Host,
    pub config: NodeConfig,
    pub services: Arc<Services>,
    /// The state of group 0.
    pub main: ApplyHandle,
    pub signals: GroupSignals,
    pub peers: PeerHandle,
    pub replicas: Replicas,
    pub journal: super::Journal,
    pub traces: Option<Arc<dyn Traces>>,
    pub served: Served,
    pub reclaiming: super::reclaimer::Turns,
}

/// The running replicas of the other groups. Cheap to clone. Each frame needs a look-up, which a lock makes cheaper than a
/// message would.
#[derive(Clone, Default)]
pub(super) struct Replicas(Arc<Mutex<BTreeMap<GroupId, Arc<Replica>>>>);

impl Replicas {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<GroupId, Arc<Replica>>> {
        self.0.lock().expect("nothing panics while it holds this lock")
    }

    pub fn get(&self, group: GroupId) -> Option<Arc<Replica>> {
        self.lock().get(&group).cloned()
    }

    pub fn all(&self) -> Vec<Arc<Replica>> {
        self.lock().values().cloned().collect()
    }
}

/// Starts the tasks for each group in the registry. Does nothing before the first split.
pub(super) async fn run<R: AsyncRuntime>(context: Context, main: RaftHandle) {
    let (context, mut started) = (Arc::new(context), GroupId::MAIN);
    let first_split = context.services.groups.registry_changed();
    if context.services.groups.registry().is_unused() {
        first_split.await;
    }
    main.share_heartbeats().await;
    let span = |group| scope::span(context.config.node, group);
    context.host.spawn("splits", split::run(context.clone()).instrument(span(GroupId::MAIN)));
    loop {
        let pause = context.next_check();
        while started < context.services.groups.registry().last_group {
            started.0 += 1;
            context.host.spawn("replica", replica::run::<R>(context.clone(), started).instrument(span(started)));
        }
        context.services.transport.expire_streams();
        pause.await;
    }
}

impl Context {
    /// Completes at the first change of the registry after this call, or within [`CHECK_INTERVAL`].
    fn next_check(&self) -> impl Future<Output = ()> + Send {
        let changed = self.services.groups.registry_changed();
        async {
            self.host.until(self.host.clock.now().next_multiple(CHECK_INTERVAL.get()), changed).await;
        }
    }

    /// A request of the node itself.
    fn request<T>(&self, operation: T) -> LeaderRequest<T> {
        let request_id = RequestId::from_random(self.host.entropy.fork("groups").random());
        LeaderRequest {
            operation,
            actor: "confman".to_owned(),
            request_id,
            on_follower: OnFollower::Forward,
            trace: None,
        }
    }

    /// Changes the registry. Returns whether that is known to have worked.
    async fn change_registry(&self, request: LeaderRequest<GroupOp>) -> bool {
        let what = request.operation.to_string();
        let why = match self.services.main().write(request.map(|op| Write::from(Op::from(op)))).await {
            Ok(Applied { outcome: Outcome::GroupRefused(why), .. }) => why,
            Ok(_) => return true,
            Err(error) => error.to_string(),
        };
        tracing::debug!(why, "cannot {what} yet");
        false
    }
}
