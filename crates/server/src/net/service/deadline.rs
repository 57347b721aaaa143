//! Deadlines of calls, which clients send in the header `grpc-timeout`.
//!
//! A call ends with DEADLINE_EXCEEDED when its deadline passes. tonic's server would answer
//! CANCELLED, which means that the client gave up, and would ignore the deadline once the answer
//! has begun. The replica therefore serves connections without tonic's server
//! (`server/connections.rs`).
//!
//! A replica that is not ready ends a call a little earlier, with the reason. At the deadline itself, the
//! client would have stopped listening.

use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::future::{BoxFuture, Either};
use http_body::{Frame, SizeHint};
use tokio::sync::watch;
use tokio::time::{Instant, Sleep, sleep_until};
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::Bytes;
use tonic::codegen::http::{HeaderMap, Request, Response};
use tower::{Layer, Service};

use crate::net::service::health::Health;

/// A layer that ends calls at their deadlines, at a replica with this health.
#[derive(Clone, Debug)]
pub(crate) struct Deadlines(pub SharedHealth);

impl<S> Layer<S> for Deadlines {
    type Service = Timed<S>;

    fn layer(&self, inner: S) -> Timed<S> {
        Timed(inner, self.0.clone())
    }
}

type SharedHealth = Arc<watch::Receiver<Health>>;

/// A service whose calls end at their deadlines.
#[derive(Clone, Debug)]
pub(crate) struct Timed<S>(S, SharedHealth);

impl<S, B> Service<Request<B>> for Timed<S>
where
    S: Service<Request<B>, Response = Response<Body>>,
    S::Future: Send + 'static,
    S::Error: 'static,
{
    type Response = S::Response;
    type Error = S::Error;
    type Future = Either<S::Future, BoxFuture<'static, Result<S::Response, S::Error>>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.0.poll_ready(context)
    }

    fn call(&mut self, request: Request<B>) -> Self::Future {
        let timeout = timeout(request.headers());
        let limit = timeout.map(|timeout| TimeLimit::new(timeout, self.1.clone()));
        let call = self.0.call(request);
        match limit {
            None => Either::Left(call),
            Some(limit) => Either::Right(Box::pin(answer_in_time(call, limit))),
        }
    }
}

/// Returns the answer of a call, or DEADLINE_EXCEEDED if the deadline passes first.
async fn answer_in_time<E>(
    call: impl Future<Output = Result<Response<Body>, E>>,
    mut limit: TimeLimit,
) -> Result<Response<Body>, E> {
    let mut call = pin!(call);
    let answer = std::future::poll_fn(|context| {
        // Check the deadline first: on a busy machine the call may be ready at the same time.
        if let Some(status) = limit.check(context) {
            return Poll::Ready(Err(status));
        }
        call.as_mut().poll(context).map(Ok)
    });
    match answer.await {
        Err(status) => Ok(status.into_http()),
        Ok(answer) => Ok(answer?.map(|body| Body::new(TimedBody { body, limit, over: false }))),
    }
}

/// The deadline of a call. Its alarm first rings a little earlier.
struct TimeLimit {
    deadline: Instant,
    alarm: Pin<Box<Sleep>>,
    health: SharedHealth,
}

impl TimeLimit {
    fn new(timeout: Duration, health: SharedHealth) -> Self {
        let deadline = Instant::now() + timeout;
        let alarm = Box::pin(sleep_until(deadline - NOTICE_MAX.min(timeout / 10)));
        Self { deadline, alarm, health }
    }

    /// Returns the status with which the call must end now, if it must.
    fn check(&mut self, context: &mut Context<'_>) -> Option<Status> {
        while has_passed(self.alarm.as_mut(), context) {
            if let Health::Unready(reason) = &*self.health.borrow() {
                let text = format!("no answer within the deadline: {reason}{MAY_TAKE_EFFECT}");
                return Some(Status::deadline_exceeded(text));
            }
            if self.alarm.deadline() == self.deadline {
                return Some(expired());
            }
            self.alarm.as_mut().reset(self.deadline);
        }
        None
    }
}

/// Returns whether a deadline has passed, even if its timer has not fired yet.
fn has_passed(alarm: Pin<&mut Sleep>, context: &mut Context<'_>) -> bool {
    let deadline = alarm.deadline();
    alarm.poll(context).is_ready() || Instant::now() >= deadline
}

fn expired() -> Status {
    let text = format!("the deadline passed before the answer was complete{MAY_TAKE_EFFECT}");
    Status::deadline_exceeded(text)
}

/// The body of an answer. It ends at the deadline of its call.
struct TimedBody {
    body: Body,
    limit: TimeLimit,
    over: bool,
}

impl http_body::Body for TimedBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        if self.over {
            return Poll::Ready(None);
        }
        let frame = Pin::new(&mut self.body).poll_frame(context);
        let ends = match &frame {
            Poll::Ready(Some(Ok(frame))) => frame.is_trailers(),
            Poll::Ready(_) => true,
            Poll::Pending => false,
        };
        if ends {
            return frame;
        }
        let Some(status) = self.limit.check(context) else { return frame };
        self.over = true;
        let mut trailers = HeaderMap::new();
        status.add_header(&mut trailers).ok();
        Poll::Ready(Some(Ok(Frame::trailers(trailers))))
    }

    fn is_end_stream(&self) -> bool {
        self.over || self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::default()
    }
}

/// Returns the time limit that a client sets for a call. Like other servers, ignores an invalid
/// one.
fn timeout(headers: &HeaderMap) -> Option<Duration> {
    let text = headers.get("grpc-timeout")?.to_str().ok()?;
    let (digits, unit) = text.split_at_checked(text.len().checked_sub(1)?)?;
    let is_number = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
    if !is_number || digits.len() > DIGITS_MAX {
        return None;
    }
    let count: u64 = digits.parse().ok()?;
    match unit {
        "H" => Some(Duration::from_secs(count * 3600)),
        "M" => Some(Duration::from_secs(count * 60)),
        "S" => Some(Duration::from_secs(count)),
        "m" => Some(Duration::from_millis(count)),
        "u" => Some(Duration::from_micros(count)),
        "n" => Some(Duration::from_nanos(count)),
        _ => None,
    }
}

/// The end of the message of a call that has reached its deadline.
pub(crate) const MAY_TAKE_EFFECT: &str = "; the request may still take effect";

/// A replica that is not ready answers a tenth of the time limit before the deadline, and at most this.
const NOTICE_MAX: Duration = Duration::from_millis(500);

/// Maximum number of digits of a timeout, as defined by the gRPC protocol.
const DIGITS_MAX: usize = 8;

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Option<Duration> {
        let mut headers = HeaderMap::new();
        headers.insert("grpc-timeout", text.parse().unwrap());
        timeout(&headers)
    }

    #[test]
    fn a_timeout_has_a_number_and_a_unit() {
        for (text, time) in [
            ("1H", Duration::from_hours(1)),
            ("2M", Duration::from_mins(2)),
            ("3S", Duration::from_secs(3)),
            ("99999999m", Duration::from_millis(99_999_999)),
            ("5u", Duration::from_micros(5)),
            ("0n", Duration::ZERO),
        ] {
            assert_eq!(read(text), Some(time), "{text}");
        }
        for text in ["", "S", "1", "1s", "-1S", "+1S", "1.5S", "123456789S", "1 S"] {
            assert_eq!(read(text), None, "{text}");
        }
    }
}
