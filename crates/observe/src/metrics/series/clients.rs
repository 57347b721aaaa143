//! The clients that wait for an answer, from the arrival of a command until its replica answers or fails.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;
use std::time::Duration;

use crate::events::cluster_event::{ShownState, Step};
use crate::metrics::series::user_clock::UserClock;
use epaxos_protocol::event::Reply;
use epaxos_protocol::replica::Replica;
use epaxos_protocol::terms::command::RequestId;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::instance::Phase;
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;

/// A longer wait of a client deserves an explanation.
pub const LONG_WAIT: Duration = Duration::from_secs(1);

/// A request at the replica that must answer it.
pub(crate) type Call = (ReplicaId, RequestId);

/// The waiting clients. An arrival is in microseconds on the user's clock, and negative before the attach.
#[derive(Clone, Debug, Default)]
pub(super) struct Clients {
    /// The arrival of each call, also on the clock of its replica.
    calls: BTreeMap<Call, (i128, Time)>,
    pub by_age: BTreeSet<(i128, Call)>,
    /// The replicas that may have further clients.
    pub unseen: ReplicaSet,
    /// Since when clients have waited, and none has got an answer.
    pub quiet_since: Option<Duration>,
    /// The recent stalls that are over.
    pub stalls: VecDeque<Range<Duration>>,
}

impl Clients {
    pub(crate) fn oldest(&self) -> Option<i128> {
        self.by_age.first().map(|(arrival, _)| *arrival)
    }

    /// Adds a call that has arrived at this time of its replica. A retry keeps the first arrival.
    pub(crate) fn arrive(
        &mut self,
        step: &Step,
        request: RequestId,
        time: Time,
        clock: &UserClock,
    ) {
        let age = clock.convert(step.now.since(time)).as_micros().cast_signed();
        let arrival = clock.elapsed().as_micros().cast_signed() - age;
        let call = (step.replica, request);
        let (arrival, _) = self.calls.entry(call.clone()).or_insert((arrival, time));
        self.by_age.insert((*arrival, call));
        self.quiet_since.get_or_insert(clock.elapsed());
    }

    /// Ends a call. Returns how long it has taken on the clock of its replica.
    pub(crate) fn answer(
        &mut self,
        step: &Step,
        reply: &Reply,
        clock: &UserClock,
    ) -> Option<Duration> {
        let call = (step.replica, reply.command.request.clone());
        let mut measured = reply.execute_latency.or(reply.commit_latency);
        if let Some((arrival, time)) = self.calls.remove(&call) {
            self.by_age.remove(&(arrival, call));
            measured = Some(step.now.since(time));
        }
        self.unseen.remove(step.replica);
        self.end_stall(clock);
        measured
    }

    /// Forgets the clients of a replica, and returns their number.
    pub(crate) fn lose(&mut self, at: ReplicaId, clock: &UserClock) -> u64 {
        self.unseen.remove(at);
        self.by_age.retain(|(_, call)| call.0 != at);
        let lost = self.calls.extract_if(.., |call, _| call.0 == at).count();
        if self.calls.is_empty() {
            self.end_stall(clock);
        }
        lost as u64
    }

    /// Replaces the clients of a replica whose steps were skipped.
    pub(crate) fn show(&mut self, step: &Step, shown: &ShownState, clock: &UserClock) {
        // The skipped steps may have had answers.
        self.quiet_since = None;
        self.lose(step.replica, clock);
        for (request, time) in shown.host.replica().into_iter().flat_map(Replica::waiting) {
            self.arrive(step, request, time, clock);
        }
        // An excerpt lacks the clients. Those of its open instances are unknown until the replica answers.
        let mut instances = shown.excerpt.iter().flat_map(|excerpt| &excerpt.state.instances);
        if instances.any(|(id, own)| id.replica == step.replica && own.phase != Phase::Executed) {
            self.unseen.insert(step.replica);
        }
    }

    /// Returns the stall that goes on at a time. Slow motion alone makes none.
    pub(crate) fn stall_until(&self, end: Duration, clock: &UserClock) -> Option<Range<Duration>> {
        let start = self.quiet_since?;
        (end.saturating_sub(start) > clock.pace().in_real_time(LONG_WAIT)).then_some(start..end)
    }

    fn end_stall(&mut self, clock: &UserClock) {
        self.stalls.extend(self.stall_until(clock.elapsed(), clock));
        self.stalls.drain(..self.stalls.len().saturating_sub(STALLS_MAX));
        self.quiet_since = (!self.calls.is_empty()).then(|| clock.elapsed());
    }
}

/// More stalls than an axis can name.
const STALLS_MAX: usize = 50;
