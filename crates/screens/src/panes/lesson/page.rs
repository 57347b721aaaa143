//! Draws a step of a lesson with its question, the summary at the end, or the list of lessons.

use std::ops::Range;

use ratatui::Frame;
use ratatui::style::Style;
use ratatui::text::{Line, Span};

use crate::command::UiCommand;
use crate::context::Context;
use crate::draw::{draw_lines, framed, row_of};
use crate::glyphs;
use crate::keys::KeyContext;
use crate::pane::Placement;
use crate::panes::lesson::active::ActiveLesson;
use crate::panes::lesson::list::{CONTEXT, LessonEntry, Lessons};
use crate::text;
use crate::text::cell;
use epaxos_core::lesson::{LessonQuestion, LessonStep};
use epaxos_core::observe::count::counted;

/// The whole text of the pane.
pub(super) struct Page {
    pub lines: Vec<Line<'static>>,
    /// The lines of the question, with its choices and its explanation. They stay on the screen while
    /// the text above them scrolls.
    question: Range<usize>,
}

impl Page {
    /// Returns how many of `height` rows show the text that scrolls.
    pub fn scrolling_rows(&self, height: usize) -> usize {
        match self.question.len() {
            // One row separates the text from the question.
            rows @ 1.. if rows + 1 < height => height - rows - 1,
            _ => height,
        }
    }

    /// Returns the number of lines up to which the pane scrolls. A question that fits does not leave
    /// at the top.
    pub fn scroll_end(&self, height: usize) -> usize {
        match self.question.len() {
            rows @ 1.. if rows <= height => self.lines.len().min(self.question.start + height),
            _ => self.lines.len(),
        }
    }

    /// Returns the number of rows for the question and some lines of the text above it.
    pub fn rows_with(&self, text: usize) -> usize {
        self.lines.len().min(self.question.len() + 1 + text)
    }

    /// Returns the lines that `height` rows show, from the line `offset` on.
    fn visible(mut self, offset: usize, height: usize, style: Style) -> Vec<Line<'static>> {
        let scrolling = self.scrolling_rows(height);
        if scrolling < height && offset + height < self.question.end {
            // The empty line before the question does not count.
            let hidden = offset + scrolling..self.question.start;
            let more = format!("↓ {}", counted(hidden.len() - 1, "more line"));
            self.lines.splice(hidden, [Line::styled(more, style)]);
        }
        self.lines.into_iter().skip(offset).take(height).collect()
    }
}

/// Draws the pane.
pub(super) fn render(frame: &mut Frame, place: Placement, lessons: &Lessons, cx: &Context) {
    let inside = place.rows(0);
    let mut page = of(lessons, cx, usize::from(inside.width));
    let height = usize::from(inside.height);
    let below = page.scroll_end(height) > lessons.scroll.offset + height;
    let (title, remark) = match lessons.shown() {
        None => ("Lessons".to_owned(), counted(lessons.entries.len(), "lesson")),
        Some(active) => (format!("Lesson {}", active.index + 1), standing(active)),
    };
    let more = if below { "↓ more, " } else { "" };
    let rows = framed(frame, place, cx.theme(), &title, &format!("{more}{remark}"));
    if lessons.listing {
        let all = lessons.entries.len();
        page.lines.drain(all.min(lessons.scroll.offset + list_rows(place))..all);
    }
    draw_lines(frame, rows, page.visible(lessons.scroll.offset, height, cx.theme().notable()));
}

/// Returns how many lessons the list shows at once. It leaves room for the summary.
pub(super) fn list_rows(place: Placement) -> usize {
    place.height(0).saturating_sub(3).max(1)
}

/// Returns the current step and the score.
fn standing(active: &ActiveLesson) -> String {
    let (steps, questions) = (active.lesson.steps.len(), active.lesson.questions());
    let score = format!("score {} of {questions}", active.score());
    match active.page {
        page if page < steps => format!("step {} of {steps}, {score}", page + 1),
        _ => score,
    }
}

/// Returns the whole text, in lines of at most `columns`.
pub(super) fn of(lessons: &Lessons, cx: &Context, columns: usize) -> Page {
    let lines = match lessons.shown() {
        None => list(cx, lessons, columns),
        Some(active) => match active.step() {
            Some(step) => return step_page(cx, active, step, columns),
            None => end(cx, lessons, active, columns),
        },
    };
    Page { lines, question: 0..0 }
}

/// Breaks a text into lines of one style.
fn wrapped(words: &str, columns: usize, style: Style) -> impl Iterator<Item = Line<'static>> {
    text::wrap(words, columns).into_iter().map(move |line| Line::styled(line, style))
}

/// Breaks a text into lines, with a sign before the first one. The other lines are indented to
/// match.
fn hanging(sign: &str, words: &str, columns: usize, style: Style) -> Vec<Line<'static>> {
    let indent = text::width(sign);
    let lines = text::wrap(words, columns.saturating_sub(indent));
    let begin = |index: usize| if index == 0 { sign.to_owned() } else { " ".repeat(indent) };
    let line = |(index, line): (usize, String)| Line::styled(begin(index) + &line, style);
    lines.into_iter().enumerate().map(line).collect()
}

fn key(cx: &Context, command: UiCommand) -> String {
    cx.key(CONTEXT, command)
}

/// Returns a heading with the title of the lesson beside it, or below it if the line is too short.
fn headed(cx: &Context, heading: &str, title: &str, columns: usize) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let left = columns.saturating_sub(text::width(heading));
    if left < text::width(title) + 2 {
        let title = wrapped(title, columns, theme.dim());
        return wrapped(heading, columns, theme.strong()).chain(title).collect();
    }
    let heading = Span::styled(heading.to_owned(), theme.strong());
    vec![Line::from(vec![heading, text::number(title, left, theme.dim())])]
}

/// Returns a step: its text, the commands with their output, the question, and the keys.
fn step_page(cx: &Context, active: &ActiveLesson, step: &LessonStep, columns: usize) -> Page {
    let theme = cx.theme();
    let mut lines = headed(cx, &step.heading, &active.lesson.title, columns);
    for paragraph in step.narration.iter().chain(&step.monitor_notes) {
        lines.push(Line::default());
        lines.extend(wrapped(paragraph, columns, theme.text()));
    }
    if !active.scene().said.is_empty() {
        lines.push(Line::default());
    }
    lines.extend(done(cx, active, columns));
    let start = lines.len() + 1;
    if let Some((question, answered)) = active.question() {
        lines.push(Line::default());
        lines.extend(wrapped(&question.text, columns, theme.strong()));
        lines.extend(choices(cx, question, answered, columns));
    }
    let question = start..lines.len().max(start);
    let on = key(cx, UiCommand::NextPart);
    // The first step has no previous one.
    let back = match active.page {
        0 => String::new(),
        _ => format!("   {} back", key(cx, UiCommand::PreviousPart)),
    };
    let leads = match active.question() {
        _ if !cx.timeline.is_in_lesson() => {
            let name = &cx.timeline.branch().name;
            format!("You are on your own branch, {name}. {on} returns to the lesson.")
        }
        Some((_, None)) => format!("Press a letter to answer.{back}"),
        _ => format!("{on} continue{back}"),
    };
    lines.push(Line::default());
    lines.extend(wrapped(&leads, columns, theme.dim()));
    Page { lines, question }
}

/// Returns the commands of a step with their output. Commands without output share a line.
fn done(cx: &Context, active: &ActiveLesson, columns: usize) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let mut lines = Vec::new();
    let mut silent = String::new();
    for (command, said) in &active.scene().said {
        if said.is_empty() && text::width(&silent) + text::width(command) + 7 <= columns {
            let sign = if silent.is_empty() { "" } else { "   > " };
            silent = format!("{silent}{sign}{command}");
            continue;
        }
        if !silent.is_empty() {
            lines.extend(hanging("> ", &silent, columns, theme.accent()));
            silent.clear();
        }
        if said.is_empty() {
            silent.clone_from(command);
            continue;
        }
        lines.extend(hanging("> ", command, columns, theme.accent()));
        lines.extend(said.iter().flat_map(|line| hanging("  ", line, columns, theme.dim())));
    }
    if !silent.is_empty() {
        lines.extend(hanging("> ", &silent, columns, theme.accent()));
    }
    lines
}

/// Returns the choices. After an answer, it marks the right ones and adds the explanation.
fn choices(
    cx: &Context,
    question: &LessonQuestion,
    answered: Option<usize>,
    columns: usize,
) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let mut lines = Vec::new();
    for ((index, choice), letter) in question.choices.iter().enumerate().zip('a'..) {
        let (mark, style) = match answered {
            None => (" ", theme.text()),
            Some(_) if choice.right => ("✓", theme.good()),
            Some(chosen) if chosen == index => ("✗", theme.bad()),
            Some(_) => (" ", theme.dim()),
        };
        lines.extend(hanging(&format!("{mark} {letter}  "), &choice.text, columns, style));
    }
    if let Some(chosen) = answered {
        let right = question.choices.get(chosen).is_some_and(|choice| choice.right);
        let (word, style) =
            if right { ("Right. ", theme.good()) } else { ("Not quite. ", theme.notable()) };
        lines.push(Line::default());
        lines.extend(wrapped(&format!("{word}{}", question.explanation), columns, style));
    }
    lines
}

/// Returns the last page: the score and the answers.
fn end(
    cx: &Context,
    lessons: &Lessons,
    active: &ActiveLesson,
    columns: usize,
) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let questions = active.lesson.questions();
    let score = format!("The end. Your score: {} of {questions}", active.score());
    let mut lines = headed(cx, &score, &active.lesson.title, columns);
    lines.push(Line::default());
    for (index, step) in active.lesson.steps.iter().enumerate() {
        let Some(question) = &step.question else { continue };
        let chosen = active.answers.get(&index).and_then(|chosen| question.choices.get(*chosen));
        let (mark, style) = match chosen {
            Some(choice) if choice.right => ("✓ ", theme.good()),
            Some(_) => ("✗ ", theme.notable()),
            None => ("- ", theme.dim()),
        };
        lines.extend(hanging(mark, &question.text, columns, style));
    }
    lines.push(Line::default());
    let (on, back) = (key(cx, UiCommand::NextPart), key(cx, UiCommand::PreviousPart));
    let all = key(cx, UiCommand::Lessons);
    let next = match lessons.entries.get(active.index + 1) {
        Some(next) => format!("{on} starts the next lesson: {}.", next.lesson.title),
        None => format!("{on} lists all lessons."),
    };
    lines.extend(wrapped(&next, columns, theme.text()));
    if let Some(way_back) = cx.way_back {
        let (now, cluster) = (cx.key(KeyContext::Normal, UiCommand::Now), way_back.name());
        lines.extend(wrapped(&format!("{now} goes to {cluster}."), columns, theme.text()));
    }
    lines.push(Line::default());
    let leads = format!("{back} back   {all} all lessons");
    lines.extend(wrapped(&leads, columns, theme.dim()));
    lines
}

/// Returns the list of lessons, with a summary of the selected one.
fn list(cx: &Context, lessons: &Lessons, columns: usize) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let row = |(index, entry): (usize, &LessonEntry)| {
        let selected = index == lessons.place.selected;
        let mark = if selected { glyphs::SELECTED } else { " " };
        let questions = entry.lesson.questions();
        let score = entry.score.map(|score| format!("{score} of {questions}"));
        let spans: Vec<Span> = vec![
            cell(mark, 2, theme.accent()),
            cell(&(index + 1).to_string(), 3, theme.accent()),
            text::whole(&entry.lesson.title, columns.saturating_sub(12), theme.text()),
            text::number(&score.unwrap_or_default(), 7, theme.good()),
        ];
        row_of(theme, spans, selected)
    };
    let mut lines: Vec<Line> = lessons.entries.iter().enumerate().map(row).collect();
    if let Some(entry) = lessons.entries.get(lessons.place.selected) {
        lines.push(Line::default());
        lines.extend(wrapped(&entry.lesson.about, columns, theme.text()));
    }
    lines.push(Line::default());
    let leads = format!("{} starts it", key(cx, UiCommand::NextPart));
    lines.extend(wrapped(&leads, columns, theme.dim()));
    lines
}
