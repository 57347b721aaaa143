//! The lines of a picture as vectors. The panes compute one layout in cells, and paint its lines either into
//! the cells or as shapes.

use std::fmt::Write;

use ratatui::layout::Rect;
use ratatui::style::Style;
use serde::Serialize;

/// A place on the screen, in columns and rows.
pub(crate) type Place = [f64; 2];

/// A part of a picture. Its coordinates are those of SVG, with 8 by 16 units for a cell.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Shape {
    /// What it stands for, which is also its class in the style sheet.
    role: &'static str,
    #[serde(skip)]
    pub style: Style,
    #[serde(flatten)]
    form: Form,
}

#[derive(Clone, Debug, Serialize)]
#[serde(untagged)]
enum Form {
    Path {
        path: String,
    },
    /// A centred text. With the same key, it is the same text at a new place.
    Text {
        key: String,
        text: String,
        at: [f64; 2],
    },
}

impl Shape {
    fn path(role: &'static str, path: String, style: Style) -> Self {
        Self { role, style, form: Form::Path { path } }
    }

    /// Returns a line through places, with round corners.
    pub(crate) fn line(role: &'static str, places: &[Place], style: Style) -> Self {
        let mut path =
            places.first().map(|first| format!("M{}", pair(units(*first)))).unwrap_or_default();
        for three in places.windows(3) {
            let [before, corner, after] = [three[0], three[1], three[2]].map(units);
            let radius = CORNER.min(distance(before, corner).min(distance(corner, after)) / 2.0);
            let [begin, end] =
                [before, after].map(|other| pair(towards(corner, other, radius, 0.0)));
            _ = write!(path, "L{begin}Q{} {end}", pair(corner));
        }
        path.extend(places.last().map(|last| format!("L{}", pair(units(*last)))));
        Self::path(role, path, style)
    }

    /// Returns the head of an arrow that comes from a place.
    pub(crate) fn head(role: &'static str, from: Place, tip: Place, style: Style) -> Self {
        let tip = units(tip);
        let [left, right] = [-4.5, 4.5].map(|aside| pair(towards(tip, units(from), 9.0, aside)));
        Self::path(role, format!("M{}L{left}L{right}Z", pair(tip)), style)
    }

    /// Returns a disc with a tip that points to a place.
    pub(crate) fn pointer(role: &'static str, centre: Place, to: Place, style: Style) -> Self {
        let corner = |ahead, aside| pair(towards(units(centre), units(to), ahead, aside));
        let [tip, left, right] = [corner(14.0, 0.0), corner(4.6, 6.6), corner(4.6, -6.6)];
        Self::path(role, format!("M{tip}L{left}A8 8 0 1 1 {right}Z"), style)
    }

    /// Returns a box around cells, which hides the lines behind them.
    pub(crate) fn frame(area: Rect, style: Style) -> Self {
        let [left, right] = [f64::from(area.x) + 0.5, f64::from(area.right()) - 0.5];
        let [top, bottom] = [area.y, area.bottom()].map(f64::from);
        let start = [left.midpoint(right), top];
        Self::line(
            "box",
            &[start, [right, top], [right, bottom], [left, bottom], [left, top], start],
            style,
        )
    }

    pub(crate) fn text(
        role: &'static str,
        key: String,
        text: String,
        centre: Place,
        style: Style,
    ) -> Self {
        Self { role, style, form: Form::Text { key, text, at: units(centre) } }
    }
}

fn units([column, row]: Place) -> [f64; 2] {
    [column * 8.0, row * 16.0]
}

fn pair([x, y]: [f64; 2]) -> String {
    format!("{x:.1} {y:.1}")
}

fn distance(from: [f64; 2], to: [f64; 2]) -> f64 {
    (to[0] - from[0]).hypot(to[1] - from[1])
}

/// Goes from one point towards another, and then to the right.
fn towards(from: [f64; 2], to: [f64; 2], ahead: f64, aside: f64) -> [f64; 2] {
    let [x, y] = [0, 1].map(|axis| (to[axis] - from[axis]) / distance(from, to).max(f64::EPSILON));
    [from[0] + ahead * x - aside * y, from[1] + ahead * y + aside * x]
}

const CORNER: f64 = 8.0;
