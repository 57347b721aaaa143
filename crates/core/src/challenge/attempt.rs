//! An attempt at a challenge: the run so far, and what it has achieved.

use std::sync::Arc;
use std::time::Duration;

use crate::challenge::Challenge;
use crate::challenge::moves::{AllowedMove, makes_moves};
use crate::challenge::parse::MOVES_MAX;
use crate::lesson::LessonError;
use crate::script::command::ScriptCommand;
use crate::script::inspection;
use crate::script::session::Session;
use crate::sim::cluster::SimulatedCluster;
use crate::timeline::tree::{BranchId, RunTree};
use epaxos_analysis::explain::sentence;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::replay_step::ReplayStep;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::text::count::counted;
use epaxos_observe::view::View;
use epaxos_protocol::terms::id::ReplicaId;

pub use crate::challenge::moves::PossibleMove;

/// The start of a challenge, and the moves after it.
#[derive(Clone, Debug)]
pub struct Attempt {
    challenge: Arc<Challenge>,
    pub(super) cluster: SimulatedCluster,
    /// The number of steps before the first move.
    start: u64,
    /// The allowed moves, without the proposals that are made.
    allowed: Vec<AllowedMove>,
    /// For each part of the goal, whether it holds.
    reached: Vec<bool>,
    /// The same for each near miss.
    missed: Vec<bool>,
    /// The first move of the [demonstration](Self::demonstration).
    demonstrated: Option<ReplayStep>,
    trace: Vec<String>,
}

/// How an attempt has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Ending {
    /// All parts of the goal hold.
    #[error("the challenge is solved")]
    Solved,
    /// The run has stopped at a violation, short of the goal.
    #[error("the run has stopped at a violation, before the goal")]
    Violated,
    /// The attempt has this many moves, and may have no more.
    #[error("the limit of {} is reached", counted(*.0, "move"))]
    Limit(u64),
    /// None of the allowed moves is possible.
    #[error("no move is left")]
    NoMove,
}

impl Attempt {
    /// Plays the start of a challenge.
    pub fn new(challenge: Challenge) -> Result<Self, LessonError> {
        let line = challenge.opening.steps[0].line;
        let at_start = |reason| LessonError::new(line, reason);
        let opening = challenge.opening.play_within(START_MAX)?;
        let start = opening[0].at();
        if start > START_MAX {
            let reason = format!("the start has {start} steps, and may have {START_MAX}");
            return Err(at_start(reason));
        }
        // A recording has only the steps, so nothing else of the start may last.
        let mut cluster = SimulatedCluster::new(challenge.opening.config.clone());
        let paused = NetworkConditions { paused: true, ..NetworkConditions::default() };
        cluster.set_conditions(paused).map_err(|error| at_start(error.to_string()))?;
        let mut attempt = Self {
            cluster,
            start,
            allowed: challenge.moves.clone(),
            reached: vec![false; challenge.goal.len()],
            missed: vec![false; challenge.misses.len()],
            demonstrated: None,
            trace: Vec::new(),
            challenge: Arc::new(challenge),
        };
        for step in steps_of(opening[0].cluster.view(), 0) {
            attempt.replay(&step).map_err(at_start)?;
        }
        // A mistake is a move of the learner.
        attempt.missed.fill(false);
        attempt.demonstrated = attempt.demonstrated_steps().unwrap_or_default().into_iter().next();
        Ok(attempt)
    }

    /// Returns the challenge.
    pub fn challenge(&self) -> &Challenge {
        &self.challenge
    }

    /// Returns the cluster after the last move.
    pub fn view(&self) -> &View {
        self.cluster.view()
    }

    /// Returns the steps of the run from position `at` on.
    pub fn steps(&self, at: u64) -> Vec<ReplayStep> {
        steps_of(self.view(), at)
    }

    /// Returns the number of moves.
    pub fn moves(&self) -> u64 {
        self.view().log.len() - self.start
    }

    /// Returns the parts of the goal, each with whether it holds.
    pub fn goal(&self) -> impl Iterator<Item = (&str, bool)> {
        self.challenge.goal.iter().map(|part| part.text.as_str()).zip(self.reached.iter().copied())
    }

    /// Whether all parts of the goal hold.
    pub fn is_solved(&self) -> bool {
        !self.reached.contains(&false)
    }

    /// Returns the author's words about the first foreseen mistake that the moves have made. None after a win.
    pub fn miss(&self) -> Option<&str> {
        let index = self.missed.iter().position(|holds| *holds)?;
        (!self.is_solved()).then(|| self.challenge.misses[index].text.as_str())
    }

    /// Returns how the attempt has ended. None while a move is possible.
    pub fn ending(&self) -> Option<Ending> {
        self.stop().or_else(|| self.possible_moves().is_empty().then_some(Ending::NoMove))
    }

    /// Returns why no step may follow.
    pub(super) fn stop(&self) -> Option<Ending> {
        let limit = self.challenge.limit.unwrap_or(MOVES_MAX);
        match () {
            () if self.is_solved() => Some(Ending::Solved),
            () if !self.cluster.violations().is_empty() => Some(Ending::Violated),
            () => (self.moves() >= limit).then_some(Ending::Limit(limit)),
        }
    }

    /// Returns a command for each move that is possible now.
    pub fn possible_moves(&self) -> Vec<String> {
        self.choices().into_iter().map(|possible| possible.command).collect()
    }

    /// Returns the moves that are possible now.
    pub fn choices(&self) -> Vec<PossibleMove> {
        if self.stop().is_some() {
            return Vec::new();
        }
        self.allowed.iter().flat_map(|kind| kind.possible(self.view())).collect()
    }

    /// Executes a command, up to the step at which the attempt ends. `target` receives a proposal that
    /// names no replica. After an error, the attempt is unchanged.
    pub fn play(&mut self, command: &ScriptCommand, target: ReplicaId) -> Result<(), String> {
        if let Some(ending) = self.ending() {
            return Err(ending.to_string());
        }
        let refusal = || {
            let left: Vec<_> = self.allowed.iter().map(ToString::to_string).collect();
            format!("{command} is not allowed here; the moves are {}", left.join(", "))
        };
        if !makes_moves(command) {
            return Err(refusal());
        }
        let mut session = Session::default();
        session.at = target;
        let mut trial = self.cluster.clone();
        // A command with several steps fails at the one after a violation.
        if let Err(reason) = session.perform(&mut trial, command)
            && trial.violations().is_empty()
        {
            return Err(reason);
        }
        let steps = steps_of(trial.view(), self.view().log.len());
        *self = self.after(&steps).map_err(|_| refusal())?;
        Ok(())
    }

    /// Returns the attempt after the author's solution. Call it before the first move.
    pub fn solution(&self) -> Result<Self, LessonError> {
        let mut attempt = self.clone();
        for (line, command) in &self.challenge.solution.commands {
            attempt.play(command, ReplicaId(0)).map_err(|why| LessonError::new(*line, why))?;
        }
        Ok(attempt)
    }

    /// Like [`Self::solution`], for a learner to watch. Each move comes a microsecond later than a learner
    /// could make it, so every link, token, recording and branch of this run shows its origin.
    pub fn demonstration(&self) -> Result<Self, LessonError> {
        let line = self.challenge.solution.line;
        self.after(&self.demonstrated_steps()?).map_err(|reason| LessonError::new(line, reason))
    }

    fn demonstrated_steps(&self) -> Result<Vec<ReplayStep>, LessonError> {
        let later =
            |step: ReplayStep| ReplayStep { now: step.now + Duration::from_micros(1), ..step };
        Ok(self.solution()?.steps(self.start).into_iter().map(later).collect())
    }

    /// Whether the first move is that of the [demonstration](Self::demonstration).
    pub fn is_watched(&self) -> bool {
        let first = self.view().log.get(self.start);
        first.is_some_and(|entry| Some(ReplayStep::of_entry(entry)) == self.demonstrated)
    }

    /// Whether a branch has the cluster of this attempt, and begins with its steps.
    pub fn is_start_of(&self, run_tree: &RunTree, branch: BranchId) -> bool {
        let own = self.steps(0);
        run_tree.config().options == self.view().config.options
            && run_tree.steps(branch, 0).take(own.len()).eq(&own)
    }

    /// Returns the attempt after the first `at` steps of a branch, or at an earlier end.
    pub fn follow(&self, run_tree: &RunTree, branch: BranchId, at: u64) -> Result<Self, String> {
        let own = self.view().log.len();
        if at < own || !self.is_start_of(run_tree, branch) {
            return Err("the run lacks the start of the challenge".to_owned());
        }
        self.after(run_tree.steps(branch, own).zip(own..at).map(|(step, _)| step))
    }

    /// Returns the attempt after more moves. Ignores those after its end.
    fn after<'a>(&self, steps: impl IntoIterator<Item = &'a ReplayStep>) -> Result<Self, String> {
        let mut next = self.clone();
        for step in steps {
            if next.stop().is_some() {
                break;
            }
            let index = next.allowed.iter().position(|kind| kind.allows(step, next.view()));
            let index = index.ok_or_else(|| format!("move {} is not allowed", next.moves() + 1))?;
            if next.allowed[index].is_proposal() {
                next.allowed.remove(index);
            }
            next.replay(step)?;
        }
        Ok(next)
    }

    /// Replays any step, and updates the parts of the goal.
    pub(super) fn replay(&mut self, step: &ReplayStep) -> Result<(), String> {
        let first = self.view().trace_len;
        self.cluster.replay(step)?;
        let new = self.cluster.view().trace.iter().filter(|line| line.n >= first);
        self.trace.extend(new.map(ToString::to_string));
        let goal = self.challenge.goal.iter().zip(&mut self.reached);
        for (part, reached) in goal.chain(self.challenge.misses.iter().zip(&mut self.missed)) {
            *reached = *reached && part.lasts() || part.holds(&mut self.cluster, &self.trace);
        }
        Ok(())
    }

    /// Explains the end of the run: by the checker's evidence, the answer to the author's question, or
    /// else the last step.
    pub fn explanation(&self) -> String {
        let view = self.view();
        let is_promised =
            |property| self.challenge.goal.iter().any(|part| part.violation == Some(property));
        let mut violations = self.cluster.final_violations();
        violations.sort_by_key(|violation| !is_promised(violation.property));
        violations.dedup_by_key(|violation| violation.property);
        if !violations.is_empty() {
            let sentences = violations.iter().take(VIOLATIONS_SHOWN).map(|violation| {
                format!("The {} check fails: {}.", violation.property, violation.sentence)
            });
            return sentences.collect::<Vec<_>>().join(" ");
        }
        match self.challenge.why.as_ref().map(|question| inspection::why(view, question)) {
            Some(Ok(lines)) => lines.join(" "),
            _ => view.log.iter().next_back().map(|last| sentence(view, last)).unwrap_or_default(),
        }
    }
}

/// Returns the steps of a run from position `at` on.
pub(super) fn steps_of(view: &View, at: u64) -> Vec<ReplayStep> {
    view.log
        .iter()
        .filter(|entry| entry.id >= at)
        .map(|entry| ReplayStep::of_entry(entry))
        .collect()
}

/// A step that breaks several properties is explained by the first ones.
const VIOLATIONS_SHOWN: usize = 2;

/// The most steps of a start. With [`MOVES_MAX`], every attempt fits into a token.
const START_MAX: u64 = 100;
