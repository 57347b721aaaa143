//! The story of one instance: a short sentence for each turning point from its proposal to its execution.
//! It reads each step once and only appends, so a person can read it while the cluster runs.

mod rival;
mod stall;
mod wording;

use crate::explain::attempt::Reachability;
use crate::explain::evidence::Evidence;
use crate::explain::story::wording::{finding, name, named};
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::{Entry, EntryId};
use epaxos_observe::view::View;
use epaxos_protocol::event::{Cause, Event, StatusChange};
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;
use epaxos_protocol::terms::message::{Envelope, MessageKind};
use epaxos_protocol::terms::quorum::ReplicaSet;

/// What has happened to an instance so far.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Story {
    /// The instance.
    pub id: InstanceId,
    /// The command that its leader has proposed, in short.
    pub command: String,
    /// The instance that it conflicts with, if any.
    pub rival: Option<InstanceId>,
    /// The turning points, in order.
    pub lines: Vec<StoryLine>,
    /// Whether the instance has reached its end.
    pub is_over: bool,
    epoch: u64,
    payload: Payload,
    /// The first step that the story has not read.
    unread: EntryId,
    asked: ReplicaSet,
    replied: ReplicaSet,
    /// Whether the leader has changed its proposal for the slow path.
    has_merged: bool,
    progress: Progress,
}

/// One turning point.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct StoryLine {
    /// The sentence.
    pub text: String,
    /// Whether it says why the instance took its path.
    pub is_reason: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Progress {
    Undecided,
    Decided,
    /// It is a no-op. Its leader may still propose the command again.
    Replaced,
    /// Some replicas have executed it, at this place in the order.
    Executing {
        first: ReplicaId,
        executors: ReplicaSet,
        place: String,
    },
    Told,
}

impl Story {
    /// Returns the story of an instance so far. `None` if no replica has it in its log.
    pub fn of(view: &View, id: InstanceId) -> Option<Self> {
        let payload = view.best_known(id)?.payload.clone();
        let evidence = Evidence::of_instance(view, id);
        let firsts = evidence.replicas().filter_map(|at| evidence.entries(at, id).next());
        let mut story = Self {
            id,
            command: name(&payload, None),
            rival: None,
            lines: Vec::new(),
            is_over: false,
            epoch: evidence.epoch(),
            payload,
            unread: firsts.map(|entry| entry.id).min().unwrap_or(view.log.len()),
            asked: ReplicaSet::default(),
            replied: ReplicaSet::default(),
            has_merged: false,
            progress: Progress::Undecided,
        };
        story.follow(view);
        if story.lines.is_empty() {
            story.say("The monitor has not seen its first steps.".to_owned());
        }
        Some(story)
    }

    /// Reads the new steps of the same run. Begins again if a later epoch has taken the instance's name.
    pub fn follow(&mut self, view: &View) {
        let evidence = Evidence::of_instance(view, self.id);
        if evidence.epoch() > self.epoch
            && let Some(namesake) = Self::of(view, self.id)
        {
            *self = namesake;
        }
        let named_beside = self.rival;
        if self.progress == Progress::Undecided {
            self.rival = self.rival.or_else(|| rival::of(view, self.id));
        }
        self.unread = self.unread.max(view.log.truncated());
        while self.progress != Progress::Told
            && let Some(entry) = view.log.get(self.unread)
        {
            self.unread += 1;
            self.read(entry, evidence);
        }
        if self.awaited_executor(evidence).is_none() {
            self.tell_execution(view);
        }
        if self.rival != named_beside {
            self.command = name(&self.payload, self.rival.and_then(|rival| view.payload(rival)));
        }
        // Another implementation does not reveal its executions.
        let end = if view.config.external { Phase::Committed } else { Phase::Executed };
        self.is_over = match self.progress {
            Progress::Replaced | Progress::Told => true,
            Progress::Executing { .. } => false,
            Progress::Undecided | Progress::Decided => {
                view.best_known(self.id).is_none_or(|known| known.phase >= end)
            }
        };
    }

    /// Says what the instance waits for at present. `None` if its story is over.
    pub fn obstacle(&self, view: &View) -> Option<String> {
        let evidence = Evidence::of_instance(view, self.id);
        if let Progress::Executing { executors, .. } = self.progress {
            let reason = stall::unexecuted(evidence, self.id, self.awaited_executor(evidence)?);
            return Some(format!("{} executed it. {reason}", named(executors)));
        }
        (!self.is_over).then(|| match evidence.decision(self.id) {
            Some((at, _)) => stall::unexecuted(evidence, self.id, at),
            None => stall::undecided(evidence, self.id),
        })
    }

    /// Adds the turning points of a step.
    fn read(&mut self, entry: &Entry, evidence: Evidence<'_>) {
        let at = entry.step.replica;
        // A replica of an earlier epoch may mean another instance by this name.
        let membership = &evidence.replica(at).membership;
        if membership.is_member() && membership.number() < self.epoch {
            return;
        }
        if at == self.id.replica && self.progress == Progress::Undecided {
            self.read_leader(entry);
        }
        for event in entry.events() {
            let is_undecided = self.progress == Progress::Undecided;
            match event {
                Event::Proposed { instance, instead_of, .. } if *instead_of == Some(self.id) => {
                    self.say(format!("{at} proposed the command again, as {instance}."));
                    self.progress = Progress::Told;
                }
                _ if event.instance() != Some(self.id) => {}
                Event::Proposed { commands, instead_of, .. } if is_undecided => {
                    if let Some(first) = instead_of {
                        self.say(format!("This was a retry, since {first} became a no-op."));
                    }
                    self.payload = Payload::Commands(commands.clone());
                    self.command = name(&self.payload, None);
                }
                Event::Recovering { .. } if is_undecided => {
                    self.say(format!("{at} began a recovery: it asked what the others know."));
                }
                Event::Status(change) if is_undecided => self.read_change(at, change, evidence),
                Event::Executed { component, .. } => match &mut self.progress {
                    Progress::Undecided | Progress::Decided => {
                        let place = wording::place_in_order(evidence, at, component, self.rival)
                            .unwrap_or_default();
                        let executors = ReplicaSet::from_iter([at]);
                        self.progress = Progress::Executing { first: at, executors, place };
                    }
                    Progress::Executing { executors, .. } => {
                        executors.insert(at);
                        if executors.len() == evidence.0.replicas.len() {
                            self.tell_execution(evidence.0);
                        }
                    }
                    Progress::Replaced | Progress::Told => {}
                },
                _ => {}
            }
        }
    }

    /// Tells whom the leader asks, and whether it crashes. No event about the instance says so.
    fn read_leader(&mut self, entry: &Entry) {
        let id = self.id;
        let leader = id.replica;
        let is = |envelope: &Envelope, kind| {
            envelope.message.kind() == kind && envelope.message.instance() == id
        };
        match &entry.step.input {
            StepInput::Crash | StepInput::Panic(_) | StepInput::Wipe(_) => {
                self.say(format!("{leader} went down before it could commit."));
            }
            StepInput::Deliver(reply) if is(reply, MessageKind::PreAcceptReply) => {
                self.replied.insert(reply.id.sender);
            }
            _ => {}
        }
        let requests = entry.sent().filter(|request| is(request, MessageKind::PreAccept));
        let new = requests.map(|request| request.to).collect::<ReplicaSet>().without(self.asked);
        if new.is_empty() {
            return;
        }
        let silent = self.asked.without(self.replied);
        self.say(if silent.is_empty() {
            format!("{leader} asked {}.", named(new))
        } else {
            format!("Without a reply from {}, {leader} also asked {}.", named(silent), named(new))
        });
        self.asked = self.asked.iter().chain(new.iter()).collect();
    }

    fn read_change(&mut self, at: ReplicaId, change: &StatusChange, evidence: Evidence<'_>) {
        let is_noop = change.payload == Payload::Noop;
        match &change.cause {
            Cause::FastQuorum { equal } => {
                let others = named(equal.without(ReplicaSet::from_iter([at])));
                self.give_reason(format!("{others} agreed, so {at} committed it: fast path."));
            }
            Cause::SingleAcceptor { acceptor } => {
                self.give_reason(format!(
                    "{at} committed the only reply, {acceptor}'s: fast path."
                ));
            }
            Cause::SlowPath { votes, timed_out } => {
                let (reason, rival) =
                    wording::slow_path(evidence, self.id, votes, *timed_out, self.rival);
                self.rival = rival.or(self.rival);
                self.has_merged = change.before != change.after;
                self.give_reason(format!("{reason}: slow path."));
            }
            Cause::Recovery(rule) => {
                let choice = if is_noop { "proposed a no-op" } else { "kept the command" };
                self.give_reason(format!("{}, so {at} {choice}.", finding(*rule)));
            }
            Cause::SlowQuorum { .. } | Cause::RecoveryQuorum { .. } => {
                let value = match change.cause {
                    Cause::SlowQuorum { .. } if self.has_merged => "the merged replies",
                    _ if is_noop => "the no-op",
                    _ => "the command",
                };
                self.say(format!("A majority accepted {value}, so {at} committed it."));
            }
            Cause::BeyondCut => {
                self.give_reason("It lay beyond the cut of its epoch: a no-op.".to_owned());
            }
            Cause::Proposed
            | Cause::PreAccept { .. }
            | Cause::Accept { .. }
            | Cause::Committed { .. } => {}
        }
        if change.to.is_committed() {
            self.progress = if is_noop { Progress::Replaced } else { Progress::Decided };
        }
    }

    /// Returns a replica that the first executor reaches, and that has yet to follow it.
    fn awaited_executor(&self, evidence: Evidence<'_>) -> Option<ReplicaId> {
        let Progress::Executing { first, executors, .. } = self.progress else { return None };
        let is_behind = |at: &ReplicaId| {
            evidence.epoch() == self.epoch
                && evidence.replica(*at).is_available()
                && !executors.contains(*at)
                && !evidence.is_executed(*at, self.id)
        };
        Reachability::of(evidence, first).up.into_iter().find(is_behind)
    }

    /// Ends the story, if any replica has executed the instance.
    fn tell_execution(&mut self, view: &View) {
        let Progress::Executing { executors, place, .. } = &self.progress else { return };
        let who = if executors.len() == view.replicas.len() {
            "All".to_owned()
        } else {
            named(*executors)
        };
        self.say(format!("{who} executed it{place}."));
        self.progress = Progress::Told;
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
