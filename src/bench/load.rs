//! Sends operations and measures how long each takes.
//!
//! In a *closed* loop a client sends the next operation after an answer. This measures the maximum
//! throughput. If the server stalls for a second, the client sends nothing in that second, so the
//! latencies look better than those of real users. In an *open* loop operations are due at random
//! times, whether or not earlier ones are answered. The latency counts from the time when an
//! operation was due.

use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use futures::future::OptionFuture;
use futures::stream::BoxStream;
use futures::task::AtomicWaker;
use futures::{FutureExt, Stream, StreamExt};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

use crate::bench::pacing::{Pace, RequestSchedule, mean_interval};
use crate::bench::sample::Sample;
use crate::bench::workload::{RandomOperations, Workload};
use epaxos_protocol::terms::command::{Command, Operation, RequestId};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::util::rng::random_number;
use epaxos_server::net::client::{CallError, Connection};
use epaxos_server::net::service::echo::EchoConnection;
use epaxos_server::security::credentials::Credentials;

/// How a client calls a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallMode {
    /// One unary call per operation.
    Unary,
    /// One stream for all operations.
    Stream,
}

/// When a load ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// After this time.
    Time(Duration),
    /// After this number of operations, over all clients.
    Count(u64),
}

/// A load and its limits.
#[derive(Clone, Debug, PartialEq)]
pub struct Load {
    /// The number of clients. Each has its own connection; the first one connects to the first
    /// server.
    pub clients: usize,
    /// How the clients call.
    pub call: CallMode,
    /// When the clients send operations.
    pub pace: Pace,
    /// Whether the server is a bare gRPC server instead of a replica.
    pub bare: bool,
    /// The credentials of the clients, if the replicas use TLS.
    pub credentials: Option<Credentials>,
    /// The operations.
    pub workload: Workload,
    /// The time before answers count.
    pub warm_up: Duration,
    /// When the clients stop, counted from the end of the warm-up.
    pub limit: Limit,
}

/// The progress of a measurement, for other tasks.
#[derive(Debug, Default)]
pub struct Progress {
    answered: AtomicU64,
    /// All answers, including those during the warm-up.
    received: AtomicU64,
    /// Cancelled when the clients must stop early.
    ended: CancellationToken,
}

impl Progress {
    /// Returns the number of answers that count.
    pub fn answered(&self) -> u64 {
        self.answered.load(Ordering::Relaxed)
    }

    /// Ends the measurement early. The clients send no further operations.
    pub fn stop(&self) {
        self.ended.cancel();
    }

    /// Whether the measurement was ended early.
    pub(crate) fn is_ended(&self) -> bool {
        self.ended.is_cancelled()
    }
}

impl Load {
    /// Starts the clients, which send operations to the servers at `endpoints`. Awaits `begun` at the end of the warm-up.
    /// Returns the measured answers.
    pub async fn run(
        &self,
        endpoints: &[String],
        progress: &Arc<Progress>,
        begun: impl Future<Output = ()>,
    ) -> Result<Sample, CallError> {
        let mut begun = pin!(begun);
        if self.warm_up.is_zero() {
            // Every operation counts, including the first.
            begun.as_mut().await;
        }
        let start = Instant::now();
        let mut clients = JoinSet::new();
        for (index, operations) in
            self.workload.operations_of_all(self.clients).into_iter().enumerate()
        {
            let endpoint = &endpoints[index % endpoints.len()];
            let connection = if self.bare {
                EchoConnection::new(endpoint).map(Server::Bare)
            } else {
                Connection::new(endpoint, self.credentials.as_ref()).map(Server::Replica)
            };
            let connection = connection
                .ok_or_else(|| CallError::Unreachable("the address is invalid".to_owned()))?;
            let client = LoadClient {
                start,
                seed: random_number(self.workload.seed, [index as u64]),
                from: self.warm_up,
                limit: self.limit_of(index),
                operations,
                progress: progress.clone(),
            };
            let pace = self.pace_of(index);
            match self.call {
                CallMode::Unary => drop(clients.spawn(client.call(connection, pace))),
                CallMode::Stream => drop(clients.spawn(client.stream(connection, pace))),
            }
        }
        if !self.warm_up.is_zero() {
            tokio::select! {
                () = sleep_until(start + self.warm_up) => {}
                () = progress.ended.cancelled() => {}
            }
            begun.await;
        }
        let mut sample = Sample::default();
        let mut received = progress.received.load(Ordering::Relaxed);
        let patience = match self.pace {
            // At a low rate, a long time may pass without a request.
            Pace::Rate(rate) => ANSWER_TIMEOUT.max(mean_interval(rate / INTERVALS_MAX)),
            Pace::InFlight { .. } => ANSWER_TIMEOUT,
        };
        while !clients.is_empty() {
            match tokio::time::timeout(patience, clients.join_next()).await {
                Ok(client) => {
                    let client = client.into_iter().next().expect("the set is not empty");
                    sample.add(&client.expect("a client does not panic")?);
                }
                Err(_) if progress.received.load(Ordering::Relaxed) == received => {
                    let timeout = humantime::format_duration(patience);
                    let sentence = format!("no answer arrived for {timeout}");
                    return Err(CallError::Unreachable(sentence));
                }
                Err(_) => received = progress.received.load(Ordering::Relaxed),
            }
        }
        if let Limit::Time(time) = self.limit
            && !progress.is_ended()
        {
            sample.time = time;
        }
        Ok(sample)
    }

    /// Returns one client's share of the operations in flight, or of the rate.
    fn pace_of(&self, client: usize) -> Pace {
        match self.pace {
            Pace::InFlight { max, think } => {
                Pace::InFlight { max: share(max, client, self.clients), think }
            }
            #[expect(clippy::cast_precision_loss, reason = "the number of clients is small")]
            Pace::Rate(all) => Pace::Rate(all / self.clients as f64),
        }
    }

    fn limit_of(&self, client: usize) -> Limit {
        match self.limit {
            Limit::Count(all) => Limit::Count(share(all, client, self.clients)),
            limit @ Limit::Time(_) => limit,
        }
    }
}

/// Returns the share of one client in `all`.
fn share(all: u64, client: usize, clients: usize) -> u64 {
    let (client, clients) = (client as u64, clients as u64);
    all / clients + u64::from(client < all % clients)
}

/// The connection to a server.
#[derive(Clone, Debug)]
enum Server {
    Replica(Connection),
    Bare(EchoConnection),
}

impl Server {
    async fn propose(self, operation: Operation) -> Result<(), CallError> {
        match self {
            Self::Replica(connection) => {
                // The encoding omits the id.
                let request = RequestId::anonymous(ReplicaId(0), 0);
                connection.propose(&Command { request, operation }).await.map(drop)
            }
            Self::Bare(connection) => connection.propose(&operation).await,
        }
    }

    /// Sends operations on a stream. Returns the numbers of the answered ones.
    async fn propose_stream(
        self,
        operations: OperationStream,
    ) -> Result<BoxStream<'static, Result<u64, CallError>>, CallError> {
        Ok(match self {
            Self::Replica(connection) => {
                let answers = connection.propose_stream(operations).await?;
                answers.map(|answer| answer.map(|(number, _)| number)).boxed()
            }
            Self::Bare(connection) => connection.propose_stream(operations).await?,
        })
    }
}

/// A client.
struct LoadClient {
    start: Instant,
    /// The random seed of its schedule.
    seed: u64,
    /// The time from which answers count.
    from: Duration,
    limit: Limit,
    operations: RandomOperations,
    progress: Arc<Progress>,
}

impl LoadClient {
    /// Sends each operation in its own call.
    async fn call(mut self, server: Server, pace: Pace) -> Result<Sample, CallError> {
        let mut recorder =
            LoadRecorder::new(self.start, self.from, self.limit, self.progress.clone());
        // The client does not wait for operations that are due later.
        let mut end = pin!(recorder.until_end());
        let mut calls = futures::stream::FuturesUnordered::new();
        let mut schedule = RequestSchedule::new(self.start, pace, self.seed);
        let call = |due_at: Duration, operation: Operation| {
            let server = server.clone();
            // Each call runs in its own task, so that calls of one client do not wait for each
            // other.
            tokio::spawn(async move { (due_at, server.propose(operation).await) })
        };
        loop {
            while !recorder.is_over()
                && let Some(due_at) = schedule.take(calls.len() as u64)
            {
                calls.push(call(due_at, self.operations.next_operation()));
            }
            tokio::select! {
                Some(answered) = calls.next(), if !calls.is_empty() => {
                    let (due_at, answer) = answered.expect("a call does not panic");
                    answer?;
                    recorder.record(due_at);
                    while let Some(Some(answered)) = calls.next().now_or_never() {
                        let (due_at, answer) = answered.expect("a call does not panic");
                        answer?;
                        recorder.record(due_at);
                    }
                    recorder.update_progress();
                }
                () = schedule.next(), if !recorder.is_over() => {}
                () = &mut end, if !recorder.is_over() => {}
                else => return Ok(recorder.finish()),
            }
            if recorder.is_over() && calls.is_empty() {
                return Ok(recorder.finish());
            }
        }
    }

    /// Sends all operations on one stream. The number of an operation is the time when it was due,
    /// in nanoseconds, so the client need not store it.
    async fn stream(self, server: Server, pace: Pace) -> Result<Sample, CallError> {
        let mut recorder = LoadRecorder::new(self.start, self.from, self.limit, self.progress);
        let mut end = pin!(recorder.until_end());
        let state = Arc::new(ClientStream::default());
        let operations = OperationStream {
            state: state.clone(),
            operations: self.operations,
            sent: 0,
            schedule: RequestSchedule::new(self.start, pace, self.seed),
        };
        let answers = server.propose_stream(operations).await?;
        let mut answers = answers.ready_chunks(MAX_ANSWERS);
        loop {
            tokio::select! {
                chunk = answers.next() => {
                    let Some(chunk) = chunk else { return Ok(recorder.finish()) };
                    let count = chunk.len() as u64;
                    for answer in chunk {
                        recorder.record(Duration::from_nanos(answer?));
                    }
                    recorder.update_progress();
                    state.answered.fetch_add(count, Ordering::Release);
                }
                () = &mut end, if !state.over.load(Ordering::Acquire) => {}
            }
            if recorder.is_over() {
                state.over.store(true, Ordering::Release);
            }
            state.waker.wake();
        }
    }
}

/// The state that the sending and the receiving end of a stream share.
#[derive(Debug, Default)]
struct ClientStream {
    answered: AtomicU64,
    over: AtomicBool,
    /// Wakes the sending end.
    waker: AtomicWaker,
}

/// The operations of one stream. They are sent when they are due and the transport has capacity.
struct OperationStream {
    state: Arc<ClientStream>,
    operations: RandomOperations,
    sent: u64,
    schedule: RequestSchedule,
}

impl Stream for OperationStream {
    type Item = (u64, Operation);

    fn poll_next(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let this = self.get_mut();
        // Register before the checks. Otherwise an answer in between would not wake this task.
        this.state.waker.register(context.waker());
        if this.state.over.load(Ordering::Acquire) {
            return Poll::Ready(None);
        }
        let open = this.sent - this.state.answered.load(Ordering::Acquire);
        loop {
            if let Some(due) = this.schedule.take(open) {
                this.sent += 1;
                let number = u64::try_from(due.as_nanos()).expect("a load is shorter");
                return Poll::Ready(Some((number, this.operations.next_operation())));
            }
            if this.schedule.poll(context).is_pending() {
                return Poll::Pending;
            }
        }
    }
}

/// The measurements of one client.
struct LoadRecorder {
    start: Instant,
    from: Duration,
    limit: Limit,
    sample: Sample,
    /// The answers that are not yet in the progress: all of them, and those that count.
    unreported: (u64, u64),
    progress: Arc<Progress>,
    over: bool,
}

impl LoadRecorder {
    fn new(start: Instant, from: Duration, limit: Limit, progress: Arc<Progress>) -> Self {
        Self {
            start,
            from,
            limit,
            sample: Sample::default(),
            unreported: (0, 0),
            progress,
            over: false,
        }
    }

    /// Records an answer to the operation that was due at `due_at`.
    fn record(&mut self, due_at: Duration) {
        let now = self.start.elapsed();
        self.unreported.0 += 1;
        if self.over {
            return;
        }
        let Some(since) = now.checked_sub(self.from) else { return };
        if let Limit::Time(time) = self.limit
            && since >= time
        {
            self.over = true;
            return;
        }
        self.sample.record(now.saturating_sub(due_at));
        self.sample.time = since;
        self.unreported.1 += 1;
        if let Limit::Count(count) = self.limit {
            self.over = self.sample.answered() >= count;
        }
    }

    /// Updates the progress.
    fn update_progress(&mut self) {
        let (received, answered) = std::mem::take(&mut self.unreported);
        self.sample.record_arrivals(answered);
        self.progress.received.fetch_add(received, Ordering::Relaxed);
        self.progress.answered.fetch_add(answered, Ordering::Relaxed);
    }

    /// Returns whether the client sends no further operations. This also ends a client that
    /// receives no answers.
    fn is_over(&self) -> bool {
        self.over
            || self.progress.is_ended()
            || self.deadline().is_some_and(|end| Instant::now() >= end)
    }

    /// Completes when the client must stop sending, with or without answers.
    fn until_end(&self) -> impl Future<Output = ()> + use<> {
        let (end, progress) = (self.deadline(), self.progress.clone());
        async move {
            let mut end = pin!(OptionFuture::from(end.map(sleep_until)));
            tokio::select! {
                Some(()) = &mut end => {}
                () = progress.ended.cancelled() => {}
            }
        }
    }

    /// Returns the time when the client stops sending, if the limit is a time.
    fn deadline(&self) -> Option<Instant> {
        match self.limit {
            Limit::Time(time) => Some(self.start + self.from + time),
            Limit::Count(_) => None,
        }
    }

    fn finish(self) -> Sample {
        self.sample
    }
}

/// The maximum number of answers on a stream that are processed before the sending end continues.
const MAX_ANSWERS: usize = 64;

/// If no answer arrives for this time, the measurement fails.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// One pause in a billion between two requests is longer than so many mean intervals.
const INTERVALS_MAX: f64 = 20.0;
