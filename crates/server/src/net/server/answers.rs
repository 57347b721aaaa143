//! The answers to a stream of requests.

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use futures::future::BoxFuture;
use futures::{FutureExt, Stream};
use tokio::sync::Semaphore;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use tonic::{Code, Status};

use super::responder::{StreamAnswer, response};
use crate::net::service::bounds::ConnectionHandle;
use crate::net::service::bounds::budget::Charge;
use crate::net::service::bounds::calls::UNCHARGED_MAX;
use crate::net::wire;

/// The answers of one stream. The transport takes them when it has room.
pub(crate) struct Answers {
    stream: mpsc::UnboundedReceiver<StreamAnswer>,
    /// The next answers from `stream`, the last one first.
    taken: Vec<StreamAnswer>,
    /// The number of written answers whose permits have not returned yet.
    written: usize,
    /// Permits for further requests. Each written answer returns one.
    room: Arc<Semaphore>,
    client: ConnectionHandle,
    /// A large answer that waits until its memory is charged.
    next: Option<(BoxFuture<'static, Charge>, StreamAnswer)>,
    /// The charge for the previous answer, which the transport still holds.
    charge: Option<Charge>,
    /// Why the replica has refused a request. It ends the stream after all other answers, so that the
    /// requests without an answer are exactly those without an effect.
    refusal: Option<Status>,
    /// Stops the reading of requests after a refusal.
    pub(super) refused: CancellationToken,
}

impl fmt::Debug for Answers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Answers").field("room", &self.room).finish_non_exhaustive()
    }
}

impl Stream for Answers {
    type Item = Result<wire::ProposeResponse, Status>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let this = &mut *self;
        // The transport asks for the next answer after it has passed on the previous one.
        this.charge = None;
        if this.next.is_none() {
            let Some(answered) = ready!(this.poll_answer(context)) else {
                return Poll::Ready(this.refusal.take().map(Err));
            };
            let bytes = match &answered {
                Ok((_, _, outcome)) => outcome.it.size(),
                Err(_) => 0,
            };
            if bytes <= UNCHARGED_MAX {
                return Poll::Ready(Some(this.write(answered)));
            }
            let account = this.client.answers().clone();
            this.next = Some((async move { account.take(bytes).await }.boxed(), answered));
        }
        let (taking, _) = this.next.as_mut().expect("an answer is waiting");
        this.charge = Some(ready!(taking.poll_unpin(context)));
        let next = this.next.take();
        Poll::Ready(next.map(|(_, answered)| this.write(answered)))
    }
}

impl Answers {
    /// Returns the answers from `stream`. Each written answer returns a permit to `room`.
    pub(super) fn new(
        stream: mpsc::UnboundedReceiver<StreamAnswer>,
        room: Arc<Semaphore>,
        client: ConnectionHandle,
    ) -> Self {
        let (taken, refused) = (Vec::new(), CancellationToken::new());
        Self {
            stream,
            taken,
            written: 0,
            room,
            client,
            next: None,
            charge: None,
            refusal: None,
            refused,
        }
    }

    /// Returns the next answer that is no refusal.
    fn poll_answer(&mut self, context: &mut Context<'_>) -> Poll<Option<StreamAnswer>> {
        loop {
            if self.taken.is_empty() {
                self.room.add_permits(std::mem::take(&mut self.written));
                ready!(self.stream.poll_recv_many(context, &mut self.taken, TAKEN_MAX));
                self.taken.reverse();
            }
            match self.taken.pop() {
                Some(Err(status)) if status.code() == Code::ResourceExhausted => {
                    self.written += 1;
                    self.refusal.get_or_insert(status);
                    self.refused.cancel();
                }
                answered => return Poll::Ready(answered),
            }
        }
    }

    fn write(&mut self, answered: StreamAnswer) -> Result<wire::ProposeResponse, Status> {
        self.written += 1;
        answered.map(|(identity, number, outcome)| response(identity, number, outcome.it))
    }
}

impl Drop for Answers {
    /// Ends the wait of a task that needs a permit.
    fn drop(&mut self) {
        self.room.close();
    }
}

/// The maximum number of answers that leave the channel together.
const TAKEN_MAX: usize = 32;
