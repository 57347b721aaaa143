//! Converts a replica to its [image](crate::image), and back.

mod check;

use std::num::NonZeroU64;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::image::{ReplicaImage, RunningImage, StoreImage};
use crate::replica::state::Peers;
use crate::replica::{DurableStore, Options, Replica, StoredState};
use crate::state::durable::Durable;
use crate::state::journal::{LogProgress, StoredContents};
use crate::state::validity::{ClusterRange, InvalidState, ensure};
use crate::terms::command::StateMachine;
use crate::terms::id::ReplicaId;
use crate::terms::quorum::CLUSTER_SIZES;

/// The state that survives a crash: the log, and possibly the store.
type Survivors<M> = (Durable, Option<DurableStore<M>>);

impl ReplicaImage {
    /// Returns the image of a replica that is down.
    pub(crate) fn of(durable: &Durable, store: Option<StoreImage>) -> Self {
        let instances = durable.instances.iter().map(|(id, it)| (id, it.clone())).collect();
        Self {
            progress: LogProgress::at_end(durable),
            instances,
            store,
            running: None,
            change: None,
            learner: None,
        }
    }

    /// Returns what a crash leaves of the replica `own`.
    pub(crate) fn into_survivors<M: StateMachine>(
        self,
        own: ReplicaId,
    ) -> Result<Survivors<M>, InvalidState> {
        let Self { progress, instances, store, .. } = self;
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

impl<M: StateMachine> DurableStore<M> {
    /// Returns the image of the store.
    pub fn image(&self) -> StoreImage {
        let (values, writes) = (self.machine.contents(), self.writes());
        let contents = StoredContents { executed: self.executed, values, writes };
        StoreImage { replica: self.replica(), contents, reads: self.requests.reads() }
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
    fn image(&self) -> ReplicaImage {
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
        let peers = ReplicaId::all(self.options.quorums.replicas());
        let mut running = Box::new(RunningImage {
            keys: self.conflicts.image(),
            waiting: self.execution.waits(),
            requests: self.store.requests.open_images(),
            attempts: self.attempts.images(),
            peers: peers.map(|peer| self.peers.image(peer)).collect(),
            ..RunningImage::default()
        });
        self.held.store_in(&mut running);
        self.losses.store_in(&mut running);
        self.recoveries.store_in(&mut running);
        self.fetches.store_in(&mut running);
        self.asks.store_in(&mut running);
        self.truncation.store_in(&mut running);
        self.snapshots.store_in(&mut running);
        let down = ReplicaImage::of(&self.durable, Some(self.store.image()));
        ReplicaImage { running: Some(running), ..down }
    }

    /// Returns the replica with this image. It takes the same steps as the original, but collects no
    /// changes for a journal.
    pub(crate) fn from_image(
        mut options: Options,
        mut image: ReplicaImage,
    ) -> Result<Self, InvalidState> {
        options.journaled = false;
        options.check(&image)?;
        let running = image.running.take();
        let (durable, store) = image.into_survivors(options.id)?;
        let (Some(running), Some(store)) = (running, store) else {
            return Err(InvalidState("the replica is not running".to_owned()));
        };
        check::running(&running, &durable, &options)?;
        let mut replica = Self::with_state(options, durable, store);
        replica.restore_running(*running)?;
        check::prefixes(&replica)?;
        replica.find_violation().map(|()| replica)
    }

    fn restore_running(&mut self, image: RunningImage) -> Result<(), InvalidState> {
        self.conflicts.restore_keys(&image.keys)?;
        self.restore_log(true);
        self.conflicts.restore_index(&image.keys);
        ensure!(
            self.execution.restore_waits(&image.waiting),
            "the execution cannot wait in this way"
        );
        self.peers = Peers::from_images(&image.peers);
        self.held.restore(&image, self.options.hold_after.map_or(1, NonZeroU64::get));
        self.losses.restore(&image);
        self.recoveries.restore(&image);
        self.fetches.restore(&image);
        self.asks.restore(&image);
        self.truncation.restore(&image);
        self.snapshots.restore(&image);
        self.attempts.restore(image.attempts, &self.durable);
        self.store.requests.restore_open(image.requests);
        Ok(())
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
    // Without inlining, other packages reuse the code that `epaxos-encoding` has generated.
    #[inline(never)]
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.image().serialize(serializer)
    }
}

impl<'de, M: StateMachine> Deserialize<'de> for StoredState<M> {
    #[inline(never)]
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
