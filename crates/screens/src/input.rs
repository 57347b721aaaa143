//! Key and mouse events. They are the types of crossterm, except in a browser, for which crossterm does not compile.

#[cfg(target_family = "wasm")]
mod browser;

#[cfg(not(target_family = "wasm"))]
pub use crossterm::event::{
    KeyCode, KeyEvent, KeyEventKind, KeyModifiers, MouseButton, MouseEvent, MouseEventKind,
};
use tui_input::InputRequest;

#[cfg(target_family = "wasm")]
pub use self::browser::{
    KeyCode, KeyEvent, KeyEventKind, KeyModifiers, MouseButton, MouseEvent, MouseEventKind,
};

/// Returns what a key does to a line of text.
#[cfg(not(target_family = "wasm"))]
pub(crate) fn edit_of(key: KeyEvent) -> Option<InputRequest> {
    tui_input::backend::crossterm::to_input_request(&crossterm::event::Event::Key(key))
}

/// Returns what a key does to a line of text. Ctrl with a letter belongs to the browser.
#[cfg(target_family = "wasm")]
pub(crate) fn edit_of(key: KeyEvent) -> Option<InputRequest> {
    Some(match (key.code, key.modifiers.contains(KeyModifiers::CONTROL)) {
        (KeyCode::Char(typed), false) => InputRequest::InsertChar(typed),
        (KeyCode::Backspace, false) => InputRequest::DeletePrevChar,
        (KeyCode::Backspace, true) => InputRequest::DeletePrevWord,
        (KeyCode::Delete, false) => InputRequest::DeleteNextChar,
        (KeyCode::Delete, true) => InputRequest::DeleteNextWord,
        (KeyCode::Left, false) => InputRequest::GoToPrevChar,
        (KeyCode::Left, true) => InputRequest::GoToPrevWord,
        (KeyCode::Right, false) => InputRequest::GoToNextChar,
        (KeyCode::Right, true) => InputRequest::GoToNextWord,
        (KeyCode::Home, _) => InputRequest::GoToStart,
        (KeyCode::End, _) => InputRequest::GoToEnd,
        _ => return None,
    })
}
