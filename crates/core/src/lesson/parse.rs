//! Parses the text of a lesson. Checks every line before the lesson is played.

use std::num::NonZeroU64;

use crate::lesson::expectation::Expectation;
use crate::lesson::markup::join;
use crate::lesson::side_pane::{self, SidePane};
use crate::lesson::typos::{near_miss, typed_arrows};
use crate::lesson::{CHOICES_MAX, Lesson, LessonChoice, LessonError, LessonQuestion, LessonStep};
use crate::script::typed::TypedLine;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_protocol::replica::{HOLD_AFTER_MAX, ReplyOn};
use epaxos_protocol::terms::quorum::{CLUSTER_SIZES, Quorums};

/// The text that the next line continues.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Continuation {
    Nothing,
    About,
    Narration,
    MonitorNote,
    Question,
    Choice,
    Explanation,
}

/// The state of the parser.
struct LessonParser {
    title: Option<String>,
    about: String,
    config: ClusterConfig,
    points: u32,
    panes: Vec<SidePane>,
    steps: Vec<LessonStep>,
    warnings: Vec<LessonError>,
    continues: Continuation,
}

impl Lesson {
    /// Returns the cluster of a lesson that changes no setting. Its replicas do not ask for blocking decisions: lessons,
    /// challenges and wins name messages by their numbers, which a further message would shift.
    pub fn cluster(replicas: usize) -> ClusterConfig {
        let mut config = ClusterConfig::new(replicas);
        config.options.ask_after = None;
        config
    }

    /// Parses a lesson.
    pub fn parse(text: &str) -> Result<Self, LessonError> {
        let mut parser = LessonParser {
            title: None,
            about: String::new(),
            config: Self::cluster(REPLICAS_DEFAULT),
            points: POINTS_DEFAULT,
            panes: Vec::new(),
            steps: Vec::new(),
            warnings: typed_arrows(text).collect(),
            continues: Continuation::Nothing,
        };
        let mut last = 1;
        for (number, line) in (1..).zip(text.lines()) {
            last = number;
            parser
                .line(number, line.trim_end())
                .map_err(|reason| LessonError::new(number, reason))?;
        }
        parser.finish().map_err(|(line, reason)| LessonError::new(line.unwrap_or(last), reason))
    }
}

impl LessonParser {
    fn line(&mut self, number: usize, line: &str) -> Result<(), String> {
        // Text copied from a web page can contain non-breaking spaces.
        let (sign, rest) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
        let rest = rest.trim();
        match sign {
            _ if line.is_empty() => self.continues = Continuation::Nothing,
            "%" => {}
            "#" => self.title(rest)?,
            "##" => self.step(number, rest)?,
            ">" => self.command(number, rest)?,
            "?" => self.question(number, rest)?,
            "###" if !self.steps.is_empty() => self.subheading(number, line)?,
            "-" if self.current_question().is_err() => self.text(number, &format!("- {rest}"))?,
            "+" | "-" => self.choice(number, rest, sign == "+")?,
            "=" => self.explanation(rest)?,
            _ => self.text(number, line)?,
        }
        Ok(())
    }

    /// Parses a line without a sign at its beginning.
    fn text(&mut self, number: usize, line: &str) -> Result<(), String> {
        let text = line.trim();
        if let Some(("expect", claim)) = text.split_once(char::is_whitespace) {
            return self.expectation(number, claim);
        }
        if self.title.is_none() {
            return Err(NO_TITLE.to_owned());
        }
        if self.steps.is_empty() {
            if self.continues == Continuation::Nothing
                && let Some((name, value)) = setting(text)
            {
                return self.set(name, value);
            }
            self.warnings.extend(near_miss(text).map(|reason| LessonError::new(number, reason)));
            join(&mut self.about, text);
            self.continues = Continuation::About;
            return Ok(());
        }
        self.warnings.extend(near_miss(text).map(|reason| LessonError::new(number, reason)));
        let indented = line.starts_with(char::is_whitespace);
        let in_question = matches!(
            self.continues,
            Continuation::Question | Continuation::Choice | Continuation::Explanation
        );
        if indented && in_question {
            let continues = self.continues;
            let question = self.current_question()?;
            let last = match continues {
                Continuation::Question => &mut question.text,
                Continuation::Explanation => &mut question.explanation,
                _ => &mut question.choices.last_mut().ok_or(NO_QUESTION)?.text,
            };
            join(last, text);
            return Ok(());
        }
        self.paragraph(text)
    }

    /// Parses a line of a paragraph in a step. Only the first line can begin with a setting.
    fn paragraph(&mut self, text: &str) -> Result<(), String> {
        let continues = self.continues;
        let step = self.current_step()?;
        let (paragraphs, text, kind) = match (continues, setting(text)) {
            (Continuation::Nothing, Some(("panes", list))) if side_pane::is_list(list) => {
                step.panes = side_pane::parse(list)?;
                return Ok(());
            }
            (Continuation::Nothing, Some(("monitor", note))) => {
                (&mut step.monitor_notes, note, Continuation::MonitorNote)
            }
            (Continuation::MonitorNote, _) => (&mut step.monitor_notes, text, continues),
            _ => (&mut step.narration, text, Continuation::Narration),
        };
        if continues != kind {
            paragraphs.push(String::new());
        }
        join(paragraphs.last_mut().expect("a paragraph was begun"), text);
        self.continues = kind;
        Ok(())
    }

    fn subheading(&mut self, number: usize, line: &str) -> Result<(), String> {
        self.continues = Continuation::Nothing;
        self.text(number, line)?;
        self.continues = Continuation::Nothing;
        Ok(())
    }

    fn title(&mut self, title: &str) -> Result<(), String> {
        if self.title.is_some() {
            return Err("a lesson has only one title; a step begins with ##".to_owned());
        }
        self.title = Some(non_empty("the title", title)?);
        Ok(())
    }

    fn step(&mut self, line: usize, heading: &str) -> Result<(), String> {
        if self.title.is_none() {
            return Err(NO_TITLE.to_owned());
        }
        self.continues = Continuation::Nothing;
        self.steps.push(LessonStep {
            line,
            heading: non_empty("the heading of the step", heading)?,
            narration: Vec::new(),
            monitor_notes: Vec::new(),
            panes: self.panes.clone(),
            commands: Vec::new(),
            expectations: Vec::new(),
            question: None,
        });
        Ok(())
    }

    fn set(&mut self, name: &str, value: &str) -> Result<(), String> {
        let options = &mut self.config.options;
        match (name, value) {
            ("replicas", number) => {
                let number = number.parse().ok().filter(|number| CLUSTER_SIZES.contains(number));
                let number = number.ok_or("a cluster has 3, 5, 7 or 9 replicas")?;
                options.quorums = Quorums::new(number);
            }
            ("quorum", order) => {
                options.quorum_order =
                    order.parse().map_err(|_| "quorum must be ring or nearest")?;
            }
            ("thrifty", "yes") => options.thrifty = true,
            ("thrifty", "no") => options.thrifty = false,
            ("reply-on", "execute") => options.reply_on = ReplyOn::Execute,
            ("reply-on", "commit") => options.reply_on = ReplyOn::Commit,
            ("max-lag", number) => {
                let retention = &mut options.retention;
                retention.max_lag = number.parse().map_err(|_| "max-lag must be a whole number")?;
                // A lesson is too short for the usual intervals.
                (retention.retain, retention.gossip_every) = (0, 1);
            }
            ("hold-after", number) => {
                let limit =
                    number.parse().ok().filter(|it: &NonZeroU64| it.get() <= HOLD_AFTER_MAX);
                let range =
                    || format!("hold-after must be a whole number from 1 to {HOLD_AFTER_MAX}");
                options.hold_after = Some(limit.ok_or_else(range)?);
            }
            ("points", number) => {
                let number = number.parse().ok().filter(|number| *number <= POINTS_MAX);
                let range = || format!("points must be a whole number from 0 to {POINTS_MAX}");
                self.points = number.ok_or_else(range)?;
            }
            ("panes", list) => self.panes = side_pane::parse(list)?,
            ("thrifty", _) => return Err("thrifty must be yes or no".to_owned()),
            ("reply-on", _) => return Err("reply-on must be execute or commit".to_owned()),
            _ => {
                return Err(format!(
                    "unknown setting \"{name}\"; the settings are replicas, thrifty, quorum, \
                     reply-on, max-lag, hold-after, points and panes"
                ));
            }
        }
        Ok(())
    }

    fn command(&mut self, line: usize, text: &str) -> Result<(), String> {
        let typed = TypedLine::parse(text).map_err(|error| error.to_string())?;
        let TypedLine { command, warning } = typed.ok_or("the command after > is missing")?;
        self.warnings.extend(warning.map(|reason| LessonError::new(line, reason)));
        self.continues = Continuation::Nothing;
        self.current_step()?.commands.push((line, command));
        Ok(())
    }

    fn expectation(&mut self, line: usize, text: &str) -> Result<(), String> {
        let expectation = Expectation::parse(line, text)?;
        let step = self.steps.last_mut().ok_or(NO_STEP)?;
        let own = match &mut step.question {
            None => &mut step.expectations,
            Some(question) if question.explanation.is_empty() => {
                let choice = question.choices.last_mut();
                &mut choice.ok_or("an expectation must follow a step or a choice")?.expectations
            }
            Some(_) => return Err(ENDED.to_owned()),
        };
        own.push(expectation);
        self.continues = Continuation::Nothing;
        Ok(())
    }

    fn question(&mut self, line: usize, text: &str) -> Result<(), String> {
        let text = non_empty("the question", text)?;
        let (choices, explanation) = (Vec::new(), String::new());
        let question = LessonQuestion { line, text, choices, explanation };
        self.current_step()?.question = Some(question);
        self.continues = Continuation::Question;
        Ok(())
    }

    fn choice(&mut self, line: usize, text: &str, right: bool) -> Result<(), String> {
        let text = non_empty("the choice", text)?;
        let question = self.current_question()?;
        if !question.explanation.is_empty() {
            return Err(ENDED.to_owned());
        }
        if question.choices.len() == CHOICES_MAX {
            return Err(format!("a question has at most {CHOICES_MAX} choices"));
        }
        question.choices.push(LessonChoice { line, text, right, expectations: Vec::new() });
        self.continues = Continuation::Choice;
        Ok(())
    }

    fn explanation(&mut self, text: &str) -> Result<(), String> {
        let text = non_empty("the explanation", text)?;
        let question = self.current_question()?;
        if !question.explanation.is_empty() {
            return Err("a question has only one explanation".to_owned());
        }
        question.explanation = text;
        self.continues = Continuation::Explanation;
        Ok(())
    }

    /// Returns the current step. Fails if the step has a question, because a question ends a step.
    fn current_step(&mut self) -> Result<&mut LessonStep, String> {
        let step = self.steps.last_mut().ok_or(NO_STEP)?;
        if step.question.is_some() { Err(ENDED.to_owned()) } else { Ok(step) }
    }

    /// Returns the question of the current step.
    fn current_question(&mut self) -> Result<&mut LessonQuestion, String> {
        let step = self.steps.last_mut().ok_or(NO_STEP)?;
        step.question.as_mut().ok_or_else(|| NO_QUESTION.to_owned())
    }

    /// Returns the lesson if it is complete; otherwise the line, if known, and the error.
    fn finish(self) -> Result<Lesson, (Option<usize>, String)> {
        let Some(title) = self.title else {
            return Err((None, NO_TITLE.to_owned()));
        };
        if self.steps.is_empty() {
            return Err((None, "the lesson has no steps; a step begins with ##".to_owned()));
        }
        let last = self.steps.len() - 1;
        for (index, step) in self.steps.iter().enumerate() {
            if step.narration.is_empty() {
                return Err((Some(step.line), "this step has no text".to_owned()));
            }
            if let Some(question) = &step.question {
                check_question(question, index == last)
                    .map_err(|(line, why)| (Some(line), why.to_owned()))?;
            }
        }
        let Self { about, config, points, steps, warnings, .. } = self;
        Ok(Lesson { title, about, config, points, steps, warnings })
    }
}

/// Checks that a question is complete.
fn check_question(question: &LessonQuestion, last: bool) -> Result<(), (usize, &'static str)> {
    let LessonQuestion { line, choices, explanation, .. } = question;
    if choices.len() < 2 {
        return Err((*line, "a question needs at least two choices, which begin with + or -"));
    }
    if !choices.iter().any(|choice| choice.right) {
        return Err((*line, "no choice is right; a right choice begins with +"));
    }
    if choices.iter().all(|choice| choice.right) {
        return Err((*line, "every choice is right; a wrong choice begins with -"));
    }
    if explanation.is_empty() {
        return Err((*line, "the explanation is missing; it begins with ="));
    }
    let first = choices.iter().flat_map(|choice| &choice.expectations).next();
    match first {
        Some(first) if last => Err((first.line, "no step follows that could check this")),
        _ => Ok(()),
    }
}

/// Splits a setting into its name and value.
fn setting(text: &str) -> Option<(&str, &str)> {
    let (name, value) = text.split_once(':')?;
    let plain = name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'-');
    (plain && !name.is_empty()).then(|| (name, value.trim()))
}

fn non_empty(what: &str, text: &str) -> Result<String, String> {
    if text.is_empty() { Err(format!("{what} is empty")) } else { Ok(text.to_owned()) }
}

const NO_TITLE: &str = "the title is missing; a lesson begins with # and its title";

const NO_STEP: &str = "this line must be part of a step, which begins with ##";

const NO_QUESTION: &str = "this line must be part of a question, which begins with ?";

const ENDED: &str = "a question ends its step; the next step begins with ##";

const REPLICAS_DEFAULT: usize = 5;

const POINTS_DEFAULT: u32 = 1;

const POINTS_MAX: u32 = 1_000;
