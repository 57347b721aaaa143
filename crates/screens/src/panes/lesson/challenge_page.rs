//! Draws a challenge: a text that scrolls, and below it the goal, the moves and the offers.

use ratatui::style::Style;
use ratatui::text::{Line, Span};

use crate::cells::area::{take_bottom, take_top};
use crate::cells::text;
use crate::command::action::Action;
use crate::command::action::CourseAction;
use crate::command::action::PastAction;
use crate::command::action::PlayerAction;
use crate::command::offer::{Offer, OfferAction};
use crate::command::pane_key::EditKey;
use crate::command::pane_key::Movement;
use crate::command::pane_key::PaneKey;
use crate::key_route::KeyHolder;
use crate::model::context::Context;
use crate::model::course::challenge::{ActiveChallenge, fewest_moves, verdict};
use crate::panes::lesson::page::HAND_IN;
use crate::widgets::draw::{draw_lines, framed, markup, offers};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::pane::Placement;
use crate::widgets::prose::{Block, BlockKind, Piece, UNWRAPPED};
use epaxos_core::challenge::CHALLENGES;
use epaxos_core::challenge::attempt::{Attempt, Ending, PossibleMove};
use epaxos_core::challenge::real_rule::Rescue;
use epaxos_core::lesson::find_lesson;
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::text::count::counted;

/// The content of the pane.
pub(super) struct ChallengePage {
    pub text: Vec<Line<'static>>,
    pub goal: Vec<Line<'static>>,
    pub moves: Vec<Line<'static>>,
    /// The offers, row by row.
    rows: Vec<Vec<Offer>>,
}

impl ChallengePage {
    pub(crate) fn of(active: &ActiveChallenge, cx: &DrawContext, columns: usize) -> Self {
        let paragraphs = match active.rescue() {
            Some(rescue) => of_rescue(active, rescue, cx),
            None => paragraphs(active, cx),
        };
        let mut rows: Vec<Vec<Offer>> = Vec::new();
        for offer in own_offers(active, cx) {
            let width = |row: &[Offer]| row.iter().map(offers::width).sum::<usize>();
            match rows.last_mut() {
                Some(row) if width(row) + text::width(&offer.text()) <= columns => row.push(offer),
                _ => rows.push(vec![offer]),
            }
        }
        let text = paragraphs
            .iter()
            .flat_map(|(words, style)| markup::rows("", words, columns, *style))
            .collect();
        Self { text, goal: goal(active, cx, columns), moves: moves(active, cx, columns), rows }
    }

    /// Returns the number of rows that the page needs. While moves are possible, the messages matter more
    /// than a long text.
    pub(crate) fn height_needed(&self, active: &ActiveChallenge) -> usize {
        let is_open = active.shows_own_moves() && !active.possible().is_empty();
        self.fixed_rows() + if is_open { self.text.len().min(TEXT_ROWS) } else { self.text.len() }
    }

    fn fixed_rows(&self) -> usize {
        self.goal.len() + self.moves.len() + self.rows.len()
    }

    /// Returns how many of `height` rows show the text.
    pub(crate) fn text_rows(&self, height: usize) -> usize {
        height.saturating_sub(self.fixed_rows()).max(1)
    }
}

/// Draws the pane, with the text from the line `offset` on.
pub(super) fn render(
    frame: &mut Frame,
    place: Placement,
    active: &ActiveChallenge,
    offset: usize,
    cx: &DrawContext,
) {
    let page = ChallengePage::of(active, cx, place.rows(0).width.into());
    let shown = page.text_rows(place.height(0)).min(page.text.len());
    let scroll = |label: &str, to| {
        Offer::new(label, Vec::new(), OfferAction::ExecuteInPane(PaneKey::Go(to).into()))
    };
    let more = match () {
        () if offset + shown < page.text.len() => Some(scroll("↓ more", Movement::PageDown)),
        () => (offset > 0).then(|| scroll("↑ more", Movement::PageUp)),
    };
    let remark: Vec<_> = more.iter().map(Offer::text).chain([standing(active)]).collect();
    let mut area = framed(frame, place, cx.theme(), &title(active), &remark.join(", "));
    offers::mark_in_title(frame, place.area, more, cx);
    for row in page.rows.into_iter().rev() {
        offers::render_row(frame, take_bottom(&mut area, 1), row, cx);
    }
    let text = take_top(&mut area, u16::try_from(shown).unwrap_or(u16::MAX));
    draw_lines(frame, text, page.text.into_iter().skip(offset).collect());
    let goal = take_top(&mut area, u16::try_from(page.goal.len()).unwrap_or(u16::MAX));
    draw_lines(frame, goal, page.goal);
    draw_lines(frame, area, page.moves);
    let named =
        active.challenge().moves().into_iter().filter(|line| active.possible().contains(line));
    offers::mark(frame, area, named.map(|line| Offer::line(&line)), cx);
}

/// Returns the same page for a web page. There, each possible move is an offer, so a player needs no pane.
pub(super) fn blocks(active: &ActiveChallenge, cx: &DrawContext) -> Vec<Block> {
    let page = ChallengePage::of(active, cx, UNWRAPPED);
    let mut blocks = vec![
        Block::text(BlockKind::Title, title(active)),
        Block::text(BlockKind::Remark, standing(active)),
    ];
    blocks.extend(page.text.iter().map(|line| Block::line(BlockKind::Paragraph, line)));
    if !page.goal.is_empty() {
        blocks.push(Block::text(BlockKind::Heading, "Goal"));
        blocks
            .extend(goal_parts(active, cx).map(|part| Block::paragraph(part.content, part.style)));
    }
    if let Ok(attempt) = active.shown()
        && !page.moves.is_empty()
        && !active.possible().is_empty()
    {
        blocks.push(Block::text(BlockKind::Heading, "Moves"));
        blocks.extend(attempt.choices().into_iter().map(|possible| move_block(possible, cx)));
    }
    blocks.push(Block::offers(page.rows.concat()));
    blocks
}

/// Returns the button for a move, and what its message says.
fn move_block(possible: PossibleMove, cx: &Context) -> Block {
    let flight = possible.message.and_then(|id| cx.view().in_flight.get(id));
    let content = flight.map(|flight| {
        let message = &flight.envelope.message;
        let id = message.instance();
        let payload = message.payload().or_else(|| cx.view().payload(id));
        let ballot = message.ballot().filter(|ballot| !ballot.is_initial());
        let parts =
            [payload.map(|own| format!("{own} ({id})")), ballot.map(|own| format!("in {own}"))];
        Piece::Text(parts.into_iter().flatten().collect::<Vec<_>>().join(" "), cx.theme().dim())
    });
    let is_chosen =
        possible.message.is_some_and(|id| cx.chosen_input() == Some(PendingInput::Deliver(id)));
    let button = Piece::selectable(Offer::typed(possible.sentence, [possible.command]), is_chosen);
    Block::new(BlockKind::Item, [button].into_iter().chain(content))
}

fn title(active: &ActiveChallenge) -> String {
    format!("Challenge: {}", active.challenge().opening().title)
}

/// Returns the number of moves, and that of the author's solution.
fn standing(active: &ActiveChallenge) -> String {
    let moves = active.shown().map_or(0, Attempt::moves);
    let par = active.solution().moves();
    match active.challenge().limit() {
        _ if active.rescue().is_some() => "with the real rule".to_owned(),
        _ if active.shows_solution() => format!("the solution, move {moves} of {par}"),
        Some(limit) => format!("{moves} of {} used", counted(limit, "move")),
        None => format!("{}, par {par}", counted(moves, "move")),
    }
}

fn paragraphs(active: &ActiveChallenge, cx: &Context) -> Vec<(String, Style)> {
    let theme = cx.theme();
    let challenge = active.challenge();
    if active.shows_solution() {
        return vec![(format!("Solution: {}", challenge.explanation()), theme.text())];
    }
    if let Some(won) = active.win() {
        return vec![
            (verdict(won), theme.good().patch(theme.strong())),
            (won.explanation(), theme.text()),
        ];
    }
    let mut paragraphs = vec![(challenge.situation(), theme.text())];
    let hints = (1..).zip(&challenge.hints()[..active.hints()]);
    paragraphs
        .extend(hints.map(|(number, hint)| (format!("Hint {number}: {hint}"), theme.notable())));
    paragraphs.extend(dead_end(active).map(|sentence| (sentence, theme.bad())));
    paragraphs
}

/// Returns why the moves miss the goal, or why no move is possible although the challenge is not solved.
pub(super) fn dead_end(active: &ActiveChallenge) -> Option<String> {
    let reason = match active.shown() {
        Ok(attempt) => match (attempt.ending(), attempt.miss()) {
            (None, miss) => return miss.map(|miss| format!("Not this way: {miss}")),
            (Some(Ending::Solved), _) => return None,
            (Some(ending), Some(miss)) => format!("{ending}. {miss}"),
            (Some(ending @ Ending::Violated), None) => {
                format!("{ending}. {}", attempt.explanation())
            }
            (Some(ending), None) => ending.to_string(),
        },
        Err(reason) => reason.clone(),
    };
    Some(format!("Not solved: {}. Undo, or start again.", reason.trim_end_matches('.')))
}

fn of_rescue(active: &ActiveChallenge, rescue: &Rescue, cx: &Context) -> Vec<(String, Style)> {
    let theme = cx.theme();
    let rule = active.challenge().removed_rule().map_or("", |removed| removed.statement());
    let place = match (rescue.steps.len() as u64).saturating_sub(active.first_move()) {
        0 => "before the first move".to_owned(),
        number => format!("at move {number}"),
    };
    let sentence = format!(
        "The same moves, with the rule that {rule}. It changes the run {place}. You can go on \
         from there."
    );
    vec![
        (sentence, theme.text()),
        (format!("Rule off: {}", rescue.broken), theme.bad()),
        (format!("Rule on: {}", rescue.real), theme.good()),
    ]
}

/// Returns the parts of the goal, each ticked if it holds.
fn goal(active: &ActiveChallenge, cx: &Context, columns: usize) -> Vec<Line<'static>> {
    if active.rescue().is_some() {
        return Vec::new();
    }
    labelled("Goal", goal_parts(active, cx).collect(), cx, columns)
}

fn goal_parts(active: &ActiveChallenge, cx: &Context) -> impl Iterator<Item = Span<'static>> {
    let theme = cx.theme();
    active.shown().unwrap_or(active.start()).goal().map(move |(words, holds)| {
        let (mark, style) = if holds { ("✓", theme.good()) } else { ("□", theme.strong()) };
        Span::styled(format!("{mark} {}", markup::plain(words)), style)
    })
}

/// Returns the allowed moves, while the user plays. A whole command appears only while it is possible.
fn moves(active: &ActiveChallenge, cx: &Context, columns: usize) -> Vec<Line<'static>> {
    if !active.shows_own_moves() || active.win().is_some() {
        return Vec::new();
    }
    let moves = active.challenge().moves().into_iter().filter_map(|name| {
        let words = match name.as_str() {
            "deliver" => "deliver a message".to_owned(),
            "drop" => "drop a message".to_owned(),
            "dup" => "duplicate a message".to_owned(),
            "wake" => "fire a timer".to_owned(),
            _ if active.possible().contains(&name) => format!("click or type {name}"),
            _ if active.is_possible(&name) => format!("{name} at a replica"),
            _ => return None,
        };
        Some(Span::styled(words, cx.theme().text()))
    });
    labelled("Moves", moves.collect(), cx, columns)
}

/// Puts items into lines beside a label. Only an item that is longer than a line is broken.
fn labelled(label: &str, items: Vec<Span>, cx: &Context, columns: usize) -> Vec<Line<'static>> {
    let mut lines: Vec<Line> = Vec::new();
    for item in items {
        for piece in text::wrap(&item.content, columns.saturating_sub(LABEL_WIDTH)) {
            let piece = Span::styled(piece, item.style);
            match lines.last_mut() {
                Some(line) if line.width() + GAP.len() + piece.width() <= columns => {
                    line.extend([Span::raw(GAP), piece]);
                }
                last => {
                    let label = if last.is_none() { label } else { "" };
                    let label = text::cell(label, LABEL_WIDTH, cx.theme().heading());
                    lines.push(Line::from(vec![label, piece]));
                }
            }
        }
    }
    lines
}

/// Returns what the user can do besides single moves.
fn own_offers(active: &ActiveChallenge, cx: &DrawContext) -> Vec<Offer> {
    let onward = (CourseAction::Next.into(), active.onward().label());
    let again = (PastAction::Start.into(), "start again");
    let rest = (Action::STEP_ALL, "deliver all");
    let commands = if active.shows_own_moves() {
        vec![onward, (PastAction::StepBack.into(), "undo"), again, rest]
    } else if cx.has_next_step() {
        vec![(PlayerAction::Step.into(), "next move"), again]
    } else if active.rescue().is_some() && !cx.view().in_flight.is_empty() {
        vec![rest, onward, again]
    } else {
        vec![onward, again]
    };
    let has_keys = cx.surface.key_route.holder == KeyHolder::Panes;
    let offer = |(command, label): (Action, &str)| {
        // The prompt knows these labels, so a click shows them as what to type.
        let is_word = matches!(command, Action::Course(_) | Action::Past(_));
        let keyed = cx.offer(command, label);
        let keys = if has_keys { keyed.keys } else { Vec::new() };
        Offer::new(label, keys, if is_word { Offer::line(label).action } else { keyed.action })
    };
    let possible = commands.into_iter().filter(|(command, _)| cx.allows(command));
    let mut own: Vec<Offer> = possible.map(offer).collect();
    if active.win().is_some_and(|won| !won.is_watched()) {
        if fewest_moves(active.challenge(), &cx.settings).is_some() {
            own.push(Offer::line(HAND_IN));
        }
        let source = CHALLENGES.iter().find(|source| source.name == active.name());
        let lesson = source.and_then(|source| find_lesson(source.lesson));
        own.extend(lesson.map(|index| Offer::line(&format!("lesson {}", index + 2))));
    }
    own.push(Offer {
        action: OfferAction::Execute(CourseAction::List.into()),
        ..offer((EditKey::Back.into(), "lessons"))
    });
    own
}

/// The columns before the parts of the goal, and before the moves.
const LABEL_WIDTH: usize = 7;

/// The most rows of text while the user plays.
const TEXT_ROWS: usize = 4;

const GAP: &str = "   ";
