use std::pin::Pin;
use std::task::{Context, Poll};

use super::{BoxFuture, Clock};
use crate::base::Monotonic;

/// Runs `work` until `deadline`. Returns `None` if it has not completed by then.
pub fn until<T>(
    clock: &dyn Clock,
    deadline: Monotonic,
    work: impl Future<Output = T> + Send,
) -> impl Future<Output = Option<T>> + Send {
    Until { work, clock, deadline, sleep: None }
}

pin_project_lite::pin_project! {
    /// An async function would have room for its work twice, and so double the size of a request with each deadline.
    struct Until<'a, F> {
        #[pin]
        work: F,
        clock: &'a dyn Clock,
        deadline: Monotonic,
        sleep: Option<BoxFuture<'static, ()>>,
    }
}

impl<F: Future> Future for Until<'_, F> {
    type Output = Option<F::Output>;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let this = self.project();
        if let Poll::Ready(done) = this.work.poll(cx) {
            return Poll::Ready(Some(done));
        }
        this.sleep.get_or_insert_with(|| this.clock.sleep_until(*this.deadline)).as_mut().poll(cx).map(|()| None)
    }
}
