//! What a student needs to find the bug behind a failure.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::PathBuf;

use serde_json::{Value, json};

use crate::grade::external_cluster::ExternalCluster;
use crate::grade::finding::Finding;
use crate::grade::rules::Scope;
use epaxos_core::observe::cluster_event::{ClusterEvent, Effect, Step, StepInput};
use epaxos_protocol::command::{Command, Key, Operation, Payload};
use epaxos_protocol::id::{InstanceId, MessageId, ReplicaId};
use epaxos_protocol::message::{Commit, Envelope, Message};

/// The evidence of one failure.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Evidence {
    /// The line of the lesson, or the number of the test. 0 for a violation in a lesson.
    pub line: usize,
    /// What happened in place of an expectation.
    pub instead: Vec<String>,
    /// The last requests, messages and answers that concern the failure.
    messages: Vec<String>,
    /// A replica that the failure names, and the end of its error output.
    errors: Option<(ReplicaId, Vec<String>)>,
    /// The saved run, or why it could not be saved.
    pub file: Option<Result<PathBuf, String>>,
}

impl Evidence {
    /// Collects the evidence of a finding from a cluster that still runs.
    pub fn of(finding: &Finding, cluster: &ExternalCluster, line: usize) -> Self {
        let steps = cluster.events().filter_map(|event| match event {
            ClusterEvent::Step(step) => Some(&**step),
            _ => None,
        });
        let mut story = Story::new(finding, cluster.rules().scope() != Scope::Messages);
        steps.for_each(|step| story.add(step));
        let leaders = finding.named::<InstanceId>().map(|id| id.replica);
        let suspect = finding.named::<ReplicaId>().chain(leaders).next().unwrap_or_default();
        let lines = cluster.error_output(suspect);
        // The sentence about a replica that has exited quotes its output.
        let is_new = lines.last().is_some_and(|last| !finding.sentence.ends_with(last));
        let errors = is_new.then_some((suspect, lines));
        Self { line, messages: story.lines(), errors, ..Self::default() }
    }

    /// Returns the command that opens the saved run in the monitor.
    pub fn command(&self) -> Option<String> {
        let path = self.file.as_ref()?.as_ref().ok()?.to_string_lossy();
        Some(format!("epaxos-tui replay {}", shlex::try_quote(&path).ok()?))
    }

    /// Returns the evidence as JSON.
    pub fn to_json(&self) -> Value {
        let errors = self.errors.as_ref();
        json!({
            "line": (self.line > 0).then_some(self.line),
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
        section("What happened instead:", &self.instead)?;
        section("What led there:", &self.messages)?;
        if let Some((replica, lines)) = &self.errors {
            section(&format!("The error output of {replica} ends with:"), lines)?;
        }
        if let Some(Err(reason)) = &self.file {
            section("The run could not be saved:", std::slice::from_ref(reason))?;
        }
        section("Open the run in the monitor:", self.command().as_slice())
    }
}

/// Selects the events that concern a finding.
struct Story<'a> {
    instances: BTreeSet<InstanceId>,
    key: Option<&'a Key>,
    replicas: BTreeSet<ReplicaId>,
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
    Client { at: ReplicaId, command: Command, line: String },
    Sent(Box<Envelope>),
}

impl<'a> Story<'a> {
    fn new(finding: &'a Finding, has_content: bool) -> Self {
        // Without content, no message says which instance or key it concerns.
        let instances = if has_content {
            finding.named().take(INSTANCES_MAX).collect()
        } else {
            BTreeSet::new()
        };
        Self {
            instances,
            key: if has_content { finding.key.as_ref() } else { None },
            replicas: finding.named().collect(),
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
            StepInput::Deliver(envelope) => drop(self.fates.insert(envelope.id, "")),
            StepInput::Drop(envelope) => drop(self.fates.insert(envelope.id, "  (lost)")),
            _ => {}
        }
        for effect in effects {
            match effect {
                Effect::Send(envelope) if self.concerns(&envelope.message) => {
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

    fn concerns(&self, message: &Message) -> bool {
        match message {
            _ if !self.instances.is_empty() => self.instances.contains(&message.instance()),
            Message::Commit(Commit { instance, payload, .. }) if self.key.is_some() => {
                payload.operations().any(|own| self.concerns_key(instance.replica, own))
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
        let is_named = self.replicas.is_empty() || self.replicas.contains(&at);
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
                Entry::Sent(envelope) => {
                    let sender = format!("{} →", envelope.id.sender);
                    let receiver = format!(" {}", envelope.to);
                    let content = self.content(envelope);
                    let mut recent = lines.iter_mut().rev().take(MERGED_WITHIN);
                    let same = recent.find(|(route, own)| {
                        *own == content && route.starts_with(&sender) && !route.contains(&receiver)
                    });
                    match same {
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

/// The instances of a sentence that count. Later ones are mostly a list of dependencies.
const INSTANCES_MAX: usize = 3;

/// The number of events among which the lines are chosen.
const ENTRIES_MAX: usize = 5_000;

const LINES_MAX: usize = 20;

/// How many lines back the copies of a message are looked for.
const MERGED_WITHIN: usize = 6;

/// The number of commands that a line shows of a batch.
const COMMANDS_MAX: usize = 3;
