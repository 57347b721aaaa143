//! The option `single_acceptor` is safe, and needs both of its rules.
//!
//! It hides no mutation that 10,000 runs of three replicas detect:
//!
//! ```text
//! .ci/optimized test --test library option_hides -- --ignored
//! ```

use std::io::Write;

use epaxos_core::sim::plan::DiskModel;
use epaxos_core::sim::simulation::check_random_run;
use epaxos_protocol::event::Rule;
use epaxos_protocol::rules::Rules;
use epaxos_tui::tools::simulate::SimulationSearch;

use epaxos_testkit::mutations;

fn search(runs: u64) -> SimulationSearch {
    SimulationSearch { single_acceptor: true, ..SimulationSearch::new(0..runs, Some(3)) }
}

fn violated(search: &SimulationSearch) -> Option<&'static str> {
    search.run(|_| ()).failure.map(|failure| failure.finding.property)
}

#[test]
#[ignore = "long"]
fn long_random_runs_are_correct_and_use_rule_q6() {
    for disks in [DiskModel::Immediate, DiskModel::Late] {
        let report = SimulationSearch { disks, ..search(1500) }.run(|_| ());
        assert_eq!(report.failure.map(|failure| failure.script()), None);
        assert!(report.coverage.rules[Rule::Q6 as usize] > 0);
    }
}

#[test]
fn each_half_of_the_option_is_necessary() {
    const ANY_ACCEPTOR: Rules =
        Rules { name: "any-acceptor", has_single_acceptor: |_| true, ..Rules::STANDARD };
    const DROP_Q6: Rules =
        Rules { name: "drop-q6", recovers_single_acceptor: |_| None, ..Rules::STANDARD };
    for (rules, first_seed) in [(&ANY_ACCEPTOR, 33), (&DROP_Q6, 923)] {
        let search = SimulationSearch { rules, ..search(20_000) };
        let is_violated = |seed| check_random_run(&search.plan(seed)).finding.is_some();
        assert!((first_seed..search.seeds.end).any(is_violated), "{rules:?}");
    }
}

/// `.ci/optimized test --test library option_hides_no_mutation -- --ignored`
#[test]
#[ignore = "takes minutes"]
fn the_option_hides_no_mutation() {
    for rules in mutations::ALL {
        let without =
            violated(&SimulationSearch { rules, single_acceptor: false, ..search(10_000) });
        let with = without.and_then(|_| violated(&SimulationSearch { rules, ..search(100_000) }));
        writeln!(std::io::stderr(), "{rules:?}: {without:?}, with the option {with:?}").ok();
        assert_eq!(with.is_some(), without.is_some(), "{rules:?}");
    }
}
