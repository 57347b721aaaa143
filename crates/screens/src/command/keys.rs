//! The key bindings. One table determines the command of each key, the key bar, the palette and the
//! help. A key without a binding has no effect. A key file can change the bindings.

mod context;
mod file;
mod keyboard;
pub mod names;
pub(crate) mod press;
pub(crate) mod table;

use crate::command::action::Action;
use crate::command::keys::table::TableRow;
use crate::command::keys::table::{KEY_BAR, bind};
use crate::command::pane_key::PaneKey;
use crate::command::row::Row;

pub use crate::command::keys::context::KeyContext;
pub use crate::command::keys::file::FileError;
pub use crate::command::keys::keyboard::Keyboard;
pub(crate) use crate::command::keys::press::KeyPress;

/// The keys of a command in a context.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Binding {
    /// The context in which the keys execute the command.
    pub context: KeyContext,
    /// The keys. The monitor names the first one. Can be empty.
    pub keys: Vec<KeyPress>,
    /// The action.
    pub action: Action,
    /// Its name in key files.
    pub name: &'static str,
    /// One or two words for the key bar. Empty if the key bar does not show the command.
    pub hint: &'static str,
    /// The description for the palette and the help, one sentence.
    pub about: &'static str,
}

impl Binding {
    /// Returns the first key as text, or an empty string. A colon takes precedence, because the palette
    /// and the documents begin each command with it.
    pub(crate) fn key(&self) -> String {
        let colon = self.keys.iter().find(|key| **key == press::char(':'));
        colon.or(self.keys.first()).map(ToString::to_string).unwrap_or_default()
    }
}

/// All key bindings. The order within a context is that of the key bar and the palette.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyBindings {
    bindings: Vec<Binding>,
    /// The positions of the bindings of each context. Every hint of every frame looks up its key.
    by_context: Vec<(KeyContext, Vec<usize>)>,
}

impl KeyBindings {
    /// Returns the name of the key that performs an action in all panes, or an empty string.
    pub(crate) fn name_of_key(&self, action: impl Into<Action>) -> String {
        self.key(KeyContext::Normal, &action.into())
    }

    /// Creates the bindings of these tables, and those of the commands. The order of the tables is that of the contexts
    /// in a key file.
    pub(crate) fn new(tables: &[&'static [TableRow]]) -> Self {
        let of_command = |row: &'static Row| {
            let action = row.action().filter(|_action| !row.keys.is_empty())?;
            Some(bind(KeyContext::Normal, row.keys, action, "", row.description()))
        };
        let rows =
            tables.iter().copied().flatten().cloned().chain(Row::all().filter_map(of_command));
        let mut all = Self::indexed(rows.map(|TableRow { context, keys, action, hint, about }| {
            let name = names::of(&action).expect("a test names each default key");
            let in_bar =
                KEY_BAR.iter().find(|(own, _)| *own == name && context == KeyContext::Normal);
            let hint = in_bar.map_or(hint, |(_, words)| words);
            Binding { context, keys: keys.to_vec(), action, name, hint, about }
        }));
        let Self { bindings, by_context } = &mut all;
        if let Some((_, shared)) = by_context.iter_mut().find(|(own, _)| *own == KeyContext::Normal)
        {
            shared.sort_by_key(|index| {
                KEY_BAR.iter().position(|(name, _)| *name == bindings[*index].name)
            });
        }
        all
    }

    fn indexed(bindings: impl IntoIterator<Item = Binding>) -> Self {
        let mut all = Self { bindings: Vec::new(), by_context: Vec::new() };
        for binding in bindings {
            all.push(binding);
        }
        all
    }

    fn push(&mut self, binding: Binding) {
        let position = self.bindings.len();
        match self.by_context.iter_mut().find(|(context, _)| *context == binding.context) {
            Some((_, positions)) => positions.push(position),
            None => self.by_context.push((binding.context, vec![position])),
        }
        self.bindings.push(binding);
    }

    /// Keeps the keys whose actions a web page offers, and that are no shortcuts of a browser.
    pub(crate) fn for_browser(mut self, offers: impl Fn(&Action) -> bool) -> Self {
        for binding in &mut self.bindings {
            binding.keys.retain(|key| !key.is_shortcut() && offers(&binding.action));
        }
        self
    }

    /// Removes all keys, so that sentences name the commands in their place.
    pub(crate) fn unbind_all(&mut self) {
        for binding in &mut self.bindings {
            binding.keys.clear();
        }
    }

    /// Returns all contexts with bindings, each once.
    pub fn contexts(&self) -> Vec<KeyContext> {
        self.by_context.iter().map(|(context, _)| *context).collect()
    }

    /// Returns the bindings of a context.
    pub fn of(&self, context: KeyContext) -> impl Iterator<Item = &Binding> {
        let own = self.by_context.iter().find(|(own, _)| *own == context);
        let positions = own.map_or(&[][..], |(_, positions)| positions);
        positions.iter().map(|position| &self.bindings[*position])
    }

    /// Returns the command of a key in the first of `contexts` that binds it.
    pub(crate) fn command(&self, key: KeyPress, contexts: &[KeyContext]) -> Option<Action> {
        contexts.iter().find_map(|context| {
            let bound = self.of(*context).find(|binding| binding.keys.contains(&key));
            bound.map(|binding| binding.action.clone())
        })
    }

    /// Returns the first key of a command in a context as text, or an empty string.
    pub fn key(&self, context: KeyContext, action: &Action) -> String {
        let bound = self.of(context).find(|binding| binding.action == *action);
        bound.map(Binding::key).unwrap_or_default()
    }

    /// Returns the description of an action. If it has several, that of [`KeyContext::Normal`] takes precedence.
    fn about(&self, action: &Action) -> Option<&'static str> {
        if *action == PaneKey::Open.into() {
            return Some("Open the selection, or deliver the selected message");
        }
        let bindings = || self.bindings.iter().filter(|binding| binding.action == *action);
        let normal = bindings().find(|binding| binding.context == KeyContext::Normal);
        normal.or_else(|| bindings().next()).map(|binding| binding.about)
    }
}

#[cfg(test)]
mod tests {
    use crate::input::{KeyCode, KeyEvent, KeyModifiers};

    use super::*;
    use crate::command::keys::press::{char, ctrl};
    use crate::command::keys::table::{BACK_TAB, UP};
    use crate::screens::key_bindings;

    #[test]
    fn no_key_is_bound_twice_in_a_context() {
        let table = key_bindings();
        for context in table.contexts() {
            let keys: Vec<KeyPress> = table.of(context).flat_map(|own| own.keys.clone()).collect();
            for (index, key) in keys.iter().enumerate() {
                assert!(!keys[..index].contains(key), "{key} is bound twice in {context:?}");
            }
        }
    }

    /// Otherwise, one of the two bindings would have no effect.
    #[test]
    fn the_keys_of_the_context_always_have_no_other_binding() {
        let table = key_bindings().bindings;
        let always = table.iter().filter(|binding| binding.context == KeyContext::Always);
        for key in always.flat_map(|binding| &binding.keys) {
            let other = table
                .iter()
                .find(|other| other.context != KeyContext::Always && other.keys.contains(key));
            assert!(other.is_none(), "{key} is bound again in {:?}", other.map(|o| o.context));
        }
    }

    #[test]
    fn character_keys_have_no_binding_in_contexts_with_text_input() {
        let table = key_bindings();
        for context in table.contexts().into_iter().filter(|context| context.is_typed_in()) {
            for key in table.of(context).flat_map(|binding| &binding.keys) {
                assert!(!key.is_text(), "{key} cannot be typed in {context:?}");
            }
        }
    }

    #[test]
    fn the_name_of_each_binding_means_its_action() {
        for Binding { name, action, .. } in key_bindings().bindings {
            assert_eq!(names::parse(name), Some((name, action)));
        }
        let is_bound = |row: &Row| row.keys.is_empty() || row.meaning.is_some();
        assert!(Row::all().all(is_bound), "a row with keys needs a meaning");
    }

    /// The context and the command identify a binding in a key file.
    #[test]
    fn a_command_has_at_most_one_binding_in_a_context() {
        let table = key_bindings().bindings;
        for (index, row) in table.iter().enumerate() {
            let same = |other: &Binding| (other.context, other.name) == (row.context, row.name);
            assert!(!table[..index].iter().any(same), "{row:?}");
        }
    }

    #[test]
    fn key_events_of_terminals_are_recognized() {
        let shifted = KeyEvent::new(KeyCode::Char('G'), KeyModifiers::SHIFT);
        assert_eq!(KeyPress::pressed(&shifted), Some(char('G')));
        let back = KeyEvent::new(KeyCode::BackTab, KeyModifiers::SHIFT);
        assert_eq!(KeyPress::pressed(&back), Some(BACK_TAB));
        assert_eq!(KeyPress::pressed(&KeyEvent::new(KeyCode::Char('x'), KeyModifiers::ALT)), None);
        assert_eq!([ctrl('u').to_string(), UP.to_string()], ["Ctrl-U", "↑"]);
    }
}
