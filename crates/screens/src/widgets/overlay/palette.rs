//! The palette: a searchable list of the available commands with their keys, by task.

use std::fmt;

use crate::cells::text;
use crate::command::action::Action;
use crate::command::action::PlayerAction;
use crate::command::action::ScreenAction;
use crate::command::help::{ESSENTIALS, row_of};
use crate::command::keys::{Binding, KeyContext};
use crate::command::line::{Line, without_sign};
use crate::command::pane_key::EditKey;
use crate::command::pane_key::Movement;
use crate::command::pane_key::PaneKey;
use crate::command::row::Row;
use crate::command::table::TOPICS;
use crate::input::KeyEvent;
use crate::model::context::Context;
use crate::widgets::list::ListState;
use crate::widgets::prompt::Prompt;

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
    /// The query, if it is a whole command. It precedes the matches.
    typed: Option<PaletteEntry>,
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
    pub(crate) fn about(&self, entry: &PaletteEntry) -> Vec<String> {
        text::wrap(&entry.description(), self.about)
    }
}

/// An entry of the palette.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PaletteEntry {
    /// The keys of the command.
    pub keys: String,
    /// The name of the command. Empty for a key that no line can replace.
    pub command: String,
    /// The arguments of the command.
    pub arguments: &'static str,
    /// The description of the command.
    pub about: String,
    /// The action of its key. Without one, Enter executes the command, or opens the prompt for its arguments.
    pub action: Option<Action>,
}

impl fmt::Display for PaletteEntry {
    /// Writes the text that the query is compared with.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.keys, self.name(), self.about)
    }
}

impl PaletteEntry {
    fn typed(command: &str, arguments: &'static str, about: &str) -> Self {
        Self {
            keys: String::new(),
            command: command.to_owned(),
            arguments,
            about: about.to_owned(),
            action: None,
        }
    }

    /// Returns the command with its arguments, as typed at the prompt.
    fn name(&self) -> String {
        let sign = if self.command.is_empty() { "" } else { ":" };
        format!("{sign}{} {}", self.command, self.arguments).trim_end().to_owned()
    }

    /// Returns the text of the name column: the command, and its arguments if they are short.
    pub(crate) fn title(&self) -> String {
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

    /// Whether the name and the description have each of these words, in lower case.
    fn has_words(&self, words: &str) -> bool {
        let text = format!("{} {}", self.command, self.about).to_lowercase();
        let has = |word| text.split(|sign: char| !sign.is_alphabetic()).any(|own| own == word);
        words.split_whitespace().all(has)
    }

    fn is_long(&self) -> bool {
        text::width(&self.name()) > NAME_MAX
    }
}

/// The place of an entry in the palette.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Place {
    Essential(usize),
    /// A key that only the focused pane has.
    Pane,
    Topic {
        topic: usize,
        row: usize,
    },
    /// Any other key without a command.
    Key,
}

impl Place {
    fn of(row: &Row) -> Self {
        let essential = ESSENTIALS.iter().position(|example| row_of(example).name() == row.name());
        essential.map_or_else(|| Self::in_topic(row), Self::Essential)
    }

    fn in_topic(wanted: &Row) -> Self {
        let found = TOPICS.iter().enumerate().find_map(|(index, topic)| {
            let row = topic.rows.iter().position(|row| row.name() == wanted.name())?;
            Some(Self::Topic { topic: index, row })
        });
        found.expect("each row has a topic")
    }

    fn heading(self) -> &'static str {
        match self {
            Self::Essential(_) => "Essentials",
            Self::Pane => "This pane",
            Self::Key => "Other keys",
            Self::Topic { topic, .. } => TOPICS[topic].heading,
        }
    }
}

/// Returns the entry of a key. If a command has the same effect, the entry has its name.
fn of_binding(binding: &Binding, cx: &Context) -> (Place, PaletteEntry) {
    let mut row = Row::of_key(&binding.action);
    let mut about = binding.about;
    let place = match (&binding.action, binding.context, row.map_or(Place::Key, Place::of)) {
        // These keys toggle. Each keeps its place, and says what it does now.
        (Action::Player(PlayerAction::PauseOrRun), _, place) => {
            row = if cx.player().is_playing() { row } else { Row::named("run") };
            about = row.map_or(about, Row::description);
            place
        }
        (Action::Player(PlayerAction::PlayOrStop), _, place) if cx.player().is_playing() => {
            row = Row::named("stop");
            about = row.map_or(about, Row::description);
            place
        }
        (Action::Pane(PaneKey::Go(_)), _, place) => place,
        (Action::Screen(ScreenAction::Legend), ..)
        | (_, KeyContext::Pane(_), Place::Topic { .. } | Place::Key) => Place::Pane,
        (.., place) => place,
    };
    let keys: Vec<String> = binding.keys.iter().map(ToString::to_string).collect();
    let named =
        PaletteEntry::typed(row.map_or("", Row::name), row.map_or("", Row::arguments), about);
    (place, PaletteEntry { keys: keys.join(" "), action: Some(binding.action.clone()), ..named })
}

impl Palette {
    /// Lists the commands with keys in these contexts, and all others, as far as `allows` accepts
    /// them. The first context with a command provides its keys.
    pub(crate) fn new(
        cx: &Context,
        contexts: impl IntoIterator<Item = KeyContext>,
        allows: impl Fn(&Action) -> bool,
    ) -> Self {
        let contexts: Vec<_> = contexts.into_iter().collect();
        let to_panes = cx.settings.keys.key(KeyContext::Prompt, &EditKey::Back.into());
        let to_panes = contexts.contains(&KeyContext::Prompt).then_some(to_panes);
        let mut listed: Vec<(Place, PaletteEntry)> = Vec::new();
        let bindings = contexts.into_iter().flat_map(|context| cx.settings.keys.of(context));
        for binding in bindings.filter(|binding| allows(&binding.action)) {
            let (place, entry) = of_binding(binding, cx);
            let is_same = |other: &PaletteEntry| {
                other.action == entry.action
                    || !entry.command.is_empty() && other.command == entry.command
            };
            if binding.action != ScreenAction::OpenPalette.into()
                && !listed.iter().any(|(_, other)| is_same(other))
            {
                listed.push((place, entry));
            }
        }
        // One entry, `screen`, stands for all panes.
        for row in Row::all().filter(|row| row.view().is_none()) {
            if listed.iter().all(|(_, entry)| entry.command != row.name())
                && allows(&Line::sample(row))
            {
                listed.push((
                    Place::of(row),
                    PaletteEntry::typed(row.name(), row.arguments(), row.description()),
                ));
            }
        }
        listed.sort_by_key(|(place, _)| *place);
        let matches = (0..listed.len()).collect();
        let (headings, entries) =
            listed.into_iter().map(|(place, entry)| (place.heading(), entry)).unzip();
        let (query, place) = (Prompt::default(), ListState::default());
        Self { query, entries, headings, to_panes, matches, typed: None, place, size: (0, 0) }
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
    pub(crate) fn edit(&mut self, key: KeyEvent) {
        self.query.edit(key);
        self.search();
    }

    /// Inserts pasted text into the query.
    pub(crate) fn insert(&mut self, text: &str) {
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
        self.typed = self.whole_command();
    }

    /// Returns the entry for a query that is a valid line. Words that describe another command, such as
    /// "delete branch", remain a search.
    fn whole_command(&self) -> Option<PaletteEntry> {
        let query = without_sign(self.query.text());
        let row = Line::parse(query).ok()??.row;
        let lower = query.to_lowercase();
        let mut matches = self.matches.iter().map(|index| &self.entries[*index]);
        let is_search = if let Some((first, _)) = lower.split_once(' ') {
            let described: Vec<_> = matches.filter(|entry| entry.has_words(&lower)).collect();
            !described.is_empty() && described.iter().all(|entry| entry.command != first)
        } else {
            // An alias may be the start of another word.
            matches.any(|entry| {
                entry.command == lower || row.name() != lower && entry.command.starts_with(&lower)
            })
        };
        (!is_search).then(|| PaletteEntry::typed(query, "", "Run this line"))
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
        usize::from(self.typed.is_some()) + self.matches.len()
    }

    /// Whether no entry matches the query.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the match with this index.
    pub fn entry(&self, index: usize) -> Option<&PaletteEntry> {
        let Some(index) = index.checked_sub(usize::from(self.typed.is_some())) else {
            return self.typed.as_ref();
        };
        self.matches.get(index).and_then(|index| self.entries.get(*index))
    }

    /// Returns the selected entry.
    pub(crate) fn selected(&self) -> Option<&PaletteEntry> {
        self.entry(self.place.selected)
    }

    /// Moves the selection. A page has as many entries as are visible.
    pub(crate) fn go(&mut self, to: Movement) {
        let mut free = self.size.1;
        let visible = self.heights(self.place.offset).take_while(|height| {
            let fits = *height <= free;
            free = free.saturating_sub(*height);
            fits
        });
        let page = visible.count();
        self.place.go(to.by(page), self.len());
    }

    /// Selects the entry at a row of the window. Returns whether the row has an entry.
    pub(crate) fn select_row(&mut self, row: usize) -> bool {
        let (mut index, mut top) = (self.place.offset, 0);
        for height in self.heights(index) {
            if top + height > row {
                break;
            }
            (index, top) = (index + 1, top + height);
        }
        let is_entry = index < self.len() && (row > top || self.heading(index).is_none());
        if is_entry {
            self.place.selected = index;
        }
        is_entry
    }

    /// Sets the size of the list in columns and rows, and keeps the selection visible.
    pub(crate) fn resize(&mut self, width: usize, height: usize) {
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
