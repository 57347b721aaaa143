//! Draws the monitor into the document, with an element for each cell. Its text is therefore selectable.

use ratatui::backend::Backend;
use ratatui::layout::{Position, Rect};
use ratatui::{Terminal, TerminalOptions, Viewport};
use ratzilla::backend::dom::DomBackendOptions;
use ratzilla::{CellSized, CursorShape, DomBackend};

use epaxos_screens::{App, ScreenEvent, picture, render};

/// The grid of cells in the element `screen`.
pub struct Screen {
    terminal: Terminal<DomBackend>,
    area: Rect,
    /// The number of the app on the screen, and the version of its picture.
    drawn: Option<(u64, (u64, u64))>,
}

impl Screen {
    /// Creates a grid that fills the element, which must be empty.
    pub fn new() -> Self {
        let options =
            DomBackendOptions::new(Some("screen".to_owned()), CursorShape::SteadyUnderScore);
        let mut backend = DomBackend::new_with_options(options).expect("the page has a screen");
        // The `size` of this backend is a guess from the window.
        let size = backend.window_size().expect("the screen has a size").columns_rows;
        let area = Rect::from((Position::ORIGIN, size));
        let options = TerminalOptions { viewport: Viewport::Fixed(area) };
        let terminal = Terminal::with_options(backend, options).expect("the screen has a size");
        Self { terminal, area, drawn: None }
    }

    /// Returns the event that tells an app the size of the grid.
    pub fn size(&self) -> ScreenEvent {
        ScreenEvent::Resize(self.area.width, self.area.height)
    }

    /// Returns the cell at a point, in pixels.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "casts saturate")]
    pub fn cell_at(&self, x: f32, y: f32) -> Position {
        let (width, height) = self.terminal.backend().cell_size_css_px();
        Position::new((x / width) as u16, (y / height) as u16)
    }

    /// Draws an app unless the screen shows it already. `number` tells it from earlier apps.
    pub fn draw(&mut self, app: &App, number: u64) -> bool {
        let version = Some((number, app.context.version()));
        if std::mem::replace(&mut self.drawn, version) == version {
            return false;
        }
        let drawn = self.terminal.draw(|frame| {
            render(frame, app);
            picture::resolve_colors(frame.buffer_mut(), app.context.theme());
        });
        drawn.expect("the browser accepts the picture");
        true
    }
}
