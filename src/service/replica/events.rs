//! Records what operators do to the cluster.

use std::time::Duration;

use confman_core::base::RequestId;
use confman_core::base::limits::limits;
use confman_core::model::{Action, ClusterEvent, Key, Op, Write};

use super::actor::ApiHandle;
use crate::replica::{LeaderRequest, OnFollower};

limits! {
    /// How long a request waits for its audit event. Operators must be able to work while the cluster cannot write.
    RECORD_WAIT_MAX: Duration = Duration::from_secs(1);
}

impl ApiHandle {
    /// Appends an event to the audit log, or logs it if the cluster cannot write. Call it on the replica of group 0. A
    /// slow write continues after this has returned.
    pub async fn record(&self, event: ClusterEvent, actor: &str, request_id: &RequestId) {
        let request = LeaderRequest {
            operation: Write::from(Op::from(event.clone())),
            actor: actor.to_owned(),
            request_id: request_id.clone(),
            on_follower: OnFollower::Forward,
            trace: None,
        };
        let host = &self.shared.host;
        let (sender, result) = tokio::sync::oneshot::channel();
        let api = self.clone();
        host.spawn("cluster-event", async move { drop(sender.send(api.write_event(request).await)) });
        let why = match host.until(host.clock.now().after(RECORD_WAIT_MAX.get()), result).await {
            Some(Ok(Ok(()))) => return,
            Some(Ok(Err(why))) => why,
            Some(Err(_)) | None => "the cluster has not written it yet".to_owned(),
        };
        tracing::warn!(
            action = Action::from(event.action).as_str(),
            actor,
            request_id = request_id.as_str(),
            key = event.key.as_ref().map(Key::as_str),
            detail = event.detail,
            why,
            "the audit log may lack this event"
        );
    }

    async fn write_event(&self, request: LeaderRequest<Write>) -> Result<(), String> {
        self.write(request).await.map(drop).map_err(|error| error.to_string())
    }
}
