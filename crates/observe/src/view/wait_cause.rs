//! The one deduction of why a replica lacks a decision, now or during an earlier period.
//!
//! An undecided instance goes through *rounds*. A round begins with the proposal or with a timer, and ends with the
//! decision or with the next timer. After the decision, the replica waits for a Commit. Each of these periods has one
//! cause, and the most lasting one counts.

use std::ops::Range;

use crate::events::log::{Entry, EntryId};
use crate::network::conditions::{HeldBy, NetworkConditions};
use crate::network::links::LinkId;
use crate::view::View;
use crate::view::in_flight::Flight;
use crate::view::wait::WaitCause;
use epaxos_protocol::event::Event;
use epaxos_protocol::terms::id::{Ballot, InstanceId, ReplicaId};
use epaxos_protocol::terms::message::{Envelope, MessageKind};

/// The end of a period that lasts.
pub(super) const PRESENT: EntryId = EntryId::MAX;

impl View {
    /// Says why a replica does not know the decision on an instance now.
    pub fn wait_cause(&self, at: ReplicaId, id: InstanceId) -> WaitCause {
        let periods = Awaited { view: self, at, id }.periods(self.log.len()..PRESENT);
        periods.last().map_or(WaitCause::Unknown, |(_, cause)| *cause)
    }

    /// Returns the entries that have lost a message about an instance, each with the message, the oldest first.
    pub fn losses(&self, id: InstanceId) -> impl DoubleEndedIterator<Item = (&Entry, &Envelope)> {
        let entries = self.past_faults.losses(id).filter_map(|entry| self.log.get(entry));
        entries.filter_map(|entry| Some((&**entry, entry.step.input.message()?)))
    }
}

/// A decision that the replica `at` waits for.
#[derive(Clone, Copy)]
pub(super) struct Awaited<'a> {
    pub view: &'a View,
    pub at: ReplicaId,
    pub id: InstanceId,
}

impl<'a> Awaited<'a> {
    /// Divides a wait, and returns the end and the cause of each period.
    pub(super) fn periods(self, wait: Range<EntryId>) -> Vec<(EntryId, WaitCause)> {
        let decision = self.decision().filter(|(step, _)| *step <= wait.end);
        let decided = decision.map_or(wait.end, |(step, _)| step);
        let mut periods = Vec::new();
        if decided > wait.start {
            periods = self.rounds(wait.start..decided);
        }
        if let Some((_, decider)) = decision.filter(|_| decided < wait.end) {
            let period = decided.max(wait.start)..wait.end;
            periods.push((wait.end, self.why_unlearned(decider, decided, &period)));
        }
        // Without the first steps, a lost message would look like one that takes long.
        let has_gaps = self.replicas().any(|at| {
            let first = self.view.replica(at).history.get(self.id).and_then(|steps| steps.first());
            first.is_some_and(|first| *first < self.view.log.truncated())
        });
        for (end, cause) in &mut periods {
            let is_by_default = matches!(cause, WaitCause::Travel(_) | WaitCause::MissingReplies);
            if has_gaps && *end != PRESENT && is_by_default {
                *cause = WaitCause::Unknown;
            }
        }
        periods
    }

    /// Returns the first step that has committed the instance, and its replica.
    fn decision(self) -> Option<(EntryId, ReplicaId)> {
        let commit = |at| {
            let replica = self.view.replica(at);
            let truncated = replica.truncated.contains(self.id).then_some(0);
            Some((replica.instance(self.id).map_or(truncated, |known| known.committed_in)?, at))
        };
        self.replicas().filter_map(commit).min()
    }

    fn rounds(self, undecided: Range<EntryId>) -> Vec<(EntryId, WaitCause)> {
        let recovery = self.recovery(undecided.end);
        let proposer = recovery.map_or(self.id.replica, |(ballot, _)| ballot.replica);
        // A timer that fires while the deciding messages travel delays nothing.
        let last_start = self.chain(undecided.end).last().map_or(undecided.end, |origin| origin.id);
        let begins_round = |entry: &&Entry| {
            let is_timer = |event: &Event| {
                matches!(event, Event::TimerFired(_) | Event::Recovering { .. })
                    && event.instance() == Some(self.id)
            };
            entry.id <= last_start && entry.events().any(is_timer)
        };
        let timers = self.entries(proposer).filter(begins_round).map(|entry| entry.id);
        // A restart or the failure detector begins a round without a timer.
        let mut ends: Vec<_> = timers.chain([last_start, undecided.end]).collect();
        ends.dedup();
        let mut rounds = Vec::new();
        let mut start = 0;
        for end in ends {
            if end > undecided.start {
                let recoverer = recovery.filter(|(_, since)| *since <= start).map(|_| proposer);
                let has_failed = end < undecided.end;
                let cause = self
                    .lasting_cause(&(start.max(undecided.start)..end))
                    .or_else(|| self.why_slow(start..end, recoverer, has_failed));
                rounds.push((end, cause.unwrap_or(WaitCause::Travel(MessageKind::PreAccept))));
            }
            start = end;
        }
        rounds
    }

    /// Returns the highest ballot in which a recovery began up to a step, and the step of its beginning.
    pub(super) fn recovery(self, until: EntryId) -> Option<(Ballot, EntryId)> {
        let entries = self.replicas().flat_map(|at| self.entries(at));
        let begun = entries.filter(|entry| entry.id <= until).flat_map(|entry| {
            entry.events().filter_map(move |event| match event {
                Event::Recovering { instance, ballot } if *instance == self.id => {
                    Some((*ballot, entry.id))
                }
                _ => None,
            })
        });
        begun.max()
    }

    /// Follows the messages about the instance back from a step, to the one that no such message has caused.
    pub(super) fn chain(self, step: EntryId) -> impl Iterator<Item = &'a Entry> {
        let log = &self.view.log;
        let chain = std::iter::successors(log.get(step), move |entry| {
            log.get(entry.cause.filter(|_| entry.step.input.instance() == Some(self.id))?)
        });
        chain.map(|entry| &**entry)
    }

    /// Returns the fault of replicas or links that keeps the instance undecided.
    fn lasting_cause(self, period: &Range<EntryId>) -> Option<WaitCause> {
        let leader = self.id.replica;
        let holds = |test: &dyn Fn(EntryId) -> bool| self.samples(period).into_iter().any(test);
        if holds(&|step| self.lacks_majority(self.at, step)) {
            Some(WaitCause::NoMajority(self.at))
        } else if holds(&|step| !self.is_available(leader, step)) {
            Some(WaitCause::Down(leader))
        } else {
            holds(&|step| self.lacks_majority(leader, step)).then_some(WaitCause::CutOff(leader))
        }
    }

    /// Says why a round takes its time although its leader works. `None` if its messages have only travelled.
    fn why_slow(
        self,
        round: Range<EntryId>,
        recoverer: Option<ReplicaId>,
        has_failed: bool,
    ) -> Option<WaitCause> {
        let recovery = recoverer.filter(|it| *it != self.id.replica).map(WaitCause::Recovery);
        let missing = || self.last_loss(&round).unwrap_or(WaitCause::MissingReplies);
        if round.end != PRESENT {
            let entries = self.replicas().flat_map(|at| self.entries(at));
            let sent = entries.filter(|entry| round.contains(&entry.id)).flat_map(Entry::sent);
            // A rule that has held a message is not to blame for its loss.
            let is_lost = |sent: &Envelope| {
                self.losses().any(|(entry, lost)| lost.id == sent.id && round.contains(&entry.id))
            };
            let awaited = sent.filter(|sent| serves_decision(sent) && !is_lost(sent));
            let held = self.held_during(&round, awaited);
            return held.or(recovery).or_else(|| has_failed.then(missing));
        }
        let matters = |it: &Envelope| serves_decision(it) && self.is_available(it.to, PRESENT);
        match self.cause_in_flight(matters) {
            held @ Some(WaitCause::HoldRule(_)) => held,
            moving => Some(recovery.or(moving).unwrap_or_else(missing)),
        }
    }

    /// Blames the last loss of a round. An earlier one has not kept the round from getting so far.
    fn last_loss(self, round: &Range<EntryId>) -> Option<WaitCause> {
        let is_of_round = |(entry, lost): &(&Entry, &Envelope)| {
            let is_sent_in_it = entry.cause.is_none_or(|sent| sent >= round.start);
            round.contains(&entry.id) && is_sent_in_it && serves_decision(lost)
        };
        let (entry, lost) = self.losses().rev().find(is_of_round)?;
        let is_back = round.end == PRESENT && self.is_available(lost.to, PRESENT);
        Some(if is_back || self.is_available(lost.to, entry.id) {
            WaitCause::Lost { kind: lost.message.kind(), to: lost.to, step: Some(entry.id) }
        } else {
            WaitCause::Down(lost.to)
        })
    }

    /// Says why the replica has not learned what `decider` has committed in the step `decision`.
    fn why_unlearned(
        self,
        decider: ReplicaId,
        decision: EntryId,
        period: &Range<EntryId>,
    ) -> WaitCause {
        if self.samples(period).into_iter().any(|step| self.lacks_majority(self.at, step)) {
            return WaitCause::NoMajority(self.at);
        }
        let is_commit =
            |it: &Envelope| it.to == self.at && it.message.kind() == MessageKind::Commit;
        let blame = |step| WaitCause::Lost { kind: MessageKind::Commit, to: self.at, step };
        let arrival = self.view.log.get(period.end);
        // The loss of one duplicate delays nothing.
        let delays = |loss: &Entry| {
            loss.id < period.end && arrival.is_none_or(|arrival| arrival.cause != loss.cause)
        };
        let loss = self.losses().find(|(entry, message)| is_commit(message) && delays(entry));
        let loss = loss.map(|(entry, _)| blame(Some(entry.id)));
        if period.end == PRESENT {
            return match self.cause_in_flight(is_commit) {
                Some(held @ WaitCause::HoldRule(_)) => held,
                moving => loss.or(moving).unwrap_or(blame(None)),
            };
        }
        let sent = self.view.log.get(decision).into_iter().flat_map(|entry| entry.sent());
        let is_first_commit = arrival.is_some_and(|arrival| arrival.cause == Some(decision));
        // The messages of a killed process vanish without a step.
        let is_gone = !is_first_commit && !self.is_available(decider, period.end);
        loss.or_else(|| self.held_during(period, sent.filter(|it| is_commit(it))))
            .or(is_gone.then_some(WaitCause::Down(decider)))
            .unwrap_or(WaitCause::Travel(MessageKind::Commit))
    }

    /// Says what keeps the messages in flight that matter. `None` if there is none.
    fn cause_in_flight(self, matters: impl Fn(&Envelope) -> bool) -> Option<WaitCause> {
        let flights = self.view.flights(self.id, self.epoch());
        let flights: Vec<_> = flights.filter(|flight| matters(&flight.envelope)).collect();
        let kind = |flight: &&Flight| flight.envelope.message.kind();
        if let Some(held) = flights.iter().find(|flight| flight.held == Some(HeldBy::Rule)) {
            return Some(WaitCause::HoldRule(kind(held)));
        }
        let conditions = &self.view.conditions;
        let delayed = flights.iter().find(|flight| {
            matches!(flight.held, Some(HeldBy::Delay(_)))
                && !conditions.is_only_slowed(&flight.envelope)
        });
        let first = flights.first()?;
        Some(match delayed {
            None if conditions.paused => WaitCause::Paused,
            _ => WaitCause::Travel(kind(delayed.unwrap_or(first))),
        })
    }

    /// Returns the cause if a rule has matched one of these messages in an earlier period.
    fn held_during(
        self,
        period: &Range<EntryId>,
        sent: impl Iterator<Item = &'a Envelope>,
    ) -> Option<WaitCause> {
        let is_held = |sent: &&Envelope| {
            let conditions =
                self.samples(period).into_iter().filter_map(|step| self.conditions(step));
            conditions.flat_map(|it| &it.holds).any(|rule| rule.matches(sent))
        };
        let held = sent.filter(|sent| sent.message.instance() == self.id).find(is_held)?;
        Some(WaitCause::HoldRule(held.message.kind()))
    }

    /// Returns the steps at which to look for a lasting fault. It may have begun and ended within the period. Of a
    /// period that lasts, only the present counts.
    pub(super) fn samples(self, period: &Range<EntryId>) -> Vec<EntryId> {
        if period.end == PRESENT {
            return vec![PRESENT];
        }
        let outages = self.view.past_faults.changes_in(period).take(CHANGES_SAMPLED);
        let conditions = self.view.past_conditions.changes_in(period).take(CHANGES_SAMPLED);
        [period.start].into_iter().chain(outages).chain(conditions).collect()
    }

    fn lacks_majority(self, from: ReplicaId, step: EntryId) -> bool {
        let is_cut = |link| self.conditions(step).is_some_and(|it| it.cuts.contains(&link));
        let answers = |to: &ReplicaId| {
            let link = LinkId { from, to: *to };
            *to != from && self.is_available(*to, step) && !is_cut(link) && !is_cut(link.reversed())
        };
        self.replicas().filter(answers).count() + 1 < self.view.quorums_at(self.at).slow()
    }

    pub(super) fn is_available(self, id: ReplicaId, step: EntryId) -> bool {
        self.view.replicas.get(id.index()).is_some_and(|it| it.is_in(self.epoch()))
            && !self.view.past_faults.unavailable_at(step).contains(id)
    }

    pub(super) fn conditions(self, step: EntryId) -> Option<&'a NetworkConditions> {
        self.view.conditions_at(step)
    }

    /// Returns the losses in this epoch. Another one may use the same name.
    fn losses(self) -> impl DoubleEndedIterator<Item = (&'a Entry, &'a Envelope)> {
        self.view.losses(self.id).filter(move |(_, lost)| lost.epoch == self.epoch())
    }

    /// Returns the steps in which a replica has reported on the instance.
    pub(super) fn entries(self, at: ReplicaId) -> impl Iterator<Item = &'a Entry> {
        let history = self.view.replicas.get(at.index()).and_then(|it| it.history.get(self.id));
        history.into_iter().flatten().filter_map(move |step| Some(&**self.view.log.get(*step)?))
    }

    pub(super) fn replicas(self) -> impl Iterator<Item = ReplicaId> {
        self.view.replicas_in(self.epoch())
    }

    pub(super) fn epoch(self) -> u64 {
        self.view.replica(self.at).membership.number()
    }
}

/// Whether a message helps to decide its instance. Those of catching up name an instance too.
pub(super) fn serves_decision(envelope: &Envelope) -> bool {
    use MessageKind::{Executed, Fetch, FetchSnapshot, SnapshotPart, Truncated};
    !matches!(envelope.message.kind(), Executed | Fetch | Truncated | FetchSnapshot | SnapshotPart)
}

/// The most changes of each kind within a period that are looked at.
const CHANGES_SAMPLED: usize = 16;
