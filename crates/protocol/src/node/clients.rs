//! The clients that wait for the answers of one replica.

use std::collections::BTreeMap;

use crate::event::Reply;
use crate::terms::command::{Client, Command, Operation, RequestId};
use crate::terms::id::ReplicaId;
use crate::terms::instance_space::Row;

/// The way back to a client. The node keeps it, and returns it with the answer.
pub trait Requester {
    /// Returns whether the client no longer waits. The node may then drop this value.
    fn has_left(&self) -> bool {
        false
    }
}

/// The request of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request<C> {
    /// The name under which the client may repeat the request. Without one, the node numbers it.
    pub id: Option<RequestId>,
    /// The operation.
    pub operation: Operation,
    /// The way back to the client.
    pub client: C,
}

/// Far more than the requests that a node receives for each instance that it leads.
const NUMBERS_PER_SLOT: u64 = 1 << 24;

/// The clients whose commands are proposed, and have no answer.
#[derive(Clone, Debug)]
pub(super) struct Clients<C> {
    /// Several clients may wait for a named request, because it can be repeated.
    named: BTreeMap<Command, Vec<C>>,
    /// The others, by the number of their request.
    anonymous: Row<C>,
    next_number: u64,
}

impl<C: Requester> Clients<C> {
    pub(crate) fn new(first_number: u64) -> Self {
        Self { named: BTreeMap::new(), anonymous: Row::default(), next_number: first_number }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.named.is_empty() && self.anonymous.is_empty()
    }

    /// Skips the numbers that earlier processes may have proposed in so many slots. Such a request may still be
    /// executed, and its answer must not go to a new client.
    pub(crate) fn skip_numbers_of(&mut self, slots: u64) {
        self.next_number = self.next_number.max(slots.saturating_mul(NUMBERS_PER_SLOT));
    }

    /// Returns the number for an anonymous request.
    pub(crate) fn take_number(&mut self) -> u64 {
        self.next_number += 1;
        self.next_number - 1
    }

    /// Keeps the client of a request to the replica `at`, and returns the command to propose.
    pub(crate) fn add(
        &mut self,
        at: ReplicaId,
        Request { id, operation, client }: Request<C>,
    ) -> Command {
        let Some(request) = id else {
            let number = self.take_number();
            self.anonymous.insert(number, client);
            return Command { request: RequestId::anonymous(at, number), operation };
        };
        let command = Command { request, operation };
        let clients = self.named.entry(command.clone()).or_default();
        clients.retain(|earlier| !earlier.has_left());
        clients.push(client);
        command
    }

    /// Removes the clients that wait for a reply, and passes it to `answer` for each.
    pub(crate) fn answer(&mut self, reply: Reply, mut answer: impl FnMut(C, Reply)) {
        if let Client::Anonymous(_) = reply.command.request.client {
            if let Some(client) = self.anonymous.remove(reply.command.request.number) {
                answer(client, reply);
            }
        } else if let Some(clients) = self.named.remove(&reply.command) {
            let replies = std::iter::repeat_n(reply, clients.len());
            clients.into_iter().zip(replies).for_each(|(client, reply)| answer(client, reply));
        }
    }

    /// Removes the clients of a command if it has some, and all have left. Returns whether it did.
    pub(crate) fn remove_abandoned(&mut self, command: &Command) -> bool {
        if let Client::Anonymous(_) = command.request.client {
            let number = command.request.number;
            self.anonymous.get(number).is_some_and(C::has_left)
                && self.anonymous.remove(number).is_some()
        } else {
            self.named.get(command).is_some_and(|clients| clients.iter().all(C::has_left))
                && self.named.remove(command).is_some()
        }
    }

    /// Removes all clients.
    pub(crate) fn take_all(&mut self) -> Vec<C> {
        let numbers: Vec<_> = self.anonymous.iter().map(|(number, _)| number).collect();
        let anonymous = numbers.into_iter().filter_map(|number| self.anonymous.remove(number));
        std::mem::take(&mut self.named).into_values().flatten().chain(anonymous).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::host::Restartable;
    use crate::node::{Action, Grouping, Node, NodeOptions, OpenGate};
    use crate::replica::{Options, StoredState};
    use crate::terms::message::Message;
    use crate::terms::time::Time;

    impl Requester for () {}

    #[test]
    fn a_resumed_node_gives_no_request_an_earlier_number() {
        let options = Options { journaled: true, ..Options::new(ReplicaId(0), 3) };
        let mut state = StoredState::new(options.id, 3);
        let mut numbers = std::collections::BTreeSet::new();
        for key in ["a", "b", "c"] {
            let host = Restartable::stored(options.clone(), state.clone());
            let mut node = Node::new(host, OpenGate::default(), NodeOptions::default());
            node.resume(Time(0)).unwrap();
            let request = Request { id: None, operation: Operation::put(key, "1"), client: () };
            node.request([request], Grouping::Independent);
            let mut entries = 0;
            let mut proposed = None;
            while node.advance(Time(0)) {
                while let Some(action) = node.next_action() {
                    match action {
                        Action::Store(entry) => {
                            state.apply(*entry, &options).unwrap();
                            entries += 1;
                            node.stored(entries);
                        }
                        Action::Send(envelope) => {
                            if let Message::PreAccept(message) = envelope.message {
                                proposed = Some(message.payload.commands()[0].request.number);
                            }
                        }
                        _ => {}
                    }
                }
            }
            assert!(numbers.insert(proposed.unwrap()), "{key}: {numbers:?}");
        }
    }
}
