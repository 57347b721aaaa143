//! The keys of all stores, and a short digest of each store, which shows whether stores differ.
//! Reading a large store takes longer than a frame, so large stores are read only once a second.

use std::time::Duration;

use epaxos_observe::view::{ReplicaView, View};
use epaxos_protocol::terms::command::Key;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::ReplicaSet;

/// The keys and digests of the stores.
#[derive(Clone, Debug, Default)]
pub(crate) struct StoreDigests {
    keys: Vec<Key>,
    /// The number of switches between clusters before the last update.
    switches: u64,
    /// The sum of the versions of all stores when the keys were read.
    keys_at: u64,
    /// The same at the last tick.
    ticked_at: u64,
    /// For each replica, the version of its store when it was last read, and its digest.
    known: Vec<(u64, u64)>,
    /// The time at which large stores were last read.
    read: Option<Duration>,
    /// Whether the replicas are another implementation, whose stores the monitor cannot see.
    are_unknown: bool,
    /// The most keys that the monitor lacks of one store.
    omitted: u64,
    /// The joining and removed replicas. Their stores need not equal the others.
    outsiders: ReplicaSet,
}

impl StoreDigests {
    /// Updates the digests of small stores. `switches` is the number of switches between clusters so
    /// far: the digests of another cluster are discarded. This takes as long as a frame, so only a visible
    /// pane calls it.
    pub(crate) fn sync(&mut self, view: &View, switches: u64) {
        self.are_unknown = view.config.external;
        self.outsiders =
            view.ids().filter(|id| !view.replica(*id).membership.is_member()).collect();
        self.omitted = view.replicas.iter().map(|it| it.omitted.keys).max().unwrap_or(0);
        if self.switches != switches {
            self.switches = switches;
            self.keys_at = u64::MAX;
            self.known.clear();
        }
        self.refresh(view, KEYS_MAX);
        if view.replicas.iter().all(|replica| replica.store.len() <= KEYS_MAX) {
            self.read_keys(view);
        }
    }

    /// Updates the digests of all stores, at most once a second. Returns whether a digest has
    /// changed.
    pub(crate) fn tick(&mut self, view: &View, now: Duration) -> bool {
        let version = view.replicas.iter().map(store_version).sum();
        let is_changing = std::mem::replace(&mut self.ticked_at, version) != version;
        let is_costly = is_changing && self.keys.len() > MANY_KEYS;
        let pause = if is_costly { READ_MANY_EVERY } else { READ_EVERY };
        if self.read.is_some_and(|read| now.saturating_sub(read) < pause) {
            return false;
        }
        self.read = Some(now);
        self.read_keys(view);
        self.refresh(view, usize::MAX)
    }

    fn read_keys(&mut self, view: &View) {
        let version = view.replicas.iter().map(store_version).sum();
        if self.keys_at == version {
            return;
        }
        self.keys_at = version;
        self.keys.clear();
        for replica in &view.replicas {
            self.keys.extend(replica.store.keys().cloned());
            // This sort merges the two sorted parts in one pass.
            self.keys.sort();
            self.keys.dedup();
        }
    }

    /// Returns a number that changes with the keys.
    pub(crate) fn keys_at(&self) -> u64 {
        self.keys_at
    }

    /// Returns the keys of all stores, in order.
    pub(crate) fn keys(&self) -> &[Key] {
        &self.keys
    }

    fn refresh(&mut self, view: &View, keys_max: usize) -> bool {
        self.known.resize(view.replicas.len(), (0, EMPTY));
        let mut changed = false;
        for (known, replica) in self.known.iter_mut().zip(&view.replicas) {
            let version = store_version(replica);
            if known.0 != version && replica.store.len() <= keys_max {
                let digest = replica.store.digest();
                changed |= known.1 != digest;
                *known = (version, digest);
            }
        }
        changed
    }

    /// Returns the digest of a replica's store: `?` if it is unknown, None if it is empty.
    pub(crate) fn of(&self, replica: ReplicaId) -> Option<String> {
        if self.are_unknown || self.omitted > 0 {
            return Some("?".to_owned());
        }
        let (_, digest) = self.known.get(replica.index())?;
        (*digest != EMPTY).then(|| format!("{:05x}", digest & 0x000f_ffff))
    }

    /// Returns the most keys that the monitor lacks of one store. It cannot compare such stores.
    pub(crate) fn omitted(&self) -> u64 {
        self.omitted
    }

    /// Whether the stores of all members are equal.
    pub(crate) fn all_equal(&self) -> bool {
        let members = ReplicaSet::all(self.known.len()).without(self.outsiders);
        let mut digests = members.iter().map(|id| self.known[id.index()].1);
        digests.next().is_none_or(|first| digests.all(|it| it == first))
    }
}

/// Returns a number that changes with the store of a replica. The store changes when the replica
/// executes an instance, and when it loads or installs a state, which counts as many executed instances.
fn store_version(replica: &ReplicaView) -> u64 {
    // The total starts anew in each epoch.
    (replica.membership.number() << 40) + replica.counters.executed + replica.executed_total()
}

/// The digest of an empty store.
const EMPTY: u64 = 0;

/// The largest store, in keys, that is read after every execution.
const KEYS_MAX: usize = 1_000;

/// The time between two reads of larger stores.
const READ_EVERY: Duration = Duration::from_secs(1);

/// While stores with more than [`MANY_KEYS`] keep changing, the time between two reads is longer. Their
/// digests are outdated at once anyway.
const READ_MANY_EVERY: Duration = Duration::from_secs(10);
const MANY_KEYS: usize = 10_000;
