//! Writes a recording while the run goes on.

use serde::Serialize;

use crate::script::conditions;
use crate::timeline::digest::Digests;
use crate::timeline::packed::pack;
use crate::timeline::recording::{CommandRecord, EndRecord, Header, StepRecord};
use crate::timeline::tree::Ended;
use epaxos_observe::events::cluster_event::{ClusterConfig, ClusterEvent};
use epaxos_observe::events::log::{Entry, Log};
use epaxos_observe::events::replay_step::{ReplayInput, ReplayStep};
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_protocol::terms::command::shown;
use epaxos_protocol::terms::quorum::ReplicaSet;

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
        let record = StepRecord {
            silent: step.effects.is_empty() && step.input.input().is_some(),
            gates: self.conditions.take().map(|it| conditions::to_commands(&it)),
            digest: format!("{:016x}", self.digests.add(step)),
            ..input_record(self.written, &ReplayStep::of_entry(entry))
        };
        self.written += 1;
        record
    }
}

/// Returns the fields of a step that its input determines.
pub(super) fn input_record(number: u64, step: &ReplayStep) -> StepRecord {
    let mut record = StepRecord {
        n: number,
        t_us: step.now.0,
        replica: step.replica.to_string(),
        message: step.input.message().map(|id| id.to_string()),
        unseen: step.unseen.as_deref().map(pack),
        ..StepRecord::default()
    };
    record.event = add_arguments(&mut record, &step.input).into();
    record
}

/// Sets the fields that only this kind of input has. Returns the name of its event.
fn add_arguments(record: &mut StepRecord, input: &ReplayInput) -> &'static str {
    let names = |peers: &ReplicaSet| Some(peers.iter().map(|peer| peer.to_string()).collect());
    match input {
        ReplayInput::Deliver(_) => "deliver",
        ReplayInput::Drop(_) => "drop",
        ReplayInput::Lose(_) => "lose",
        ReplayInput::Wake => "timer",
        ReplayInput::Crash => "crash",
        ReplayInput::Restart => "restart",
        ReplayInput::Propose(commands) => {
            record.commands = Some(commands.iter().map(CommandRecord::of).collect());
            "propose"
        }
        ReplayInput::Duplicate(_, copy) => {
            record.copy = Some(copy.to_string());
            "duplicate"
        }
        ReplayInput::Wipe(incarnation) => {
            record.incarnation = Some(*incarnation);
            "wipe"
        }
        ReplayInput::Change(request) => {
            record.request = Some((**request).clone());
            "change"
        }
        ReplayInput::Panic(sentence) => {
            record.sentence = Some(sentence.clone());
            "panic"
        }
        ReplayInput::Reconnect(peers) => {
            record.peers = names(peers);
            "reconnect"
        }
        ReplayInput::Unreachable(peers) => {
            record.peers = names(peers);
            "unreachable"
        }
        ReplayInput::Show(snapshot) => {
            record.state = Some(pack(&**snapshot));
            "show"
        }
        ReplayInput::Load(stored) => {
            record.state = Some(pack(&**stored));
            "load"
        }
        ReplayInput::Failed(failed) => {
            record.silent = true;
            add_arguments(record, failed)
        }
    }
}

fn line(record: &impl Serialize) -> String {
    shown::lines(&serde_json::to_string(record).expect("plain data always serializes")).into_owned()
}
