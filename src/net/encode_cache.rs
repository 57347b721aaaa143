//! A cache of encoded batches, so that a leader encodes commands once and not once for each peer.
//!
//! A leader sends the same commands to all its peers: to some in a PreAccept, to others in a Commit
//! a little later. The first link that encodes a batch stores its bytes for the other links.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, OnceLock};

use prost::bytes::Bytes;

use crate::net::batch::{Batch, encode_batch, encoded_batch_len};
use crate::net::wire;
use epaxos_protocol::command::Command;

/// The batches that a replica encoded last. All links of the replica share one cache; clones refer
/// to the same one.
#[derive(Clone, Debug, Default)]
pub struct EncodeCache(Arc<Mutex<RecentBatches>>);

/// The cached batches, oldest first.
#[derive(Debug, Default)]
struct RecentBatches {
    batches: VecDeque<Arc<CachedBatch>>,
    len: usize,
}

/// A cached batch.
#[derive(Debug)]
struct CachedBatch {
    /// The commands. The reference keeps their address from being reused for another batch.
    commands: Arc<[Command]>,
    /// Encoded length in bytes.
    len: usize,
    /// The encoded bytes. The first link that needs them fills them in.
    bytes: OnceLock<Bytes>,
}

impl RecentBatches {
    /// Returns the entry of `commands`. Adds it if the cache has none.
    fn of(&mut self, commands: &Arc<[Command]>) -> Arc<CachedBatch> {
        let is = |batch: &&Arc<CachedBatch>| Arc::ptr_eq(&batch.commands, commands);
        if let Some(batch) = self.batches.iter().rev().find(is) {
            return Arc::clone(batch);
        }
        let (commands, len) = (Arc::clone(commands), encoded_batch_len(commands));
        let batch = Arc::new(CachedBatch { commands, len, bytes: OnceLock::new() });
        self.len += len;
        self.batches.push_back(Arc::clone(&batch));
        while self.batches.len() > BATCHES_MAX || self.len > BYTES_MAX && self.batches.len() > 1 {
            let oldest = self.batches.pop_front().expect("the cache has several batches");
            self.len -= oldest.len;
        }
        batch
    }
}

impl EncodeCache {
    /// Returns `commands` as a payload. Uses the cache for batches that are large enough.
    pub(super) fn payload(&self, commands: &Arc<[Command]>) -> wire::Payload {
        let batch = if commands.len() < CACHED_MIN {
            Batch::from_commands(commands)
        } else {
            // A link that needs the same batch at the same time waits, no longer than encoding
            // takes.
            let batch = self.0.lock().expect("no code panics while it holds the lock").of(commands);
            Batch::Encoded(batch.bytes.get_or_init(|| encode_batch(commands, batch.len)).clone())
        };
        wire::Payload { kind: Some(wire::payload::Kind::Batch(batch)) }
    }
}

/// Maximum number of cached batches: as many as a leader has in progress.
const BATCHES_MAX: usize = 8;

/// Maximum total size of the cached batches, in bytes. The newest batch stays whatever its size.
const BYTES_MAX: usize = 1 << 20;

/// Minimum number of commands in a cached batch. Smaller batches are cheaper to encode again.
const CACHED_MIN: usize = 8;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::net::wire::payload::Kind;
    use epaxos_protocol::command::{Operation, RequestId};
    use epaxos_protocol::id::ReplicaId;

    fn commands(count: u64, size: usize) -> Arc<[Command]> {
        let operation = Operation::Put("k".into(), vec![0; size].into());
        let command = |number| {
            let request = RequestId::anonymous(ReplicaId(0), number);
            Command { request, operation: operation.clone() }
        };
        (0..count).map(command).collect()
    }

    fn bytes(cache: &EncodeCache, commands: &Arc<[Command]>) -> Bytes {
        match cache.payload(commands).kind {
            Some(Kind::Batch(Batch::Encoded(bytes))) => bytes,
            other => panic!("the payload is {other:?}, not an encoded batch"),
        }
    }

    #[test]
    fn all_links_share_the_bytes_of_a_large_batch() {
        let (mine, other) = (EncodeCache::default(), EncodeCache::default());
        let batch = commands(CACHED_MIN as u64, 1);
        let first = bytes(&mine, &batch);
        assert_eq!(first, encode_batch(&batch, encoded_batch_len(&batch)));
        let place = |bytes: &Bytes| bytes.as_ptr();
        assert_eq!(place(&first), place(&bytes(&mine.clone(), &batch)));
        // Another cache, an equal batch at another address, and a small batch all get their own
        // bytes.
        assert_ne!(place(&first), place(&bytes(&other, &batch)));
        assert_ne!(place(&first), place(&bytes(&mine, &commands(CACHED_MIN as u64, 1))));
        let one = commands(1, 1);
        let (one, again) = (bytes(&mine, &one), bytes(&mine, &one));
        assert!(place(&one) != place(&again) && one == again);
    }

    #[test]
    fn the_cache_stays_within_its_limits() {
        let cache = EncodeCache::default();
        let kept = || {
            let recent = cache.0.lock().unwrap();
            assert_eq!(recent.len, recent.batches.iter().map(|it| it.len).sum::<usize>());
            (recent.batches.len(), recent.len)
        };
        for _ in 0..3 * BATCHES_MAX {
            bytes(&cache, &commands(CACHED_MIN as u64, 1));
        }
        assert_eq!(kept().0, BATCHES_MAX);
        for _ in 0..3 * BATCHES_MAX {
            bytes(&cache, &commands(CACHED_MIN as u64, BYTES_MAX / CACHED_MIN / 4));
        }
        assert!(kept().0 > 1 && kept().1 <= BYTES_MAX);
        bytes(&cache, &commands(CACHED_MIN as u64, BYTES_MAX));
        assert_eq!(kept().0, 1);
    }
}
