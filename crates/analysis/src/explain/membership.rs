//! Explains where a replica stands in a change of the members, and for whom it waits.

use crate::explain::answer::{AnswerBuilder, ClauseLink};
use crate::explain::attempt::Reachability;
use crate::explain::evidence::Evidence;
use crate::explain::execution;
use crate::explain::phrase::{have, names, whereabouts};
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::EntryId;
use epaxos_observe::view::FLIGHTS_SEARCHED;
use epaxos_observe::view::epochs::MemberState;
use epaxos_protocol::terms::epoch::{Epoch, Standing};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::message::{Envelope, MessageKind};
use epaxos_protocol::terms::quorum::ReplicaSet;

/// Adds the clauses of the answer, and returns the question. `None` if the replica works as usual.
pub(super) fn explain(builder: &mut AnswerBuilder<'_>, at: ReplicaId) -> Option<String> {
    let view = builder.evidence.0;
    let (state, replica) = (view.member_state(at)?, view.replica(at));
    let (own, link) = (&replica.membership, ClauseLink::Replica(at));
    if let (Standing::Removed(epoch), None) = (&own.standing, &replica.fetching) {
        let text = format!(
            "A majority has started epoch {}, of which {at} is no member. {at} no longer votes, and \
             answers no clients.",
            epoch.number
        );
        builder.add(text, link);
    } else if !replica.up {
        builder.add(format!("{at} was {state} when it went down."), link);
    } else if let Some(epoch) = &replica.fetching {
        let text = format!(
            "Epoch {} names {at} as a member, but {at} lacks the state with which it begins. {at} \
             takes part in it after it has installed a snapshot.",
            epoch.number
        );
        builder.add(text, link);
        let is_part = |it: &Envelope| match it.message.kind() {
            MessageKind::FetchSnapshot => it.id.sender == at,
            kind => kind == MessageKind::SnapshotPart && it.to == at,
        };
        explain_flights(builder, is_part, &format!("{at} asks again after a timeout"));
    } else if state == MemberState::Joining {
        joining(builder, at);
    } else if let Some(next) = own.decision() {
        draining(builder, at, next);
    } else {
        uninformed(builder, at, state);
    }
    Some(format!("Why is {at} {state}?"))
}

fn joining(builder: &mut AnswerBuilder<'_>, at: ReplicaId) {
    let view = builder.evidence.0;
    let text = format!(
        "{at} began with an empty disk. It cannot know which votes were cast under its ID, so it \
         votes only in an epoch that names its new incarnation."
    );
    builder.add(text, ClauseLink::Replica(at));
    let incarnation = view.replica(at).membership.incarnation;
    let names_it = |epoch: &&Epoch| epoch.names(at, incarnation);
    let text = if let Some(epoch) = view.epoch().filter(names_it) {
        builder.add(format!("Epoch {} does, but {at} has not heard of it.", epoch.number), None);
        return explain_news(builder, at);
    } else if let Some(next) = view.next_epoch().filter(names_it) {
        format!("Epoch {} does, but no member has executed the cut and started it.", next.number)
    } else if view.replicas_in(view.epoch_number()).any(|it| view.replica(it).limit().is_some()) {
        "The members have begun a change, which has not admitted it so far.".to_owned()
    } else if at.index() < view.quorums().replicas() {
        format!("To admit it, type 'replace {at}'.")
    } else {
        "To admit it, grow the cluster with 'resize'.".to_owned()
    };
    builder.add(text, None);
}

/// Explains a member that does not know how its epoch ends.
fn uninformed(builder: &mut AnswerBuilder<'_>, at: ReplicaId, state: MemberState) {
    let view = builder.evidence.0;
    let own = view.replica(at).membership.number();
    if state == MemberState::Sealed {
        let text = format!("{at} has sealed its log, and waits for the cut that ends epoch {own}.");
        builder.add(text, ClauseLink::Replica(at));
    }
    let knows = |id: &ReplicaId| {
        let other = &view.replica(*id).membership;
        other.number() > own || other.number() == own && other.decision().is_some()
    };
    let informed: Vec<_> = view.ids().filter(knows).collect();
    let Some(first) = informed.first() else { return agreeing(builder, at) };
    let text = format!("{} learned how epoch {own} ends, but {at} has not.", have(&informed));
    builder.add(text, ClauseLink::Replica(*first));
    explain_news(builder, at);
}

/// The latest request in the highest ballot of a change.
struct ChangeRound<'a> {
    request: &'a Envelope,
    entry: EntryId,
    reply: MessageKind,
    /// The owner of the ballot, and the replicas whose replies have reached it.
    replied: ReplicaSet,
    /// Whether the owner has lost its count since.
    is_abandoned: bool,
}

impl<'a> ChangeRound<'a> {
    fn find(evidence: Evidence<'a>) -> Option<Self> {
        let recent = || evidence.before(evidence.0.log.len());
        let all = recent().flat_map(|entry| entry.sent().map(|it| (entry.id, it)));
        let requests = all.filter(|(_, it)| {
            it.epoch == evidence.epoch()
                && matches!(it.message.kind(), MessageKind::Seal | MessageKind::Close)
        });
        let (entry, request) = requests.max_by_key(|(entry, it)| (it.message.ballot(), *entry))?;
        let reply = match request.message.kind() {
            MessageKind::Seal => MessageKind::SealReply,
            _ => MessageKind::CloseReply,
        };
        let owner = request.id.sender;
        let mut round = Self { request, entry, reply, replied: owner.into(), is_abandoned: false };
        for later in recent().take_while(|it| it.id > entry).filter(|it| it.step.replica == owner) {
            match &later.step.input {
                StepInput::Deliver(it) if round.has(it) => _ = round.replied.insert(it.id.sender),
                StepInput::Crash | StepInput::Panic(_) | StepInput::Wipe(_) => {
                    round.is_abandoned = true;
                }
                _ => {}
            }
        }
        Some(round)
    }

    fn has(&self, other: &Envelope) -> bool {
        let Envelope { message, epoch, .. } = self.request;
        (other.epoch, other.message.ballot()) == (*epoch, message.ballot())
            && [message.kind(), self.reply].contains(&other.message.kind())
    }
}

/// Explains why no replica knows the next epoch.
fn agreeing(builder: &mut AnswerBuilder<'_>, at: ReplicaId) {
    let (evidence, quorums) = (builder.evidence, builder.evidence.0.quorums());
    let retry = "a sealed replica begins a higher ballot when its change timer fires";
    let round = match ChangeRound::find(evidence) {
        Some(round) if !round.is_abandoned => round,
        round => {
            let text = round.map_or("The latest steps show no ballot of the change".into(), |it| {
                format!("{} has failed during its ballot", it.request.id.sender)
            });
            builder.add(format!("{text}; {retry}."), None);
            Reachability::of(evidence, at).explain(builder);
            return;
        }
    };
    let owner = round.request.id.sender;
    let what = if round.reply == MessageKind::SealReply { "seals" } else { "votes on the cut" };
    let text = format!(
        "{owner} asked for {what} at #{}. It needs {} of {}, including its own, and has none from {}.",
        round.entry,
        quorums.slow(),
        quorums.replicas(),
        names(ReplicaSet::all(quorums.replicas()).without(round.replied).iter())
    );
    builder.add(text, ClauseLink::Entry(round.entry));
    if !Reachability::of(evidence, owner).explain(builder) {
        explain_flights(builder, |it| round.has(it) && evidence.has(it.to), retry);
    }
}

fn draining(builder: &mut AnswerBuilder<'_>, at: ReplicaId, next: &Epoch) {
    let (evidence, link) = (builder.evidence, ClauseLink::Replica(at));
    let (replica, cut, number) = (evidence.replica(at), next.cut(), next.number);
    if !next.names(at, replica.membership.incarnation) {
        let text = format!(
            "{at} is no member of epoch {number}. It votes inside the cut {cut} until it learns that \
             {} members have started that epoch.",
            next.quorums().slow()
        );
        return builder.add(text, link);
    }
    let text = format!(
        "{at} drains its log: it starts epoch {number} when it has executed the cut {cut}."
    );
    builder.add(text, link);
    if !evidence.has(at) {
        let text = format!(
            "{} started epoch {}, and can send {at} the missing decisions or a snapshot.",
            have(&evidence.replicas().collect::<Vec<_>>()),
            evidence.epoch()
        );
        return builder.add(text, evidence.replicas().next().map(ClauseLink::Replica));
    }
    let mut slots = cut.iter().flat_map(|InstanceId { replica: row, slot }| {
        (replica.truncated.prefix(row)..=slot).map(move |slot| InstanceId::new(row, slot))
    });
    let Some(id) = slots.find(|id| !evidence.is_executed(at, *id)) else { return };
    builder.add(format!("It waits for {id}."), ClauseLink::Instance(id, Some(at)));
    if evidence.is_known(id) && evidence.truncated_at(id).next().is_none() {
        execution::explain(builder, id);
    }
}

/// Explains the messages that would tell a replica of a later epoch.
fn explain_news(builder: &mut AnswerBuilder<'_>, at: ReplicaId) {
    let own = builder.evidence.replica(at).membership.clone();
    let is_news = |it: &Envelope| match it.message.kind() {
        MessageKind::Closed => own.is_member() && it.epoch == own.number(),
        kind => kind == MessageKind::Started && it.epoch > own.number(),
    };
    let otherwise = match own.seal {
        Some(_) => format!("{at} asks when its change timer fires"),
        None => format!("{at} asks when any message of the new epoch reaches it"),
    };
    explain_flights(builder, |it| it.to == at && is_news(it), &otherwise);
}

/// Says where the first messages are that would help, or what happens without one.
fn explain_flights(
    builder: &mut AnswerBuilder<'_>,
    helps: impl Fn(&Envelope) -> bool,
    otherwise: &str,
) {
    let (evidence, all) = (builder.evidence, &builder.evidence.0.in_flight);
    let mut flights = all.iter().take(FLIGHTS_SEARCHED).filter(|it| helps(&it.envelope)).peekable();
    if flights.peek().is_none() && all.len() <= FLIGHTS_SEARCHED {
        builder.add(format!("No message that would help is on its way; {otherwise}."), None);
    }
    for flight in flights.take(MESSAGES_LISTED) {
        let Envelope { id, to, message, .. } = &flight.envelope;
        let (kind, place) = (message.kind(), whereabouts(evidence, &flight.envelope, flight.held));
        let text = format!("The {kind} from {} to {to} ({id}) is {place}.", id.sender);
        builder.add(text, ClauseLink::Message(*id));
    }
}

/// The longest list of messages, in messages.
const MESSAGES_LISTED: usize = 3;
