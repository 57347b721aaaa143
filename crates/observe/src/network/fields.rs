//! The fields that queries can test, of trace lines, steps, messages and instances.

use std::time::Duration;

use crate::causality::EntryId;
use crate::network::links::LinkId;
use epaxos_protocol::event::{Cause, Event, Reply, Timer};
use epaxos_protocol::terms::command::{Command, Operation, Payload};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::{Path, Phase};
use epaxos_protocol::terms::message::{Envelope, Message, MessageKind};

/// The fields of something. A query on a field without values never matches.
#[derive(Clone, Debug, Default)]
pub struct EventFields<'a> {
    /// The instances that it is about.
    pub instances: Vec<InstanceId>,
    /// The kinds of its messages.
    pub kinds: Vec<MessageKind>,
    /// The paths of its commits.
    pub paths: Vec<Path>,
    /// The phases that it mentions.
    pub phases: Vec<Phase>,
    /// The replicas that took part.
    pub replicas: Vec<ReplicaId>,
    /// The names of its events.
    pub events: Vec<&'static str>,
    /// The sequence numbers that it mentions.
    pub seqs: Vec<u64>,
    /// The number of instances in the largest component that it mentions.
    pub component: Option<u64>,
    /// The log entry that it belongs to, or that last changed it.
    pub entry: Option<EntryId>,
    /// How long its clients have waited.
    pub(crate) waits: Vec<Duration>,
    /// Whether it pre-accepts an instance with unchanged attributes, if it pre-accepts one.
    pub(crate) agrees: Option<bool>,
    /// The link of its message.
    pub(crate) link: Option<LinkId>,
    /// The key of a store entry.
    pub(crate) key: Option<&'a str>,
    pub(crate) payloads: Vec<&'a Payload>,
    pub(crate) commands: Vec<&'a Command>,
}

impl<'a> EventFields<'a> {
    /// Returns the fields of an entry of the store.
    pub fn of_key(key: &'a str) -> Self {
        Self { key: Some(key), ..Self::default() }
    }

    /// Returns the fields of a replica's timer.
    pub fn of_timer(replica: ReplicaId, timer: Timer) -> Self {
        Self {
            instances: timer.instance.real().into_iter().collect(),
            replicas: vec![replica],
            events: vec!["timer"],
            ..Self::default()
        }
    }

    pub(crate) fn add_message(&mut self, envelope: &'a Envelope, other: ReplicaId) {
        let message = &envelope.message;
        self.instances.extend(message.instance().real());
        self.kinds.push(message.kind());
        self.replicas.push(other);
        self.link = Some(LinkId::of(envelope));
        self.payloads.extend(message.payload());
        self.seqs.extend(message.attributes().map(|attributes| attributes.seq));
        if let Message::Commit(commit) = message {
            self.paths.push(commit.path);
        }
    }

    pub(crate) fn add_reply(&mut self, reply: &'a Reply) {
        self.commands.push(&reply.command);
        self.waits.extend(reply.execute_latency.or(reply.commit_latency));
    }

    /// If there are no payloads yet, adds those that `payload` knows for the instances.
    pub(crate) fn add_payloads(&mut self, payload: impl Fn(InstanceId) -> Option<&'a Payload>) {
        if self.payloads.is_empty() && self.commands.is_empty() {
            self.payloads.extend(self.instances.iter().filter_map(|id| payload(*id)));
        }
    }

    pub(crate) fn add_event(&mut self, event: &'a Event) {
        self.instances.extend(event.instance());
        match event {
            Event::Proposed { commands, attributes, .. } => {
                self.commands.extend(commands.iter());
                self.seqs.push(attributes.seq);
            }
            Event::HeldBack { commands, .. } => self.commands.extend(commands.iter()),
            Event::Status(change) => {
                self.paths.extend(change.path());
                self.phases.push(change.to);
                self.seqs.push(change.after.seq);
                self.payloads.push(&change.payload);
                if let Cause::PreAccept { proposal, .. } = &change.cause {
                    self.agrees = Some(*proposal == change.after);
                }
            }
            Event::Executed { payload, component, .. } => {
                self.phases.push(Phase::Executed);
                self.payloads.push(payload);
                self.component = self.component.max(Some(component.len() as u64));
            }
            Event::Ignored { from, kind, .. } => {
                self.kinds.push(*kind);
                self.replicas.push(*from);
            }
            Event::Lagging { by: other, .. }
            | Event::SnapshotInstalled { from: other, .. }
            | Event::Silent { peer: other, .. }
            | Event::AnswersAgain { peer: other } => self.replicas.push(*other),
            Event::Blocked { .. }
            | Event::Repeated { .. }
            | Event::Searched { .. }
            | Event::Recovering { .. }
            | Event::Joined { .. }
            | Event::RuleApplied { .. }
            | Event::Truncated { .. }
            | Event::Change(_)
            | Event::Members { .. }
            | Event::CaughtUp
            | Event::TimerFired(_) => {}
        }
    }

    /// Whether it is an entry of this key, or one of its commands may read or write the key. A list may
    /// read every key with its prefix.
    pub(crate) fn accesses_key(&self, key: &str) -> bool {
        if self.key == Some(key) {
            return true;
        }
        let commands = self.commands.iter().map(|command| &command.operation);
        let mut all = self.payloads.iter().flat_map(|payload| payload.operations()).chain(commands);
        all.any(|operation| match operation {
            Operation::List(listing) => key.starts_with(&*listing.prefix),
            _ => operation.accesses().any(|(named, _)| named == key),
        })
    }
}
