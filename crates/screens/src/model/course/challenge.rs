//! The challenge that the user plays. Its attempt follows from the displayed position, so no way through
//! the branches can contradict it.

pub(crate) mod actions;

use crate::command::action::Action;
use crate::command::action::Onward;
use crate::command::action::PastAction;
use crate::command::action::PlayerAction;
use crate::command::action::ScreenAction;
use crate::command::pane_key::PaneKey;
use crate::model::player::playback::Playback;
use crate::model::selection::Selection;
use crate::model::settings::MonitorSettings;
use crate::model::timeline::Timeline;
use epaxos_core::challenge::Challenge;
use epaxos_core::challenge::attempt::Attempt;
use epaxos_core::challenge::real_rule::Rescue;
use epaxos_core::lesson::LessonError;
use epaxos_core::script::command::ScriptCommand;
use epaxos_core::timeline::tree::BranchId;
use epaxos_observe::text::count::counted;

/// A challenge in progress.
pub(crate) struct ActiveChallenge {
    pub(super) name: String,
    /// The attempt before its first move.
    pub(super) start: Attempt,
    /// The attempt after the author's solution.
    pub(super) solution: Attempt,
    /// The branch with its moves, once the user has asked for them.
    pub(super) solution_branch: Option<BranchId>,
    shows_solution: bool,
    /// The attempt at the displayed position, or why there is none.
    pub(super) shown: Result<Attempt, String>,
    /// The commands for the moves that are possible there.
    pub(super) possible: Vec<String>,
    /// The position that these describe.
    judged: Option<(BranchId, u64)>,
    /// The position before each command of the user.
    pub(super) commands: Vec<u64>,
    /// The win of the last move, until the app has stored it.
    pub(super) new_win: Option<Attempt>,
    /// How many hints the user has asked for.
    pub(super) hints: usize,
    /// The winning moves under the real rule, while the screen shows them.
    pub(super) rescue: Option<Rescue>,
}

impl ActiveChallenge {
    pub(crate) fn new(name: String, challenge: Challenge) -> Result<Self, LessonError> {
        let start = Attempt::new(challenge)?;
        Ok(Self {
            name,
            solution: start.demonstration()?,
            solution_branch: None,
            shows_solution: false,
            shown: Ok(start.clone()),
            start,
            possible: Vec::new(),
            judged: None,
            commands: Vec::new(),
            new_win: None,
            hints: 0,
            rescue: None,
        })
    }

    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    /// Returns the attempt before its first move.
    pub(crate) fn start(&self) -> &Attempt {
        &self.start
    }

    /// Returns the attempt after the author's solution.
    pub(crate) fn solution(&self) -> &Attempt {
        &self.solution
    }

    /// Returns the attempt at the displayed position, or why there is none.
    pub(crate) fn shown(&self) -> Result<&Attempt, &String> {
        self.shown.as_ref()
    }

    /// Returns the commands for the moves that are possible there.
    pub(crate) fn possible(&self) -> &[String] {
        &self.possible
    }

    /// Returns how many hints the user has asked for.
    pub(crate) fn hints(&self) -> usize {
        self.hints
    }

    /// Returns the winning moves under the real rule, while the screen shows them.
    pub(crate) fn rescue(&self) -> Option<&Rescue> {
        self.rescue.as_ref()
    }

    pub(crate) fn challenge(&self) -> &Challenge {
        self.start.challenge()
    }

    /// Returns the number of steps before the first move.
    pub(crate) fn first_move(&self) -> u64 {
        self.start.view().log.len()
    }

    /// Follows the displayed position. Returns whether it is a new one.
    pub(crate) fn judge(&mut self, timeline: &Timeline) -> bool {
        let position = timeline.position();
        self.shows_solution = self.solution_branch == Some(position.0);
        let is_new = self.judged.replace(position) != Some(position);
        if is_new && self.rescue.is_none() {
            self.shown = self.start.follow(timeline.run_tree(), position.0, position.1);
            self.possible = self.shown.as_ref().map(Attempt::possible_moves).unwrap_or_default();
        }
        is_new
    }

    /// Returns to the rules of the challenge, on a new cluster.
    pub(crate) fn reopen(&mut self) {
        self.rescue = None;
        self.judged = None;
        self.solution_branch = None;
        self.shows_solution = false;
    }

    /// Whether the screen shows the author's solution.
    pub(crate) fn shows_solution(&self) -> bool {
        self.shows_solution
    }

    /// Whether the screen shows the user's own moves.
    pub(crate) fn shows_own_moves(&self) -> bool {
        self.rescue.is_none() && !self.shows_solution()
    }

    /// Returns the attempt, if it is solved at the displayed position.
    pub(crate) fn win(&self) -> Option<&Attempt> {
        self.shown.as_ref().ok().filter(|attempt| attempt.is_solved())
    }

    /// Whether a move with this command is possible, such as `drop` or `wake R1`.
    pub(crate) fn is_possible(&self, words: &str) -> bool {
        self.possible.iter().any(|line| line.starts_with(words))
    }

    /// Whether the rules leave no use for an action.
    pub(crate) fn excludes(
        &self,
        action: &Action,
        timeline: &Timeline,
        selection: &Selection,
        playback: Playback,
    ) -> bool {
        use PlayerAction::{PauseOrRun, Play, PlayOrStop, Step, Stop};
        let has_next_step = !timeline.is_at_end();
        let replica = selection.replica();
        let is_possible = |verb: &str| self.is_possible(&format!("{verb} {replica}"));
        match action {
            Action::Player(Play | Stop | PlayOrStop | PauseOrRun) if playback.is_on() => false,
            Action::Player(Step | Play | PlayOrStop | PauseOrRun) if has_next_step => false,
            &Action::STEP_ALL if has_next_step && self.shows_solution => false,
            Action::Player(Step | Play | PlayOrStop | PauseOrRun)
            | Action::Cluster(
                ScriptCommand::Step(_) | ScriptCommand::Round | ScriptCommand::Deliver(_),
            ) => !self.is_possible("deliver"),
            Action::Pane(PaneKey::Open) => selection.focused.previews && self.possible.is_empty(),
            Action::Pane(PaneKey::Drop) => !self.is_possible("drop"),
            Action::Pane(PaneKey::Duplicate) => !self.is_possible("dup"),
            Action::Screen(ScreenAction::Wake) => !is_possible("wake"),
            Action::Screen(ScreenAction::CrashOrRestart) => {
                !is_possible("crash") && !is_possible("restart")
            }
            Action::Past(PastAction::StepBack | PastAction::Start) if self.shows_own_moves() => {
                self.shown.as_ref().map(Attempt::moves) == Ok(0)
            }
            Action::Cluster(command) if !command.is_read_only() => {
                !self.is_possible(command.to_string().split(' ').next().unwrap_or_default())
            }
            other => other.changes_cluster(),
        }
    }

    pub(crate) fn onward(&self) -> Onward {
        match self.win() {
            _ if self.rescue.is_some() => Onward::NextChallenge,
            Some(_) if self.challenge().removed_rule().is_some() => Onward::RealRule,
            Some(_) => Onward::NextChallenge,
            None if self.hints < self.challenge().hints().len() => Onward::Hint,
            None => Onward::Solution,
        }
    }
}

/// Returns the fewest moves with which the user has solved a challenge.
pub(crate) fn fewest_moves(challenge: &Challenge, settings: &MonitorSettings) -> Option<usize> {
    settings.lessons.get(&progress_key(&challenge.opening().title))?.score
}

/// Returns the name under which the progress in lessons has the fewest moves for a challenge.
pub(crate) fn progress_key(title: &str) -> String {
    format!("Challenge: {title}")
}

/// Returns the first words after a win.
pub(crate) fn verdict(won: &Attempt) -> String {
    let moves = counted(won.moves(), "move");
    if won.is_watched() {
        return format!(
            "Solved in {moves}, but by the solution. Start again for a win of your own."
        );
    }
    format!("Solved in {moves}. {}", won.challenge().conclusion())
}
