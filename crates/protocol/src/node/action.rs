//! What a node asks of the program around it.

use std::sync::Arc;

use crate::event::Reply;
use crate::host::step::{HeldBy, Step};
use crate::replica::Deviation;
use crate::state::journal::JournalEntry;
use crate::terms::message::Envelope;

/// An action of a node. The program carries the actions out in their order. `C` is the way back to a
/// client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action<C> {
    /// Send a message to its receiver. The network may lose, delay, duplicate or reorder it.
    Send(Envelope),
    /// Give a client its answer.
    Answer(C, Reply),
    /// Tell a client why it gets no answer. Its request may still take effect.
    Refuse(C, Arc<str>),
    /// Write an entry to the disk after all earlier ones, and then call `Node::stored`.
    Store(Box<JournalEntry>),
    /// Tell the observers. The report of a step comes before its messages and answers.
    Report(NodeReport),
}

/// What the observers of a node learn.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NodeReport {
    /// The replica has taken this step.
    Step(Step),
    /// The replica has taken a step, and is not observed.
    Skipped,
    /// The gate holds a message.
    Held(Envelope, HeldBy),
    /// The node does not send this message, because the other replicas reject it or it would only disturb them. Or
    /// the message reports an epoch that the replica may not enter yet.
    Lost(Envelope),
    /// A rule of replicas in server mode has made a difference.
    Deviated(Deviation),
}
