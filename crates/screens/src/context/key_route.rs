//! Where keys go at the moment. The keyboard and the hints both ask here, so they agree.

use crate::command::UiCommand;
use crate::context::settings::MonitorSettings;
use crate::input::{KeyCode, KeyEvent};
use crate::keys::table::{char, ctrl};
use crate::keys::{KeyContext, KeyPress};

/// The part of the screen that has the keys.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum KeyHolder {
    #[default]
    Panes,
    /// The prompt without text. It passes the keys that begin no line on to the panes.
    EmptyPrompt,
    /// A window, or a text field.
    Other(KeyContext),
}

/// The way of a key to its command.
#[derive(Clone, Debug, Default)]
pub(crate) struct KeyRoute {
    pub holder: KeyHolder,
    /// The contexts of the panes, the most specific first.
    pub panes: Vec<KeyContext>,
}

/// Ends the input at an empty prompt, as in a shell. In a line, it deletes a character.
pub(crate) const END_OF_INPUT: KeyPress = ctrl('d');

impl KeyRoute {
    /// Whether a key acts on the panes.
    pub fn reaches_panes(&self, event: &KeyEvent, settings: &MonitorSettings) -> bool {
        if self.holder != KeyHolder::EmptyPrompt {
            return self.holder == KeyHolder::Panes;
        }
        let key = KeyPress::pressed(event);
        let command = |contexts: &[KeyContext]| settings.command(key?, contexts);
        let begins_line = match event.code {
            // The first screen offers this key, and no command begins with it.
            KeyCode::Char('V') => command(&[KeyContext::Normal]) != Some(UiCommand::Present),
            KeyCode::Char(typed) => typed.is_alphabetic() || ['@', '#'].contains(&typed),
            _ => false,
        };
        !begins_line && command(&[KeyContext::Always, KeyContext::Prompt]).is_none()
    }

    /// Returns the command of a key.
    pub fn command(&self, event: &KeyEvent, settings: &MonitorSettings) -> Option<UiCommand> {
        let key = KeyPress::pressed(event)?;
        let own = match self.holder {
            KeyHolder::Other(context) => &[context],
            _ if self.reaches_panes(event, settings) => &self.panes[..],
            _ => &[KeyContext::Prompt],
        };
        let is_end = key == END_OF_INPUT && self.holder == KeyHolder::EmptyPrompt;
        let bound = settings.command(key, &[&[KeyContext::Always], own].concat());
        bound.or(is_end.then_some(UiCommand::Quit))
    }

    /// Returns the keys that execute a command now. At the prompt, the first may be the key that leaves it.
    /// Empty if there are none.
    pub fn keys_for(&self, command: UiCommand, settings: &MonitorSettings) -> Vec<KeyPress> {
        if let Some(key) = self.key_for(command, settings) {
            return vec![key];
        }
        if !matches!(self.holder, KeyHolder::EmptyPrompt | KeyHolder::Other(KeyContext::Prompt)) {
            return Vec::new();
        }
        let in_panes = Self { holder: KeyHolder::Panes, panes: self.panes.clone() };
        let keys = self.key_for(UiCommand::Back, settings).zip(in_panes.key_for(command, settings));
        keys.map(|(leave, key)| vec![leave, key]).unwrap_or_default()
    }

    /// Returns the single key that executes a command now.
    pub fn key_for(&self, command: UiCommand, settings: &MonitorSettings) -> Option<KeyPress> {
        let own = match self.holder {
            KeyHolder::Panes => None,
            KeyHolder::EmptyPrompt => Some(KeyContext::Prompt),
            KeyHolder::Other(context) => Some(context),
        };
        let contexts = own.iter().chain(&self.panes).chain([&KeyContext::Always]);
        let bindings = contexts.flat_map(|context| settings.keys.of(*context));
        let keys =
            bindings.filter(|it| it.command == command).flat_map(|it| it.keys.iter().copied());
        // The documents begin each command with a colon, and not every keyboard has function keys.
        keys.filter(|key| self.command(&key.event(), settings) == Some(command))
            .min_by_key(|key| (*key != char(':'), matches!(key.event().code, KeyCode::F(_))))
    }
}
