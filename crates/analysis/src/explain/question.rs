//! The questions, and the suggested question for an instance.

use std::fmt;

use crate::explain::evidence::Evidence;
use epaxos_observe::events::log::EntryId;
use epaxos_observe::view::View;
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::{InstanceId, MessageId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;

/// A question. Its text form is what a user types after `why`: `R0.0 dep=R4.0 @R1`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Question {
    /// The subject.
    pub about: About,
    /// The observer: the replica whose local state the answer uses. `None` means the best-informed
    /// replica.
    pub observer: Option<ReplicaId>,
}

/// The subject of a question.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum About {
    /// The suggested question for an instance: see [`Question::suggested`].
    Instance(InstanceId),
    /// Why an instance was decided on the fast path, on the slow path or by recovery, or why it is
    /// not decided yet.
    Path(InstanceId),
    /// Why the first instance depends on the second, or why it does not.
    Dependency(InstanceId, InstanceId),
    /// Why an instance has its `seq`.
    Seq(InstanceId),
    /// Why an instance is not executed, or when it was.
    Executed(InstanceId),
    /// Why the first instance is executed before the second, or after it.
    Before(InstanceId, InstanceId),
    /// Why an instance is in its ballot.
    Ballot(InstanceId),
    /// Why an instance is a no-op.
    Noop(InstanceId),
    /// What happened to a message.
    Message(MessageId),
    /// What happened in an entry of the event log.
    Entry(EntryId),
    /// Why a replica holds commands back, where it stands in a change of the members, or else why it is behind the others.
    Replica(ReplicaId),
}

impl Question {
    /// Returns a question with the best-informed replica as the observer.
    pub fn new(about: About) -> Self {
        Self { about, observer: None }
    }

    /// Returns the suggested question for an instance: why it is not executed, if it should be;
    /// otherwise why it is a no-op, or why it was decided on its path.
    pub fn suggested(view: &View, id: InstanceId, at: Option<ReplicaId>) -> Self {
        let evidence = Evidence::of(view);
        let about = |about| Self { about, observer: at };
        // The executions of another implementation are not visible.
        if view.config.external {
            return about(About::Path(id));
        }
        let Some((_, decided)) = evidence.decision(id) else {
            return about(if at.is_none() { About::Path(id) } else { About::Executed(id) });
        };
        let committed =
            |at| evidence.instance(at, id).is_some_and(|known| known.phase == Phase::Committed);
        let missing = match at {
            Some(at) => !evidence.is_executed(at, id),
            // Ignore replicas that are down or that have not learned the decision.
            None => {
                evidence.replicas().any(|at| evidence.replica(at).is_available() && committed(at))
            }
        };
        about(match decided.payload {
            _ if missing => About::Executed(id),
            Payload::Noop => About::Noop(id),
            Payload::Commands(_) => About::Path(id),
        })
    }

    /// Returns the questions about an instance that a user may ask, the suggested one first. If
    /// `observer` is `None`, the best-informed replica is the observer.
    pub fn all(view: &View, id: InstanceId, observer: Option<ReplicaId>) -> Vec<Self> {
        let evidence = Evidence::of(view);
        let mut subjects =
            vec![Self::suggested(view, id, observer).about, About::Path(id), About::Seq(id)];
        let replica = observer.unwrap_or_else(|| evidence.best_observer(id));
        if let Some(known) = evidence.instance(replica, id) {
            subjects.extend(known.attributes.deps.iter().map(|on| About::Dependency(id, on)));
        }
        subjects.push(About::Executed(id));
        if evidence.ballot(replica, id).is_some_and(|(ballot, _)| !ballot.is_initial()) {
            subjects.push(About::Ballot(id));
        }
        let mut questions: Vec<Self> = Vec::new();
        for question in subjects.into_iter().map(|about| Self { about, observer }) {
            if !questions.contains(&question) {
                questions.push(question);
            }
        }
        questions
    }

    /// Returns the observer that the question names, if any.
    pub(super) fn observer(&self) -> Option<ReplicaId> {
        match self.about {
            About::Replica(id) => Some(id),
            _ => self.observer,
        }
    }

    /// Returns the question about a replica that is up but has executed fewer instances than
    /// another replica, while no message is in flight. One that waits for a change of the members comes first.
    pub fn of_a_lagging_replica(view: &View) -> Option<Self> {
        let waits = |at: &ReplicaId| {
            let replica = view.replica(*at);
            replica.up && !replica.is_removed() && view.member_state(*at).is_some()
        };
        if let Some(at) = view.ids().find(waits) {
            return Some(Self::new(About::Replica(at)));
        }
        if !view.in_flight.is_empty() {
            return None;
        }
        let executed = |at: ReplicaId| view.replica(at).executed_total();
        let replicas = || view.replicas_in(view.epoch_number());
        let most = replicas().map(executed).max()?;
        let lags = |at: &ReplicaId| view.replica(*at).is_available() && executed(*at) < most;
        replicas().find(lags).map(|at| Self::new(About::Replica(at)))
    }

    /// Replaces [`About::Instance`] with the suggested question.
    pub(super) fn resolved(self, view: &View) -> Self {
        match self.about {
            About::Instance(id) if Evidence::of(view).exists(id.replica) => {
                Self::suggested(view, id, self.observer)
            }
            _ => self,
        }
    }

    /// Returns the instances that the question names.
    pub fn instances(&self) -> Vec<InstanceId> {
        match self.about {
            About::Instance(id)
            | About::Path(id)
            | About::Seq(id)
            | About::Executed(id)
            | About::Ballot(id)
            | About::Noop(id) => vec![id],
            About::Dependency(id, other) | About::Before(id, other) => vec![id, other],
            About::Message(_) | About::Entry(_) | About::Replica(_) => vec![],
        }
    }

    /// Returns the replicas that the question names, also as part of an instance or message name.
    pub fn replicas(&self) -> Vec<ReplicaId> {
        let rows = self.instances().into_iter().map(|id| id.replica);
        let sender = match self.about {
            About::Message(id) => Some(id.sender),
            About::Replica(id) => Some(id),
            _ => None,
        };
        rows.chain(sender).chain(self.observer).collect()
    }
}

impl fmt::Display for Question {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.about {
            About::Instance(id) => write!(f, "{id}"),
            About::Path(id) => write!(f, "{id} path"),
            About::Dependency(id, on) => write!(f, "{id} dep={on}"),
            About::Seq(id) => write!(f, "{id} seq"),
            About::Executed(id) => write!(f, "{id} executed"),
            About::Before(id, other) => write!(f, "{id} before={other}"),
            About::Ballot(id) => write!(f, "{id} ballot"),
            About::Noop(id) => write!(f, "{id} noop"),
            About::Message(id) => write!(f, "{id}"),
            About::Entry(id) => write!(f, "entry={id}"),
            About::Replica(id) => write!(f, "{id}"),
        }?;
        self.observer.map_or(Ok(()), |at| write!(f, " @{at}"))
    }
}
