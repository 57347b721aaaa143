//! What a student needs to find the bug behind a failure.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::PathBuf;

use serde_json::{Value, json};

use crate::external_cluster::ExternalCluster;
use crate::finding::{Cause, Finding};
use crate::rules::Scope;
use crate::saved_failure::Verdict;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::{ClusterEvent, Effect, Step, StepInput};
use epaxos_protocol::terms::command::{Command, Key, Operation, Payload};
use epaxos_protocol::terms::id::{InstanceId, MessageId, ReplicaId};
use epaxos_protocol::terms::message::{Commit, Envelope, Message};

/// The evidence of one failure.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Evidence {
    /// The line of the lesson, or the number of the test. 0 for a violation in a lesson.
    pub line: usize,
    /// Where the failure shows in its run.
    pub cause: Cause,
    /// What the test had arranged.
    pub situation: Option<String>,
    /// What happened in place of an expectation.
    pub instead: Vec<String>,
    /// The last requests, messages and answers that concern the failure.
    messages: Vec<String>,
    /// A replica that the failure names, and the end of its error output.
    errors: Option<(ReplicaId, Vec<String>)>,
    /// The saved run, or why it could not be saved.
    pub file: Option<Result<PathBuf, String>>,
    /// The command that runs the test alone.
    pub rerun: Option<String>,
}

impl Evidence {
    /// Collects the evidence of a finding from a cluster that still runs.
    pub(crate) fn of(finding: &Finding, cluster: &ExternalCluster, line: usize) -> Self {
        let steps = cluster.events().filter_map(|event| match event {
            ClusterEvent::Step(step) => Some(&**step),
            _ => None,
        });
        let mut story = Story::new(finding, cluster.rules().scope() != Scope::Messages);
        let mut cause = finding.cause.clone();
        let end = *cause.step.get_or_insert(cluster.view().log.len());
        for (_, step) in (0..end).zip(steps) {
            story.add(step);
        }
        let leader = cause.instances.first().map(|id| id.replica);
        let suspect = cause.replicas.first().copied().or(leader).unwrap_or_default();
        let lines = cluster.error_output(suspect);
        // The sentence about a replica that has exited quotes one line.
        let is_new = lines.iter().any(|line| !finding.sentence.ends_with(line));
        let errors = is_new.then_some((suspect, lines));
        Self { line, cause, messages: story.lines(), errors, ..Self::default() }
    }

    /// Returns the verdict for the monitor.
    pub fn verdict(&self, title: &str, reason: &str) -> Verdict {
        Verdict {
            title: title.to_owned(),
            reason: reason.to_owned(),
            situation: self.situation.clone(),
            cause: self.cause.clone(),
        }
    }

    /// Returns the command that opens the saved run in the monitor.
    pub(crate) fn command(&self) -> Option<String> {
        let path = self.file.as_ref()?.as_ref().ok()?.to_string_lossy();
        Some(format!("epaxos-tui replay {}", shlex::try_quote(&path).ok()?))
    }

    /// Returns the evidence as JSON.
    pub(crate) fn to_json(&self) -> Value {
        let errors = self.errors.as_ref();
        json!({
            "line": (self.line > 0).then_some(self.line),
            "situation": self.situation,
            "instead": self.instead,
            "messages": self.messages,
            "error_output": errors.map(|(id, lines)| json!({"replica": id.to_string(), "lines": lines})),
            "file": self.file.iter().flatten().next().map(|path| path.to_string_lossy()),
        })
    }
}

impl fmt::Display for Evidence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut section = |title: &str, lines: &[String]| {
            if !lines.is_empty() {
                writeln!(f, "{INDENT}{title}")?;
            }
            lines.iter().try_for_each(|line| writeln!(f, "{INDENT}  {line}"))
        };
        section("The situation:", self.situation.as_slice())?;
        section("What happened instead:", &self.instead)?;
        section("What led there:", &self.messages)?;
        if let Some((replica, lines)) = &self.errors {
            section(&format!("The error output of {replica} ends with:"), lines)?;
        }
        if let Some(Err(reason)) = &self.file {
            section("The run could not be saved:", std::slice::from_ref(reason))?;
        }
        section("Run this test alone:", self.rerun.as_slice())?;
        section("Open the run in the monitor:", self.command().as_slice())
    }
}

/// Selects the events that concern a finding.
struct Story<'a> {
    instances: BTreeSet<InstanceId>,
    key: Option<&'a Key>,
    cause: &'a Cause,
    /// The messages on their way to the suspect, each with whether the suspect has sent something since.
    to_suspect: BTreeMap<MessageId, bool>,
    has_content: bool,
    /// Whether a message has had another slot than the default.
    has_slots: bool,
    entries: Vec<Entry>,
    /// What has become of each message that has left the network.
    fates: BTreeMap<MessageId, &'static str>,
    /// The commands of the instances.
    commands: BTreeSet<Command>,
}

enum Entry {
    Client {
        at: ReplicaId,
        command: Command,
        line: String,
    },
    Sent(Box<Envelope>),
    /// The line about a message that the suspect gets later than its place suggests.
    Late(String),
}

impl<'a> Story<'a> {
    fn new(finding: &'a Finding, has_content: bool) -> Self {
        // Without content, no message says which instance or key it concerns.
        let instances = if has_content && finding.key.is_none() {
            finding.cause.instances.iter().copied().take(INSTANCES_MAX).collect()
        } else {
            BTreeSet::new()
        };
        Self {
            instances,
            key: if has_content { finding.key.as_ref() } else { None },
            cause: &finding.cause,
            to_suspect: BTreeMap::new(),
            has_content,
            has_slots: false,
            entries: Vec::new(),
            fates: BTreeMap::new(),
            commands: BTreeSet::new(),
        }
    }

    fn add(&mut self, Step { replica, input, effects, .. }: &Step) {
        match input {
            StepInput::Propose(commands) => self.entries.extend(commands.iter().map(|command| {
                let line = format!("client → {replica}  {}", command.operation);
                Entry::Client { at: *replica, command: command.clone(), line }
            })),
            StepInput::Deliver(Envelope { id, message, .. }) => {
                self.fates.insert(*id, "");
                if self.to_suspect.remove(id) == Some(true) && self.has_content {
                    let name = format!("{} {}", message.kind(), message.instance());
                    self.entries.push(Entry::Late(format!(
                        "{replica} ← {}  {name} arrives only now",
                        id.sender
                    )));
                }
            }
            StepInput::Drop(envelope) => drop(self.fates.insert(envelope.id, "  (lost)")),
            _ => {}
        }
        for effect in effects {
            match effect {
                Effect::Send(envelope) if self.concerns(envelope) => {
                    if self.is_suspect(envelope.to) {
                        self.to_suspect.insert(envelope.id, false);
                    } else if self.is_suspect(*replica) {
                        self.to_suspect.values_mut().for_each(|is_late| *is_late = true);
                    }
                    self.has_slots |= envelope.message.instance().slot > 0;
                    let payload = envelope.message.payload();
                    self.commands.extend(payload.into_iter().flat_map(Payload::commands).cloned());
                    self.entries.push(Entry::Sent(Box::new(envelope.clone())));
                }
                Effect::Reply(reply) => {
                    let mut line = format!("{replica} → client  {}", reply.command.operation);
                    line.extend(self.has_content.then(|| format!(" = {}", reply.outcome)));
                    let command = reply.command.clone();
                    self.entries.push(Entry::Client { at: *replica, command, line });
                }
                _ => {}
            }
        }
    }

    fn is_suspect(&self, replica: ReplicaId) -> bool {
        self.cause.replicas.first() == Some(&replica)
    }

    fn concerns(&self, Envelope { id, message, .. }: &Envelope) -> bool {
        let is_at_fault = self.cause.instances.contains(&message.instance());
        match message {
            _ if !self.instances.is_empty() => self.instances.contains(&message.instance()),
            // It shows what the suspect had recorded before the decision.
            Message::PreAcceptReply(_) if is_at_fault && self.is_suspect(id.sender) => true,
            Message::Commit(Commit { instance, payload, .. }) if self.key.is_some() => {
                is_at_fault
                    || payload.operations().any(|own| self.concerns_key(instance.replica, own))
            }
            _ => self.key.is_none(),
        }
    }

    fn concerns_client(&self, at: ReplicaId, command: &Command) -> bool {
        if self.instances.is_empty() {
            self.key.is_none() || self.concerns_key(at, &command.operation)
        } else {
            self.commands.contains(command)
        }
    }

    /// Leaves out the reads at other replicas than those that the finding names.
    fn concerns_key(&self, at: ReplicaId, operation: &Operation) -> bool {
        let is_named = self.cause.replicas.is_empty() || self.cause.replicas.contains(&at);
        operation.accesses().any(|(key, is_write)| Some(key) == self.key && (is_write || is_named))
    }

    /// Returns the last lines. The copies of a message that share their fate share a line.
    fn lines(&self) -> Vec<String> {
        let mut lines: Vec<(String, String)> = Vec::new();
        for entry in &self.entries[self.entries.len().saturating_sub(ENTRIES_MAX)..] {
            match entry {
                Entry::Client { at, command, line } if self.concerns_client(*at, command) => {
                    lines.push((line.clone(), String::new()));
                }
                Entry::Client { .. } => {}
                Entry::Late(line) => lines.push((line.clone(), String::new())),
                Entry::Sent(envelope) => {
                    let sender = format!("{} →", envelope.id.sender);
                    let receiver = format!(" {}", envelope.to);
                    let content = self.content(envelope);
                    let mut recent = lines.iter_mut().rev().take(MERGED_WITHIN);
                    let same = recent.find(|(route, own)| {
                        *own == content && route.starts_with(&sender) && !route.contains(&receiver)
                    });
                    // Replies without content look alike, but each answers another request.
                    match same.filter(|_| !envelope.message.kind().is_reply()) {
                        Some((route, _)) => route.push_str(&receiver),
                        None => lines.push((sender + &receiver, content)),
                    }
                }
            }
        }
        let omitted = lines.len().saturating_sub(LINES_MAX);
        let shown = lines.drain(omitted..).map(|(route, content)| route + &content);
        (omitted > 0).then(|| "…".to_owned()).into_iter().chain(shown).collect()
    }

    fn content(&self, Envelope { id, message, .. }: &Envelope) -> String {
        let fate = self.fates.get(id).unwrap_or(&"  (not delivered yet)");
        if !self.has_content {
            let slot = self.has_slots.then(|| format!(" slot={}", message.instance().slot));
            return format!("  {}{}{fate}", message.kind(), slot.unwrap_or_default());
        }
        let commands = message.payload().map(Payload::commands).unwrap_or_default();
        let shown = commands.iter().take(COMMANDS_MAX).map(|command| command.operation.to_string());
        let more = (commands.len() > COMMANDS_MAX).then(|| "…".to_owned());
        let operations = shown.chain(more).collect::<Vec<_>>().join("; ");
        format!("{}{fate}", format!("  {message} {operations}").trim_end())
    }
}

const INDENT: &str = "            ";

/// The instances of a finding whose messages are shown.
const INSTANCES_MAX: usize = 3;

/// The number of events among which the lines are chosen.
const ENTRIES_MAX: usize = 5_000;

const LINES_MAX: usize = 24;

/// How many lines back the copies of a message are looked for.
const MERGED_WITHIN: usize = 6;

/// The number of commands that a line shows of a batch.
const COMMANDS_MAX: usize = 3;

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_protocol::terms::id::Ballot;
    use epaxos_protocol::terms::message::AcceptReply;

    #[test]
    fn replies_to_two_leaders_are_no_broadcast() {
        let finding = Finding::from(String::new());
        let mut story = Story::new(&finding, false);
        for to in [ReplicaId(1), ReplicaId(2)] {
            let id = MessageId { sender: ReplicaId(0), number: to.0.into(), copy: 0 };
            let reply =
                AcceptReply { instance: InstanceId::new(to, 0), ballot: Ballot::initial(to) };
            let envelope = Envelope { id, to, message: Message::AcceptReply(reply), epoch: 0 };
            story.entries.push(Entry::Sent(Box::new(envelope)));
            story.fates.insert(id, "");
        }
        assert_eq!(story.lines(), ["R0 → R1  AcceptReply", "R0 → R2  AcceptReply"]);
    }
}
