//! Runs several submissions through the same scenarios in parallel. A failure of one submission has
//! no effect on the results of the others.

use std::io;
use std::num::NonZero;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use crate::grade::marks::Marks;
use crate::grade::scenario::Scenario;
use crate::grade::setup::Setup;
use crate::grade::submission::{Submission, folder_names};
use epaxos_protocol::host::panic_message;

/// The submissions, and the scenarios that grade them.
#[derive(Debug)]
pub(crate) struct Class {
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
}

/// A scenario that a submission has finished, by their indexes.
#[derive(Debug)]
pub(crate) struct FinishedScenario {
    pub submission: usize,
    pub scenario: usize,
    /// `Err` has the reason why the scenario did not start.
    pub result: Result<Marks, String>,
}

impl Class {
    /// Runs every submission through every scenario, in `jobs` threads. Passes each result to `finish`.
    pub(crate) fn grade(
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
        let setup = Setup {
            endpoints: Vec::new(),
            start: Some(self.submissions[submission].start.clone()?),
            credentials: None,
            logs: self.log_folder(submission, scenario),
            quiet: self.quiet,
            seed: self.seed,
            test: None,
            repeat: self.repeat,
            rerun_options: self.rerun_options.clone(),
            stops_at_failure: false,
        };
        let name = &self.submissions[submission].name;
        let notify = |notice: &str| (self.notify)(&format!("{name}: {notice}"));
        let run =
            || self.scenarios[scenario].1.run(&setup, &notify, &mut |_| ()).map(|(marks, _)| marks);
        // Nothing of this run is used after a panic.
        catch_unwind(AssertUnwindSafe(run)).unwrap_or_else(|panic| {
            Err(format!("grade itself failed, which is a defect: {}", panic_message(&*panic)))
        })
    }

    /// Returns the folder for the output of a submission's replicas in a scenario.
    fn log_folder(&self, submission: usize, scenario: usize) -> Option<PathBuf> {
        let scenarios = self.scenarios.iter().map(|(name, _)| name.clone());
        Some(self.folder(submission)?.join(&folder_names(scenarios)[scenario]))
    }

    /// Returns the folder for the report and the logs of a submission.
    pub(crate) fn folder(&self, submission: usize) -> Option<PathBuf> {
        let submissions = self.submissions.iter().map(|submission| submission.name.clone());
        Some(self.logs.as_ref()?.join(&folder_names(submissions)[submission]))
    }
}
