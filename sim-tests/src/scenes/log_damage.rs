//! Damage to the synced part of a log. It is never taken for the end of the log.

use confman_core::base::LogId;
use confman_storage::log::{LogError, Wal, survey};
use rand::RngExt;

use super::checked::{Checked, require, same};
use super::log::{Content, SETTINGS};
use super::machine::{GROUP, Machine};

const TRIES: usize = 8;
const SECTOR: usize = 512;
/// The last record is a vote, and has at most this length. No later record proves that it was synced.
const LAST_RECORD_BYTES: usize = 200;

/// Damages one segment after the other, and restores each. The log is idle, and has this content.
pub(super) async fn check(machine: &mut Machine<'_>, running: &Wal, content: &Content) -> Checked {
    let mut segments = survey::read(&*machine.host.files, GROUP, None).await?.segments;
    segments.retain(|segment| segment.records > 0);
    let last = running.last().unwrap_or_default();
    is_refused(machine, Some(LogId { index: last.index.next(), ..last })).await?;
    for _ in 0..TRIES {
        let (segment, other) = (machine.pick(&segments), machine.pick(&segments));
        let (whole, end) = (machine.read(&segment.file).await?, segment.end as usize);
        let near = machine.pick(&[0..64, 0..end, 0..end, end - 41..end]);
        let (mut damaged, at) = (whole.clone(), machine.stage.rng.random_range(near));
        let sector = at / SECTOR * SECTOR..(at / SECTOR + 1) * SECTOR;
        let is_proven = Some(&segment) != segments.last() || sector.end + LAST_RECORD_BYTES < end;
        let how = machine.pick(&["flip", "flip", "zero", "zero", "empty", "cut", "exchange"]);
        match how {
            "flip" => damaged[at] ^= 1 << machine.stage.rng.random_range(0..8),
            "zero" if is_proven => damaged[sector].fill(0),
            "empty" => damaged[64..].fill(0),
            "cut" => damaged.truncate(at),
            "exchange" => damaged = machine.read(&other.file).await?,
            _ => {}
        }
        if damaged == whole {
            continue;
        }
        machine.stage.steps.push(format!("{how} {} at {at}", segment.file));
        machine.write(&segment.file, damaged.clone()).await?;
        match Content::of(running).await {
            Ok(read) => same("what the running log reads", content, &read)?,
            Err(_) => require(machine.has_stopped_itself(), "the node reads a damaged entry, and goes on")?,
        }
        is_refused(machine, None).await?;
        require(machine.read(&segment.file).await? == damaged, "a refused log was changed")?;
        machine.write(&segment.file, whole).await?;
    }
    Ok(())
}

/// `applied` is what a store says that it has got from this log.
async fn is_refused(machine: &Machine<'_>, applied: Option<LogId>) -> Checked {
    match Wal::open(&machine.host, GROUP, SETTINGS, applied).await {
        Err(LogError::Damaged { .. }) => Ok(()),
        other => Err(format!("the log is damaged, and opens with {:?}", other.map(|wal| wal.last())))?,
    }
}
