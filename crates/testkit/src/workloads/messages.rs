//! PreAccepts and Commits as one replica of five sends them to another.

use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::{Ballot, InstanceId, MessageId, ReplicaId};
use epaxos_protocol::terms::instance::Path;
use epaxos_protocol::terms::message::{Commit, Envelope, Message, PreAccept};
use epaxos_server::net::formats::convert::MessageCodec;

use crate::workloads::commands::Commands;

/// The codec of the sender.
pub const SENDER: MessageCodec = MessageCodec { me: ReplicaId(0), replicas: 5 };

/// The codec of the receiver.
pub const RECEIVER: MessageCodec = MessageCodec { me: ReplicaId(1), replicas: 5 };

/// The numbers of commands per message.
const BATCHES: [usize; 2] = [1, 100];

/// Returns the messages and their names.
pub fn all() -> Vec<(String, Envelope)> {
    let of_size = |batch| {
        let messages = [pre_accept(batch), commit(batch)];
        messages.map(|message| (format!("{} of {batch}", message.kind()), envelope(message)))
    };
    BATCHES.into_iter().flat_map(of_size).collect()
}

fn envelope(message: Message) -> Envelope {
    let id = MessageId { sender: SENDER.me, number: 1_000_000, copy: 0 };
    Envelope { id, to: RECEIVER.me, message, epoch: 0 }
}

fn pre_accept(batch: usize) -> Message {
    Message::PreAccept(PreAccept {
        instance: instance(),
        ballot: Ballot::initial(SENDER.me),
        payload: payload(batch),
        attributes: attributes(),
    })
}

fn commit(batch: usize) -> Message {
    Message::Commit(Commit {
        instance: instance(),
        payload: payload(batch),
        attributes: attributes(),
        path: Path::Fast,
    })
}

fn instance() -> InstanceId {
    InstanceId::new(SENDER.me, 100_000)
}

fn payload(batch: usize) -> Payload {
    Payload::Commands(Commands::new(10_000).batch(SENDER.me, batch).into())
}

/// Returns attributes with a dependency in each row.
fn attributes() -> Attributes {
    let deps = ReplicaId::all(SENDER.replicas).map(|row| InstanceId::new(row, 99_999)).collect();
    Attributes { seq: 400_000, deps }
}
