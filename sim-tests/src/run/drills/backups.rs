//! Files that are not a whole backup. An operator can make them from real ones.

use bytes::Bytes;

use super::{Drill, SECOND};
use crate::clients::Plain;
use crate::run::checks::{Checked, require};
use crate::run::operator::stage;
use crate::runtime::sleep;
use crate::world::{RESTORED, Stop};

/// Each section of a backup begins with the same bytes.
const MAGIC_BYTES: usize = 8;

pub(super) async fn backup(d: &Drill) -> Checked<Bytes> {
    Ok(d.raw(1, Plain::get("/api/v1/backup")).await?.into_body())
}

/// Each is refused with its reason, and no node starts on what is left of it. The cluster has two groups.
pub(super) async fn wrong_backups(d: &mut Drill, before_the_split: Bytes) -> Checked {
    let whole = backup(d).await?;
    let second = memchr::memmem::find(&whole[1..], &whole[..MAGIC_BYTES]).ok_or("the backup has one group")? + 1;
    let ((main, other), anywhere) = (whole.split_at(second), d.pick(MAGIC_BYTES..whole.len()));
    let mut flipped = whole.to_vec();
    flipped[anywhere] ^= 1;
    let (world, restored) = (d.cluster.world(), d.cluster.another());
    for (file, reason) in [
        (main.to_vec(), "lacks group 1"),
        (other.to_vec(), "lacks group 0"),
        ([&before_the_split, other].concat(), "do not belong together"),
        ([other, main].concat(), "follows one of group 1"),
        ([main, main, other].concat(), "follows one of group 0"),
        (whole[..anywhere].to_vec(), ""),
        (flipped, "is damaged"),
    ] {
        let staged = stage(world, file.into()).await;
        world.stop(RESTORED, Stop::Crash);
        let is_refused = staged.as_ref().is_err_and(|why| why.contains(reason));
        require(is_refused, &format!("a file must be refused ({reason}), and the result is {staged:?}"))?;
        restored.start(RESTORED);
        world.disk(RESTORED).hurt(world.incarnation(RESTORED));
        sleep(SECOND / 10).await;
        let is_told = world.deaths().pop().is_some_and(|it| it.reason.contains("was interrupted"));
        require(is_told && world.running(RESTORED).is_none(), "a node starts after a refused restore")?;
        world.take_data(RESTORED);
    }
    Ok(())
}
