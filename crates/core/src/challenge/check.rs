//! Verifies a challenge for its author, and a learner's run for a teacher.

use std::time::Duration;

use crate::challenge::Challenge;
use crate::challenge::attempt::{Attempt, steps_of};
use crate::lesson::LessonError;
use crate::timeline::tree::{BranchId, RunTree};
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::text::count::counted;

impl Challenge {
    /// Checks that the solution wins with allowed moves, and that a cluster left to itself does not.
    /// Returns the number of moves of the solution.
    pub fn check(&self) -> Result<u64, LessonError> {
        let start = Attempt::new(self.clone())?;
        self.opening.check()?;
        let at_goal = |reason| LessonError::new(self.goal[0].line, reason);
        if start.is_solved() {
            return Err(at_goal("the goal is met at the start"));
        }
        if start.left_to_itself().is_solved() {
            return Err(at_goal("the cluster reaches the goal if it just runs"));
        }
        let solution = start.solution()?;
        if let Some(missing) = solution.shortfall() {
            let reason = format!("the solution does not win: {missing}");
            return Err(LessonError::new(self.solution.line, reason));
        }
        if self.removed_rule().is_some() && solution.rescue().is_none() {
            let reason = "the solution wins with the real rule too; remove rule-off";
            return Err(LessonError::new(self.solution.line, reason));
        }
        Ok(solution.moves())
    }
}

impl Attempt {
    /// Checks that a run solves the challenge from this start. Returns the number of its moves.
    pub fn verify(&self, run_tree: &RunTree) -> Result<u64, String> {
        let attempt = self.follow(run_tree, BranchId::MAIN, u64::MAX)?;
        if attempt.is_watched() {
            return Err("the run follows the solution that the program shows".to_owned());
        }
        attempt.shortfall().map_or(Ok(attempt.moves()), Err)
    }

    /// Describes the first part of the goal that does not hold.
    fn shortfall(&self) -> Option<String> {
        let (text, _) = self.goal().find(|(_, holds)| !holds)?;
        Some(format!("after {}, \"{text}\" is not met", counted(self.moves(), "move")))
    }

    /// Returns the attempt after the cluster has delivered its messages in order, and fired its timers.
    fn left_to_itself(&self) -> Self {
        let mut running = self.cluster.clone();
        // The run may stop at a violation. The steps up to it count.
        let resumed = running.set_conditions(NetworkConditions::default());
        resumed.and_then(|()| running.sleep(RUNNING_TIME)).ok();
        let mut attempt = self.clone();
        for step in steps_of(running.view(), self.view().log.len()) {
            if attempt.stop().is_some() || attempt.replay(&step).is_err() {
                break;
            }
        }
        attempt
    }
}

/// How long a cluster is left to itself. Every recovery ends much sooner.
const RUNNING_TIME: Duration = Duration::from_mins(1);
