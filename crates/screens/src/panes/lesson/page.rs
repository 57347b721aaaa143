//! Draws a step of a lesson with its question, the summary at the end, or the list of lessons.

use std::ops::Range;

use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::{Line, Span};

use crate::cells::area::{split, take_bottom};
use crate::cells::glyphs;
use crate::cells::text;
use crate::cells::text::cell;
use crate::command::action::Action;
use crate::command::action::CourseAction;
use crate::command::action::PlayerAction;
use crate::command::offer::{Offer, OfferAction};
use crate::command::pane_key::Movement;
use crate::command::pane_key::PaneKey;
use crate::command::row::Row;
use crate::key_route::KeyHolder;
use crate::model::context::Context;
use crate::model::course::challenge::fewest_moves;
use crate::model::course::lesson::ActiveLesson;
use crate::model::course::list::{Lessons, ListRow, Listed};
use crate::widgets::draw::{draw_lines, framed, legend, markup, offers, row_of};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::pane::Placement;
use crate::widgets::prose::{Block, BlockKind, Piece, UNWRAPPED};
use epaxos_core::lesson::{LessonQuestion, LessonStep};
use epaxos_observe::text::count::counted;

/// The whole text of the pane.
#[derive(Default)]
pub(super) struct Page {
    pub lines: Vec<Line<'static>>,
    /// The lines of the question, with its choices and its explanation. They stay on the screen while
    /// the text above them scrolls.
    question: Range<usize>,
    /// The lines of the commands and their output.
    commands: Range<usize>,
    /// The lines of each choice of an open question, with the offer to choose it.
    choices: Vec<(Range<usize>, Offer)>,
    /// The offers that the text makes, each with the lines that contain it.
    offers: Vec<(Range<usize>, Offer)>,
}

impl Page {
    /// Returns how many of `height` rows show the text that scrolls.
    pub(crate) fn scrolling_rows(&self, height: usize) -> usize {
        match self.question.len() {
            // One row separates the text from the question.
            rows @ 1.. if rows + 1 < height => height - rows - 1,
            _ => height,
        }
    }

    /// Returns the number of lines up to which the pane scrolls. A question that fits does not leave
    /// at the top.
    pub(crate) fn scroll_end(&self, height: usize) -> usize {
        match self.question.len() {
            rows @ 1.. if rows <= height => self.lines.len().min(self.question.start + height),
            _ => self.lines.len(),
        }
    }

    /// Returns the number of rows for the question and some lines of the text above it.
    pub(crate) fn rows_with(&self, text: usize) -> usize {
        self.lines.len().min(self.question.len() + 1 + text)
    }

    /// Adds a sentence with offers.
    fn offer(&mut self, sentence: &str, own: Vec<Offer>, columns: usize, style: Style) {
        let start = self.lines.len();
        self.lines.extend(wrapped(sentence, columns, style));
        self.offers.extend(own.into_iter().map(|offer| (start..self.lines.len(), offer)));
    }

    /// Keeps the lines that `height` rows show, from the line `offset` on.
    fn crop(&mut self, offset: usize, height: usize) {
        let scrolling = self.scrolling_rows(height);
        if scrolling < height && offset + height < self.question.end {
            // The empty line before the question does not count.
            let hidden = offset + scrolling..self.question.start;
            let more = scroll(&counted(hidden.len() - 1, "more line"));
            self.remove(hidden.start + 1..hidden.end);
            self.lines[hidden.start] = Line::raw(more.text());
            self.offers.push((hidden.start..hidden.start + 1, more));
        }
        self.remove(0..offset.min(self.lines.len()));
        self.lines.truncate(height);
    }

    /// Removes lines, and moves the later offers up.
    fn remove(&mut self, lines: Range<usize>) {
        let moved = |line: usize| line - (line.clamp(lines.start, lines.end) - lines.start);
        for (own, _) in self.choices.iter_mut().chain(&mut self.offers) {
            *own = moved(own.start)..moved(own.end);
        }
        self.lines.drain(lines);
    }
}

/// Offers the next page of the text.
fn scroll(label: &str) -> Offer {
    let action = OfferAction::ExecuteInPane(PaneKey::Go(Movement::PageDown).into());
    Offer::new(format!("↓ {label}"), Vec::new(), action)
}

/// Draws the pane.
pub(super) fn render(
    frame: &mut Frame,
    place: Placement,
    lessons: &Lessons,
    offset: usize,
    cx: &DrawContext,
) {
    let inside = place.rows(0);
    let mut page = of(lessons, cx, usize::from(inside.width));
    let height = usize::from(inside.height);
    let below = page.scroll_end(height) > offset + height;
    let (title, remark) = match lessons.shown() {
        None => ("Lessons".to_owned(), contents(lessons)),
        Some(active) => (format!("Lesson {}", active.index + 1), standing(active)),
    };
    let fits = title.len() + remark.len() + 5 <= usize::from(inside.width);
    let remark = if fits { remark } else { remark.replace(" of ", "/") };
    let more = below.then(|| scroll("more"));
    let rows = framed(frame, place, cx.theme(), &title, &remark);
    let in_border: Vec<_> = hand_in(lessons, cx).into_iter().chain(more).collect();
    if !in_border.is_empty() {
        legend::render(frame, place.area, Line::raw(format!(" {} ", offers::joined(&in_border))));
        offers::mark(frame, take_bottom(&mut { place.area }, 1), in_border, cx);
    }
    if lessons.listing {
        let all = lessons.rows().len();
        page.remove(all.min(offset + list_rows(place))..all);
    }
    page.crop(offset, height);
    draw_lines(frame, rows, page.lines);
    let cells = |lines: Range<usize>| {
        rows.rows().take(lines.end).skip(lines.start).reduce(Rect::union).unwrap_or_default()
    };
    for (lines, offer) in page.offers {
        offers::mark(frame, cells(lines), [offer], cx);
    }
    for (lines, offer) in page.choices {
        let own = cells(lines);
        // The letter follows the place of the mark.
        frame.buffer_mut().set_style(split(own, 3).0, cx.theme().accent());
        frame.add_offer(offer, own);
    }
}

/// Returns the same page as [`render`] draws, for a web page.
pub(super) fn blocks(lessons: &Lessons, active: &ActiveLesson, cx: &DrawContext) -> Vec<Block> {
    let page = of(lessons, cx, UNWRAPPED);
    let title = format!("Lesson {}: {}", active.index + 1, active.lesson.title);
    let mut blocks = vec![
        Block::text(BlockKind::Title, title),
        Block::text(BlockKind::Remark, standing(active)),
    ];
    for (index, line) in page.lines.iter().enumerate().filter(|(_, line)| line.width() > 0) {
        let here =
            |(lines, offer): &(Range<usize>, Offer)| lines.contains(&index).then(|| offer.clone());
        blocks.push(match page.choices.iter().find_map(here) {
            Some(choice) => Block::new(BlockKind::Choice, [Piece::ready(choice)]),
            // The title of the lesson follows the heading in its line.
            None if index == 0 => Block::text(BlockKind::Heading, line.spans[0].to_string()),
            None if page.commands.contains(&index) => Block::line(BlockKind::Output, line),
            None => Block::line(BlockKind::Paragraph, line)
                .with_offers(page.offers.iter().filter_map(here)),
        });
    }
    blocks
}

/// Returns the list for a web page, which has room for every summary.
pub(super) fn list_blocks(lessons: &Lessons, cx: &Context) -> Vec<Block> {
    let title = if lessons.listed == Listed::All { "Lessons" } else { "Challenges" };
    let item = |(place, row): (usize, ListRow)| {
        let (number, title, score) = cells(cx, lessons, row);
        let line = match row {
            ListRow::Lesson(_) => format!("learn {number}"),
            ListRow::Challenge(index) => format!("challenge {}", lessons.challenges[index].name),
        };
        let open = Offer::typed(format!("{number} {title}").trim(), [line]);
        let pieces = [
            Piece::selectable(open, place == lessons.place),
            Piece::Text(score.unwrap_or_default(), cx.theme().good()),
            Piece::Text(markup::plain(about(lessons, row)), cx.theme().dim()),
        ];
        Block::new(BlockKind::Item, pieces)
    };
    let items = lessons.rows().into_iter().enumerate().map(item);
    let hand_in = hand_in(lessons, cx).map(|offer| Block::offers([offer]));
    [Block::text(BlockKind::Title, title)].into_iter().chain(hand_in).chain(items).collect()
}

/// Offers to hand in, once the user has a win.
fn hand_in(lessons: &Lessons, cx: &Context) -> Option<Offer> {
    let mut scores =
        lessons.challenges.iter().map(|own| fewest_moves(&own.challenge, &cx.settings));
    (lessons.listing && scores.any(|score| score.is_some())).then(|| Offer::line(HAND_IN))
}

/// Returns how many lessons the list shows at once. It leaves room for the summary.
pub(super) fn list_rows(place: Placement) -> usize {
    place.height(0).saturating_sub(3).max(1)
}

/// Returns the numbers of lessons and of challenges.
fn contents(lessons: &Lessons) -> String {
    let own = counted(lessons.entries.len(), "lesson");
    match lessons.challenges.len() {
        0 => own,
        count => format!("{own}, {}", counted(count, "challenge")),
    }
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
pub(super) fn of(lessons: &Lessons, cx: &DrawContext, columns: usize) -> Page {
    match lessons.shown() {
        None => list(cx, lessons, columns),
        Some(active) => match active.step() {
            Some(step) => step_page(cx, active, step, columns),
            None => end(cx, lessons, active, columns),
        },
    }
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

/// Only this pane binds the commands of a lesson, so they have no keys while another one has the focus.
fn offer(cx: &DrawContext, command: CourseAction, label: &str) -> Offer {
    cx.offer_in_pane(true, command, label)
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
fn step_page(cx: &DrawContext, active: &ActiveLesson, step: &LessonStep, columns: usize) -> Page {
    let theme = cx.theme();
    // A narrow pane has no rows to repeat the title.
    let mut lines = if active.page > 0 && columns < WIDE {
        wrapped(&step.heading, columns, theme.strong()).collect()
    } else {
        headed(cx, &step.heading, &active.lesson.title, columns)
    };
    for paragraph in step.narration.iter().chain(&step.monitor_notes) {
        lines.push(Line::default());
        lines.extend(markup::rows("", paragraph, columns, theme.text()));
    }
    if !active.scene().said.is_empty() {
        lines.push(Line::default());
    }
    let text_end = lines.len();
    lines.extend(done(cx, active, columns));
    let start = lines.len() + 1;
    let mut page = Page { commands: text_end..lines.len(), lines, ..Page::default() };
    if let Some((question, answered)) = active.question() {
        page.lines.push(Line::default());
        page.lines.extend(markup::rows("", &question.text, columns, theme.strong()));
        add_choices(&mut page, cx, question, answered, columns);
    }
    page.question = start..page.lines.len().max(start);
    let (advice, on) = match active.question() {
        _ if !cx.showing().is_lesson() => {
            let advice = format!("You are on your own branch, {}.", cx.timeline.branch().name);
            (advice, Some(offer(cx, CourseAction::Next, "back to the lesson")))
        }
        _ if cx.is_within_animation() && !cx.playback.is_on() => {
            ("The step is paused.".to_owned(), Some(cx.offer(PlayerAction::PauseOrRun, "play")))
        }
        Some((_, None)) => (how_to_answer(cx).to_owned(), None),
        _ => (String::new(), Some(offer(cx, CourseAction::Next, "continue"))),
    };
    let has_previous = active.page > 0 && cx.showing().is_lesson();
    let back = has_previous.then(|| offer(cx, CourseAction::Previous, "back"));
    let own: Vec<Offer> = on.into_iter().chain(back).collect();
    let sentence = format!("{advice}  {}", offers::joined(&own));
    page.lines.push(Line::default());
    // The advice changes with the focus. Its rows must not, or typing would scroll the text.
    let is_split = columns < WIDE && !advice.is_empty() && !own.is_empty();
    if text::width(&sentence) <= columns && !is_split {
        page.offer(sentence.trim(), own, columns, theme.dim());
    } else {
        // A line break must not split an offer.
        page.offer(&advice, Vec::new(), columns, theme.dim());
        page.offer(&offers::joined(&own), own, columns, theme.dim());
    }
    page
}

/// The letters answer only while this pane has the keys.
fn how_to_answer(cx: &DrawContext) -> &'static str {
    match offer(cx, CourseAction::Answer(0), "").keys.len() {
        _ if cx.front_end().is_in_browser() => "Choose an answer.",
        1 => "Click a choice, or press its letter.",
        _ if cx.surface.key_route.holder == KeyHolder::EmptyPrompt => {
            "Click a choice, or type its letter."
        }
        _ => "Click a choice.",
    }
}

/// Returns the commands of a step with their output. Commands without output share a line.
fn done(cx: &Context, active: &ActiveLesson, columns: usize) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let mut lines = Vec::new();
    let mut silent = String::new();
    for (command, said) in &active.scene().said {
        let fits = text::width(&silent) + text::width(command) + 7 <= columns;
        if said.is_empty() && fits && !cx.front_end().is_in_browser() {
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

/// Adds the choices. After an answer, it marks the right ones and adds the explanation.
fn add_choices(
    page: &mut Page,
    cx: &DrawContext,
    question: &LessonQuestion,
    answered: Option<usize>,
    columns: usize,
) {
    let theme = cx.theme();
    let lines = &mut page.lines;
    for ((index, choice), letter) in (0..=u8::MAX).zip(&question.choices).zip('a'..) {
        let (mark, style) = match answered {
            None => (" ", theme.text()),
            Some(_) if choice.right => ("✓", theme.good()),
            Some(chosen) if chosen == usize::from(index) => ("✗", theme.bad()),
            Some(_) => (" ", theme.dim()),
        };
        let start = lines.len();
        // In a page, the letter is the key of a button, and ends with it.
        let sign = if cx.front_end().is_in_browser() {
            format!("{mark} ")
        } else {
            format!("{mark} {letter}  ")
        };
        lines.extend(markup::rows(&sign, &choice.text, columns, style));
        let answer = CourseAction::Answer(index);
        if answered.is_none() && Row::meaning(&answer.clone().into()).is_some() {
            page.choices
                .push((start..lines.len(), offer(cx, answer, &markup::plain(&choice.text))));
        }
    }
    if let Some(chosen) = answered {
        let right = question.choices.get(chosen).is_some_and(|choice| choice.right);
        let (word, style) =
            if right { ("Right. ", theme.good()) } else { ("Not quite. ", theme.notable()) };
        lines.push(Line::default());
        lines.extend(markup::rows("", &format!("{word}{}", question.explanation), columns, style));
    }
}

/// Returns the last page: the score and the answers.
fn end(cx: &DrawContext, lessons: &Lessons, active: &ActiveLesson, columns: usize) -> Page {
    let theme = cx.theme();
    let questions = active.lesson.questions();
    let score = format!("The end. Your score: {} of {questions}", active.score());
    let mut lines = headed(cx, &score, &active.lesson.title, columns);
    lines.push(Line::default());
    let mut page = Page { lines, ..Page::default() };
    // A key is the subject of its sentence. A button has none.
    let [start, list, go] = if cx.front_end().is_in_browser() {
        ["start", "list", "go"]
    } else {
        ["starts", "lists", "goes"]
    };
    let unsolved = lessons.unsolved_of(active.index, &cx.settings);
    let challenge = unsolved.map(|index| lessons.challenges[index].challenge.opening());
    let next = lessons.entries.get(active.index + 1).map(|entry| &entry.lesson);
    let (label, title) = match (challenge, next) {
        (Some(own), _) => (format!("{start} the challenge"), format!(": {}", own.title)),
        (None, Some(next)) => (format!("{start} the next lesson"), format!(": {}", next.title)),
        (None, None) => (format!("{list} all lessons"), String::new()),
    };
    let on = offer(cx, CourseAction::Next, &label);
    page.offer(&format!("{}{title}.", on.text()), vec![on], columns, theme.text());
    let mut name = |line: String, kind: &str, title: &str| {
        let open = Offer::line(&line);
        let verb = if cx.front_end().is_in_browser() { "Choose" } else { "Type" };
        page.offer(
            &format!("{verb} {} for {kind}: {title}.", open.text()),
            vec![open],
            columns,
            theme.text(),
        );
    };
    for (index, entry) in lessons.challenges_after(Some(active.index)) {
        if Some(index) != unsolved {
            name(format!("learn {}", entry.name), "a challenge", &entry.challenge.opening().title);
        }
    }
    if let Some(next) = challenge.and(next) {
        name(format!("lesson {}", active.index + 2), "the next lesson", &next.title);
    }
    if let Some(way_back) = cx.way_back {
        let home = cx.offer(Action::NOW, format!("{go} to {}", way_back.name()));
        page.offer(&format!("{}.", home.text()), vec![home], columns, theme.text());
    }
    page.lines.push(Line::default());
    page.lines.extend(results(cx, active, columns));
    let mut own = vec![
        offer(cx, CourseAction::Previous, "back"),
        offer(cx, CourseAction::List, "all lessons"),
    ];
    own.extend(cx.front_end().is_in_browser().then(|| {
        Offer::new("start again", Vec::new(), OfferAction::Execute(CourseAction::Again.into()))
    }));
    page.offer(&offers::joined(&own), own, columns, theme.dim());
    page
}

/// Returns the questions, each with whether the answer was right.
fn results(cx: &Context, active: &ActiveLesson, columns: usize) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let mut lines = Vec::new();
    for (index, step) in active.lesson.steps.iter().enumerate() {
        let Some(question) = &step.question else { continue };
        let chosen = active.answers.get(&index).and_then(|chosen| question.choices.get(*chosen));
        let (mark, style) = match chosen {
            Some(choice) if choice.right => ("✓ ", theme.good()),
            Some(_) => ("✗ ", theme.notable()),
            None => ("- ", theme.dim()),
        };
        lines.extend(markup::rows(mark, &question.text, columns, style));
    }
    lines.push(Line::default());
    lines
}

/// Returns the list of lessons, with a summary of the selected one.
fn list(cx: &DrawContext, lessons: &Lessons, columns: usize) -> Page {
    let theme = cx.theme();
    let row = |(place, row): (usize, ListRow)| {
        let selected = place == lessons.place;
        let mark = if selected { glyphs::SELECTED } else { " " };
        let (number, title, score) = cells(cx, lessons, row);
        let spans: Vec<Span> = vec![
            cell(mark, 2, theme.accent()),
            cell(&number, 3, theme.accent()),
            text::whole(&title, columns.saturating_sub(5 + SCORE_WIDTH), theme.text()),
            text::number(&score.unwrap_or_default(), SCORE_WIDTH, theme.good()),
        ];
        row_of(theme, spans, selected)
    };
    let mut lines: Vec<Line> = lessons.rows().into_iter().enumerate().map(row).collect();
    if let Some(row) = lessons.selected() {
        lines.push(Line::default());
        lines.extend(markup::rows("", about(lessons, row), columns, theme.text()));
    }
    lines.push(Line::default());
    let mut page = Page { lines, ..Page::default() };
    let start = offer(cx, CourseAction::Next, "starts it");
    page.offer(&start.text(), vec![start], columns, theme.dim());
    page
}

fn about(lessons: &Lessons, row: ListRow) -> &str {
    match row {
        ListRow::Lesson(index) => &lessons.entries[index].lesson.about,
        ListRow::Challenge(index) => &lessons.challenges[index].challenge.opening().about,
    }
}

/// Returns the number, the title and the score of a row in the list.
fn cells(cx: &Context, lessons: &Lessons, row: ListRow) -> (String, String, Option<String>) {
    match row {
        ListRow::Lesson(index) => {
            let entry = &lessons.entries[index];
            let score = entry.score.map(|score| format!("{score} of {}", entry.lesson.questions()));
            ((index + 1).to_string(), entry.lesson.title.clone(), score)
        }
        ListRow::Challenge(index) => {
            let challenge = &lessons.challenges[index].challenge;
            let best = fewest_moves(challenge, &cx.settings);
            let title = format!("◆ Challenge: {}", challenge.opening().title);
            (String::new(), title, best.map(|moves| counted(moves, "move")))
        }
    }
}

pub(super) const HAND_IN: &str = "copy to hand in";

/// The columns from which the pane has room for the title, and for the advice beside its offers.
const WIDE: usize = 50;

const SCORE_WIDTH: usize = 9;
