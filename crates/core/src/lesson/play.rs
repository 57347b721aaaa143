//! Plays a lesson step by step, and checks its expectations.

use std::fmt;

use crate::lesson::expectation::Expectation;
use crate::lesson::{Lesson, LessonError, LessonQuestion, LessonStep};
use crate::script::session::Session;
use crate::sim::cluster::SimulatedCluster;
use epaxos_analysis::check::Checker;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::ClusterEvent;
use epaxos_observe::text::count::counted;

/// The cluster after a step, and the output of the step.
#[derive(Clone, Debug)]
pub struct Scene {
    /// The cluster. It records its events from this point on.
    pub cluster: SimulatedCluster,
    /// The commands, each with the lines of its output.
    pub said: Vec<(String, Vec<String>)>,
    /// The events of the cluster during the step.
    pub events: Vec<ClusterEvent>,
    /// The lines that the step added to the trace.
    pub trace: Vec<String>,
}

impl Scene {
    /// Returns the length of the log after the step.
    pub fn at(&self) -> u64 {
        self.cluster.view().log.len()
    }

    /// Returns the commands, each after `>` and followed by its output.
    pub fn transcript(&self) -> Vec<String> {
        let said = self.said.iter();
        said.flat_map(|(command, lines)| [&[format!("> {command}")], &lines[..]].concat()).collect()
    }

    fn lines(&self) -> Vec<String> {
        self.said.iter().flat_map(|(_, lines)| lines.clone()).collect()
    }
}

/// The result of a successful check.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LessonReport {
    /// The number of steps.
    pub steps: usize,
    /// The number of commands.
    pub commands: usize,
    /// The number of expectations of steps.
    pub expectations: usize,
    /// The number of questions.
    pub questions: usize,
    /// The number of questions that the run itself answers.
    pub answered: usize,
}

impl fmt::Display for LessonReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { steps, commands, expectations, questions, answered } = self;
        let played = [(*steps, "step"), (*commands, "command"), (*expectations, "expectation")];
        for (count, thing) in played {
            write!(f, "{}, ", counted(count, thing))?;
        }
        let questions = counted(*questions, "question");
        write!(f, "{questions} ({answered} answered by the run): all expectations are met")
    }
}

impl Lesson {
    /// Plays the lesson. Stops at the first command that fails.
    pub fn play(&self) -> Result<Vec<Scene>, LessonError> {
        self.play_within(STEPS_MAX)
    }

    /// Like [`Self::play`], with another limit for the steps of the run.
    pub(crate) fn play_within(&self, step_limit: u64) -> Result<Vec<Scene>, LessonError> {
        let mut cluster = SimulatedCluster::new(self.config.clone());
        cluster.step_limit = step_limit;
        cluster.record_events();
        let mut session = Session::default();
        self.steps.iter().map(|step| play_step(&mut cluster, &mut session, step)).collect()
    }

    /// Returns the lesson with the rules of the first release, if its expectations hold only then. They may
    /// count the messages after a restart, for example. A lesson does not say for which release it was written.
    #[must_use]
    pub fn with_fitting_rules(self) -> Self {
        if self.check().is_ok() {
            return self;
        }
        let mut former = self.clone();
        former.config.options = former.config.options.as_in_first_release();
        if former.check().is_ok() { former } else { self }
    }

    /// Plays the lesson and checks it. Returns the first error, if any.
    pub fn check(&self) -> Result<LessonReport, LessonError> {
        let scenes = self.play()?;
        let mut report = LessonReport { steps: self.steps.len(), ..LessonReport::default() };
        for (index, (step, scene)) in self.steps.iter().zip(&scenes).enumerate() {
            report.commands += step.commands.len();
            for expectation in &step.expectations {
                check_expectation(expectation, scene)?
                    .map_err(|reason| LessonError::new(expectation.line, reason))?;
                report.expectations += 1;
            }
            if let Some(question) = &step.question {
                report.questions += 1;
                let is_answered = check_choices(question, scenes.get(index + 1))?;
                report.answered += usize::from(is_answered);
            }
        }
        self.check_run(scenes.last())?;
        Ok(report)
    }

    /// Checks the invariants of every run.
    fn check_run(&self, last: Option<&Scene>) -> Result<(), LessonError> {
        let Some(Scene { cluster, .. }) = last else { return Ok(()) };
        let options = &self.config.options;
        let mut checker = Checker::for_options(options);
        for entry in cluster.view().log.iter() {
            checker.step(&entry.step);
        }
        let line = self.steps.last().map_or(1, |step| step.line);
        match checker.violations().first() {
            Some(violation) => Err(LessonError::new(line, violation.to_string())),
            None => Ok(()),
        }
    }
}

fn play_step(
    cluster: &mut SimulatedCluster,
    session: &mut Session,
    step: &LessonStep,
) -> Result<Scene, LessonError> {
    let first = cluster.view().trace_len;
    let mut said = Vec::new();
    for (line, command) in &step.commands {
        let lines = session.perform(cluster, command);
        let lines = lines.and_then(|lines| {
            // Deliver all messages if the cluster is not paused, as the monitor does.
            if !command.is_read_only() && !cluster.view().conditions.paused {
                cluster.settle()?;
            }
            Ok(lines)
        });
        let lines = lines.map_err(|reason| LessonError::new(*line, reason))?;
        said.push((command.to_string(), lines));
    }
    let events = cluster.take_events();
    let new = cluster.view().trace.iter().filter(|line| line.n >= first);
    let trace = new.map(ToString::to_string).collect();
    // A user who continues from here must not receive the answers to earlier proposals.
    let mut snapshot = cluster.clone();
    snapshot.take_answers();
    snapshot.step_limit = u64::MAX;
    Ok(Scene { cluster: snapshot, said, events, trace })
}

/// Checks an expectation after a step. The inner error is the reason why it does not hold.
fn check_expectation(
    expectation: &Expectation,
    scene: &Scene,
) -> Result<Result<(), String>, LessonError> {
    let mut cluster = scene.cluster.clone();
    let result = expectation.check(&mut cluster, &scene.lines(), &scene.trace);
    result.map_err(|reason| LessonError::new(expectation.line, reason))
}

/// Checks the choices of a question against the next step. Returns false if no choice has
/// expectations.
fn check_choices(question: &LessonQuestion, next: Option<&Scene>) -> Result<bool, LessonError> {
    let Some(next) = next else { return Ok(false) };
    let mut is_checked = false;
    for choice in question.choices.iter().filter(|choice| !choice.expectations.is_empty()) {
        is_checked = true;
        let mut failed = None;
        for expectation in &choice.expectations {
            failed = failed.or(check_expectation(expectation, next)?.err());
        }
        let wrong = match (choice.right, failed) {
            (true, Some(reason)) => format!("this choice is marked right, but {reason}"),
            (false, None) => "this choice is marked wrong, but its expectations are met".to_owned(),
            _ => continue,
        };
        return Err(LessonError::new(choice.line, wrong));
    }
    Ok(is_checked)
}

/// The most steps in the run of a lesson, all of which stay in memory.
const STEPS_MAX: u64 = 50_000;
