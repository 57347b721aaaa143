//! The trace: one line per event, as text or JSON. `docs/reference/trace.md` lists the names, and
//! [`schema`](crate::text::schema) defines them for programs.
//!
//! Stored lessons quote this text, so do not reword it.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use serde_json::{Map, Value, json};

use crate::events::cluster_event::{Effect, Step, StepInput};
use crate::events::log::Entry;
use crate::events::results::brief;
use crate::text::count::{counted, left_out};
use epaxos_protocol::event::{Cause, ChangeEvent, CommandResult, Event, Rule, StatusChange};
use epaxos_protocol::store::component::Component;
use epaxos_protocol::terms::attributes::{Attributes, Dependencies};
use epaxos_protocol::terms::command::{Outcome, Payload};
use epaxos_protocol::terms::epoch::{Member, member_list, member_name};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::message::{Envelope, FetchSnapshot, Message, SnapshotPart};
use epaxos_protocol::terms::quorum::ReplicaSet;

/// One line of the trace: a part of a log entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TraceLine {
    /// Its number in the trace, from 0.
    pub n: u64,
    /// The entry.
    pub entry: Arc<Entry>,
    /// The part of the entry: 0 for the input, n for the n-th effect.
    part: usize,
    /// Whether its instance is a reserved slot. Only the view knows that.
    pub(crate) is_reserved: bool,
}

/// The content of a line.
#[derive(Clone, Copy, Debug)]
pub enum TracePart<'a> {
    /// The input of the step.
    Input(&'a StepInput),
    /// An effect of the step.
    Effect(&'a Effect),
}

impl<'a> TracePart<'a> {
    /// Returns the input and the effects of a step.
    pub fn of(step: &'a Step) -> impl Iterator<Item = Self> {
        std::iter::once(Self::Input(&step.input)).chain(step.effects.iter().map(Self::Effect))
    }

    /// Returns the name of the event.
    pub fn event(self) -> &'static str {
        match self {
            Self::Input(input) => input.name(),
            Self::Effect(Effect::Send(_)) => "send",
            Self::Effect(Effect::Reply(_)) => "reply",
            Self::Effect(Effect::Event(event)) => event.name(),
        }
    }

    /// Returns the fields of the event in JSON, without those that every event has. `replicas` is
    /// the length of dependency vectors.
    pub fn fields(self, replicas: usize) -> Vec<(&'static str, Value)> {
        match self {
            Self::Input(input) => input_fields(input, replicas),
            Self::Effect(Effect::Send(envelope)) => envelope_fields("to", envelope, replicas),
            Self::Effect(Effect::Reply(reply)) => vec![
                ("request", text(&reply.command.request)),
                ("command", text(&reply.command)),
                ("value", text(&reply.outcome)),
                ("commit_us", micros(reply.commit_latency)),
                ("execute_us", micros(reply.execute_latency)),
            ],
            Self::Effect(Effect::Event(event)) => event_fields(event, replicas),
        }
    }

    /// Whether the trace omits this part: a search of the execution graph, a copy of the membership, or an
    /// input that the
    /// first effects show.
    pub fn is_omitted(self) -> bool {
        match self {
            Self::Input(input) => matches!(input, StepInput::Propose(_) | StepInput::Wake),
            Self::Effect(effect) => {
                matches!(effect.event(), Some(Event::Searched { .. } | Event::Members { .. }))
            }
        }
    }
}

impl TraceLine {
    /// Returns the lines of an entry, numbered from `first`.
    pub fn of(entry: &Arc<Entry>, first: u64) -> Vec<TraceLine> {
        let mut lines = Vec::with_capacity(1 + entry.step.effects.len());
        for (part, content) in TracePart::of(&entry.step).enumerate() {
            if !content.is_omitted() {
                let n = first + lines.len() as u64;
                lines.push(TraceLine { n, entry: entry.clone(), part, is_reserved: false });
            }
        }
        lines
    }

    /// Returns all lines of an entry as text.
    pub fn texts(entry: &Arc<Entry>) -> String {
        let lines: Vec<String> = Self::of(entry, 0).iter().map(ToString::to_string).collect();
        lines.join("\n")
    }

    /// Returns the content of the line.
    pub fn part(&self) -> TracePart<'_> {
        match self.part.checked_sub(1) {
            None => TracePart::Input(&self.entry.step.input),
            Some(index) => TracePart::Effect(&self.entry.step.effects[index]),
        }
    }

    /// Returns the replica that took the step.
    pub fn replica(&self) -> ReplicaId {
        self.entry.step.replica
    }

    /// Returns the instance that the line is about, if any.
    pub fn instance(&self) -> Option<InstanceId> {
        match self.part() {
            TracePart::Input(input) => input.instance(),
            TracePart::Effect(Effect::Send(envelope)) => envelope.message.instance().real(),
            TracePart::Effect(Effect::Event(event)) => event.instance(),
            TracePart::Effect(Effect::Reply(_)) => None,
        }
    }

    /// Returns the name of the event.
    pub fn event(&self) -> &'static str {
        self.part().event()
    }

    /// Returns the line as JSON. `replicas` is the length of dependency vectors.
    pub fn to_json(&self, replicas: usize) -> Value {
        let mut json = Map::new();
        json.insert("n".to_owned(), json!(self.n));
        json.insert("t_us".to_owned(), json!(self.entry.step.now.0));
        json.insert("replica".to_owned(), text(self.replica()));
        json.insert("event".to_owned(), json!(self.event()));
        let fields = self.part().fields(replicas);
        json.extend(fields.into_iter().map(|(name, value)| (name.to_owned(), value)));
        json.into()
    }
}

/// With `{:#}`, every arrow points from the sender to the receiver. Files keep the plain form.
impl fmt::Display for TraceLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let replica = self.replica();
        match self.part() {
            // The protocol requires a durable state, but no message shows it.
            TracePart::Input(input @ (StepInput::Crash | StepInput::Restart))
                if self.entry.inferred =>
            {
                fmt_input(f, replica, input)?;
                f.write_str(" [assumed]")
            }
            TracePart::Input(input) => fmt_input(f, replica, input),
            TracePart::Effect(Effect::Send(Envelope { id, to, message, .. })) => {
                write!(f, "{replica} → {to} {message} [{id}]")
            }
            TracePart::Effect(Effect::Reply(reply)) => {
                write!(f, "{replica} reply {}: {}", reply.command.request, brief(&reply.outcome))
            }
            TracePart::Effect(Effect::Event(event)) => {
                fmt_event(f, replica, event)?;
                if self.is_reserved
                    && let Event::Recovering { .. } | Event::Executed { payload: Payload::Noop, .. } =
                        &**event
                {
                    f.write_str(" (slot reserved before a crash)")?;
                }
                if self.entry.inferred { f.write_str(" [inferred]") } else { Ok(()) }
            }
        }
    }
}

fn fmt_input(f: &mut fmt::Formatter<'_>, replica: ReplicaId, input: &StepInput) -> fmt::Result {
    match input {
        StepInput::Propose(commands) => {
            write!(f, "{replica} propose ({})", counted(commands.len(), "command"))
        }
        StepInput::Deliver(Envelope { id, message, .. }) => {
            write!(f, "{replica} ← {} {message} [{id}]", id.sender)
        }
        StepInput::Wipe(incarnation) => write!(
            f,
            "{replica} starts with an empty disk, as {}",
            member_name(replica, *incarnation)
        ),
        StepInput::Change(request) => write!(
            f,
            "{replica} is asked to end epoch {}: members={}",
            request.epoch,
            member_list(&request.members)
        ),
        StepInput::Wake => write!(f, "{replica} wake"),
        StepInput::Crash => write!(f, "{replica} crashes and keeps its durable state"),
        StepInput::Restart => write!(f, "{replica} restarts with its durable state"),
        StepInput::Reconnect(peers) => write!(f, "{replica} reconnects to {peers}"),
        StepInput::Unreachable(peers) => write!(f, "{replica} {}", reach(*peers)),
        StepInput::Panic(sentence) => write!(f, "{replica} fails: {sentence}"),
        StepInput::Show(snapshot) => {
            let unseen = counted(snapshot.skipped, "unseen step");
            write!(f, "{replica} reports its state, after {unseen}")?;
            snapshot
                .excerpt
                .iter()
                .try_for_each(|it| write!(f, "; {}", left_out(&it.state.omitted)))
        }
        StepInput::Load(_) => write!(f, "{replica} loads its stored state"),
        StepInput::Drop(Envelope { id, message, .. }) => {
            let arrow = if f.alternate() { '⇤' } else { '⇥' };
            write!(f, "{replica} {arrow} {} {message} [{id}] dropped", id.sender)
        }
        StepInput::Lose(Envelope { id, to, message, .. }) => {
            write!(f, "{replica} ⇥ {to} {message} [{id}] lost")
        }
        StepInput::Duplicate(Envelope { id, message, .. }, copy) => {
            let arrow = if f.alternate() { '⇇' } else { '⇉' };
            write!(f, "{replica} {arrow} {} {message} [{id}] duplicated as [{copy}]", id.sender)
        }
    }
}

/// Returns what a replica learns if these peers are unreachable, without the subject.
pub fn reach(unreachable: ReplicaSet) -> String {
    if unreachable.is_empty() {
        "reaches all replicas".to_owned()
    } else {
        format!("cannot reach {unreachable}")
    }
}

fn fmt_results(f: &mut fmt::Formatter<'_>, results: &[CommandResult]) -> fmt::Result {
    if !results.is_empty() {
        f.write_str(" =")?;
    }
    for (index, result) in results.iter().enumerate() {
        let separator = if index == 0 { " " } else { "; " };
        let repeated = match result {
            CommandResult { outcome: Outcome::Unknown, .. } => " (no effect)",
            CommandResult { repeated: true, .. } => " (repeated, no effect)",
            CommandResult { .. } => "",
        };
        write!(f, "{separator}{}{repeated}", brief(&result.outcome))?;
    }
    Ok(())
}

fn fmt_event(f: &mut fmt::Formatter<'_>, replica: ReplicaId, event: &Event) -> fmt::Result {
    match event {
        Event::Proposed { instance, commands, instead_of, .. } => {
            write!(f, "{replica} propose {instance} {}", Payload::Commands(commands.clone()))?;
            instead_of.map_or(Ok(()), |noop| write!(f, " instead of {noop}"))
        }
        Event::HeldBack { commands, cause, .. } => {
            write!(f, "{replica} defers {} ({cause})", Payload::Commands(commands.clone()))
        }
        Event::Repeated { request } => write!(f, "{replica} repeated {request}"),
        Event::Status(StatusChange { instance, to, payload: Payload::Noop, cause, .. }) => {
            write!(f, "{replica} {instance} {to} no-op ({cause})")
        }
        Event::Status(StatusChange { instance, to, after, cause, .. }) => {
            write!(f, "{replica} {instance} {to} {after} ({cause})")
        }
        Event::Executed { instance, payload, results, component, .. } => {
            write!(f, "{replica} {instance} executed {payload}")?;
            fmt_results(f, results)?;
            match component.len() {
                1 => Ok(()),
                members => write!(f, " (in a component of {members})"),
            }
        }
        Event::Blocked { instance, on, unseen, .. } => {
            let unseen = if *unseen { ", never seen" } else { "" };
            write!(f, "{replica} {instance} waits for {on}{unseen}")
        }
        Event::Searched { candidates, edges } => {
            let (candidates, edges) = (counted(*candidates, "candidate"), counted(*edges, "edge"));
            write!(f, "{replica} searched {candidates}, {edges}")
        }
        Event::Recovering { instance, ballot } => {
            write!(f, "{replica} recovers {instance} in {ballot}")
        }
        Event::Joined { instance, ballot } => write!(f, "{replica} joins {ballot} of {instance}"),
        Event::RuleApplied { instance, rule } => write!(f, "{replica} {instance} rule {rule}"),
        Event::Truncated { up_to, lagging } => {
            write!(f, "{replica} truncates {up_to}")?;
            if lagging.is_empty() { Ok(()) } else { write!(f, " without waiting for {lagging}") }
        }
        Event::Lagging { by, instance } => {
            write!(f, "{replica} lags too far: {by} has truncated {instance}")
        }
        Event::Change(event) => write!(f, "{replica} {event}"),
        Event::Members { membership, .. } => {
            write!(f, "{replica} is in epoch {}", membership.number())
        }
        Event::CaughtUp => write!(f, "{replica} has caught up"),
        Event::SnapshotInstalled { from, number, state } => {
            let (keys, truncated) = (counted(state.keys(), "key"), state.truncated);
            write!(
                f,
                "{replica} installs snapshot {number} of {from}: {keys} truncated={truncated}"
            )
        }
        Event::Silent { peer, instance } => {
            write!(f, "{replica} finds {peer} silent: no answer about {instance}")
        }
        Event::AnswersAgain { peer } => write!(f, "{replica} finds {peer} answering again"),
        Event::TimerFired(timer) => write!(f, "{replica} timer {timer}"),
        Event::Ignored { from, kind, instance, reason } => {
            let instance = instance.real().map(|id| format!(" {id}")).unwrap_or_default();
            write!(f, "{replica} ignored {kind}{instance} from {from} ({reason})")
        }
    }
}

type Fields = Vec<(&'static str, Value)>;

fn input_fields(input: &StepInput, replicas: usize) -> Fields {
    match input {
        StepInput::Propose(commands) => vec![("commands", json!(commands.len()))],
        StepInput::Deliver(envelope) | StepInput::Drop(envelope) => {
            envelope_fields("from", envelope, replicas)
        }
        StepInput::Lose(envelope) => envelope_fields("to", envelope, replicas),
        StepInput::Duplicate(envelope, copy) => {
            let mut fields = envelope_fields("from", envelope, replicas);
            fields.push(("copy", text(copy)));
            fields
        }
        StepInput::Reconnect(peers) | StepInput::Unreachable(peers) => {
            vec![("peers", names(*peers))]
        }
        StepInput::Wipe(incarnation) => vec![("incarnation", text(incarnation))],
        StepInput::Change(request) => {
            vec![("epoch", json!(request.epoch)), ("members", incarnations(&request.members))]
        }
        StepInput::Panic(sentence) => vec![("reason", text(sentence))],
        StepInput::Show(snapshot) => vec![("unseen", json!(snapshot.skipped))],
        StepInput::Wake | StepInput::Crash | StepInput::Restart | StepInput::Load(_) => Vec::new(),
    }
}

fn envelope_fields(other: &'static str, envelope: &Envelope, replicas: usize) -> Fields {
    let message = &envelope.message;
    let peer = if other == "to" { envelope.to } else { envelope.id.sender };
    let mut fields =
        vec![("id", text(envelope.id)), ("message", text(message.kind())), (other, text(peer))];
    fields.extend(instance_field(message.instance()));
    fields.extend(message.ballot().map(|ballot| ("ballot", text(ballot))));
    let attributes = match message {
        // These fields are always present, even if the replica has no record of the instance.
        Message::RecoverReply(reply) => Some(&reply.attributes),
        message => message.attributes(),
    };
    fields.extend(attributes.into_iter().flat_map(|a| attribute_fields(a, replicas)));
    match message {
        Message::Executed(message) => {
            fields.push(("executed", slots(&message.executed, replicas)));
            fields.push(("decided", slots(&message.decided, replicas)));
            fields.push(("truncated", slots(&message.truncated, replicas)));
            fields.push(("catching_up", json!(message.catching_up)));
        }
        Message::Fetch(message) => fields.push(("until", json!(message.until))),
        Message::Truncated(message) => {
            fields.push(("truncated", slots(&message.truncated, replicas)));
        }
        Message::FetchSnapshot(FetchSnapshot { number, part, .. }) => {
            fields.extend([("number", json!(number)), ("part", json!(part))]);
        }
        Message::SnapshotPart(message) => fields.extend(part_fields(message)),
        Message::Change(message) => fields.push(("content", text(message))),
        _ => {}
    }
    fields.extend((envelope.epoch > 0).then(|| ("epoch", json!(envelope.epoch))));
    fields
}

/// Returns the position of a part of a snapshot, and how much it contains.
fn part_fields(message: &SnapshotPart) -> Fields {
    let SnapshotPart { instance: _, number, part, parts, content } = message;
    vec![
        ("number", json!(number)),
        ("part", json!(part)),
        ("parts", json!(parts)),
        ("instances", json!(content.executed.len())),
        ("keys", json!(content.values.len())),
        ("writes", json!(content.writes.len())),
    ]
}

fn event_fields(event: &Event, replicas: usize) -> Fields {
    match event {
        Event::Proposed { instance, commands, attributes, instead_of } => {
            let payload = Payload::Commands(commands.clone());
            let requests: Vec<_> = commands.iter().map(|command| text(&command.request)).collect();
            let mut fields = vec![("instance", text(instance)), ("command", text(payload))];
            fields.push(("requests", json!(requests)));
            fields.push(("instead_of", instead_of.map_or(Value::Null, text)));
            fields.extend(attribute_fields(attributes, replicas));
            fields
        }
        Event::HeldBack { commands, behind, .. } => vec![
            ("command", text(Payload::Commands(commands.clone()))),
            ("requests", commands.iter().map(|command| text(&command.request)).collect()),
            ("behind", behind.iter().map(text).collect()),
        ],
        Event::Repeated { request } => vec![("request", text(request))],
        Event::Status(change) => status_fields(change, replicas),
        Event::Executed { instance, payload, results, order, component } => {
            let mut fields = vec![("instance", text(instance)), ("command", text(payload))];
            fields.extend(result_fields(results));
            fields.push(("order", json!(order)));
            fields.extend(component_fields(component));
            fields
        }
        Event::Blocked { instance, on, unseen, again } => vec![
            ("instance", text(instance)),
            ("on", text(on)),
            ("unseen", json!(unseen)),
            ("again", json!(again)),
        ],
        Event::Searched { candidates, edges } => {
            vec![("candidates", json!(candidates)), ("edges", json!(edges))]
        }
        Event::Recovering { instance, ballot } | Event::Joined { instance, ballot } => {
            vec![("instance", text(instance)), ("ballot", text(ballot))]
        }
        Event::RuleApplied { instance, rule } => {
            vec![("instance", text(instance)), ("rule", text(rule.name()))]
        }
        Event::Truncated { up_to, lagging } => {
            vec![("truncated", slots(up_to, replicas)), ("without", names(*lagging))]
        }
        Event::Lagging { by, instance } => vec![("by", text(by)), ("instance", text(instance))],
        Event::CaughtUp | Event::Members { .. } => Vec::new(),
        Event::Change(event) => change_fields(event, replicas),
        Event::SnapshotInstalled { from, number, state } => vec![
            ("from", text(from)),
            ("number", json!(number)),
            ("truncated", slots(&state.truncated, replicas)),
            ("keys", json!(state.keys())),
        ],
        Event::Silent { peer, instance } => {
            vec![("peer", text(peer)), ("instance", text(instance))]
        }
        Event::AnswersAgain { peer } => vec![("peer", text(peer))],
        Event::TimerFired(timer) => [("timer", text(timer.kind))]
            .into_iter()
            .chain(instance_field(timer.instance))
            .collect(),
        Event::Ignored { from, kind, instance, reason } => {
            let message = [("message", text(kind)), ("from", text(from))].into_iter();
            message.chain(instance_field(*instance)).chain([("reason", text(reason))]).collect()
        }
    }
}

fn change_fields(event: &ChangeEvent, replicas: usize) -> Fields {
    let mut fields = event.epoch().map_or_else(Vec::new, |epoch| {
        vec![
            ("epoch", json!(epoch.number)),
            ("members", incarnations(&epoch.members)),
            ("previous_size", json!(epoch.previous_size)),
            ("earlier", slots(&epoch.earlier, replicas)),
        ]
    });
    match event {
        ChangeEvent::Sealed(limit) => fields.push(("limit", slots(limit, replicas))),
        ChangeEvent::Voted(ballot, _) => fields.push(("ballot", text(ballot))),
        ChangeEvent::Fetching(_, from) => fields.push(("from", text(from))),
        _ => {}
    }
    fields
}

fn incarnations(members: &[Member]) -> Value {
    members.iter().map(|member| text(member.incarnation)).collect()
}

fn instance_field(id: InstanceId) -> Option<(&'static str, Value)> {
    id.real().map(|id| ("instance", text(id)))
}

/// Returns the last slot of each row. A cluster that has grown may need more than `replicas`.
fn slots(prefixes: &Dependencies, replicas: usize) -> Value {
    json!(prefixes.vector(replicas.max(prefixes.size())))
}

fn status_fields(change: &StatusChange, replicas: usize) -> Fields {
    let mut fields = vec![
        ("instance", text(change.instance)),
        ("from_phase", text(change.from)),
        ("phase", text(change.to)),
        ("ballot", text(change.ballot)),
        ("command", text(&change.payload)),
    ];
    fields.extend(attribute_fields(&change.after, replicas));
    fields.extend(change.path().map(|path| ("path", text(path))));
    fields.push(("cause", stored_cause(&change.cause).into()));
    fields
}

/// Returns the field `cause`. The digests of stored recordings cover it, so it says "hold" where
/// the readable line says "have".
fn stored_cause(cause: &Cause) -> String {
    let text = cause.to_string();
    match cause {
        Cause::FastQuorum { .. } | Cause::Recovery(Rule::Q4 | Rule::Q5 | Rule::W3) => {
            text.replace(" have ", " hold ")
        }
        _ => text,
    }
}

fn result_fields(results: &[CommandResult]) -> Fields {
    let values: Vec<_> = results.iter().map(|result| text(&result.outcome)).collect();
    let repeated: Vec<_> = results.iter().map(|result| result.repeated).collect();
    vec![("values", json!(values)), ("repeated", json!(repeated))]
}

/// Lists only the members next to the executed one. If each line had all members, the size of a
/// trace would grow with the square of its events.
fn component_fields(component: &Component) -> Fields {
    let neighbours: Vec<_> = component.neighbours().iter().map(ToString::to_string).collect();
    vec![
        ("component", json!(neighbours)),
        ("component_size", json!(component.len())),
        ("component_place", json!(component.position())),
    ]
}

fn attribute_fields(attributes: &Attributes, replicas: usize) -> Fields {
    vec![("seq", json!(attributes.seq)), ("deps", slots(&attributes.deps, replicas))]
}

fn text(value: impl fmt::Display) -> Value {
    Value::String(format!("{value:#}"))
}

fn names(replicas: ReplicaSet) -> Value {
    replicas.iter().map(text).collect()
}

fn micros(latency: Option<Duration>) -> Value {
    latency.map_or(Value::Null, |latency| json!(latency.as_micros()))
}
