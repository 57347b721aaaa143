//! Themes, which map roles to styles.
//!
//! Text has the terminal's own colour, or one of the 240 fixed colours of a terminal. The 16 named
//! colours and dimmed text differ between terminals, so no theme could promise their contrast. The
//! background stays that of the terminal, except behind a component: a selection
//! has reversed colours and a mark. No information needs colour, and each colour has one meaning.

use ratatui::style::{Color, Modifier, Style};
use serde::{Deserialize, Serialize};
use strum::{EnumCount, EnumString, IntoStaticStr, VariantArray};

use epaxos_analysis::diagram::COLOURS;
use epaxos_protocol::terms::instance::{Path, Phase};

/// A colour theme.
#[derive(EnumCount, VariantArray, IntoStaticStr, EnumString)]
#[strum(serialize_all = "kebab-case")]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Theme {
    /// For light text on a dark background.
    #[default]
    Dark,
    /// For dark text on a light background.
    Light,
    /// Without colours: only bold, italic and reversed text.
    Mono,
    /// With high contrast, for a dark background: bright and bold colours, and no dimmed text.
    Contrast,
}

impl Theme {
    /// All themes.
    pub const ALL: [Self; Self::COUNT] = *Self::VARIANTS.first_chunk().unwrap();

    /// The theme's name.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Returns the next theme. The first theme follows the last.
    #[must_use]
    pub(crate) fn next(self) -> Self {
        let after = Self::ALL.into_iter().skip_while(|theme| *theme != self).nth(1);
        after.unwrap_or(Self::ALL[0])
    }

    /// Returns the theme for a background of this lightness, from 0.0 (black) to 1.0 (white).
    pub fn of_background(lightness: f32) -> Self {
        if lightness > 0.5 { Self::Light } else { Self::Dark }
    }

    fn color(self, hue: Hue) -> Style {
        let style = Style::new().remove_modifier(Modifier::DIM);
        match self {
            Self::Dark => style.fg(Color::Indexed(hue.dark)),
            Self::Light => style.fg(Color::Indexed(hue.light)),
            Self::Mono => style,
            Self::Contrast => style.fg(Color::Indexed(hue.bright)).add_modifier(Modifier::BOLD),
        }
    }

    /// Ordinary text.
    pub fn text(self) -> Style {
        Style::new()
    }

    /// Less important text.
    pub fn dim(self) -> Style {
        match self {
            Self::Dark | Self::Light => self.color(GREY),
            Self::Mono => self.color(GREY).add_modifier(Modifier::ITALIC),
            Self::Contrast => Style::new(),
        }
    }

    /// Lines in the background, such as frames. Too pale for text.
    pub fn faint(self) -> Style {
        match self {
            Self::Dark | Self::Light => self.color(PALE),
            Self::Mono => Style::new().add_modifier(Modifier::DIM),
            Self::Contrast => Style::new(),
        }
    }

    /// The background of things that belong together. Only two themes have one.
    pub fn band(self) -> Style {
        match self {
            Self::Dark => Style::new().bg(Color::Indexed(236)),
            Self::Light => Style::new().bg(Color::Indexed(255)),
            Self::Mono | Self::Contrast => Style::new(),
        }
    }

    /// Important text.
    #[expect(clippy::unused_self, reason = "every style comes from the theme")]
    pub(crate) fn strong(self) -> Style {
        Style::new().add_modifier(Modifier::BOLD)
    }

    /// The headings of columns.
    pub(crate) fn heading(self) -> Style {
        self.dim()
    }

    /// The frame of a pane.
    pub(crate) fn border(self, focused: bool) -> Style {
        if focused { self.accent() } else { self.faint() }
    }

    /// The title of a pane.
    pub(crate) fn title(self, focused: bool) -> Style {
        // A title lies on the frame, whose style it would otherwise keep.
        let plain = Style::new().fg(Color::Reset).remove_modifier(Modifier::DIM);
        if focused { self.accent() } else { plain }.add_modifier(Modifier::BOLD)
    }

    /// Keys, links and the focus.
    pub fn accent(self) -> Style {
        match self {
            Self::Mono => self.color(CYAN).patch(self.strong()),
            _ => self.color(CYAN),
        }
    }

    /// The selected row or cell.
    pub fn selection(self) -> Style {
        let bold = if self == Self::Contrast { Modifier::BOLD } else { Modifier::empty() };
        Style::new().add_modifier(Modifier::REVERSED | bold)
    }

    /// A value that the last step has changed.
    #[expect(clippy::unused_self, reason = "every style comes from the theme")]
    pub(crate) fn changed(self, style: Style) -> Style {
        style.add_modifier(Modifier::BOLD | Modifier::UNDERLINED)
    }

    /// A success.
    pub fn good(self) -> Style {
        self.color(GREEN)
    }

    /// A notable state or a warning. It has no colour, since it has no single meaning.
    pub fn notable(self) -> Style {
        self.title(false)
    }

    /// A change of the members.
    pub(crate) fn membership(self) -> Style {
        self.color(ORANGE_OR_INDIGO)
    }

    /// The slowest requests, and the percentile that stands for them.
    pub(crate) fn tail(self) -> Style {
        self.color(ORANGE)
    }

    /// An error or a failure.
    pub fn bad(self) -> Style {
        self.color(RED).add_modifier(Modifier::BOLD)
    }

    /// An attribute in which a replica differs from the leader's proposal.
    pub(crate) fn differing(self) -> Style {
        self.bad()
    }

    /// One of the commands of a space-time diagram, by the number of its colour.
    pub fn command(self, number: usize) -> Style {
        self.color(COMMANDS[number])
    }

    /// The phase of an instance.
    pub fn phase(self, phase: Phase) -> Style {
        match (self, phase) {
            (_, Phase::Initial) => self.dim(),
            (Self::Mono, Phase::Executed) => self.strong(),
            (_, Phase::PreAccepted) => self.color(YELLOW),
            (_, Phase::Accepted) => self.color(PURPLE),
            (_, Phase::Committed) => self.color(BLUE),
            (_, Phase::Executed) => self.good(),
        }
    }

    /// The path on which an instance was committed.
    pub(crate) fn path(self, path: Path) -> Style {
        match path {
            Path::Fast => self.text(),
            Path::Slow | Path::Recovery => self.notable(),
        }
    }
}

/// The numbers of one colour in the themes that have colours.
#[derive(Clone, Copy)]
struct Hue {
    dark: u8,
    light: u8,
    bright: u8,
}

const RED: Hue = Hue { dark: 210, light: 160, bright: 210 };
/// An orange that is dark enough for a light background would look like an error.
const ORANGE_OR_INDIGO: Hue = Hue { dark: 215, light: 55, bright: 215 };
const ORANGE: Hue = Hue { dark: 215, light: 130, bright: 215 };
const YELLOW: Hue = Hue { dark: 221, light: 94, bright: 227 };
const GREEN: Hue = Hue { dark: 78, light: 22, bright: 120 };
const CYAN: Hue = Hue { dark: 80, light: 23, bright: 123 };
const BLUE: Hue = Hue { dark: 111, light: 26, bright: 111 };
const PURPLE: Hue = Hue { dark: 177, light: 127, bright: 219 };
const COMMANDS: [Hue; COLOURS] = [
    Hue { dark: 214, light: 94, bright: 214 },
    Hue { dark: 117, light: 25, bright: 117 },
    Hue { dark: 213, light: 126, bright: 213 },
    Hue { dark: 149, light: 22, bright: 155 },
];
const GREY: Hue = Hue { dark: 247, light: 241, bright: 255 };
const PALE: Hue = Hue { dark: 241, light: 248, bright: 255 };

/// Returns red, green and blue of one of the fixed colours: a cube of 216, and then 24 greys. `None`
/// for the named colours before them.
pub fn fixed_color(index: u8) -> Option<[u8; 3]> {
    let level = |step: u8| if step == 0 { 0 } else { 55 + 40 * step };
    match index.checked_sub(16)? {
        cube @ ..216 => Some([cube / 36, cube / 6 % 6, cube % 6].map(level)),
        grey => Some([8 + 10 * (grey - 216); 3]),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the style of every role, with a name.
    fn roles(theme: Theme) -> Vec<(&'static str, Style)> {
        let phases = Phase::ALL.map(|phase| ("phase", theme.phase(phase)));
        let paths = [Path::Fast, Path::Slow, Path::Recovery].map(|path| ("path", theme.path(path)));
        let plain = [
            ("text", theme.text()),
            ("dim", theme.dim()),
            ("strong", theme.strong()),
            ("heading", theme.heading()),
            ("border", theme.border(false)),
            ("focused border", theme.border(true)),
            ("title", theme.title(false)),
            ("focused title", theme.title(true)),
            ("accent", theme.accent()),
            ("selection", theme.selection()),
            ("changed", theme.changed(theme.text())),
            ("good", theme.good()),
            ("notable", theme.notable()),
            ("membership", theme.membership()),
            ("bad", theme.bad()),
        ];
        plain.into_iter().chain(phases).chain(paths).collect()
    }

    #[test]
    fn important_roles_differ_from_ordinary_text() {
        for theme in Theme::ALL {
            let must = ["bad", "notable", "selection", "strong", "accent", "changed"];
            for (name, style) in roles(theme) {
                assert!(!must.contains(&name) || style != theme.text(), "{name} in {theme:?}");
            }
            assert_ne!(theme.border(true), theme.border(false), "the focus in {theme:?}");
            assert_ne!(theme.bad(), theme.good(), "{theme:?}");
        }
    }

    #[test]
    fn only_a_selection_changes_the_background() {
        for theme in Theme::ALL {
            for (name, style) in roles(theme) {
                assert_eq!(style.bg, None, "{name} in {theme:?}");
                let reversed = style.add_modifier.contains(Modifier::REVERSED);
                assert_eq!(reversed, name == "selection", "{name} in {theme:?}");
            }
        }
    }

    /// Returns the hue of a style's colour, in degrees.
    fn hue(style: Style) -> f64 {
        let Some(Color::Indexed(index)) = style.fg else { panic!("{style:?} has no fixed colour") };
        let [red, green, blue] = fixed_color(index).unwrap().map(f64::from);
        (3f64.sqrt() * (green - blue)).atan2(2.0 * red - green - blue).to_degrees()
    }

    #[test]
    fn phases_differ_in_hue_in_themes_with_colours() {
        let phases = [Phase::PreAccepted, Phase::Accepted, Phase::Committed, Phase::Executed];
        for theme in [Theme::Dark, Theme::Light, Theme::Contrast] {
            let hues = phases.map(|phase| hue(theme.phase(phase)));
            for (index, hue) in hues.iter().enumerate() {
                let is_far = |other: &f64| (45.0..=315.0).contains(&(hue - other).abs());
                assert!(hues[..index].iter().all(is_far), "{:?} in {theme:?}", phases[index]);
            }
        }
    }

    #[test]
    fn each_colour_has_one_meaning() {
        for theme in [Theme::Dark, Theme::Light, Theme::Contrast] {
            let others = [
                theme.accent(),
                theme.membership(),
                theme.bad(),
                theme.notable(),
                theme.path(Path::Fast),
            ];
            let phases = Phase::ALL[1..].iter().map(|phase| theme.phase(*phase));
            let colours: Vec<_> = phases.chain(others).map(|style| style.fg).collect();
            for (index, colour) in colours.iter().enumerate() {
                assert!(!colours[..index].contains(colour), "{colour:?} in {theme:?}");
            }
            assert_eq!(theme.path(Path::Slow).fg, Some(Color::Reset));
        }
    }

    #[test]
    fn only_frames_are_dimmed() {
        for theme in Theme::ALL {
            for (name, style) in roles(theme) {
                let may = name == "border" && theme == Theme::Mono;
                assert_eq!(style.add_modifier.contains(Modifier::DIM), may, "{name} in {theme:?}");
            }
        }
    }

    #[test]
    fn themes_have_names_and_a_cyclic_order() {
        for theme in Theme::ALL {
            assert_eq!(theme.name().parse(), Ok(theme));
        }
        assert_eq!(Theme::Contrast.next(), Theme::Dark);
        assert_eq!(Theme::Dark.next(), Theme::Light);
    }
}
