//! The whole state of the monitor, and how events change it. This module is pure: it uses no terminal,
//! clock or channel, and returns all actions outside the screen as [`UiEffect`]s.
//!
//! The [`Context`] holds what all panes share, and [`Screens`] holds the panes. [`App::update`] gives
//! a key or a click to the open window first, then to the text field, the panes, and the shared state.

mod challenges;
mod clicks;
mod export_job;
pub(crate) mod guard;
mod lines;
mod links;
mod side;
mod switching;
mod tips;
pub(crate) mod typing;
mod wins;

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use crate::app::guard::Guard;
use crate::app::side::Side;
use crate::command::UiCommand;
use crate::context::failed_test::FailedTest;
use crate::context::key_route::{KeyHolder, KeyRoute, WindowAtPrompt};
use crate::context::{Context, MonitorSettings, Navigation, Severity, WayBack};
use crate::effect::UiEffect;
use crate::ids::PaneId;
use crate::keys::KeyContext;
use crate::overlay::Overlay;
use crate::overlay::output::CommandOutput;
use crate::overlay::palette::{Palette, PaletteChoice};
use crate::prompt::Prompt;
use crate::screens::Screens;
use crate::shell::glossary;
use crate::shell::line::Line;
use crate::shell::saving::Save;
use crate::shell::tab::KnownNames;
use crate::wins::Wins;
use epaxos_core::lesson::Lesson;
use epaxos_core::observe::cluster_event::ClusterConfig;
use epaxos_core::observe::count::counted;
use epaxos_core::timeline::opened_run::OpenedRun;
use epaxos_core::timeline::search::SearchOutcome;
use epaxos_core::timeline::tree::{BranchId, RunTree};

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

/// The state of the monitor.
pub struct App {
    /// What all panes share.
    pub context: Context,
    /// The panes, and their arrangement.
    pub screens: Screens,
    /// The window over the panes.
    pub overlay: Option<Overlay>,
    /// The destination of key presses.
    pub mode: Mode,
    /// The command line.
    pub prompt: Prompt,
    /// The item of the last click. A second click opens it.
    pub(crate) clicked: Option<(PaneId, usize)>,
    /// Whether the user has clicked a pane since the last typed command.
    pub(crate) has_pointed: bool,
    /// The commands that the last click stands for, until the next input.
    pub(crate) echoed: Option<String>,
    /// The advice that follows the last message.
    pub(crate) tips: Vec<&'static str>,
    /// Whether the button went down outside the player, so that a drag is meant to select text.
    pub(crate) is_drag_over_text: bool,
    /// Whether the monitor has said how to select text.
    pub(crate) has_explained_selection: bool,
    pub(crate) guard: Guard,
    /// The cluster while the screen shows lessons, and the lessons afterwards.
    pub(crate) hidden: Option<Box<Side>>,
    /// The pasted lines that wait for a new cluster.
    after_reset: Vec<Line>,
    /// The pasted lines that wait for the effect of those before them.
    pub(crate) waiting_lines: Vec<Line>,
    wins: Wins,
    /// The wins since the last [`UiEffect::StoreWins`].
    new_wins: Wins,
}

impl App {
    /// Creates the monitor of a cluster without events.
    pub fn new(config: ClusterConfig, settings: MonitorSettings) -> Self {
        Self::of(Context::new(config, settings))
    }

    fn of(context: Context) -> Self {
        Self {
            context,
            screens: Screens::default(),
            overlay: None,
            mode: Mode::default(),
            prompt: Prompt::default(),
            clicked: None,
            has_pointed: false,
            echoed: None,
            tips: Vec::new(),
            is_drag_over_text: false,
            has_explained_selection: false,
            guard: Guard::default(),
            hidden: None,
            after_reset: Vec::new(),
            waiting_lines: Vec::new(),
            wins: Wins::default(),
            new_wins: Wins::default(),
        }
    }

    /// Replaces the live cluster by a recorded run, and shows its end.
    #[must_use]
    pub fn with_recording(mut self, run_tree: RunTree) -> Self {
        self.context.open_recording(run_tree);
        self.settle();
        self
    }

    /// Like [`App::with_recording`], and says what the user has opened under this name.
    #[must_use]
    pub fn with_opened_run(self, name: &str, run: OpenedRun) -> Self {
        let OpenedRun { recorded, problems, at, .. } = run;
        let steps = recorded.run_tree.main().len();
        let mut said =
            vec![format!("{name}: {}; p and n step back and forth", counted(steps, "step"))];
        let severity = if problems.is_empty() { Severity::Plain } else { Severity::Bad };
        said.extend(problems.into_iter().chain(recorded.why));
        said.extend((!recorded.has_comparable_digests).then(|| OpenedRun::NOT_COMPARED.to_owned()));
        let mut app = self.with_recording(recorded.run_tree);
        if at < steps {
            app.context.go_to_and_report(BranchId::MAIN, at);
            app.settle();
        }
        app.context.notify(said.join("; "), severity);
        app
    }

    /// Announces that the live cluster will report a run which has failed a test.
    #[must_use]
    pub fn with_failed_test(mut self, test: FailedTest) -> Self {
        self.context.failed_test = Some(test);
        self
    }

    /// Replaces the live cluster by lessons, which have a name each. Starts the chosen one, or shows
    /// the list.
    #[must_use]
    pub fn with_lessons(mut self, lessons: Vec<(String, Lesson)>, chosen: Option<usize>) -> Self {
        self.context.way_back = self.context.settings.starts_clusters.then_some(WayBack::Live);
        self.screens.open_lessons(lessons, chosen, &mut self.context);
        self.settle();
        self
    }

    /// Shows what the last actions requested, and updates everything that is derived from the state.
    pub fn settle(&mut self) {
        // A request for another position concerns the panes that show it.
        self.screens.follow_display(&self.context);
        self.follow_navigation();
        self.context.sync_answer(matches!(self.overlay, Some(Overlay::Why)));
        self.context.surface.key_route = self.key_route();
        self.screens.sync(&mut self.context);
        // The message depends on what the panes select, and their height on the message.
        let rows = self.sentence_rows(self.context.surface.area);
        if std::mem::replace(&mut self.screens.sentence_rows, rows) != rows {
            self.screens.sync(&mut self.context);
        }
        self.keep_win();
        if let Some(overlay) = &mut self.overlay {
            overlay.sync(&self.context);
        }
    }

    fn follow_navigation(&mut self) {
        if let Some((title, lines)) = self.context.feedback.output.take() {
            self.overlay = Some(Overlay::Output(CommandOutput::new(title, lines)));
        }
        for to in std::mem::take(&mut self.context.feedback.navigation) {
            match &to {
                Navigation::Prompt(line) => {
                    self.mode = Mode::Prompt;
                    match line {
                        Some(line) => self.prompt.begin(line),
                        // The user can edit or replace a leftover line.
                        None => self.prompt.select(),
                    }
                }
                Navigation::Answer => self.overlay = Some(Overlay::Why),
                // The keys now act on the target.
                Navigation::Link(_) | Navigation::NewCluster | Navigation::Lesson => {
                    (self.overlay, self.mode) = (None, Mode::Normal);
                }
                _ => {}
            }
            self.screens.navigate(&to, &mut self.context);
        }
    }

    /// Returns the window, if it has the focus. Only the palette takes that from the prompt.
    pub(crate) fn focused_window(&self) -> Option<&Overlay> {
        let has_focus =
            |window: &&Overlay| self.mode != Mode::Prompt || matches!(window, Overlay::Palette(_));
        self.overlay.as_ref().filter(has_focus)
    }

    /// Closes the window above the prompt, if a command acts on what lies behind it.
    pub(crate) fn close_window_for(&mut self, command: UiCommand) {
        if self.focused_window().is_none()
            && !command.acts_on_window()
            && !command.leads_to_a_line()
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
        self.focused_window().is_some() || self.context.is_in_demo()
    }

    /// Collects the names that complete a word at the prompt.
    pub(crate) fn known_names(&self) -> KnownNames {
        let cx = &self.context;
        KnownNames { withheld: cx.front_end().withheld(), ..KnownNames::of(cx.view()) }
    }

    /// Whether the focused pane stands out, and its selection makes offers. A click does that without
    /// taking the keys from the prompt.
    pub(crate) fn shows_selection(&self) -> bool {
        self.mode != Mode::Prompt || self.has_pointed
    }

    /// Whether the monitor needs [`Frame`](crate::screen_event::ScreenEvent::Frame) events, because time
    /// alone changes it.
    pub fn is_moving(&self) -> bool {
        let holds_letter = self.guard.word.is_some_and(|word| word.held.is_some());
        holds_letter
            || self.guard.typing.is_waiting()
            || self.screens.is_moving()
            || self.context.timeline.is_moving()
            || self.context.is_film_playing()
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
            takes_up: window.has_moved(&self.context),
        });
        KeyRoute { holder, panes: self.screens.key_contexts(&self.context), window }
    }

    /// Returns the key contexts as if no window was open.
    pub fn key_contexts_below(&self) -> Vec<KeyContext> {
        match self.mode {
            Mode::Normal => self.screens.key_contexts(&self.context),
            Mode::Prompt => vec![KeyContext::Prompt],
            Mode::Filter(_) => vec![KeyContext::Filter],
        }
    }

    /// Executes a command of a key, a click or the palette.
    pub(crate) fn execute(&mut self, command: UiCommand) {
        if !self.context.front_end().offers_key(command) {
            return;
        }
        let is_typed = command == UiCommand::Enter && self.mode == Mode::Prompt;
        let typed = is_typed.then(|| self.parse(self.prompt.text()).ok()??.key());
        let is_typed_quit = typed.flatten() == Some(UiCommand::Quit);
        self.guard.asked_to_reset &= command.leads_to_a_line();
        match command {
            // The question before the end concerns the cluster, and not the lesson.
            UiCommand::Quit => self.leave_lessons(),
            UiCommand::Now if self.context.way_back.is_some() => return self.go_home(),
            // An open answer would hold the views again.
            UiCommand::Now if matches!(self.overlay, Some(Overlay::Why)) => self.overlay = None,
            UiCommand::Show(screen) => return self.show_screen(screen),
            UiCommand::Lesson | UiCommand::Lessons if !self.return_to_lessons() => {
                return self.learn(None);
            }
            _ => {}
        }
        let cx = &mut self.context;
        cx.feedback.asked_to_leave &= command == UiCommand::Quit || is_typed_quit;
        match (command, &mut self.overlay) {
            (UiCommand::Go(to), Some(overlay)) => overlay.go(to, cx),
            (UiCommand::Why, _) => self.show_answer(),
            (UiCommand::ExplainPane, _) => {
                let lines = glossary::explain(self.screens.titles(cx));
                cx.feedback.output = Some(("legend".to_owned(), lines));
            }
            (UiCommand::OpenPrompt, _) => cx.navigate(Navigation::Prompt(None)),
            // The user completes the command.
            (UiCommand::Export, _) => cx.navigate(Navigation::Prompt(Some("export ".to_owned()))),
            (UiCommand::OpenFilter, _) => self.open_filter(),
            (UiCommand::OpenPalette, Some(Overlay::Palette(_))) => {}
            (UiCommand::OpenPalette, _) => {
                // The commands of the panes work at the prompt too.
                let panes = (self.mode == Mode::Prompt).then(|| self.screens.key_contexts(cx));
                let contexts = panes.into_iter().flatten().chain(self.key_contexts_below());
                let contexts = contexts.chain([KeyContext::Always]);
                let can_execute = |command| self.can_execute(command);
                let palette = Palette::new(&self.context, contexts, can_execute);
                self.overlay = Some(Overlay::Palette(Box::new(palette)));
            }
            (UiCommand::Complete | UiCommand::CompleteBack, _) => {
                let known = self.known_names();
                self.prompt.complete(&known, command == UiCommand::Complete);
            }
            (UiCommand::HistoryBack, _) => self.prompt.back(),
            (UiCommand::HistoryForward, _) => self.prompt.forward(),
            (UiCommand::Enter, _) => self.enter(),
            (UiCommand::Back, _) => self.back(),
            (UiCommand::Copy, _) => match self.text_to_copy().filter(|text| !text.is_empty()) {
                Some(text) => self.context.feedback.effects.push(UiEffect::Copy(text)),
                None => self.context.notify("nothing is selected here to copy", Severity::Bad),
            },
            (UiCommand::Save, _) => cx.feedback.effects.push(UiEffect::Save(Save::default())),
            (UiCommand::Redraw, _) => cx.feedback.effects.push(UiEffect::Redraw),
            (UiCommand::Suspend, _) => cx.feedback.effects.push(UiEffect::Suspend),
            (UiCommand::Quit, _) => cx.leave(),
            _ => {
                let _known = self.screens.handle(command, cx) || cx.handle(command);
            }
        }
    }

    /// Whether a command has an effect now. The palette and the hints omit the others.
    pub fn can_execute(&self, command: UiCommand) -> bool {
        let cx = &self.context;
        if !cx.front_end().offers_key(command) || cx.challenge_excludes(command) {
            return false;
        }
        if command == UiCommand::Copy {
            return self.text_to_copy().is_some();
        }
        if matches!(command, UiCommand::Lesson | UiCommand::Lessons) && !cx.settings.has_lessons {
            return true;
        }
        if command == UiCommand::Now && self.screens.has_held_view(cx) {
            return true;
        }
        let delivers = cx.selection.focused.previews && cx.selection.input.is_some()
            || cx.selection.flight(cx.view()).is_some();
        if cx.is_read_only()
            && (command.changes_cluster() || command == UiCommand::Open && delivers)
        {
            return false;
        }
        let in_panes = self.screens.can_handle(command, cx);
        in_panes.or_else(|| cx.can_handle(command)).unwrap_or(true)
    }

    /// Shows the answer in its pane, or in a window if the layout has no such pane.
    fn show_answer(&mut self) {
        if self.screens.focus_on_answer(&self.context) {
            return;
        }
        if self.context.suggested_questions().is_empty() {
            self.context.notify("select an item to ask about", Severity::Plain);
        } else {
            self.overlay = Some(Overlay::Why);
        }
    }

    /// Returns the selected item as text, or the whole pane if it has no items. An open window takes
    /// the place of the pane. None if there is nothing to copy.
    pub fn text_to_copy(&self) -> Option<String> {
        match &self.overlay {
            Some(overlay) => overlay.text_to_copy(&self.context),
            None => self.screens.text_to_copy(&self.context),
        }
    }

    fn enter(&mut self) {
        if let Some(Overlay::Palette(palette)) = &self.overlay {
            let choice = palette.selected().cloned();
            self.overlay = None;
            return match choice {
                Some(PaletteChoice::Ui(command)) => self.execute(command),
                Some(PaletteChoice::Typed(text)) => match self.parse(&text) {
                    Ok(Some(line)) if !line.lacks_arguments() => self.execute_lines(vec![line]),
                    // The user adds the arguments.
                    _ => self.context.navigate(Navigation::Prompt(Some(format!("{text} ")))),
                },
                None => {}
            };
        }
        match self.mode {
            Mode::Prompt if self.is_at_empty_prompt() => {
                if let Some(input) = self.context.chosen_input() {
                    self.context.trigger(input);
                } else if self.enter_steps() {
                    self.execute(UiCommand::Step);
                }
            }
            Mode::Prompt => self.submit(),
            Mode::Filter(_) => self.mode = Mode::Normal,
            Mode::Normal => {}
        }
    }

    /// Whether Enter at the empty prompt takes a step. It leaves a running cluster alone.
    pub(crate) fn enter_steps(&self) -> bool {
        self.context.stands_still() && self.can_execute(UiCommand::Step)
    }

    /// Goes back one level. Never quits the program.
    fn back(&mut self) {
        if self.overlay.take().is_some() {
            return;
        }
        if let Some(job) = self.context.stop_job() {
            return self.context.notify(format!("{job}; stopped"), Severity::Plain);
        }
        self.guard.has_strayed = false;
        match std::mem::take(&mut self.mode) {
            // A rejected line is no draft. It stays in the history.
            Mode::Prompt if self.prompt.error().is_some() => self.prompt.clear(),
            Mode::Prompt => {}
            Mode::Filter(list) => self.change_filter(list, |line| line.set("")),
            Mode::Normal if self.screens.zoomed => self.screens.zoomed = false,
            Mode::Normal => {
                let focused = self.screens.focused(&self.context);
                match self.screens.panes.get(focused).filter() {
                    Some(filter) if !filter.text().is_empty() => {
                        self.change_filter(focused, |line| line.set(""));
                    }
                    _ => {
                        if !self.leave_list() {
                            self.screens.back(&mut self.context);
                        }
                    }
                }
            }
        }
    }

    fn open_filter(&mut self) {
        self.screens.focus_on_list(&self.context);
        let list = self.screens.focused(&self.context);
        if let Some(filter) = self.screens.panes.get_mut(list).filter_mut() {
            filter.line.select();
            self.mode = Mode::Filter(list);
        }
    }

    /// Changes the filter of a list, and applies it.
    pub(crate) fn change_filter(&mut self, list: PaneId, change: impl FnOnce(&mut Prompt)) {
        let pane = self.screens.panes.get_mut(list);
        if let Some(filter) = pane.filter_mut() {
            change(&mut filter.line);
            filter.parse(&mut self.context);
            pane.filter_changed(&mut self.context);
        }
    }

    /// Returns the filter that the user edits.
    pub(crate) fn filter_line(&self) -> Option<&Prompt> {
        let Mode::Filter(list) = self.mode else { return None };
        self.screens.panes.get(list).filter().map(|filter| &filter.line)
    }

    /// Processes the result of a schedule search. Does not switch to the result while the user types,
    /// or while a window is open.
    pub fn finish_search(
        &mut self,
        cancelled: &Arc<AtomicBool>,
        outcome: Result<SearchOutcome, String>,
    ) {
        let line = match self.mode {
            Mode::Normal => None,
            Mode::Prompt => Some(&self.prompt),
            Mode::Filter(_) => self.filter_line(),
        };
        let is_typing = line.is_some_and(|line| !line.text().is_empty());
        let is_user_busy = is_typing || self.overlay.is_some();
        if let Some(side) = &mut self.hidden {
            side.context.finish_search(cancelled, outcome.clone(), true);
        }
        self.context.finish_search(cancelled, outcome, is_user_busy);
        self.settle();
    }
}
