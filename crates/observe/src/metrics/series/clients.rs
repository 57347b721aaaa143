//! The clients that wait for an answer, from the arrival of a command until its replica answers or fails.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;
use std::time::Duration;

use crate::causality::EntryId;
use crate::events::cluster_event::ShownState;
use crate::events::log::Entry;
use crate::metrics::series::request::{EndedRequests, Request, RequestEnd};
use crate::metrics::series::user_clock::UserClock;
use epaxos_protocol::event::Reply;
use epaxos_protocol::replica::Replica;
use epaxos_protocol::terms::command::{Command, Payload, RequestId};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::{Path, Phase};
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;

/// A longer wait of a client deserves an explanation.
pub const LONG_WAIT: Duration = Duration::from_secs(1);

/// A request at the replica that must answer it.
pub(crate) type Call = (ReplicaId, RequestId);

/// The waiting clients. An arrival is in microseconds on the user's clock, and negative before the attach.
#[derive(Clone, Debug, Default)]
pub(super) struct Clients {
    /// Each call, with its arrival on the clock of its replica.
    calls: BTreeMap<Call, (Request, Time)>,
    pub ended: EndedRequests,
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

    pub(crate) fn get(&self, call: &Call) -> Option<&Request> {
        self.calls.get(call).map(|(request, _)| request)
    }

    /// Adds a call that has arrived at this time of its replica. A retry keeps the first arrival.
    pub(crate) fn arrive(
        &mut self,
        entry: &Entry,
        command: Command,
        time: Time,
        clock: &UserClock,
    ) {
        let at = entry.step.replica;
        let age = clock.convert(entry.step.now.since(time)).as_micros().cast_signed();
        let arrival = clock.elapsed().as_micros().cast_signed() - age;
        let call = (at, command.request.clone());
        let new = || (Request::new(at, command, entry.id, arrival), time);
        let (request, _) = self.calls.entry(call.clone()).or_insert_with(new);
        self.by_age.insert((request.arrival, call));
        self.quiet_since.get_or_insert(clock.elapsed());
    }

    /// Records the instance in which a leader has put commands.
    pub(crate) fn propose(&mut self, entry: &Entry, id: InstanceId, commands: &[Command]) {
        self.update(id.replica, commands, |request| request.instance = Some((id, entry.id)));
    }

    /// Records that a leader has committed its commands.
    pub(crate) fn commit(&mut self, entry: &Entry, path: Path, commands: &[Command]) {
        self.update(entry.step.replica, commands, |request| {
            request.commit = Some((request.age(entry.time), path));
        });
    }

    fn update(&mut self, at: ReplicaId, commands: &[Command], change: impl Fn(&mut Request)) {
        for command in commands {
            if let Some((request, _)) = self.calls.get_mut(&(at, command.request.clone())) {
                change(request);
            }
        }
    }

    /// Ends a call. Returns how long it has taken on the clock of its replica.
    pub(crate) fn answer(
        &mut self,
        entry: &Entry,
        reply: &Reply,
        clock: &UserClock,
    ) -> Option<Duration> {
        let at = entry.step.replica;
        let call = (at, reply.command.request.clone());
        let (request, measured) = if let Some((request, time)) = self.calls.remove(&call) {
            self.by_age.remove(&(request.arrival, call));
            (request, Some(entry.step.now.since(time)))
        } else {
            // The monitor has not seen the arrival. Of another implementation, it knows no times.
            let measured =
                reply.execute_latency.or(reply.commit_latency).filter(|_| !entry.inferred);
            let age = clock.convert(measured.unwrap_or_default()).as_micros().cast_signed();
            let arrival = entry.time.as_micros().cast_signed() - age;
            (Request::new(at, reply.command.clone(), entry.id, arrival), measured)
        };
        let wait = measured.map(|_| request.age(entry.time));
        let end = Some(RequestEnd { step: entry.id, wait, is_answered: true });
        self.ended.add(Request { end, ..request });
        self.unseen.remove(at);
        self.end_stall(clock);
        measured
    }

    /// Ends the calls of a replica that fails in a step, and returns their number.
    pub(crate) fn fail(&mut self, at: ReplicaId, step: EntryId, clock: &UserClock) -> u64 {
        let failed = self.take(at, clock);
        let count = failed.len() as u64;
        for request in failed {
            let wait = Some(request.age(clock.elapsed()));
            let end = Some(RequestEnd { step, wait, is_answered: false });
            self.ended.add(Request { end, ..request });
        }
        count
    }

    fn take(&mut self, at: ReplicaId, clock: &UserClock) -> Vec<Request> {
        self.unseen.remove(at);
        self.by_age.retain(|(_, call)| call.0 != at);
        let taken = self.calls.extract_if(.., |call, _| call.0 == at);
        let taken = taken.map(|(_, (request, _))| request).collect();
        if self.calls.is_empty() {
            self.end_stall(clock);
        }
        taken
    }

    /// Replaces the clients of a replica whose steps were skipped.
    pub(crate) fn show(&mut self, entry: &Entry, shown: &ShownState, clock: &UserClock) {
        let at = entry.step.replica;
        // The skipped steps may have had answers.
        self.quiet_since = None;
        self.take(at, clock);
        for (command, time) in shown.host.replica().into_iter().flat_map(Replica::waiting) {
            self.arrive(entry, command, time, clock);
        }
        let own = shown.host.durable().instances.iter().filter(|(id, _)| id.replica == at);
        for (id, instance) in own.filter(|(_, instance)| instance.phase != Phase::Executed) {
            let commands = instance.payload.as_ref().map(Payload::commands);
            self.propose(entry, id, commands.unwrap_or_default());
        }
        // An excerpt lacks the clients. Those of its open instances are unknown until the replica answers.
        let mut instances = shown.excerpt.iter().flat_map(|excerpt| &excerpt.state.instances);
        if instances.any(|(id, own)| id.replica == at && own.phase != Phase::Executed) {
            self.unseen.insert(at);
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
