//! Keeps a connection from reading far ahead of its calls.
//!
//! `h2` closes a connection that has more than about 4,100 unread small frames, and it reads all that
//! the socket has. A client that makes thousands of calls at once would lose its connection. A
//! connection therefore reads in turns. It begins the next turn when none of its calls is ready to
//! run, in whatever order the runtime runs them.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::task::{Context, Poll, Wake, Waker};

use futures::task::AtomicWaker;

use crate::world;

/// The turns of one connection.
#[derive(Debug, Default)]
pub(super) struct Turns {
    /// The bytes read in this turn.
    read: AtomicUsize,
    /// The number of [`ReadyMark`]s.
    ready: AtomicUsize,
    /// Wakes the connection for its next turn.
    connection: AtomicWaker,
}

impl Turns {
    /// Records bytes that the connection has read.
    pub(crate) fn count(&self, bytes: usize) {
        self.read.fetch_add(bytes, Ordering::Relaxed);
    }

    /// Returns whether the connection must wait for its next turn.
    pub(crate) fn is_over(&self) -> bool {
        self.read.load(Ordering::Relaxed) >= TURN_BYTES
    }

    fn calls_wait(&self) -> bool {
        self.ready.load(Ordering::Acquire) == 0
    }

    /// Runs the task that reads the connection.
    pub(crate) async fn read(&self, mut task: Pin<Box<impl Future<Output = ()>>>) {
        poll_fn(|context| {
            if self.calls_wait() {
                self.read.store(0, Ordering::Relaxed);
            }
            let polled = task.as_mut().poll(context);
            if self.is_over() {
                self.connection.register(context.waker());
                if self.calls_wait() {
                    self.connection.wake();
                }
            }
            polled
        })
        .await;
    }

    /// Starts the task of a call on this connection.
    pub(crate) fn start(self: &Arc<Self>, call: impl Future<Output = ()> + Send + 'static) {
        let (turns, mut call) = (self.clone(), Box::pin(call));
        let mark = Arc::new(Mutex::new(Some(ReadyMark::new(&turns))));
        world::spawn(async move {
            let task = poll_fn(|context| Poll::Ready(context.waker().clone())).await;
            let waker = Arc::new(CallWaker { turns, mark: Arc::downgrade(&mark), task }).into();
            poll_fn(|_| {
                let _running = mark.lock().expect(UNPOISONED).take();
                call.as_mut().poll(&mut Context::from_waker(&waker))
            })
            .await;
        });
    }
}

/// Counts a call as ready, from its start or its wake until it has run.
struct ReadyMark(Arc<Turns>);

impl ReadyMark {
    fn new(turns: &Arc<Turns>) -> Self {
        turns.ready.fetch_add(1, Ordering::AcqRel);
        Self(turns.clone())
    }
}

impl Drop for ReadyMark {
    fn drop(&mut self) {
        if self.0.ready.fetch_sub(1, Ordering::AcqRel) == 1 {
            self.0.connection.wake();
        }
    }
}

/// Marks a call as ready, and wakes its task.
struct CallWaker {
    turns: Arc<Turns>,
    /// Weak, because a waker may outlive its call.
    mark: Weak<Mutex<Option<ReadyMark>>>,
    task: Waker,
}

impl Wake for CallWaker {
    fn wake(self: Arc<Self>) {
        if let Some(mark) = self.mark.upgrade() {
            mark.lock().expect(UNPOISONED).get_or_insert_with(|| ReadyMark::new(&self.turns));
            self.task.wake_by_ref();
        }
    }
}

const UNPOISONED: &str = "no code panics while it holds the lock";

/// After this many bytes, a turn is over. They contain about 1,200 of the shortest messages.
const TURN_BYTES: usize = 16 << 10;

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures::poll;
    use hyper::rt::Executor;
    use tokio::sync::oneshot;

    use super::*;
    use crate::net::service::bounds::{Bounds, Limits};

    #[tokio::test]
    async fn the_next_turn_waits_for_each_call_that_is_ready() {
        let client = Bounds::new(Limits::default()).client();
        let turns = client.0.turns.clone();
        let mut connection = pin!(client.clone().in_turns(Box::pin(std::future::pending())));
        let ((start, started), (wake, woken)) = (oneshot::channel(), oneshot::channel());
        let (end, ended) = oneshot::channel::<()>();
        client.execute(async move {
            start.send(()).unwrap();
            let () = woken.await.unwrap();
            drop(end);
            panic!("a call fails");
        });
        turns.count(TURN_BYTES);
        assert!(poll!(&mut connection).is_pending() && turns.is_over(), "the call is new");
        started.await.unwrap();
        assert!(poll!(&mut connection).is_pending() && !turns.is_over(), "the call waits");
        turns.count(TURN_BYTES);
        wake.send(()).unwrap();
        assert!(poll!(&mut connection).is_pending() && turns.is_over(), "the call is woken");
        ended.await.unwrap_err();
        assert!(poll!(&mut connection).is_pending() && !turns.is_over(), "the call has ended");
    }
}
