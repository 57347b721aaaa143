//! Figures for print: black on white, in a standard font. Dashes, weights and words carry the
//! meaning, so a figure also works in grey.

use std::fmt::Write;

use crate::text::escape;

/// A position in pixels, from the top left corner.
pub(crate) type Point = (usize, usize);

/// An SVG picture that grows with its content.
#[derive(Default)]
pub(crate) struct Figure {
    lines: String,
    /// Texts lie above all lines.
    texts: String,
    size: Point,
}

impl Figure {
    /// Draws a line. `class` names styles of [`STYLE`].
    pub(crate) fn line(&mut self, class: &str, (x1, y1): Point, (x2, y2): Point) {
        self.include((x1.max(x2), y1.max(y2)));
        let _ = writeln!(self.lines, r#"<path class="{class}" d="M{x1} {y1}L{x2} {y2}"/>"#);
    }

    /// Writes a text that begins at a point, vertically centred.
    pub(crate) fn text(&mut self, class: &str, (x, y): Point, words: &str) {
        self.include((x + 7 * words.chars().count(), y));
        let (y, words) = (y + 4, escape(words));
        let _ = writeln!(self.texts, r#"<text class="{class}" x="{x}" y="{y}">{words}</text>"#);
    }

    fn include(&mut self, (x, y): Point) {
        self.size = (self.size.0.max(x + 16), self.size.1.max(y + 16));
    }

    /// Returns the file, with notes below the content.
    pub(crate) fn finish(mut self, title: &str, notes: impl IntoIterator<Item = String>) -> String {
        for note in notes {
            self.text("note", (12, self.size.1.max(12) + 2), &note);
        }
        let Self { lines, texts, size: (width, height) } = self;
        format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width}\" height=\"{height}\" \
             viewBox=\"0 0 {width} {height}\" role=\"img\">\n<title>{title}</title>\n{STYLE}\n\
             {lines}{texts}</svg>\n"
        )
    }
}

const STYLE: &str = r##"<style>
path { stroke: #000; fill: none }
text { font: 12px Helvetica, Arial, sans-serif; stroke: #fff; stroke-width: 3px; stroke-linejoin: round; paint-order: stroke }
.dashed { stroke-dasharray: 4 3 } .call { stroke-width: 6; stroke: #0072b2 }
.note { fill: #444 } text.strong { font-weight: bold }
path.bad { stroke: #b34700 } text.bad { fill: #b34700; font-weight: bold }
</style>
<rect width="100%" height="100%" fill="#fff"/>"##;
