//! Describes one entry of the event log in one sentence.

use crate::explain::answer::{AnswerBuilder, ClauseLink};
use crate::explain::content::{
    changed_reply, conflicts, dependencies, differs, finding, recovery_report, recovery_state,
    results_of, validation,
};
use crate::explain::deferred;
use crate::explain::evidence::Evidence;
use crate::explain::ignored::why_ignored;
use crate::explain::inferred;
use crate::explain::membership_step;
use crate::explain::phrase::{by_path, kind_for, line, names, short};
use crate::explain::split;
use epaxos_observe::events::cluster_event::{Effect, StepInput};
use epaxos_observe::events::log::{Entry, EntryId};
use epaxos_observe::events::trace::reach;
use epaxos_observe::text::count::counted;
use epaxos_observe::view::View;
use epaxos_protocol::event::{Cause, Event, Rule, SlowPathReason, StatusChange, Timer, TimerKind};
use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::message::{Envelope, Message, MessageKind};

/// Describes an entry of the event log in one sentence. A second one may give the background.
pub fn sentence(view: &View, entry: &Entry) -> String {
    line(match &entry.step.input {
        StepInput::Wipe(_) => format!(
            "{} starts with an empty disk, and takes no part until an epoch names it.",
            entry.step.replica
        ),

        StepInput::Drop(envelope) if !was_up(view, entry) => {
            format!("{} is lost because {} is down.", described(envelope), envelope.to)
        }
        StepInput::Drop(envelope) => format!("{} is dropped.", described(envelope)),
        StepInput::Lose(envelope) => {
            format!("{} is discarded by its sender {}.", described(envelope), entry.step.replica)
        }
        StepInput::Duplicate(envelope, copy) => {
            format!("{} is duplicated as {copy}.", described(envelope))
        }
        StepInput::Crash if entry.inferred => {
            format!("The process of {} ends.", entry.step.replica)
        }
        StepInput::Crash => {
            format!(
                "{} crashes: it keeps its durable state and loses the rest.",
                entry.step.replica
            )
        }
        StepInput::Panic(why) => format!(
            "{} stops after an internal error: {}.",
            entry.step.replica,
            why.trim_end_matches('.')
        ),
        StepInput::Show(sight) => format!(
            "{} reports its state, after {} that the monitor has not seen.",
            entry.step.replica,
            counted(sight.skipped, "step")
        ),
        StepInput::Load(_) => {
            format!("{} loads the state that an earlier run has stored.", entry.step.replica)
        }
        _ if entry.inferred => inferred::sentence(entry),
        StepInput::Propose(_)
        | StepInput::Deliver(_)
        | StepInput::Wake
        | StepInput::Change(_)
        | StepInput::Restart
        | StepInput::Reconnect(_)
        | StepInput::Unreachable(_) => {
            Sentence::of(Evidence::of_entry(view, entry), entry).text() + &reserved(view, entry)
        }
    })
}

/// Returns a sentence about the reserved slot of a delivered message, or nothing.
fn reserved(view: &View, entry: &Entry) -> String {
    let id = entry.step.input.instance().filter(|id| view.is_reserved(*id));
    let why = id.map(|id| format!(" {} had reserved {id} before a crash.", id.replica));
    why.unwrap_or_default()
}

/// Adds the clauses of the answer, and returns the question as a sentence.
pub(super) fn explain(builder: &mut AnswerBuilder<'_>, id: EntryId) -> String {
    let view = builder.evidence.0;
    let question = format!("What happened at #{id}?");
    let Some(entry) = view.log.get(id) else {
        let text = if id >= view.log.len() {
            let steps = counted(view.log.len(), "step");
            format!("Nothing yet: the run has {steps} so far.")
        } else {
            "The log no longer keeps this step.".to_owned()
        };
        builder.add(text, None);
        return question;
    };
    builder.add(sentence(view, entry), ClauseLink::Entry(id));
    if let Some(cause) = entry.cause {
        builder.add(format!("The message was sent at #{cause}."), ClauseLink::Entry(cause));
    }
    split::explain(builder, entry);
    question
}

/// Returns whether the replica of an entry was up when the entry happened.
fn was_up(view: &View, entry: &Entry) -> bool {
    Evidence::of(view).crash_before(entry.step.replica, entry.id).is_none()
}

/// Describes a message, as the subject of a sentence.
fn described(envelope: &Envelope) -> String {
    let Envelope { id, to, message, .. } = envelope;
    let what = kind_for(message.kind(), message.instance());
    format!("{id}, the {what} from {} to {to},", id.sender)
}

/// Collects the actions of a replica in one step, and joins them into a sentence.
struct Sentence<'a> {
    evidence: Evidence<'a>,
    entry: &'a Entry,
    actions: Vec<String>,
}

impl<'a> Sentence<'a> {
    fn of(evidence: Evidence<'a>, entry: &'a Entry) -> Self {
        let mut sentence = Self { evidence, entry, actions: Vec::new() };
        let ignored = entry.events().any(|event| matches!(event, Event::Ignored { .. }));
        let responds_again = entry.events().find_map(|event| match event {
            Event::AnswersAgain { peer } => Some(format!("finds {peer} responding again")),
            _ => None,
        });
        sentence.actions.extend(responds_again);
        let before = sentence.actions.len();
        sentence.actions.extend(membership_step::input(&entry.step.input).filter(|_| !ignored));
        match &entry.step.input {
            StepInput::Deliver(envelope) if !ignored => sentence.add_message(envelope),
            StepInput::Restart => {
                sentence.add("restarts with its durable state".to_owned());
                sentence.add_reserved();
                sentence.add_catch_up();
            }
            StepInput::Reconnect(peers) => {
                sentence.add(format!("is connected to {} again", names(peers.iter())));
                sentence.add_catch_up();
            }
            StepInput::Unreachable(peers) => {
                sentence.add(format!("learns that it {}", reach(*peers)));
            }
            _ => {}
        }
        for event in entry.events() {
            sentence.add_event(event);
        }
        sentence.actions.extend(membership_step::requests(entry));
        sentence.add_replies();
        if sentence.actions.len() == before + 1
            && let StepInput::Deliver(envelope) = &entry.step.input
            && !ignored
            && is_one_of_several(envelope.message.kind())
        {
            sentence.add("waits for more replies".to_owned());
        }
        sentence
    }

    /// Adds the replicas that the replica asks for missed decisions.
    fn add_catch_up(&mut self) {
        let asked = self.entry.step.effects.iter().filter_map(|effect| match effect {
            Effect::Send(Envelope { to, message: Message::Executed(message), .. }) => {
                message.catching_up.then_some(*to)
            }
            _ => None,
        });
        let asked: Vec<_> = asked.collect();
        if !asked.is_empty() {
            self.add(format!("asks {} for missed decisions", names(&asked)));
        }
    }

    /// Adds the reserved slots that a restart recovers.
    fn add_reserved(&mut self) {
        let slots = self.entry.events().filter(|it| matches!(it, Event::Recovering { .. })).count();
        if slots > 0 {
            self.add(format!("recovers {} reserved before its crash", counted(slots, "slot")));
        }
    }

    fn add(&mut self, action: String) {
        self.actions.push(action);
    }

    fn text(mut self) -> String {
        let at = self.entry.step.replica;
        // A step with several timers or many executions has more actions than a sentence can hold.
        let most = ACTIONS_MAX + self.entry.changes().count();
        if self.actions.len() > most {
            let more = self.actions.len() - most;
            self.actions.truncate(most);
            self.add(format!("takes {}", counted(more, "more action")));
        }
        match self.actions.as_slice() {
            [] => match self.entry.step.input {
                StepInput::Propose(_) => format!("{at} has nothing new to propose."),
                StepInput::Wake => format!("{at} wakes up, but no timer is due."),
                _ => format!("{at} records the message."),
            },
            [only] => format!("{at} {only}."),
            [first, second] if ![",", " that ", " and "].iter().any(|it| first.contains(it)) => {
                format!("{at} {first} and {second}.")
            }
            [firsts @ .., last] => format!("{at} {}, and {last}.", firsts.join(", ")),
        }
    }

    /// Adds the content of a message that no event describes.
    fn add_message(&mut self, envelope: &Envelope) {
        let from = envelope.id.sender;
        let id = envelope.message.instance();
        let action = match &envelope.message {
            Message::PreAccept(_)
            | Message::Accept(_)
            | Message::Commit(_)
            | Message::Change(_) => return,
            Message::Recover(recover) => {
                let joins = self.entry.events().any(|event| matches!(event, Event::Joined { .. }));
                if !joins {
                    self.add(format!("has already joined {}", recover.ballot));
                }
                return;
            }
            Message::PreAcceptReply(reply) => {
                let proposal = self.evidence.proposal(id).map(|proposed| *proposed.fact);
                let how = match proposal {
                    Some(proposal) if proposal == reply.attributes => {
                        "which matches the proposal".to_owned()
                    }
                    Some(proposal) => differs(&proposal, &reply.attributes),
                    None => format!("which is {}", reply.attributes),
                };
                format!("counts {from}'s reply for {id}, {how}")
            }
            Message::AcceptReply(_) => format!("counts {from}'s vote for {id}"),
            Message::RecoverReply(reply) => {
                format!("learns that {from} {}", recovery_state(reply, id))
            }
            Message::Validate(_) => {
                self.add(format!("records {}'s proposal for {id}", id.replica));

                let Some(reply) = validation(self.entry) else { return };
                format!("reports {} to {from}", conflicts(reply))
            }
            Message::ValidateReply(reply) => {
                format!("counts {from}'s validation of {id}, which finds {}", conflicts(reply))
            }
            Message::Waiting(waiting) => format!(
                "learns that {from}'s recovery of {id} waits for other instances ({})",
                counted(waiting.holders, "holder")
            ),
            Message::Executed(message) => {
                let catches_up = if message.catching_up { " and is catching up" } else { "" };
                let executed = message.executed;
                format!("learns that {from} has executed everything up to {executed}{catches_up}")
            }
            Message::Fetch(message) => format!(
                "receives {from}'s request for the decisions from {id} to slot {}",
                message.until
            ),
            Message::Truncated(_) => format!("learns that {from} has truncated {id}"),
            Message::FetchSnapshot(message) => format!(
                "receives {from}'s request for part {} of a snapshot",
                u64::from(message.part) + 1
            ),
            Message::SnapshotPart(message) => format!(
                "receives part {} of {} of {from}'s snapshot {}",
                u64::from(message.part) + 1,
                message.parts,
                message.number
            ),
            Message::Nack(nack) => format!(
                "receives a nack from {from}, which has joined the higher ballot {} for {id}",
                nack.ballot
            ),
        };
        self.add(action);
    }

    fn add_event(&mut self, event: &Event) {
        match event {
            Event::Change(event) => self.add(membership_step::event(event)),
            Event::Proposed { instance, commands, attributes, instead_of } => {
                let payload = short(&Payload::Commands(commands.clone()));
                let proposal = match instead_of {
                    Some(noop) => {
                        format!("proposes {payload} again as {instance}, in place of {noop},")
                    }
                    None => format!("proposes {payload} as {instance}"),
                };
                self.add(format!("{proposal} {}", dependencies(attributes)));
                self.add_request(*instance, MessageKind::PreAccept, "to pre-accept it");
            }
            Event::HeldBack { .. } => self.actions.extend(deferred::action(event)),
            Event::Repeated { request } => {
                self.add(format!(
                    "has already received request {request} and does not propose it again"
                ));
            }
            Event::Status(change) => self.add_change(change),
            Event::Blocked { instance, on, unseen, .. } => {
                let unseen = if *unseen { ", which it has not seen yet" } else { "" };
                self.add(format!(
                    "cannot execute {instance} until it learns the decision on {on}{unseen}"
                ));
            }
            // `add_reserved` names all of them at once.
            Event::Recovering { .. } if self.entry.step.input == StepInput::Restart => {}
            Event::Recovering { instance, ballot } => {
                self.add(format!(
                    "asks all other replicas to join {ballot}, its recovery of {instance}"
                ));
            }
            Event::Joined { instance, ballot } => {
                self.add(format!("joins {ballot}, {}'s recovery of {instance}", ballot.replica));

                self.actions.extend(recovery_report(self.entry));
            }
            Event::RuleApplied { instance, rule } => {
                self.add(format!("applies rule {} ({})", rule.name(), finding(*rule)));
                match rule {
                    Rule::Q4 => {
                        self.add_request(
                            *instance,
                            MessageKind::Validate,
                            "to validate the proposal",
                        );
                    }
                    Rule::V4 => self.add("waits for their decisions".to_owned()),
                    _ => {}
                }
            }
            Event::Truncated { .. }
            | Event::Lagging { .. }
            | Event::CaughtUp
            | Event::SnapshotInstalled { .. } => self.add_truncation(event),
            Event::TimerFired(timer) => self.add_timer(*timer),
            Event::Ignored { from, kind, instance, reason } => {
                let why = why_ignored(self.evidence, self.entry, *reason);
                self.add(format!("ignores {from}'s {}: {why}", kind_for(*kind, *instance)));
            }
            Event::Executed { instance, .. } => self.add_execution(*instance),
            // `of` adds `Answers`, and `add_silent` adds `Silent`.
            Event::AnswersAgain { .. }
            | Event::Silent { .. }
            | Event::Searched { .. }
            | Event::Members { .. } => {}
        }
    }

    fn add_truncation(&mut self, event: &Event) {
        match event {
            Event::Truncated { up_to, lagging } => {
                let who = if lagging.is_empty() {
                    "every replica has".to_owned()
                } else {
                    format!("a majority without {lagging} has")
                };
                self.add(format!("truncates each row up to {up_to}, which {who} executed"));
            }
            Event::Lagging { by, instance } => self.add(format!(
                "lags: {by} has truncated {instance}, so it stops taking part until it has received \
                 a snapshot"
            )),
            // Its number also counts the slots that the changes have taken.
Event::SnapshotInstalled { from, .. } if self.evidence.epoch() > 0 => { self.add(format!("replaces its state by {from}'s snapshot")); }
Event::SnapshotInstalled { from, number, .. } => self.add(format!(
                "replaces its state by {from}'s snapshot of {}",
                counted(*number, "executed instance")
            )),
            Event::CaughtUp => self.add("has caught up".to_owned()),
            _ => {}
        }
    }

    fn add_change(&mut self, change: &StatusChange) {
        let id = change.instance;
        let what = format!("{id} ({})", short(&change.payload));
        match &change.cause {
            Cause::Proposed => {}
            Cause::BeyondCut => self.add(format!("records a no-op for {id} beyond the cut")),
            Cause::PreAccept { from, proposal } => {
                self.add(format!("pre-accepts {what}"));
                let reply = if *proposal == change.after {
                    format!("replies to {from} with unchanged attributes")
                } else {
                    let more = change.after.deps.iter();
                    let more = more.filter(|other| !proposal.deps.contains(*other));
                    changed_reply(*from, &more.collect::<Vec<_>>(), proposal, &change.after)
                };
                self.add(reply);
            }
            Cause::SingleAcceptor { acceptor } => {
                self.add(format!(
                    "commits {what} with the attributes of its only acceptor {acceptor}"
                ));
            }
            Cause::FastQuorum { equal } => {
                self.add(format!(
                    "commits {what} on the fast path, because {} have its proposal unchanged",
                    names(equal.iter())
                ));
            }
            Cause::SlowPath { votes, timed_out } => self.add_slow_path(change, votes, *timed_out),
            Cause::Accept { from } if change.payload == Payload::Noop => {
                self.add(format!("accepts a no-op for {id}, as {from} requests"));
            }
            Cause::Accept { from } => {
                self.add(format!("accepts {what} with {}, as {from} requests", change.after));
            }
            Cause::SlowQuorum { accepted } => {
                let voters = names(accepted.iter());
                self.add(format!("commits {what} on the slow path with the votes of {voters}"));
            }
            Cause::Recovery(_) if change.payload == Payload::Noop => {
                self.add_request(id, MessageKind::Accept, &format!("to accept a no-op for {id}"));
            }
            Cause::Recovery(_) => {
                self.add_request(
                    id,
                    MessageKind::Accept,
                    &format!("to accept {what} with {}", change.after),
                );
            }
            Cause::RecoveryQuorum { accepted } => {
                let voters = names(accepted.iter());
                self.add(format!(
                    "commits the recovered instance {what} with the votes of {voters}"
                ));
            }
            Cause::Committed { from, path } => {
                self.add(format!("learns from {from} that {what} was committed{}", by_path(*path)));
            }
        }
    }

    fn add_slow_path(
        &mut self,
        change: &StatusChange,
        votes: &[(ReplicaId, Attributes)],
        timed_out: bool,
    ) {
        let id = change.instance;
        match SlowPathReason::of(votes, timed_out) {
            SlowPathReason::Differ => {
                self.add("finds that no fast quorum can have its proposal unchanged".to_owned());
            }
            SlowPathReason::TooFew => {
                self.add("finds that too few replicas respond for a fast quorum".to_owned());
            }
            SlowPathReason::TimedOut => {}
        }
        let what = format!("to accept {}, the union of the replies", change.after);
        self.add_request(id, MessageKind::Accept, &what);
    }

    fn add_timer(&mut self, timer: Timer) {
        let id = timer.instance;
        if let Some(to) = self.asked_for_snapshot().filter(|_| timer != Timer::CHANGE) {
            return self.add(format!("still lacks {id}, and asks {to} for a snapshot"));
        }
        match timer.kind {
            TimerKind::Change => {
                self.add("times out waiting for the membership change".to_owned());
            }
            TimerKind::FastPath => {
                self.add(format!("stops waiting for a fast quorum for {id}"));
                self.add_silent(id);
            }
            TimerKind::Resend => {
                self.add(format!("times out waiting for replies about {id}"));
                self.add_silent(id);
                let again = self.entry.sent().filter(|it| it.message.instance() == id);
                let again: Vec<_> = again.map(|envelope| envelope.to).collect();
                let mut events = self.entry.events();
                // The event `Recovering` already describes a new attempt.
                let restarts = events.any(
                    |event| matches!(event, Event::Recovering { instance, .. } if *instance == id),
                );
                if !again.is_empty() && !restarts {
                    self.add(format!("sends its request again to {}", names(again)));
                }
            }
            TimerKind::Recover => self.add(format!("times out waiting for the decision on {id}")),
        }
    }

    /// Returns the replica that this step asks for a snapshot.
    fn asked_for_snapshot(&self) -> Option<ReplicaId> {
        let mut sent = self.entry.sent();
        sent.find_map(|it| (it.message.kind() == MessageKind::FetchSnapshot).then_some(it.to))
    }

    /// Adds the replicas that the replica marks as silent when a timer of an instance fires.
    fn add_silent(&mut self, id: InstanceId) {
        let silent = self.entry.events().filter_map(|event| match event {
            Event::Silent { peer, instance } if *instance == id => Some(*peer),
            _ => None,
        });
        let silent: Vec<_> = silent.collect();
        if !silent.is_empty() {
            self.add(format!("finds {} silent", names(silent)));
        }
    }

    /// Adds the receivers of a request that the entry sends.
    fn add_request(&mut self, id: InstanceId, kind: MessageKind, what: &str) {
        let asked = self.entry.sent().filter(|envelope| {
            envelope.message.kind() == kind && envelope.message.instance() == id
        });
        let asked: Vec<_> = asked.map(|envelope| envelope.to).collect();
        if !asked.is_empty() {
            self.add(format!("asks {} {what}", names(asked)));
        }
    }

    /// Adds all instances that the step executes, at its first execution event.
    fn add_execution(&mut self, id: InstanceId) {
        // One commit can start thousands of executions.
        let first = self.entry.events().find_map(|event| match event {
            Event::Executed { instance, .. } => Some(*instance),
            _ => None,
        });
        if first != Some(id) {
            return;
        }
        let executed = self.entry.events().filter_map(|event| match event {
            Event::Executed { instance, payload, results, component, .. } => {
                Some((*instance, payload, results, component))
            }
            _ => None,
        });
        let executed: Vec<_> = executed.collect();
        let action = match executed.as_slice() {
            [] => return,
            [(id, payload, results, _)] => {
                format!("executes {id} ({}){}", short(payload), results_of(results))
            }
            [(.., component), ..] if component.len() == executed.len() => format!(
                "executes {} in this order, as one component",
                names(executed.iter().map(|(id, ..)| id))
            ),
            many => format!("executes {}", names(many.iter().map(|(id, ..)| id))),
        };
        self.add(action);
    }

    fn add_replies(&mut self) {
        let replies = self.entry.step.effects.iter();
        match replies.filter(|effect| matches!(effect, Effect::Reply(_))).count() {
            0 => {}
            1 => self.add("replies to the client".to_owned()),
            count => self.add(format!("replies to {}", counted(count, "client"))),
        }
    }
}

/// Returns whether a message is one of several replies that its receiver waits for.
fn is_one_of_several(kind: MessageKind) -> bool {
    matches!(
        kind,
        MessageKind::PreAcceptReply
            | MessageKind::AcceptReply
            | MessageKind::RecoverReply
            | MessageKind::ValidateReply
            | MessageKind::SealReply
            | MessageKind::CloseReply
    )
}

/// The longest sentence, in actions.
const ACTIONS_MAX: usize = 6;
