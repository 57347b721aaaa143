//! The palette: a searchable list of the available commands with their keys, by task.

use std::fmt;

use crate::command::{Movement, UiCommand};
use crate::context::Context;
use crate::input::KeyEvent;
use crate::keys::KeyContext;
use crate::list::ListState;
use crate::prompt::Prompt;
use crate::prompt_command::usages;
use crate::tasks::Place;
use crate::text;
use epaxos_core::script::grammar::ScriptCommand;

/// The open palette.
#[derive(Clone, Debug)]
pub struct Palette {
    /// The search text.
    pub query: Prompt,
    entries: Vec<PaletteEntry>,
    /// The heading above each entry.
    headings: Vec<&'static str>,
    /// The key that the keys of the panes need first, while the prompt has the keys.
    to_panes: Option<String>,
    /// The indices of the entries that match the query.
    matches: Vec<usize>,
    /// The selection and the scroll position among the matches.
    pub place: ListState,
    /// The number of columns and rows of the list.
    size: (usize, usize),
}

/// The widths of the columns of the palette.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PaletteColumns {
    /// The keys.
    pub keys: usize,
    /// The command.
    pub name: usize,
    /// The description, which can take several rows.
    pub about: usize,
}

impl PaletteColumns {
    /// Returns the description of an entry, wrapped to the width of its column. The palette never
    /// truncates it, because it is the manual of the commands.
    pub fn about(&self, entry: &PaletteEntry) -> Vec<String> {
        text::wrap(&entry.description(), self.about)
    }
}

/// An entry of the palette.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PaletteEntry {
    /// The keys of the command.
    pub keys: String,
    /// The name of the command.
    pub command: String,
    /// The arguments of the command.
    pub arguments: &'static str,
    /// The description of the command.
    pub about: String,
    /// The effect of Enter.
    pub choice: PaletteChoice,
}

/// The effect of Enter on an entry of the palette.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PaletteChoice {
    /// Executes a command that a key can execute.
    Ui(UiCommand),
    /// Executes a command by its name, or opens the prompt if the command needs arguments.
    Typed(String),
}

impl fmt::Display for PaletteEntry {
    /// Writes the text that the query is compared with.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.keys, self.name(), self.about)
    }
}

impl PaletteEntry {
    /// Returns the command with its arguments, as typed at the prompt.
    pub fn name(&self) -> String {
        format!(":{} {}", self.command, self.arguments).trim_end().to_owned()
    }

    /// Returns the text of the name column: the command, and its arguments if they are short.
    pub fn title(&self) -> String {
        if self.is_long() { format!(":{}", self.command) } else { self.name() }
    }

    /// Returns the text of the description column, which includes arguments that are too long for
    /// the name column.
    pub(super) fn description(&self) -> String {
        // The spaces allow a line break after each alternative.
        let arguments =
            if self.is_long() { self.arguments.replace('|', " | ") } else { String::new() };
        let separator = if arguments.is_empty() { "" } else { ": " };
        format!("{}{separator}{arguments}", self.about)
    }

    fn is_long(&self) -> bool {
        text::width(&self.name()) > NAME_MAX
    }
}

impl Palette {
    /// Lists the commands with keys in these contexts, and all others, as far as `can_execute` accepts
    /// them. The first context with a command provides its keys.
    pub fn new(
        cx: &Context,
        contexts: impl IntoIterator<Item = KeyContext>,
        can_execute: impl Fn(UiCommand) -> bool,
    ) -> Self {
        let mut commands = ScriptCommand::list();
        let mut entries: Vec<PaletteEntry> = Vec::new();
        let mut places = Vec::new();
        let contexts: Vec<_> = contexts.into_iter().collect();
        let to_panes = cx.key(KeyContext::Prompt, UiCommand::Back);
        let to_panes = contexts.contains(&KeyContext::Prompt).then_some(to_panes);
        let bindings = contexts.into_iter().flat_map(|context| cx.settings.keys.of(context));
        for binding in bindings.filter(|binding| can_execute(binding.command)) {
            let choice = PaletteChoice::Ui(binding.command);
            let known = entries.iter().any(|entry| entry.choice == choice);
            if binding.command == UiCommand::OpenPalette || known {
                continue;
            }
            let keys: Vec<String> = binding.keys.iter().map(ToString::to_string).collect();
            // If a script command has the same effect as the key, one entry shows both.
            let script = cx.script_equivalent(binding.command);
            let script =
                script.and_then(|name| commands.iter().position(|(other, _)| other == name));
            let (script, mut about) = (script.map(|index| commands.remove(index)), binding.about);
            // The key toggles. The description of the script command says what it does now.
            if let (Some((_, current)), UiCommand::PauseOrRun) = (&script, binding.command) {
                about = current;
            }
            let about = about.to_owned();
            let command =
                script.map_or_else(|| binding.command.name().to_owned(), |(name, _)| name);
            let keys = keys.join(" ");
            places.push(match (binding.command, binding.context, Place::of(&command)) {
                (UiCommand::PauseOrRun, ..) => Place::of("pause"),
                (UiCommand::Go(_), _, place) => place,
                (_, KeyContext::Pane(_), place) if !place.is_essential() => Place::PANE,
                (.., place) => place,
            });
            entries.push(PaletteEntry { keys, command, arguments: "", about, choice });
        }
        let commands = commands.into_iter().filter(|(name, _)| cx.can_run_script(name));
        entries.extend(commands.map(|(name, about)| PaletteEntry {
            keys: String::new(),
            command: name.clone(),
            arguments: "",
            about,
            choice: PaletteChoice::Typed(name),
        }));
        let can_reset = cx.settings.has_lessons || cx.check_reset().is_ok();
        let is_offered = |name| cx.settings.offers(name) && (name != "reset" || can_reset);
        entries.extend(usages().filter(|usage| is_offered(usage.name)).map(|usage| PaletteEntry {
            keys: String::new(),
            command: usage.name.to_owned(),
            arguments: usage.arguments,
            about: usage.about.to_owned(),
            choice: PaletteChoice::Typed(usage.name.to_owned()),
        }));
        let (of_keys, typed) = entries.split_at(places.len());
        places.extend(typed.iter().map(|PaletteEntry { command, .. }| {
            let has_key = of_keys.iter().any(|other| other.command == *command);
            if has_key { Place::second(command) } else { Place::of(command) }
        }));
        let mut sorted: Vec<_> = places.into_iter().zip(entries).collect();
        sorted.sort_by_key(|(place, _)| *place);
        let matches = (0..sorted.len()).collect();
        let (headings, entries) = sorted.into_iter().map(|(at, it)| (at.heading(), it)).unzip();
        let (query, place) = (Prompt::default(), ListState::default());
        Self { query, entries, headings, to_panes, matches, place, size: (0, 0) }
    }

    /// Returns the heading above a match that begins a task. The results of a search have none.
    pub(crate) fn heading(&self, index: usize) -> Option<String> {
        let heading = self.headings.get(index).filter(|_| self.query.text().trim().is_empty())?;
        match (index.checked_sub(1), &self.to_panes) {
            (Some(before), _) if self.headings[before] == *heading => None,
            (None, Some(key)) => {
                Some(format!("{heading} (at the prompt, a letter needs {key} first)"))
            }
            _ => Some((*heading).to_owned()),
        }
    }

    /// Processes a key that edits the query.
    pub fn edit(&mut self, key: KeyEvent) {
        self.query.edit(key);
        self.search();
    }

    /// Inserts pasted text into the query.
    pub fn insert(&mut self, text: &str) {
        self.query.insert(text);
        self.search();
    }

    /// Replaces the query.
    pub(crate) fn overwrite(&mut self, text: &str, cursor: usize) {
        self.query.overwrite(text, cursor);
        self.search();
    }

    /// Updates the matches after a change of the query. Commands whose name matches come first.
    fn search(&mut self) {
        let query = self.query.text().to_lowercase();
        let query = query.trim();
        let name = query.trim_start_matches(':');
        let entries = self.entries.iter().enumerate();
        let matches = entries.filter(|(_, entry)| {
            let text = entry.to_string().to_lowercase();
            query.split_whitespace().all(|word| text.contains(word))
        });
        let mut matches: Vec<(usize, &PaletteEntry)> = matches.collect();
        let rank = |entry: &PaletteEntry| match &entry.command {
            _ if name.is_empty() => 0,
            own if own == name => 0,
            own if own.starts_with(name) => 1,
            _ => 2,
        };
        matches.sort_by_key(|(_, entry)| rank(entry));
        self.matches = matches.into_iter().map(|(index, _)| index).collect();
        self.place = ListState::default();
    }

    /// Returns the columns for a window of this width. They do not depend on the query.
    pub fn columns(&self, width: usize) -> PaletteColumns {
        let keys = text::column(self.entries.iter().map(|entry| &entry.keys), 0);
        let name = text::column(self.entries.iter().map(PaletteEntry::title), 0);
        PaletteColumns { keys, name, about: width.saturating_sub(MARK + keys + name) }
    }

    /// Returns the number of rows of each match with its heading, starting with the match `from`.
    fn heights(&self, from: usize) -> impl Iterator<Item = usize> {
        let columns = self.columns(self.size.0);
        (from..).map_while(move |index| {
            Some(
                columns.about(self.entry(index)?).len()
                    + usize::from(self.heading(index).is_some()),
            )
        })
    }

    /// Returns the number of matches.
    pub fn len(&self) -> usize {
        self.matches.len()
    }

    /// Whether no entry matches the query.
    pub fn is_empty(&self) -> bool {
        self.matches.is_empty()
    }

    /// Returns the match with this index.
    pub fn entry(&self, index: usize) -> Option<&PaletteEntry> {
        self.matches.get(index).and_then(|index| self.entries.get(*index))
    }

    /// Returns the effect of the selected entry.
    pub fn selected(&self) -> Option<&PaletteChoice> {
        self.entry(self.place.selected).map(|entry| &entry.choice)
    }

    /// Moves the selection. A page has as many entries as are visible.
    pub fn go(&mut self, to: Movement) {
        let mut free = self.size.1;
        let visible = self.heights(self.place.offset).take_while(|height| {
            let fits = *height <= free;
            free = free.saturating_sub(*height);
            fits
        });
        let page = visible.count();
        self.place.go(to.by(page), self.matches.len());
    }

    /// Selects the entry at a row of the window. Returns whether the row has an entry.
    pub fn select_row(&mut self, row: usize) -> bool {
        let (mut index, mut top) = (self.place.offset, 0);
        for height in self.heights(index) {
            if top + height > row {
                break;
            }
            (index, top) = (index + 1, top + height);
        }
        let is_entry = index < self.matches.len() && (row > top || self.heading(index).is_none());
        if is_entry {
            self.place.selected = index;
        }
        is_entry
    }

    /// Sets the size of the list in columns and rows, and keeps the selection visible.
    pub fn resize(&mut self, width: usize, height: usize) {
        self.size = (width, height);
        let heights: Vec<usize> = self.heights(0).collect();
        let rows = |from: usize, to: usize| heights[from..to].iter().sum::<usize>();
        let selected = self.place.selected.min(heights.len().saturating_sub(1));
        let mut offset = self.place.offset.min(selected);
        while offset < selected && rows(offset, selected + 1) > height {
            offset += 1;
        }
        // In a larger window, entries above the first visible one can fit too.
        while offset > 0 && rows(offset - 1, heights.len()) <= height {
            offset -= 1;
        }
        self.place = ListState::new(selected, offset);
    }
}

/// The width of the mark of the selected entry.
pub const MARK: usize = 2;

/// The maximum length of a command with its arguments in the name column.
const NAME_MAX: usize = 18;
