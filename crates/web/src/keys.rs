//! Converts the keys of a browser.

use epaxos_screens::input::{KeyCode, KeyEvent, KeyModifiers};

/// Returns the event for the `key` of a `KeyboardEvent`. `None` if the monitor has no such key.
pub(crate) fn event(key: &str) -> Option<KeyEvent> {
    let code = match key {
        "Enter" => KeyCode::Enter,
        "Escape" => KeyCode::Esc,
        "Backspace" => KeyCode::Backspace,
        "Delete" => KeyCode::Delete,
        "ArrowLeft" => KeyCode::Left,
        "ArrowRight" => KeyCode::Right,
        "ArrowUp" => KeyCode::Up,
        "ArrowDown" => KeyCode::Down,
        "Home" => KeyCode::Home,
        "End" => KeyCode::End,
        "PageUp" => KeyCode::PageUp,
        "PageDown" => KeyCode::PageDown,
        other => KeyCode::Char(other.parse().ok().filter(|typed: &char| !typed.is_control())?),
    };
    Some(KeyEvent::new(code, KeyModifiers::NONE))
}

/// Returns a typed character, and the letter that an English keyboard has at the place that `code` names.
pub(crate) fn position(key: &str, code: &str, shift: bool) -> Option<(char, char)> {
    let letter: char = code.strip_prefix("Key")?.parse().ok()?;
    Some((key.parse().ok()?, if shift { letter } else { letter.to_ascii_lowercase() }))
}
