//! Lessons and challenges as lines of text.

use crate::model::context::Context;
use crate::model::context::MonitorSettings;
use crate::model::course::actions::go_on;
use crate::model::course::challenge::fewest_moves;
use crate::model::course::challenge::{ActiveChallenge, verdict};
use crate::model::course::lesson::ActiveLesson;
use crate::model::course::list::Lessons;
use crate::model::course::list::ListRow;
use crate::model::derived::sync::sync_derived;
use crate::plain::views::left_out;
use crate::widgets::draw::markup::plain;
use epaxos_analysis::explain::sentence;
use epaxos_core::challenge::attempt::Attempt;
use epaxos_observe::view::View;

/// What the user has been told last.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) enum Told {
    #[default]
    Nothing,
    List,
    Lesson {
        index: usize,
        page: usize,
    },
    Challenge {
        name: String,
        hints: usize,
        /// How often the displayed cluster was replaced, and its number of steps.
        position: (u64, u64),
    },
}

impl Told {
    /// Returns what is new in the list, the challenge or the lesson. A lesson goes on to its next question.
    pub(crate) fn news(&mut self, cx: &mut Context) -> Vec<String> {
        if let Some(lessons) = cx.course.lessons().filter(|lessons| lessons.listing) {
            let is_new = std::mem::replace(self, Self::List) != Self::List;
            return if is_new { list(lessons, &cx.settings) } else { Vec::new() };
        }
        if let Some(active) = cx.course.shown_challenge() {
            return self.of_challenge(active, cx);
        }
        let mut lines = Vec::new();
        while let Some(active) = cx.lesson() {
            lines.extend(self.of_page(active));
            match active.question() {
                Some((question, Some(chosen))) => {
                    let verdict = if question.choices[chosen].right { "Right." } else { "Wrong." };
                    lines.push(format!("{verdict} {}", plain(&question.explanation)));
                }
                None if !active.is_complete() => {}
                _ => return lines,
            }
            turn_page(cx);
        }
        *self = Self::Nothing;
        lines
    }

    /// Returns the remaining pages of the lesson, without answers.
    pub(crate) fn rest_of_lesson(&mut self, cx: &mut Context) -> Vec<String> {
        let mut lines = Vec::new();
        while cx.lesson().is_some_and(|active| !active.is_complete()) {
            turn_page(cx);
            lines.extend(self.news(cx));
        }
        lines
    }

    fn of_page(&mut self, active: &ActiveLesson) -> Vec<String> {
        let lesson = &active.lesson;
        let told = std::mem::replace(self, Self::Lesson { index: active.index, page: active.page });
        let mut lines = match told {
            _ if told == *self => return Vec::new(),
            Self::Lesson { index, .. } if index == active.index => Vec::new(),
            _ if active.page > 0 => vec![
                lesson.title.clone(),
                format!("You continue at step {}. Type again to start over.", active.page + 1),
            ],
            _ => vec![lesson.title.clone(), plain(&lesson.about)],
        };
        let Some(step) = active.step() else {
            lines.push(format!("Score: {} of {}.", active.score(), lesson.questions()));
            return lines;
        };
        lines.extend([String::new(), step.heading.clone()]);
        lines.extend(active.scene().transcript());
        lines.extend(step.narration.iter().map(|text| plain(text)));
        if let Some((question, chosen)) = active.question() {
            lines.push(plain(&question.text));
            let choices = ('a'..).zip(&question.choices);
            lines.extend(
                choices.map(|(letter, choice)| format!("{letter}: {}", plain(&choice.text))),
            );
            lines.extend(chosen.is_none().then(|| "Type the letter of your answer.".to_owned()));
        }
        lines
    }

    fn of_challenge(&mut self, active: &ActiveChallenge, cx: &Context) -> Vec<String> {
        let challenge = active.challenge();
        let now = (cx.timeline.switches(), cx.view().log.len());
        let next = Self::Challenge {
            name: active.name().to_owned(),
            hints: active.hints(),
            position: now,
        };
        let mut lines = Vec::new();
        let (hints_told, has_moved) = match std::mem::replace(self, next) {
            Self::Challenge { name, hints, position } if name == active.name() => {
                (hints, position != now)
            }
            _ => {
                let advice = "Type a move, a question such as why R0.0, undo, hint, help or quit.";
                lines = vec![
                    challenge.opening().title.clone(),
                    plain(&challenge.situation()),
                    advice.into(),
                ];
                (0, true)
            }
        };
        let hints = challenge.hints().iter().take(active.hints()).skip(hints_told);
        lines.extend(hints.map(|hint| format!("Hint: {}", plain(hint))));
        if !has_moved {
            return lines;
        }
        let first = active.first_move();
        if active.shows_solution() && cx.view().log.len() == first {
            lines.push(format!("Solution: {}", plain(&challenge.explanation())));
            lines.extend(steps(active.solution().view(), first));
        }
        match (active.rescue(), active.shown()) {
            (Some(rescue), _) => lines.push(format!("With the real rule: {}.", rescue.real)),
            (None, Ok(attempt)) => lines.extend(standing(attempt)),
            (None, Err(reason)) => lines.push(format!("Not solved: {reason}. Type again.")),
        }
        if active.shows_own_moves() && active.win().is_some_and(|won| !won.is_watched()) {
            lines.push(format!(
                "Your win is kept. Type hand in, {} or quit.",
                active.onward().label()
            ));
        }
        lines
    }
}

/// Goes to the next page. The first attempts may only leave the user's branch, or remind of the question.
fn turn_page(cx: &mut Context) {
    let page = |cx: &Context| cx.lesson().map(|active| active.page);
    let before = page(cx);
    while page(cx) == before {
        go_on(cx);
        sync_derived(cx);
    }
}

/// Returns the command that opens each item of the list, with its title.
fn list(lessons: &Lessons, settings: &MonitorSettings) -> Vec<String> {
    let item = |row| match row {
        ListRow::Lesson(index) => {
            format!("learn {}: {}", index + 1, lessons.entries[index].lesson.title)
        }
        ListRow::Challenge(index) => {
            let entry = &lessons.challenges[index];
            format!("challenge {}: {}", entry.name, entry.challenge.opening().title)
        }
    };
    let has_won =
        lessons.challenges.iter().any(|own| fewest_moves(&own.challenge, settings).is_some());
    lessons
        .rows()
        .into_iter()
        .map(item)
        .chain(has_won.then(|| "hand in: hand in".to_owned()))
        .collect()
}

/// Returns a sentence for each step from the one with this number on.
pub(super) fn steps(view: &View, first: u64) -> Vec<String> {
    let entries = (first..view.log.len()).filter_map(|id| view.log.get(id));
    let told = entries.map(|entry| format!("Step {}: {}", entry.id, sentence(view, entry)));
    left_out(view.log.truncated().saturating_sub(first), "earlier step")
        .into_iter()
        .chain(told)
        .collect()
}

/// Describes the goal, and the moves that are possible or the end of the attempt.
fn standing(attempt: &Attempt) -> Vec<String> {
    let part = |(text, holds)| {
        format!("Goal, {}: {}.", if holds { "reached" } else { "open" }, plain(text))
    };
    let mut lines: Vec<String> = attempt.goal().map(part).collect();
    lines.extend(attempt.miss().map(|reason| format!("Not this way: {}", plain(reason))));
    if attempt.is_solved() {
        lines.push(plain(&verdict(attempt)));
        lines.push(attempt.explanation());
        lines.extend(attempt.rescue().map(|rescue| {
            format!("With the real rule: {}, in place of {}.", rescue.real, rescue.broken)
        }));
    } else if let Some(ending) = attempt.ending() {
        lines.push(format!("Not solved: {ending}. Type undo."));
    } else {
        let held = attempt.view().in_flight.held().map(|flight| &flight.envelope);
        lines.extend(held.map(|own| format!("Held: {}, {} to {}.", own.id, own.message, own.to)));
        lines.push(format!("Moves: {}.", attempt.possible_moves().join(", ")));
    }
    lines
}
