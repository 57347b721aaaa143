//! Time to order committed instances, for logs with simple and with difficult dependencies, and the
//! time of petgraph to find the strongly connected components of the same graphs
//! (`docs/reference/performance.md`).
//!
//! `cargo bench --bench execution` prints a table; `-- random` prints only the lines of that shape.
//! Criterion would repeat long measurements too often: each figure is the minimum of three runs, or
//! one run for a log of a million instances.
//!
//! * *all*: commits all instances, then executes them in one pass. *Commit* and *order* are the
//!   times of these two steps; *edges* is the number of edges that the search follows per instance.
//! * *each*: executes all executable instances after each commit.
//! * *petgraph*: *build* creates a graph, which corresponds to *commit*, and *Tarjan* finds its
//!   components. This is less work than *all*: members and components have no defined order, and no
//!   instance can be missing.
//!
//! Our search runs in a thread with a stack of 256 KiB. Petgraph's search is recursive and has a
//! stack of 4 GiB, of which it uses a part.
//!
//! In both cases, the keys already have numbers, the allocator is that of the program, and the
//! number of instances is not known in advance.
//!
//! The graph for petgraph does not contain all edges of all prefixes, which could be 10¹² edges. It
//! contains those that suffice if all instances are writes: for each row, the edge to the last
//! interfering instance of the prefix, since that instance depends on the earlier ones of its row;
//! and the edge to the previous interfering instance of the same row. An instance has at most one
//! more edge than there are rows. The components are the same, and the benchmark compares their
//! number.

#![expect(clippy::disallowed_methods, reason = "measures time")]
#![expect(clippy::cast_precision_loss, reason = "figures are rounded")]

use std::hint::black_box;
use std::thread;
use std::time::{Duration, Instant};

use epaxos_protocol::store::execution::Execution;
use epaxos_protocol::store::keys::{KeyAccesses, Keys};
use epaxos_protocol::terms::id::ReplicaId;
use petgraph::algo::tarjan_scc;
use petgraph::graph::{DiGraph, NodeIndex};

use epaxos_testkit::workloads::logs::{Decision, ROWS, Shape};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Results of the execution in one pass.
struct OnePass {
    commit: Duration,
    order: Duration,
    edges: u64,
    components: usize,
}

/// Returns the keys that each decision accesses.
fn accesses(log: &[Decision]) -> Vec<KeyAccesses> {
    let mut keys = Keys::default();
    log.iter().map(|decision| keys.accesses(&decision.payload)).collect()
}

/// Commits all instances, then executes them in one pass.
fn whole(log: &[Decision]) -> OnePass {
    let accesses = accesses(log);
    let start = Instant::now();
    let mut execution = Execution::new(ROWS);
    for (decision, accesses) in log.iter().zip(accesses) {
        execution.commit(decision.instance, decision.attributes, accesses);
    }
    let commit = start.elapsed();
    let start = Instant::now();
    let pass = execution.advance();
    let order = start.elapsed();
    assert_eq!(execution.pending(), 0, "all instances are executed");
    OnePass { commit, order, edges: pass.edges, components: pass.components.len() }
}

/// Executes all executable instances after each commit.
fn each(log: &[Decision]) -> Duration {
    let accesses = accesses(log);
    let start = Instant::now();
    let mut execution = Execution::new(ROWS);
    for (decision, accesses) in log.iter().zip(accesses) {
        execution.commit(decision.instance, decision.attributes, accesses);
        black_box(execution.advance());
    }
    assert_eq!(execution.pending(), 0, "all instances are executed");
    start.elapsed()
}

/// Results of petgraph.
struct PetgraphResult {
    build: Duration,
    tarjan: Duration,
    edges: usize,
    components: usize,
}

fn petgraph(log: &[Decision]) -> PetgraphResult {
    let start = Instant::now();
    let graph = graph(log);
    let build = start.elapsed();
    let start = Instant::now();
    let components = tarjan_scc(&graph).len();
    PetgraphResult { build, tarjan: start.elapsed(), edges: graph.edge_count(), components }
}

/// Returns the graph of a log of writes. A list for each key and row contains the instances that
/// access the key, as in our index.
fn graph(log: &[Decision]) -> DiGraph<(), ()> {
    let keys = log.iter().map(|decision| decision.key + 1).max().unwrap_or(0);
    let mut lists = vec![Vec::<(u64, NodeIndex)>::new(); keys * ROWS];
    let list_index = |key: usize, row: ReplicaId| key * ROWS + row.index();
    let mut graph = DiGraph::new();
    for decision in log {
        let node = graph.add_node(());
        let index = list_index(decision.key, decision.instance.replica);
        lists[index].push((decision.instance.slot, node));
    }
    for (number, decision) in log.iter().enumerate() {
        let node = NodeIndex::new(number);
        for row in ReplicaId::all(ROWS) {
            let list = &lists[list_index(decision.key, row)];
            let end = decision.attributes.deps.prefix(row);
            let previous = list.partition_point(|(slot, _)| *slot < end).checked_sub(1);
            if let Some((_, target)) = previous.map(|entry| list[entry])
                && target != node
            {
                graph.add_edge(node, target, ());
            }
            if row == decision.instance.replica && end > decision.instance.slot {
                let own = list.partition_point(|(slot, _)| *slot < decision.instance.slot);
                if let Some(entry) = own.checked_sub(1) {
                    graph.add_edge(node, list[entry].1, ());
                }
            }
        }
    }
    graph
}

/// Runs a function on a stack of this size in bytes.
fn on_stack<T: Send>(bytes: usize, run: impl FnOnce() -> T + Send) -> T {
    thread::scope(|scope| {
        let thread = thread::Builder::new().stack_size(bytes).spawn_scoped(scope, run);
        thread.expect("a thread").join().expect("the function does not panic")
    })
}

fn milliseconds(duration: Duration) -> f64 {
    duration.as_secs_f64() * 1_000.0
}

/// Measures one shape and prints its line of the table.
fn measure(shape: Shape, count: usize) {
    let log = shape.log(count);
    let times = if count < 1_000_000 { 3 } else { 1 };
    let least = |durations: Vec<Duration>| durations.into_iter().min().expect("at least one");
    let wholes = on_stack(STACK, || (0..times).map(|_| whole(&log)).collect::<Vec<_>>());
    let commit = least(wholes.iter().map(|whole| whole.commit).collect());
    let order = least(wholes.iter().map(|whole| whole.order).collect());
    let each = match shape {
        Shape::OneComponent if count > ONE_COMPONENT_EACH_MAX => None,
        _ => Some(on_stack(STACK, || least((0..times).map(|_| each(&log)).collect()))),
    };
    let theirs =
        on_stack(STACK_OF_PETGRAPH, || (0..times).map(|_| petgraph(&log)).collect::<Vec<_>>());
    let build = least(theirs.iter().map(|theirs| theirs.build).collect());
    let tarjan = least(theirs.iter().map(|theirs| theirs.tarjan).collect());
    assert_eq!(
        wholes[0].components, theirs[0].components,
        "both find the same number of components"
    );
    let both = milliseconds(commit + order);
    println!(
        "{:<14}{count:>9}{:>9.1}{:>9.1}{both:>9.1}{:>7.0}{:>7.1}{:>11}{:>9.1}{:>9.1}{:>9.1}{:>7.1}{:>11}",
        shape.name(),
        milliseconds(commit),
        milliseconds(order),
        both * 1_000_000.0 / count as f64,
        wholes[0].edges as f64 / count as f64,
        each.map_or("-".to_owned(), |each| format!("{:.1}", milliseconds(each))),
        milliseconds(build),
        milliseconds(tarjan),
        milliseconds(build + tarjan),
        theirs[0].edges as f64 / count as f64,
        wholes[0].components,
    );
}

fn main() {
    println!("times in milliseconds unless stated otherwise\n");
    println!("{:<23}{:^41}{:>11}{:^34}", "", "all", "each", "petgraph");
    println!(
        "{:<14}{:>9}{:>9}{:>9}{:>9}{:>7}{:>7}{:>11}{:>9}{:>9}{:>9}{:>7}{:>11}",
        "shape",
        "count",
        "commit",
        "order",
        "both",
        "ns/one",
        "edges",
        "",
        "build",
        "Tarjan",
        "both",
        "edges",
        "components"
    );
    let selected: Vec<_> = std::env::args().skip(1).filter(|arg| !arg.starts_with('-')).collect();
    let is_selected = |shape: &Shape| {
        selected.is_empty() || selected.iter().any(|it| shape.name().starts_with(it.as_str()))
    };
    for shape in Shape::ALL.into_iter().filter(is_selected) {
        for count in [10_000, 100_000, 1_000_000] {
            measure(shape, count);
        }
    }
}

/// The stack size of our search.
const STACK: usize = 256 << 10;

/// The stack size of petgraph.
const STACK_OF_PETGRAPH: usize = 4 << 30;

/// The maximum size of a component that is executed after each commit.
const ONE_COMPONENT_EACH_MAX: usize = 10_000;
