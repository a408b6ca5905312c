//! A host for one replica, whose tasks can be ended together while the node goes on.

use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{GroupId, Monotonic, NodeId, WallTime};
use confman_core::host::{BoxFuture, Clock, File, Files, Host, Lifeline, Spawn, TaskHandle};
use futures_util::future::{AbortHandle, Abortable};
use tokio::sync::{RwLock, oneshot};
use tracing::Instrument;

limits! {
    /// Longer sleeps end at a multiple of [`TIMER_STEP`]. Otherwise the periodic tasks of each replica would wake the
    /// node at times of their own.
    EXACT_SLEEP_MAX: Duration = Duration::from_millis(100);
    /// The default interval of heartbeats.
    TIMER_STEP: Duration = Duration::from_millis(50);
}

/// The span for the log lines of a replica.
pub(super) fn span(node: NodeId, group: GroupId) -> tracing::Span {
    tracing::info_span!(parent: None, "node", node = node.0, group = group.0)
}

/// See the module.
pub struct Scope {
    pub host: Host,
    inner: Arc<Inner>,
}

struct Inner {
    outer: Host,
    span: tracing::Span,
    is_muted: AtomicBool,
    /// Tasks begin and end on any thread, where nothing can wait for a message.
    tasks: Arc<Mutex<Tasks>>,
    /// Each change of a file name holds a read lock, and fails if the value is true.
    is_closed: Arc<RwLock<bool>>,
}

#[derive(Default)]
struct Tasks {
    running: BTreeMap<u64, AbortHandle>,
    started: u64,
    is_closed: bool,
}

/// Forgets a task when that ends.
struct Registration(Arc<Mutex<Tasks>>, u64);

impl Drop for Registration {
    fn drop(&mut self) {
        lock(&self.0).running.remove(&self.1);
    }
}

fn lock(tasks: &Mutex<Tasks>) -> MutexGuard<'_, Tasks> {
    tasks.lock().expect("nothing panics while it holds this lock")
}

impl Scope {
    pub fn new(outer: &Host, node: NodeId, group: GroupId) -> Scope {
        let (is_muted, tasks, is_closed) = Default::default();
        let inner = Arc::new(Inner { outer: outer.clone(), span: span(node, group), is_muted, tasks, is_closed });
        Scope {
            host: Host {
                clock: inner.clone(),
                spawn: inner.clone(),
                files: inner.clone(),
                lifeline: inner.clone(),
                ..outer.clone()
            },
            inner,
        }
    }

    /// From now on, errors of the replica do not stop the node.
    pub fn mute(&self) {
        self.inner.is_muted.store(true, Ordering::Release);
    }

    /// Ends all tasks. When this returns, the replica creates, renames and removes no more files.
    pub async fn close(&self) {
        self.mute();
        let tasks = std::mem::replace(&mut *lock(&self.inner.tasks), Tasks { is_closed: true, ..Tasks::default() });
        tasks.running.values().for_each(AbortHandle::abort);
        *self.inner.is_closed.write().await = true;
    }
}

impl Spawn for Inner {
    fn spawn(&self, name: &'static str, task: BoxFuture<'static, ()>) -> TaskHandle {
        let (handle, abort) = AbortHandle::new_pair();
        let mut tasks = lock(&self.tasks);
        if tasks.is_closed {
            handle.abort();
        }
        tasks.started += 1;
        let registration = Registration(self.tasks.clone(), tasks.started);
        tasks.running.insert(registration.1, handle);
        drop(tasks);
        let task = Abortable::new(task.instrument(self.span.clone()), abort);
        self.outer.spawn(name, async move {
            task.await.ok();
            drop(registration);
        })
    }
}

impl Clock for Inner {
    fn now(&self) -> Monotonic {
        self.outer.clock.now()
    }

    fn wall(&self) -> WallTime {
        self.outer.clock.wall()
    }

    fn is_held_back(&self, margin: Duration) -> bool {
        self.outer.clock.is_held_back(margin)
    }

    fn uncorrected_wall(&self) -> WallTime {
        self.outer.clock.uncorrected_wall()
    }

    fn sleep_until(&self, at: Monotonic) -> BoxFuture<'static, ()> {
        // A multiple of the step stays as it is.
        let rounded = Monotonic(at.0.saturating_sub(Duration::from_nanos(1))).next_multiple(TIMER_STEP.get());
        self.outer.clock.sleep_until(if at.since(self.now()) > EXACT_SLEEP_MAX.get() { rounded } else { at })
    }
}

impl Lifeline for Inner {
    fn fatal(&self, reason: &str) {
        if !self.is_muted.load(Ordering::Acquire) {
            self.outer.fatal(reason);
        }
    }
}

type FileResult<T> = BoxFuture<'static, io::Result<T>>;

impl Inner {
    /// The operating system completes a call even if its task is gone. So a task outside of the scope waits for it.
    fn change_name<T: Send + 'static>(
        &self,
        change: impl FnOnce(&dyn Files) -> FileResult<T> + Send + 'static,
    ) -> FileResult<T> {
        let (outer, is_closed) = (self.outer.clone(), self.is_closed.clone());
        Box::pin(async move {
            let closed = || io::Error::other("the replica was stopped");
            let guard = is_closed.read_owned().await;
            if *guard {
                return Err(closed());
            }
            let (change, (done, outcome)) = (change(&*outer.files), oneshot::channel());
            outer.spawn("file-name", async move {
                drop(done.send(change.await));
                drop(guard);
            });
            outcome.await.unwrap_or_else(|_| Err(closed()))
        })
    }
}

impl Files for Inner {
    fn create(&self, path: &str) -> FileResult<Arc<dyn File>> {
        let path = path.to_owned();
        self.change_name(move |files| files.create(&path))
    }

    fn rename(&self, from: &str, to: &str) -> FileResult<()> {
        let (from, to) = (from.to_owned(), to.to_owned());
        self.change_name(move |files| files.rename(&from, &to))
    }

    fn remove(&self, path: &str) -> FileResult<()> {
        let path = path.to_owned();
        self.change_name(move |files| files.remove(&path))
    }

    fn open(&self, path: &str) -> FileResult<Arc<dyn File>> {
        self.outer.files.open(path)
    }

    fn list(&self, dir: &str) -> FileResult<Vec<String>> {
        self.outer.files.list(dir)
    }

    fn create_dir(&self, dir: &str) -> FileResult<()> {
        self.outer.files.create_dir(dir)
    }

    fn sync_dir(&self, dir: &str) -> FileResult<()> {
        self.outer.files.sync_dir(dir)
    }

    fn free_bytes(&self) -> FileResult<u64> {
        self.outer.files.free_bytes()
    }
}
