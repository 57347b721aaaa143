//! A key, as a binding names it.

use std::fmt;

use crate::command::keys::keyboard::Keyboard;
use crate::input::{KeyCode, KeyEvent, KeyModifiers};

/// A key with or without Ctrl. Shift is part of the character.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyPress {
    pub(super) code: KeyCode,
    pub(super) ctrl: bool,
}

impl KeyPress {
    /// Returns the key of an event, or `None` if the event has a modifier that no binding can have.
    pub(crate) fn pressed(event: &KeyEvent) -> Option<Self> {
        let rest = event.modifiers - KeyModifiers::SHIFT - KeyModifiers::CONTROL;
        let ctrl = event.modifiers.contains(KeyModifiers::CONTROL);
        let code = match event.code {
            KeyCode::Tab if event.modifiers.contains(KeyModifiers::SHIFT) => KeyCode::BackTab,
            KeyCode::Char(c) if ctrl => KeyCode::Char(c.to_ascii_lowercase()),
            code => code,
        };
        rest.is_empty().then_some(Self { code, ctrl })
    }

    /// Returns the corresponding key of an English keyboard, if this is a character of another
    /// script.
    #[must_use]
    pub(crate) fn in_english(self, keyboard: &Keyboard) -> Option<Self> {
        let KeyCode::Char(typed) = self.code else { return None };
        let english = keyboard.english(typed)?;
        let english = if self.ctrl { english.to_ascii_lowercase() } else { english };
        Some(Self { code: KeyCode::Char(english), ctrl: self.ctrl })
    }

    /// Returns the event of this key.
    pub fn event(self) -> KeyEvent {
        let modifiers = if self.ctrl { KeyModifiers::CONTROL } else { KeyModifiers::NONE };
        KeyEvent::new(self.code, modifiers)
    }

    /// Whether a browser may have its own use for the key.
    pub(super) fn is_shortcut(self) -> bool {
        self.ctrl || matches!(self.code, KeyCode::F(_))
    }

    /// Whether the key types a character.
    pub(crate) fn is_text(self) -> bool {
        matches!(self.code, KeyCode::Char(_)) && !self.ctrl
    }
}

impl fmt::Display for KeyPress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.ctrl {
            f.write_str("Ctrl-")?;
        }
        match self.code {
            KeyCode::Char(' ') => f.write_str("Space"),
            KeyCode::Char(c) if self.ctrl => write!(f, "{}", c.to_ascii_uppercase()),
            KeyCode::Char(c) => write!(f, "{c}"),
            KeyCode::F(number) => write!(f, "F{number}"),
            KeyCode::Left => f.write_str("←"),
            KeyCode::Right => f.write_str("→"),
            KeyCode::Up => f.write_str("↑"),
            KeyCode::Down => f.write_str("↓"),
            KeyCode::PageUp => f.write_str("PgUp"),
            KeyCode::PageDown => f.write_str("PgDn"),
            KeyCode::BackTab => f.write_str("Shift-Tab"),
            code => write!(f, "{code:?}"),
        }
    }
}

/// Returns the key of a character.
pub(crate) const fn char(c: char) -> KeyPress {
    KeyPress { code: KeyCode::Char(c), ctrl: false }
}

/// Returns the key of a character with Ctrl.
pub(crate) const fn ctrl(c: char) -> KeyPress {
    KeyPress { code: KeyCode::Char(c), ctrl: true }
}
