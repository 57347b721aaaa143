//! The slanted lines of the messages: in Braille dots, in ASCII, or as shapes on a web page.

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::style::{Color, Style};
use ratatui::symbols::Marker;
use ratatui::widgets::canvas::{Canvas, Points};

use crate::cells::graph::shapes::{Place, Shape};
use crate::widgets::frame::Frame;

/// A straight line between the centres of two cells.
pub(super) struct Stroke {
    /// The column of its start may lie beyond the left edge.
    pub from: (i32, u16),
    pub to: Position,
    pub style: Style,
    pub is_dotted: bool,
    /// Whether it lies behind the others.
    pub is_background: bool,
}

/// Draws lines into an area. The later ones cover the earlier ones.
pub(super) fn render(frame: &mut Frame, area: Rect, strokes: &[Stroke], is_ascii: bool) {
    if frame.wants_shapes() {
        strokes
            .iter()
            .flat_map(|stroke| stroke.shapes(area))
            .for_each(|shape| frame.add_shape(shape));
    } else if is_ascii {
        for stroke in strokes {
            stroke.render_ascii(frame.buffer_mut(), area);
        }
    } else {
        render_dots(frame, area, strokes);
    }
}

fn render_dots(frame: &mut Frame, area: Rect, strokes: &[Stroke]) {
    let right = f64::from(area.width) * DOTS[0] - 1.0;
    let top = f64::from(area.height) * DOTS[1] - 1.0;
    let dot = |[x, y]: Place| {
        let column = ((x - f64::from(area.x)) * DOTS[0]).floor();
        let row = ((y - f64::from(area.y)) * DOTS[1]).floor();
        (column, top - row)
    };
    let canvas = Canvas::default().marker(Marker::Braille);
    let canvas = canvas.x_bounds([0.0, right]).y_bounds([0.0, top]).paint(|context| {
        // A cell has one colour, so the dots of the background must not join those before it.
        for layer in strokes.chunk_by(|one, next| one.is_background == next.is_background) {
            for stroke in layer {
                let every = if stroke.is_dotted { 3 } else { 1 };
                let coords: Vec<_> = stroke.places(area, DOTS).step_by(every).map(dot).collect();
                let color = stroke.style.fg.unwrap_or(Color::Reset);
                context.draw(&Points { coords: &coords, color });
            }
            context.layer();
        }
    });
    frame.render_widget(canvas, area);
}

impl Stroke {
    /// Returns its ends within an area.
    fn ends(&self, area: Rect) -> [Place; 2] {
        let from = [f64::from(self.from.0) + 0.5, f64::from(self.from.1) + 0.5];
        let to = [f64::from(self.to.x) + 0.5, f64::from(self.to.y) + 0.5];
        let outside = f64::from(area.x) - from[0];
        if outside <= 0.0 {
            return [from, to];
        }
        [between(from, to, outside / (to[0] - from[0])), to]
    }

    /// Returns places along it, one for each column or row of a grid with this many parts in a cell.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "a screen is small"
    )]
    fn places(&self, area: Rect, parts: [f64; 2]) -> impl Iterator<Item = Place> {
        let [from, to] = self.ends(area);
        let [across, down] = [0, 1].map(|axis| (to[axis] - from[axis]).abs() * parts[axis]);
        let count = (across.max(down).ceil() as u32).max(1);
        (0..=count).map(move |index| between(from, to, f64::from(index) / f64::from(count)))
    }

    /// A steep line has a slash in each row. A flat one has a sign in each column, at its height in the cell.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "a screen is small"
    )]
    fn render_ascii(&self, buffer: &mut Buffer, area: Rect) {
        let [from, to] = self.ends(area);
        let is_steep = to[0] - from[0] <= STEEP * (to[1] - from[1]).abs();
        let parts = if is_steep { [0.0, 1.0] } else { [1.0, 0.0] };
        let every = if self.is_dotted && !is_steep { 2 } else { 1 };
        for [x, y] in self.places(area, parts).step_by(every) {
            let sign = match (is_steep, y.fract()) {
                (true, _) if self.is_dotted => ':',
                (true, _) if to[1] > from[1] => '\\',
                (true, _) => '/',
                (false, ..0.33) => '\'',
                (false, ..0.67) => '-',
                (false, _) => '.',
            };
            let at = Position::new(x as u16, y as u16);
            // Beside the sign of a step, these would look like a part of it.
            if area.contains(at) && ![self.from.1, self.to.y].contains(&at.y) {
                buffer[at].set_char(sign).set_style(self.style);
            }
        }
    }

    /// Returns a line and its head, which keep clear of the signs at both ends.
    fn shapes(&self, area: Rect) -> [Shape; 2] {
        let [from, to] = self.ends(area);
        let length = (to[0] - from[0]).hypot(2.0 * (to[1] - from[1]));
        let clearance = (CLEARANCE / length).min(0.4);
        let [start, tip] = [clearance, 1.0 - clearance].map(|share| between(from, to, share));
        let role = if self.is_dotted { "message implied" } else { "message" };
        [Shape::line(role, &[start, tip], self.style), Shape::head("head", start, tip, self.style)]
    }
}

fn between(from: Place, to: Place, share: f64) -> Place {
    [0, 1].map(|axis| from[axis] + share * (to[axis] - from[axis]))
}

/// The columns and rows of dots in a cell.
const DOTS: [f64; 2] = [2.0, 4.0];

/// The most columns for each row of a line that looks like slashes.
const STEEP: f64 = 2.5;

/// The distance of a shape from the centre of a sign, in columns.
const CLEARANCE: f64 = 1.2;
