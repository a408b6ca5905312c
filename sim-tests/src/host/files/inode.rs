use std::collections::VecDeque;
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use rand::RngExt;
use rand::rngs::StdRng;

use super::content::Content;
use super::sectors::Sectors;

/// The unit that a disk writes atomically.
pub const SECTOR_BYTES: usize = 512;

/// The content of a file: the version in the cache of the operating system, the version after a power loss, and the
/// pending calls.
#[derive(Default)]
pub struct Inode {
    /// The content after all completed operations, synced or not.
    cached: Content,
    /// The content after the last sync.
    durable: Content,
    /// Sectors of `cached` that a sync or the operating system may still write.
    dirty: Sectors,
    /// Since the last call of [`take_durable_changed`](Self::take_durable_changed).
    durable_changed: bool,
    /// Calls that have not taken effect yet, in order.
    queue: VecDeque<Pending>,
    /// The time at which the last call takes effect.
    busy_until: Duration,
}

struct Pending {
    at: Duration,
    operation: Operation,
    answer: Answer,
}

/// An operation on a file.
#[derive(Clone)]
pub enum Operation {
    Write {
        offset: u64,
        data: Bytes,
    },
    Truncate {
        len: u64,
    },
    /// After a failed sync, all data counts as clean, although only some of it reached the disk. Later syncs write it
    /// only if it is written to the file again. Linux behaves like this (Rebello et al., 2020).
    Sync {
        fails: bool,
    },
    Read {
        offset: u64,
        len: usize,
    },
    Len,
    /// A call that fails when it would take effect.
    Refused(io::ErrorKind, &'static str),
}

/// The result of an operation: bytes for `Read`, the length for `Len`.
pub enum Output {
    Done,
    Bytes(Bytes),
    Len(u64),
}

/// The result of a call, available after it has taken effect.
pub type Answer = Arc<Mutex<Option<io::Result<Output>>>>;

impl Inode {
    /// Queues a call that takes `cost`. Returns the time at which it takes effect, and the place of its result.
    pub fn submit(&mut self, now: Duration, cost: Duration, operation: Operation) -> (Duration, Answer) {
        let at = self.busy_until.max(now) + cost;
        self.busy_until = at;
        let answer = Answer::default();
        self.queue.push_back(Pending { at, operation, answer: answer.clone() });
        (at, answer)
    }

    /// Executes all calls that are due.
    pub fn settle(&mut self, now: Duration, rng: &mut StdRng) {
        while self.queue.front().is_some_and(|next| next.at <= now) {
            let Some(next) = self.queue.pop_front() else { return };
            let output = self.perform(next.operation, rng);
            *next.answer.lock().expect("no panic under this lock") = Some(output);
        }
    }

    /// The length of the file after all pending calls.
    pub fn len_to_be(&self) -> u64 {
        self.queue.iter().fold(self.cached.len() as u64, |len, pending| match &pending.operation {
            Operation::Write { offset, data } => len.max(offset + data.len() as u64),
            Operation::Truncate { len } => *len,
            _ => len,
        })
    }

    fn perform(&mut self, operation: Operation, rng: &mut StdRng) -> io::Result<Output> {
        match operation {
            Operation::Write { offset, data } => {
                self.write(offset as usize, &data);
                Ok(Output::Done)
            }
            Operation::Truncate { len } => {
                let (before, after) = (self.cached.len(), len as usize);
                self.cached.resize(after);
                self.touch(before.min(after), before.max(after));
                Ok(Output::Done)
            }
            Operation::Sync { fails } => {
                self.sync(fails, rng);
                if fails { Err(io::Error::other("injected fault: the sync failed")) } else { Ok(Output::Done) }
            }
            Operation::Read { offset, len } => {
                let start = self.cached.len().min(offset as usize);
                let end = self.cached.len().min(start.saturating_add(len));
                let bytes = self.cached.get(start..end).expect("it lies within the file");
                Ok(Output::Bytes(Bytes::from(bytes.into_owned())))
            }
            Operation::Len => Ok(Output::Len(self.cached.len() as u64)),
            Operation::Refused(kind, why) => Err(io::Error::new(kind, why)),
        }
    }

    fn write(&mut self, offset: usize, data: &[u8]) {
        if data.is_empty() {
            return;
        }
        let before = self.cached.len();
        self.cached.write(offset, data);
        self.touch(offset.min(before), offset + data.len());
    }

    fn touch(&mut self, from: usize, to: usize) {
        self.dirty.add(from / SECTOR_BYTES..to.div_ceil(SECTOR_BYTES));
    }

    /// The content that certainly survives a power loss.
    pub fn durable(&self) -> &Content {
        &self.durable
    }

    /// Whether a sync has taken effect since the last call. A failed sync may also write some data.
    pub fn take_durable_changed(&mut self) -> bool {
        std::mem::take(&mut self.durable_changed)
    }

    fn sync(&mut self, fails: bool, rng: &mut StdRng) {
        self.durable_changed = true;
        if fails {
            let dirty = std::mem::take(&mut self.dirty);
            let lucky: Vec<usize> = dirty.iter().filter(|_| rng.random_bool(0.5)).collect();
            // Keep the length of the last successful sync: a failed one guarantees neither length nor data.
            self.durable = self.survive(self.durable.len(), &lucky);
            return;
        }
        // The kernel writes whole pages. So this also writes sectors in the page that a failed sync has left there.
        self.durable.share(&self.cached, self.dirty.iter().map(|sector| sector * SECTOR_BYTES));
        self.dirty.clear();
    }

    /// The durable content with a new length, and with these sectors from the cache.
    fn survive(&self, len: usize, sectors: &[usize]) -> Content {
        let mut content = self.durable.clone();
        content.resize(len);
        for &sector in sectors {
            content.copy(&self.cached, sector * SECTOR_BYTES..(sector + 1) * SECTOR_BYTES);
        }
        content
    }

    /// The process has crashed. Some of the pending calls take effect, and the next one in part if it is a write.
    pub fn crash(&mut self, now: Duration, rng: &mut StdRng) {
        self.settle(now, rng);
        let queue = std::mem::take(&mut self.queue);
        let happens = rng.random_range(0..=queue.len());
        for (i, pending) in queue.into_iter().enumerate() {
            match pending.operation {
                Operation::Sync { .. } => {}
                operation if i < happens => {
                    let _ = self.perform(operation, rng);
                }
                Operation::Write { offset, data } if i == happens => {
                    let part = whole_sectors(offset as usize, rng.random_range(0..=data.len()), data.len());
                    self.write(offset as usize, &data[..part]);
                }
                _ => break,
            }
        }
        self.busy_until = now;
    }

    /// The sectors that contain anything but zeros.
    pub fn written_sectors(&self) -> Vec<usize> {
        self.cached.written(SECTOR_BYTES).map(|start| start / SECTOR_BYTES).collect()
    }

    /// The number of bytes in a sector up to the last one that is not zero.
    pub fn written_bytes(&self, sector: usize) -> usize {
        self.sector(sector).iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1)
    }

    /// The content of a sector.
    pub fn sector(&self, sector: usize) -> Vec<u8> {
        let start = (sector * SECTOR_BYTES).min(self.cached.len());
        let end = (start + SECTOR_BYTES).min(self.cached.len());
        self.cached.get(start..end).expect("it lies within the file").into_owned()
    }

    /// Flips a bit in the cache and on the disk.
    pub fn flip(&mut self, at: usize, bit: u8) {
        for content in [&mut self.durable, &mut self.cached] {
            if let Some(byte) = content.get(at..at + 1) {
                content.write(at, &[byte[0] ^ (1 << bit)]);
            }
        }
    }

    /// Overwrites a sector in the cache and on the disk. Returns its resulting content.
    pub fn overwrite(&mut self, sector: usize, with: &[u8]) -> Vec<u8> {
        let start = sector * SECTOR_BYTES;
        for content in [&mut self.cached, &mut self.durable] {
            let end = (start + with.len()).min(content.len());
            if start < end {
                content.write(start, &with[..end - start]);
            }
        }
        self.sector(sector)
    }

    /// Whether the file contains these bytes at this offset.
    pub fn holds(&self, offset: usize, bytes: &[u8]) -> bool {
        self.cached.get(offset..offset + bytes.len()).as_deref() == Some(bytes)
    }

    /// The machine lost power. Synced data remains, and a random subset of the unsynced sectors. Returns the number of
    /// unsynced sectors that remain, and the number before.
    pub fn power_loss(&mut self, now: Duration, rng: &mut StdRng) -> (usize, usize) {
        self.crash(now, rng);
        let keep_share = [0.0, 0.1, 0.5, 0.9, 1.0][rng.random_range(0..5)];
        self.lose(keep_share, rng)
    }

    /// A copy of the file, as it could be after a power loss now. About half of the unsynced sectors are lost, because
    /// torn records are the most interesting result.
    pub fn after_power_loss(&self, now: Duration, kept: f64, rng: &mut StdRng) -> Inode {
        let pending = |pending: &Pending| Pending {
            at: pending.at,
            operation: pending.operation.clone(),
            answer: Answer::default(),
        };
        let mut copy = Inode {
            cached: self.cached.clone(),
            durable: self.durable.clone(),
            dirty: self.dirty.clone(),
            queue: self.queue.iter().map(pending).collect(),
            ..Inode::default()
        };
        copy.crash(now, rng);
        copy.lose(kept, rng);
        copy
    }

    pub fn is_synced(&self) -> bool {
        self.dirty.len() == 0
    }

    /// Loses the unsynced sectors, except for about this share.
    fn lose(&mut self, keep_share: f64, rng: &mut StdRng) -> (usize, usize) {
        let kept: Vec<usize> = self.dirty.iter().filter(|_| rng.random_bool(keep_share)).collect();
        let (synced, cached) = (self.durable.len(), self.cached.len());
        let len = match rng.random_range(0..3) {
            0 => synced,
            1 => cached,
            _ => rng.random_range(synced.min(cached)..=synced.max(cached)),
        };
        let counts = (kept.len(), self.dirty.len());
        self.durable = self.survive(len, &kept);
        self.cached = self.durable.clone();
        self.dirty.clear();
        counts
    }
}

/// The length of the completed part of an interrupted write. The kernel copies page by page, each under a lock, and
/// checks for fatal signals in between. A disk writes sectors atomically. So the write ends at the end of a sector.
fn whole_sectors(offset: usize, part: usize, whole: usize) -> usize {
    if part == whole { whole } else { ((offset + part) / SECTOR_BYTES * SECTOR_BYTES).saturating_sub(offset) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::seed::stream;

    fn settled(operations: Vec<Operation>) -> (Inode, StdRng) {
        let (mut inode, mut rng) = (Inode::default(), stream(7, "inode"));
        for operation in operations {
            inode.submit(Duration::ZERO, Duration::ZERO, operation);
        }
        inode.settle(Duration::ZERO, &mut rng);
        (inode, rng)
    }

    fn cached(inode: &Inode) -> Vec<u8> {
        inode.cached.get(0..inode.cached.len()).unwrap().into_owned()
    }

    fn write(offset: u64, byte: u8, len: usize) -> Operation {
        Operation::Write { offset, data: Bytes::from(vec![byte; len]) }
    }

    #[test]
    fn a_power_loss_keeps_what_was_synced_and_whole_sectors_of_the_rest() {
        let (mut some_kept, mut some_lost) = (false, false);
        for round in 0..200 {
            let synced = vec![write(0, 1, 4096), Operation::Sync { fails: false }];
            let (mut inode, _) = settled(synced);
            let mut rng = stream(round, "power");
            inode.submit(Duration::ZERO, Duration::ZERO, write(1024, 2, 2048));
            inode.power_loss(Duration::ZERO, &mut rng);
            assert_eq!(inode.cached.len(), 4096);
            for (i, sector) in cached(&inode).chunks(SECTOR_BYTES).enumerate() {
                let expected: &[u8] = if (2..6).contains(&i) { &[1, 2] } else { &[1] };
                assert!(sector.iter().all(|b| *b == sector[0]) && expected.contains(&sector[0]), "sector {i}");
                some_kept |= sector[0] == 2;
                some_lost |= (2..6).contains(&i) && sector[0] == 1;
            }
        }
        assert!(some_kept && some_lost);
    }

    #[test]
    fn a_crash_keeps_what_took_effect_and_tears_what_was_under_way() {
        let mut torn = false;
        for round in 0..100 {
            let (mut inode, _) = settled(vec![write(0, 1, 600)]);
            inode.submit(Duration::ZERO, Duration::from_secs(1), write(600, 2, 600));
            inode.crash(Duration::ZERO, &mut stream(round, "crash"));
            assert_eq!(cached(&inode)[..600], [1; 600]);
            assert!(cached(&inode)[600..].iter().all(|b| *b == 2));
            let len = inode.cached.len();
            assert!(matches!(len, 600 | 1024 | 1200), "a sector is written whole or not at all, not up to {len}");
            torn |= len == 1024;
        }
        assert!(torn);
    }

    #[test]
    fn a_failed_sync_makes_nothing_safe() {
        let mut lost = false;
        for round in 0..50 {
            let (mut inode, _) = settled(vec![write(0, 1, 2048), Operation::Sync { fails: true }]);
            inode.power_loss(Duration::ZERO, &mut stream(round, "power"));
            lost |= cached(&inode) != [1; 2048];
        }
        assert!(lost);
    }

    #[test]
    fn what_a_failed_sync_lost_no_later_one_writes() {
        let after_power_loss = |more: &[Operation], round| {
            let (mut inode, _) = settled(vec![write(0, 1, 2048), Operation::Sync { fails: true }]);
            let mut rng = stream(round, "power");
            for operation in more {
                let operation = match operation {
                    Operation::Write { offset, data } => Operation::Write { offset: *offset, data: data.clone() },
                    _ => Operation::Sync { fails: false },
                };
                inode.submit(Duration::ZERO, Duration::ZERO, operation);
            }
            inode.power_loss(Duration::ZERO, &mut rng);
            cached(&inode)
        };
        let sync = || Operation::Sync { fails: false };
        assert!((0..20).any(|round| after_power_loss(&[sync()], round) != [1; 2048]));
        assert!((0..20).all(|round| after_power_loss(&[write(0, 1, 2048), sync()], round) == [1; 2048]));
    }

    #[test]
    fn calls_take_effect_in_their_order() {
        let (mut inode, mut rng) = (Inode::default(), stream(7, "inode"));
        let ms = Duration::from_millis;
        inode.submit(ms(0), ms(5), write(0, 1, 4));
        let (at, answer) = inode.submit(ms(0), ms(1), Operation::Read { offset: 0, len: 10 });
        inode.submit(ms(0), ms(1), write(0, 2, 4));
        assert_eq!(at, ms(6));
        inode.settle(ms(5), &mut rng);
        assert!(answer.lock().unwrap().is_none());
        inode.settle(ms(100), &mut rng);
        let Some(Ok(Output::Bytes(read))) = answer.lock().unwrap().take() else { panic!("no answer") };
        assert_eq!(read, Bytes::from_static(&[1; 4]));
    }
}
