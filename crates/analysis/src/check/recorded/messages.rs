//! Checks the messages of a trace. A message must be sent before any other event refers to it, and
//! every line about it must have the same content.

use std::collections::BTreeMap;

use crate::check::recorded::error::NotATrace;
use crate::check::recorded::line::Line;
use epaxos_observe::text::schema::CONTENTS;
use epaxos_protocol::terms::id::{MessageId, REPLICAS_MAX, ReplicaId};

/// The messages in transit.
#[derive(Debug, Default)]
pub(super) struct Messages {
    /// The content of each message, one line per field, with its name and value.
    on_the_way: BTreeMap<MessageId, Box<str>>,
    /// For each sender, the lowest possible number of its next message.
    next: [u64; REPLICAS_MAX],
    /// Whether a replica sent a message that contains the leader's proposal. The trace omits this
    /// part of the message.
    pub(super) has_quotes: bool,
}

impl Messages {
    /// Checks a line about a message.
    pub(super) fn follow(&mut self, replica: ReplicaId, line: &Line) -> Result<(), NotATrace> {
        let id: MessageId = line.named("id")?;
        let wrong = |why: String| Err(wrong(line, id, &why));
        let (sender, receiver): (ReplicaId, ReplicaId) = match line.event() {
            "send" | "lose" => (replica, line.named("to")?),
            _ => (line.named("from")?, replica),
        };
        if sender != id.sender {
            return wrong(format!("its sender is {sender}, but {} sends {id}", id.sender));
        }
        let contents = contents(receiver, line);
        if line.event() == "send" {
            return self.send(id, contents, line);
        }
        let Some(sent) = self.on_the_way.get(&id) else {
            return wrong(match id.copy {
                _ if id.number >= self.next[id.sender.index()] => {
                    format!("{sender} has not sent it")
                }
                0 => "it has already been delivered, dropped or lost".to_owned(),
                _ => "no such duplicate is on its way".to_owned(),
            });
        };
        if **sent != *contents {
            return wrong(difference(id, sent, &contents));
        }
        if line.event() != "duplicate" {
            self.on_the_way.remove(&id);
            return Ok(());
        }
        let copy: MessageId = line.named("copy")?;
        if (copy.sender, copy.number) != (id.sender, id.number) || copy.copy == 0 {
            return wrong(format!("{copy} is not the name of a duplicate of it"));
        }
        match self.on_the_way.insert(copy, contents.into()) {
            None => Ok(()),
            Some(_) => wrong(format!("the duplicate {copy} already exists")),
        }
    }

    fn send(&mut self, id: MessageId, contents: String, line: &Line) -> Result<(), NotATrace> {
        let next = &mut self.next[id.sender.index()];
        if id.copy > 0 || id.number < *next {
            let why = format!("the next message of {} is {}-{next}", id.sender, id.sender);
            return Err(wrong(line, id, &why));
        }
        *next = id.number.saturating_add(1);
        self.has_quotes |= matches!(line.text("message")?, "RecoverReply" | "Validate");
        self.on_the_way.insert(id, contents.into());
        Ok(())
    }
}

/// Returns the error for a line that cannot refer to this message.
fn wrong(line: &Line, id: MessageId, why: &str) -> NotATrace {
    NotATrace::Wrong(format!("\"{}\" {id}: {why}", line.event()))
}

/// Returns the content of a message as text, which takes much less memory than the fields.
fn contents(receiver: ReplicaId, line: &Line) -> String {
    let mut text = format!("receiver {receiver}");
    for name in ["message"].into_iter().chain(CONTENTS.iter().map(|field| field.name)) {
        match line.get(name) {
            Some(serde_json::Value::String(value)) => text.extend(["\n", name, " ", value]),
            Some(value) => text.extend(["\n", name, " ", &value.to_string()]),
            None => {}
        }
    }
    text
}

/// Describes the first difference between the sent message and a later line about it.
fn difference(id: MessageId, sent: &str, contents: &str) -> String {
    let differs = |(was, is): &(&str, &str)| was != is;
    let Some((was, is)) = sent.lines().zip(contents.lines()).find(differs) else {
        return format!("{id} was sent with other fields");
    };
    match was.split_once(' ') {
        Some(("receiver" | "instance", was)) => format!("{is}, but {id} was sent for {was}"),
        Some(("message", was)) => format!("{is}, but {id} was sent as {was}"),
        _ => format!("{is}, but {id} was sent with {was}"),
    }
}
