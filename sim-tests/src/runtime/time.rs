use std::future::Future;
use std::ops::{Add, AddAssign, Sub, SubAssign};
use std::panic::Location;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

use madsim::time::TimeHandle;

use super::cause::unprompted;
use super::progress;

/// The virtual time since the start of the simulation.
pub fn elapsed() -> Duration {
    TimeHandle::current().elapsed()
}

/// Completes after `by`.
#[track_caller]
pub fn sleep(by: Duration) -> Sleep {
    sleep_until(elapsed().saturating_add(by))
}

/// Completes when [`elapsed`] reaches `deadline`.
#[track_caller]
pub fn sleep_until(deadline: Duration) -> Sleep {
    // The arithmetic of the timer could overflow after more than a century. No simulation lasts that long.
    let century = Duration::from_secs(100 * 365 * 86_400);
    Sleep { deadline: deadline.min(century), alarm: None, place: Location::caller() }
}

/// Runs `work` for at most `patience`. `None` if it was not done in time.
#[track_caller]
pub fn within<T>(patience: Duration, work: impl Future<Output = T>) -> impl Future<Output = Option<T>> {
    let place = Location::caller();
    async move {
        let mut work = std::pin::pin!(work);
        let mut end = sleep(patience);
        end.place = place;
        std::future::poll_fn(|cx| match work.as_mut().poll(cx) {
            Poll::Ready(done) => Poll::Ready(Some(done)),
            Poll::Pending => Pin::new(&mut end).poll(cx).map(|()| None),
        })
        .await
    }
}

/// A sleep that sets only one timer, and has the resolution of the clock.
///
/// The sleep of madsim sets another timer at every poll, and rounds up to a millisecond.
pub struct Sleep {
    deadline: Duration,
    alarm: Option<Arc<Alarm>>,
    /// Where it was created, for the report of a hang.
    place: &'static Location<'static>,
}

#[derive(Default)]
struct Alarm(Mutex<Option<Waker>>);

impl Alarm {
    fn set(&self, waker: Option<Waker>) {
        // Drop the old waker outside of the lock, because that may drop a task.
        let old = std::mem::replace(&mut *self.0.lock().expect("no panic under this lock"), waker);
        drop(old);
    }
}

impl Wake for Alarm {
    fn wake(self: Arc<Self>) {
        let waker = self.0.lock().expect("no panic under this lock").take();
        if let Some(waker) = waker {
            // A timer runs outside of any task, so the event that was recorded last did not cause it.
            unprompted(|| waker.wake());
        }
    }
}

impl Future for Sleep {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        let time = TimeHandle::current();
        let now = time.elapsed();
        if now >= self.deadline {
            return Poll::Ready(());
        }
        progress::sleeps_at(self.place);
        if let Some(alarm) = &self.alarm {
            alarm.set(Some(cx.waker().clone()));
            return Poll::Pending;
        }
        let alarm = Arc::new(Alarm::default());
        alarm.set(Some(cx.waker().clone()));
        self.alarm = Some(alarm.clone());
        let mut timer = time.sleep(Duration::ZERO);
        // The minimum of `sleep` is one millisecond. `reset` has no minimum.
        Pin::new(&mut timer).reset(time.now_instant() + (self.deadline - now));
        Pin::new(&mut timer).poll(&mut Context::from_waker(&Waker::from(alarm)))
    }
}

impl Drop for Sleep {
    fn drop(&mut self) {
        if let Some(alarm) = &self.alarm {
            alarm.set(None);
        }
    }
}

/// A point in virtual time for openraft. It counts from one day before the start of the simulation, so that times
/// shortly before the start can be represented.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct MadInstant(Duration);

const BEGINNING: Duration = Duration::from_secs(86_400);

impl MadInstant {
    /// The time in terms of [`elapsed`].
    pub fn elapsed_at(self) -> Duration {
        self.0.saturating_sub(BEGINNING)
    }
}

impl openraft_rt::Instant for MadInstant {
    fn now() -> MadInstant {
        progress::count_call();
        MadInstant(BEGINNING + elapsed())
    }

    fn checked_add(&self, by: Duration) -> Option<MadInstant> {
        self.0.checked_add(by).map(MadInstant)
    }

    fn checked_sub(&self, by: Duration) -> Option<MadInstant> {
        self.0.checked_sub(by).map(MadInstant)
    }
}

impl Add<Duration> for MadInstant {
    type Output = MadInstant;

    fn add(self, by: Duration) -> MadInstant {
        MadInstant(self.0.saturating_add(by))
    }
}

impl AddAssign<Duration> for MadInstant {
    fn add_assign(&mut self, by: Duration) {
        *self = *self + by;
    }
}

impl Sub<Duration> for MadInstant {
    type Output = MadInstant;

    fn sub(self, by: Duration) -> MadInstant {
        MadInstant(self.0.saturating_sub(by))
    }
}

impl SubAssign<Duration> for MadInstant {
    fn sub_assign(&mut self, by: Duration) {
        *self = *self - by;
    }
}

impl Sub for MadInstant {
    type Output = Duration;

    fn sub(self, earlier: MadInstant) -> Duration {
        self.0.saturating_sub(earlier.0)
    }
}
