//! Draws the whole screen: the lines at its edges, the panes, and the open window.

pub mod bottom;
pub mod header;
pub(crate) mod hints;
pub mod timeline;

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::widgets::{Paragraph, Wrap};

use crate::app::{App, Mode};
use crate::area::SizeClass;
use crate::glyphs;
use crate::screens::layout::MIN_SIZE;

/// Draws the whole screen.
pub fn render(frame: &mut Frame, app: &App) {
    let area = frame.area();
    let cx = &app.context;
    let layout = app.screens.layout_of(area, cx);
    if layout.size == SizeClass::None {
        too_small(frame, area);
    } else {
        header::render(frame, layout.header, cx);
        header::render_tabs(frame, layout.tabs, app.screens.shown, cx);
        let has_keys = app.overlay.is_none() && app.mode != Mode::Prompt;
        app.screens.render(frame, &layout, !has_keys, cx);
        timeline::render(frame, layout.timeline, cx);
        bottom::render_message(frame, layout.message, app);
        bottom::render(frame, layout.prompt, app);
        hints::render_hints(frame, layout.hints, app);
        if let Some(overlay) = &app.overlay {
            overlay.render(frame, area, cx);
        }
    }
    if cx.settings.ascii {
        glyphs::to_ascii(frame.buffer_mut());
    }
}

fn too_small(frame: &mut Frame, area: Rect) {
    let (width, height) = MIN_SIZE;
    let text =
        format!("{}x{} is too small; the monitor needs {width}x{height}", area.width, area.height);
    frame.render_widget(Paragraph::new(text).wrap(Wrap { trim: true }), area);
}
