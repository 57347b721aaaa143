//! What can be seen of a lesson from outside its replicas.
//!
//! The simulator plays the lesson, and its run is then reduced to messages and answers. An expectation
//! that holds only before this reduction cannot count against another implementation.

use std::collections::{BTreeMap, BTreeSet};

use crate::inferred_events::InferredEvents;
use epaxos_core::lesson::expectation::Expectation;
use epaxos_core::lesson::play::Scene;
use epaxos_core::lesson::{BUILT_IN, Lesson, LessonError, LessonStep};
use epaxos_core::script::command::{NetworkChange, ScriptCommand};
use epaxos_observe::events::cluster_event::{ClusterConfig, ClusterEvent, Effect, Step, StepInput};
use epaxos_observe::view::View;
use epaxos_protocol::event::Reply;
use epaxos_protocol::terms::command::RequestId;
use epaxos_protocol::terms::id::ReplicaId;

/// What `grade` can judge of a lesson.
#[derive(Clone, Debug, Default)]
pub struct OutsideView {
    /// The lines of the expectations that even a correct replica may not show.
    pub hidden: BTreeSet<usize>,
    /// Whether the simulator still has open requests at the end.
    pub leaves_requests_open: bool,
    /// The first command that external replicas cannot follow.
    pub obstacle: Option<LessonError>,
    /// Why a result may not mean what the author thinks.
    pub warnings: Vec<String>,
}

impl OutsideView {
    /// Finds out what can be seen of a lesson.
    pub(crate) fn of(lesson: &Lesson) -> Self {
        let mut commands = lesson.steps.iter().flat_map(|step| &step.commands);
        let obstacle = commands.find_map(|(line, command)| {
            let reason = format!("\"{command}\" cannot be graded: {}", obstacle(command)?);
            Some(LessonError { line: *line, reason })
        });
        let mut view = Self { obstacle, ..Self::default() };
        // A teacher may start the replicas with the settings of their own lesson. Those of a built-in
        // lesson serve only its story.
        let plain = Lesson::cluster(lesson.config.replicas());
        let mut outside = lesson.clone();
        if is_built_in(lesson) {
            outside.config = plain;
        }
        // A scenario for other replicas may not play in the simulator. All of it then counts.
        if let Ok(full) = lesson.play()
            && let Ok(reduced) = outside.play()
        {
            view.compare(lesson, full, &reduced);
        }
        let mut expectations = expectations(lesson).map(|(_, expectation)| expectation);
        if expectations.all(|own| own.is_internal() || view.hidden.contains(&own.line)) {
            view.warnings.push(CHECKS_NOTHING.to_owned());
        }
        view
    }

    fn compare(&mut self, lesson: &Lesson, mut full: Vec<Scene>, reduced: &[Scene]) {
        let mut observer = Observer::new(lesson.config.clone());
        let seen = lesson.steps.iter().zip(reduced);
        let seen: Vec<_> =
            seen.map(|(step, own)| (answers(step, own), observer.trace(own))).collect();
        for (index, expectation) in expectations(lesson).filter(|(_, own)| !own.is_internal()) {
            let Scene { cluster, said, trace, .. } = &mut full[index];
            let output: Vec<_> = said.iter().flat_map(|(_, lines)| lines.clone()).collect();
            let mut holds = |output, trace| expectation.check(cluster, output, trace) == Ok(Ok(()));
            if holds(&output, trace) && !holds(&seen[index].0, &seen[index].1) {
                self.hidden.insert(expectation.line);
            }
        }
        self.leaves_requests_open = !observer.open.is_empty();
    }
}

/// Returns the expectations that count, each with the index of the step after which it must hold.
pub(crate) fn expectations(lesson: &Lesson) -> impl Iterator<Item = (usize, &Expectation)> {
    lesson.steps.iter().enumerate().flat_map(move |(index, step)| {
        let question = if index + 1 < lesson.steps.len() { step.question.as_ref() } else { None };
        let choices = question.into_iter().flat_map(|question| &question.choices);
        let chosen = choices.filter(|choice| choice.right).flat_map(|choice| &choice.expectations);
        let own = step.expectations.iter().map(move |expectation| (index, expectation));
        own.chain(chosen.map(move |expectation| (index + 1, expectation)))
    })
}

/// Says why external replicas cannot follow a command.
fn obstacle(command: &ScriptCommand) -> Option<&'static str> {
    match command {
        ScriptCommand::Wake { .. }
        | ScriptCommand::Clock { .. }
        | ScriptCommand::Network(NetworkChange::Slow(_)) => {
            Some("the clock of another program is not controllable; use sleep to let time pass")
        }
        ScriptCommand::Unreachable { .. } => {
            Some("another program finds out itself which replicas it reaches")
        }
        ScriptCommand::Wipe { .. } | ScriptCommand::Members { .. } => {
            Some("the members of another implementation cannot change")
        }
        _ => None,
    }
}

fn is_built_in(lesson: &Lesson) -> bool {
    let mut parsed = BUILT_IN.iter().filter_map(|source| Lesson::parse(source.text).ok());
    parsed.any(|built_in| built_in.steps == lesson.steps)
}

/// Returns the output of a step without what the simulator knows of the replicas.
fn answers(step: &LessonStep, scene: &Scene) -> Vec<String> {
    let said = step.commands.iter().zip(&scene.said);
    let lines =
        said.filter(|((_, command), _)| !command.is_read_only()).flat_map(|(_, own)| &own.1);
    let without_reason = |line: &String| match line.split_once(" is open: ") {
        Some((operation, _)) => format!("{operation} is open"),
        None => line.clone(),
    };
    lines.map(without_reason).collect()
}

/// Sees a simulated run as `grade` sees an external one.
struct Observer {
    view: View,
    inferred: InferredEvents,
    /// The requests without an answer, with the replica that has them.
    open: BTreeMap<RequestId, ReplicaId>,
}

impl Observer {
    fn new(config: ClusterConfig) -> Self {
        let view = View::new(ClusterConfig { external: true, ..config });
        Self { view, inferred: InferredEvents::default(), open: BTreeMap::new() }
    }

    /// Returns the lines that a step of the lesson adds to the trace.
    fn trace(&mut self, scene: &Scene) -> Vec<String> {
        let mut lines = Vec::new();
        for event in &scene.events {
            let event = match event {
                ClusterEvent::Step(step) => ClusterEvent::Step(self.reduce(step).into()),
                other => other.clone(),
            };
            lines.extend(self.view.apply(event).iter().map(ToString::to_string));
        }
        lines
    }

    fn reduce(&mut self, step: &Step) -> Step {
        match &step.input {
            StepInput::Propose(commands) => {
                for command in commands {
                    self.inferred.record_request(&command.operation);
                    self.open.insert(command.request.clone(), step.replica);
                }
            }
            StepInput::Deliver(envelope) => self.inferred.delivered(envelope),
            StepInput::Crash => self.open.retain(|_, at| *at != step.replica),
            _ => {}
        }
        let effects = step.effects.iter().flat_map(|effect| match effect {
            Effect::Send(envelope) => self.inferred.effects(envelope),
            Effect::Reply(reply) => {
                self.open.remove(&reply.command.request);
                let bare = Reply {
                    commit_latency: None,
                    execute_latency: None,
                    path: None,
                    ..reply.clone()
                };
                vec![Effect::Reply(bare)]
            }
            Effect::Event(_) => Vec::new(),
        });
        Step { effects: effects.collect(), timer: None, ..step.clone() }
    }
}

const CHECKS_NOTHING: &str = "the scenario has no expectation that messages or answers can show; it checks only the invariants";
