//! The interface of a pane. A pane owns its state, its keys, its filter and its picture. What several
//! panes show lies in the [`Context`], so no pane needs to know another one. A pane only reads the run, and
//! returns what the user asks of it as an [`Action`].

use std::any::Any;

use dyn_clone::DynClone;
use ratatui::layout::{Position, Rect};

use crate::cells::area::{SizeClass, inner, take_top};
use crate::command::action::Action;
use crate::command::keys::KeyContext;
use crate::command::keys::table::TableRow;
use crate::command::offer::ClusterPart;
use crate::command::pane_key::PaneKey;
use crate::model::context::{Context, Navigation, Ticked};
use crate::model::selection::FocusedItem;
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::pane_context::PaneContext;
use crate::widgets::prompt::Prompt;
use epaxos_observe::network::query::Query;

/// One part of the screen that can have the focus.
///
/// The screen calls [`Pane::sync`] after every change, and draws the pane afterwards.
pub trait Pane: Any + DynClone + Send + Sync {
    /// Returns the pane's own keys, which share one context.
    fn keys(&self) -> &'static [TableRow] {
        &[]
    }

    /// Returns the context of the keys that apply while it has the focus.
    fn key_context(&self) -> Option<KeyContext> {
        self.keys().first().map(|row| row.context)
    }

    /// Returns the titles under which the glossary explains what the pane shows.
    fn titles(&self) -> &'static [&'static str];

    /// Follows the displayed cluster and the size of the pane, and publishes the selection. Cheap if
    /// nothing has changed.
    fn sync(&mut self, _place: Placement, _cx: &mut PaneContext) {}

    /// Executes a command, if it is one of this pane.
    fn handle(&mut self, _command: PaneKey, _place: Placement, _cx: &mut PaneContext) -> Handled {
        Handled::Ignored
    }

    /// Whether a command of this pane has an effect now. None for all other commands.
    fn can_handle(&self, _command: PaneKey, _cx: &Context) -> Option<bool> {
        None
    }

    /// Selects the item at a position. Returns `None` if there is none.
    fn click(
        &mut self,
        _at: Position,
        _place: Placement,
        _cx: &mut PaneContext,
    ) -> Option<Clicked> {
        None
    }

    /// Follows a request to show something else, if it concerns this pane.
    fn navigate(&mut self, _to: &Navigation, _cx: &mut PaneContext) {}

    /// Returns the filter, if the pane is a list with one.
    fn filter(&self) -> Option<&ListFilter> {
        None
    }

    /// Returns the filter for changes. The caller then calls [`Pane::filter_changed`].
    fn filter_mut(&mut self) -> Option<&mut ListFilter> {
        None
    }

    /// Applies a changed filter.
    fn filter_changed(&mut self, _cx: &mut PaneContext) {}

    /// Returns the items that the pane selects, for commands that name none.
    fn focused_item(&self, _cx: &Context) -> FocusedItem {
        FocusedItem::default()
    }

    /// Returns the replica, message or link that the pane selects, if that should offer its actions.
    fn selected_part(&self, _cx: &Context) -> Option<ClusterPart> {
        None
    }

    /// Whether a tick changes what the pane shows.
    fn changes_with(&mut self, _ticked: Ticked, _cx: &Context) -> bool {
        false
    }

    /// Whether something moves in the pane, so that it needs frames without any event.
    fn is_moving(&self) -> bool {
        false
    }

    /// Returns the selected item as text, or the whole pane if it has no items. None if there is
    /// nothing to copy.
    fn text_to_copy(&self, _cx: &DrawContext) -> Option<String> {
        None
    }

    /// Draws the pane.
    fn render(&self, frame: &mut Frame, place: Placement, cx: &DrawContext);
}

dyn_clone::clone_trait_object!(Pane);

/// The place of a pane on the screen.
#[derive(Clone, Copy, Debug)]
pub struct Placement {
    /// The area of the pane with its frame. Empty while the pane is not visible.
    pub area: Rect,
    /// The size of the terminal.
    pub size: SizeClass,
    /// Whether the keys act on this pane.
    pub focused: bool,
    /// Whether the frame shows the focus: not while a window or the prompt has the keys.
    pub framed: bool,
    /// What other panes of the same screen show.
    pub elsewhere: ShownElsewhere,
}

/// What other panes of a screen show, so that a pane need not repeat it.
#[derive(Clone, Copy, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct ShownElsewhere {
    /// The reason for the state of the selected instance.
    pub answer: bool,
    /// Its dependencies.
    pub dependencies: bool,
    /// Its attributes at each replica.
    pub attributes: bool,
    /// The selected step.
    pub step: bool,
    /// The welcome of an unused cluster.
    pub welcome: bool,
}

impl Placement {
    /// Returns the area within the frame, without this many rows of headings.
    pub(crate) fn rows(self, headings: u16) -> Rect {
        let mut rows = inner(self.area);
        take_top(&mut rows, headings);
        rows
    }

    /// Returns the number of rows within the frame, without this many headings.
    pub(crate) fn height(self, headings: u16) -> usize {
        usize::from(self.rows(headings).height)
    }

    /// Returns the row of a click below this many headings. None outside of the rows.
    pub(crate) fn row_at(self, at: Position, headings: u16) -> Option<usize> {
        let rows = self.rows(headings);
        rows.contains(at).then(|| usize::from(at.y - rows.y))
    }
}

/// What a pane has done with a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Handled {
    /// It is not a command of this pane.
    Ignored,
    /// The pane has executed it.
    Done,
    /// The pane has executed it, and must be visible now.
    Shown,
    /// It stands for these actions, which the app performs in order.
    Actions(Vec<Action>),
}

impl Handled {
    pub(crate) fn action(action: impl Into<Action>) -> Self {
        Self::Actions(vec![action.into()])
    }
}

/// What a click has hit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Clicked {
    /// The item that the pane has selected. The number identifies it, so that a second click opens it.
    Item(usize),
    /// Something that stands for this action, which the app performs.
    Action(Action),
}

/// The filter of a list.
#[derive(Clone, Debug, Default)]
pub struct ListFilter {
    /// The text, while the user edits it and afterwards.
    pub line: Prompt,
    query: Query,
}

impl ListFilter {
    /// Returns the text.
    pub fn text(&self) -> &str {
        self.line.text()
    }

    /// Returns the parsed filter.
    pub(crate) fn query(&self) -> &Query {
        &self.query
    }

    /// Whether the list is filtered.
    pub(crate) fn is_active(&self) -> bool {
        !self.query.is_empty()
    }

    /// Parses the text again after a change. Returns a remark about the terms that are searched as text because
    /// they are invalid.
    pub(crate) fn parse(&mut self) -> Option<String> {
        self.query = Query::parse(self.line.text());
        Query::advice(self.line.text())
            .map(|advice| format!("{advice}; the filter uses it as text"))
    }

    /// Returns the title of the list, followed by the filter.
    pub(crate) fn title(&self, title: &str) -> String {
        match self.text() {
            "" => title.to_owned(),
            filter => format!("{title} / {filter}"),
        }
    }
}
