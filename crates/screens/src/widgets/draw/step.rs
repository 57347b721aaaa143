//! A step in a few words: what has arrived, and from whom.

use ratatui::style::Style;

use crate::cells::text;
use crate::model::context::Context;
use crate::widgets::draw::attributes::Compared;
use crate::widgets::draw::phases::kind_style;
use epaxos_analysis::difference::Difference;
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::{Entry, EntryId, instance_of};
use epaxos_protocol::event::Event;
use epaxos_protocol::terms::command::Command;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::message::Envelope;

/// Where the input of a step comes from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sender {
    Replica(ReplicaId),
    Client,
    /// A timer or a fault.
    Nobody,
}

/// The input of a step, or a message in flight.
pub(crate) struct Arrival {
    pub from: Sender,
    pub to: ReplicaId,
    /// The kind of the message, the command, or the name of the event.
    pub name: String,
    pub style: Style,
    pub instance: Option<InstanceId>,
    /// The attributes of the message, or those that the leader proposes.
    pub attributes: Option<Compared>,
}

impl Arrival {
    pub(crate) fn of_message(cx: &Context, envelope: &Envelope, sent_in: Option<EntryId>) -> Self {
        let message = &envelope.message;
        let difference = Difference::of_reply(cx.view(), envelope, sent_in);
        Self {
            from: Sender::Replica(envelope.id.sender),
            to: envelope.to,
            name: message.kind().to_string(),
            style: kind_style(cx.theme(), message.kind()),
            instance: message.instance().real(),
            attributes: message.attributes().map(|own| Compared::of_message(*own, difference)),
        }
    }

    pub(crate) fn of_step(cx: &Context, entry: &Entry) -> Self {
        let theme = cx.theme();
        let input = &entry.step.input;
        if let Some(envelope) = input.message() {
            return Self::of_message(cx, envelope, entry.cause);
        }
        let (from, name, style) = match input {
            StepInput::Propose(commands) => (Sender::Client, proposed(commands), theme.strong()),
            StepInput::Change(_) => (Sender::Client, "members".to_owned(), theme.membership()),
            StepInput::Wake if entry.unprompted().is_some() => {
                (Sender::Nobody, "unseen cause".to_owned(), theme.dim())
            }
            StepInput::Wake => (Sender::Nobody, timer(entry), theme.notable()),
            StepInput::Show(_) => (Sender::Nobody, "its state".to_owned(), theme.notable()),
            StepInput::Crash | StepInput::Panic(_) => {
                (Sender::Nobody, input.name().to_owned(), theme.bad())
            }
            _ => (Sender::Nobody, input.name().to_owned(), theme.notable()),
        };
        let attributes = entry.events().find_map(|event| match event {
            Event::Proposed { attributes, .. } => Some(Compared::of_message(*attributes, None)),
            _ => None,
        });
        Self { from, to: entry.step.replica, name, style, instance: instance_of(entry), attributes }
    }
}

/// Names the first command, and counts the others.
fn proposed(commands: &[Command]) -> String {
    let Some(first) = commands.first() else { return String::new() };
    let name = match &*text::abridged(&first.operation) {
        _ if first.is_sweep() => first.to_string(),
        // A value can have a megabyte.
        operation if operation.size() > COMMAND_BYTES_MAX => {
            format!("{} <{} bytes>", text::verb(operation), operation.size())
        }
        operation => operation.to_string(),
    };
    match commands.len() - 1 {
        0 => name,
        more => format!("{} commands: {name}", more + 1),
    }
}

fn timer(entry: &Entry) -> String {
    let fired = entry.events().find_map(|event| match event {
        Event::TimerFired(timer) => Some(timer.kind),
        _ => None,
    });
    fired.map_or_else(|| "timer".to_owned(), |kind| format!("{kind} timer"))
}

/// The largest command that is shown as text.
const COMMAND_BYTES_MAX: usize = 1_000;
