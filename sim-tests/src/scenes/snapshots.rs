//! The snapshot files against their model: the newest complete one, and no other file.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::LogId;
use confman_core::host::{Direction, KeyRange, Row, StoreError, StoreView};
use confman_storage::log::{LogError, SnapshotFile, SnapshotMeta, Snapshots};
use rand::RngExt;

use super::checked::{Checked, require, same};
use super::machine::{GROUP, Machine};
use super::stage::{CAUSE, Stage};
use crate::host::files::DiskFault;
use crate::runtime::within;
use crate::world::Stop;

const STEPS: usize = 40;

#[derive(Clone, Debug, PartialEq)]
struct Snapshot {
    meta: SnapshotMeta,
    rows: Vec<Row>,
}

impl StoreView for Snapshot {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StoreError> {
        Ok(self.rows.iter().find(|row| row.0 == key).map(|row| row.1.clone()))
    }

    fn scan(&self, range: &KeyRange, limit: usize, direction: Direction) -> Result<Vec<Row>, StoreError> {
        assert_eq!(direction, Direction::Forward, "a snapshot has its rows in their order");
        Ok(self.rows.iter().filter(|row| range.start <= row.0 && row.0 < range.end).take(limit).cloned().collect())
    }
}

fn all_keys() -> KeyRange {
    KeyRange { start: Bytes::new(), end: Bytes::from_static(&[u8::MAX]) }
}

impl Snapshot {
    /// It can be older than the current one, or have the same id and other rows.
    fn draw(machine: &mut Machine<'_>, current: Option<&Snapshot>) -> Snapshot {
        let index = current.map_or(5, |it| it.meta.last.index.0) + machine.pick(&[0, 1, 2, 2, 9]) - 1;
        let meta = SnapshotMeta { last: LogId::new(1, index), membership: machine.bytes(&[0, 30]) };
        // Some keys are the direct successors of others.
        let row = |n: u8| [&[n / 2][..], &[n / 2, 0]][usize::from(n % 2)].to_vec().into();
        Snapshot {
            meta,
            rows: (0..machine.pick(&[0, 1, 9, 40])).map(|n| (row(n + 1), machine.bytes(&[0, 50, 4_000]))).collect(),
        }
    }

    async fn of(file: Option<SnapshotFile>) -> Checked<Option<Snapshot>> {
        let Some(file) = file else { return Ok(None) };
        let (mut chunks, mut rows) = (file.rows().await?, Vec::new());
        while let Some(chunk) = chunks.next_chunk().await? {
            require(!chunk.is_empty(), "a chunk has no rows")?;
            rows.extend(chunk);
        }
        Ok(Some(Snapshot { meta: file.meta().clone(), rows }))
    }

    async fn build(&self, snapshots: &Snapshots) -> Result<SnapshotFile, LogError> {
        snapshots.build(self.meta.clone(), Arc::new(self.clone()), all_keys()).await
    }

    /// Its file, as a backup has it.
    async fn copy(&self, snapshots: &Snapshots, reserve_bytes: u64) -> Checked<Vec<u8>> {
        let mut copy = snapshots.copy(&self.meta, Arc::new(self.clone()), all_keys(), reserve_bytes).await?;
        let mut bytes = Vec::new();
        while let Some(piece) = copy.next().await? {
            bytes.extend(piece);
        }
        Ok(bytes)
    }
}

pub(super) async fn play(stage: &mut Stage) -> Checked {
    let machine = &mut Machine::new(stage, "snapshots");
    let (mut snapshots, mut current) = (Snapshots::open(&machine.host, GROUP).await?, None);
    for _ in 0..STEPS {
        let new = Snapshot::draw(machine, current.as_ref());
        let newest = current.clone().filter(|it| it.meta.last >= new.meta.last).or(Some(new.clone()));
        let step = machine.pick(&["build", "install", "adopt", "discard", "interrupt", "fill the disk", "damage"]);
        machine.stage.steps.push(format!("{step}: {} with {} rows", new.meta.last, new.rows.len()));
        match step {
            "build" => {
                current = Snapshot::of(Some(new.build(&snapshots).await?)).await?;
                same("the result", &newest, &current)?;
            }
            "install" => {
                snapshots.install(receive(machine, &snapshots, &new).await?).await?;
                current = newest;
            }
            "adopt" => {
                let file = receive(machine, &snapshots, &new).await?;
                snapshots.adopt(new.meta.clone(), &mut file.rows().await?, |row| row).await?;
                snapshots.discard(file).await;
                current = newest;
            }
            "discard" => {
                let file = receive(machine, &snapshots, &new).await?;
                // This concerns only the current one.
                snapshots.set_aside(&file, "it is tried").await?;
                snapshots.discard(file).await;
            }
            "interrupt" => {
                let built =
                    within(Duration::from_micros(machine.stage.rng.random_range(0..800)), new.build(&snapshots)).await;
                let how = machine.pick(&[Stop::Crash, Stop::PowerLoss]);
                snapshots = restart(machine, how).await?;
                if built.transpose()?.is_some() || Snapshot::of(snapshots.current()).await? != current {
                    current = newest;
                }
            }
            "fill the disk" => without_space(machine, &snapshots, &new, newest != current).await?,
            _ if let Some(damaged) = current.take() => snapshots = set_aside(machine, &damaged).await?,
            _ => {}
        }
        if machine.stage.rng.random_ratio(1, 3) {
            snapshots = restart(machine, Stop::PowerLoss).await?;
        }
        same("the current snapshot", &current, &Snapshot::of(snapshots.current()).await?)?;
        let files = Vec::from_iter(machine.disk().paths().into_iter().filter(|path| !path.ends_with(".bad")));
        same("the list of the files", Vec::from_iter(current.iter().map(path)), files)?;
    }
    Ok(())
}

fn path(snapshot: &Snapshot) -> String {
    format!("snapshot/{GROUP}-1-{}.snap", snapshot.meta.last.index)
}

async fn restart(machine: &mut Machine<'_>, how: Stop) -> Checked<Snapshots> {
    machine.restart(how);
    Ok(Snapshots::open(&machine.host, GROUP).await?)
}

/// Each byte of a file is covered by a checksum.
fn damaged(machine: &mut Machine<'_>, mut file: Vec<u8>) -> Vec<u8> {
    let near = machine.pick(&[0..70, 0..file.len(), file.len() - 40..file.len()]);
    match (machine.stage.rng.random_range(0..5), machine.stage.rng.random_range(near)) {
        (0, at) => file.truncate(at),
        (1, _) => file.push(0),
        (_, at) => file[at] ^= 1 << machine.stage.rng.random_range(0..8),
    }
    file
}

/// A first transfer is wrong. The second one has pieces that overlap or come too early.
async fn receive(machine: &mut Machine<'_>, snapshots: &Snapshots, snapshot: &Snapshot) -> Checked<SnapshotFile> {
    let (file, meta) = (snapshot.copy(snapshots, 0).await?, snapshot.meta.clone());
    let (announced, sent) = match machine.stage.rng.random_ratio(1, 5) {
        true => (SnapshotMeta { last: LogId::new(9, 9), ..meta.clone() }, file.clone()),
        false => (meta.clone(), damaged(machine, file.clone())),
    };
    let mut wrong = snapshots.receive(announced).await?;
    wrong.write(0, sent.into()).await?;
    require(matches!(wrong.finish().await, Err(LogError::Refused { .. })), "a wrong transfer is not refused")?;

    let (mut receiver, file, mut received) = (snapshots.receive(meta).await?, Bytes::from(file), 0);
    same("the number of unfinished files", 1, machine.disk().paths().iter().filter(|it| it.ends_with(".tmp")).count())?;
    while received < file.len() {
        let from = machine.pick(&[received / 2, received, received, received + 1]);
        let to = file.len().min(from + machine.stage.rng.random_range(0..file.len()));
        same(
            "whether a piece is taken",
            from <= received,
            receiver.write(from as u64, file.slice(from..to)).await.is_ok(),
        )?;
        if from <= received {
            received = received.max(to);
        }
        same("the number of received bytes", received as u64, receiver.received())?;
    }
    Ok(receiver.finish().await?)
}

/// Nothing changes. A copy has the same bytes, however little of it fits on the disk.
async fn without_space(machine: &Machine<'_>, snapshots: &Snapshots, new: &Snapshot, is_newer: bool) -> Checked {
    let (disk, reserve_bytes) = (machine.disk(), 1 << 20);
    let needed = 2 * reserve_bytes + snapshots.current().map_or(0, |file| file.bytes());
    let whole = new.copy(snapshots, reserve_bytes).await?;
    for fault in [DiskFault::Free(0), DiskFault::Scarce(needed), DiskFault::Scarce(needed + 200)] {
        disk.disturb(CAUSE, fault);
        require(new.copy(snapshots, reserve_bytes).await? == whole, "a copy on a full disk has other bytes")?;
        disk.mend(CAUSE);
    }
    disk.disturb(CAUSE, DiskFault::Free(0));
    let built = new.build(snapshots).await;
    disk.mend(CAUSE);
    same("the error", is_newer.then_some(true), built.err().map(|error| error.is_disk_full()))
}

/// Damages the current snapshot. The node finds that out when it reads the file, or at its next start.
async fn set_aside(machine: &mut Machine<'_>, snapshot: &Snapshot) -> Checked<Snapshots> {
    // After a start, the removal of older files is durable.
    let (mut snapshots, path) = (restart(machine, Stop::Crash).await?, path(snapshot));
    let (file, whole) = (snapshots.current().ok_or("the snapshot is lost")?, machine.read(&path).await?);
    let content = damaged(machine, whole);
    machine.write(&path, content).await?;
    require(matches!(file.verify().await, Err(LogError::Damaged { .. })), "the damage is not detected")?;
    match machine.stage.rng.random_bool(0.5) {
        true => snapshots.set_aside(&file, "it is damaged").await?,
        false => snapshots = restart(machine, Stop::Crash).await?,
    }
    require(machine.disk().paths().contains(&format!("{path}.bad")), "the damaged file is not kept")?;
    Ok(snapshots)
}
