//! Writes a recording while the run goes on.

use serde::Serialize;

use crate::observe::cluster_event::{ClusterConfig, ClusterEvent, StepInput};
use crate::observe::log::{Entry, Log};
use crate::observe::network::NetworkConditions;
use crate::script::conditions;
use crate::timeline::digest::Digests;
use crate::timeline::packed::pack;
use crate::timeline::recording::{CommandRecord, EndRecord, Header, StepRecord};
use crate::timeline::tree::Ended;
use epaxos_protocol::command::shown;
use epaxos_protocol::id::MessageId;

/// Turns the steps of one run, from its first step on, into the lines of a recording.
#[derive(Clone, Debug)]
pub struct Recorder {
    digests: Digests,
    written: u64,
    conditions: Option<NetworkConditions>,
    ended: Option<Ended>,
}

impl Recorder {
    /// Returns a recorder, and the first line of the recording.
    pub fn new(config: &ClusterConfig) -> (Self, String) {
        let digests = Digests::new(config.replicas());
        (Self { digests, written: 0, conditions: None, ended: None }, line(&Header::of(config)))
    }

    /// Records a cluster event other than a step.
    pub fn record_event(&mut self, event: &ClusterEvent) {
        match event {
            ClusterEvent::Conditions(new) | ClusterEvent::ChangedBy { conditions: new, .. } => {
                self.conditions = Some(new.clone());
            }
            ClusterEvent::Throttled { .. } => _ = self.ended.get_or_insert(Ended::Skipped),
            ClusterEvent::Step(_)
            | ClusterEvent::Lost(_)
            | ClusterEvent::Held(..)
            | ClusterEvent::Reachability { .. }
            | ClusterEvent::Load(_)
            | ClusterEvent::Armed => {}
        }
    }

    /// Returns the lines of the new steps in the log. Call it before the log truncates any of them.
    pub fn lines(&mut self, log: &Log) -> Vec<String> {
        let mut lines = Vec::new();
        while self.ended.is_none()
            && let Some(entry) = log.get(self.written)
        {
            self.ended = Ended::at(&entry.step);
            if self.ended.is_none() {
                lines.push(line(&self.record(entry)));
            }
        }
        lines
    }

    /// Returns why the recording lacks the later steps of the run, if it does.
    pub fn ended(&self) -> Option<Ended> {
        self.ended
    }

    /// Returns the last line.
    pub fn end(&self) -> String {
        line(&EndRecord { end: self.written, why: self.ended.map(|ended| ended.to_string()) })
    }

    fn record(&mut self, entry: &Entry) -> StepRecord {
        let step = &entry.step;
        let mut record = StepRecord {
            n: self.written,
            t_us: step.now.0,
            replica: step.replica.to_string(),
            event: step.input.name().to_owned(),
            silent: step.effects.is_empty() && step.input.input().is_some(),
            unseen: entry.unseen_message().map(pack),
            gates: self.conditions.take().map(|it| conditions::to_commands(&it)),
            ..StepRecord::default()
        };
        let name = |id: MessageId| Some(id.to_string());
        match &step.input {
            StepInput::Propose(commands) => {
                record.commands = Some(commands.iter().map(CommandRecord::of).collect());
            }
            StepInput::Deliver(envelope)
            | StepInput::Drop(envelope)
            | StepInput::Lose(envelope) => {
                record.message = name(envelope.id);
            }
            StepInput::Duplicate(envelope, copy) => {
                (record.message, record.copy) = (name(envelope.id), name(*copy));
            }
            StepInput::Wipe(incarnation) => record.incarnation = Some(*incarnation),
            StepInput::Change(request) => record.request = Some((**request).clone()),
            StepInput::Panic(sentence) => record.sentence = Some(sentence.clone()),
            StepInput::Reconnect(peers) | StepInput::Unreachable(peers) => {
                record.peers = Some(peers.iter().map(|peer| peer.to_string()).collect());
            }
            StepInput::Wake | StepInput::Crash | StepInput::Restart => {}
            StepInput::Show(snapshot) => record.state = Some(pack(&**snapshot)),
            StepInput::Load(stored) => record.state = Some(pack(&**stored)),
        }
        record.digest = format!("{:016x}", self.digests.add(step));
        self.written += 1;
        record
    }
}

fn line(record: &impl Serialize) -> String {
    shown::lines(&serde_json::to_string(record).expect("plain data always serializes")).into_owned()
}
