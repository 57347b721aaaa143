//! The operations of a load. They depend only on a random seed, so two runs can use the same ones.

use std::sync::Arc;

use fastrand::Rng;

use epaxos_protocol::terms::command::{Key, Operation, Value};

/// The kinds of operations and their keys.
#[derive(Clone, Debug, PartialEq)]
pub struct Workload {
    /// The beginning of each key.
    pub prefix: String,
    /// The size of written values, in bytes.
    pub value_size: usize,
    /// The number of keys, not counting the shared key.
    pub keys: usize,
    /// Operations on the shared key, in percent.
    pub conflict: f64,
    /// The exponent of the Zipf distribution of the keys: the k-th key has a share proportional to
    /// 1/k to this power. At 0 each client has its own keys; above 0 all clients use all keys.
    pub zipf: f64,
    /// Reads, in percent of the operations.
    pub reads: f64,
    /// The random seed.
    pub seed: u64,
}

impl Default for Workload {
    /// Small writes. No two clients use the same key.
    fn default() -> Self {
        Self {
            prefix: String::new(),
            value_size: 16,
            keys: 10_000,
            conflict: 0.0,
            zipf: 0.0,
            reads: 0.0,
            seed: 0,
        }
    }
}

/// The sequence of operations of one client.
#[derive(Clone, Debug)]
pub(crate) struct RandomOperations {
    shared: Key,
    keys: Arc<[Key]>,
    /// The cumulative shares of the keys, up to 1. Empty if all keys have the same share.
    shares: Arc<[f64]>,
    value: Value,
    conflict: f64,
    reads: f64,
    rng: Rng,
}

impl Workload {
    /// Returns the operations of client number `client` out of `clients`.
    fn operations(&self, client: usize, clients: usize) -> RandomOperations {
        let skewed = self.zipf > 0.0;
        let all = 0..self.keys.max(1);
        let own = |key: &usize| self.shares_keys(clients) || key % clients == client;
        let prefix = &self.prefix;
        let keys: Arc<[Key]> =
            all.filter(own).map(|key| format!("{prefix}key-{key:08}").as_str().into()).collect();
        let mut shares = Vec::new();
        if skewed {
            let mut sum = 0.0;
            for rank in 0..keys.len() {
                #[expect(clippy::cast_precision_loss, reason = "the number of keys is small")]
                let rank = (rank + 1) as f64;
                sum += rank.powf(-self.zipf);
                shares.push(sum);
            }
            for share in &mut shares {
                *share /= sum;
            }
        }
        RandomOperations {
            shared: format!("{prefix}key-of-all").as_str().into(),
            keys,
            shares: shares.into(),
            value: vec![b'v'; self.value_size].into(),
            conflict: self.conflict / 100.0,
            reads: self.reads / 100.0,
            rng: self.rng_of(client),
        }
    }

    /// Returns the operations of each client. Those with the same keys share one table.
    pub(crate) fn operations_of_all(&self, clients: usize) -> Vec<RandomOperations> {
        let common = (self.zipf > 0.0).then(|| self.operations(0, clients));
        let of = |client| match &common {
            Some(common) => RandomOperations { rng: self.rng_of(client), ..common.clone() },
            None => self.operations(client, clients),
        };
        (0..clients).map(of).collect()
    }

    fn rng_of(&self, client: usize) -> Rng {
        Rng::with_seed(self.seed ^ (client as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15))
    }

    /// Returns whether clients also conflict on other keys than the shared one.
    pub(crate) fn shares_keys(&self, clients: usize) -> bool {
        self.zipf > 0.0 || self.keys < clients
    }
}

impl RandomOperations {
    /// Returns the next operation.
    pub(crate) fn next_operation(&mut self) -> Operation {
        let key = if self.conflict > 0.0 && self.rng.f64() < self.conflict {
            self.shared.clone()
        } else {
            let chosen = self.choose();
            self.keys[chosen].clone()
        };
        if self.reads > 0.0 && self.rng.f64() < self.reads {
            Operation::Get(key)
        } else {
            Operation::Put(key, self.value.clone())
        }
    }

    fn choose(&mut self) -> usize {
        if self.shares.is_empty() {
            return self.rng.usize(..self.keys.len());
        }
        let random = self.rng.f64();
        self.shares.partition_point(|share| *share < random).min(self.keys.len() - 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    fn keys(workload: &Workload, client: usize, count: usize) -> Vec<Key> {
        let mut operations = workload.operations(client, 3);
        (0..count).map(|_| operations.next_operation().key().clone()).collect()
    }

    #[test]
    fn without_conflict_the_clients_use_different_keys() {
        let workload = Workload { keys: 100, ..Workload::default() };
        let sets: Vec<BTreeSet<_>> =
            (0..3).map(|client| keys(&workload, client, 1000).into_iter().collect()).collect();
        assert!(sets.iter().all(|set| set.len() > 30));
        assert!(sets[0].is_disjoint(&sets[1]) && sets[1].is_disjoint(&sets[2]));
    }

    #[test]
    fn conflict_and_reads_are_percentages() {
        let workload = Workload { conflict: 25.0, reads: 10.0, ..Workload::default() };
        let mut operations = workload.operations(0, 3);
        let sample: Vec<_> = (0..10_000).map(|_| operations.next_operation()).collect();
        let shared = sample.iter().filter(|it| &**it.key() == "key-of-all").count();
        let reads = sample.iter().filter(|it| !it.is_write()).count();
        assert!((2_300..2_700).contains(&shared), "{shared}");
        assert!((850..1_150).contains(&reads), "{reads}");
        let all = Workload { conflict: 100.0, ..workload };
        assert!(keys(&all, 1, 100).iter().all(|key| &**key == "key-of-all"));
    }

    #[test]
    fn the_first_key_has_its_zipf_share() {
        let workload = Workload { keys: 100, zipf: 1.0, ..Workload::default() };
        let first =
            keys(&workload, 0, 10_000).iter().filter(|key| &***key == "key-00000000").count();
        // 1 / (1 + 1/2 + … + 1/100) = 0.193
        assert!((1_750..2_100).contains(&first), "{first}");
    }

    #[test]
    fn clients_share_one_zipf_table_and_keep_their_own_sequences() {
        let workload = Workload { keys: 100, zipf: 0.9, ..Workload::default() };
        let mut all = workload.operations_of_all(3);
        assert!(
            Arc::ptr_eq(&all[0].keys, &all[2].keys) && Arc::ptr_eq(&all[0].shares, &all[2].shares)
        );
        let drawn: Vec<_> = (0..100).map(|_| all[2].next_operation().key().clone()).collect();
        assert_eq!(drawn, keys(&workload, 2, 100));
    }

    #[test]
    fn the_same_seed_gives_the_same_keys() {
        let workload = Workload { reads: 50.0, conflict: 10.0, ..Workload::default() };
        assert_eq!(keys(&workload, 2, 100), keys(&workload, 2, 100));
        assert_ne!(keys(&workload, 2, 100), keys(&Workload { seed: 1, ..workload }, 2, 100));
    }
}
