//! The built-in suites of a course. They judge behaviour: a test arranges a situation from roles
//! and from what the replicas do, and the [rules](crate::grade::rules) say what must not happen in it.
//!
//! `trial` gives a test its clients and its network, and `random` adds random rounds. Each suite has
//! its own file.

#![expect(clippy::disallowed_methods, reason = "waits for other programs")]

mod efficiency;
mod faults;
mod network;
mod part_a;
mod part_b;
mod part_c;
mod random;
mod trial;

use crate::grade::evidence::Evidence;
use crate::grade::external_cluster::{Dialling, ExternalCluster};
use crate::grade::marks::Marks;
use crate::grade::report::{ExpectationVerdict, JudgedExpectation};
use crate::grade::rules::Scope;
use crate::grade::saved_failure::SavedFailure;
use crate::grade::setup::Setup;
use crate::grade::suites::trial::{Stop, Test, Trial};
use epaxos_core::observe::cluster_event::ClusterConfig;

/// A list of tests, each of which is worth one point.
#[derive(Debug)]
pub struct Suite {
    /// The name, as `grade` accepts it.
    pub name: &'static str,
    /// The title.
    pub title: &'static str,
    scope: Scope,
    tests: &'static [Test],
}

/// The suites, in the order of a course.
pub static SUITES: [Suite; 5] = [
    Suite { name: "part-a", title: "Communication", scope: Scope::Messages, tests: part_a::TESTS },
    Suite { name: "part-b", title: "The log", scope: Scope::Log, tests: part_b::TESTS },
    Suite { name: "part-c", title: "Execution", scope: Scope::Store, tests: part_c::TESTS },
    Suite { name: "efficiency", title: "Efficiency", scope: Scope::Log, tests: efficiency::TESTS },
    Suite { name: "faults", title: "Fault tolerance", scope: Scope::Store, tests: faults::TESTS },
];

impl Suite {
    /// Returns the suite with a name.
    pub fn named(name: &str) -> Option<&'static Self> {
        SUITES.iter().find(|suite| suite.name == name)
    }

    /// Returns the points of a submission that passes.
    pub fn points(&self) -> u32 {
        self.tests.iter().map(|_| 1).sum()
    }

    /// Returns the size of the largest cluster.
    pub fn replicas(&self) -> usize {
        self.tests.iter().map(|test| test.replicas).max().unwrap_or_default()
    }

    /// Runs each test on new replicas. Fails if those of the first one do not start.
    pub(super) fn run(&self, setup: &Setup) -> Result<(Marks, Option<ExternalCluster>), String> {
        let mut marks = Marks { is_suite: true, ..Marks::default() };
        self.title.clone_into(&mut marks.report.title);
        let mut dialling = Dialling::AtStart;
        for (number, test) in (1..).zip(self.tests) {
            let logs = setup.logs.as_ref().map(|logs| logs.join(format!("test-{number}")));
            let seed = setup.seed.wrapping_mul(TESTS_MAX).wrapping_add(number as u64);
            let setup = Setup { logs, seed, ..setup.clone() };
            let (options, _ports) = setup.cluster(test.replicas)?;
            let endpoints = options.endpoints.iter().map(ToString::to_string).collect();
            let config = ClusterConfig { endpoints, ..ClusterConfig::new(test.replicas) };
            let expected = format!("{} ({} replicas)", test.claim, test.replicas);
            let mut judged =
                JudgedExpectation { line: number, expected, verdict: ExpectationVerdict::Held };
            let cluster =
                match ExternalCluster::start_for(&options, config, self.scope, &mut dialling) {
                    Ok(cluster) => Some(run_test(test, cluster, &setup, &mut judged, &mut marks)),
                    Err(reason) if number == 1 => return Err(reason),
                    Err(reason) => {
                        judged.verdict = ExpectationVerdict::NotHeld(reason);
                        None
                    }
                };
            let has_failed = matches!(judged.verdict, ExpectationVerdict::NotHeld(_));
            marks.points += u32::from(!has_failed);
            marks.report.judged.push(judged);
            if has_failed && setup.stops_at_failure {
                return Ok((marks, cluster));
            }
        }
        Ok((marks, None))
    }
}

/// Runs a test, and enters its verdict and its evidence. Returns the cluster as the test has left it.
fn run_test(
    test: &Test,
    cluster: ExternalCluster,
    setup: &Setup,
    judged: &mut JudgedExpectation,
    marks: &mut Marks,
) -> ExternalCluster {
    let mut trial = Trial::new(cluster, setup);
    let result = trial.run(test);
    let mut cluster = trial.into_cluster();
    marks.report.trace.push((judged.expected.clone(), cluster.take_trace()));
    match result {
        Ok(()) => {}
        Err(Stop::NotReached(reason)) => {
            judged.expected = format!("{}: {reason}", judged.expected);
            judged.verdict = ExpectationVerdict::NotSeen;
        }
        Err(Stop::Failed(finding)) => {
            let mut evidence = Evidence::of(&finding, &cluster, judged.line);
            let folder = setup.logs.as_deref();
            evidence.file =
                Some(SavedFailure::save(&cluster, test.claim, &finding.sentence, folder));
            marks.evidence.push(evidence);
            judged.verdict = ExpectationVerdict::NotHeld(finding.sentence);
        }
    }
    cluster
}

/// More than any suite has, so that no two tests of a suite share their random numbers.
const TESTS_MAX: u64 = 100;
