//! Parses the text of a challenge: takes out the lines that only a challenge has, and reads the rest as
//! a lesson.

use crate::challenge::goal::GoalPart;
use crate::challenge::moves::AllowedMove;
use crate::challenge::{Challenge, text_of};
use crate::lesson::typos::{resembled_setting, typed_arrows};
use crate::lesson::{Lesson, LessonError, LessonStep};
use crate::script::command::{Inspection, ScriptCommand};
use crate::timeline::goal::Goal;
use epaxos_analysis::explain::question::Question;
use epaxos_observe::text::nearest::is_near;
use epaxos_protocol::rules::removed::RemovedRule;
use epaxos_protocol::terms::id::ReplicaId;

/// The most moves of any attempt.
pub(super) const MOVES_MAX: u64 = 200;

const SETTINGS: [&str; 8] =
    ["goal", "miss", "violation", "moves", "limit", "why", "win", "rule-off"];

/// The lines before the first step that a lesson does not have.
#[derive(Default)]
struct Settings {
    goal: Vec<GoalPart>,
    misses: Vec<GoalPart>,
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
        let mut follows_text = false;
        for (number, line) in (1..).zip(&mut lines).take_while(|(_, line)| !is_heading(line)) {
            if !is_former_prose(line, follows_text)
                && settings.take(number, line).map_err(|reason| LessonError::new(number, reason))?
            {
                *line = "";
            }
            follows_text = !line.trim().is_empty() && (follows_text || !line.starts_with('%'));
        }
        let mut opening = Lesson::parse(&lines.join("\n"))?;
        opening.warnings.extend(warnings(&lines).into_iter().chain(typed_arrows(text)));
        opening.warnings.sort_by_key(|warning| warning.line);
        opening.warnings.dedup();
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
            misses: settings.misses,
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
            "miss" if value.is_empty() => return Err("the reason of the miss is empty".to_owned()),
            "miss" => self.misses.push(GoalPart::new(number, value)),
            "violation" => self.last_part()?.violates(value)?,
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
        let last = self.goal.last_mut().into_iter().chain(self.misses.last_mut());
        last.max_by_key(|part| part.line).ok_or("this line must follow one that begins with goal:")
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
        if let Some(miss) = self.misses.iter().find(|miss| !miss.has_conditions()) {
            return Err(LessonError::new(miss.line, "no expect or find follows this miss"));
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
        Some(ScriptCommand::Inspect(Inspection::Why(question))) => Ok(question),
        _ => Err("why needs a question, such as R0.0 path".to_owned()),
    }
}

/// Whether a line begins like `miss:` or `violation:`, but has always been a part of the introduction.
fn is_former_prose(line: &str, follows_text: bool) -> bool {
    setting(line).is_some_and(|(name, _)| {
        matches!(name.as_str(), "miss" | "violation")
            && (follows_text || !line.trim_start().starts_with(&format!("{name}:")))
    })
}

/// Warns of the remaining lines that resemble those of a challenge.
fn warnings(lines: &[&str]) -> Vec<LessonError> {
    let start = lines.iter().position(|line| is_heading(line)).unwrap_or(lines.len());
    let warning = |(index, line): (usize, &&str)| {
        let is_like_hint = line.trim_matches(|sign: char| !sign.is_alphabetic()) == "Hint";
        let advice = if is_like_hint && !is_heading(line) {
            "a hint begins with ## Hint".to_owned()
        } else {
            format!("write \"{}\", before ## Start", intended_form(line.trim(), index < start)?)
        };
        let reason = format!("this line counts as text; {advice}");
        Some(LessonError::new(index + 1, reason))
    };
    let is_text =
        |(_, line): &(usize, &&str)| !line.starts_with(['%', '>']) && !line.starts_with("# ");
    lines.iter().enumerate().filter(is_text).filter_map(warning).collect()
}

/// Returns the form of the line that a text resembles. In a step, a sentence may well begin with `Goal:`.
fn intended_form(text: &str, is_before_start: bool) -> Option<String> {
    let (first, terms) =
        text.trim_start_matches("- ").split_once([' ', '\t', ':']).unwrap_or_default();
    if is_near(&first.to_lowercase(), "find", 1)
        && (Goal::parse(terms).is_ok_and(|goal| goal.texts().next().is_none())
            || is_before_start && terms.contains('='))
    {
        return Some("find TERMS".to_owned());
    }
    let (name, value) = resembled_setting(text, &SETTINGS)?;
    let is_valid = || Settings::default().set(0, &format!("{name}: {value}")).is_ok();
    let takes_sentence = matches!(name, "goal" | "miss" | "win");
    (is_before_start || !takes_sentence && is_valid()).then(|| format!("{name}: VALUE"))
}

fn is_heading(line: &str) -> bool {
    line.strip_prefix("##").is_some_and(|rest| rest.starts_with(char::is_whitespace))
}

fn setting(line: &str) -> Option<(String, &str)> {
    line.split_once(':').map(|(name, value)| (name.trim().to_lowercase(), value.trim()))
}
