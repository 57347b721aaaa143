//! The first screen: what a person can do with an empty cluster.

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};

use crate::area::{split, take_top};
use crate::command::UiCommand;
use crate::context::{Context, reach};
use crate::draw::draw_lines;
use crate::glyphs;
use crate::offer::Offer;
use crate::prose::Block;
use crate::text::{self, cell};

/// An offer, with what the user types for it, and its effect.
struct Invitation {
    offer: Offer,
    typed: String,
    effect: &'static str,
}

const ONLY_MESSAGES: [&str; 2] =
    [" These messages lack the fields that fill a log.", " Trace and Space-time show them."];

/// Draws what a person can do with a new cluster: as a list, or in two columns if that is too high.
pub(crate) fn render(frame: &mut Frame, mut area: Rect, cx: &Context) {
    if cx.shows_only_messages() {
        let lines = ONLY_MESSAGES.map(|line| Line::styled(line, cx.theme().dim()));
        return draw_lines(frame, area, lines.into());
    }
    if cx.failed_test.is_some()
        || cx.timeline.replay.is_some()
        || cx.is_read_only()
        || cx.front_end().is_embedded()
    {
        return draw_lines(frame, area, vec![Line::styled(" No instances yet.", cx.theme().dim())]);
    }
    let line = |(line, effect): (&str, _)| Invitation {
        offer: Offer::line(line),
        typed: line.to_owned(),
        effect,
    };
    let key = |(command, effect)| {
        let offer = cx.offer(command, effect);
        Invitation { typed: offer.key_names(), offer, effect }
    };
    let target = cx.selection.target;
    let second = format!("put x 2 @{}", reach::next_serving(&cx.view, target).unwrap_or(target));
    let writes = [(WRITE, "write a value"), (&second, "any replica can lead")];
    let [writes, tours, slow] = [writes, TOURS, SLOW].map(|pair| Vec::from(pair.map(line)));
    let keys = Vec::from(KEYS.map(key));
    // The keys share a row.
    let all = writes.len() + tours.len() + slow.len() + 1;
    let is_list = usize::from(area.height) >= all;
    if usize::from(area.height) > if is_list { all } else { writes.len() + tours.len() } {
        let advice = " The logs are empty. Click a command, or type it and press Enter:";
        frame.render_widget(Line::raw(advice), take_top(&mut area, 1));
    }
    if is_list {
        let lines: Vec<_> = [writes, tours, slow].into_iter().flatten().collect();
        let height = u16::try_from(lines.len()).unwrap_or(u16::MAX);
        render_column(frame, take_top(&mut area, height), lines, cx);
        for key in keys {
            area = render_column(frame, area, vec![key], cx);
        }
        return;
    }
    for (left, right) in [(writes, keys), (tours, slow)] {
        let rest = render_column(frame, take_top(&mut area, 2), left, cx);
        render_column(frame, rest, right, cx);
    }
}

/// Returns the invitation of a web page, whose cluster is in slow motion from the start.
pub(crate) fn block(cx: &Context) -> Block {
    let sentence = format!(
        "Try {WRITE} to write a value, {SECOND_WRITE} to let R1 lead, or {LOAD} for slow paths."
    );
    Block::paragraph(sentence, cx.theme().text())
        .with_offers([WRITE, SECOND_WRITE, LOAD].map(Offer::line))
}

/// Draws a row for each invitation. Returns the area to the right of them.
fn render_column(frame: &mut Frame, area: Rect, rows: Vec<Invitation>, cx: &Context) -> Rect {
    let theme = cx.theme();
    let mark = format!(" {} ", glyphs::TO);
    let typed = text::column(rows.iter().map(|row| &row.typed), 0) + 1;
    let effects = text::column(rows.iter().map(|row| row.effect), 0);
    let width = text::width(&mark) + typed + effects;
    let (own, rest) = split(area, u16::try_from(width).unwrap_or(u16::MAX));
    for (row, cells) in rows.into_iter().zip(own.rows()) {
        let spans = vec![
            Span::styled(mark.clone(), theme.dim()),
            cell(&row.typed, typed, theme.accent()),
            cell(row.effect, effects, theme.text()),
        ];
        frame.render_widget(Line::from(spans), cells);
        cx.offers.add(row.offer, cells);
    }
    rest
}

const TOURS: [(&str, &str); 2] = [("learn", "take a lesson"), ("demo", "watch it run")];

/// The way to a slow path. Commands conflict only if their messages take time.
const SLOW: [(&str, &str); 2] =
    [("slow", "watch in slow motion"), (LOAD, "slow paths, until load off")];

const KEYS: [(UiCommand, &str); 2] =
    [(UiCommand::Present, "stage for a projector"), (UiCommand::OpenPalette, "help")];

/// The first command to try.
pub(crate) const WRITE: &str = "put x 1";

/// A command with another leader.
const SECOND_WRITE: &str = "put x 2 @R1";

/// The load that shows slow paths and a cycle in slow motion.
pub(crate) const LOAD: &str = "load 3/s conflict=80";
