//! The monitor with a screen. This module is pure: it uses no terminal, clock or channel, and returns all actions
//! outside the screen as [`UiEffect`](crate::model::effect::UiEffect)s.
//!
//! The [`Monitor`] has the runs, and [`Screens`] the panes. [`App::update`] gives a key or a click to the open window
//! first, then to the text field, and then to the panes. After each event, it calls `sync` of every pane, so no pane
//! needs to know who changed the selection.

pub(crate) mod clicks;
mod lines;
pub(crate) mod performing;
pub mod screen_event;
pub(crate) mod typing;
pub(crate) mod typing_guard;
mod waking;

use crate::app::typing_guard::Guard;
use crate::cells::area::{inner, window};
use crate::command::action::Action;
use crate::command::action::PlayerAction;
use crate::command::ids::PaneId;
use crate::command::keys::KeyContext;
use crate::command::line::Line;
use crate::command::tab::KnownNames;
use crate::key_route::{KeyHolder, KeyRoute, WindowAtPrompt};
use crate::model::context::RunKind;
use crate::model::context::{Context, MonitorSettings, Navigation, Severity};
use crate::model::following::actions::sync_answer;
use crate::model::monitor::Monitor;
use crate::model::questions::actions::leave_answer_to_pane;
use crate::model::run_kind::Role;
use crate::model::selection::Selection;
use crate::panes::debug_log::LogPane;
use crate::screens::Screens;
use crate::screens::layout::Layout;
use crate::widgets::draw_context::DrawContext;
use crate::widgets::overlay::Overlay;
use crate::widgets::overlay::output::CommandOutput;
use crate::widgets::pane_context::PaneContext;
use crate::widgets::prompt::Prompt;
use epaxos_observe::events::cluster_event::ClusterConfig;
use ratatui::layout::Rect;
use std::collections::BTreeMap;
use std::time::Duration;

/// The destination of key presses. The palette takes them from all three, and another window from the panes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Mode {
    /// Keys execute commands.
    #[default]
    Normal,
    /// Keys edit the line at the prompt.
    Prompt,
    /// Keys edit the filter of this list.
    Filter(PaneId),
}

/// The monitor with its screen.
pub struct App {
    pub(crate) monitor: Monitor,
    /// The panes of the displayed run, and their arrangement.
    pub(crate) screens: Screens,
    /// The role of the run to which they belong.
    role: Role,
    /// The panes of the other runs, and the mode, as the user has left them.
    pub(crate) parked: BTreeMap<Role, (Screens, Mode)>,
    /// The window over the panes.
    pub(crate) overlay: Option<Overlay>,
    pub(crate) mode: Mode,
    pub(crate) prompt: Prompt,
    pub(crate) pointer: Pointer,
    pub(crate) guard: Guard,
    /// The pasted lines that wait for a new cluster.
    after_reset: Vec<Line>,
    /// The pasted lines that wait for the effect of those before them.
    pub(crate) waiting_lines: Vec<Line>,
    /// The times of the last tick and of the last frame of [`App::wake`].
    last_tick: Option<Duration>,
    last_frame: Duration,
}

/// What the monitor remembers about the mouse.
#[derive(Default)]
pub(crate) struct Pointer {
    /// The item of the last click. A second click opens it.
    pub clicked: Option<(PaneId, usize)>,
    /// Whether the user has clicked a pane since the last typed command.
    pub has_pointed: bool,
    /// The commands that the last click stands for, until the next input.
    pub echoed: Option<String>,
    /// Whether the button went down outside the player, so that a drag is meant to select text.
    pub is_drag_over_text: bool,
    /// Whether the monitor has said how to select text.
    pub has_explained_selection: bool,
}

impl App {
    /// Creates the monitor of a cluster without events.
    pub fn new(config: ClusterConfig, settings: MonitorSettings) -> Self {
        Self::of(Monitor::new(RunKind::default(), config, settings), Mode::Normal)
    }

    /// Gives a screen to a monitor. `mode` says where the keys go first, unless it opens with a lesson.
    pub fn of(monitor: Monitor, mode: Mode) -> Self {
        let mut app = Self {
            role: monitor.context.kind.role(),
            monitor,
            screens: Screens::default(),
            parked: BTreeMap::new(),
            overlay: None,
            mode,
            prompt: Prompt::default(),
            pointer: Pointer::default(),
            guard: Guard::default(),
            after_reset: Vec::new(),
            waiting_lines: Vec::new(),
            last_tick: None,
            last_frame: Duration::ZERO,
        };
        app.settle();
        app
    }

    /// Shows the log of the program on the screen Debug.
    #[must_use]
    pub fn with_log(mut self, log: LogPane) -> Self {
        *self.screens.panes.of_mut::<LogPane>() = log;
        self
    }

    /// Puts earlier lines into the history of the prompt.
    #[must_use]
    pub fn with_history<'a>(mut self, lines: impl IntoIterator<Item = &'a String>) -> Self {
        lines.into_iter().for_each(|line| self.prompt.remember(line));
        self
    }

    /// Returns the model.
    pub fn monitor(&self) -> &Monitor {
        &self.monitor
    }

    /// Ends the screen, and returns the model.
    pub fn into_monitor(self) -> Monitor {
        self.monitor
    }

    /// Returns the displayed run.
    pub fn context(&self) -> &Context {
        &self.monitor.context
    }

    /// Returns the displayed run with its surface.
    pub(crate) fn draw_context(&self) -> DrawContext<'_> {
        self.screens.draw_context(&self.monitor.context)
    }

    /// Returns the area of the terminal.
    pub fn area(&self) -> Rect {
        self.screens.surface.area
    }

    /// Returns the panes and their arrangement.
    pub fn screens(&self) -> &Screens {
        &self.screens
    }

    /// Returns the command line.
    pub fn prompt(&self) -> &Prompt {
        &self.prompt
    }

    /// Returns the window over the panes.
    pub fn window(&self) -> Option<&Overlay> {
        self.overlay.as_ref()
    }

    /// Returns the destination of key presses.
    pub fn mode(&self) -> Mode {
        self.mode
    }

    /// Gives the keys to the panes or to the prompt.
    pub fn set_mode(&mut self, mode: Mode) {
        self.mode = mode;
    }

    /// Opens or closes the window, and returns the previous one.
    pub fn set_window(&mut self, window: Option<Overlay>) -> Option<Overlay> {
        std::mem::replace(&mut self.overlay, window)
    }

    /// Calls the model, and shows what it has changed. The next event returns the effects.
    pub fn call<T>(&mut self, call: impl FnOnce(&mut Monitor) -> T) -> T {
        let before = self.context().feedback.revision;
        let result = call(&mut self.monitor);
        let feedback = &self.context().feedback;
        if feedback.revision != before || !feedback.navigation.is_empty() {
            self.settle();
        }
        result
    }

    /// Shows the empty cluster that [`UiEffect::Reset`](crate::model::effect::UiEffect::Reset) has requested. `remarks` say
    /// what has become of the previous run.
    pub fn open_cluster(&mut self, config: ClusterConfig, remarks: Vec<String>) {
        self.follow_run();
        self.monitor.open_cluster(config, remarks);
        self.follow_run();
        self.show_panes(Screens::default(), Mode::Prompt);
        self.settle();
        let lines = std::mem::take(&mut self.after_reset);
        self.execute_lines(lines);
    }

    /// Shows the panes of the displayed run, if the monitor has switched to another one.
    fn follow_run(&mut self) {
        let role = self.monitor.context.kind.role();
        let left = std::mem::replace(&mut self.role, role);
        if left != role {
            let (screens, mode) =
                self.parked.remove(&role).unwrap_or((Screens::default(), Mode::Prompt));
            let shown = self.show_panes(screens, mode);
            // The next demo is a new run.
            if left != Role::Demo {
                self.parked.insert(left, shown);
            }
        }
    }

    /// Replaces the panes and the mode, and returns the previous ones.
    fn show_panes(&mut self, mut screens: Screens, mode: Mode) -> (Screens, Mode) {
        *screens.panes.of_mut::<LogPane>() = self.screens.panes.of::<LogPane>().clone();
        screens.surface = std::mem::take(&mut self.screens.surface);
        self.overlay = None;
        self.pointer.clicked = None;
        self.guard = Guard::default();
        (std::mem::replace(&mut self.screens, screens), std::mem::replace(&mut self.mode, mode))
    }

    /// Shows what the last actions requested, and updates everything that is derived from the state.
    pub(crate) fn settle(&mut self) {
        self.follow_run();
        // A request for another position concerns the panes that show it.
        self.screens.follow_display(&self.monitor.context);
        self.follow_navigation();
        sync_answer(&mut self.monitor.context, matches!(self.overlay, Some(Overlay::Why)));
        self.screens.surface.key_route = self.key_route();
        self.monitor.context.window_columns = inner(window(self.area())).width.into();
        self.screens.sync(&mut self.monitor.context);
        // The message depends on what the panes select, and their height on the message.
        let rows = self.sentence_rows(self.area());
        if std::mem::replace(&mut self.screens.sentence_rows, rows) != rows {
            self.screens.sync(&mut self.monitor.context);
        }
        self.monitor.keep_win();
        let is_typing = self.edited_line().is_some_and(|line| !line.text().is_empty());
        self.monitor.context.is_user_busy = is_typing || self.overlay.is_some();
        if let Some(overlay) = &mut self.overlay {
            overlay.sync(&self.screens.draw_context(&self.monitor.context));
        }
    }

    fn follow_navigation(&mut self) {
        if let Some((title, lines)) = self.monitor.context.feedback.output.take() {
            self.overlay = Some(Overlay::Output(CommandOutput::new(title, lines)));
        }
        for mut to in std::mem::take(&mut self.monitor.context.feedback.navigation) {
            // The new page gets the keys if the user can see it.
            if to == Navigation::PageTurned
                && self.screens.layout(&self.monitor.context).pane(PaneId::Lesson).is_some()
            {
                to = Navigation::Lesson;
            }
            match &to {
                Navigation::Prompt(line) => {
                    self.mode = Mode::Prompt;
                    match line {
                        Some(line) => self.prompt.begin(line),
                        // The user can edit or replace a leftover line.
                        None => self.prompt.select(),
                    }
                }
                Navigation::Answer if self.screens.shows_answer(&self.monitor.context) => {
                    self.overlay = None;
                    leave_answer_to_pane(&mut self.monitor.context);
                }
                Navigation::Answer => self.overlay = Some(Overlay::Why),
                // The keys now act on the target.
                Navigation::Link(_) | Navigation::NewCluster | Navigation::Lesson => {
                    (self.overlay, self.mode) = (None, Mode::Normal);
                }
                _ => {}
            }
            self.screens.navigate(&to, &mut self.monitor.context);
        }
    }

    /// Returns the window, if it has the focus. Only the palette takes that from the prompt.
    pub(crate) fn focused_window(&self) -> Option<&Overlay> {
        let has_focus =
            |window: &&Overlay| self.mode != Mode::Prompt || matches!(window, Overlay::Palette(_));
        self.overlay.as_ref().filter(has_focus)
    }

    /// Closes the window above the prompt, if an action concerns what lies behind it.
    pub(crate) fn close_window_for(&mut self, action: &Action) {
        if self.focused_window().is_none() && !action.acts_on_window() && !action.leads_to_a_line()
        {
            self.overlay = None;
        }
    }

    /// Whether the prompt has the keys, and no text.
    pub(crate) fn is_at_empty_prompt(&self) -> bool {
        self.mode == Mode::Prompt
            && self.focused_window().is_none()
            && self.prompt.text().is_empty()
    }

    /// Whether the keys of a window or of the demo may take the row of the prompt.
    pub(crate) fn needs_no_prompt(&self) -> bool {
        self.focused_window().is_some() || self.monitor.context.is_in_demo()
    }

    /// Collects the names that complete a word at the prompt.
    pub(crate) fn known_names(&self) -> KnownNames {
        let cx = &self.monitor.context;
        KnownNames {
            withheld: cx.front_end().withheld(),
            bookmarks: cx
                .timeline
                .chapters()
                .into_iter()
                .map(|(_, name)| name.to_owned())
                .collect(),
            branches: cx
                .timeline
                .run_tree()
                .iter()
                .map(|(_, branch)| branch.name.clone())
                .collect(),
            runs: cx.settings.kept_runs.iter().cloned().collect(),
            ..KnownNames::of(cx.view())
        }
    }

    /// Whether the focused pane stands out, and its selection makes offers. A click does that without
    /// taking the keys from the prompt.
    pub(crate) fn shows_selection(&self) -> bool {
        self.mode != Mode::Prompt || self.pointer.has_pointed
    }

    /// Whether the monitor needs [`Frame`](crate::app::screen_event::ScreenEvent::Frame) events, because time
    /// alone changes it.
    pub fn is_moving(&self) -> bool {
        let holds_letter = self.guard.word.is_some_and(|word| word.held.is_some());
        holds_letter
            || self.guard.typing.is_waiting()
            || self.screens.is_moving()
            || self.monitor.context.timeline.is_moving()
            || self.monitor.context.is_animation_playing()
    }

    /// Returns the active key contexts, the most specific first.
    pub(crate) fn key_contexts(&self) -> Vec<KeyContext> {
        let here = match self.focused_window() {
            Some(overlay) => vec![overlay.key_context()],
            None => self.key_contexts_below(),
        };
        std::iter::once(KeyContext::Always).chain(here).collect()
    }

    /// Returns where keys go now.
    pub(crate) fn key_route(&self) -> KeyRoute {
        let holder = match (self.focused_window(), self.mode) {
            (Some(overlay), _) => KeyHolder::Other(overlay.key_context()),
            (None, Mode::Normal) => KeyHolder::Panes,
            (None, Mode::Prompt) if self.is_at_empty_prompt() => KeyHolder::EmptyPrompt,
            (None, Mode::Prompt) => KeyHolder::Other(KeyContext::Prompt),
            (None, Mode::Filter(_)) => KeyHolder::Other(KeyContext::Filter),
        };
        let window = self.overlay.as_ref().filter(|_| self.focused_window().is_none());
        let window = window.map(|window| WindowAtPrompt {
            context: window.key_context(),
            takes_up: window.has_moved(&self.monitor.context),
        });
        let cx = &self.monitor.context;
        // In these lists, Enter only asks a question.
        let is_asking = matches!(self.screens.focused(cx), PaneId::Clients | PaneId::Trace);
        let passes_enter = self.screens.zoomed && is_asking && !cx.stands_still();
        KeyRoute { holder, panes: self.screens.key_contexts(cx), window, passes_enter }
    }

    /// Returns the key contexts as if no window was open.
    pub fn key_contexts_below(&self) -> Vec<KeyContext> {
        match self.mode {
            Mode::Normal => self.screens.key_contexts(&self.monitor.context),
            Mode::Prompt => vec![KeyContext::Prompt],
            Mode::Filter(_) => vec![KeyContext::Filter],
        }
    }

    /// Returns the selected item as text, or the whole pane if it has no items. An open window takes
    /// the place of the pane. None if there is nothing to copy.
    pub fn text_to_copy(&self) -> Option<String> {
        match &self.overlay {
            Some(overlay) => overlay.text_to_copy(&self.monitor.context),
            None => self.screens.text_to_copy(&self.monitor.context),
        }
    }

    /// Whether Enter at the empty prompt takes a step. It leaves a running cluster alone.
    pub(crate) fn enter_steps(&self) -> bool {
        self.monitor.context.stands_still()
            && self.monitor.context.allows(&PlayerAction::Step.into())
    }

    /// Changes the filter of a list, and applies it.
    pub(crate) fn change_filter(&mut self, list: PaneId, change: impl FnOnce(&mut Prompt)) {
        let pane = self.screens.panes.get_mut(list);
        if let Some(filter) = pane.filter_mut() {
            change(&mut filter.line);
            let cx = &mut self.monitor.context;
            cx.feedback.message = filter.parse().map(|remark| (remark, Severity::Plain));
            pane.filter_changed(&mut PaneContext::new(cx, &self.screens.surface));
        }
    }

    /// Returns the filter that the user edits.
    pub(crate) fn filter_line(&self) -> Option<&Prompt> {
        let Mode::Filter(list) = self.mode else { return None };
        self.screens.panes.get(list).filter().map(|filter| &filter.line)
    }

    /// Takes the settings, the size and the prompt of the app that has had the screen.
    pub fn take_over_from(&mut self, other: &Self) {
        self.monitor.take_over_from(&other.monitor);
        self.screens.surface.area = other.area();
        self.prompt = other.prompt.clone();
        self.settle();
    }

    /// Returns the areas of the screen.
    pub fn layout(&self) -> Layout {
        self.screens.layout(self.context())
    }

    /// Returns the user's settings for changes. The next event shows their effect on the layout.
    pub fn settings_mut(&mut self) -> &mut MonitorSettings {
        self.monitor.settings_mut()
    }

    /// Returns the selection for changes. The panes follow it with the next event.
    pub fn selection_mut(&mut self) -> &mut Selection {
        &mut self.monitor.context.selection
    }
}
