//! The windows above the panes: the palette, the output of a command, and the answer to a question.

pub(crate) mod output;
pub mod palette;

use ratatui::layout::{Position, Rect};
use ratatui::text::{Line, Span};
use ratatui::widgets::{Block, Clear};

use crate::cells::area::{above_prompt, inner, take_top, window};
use crate::cells::glyphs;
use crate::cells::text;
use crate::cells::text::{cell, whole};
use crate::command::action::{Action, ScreenAction};
use crate::command::keys::KeyContext;
use crate::command::offer::{Offer, OfferAction};
use crate::command::pane_key::EditKey;
use crate::command::pane_key::Movement;
use crate::command::pane_key::PaneKey;
use crate::model::context::Context;
use crate::widgets::draw::{answer, draw_lines, offers, row_of};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::overlay::output::CommandOutput;
use crate::widgets::overlay::palette::{MARK, Palette};
use crate::widgets::prose;
use crate::widgets::prose::{BlockKind, Piece, UNWRAPPED};
use epaxos_analysis::explain::answer::Answer;

/// A window over the panes.
#[derive(Clone, Debug)]
pub enum Overlay {
    /// The command palette.
    Palette(Box<Palette>),
    /// The output of a command.
    Output(CommandOutput),
    /// The answer to the selected question.
    Why,
}

/// What a click on a window asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WindowClick {
    /// Close the window: the click was beside it.
    Close,
    /// Execute the selected command of the palette.
    Choose,
    /// Nothing.
    Ignore,
}

impl Overlay {
    /// Returns the context of the keys.
    pub(crate) fn key_context(&self) -> KeyContext {
        match self {
            Self::Palette(_) => KeyContext::Palette,
            Self::Output(_) => KeyContext::Output,
            Self::Why => KeyContext::Why,
        }
    }

    /// Returns the place of the window. Only the palette is higher than its text.
    fn area(&self, screen: Rect, cx: &Context) -> Rect {
        match self {
            Self::Palette(_) => window(screen),
            Self::Output(output) => above_prompt(screen, output.shown().len()),
            Self::Why => above_prompt(screen, why_lines(most_rows(screen), cx).len()),
        }
    }

    /// Whether the user has moved down in the window.
    pub(crate) fn has_moved(&self, cx: &Context) -> bool {
        match self {
            Self::Palette(_) => false,
            Self::Output(output) => output.place.offset > 0,
            Self::Why => cx.questions.has_left_first_clause(),
        }
    }

    /// Moves the selection or the visible part.
    pub(crate) fn go(&mut self, to: Movement, cx: &DrawContext) -> Option<Action> {
        match self {
            Self::Palette(palette) => palette.go(to),
            Self::Output(output) => {
                let rows = most_rows(cx.surface.area).height;
                output.place.scroll(to.by(usize::from(rows)));
            }
            Self::Why => return Some(ScreenAction::MoveInAnswer(to).into()),
        }
        None
    }

    /// Returns the content as text. The palette has nothing to copy.
    pub(crate) fn text_to_copy(&self, cx: &Context) -> Option<String> {
        match self {
            Self::Palette(_) => None,
            Self::Output(output) => Some(output.lines.join("\n")),
            Self::Why => cx.answer_text(),
        }
    }

    /// Adapts the content to the size of the terminal.
    pub(crate) fn sync(&mut self, cx: &DrawContext) {
        let is_palette = matches!(self, Self::Palette(_));
        let rows =
            if is_palette { inner(window(cx.surface.area)) } else { most_rows(cx.surface.area) };
        let (width, height) = (usize::from(rows.width), usize::from(rows.height));
        match self {
            Self::Palette(palette) => palette.resize(width, height.saturating_sub(2)),
            Self::Output(output) => output.sync(width, height),
            Self::Why => {}
        }
    }

    /// Processes a click.
    pub(crate) fn click(&mut self, at: Position, cx: &DrawContext) -> WindowClick {
        let area = self.area(cx.surface.area, cx);
        if !area.contains(at) {
            return WindowClick::Close;
        }
        // The first two rows of the palette are the search text and a line.
        let row = usize::from(at.y.saturating_sub(inner(area).y)).checked_sub(2);
        let is_choice = match (self, row) {
            (Self::Palette(palette), Some(row)) => palette.select_row(row),
            _ => false,
        };
        if is_choice { WindowClick::Choose } else { WindowClick::Ignore }
    }

    /// Returns the whole content, for a web page.
    pub(crate) fn blocks(&self, cx: &DrawContext) -> Vec<prose::Block> {
        let mut own = Vec::new();
        let (title, content) = match self {
            Self::Palette(palette) => (PALETTE_TITLE, palette_blocks(cx, palette)),
            Self::Output(output) => {
                let lines = output.lines.iter().map(|line| text::cut(line, usize::MAX));
                let lines = lines.collect::<Vec<_>>().join("\n");
                (output.title.as_str(), vec![prose::Block::text(BlockKind::Output, lines)])
            }
            Self::Why => {
                let answer = cx.answer().map(|(.., answer)| answer);
                own = offers_of_answer(cx, answer.as_ref());
                let lines = answer::lines(cx, answer.as_ref(), UNWRAPPED, usize::MAX, true);
                (
                    "Why",
                    lines
                        .iter()
                        .map(|line| prose::Block::line(BlockKind::Paragraph, line))
                        .collect(),
                )
            }
        };
        own.push(cx.offer(EditKey::Back, "close"));
        let top = [prose::Block::text(BlockKind::Title, title), prose::Block::offers(own)];
        top.into_iter().chain(content).collect()
    }

    /// Draws the window.
    pub(crate) fn render(&self, frame: &mut Frame, screen: Rect, cx: &DrawContext) {
        let area = self.area(screen, cx);
        match self {
            Self::Palette(palette) => render_palette(frame, area, cx, palette),
            Self::Output(output) => render_output(frame, area, cx, output),
            Self::Why => render_why(frame, area, cx),
        }
    }
}

/// Returns the rows within the largest window above the prompt.
fn most_rows(screen: Rect) -> Rect {
    inner(above_prompt(screen, usize::MAX))
}

/// Draws the frame of a window. Its lower edge has a remark, followed by the offers and the way out.
fn framed(
    frame: &mut Frame,
    area: Rect,
    cx: &DrawContext,
    [title, remark]: [&str; 2],
    mut own: Vec<Offer>,
) -> Rect {
    frame.render_widget(Clear, area);
    frame.cover_offers(area);
    own.push(cx.offer(EditKey::Back, "close"));
    let remark = format!("{remark}  {}", offers::joined(&own));
    let remark = remark.trim_start();
    let title = text::cut(title, usize::from(area.width).saturating_sub(8));
    let block = Block::bordered()
        .border_style(cx.theme().border(true))
        .title(Line::styled(format!(" {title} "), cx.theme().title(true)))
        .title_bottom(Line::styled(format!(" {remark} "), cx.theme().dim()).right_aligned());
    frame.render_widget(block, area);
    offers::mark(frame, area.rows().next_back().unwrap_or_default(), own, cx);
    inner(area)
}

fn render_palette(frame: &mut Frame, area: Rect, cx: &DrawContext, palette: &Palette) {
    let theme = cx.theme();
    let own =
        vec![cx.offer(PaneKey::Go(Movement::Down), "select"), cx.offer(EditKey::Enter, "run")];
    let mut rows = framed(frame, area, cx, [PALETTE_TITLE, "type to filter"], own);
    let mut typed = take_top(&mut rows, 1);
    draw_lines(
        frame,
        typed,
        vec![Line::from(vec![
            Span::styled("> ", theme.accent()),
            Span::raw(palette.query.text().to_owned()),
        ])],
    );
    let cursor = u16::try_from(palette.query.cursor_column() + 2).unwrap_or(u16::MAX);
    take_left(&mut typed, cursor);
    if !typed.is_empty() {
        frame.set_cursor_position((typed.x, typed.y));
    }
    let rule = take_top(&mut rows, 1);
    let line = "─".repeat(usize::from(rule.width));
    draw_lines(frame, rule, vec![Line::styled(line, theme.dim())]);
    if palette.is_empty() {
        return draw_lines(frame, rows, vec![Line::styled(NO_MATCH, theme.dim())]);
    }
    let columns = palette.columns(usize::from(rows.width));
    let seen = (palette.place.offset..).map_while(|index| Some((index, palette.entry(index)?)));
    let lines = seen.flat_map(|(index, entry)| {
        let selected = index == palette.place.selected;
        let about = columns.about(entry).into_iter().enumerate();
        let heading = palette.heading(index).map(|heading| Line::styled(heading, theme.strong()));
        heading.into_iter().chain(about.map(move |(row, about)| {
            let first = |text: &str| if row == 0 { text.to_owned() } else { String::new() };
            let mark = if selected { glyphs::SELECTED } else { " " };
            let spans = vec![
                cell(&first(mark), MARK, theme.accent()),
                cell(&first(&entry.keys), columns.keys, theme.accent()),
                cell(&first(&entry.title()), columns.name, theme.accent()),
                whole(&about, columns.about, theme.text()),
            ];
            row_of(theme, spans, selected)
        }))
    });
    draw_lines(frame, rows, lines.take(usize::from(rows.height)).collect());
}

fn palette_blocks(cx: &Context, palette: &Palette) -> Vec<prose::Block> {
    let mut blocks = Vec::new();
    for (index, entry) in (0..).map_while(|index| palette.entry(index)).enumerate() {
        let heading = palette.heading(index);
        blocks.extend(heading.map(|heading| prose::Block::text(BlockKind::Heading, heading)));
        // A button needs a name, even if no command has its effect.
        let (label, description) = if entry.command.is_empty() {
            (entry.description(), String::new())
        } else {
            (entry.title(), entry.description())
        };
        let offer = Offer::new(label, Vec::new(), OfferAction::Choose(index));
        let pieces = [
            Piece::selectable(offer, index == palette.place.selected),
            Piece::Text(description, cx.theme().text()),
            Piece::Text(entry.keys.clone(), cx.theme().accent()),
        ];
        blocks.push(prose::Block::new(BlockKind::Item, pieces));
    }
    blocks
}

fn take_left(area: &mut Rect, columns: u16) {
    let columns = columns.min(area.width);
    area.x += columns;
    area.width -= columns;
}

fn why_lines(rows: Rect, cx: &Context) -> Vec<Line<'static>> {
    let answer = cx.answer().map(|(.., answer)| answer);
    answer::lines(cx, answer.as_ref(), rows.width.into(), rows.height.into(), true)
}

fn render_why(frame: &mut Frame, area: Rect, cx: &DrawContext) {
    let answer = cx.answer().map(|(.., answer)| answer);
    let rows = framed(frame, area, cx, ["Why", ""], offers_of_answer(cx, answer.as_ref()));
    draw_lines(
        frame,
        rows,
        answer::lines(cx, answer.as_ref(), rows.width.into(), rows.height.into(), true),
    );
}

fn offers_of_answer(cx: &DrawContext, answer: Option<&Answer>) -> Vec<Offer> {
    let mut own = vec![cx.offer(PaneKey::Go(Movement::Down), "next clause")];
    own.extend(answer::offers(cx, answer, |command, label| cx.offer(command, label)));
    // A begun line has the keys, and the way past it would close the window.
    for offer in own.iter_mut().filter(|offer| offer.keys.len() > 1) {
        offer.keys.clear();
    }
    own
}

fn render_output(frame: &mut Frame, area: Rect, cx: &DrawContext, output: &CommandOutput) {
    let height = usize::from(inner(area).height);
    let shown = output.shown();
    let offset = output.place.offset.min(shown.len().saturating_sub(height));
    let last = (offset + height).min(shown.len());
    let is_whole = shown.len() <= height;
    let remark =
        if is_whole { String::new() } else { format!("{}-{last} of {}", offset + 1, shown.len()) };
    let more = (last < shown.len()).then(|| cx.offer(PaneKey::Go(Movement::PageDown), "more"));
    let rows = framed(frame, area, cx, [&output.title, &remark], Vec::from_iter(more));
    let seen = shown.iter().skip(offset).take(height);
    draw_lines(frame, rows, seen.map(|line| Line::raw(line.clone())).collect());
}

const PALETTE_TITLE: &str = "Available commands";

pub(crate) const NO_MATCH: &str = "No available command matches.";
