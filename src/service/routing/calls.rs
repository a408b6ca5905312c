//! A channel for requests that a higher layer serves. That layer holds the sender's owner, so a reference to it would
//! make a cycle.

use std::pin::pin;

use confman_core::base::limits::limits;
use confman_core::host::Host;
use futures_util::future::{Either, select};
use tokio::sync::{mpsc, oneshot};

limits! {
    /// The receiver only starts a task for each call, so this has to cover one scheduling delay. Further calls wait.
    CALLS_QUEUED_MAX: usize = 256;
}

pub(crate) struct CallSender<Request, Response>(mpsc::Sender<(Request, oneshot::Sender<Response>)>);

/// The calls that wait for [`CallReceiver::serve`].
pub struct CallReceiver<Request, Response>(mpsc::Receiver<(Request, oneshot::Sender<Response>)>);

pub(crate) fn channel<Request, Response>() -> (CallSender<Request, Response>, CallReceiver<Request, Response>) {
    let (sender, receiver) = mpsc::channel(CALLS_QUEUED_MAX.get());
    (CallSender(sender), CallReceiver(receiver))
}

impl<Request, Response> CallSender<Request, Response> {
    /// Returns `None` if nobody serves the calls any more. To drop the future cancels the call.
    pub async fn call(&self, request: Request) -> Option<Response> {
        let (reply, response) = oneshot::channel();
        self.0.send((request, reply)).await.ok()?;
        response.await.ok()
    }
}

impl<Request, Response: Send + 'static> CallReceiver<Request, Response> {
    /// Runs `handler` in a task for each call, until the sender is gone.
    pub async fn serve<F>(mut self, host: Host, handler: impl Fn(Request) -> F)
    where
        F: Future<Output = Response> + Send + 'static,
    {
        while let Some((request, mut reply)) = self.0.recv().await {
            let work = Box::pin(handler(request));
            host.spawn("call", async move {
                let response = match select(work, pin!(reply.closed())).await {
                    Either::Left((response, _)) => response,
                    Either::Right(_) => return,
                };
                let _ = reply.send(response);
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use futures_util::future::join;

    use super::*;
    use crate::testing::World;

    #[test]
    fn calls_run_side_by_side_and_end_with_their_caller() {
        let world = World::new();
        let host = world.host();
        let (sender, receiver) = channel();
        let clock = host.clock.clone();
        let sleep = move |(seconds, held): (u64, Arc<()>)| {
            let slept = clock.sleep_until(clock.now().after(Duration::from_secs(seconds)));
            async move {
                slept.await;
                drop(held);
                seconds
            }
        };
        host.spawn("calls", receiver.serve(host.clone(), sleep));
        let held = Arc::new(());
        let both = world.run(join(sender.call((3, held.clone())), sender.call((2, held.clone()))));
        assert_eq!((both, world.elapsed()), ((Some(3), Some(2)), Duration::from_secs(3)));

        let deadline = host.clock.now().after(Duration::from_secs(1));
        assert_eq!(world.run(host.until(deadline, sender.call((60, held.clone())))), None);
        world.run(host.sleep(Duration::from_secs(1)));
        assert_eq!(Arc::strong_count(&held), 1);
    }
}
