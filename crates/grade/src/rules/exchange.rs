//! The rules that need only the kind, the sender and the receiver of each message.
//!
//! Without content, nothing says to which request a reply belongs. But a reply cannot belong to a
//! request that came after every PreAccept that its sender had received.

use std::collections::BTreeMap;

use crate::finding::Finding;
use crate::rules::quorum::RULE;
use epaxos_observe::network::links::LinkId;
use epaxos_protocol::terms::command::{Command, RequestId};
use epaxos_protocol::terms::id::{MessageId, ReplicaId};
use epaxos_protocol::terms::message::{Envelope, MessageKind};
use epaxos_protocol::terms::quorum::{Quorums, ReplicaSet};

/// The messages between leaders and their peers. A time is the number of requests so far.
#[derive(Debug)]
pub(crate) struct Exchange {
    quorums: Quorums,
    /// The time of each request.
    requests: BTreeMap<RequestId, usize>,
    /// The times of the first and the last request at each replica.
    leaders: BTreeMap<ReplicaId, (usize, usize)>,
    /// For each link from a leader to a peer, how far the requests have come on it.
    links: BTreeMap<LinkId, Progress>,
    /// The latest request to which a PreAccept or its reply may belong, by number of the message.
    in_flight: BTreeMap<(ReplicaId, u64), usize>,
    /// Whether a recovery has begun. Another replica may then decide for a leader.
    has_recovery: bool,
}

/// For each stage, the time of the latest request that may have reached it.
#[derive(Clone, Copy, Debug, Default)]
struct Progress {
    pre_accept_sent: usize,
    pre_accept_delivered: usize,
    reply_delivered: usize,
    commit_sent: usize,
}

impl Exchange {
    pub(crate) fn new(quorums: Quorums) -> Self {
        Self {
            quorums,
            requests: BTreeMap::new(),
            leaders: BTreeMap::new(),
            links: BTreeMap::new(),
            in_flight: BTreeMap::new(),
            has_recovery: false,
        }
    }

    pub(crate) fn requested(&mut self, at: ReplicaId, command: &Command) {
        let now = self.requests.len() + 1;
        self.requests.insert(command.request.clone(), now);
        self.leaders.entry(at).or_insert((now, now)).1 = now;
    }

    pub(crate) fn sent(&mut self, envelope: &Envelope) -> Option<Finding> {
        let LinkId { from, to } = LinkId::of(envelope);
        let now = self.requests.len();
        match envelope.message.kind() {
            MessageKind::PreAccept if !self.leaders.contains_key(&from) => {
                return Some(format!("{from} sent a PreAccept, but no client has asked it").into());
            }
            MessageKind::PreAccept => {
                self.link(from, to).pre_accept_sent = now;
                self.in_flight.insert(original(envelope.id), now);
            }
            MessageKind::PreAcceptReply => {
                let asked = self.link(to, from).pre_accept_delivered;
                self.in_flight.insert(original(envelope.id), asked);
                if asked == 0 {
                    return Some(
                        format!(
                            "{from} sent a PreAcceptReply to {to}, from which it has no PreAccept"
                        )
                        .into(),
                    );
                }
            }
            MessageKind::Commit => return self.committed(envelope),
            MessageKind::Recover => self.has_recovery = true,
            _ => {}
        }
        None
    }

    fn committed(&mut self, envelope: &Envelope) -> Option<Finding> {
        let LinkId { from, to } = LinkId::of(envelope);
        let now = self.requests.len();
        // A finished replica may pass on the decision of another leader.
        let leader = envelope.message.instance().replica;
        for (leader, informed) in [(from, to), (leader, to), (leader, from)] {
            self.link(leader, informed).commit_sent = now;
        }
        if leader != from || self.has_recovery {
            return None;
        }
        let Some((first, _)) = self.leaders.get(&from) else {
            return Some(format!("{from} sent a Commit, but no client has asked it").into());
        };
        let votes = self.too_few_votes(from, *first)?;
        Some(Finding::breaking(RULE, &format!("{from} sent a Commit {votes}")))
    }

    pub(crate) fn delivered(&mut self, envelope: &Envelope) {
        let LinkId { from, to } = LinkId::of(envelope);
        let Some(&time) = self.in_flight.get(&original(envelope.id)) else { return };
        let stage = match envelope.message.kind() {
            MessageKind::PreAccept => &mut self.link(from, to).pre_accept_delivered,
            _ => &mut self.link(to, from).reply_delivered,
        };
        *stage = time.max(*stage);
    }

    pub(crate) fn answered(&self, at: ReplicaId, command: &Command) -> Option<Finding> {
        if self.has_recovery {
            return None;
        }
        let requested = self.requests.get(&command.request)?;
        let votes = self.too_few_votes(at, *requested)?;
        let sentence = format!(
            "{at} answered {} {votes}; the answer is too early, or belongs to another client",
            command.operation
        );
        Some(Finding::breaking(RULE, &sentence))
    }

    /// Describes the votes for the request of this time, unless they are a majority.
    fn too_few_votes(&self, leader: ReplicaId, requested: usize) -> Option<String> {
        let mut votes = self.peers(leader, |progress| progress.reply_delivered >= requested);
        votes.insert(leader);
        let needed = self.quorums.slow();
        let replicas = self.quorums.replicas();
        (votes.len() < needed).then(|| {
            format!("with only the votes of {votes}, but a majority of {replicas} is {needed}")
        })
    }

    pub(crate) fn missing_commit(&self) -> Option<Finding> {
        self.leaders.iter().find_map(|(leader, (_, last))| {
            let missing = self.peers(*leader, |progress| progress.commit_sent < *last);
            (!missing.is_empty()).then(|| {
                let sentence = format!("{leader} sent no Commit for its last request to {missing}");
                Finding::from(sentence).by([*leader])
            })
        })
    }

    pub(crate) fn progress(&self, at: ReplicaId, command: &Command) -> String {
        let requested = self.requests.get(&command.request).copied().unwrap_or_default();
        let asked = self.peers(at, |progress| progress.pre_accept_sent >= requested);
        let replied = self.peers(at, |progress| progress.reply_delivered >= requested);
        if asked.is_empty() {
            "it has sent no PreAccept for it; is its event loop blocked?".to_owned()
        } else if replied.len() + 1 < self.quorums.slow() {
            format!("it sent a PreAccept to {asked}, and has replies from {replied}: no majority")
        } else if self.peers(at, |progress| progress.commit_sent >= requested).is_empty() {
            format!(
                "it has replies from {replied}, but has sent no Commit; does it miscount, or is it blocked?"
            )
        } else {
            "it has a majority of replies, and has sent a Commit for this or an earlier request"
                .to_owned()
        }
    }

    fn link(&mut self, leader: ReplicaId, peer: ReplicaId) -> &mut Progress {
        self.links.entry(LinkId { from: leader, to: peer }).or_default()
    }

    /// Returns the peers of a leader whose links meet a condition.
    fn peers(&self, leader: ReplicaId, meets: impl Fn(Progress) -> bool) -> ReplicaSet {
        let progress = |to| self.links.get(&LinkId { from: leader, to }).copied();
        let peers = leader.successors(self.quorums.replicas());
        peers.filter(|peer| meets(progress(*peer).unwrap_or_default())).collect()
    }
}

/// Identifies a message together with its duplicates.
fn original(id: MessageId) -> (ReplicaId, u64) {
    (id.sender, id.number)
}
