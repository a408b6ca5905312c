//! All nodes lose power at once. The run reads their whole state before and after that.

use std::time::Duration;

use super::checked::Checked;
use super::stage::{CAUSE, Stage};
use crate::runtime::sleep;
use crate::world::Stop;

pub(super) async fn play(stage: &mut Stage) -> Checked {
    let nodes = stage.cluster.world().nodes();
    for node in &nodes {
        stage.keep_down(*node, Stop::PowerLoss);
    }
    sleep(Duration::from_millis(100)).await;
    for node in nodes {
        stage.cluster.end_outage(node, CAUSE);
    }
    stage.serves().await
}
