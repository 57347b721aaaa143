//! The ballots that replicas have joined.

use epaxos_core::observe::view::{ReplicaView, View};
use epaxos_protocol::event::Event;
use epaxos_protocol::id::{Ballot, InstanceId};

/// Returns for each replica the ballot of the last recovery of an instance that it has joined. A promise
/// changes no phase, so only the log has it.
pub fn joined_ballots(view: &View, id: InstanceId) -> Vec<Option<Ballot>> {
    let of = |replica: &ReplicaView| {
        let history = replica.history.get(id).into_iter().flatten();
        let events =
            history.filter_map(|entry| view.log.get(*entry)).flat_map(|entry| entry.events());
        let promises = events.filter_map(|event| match event {
            Event::Joined { instance, ballot } | Event::Recovering { instance, ballot } => {
                (*instance == id).then_some(*ballot)
            }
            _ => None,
        });
        let ballots = promises.chain(replica.instance(id).map(|known| known.ballot));
        ballots.max().filter(|ballot| !ballot.is_initial())
    };
    view.replicas.iter().map(of).collect()
}
