//! Follows the periods of a wait for a decision to their roots: a message may be lost by chance, at a cut, or at a
//! replica that is down, and it may travel on a slow link, or for a round that only a conflict needs.

use std::ops::Range;

use crate::events::cluster_event::StepInput;
use crate::events::log::{Entry, EntryId};
use crate::network::links::LinkId;
use crate::view::wait::{Repair, Root, WaitCause, WaitPart};
use crate::view::wait_cause::{Awaited, PRESENT, serves_decision};
use epaxos_protocol::event::{Cause, Event, TimerKind};
use epaxos_protocol::terms::message::{Envelope, MessageKind};

impl Awaited<'_> {
    /// Divides a wait into parts, as if the instance carried the waiting command.
    pub(super) fn parts(self, wait: Range<EntryId>) -> Vec<WaitPart> {
        let mut parts: Vec<WaitPart> = Vec::new();
        let mut start = wait.start;
        for (end, cause) in self.periods(wait) {
            for (end, cause) in self.refined(start..end, cause) {
                let period = start..end;
                let last_fault = parts.iter().map(|part| part.root).rfind(|root| root.is_fault());
                let root = self.root(cause, &period, last_fault);
                parts.push(WaitPart {
                    took: self.view.time_of(period),
                    awaited: Some(self.id),
                    repair: if root.is_fault() { self.repair(cause, end) } else { None },
                    end: (end != PRESENT).then_some(end),
                    ..WaitPart::of(cause, root)
                });
                start = end;
            }
        }
        parts
    }

    /// Looks at the single messages of a period in which none was lost.
    fn refined(self, period: Range<EntryId>, cause: WaitCause) -> Vec<(EntryId, WaitCause)> {
        match cause {
            WaitCause::Travel(kind) => self.hops(period, kind),
            WaitCause::MissingReplies => {
                vec![(period.end, self.delayed_in(&period).unwrap_or(cause))]
            }
            _ => vec![(period.end, cause)],
        }
    }

    /// Returns the arrival of each message on the way to the end of a period. A lasting one ends with a `kind` in flight.
    fn hops(self, period: Range<EntryId>, kind: MessageKind) -> Vec<(EntryId, WaitCause)> {
        let mut hops = Vec::new();
        let mut last = period.end;
        if period.end == PRESENT {
            let is_awaited = |message: &Envelope| {
                message.message.kind() == kind
                    && (kind != MessageKind::Commit || message.to == self.at)
            };
            let flights = self.view.flights(self.id, self.epoch());
            let awaited = flights.filter(|flight| is_awaited(&flight.envelope));
            let conditions = &self.view.conditions;
            if let Some(slowest) = awaited.max_by_key(|own| conditions.singles_out(&own.envelope)) {
                hops.push((PRESENT, self.travel(&slowest.envelope, PRESENT)));
                last = slowest.entry;
            }
        }
        let arrivals = self.chain(last).take_while(|entry| entry.id > period.start);
        hops.extend(arrivals.map_while(|entry| {
            let message = entry.step.input.message()?;
            let is_own = message.message.instance() == self.id;
            is_own.then(|| (entry.id, self.travel(message, entry.id)))
        }));
        // The wait may have ended for another reason than a message about the instance.
        if hops.is_empty() {
            hops.push((period.end, WaitCause::Travel(kind)));
        }
        hops.reverse();
        hops
    }

    fn travel(self, message: &Envelope, step: EntryId) -> WaitCause {
        let kind = message.message.kind();
        if self.conditions(step).is_some_and(|conditions| conditions.singles_out(message)) {
            WaitCause::Delayed(kind, LinkId::of(message))
        } else {
            WaitCause::Travel(kind)
        }
    }

    /// Finds a slow message in a round that a timer has ended.
    fn delayed_in(self, round: &Range<EntryId>) -> Option<WaitCause> {
        let entries = self.replicas().flat_map(|at| self.entries(at));
        let sent = entries.filter(|entry| round.contains(&entry.id)).flat_map(Entry::sent);
        let own = sent.filter(|sent| sent.message.instance() == self.id && serves_decision(sent));
        own.map(|sent| self.travel(sent, round.start))
            .find(|cause| matches!(cause, WaitCause::Delayed(..)))
    }

    /// Returns the root of a period. A recovery, and a slow path without a conflict, follow from the `last_fault`.
    fn root(self, cause: WaitCause, period: &Range<EntryId>, last_fault: Option<Root>) -> Root {
        match cause {
            WaitCause::Down(_) => Root::Crash,
            WaitCause::NoMajority(_) | WaitCause::CutOff(_) => {
                let is_by_crashes =
                    self.samples(period).into_iter().any(|step| self.are_most_down(step));
                if is_by_crashes { Root::Crash } else { Root::Partition }
            }
            WaitCause::Lost { step, .. } => self.root_of_loss(step, period),
            WaitCause::HoldRule(_) => Root::Hold,
            WaitCause::Delayed(..) => Root::SlowLink,
            WaitCause::MissingReplies => Root::Timeout,
            WaitCause::Recovery(_) => last_fault.unwrap_or(Root::Timeout),
            WaitCause::Travel(MessageKind::Accept | MessageKind::AcceptReply) => {
                if self.had_conflict() {
                    Root::Conflict
                } else {
                    last_fault.unwrap_or(Root::Timeout)
                }
            }
            WaitCause::Travel(_) | WaitCause::Paused => Root::RoundTrip,
            WaitCause::HeldBack => Root::Conflict,
            WaitCause::Change => Root::Change,
            WaitCause::Unknown => Root::Unknown,
        }
    }

    fn are_most_down(self, step: EntryId) -> bool {
        let up = self.replicas().filter(|id| self.is_available(*id, step));
        up.count() < self.view.quorums_at(self.at).slow()
    }

    fn root_of_loss(self, step: Option<EntryId>, period: &Range<EntryId>) -> Root {
        let entry = step.and_then(|step| self.view.log.get(step));
        let lost = entry.and_then(|entry| entry.step.input.message());
        // Without a step, it was the Commit from the leader.
        let link = lost.map_or(LinkId { from: self.id.replica, to: self.at }, LinkId::of);
        let step = step.unwrap_or(period.start);
        if !self.is_available(link.to, step) {
            Root::Crash
        } else if self.conditions(step).is_some_and(|conditions| conditions.cuts.contains(&link)) {
            Root::Partition
        } else {
            Root::Loss
        }
    }

    /// Whether the leader has left the fast path because replies differed.
    fn had_conflict(self) -> bool {
        self.entries(self.id.replica).flat_map(Entry::events).any(|event| match event {
            Event::Status(change) if change.instance == self.id => {
                matches!(change.cause, Cause::SlowPath { timed_out: false, .. })
            }
            _ => false,
        })
    }

    /// Returns what has ended a fault in the step `end`.
    fn repair(self, cause: WaitCause, end: EntryId) -> Option<Repair> {
        let log = &self.view.log;
        let entry = log.get(end)?;
        let timers = entry.events().filter_map(|event| match event {
            Event::TimerFired(timer) => Some(timer),
            _ => None,
        });
        // The timer of another instance may find a peer silent, which helps this one too.
        if let Some(timer) = timers.max_by_key(|timer| timer.instance == self.id) {
            return Some(Repair::Timer(timer.kind));
        }
        if !matches!(cause, WaitCause::Lost { kind: MessageKind::Commit, .. }) {
            return None;
        }
        let sender = log.get(entry.cause?)?;
        let is_fetched = sender.step.input.message()?.message.kind() == MessageKind::Fetch;
        if !is_fetched {
            return self.recovery(end).map(|_ballot| Repair::Timer(TimerKind::Recover));
        }
        // These fetch at once.
        let asker = &log.get(sender.cause?)?.step.input;
        (!matches!(asker, StepInput::Restart | StepInput::Reconnect(_))).then_some(Repair::Ask)
    }
}
