//! The cluster gets no requests, until its nodes have removed all that they no longer need.

use super::checked::{Checked, needs};
use super::stage::Stage;
use crate::laws::{leftovers, renames};
use crate::probes::{check_leftovers, eventually};
use crate::schedule::Expect;

pub(super) async fn play(stage: &mut Stage) -> Checked {
    needs(stage.schedule().expect == Expect::Holds, "disks without damage")?;
    let cluster = &stage.cluster;
    let members = cluster.members();
    let kept = stage.schedule().knobs.log_entries_kept;
    let is_tidy = || members.iter().try_for_each(|node| check_leftovers(cluster, *node, kept));
    eventually(&stage.laws, leftovers::NAME, is_tidy).await?;
    let is_synced = || members.iter().try_for_each(|node| renames::check(*node, &cluster.world().disk(*node)));
    Ok(eventually(&stage.laws, renames::NAME, is_synced).await?)
}
