//! The tail names the trouble of a run, and an experiment without that trouble proves it.

use std::time::Duration;

use epaxos_core::script::command::{NetworkChange, ScriptCommand};
use epaxos_core::timeline::compare::compare;
use epaxos_core::timeline::compare_row::ComparisonRow;
use epaxos_core::timeline::run_change::RunChange;
use epaxos_core::timeline::tree::BranchId;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::{ClusterConfig, StepInput};
use epaxos_observe::metrics::series::Stage;
use epaxos_observe::view::View;
use epaxos_observe::view::wait::{Repair, Root};
use epaxos_protocol::event::TimerKind;

use crate::waits::{run, run_with, tree_of};

/// A load of ten seconds with these troubles, whose sizes follow from the seed. Two faults come with a few
/// conflicts.
fn script(seed: u64, troubles: &[Root]) -> String {
    let mut random = fastrand::Rng::with_seed(seed);
    let replica = seed % 5;
    let mut before = vec![format!("seed {seed}"), "delay 20ms..60ms".to_owned()];
    let mut begin = Vec::new();
    let mut end = Vec::new();
    for trouble in troubles {
        match trouble {
            Root::Loss => before.push(format!("loss {}", random.u8(2..=10))),
            Root::SlowLink => {
                before.push(format!(
                    "delay {}ms R{replica} R{}",
                    random.u32(150..600),
                    (replica + 1) % 5
                ));
            }
            Root::Crash => {
                // Its last write is on its way, so that the others must recover it.
                begin.push(format!("put x 0 @R{replica}; crash R{replica}"));
                end.push(format!("restart R{replica}"));
            }
            Root::Partition => {
                let cut_off = (replica + 2) % 5;
                begin.push(format!("partition R{cut_off}"));
                let others = (0..5).filter(|other| *other != cut_off);
                end.extend(
                    others.map(|other| {
                        format!("uncut R{cut_off} R{other}; uncut R{other} R{cut_off}")
                    }),
                );
            }
            _ => {}
        }
    }
    let conflict = match troubles {
        _ if troubles.contains(&Root::Conflict) => random.u8(50..=100),
        [_only] => 0,
        _ => 10,
    };
    before.push(format!("load 20/s conflict={conflict}; sleep 3s"));
    [before, begin, vec!["sleep 4s".to_owned()], end, vec!["sleep 3s".to_owned()]]
        .concat()
        .join("; ")
}

fn network(line: &str) -> RunChange {
    let Ok(Some(ScriptCommand::Network(change))) = ScriptCommand::parse(line) else {
        panic!("{line}")
    };
    RunChange::Network(change)
}

fn without(trouble: Root) -> RunChange {
    match trouble {
        Root::Loss => RunChange::Network(NetworkChange::Loss(0, None)),
        Root::SlowLink => RunChange::NoSlowLink,
        Root::Crash => RunChange::NoCrash(None),
        Root::Partition => RunChange::NoPartition,
        Root::Conflict => RunChange::NoConflict,
        _ => unreachable!("no script has it"),
    }
}

fn p99(view: &View) -> u64 {
    view.series.total().percentile(99, Stage::Answer).unwrap()
}

const TROUBLES: [Root; 5] =
    [Root::Loss, Root::SlowLink, Root::Crash, Root::Partition, Root::Conflict];

fn check_single(seed: u64, trouble: Root) {
    let mut cluster = run(&script(seed, &[trouble]));
    let tail = cluster.view().tail();
    assert_eq!(
        [tail.shares[0].root, tail.main_share().unwrap().root],
        [trouble; 2],
        "seed {seed}: {tail:?}"
    );
    assert_eq!(tail.shares.iter().map(|share| share.took).sum::<Duration>(), tail.whole);
    let (_, changed) =
        tree_of(&mut cluster).experiment(BranchId::MAIN, 0, &without(trouble)).unwrap();
    assert!(changed.view().tail().whole < tail.whole, "seed {seed}: {trouble:?}");
    let left = changed.view().tail().shares;
    assert!(left.iter().all(|share| !share.root.is_fault()), "seed {seed}: {trouble:?}: {left:#?}");
}

#[test]
fn the_only_trouble_of_a_run_has_the_largest_sum() {
    check_single(0, Root::Loss);
    check_single(1, Root::Crash);
}

#[test]
#[ignore = "long"]
fn long_each_trouble_has_the_largest_sum_in_all_seeds() {
    for trouble in TROUBLES {
        (0..20).for_each(|seed| check_single(seed, trouble));
    }
}

#[test]
#[ignore = "long"]
fn long_removing_the_larger_of_two_troubles_helps_more() {
    let mut misses = Vec::new();
    let mut runs = 0;
    for (index, one) in TROUBLES.into_iter().enumerate() {
        for (other, seed) in
            TROUBLES[..index].iter().flat_map(|other| (0..10).map(|seed| (*other, seed)))
        {
            let mut cluster = run(&script(seed, &[one, other]));
            let shares = cluster.view().tail().shares;
            let larger =
                shares.iter().map(|share| share.root).find(|root| [one, other].contains(root));
            let order = if larger == Some(one) { [one, other] } else { [other, one] };
            let mut tree = tree_of(&mut cluster);
            let left = order.map(|trouble| {
                p99(tree.experiment(BranchId::MAIN, 0, &without(trouble)).unwrap().1.view())
            });
            runs += 1;
            if left[0] >= left[1] {
                let sums: Vec<_> =
                    shares.iter().map(|share| (share.root, share.took.as_millis())).collect();
                misses.push(format!(
                    "seed {seed}: without {order:?}: {left:?} of {}; {sums:?}",
                    p99(cluster.view())
                ));
            }
        }
    }
    println!("{} of {runs}: {misses:#?}", misses.len());
    assert!(10 * misses.len() <= runs);
}

#[test]
fn the_tail_names_the_timer_that_makes_a_loss_expensive() {
    let cluster = run("delay 10ms; loss 100 R0 R1; put x 1; sleep 1s");
    assert_eq!(cluster.view().tail().shares[0].repairs, [Repair::Timer(TimerKind::Resend)]);
}

#[test]
fn a_brief_fault_is_looked_into_before_lasting_conflicts() {
    let cluster = run(
        "delay 40ms; load 20/s conflict=90; sleep 4s; loss 100 R0 R1; put y 1; sleep 50ms; loss 0; sleep 1s",
    );
    let tail = cluster.view().tail();
    assert_eq!(
        [tail.shares[0].root, tail.main_share().unwrap().root],
        [Root::Conflict, Root::Loss],
        "{tail:#?}"
    );
}

#[test]
fn clients_that_still_wait_belong_to_the_tail() {
    let cluster = run("delay 10ms; burst 30; sleep 1s; partition R0; put y 1; sleep 5s");
    let tail = cluster.view().tail();
    assert_eq!(tail.main_share().unwrap().root, Root::Partition);
}

/// The change forks the branch at the first step, and affects no message.
#[test]
fn a_change_without_an_effect_repeats_the_run_step_by_step() {
    let faults = "crash R1; sleep 500ms; partition R2; sleep 500ms; heal; restart R1; sleep 500ms";
    for script in [
        format!("delay 20ms..60ms; loss 5; dup 5; load 20/s conflict=50; sleep 1s; {faults}"),
        "put x 1; put x 2 @R4; settle; put x 3; settle; put x 4 @R2; settle".to_owned(),
        "slow; put x 1; put x 2 @R4; sleep 1s; slow off; delay 5ms; burst 9; sleep 1s".to_owned(),
        "hold kind=Commit; put x 1; settle; drop to=R4; release; put x 2 @R4; sleep 9s".to_owned(),
        "delay 5ms; put x 1; sleep 1s; replace R2; sleep 5s; put x 2; sleep 1s".to_owned(),
    ] {
        let mut cluster = run(&script);
        let mut tree = tree_of(&mut cluster);
        let (branch, changed) = tree
            .experiment(BranchId::MAIN, 0, &network("delay 1s kind=FetchSnapshot from=R0 to=R0"))
            .unwrap();
        assert_eq!(tree.get(branch).unwrap().fork, Some((BranchId::MAIN, 0)));
        let steps =
            |view: &View| view.log.iter().map(|entry| entry.step.clone()).collect::<Vec<_>>();
        assert!(steps(changed.view()) == steps(cluster.view()), "{script}");
        let original = tree.at(BranchId::MAIN, u64::MAX).unwrap();
        let clients = compare([original.view(), changed.view()]).clients;
        assert!(
            !clients.latencies.iter().chain(&clients.figures).any(ComparisonRow::differs),
            "{clients:#?}"
        );
        assert_eq!(clients.requests, []);
    }
}

#[test]
fn a_branch_has_the_same_proposals_at_the_same_times_and_can_be_replayed() {
    let mut cluster = run("delay 20ms..60ms; load 20/s conflict=50; sleep 1s; loss 10; sleep 2s");
    let mut tree = tree_of(&mut cluster);
    let (branch, changed) = tree.experiment(BranchId::MAIN, 0, &network("loss 0")).unwrap();
    let proposals = |view: &View| {
        let steps = view.log.iter().map(|entry| &entry.step);
        let proposals = steps.filter(|step| matches!(step.input, StepInput::Propose(_)));
        proposals.map(|step| (step.replica, step.now, step.input.clone())).collect::<Vec<_>>()
    };
    assert_eq!(proposals(changed.view()), proposals(cluster.view()));
    assert_eq!(changed.view().total().dropped, 0);
    let (_, shared) = tree.get(branch).unwrap().fork.unwrap();
    assert!(changed.view().log.get(shared).unwrap().time >= Duration::from_secs(1));
    let replayed = tree.at(branch, u64::MAX).unwrap();
    assert_eq!(replayed.view().series.total(), changed.view().series.total());
}

#[test]
fn a_run_without_the_trouble_is_shared_whole() {
    let mut cluster = run("delay 5ms; burst 9; sleep 1s");
    let mut tree = tree_of(&mut cluster);
    let (branch, _) = tree.experiment(BranchId::MAIN, 0, &RunChange::NoCrash(None)).unwrap();
    assert_eq!(tree.get(branch).unwrap().fork, Some((BranchId::MAIN, tree.main().len())));
}

#[test]
fn the_commits_beside_the_answers_are_never_slower() {
    // The blocked commands have taken two round trips, and the only answered one has taken one.
    let script = "delay 10ms; put y 1; sleep 1s; hold kind=Commit; delay 90ms; burst 9 conflict=100; sleep 1s";
    let total = run_with(ClusterConfig::new(5), script).view().series.total().clone();
    let median = |stage| total.percentile(50, stage).unwrap();
    assert!(median(Stage::Commit(None)) > median(Stage::Answer));
    assert!(median(Stage::CommitOfAnswer) <= median(Stage::Answer));
}

#[test]
#[ignore = "long"]
fn long_the_tail_of_a_long_run_is_bounded_recent_and_outlasts_the_log() {
    let mut cluster =
        run("delay 20ms..60ms; load 100/s; crash R1; sleep 5s; restart R1; loss 5; sleep 60s");
    let mut view = View::with_capacity(ClusterConfig::new(5), 3_000, 3_000);
    cluster.take_events().into_iter().for_each(|event| drop(view.apply(event)));
    assert!(view.series.ended_count() > 5_000 && view.series.ended_requests().count() <= 2_100);
    let tail = view.tail();
    assert!((200..210).contains(&tail.requests), "{tail:#?}");
    assert!(tail.percent(&tail.shares[0]) > 60 && tail.shares[0].root == Root::Loss, "{tail:#?}");
    assert!(tail.shares.iter().all(|share| share.root != Root::Unknown), "{tail:#?}");
}
