//! Where keys go at the moment. The keyboard and the hints both ask here, so they agree.

use crate::command::action::Action;
use crate::command::action::CourseAction;
use crate::command::action::ScreenAction;
use crate::command::keys::press::{char, ctrl};
use crate::command::keys::{KeyContext, KeyPress};
use crate::command::pane_key::EditKey;
use crate::command::pane_key::Movement;
use crate::command::pane_key::PaneKey;
use crate::input::{KeyCode, KeyEvent};
use crate::model::context::MonitorSettings;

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
    pub window: Option<WindowAtPrompt>,
    /// Whether the empty prompt has no use for Enter, and passes it on to the panes.
    pub passes_enter: bool,
}

/// A window above the prompt, which keeps the focus. It gets only keys that a shell has no use for.
#[derive(Clone, Copy, Debug)]
pub(crate) struct WindowAtPrompt {
    pub context: KeyContext,
    /// Whether Up moves in the window, and does not recall the last line.
    pub takes_up: bool,
}

/// Ends the input at an empty prompt, as in a shell. In a line, it deletes a character.
pub(crate) const END_OF_INPUT: KeyPress = ctrl('d');

impl MonitorSettings {
    /// Returns the command of a key in the first of `contexts` that binds it. On a keyboard with
    /// another script, the position of the key counts, not the character.
    pub(crate) fn command(&self, key: KeyPress, contexts: &[KeyContext]) -> Option<Action> {
        let english = || key.in_english(&self.keyboard);
        let bound = self.keys.command(key, contexts);
        bound.or_else(|| self.keys.command(english()?, contexts))
    }
}

impl KeyRoute {
    /// Returns the command of a key, if the window above the prompt gets it.
    fn window_command(&self, event: &KeyEvent, settings: &MonitorSettings) -> Option<Action> {
        let window = self.window?;
        let key = KeyPress::pressed(event)?;
        let command = settings.command(key, &[window.context, KeyContext::Output])?;
        let takes_it = match event.code {
            KeyCode::PageUp | KeyCode::PageDown | KeyCode::Esc => true,
            _ if self.holder != KeyHolder::EmptyPrompt => false,
            _ if key.is_text() => false,
            _ => command != Action::Pane(PaneKey::Go(Movement::Up)) || window.takes_up,
        };
        takes_it.then_some(command)
    }

    /// Whether a character acts as a key, and is not typed into a text field.
    pub(crate) fn is_key(&self, event: &KeyEvent, settings: &MonitorSettings) -> bool {
        matches!(self.holder, KeyHolder::Other(context) if !context.is_typed_in())
            || self.window_command(event, settings).is_some()
            || self.reaches_panes(event, settings)
    }

    /// Whether a key acts on the panes.
    fn reaches_panes(&self, event: &KeyEvent, settings: &MonitorSettings) -> bool {
        if self.holder != KeyHolder::EmptyPrompt {
            return self.holder == KeyHolder::Panes;
        }
        let key = KeyPress::pressed(event);
        let command = |contexts: &[KeyContext]| settings.command(key?, contexts);
        let begins_line = match event.code {
            // The first screen offers this key, and no command begins with it.
            KeyCode::Char('V') => {
                command(&[KeyContext::Normal]) != Some(Action::Screen(ScreenAction::ToggleStage))
            }
            KeyCode::Char(typed) => typed.is_alphabetic() || ['@', '#'].contains(&typed),
            _ => false,
        };
        let is_free = match command(&[KeyContext::Always, KeyContext::Prompt]) {
            Some(own) => self.passes_enter && own == Action::Edit(EditKey::Enter),
            None => true,
        };
        !begins_line && is_free && self.window_command(event, settings).is_none()
    }

    /// Returns the command of a key.
    pub(crate) fn command(&self, event: &KeyEvent, settings: &MonitorSettings) -> Option<Action> {
        let key = KeyPress::pressed(event)?;
        if let Some(command) = self.window_command(event, settings) {
            return Some(command);
        }
        let own: &[KeyContext] = match self.holder {
            // The documents begin each command with a colon, so it leads to the prompt from a window too.
            KeyHolder::Other(context) if !context.is_typed_in() && key == char(':') => {
                &[context, KeyContext::Normal]
            }
            KeyHolder::Other(context) => &[context],
            KeyHolder::EmptyPrompt if self.is_for_player(key, settings) => &[KeyContext::Normal],
            _ if self.reaches_panes(event, settings) => &self.panes[..],
            _ => &[KeyContext::Prompt],
        };
        let bound = settings.command(key, &[&[KeyContext::Always], own].concat());
        bound.or_else(|| self.of_readline(key))
    }

    /// Whether a sign goes to the player, even if a pane has its own use for it. At the prompt, the player has
    /// no other keys. In a lesson, its controls turn the pages.
    fn is_for_player(&self, key: KeyPress, settings: &MonitorSettings) -> bool {
        let of_pane = settings.command(key, &self.panes);
        key.is_text()
            && self.reaches_panes(&key.event(), settings)
            && settings
                .command(key, &[KeyContext::Normal])
                .is_some_and(|action| action.is_of_player())
            && !matches!(of_pane, Some(Action::Course(CourseAction::Next | CourseAction::Previous)))
    }

    /// Returns the command that a key without a binding has in a shell.
    fn of_readline(&self, key: KeyPress) -> Option<Action> {
        let keys = [
            (ctrl('p'), Action::Edit(EditKey::HistoryBack)),
            (ctrl('n'), Action::Edit(EditKey::HistoryForward)),
            (ctrl('j'), Action::Edit(EditKey::Enter)),
            (ctrl('m'), Action::Edit(EditKey::Enter)),
        ];
        match self.holder {
            KeyHolder::EmptyPrompt if key == END_OF_INPUT => Some(Action::Quit),
            KeyHolder::EmptyPrompt | KeyHolder::Other(KeyContext::Prompt) => {
                keys.into_iter().find_map(|(own, command)| (own == key).then_some(command))
            }
            _ => None,
        }
    }

    /// Returns the keys that execute a command now. At the prompt, the first may be the key that leaves it.
    /// Empty if there are none.
    pub(crate) fn keys_for(&self, command: &Action, settings: &MonitorSettings) -> Vec<KeyPress> {
        if let Some(key) = self.key_for(command, settings) {
            return vec![key];
        }
        if !matches!(self.holder, KeyHolder::EmptyPrompt | KeyHolder::Other(KeyContext::Prompt)) {
            return Vec::new();
        }
        let keys = self
            .key_for(&EditKey::Back.into(), settings)
            .zip(self.in_panes().key_for(command, settings));
        match keys {
            // The first one closes the window.
            Some((leave, key)) if self.window.is_some() => vec![leave, leave, key],
            Some((leave, key)) => vec![leave, key],
            None => Vec::new(),
        }
    }

    /// Returns the route after the user has left the prompt.
    pub(crate) fn in_panes(&self) -> Self {
        Self { holder: KeyHolder::Panes, panes: self.panes.clone(), ..Self::default() }
    }

    /// Returns the single key that executes a command now.
    pub(crate) fn key_for(&self, command: &Action, settings: &MonitorSettings) -> Option<KeyPress> {
        let keys = self.all_keys_for(command, settings).into_iter();
        // The documents begin each command with a colon, and not every keyboard has function keys.
        keys.min_by_key(|key| (*key != char(':'), matches!(key.event().code, KeyCode::F(_))))
    }

    /// Returns each key that executes a command now.
    pub(crate) fn all_keys_for(
        &self,
        command: &Action,
        settings: &MonitorSettings,
    ) -> Vec<KeyPress> {
        let own = match self.holder {
            KeyHolder::Panes => None,
            KeyHolder::EmptyPrompt => Some(KeyContext::Prompt),
            KeyHolder::Other(context) => Some(context),
        };
        let window = self.window.map(|window| window.context);
        let contexts = window.iter().chain(&own).chain(&self.panes).chain([&KeyContext::Always]);
        let binding_in = |context: &KeyContext| {
            settings.keys.of(*context).find(|binding| binding.action == *command)
        };
        let keys = contexts.filter_map(binding_in).flat_map(|binding| binding.keys.iter().copied());
        keys.filter(|key| self.command(&key.event(), settings).as_ref() == Some(command)).collect()
    }
}
