//! Key files. Each line sets the keys of one command in one context.
//!
//! ```text
//! # context  keys      command
//! normal     n,.,Right step           # Deliver the oldest message
//! space-time none      cone           # Dim the steps that are concurrent with the selected one
//! ```
//!
//! Bindings that a file does not contain keep their defaults.

use std::fmt;
use std::str::FromStr;

use crate::command::action::Action;
use crate::command::keys::names;
use crate::command::keys::press::char;
use crate::command::keys::{Binding, KeyBindings, KeyContext, KeyPress};
use crate::command::row::Row;
use crate::input::KeyCode;
use epaxos_observe::text::former_names::Named;

/// An error in a key file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {message}")]
pub struct FileError {
    /// The number of the line, from 1.
    pub line: usize,
    /// The error as one sentence.
    pub message: String,
}

/// A line of a key file.
struct FileLine {
    number: usize,
    context: KeyContext,
    keys: Vec<KeyPress>,
    name: &'static str,
    action: Action,
}

impl FileLine {
    fn error(&self, message: String) -> FileError {
        FileError { line: self.number, message }
    }

    fn is_of(&self, binding: &Binding) -> bool {
        (self.context, self.name) == (binding.context, binding.name)
    }
}

impl KeyBindings {
    /// Applies a key file. Bindings that it does not contain stay as they are.
    pub fn with_file(self, text: &str) -> Result<Self, FileError> {
        let mut keys = self;
        let contexts = keys.contexts();
        let mut lines: Vec<FileLine> = Vec::new();
        for (index, text) in text.lines().enumerate() {
            let number = index + 1;
            let parsed = parse_line(text, number, &contexts);
            let Some(line) = parsed.map_err(|message| FileError { line: number, message })? else {
                continue;
            };
            let is_same =
                |other: &&FileLine| (other.context, other.name) == (line.context, line.name);
            if let Some(earlier) = lines.iter().find(is_same) {
                let (context, command) = (line.context.name(), line.name);
                return Err(line.error(format!(
                    "line {} already sets the keys of '{command}' in '{context}'",
                    earlier.number
                )));
            }
            keys.bind(&line);
            lines.push(line);
        }
        keys.yield_later_defaults(&lines);
        for line in &lines {
            keys.check(line)?;
        }
        keys.check_required(&lines)?;
        Ok(keys)
    }
}

/// The keys without a command that became defaults after the first release. An older file may use these keys.
const LATER_NAMES: [&str; 4] = ["open", "next-part", "sort", "fold"];

/// A later key of an action that the first release had.
const LATER_KEY: (&str, KeyPress) = ("step-back", char(','));

/// A binding in the files of earlier releases that has nothing left to do. Its key gets its usual meaning.
const WITHDRAWN: (&str, &str) = ("space-time", "fold");

/// Parses a line. Returns `None` if it binds nothing.
fn parse_line(
    text: &str,
    number: usize,
    contexts: &[KeyContext],
) -> Result<Option<FileLine>, String> {
    let mut words = text.split_whitespace().take_while(|word| !word.starts_with('#'));
    let Some(context) = words.next() else { return Ok(None) };
    let named = contexts.iter().copied().find(|known| known.name() == context);
    let context = named.ok_or_else(|| {
        let all: Vec<_> = contexts.iter().map(|context| context.name()).collect();
        format!("unknown context '{context}'; use {}", all.join(", "))
    })?;
    let (Some(keys), Some(command), None) = (words.next(), words.next(), words.next()) else {
        let example = "normal n,x step";
        return Err(format!("a line needs a context, keys and a command, such as: {example}"));
    };
    if (context.name(), command) == WITHDRAWN {
        return Ok(None);
    }
    let (name, action) = names::parse(Named::KeyCommand.present(command))
        .ok_or_else(|| format!("unknown command '{command}'; --print-keys lists all"))?;
    let keys = match keys {
        "none" => Vec::new(),
        keys => keys.split(',').map(str::parse).collect::<Result<Vec<KeyPress>, String>>()?,
    };
    Ok(Some(FileLine { number, context, keys, name, action }))
}

impl KeyBindings {
    /// Sets the keys of a command. A new binding becomes the last one of its context.
    fn bind(&mut self, line: &FileLine) {
        if let Some(binding) = self.bindings.iter_mut().find(|binding| line.is_of(binding)) {
            binding.keys.clone_from(&line.keys);
        } else {
            let of_row = || Row::named(line.name).map(Row::description);
            self.push(Binding {
                context: line.context,
                keys: line.keys.clone(),
                action: line.action.clone(),
                name: line.name,
                hint: "",
                about: self.about(&line.action).or_else(of_row).unwrap_or_default(),
            });
        }
    }

    /// Takes the keys that a file uses away from the defaults that may be younger than the file.
    fn yield_later_defaults(&mut self, lines: &[FileLine]) {
        let is_default = |binding: &&mut Binding| !lines.iter().any(|line| line.is_of(binding));
        for binding in self.bindings.iter_mut().filter(is_default) {
            // A command can still be typed, so its key needs no entry in that list. Nobody expects to lose `q`.
            let is_of_row = binding.context == KeyContext::Normal
                && Row::meaning(&binding.action).is_some_and(|row| !row.keys.is_empty());
            let yields = LATER_NAMES.contains(&binding.name) || is_of_row && binding.name != "quit";
            let name = binding.name;
            let is_later = |key| yields || (name, key) == LATER_KEY;
            let contexts = [binding.context, KeyContext::Always];
            let overlapping = || lines.iter().filter(|line| contexts.contains(&line.context));
            binding.keys.retain(|key| {
                !is_later(*key) || !overlapping().any(|line| line.keys.contains(key))
            });
        }
    }

    /// Checks the keys of a line.
    fn check(&self, line: &FileLine) -> Result<(), FileError> {
        let context = line.context.name();
        for (index, key) in line.keys.iter().enumerate() {
            let name = key.file_name();
            if line.context.is_typed_in() && key.is_text() {
                return Err(line.error(format!(
                    "'{name}' cannot be a command in '{context}', because it types text there"
                )));
            }
            if line.keys[..index].contains(key) {
                return Err(line.error(format!("'{name}' occurs twice")));
            }
            let always = line.context == KeyContext::Always;
            let other = self.bindings.iter().find(|other| {
                let overlaps =
                    other.context == line.context || other.context == KeyContext::Always || always;
                overlaps && !line.is_of(other) && other.keys.contains(key)
            });
            if let Some(other) = other {
                let (place, command) = (other.context.name(), other.name);
                return Err(line.error(format!(
                    "'{name}' is already the key of '{command}' in '{place}'; \
                     set other keys or none there"
                )));
            }
        }
        Ok(())
    }

    /// Checks that the keys for leaving a context, for quitting and for the palette still exist.
    fn check_required(&self, lines: &[FileLine]) -> Result<(), FileError> {
        let panes = [KeyContext::Normal, KeyContext::Always];
        let required: [(&str, &[KeyContext]); 7] = [
            ("quit", &panes),
            ("palette", &panes),
            ("back", &[KeyContext::Prompt]),
            ("back", &[KeyContext::Filter]),
            ("back", &[KeyContext::Palette]),
            ("back", &[KeyContext::Output]),
            ("back", &[KeyContext::Why]),
        ];
        for (name, contexts) in required {
            let is_one = |other: &Binding| other.name == name && contexts.contains(&other.context);
            let bound = self.bindings.iter().any(|other| is_one(other) && !other.keys.is_empty());
            let last_change = lines
                .iter()
                .rev()
                .find(|line| line.name == name && contexts.contains(&line.context));
            if let (false, Some(line)) = (bound, last_change) {
                let context = line.context.name();
                return Err(line.error(format!("'{name}' needs at least one key in '{context}'")));
            }
        }
        Ok(())
    }
}

/// Writes all bindings in the format of a key file.
impl fmt::Display for KeyBindings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(
            "# Key bindings of epaxos-tui: context, keys, command. Load them with --keys FILE.\n\
             # Omitted bindings keep their defaults. 'none' removes all keys of a command.\n",
        )?;
        for context in self.contexts() {
            writeln!(f)?;
            for Binding { keys, name, about, .. } in self.of(context) {
                let names: Vec<String> = keys.iter().map(|key| key.file_name()).collect();
                let keys = if names.is_empty() { "none".to_owned() } else { names.join(",") };
                writeln!(f, "{:10} {keys:12} {name:18} # {about}", context.name())?;
            }
        }
        Ok(())
    }
}

impl KeyPress {
    /// Returns the name of the key in key files.
    fn file_name(self) -> String {
        let named = NAMED.iter().find(|(_, code)| *code == self.code);
        let name = match (named, self.code) {
            (Some((name, _)), _) => (*name).to_owned(),
            (None, KeyCode::Char(c)) if self.ctrl => c.to_ascii_uppercase().to_string(),
            (None, KeyCode::Char(c)) => c.to_string(),
            (None, KeyCode::F(number)) => format!("F{number}"),
            (None, code) => format!("{code:?}"),
        };
        if self.ctrl { format!("Ctrl-{name}") } else { name }
    }
}

impl FromStr for KeyPress {
    type Err = String;

    fn from_str(word: &str) -> Result<Self, String> {
        let (ctrl, name) = match word.strip_prefix("Ctrl-") {
            Some(name) if !name.is_empty() => (true, name),
            _ => (false, word),
        };
        let named = NAMED.iter().find(|(own, _)| own.eq_ignore_ascii_case(name) && name.len() > 1);
        let number = name.strip_prefix('F').and_then(|number| number.parse().ok());
        let mut characters = name.chars();
        let code = match (named, number, characters.next(), characters.next()) {
            (Some((_, code)), ..) => *code,
            (None, Some(number @ 1..=12), ..) => KeyCode::F(number),
            (None, _, Some(c), None) if ctrl => KeyCode::Char(c.to_ascii_lowercase()),
            (None, _, Some(c), None) => KeyCode::Char(c),
            _ => {
                let advice = "use a key such as x, Ctrl-X, F5, Enter, Left or Space";
                return Err(format!("unknown key '{word}'; {advice}"));
            }
        };
        let equivalent = match code {
            KeyCode::Char('i') if ctrl => Some("Tab"),
            KeyCode::Char('m') if ctrl => Some("Enter"),
            KeyCode::Char('[') if ctrl => Some("Esc"),
            _ => None,
        };
        match equivalent {
            Some(key) => Err(format!("terminals send '{word}' as {key}; use another key")),
            None => Ok(Self { code, ctrl }),
        }
    }
}

/// Keys with names of more than one character. The comma separates keys and `#` starts a comment,
/// so they need names too.
const NAMED: [(&str, KeyCode); 17] = [
    ("Space", KeyCode::Char(' ')),
    ("Comma", KeyCode::Char(',')),
    ("Hash", KeyCode::Char('#')),
    ("Enter", KeyCode::Enter),
    ("Esc", KeyCode::Esc),
    ("Tab", KeyCode::Tab),
    ("Shift-Tab", KeyCode::BackTab),
    ("Up", KeyCode::Up),
    ("Down", KeyCode::Down),
    ("Left", KeyCode::Left),
    ("Right", KeyCode::Right),
    ("PgUp", KeyCode::PageUp),
    ("PgDn", KeyCode::PageDown),
    ("Home", KeyCode::Home),
    ("End", KeyCode::End),
    ("Insert", KeyCode::Insert),
    ("Delete", KeyCode::Delete),
];

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::action::PlayerAction;
    use crate::screens::key_bindings;
    use epaxos_core::script::command::ScriptCommand;

    fn parse(text: &str) -> Result<KeyBindings, FileError> {
        key_bindings().with_file(text)
    }

    #[test]
    fn a_written_key_file_has_the_same_bindings() {
        let keys = key_bindings();
        assert_eq!(parse(&keys.to_string()), Ok(keys));
        let changed = parse("normal Comma,Hash,Ctrl-Left,F12 step\nnormal z cone\nlog none log-up");
        let changed = changed.unwrap();
        assert_eq!(parse(&changed.to_string()), Ok(changed));
    }

    #[test]
    fn other_bindings_keep_their_defaults() {
        let keys = parse("# only this\n\n  normal  x,X step # forth\n").unwrap();
        assert_eq!(keys.key(KeyContext::Normal, &Action::Player(PlayerAction::Step)), "x");
        assert_eq!(keys.key(KeyContext::Normal, &Action::Cluster(ScriptCommand::Round)), "N");
        let old: KeyPress = "n".parse().unwrap();
        assert_eq!(keys.command(old, &[KeyContext::Normal]), None);
        assert_eq!(parse(""), Ok(key_bindings()));
    }

    #[test]
    fn a_key_binds_any_command_without_arguments_and_may_come_from_another() {
        let keys = parse("normal b status").unwrap();
        let status = ScriptCommand::parse("status").unwrap().map(Action::Cluster);
        assert_eq!(keys.command(char('b'), &[KeyContext::Normal]), status);
        assert!(
            keys.to_string()
                .lines()
                .any(|line| line.contains(" none ") && line.contains(" branch "))
        );
        assert_eq!(parse(&keys.to_string()), Ok(keys));
    }

    #[test]
    fn errors_name_the_line() {
        let error = |text: &str| parse(text).expect_err(text).to_string();
        for (text, expected) in [
            ("#\nnowhere x step", "line 2: unknown context 'nowhere'; use always, normal"),
            ("normal x fly", "line 1: unknown command 'fly'"),
            ("normal Ctlr-X step", "line 1: unknown key 'Ctlr-X'; use a key such as"),
            ("normal x,, step", "line 1: unknown key ''"),
            ("normal x", "line 1: a line needs a context, keys"),
            ("normal x step on", "line 1: a line needs a context, keys"),
            ("normal Ctrl-I step", "line 1: terminals send 'Ctrl-I' as Tab"),
            ("normal x,x step", "line 1: 'x' occurs twice"),
            ("normal q step", "line 1: 'q' is already the key of 'quit' in 'normal'"),
            ("normal Ctrl-C step", "line 1: 'Ctrl-C' is already the key of 'quit' in 'always'"),
            ("always F5 quit", "line 1: 'F5' is already the key of 'present' in 'normal'"),
            (
                "normal x step\nnormal z step",
                "line 2: line 1 already sets the keys of 'step' in 'normal'",
            ),
            ("prompt x enter", "line 1: 'x' cannot be a command in 'prompt'"),
            ("always x quit", "line 1: 'x' cannot be a command in 'always'"),
            (
                "normal none quit\nalways none quit",
                "line 2: 'quit' needs at least one key in 'always'",
            ),
            (
                "always none palette\nnormal none palette",
                "line 2: 'palette' needs at least one key in 'normal'",
            ),
            ("prompt none back", "line 1: 'back' needs at least one key in 'prompt'"),
        ] {
            assert!(error(text).starts_with(expected), "{text}: {}", error(text));
        }
        // A file can move a key from one command to another.
        assert!(parse("normal q step\nnormal Q quit").is_ok());
        assert!(parse("normal none quit").is_ok(), "Ctrl-C still quits");
    }
}
