//! Cost of a jump to any step of a run of 10,000 steps with a hundred branches, and of a new branch
//! (`docs/reference/performance.md`).
//!
//! Run it with `cargo bench --bench jump`.

use epaxos_testkit::workloads::long_run;

use std::hint::black_box;

use criterion::Criterion;
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_core::timeline::what_if::StepChange;

fn create_branches(run_tree: &mut RunTree) -> Vec<BranchId> {
    let len = run_tree.main().len();
    let steps = (0..).map(|number| (number * 7_919) % len);
    let created = steps.filter_map(|at| {
        let created = run_tree.what_if(BranchId::MAIN, at, &StepChange::Drop, None).ok();
        created.map(|(branch, _)| branch)
    });
    created.take(100).collect()
}

fn main() {
    let mut criterion = Criterion::default().configure_from_args();
    let mut run_tree = long_run::long_run(10_000);
    let len = run_tree.main().len();
    let mut fresh = run_tree.clone();
    criterion.bench_function("jump/the first jump", |bencher| {
        bencher.iter_batched(
            || run_tree.clone(),
            |mut it| black_box(it.at(BranchId::MAIN, len - 1).expect("a step of the run")),
            criterion::BatchSize::PerIteration,
        );
    });
    criterion.bench_function("jump/a new branch", |bencher| {
        let mut at = 0;
        bencher.iter(|| {
            at = (at + 7_919) % len;
            black_box(fresh.what_if(BranchId::MAIN, at, &StepChange::Drop, None).ok());
        });
    });
    let branches = create_branches(&mut run_tree);
    let mut at = 0;
    criterion.bench_function("jump/any step of the main run", |bencher| {
        bencher.iter(|| {
            at = (at + 7_919) % len;
            black_box(run_tree.at(BranchId::MAIN, at).expect("a step of the run"));
        });
    });
    let mut next = branches.iter().cycle();
    criterion.bench_function("jump/any step of any branch", |bencher| {
        bencher.iter(|| {
            at = (at + 7_919) % len;
            let branch = *next.next().expect("the branches repeat");
            black_box(run_tree.at(branch, at).expect("a step of the run"));
        });
    });
    criterion.final_summary();
}
