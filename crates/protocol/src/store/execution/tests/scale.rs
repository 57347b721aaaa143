//! Long logs. No log may overflow the stack or need more than a linear number of edges.

use super::{Attributes, Decision, Dependencies, InstanceId, Numbered, Payload, ReplicaId};
use super::{operation, payload};
use crate::terms::command::Listing;

const ROWS: usize = 5;

/// Long enough to overflow a small stack many times over, and short enough for a debug build.
const COUNT: u64 = if cfg!(debug_assertions) { 200_000 } else { 1_000_000 };

/// A small pseudo-random number generator (xorshift).
struct Random(u64);

impl Random {
    fn below(&mut self, bound: u64) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0 % bound
    }
}

/// Returns the instance with the given number if the rows alternate.
fn nth(number: u64) -> InstanceId {
    let row = usize::try_from(number % ROWS as u64).unwrap();
    InstanceId::new(ReplicaId::from_index(row), number / ROWS as u64)
}

/// Returns the dependencies on the first `count` instances if the rows alternate.
fn on_first(count: u64) -> Dependencies {
    (count.saturating_sub(ROWS as u64)..count).map(nth).collect()
}

fn log(count: u64, mut make: impl FnMut(u64) -> (u64, Dependencies, Payload)) -> Vec<Decision> {
    let decision = |number| {
        let (seq, deps, payload) = make(number);
        Decision { instance: nth(number), attributes: Attributes { seq, deps }, payload }
    };
    (0..count).map(decision).collect()
}

/// Each instance depends on all earlier ones; all of them write one key.
fn chain(count: u64) -> Vec<Decision> {
    let put = payload([operation("put x")].into_iter());
    log(count, |number| (number + 1, on_first(number), put.clone()))
}

/// Like a chain, but each instance also depends on the others of its round. This gives components
/// of `ROWS` instances.
fn hot_key(count: u64) -> Vec<Decision> {
    let (put, get) = (operation("put x"), operation("get x"));
    let mut random = Random(7);
    log(count, |number| {
        let round = number / ROWS as u64;
        let mut deps = on_first(round * ROWS as u64);
        let first = round * ROWS as u64;
        (first..(first + ROWS as u64).min(count)).map(nth).for_each(|id| deps.add(id));
        let operation = if random.below(2) == 0 { &put } else { &get };
        (round + 1, deps, payload([operation.clone()].into_iter()))
    })
}

/// Each instance depends on all others.
fn one_component(count: u64) -> Vec<Decision> {
    let put = payload([operation("put x")].into_iter());
    let all = on_first(count);
    log(count, |number| (number % 1000, all, put.clone()))
}

/// Many keys. Each instance depends on the latest one of each row that accesses its key.
fn random(count: u64, keys: u64) -> Vec<Decision> {
    let mut random = Random(42);
    let index = |key: u64| usize::try_from(key).unwrap();
    let mut known = vec![(0, Dependencies::NONE); index(keys)];
    let names: Vec<_> = (0..keys).map(|key| format!("key-{key}")).collect();
    log(count, |number| {
        let key = index(random.below(keys));
        let (seq, deps) = known[key];
        known[key] = (seq + 1, deps);
        known[key].1.add(nth(number));
        let name = &names[key];
        let verb = if random.below(2) == 0 { "put" } else { "get" };
        (seq + 1, deps, payload([operation(&format!("{verb} {name}"))].into_iter()))
    })
}

/// One row only reads, and the others only write.
fn readers_and_writers(count: u64) -> Vec<Decision> {
    let (put, get) = (operation("put x"), operation("get x"));
    log(count, |number| {
        let operation = if number % ROWS as u64 == 0 { &get } else { &put };
        (number + 1, on_first(number), payload([operation.clone()].into_iter()))
    })
}

/// Executes the log in one pass on a small stack. Returns the number of edges followed.
fn edges(log: Vec<Decision>) -> u64 {
    let run = move || {
        let mut execution = Numbered::new(ROWS);
        for decision in &log {
            execution.commit(decision);
        }
        let pass = execution.advance();
        assert_eq!(execution.pending(), 0);
        let members = pass.components.iter().map(<[_]>::len);
        assert_eq!(members.sum::<usize>(), log.len());
        pass.edges
    };
    #[expect(clippy::disallowed_types, reason = "limits the stack")]
    let thread = std::thread::Builder::new().stack_size(256 * 1024);
    thread.spawn(run).unwrap().join().unwrap()
}

#[test]
fn a_long_chain_does_not_overflow_the_stack() {
    assert!(edges(chain(COUNT)) <= 6 * COUNT);
}

#[test]
fn lists_among_writes_need_few_edges() {
    let (list, count) = (payload([Listing::of("").into()].into_iter()), COUNT / 10);
    let log = log(count, |number| {
        let put = || payload([operation(&format!("put k{number}"))].into_iter());
        (1, on_first(number), if number % 3 == 0 { list.clone() } else { put() })
    });
    assert!(edges(log) <= 30 * count);
}

#[test]
#[ignore = "long"]
fn long_the_log_of_a_restart_needs_few_edges() {
    let mut log = random(COUNT, 1_000);
    // The commits arrive row by row.
    log.sort_by_key(|decision| decision.instance);
    assert!(edges(log) <= 10 * COUNT);
}

#[test]
fn a_chain_learned_backward_does_not_overflow_the_stack() {
    let mut log = chain(COUNT);
    log.reverse();
    assert!(edges(log) <= 6 * COUNT);
}

#[test]
fn a_single_large_component_needs_few_edges() {
    assert!(edges(one_component(COUNT)) <= 7 * COUNT);
}

#[test]
#[ignore = "long"]
fn long_a_hot_key_needs_few_edges() {
    assert!(edges(hot_key(COUNT)) <= 10 * COUNT);
}

#[test]
#[ignore = "long"]
fn long_many_keys_need_few_edges() {
    assert!(edges(random(COUNT, 1000)) <= 10 * COUNT);
}

#[test]
fn a_row_that_only_reads_needs_few_edges() {
    assert!(edges(readers_and_writers(COUNT / 4)) <= 10 * COUNT / 4);
}

#[test]
fn the_cost_of_a_hot_key_does_not_grow_over_time() {
    let mut execution = Numbered::new(ROWS);
    let mut edges = 0;
    for decision in readers_and_writers(COUNT / 4) {
        execution.commit(&decision);
        edges += execution.advance().edges;
    }
    assert_eq!((execution.pending(), edges), (0, 0), "no pass visits executed instances");
}

#[test]
#[ignore = "prints measurements: cargo test --release scale -- --ignored --nocapture"]
#[expect(clippy::disallowed_methods, reason = "measures time")]
fn speed() {
    type Shape = fn() -> Vec<Decision>;
    let shapes: [(&str, Shape); 7] = [
        ("random, 1000 keys", || random(1_000_000, 1000)),
        ("random, 100000 keys", || random(1_000_000, 100_000)),
        ("random, 1000000 keys", || random(1_000_000, 1_000_000)),
        ("chain", || chain(1_000_000)),
        ("one component", || one_component(1_000_000)),
        ("hot key", || hot_key(1_000_000)),
        ("readers and writers", || readers_and_writers(1_000_000)),
    ];
    for (name, shape) in shapes {
        let log = shape();
        let start = std::time::Instant::now();
        let mut execution = Numbered::new(ROWS);
        for decision in &log {
            execution.commit(decision);
        }
        let committed = start.elapsed().as_millis();
        let edges = execution.advance().edges;
        let all = start.elapsed().as_millis();
        println!("{name}: {committed} ms to commit, {all} ms in all, {edges} edges");
    }
}
