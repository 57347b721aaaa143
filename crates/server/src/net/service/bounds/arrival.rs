//! Charges the messages of a call while they arrive.
//!
//! All calls of a connection share its HTTP/2 flow-control window of 2 MiB. The frames of a call that stops reading
//! stay in it, and can stop all others (RFC 9113, section 5.2). Hence one rule: **a call stops reading only if what it
//! waits for needs no room in its window.** This excludes a deadlock: every call ends if its client reads the
//! responses.
//!
//! * A call may wait for requests that have arrived whole. Their answers free their bytes.
//! * A message takes the bytes for its whole length when it begins. It may wait for them if its connection has no other
//!   message under way, or if all messages that wait fit into the window together.
//! * Any other message goes on reading into a spare budget, the overflow. If that is full too, its call is refused.
//!
//! A refusal needs clients that interleave messages, as Python's and Go's do, with more than 32 MiB on one connection
//! or 64 MiB in total.

use std::pin::Pin;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll, ready};

use futures::FutureExt;
use futures::future::BoxFuture;
use http_body::{Body as HttpBody, Frame};
use prost::bytes::Bytes;
use tonic::Status;
use tonic::body::Body;
use tracing::warn;

use crate::net::formats::framing::{Framing, HEADER};
use crate::net::formats::limits::MESSAGE_MAX;
use crate::net::service::bounds::admitted::{AdmittedCall, CallKind, UNCHARGED_MAX};
use crate::net::service::bounds::budget::{Charge, Ticket};
use crate::net::service::bounds::{ConnectionHandle, ConnectionState, Topic};
use crate::net::service::busy::busy;

/// The body of a request. It charges each message before the service reads it.
pub(super) struct RequestBody {
    body: Body,
    call: AdmittedCall,
    framing: Framing,
    /// The bytes of the last frame that `framing` has not read.
    rest: Bytes,
    /// The number of bytes that it has read.
    received: usize,
    /// Waits until the connection may begin a further request.
    gate: Option<BoxFuture<'static, ()>>,
    /// The charges for the present message: one for its length, or one for each of `pieces`.
    charges: Vec<Charge>,
    /// The start of a message without a charge for its length. The service would allocate that length.
    pieces: Vec<Vec<u8>>,
    waiting: Option<(Ticket, Option<WindowClaim>)>,
}

/// The part of the window that the message of a waiting call may fill.
struct WindowClaim(ConnectionHandle, usize);

impl WindowClaim {
    fn new(client: &ConnectionHandle, bytes: usize) -> Option<Self> {
        let window = client.0.bounds.limits.window_bytes as usize;
        client.0.claimed.try_add(bytes, window - window / 32).then(|| Self(client.clone(), bytes))
    }
}

impl Drop for WindowClaim {
    fn drop(&mut self) {
        self.0.0.claimed.subtract(self.1);
    }
}

impl RequestBody {
    pub(crate) fn new(body: Body, call: AdmittedCall) -> Self {
        let (framing, rest, received, gate, charges, pieces, waiting) = Default::default();
        Self { body, call, framing, rest, received, gate, charges, pieces, waiting }
    }

    fn is_unary(&self) -> bool {
        self.call.kind() == CallKind::Unary
    }

    /// Lets a new call wait while whole requests of its connection do. That makes the client wait.
    fn poll_gate(&mut self, context: &mut Context<'_>) -> Poll<()> {
        let client = self.call.client();
        if self.gate.is_some() || client.requests().is_waiting() {
            let gate = self.gate.get_or_insert_with(|| {
                client.0.bounds.waits.fetch_add(1, Ordering::Relaxed);
                let client = client.clone();
                async move {
                    // One call at a time, so that the next one finds the request of this one in the queue.
                    let _turn = client.0.gate.lock().await;
                    client.requests().take(0).await;
                }
                .boxed()
            });
            ready!(gate.poll_unpin(context));
            self.gate = None;
        }
        Poll::Ready(())
    }

    /// Takes bytes from `rest`: those of one large message, or those before one. Returns whether they
    /// need a charge. A stream processes a message that arrives in one frame at once, so that needs none.
    fn cut(&mut self) -> (Bytes, bool) {
        let is_large = |it: &Framing| (UNCHARGED_MAX + 1..=MESSAGE_MAX).contains(&it.len);
        let continues = self.framing.left > 0 && is_large(&self.framing);
        let mut len = self.rest.len().min(if continues { self.framing.left } else { usize::MAX });
        self.framing.read(&self.rest[..len]);
        let begun = HEADER + self.framing.len - self.framing.left;
        if self.framing.left > 0 && is_large(&self.framing) && begun < len {
            (len, self.framing) = (len - begun, Framing::default());
        }
        self.received = self.received.saturating_add(len);
        let is_kept = continues || self.framing.left > 0 || self.is_unary();
        (self.rest.split_to(len), is_kept && is_large(&self.framing))
    }

    /// Finds room for a piece of a large message. Returns what the service may read now.
    fn admit(&mut self, piece: Bytes) -> Result<Option<Bytes>, Status> {
        let (client, len) = (self.call.client(), self.framing.len);
        client.note(&client.0.last_sent);
        if self.pieces.is_empty() {
            if !self.charges.is_empty() {
                return Ok(Some(self.pass(piece)));
            }
            // The service asks for the next message, so it has processed the last one.
            self.call.settle();
        }
        let (arriving, mut claim) = (self.call.arriving(), None);
        let may_wait = || {
            let is_alone = arriving.taken() == 0 && !arriving.is_waiting();
            // Any number of bytes may follow the message of a stream.
            claim = (!is_alone && self.is_unary()).then(|| WindowClaim::new(client, len)).flatten();
            is_alone || claim.is_some()
        };
        match arriving.take_or_queue(len, may_wait) {
            Ok(charge) => {
                self.charges = vec![charge];
                return Ok(Some(self.pass(piece)));
            }
            Err(Some(ticket)) => self.waiting = Some((ticket, claim)),
            Err(None) => {
                let charge = client.0.spare.try_take(PIECE_WEIGHT + piece.len());
                self.charges.push(charge.ok_or_else(|| refuse(&client.0))?);
                if self.framing.left == 0 {
                    return Ok(Some(self.pass(piece)));
                }
            }
        }
        // The original would keep a whole buffer of the transport alive.
        self.pieces.push(piece.to_vec());
        Ok(None)
    }

    /// Returns the bytes of the message that the service has not read, up to the end of `piece`.
    fn pass(&mut self, piece: Bytes) -> Bytes {
        if self.framing.left == 0 {
            self.call.keep_until_settled(std::mem::take(&mut self.charges));
        }
        if self.pieces.is_empty() {
            return piece;
        }
        self.pieces.push(piece.into());
        std::mem::take(&mut self.pieces).concat().into()
    }
}

fn refuse(ConnectionState { bounds, .. }: &ConnectionState) -> Status {
    let why = "too many large requests arrive at once";
    bounds.calls_rejected.fetch_add(1, Ordering::Relaxed);
    bounds.log(Topic::Calls, |more| warn!("rejected a call: {why}{more}"));
    busy(format!("{why}; send fewer at a time, or try again later"))
}

impl HttpBody for RequestBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let this = self.get_mut();
        let bytes = loop {
            if let Some((ticket, _)) = &mut this.waiting {
                this.charges = vec![ready!(ticket.poll_unpin(context))];
                this.waiting = None;
                break this.pass(Bytes::new());
            }
            if this.rest.is_empty() {
                // A client may send the first byte of each call long before the rest.
                if this.is_unary() && this.received < HEADER {
                    ready!(this.poll_gate(context));
                }
                match ready!(Pin::new(&mut this.body).poll_frame(context)).transpose()? {
                    Some(frame) if frame.is_data() => {
                        this.rest = frame.into_data().unwrap_or_default();
                    }
                    _ if !this.pieces.is_empty() => {
                        let status = Status::invalid_argument("the call ends within a message");
                        return Poll::Ready(Some(Err(status)));
                    }
                    end => return Poll::Ready(end.map(Ok)),
                }
            }
            let (piece, is_charged) = this.cut();
            if this.is_unary() && this.received > HEADER.saturating_add(this.framing.len) {
                return Poll::Ready(Some(Err(Status::internal("the call has a second message"))));
            }
            if !is_charged || piece.is_empty() {
                break piece;
            }
            if let Some(bytes) = this.admit(piece)? {
                break bytes;
            }
        };
        Poll::Ready(Some(Ok(Frame::data(bytes))))
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_empty() && self.pieces.is_empty() && self.body.is_end_stream()
    }
}

/// The bytes that a piece occupies besides its content.
const PIECE_WEIGHT: usize = 128;

#[cfg(test)]
mod tests;
