use std::collections::BTreeSet;
use std::fmt;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use rand::RngExt;
use rand::rngs::StdRng;

use super::content::Content;
use super::damage::{self, Damage};
use super::inode::Inode;
use super::names::{NameChange, Names, parent};
pub use super::settings::DiskSettings;
use super::tap::{Change, DiskTap, DurableFiles};
use super::wrongs::{DiskFault, Wrongs};
use crate::runtime::elapsed;
use crate::schedule::Damaged;
use crate::sometimes::Point;

impl Default for DiskSettings {
    fn default() -> DiskSettings {
        DiskSettings { access_us: (5, 60), sync_us: (200, 3_000), store_breaks: 0.15, store_empties: 0.05 }
    }
}

/// The disk of a machine. It outlives the processes that use it.
#[derive(Clone)]
pub struct Disk(Arc<Mutex<Inner>>);

pub(super) type File = Arc<Mutex<Inode>>;

struct Inner {
    settings: DiskSettings,
    rng: StdRng,
    names: Names,
    durable: Names,
    /// Changes of names since the last sync of their folder, in order.
    unsynced: Vec<NameChange>,
    wrongs: Wrongs,
    past_faults: Vec<DiskFault>,
    /// Incarnations that received an error.
    hurt: BTreeSet<u32>,
    damages: Vec<Damage>,
    /// The space that the stores use, in addition to all files.
    store_bytes: u64,
    tap: Option<Arc<dyn DiskTap>>,
    /// The end of the last call that a fault has delayed.
    slow_until: Duration,
    /// The end of the last call, and the time in which any call was in progress.
    busy_until: Duration,
    busy_for: Duration,
    /// The first file that got this name before its content was synced.
    renamed_early: Option<String>,
}

/// The files that were taken away from a disk.
pub struct TakenFiles {
    names: Names,
    durable: Names,
    unsynced: Vec<NameChange>,
    tap: Option<Arc<dyn DiskTap>>,
}

/// The effect of a power loss, for the trace.
pub struct Losses {
    pub sectors_kept: usize,
    pub sectors_unsynced: usize,
    pub names_kept: usize,
    pub names_unsynced: usize,
}

impl Losses {
    /// The coverage points that were reached.
    pub fn points(&self) -> Vec<Point> {
        let told = [
            (self.sectors_kept < self.sectors_unsynced, Point::UnsyncedBytesLost),
            (self.sectors_kept > 0, Point::UnsyncedBytesKept),
            (self.names_kept < self.names_unsynced, Point::UnsyncedNameLost),
        ];
        told.into_iter().filter(|(happened, _)| *happened).map(|(_, point)| point).collect()
    }
}

impl fmt::Display for Losses {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Losses { sectors_kept, sectors_unsynced, names_kept, names_unsynced } = self;
        write!(f, "kept {sectors_kept} of {sectors_unsynced} unsynced sectors, {names_kept} of {names_unsynced} names")
    }
}

impl Disk {
    pub fn new(settings: DiskSettings, rng: StdRng) -> Disk {
        Disk(Arc::new(Mutex::new(Inner {
            settings,
            rng,
            names: Names::default(),
            durable: Names::default(),
            unsynced: Vec::new(),
            wrongs: Wrongs::default(),
            past_faults: Vec::new(),
            hurt: BTreeSet::new(),
            damages: Vec::new(),
            store_bytes: 0,
            tap: None,
            slow_until: Duration::ZERO,
            busy_until: Duration::ZERO,
            busy_for: Duration::ZERO,
            renamed_early: None,
        })))
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().expect("no panic under this lock")
    }

    /// Starts a fault, until [`mend`](Self::mend) is called with the same cause.
    pub fn disturb(&self, cause: u64, fault: DiskFault) {
        let mut inner = self.lock();
        let used = inner.used();
        inner.wrongs.begin(cause, fault, used);
        inner.past_faults.push(fault);
    }

    /// All faults that have begun.
    pub fn past_faults(&self) -> Vec<DiskFault> {
        self.lock().past_faults.clone()
    }

    /// Ends the faults of this cause. Damaged data stays damaged.
    pub fn mend(&self, cause: u64) {
        self.lock().wrongs.end(cause);
    }

    /// Damages a non-empty file of this kind, if there is one. `incarnation` is the newest process on the machine.
    pub fn damage(&self, file: Damaged, how: damage::How, incarnation: u32, rng: &mut StdRng) -> Option<Damage> {
        let mut inner = self.lock();
        let damage = damage::inflict(&inner.names.files, file, how, incarnation, rng)?;
        inner.damages.push(damage.clone());
        Some(damage)
    }

    /// All damage so far.
    pub fn damages(&self) -> Vec<Damage> {
        self.lock().damages.clone()
    }

    /// The damage that still exists unchanged.
    pub fn unmended(&self) -> Vec<Damage> {
        let inner = self.lock();
        inner.damages.iter().filter(|damage| damage.is_there(&inner.names.files)).cloned().collect()
    }

    /// Records that this incarnation has a reason to stop itself.
    pub fn hurt(&self, incarnation: u32) {
        self.lock().hurt.insert(incarnation);
    }

    /// Whether this incarnation received an error, or may have read damaged files.
    pub fn has_hurt(&self, incarnation: u32) -> bool {
        let inner = self.lock();
        inner.hurt.contains(&incarnation) || inner.damages.iter().any(|damage| damage.incarnation <= incarnation)
    }

    /// The free space that the operating system reports.
    pub fn free(&self) -> u64 {
        let inner = self.lock();
        inner.room().min(inner.wrongs.left_by_others().unwrap_or(u64::MAX))
    }

    /// The number of bytes that can still be written.
    pub fn room(&self) -> u64 {
        self.lock().room()
    }

    /// The paths of all files.
    pub fn paths(&self) -> Vec<String> {
        self.lock().names.files.keys().cloned().collect()
    }

    /// The paths of the files whose durable content has these bytes.
    pub fn paths_with(&self, bytes: &[u8]) -> Vec<String> {
        let has = |it: &Content| it.get(0..it.len()).is_some_and(|all| memchr::memmem::find(&all, bytes).is_some());
        let files = self.lock().names.files.clone().into_iter();
        files.filter(|(_, file)| has(file.lock().expect("no panic under this lock").durable())).map(|it| it.0).collect()
    }

    /// The path and the synced bytes of each file.
    pub fn durable_files(&self) -> Vec<(String, Vec<u8>)> {
        let bytes = |it: &Content| it.get(0..it.len()).map(|all| all.to_vec()).unwrap_or_default();
        let files = self.lock().names.files.clone().into_iter();
        files.map(|(path, file)| (path, bytes(file.lock().expect("no panic under this lock").durable()))).collect()
    }

    /// The size of all files and stores.
    pub fn used(&self) -> u64 {
        self.lock().used()
    }

    /// Sets the space that the stores on this disk use.
    pub fn stores_take(&self, bytes: u64) {
        self.lock().store_bytes = bytes;
    }

    /// Draws the time of a sync that cannot fail.
    pub fn sync_cost(&self) -> Duration {
        let mut inner = self.lock();
        let cost = inner.sync_cost();
        inner.takes(cost)
    }

    pub(super) fn has(&self, fault: impl FnOnce(&Wrongs) -> bool) -> bool {
        fault(&self.lock().wrongs)
    }

    /// Whether the disk has a fault, or a call is still delayed by one.
    pub fn is_disturbed(&self) -> bool {
        let inner = self.lock();
        inner.wrongs.is_any() || elapsed() < inner.slow_until
    }

    /// Whether a fault limits the free space.
    pub fn lacks_space(&self) -> bool {
        self.has(|wrongs| wrongs.capacity().or(wrongs.left_by_others()).is_some())
    }

    /// The time in which any call was in progress, including the rest of those that have begun.
    pub fn busy_for(&self) -> Duration {
        self.lock().busy_for
    }

    /// Sets the observer of the durable data.
    pub fn set_tap(&self, tap: Arc<dyn DiskTap>) {
        self.lock().tap = Some(tap);
    }

    /// Takes all files away, as if the data directory was deleted. The tap does not see the files that follow.
    pub fn take_files(&self) -> TakenFiles {
        let mut inner = self.lock();
        let inner = &mut *inner;
        TakenFiles {
            names: std::mem::take(&mut inner.names),
            durable: std::mem::take(&mut inner.durable),
            unsynced: std::mem::take(&mut inner.unsynced),
            tap: inner.tap.take(),
        }
    }

    /// Replaces all files by those that were taken away.
    pub fn return_files(&self, taken: TakenFiles) {
        let TakenFiles { names, durable, unsynced, tap } = taken;
        let mut inner = self.lock();
        (inner.names, inner.durable, inner.unsynced, inner.tap) = (names, durable, unsynced, tap);
    }

    /// The new name of a file whose content was not synced before the rename, or whose name is not synced yet.
    pub fn unsafe_rename(&self) -> Option<String> {
        let inner = self.lock();
        let unsynced = inner.unsynced.iter().find_map(|change| match change {
            NameChange::Rename { to, .. } => Some(to.clone()),
            _ => None,
        });
        inner.renamed_early.clone().or(unsynced)
    }

    /// The process on this machine has crashed.
    pub fn crash(&self) {
        let mut inner = self.lock();
        let inner = &mut *inner;
        for file in inner.names.files.values() {
            file.lock().expect("no panic under this lock").crash(elapsed(), &mut inner.rng);
        }
        let files: Vec<File> = inner.names.files.values().cloned().collect();
        files.iter().for_each(|file| inner.tell_of(file));
    }

    /// The machine lost power.
    pub fn power_loss(&self) -> Losses {
        let mut inner = self.lock();
        let inner = &mut *inner;
        let unsynced = std::mem::take(&mut inner.unsynced);
        let mut losses = Losses { sectors_kept: 0, sectors_unsynced: 0, names_kept: 0, names_unsynced: unsynced.len() };
        let keep_share = [0.0, 0.5, 1.0][inner.rng.random_range(0..3)];
        for change in &unsynced {
            if inner.rng.random_bool(keep_share) {
                losses.names_kept += 1;
                inner.durable.make(change);
            }
        }
        inner.durable.drop_orphans();
        inner.names = inner.durable.clone();
        for file in inner.names.files.values() {
            let mut file = file.lock().expect("no panic under this lock");
            let (kept, dirty) = file.power_loss(elapsed(), &mut inner.rng);
            losses.sectors_kept += kept;
            losses.sectors_unsynced += dirty;
        }
        inner.tell(Change::PowerLoss);
        losses
    }

    /// A copy of the disk, as it could be after a power loss now. Nothing happens to the disk itself.
    pub fn after_power_loss(&self, rng: StdRng) -> Disk {
        self.copy(0.5, rng)
    }

    /// A copy of the disk with about this share of the changes that are not synced.
    pub fn copy(&self, kept: f64, mut rng: StdRng) -> Disk {
        let inner = self.lock();
        let mut names = inner.durable.clone();
        for change in &inner.unsynced {
            if rng.random_bool(kept) {
                names.make(change);
            }
        }
        names.drop_orphans();
        for file in names.files.values_mut() {
            let copy = file.lock().expect("no panic under this lock").after_power_loss(elapsed(), kept, &mut rng);
            *file = Arc::new(Mutex::new(copy));
        }
        let copy = Disk::new(inner.settings.clone(), rng);
        let mut copied = copy.lock();
        (copied.names, copied.durable) = (names.clone(), names);
        drop(copied);
        copy
    }

    /// Draws the time of an access.
    pub(in crate::host) fn access_cost(&self) -> Duration {
        let mut inner = self.lock();
        let (from, to) = inner.settings.access_us;
        let cost = Duration::from_micros(inner.rng.random_range(from..=to.max(from))) * inner.wrongs.access_slowness();
        let cost = cost + inner.wrongs.hangs_for();
        inner.takes(cost)
    }

    /// Draws the time of a read of a file or a store.
    pub(in crate::host) fn read_cost(&self) -> Duration {
        let cost = self.access_cost() + self.lock().wrongs.reads_late_by();
        self.lock().takes(cost)
    }

    /// Whether a store cannot write the table that it needs now.
    pub(in crate::host) fn table_fails(&self) -> bool {
        self.lock().wrongs.table_fails()
    }

    pub(in crate::host) fn has_quota(&self) -> bool {
        !self.lock().wrongs.quotas.is_empty()
    }

    /// Starts a sync. Returns its time, and whether it fails.
    pub(super) fn begin_sync(&self, incarnation: u32) -> (Duration, bool) {
        let mut inner = self.lock();
        let inner = &mut *inner;
        let cost = inner.sync_cost().max(inner.wrongs.stalls_until().saturating_sub(elapsed()));
        let fails = inner.wrongs.sync_fails();
        if fails {
            inner.hurt.insert(incarnation);
        }
        let cost = cost + inner.wrongs.hangs_for() + inner.wrongs.syncs_late_by();
        (inner.takes(cost), fails)
    }

    /// Whether a read that starts now fails.
    pub(super) fn read_fails(&self, incarnation: u32) -> bool {
        let mut inner = self.lock();
        let fails = inner.wrongs.read_fails();
        if fails {
            inner.hurt.insert(incarnation);
        }
        fails
    }

    /// Whether there is enough space for a file to grow.
    pub(super) fn has_space(&self, growth: u64, incarnation: u32) -> bool {
        let mut inner = self.lock();
        let fits = inner.wrongs.capacity().is_none_or(|capacity| growth == 0 || inner.used() + growth <= capacity);
        if !fits {
            inner.hurt.insert(incarnation);
        }
        fits
    }

    /// Whether an operation takes effect at the start of its time, and not at its end.
    pub(super) fn happens_first(&self) -> bool {
        self.lock().rng.random_bool(0.5)
    }

    pub(super) fn settle(&self, file: &File) {
        let mut inner = self.lock();
        file.lock().expect("no panic under this lock").settle(elapsed(), &mut inner.rng);
        inner.tell_of(file);
    }

    pub(super) fn create(&self, path: &str) -> io::Result<File> {
        check_path(path)?;
        if self.has_quota() && crate::host::points::is_snapshot(path) {
            return Err(io::ErrorKind::QuotaExceeded.into());
        }
        let mut inner = self.lock();
        if !inner.names.has_folder(parent(path)) {
            return Err(not_found(path));
        }
        if inner.names.files.contains_key(path) {
            return Err(io::Error::new(io::ErrorKind::AlreadyExists, format!("{path} exists")));
        }
        let file = File::default();
        inner.change(NameChange::Create { path: path.to_owned(), file: file.clone() });
        Ok(file)
    }

    pub(super) fn open(&self, path: &str) -> io::Result<File> {
        self.lock().names.files.get(path).cloned().ok_or_else(|| not_found(path))
    }

    pub(super) fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        check_path(to)?;
        let mut inner = self.lock();
        let file = inner.names.files.get(from).cloned().ok_or_else(|| not_found(from))?;
        if !inner.names.has_folder(parent(to)) {
            return Err(not_found(to));
        }
        if !file.lock().expect("no panic under this lock").is_synced() {
            inner.renamed_early.get_or_insert(to.to_owned());
        }
        inner.change(NameChange::Rename { from: from.to_owned(), to: to.to_owned(), file });
        Ok(())
    }

    pub(super) fn remove(&self, path: &str) -> io::Result<()> {
        let mut inner = self.lock();
        let file = inner.names.files.get(path).cloned().ok_or_else(|| not_found(path))?;
        inner.change(NameChange::Remove { path: path.to_owned(), file });
        Ok(())
    }

    pub(super) fn create_folder(&self, path: &str) {
        let mut inner = self.lock();
        let ends = path.match_indices('/').map(|(at, _)| at).chain([path.len()]);
        for end in ends {
            let folder = &path[..end];
            if !inner.names.has_folder(folder) {
                inner.change(NameChange::CreateFolder { path: folder.to_owned() });
            }
        }
    }

    pub(super) fn list(&self, folder: &str) -> Vec<String> {
        let inner = self.lock();
        let inside = inner.names.files.keys().filter(|path| parent(path) == folder);
        inside.map(|path| path.rsplit('/').next().unwrap_or(path).to_owned()).collect()
    }

    pub(super) fn sync_folder(&self, folder: &str) -> io::Result<()> {
        let mut inner = self.lock();
        if !inner.names.has_folder(folder) {
            return Err(not_found(folder));
        }
        let inner = &mut *inner;
        let (synced, rest) = std::mem::take(&mut inner.unsynced).into_iter().partition(|c| c.folder() == folder);
        inner.unsynced = rest;
        let synced: Vec<NameChange> = synced;
        for change in &synced {
            inner.durable.make(change);
        }
        if !synced.is_empty() {
            inner.tell(Change::Names);
        }
        Ok(())
    }
}

impl Inner {
    /// Notes the time of a call that begins now.
    fn takes(&mut self, cost: Duration) -> Duration {
        let end = elapsed() + cost;
        if self.wrongs.is_any() {
            self.slow_until = self.slow_until.max(end);
        }
        self.busy_for += end.saturating_sub(self.busy_until).min(cost);
        self.busy_until = self.busy_until.max(end);
        cost
    }

    fn change(&mut self, change: NameChange) {
        self.names.make(&change);
        self.unsynced.push(change);
    }

    /// Reports a change of the durable content of a file to the tap. A file without a durable name has none.
    fn tell_of(&self, file: &File) {
        if !file.lock().expect("no panic under this lock").take_durable_changed() || self.tap.is_none() {
            return;
        }
        let named = self.durable.files.iter().find(|(_, durable)| Arc::ptr_eq(durable, file));
        if let Some((path, _)) = named {
            self.tell(Change::Content(path));
        }
    }

    fn tell(&self, change: Change<'_>) {
        if let Some(tap) = &self.tap {
            tap.changed(change, &self.durable);
        }
    }

    fn sync_cost(&mut self) -> Duration {
        let (from, to) = self.settings.sync_us;
        Duration::from_micros(self.rng.random_range(from..=to.max(from))) * self.wrongs.sync_slowness()
    }

    fn room(&self) -> u64 {
        self.wrongs.capacity().map_or(1 << 40, |capacity| capacity.saturating_sub(self.used()))
    }

    fn used(&self) -> u64 {
        let files: u64 =
            self.names.files.values().map(|file| file.lock().expect("no panic under this lock").len_to_be()).sum();
        files + self.store_bytes
    }
}

impl DurableFiles for Names {
    fn paths(&self) -> Vec<&str> {
        self.files.keys().map(String::as_str).collect()
    }

    fn read(&self, path: &str, with: &mut dyn FnMut(&Content)) {
        if let Some(file) = self.files.get(path) {
            with(file.lock().expect("no panic under this lock").durable());
        }
    }
}

/// Rejects everything but plain relative paths.
fn check_path(path: &str) -> io::Result<()> {
    if path.split('/').any(|part| matches!(part, "" | "." | "..")) {
        return Err(io::Error::new(
            io::ErrorKind::InvalidInput,
            format!("{path:?} is not a path in the data directory"),
        ));
    }
    Ok(())
}

fn not_found(path: &str) -> io::Error {
    io::Error::new(io::ErrorKind::NotFound, format!("{path}: there is no such file or folder"))
}
