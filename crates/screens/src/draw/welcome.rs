//! The first screen: what a person can do with an empty cluster.

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};

use crate::command::UiCommand;
use crate::context::Context;
use crate::draw::draw_lines;
use crate::glyphs;
use crate::keys::KeyContext;
use crate::text::{self, cell};

/// Draws what a person can do with a new cluster: as a list, or in two columns if that is too high.
pub(crate) fn render(frame: &mut Frame, area: Rect, cx: &Context) {
    let theme = cx.theme();
    if cx.timeline.replay.is_some() || cx.is_read_only() {
        return draw_lines(frame, area, vec![Line::styled(" No instances yet.", theme.dim())]);
    }
    // Not every keyboard has function keys.
    let key = |command| {
        let bindings = cx.settings.keys.of(KeyContext::Normal).filter(|it| it.command == command);
        let keys = bindings.flat_map(|binding| &binding.keys);
        keys.min_by_key(|key| !key.is_text()).map(ToString::to_string).unwrap_or_default()
    };
    let (stage, help) = (key(UiCommand::Present), key(UiCommand::OpenPalette));
    let keys = [(&*stage, "stage for a projector"), (&*help, "help")];
    let keys: Vec<_> = keys.into_iter().filter(|(key, _)| !key.is_empty()).collect();
    let height = usize::from(area.height);
    let mut lines = if height > FIRST.len() + SLOW.len() + keys.len() {
        column(&[&FIRST[..], &SLOW, &keys].concat(), cx)
    } else {
        let keys = keys.iter().flat_map(|key| column(&[*key], cx)).flatten();
        let right = column(&SLOW, cx).into_iter().chain([keys.collect()]);
        column(&FIRST, cx)
            .into_iter()
            .zip(right)
            .map(|(left, right)| [left, right].concat())
            .collect()
    };
    if height > lines.len() {
        lines.insert(0, vec![Span::raw(" The logs are empty. Type a command, and press Enter:")]);
    }
    draw_lines(frame, area, lines.into_iter().map(Line::from).collect());
}

/// Returns rows of equal width, each with something to type and its effect.
fn column(offers: &[(&str, &str)], cx: &Context) -> Vec<Vec<Span<'static>>> {
    let theme = cx.theme();
    let lines = text::column(offers.iter().map(|(line, _)| line), 0) + 1;
    let effects = text::column(offers.iter().map(|(_, effect)| effect), 0);
    let row = |(line, effect): &(&str, &str)| {
        let mark = Span::styled(format!(" {} ", glyphs::TO), theme.dim());
        vec![mark, cell(line, lines, theme.accent()), cell(effect, effects, theme.text())]
    };
    offers.iter().map(row).collect()
}

/// Commands that each work alone.
const FIRST: [(&str, &str); 3] =
    [("put x 1", "write a value"), ("learn", "take a lesson"), ("demo", "watch it run")];

/// The way to a slow path. Commands conflict only if their messages take time.
const SLOW: [(&str, &str); 2] =
    [("slow", "first slow motion, then"), (LOAD, "slow paths, until load off")];

/// The load that shows slow paths and a cycle in slow motion.
const LOAD: &str = "load 3/s conflict=80";
