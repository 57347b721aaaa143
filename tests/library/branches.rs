//! Memory usage of a run tree.

use epaxos_testkit::workloads::long_run;

use epaxos_core::timeline::tree::BranchId;
use epaxos_core::timeline::what_if::StepChange;

/// Creates a hundred branches of a run of 10,000 steps. Each branch changes one step, runs to its
/// end, and is then visited at another step.
#[test]
#[ignore = "long"]
fn long_a_hundred_branches_take_less_than_200_megabytes() {
    let mut run_tree = None;
    let memory = allocation_counter::measure(|| {
        let mut tree = long_run::long_run(10_000);
        let len = tree.main().len();
        let (mut created, mut at) = (0, 0);
        while created < 100 {
            at = (at + 7_919) % len;
            created += u32::from(tree.what_if(BranchId::MAIN, at, &StepChange::Drop, None).is_ok());
        }
        let branches: Vec<_> = tree.iter().map(|(id, _)| id).collect();
        for branch in branches {
            at = (at + 7_919) % len;
            tree.at(branch, at).expect("a step of the run");
        }
        run_tree = Some(tree);
    });
    assert!(run_tree.is_some_and(|tree| tree.iter().count() == 101));
    println!("{} MB", memory.bytes_current / 1_000_000);
    assert!(memory.bytes_current < 200_000_000, "{} bytes", memory.bytes_current);
}
