//! The quorums that the replicas collect, as their messages show them.

use std::collections::BTreeMap;

use crate::widgets::draw::effects::reply_to;
use epaxos_observe::events::cluster_event::{Effect, StepInput};
use epaxos_observe::events::log::{Entry, EntryId};
use epaxos_observe::view::View;
use epaxos_protocol::event::Event;
use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::id::{Ballot, InstanceId, ReplicaId};
use epaxos_protocol::terms::message::{Envelope, Message, MessageKind};

/// The attempts of all replicas to decide instances.
#[derive(Clone, Debug, Default)]
pub(super) struct Attempts {
    by_replica: BTreeMap<ReplicaId, BTreeMap<InstanceId, Attempt>>,
    /// For each replica, the instance whose phase changed last.
    latest: BTreeMap<ReplicaId, InstanceId>,
    /// The displayed cluster, and the first of its steps that is still unread.
    read: (u64, EntryId),
}

/// The round trips of one replica for one instance, in one ballot.
#[derive(Clone, Debug)]
pub(super) struct Attempt {
    ballot: Ballot,
    /// The attributes in the first request.
    proposal: Option<Attributes>,
    /// The step that sent the first request.
    began: EntryId,
    pub rounds: Vec<Round>,
}

/// A request to several replicas, and their replies.
#[derive(Clone, Debug)]
pub(super) struct Round {
    pub request: MessageKind,
    /// The senders in order of arrival, each with whether its reply differs from the proposal.
    pub replies: Vec<(ReplicaId, bool)>,
}

impl Attempts {
    /// Reads the steps since the last call. `switches` identifies the displayed cluster.
    pub(crate) fn sync(&mut self, view: &View, switches: u64) {
        if self.read.0 != switches || self.read.1 < view.log.truncated() {
            *self = Self::default();
        }
        let unread = self.read.1.max(view.log.truncated())..view.log.len();
        self.read = (switches, unread.end);
        unread.filter_map(|id| view.log.get(id)).for_each(|entry| self.read(entry));
        for (id, attempts) in &mut self.by_replica {
            attempts.retain(|instance, _| view.replica(*id).instance(*instance).is_some());
        }
    }

    fn read(&mut self, entry: &Entry) {
        let id = entry.step.replica;
        let attempts = self.by_replica.entry(id).or_default();
        match &entry.step.input {
            StepInput::Deliver(reply)
                if !entry.events().any(|it| matches!(it, Event::Ignored { .. })) =>
            {
                attempts.entry(reply.message.instance()).and_modify(|it| it.receive(reply));
            }
            // The replica forgets its attempts, or the monitor has missed their steps.
            StepInput::Crash
            | StepInput::Panic(_)
            | StepInput::Wipe(_)
            | StepInput::Show(_)
            | StepInput::Load(_) => attempts.clear(),
            _ => {}
        }
        for effect in &entry.step.effects {
            if let Effect::Send(Envelope { message, .. }) = effect {
                send(attempts, message, entry);
            } else if let Some(Event::Status(change)) = effect.event() {
                self.latest.insert(id, change.instance);
            } else if let Some(Event::Executed { instance, .. }) = effect.event() {
                self.latest.insert(id, *instance);
            } else if let Some(Event::Proposed { instance, .. }) = effect.event() {
                // The name may have belonged to an instance of an earlier epoch.
                attempts.remove(instance);
            }
        }
    }

    /// Returns the attempt of a replica, unless a higher ballot has replaced it.
    pub(crate) fn of(&self, view: &View, at: ReplicaId, instance: InstanceId) -> Option<&Attempt> {
        let attempt = self.by_replica.get(&at)?.get(&instance)?;
        (view.replica(at).instance(instance)?.ballot <= attempt.ballot).then_some(attempt)
    }

    /// Returns the instance that the box of a replica shows: one for which it collects a quorum, or else
    /// the one that changed last. The selected instance comes first in both cases.
    pub(crate) fn featured(
        &self,
        view: &View,
        at: ReplicaId,
        selected: Option<InstanceId>,
    ) -> Option<InstanceId> {
        let replica = view.replica(at);
        let is_undecided =
            |id: &InstanceId| replica.instance(*id).is_some_and(|it| !it.phase.is_committed());
        let open = replica.open.iter().copied().filter(is_undecided);
        let collecting =
            open.filter_map(|id| Some((Some(id) != selected, self.of(view, at, id)?.began, id)));
        let mut others = selected.into_iter().chain(self.latest.get(&at).copied());
        collecting
            .min()
            .map(|(.., id)| id)
            .or_else(|| others.find(|id| replica.instance(*id).is_some()))
    }
}

/// Begins a round with its first request.
fn send(attempts: &mut BTreeMap<InstanceId, Attempt>, message: &Message, entry: &Entry) {
    let request = message.kind();
    let is_change = matches!(request, MessageKind::Seal | MessageKind::Close);
    let collects_votes = reply_to(request).is_some() && !is_change;
    let Some(ballot) = message.ballot().filter(|_| collects_votes) else { return };
    let proposal = message.attributes().copied();
    let fresh = || Attempt { ballot, proposal, began: entry.id, rounds: Vec::new() };
    let attempt = attempts.entry(message.instance()).or_insert_with(fresh);
    if attempt.ballot != ballot {
        *attempt = fresh();
    }
    if attempt.rounds.iter().all(|round| round.request != request) {
        attempt.rounds.push(Round { request, replies: Vec::new() });
    }
}

impl Attempt {
    fn receive(&mut self, Envelope { id, message, .. }: &Envelope) {
        let Some(round) = self.rounds.last_mut() else { return };
        if reply_to(round.request) == Some(message.kind())
            && message.ballot() == Some(self.ballot)
            && round.replies.iter().all(|(from, _)| *from != id.sender)
        {
            let differs = round.request == MessageKind::PreAccept
                && message.attributes() != self.proposal.as_ref();
            round.replies.push((id.sender, differs));
        }
    }
}
