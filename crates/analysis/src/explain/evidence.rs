//! Finds evidence in the event log: the entries about an instance, and the fate of a message.

use std::sync::Arc;

use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::{Entry, EntryId};
use epaxos_observe::network::conditions::Delivery;
use epaxos_observe::network::links::LinkId;
use epaxos_observe::view::in_flight::Flight;
use epaxos_observe::view::{InstanceView, ReplicaView, View};
use epaxos_protocol::event::{Cause, Event, StatusChange};
use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::id::{Ballot, InstanceId, MessageId, ReplicaId};
use epaxos_protocol::terms::instance::Path;
use epaxos_protocol::terms::message::Envelope;

/// A view as a source of evidence about the instances of one epoch. Another epoch may use the same names.
#[derive(Clone, Copy)]
pub(super) struct Evidence<'a>(pub(super) &'a View, u64);

/// A fact, with the entry of the event log that records it.
pub(super) struct RecordedFact<'a, T> {
    pub(super) entry: &'a Arc<Entry>,
    pub(super) fact: &'a T,
}

// `derive` would require `T: Clone` and `T: Copy`.
impl<T> Clone for RecordedFact<'_, T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for RecordedFact<'_, T> {}

impl<T> RecordedFact<'_, T> {
    pub(super) fn at(&self) -> ReplicaId {
        self.entry.step.replica
    }

    pub(super) fn id(&self) -> EntryId {
        self.entry.id
    }
}

/// A status change of an instance, with the event log entry that records it.
pub(super) type RecordedChange<'a> = RecordedFact<'a, StatusChange>;

/// The fate of a message that was not delivered.
#[derive(Clone, Copy)]
pub(super) enum Undelivered {
    /// Dropped before it reached its receiver, in this entry.
    Dropped(EntryId),
    /// Discarded by its sender, in this entry.
    Lost(EntryId),
}

impl Undelivered {
    pub(super) fn entry(self) -> EntryId {
        let (Self::Dropped(entry) | Self::Lost(entry)) = self;
        entry
    }

    /// Describes the loss and, if known, its reason, as the end of a sentence about the message.
    pub(super) fn how(self, evidence: Evidence<'_>, envelope: &Envelope) -> String {
        match self {
            Self::Lost(entry) => format!("was discarded by its sender at #{entry}"),
            Self::Dropped(entry) => why_lost(evidence, envelope, entry)
                .unwrap_or_else(|| format!("was dropped at #{entry}")),
        }
    }
}

impl<'a> Evidence<'a> {
    /// Returns the evidence about the latest epoch.
    pub(super) fn of(view: &'a View) -> Self {
        Self(view, view.epoch_number())
    }

    /// Returns the evidence about the latest epoch in which a replica knows an instance.
    pub(super) fn of_instance(view: &'a View, id: InstanceId) -> Self {
        Self(view, view.epoch_of(id).unwrap_or(view.epoch_number()))
    }

    /// Returns the evidence about the epoch of an entry's message.
    pub(super) fn of_entry(view: &'a View, entry: &Entry) -> Self {
        entry.step.input.message().map_or_else(|| Self::of(view), |it| Self(view, it.epoch))
    }

    /// Returns the evidence about the epoch of a replica.
    pub(super) fn of_replica(view: &'a View, at: ReplicaId) -> Self {
        Self(view, view.replica(at).membership.number())
    }

    pub(super) fn epoch(self) -> u64 {
        self.1
    }

    /// Returns the replicas that are in the epoch now.
    pub(super) fn replicas(self) -> impl Iterator<Item = ReplicaId> + Clone {
        self.0.replicas_in(self.1)
    }

    /// Whether a replica is one of them.
    pub(super) fn has(self, at: ReplicaId) -> bool {
        self.0.replicas.get(at.index()).is_some_and(|it| it.is_in(self.1))
    }

    pub(super) fn exists(self, replica: ReplicaId) -> bool {
        replica.index() < self.0.replicas.len()
    }

    pub(super) fn replica(self, id: ReplicaId) -> &'a ReplicaView {
        self.0.replica(id)
    }

    /// Returns a replica's state of an instance.
    pub(super) fn instance(self, at: ReplicaId, id: InstanceId) -> Option<&'a InstanceView> {
        self.0.replica(at).instance(id).filter(|_| self.has(at))
    }

    /// Returns whether any replica has a history of an instance, or has it in a snapshot.
    pub(super) fn is_known(self, id: InstanceId) -> bool {
        let knows =
            |at| self.replica(at).history.get(id).is_some() || self.instance(at, id).is_some();
        self.exists(id.replica) && self.replicas().any(knows)
    }

    /// Returns the replicas that have truncated an instance.
    pub(super) fn truncated_at(self, id: InstanceId) -> impl Iterator<Item = ReplicaId> + 'a {
        self.replicas().filter(move |at| self.replica(*at).truncated.contains(id))
    }

    /// Returns the entries in which a replica reports on an instance, as far as the event log keeps
    /// them, oldest first.
    pub(super) fn entries(
        self,
        at: ReplicaId,
        id: InstanceId,
    ) -> impl DoubleEndedIterator<Item = &'a Arc<Entry>> {
        let history = self.replica(at).history.get(id).filter(|_| self.has(at));
        history.into_iter().flatten().filter_map(move |entry| self.0.log.get(*entry))
    }

    /// Returns whether the event log no longer keeps some of those entries.
    pub(super) fn has_lost_history(self, at: ReplicaId, id: InstanceId) -> bool {
        let first = self.replica(at).history.get(id).and_then(|entries| entries.first());
        first.is_some_and(|first| *first < self.0.log.truncated())
    }

    /// Returns a replica's events about an instance, oldest first.
    pub(super) fn events(
        self,
        at: ReplicaId,
        id: InstanceId,
    ) -> impl Iterator<Item = RecordedFact<'a, Event>> {
        let all =
            |entry: &'a Arc<Entry>| entry.events().map(move |fact| RecordedFact { entry, fact });
        self.entries(at, id).flat_map(all).filter(move |it| it.fact.instance() == Some(id))
    }

    /// Returns the status changes of an instance at a replica, oldest first.
    pub(super) fn changes(
        self,
        at: ReplicaId,
        id: InstanceId,
    ) -> impl Iterator<Item = RecordedChange<'a>> {
        self.events(at, id).filter_map(|event| match event.fact {
            Event::Status(change) => Some(RecordedFact { entry: event.entry, fact: change }),
            _ => None,
        })
    }

    /// Returns the last status change of an instance at a replica that satisfies a condition.
    pub(super) fn change(
        self,
        at: ReplicaId,
        id: InstanceId,
        wanted: impl Fn(&StatusChange) -> bool,
    ) -> Option<RecordedChange<'a>> {
        self.changes(at, id).filter(|changed| wanted(changed.fact)).last()
    }

    /// Returns such a change from any replica. Prefers the command leader's.
    pub(super) fn change_anywhere(
        self,
        id: InstanceId,
        wanted: impl Fn(&StatusChange) -> bool,
    ) -> Option<RecordedChange<'a>> {
        let others = self.replicas().filter(|at| *at != id.replica);
        std::iter::once(id.replica).chain(others).find_map(|at| self.change(at, id, &wanted))
    }

    /// Returns the path on which an instance was committed, once any replica has committed it.
    pub(super) fn path(self, id: InstanceId) -> Option<Path> {
        self.decision(id).and_then(|(_, known)| known.path)
    }

    /// Returns a replica that has committed an instance, and its state there. Prefers the command
    /// leader.
    pub(super) fn decision(self, id: InstanceId) -> Option<(ReplicaId, &'a InstanceView)> {
        let others = self.replicas().filter(|at| *at != id.replica);
        std::iter::once(id.replica).chain(others).find_map(|at| {
            self.instance(at, id)
                .filter(|known| known.phase.is_committed())
                .map(|known| (at, known))
        })
    }

    /// Returns the command leader's first proposal, as the leader recorded it or as another replica
    /// received it.
    pub(super) fn proposal(self, id: InstanceId) -> Option<RecordedFact<'a, Attributes>> {
        let wanted = |change: &StatusChange| {
            matches!(change.cause, Cause::Proposed | Cause::PreAccept { .. })
        };
        self.change_anywhere(id, wanted).map(|changed| RecordedFact {
            entry: changed.entry,
            fact: match &changed.fact.cause {
                Cause::PreAccept { proposal, .. } => proposal,
                _ => &changed.fact.after,
            },
        })
    }

    /// Returns the change with which the command leader started the Accept phase.
    pub(super) fn slow_path(self, id: InstanceId) -> Option<RecordedChange<'a>> {
        self.change(id.replica, id, |change| matches!(change.cause, Cause::SlowPath { .. }))
    }

    /// Returns the commit at the replica that counted the quorum.
    pub(super) fn quorum_commit(self, id: InstanceId) -> Option<RecordedChange<'a>> {
        self.change_anywhere(id, |change| {
            matches!(
                change.cause,
                Cause::FastQuorum { .. }
                    | Cause::SingleAcceptor { .. }
                    | Cause::SlowQuorum { .. }
                    | Cause::RecoveryQuorum { .. }
            )
        })
    }

    /// Returns the highest ballot that a replica has joined for an instance, and the first entry
    /// that records it.
    pub(super) fn ballot(self, at: ReplicaId, id: InstanceId) -> Option<(Ballot, Option<EntryId>)> {
        let recorded = self.events(at, id).filter_map(|event| match event.fact {
            Event::Status(change) => Some((change.ballot, Some(event.id()))),
            Event::Recovering { ballot, .. } | Event::Joined { ballot, .. } => {
                Some((*ballot, Some(event.id())))
            }
            _ => None,
        });
        let known = self.instance(at, id).map(|known| (known.ballot, None));
        // Prefers the first entry that records the highest ballot.
        let first = |best: (Ballot, Option<EntryId>), next: (Ballot, Option<EntryId>)| {
            if next.0 > best.0 || (next.0 == best.0 && best.1.is_none()) { next } else { best }
        };
        known.into_iter().chain(recorded).reduce(first)
    }

    /// Returns the fate of a message that the entry `by` sent, if it was lost and the event log still keeps the loss.
    pub(super) fn undelivered(self, sent: &Envelope, by: EntryId) -> Option<Undelivered> {
        let mut losses = self.0.losses(sent.message.instance());
        let (entry, _) = losses.find(|(entry, lost)| entry.id > by && lost.id == sent.id)?;
        Some(match entry.step.input {
            StepInput::Lose(_) => Undelivered::Lost(entry.id),
            _ => Undelivered::Dropped(entry.id),
        })
    }

    /// Returns the entry that delivered a message, or a copy of it, sent in the entry `by`. Returns
    /// `None` if no entry did, if the event log no longer keeps it, or if it came more than
    /// [`SEARCHED`] entries later.
    pub(super) fn delivered(self, sent: &Envelope, by: EntryId) -> Option<&'a Arc<Entry>> {
        let of = |id: MessageId| (id.sender, id.number);
        (by + 1..self.0.log.len()).take(SEARCHED).find_map(|entry| {
            let entry = self.0.log.get(entry)?;
            match &entry.step.input {
                StepInput::Deliver(envelope) if of(envelope.id) == of(sent.id) => Some(entry),
                _ => None,
            }
        })
    }

    /// Returns the entries after `entry`, oldest first, or `None` if there are more than
    /// [`SCANNED`]. May leave out those that are neither a restart nor a message about `id`.
    pub(super) fn after(
        self,
        entry: EntryId,
        id: InstanceId,
    ) -> Option<impl Iterator<Item = &'a Arc<Entry>>> {
        let indexed = self.0.message_index.as_ref().map(|index| index.after(entry, id));
        let scanned = if indexed.is_some() { 0..0 } else { entry + 1..self.0.log.len() };
        let entries = indexed.into_iter().flatten().chain(scanned);
        let few = self.0.log.len().saturating_sub(entry) <= SCANNED;
        let is_own =
            move |it: &&Arc<Entry>| it.step.input.message().is_none_or(|it| it.epoch == self.1);
        few.then(|| entries.filter_map(move |entry| self.0.log.get(entry)).filter(is_own))
    }

    /// Returns the messages in flight about an instance.
    pub(super) fn flights(self, id: InstanceId) -> impl Iterator<Item = &'a Flight> {
        self.0.flights(id, self.1)
    }

    /// Returns up to [`SEARCHED`] entries from `entry` on, oldest first.
    pub(super) fn since(self, entry: EntryId) -> impl Iterator<Item = &'a Arc<Entry>> {
        (entry..).take(SEARCHED).map_while(move |entry| self.0.log.get(entry))
    }

    /// Returns up to [`SEARCHED`] entries before `entry`, newest first.
    pub(super) fn before(self, entry: EntryId) -> impl Iterator<Item = &'a Arc<Entry>> {
        let first = entry.saturating_sub(SEARCHED as u64);
        (first..entry).rev().map_while(move |entry| self.0.log.get(entry))
    }

    /// Returns the entry in which a replica crashed, if it was down when `entry` happened.
    pub(super) fn crash_before(self, replica: ReplicaId, entry: EntryId) -> Option<EntryId> {
        self.0.crash_before(replica, entry)
    }

    /// Returns the observer for a question that names no replica: the replica that knows the
    /// instance best, or its command leader if no replica knows it.
    pub(super) fn best_observer(self, id: InstanceId) -> ReplicaId {
        self.0.best_informed(id).unwrap_or(id.replica)
    }

    /// Returns whether a replica has executed an instance.
    pub(super) fn is_executed(self, at: ReplicaId, id: InstanceId) -> bool {
        self.has(at) && self.replica(at).has_executed(id)
    }
}

/// Describes how and why a message was dropped before it reached its receiver, as the end of a
/// sentence about it. Returns `None` if the reason is unknown.
pub(super) fn why_lost(
    evidence: Evidence<'_>,
    envelope: &Envelope,
    entry: EntryId,
) -> Option<String> {
    let (to, link) = (envelope.to, LinkId::of(envelope));
    if let Some(crash) = evidence.crash_before(to, entry) {
        return Some(format!("was lost at #{entry}: {to} had been down since #{crash}"));
    }
    let (then, now) = (evidence.0.conditions_at(entry)?, &evidence.0.conditions);
    if then.cuts.contains(&link) {
        let is = if now.cuts.contains(&link) { "is" } else { "was" };
        return Some(format!("was dropped at #{entry} because its link {is} cut"));
    }
    let percent = then.loss.of(link);
    let loses = if now.loss.of(link) == percent { "loses" } else { "lost" };
    let text = || format!("was dropped at #{entry}: its link {loses} {percent}% of messages");
    (then.delivery_of(envelope) == Delivery::Lost).then(text)
}

/// The longest search for entries without an index, in entries.
const SEARCHED: usize = 2_000;

/// The longest scan for the messages between replicas, in entries.
const SCANNED: u64 = 5_000;
