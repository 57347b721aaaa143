//! What the environment variables say about the user's terminal.

use std::env;
use std::io::{self, IsTerminal};

use epaxos_screens::Theme;

/// Returns the theme that the environment requires: [`Theme::Mono`] if `NO_COLOR` is set.
pub(super) fn required_theme() -> Option<Theme> {
    value("NO_COLOR").map(|_| Theme::Mono)
}

/// Returns the theme for the background that `COLORFGBG` names, if it names one.
pub(super) fn theme_of_background() -> Option<Theme> {
    theme_of_colours(&value("COLORFGBG")?)
}

/// The last field is the background, as a number in the terminal's palette: `0;15` is black on white.
fn theme_of_colours(colours: &str) -> Option<Theme> {
    match colours.rsplit(';').next()?.parse::<u8>().ok()? {
        0..=6 | 8 => Some(Theme::Dark),
        7 | 9..=15 => Some(Theme::Light),
        _ => None,
    }
}

/// Returns the locale of the user's characters, if one is set. The order of the variables is that of the C library.
pub(super) fn locale() -> Option<String> {
    ["LC_ALL", "LC_CTYPE", "LANG"].into_iter().find_map(value)
}

/// Whether standard output is a terminal whose locale does not name UTF-8. Containers often set no
/// locale, although their terminal shows Unicode. A pipe gets the same bytes in every locale.
pub(crate) fn needs_ascii() -> bool {
    io::stdout().is_terminal() && locale().is_some_and(|locale| !is_utf_8(&locale))
}

/// Whether the monitor runs in a tmux that has probably started without a locale, and so shows `_` for Unicode.
pub(super) fn is_in_tmux_without_locale() -> bool {
    value("TMUX").is_some() && locale().is_none()
}

fn is_utf_8(locale: &str) -> bool {
    locale.to_ascii_lowercase().replace('-', "").contains("utf8")
}

/// Returns the value of a variable. An empty one counts as unset.
fn value(name: &str) -> Option<String> {
    let value = env::var_os(name).filter(|value| !value.is_empty())?;
    Some(value.to_string_lossy().into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_field_of_the_colours_is_the_background() {
        for light in ["0;15", "0;7", "0;default;15", "default;11"] {
            assert_eq!(theme_of_colours(light), Some(Theme::Light), "{light}");
        }
        for dark in ["15;0", "7;default;0", "12;8", "15;4"] {
            assert_eq!(theme_of_colours(dark), Some(Theme::Dark), "{dark}");
        }
        for unknown in ["default;default", "15;", "0;231", "white"] {
            assert_eq!(theme_of_colours(unknown), None, "{unknown}");
        }
    }

    #[test]
    fn a_locale_may_spell_its_encoding_in_several_ways() {
        for locale in ["C.UTF-8", "de_DE.utf8", "sr_RS.UTF-8@latin", "UTF-8"] {
            assert!(is_utf_8(locale), "{locale}");
        }
        for locale in ["de_DE.ISO-8859-1", "ru_RU.KOI8-R", "zh_CN.GB18030"] {
            assert!(!is_utf_8(locale), "{locale}");
        }
    }
}
