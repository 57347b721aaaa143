//! Converts a replica to its [image](crate::image), and back.

mod check;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::command::StateMachine;
use crate::durable::Durable;
use crate::event::{Timer, TimerKind};
use crate::id::ReplicaId;
use crate::image::{
    AttemptImage, FetchImage, IncomingImage, KeyImage, KeysImage, OutgoingImage, PeerImage,
    RecoveryImage, ReplicaImage, RunningImage, StageImage, StoreImage,
};
use crate::index::ConflictIndex;
use crate::journal::{LogProgress, StoredContents};
use crate::keys::{KeyAccess, KeyId, Keys};
use crate::quorum::{CLUSTER_SIZES, PreAcceptTally};
use crate::replica::catch_up::Fetching;
use crate::replica::lagging::PendingTruncation;
use crate::replica::recovery::RecoveryTimer;
use crate::replica::requests::Requests;
use crate::replica::silent::Silence;
use crate::replica::snapshot::{IncomingSnapshot, OutgoingSnapshot};
use crate::replica::{Attempt, DurableStore, Options, Replica, Stage, StoredState};
use crate::round_trips::RoundTrips;
use crate::validity::{ClusterRange, InvalidState, ensure};

/// The state that survives a crash: the log, and possibly the store.
type Survivors<M> = (Durable, Option<DurableStore<M>>);

impl ReplicaImage {
    /// Returns the image of a replica that is down.
    pub(crate) fn of(durable: &Durable, store: Option<StoreImage>) -> Self {
        let instances = durable.instances.iter().map(|(id, it)| (id, it.clone())).collect();
        Self { progress: LogProgress::at_end(durable), instances, store, running: None }
    }

    /// Returns what a crash leaves of the replica `own`.
    pub(crate) fn into_survivors<M: StateMachine>(
        self,
        own: ReplicaId,
    ) -> Result<Survivors<M>, InvalidState> {
        let Self { progress, instances, store, running: _ } = self;
        let (replicas, reserved) = (progress.executed_by.len(), progress.reserved);
        ensure!(CLUSTER_SIZES.contains(&replicas), "no cluster has {replicas} replicas");
        ensure!(store.iter().all(|it| it.replica == own), "the store is not that of {own}");
        let mut durable = Durable::new(replicas);
        progress.store_in(&mut durable);
        for (id, instance) in instances {
            ensure!(ClusterRange(replicas).id(id), "the cluster has no instance {id}");
            durable.instances.insert(id, instance);
        }
        let store = store.map(DurableStore::from_image).transpose()?;
        durable.check(own, store.as_ref().map(DurableStore::executed), reserved)?;
        Ok((durable, store))
    }
}

fn store_image(machine: &impl StateMachine, requests: &Requests, executed: u64) -> StoreImage {
    let (values, writes) = (machine.contents(), requests.stored_writes());
    let contents = StoredContents { executed, values, writes };
    StoreImage { replica: requests.owner(), contents, reads: requests.reads() }
}

impl<M: StateMachine> DurableStore<M> {
    /// Returns the image of the store.
    pub fn image(&self) -> StoreImage {
        store_image(&self.machine, &self.requests, self.executed)
    }

    /// Returns the store with this image.
    pub fn from_image(image: StoreImage) -> Result<Self, InvalidState> {
        let invalid = || InvalidState("a record of writes is impossible".to_owned());
        let mut store = Self::from_contents(image.replica, image.contents).ok_or_else(invalid)?;
        store.requests.restore_reads(image.reads);
        Ok(store)
    }
}

impl<M: StateMachine> StoredState<M> {
    /// Returns the image of the state.
    pub fn image(&self) -> ReplicaImage {
        let mut image = ReplicaImage::of(&self.durable, Some(self.store.image()));
        image.progress.reserved = self.reserved;
        image
    }

    /// Returns the state with this image.
    pub fn from_image(image: ReplicaImage) -> Result<Self, InvalidState> {
        let missing = || InvalidState("the store is missing".to_owned());
        let own = image.store.as_ref().ok_or_else(missing)?.replica;
        let reserved = image.progress.reserved;
        let (durable, store) = image.into_survivors(own)?;
        Ok(Self { durable, store: store.ok_or_else(missing)?, reserved })
    }
}

impl<M: StateMachine> Replica<M> {
    /// Returns the image of the replica.
    pub fn image(&self) -> ReplicaImage {
        let attempts = self.attempts.iter().map(|(instance, attempt)| {
            let Attempt { ballot: _, stage, resends, timer: (due, timer) } = attempt;
            let stage = stage.image();
            AttemptImage { instance, stage, resends: *resends, due: *due, timer: timer.kind }
        });
        let recoveries = self.recovery_timers.iter().map(|(instance, recovery)| {
            let RecoveryTimer { timer, tries } = *recovery;
            RecoveryImage { instance, due: timer.map(|(due, _)| due), tries }
        });
        let peers = ReplicaId::all(self.options.quorums.replicas()).map(|peer| PeerImage {
            last_received: self.last_received.get(peer.index()).copied().unwrap_or_default(),
            silent: self.silent.get(&peer).map(|silence| (silence.asked, silence.deadline)),
            distance: self.round_trips.image(peer),
            truncated: self.truncated_by[peer.index()],
        });
        let fetches = self.fetching.iter().map(|(row, fetching)| {
            let Fetching { from, asked, end, committed, bytes } = *fetching;
            (*row, FetchImage { from, asked, end, committed, bytes })
        });
        let pending_truncation = self.pending_truncation.clone();
        let running = RunningImage {
            keys: self.keys_image(),
            waiting: self.execution.waits(),
            requests: self.requests.open_images(),
            attempts: attempts.collect(),
            recoveries: recoveries.collect(),
            hurries_until: self.hurries_until,
            waiting_recoveries: self.waiting_recoveries.clone(),
            peers: peers.collect(),
            pending_truncation: pending_truncation.map(|it| (it.up_to, it.undecided)),
            fetches: fetches.collect(),
            progress_requested: self.progress_requested,
            incoming: self.incoming.clone().map(|incoming| (*incoming).into()),
            outgoing: self.outgoing.clone().map(|outgoing| (*outgoing).into()),
            installed_snapshots: self.installed_snapshots,
            unreported: self.unreported,
        };
        let store = store_image(&self.machine, &self.requests, self.executed);
        let running = Some(Box::new(running));
        ReplicaImage { running, ..ReplicaImage::of(&self.durable, Some(store)) }
    }

    fn keys_image(&self) -> KeysImage {
        let known = self.keys.sorted().map(|(key, id)| KeyImage {
            key: key.clone(),
            number: id.index(),
            writes: self.index.last_accesses(KeyAccess { key: id, write: true }),
            reads: self.index.last_accesses(KeyAccess { key: id, write: false }),
        });
        let (free, left) = self.keys.free_and_left();
        KeysImage { known: known.collect(), free, left }
    }

    /// Returns the replica with this image. It takes the same steps as the original, but collects no
    /// changes for a journal.
    pub fn from_image(mut options: Options, mut image: ReplicaImage) -> Result<Self, InvalidState> {
        options.journaled = false;
        options.check(&image)?;
        let running = image.running.take();
        let (durable, store) = image.into_survivors(options.id)?;
        let (Some(running), Some(DurableStore { machine, requests, executed })) = (running, store)
        else {
            return Err(InvalidState("the replica is not running".to_owned()));
        };
        check::running(&running, &durable, &options)?;
        let RunningImage { keys, waiting, .. } = &*running;
        let mut replica = Self { durable, requests, executed, ..Self::new(options, machine) };
        let numbers = keys.known.iter().map(|known| (known.key.clone(), known.number));
        let numbered = Keys::numbered(numbers, &keys.free, keys.left);
        replica.keys = numbered.ok_or(InvalidState("the numbers of the keys have gaps".into()))?;
        replica.restore_log(true);
        replica.index = index(keys, replica.options.quorums.replicas());
        ensure!(replica.execution.restore_waits(waiting), "the execution cannot wait in this way");
        replica.restore_running(*running);
        check::prefixes(&replica)?;
        replica.find_violation().map(|()| replica)
    }

    /// Restores what does not follow from the log.
    fn restore_running(&mut self, image: RunningImage) {
        self.requests.restore_open(image.requests);
        for AttemptImage { instance, stage, resends, due, timer } in image.attempts {
            let (ballot, stage) = (self.durable.instances[instance].ballot, Stage::from(stage));
            let timer = (due, Timer { instance, kind: timer });
            if stage.is_validation() {
                self.validating.insert(instance);
            }
            self.timers.insert(timer);
            self.attempts.insert(instance, Attempt { ballot, stage, resends, timer });
        }
        for RecoveryImage { instance, due, tries } in image.recoveries {
            let timer = due.map(|due| (due, Timer { instance, kind: TimerKind::Recover }));
            if let Some(timer) = timer {
                self.timers.insert(timer);
            }
            self.recovery_timers.insert(instance, RecoveryTimer { timer, tries });
        }
        let peers = || ReplicaId::all(image.peers.len()).zip(&image.peers);
        let silence = |(asked, deadline)| Silence { asked, deadline };
        self.silent = peers().filter_map(|(id, it)| Some((id, silence(it.silent?)))).collect();
        self.last_received = peers().map(|(_, peer)| peer.last_received).collect();
        self.truncated_by = peers().map(|(_, peer)| peer.truncated).collect();
        self.round_trips = RoundTrips::from_images(peers().map(|(_, peer)| peer.distance));
        for (row, FetchImage { from, asked, end, committed, bytes }) in image.fetches {
            self.fetching.insert(row, Fetching { from, asked, end, committed, bytes });
        }
        let truncation = |(up_to, undecided)| PendingTruncation { up_to, undecided };
        self.pending_truncation = image.pending_truncation.map(truncation);
        self.incoming = image.incoming.map(|incoming| Box::new(incoming.into()));
        self.incoming.iter().for_each(|incoming| self.timers.insert(incoming.timer));
        self.outgoing = image.outgoing.map(|outgoing| Box::new(outgoing.into()));
        self.hurries_until = image.hurries_until;
        self.waiting_recoveries = image.waiting_recoveries;
        self.progress_requested = image.progress_requested;
        self.installed_snapshots = image.installed_snapshots;
        self.unreported = image.unreported;
    }
}

fn index(keys: &KeysImage, replicas: usize) -> ConflictIndex {
    let mut index = ConflictIndex::new(replicas);
    for KeyImage { number, writes, reads, .. } in &keys.known {
        for (write, accesses) in [(true, writes), (false, reads)] {
            let access = [KeyAccess { key: KeyId::from_index(*number), write }];
            for (id, seq) in accesses {
                index.record(*id, &access, *seq);
            }
        }
    }
    index
}

impl Stage {
    fn image(&self) -> StageImage {
        match self.clone() {
            Self::PreAccepting(tally) => {
                StageImage::PreAccepting { asked: tally.asked(), votes: tally.votes().to_vec() }
            }
            Self::Accepting { asked, voters } => StageImage::Accepting { asked, voters },
            Self::Recovering(replies) => StageImage::Recovering(replies),
            Self::Validating(validation) => StageImage::Validating(validation),
            Self::Waiting(validation) => StageImage::Waiting(validation),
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

impl From<IncomingSnapshot> for IncomingImage {
    fn from(it: IncomingSnapshot) -> Self {
        Self {
            missing: it.missing,
            from: it.from,
            is_requested: it.is_requested,
            number: it.number,
            parts: it.parts,
            received: it.received,
            content: it.content,
            resends: it.resends,
            executed: it.executed,
            due: it.timer.0,
            instance: it.timer.1.instance,
        }
    }
}

impl From<IncomingImage> for IncomingSnapshot {
    fn from(it: IncomingImage) -> Self {
        Self {
            missing: it.missing,
            from: it.from,
            is_requested: it.is_requested,
            number: it.number,
            parts: it.parts,
            received: it.received,
            content: it.content,
            resends: it.resends,
            executed: it.executed,
            timer: (it.due, Timer { instance: it.instance, kind: TimerKind::Resend }),
        }
    }
}

impl From<OutgoingSnapshot> for OutgoingImage {
    fn from(OutgoingSnapshot { number, executed, parts, receivers }: OutgoingSnapshot) -> Self {
        Self { number, executed, parts, receivers }
    }
}

impl From<OutgoingImage> for OutgoingSnapshot {
    fn from(OutgoingImage { number, executed, parts, receivers }: OutgoingImage) -> Self {
        Self { number, executed, parts, receivers }
    }
}

impl<M: StateMachine> Serialize for DurableStore<M> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.image().serialize(serializer)
    }
}

impl<'de, M: StateMachine> Deserialize<'de> for DurableStore<M> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::from_image(StoreImage::deserialize(deserializer)?).map_err(D::Error::custom)
    }
}

impl<M: StateMachine> Serialize for StoredState<M> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.image().serialize(serializer)
    }
}

impl<'de, M: StateMachine> Deserialize<'de> for StoredState<M> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::from_image(ReplicaImage::deserialize(deserializer)?).map_err(D::Error::custom)
    }
}

impl<M: StateMachine> Serialize for Replica<M> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        (&self.options, self.image()).serialize(serializer)
    }
}

impl<'de, M: StateMachine> Deserialize<'de> for Replica<M> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let (options, image) = Deserialize::deserialize(deserializer)?;
        Self::from_image(options, image).map_err(D::Error::custom)
    }
}
