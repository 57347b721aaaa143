//! Which known instances interfere with a command. All of this follows from the log.

use std::collections::BTreeSet;

use crate::image::{KeyImage, KeysImage};
use crate::replica::Options;
use crate::rules::{KnownInstances, Rules};
use crate::state::validity::{InvalidState, ensure};
use crate::store::index::ConflictIndex;
use crate::store::keys::{KeyAccess, KeyAccesses, KeyId, Keys};
use crate::terms::attributes::{Attributes, Dependencies};
use crate::terms::command::{Key, Payload, SCANS};
use crate::terms::id::InstanceId;
use crate::terms::instance::{Instance, Proposal};
use crate::terms::instance_space::Rows;
use crate::util::thresholds::Threshold;

/// Finds every recorded instance by its keys, until the replica forgets them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Conflicts {
    /// Assigns a number to each key. The index and the execution graph use these numbers.
    keys: Keys,
    index: ConflictIndex,
    /// The keys that each undecided instance accesses, if its commands are known.
    undecided: Rows<KeyAccesses>,
    /// Undecided instances in which the replica has voted for a no-op. Each one counts as
    /// interfering with every command, since the cluster may still decide its commands.
    undecided_noops: BTreeSet<InstanceId>,
    rules: &'static Rules,
}

impl Conflicts {
    pub(crate) fn new(options: &Options) -> Self {
        let replicas = options.quorums.replicas();
        Self {
            keys: Keys::default(),
            index: ConflictIndex::new(replicas),
            undecided: Rows::new(replicas),
            undecided_noops: BTreeSet::new(),
            rules: options.rules,
        }
    }

    /// Returns the attributes that the known instances give to a new one. The caller must
    /// [record](Self::record) the instance in the same step.
    pub(crate) fn attributes(
        &mut self,
        id: InstanceId,
        payload: &Payload,
        options: &Options,
    ) -> Attributes {
        let accesses = self.keys.declared_accesses(payload, self.rules.declares_branch);
        let Self { index, undecided_noops, .. } = self;
        let known = KnownInstances { replica: options.id, index, undecided_noops };
        let mut attributes = options.rules.attributes(&known, accesses.as_slice(), id.replica);
        if let Some(scans) = self.keys.scans().filter(|_| accesses.has_write()) {
            let of_scans = options.rules.attributes(&known, &[scans], id.replica);
            options.rules.orders_scans(&mut attributes.deps, &of_scans.deps);
        }
        self.undecided.insert(id, accesses);
        attributes
    }

    /// Returns whether an instance that has just received its [attributes](Self::attributes) has a scan.
    pub(crate) fn has_scan(&self, id: InstanceId) -> bool {
        matches!(self.undecided.get(id), Some(KeyAccesses::Scan(_)))
    }

    /// Records an instance after a change. `before` is its payload before the change, if it had
    /// one, and its `seq`.
    pub(crate) fn record(
        &mut self,
        id: InstanceId,
        instance: &Instance,
        before: Option<(Payload, u64)>,
    ) {
        let payload = instance.payload.as_ref().expect("every change sets the payload");
        let seq = instance.attributes.seq;
        let accesses = self.undecided.get_or_insert_with(id, || {
            self.keys.declared_accesses(payload, self.rules.declares_branch)
        });
        // An equal payload at another address only repeats work, with the same result.
        let is_replaced = before.as_ref().is_some_and(|(known, _)| !known.ptr_eq(payload));
        if is_replaced {
            *accesses = self.keys.declared_accesses(payload, self.rules.declares_branch);
        }
        if is_replaced || before.is_none_or(|(_, known)| known != seq) {
            self.index.record(id, accesses.as_slice(), seq);
        }
        if *payload == Payload::Noop && !instance.phase.is_committed() {
            self.undecided_noops.insert(id);
        } else {
            self.undecided_noops.remove(&id);
        }
    }

    /// Returns the keys of a recorded instance that is decided, for its execution.
    pub(crate) fn take_decided(&mut self, id: InstanceId) -> KeyAccesses {
        self.undecided.remove(id).expect("the decision is recorded first")
    }

    /// Records a proposal that becomes the payload of its instance for a validation.
    pub(crate) fn record_validated(&mut self, id: InstanceId, proposal: &Proposal) {
        let accesses = self.index_proposal(id, proposal);
        self.undecided.insert(id, accesses);
    }

    /// Lets the index find an instance by the keys of its leader's proposal, and returns these.
    pub(crate) fn index_proposal(&mut self, id: InstanceId, proposal: &Proposal) -> KeyAccesses {
        let accesses = self.keys.declared_accesses(&proposal.payload, self.rules.declares_branch);
        self.index.record(id, accesses.as_slice(), proposal.attributes.seq);
        accesses
    }

    /// Returns prefixes that contain every known instance that interferes with a payload.
    pub(crate) fn interfering(&self, payload: &Payload) -> Dependencies {
        if payload.has_scan() {
            return Dependencies::from_prefixes(|_| u64::MAX, self.undecided.rows());
        }
        let mut deps =
            self.index.interfering(self.keys.known_accesses(payload).as_slice(), None).deps;
        let scans = self.keys.scans().filter(|_| payload.has_write());
        deps.merge(&self.index.interfering(scans.as_slice(), None).deps);
        deps
    }

    /// Returns whether an access interferes with a known instance that is not in `old`. Scans do not count.
    pub(crate) fn interferes_beyond(&self, key: &Key, write: bool, old: &Dependencies) -> bool {
        self.keys.get(key).is_some_and(|key| self.index.has_beyond(KeyAccess { key, write }, old))
    }

    /// Prepares the lookups of these keys.
    pub(crate) fn prefetch(&self, keys: &[&Key]) {
        self.keys.prefetch_ids(keys, |key| self.index.prefetch_writes(key));
    }

    /// Returns the number of known keys.
    pub(crate) fn key_count(&self) -> usize {
        self.keys.len()
    }

    /// Forgets the keys that only `truncated` instances access, if there may be many such keys, and
    /// returns them. Checking this for each truncated command would cost a lookup of its key.
    pub(crate) fn forget_keys(&mut self, truncated: &Dependencies, options: &Options) -> &[KeyId] {
        if !self.keys.has_grown(options.thresholds[Threshold::KeyGrowth], options.retention.retain)
        {
            return &[];
        }
        self.keys.free_unused(|key| !self.index.forget(key, truncated))
    }

    /// Checks that a new command would find an instance of the log.
    pub(crate) fn check(&self, id: InstanceId, instance: &Instance) -> Result<(), InvalidState> {
        let is_decided = instance.phase.is_committed();
        // Only an undecided no-op interferes with every command.
        if instance.payload == Some(Payload::Noop) {
            let is_listed = self.undecided_noops.contains(&id);
            ensure!(is_decided != is_listed, "`undecided_noops` is wrong about {id}");
        }
        // The index must also find the leader's proposal, even after a decision for a no-op.
        let keeps_proposal = !is_decided || self.rules.indexes_proposals_at_restart();
        let initial = if keeps_proposal { instance.initial.as_ref() } else { None };
        let payload = instance.payload.as_ref();
        let initial = initial.map(|initial| &initial.payload).filter(|it| Some(*it) != payload);
        let payloads = [payload, initial].into_iter().flatten();
        let scan = payloads.clone().any(Payload::has_scan).then_some((&SCANS, true));
        let accesses = payloads.flat_map(Payload::accesses).chain(scan);
        for (key, _) in accesses.filter(|(_, is_write)| *is_write) {
            let key = self.keys.get(key);
            let is_indexed = key.is_some_and(|key| self.index.has_write(id, key));
            ensure!(is_indexed, "{id} is missing from the conflict index");
        }
        Ok(())
    }

    pub(crate) fn image(&self) -> KeysImage {
        let known = self.keys.sorted().map(|(key, id)| KeyImage {
            key: key.clone(),
            number: id.index(),
            writes: self.index.last_accesses(KeyAccess { key: id, write: true }),
            reads: self.index.last_accesses(KeyAccess { key: id, write: false }),
        });
        let (free, left) = self.keys.free_and_left();
        KeysImage { known: known.collect(), free, left }
    }

    /// Gives the keys the numbers that they have in an image. No instance may be recorded yet.
    pub(crate) fn restore_keys(&mut self, image: &KeysImage) -> Result<(), InvalidState> {
        let numbers = image.known.iter().map(|known| (known.key.clone(), known.number));
        let keys = Keys::numbered(numbers, &image.free, image.left);
        self.keys = keys.ok_or(InvalidState("the numbers of the keys have gaps".into()))?;
        Ok(())
    }

    /// Replaces the index by that of an image, which also contains truncated instances.
    pub(crate) fn restore_index(&mut self, image: &KeysImage) {
        self.index = ConflictIndex::new(self.undecided.rows());
        for KeyImage { number, writes, reads, .. } in &image.known {
            for (write, accesses) in [(true, writes), (false, reads)] {
                let access = [KeyAccess { key: KeyId::from_index(*number), write }];
                for (id, seq) in accesses {
                    self.index.record(*id, &access, *seq);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::terms::command::{Command, Operation, RequestId};
    use crate::terms::id::ReplicaId;
    use crate::terms::instance::Path;

    #[test]
    fn the_index_must_have_the_proposal_of_a_decided_no_op() {
        let id = InstanceId::new(ReplicaId(0), 0);
        let request = RequestId::named("ann", 1);
        let payload = Payload::one(Command { request, operation: Operation::put("x", "1") });
        let proposal = Proposal { payload, attributes: Attributes::FIRST };
        let mut instance = Instance::new(id);
        instance.pre_accept(proposal.clone(), Attributes::FIRST);
        instance.commit(Payload::Noop, Attributes::default(), Path::Recovery);

        let mut conflicts = Conflicts::new(&Options::textbook(ReplicaId(2), 5));
        conflicts.record(id, &instance, None);
        let violation = conflicts.check(id, &instance).unwrap_err();
        assert_eq!(violation.0, "R0.0 is missing from the conflict index");
        conflicts.index_proposal(id, &proposal);
        conflicts.check(id, &instance).unwrap();
    }
}
