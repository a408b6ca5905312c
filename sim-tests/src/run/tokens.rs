//! The end of the outages of the identity providers.

use std::time::Duration;

use serde_json::json;

use super::Course;
use crate::cluster::Cluster;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::laws::{served, tokens};
use crate::plain::Plain;
use crate::probes::Stopped;
use crate::runtime::{elapsed, sleep};
use crate::tokens::{header, signing_key, token};

const PLACE: Place = FIRST_CLIENT + 957;
const PAUSE: Duration = Duration::from_secs(1);

impl Course {
    /// A node that has failed to fetch the keys hands over its leadership. A token with a new key makes it fetch again.
    pub(super) async fn fetches_keys_again(&self, cluster: &Cluster) -> Result<(), Stopped> {
        let give_up_at = elapsed() + served::WITHIN;
        let issuer = &cluster.world().issuer;
        let lacking = || cluster.members().into_iter().filter(|node| !issuer.failed_providers(*node).is_empty());
        while let Some(first) = lacking().next() {
            if elapsed() > give_up_at {
                self.laws.judge(elapsed(), tokens::NAME, Err(format!("node {first} does not fetch the keys again")));
                return Err(Stopped::Violation);
            }
            let key = signing_key(elapsed()) + 2;
            for node in lacking() {
                for provider in issuer.failed_providers(node) {
                    let token = token(&header(key), key, &json!({ "iss": provider.url }));
                    Plain::get("/api/v1/me").send(cluster, PLACE, node, &token).await;
                }
            }
            sleep(PAUSE).await;
        }
        self.stop_if_violated()
    }
}
