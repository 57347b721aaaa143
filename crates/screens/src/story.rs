//! The story of one instance: a short sentence for each turning point from its proposal to its execution.
//! A sentence does not change once it is true, so a person can read it while the cluster runs.

pub mod rival;
pub mod stall;

use crate::text;
use epaxos_core::observe::cluster_event::Effect;
use epaxos_core::observe::log::{Entry, EntryId};
use epaxos_core::observe::view::View;
use epaxos_protocol::attributes::Attributes;
use epaxos_protocol::command::{Command, Payload};
use epaxos_protocol::event::{Cause, Event, StatusChange};
use epaxos_protocol::id::{InstanceId, ReplicaId};
use epaxos_protocol::instance::Phase;
use epaxos_protocol::message::MessageKind;
use epaxos_protocol::quorum::ReplicaSet;

/// What has happened to an instance so far.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Story {
    pub id: InstanceId,
    /// The command that its leader has proposed, in short.
    pub command: String,
    /// The instance that it conflicts with, if any.
    pub rival: Option<InstanceId>,
    pub lines: Vec<StoryLine>,
    /// Whether no further sentence will come.
    pub is_over: bool,
}

/// One turning point.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoryLine {
    pub text: String,
    /// Whether it says why the instance took its path, or why it waits. Such a line is the last to lose its room.
    pub is_reason: bool,
}

impl Story {
    /// Returns the story of an instance. `None` if no replica has it in its log. A `rival` that the
    /// user has seen already stays, unless no reply turns out to name it.
    pub fn of(view: &View, id: InstanceId, rival: Option<InstanceId>) -> Option<Self> {
        let best = view.best_known(id)?;
        // Another implementation does not reveal its executions.
        let end = if view.config.external { Phase::Committed } else { Phase::Executed };
        let mut story = Self {
            id,
            command: name(best.payload.commands()),
            rival: rival.or_else(|| rival::of(view, id)),
            lines: Vec::new(),
            is_over: best.phase >= end,
        };
        let mut steps = steps(view, id).into_iter().filter_map(|step| view.log.get(step));
        // The first execution ends the story.
        steps.any(|entry| story.read(entry, view));
        if !best.phase.is_committed() {
            story.add_fall_of_leader(view);
        }
        if story.lines.is_empty() {
            story.say(format!("It is {}. The monitor has not seen its steps.", best.phase));
        }
        Some(story)
    }

    /// Adds the turning points of a step. Returns whether it executes the instance.
    fn read(&mut self, entry: &Entry, view: &View) -> bool {
        let at = entry.step.replica;
        let mut is_executed = false;
        for event in entry.events() {
            match event {
                Event::Proposed { instance, commands, .. } if *instance == self.id => {
                    self.command = name(commands);
                    self.say(format!("{at} asked {}.", named(asked(entry, self.id))));
                }
                Event::Proposed { instance, instead_of, .. } if *instead_of == Some(self.id) => {
                    self.say(format!("{at} proposed the command again, as {instance}."));
                }
                Event::Recovering { instance, .. } if *instance == self.id => {
                    self.add_fall_of_leader(view);
                    self.say(format!("{at} began a recovery: it asked what the others know."));
                }
                Event::Status(change) if change.instance == self.id => {
                    self.change(at, change, view);
                }
                Event::Executed { instance, payload, order, .. } if *instance == self.id => {
                    self.say(self.execution(at, payload, *order, view));
                    is_executed = true;
                }
                _ => {}
            }
        }
        is_executed
    }

    fn change(&mut self, at: ReplicaId, change: &StatusChange, view: &View) {
        match &change.cause {
            Cause::FastQuorum { equal } => {
                let others = named(equal.iter().filter(|it| *it != at).collect());
                self.give_reason(format!("{others} agreed, so {at} committed it: fast path."));
            }
            Cause::SingleAcceptor { acceptor } => {
                self.give_reason(format!(
                    "{at} committed the only reply, {acceptor}'s: fast path."
                ));
            }
            Cause::SlowPath { votes, timed_out } => {
                let reason = self.slow_path(votes, *timed_out, view);
                self.give_reason(format!("{reason}: slow path."));
            }
            Cause::SlowQuorum { .. } => {
                self.say(format!("A majority accepted the merged replies, so {at} committed it."));
            }
            Cause::Recovery(_) if change.payload == Payload::Noop => {
                self.give_reason(format!(
                    "It cannot have been committed, so {at} proposed a no-op."
                ));
            }
            Cause::Recovery(_) => {
                self.give_reason(format!("It may have been committed, so {at} kept the command."));
            }
            Cause::RecoveryQuorum { .. } => {
                self.say(format!("A majority accepted that, so {at} committed it."));
            }
            Cause::BeyondCut => {
                self.give_reason("It lies beyond the cut of its epoch: a no-op.".to_owned());
            }
            Cause::Proposed
            | Cause::PreAccept { .. }
            | Cause::Accept { .. }
            | Cause::Committed { .. } => {}
        }
    }

    /// Says why the leader has given up the fast path. Its own vote comes first.
    fn slow_path(
        &mut self,
        votes: &[(ReplicaId, Attributes)],
        timed_out: bool,
        view: &View,
    ) -> String {
        let Some((_, proposal)) = votes.first() else {
            return "No message shows the reason".to_owned();
        };
        let differing: Vec<_> = votes.iter().filter(|(_, vote)| vote != proposal).collect();
        let Some((first, _)) = differing.first() else {
            let reason = if timed_out {
                "No fast quorum replied in time"
            } else {
                "Too few replicas answer for a fast quorum"
            };
            return reason.to_owned();
        };
        let naming = |rival| {
            differing.iter().find(|(_, it)| it.deps.contains(rival)).map(|(at, _)| (*at, rival))
        };
        let any =
            || differing.iter().find_map(|(at, it)| Some((*at, rival::in_reply(proposal, it)?)));
        let Some((acceptor, rival)) = self.rival.and_then(naming).or_else(any) else {
            return format!("{first} replied with a higher seq");
        };
        self.rival = Some(rival);
        let replies = match differing.len() {
            1 => "so its reply differs".to_owned(),
            count => format!("and {count} replies differ"),
        };
        match view.payload(rival).filter(|it| **it != Payload::Noop) {
            Some(known) => {
                format!("{acceptor} knew a conflict, {}, {replies}", name(known.commands()))
            }
            None => format!("{acceptor} added the dependency {rival}, {replies}"),
        }
    }

    /// Describes the execution at this position of a replica's order.
    fn execution(&self, at: ReplicaId, payload: &Payload, order: u64, view: &View) -> String {
        if *payload == Payload::Noop {
            return format!("{at} skipped the no-op: this instance has no effect.");
        }
        let known = |id| view.replica(at).instance(id);
        let is_dependency =
            |id: &_| known(self.id).is_some_and(|it| it.attributes.deps.contains(*id));
        let rival = self.rival.filter(is_dependency).and_then(known);
        match rival.filter(|it| it.phase.is_committed() && it.payload != Payload::Noop) {
            Some(rival) if rival.order.is_some_and(|it| it < order) => {
                format!("{at} executed it after {}.", name(rival.payload.commands()))
            }
            Some(rival) => {
                format!(
                    "{at} executed it before {}: in a cycle, seq decides.",
                    name(rival.payload.commands())
                )
            }
            None => format!("{at} executed it."),
        }
    }

    /// A crash concerns no instance, so the steps of the instance lack it.
    fn add_fall_of_leader(&mut self, view: &View) {
        let id = self.id.replica;
        let leader = view.replica(id);
        let is_open = leader.instance(self.id).is_some_and(|it| !it.phase.is_committed());
        if is_open && !leader.is_available() {
            self.say(format!("{id} went down before it could commit."));
        }
    }

    fn say(&mut self, text: String) {
        self.add(StoryLine { text, is_reason: false });
    }

    fn give_reason(&mut self, text: String) {
        self.add(StoryLine { text, is_reason: true });
    }

    /// A repeated attempt is no turning point.
    fn add(&mut self, line: StoryLine) {
        if !self.lines.contains(&line) {
            self.lines.push(line);
        }
    }
}

/// Returns the steps of all replicas that concern an instance, in order.
fn steps(view: &View, id: InstanceId) -> Vec<EntryId> {
    let epoch = view.epoch_of(id);
    let replicas = view.replicas.iter().filter(|it| Some(it.membership.number()) == epoch);
    let histories = replicas.filter_map(|it| it.history.get(id));
    let mut steps: Vec<EntryId> = histories.flatten().copied().collect();
    steps.sort_unstable();
    steps
}

/// Returns the receivers of the PreAccepts that a step sends for an instance.
fn asked(entry: &Entry, id: InstanceId) -> ReplicaSet {
    let receiver = |effect: &Effect| match effect {
        Effect::Send(it) if it.message.kind() == MessageKind::PreAccept => {
            (it.message.instance() == id).then_some(it.to)
        }
        _ => None,
    };
    entry.step.effects.iter().filter_map(receiver).collect()
}

/// Returns the first command, and the number of further ones.
pub fn name(commands: &[Command]) -> String {
    let Some(first) = commands.first() else { return Payload::Noop.to_string() };
    // A value can have a megabyte.
    let first = if first.operation.size() > BYTES_MAX {
        format!("{} {}", text::verb(&first.operation), text::cut(first.operation.key(), NAME_MAX))
    } else {
        first.to_string()
    };
    let more = if commands.len() > 1 { format!(" +{}", commands.len() - 1) } else { String::new() };
    text::cut(&first, NAME_MAX) + &more
}

/// Names a few replicas, or counts them.
fn named(replicas: ReplicaSet) -> String {
    match replicas.iter().collect::<Vec<_>>()[..] {
        [] => "the others".to_owned(),
        [only] => only.to_string(),
        [one, other] => format!("{one} and {other}"),
        ref several => format!("{} others", several.len()),
    }
}

/// The most columns of a command.
const NAME_MAX: usize = 20;

/// The size of a command from which only its verb and its key are formatted.
const BYTES_MAX: usize = 1_000;
