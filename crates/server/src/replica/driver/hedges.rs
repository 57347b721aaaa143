//! Hedged requests: a client that gets no answer in time sends the same request to a further replica.
//!
//! Under overload all answers are late. If each replica proposed its copy, the load would multiply, and the answers
//! would stay late. Replicas therefore exchange [claims](crate::net::service::large_requests), and the later copies
//! wait.
//!
//! A request waits if a serving peer has proposed it, or received it earlier. The wait ends when the command executes,
//! the claim ends, or the peer fails. It lasts at most the takeover timeout for each such peer, up to 5 s. Claims can
//! be late themselves, so a request may also wait for newer ones, at most as long as a commit takes.
//!
//! Only unary calls of at least 1 KiB with a request ID are claimed, and a heartbeat has at most 400 claims.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::time::Instant;

use crate::net::formats::convert::ClientRequest;
use crate::net::peers::link::{PeerLink, TRACKED_BYTES};
use crate::net::peers::reachability::PROBE_INTERVAL;
use crate::net::service::large_requests::{Claim, RequestHash};
use crate::replica::backpressure::{Arrival, WaitingRequests, is_awaited, size};
use crate::replica::driver::Driver;
use epaxos_protocol::node::Grouping;
use epaxos_protocol::terms::command::Command;

#[derive(Debug, Default)]
pub(super) struct Hedges {
    /// The claimed requests that the node has received.
    proposed: BTreeMap<RequestHash, Command>,
    /// The calls that wait for a peer.
    pub parked: WaitingRequests,
    /// When each request was first left to a peer.
    yielded: BTreeMap<RequestHash, Instant>,
}

/// Returns the first command of a large call that a client can repeat. A stream must keep its order.
fn first_command(arrival @ (requests, grouping): &Arrival) -> Option<Command> {
    let ClientRequest { id, operation } = &requests.first()?.request;
    let request = id.as_ref()?;
    (*grouping != Grouping::Independent && size(arrival) >= TRACKED_BYTES)
        .then(|| Command { request: request.clone(), operation: operation.clone() })
}

impl Driver {
    /// Claims a call that has just arrived.
    pub(super) fn claim(&self, arrival: &Arrival) {
        if let Some(first) = first_command(arrival)
            && self.node.is_in_server_mode()
        {
            let claims = &mut self.rounds.vitals.pulse.claims().requests;
            claims.entry(RequestHash::of(&first.request)).or_insert(Claim::Arrived(Instant::now()));
        }
    }

    /// Passes requests to the node, or lets them wait for a peer.
    pub(super) fn propose_or_park(&mut self, arrival: Arrival) {
        if let Some(first) = first_command(&arrival)
            && self.node.is_in_server_mode()
        {
            if self.must_wait(&first) {
                return self.hedges.parked.push(arrival);
            }
            let hash = RequestHash::of(&first.request);
            self.rounds.vitals.pulse.claims().requests.insert(hash, Claim::Proposed);
            self.hedges.proposed.insert(hash, first);
        }
        self.pass_to_node(arrival);
    }

    /// Returns whether a peer has precedence for a command, or may have, and still has time to decide it.
    fn must_wait(&mut self, command: &Command) -> bool {
        let hash = RequestHash::of(&command.request);
        let claim = self.rounds.vitals.pulse.claims().requests.get(&hash).copied();
        let Some(own @ Claim::Arrived(arrived)) = claim else { return false };
        let mut rivals = 0;
        let mut is_unsure = false;
        let serving = self.rounds.neighbours.serving() & self.linked();
        for contact in serving.iter().filter_map(|peer| self.contact(peer)) {
            let claims = contact.pulse().claims();
            rivals += u32::from(claims.requests.get(&hash).is_some_and(|theirs| *theirs < own));
            is_unsure |= claims.next_due().is_some_and(|due| due + HEAD_START < arrived);
        }
        let now = self.clock.now();
        let has_time = if rivals > 0 {
            // The copies take turns.
            let patience = rivals * self.patience(now).min(WAIT_MAX);
            self.hedges.yielded.entry(hash).or_insert_with(Instant::now).elapsed() < patience
        } else {
            // Claims pass the same queues as commits. With quick commits, only that peer is slow.
            is_unsure
                && arrived.elapsed() + PROBE_INTERVAL < self.flow.window.latency(now).min(WAIT_MAX)
        };
        has_time && self.is_undisturbed() && self.would_propose(command)
    }

    fn would_propose(&self, command: &Command) -> bool {
        self.node.check_leads().is_ok()
            && self.node.host().replica().is_some_and(|replica| !replica.is_repetition(command))
    }

    /// Takes the times of the last probes for the distances, if no replica has large messages in transit.
    fn follow_distances(&self) {
        let peers_are_idle = self.flows().all(|(.., flow)| flow.sends_to.is_empty());
        if peers_are_idle && self.links_with(PeerLink::is_sending).is_empty() {
            let contacts = self.linked().iter().filter_map(|peer| self.contact(peer));
            contacts.for_each(|contact| contact.pulse().claims().record_idle_links());
        }
    }

    /// Ends the waits that are over, and the claims of the calls that have ended. Call this once in each round.
    pub(super) fn follow_hedges(&mut self) {
        self.follow_distances();
        let mut before = std::mem::take(&mut self.hedges.parked);
        for arrival in std::iter::from_fn(|| before.pop()).filter(is_awaited) {
            if first_command(&arrival).is_some_and(|first| self.must_wait(&first)) {
                self.hedges.parked.push(arrival);
            } else {
                self.flow.waiting.push(arrival);
            }
        }
        let Hedges { proposed, parked, yielded } = &mut self.hedges;
        let replica = self.node.host().replica();
        proposed.retain(|_, command| replica.is_some_and(|replica| replica.is_open(command)));
        let waiting = self.flow.waiting.iter().chain(parked.iter()).filter_map(first_command);
        let waiting = waiting.map(|first| RequestHash::of(&first.request));
        let open: BTreeSet<_> = waiting.chain(proposed.keys().copied()).collect();
        yielded.retain(|hash, _| open.contains(hash));
        self.rounds.vitals.pulse.claims().requests.retain(|hash, _| open.contains(hash));
    }
}

/// The first copy of a request arrives at least so long before the second. Our clients wait half a second.
const HEAD_START: Duration = Duration::from_millis(400);

/// The longest wait for one peer. The last own commit may have spanned an outage, and a waiting request brings no
/// new measurement.
const WAIT_MAX: Duration = Duration::from_secs(5);
