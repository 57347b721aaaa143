//! Draws the whole screen: the lines at its edges, the panes, and the open window.

pub(crate) mod actions;
pub(crate) mod header;
pub(crate) mod hints;
pub(crate) mod message_row;
pub(crate) mod narration;
pub mod outline;
pub(crate) mod player;
pub(crate) mod prompt_row;
pub(crate) mod timeline;

use ratatui::Terminal;
use ratatui::backend::TestBackend;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::widgets::{Paragraph, Wrap};

use crate::app::App;
use crate::cells::area::SizeClass;
use crate::cells::glyphs;
use crate::command::front_end::FrontEnd;
use crate::command::offer::Offer;
use crate::screens::layout::{Layout, MIN_SIZE};
use crate::widgets::frame::{Drawn, Frame};
use epaxos_observe::text::count::counted;

/// Draws the whole screen.
pub fn render(frame: &mut ratatui::Frame, app: &App) {
    if let Some(cursor) = draw(frame.buffer_mut(), app, false).cursor {
        frame.set_cursor_position(cursor);
    }
}

fn draw(buffer: &mut Buffer, app: &App, wants_shapes: bool) -> Drawn {
    let mut frame = Frame::new(buffer, wants_shapes);
    render_parts(&mut frame, app);
    frame.finish()
}

fn render_parts(frame: &mut Frame, app: &App) {
    let area = frame.area();
    let cx = &app.draw_context();
    // A front end may have changed the message since the last event.
    let layout = app.screens.layout_with_message(area, app.sentence_rows(area), cx);
    if layout.size == SizeClass::None {
        too_small(frame, area, cx.front_end());
    } else {
        header::render(frame, layout.header, cx);
        header::render_tabs(frame, layout.tabs, app.screens.shown, cx);
        let shows_focus = app.overlay.is_none() && app.shows_selection();
        app.screens.render(frame, &layout, !shows_focus, cx);
        player::render_track(frame, layout.timeline, cx);
        if !cx.front_end().is_in_browser() {
            render_words(frame, &layout, app);
        }
    }
    if cx.settings.ascii {
        glyphs::to_ascii(frame.buffer_mut());
    }
}

/// Draws the rows below the panes, and the open window.
fn render_words(frame: &mut Frame, layout: &Layout, app: &App) {
    message_row::render_message(frame, layout.message, app);
    prompt_row::render(frame, layout.prompt, app);
    // Only the player and the key bar work beside a window that has the focus.
    if app.focused_window().is_some() {
        frame.cover_offers(frame.area());
    }
    player::render_controls(frame, layout.timeline, app);
    if !layout.hints.is_empty() {
        hints::render_hints(frame, layout.hints, app);
    } else if app.needs_no_prompt() {
        hints::render_hints(frame, layout.prompt, app);
    }
    if let Some(overlay) = &app.overlay {
        overlay.render(frame, frame.area(), &app.draw_context());
    }
}

/// Draws the whole screen into memory.
pub(crate) fn to_buffer(app: &App, wants_shapes: bool) -> (Buffer, Drawn) {
    let area = app.area();
    let backend = TestBackend::new(area.width, area.height);
    let mut terminal = Terminal::new(backend).expect("a buffer never fails");
    let mut drawn = Drawn::default();
    let draw = |frame: &mut ratatui::Frame| drawn = draw(frame.buffer_mut(), app, wants_shapes);
    terminal.draw(draw).expect("a buffer never fails");
    (terminal.backend().buffer().clone(), drawn)
}

/// Returns all offers on the screen, in the order of drawing. This takes as long as a frame.
pub fn offers(app: &App) -> Vec<Offer> {
    draw(&mut Buffer::empty(app.area()), app, false).offers
}

/// Returns the offer at a position.
pub(crate) fn offer_at(at: Position, app: &App) -> Option<Offer> {
    offers(app).into_iter().rfind(|offer| offer.area.contains(at))
}

fn too_small(frame: &mut Frame, area: Rect, front_end: FrontEnd) {
    let (width, height) = MIN_SIZE;
    let count = |cells: u16, unit| counted(usize::from(cells), unit);
    let missing = match (width.saturating_sub(area.width), height.saturating_sub(area.height)) {
        (0, rows) => format!("only {}", count(rows, "more row")),
        (columns, 0) => format!("only {}", count(columns, "more column")),
        (columns, rows) => {
            format!("{} and {}", count(columns, "more column"), count(rows, "more row"))
        }
    };
    let other_way =
        if front_end.is_in_browser() { "" } else { ", or press Ctrl-C and start with --plain" };
    let text = format!(
        "{}x{} is too small; the monitor needs {width}x{height}, {missing}. Enlarge the window{other_way}.",
        area.width, area.height
    );
    frame.render_widget(Paragraph::new(text).wrap(Wrap { trim: true }), area);
}
