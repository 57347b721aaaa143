//! What the messages of a run have shown of each instance.

use std::collections::BTreeMap;

use crate::finding::Finding;
use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::command::{Command, Key, Operation, Outcome, Payload, RequestId};
use epaxos_protocol::terms::id::{Ballot, InstanceId, ReplicaId};
use epaxos_protocol::terms::message::{Envelope, Message};
use epaxos_protocol::terms::quorum::{Quorums, ReplicaSet};

/// The instances and the open requests of a run. A time is the number of events so far.
#[derive(Debug)]
pub(crate) struct Ledger {
    pub(super) quorums: Quorums,
    pub(super) now: u64,
    instances: BTreeMap<InstanceId, Instance>,
    /// The instances in which each operation was proposed.
    proposed: BTreeMap<Operation, Vec<InstanceId>>,
    /// The requests without an answer: the replica, the operation, and the time.
    open: BTreeMap<RequestId, (ReplicaId, Operation, u64)>,
}

/// One instance.
#[derive(Debug, Default)]
pub(crate) struct Instance {
    /// The content of the first PreAccept.
    pub proposal: Option<Value>,
    /// The replicas to which a PreAccept was sent.
    pub asked: ReplicaSet,
    /// For each replica, the time at which it first received the PreAccept.
    pub(super) reached: BTreeMap<ReplicaId, u64>,
    /// The PreAcceptReplies that were delivered.
    pub replies: Vec<Reply>,
    /// The content of the first Accept of each ballot.
    pub accepts: BTreeMap<Ballot, Value>,
    /// For each ballot and receiver, the senders of the AcceptReplies that were delivered.
    pub(super) votes: BTreeMap<(Ballot, ReplicaId), ReplicaSet>,
    /// The content of the first Commit.
    pub decision: Option<Value>,
    /// The number of Commits that were sent.
    pub commits: usize,
    /// The senders and the receivers of these Commits.
    informed: ReplicaSet,
    /// Whether a replica has begun a recovery.
    pub(super) has_recovery: bool,
}

/// The content of a message, and the time at which it was sent.
#[derive(Clone, Debug)]
pub(crate) struct Value {
    /// The commands.
    pub payload: Payload,
    /// The attributes.
    pub attributes: Attributes,
    pub(super) time: u64,
}

/// A PreAcceptReply.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Reply {
    /// The sender.
    pub from: ReplicaId,
    pub(super) to: ReplicaId,
    /// The attributes that the sender has recorded.
    pub attributes: Attributes,
}

impl Ledger {
    pub(super) fn new(quorums: Quorums) -> Self {
        Self {
            quorums,
            now: 0,
            instances: BTreeMap::new(),
            proposed: BTreeMap::new(),
            open: BTreeMap::new(),
        }
    }

    /// Returns all instances that a message has named.
    pub(crate) fn instances(&self) -> impl Iterator<Item = (InstanceId, &Instance)> {
        self.instances.iter().map(|(id, instance)| (*id, instance))
    }

    /// Returns the decided instances.
    pub(crate) fn decisions(&self) -> impl Iterator<Item = (InstanceId, &Value)> {
        self.instances().filter_map(|(id, instance)| Some((id, instance.decision.as_ref()?)))
    }

    /// Returns the last instance with a write after which a key reads as `outcome`.
    pub(crate) fn writer(&self, key: &Key, outcome: &Outcome) -> Option<InstanceId> {
        let write = match outcome.value() {
            Some(value) => Operation::Put(key.clone(), value.clone()),
            None => Operation::Delete(key.clone()),
        };
        self.last_id_with(&write)
    }

    /// Returns the last instance in which an operation was proposed.
    pub(crate) fn last_with(&self, operation: &Operation) -> Option<&Instance> {
        self.get(self.last_id_with(operation)?)
    }

    fn last_id_with(&self, operation: &Operation) -> Option<InstanceId> {
        self.proposed.get(operation)?.last().copied()
    }

    /// Returns the instances that the decided deps of an instance name.
    pub(crate) fn dependencies(&self, id: InstanceId) -> impl Iterator<Item = InstanceId> {
        let decision = self.get(id).and_then(|instance| instance.decision.as_ref());
        decision.into_iter().flat_map(|decision| decision.attributes.deps.iter())
    }

    /// Returns a decision that interferes with that of `id`, although neither depends on the other.
    pub(crate) fn unordered_with(&self, id: InstanceId) -> Option<InstanceId> {
        let own = self.get(id)?.decision.as_ref()?;
        let mut others = self.decisions().filter(|(other, _)| *other != id);
        others.find_map(|(other, decision)| {
            let is_ordered =
                own.attributes.deps.contains(other) || decision.attributes.deps.contains(id);
            (!is_ordered && own.payload.interferes_with(&decision.payload)).then_some(other)
        })
    }

    pub(super) fn get(&self, id: InstanceId) -> Option<&Instance> {
        self.instances.get(&id)
    }

    pub(super) fn requested(&mut self, at: ReplicaId, command: &Command) {
        self.now += 1;
        self.open.insert(command.request.clone(), (at, command.operation.clone(), self.now));
    }

    pub(super) fn answered(&mut self, command: &Command) {
        self.open.remove(&command.request);
    }

    pub(super) fn sent(&mut self, envelope: &Envelope) {
        self.now += 1;
        let time = self.now;
        let value =
            |payload: &Payload, attributes| Value { payload: payload.clone(), attributes, time };
        let id = envelope.message.instance();
        match &envelope.message {
            Message::PreAccept(message) => {
                let instance = self.instances.entry(id).or_default();
                instance.asked.insert(envelope.to);
                if instance.proposal.is_none() {
                    instance.proposal = Some(value(&message.payload, message.attributes));
                    for operation in message.payload.operations() {
                        self.proposed.entry(operation.clone()).or_default().push(id);
                    }
                }
            }
            Message::Accept(message) => {
                let accepts = &mut self.instances.entry(id).or_default().accepts;
                let first = accepts.entry(message.ballot);
                first.or_insert_with(|| value(&message.payload, message.attributes));
            }
            Message::Commit(message) => {
                let instance = self.instances.entry(id).or_default();
                instance
                    .decision
                    .get_or_insert_with(|| value(&message.payload, message.attributes));
                instance.commits += 1;
                instance.informed.insert(envelope.id.sender);
                instance.informed.insert(envelope.to);
            }
            Message::Recover(_) => self.instances.entry(id).or_default().has_recovery = true,
            _ => {}
        }
    }

    pub(super) fn delivered(&mut self, envelope: &Envelope) {
        self.now += 1;
        let from = envelope.id.sender;
        let to = envelope.to;
        let Some(instance) = self.instances.get_mut(&envelope.message.instance()) else { return };
        match &envelope.message {
            Message::PreAccept(_) => _ = instance.reached.entry(to).or_insert(self.now),
            Message::PreAcceptReply(reply) => {
                instance.replies.push(Reply { from, to, attributes: reply.attributes });
            }
            Message::AcceptReply(reply) => {
                instance.votes.entry((reply.ballot, to)).or_default().insert(from);
            }
            _ => {}
        }
    }

    /// Returns a time before which a leader had none of these commands. A leader may give commands
    /// its own numbers, so only their operations identify them.
    pub(super) fn first_request(&self, leader: ReplicaId, payload: &Payload) -> Option<u64> {
        let carried = self.open.values().filter(|(at, operation, _)| {
            *at == leader && payload.operations().any(|carried| carried == operation)
        });
        carried.map(|(.., time)| *time).min()
    }

    /// Returns the instances that may carry an open request.
    pub(crate) fn carriers(
        &self,
        at: ReplicaId,
        command: &Command,
    ) -> Vec<(InstanceId, &Instance)> {
        let requested = self.open.get(&command.request).map_or(0, |(.., time)| *time);
        let named = self.proposed.get(&command.operation).into_iter().flatten();
        let mut carriers: Vec<_> = named.map(|id| (*id, &self.instances[id])).collect();
        carriers.retain(|(id, instance)| {
            id.replica == at && instance.proposal.as_ref().is_some_and(|own| own.time > requested)
        });
        let is_exact = |(_, instance): &(InstanceId, &Instance)| {
            instance.proposal.iter().any(|own| own.payload.commands().contains(command))
        };
        if carriers.iter().any(is_exact) {
            carriers.retain(is_exact);
        }
        carriers
    }

    pub(super) fn missing_commit(&self) -> Option<Finding> {
        let all = ReplicaSet::all(self.quorums.replicas());
        self.instances().find_map(|(id, instance)| {
            let missing = all.without(instance.informed).without(id.replica.into());
            (!missing.is_empty()).then(|| {
                let sentence = format!("no Commit of {id} was sent to {missing}");
                Finding::from(sentence).by([id.replica]).involving([id])
            })
        })
    }

    pub(super) fn progress(&self, at: ReplicaId, command: &Command) -> Finding {
        let Some(&(id, instance)) = self.carriers(at, command).last() else {
            let sentence = "it has sent no PreAccept for it; is its event loop blocked?";
            return Finding::from(sentence.to_owned()).on(command.operation.key());
        };
        let awaited = self.undecided_dependency(id, at);
        let sentence = if let Some(other) = awaited {
            format!("{id} waits for {other}, whose Commit nobody sent to {at}")
        } else if let Some(Value { attributes, .. }) = &instance.decision {
            format!(
                "{id} is committed with {attributes}, and {at} was sent the Commit of every dependency"
            )
        } else if let Some(ballot) = instance.accepts.keys().next_back() {
            let votes = instance.votes.get(&(*ballot, ballot.replica)).copied().unwrap_or_default();
            format!("{id} has AcceptReplies from {votes}, but no Commit")
        } else {
            let replied: ReplicaSet = instance.replies.iter().map(|reply| reply.from).collect();
            let asked = instance.asked;
            format!(
                "{id} went to {asked} and has replies from {replied}, but no Accept and no Commit"
            )
        };
        Finding::from(sentence).involving([id]).involving(awaited).involving(self.dependencies(id))
    }

    /// Returns a direct or indirect dependency of an instance whose decision a replica lacks.
    fn undecided_dependency(&self, id: InstanceId, at: ReplicaId) -> Option<InstanceId> {
        let mut reached = self.get(id)?.decision.as_ref()?.attributes.deps;
        loop {
            let before = reached;
            for (other, instance) in self.instances().filter(|(other, _)| before.contains(*other)) {
                match &instance.decision {
                    Some(decision) if instance.informed.contains(at) => {
                        reached.merge(&decision.attributes.deps);
                    }
                    _ => return Some(other),
                }
            }
            if reached == before {
                return None;
            }
        }
    }
}
