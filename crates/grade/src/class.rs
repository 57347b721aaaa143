//! Runs several submissions through the same scenarios in parallel. A failure of one submission has
//! no effect on the results of the others.

use std::io;
use std::num::NonZero;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, PoisonError, RwLock};
use std::thread;
use std::time::Duration;

use crate::marks::Marks;
use crate::sandbox::Sandbox;
use crate::scenario::Scenario;
use crate::setup::Setup;
use crate::submission::{Submission, folder_names};
use epaxos_protocol::host::panic_message;

/// The submissions, and the scenarios that grade them.
#[derive(Debug)]
pub struct Class {
    pub submissions: Vec<Submission>,
    /// A sentence about each file that belongs to no submission.
    pub unread: Vec<String>,
    /// Whether one of these files has several submissions.
    pub lacks_students: bool,
    pub scenarios: Vec<(String, Scenario)>,
    pub logs: Option<PathBuf>,
    pub quiet: Duration,
    pub seed: u64,
    pub repeat: NonZero<usize>,
    pub rerun_options: Vec<String>,
    /// Tells the user why a submission takes long to start.
    pub notify: fn(&str),
    /// `None` runs the submissions with the rights of the user.
    pub sandbox: Option<Sandbox>,
    /// The runs share it, except for a test that needs the machine for itself.
    pub machine: RwLock<()>,
}

/// A scenario that a submission has finished, by their indexes.
#[derive(Debug)]
pub struct FinishedScenario {
    pub submission: usize,
    pub scenario: usize,
    /// `Err` has the reason why the scenario did not start.
    pub result: Result<Marks, String>,
}

impl Class {
    /// Runs every submission through every scenario, in `jobs` threads. Passes each result to `finish`.
    pub fn grade(
        self: &Arc<Self>,
        jobs: usize,
        finish: impl Fn(FinishedScenario) + Clone + Send + 'static,
    ) -> io::Result<()> {
        let next = Arc::new(AtomicUsize::new(0));
        let all = self.submissions.len() * self.scenarios.len();
        for _ in 0..jobs {
            let (class, next, finish) = (self.clone(), next.clone(), finish.clone());
            thread::Builder::new().name("grade".to_owned()).spawn(move || {
                loop {
                    let index = next.fetch_add(1, Ordering::Relaxed);
                    if index >= all {
                        break;
                    }
                    let scenarios = class.scenarios.len();
                    let (submission, scenario) = (index / scenarios, index % scenarios);
                    let result = class.result(submission, scenario);
                    finish(FinishedScenario { submission, scenario, result });
                }
            })?;
        }
        Ok(())
    }

    /// Runs a submission through a scenario.
    fn result(&self, submission: usize, scenario: usize) -> Result<Marks, String> {
        let shared = self.machine.read().unwrap_or_else(PoisonError::into_inner);
        let own = &self.submissions[submission];
        let notify = |notice: &str| (self.notify)(&format!("{}: {notice}", own.name));
        let start = match &self.sandbox {
            Some(sandbox) => sandbox.enter(own, &notify)?,
            None => own.start.clone()?,
        };
        let setup = Setup {
            endpoints: Vec::new(),
            start: Some(start),
            credentials: None,
            logs: self.log_folder(submission, scenario),
            quiet: self.quiet,
            seed: self.seed,
            test: None,
            repeat: self.repeat,
            rerun_options: self.rerun_options.clone(),
            stops_at_failure: false,
        };
        let run = |setup: &Setup| {
            let run = || self.scenarios[scenario].1.run(setup, &notify, &mut |_| ());
            // Nothing of this run is used after a panic.
            let result = catch_unwind(AssertUnwindSafe(run)).unwrap_or_else(|panic| {
                Err(format!("grade itself failed, which is a defect: {}", panic_message(&*panic)))
            });
            result.map(|(marks, _)| marks)
        };
        let marks = run(&setup)?;
        drop(shared);
        let name = &self.scenarios[scenario].0;
        Ok(repeat_unreached(marks, |test| {
            let _alone = self.machine.write().unwrap_or_else(PoisonError::into_inner);
            notify(&format!("test {test} of {name} was inconclusive; it runs again, alone"));
            let quiet = setup.quiet * MORE_TIME;
            run(&Setup { test: NonZero::new(test), quiet, ..setup.clone() })
        }))
    }

    /// Returns the folder for the output of a submission's replicas in a scenario.
    fn log_folder(&self, submission: usize, scenario: usize) -> Option<PathBuf> {
        let scenarios = self.scenarios.iter().map(|(name, _)| name.clone());
        Some(self.folder(submission)?.join(&folder_names(scenarios)[scenario]))
    }

    /// Returns the folder for the report and the logs of a submission.
    pub fn folder(&self, submission: usize) -> Option<PathBuf> {
        let submissions = self.submissions.iter().map(|submission| submission.name.clone());
        Some(self.logs.as_ref()?.join(&folder_names(submissions)[submission]))
    }
}

/// Runs each test again that was inconclusive, since a busy machine can hide a bug.
fn repeat_unreached(mut marks: Marks, run: impl Fn(usize) -> Result<Marks, String>) -> Marks {
    for test in marks.unreached().map(|test| test.line).collect::<Vec<_>>() {
        // If the replicas do not start now, the test stays not seen.
        if let Ok(again) = run(test) {
            marks.replace_unreached(again);
        }
    }
    marks
}

/// How many times longer the limits of a test are when it runs again.
const MORE_TIME: u32 = 4;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::gradebook::Gradebook;
    use crate::inbox::Notes;
    use crate::marks::ExpectationVerdict;
    use crate::marks::ExpectationVerdict::{Held, NotHeld, NotSeen};
    use crate::marks::JudgedExpectation;
    use crate::suites::Suite;

    fn marks(first: usize, verdicts: &[ExpectationVerdict]) -> Marks {
        let judged = (first..).zip(verdicts.iter().cloned());
        let judged = judged.map(|(line, verdict)| JudgedExpectation {
            line,
            expected: "claim".into(),
            verdict,
        });
        let points = verdicts.iter().map(|verdict| u32::from(!matches!(verdict, NotHeld(_)))).sum();
        Marks { judged: judged.collect(), is_suite: true, points, ..Marks::default() }
    }

    fn class_of_one() -> Class {
        let start = Err(String::new());
        Class {
            submissions: vec![Submission {
                name: "ann".into(),
                start,
                root: None,
                notes: Notes::default(),
            }],
            unread: Vec::new(),
            lacks_students: false,
            scenarios: vec![(
                "efficiency".into(),
                Scenario::Suite(Suite::named("efficiency").unwrap()),
            )],
            logs: None,
            quiet: Duration::ZERO,
            seed: 0,
            repeat: NonZero::<usize>::MIN,
            rerun_options: Vec::new(),
            notify: |_| (),
            sandbox: None,
            machine: RwLock::default(),
        }
    }

    #[test]
    fn a_test_that_was_not_seen_counts_as_its_repetition_says() {
        for (again, line) in [
            (Held, "ann,3,3,3,"),
            (NotHeld("a bug".into()), "ann,2,3,2,test 2: claim: a bug"),
            (
                NotSeen,
                "ann,,3,,\"in doubt, with 2 points so far; efficiency: test 2 was inconclusive: claim\"",
            ),
        ] {
            let run = |test| Ok(marks(test, std::slice::from_ref(&again)));
            let result = Ok(repeat_unreached(marks(1, &[Held, NotSeen, Held]), run));
            let mut book = Gradebook::new(Arc::new(class_of_one()));
            book.record(FinishedScenario { submission: 0, scenario: 0, result });
            let csv = String::from_utf8(book.sheet().to_csv().unwrap()).unwrap();
            assert_eq!(csv.lines().nth(1), Some(line));
        }
    }
}
