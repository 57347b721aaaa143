//! Cost of encoding and decoding messages (`docs/reference/performance.md`).
//!
//! `cargo bench --bench codec` prints the time and the throughput for a PreAccept and a Commit,
//! with one command and with a hundred.

use std::hint::black_box;
use std::time::Duration;

use criterion::{Criterion, Throughput};
use epaxos_server::net::formats::bytes::{StreamDecoder, StreamEncoder};

use epaxos_testkit::workloads::messages;

fn main() {
    let mut criterion = Criterion::default().configure_from_args();
    for (name, envelope) in messages::all() {
        let encode = |envelope| StreamEncoder::new(messages::SENDER).encode(&envelope);
        let bytes = encode(envelope.clone());
        let mut group = criterion.benchmark_group(format!("codec/{name}, {} bytes", bytes.len()));
        group.sample_size(20).throughput(Throughput::Bytes(bytes.len() as u64));
        group.warm_up_time(Duration::from_millis(500)).measurement_time(Duration::from_secs(1));
        group.bench_function("encode", |bencher| {
            bencher.iter(|| encode(black_box(&envelope).clone()));
        });
        group.bench_function("decode", |bencher| {
            bencher.iter(|| {
                StreamDecoder::new(messages::RECEIVER).decode(black_box(&bytes)).expect("a message")
            });
        });
        group.finish();
    }
    criterion.final_summary();
}
