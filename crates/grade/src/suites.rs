//! The built-in suites of a course. They judge behaviour: a test arranges a situation from roles
//! and from what the replicas do, and the [rules](crate::rules) say what must not happen in it.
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

use crate::evidence::Evidence;
use crate::external_cluster::{Dialling, ExternalCluster};
use crate::marks::Marks;
use crate::marks::{ExpectationVerdict, JudgedExpectation};
use crate::processes::Notify;
use crate::rules::Scope;
use crate::saved_failure::SavedFailure;
use crate::setup::Setup;
use crate::suites::trial::{Checked, Stop, Test, Trial};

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
    pub(crate) fn replicas(&self) -> usize {
        self.tests.iter().map(|test| test.replicas).max().unwrap_or_default()
    }

    /// Runs each test on new replicas. Fails if those of the first one do not start.
    pub(super) fn run(
        &self,
        setup: &Setup,
        notify: Notify,
        tested: &mut dyn FnMut(&Marks),
    ) -> Result<(Marks, Option<ExternalCluster>), String> {
        let mut marks = Marks { is_suite: true, ..Marks::default() };
        self.title.clone_into(&mut marks.title);
        let mut dialling = Dialling::AtStart;
        let is_chosen = |number| setup.test.is_none_or(|only| only.get() == number);
        for (number, test) in (1..).zip(self.tests).filter(|(number, _)| is_chosen(*number)) {
            let logs = setup.logs.as_ref().map(|logs| logs.join(format!("test-{number}")));
            let seed = setup.seed.wrapping_mul(TESTS_MAX).wrapping_add(number as u64);
            let setup = Setup { logs, seed, ..setup.clone() };
            let expected = format!("{} ({} replicas)", test.claim, test.replicas);
            let mut judged =
                JudgedExpectation { line: number, expected, verdict: ExpectationVerdict::Held };
            let cluster = match self.worst_run(test, &setup, dialling, notify) {
                Ok((mut trial, result)) => {
                    dialling = trial.dialling;
                    marks.trace.push((judged.expected.clone(), trial.cluster.take_trace()));
                    marks.evidence.extend(self.judge(test, &trial, result, &mut judged));
                    Some(trial.cluster)
                }
                Err(reason) if marks.judged.is_empty() => return Err(reason),
                Err(reason) => {
                    judged.verdict = ExpectationVerdict::NotHeld(reason);
                    None
                }
            };
            let has_failed = matches!(judged.verdict, ExpectationVerdict::NotHeld(_));
            marks.points += u32::from(!has_failed);
            marks.judged.push(judged);
            tested(&marks);
            if has_failed && setup.stops_at_failure {
                return Ok((marks, cluster));
            }
        }
        Ok((marks, None))
    }

    /// Repeats a test until it fails. Its situation counts as reached if any run has reached it.
    fn worst_run(
        &self,
        test: &Test,
        setup: &Setup,
        mut dialling: Dialling,
        notify: Notify,
    ) -> Result<(Trial, Checked), String> {
        let mut left = setup.repeat.get();
        let mut has_held = false;
        loop {
            let mut trial = Trial::prepare(setup, test.replicas, self.scope, dialling)?;
            dialling = trial.start(notify)?;
            left -= 1;
            match trial.run(test) {
                failed @ Err(Stop::Failed(_)) => return Ok((trial, failed)),
                result if left == 0 => return Ok((trial, if has_held { Ok(()) } else { result })),
                result => has_held |= result.is_ok(),
            }
        }
    }

    /// Enters the verdict of a test. Saves a failed run, and returns its evidence.
    fn judge(
        &self,
        test: &Test,
        trial: &Trial,
        result: Checked,
        judged: &mut JudgedExpectation,
    ) -> Option<Evidence> {
        let finding = match result.err()? {
            Stop::Failed(finding) => finding,
            Stop::NotReached(reason) => {
                judged.expected = format!("{}: {reason}", judged.expected);
                judged.verdict = ExpectationVerdict::NotSeen;
                return None;
            }
        };
        let Trial { cluster, setup, situation, .. } = trial;
        let mut evidence = Evidence::of(&finding, cluster, judged.line);
        evidence.situation.clone_from(situation);
        let number = judged.line.to_string();
        let words = ["epaxos-tui", "grade", self.name, "--test", &number].into_iter();
        evidence.rerun =
            shlex::try_join(words.chain(setup.rerun_options.iter().map(String::as_str))).ok();
        let verdict = evidence.verdict(test.claim, &finding.sentence);
        evidence.file = Some(SavedFailure::save(cluster, verdict, setup.logs.as_deref()));
        judged.verdict = ExpectationVerdict::NotHeld(finding.sentence);
        Some(evidence)
    }
}

/// More than any suite has, so that no two tests of a suite share their random numbers.
const TESTS_MAX: u64 = 100;
