//! The write-ahead log against a list of entries, with overlapping operations, faults of the disk, and power losses.

use std::io;
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::{LogId, LogIndex};
use confman_storage::log::{LogEntry, Wal, WalSettings, survey};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use rand::RngExt;
use tokio::sync::oneshot;

use super::checked::{Checked, require, same};
use super::log_damage;
use super::machine::{GROUP, Machine, SETTLES};
use super::stage::{CAUSE, Stage};
use crate::host::files::DiskFault;
use crate::runtime::sleep;
use crate::world::Stop;

pub(super) const SETTINGS: WalSettings = WalSettings { segment_bytes: 4 << 10, reserve_bytes: 32 << 10 };
const STARTS: usize = 30;

/// All that a log must keep, besides its committed id.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Content {
    purged: Option<LogId>,
    vote: Option<Bytes>,
    entries: Vec<LogEntry>,
}

type Pending = BoxFuture<'static, io::Result<()>>;

/// A log between two starts.
struct Open {
    wal: Wal,
    /// The content after each record. A power loss leaves one of them.
    contents: Vec<Content>,
    /// The oldest one that it may leave.
    durable: usize,
    /// The same for the committed id.
    committed: Vec<Option<LogId>>,
    /// The operations that are not confirmed yet, each with the number of its content.
    pending: Vec<(usize, Pending)>,
    term: u64,
    may_fail: bool,
}

impl Content {
    pub(super) async fn of(wal: &Wal) -> Checked<Content> {
        let entries = wal.read(LogIndex(0), LogIndex(u64::MAX), usize::MAX).await?;
        Ok(Content { purged: wal.purged(), vote: wal.vote(), entries })
    }

    fn last(&self) -> Option<LogId> {
        self.entries.last().map(|entry| entry.id).or(self.purged)
    }

    fn next(&self) -> u64 {
        self.last().map_or(0, |last| last.index.0 + 1)
    }
}

pub(super) async fn play(stage: &mut Stage) -> Checked {
    let machine = &mut Machine::new(stage, "log");
    let (mut possible, mut committed) = (vec![Content::default()], vec![None]);
    for _ in 0..STARTS {
        let mut log = Open::start(machine, &possible, &committed).await?;
        // What a start has found is durable, also if nothing is written after it.
        for _ in 0..machine.pick(&[0, 3, 10, 30]) {
            log.operate(machine);
            log.compare(machine).await?;
            sleep(Duration::from_micros(machine.pick(&[0, 0, 0, 100, 1_000, 12_000]))).await;
            log.note_confirmed()?;
        }
        match machine.stage.rng.random_range(0..8) {
            0 => log.fail(machine).await?,
            1 => log.wait_for_space(machine).await?,
            2 => {
                log.settle(machine).await?;
                log_damage::check(machine, &log.wal, log.now()).await?;
            }
            3 => log.settle(machine).await?,
            _ => {}
        }
        let how = machine.pick(&[Stop::Crash, Stop::PowerLoss, Stop::PowerLoss]);
        machine.restart(how);
        (possible, committed) = (log.contents.split_off(log.durable), log.committed);
    }
    Ok(())
}

impl Open {
    async fn start(machine: &Machine<'_>, possible: &[Content], committed: &[Option<LogId>]) -> Checked<Open> {
        let wal = Wal::open(&machine.host, GROUP, SETTINGS, None).await?;
        let found = Content::of(&wal).await?;
        if !possible.contains(&found) {
            let ends = |it: &Content| (it.purged, it.last());
            Err(format!(
                "the log is {:?}, and must be one of {:?}",
                ends(&found),
                Vec::from_iter(possible.iter().map(ends))
            ))?;
        }
        require(committed.contains(&wal.committed()), "the committed id is lost")?;
        same("the last synced entry", found.last(), wal.synced())?;
        let (committed, term) = (vec![wal.committed()], found.last().map_or(1, |last| last.term.0 + 1));
        Ok(Open { wal, contents: vec![found], durable: 0, committed, pending: Vec::new(), term, may_fail: false })
    }

    fn now(&self) -> &Content {
        self.contents.last().expect("it begins with one")
    }

    fn change(&mut self, change: impl FnOnce(&mut Content)) {
        let mut content = self.now().clone();
        change(&mut content);
        self.contents.push(content);
    }

    /// Begins an operation that confirms the current content.
    fn submit<F: Future<Output = io::Result<()>> + Send + 'static>(&mut self, operation: impl FnOnce(Wal) -> F) {
        let mut operation = operation(self.wal.clone()).boxed();
        let operation = (&mut operation).now_or_never().map_or(operation, |done| std::future::ready(done).boxed());
        self.pending.push((self.contents.len() - 1, operation));
    }

    fn append(&mut self, machine: &mut Machine<'_>, payloads: Vec<Bytes>) {
        let entry = |(index, payload)| LogEntry { id: LogId::new(self.term, index), payload };
        let entries = Vec::from_iter((self.now().next()..).zip(payloads).map(entry));
        machine.stage.steps.extend(entries.iter().map(|it| format!("append {} of {} bytes", it.id, it.payload.len())));
        entries.iter().for_each(|entry| self.change(|content| content.entries.push(entry.clone())));
        let (tell, told) = oneshot::channel();
        self.wal.append(entries, Box::new(|done| drop(tell.send(done))));
        self.submit(|_| told.map(|done| done.expect("the log reports the result of each append")));
    }

    fn vote(&mut self, machine: &mut Machine<'_>) {
        let vote = machine.bytes(&[20]);
        machine.stage.steps.push("vote".to_owned());
        self.change(|content| content.vote = Some(vote.clone()));
        self.submit(async move |wal| wal.save_vote(vote).await);
    }

    /// Like Raft, it never truncates a committed entry.
    fn operate(&mut self, machine: &mut Machine<'_>) {
        let (now, committed) = (self.now(), self.committed.last().copied().flatten());
        let ids = Vec::from_iter([now.purged].into_iter().chain(now.entries.iter().map(|entry| Some(entry.id))));
        let (any, beyond) = (machine.pick(&ids), LogId::new(self.term, now.next() + machine.pick(&[0, 3])));
        match (machine.stage.rng.random_range(0..14), any.max(committed)) {
            (0, _) => self.vote(machine),
            (1 | 2, last) => {
                machine.stage.steps.push(format!("truncate after {last:?}"));
                self.term += 1;
                self.change(|content| content.entries.retain(|entry| Some(entry.id) <= last));
                self.submit(async move |wal| wal.truncate_after(last).await);
            }
            (3, _) => {
                let upto = any.filter(|_| machine.stage.rng.random_ratio(4, 5)).unwrap_or(beyond);
                machine.stage.steps.push(format!("purge {upto}"));
                self.change(|content| {
                    content.entries.retain(|entry| entry.id > upto);
                    content.purged = Some(upto);
                });
                self.submit(async move |wal| wal.purge(upto).await);
            }
            (4 | 5, Some(id)) => {
                machine.stage.steps.push(format!("commit {id}"));
                self.committed.push(Some(id));
                self.wal.save_committed(id);
            }
            _ => {
                let payloads = (0..machine.pick(&[1, 1, 3]))
                    .map(|_| machine.bytes(&[0, 20, 20, 200, 200, 1_500, 5_000]))
                    .collect();
                self.append(machine, payloads);
            }
        }
    }

    /// Reads show all operations at once, whether they are written or not.
    async fn compare(&mut self, machine: &mut Machine<'_>) -> Checked {
        let (wal, now) = (&self.wal, self.now());
        same("the range", (now.purged, now.last()), (wal.purged(), wal.last()))?;
        same("the committed id", self.committed.last().copied().flatten(), wal.committed())?;
        let first = now.purged.map_or(0, |purged| purged.index.0.saturating_sub(1));
        let from = LogIndex(machine.stage.rng.random_range(first..=now.next()));
        let id = now.entries.iter().map(|entry| entry.id).chain(now.purged).find(|id| id.index == from);
        same("the id at an index", id, wal.id_at(from))?;
        let bytes = |entries: &[LogEntry]| entries.iter().map(|entry| entry.payload.len()).sum::<usize>();
        let before = |index| now.entries.partition_point(|entry| entry.id.index < index);
        same("the size", bytes(&now.entries[before(from.next())..]) as u64, wal.bytes_after(Some(from)))?;
        let (is_purged, is_durable) =
            (now.purged.is_some_and(|it| from <= it.index), wal.wait_synced(from).now_or_never().is_some());
        same("whether an entry is durable", is_purged || wal.synced().is_some_and(|it| from <= it.index), is_durable)?;
        let is_kept = |content: &Content| content.entries.iter().any(|entry| Some(entry.id) == id);
        let synced = self.contents.iter().position(is_kept).filter(|_| is_durable && !is_purged);
        require(!is_durable || is_purged || synced.is_some(), "an entry that is not in the log counts as synced")?;

        if machine.stage.rng.random_bool(0.5) {
            let to = LogIndex(from.0 + machine.pick(&[0, 1, 2, 10]));
            let wanted = &now.entries[before(from)..before(to)];
            let bytes_max = bytes(&wanted[..machine.stage.rng.random_range(0..=wanted.len())]);
            let count =
                (1..=wanted.len()).take_while(|count| *count == 1 || bytes(&wanted[..*count]) <= bytes_max).count();
            same("what is read", &wanted[..count], &wal.read(from, to, bytes_max).await?)?;
        }
        self.durable = self.durable.max(synced.unwrap_or(0));
        Ok(())
    }

    fn note_confirmed(&mut self) -> Checked {
        for (number, mut operation) in std::mem::take(&mut self.pending) {
            match (&mut operation).now_or_never() {
                None => self.pending.push((number, operation)),
                Some(Err(_)) if self.may_fail => {}
                Some(done) => {
                    done?;
                    require(self.pending.is_empty(), "an operation is confirmed before an earlier one")?;
                    self.durable = self.durable.max(number);
                }
            }
        }
        Ok(())
    }

    /// Waits until all is durable. Then the files have nothing else.
    async fn settle(&mut self, machine: &mut Machine<'_>) -> Checked {
        sleep(SETTLES).await;
        // This syncs the committed id, and proves that all records before it were synced.
        self.vote(machine);
        sleep(SETTLES).await;
        self.note_confirmed()?;
        self.committed.drain(..self.committed.len() - 1);
        let (wal, now, files) = (&self.wal, self.now(), &*machine.host.files);
        require(self.pending.is_empty() && wal.busy_since().is_none(), "the log is still at work")?;
        same("the content", now, &Content::of(wal).await?)?;
        same("the last synced entry", now.last(), wal.synced())?;

        let found = survey::read(files, GROUP, now.last()).await?;
        let expected = (&now.vote, self.committed[0], now.purged, now.last(), now.entries.len() as u64);
        same("its survey", expected, (&found.vote, found.committed, found.purged, found.last, found.entries))?;
        same("what is torn or left over", (vec![], vec![]), (found.torn, found.leftovers))?;
        let [older @ .., _active, next] = &found.segments[..] else { Err("no segment is prepared")? };
        same("the number of records in the last segment", 0, next.records)?;
        require(older.first().is_none_or(|it| it.highest > now.purged.map(|id| id.index)), "a purged segment is kept")?;
        if let Some(newest) = now.entries.last().map(|entry| entry.id.index) {
            machine.disk().disturb(CAUSE, DiskFault::FailRead);
            require(wal.read(newest, newest.next(), 0).await.is_err(), "a written entry is still in memory")?;
            machine.disk().mend(CAUSE);
        }
        let one = machine.pick(&found.segments);
        same("a segment alone", Some((one.clone(), None)), survey::read_segment(&*machine.host.files, &one.file).await?)
    }

    /// After a failed sync, the node stops, and all operations fail.
    async fn fail(&mut self, machine: &mut Machine<'_>) -> Checked {
        machine.stage.steps.push("a sync fails".to_owned());
        machine.disk().disturb(CAUSE, DiskFault::FailSync);
        self.may_fail = true;
        let (wal, never) = (self.wal.clone(), LogIndex(u64::MAX));
        let mut waiting = wal.wait_synced(never).boxed();
        require((&mut waiting).now_or_never().is_none(), "an entry that is not in the log counts as synced")?;
        (0..4).for_each(|_| self.operate(machine));
        sleep(SETTLES).await;
        // The sync of a segment that is prepared in advance may fail.
        self.may_fail = machine.has_stopped_itself();
        self.note_confirmed()?;
        if self.may_fail {
            let durable = self.durable;
            self.vote(machine);
            self.append(machine, vec![Bytes::new()]);
            self.note_confirmed()?;
            let waits = [waiting.now_or_never(), wal.wait_synced(never).now_or_never()];
            require(self.durable == durable && matches!(waits, [Some(Err(_)), Some(Err(_))]), "a failed log goes on")?;
        }
        require(self.pending.is_empty(), "an operation has no result")
    }

    /// A new segment needs half of the reserve. Without it, operations wait.
    async fn wait_for_space(&mut self, machine: &mut Machine<'_>) -> Checked {
        self.settle(machine).await?;
        let (needed, length) = (SETTINGS.reserve_bytes / 2, machine.pick(&[3_000, 20_000]));
        let (fault, fits) = match length {
            3_000 => machine.pick(&[(DiskFault::Scarce(needed), true), (DiskFault::Scarce(needed - 1), false)]),
            _ => (DiskFault::Free(needed), false),
        };
        machine.stage.steps.push(format!("{fault:?}"));
        machine.disk().disturb(CAUSE, fault);
        self.append(machine, vec![Bytes::from(vec![1; length]); if length == 3_000 { 9 } else { 2 }]);
        sleep(SETTLES).await;
        self.note_confirmed()?;
        same("whether the log waits", (!fits, !fits), (!self.pending.is_empty(), self.wal.busy_since().is_some()))?;
        machine.disk().mend(CAUSE);
        sleep(SETTLES * 2).await;
        self.settle(machine).await
    }
}
