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
use crate::grade::report::GradeReport;
use crate::grade::scenario::Scenario;
use crate::grade::setup::Setup;
use crate::grade::submission::{Submission, folder_names};
use crate::inbox::Notes;
use epaxos_core::lesson::Lesson;
use epaxos_protocol::host::panic_message;

/// The submissions, and the lessons that grade them.
#[derive(Clone, Debug)]
pub struct Class {
    /// The submissions, with distinct names.
    pub submissions: Vec<Submission>,
    /// The scenarios, with distinct names.
    pub scenarios: Vec<(String, Lesson)>,
    /// The folder for the output of all replicas. `None` discards the output.
    pub logs: Option<PathBuf>,
    /// The time without messages after which a cluster counts as at rest.
    pub quiet: Duration,
}

/// The result of a submission in a scenario. `Err` has the reason why the scenario did not start.
pub type ScenarioResult = Result<GradeReport, String>;

/// A scenario that a submission has finished.
#[derive(Clone, Debug)]
pub struct FinishedScenario {
    /// The index of the submission.
    pub submission: usize,
    /// The index of the scenario.
    pub scenario: usize,
    /// The result.
    pub result: ScenarioResult,
}

impl Class {
    /// Runs every submission through every scenario, in `jobs` threads. Passes each result to
    /// `finish`.
    pub fn grade(
        self: &Arc<Self>,
        jobs: usize,
        finish: impl Fn(FinishedScenario) + Clone + Send + 'static,
    ) -> io::Result<()> {
        Arc::new(Course::of(self)).grade(jobs, move |Marked { submission, scenario, result }| {
            let result = result.map(|marks| marks.report);
            finish(FinishedScenario { submission, scenario, result });
        })
    }
}

/// A [`Class`] whose scenarios may be suites.
#[derive(Debug)]
pub(crate) struct Course {
    pub submissions: Vec<Submission>,
    /// For each submission, the notes on its files.
    pub notes: Vec<Notes>,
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

/// A [`FinishedScenario`] with its points and its evidence.
#[derive(Debug)]
pub(crate) struct Marked {
    pub submission: usize,
    pub scenario: usize,
    pub result: Result<Marks, String>,
}

impl Course {
    pub(super) fn of(class: &Class) -> Self {
        let Class { submissions, scenarios, logs, quiet } = class.clone();
        let scenarios = scenarios.into_iter().map(|(name, own)| (name, Scenario::of_lesson(own)));
        Self {
            notes: vec![Notes::default(); submissions.len()],
            unread: Vec::new(),
            lacks_students: false,
            submissions,
            scenarios: scenarios.collect(),
            logs,
            quiet,
            seed: 0,
            repeat: NonZero::<usize>::MIN,
            rerun_options: Vec::new(),
            notify: |_| (),
        }
    }

    /// Like [`Class::grade`].
    pub fn grade(
        self: &Arc<Self>,
        jobs: usize,
        finish: impl Fn(Marked) + Clone + Send + 'static,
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
                    finish(Marked { submission, scenario, result });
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
    pub fn folder(&self, submission: usize) -> Option<PathBuf> {
        let submissions = self.submissions.iter().map(|submission| submission.name.clone());
        Some(self.logs.as_ref()?.join(&folder_names(submissions)[submission]))
    }
}
