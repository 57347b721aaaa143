//! Converts a replica in a change to its [image](crate::image), and back.

use crate::image::{ChangeAttempt, ChangeImage, ChangeStage, LaterEpoch, ReplicaImage};
use crate::membership::Participant;
use crate::replica::{Budget, Options, Replica};
use crate::state::validity::{ClusterRange, InvalidState, ensure};
use crate::store::kv::Store;
use crate::terms::command::StateMachine;
use crate::terms::time::Time;

impl<M: StateMachine> Participant<M> {
    pub(crate) fn image(&self) -> ReplicaImage {
        ReplicaImage {
            change: (self.change != ChangeImage::default()).then(|| Box::new(self.change.clone())),
            learner: self.learner().and_then(|learner| learner.image().running),
            ..self.replica.image()
        }
    }

    pub(crate) fn from_image(
        options: Options,
        mut image: ReplicaImage,
    ) -> Result<Self, InvalidState> {
        let (change, running) = (*image.change.take().unwrap_or_default(), image.learner.take());
        let mut this = Self { change, ..Self::new(Replica::from_image(options, image)?) };
        ensure!(this.is_possible(), "the membership change is impossible");
        if let Some((epoch, running)) = this.later().zip(running) {
            let empty = this.replica.learner(Time::default(), epoch);
            let image = ReplicaImage { running: Some(running), ..empty.image() };
            let learner = Replica::from_image(empty.options().clone(), image)?;
            ensure!(learner.missing().is_some(), "the replica of the later epoch fetches nothing");
            this.learner = Some(Box::new(learner));
        }
        Ok(this)
    }

    fn is_possible(&self) -> bool {
        let (own, valid) = (self.membership(), self.replica.range());
        let is_attempt = |ChangeAttempt { ballot, replied, stage }: &ChangeAttempt| {
            let has_valid_stage = match stage {
                ChangeStage::Sealing { cut, vote } => {
                    valid.prefixes(cut) && vote.iter().all(|(_, next)| valid.successor(own, next))
                }
                ChangeStage::Closing(next) => valid.successor(own, next),
            };
            has_valid_stage
                && valid.replicas(*replied)
                && own.seal.iter().any(|it| it.promised == *ballot)
        };
        let is_later = |LaterEpoch { epoch, from, started, .. }: &LaterEpoch| {
            epoch.is_valid()
                && epoch.number > own.number()
                && epoch.names(self.replica.id(), own.incarnation)
                && self.replica.options().permits_size(epoch.members.len())
                && ClusterRange(epoch.members.len()).replicas(*started)
                && ClusterRange(epoch.members.len()).replica(*from)
                && *from != self.replica.id()
        };
        let previous = ClusterRange(own.epoch.as_ref().map_or(0, |epoch| epoch.previous_size));
        self.change.attempt.iter().all(is_attempt)
            && self.change.later.iter().all(is_later)
            && self.change.previous.iter().all(|commit| previous.decision(commit))
    }
}

impl Participant<Store> {
    /// Pays for all that a crash loses.
    pub(crate) fn volatile_fits_in(&self, budget: &mut Budget) -> bool {
        let mut previous = self.change.previous.iter().map(|commit| &commit.payload);
        self.replica.volatile_fits_in(budget)
            && self.learner().is_none_or(|learner| learner.volatile_fits_in(budget))
            && previous.all(|payload| budget.take(4 + payload.commands().len(), payload.bytes()))
    }
}
