//! Cost of looking up the conflicts of a command and recording the command (`docs/reference/performance.md`).
//!
//! `cargo bench --bench index` prints the time for one write at an acceptor, including the lookup
//! of the key's number. Five replicas have written 1, 1,000 or 1,000,000 keys before.

use std::hint::black_box;
use std::time::Duration;

use criterion::{Criterion, Throughput};
use epaxos_protocol::store::index::{ConflictIndex, Interference};
use epaxos_protocol::store::keys::Keys;
use epaxos_protocol::terms::command::{Command, Operation, Payload, RequestId};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::util::rng::random_number;

const REPLICAS: usize = 5;

/// The number of prepared commands, which the benchmark uses repeatedly.
const COMMANDS: u64 = 100_000;

/// Returns a write of this key.
fn write(key: u64) -> Payload {
    let operation = Operation::put(&format!("key-{key}"), "a value of bytes");
    Payload::one(Command { request: RequestId::anonymous(ReplicaId(0), 0), operation })
}

/// Returns the `number`-th instance. The rows take turns.
fn instance(number: u64) -> InstanceId {
    let rows = REPLICAS as u64;
    let row = u8::try_from(number % rows).expect("a replica");
    InstanceId::new(ReplicaId(row), number / rows)
}

/// The parts of an acceptor that find conflicts.
struct Acceptor {
    keys: Keys,
    index: ConflictIndex,
}

impl Acceptor {
    /// Does what an acceptor does with the command of a PreAccept.
    fn look_up_and_record(&mut self, number: u64, payload: &Payload) -> Interference {
        let instance = instance(number);
        let accesses = self.keys.accesses(payload);
        let found = self.index.interfering(accesses.as_slice(), Some(instance.replica));
        self.index.record(instance, accesses.as_slice(), found.seq + 1);
        found
    }
}

fn main() {
    let mut criterion = Criterion::default().configure_from_args();
    let mut group = criterion.benchmark_group("index");
    group.sample_size(20).throughput(Throughput::Elements(1));
    group.warm_up_time(Duration::from_secs(1)).measurement_time(Duration::from_secs(2));
    for keys in [1, 1_000, 1_000_000] {
        let index = ConflictIndex::new(REPLICAS);
        let mut acceptor = Acceptor { keys: Keys::default(), index };
        let known = keys.max(REPLICAS as u64);
        for number in 0..known {
            acceptor.look_up_and_record(number, &write(number % keys));
        }
        let payloads: Vec<_> =
            (0..COMMANDS).map(|it| write(random_number(0, [it]) % keys)).collect();
        let mut number = known;
        let mut next = payloads.iter().cycle();
        group.bench_function(format!("{keys} keys"), |bencher| {
            bencher.iter(|| {
                number += 1;
                let payload = next.next().expect("the commands repeat");
                acceptor.look_up_and_record(number, black_box(payload))
            });
        });
    }
    group.finish();
    criterion.final_summary();
}
