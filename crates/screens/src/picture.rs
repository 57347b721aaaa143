//! Pictures of the screen, as text and as SVG.
//!
//! Equal buffers give identical pictures, byte for byte. [`svg`] returns a whole file. [`frame`]
//! returns one frame of an animation, in which each frame covers the earlier ones.

use std::fmt::Write;

use ratatui::buffer::{Buffer, Cell};
use ratatui::style::{Color, Modifier, Style};
use unicode_width::UnicodeWidthStr;

use crate::app::App;
use crate::cells::theme::{Theme, fixed_color};
use crate::chrome::to_buffer;
use crate::command::offer::Offer;
use epaxos_analysis::export::html::escape;

/// Draws the screen into a buffer.
pub fn of(app: &App) -> Buffer {
    to_buffer(app, false).0
}

/// Like [`of`], but leaves the links, the messages and the edges out of the cells. Returns them as a list of
/// shapes for SVG, each with its CSS, and then the offers in the cells.
pub fn with_shapes(app: &App) -> (Buffer, impl serde::Serialize + use<>, Vec<Offer>) {
    let (cells, drawn) = to_buffer(app, true);
    let theme = app.context().theme();
    let styled = drawn.shapes.into_iter().map(|shape| (css(shape.style, theme), shape));
    (cells, styled.collect::<Vec<_>>(), drawn.offers)
}

/// Returns the screen as plain text: one line per row, without trailing spaces.
pub fn text(buffer: &Buffer) -> String {
    let lines = (0..buffer.area.height).map(|row| {
        let line: String = cells(buffer, row).map(|(_, cell)| cell.symbol()).collect();
        format!("{}\n", line.trim_end())
    });
    lines.collect()
}

/// Returns the content of a file with this name: text if it ends in `.txt`, and else SVG.
pub fn for_file(name: &str, buffer: &Buffer, theme: Theme) -> String {
    if name.to_lowercase().ends_with(".txt") { text(buffer) } else { svg(buffer, theme) }
}

/// Returns the declarations of CSS that give a text the look of a style.
pub fn css(style: Style, theme: Theme) -> String {
    let CellStyle { foreground, background, modifier } =
        CellStyle::of(Cell::default().set_style(style), &SvgColors::of(theme));
    let background = background.map(|color| format!("background:{color};")).unwrap_or_default();
    let modifiers = [
        (Modifier::BOLD, "font-weight:bold;"),
        (Modifier::ITALIC, "font-style:italic;"),
        (Modifier::DIM, "opacity:.6;"),
        (Modifier::UNDERLINED, "text-decoration:underline;"),
    ];
    let set = modifiers.into_iter().filter(|(own, _)| modifier.contains(*own));
    set.fold(format!("color:{foreground};{background}"), |all, (_, declaration)| all + declaration)
}

/// Returns the buffer as an SVG file.
pub fn svg(buffer: &Buffer, theme: Theme) -> String {
    let (width, height) = size(buffer);
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width}\" height=\"{height}\" \
         viewBox=\"0 0 {width} {height}\">\n{}</svg>\n",
        frame(buffer, theme)
    )
}

/// Returns the buffer as one SVG group with an opaque background, of the size that [`size`]
/// returns.
pub fn frame(buffer: &Buffer, theme: Theme) -> String {
    let colors = SvgColors::of(theme);
    let (width, height) = size(buffer);
    let mut drawing = format!(
        "<g font-family=\"{FONTS}\" font-size=\"{FONT_SIZE}\" fill=\"{}\">\n\
         <rect width=\"{width}\" height=\"{height}\" fill=\"{}\"/>\n",
        colors.text, colors.background
    );
    for row in 0..buffer.area.height {
        for run in text_runs(buffer, row, &colors) {
            run.draw(&mut drawing, row, &colors);
        }
    }
    drawing.push_str("</g>\n");
    drawing
}

/// Returns the width and the height of the SVG, in pixels.
pub fn size(buffer: &Buffer) -> (u32, u32) {
    (u32::from(buffer.area.width) * CELL.0, u32::from(buffer.area.height) * CELL.1)
}

/// Returns the cells of a row with their columns, without cells that a wide character covers.
fn cells(buffer: &Buffer, row: u16) -> impl Iterator<Item = (u16, &Cell)> {
    let mut free = 0;
    let area = buffer.area;
    (0..area.width).filter_map(move |column| {
        let cell = &buffer[(area.x + column, area.y + row)];
        if column < free {
            return None;
        }
        free = column + columns(cell.symbol());
        Some((column, cell))
    })
}

/// Returns the number of columns of a symbol. A symbol without width still takes one cell.
fn columns(symbol: &str) -> u16 {
    u16::try_from(symbol.width()).unwrap_or(1).max(1)
}

/// The colours and the modifiers of a cell.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct CellStyle {
    foreground: Rgb,
    /// `None` for the background of the whole picture.
    background: Option<Rgb>,
    modifier: Modifier,
}

impl CellStyle {
    fn of(cell: &Cell, colors: &SvgColors) -> Self {
        let has = |modifier| cell.modifier.contains(modifier);
        let foreground = colors.get(cell.fg);
        let background = colors.get(cell.bg);
        let (foreground, background) = if has(Modifier::REVERSED) {
            let text = background.unwrap_or(colors.background);
            (text, Some(foreground.unwrap_or(colors.text)))
        } else {
            (foreground.unwrap_or(colors.text), background)
        };
        Self { foreground, background, modifier: cell.modifier }
    }

    /// Whether a space is visible in this style.
    fn shows_spaces(self) -> bool {
        self.background.is_some() || self.modifier.contains(Modifier::UNDERLINED)
    }
}

/// The kind of a symbol. One SVG text contains symbols of one kind only, because fonts disagree
/// about the widths of lines, arrows and Chinese characters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SymbolKind {
    Ascii,
    /// Other characters that take one column.
    Narrow,
    /// Braille patterns. Few fonts have them, so the picture draws their dots itself.
    Dots,
    /// A character that takes two columns, with its column. It always has a separate text.
    Wide(u16),
}

/// Adjacent cells with the same style and the same kind of symbols.
struct TextRun {
    column: u16,
    columns: u16,
    style: CellStyle,
    kind: SymbolKind,
    text: String,
}

fn text_runs(buffer: &Buffer, row: u16, colors: &SvgColors) -> Vec<TextRun> {
    let mut runs: Vec<TextRun> = Vec::new();
    for (column, cell) in cells(buffer, row) {
        let symbol = cell.symbol();
        let (style, width) = (CellStyle::of(cell, colors), columns(symbol));
        let kind = match width {
            1 if symbol.is_ascii() => SymbolKind::Ascii,
            1 if symbol.starts_with(|c| dots(c).is_some()) => SymbolKind::Dots,
            1 => SymbolKind::Narrow,
            _ => SymbolKind::Wide(column),
        };
        match runs.last_mut() {
            Some(last) if (last.style, last.kind) == (style, kind) => {
                last.columns += width;
                last.text.push_str(symbol);
            }
            _ => {
                runs.push(TextRun { column, columns: width, style, kind, text: symbol.to_owned() });
            }
        }
    }
    runs.into_iter().filter_map(TextRun::trimmed).collect()
}

impl TextRun {
    /// Removes invisible spaces at both ends. Returns `None` if nothing visible remains.
    fn trimmed(mut self) -> Option<Self> {
        if self.style.shows_spaces() {
            return Some(self);
        }
        let cut = |text: &str| u16::try_from(self.text.len() - text.len()).unwrap_or(0);
        let (before, after) =
            (cut(self.text.trim_start_matches(' ')), cut(self.text.trim_end_matches(' ')));
        if before == self.columns {
            return None;
        }
        self.column += before;
        self.columns -= before + after;
        self.text = self.text.trim_matches(' ').into();
        Some(self)
    }

    /// Whether the text has spaces that XML would collapse.
    fn needs_preserved_spaces(&self) -> bool {
        self.text.starts_with(' ') || self.text.ends_with(' ') || self.text.contains("  ")
    }

    fn draw(&self, drawing: &mut String, row: u16, colors: &SvgColors) {
        let CellStyle { foreground, background, modifier } = self.style;
        let underlined = modifier.contains(Modifier::UNDERLINED);
        let (x, y) = (u32::from(self.column) * CELL.0, u32::from(row) * CELL.1);
        let width = u32::from(self.columns) * CELL.0;
        if let Some(fill) = background {
            let height = CELL.1;
            put(
                drawing,
                format_args!(
                    "<rect x=\"{x}\" y=\"{y}\" width=\"{width}\" height=\"{height}\" \
                     fill=\"{fill}\"/>\n"
                ),
            );
        }
        if self.text.trim().is_empty() && !underlined {
            return;
        }
        if self.kind == SymbolKind::Dots {
            return self.draw_dots(drawing, x, y);
        }
        put(drawing, format_args!("<text x=\"{x}\" y=\"{}\" textLength=\"{width}\"", y + BASELINE));
        // For letters, `textLength` adjusts only the spacing. Line characters must also be
        // stretched, so that they meet.
        if self.kind == SymbolKind::Narrow && self.columns > 1 {
            drawing.push_str(" lengthAdjust=\"spacingAndGlyphs\"");
        }
        if foreground != colors.text {
            put(drawing, format_args!(" fill=\"{foreground}\""));
        }
        for (set, attribute) in [
            (modifier.contains(Modifier::BOLD), " font-weight=\"bold\""),
            (modifier.contains(Modifier::ITALIC), " font-style=\"italic\""),
            (modifier.contains(Modifier::DIM), " fill-opacity=\"0.6\""),
            (underlined, " text-decoration=\"underline\""),
            // Some SVG viewers do not inherit this attribute, so each text sets it if necessary.
            (self.needs_preserved_spaces(), " xml:space=\"preserve\""),
        ] {
            drawing.push_str(if set { attribute } else { "" });
        }
        drawing.push('>');
        drawing.push_str(&escape(&self.text));
        drawing.push_str("</text>\n");
    }

    /// Draws each dot as a line without length and with round ends.
    fn draw_dots(&self, drawing: &mut String, x: u32, y: u32) {
        drawing.push_str("<path d=\"");
        for (left, bits) in (x..).step_by(CELL.0 as usize).zip(self.text.chars().filter_map(dots)) {
            let set = (0..).zip(DOTS).filter(|(bit, _)| bits >> bit & 1 == 1);
            set.for_each(|(_, (dx, dy))| put(drawing, format_args!("M{} {}h0", left + dx, y + dy)));
        }
        let color = self.style.foreground;
        put(
            drawing,
            format_args!("\" stroke=\"{color}\" stroke-width=\"3\" stroke-linecap=\"round\"/>\n"),
        );
    }
}

/// Returns the bits of a Braille pattern.
fn dots(c: char) -> Option<u8> {
    u8::try_from(u32::from(c).checked_sub(0x2800)?).ok()
}

/// The place of each bit of a Braille pattern in its cell, in pixels.
const DOTS: [(u32, u32); 8] = [(2, 2), (2, 7), (2, 11), (7, 2), (7, 7), (7, 11), (2, 16), (7, 16)];

fn put(drawing: &mut String, text: std::fmt::Arguments) {
    drawing.write_fmt(text).expect("writing to a string never fails");
}

/// A colour as `0xRRGGBB`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Rgb(u32);

impl std::fmt::Display for Rgb {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "#{:06x}", self.0)
    }
}

/// The colours of a theme in SVG.
struct SvgColors {
    background: Rgb,
    text: Rgb,
    /// Black, red, green, yellow, blue, magenta, cyan, white; then their bright variants.
    named: [u32; 16],
}

impl SvgColors {
    fn of(theme: Theme) -> Self {
        match theme {
            Theme::Dark | Theme::Mono => Self {
                background: Rgb(0x0d_1117),
                text: Rgb(0xe6_edf3),
                named: [
                    0x48_4f58, 0xff_7b72, 0x3f_b950, 0xd2_9922, 0x58_a6ff, 0xbc_8cff, 0x39_c5cf,
                    0xb1_bac4, 0x6e_7681, 0xff_a198, 0x56_d364, 0xe3_b341, 0x79_c0ff, 0xd2_a8ff,
                    0x56_d4dd, 0xff_ffff,
                ],
            },
            Theme::Light => Self {
                background: Rgb(0xff_ffff),
                text: Rgb(0x1f_2328),
                named: [
                    0x24_292f, 0xcf_222e, 0x11_6329, 0x4d_2d00, 0x09_69da, 0x82_50df, 0x1b_7c83,
                    0x6e_7781, 0x57_606a, 0xa4_0e26, 0x1a_7f37, 0x63_3c01, 0x21_8bff, 0xa4_75f9,
                    0x31_92aa, 0x8c_959f,
                ],
            },
            Theme::Contrast => Self {
                background: Rgb(0x00_0000),
                text: Rgb(0xff_ffff),
                named: [
                    0x00_0000, 0xff_5f5f, 0x00_d75f, 0xff_d75f, 0x5f_afff, 0xff_87ff, 0x5f_ffff,
                    0xda_dada, 0x8a_8a8a, 0xff_8787, 0x5f_ff87, 0xff_ff5f, 0x87_d7ff, 0xff_afff,
                    0x87_ffff, 0xff_ffff,
                ],
            },
        }
    }

    /// Returns a named or fixed colour. Returns `None` for the default colour, and for RGB colours, which no
    /// theme uses.
    fn get(&self, color: Color) -> Option<Rgb> {
        let index = match color {
            Color::Black => 0,
            Color::Red => 1,
            Color::Green => 2,
            Color::Yellow => 3,
            Color::Blue => 4,
            Color::Magenta => 5,
            Color::Cyan => 6,
            Color::Gray => 7,
            Color::DarkGray => 8,
            Color::LightRed => 9,
            Color::LightGreen => 10,
            Color::LightYellow => 11,
            Color::LightBlue => 12,
            Color::LightMagenta => 13,
            Color::LightCyan => 14,
            Color::White => 15,
            Color::Indexed(index) => match fixed_color(index) {
                Some([r, g, b]) => return Some(Rgb(u32::from_be_bytes([0, r, g, b]))),
                None => usize::from(index),
            },
            Color::Reset | Color::Rgb(..) => return None,
        };
        self.named.get(index).copied().map(Rgb)
    }
}

/// The width and the height of a cell, in pixels.
const CELL: (u32, u32) = (9, 18);

/// The font size, in pixels. In most monospaced fonts, a letter is 0.6 times as wide, which fills a
/// cell.
const FONT_SIZE: u32 = 15;

/// The distance from the top of a cell to the baseline, in pixels.
const BASELINE: u32 = 14;

/// The first font has all line and arrow characters, and SVG converters without a browser usually
/// have it.
const FONTS: &str = "DejaVu Sans Mono, Menlo, Consolas, Liberation Mono, monospace";

#[cfg(test)]
mod tests {
    use super::*;
    use ratatui::layout::Rect;
    use ratatui::style::Style;

    fn buffer(lines: &[(&str, Style)]) -> Buffer {
        let rows = u16::try_from(lines.len()).unwrap();
        let mut buffer = Buffer::empty(Rect::new(0, 0, 12, rows));
        for ((line, style), row) in lines.iter().zip(0..) {
            buffer.set_string(0, row, line, *style);
        }
        buffer
    }

    /// Returns the texts of a drawing, each with its column and row.
    fn texts(drawing: &str) -> Vec<(u32, u32, String)> {
        let document = roxmltree::Document::parse(drawing).expect("XML");
        let texts = document.descendants().filter(|node| node.has_tag_name("text"));
        let number = |node: &roxmltree::Node, name| node.attribute(name).unwrap().parse().unwrap();
        let place = |node: roxmltree::Node| {
            let (x, y): (u32, u32) = (number(&node, "x"), number(&node, "y"));
            (x / CELL.0, y / CELL.1, node.text().unwrap().to_owned())
        };
        texts.map(place).collect()
    }

    #[test]
    fn characters_with_a_meaning_in_xml_are_escaped() {
        let buffer = buffer(&[("<a & \"b\"> ]>", Style::new())]);
        let drawing = svg(&buffer, Theme::Dark);
        assert!(drawing.contains("&lt;a &amp; &quot;b&quot;&gt; ]&gt;"));
        assert_eq!(texts(&drawing), [(0, 0, "<a & \"b\"> ]>".to_owned())]);
    }

    #[test]
    fn wide_characters_and_signs_have_separate_texts() {
        let buffer = buffer(&[("a漢字b→ c  d", Style::new())]);
        assert_eq!(text(&buffer), "a漢字b→ c  d\n");
        let drawn = texts(&svg(&buffer, Theme::Light));
        let drawn: Vec<(u32, &str)> = drawn.iter().map(|(x, _, text)| (*x, &**text)).collect();
        assert_eq!(drawn, [(0, "a"), (1, "漢"), (3, "字"), (5, "b"), (6, "→"), (8, "c  d")]);
    }

    #[test]
    fn braille_needs_no_font() {
        let drawing = svg(&buffer(&[("a⠁⢀b", Style::new())]), Theme::Dark);
        assert!(drawing.contains("<path d=\"M11 2h0M25 16h0\""), "{drawing}");
        assert_eq!(texts(&drawing), [(0, 0, "a".to_owned()), (3, 0, "b".to_owned())]);
    }

    #[test]
    fn styles_appear_in_the_drawing() {
        let style = Style::new().fg(Color::Red);
        let buffer = buffer(&[
            ("bold", style.add_modifier(Modifier::BOLD | Modifier::UNDERLINED)),
            ("dim", Style::new().add_modifier(Modifier::DIM)),
            ("on  red", style.add_modifier(Modifier::REVERSED)),
        ]);
        let drawing = frame(&buffer, Theme::Dark);
        for part in [
            " fill=\"#ff7b72\" font-weight=\"bold\" text-decoration=\"underline\">bold<",
            " fill-opacity=\"0.6\">dim<",
            "<rect x=\"0\" y=\"36\" width=\"63\" height=\"18\" fill=\"#ff7b72\"/>",
            " fill=\"#0d1117\" xml:space=\"preserve\">on  red<",
        ] {
            assert!(drawing.contains(part), "{part}: {drawing}");
        }
        assert!(drawing.starts_with("<g ") && drawing.ends_with("</g>\n"));
        assert_eq!(drawing, frame(&buffer, Theme::Dark));
    }
}
