//! The frame that is being drawn: its cells, and what a front end needs beside them.

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::widgets::Widget;

use crate::cells::graph::shapes::Shape;
use crate::command::offer::Offer;

/// Like the frame of ratatui. It also notes where offers are, and can take lines as shapes.
pub struct Frame<'a> {
    buffer: &'a mut Buffer,
    drawn: Drawn,
    wants_shapes: bool,
}

/// What a frame has beside its cells, in the order of drawing.
#[derive(Default)]
pub(crate) struct Drawn {
    pub offers: Vec<Offer>,
    pub shapes: Vec<Shape>,
    pub cursor: Option<Position>,
}

impl<'a> Frame<'a> {
    pub(crate) fn new(buffer: &'a mut Buffer, wants_shapes: bool) -> Self {
        Self { buffer, drawn: Drawn::default(), wants_shapes }
    }

    pub(crate) fn finish(self) -> Drawn {
        self.drawn
    }

    pub(crate) fn area(&self) -> Rect {
        self.buffer.area
    }

    pub(crate) fn buffer_mut(&mut self) -> &mut Buffer {
        self.buffer
    }

    pub(crate) fn render_widget(&mut self, widget: impl Widget, area: Rect) {
        widget.render(area, self.buffer);
    }

    pub(crate) fn set_cursor_position(&mut self, position: impl Into<Position>) {
        self.drawn.cursor = Some(position.into());
    }

    /// Registers an offer that these cells show.
    pub(crate) fn add_offer(&mut self, offer: Offer, area: Rect) {
        if !area.is_empty() {
            self.drawn.offers.push(Offer { area, ..offer });
        }
    }

    /// Removes the offers in an area, since a click must no longer reach them.
    pub(crate) fn cover_offers(&mut self, area: Rect) {
        self.drawn.offers.retain(|offer| !offer.area.intersects(area));
    }

    /// Whether the front end paints lines as vectors, so that they must stay out of the cells.
    pub(crate) fn wants_shapes(&self) -> bool {
        self.wants_shapes
    }

    pub(crate) fn add_shape(&mut self, shape: Shape) {
        self.drawn.shapes.push(shape);
    }
}
