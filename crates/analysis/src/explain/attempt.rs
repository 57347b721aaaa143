//! The state of an attempt to decide an instance: which replicas have replied to the owner of the
//! ballot, which replies were lost, and which replicas the owner can reach.
//!
//! The owner of a ballot is the *proposer*: the command leader in the initial ballot, the replica
//! that recovers in every other.

use std::collections::BTreeMap;

use crate::explain::answer::{AnswerBuilder, ClauseLink};
use crate::explain::evidence::{Evidence, Undelivered};
use crate::explain::phrase::{have, names};
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::EntryId;
use epaxos_observe::network::links::LinkId;
use epaxos_observe::text::count::noun;
use epaxos_protocol::event::{Event, Reason};
use epaxos_protocol::host::step::Effect;
use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::id::{Ballot, InstanceId, ReplicaId};
use epaxos_protocol::terms::message::{Envelope, MessageKind};

/// A stage of an attempt: a request and its replies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct BallotStage {
    pub(super) request: MessageKind,
    pub(super) reply: MessageKind,
    /// The word for a reply in this stage.
    noun: &'static str,
}

pub(super) const PROPOSING: BallotStage =
    BallotStage::new(MessageKind::PreAccept, MessageKind::PreAcceptReply, "reply");
pub(super) const JOINING: BallotStage =
    BallotStage::new(MessageKind::Recover, MessageKind::RecoverReply, "reply");
pub(super) const VALIDATING: BallotStage =
    BallotStage::new(MessageKind::Validate, MessageKind::ValidateReply, "reply");
pub(super) const VOTING: BallotStage =
    BallotStage::new(MessageKind::Accept, MessageKind::AcceptReply, "vote");

impl BallotStage {
    const fn new(request: MessageKind, reply: MessageKind, noun: &'static str) -> Self {
        Self { request, reply, noun }
    }

    pub(super) fn contains(self, kind: MessageKind) -> bool {
        kind == self.request
            || kind == self.reply
            || (kind == MessageKind::Nack && self.request != MessageKind::PreAccept)
    }
}

/// An attempt to decide an instance in a ballot, at one of its stages.
#[derive(Clone, Copy)]
pub(super) struct BallotAttempt {
    pub(super) id: InstanceId,
    pub(super) ballot: Ballot,
    pub(super) stage: BallotStage,
}

/// The messages between a proposer and another replica in one stage.
#[derive(Clone, Copy, Default)]
struct Exchange<'a> {
    /// The reply that reached the proposer.
    reply: Option<&'a Envelope>,
    /// The last message that was lost, if none has arrived since.
    lost: Option<(&'a Envelope, Undelivered)>,
    /// The last reply that was lost.
    lost_reply: Option<(&'a Envelope, Undelivered)>,
    /// The last step in which the other replica has withheld its reply.
    withheld: Option<EntryId>,
}

impl<'a> Exchange<'a> {
    fn lose(&mut self, envelope: &'a Envelope, fate: Undelivered, stage: BallotStage) {
        self.lost = Some((envelope, fate));
        if envelope.message.kind() == stage.reply {
            self.lost_reply = self.lost;
        }
    }
}

/// The messages between a proposer and the other replicas in one stage.
#[derive(Default)]
pub(super) struct Replies<'a> {
    exchanges: BTreeMap<ReplicaId, Exchange<'a>>,
    /// Whether the proposer has restarted since, and so has lost the replies that it had counted.
    pub(super) restarted: bool,
}

impl BallotAttempt {
    fn proposer(self) -> ReplicaId {
        self.ballot.replica
    }

    /// Returns the messages between the proposer and the other replicas, or `None` if the event log
    /// no longer keeps them all.
    pub(super) fn replies(self, evidence: Evidence<'_>) -> Option<Replies<'_>> {
        let proposer = self.proposer();
        if evidence.has_lost_history(proposer, self.id) {
            return None;
        }
        let began = evidence.events(proposer, self.id).find(|event| match event.fact {
            Event::Proposed { .. } => self.ballot.is_initial(),
            Event::Recovering { ballot, .. } => *ballot == self.ballot,
            _ => false,
        });
        let mut replies = Replies::default();
        for entry in evidence.after(began?.id(), self.id)? {
            match &entry.step.input {
                StepInput::Restart if entry.step.replica == proposer => {
                    replies.restarted = true;
                    replies.exchanges.values_mut().for_each(|exchange| exchange.reply = None);
                }
                StepInput::Deliver(envelope) if self.peer(envelope).is_some() => {
                    let exchange = replies.exchanges.entry(self.peer(envelope)?).or_default();
                    exchange.lost = None;
                    let withholds = |it: &Effect| {
                        matches!(
                            it.event(),
                            Some(Event::Ignored { reason: Reason::MayHideConflict, .. })
                        )
                    };
                    exchange.withheld =
                        entry.step.effects.iter().any(withholds).then_some(entry.id);
                    if envelope.message.kind() == self.stage.reply {
                        exchange.lost_reply = None;
                        exchange.reply = exchange.reply.or(Some(envelope));
                    }
                }
                StepInput::Drop(envelope) if self.peer(envelope).is_some() => {
                    let exchange = replies.exchanges.entry(self.peer(envelope)?).or_default();
                    exchange.lose(envelope, Undelivered::Dropped(entry.id), self.stage);
                }
                StepInput::Lose(envelope) if self.peer(envelope).is_some() => {
                    let exchange = replies.exchanges.entry(self.peer(envelope)?).or_default();
                    exchange.lose(envelope, Undelivered::Lost(entry.id), self.stage);
                }
                _ => {}
            }
        }
        Some(replies)
    }

    /// Returns the replica with which the proposer exchanges a message of this stage, or `None` if
    /// the message belongs elsewhere.
    fn peer(self, envelope: &Envelope) -> Option<ReplicaId> {
        let Envelope { id, to, message, .. } = envelope;
        let (proposer, kind) = (self.proposer(), message.kind());
        if message.instance() != self.id || message.ballot() != Some(self.ballot) {
            return None;
        }
        match kind {
            _ if kind == self.stage.request && id.sender == proposer => Some(*to),
            _ if kind == self.stage.reply && *to == proposer => Some(id.sender),
            _ => None,
        }
    }

    /// Returns whether a message between the proposer and another replica is in flight.
    fn is_in_flight(self, evidence: Evidence<'_>, peer: ReplicaId) -> bool {
        let mut flights = evidence.flights(self.id);
        flights.any(|flight| self.peer(&flight.envelope) == Some(peer))
    }

    /// Returns whether the replies of all these replicas are in flight and no other reply has
    /// arrived.
    pub(super) fn awaits_only(
        self,
        evidence: Evidence<'_>,
        replies: &Replies<'_>,
        peers: &[ReplicaId],
    ) -> bool {
        let mut peers = peers.iter();
        replies.senders().next().is_none() && peers.all(|peer| self.is_in_flight(evidence, *peer))
    }

    /// Adds the withheld and the lost replies, and the lost requests that no later one has made up for.
    pub(super) fn explain_losses(self, builder: &mut AnswerBuilder<'_>, replies: &Replies<'_>) {
        let (evidence, proposer) = (builder.evidence, self.proposer());
        for (peer, exchange) in &replies.exchanges {
            if let (Some(entry), None) = (exchange.withheld, exchange.reply) {
                let text = format!(
                    "{peer} must not reply while another replica lags: it has installed a snapshot, which may hide a conflict."
                );
                builder.add(text, ClauseLink::Entry(entry));
            }
        }
        let reachability = Reachability::of(evidence, proposer);
        let lost = replies.exchanges.iter().filter_map(|(peer, exchange)| {
            // An earlier clause has explained why these replicas are unreachable.
            let explained = !reachability.is_enough(evidence) && !reachability.up.contains(peer);
            let last = exchange.lost.filter(|_| !explained && !self.is_in_flight(evidence, *peer));
            // A replica whose reply was lost counts as a holder, which needs a reason in any case.
            let (envelope, fate) =
                exchange.lost_reply.or(last).filter(|_| exchange.reply.is_none())?;
            Some((*peer, envelope, fate))
        });
        self.list_lost(builder, &lost.collect::<Vec<_>>());
    }

    /// Adds the replies that were lost.
    pub(super) fn explain_lost_replies(
        self,
        builder: &mut AnswerBuilder<'_>,
        replies: &Replies<'_>,
    ) {
        let lost = replies.exchanges.iter().filter_map(|(peer, exchange)| {
            let (envelope, fate) = exchange.lost_reply.filter(|_| exchange.reply.is_none())?;
            Some((*peer, envelope, fate))
        });
        self.list_lost(builder, &lost.collect::<Vec<_>>());
    }

    fn list_lost(
        self,
        builder: &mut AnswerBuilder<'_>,
        lost: &[(ReplicaId, &Envelope, Undelivered)],
    ) {
        let evidence = builder.evidence;
        for (peer, envelope, fate) in lost.iter().take(MESSAGES_LISTED) {
            let message = if envelope.message.kind() == self.stage.reply {
                format!("{peer}'s {}", self.stage.noun)
            } else {
                format!("The {} to {peer}", self.stage.request)
            };
            let how = fate.how(evidence, envelope);
            let text = format!("{message} ({}) {how}.", envelope.id);
            builder.add(text, ClauseLink::Entry(fate.entry()));
        }
        let text = match lost.len().saturating_sub(MESSAGES_LISTED) {
            0 => return,
            1 => "Another message was lost as well.".to_owned(),
            more => format!("Another {more} messages were lost as well."),
        };
        builder.add(text, None);
    }
}

impl Replies<'_> {
    /// Returns the replicas whose replies have reached the proposer.
    pub(super) fn senders(&self) -> impl Iterator<Item = ReplicaId> {
        let replied = self.exchanges.iter().filter(|(_, exchange)| exchange.reply.is_some());
        replied.map(|(at, _)| *at)
    }

    pub(super) fn has(&self, peer: ReplicaId) -> bool {
        self.senders().any(|at| at == peer)
    }

    /// Returns the replicas whose replies differ from the proposal.
    pub(super) fn differ(&self, proposal: &Attributes) -> Vec<ReplicaId> {
        let differs = |exchange: &Exchange<'_>| {
            let attributes = exchange.reply.and_then(|reply| reply.message.attributes());
            attributes.is_some_and(|attributes| attributes != proposal)
        };
        let differing = self.exchanges.iter().filter(|(_, exchange)| differs(exchange));
        differing.map(|(at, _)| *at).collect()
    }

    /// Describes the replies that the proposer has received, as the end of a sentence: `R1's
    /// reply`.
    pub(super) fn received(&self, stage: BallotStage) -> String {
        let senders: Vec<_> = self.senders().collect();
        match senders.as_slice() {
            [] => format!("no {}", stage.noun),
            [only] => format!("{only}'s {}", stage.noun),
            several => format!("{} from {}", noun(&several.len(), stage.noun), names(several)),
        }
    }
}

/// The replicas with which a replica can exchange messages now.
pub(super) struct Reachability {
    at: ReplicaId,
    /// The other replicas that are up, with no link cut in either direction.
    pub(super) up: Vec<ReplicaId>,
    down: Vec<ReplicaId>,
    /// The replicas that are up, but have not started the epoch or have lost their disks.
    absent: Vec<ReplicaId>,
    /// The replicas with cut links: both links, only the link to them, only the link from them.
    cut: [Vec<ReplicaId>; 3],
}

impl Reachability {
    pub(super) fn of(evidence: Evidence<'_>, at: ReplicaId) -> Self {
        let (up, down, cut) = (Vec::new(), Vec::new(), Default::default());
        let mut reachability = Self { at, up, down, absent: Vec::new(), cut };
        for peer in
            evidence.0.ids().take(evidence.0.quorums().replicas()).filter(|peer| *peer != at)
        {
            let link = LinkId { from: at, to: peer };
            let is_cut = |link| evidence.0.conditions.cuts.contains(&link);
            match (is_cut(link), is_cut(link.reversed())) {
                _ if !evidence.replica(peer).is_available() => reachability.down.push(peer),
                _ if !evidence.has(peer) => reachability.absent.push(peer),
                (true, true) => reachability.cut[0].push(peer),
                (true, false) => reachability.cut[1].push(peer),
                (false, true) => reachability.cut[2].push(peer),
                (false, false) => reachability.up.push(peer),
            }
        }
        reachability
    }

    /// Returns whether these replicas and the replica itself form a majority.
    pub(super) fn is_enough(&self, evidence: Evidence<'_>) -> bool {
        self.up.len() + 1 >= evidence.0.quorums().slow()
    }

    /// Returns why the other replicas are unreachable, as a clause: `R1 is down, and R0's link from
    /// R4 is cut`.
    pub(super) fn why_not(&self) -> String {
        let at = self.at;
        let mut parts = Vec::new();
        if !self.down.is_empty() {
            let are = if self.down.len() == 1 { "is" } else { "are" };
            parts.push(format!("{} {are} down", names(&self.down)));
        }
        if !self.absent.is_empty() {
            parts.push(format!("{} no state of this epoch", have(&self.absent)));
        }
        for (way, peers) in ["to and from", "to", "from"].into_iter().zip(&self.cut) {
            let (links, are) = match (way, peers.len()) {
                (_, 0) => continue,
                ("to" | "from", 1) => ("link", "is"),
                _ => ("links", "are"),
            };
            parts.push(format!("{at}'s {links} {way} {} {are} cut", names(peers)));
        }
        parts.join(", and ")
    }

    /// Adds a clause if the replica reaches too few others for a decision. Returns whether it does.
    pub(super) fn explain(&self, builder: &mut AnswerBuilder<'_>) -> bool {
        let evidence = builder.evidence;
        if self.is_enough(evidence) {
            return false;
        }
        let at = self.at;
        let reaches = match self.up.as_slice() {
            [] => "reaches no other replica".to_owned(),
            up => format!("reaches only {}", names(up)),
        };
        let text = format!(
            "A decision needs {} replicas, but {at} {reaches}: {}.",
            evidence.0.quorums().slow(),
            self.why_not()
        );
        builder.add(text, ClauseLink::Replica(at));
        true
    }
}

/// The longest list of lost messages, in messages.
const MESSAGES_LISTED: usize = 3;
