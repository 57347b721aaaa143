//! The instances that a replica is trying to decide, as their leader or in a recovery.

use std::collections::{BTreeMap, BTreeSet};

use crate::event::{Timer, TimerKind};
use crate::image::{AttemptImage, StageImage};
use crate::rules::recovery::Validation;
use crate::state::durable::Durable;
use crate::state::validity::{InvalidState, ensure};
use crate::terms::id::{Ballot, InstanceId, ReplicaId};
use crate::terms::instance::Phase;
use crate::terms::instance_space::Rows;
use crate::terms::message::RecoverReply;
use crate::terms::quorum::{PreAcceptTally, ReplicaSet};
use crate::terms::time::Time;

/// The attempts of a replica. Each has exactly one timer. A crash loses them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Attempts {
    all: Rows<Attempt>,
    timers: BTreeSet<(Time, Timer)>,
    /// The attempts in the stages [`Stage::Validating`] and [`Stage::Waiting`].
    validating: BTreeSet<InstanceId>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Attempt {
    ballot: Ballot,
    stage: Stage,
    /// How often the replica has repeated or postponed the request of this stage.
    resends: u32,
    timer: (Time, Timer),
}

/// The stage of an attempt, with the replies so far.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Stage {
    /// Waits for replies to PreAccept.
    PreAccepting(PreAcceptTally),
    /// Waits for votes on the value in Accept.
    Accepting {
        /// The replicas that were asked to vote.
        asked: ReplicaSet,
        /// The replicas that have voted, including this one.
        voters: ReplicaSet,
    },
    /// Waits for replicas to join the ballot. Maps each one that has joined, including this one, to
    /// its reply.
    Recovering(BTreeMap<ReplicaId, RecoverReply>),
    /// Waits for the conflicts that the recovery quorum knows.
    Validating(Validation),
    /// Waits for the decisions of these conflicts.
    Waiting(Validation),
}

impl Attempts {
    pub(crate) fn new(replicas: usize) -> Self {
        Self { all: Rows::new(replicas), timers: BTreeSet::new(), validating: BTreeSet::new() }
    }

    /// Begins an attempt, or a stage of it. Its request is repeated at the time `due`.
    pub(crate) fn begin(&mut self, id: InstanceId, ballot: Ballot, stage: Stage, due: Time) {
        let timer = (due, Timer { instance: id, kind: TimerKind::Resend });
        self.insert(id, Attempt { ballot, stage, resends: 0, timer });
    }

    /// Moves an attempt to its next stage, in the same ballot. Returns the ballot.
    pub(crate) fn enter(&mut self, id: InstanceId, stage: Stage, due: Time) -> Ballot {
        let ballot = self.all[id].ballot;
        self.begin(id, ballot, stage, due);
        ballot
    }

    /// Ends the attempt for an instance, if there is one.
    pub(crate) fn end(&mut self, id: InstanceId) {
        if let Some(attempt) = self.all.remove(id) {
            self.timers.remove(&attempt.timer);
            self.validating.remove(&id);
        }
    }

    /// Returns the ballot of the attempt for an instance.
    pub(crate) fn ballot(&self, id: InstanceId) -> Option<Ballot> {
        self.all.get(id).map(|attempt| attempt.ballot)
    }

    /// Returns the stage of the attempt for an instance.
    pub(crate) fn stage(&self, id: InstanceId) -> Option<&Stage> {
        self.all.get(id).map(|attempt| &attempt.stage)
    }

    /// Returns the ballot and the replies of an attempt that waits for replies to PreAccept.
    pub(crate) fn tally(&mut self, id: InstanceId) -> Option<(Ballot, &mut PreAcceptTally)> {
        let Attempt { ballot, stage, .. } = self.all.get_mut(id)?;
        let Stage::PreAccepting(tally) = stage else { return None };
        Some((*ballot, tally))
    }

    /// Returns the voters of an attempt that waits for votes.
    pub(crate) fn voters(&mut self, id: InstanceId) -> Option<&mut ReplicaSet> {
        let Stage::Accepting { voters, .. } = &mut self.all.get_mut(id)?.stage else { return None };
        Some(voters)
    }

    /// Returns the replies of an attempt that waits for replicas to join its ballot.
    pub(crate) fn joined(
        &mut self,
        id: InstanceId,
    ) -> Option<&mut BTreeMap<ReplicaId, RecoverReply>> {
        let Stage::Recovering(replies) = &mut self.all.get_mut(id)?.stage else { return None };
        Some(replies)
    }

    /// Returns the validation of an attempt that validates, or waits for its conflicts.
    pub(crate) fn validation(&mut self, id: InstanceId) -> Option<&mut Validation> {
        match &mut self.all.get_mut(id)?.stage {
            Stage::Validating(validation) | Stage::Waiting(validation) => Some(validation),
            Stage::PreAccepting(_) | Stage::Accepting { .. } | Stage::Recovering(_) => None,
        }
    }

    /// Returns the instances of all attempts.
    pub(crate) fn instances(&self) -> Vec<InstanceId> {
        self.all.iter().map(|(id, _)| id).collect()
    }

    /// Returns the attempts that depend on the decisions of other instances.
    pub(crate) fn validating(&self) -> &BTreeSet<InstanceId> {
        &self.validating
    }

    /// Whether a recovery has not found its value yet.
    pub(crate) fn is_recovering(&self) -> bool {
        self.all.iter().any(|(_, attempt)| attempt.stage.is_recovery())
    }

    pub(crate) fn len(&self) -> usize {
        self.all.len()
    }

    /// Returns the replicas that have not replied to the current request. `others` are all peers.
    pub(crate) fn unanswered(&self, id: InstanceId, others: ReplicaSet) -> ReplicaSet {
        match &self.all[id].stage {
            Stage::PreAccepting(tally) => tally.outstanding(),
            Stage::Accepting { asked, voters } => asked.without(*voters),
            Stage::Recovering(replies) => others.without(replies.keys().copied().collect()),
            // The members of Q reply to Validate, and the others to Recover.
            Stage::Validating(it) | Stage::Waiting(it) => {
                others.without(it.answered).without(it.late.keys().copied().collect())
            }
        }
    }

    /// Extends the current request to all `others` that have not replied, and returns them.
    pub(crate) fn ask_all(&mut self, id: InstanceId, others: ReplicaSet) -> ReplicaSet {
        match &mut self.attempt(id).stage {
            Stage::PreAccepting(tally) => {
                others.without(tally.voters()).iter().for_each(|peer| tally.ask(peer));
            }
            Stage::Accepting { asked, voters } => {
                *asked = asked.iter().chain(others.without(*voters).iter()).collect();
            }
            Stage::Recovering(_) | Stage::Validating(_) | Stage::Waiting(_) => {}
        }
        self.unanswered(id, others)
    }

    /// Returns the timer that is due first.
    pub(crate) fn next_timer(&self) -> Option<(Time, Timer)> {
        self.timers.first().copied()
    }

    /// Waits for a fast quorum until `due`. A later call does not extend the wait.
    pub(crate) fn await_fast_quorum(&mut self, id: InstanceId, due: Time) {
        if self.all[id].timer.1.kind != TimerKind::FastPath {
            self.set_timer(id, due, TimerKind::FastPath);
        }
    }

    /// Counts a repetition of the current request, and returns the count.
    pub(crate) fn count_resend(&mut self, id: InstanceId) -> u32 {
        let attempt = self.attempt(id);
        attempt.resends += 1;
        attempt.resends
    }

    /// Sets the time of the next repetition.
    pub(crate) fn resend_at(&mut self, id: InstanceId, due: Time) {
        self.set_timer(id, due, TimerKind::Resend);
    }

    /// Checks that each attempt matches its instance in the log, and has its timer.
    pub(crate) fn check(&self, durable: &Durable) -> Result<(), InvalidState> {
        for (id, Attempt { ballot, stage, timer, .. }) in self.all.iter() {
            let instance = durable.instances.get(id).expect("the attempt recorded it");
            let expected = match stage {
                Stage::PreAccepting(_) => instance.phase == Phase::PreAccepted,
                Stage::Accepting { .. } => instance.phase == Phase::Accepted,
                Stage::Recovering(_) | Stage::Validating(_) | Stage::Waiting(_) => {
                    !instance.phase.is_committed() && !instance.ballot.is_initial()
                }
            };
            ensure!(expected, "the attempt for {id} does not match its phase");
            ensure!(instance.ballot == *ballot, "the attempt for {id} is not in the joined ballot");
            ensure!(self.timers.contains(timer), "the attempt for {id} has no timer");
        }
        ensure!(self.timers.len() == self.all.len(), "a timer belongs to no request");
        let validating = self.all.iter().filter(|(_, attempt)| attempt.stage.is_validation());
        let validating = validating.map(|(id, _)| id);
        ensure!(validating.eq(self.validating.iter().copied()), "`validating` is wrong");
        Ok(())
    }

    pub(crate) fn images(&self) -> Vec<AttemptImage> {
        let images = self.all.iter().map(|(instance, attempt)| {
            let Attempt { ballot: _, stage, resends, timer: (due, timer) } = attempt.clone();
            AttemptImage { instance, stage: stage.into(), resends, due, timer: timer.kind }
        });
        images.collect()
    }

    /// Adds the attempts with these images, in the ballots that the replica has joined.
    pub(crate) fn restore(&mut self, images: Vec<AttemptImage>, durable: &Durable) {
        for AttemptImage { instance, stage, resends, due, timer } in images {
            let ballot = durable.instances[instance].ballot;
            let timer = (due, Timer { instance, kind: timer });
            self.insert(instance, Attempt { ballot, stage: stage.into(), resends, timer });
        }
    }

    fn attempt(&mut self, id: InstanceId) -> &mut Attempt {
        self.all.get_mut(id).expect("the instance has an attempt")
    }

    fn insert(&mut self, id: InstanceId, attempt: Attempt) {
        if attempt.stage.is_validation() {
            self.validating.insert(id);
        } else {
            self.validating.remove(&id);
        }
        let timer = attempt.timer;
        if let Some(replaced) = self.all.insert(id, attempt) {
            self.timers.remove(&replaced.timer);
        }
        self.timers.insert(timer);
    }

    fn set_timer(&mut self, id: InstanceId, due: Time, kind: TimerKind) {
        let timer = (due, Timer { instance: id, kind });
        let replaced = std::mem::replace(&mut self.attempt(id).timer, timer);
        self.timers.remove(&replaced);
        self.timers.insert(timer);
    }
}

impl Stage {
    /// Whether the attempt is a recovery that has not found its value yet.
    pub(crate) fn is_recovery(&self) -> bool {
        matches!(self, Self::Recovering(_)) || self.is_validation()
    }

    fn is_validation(&self) -> bool {
        matches!(self, Self::Validating(_) | Self::Waiting(_))
    }
}

impl From<Stage> for StageImage {
    fn from(stage: Stage) -> Self {
        match stage {
            Stage::PreAccepting(tally) => {
                Self::PreAccepting { asked: tally.asked(), votes: tally.votes().to_vec() }
            }
            Stage::Accepting { asked, voters } => Self::Accepting { asked, voters },
            Stage::Recovering(replies) => Self::Recovering(replies),
            Stage::Validating(validation) => Self::Validating(validation),
            Stage::Waiting(validation) => Self::Waiting(validation),
        }
    }
}

impl From<StageImage> for Stage {
    fn from(image: StageImage) -> Self {
        match image {
            StageImage::PreAccepting { asked, votes } => {
                let mut tally = PreAcceptTally::new(votes[0].0, votes[0].1);
                asked.iter().for_each(|replica| tally.ask(replica));
                for (replica, attributes) in &votes[1..] {
                    tally.record(*replica, *attributes);
                }
                Self::PreAccepting(tally)
            }
            StageImage::Accepting { asked, voters } => Self::Accepting { asked, voters },
            StageImage::Recovering(replies) => Self::Recovering(replies),
            StageImage::Validating(validation) => Self::Validating(validation),
            StageImage::Waiting(validation) => Self::Waiting(validation),
        }
    }
}
