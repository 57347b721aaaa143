//! The heartbeats of a watch.
//!
//! A frozen replica cannot say that its watches are stale, and its system keeps their connections open. A client
//! therefore asks for an empty update whenever no other one is due, and ends the watch when nothing arrives.
//!
//! A replica sends these only while it is ready and current, and its event loop runs. The first state may be as old as
//! the call, so the Rust client reopens a watch that took more than 10 s to open. It gives up after three attempts.

use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use http_body::Frame;
use tokio::time::{Interval, MissedTickBehavior, interval};
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::Bytes;
use tonic::codegen::http::Response;

use crate::net::service::flag::Flag;

/// Metadata key with which a client asks for heartbeats, and a replica promises them.
pub(crate) const FLAG: Flag = Flag("epaxos-heartbeat");

/// The silence after which a replica sends a heartbeat.
pub(crate) const INTERVAL: Duration = Duration::from_millis(500);

/// The number of intervals for which a client waits. It counts them, and not time: if it was stopped itself, the
/// replica is not to blame.
const PATIENCE: u32 = 6;

/// Makes a response fail when it falls silent, if the replica has promised heartbeats.
pub(crate) fn expect(response: Response<Body>) -> Response<Body> {
    if !response.headers().contains_key(FLAG.0) {
        return response;
    }
    let mut ticks = interval(INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    response.map(|body| Body::new(AwaitedBody { body, ticks, silent: 0 }))
}

/// A body whose frames count as signs of life. A whole message may take long on a slow link.
struct AwaitedBody {
    body: Body,
    ticks: Interval,
    /// The ticks since the last frame.
    silent: u32,
}

impl http_body::Body for AwaitedBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        if let Poll::Ready(frame) = Pin::new(&mut self.body).poll_frame(context) {
            self.silent = 0;
            return Poll::Ready(frame);
        }
        while self.silent <= PATIENCE {
            ready!(self.ticks.poll_tick(context));
            self.silent += 1;
        }
        let text = format!("the replica has been silent for {} s", (INTERVAL * PATIENCE).as_secs());
        Poll::Ready(Some(Err(Status::unavailable(text))))
    }
}
