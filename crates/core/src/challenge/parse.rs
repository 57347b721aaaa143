//! Parses the text of a challenge: takes out the lines that only a challenge has, and reads the rest as
//! a lesson.

use crate::challenge::goal::GoalPart;
use crate::challenge::moves::AllowedMove;
use crate::challenge::{Challenge, text_of};
use crate::explain::question::Question;
use crate::lesson::{Lesson, LessonError, LessonStep};
use crate::script::grammar::ScriptCommand;
use epaxos_protocol::id::ReplicaId;
use epaxos_protocol::rules::removed::RemovedRule;

/// The most moves of any attempt.
pub(super) const MOVES_MAX: u64 = 200;

/// The lines before the first step that a lesson does not have.
#[derive(Default)]
struct Settings {
    goal: Vec<GoalPart>,
    /// Each move with its line.
    moves: Vec<(usize, AllowedMove)>,
    limit: Option<u64>,
    why: Option<(usize, Question)>,
    conclusion: String,
    removed: Option<RemovedRule>,
}

impl Challenge {
    /// Whether a text is meant as a challenge, and not as a lesson.
    pub fn is_one(text: &str) -> bool {
        let is_own =
            |line: &str| setting(line).is_some_and(|(name, _)| name == "goal" || name == "moves");
        text.lines().take_while(|line| !is_heading(line)).any(is_own)
            && Lesson::parse(text).is_err()
    }

    /// Parses a challenge.
    pub fn parse(text: &str) -> Result<Self, LessonError> {
        let mut settings = Settings::default();
        let mut lines: Vec<&str> = text.lines().collect();
        for (number, line) in (1..).zip(&mut lines).take_while(|(_, line)| !is_heading(line)) {
            if settings.take(number, line).map_err(|reason| LessonError::new(number, reason))? {
                *line = "";
            }
        }
        let mut opening = Lesson::parse(&lines.join("\n"))?;
        settings.check(&opening)?;
        check_steps(&opening.steps)?;
        let mut later = opening.steps.split_off(1);
        let solution = later.pop().expect("the last step is the solution");
        let start = &mut opening.steps[0];
        start.commands.insert(0, (start.line, ScriptCommand::Pause));
        if let Some(removed) = settings.removed {
            opening.config.options.rules = removed.rules();
        }
        Ok(Self {
            opening,
            goal: settings.goal,
            moves: settings.moves.into_iter().map(|(_, allowed)| allowed).collect(),
            limit: settings.limit,
            why: settings.why.map(|(_, question)| question),
            conclusion: settings.conclusion,
            hints: later.iter().map(text_of).collect(),
            solution,
        })
    }
}

impl Settings {
    /// Parses a line. Returns false if it is one of a lesson.
    fn take(&mut self, number: usize, line: &str) -> Result<bool, String> {
        match line.trim().split_once(char::is_whitespace) {
            Some(("expect", words)) => self.last_part()?.expect(number, words)?,
            Some(("find", words)) => self.last_part()?.find(words)?,
            _ => return self.set(number, line),
        }
        Ok(true)
    }

    /// Parses a setting. Returns false if the line has none of a challenge.
    fn set(&mut self, number: usize, line: &str) -> Result<bool, String> {
        let Some((name, value)) = setting(line) else { return Ok(false) };
        match name.as_str() {
            "goal" if value.is_empty() => return Err("the goal is empty".to_owned()),
            "goal" => self.goal.push(GoalPart::new(number, value)),
            "moves" => {
                for item in value.split(',') {
                    self.moves.push((number, AllowedMove::parse(item.trim())?));
                }
            }
            "limit" => {
                let limit = value.parse().ok().filter(|limit| (1..=MOVES_MAX).contains(limit));
                let range = || format!("limit must be a whole number from 1 to {MOVES_MAX}");
                self.limit = Some(limit.ok_or_else(range)?);
            }
            "why" => self.why = Some((number, question(value)?)),
            "win" => value.clone_into(&mut self.conclusion),
            "rule-off" => self.removed = Some(RemovedRule::named(value)?),
            _ => return Ok(false),
        }
        Ok(true)
    }

    fn last_part(&mut self) -> Result<&mut GoalPart, &'static str> {
        self.goal.last_mut().ok_or("this line must follow one that begins with goal:")
    }

    /// Checks that the settings are complete, and fit the cluster.
    fn check(&self, lesson: &Lesson) -> Result<(), LessonError> {
        let missing = |example: &str| {
            let reason = format!("a line such as \"{example}\" is missing before the start");
            Err(LessonError::new(lesson.steps[0].line, reason))
        };
        if self.goal.is_empty() {
            return missing("goal: put x 1 takes the slow path");
        }
        if self.moves.is_empty() {
            return missing("moves: deliver, drop");
        }
        if let Some(part) = self.goal.iter().find(|part| !part.has_conditions()) {
            return Err(LessonError::new(part.line, "no expect or find follows this goal"));
        }
        let mut named: Vec<(usize, ReplicaId)> =
            self.moves.iter().filter_map(|(line, allowed)| Some((*line, allowed.at?))).collect();
        if let Some((line, question)) = &self.why {
            named.extend(question.replicas().into_iter().map(|id| (*line, id)));
        }
        let size = lesson.config.replicas();
        match named.into_iter().find(|(_, id)| id.index() >= size) {
            Some((line, id)) => {
                Err(LessonError::new(line, format!("a cluster of {size} replicas has no {id}")))
            }
            None => Ok(()),
        }
    }
}

/// Checks that the steps are the start, the hints and the solution.
fn check_steps(steps: &[LessonStep]) -> Result<(), LessonError> {
    for (index, step) in steps.iter().enumerate() {
        let is_last = index + 1 == steps.len();
        let heading = match index {
            0 => "Start",
            _ if is_last => "Solution",
            _ => "Hint",
        };
        let reason = if !step.heading.eq_ignore_ascii_case(heading) || index == 0 && is_last {
            "a challenge has the steps ## Start, ## Hint for each hint, and ## Solution"
        } else if step.question.is_some() {
            "a challenge has no questions"
        } else if index > 0 && !step.expectations.is_empty() {
            "an expectation must be part of a goal or of the start"
        } else if heading == "Hint" && !step.commands.is_empty() {
            "a hint has no commands"
        } else {
            continue;
        };
        return Err(LessonError::new(step.line, reason));
    }
    Ok(())
}

fn question(words: &str) -> Result<Question, String> {
    match ScriptCommand::parse(&format!("why {words}")).map_err(|error| error.to_string())? {
        Some(ScriptCommand::Why(asked)) => asked.question(),
        _ => Err("why needs a question, such as R0.0 path".to_owned()),
    }
}

fn is_heading(line: &str) -> bool {
    line.strip_prefix("##").is_some_and(|rest| rest.starts_with(char::is_whitespace))
}

fn setting(line: &str) -> Option<(String, &str)> {
    line.split_once(':').map(|(name, value)| (name.trim().to_lowercase(), value.trim()))
}
