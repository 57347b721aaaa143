//! The shapes of a slide. They have plain attributes, because programs for slides ignore parts of a style sheet.

use std::fmt::Write;

use crate::text::escape;

/// A position in pixels, from the top left corner.
pub(super) type Point = (f64, f64);

#[derive(Clone, Copy)]
pub(super) struct Stroke {
    pub colour: &'static str,
    pub width: f64,
    pub is_dashed: bool,
}

impl Stroke {
    pub(super) const fn solid(colour: &'static str, width: f64) -> Self {
        Self { colour, width, is_dashed: false }
    }

    pub(super) const fn dashed(colour: &'static str, width: f64) -> Self {
        Self { colour, width, is_dashed: true }
    }
}

/// An SVG picture.
#[derive(Default)]
pub(super) struct Canvas {
    lines: String,
    /// Discs and texts lie above all lines.
    marks: String,
}

impl Canvas {
    pub(super) fn line(&mut self, (x1, y1): Point, (x2, y2): Point, stroke: Stroke) {
        let Stroke { colour, width, is_dashed } = stroke;
        let dashes = if is_dashed { r#" stroke-dasharray="6 5""# } else { "" };
        _ = writeln!(
            self.lines,
            r#"<path d="M{x1:.1} {y1:.1}L{x2:.1} {y2:.1}" stroke="{colour}" stroke-width="{width}"{dashes}/>"#
        );
    }

    /// Draws an arrow whose tip stays `short` pixels before its target.
    pub(super) fn arrow(&mut self, from: Point, to: Point, short: f64, stroke: Stroke) {
        let length = (to.0 - from.0).hypot(to.1 - from.1).max(1.0);
        let way = ((to.0 - from.0) / length, (to.1 - from.1) / length);
        let before = |back: f64, aside: f64| {
            (to.0 - back * way.0 - aside * way.1, to.1 - back * way.1 + aside * way.0)
        };
        self.line(from, before(short + HEAD, 0.0), stroke);
        let corners = [before(short, 0.0), before(short + HEAD, 4.5), before(short + HEAD, -4.5)];
        let points = corners.map(|(x, y)| format!("{x:.1},{y:.1}")).join(" ");
        _ = writeln!(self.lines, r#"<polygon points="{points}" fill="{}"/>"#, stroke.colour);
    }

    pub(super) fn cross(&mut self, (x, y): Point, stroke: Stroke) {
        self.line((x - 7.0, y - 7.0), (x + 7.0, y + 7.0), stroke);
        self.line((x - 7.0, y + 7.0), (x + 7.0, y - 7.0), stroke);
    }

    /// Draws a disc with a letter in it. A browser shows the `title` under the pointer.
    pub(super) fn disc(
        &mut self,
        (x, y): Point,
        radius: f64,
        colour: &str,
        [letter, title]: [&str; 2],
    ) {
        _ = writeln!(
            self.marks,
            r#"<circle cx="{x:.1}" cy="{y:.1}" r="{radius}" fill="{colour}"><title>{}</title></circle>"#,
            escape(title)
        );
        if !letter.is_empty() {
            _ = writeln!(
                self.marks,
                r##"<text x="{x:.1}" y="{:.1}" font-size="14" font-weight="bold" text-anchor="middle" fill="#fff">{letter}</text>"##,
                y + 5.0
            );
        }
    }

    /// Writes words that begin at a point, vertically centred, and hides the lines behind them.
    pub(super) fn text(&mut self, (x, y): Point, words: &str, colour: &str) {
        _ = writeln!(
            self.marks,
            r##"<rect x="{:.1}" y="{:.1}" width="{:.1}" height="20" fill="#fff" fill-opacity="0.8"/><text x="{x:.1}" y="{:.1}" fill="{colour}">{}</text>"##,
            x - 2.0,
            y - 10.0,
            text_width(words),
            y + 6.0,
            escape(words)
        );
    }

    pub(super) fn finish(self, title: &str, (width, height): Point) -> String {
        let Self { lines, marks } = self;
        format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width:.0}\" height=\"{height:.0}\" \
             viewBox=\"0 0 {width:.0} {height:.0}\" role=\"img\" font-family=\"Helvetica, Arial, sans-serif\" \
             font-size=\"18\">\n<title>{}</title>\n\
             <rect width=\"{width:.0}\" height=\"{height:.0}\" fill=\"#fff\"/>\n{lines}{marks}</svg>\n",
            escape(title)
        )
    }
}

/// Estimates the width of a text, since the font is that of the reader.
pub(super) fn text_width(words: &str) -> f64 {
    4.0 + 9.9 * pixels(words.chars().count())
}

#[expect(clippy::cast_precision_loss, reason = "a picture is small")]
pub(super) fn pixels(count: usize) -> f64 {
    count as f64
}

/// The length of the head of an arrow.
const HEAD: f64 = 11.0;
