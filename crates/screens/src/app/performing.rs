//! Performs an action of a line, a key or a click. Those that need no screen go on to the monitor.

use crate::app::App;
use crate::app::Mode;
use crate::command::action::Action;
use crate::command::action::PlayerAction;
use crate::command::action::ScreenAction;
use crate::command::glossary;
use crate::command::ids::Screen;
use crate::command::keys::KeyContext;
use crate::command::pane_key::EditKey;
use crate::command::pane_key::PaneKey;
use crate::model::availability::Obstacle;
use crate::model::confirmation::rule::withdraw_question;
use crate::model::context::Context;
use crate::model::context::Navigation;
use crate::model::context::Severity;
use crate::model::effect::UiEffect;
use crate::model::jobs::actions::stop_replay;
use crate::model::player::playback::actions::set_presenting;
use crate::model::questions::actions::{follow_link, move_in_answer};
use crate::model::requests::preview::actions::pick_message;
use crate::model::timeline::export::start_export;
use crate::model::typed_commands::open_prompt_at;
use crate::widgets::overlay::Overlay;
use crate::widgets::overlay::palette::Palette;
use epaxos_observe::control::pending_input::PendingInput;

impl App {
    /// Whether the screen may offer an action. The palette and the hints omit the others.
    pub fn allows(&self, action: &Action) -> bool {
        let cx = &self.monitor.context;
        match action {
            Action::Screen(ScreenAction::Copy) => self.text_to_copy().is_some(),
            &Action::NOW if self.screens.has_held_view(cx) => true,
            _ => cx.allows(action) && self.screens.allows(action, cx),
        }
    }

    /// Performs an action, or returns why it cannot.
    pub(crate) fn perform(&mut self, action: Action) -> Result<(), String> {
        let cx = &mut self.monitor.context;
        if let Err(Obstacle::Refused(reason)) = cx.check(&action) {
            withdraw_question(cx);
            return Err(reason);
        }
        // The way to the answer may lead through the prompt.
        let may_answer = action == EditKey::Enter.into()
            || cx.asks_about(&action)
            || action.leads_to_a_line() && cx.asks_about(&Action::Reset);
        if !may_answer {
            withdraw_question(cx);
        }
        match action {
            Action::Screen(action) => change_screen(self, action)?,
            Action::Edit(key) => edit(self, key)?,
            Action::Pane(key) => {
                let actions = match (key, &mut self.overlay) {
                    (PaneKey::Go(to), Some(overlay)) => {
                        Vec::from_iter(overlay.go(to, &self.screens.draw_context(cx)))
                    }
                    _ => self.screens.handle(key, cx),
                };
                actions.into_iter().try_for_each(|action| self.perform(action))?;
            }
            Action::Export(export, steps) => {
                start_export(cx, export, steps, self.screens.diagram(cx))?;
            }
            action => perform_in_monitor(self, &action)?,
        }
        self.follow_run();
        Ok(())
    }

    /// Performs the action of a key or a click, and shows its error.
    pub(crate) fn execute(&mut self, action: impl Into<Action>) {
        let result = self.perform(action.into());
        self.monitor.context.notify_error(result);
    }
}

/// Lets the monitor perform an action, and does what it means for the window and for pasted lines.
fn perform_in_monitor(app: &mut App, action: &Action) -> Result<(), String> {
    match action {
        // An open answer would hold the views again.
        &Action::NOW => drop(app.overlay.take_if(|window| matches!(window, Overlay::Why))),
        Action::Reset if !app.context().asks_about(action) => app.after_reset.clear(),
        _ => {}
    }
    app.monitor.perform(action.clone())?;
    if matches!(action, Action::Cancel | Action::Reset) && !app.context().asks_about(action) {
        app.waiting_lines.clear();
    }
    if matches!(action, Action::Quit | Action::Reset) {
        keep_keys(app);
    }
    Ok(())
}

/// Follows the monitor out of the course. The keys stay where they are, so that the user can repeat one that has led to
/// a question.
pub(crate) fn keep_keys(app: &mut App) {
    let mode = app.mode;
    app.follow_run();
    app.mode = mode;
}

fn change_screen(app: &mut App, action: ScreenAction) -> Result<(), String> {
    let cx = &mut app.monitor.context;
    match action {
        ScreenAction::Show(screen) => show_screen(app, screen),
        ScreenAction::Enlarge(pane) => {
            leave_list(app);
            app.screens.enlarge(pane, &app.monitor.context);
        }
        ScreenAction::Stage => show_stage(app),
        ScreenAction::ToggleStage => {
            // An enlarged pane would hide the stage.
            if app.screens.shown == Screen::Overview {
                app.screens.show_all_panes();
            }
            set_presenting(cx, !cx.settings.presenting);
        }
        ScreenAction::FocusNext => app.screens.move_focus(1, cx),
        ScreenAction::FocusBack => app.screens.move_focus(-1, cx),
        ScreenAction::Zoom => app.screens.zoomed = !app.screens.zoomed,
        ScreenAction::Filter(text) => {
            app.screens.focus_on_list(cx);
            let list = app.screens.focused(cx);
            app.change_filter(list, |line| line.set(&text));
        }
        ScreenAction::OpenFilter => open_filter(app),
        ScreenAction::OpenPrompt => cx.navigate(Navigation::Prompt(None)),
        ScreenAction::OpenPromptAt(replica) => open_prompt_at(cx, replica),
        ScreenAction::OpenPalette => open_palette(app),
        ScreenAction::DraftExport => cx.navigate(Navigation::Prompt(Some("export ".to_owned()))),
        ScreenAction::DraftWhatIf => {
            let (_, here) = cx.timeline.position();
            let at = cx.selection.focused.entry.or(here.checked_sub(1));
            let at = at.ok_or("the run has no step to change")?;
            cx.navigate(Navigation::Prompt(Some(format!("what-if #{at} "))));
        }
        ScreenAction::Observe(observer) => cx.selection.observer = observer,
        ScreenAction::NextObserver => cx.selection.next_observer(cx.timeline.view()),
        ScreenAction::Theme(theme) => cx.settings.theme = theme,
        ScreenAction::NextTheme => {
            cx.settings.theme = cx.theme().next();
            cx.notify(format!("theme: {}", cx.theme().name()), Severity::Plain);
        }
        ScreenAction::PickMessage(id) => pick_message(cx, id),
        ScreenAction::Why => show_answer(app),
        ScreenAction::MoveInAnswer(to) => move_in_answer(cx, to),
        ScreenAction::FollowLink => follow_link(cx),
        ScreenAction::Legend => {
            let lines = glossary::explain(app.screens.titles(cx));
            app.monitor.show_window("legend".to_owned(), lines);
        }
        ScreenAction::Wake => {
            let timer = PendingInput::Wake(cx.selection.replica());
            app.perform(timer.into())?;
        }
        ScreenAction::CrashOrRestart => {
            let command = cx.selection.crash_or_restart(cx.view());
            app.perform(command.into())?;
        }
        ScreenAction::Copy => {
            let text = app.text_to_copy().filter(|text| !text.is_empty());
            let text = text.ok_or("nothing is selected here to copy")?;
            app.monitor.context.feedback.effects.push(UiEffect::Copy(text));
        }
        ScreenAction::Save(save) => cx.feedback.effects.push(UiEffect::Save(save)),
        ScreenAction::Mouse => toggle_mouse(cx),
        ScreenAction::Redraw => cx.feedback.effects.push(UiEffect::Redraw),
        ScreenAction::Suspend => cx.feedback.effects.push(UiEffect::Suspend),
    }
    Ok(())
}

/// Shows another screen. Says so if it is not about the user's own cluster.
fn show_screen(app: &mut App, screen: Screen) {
    leave_list(app);
    let leaves_lesson = app.screens.shown == Screen::Lesson && app.monitor.home().is_some();
    app.screens.switch_to(screen);
    let cx = &mut app.monitor.context;
    // The stage takes the place of the overview.
    if screen == Screen::Overview && cx.settings.presenting {
        set_presenting(cx, false);
    }
    if let Some(way_back) = cx.way_back.filter(|_kind| leaves_lesson) {
        let label = format!("returns to {}", way_back.name());
        let home = app.screens.draw_context(cx).offer(Action::NOW, label);
        cx.notify(format!("this is the cluster of the lesson; {}", home.text()), Severity::Plain);
    }
}

fn show_stage(app: &mut App) {
    leave_list(app);
    app.screens.switch_to(Screen::Overview);
    if !app.monitor.context.settings.presenting {
        set_presenting(&mut app.monitor.context, true);
    }
}

fn leave_list(app: &mut App) -> bool {
    let has_left = app.monitor.leave_list();
    app.follow_run();
    has_left
}

/// Shows the answer in its pane, or in a window if the layout has no such pane.
fn show_answer(app: &mut App) {
    if app.screens.focus_on_answer(&app.monitor.context) {
        return;
    }
    if app.monitor.context.suggested_questions().is_empty() {
        app.monitor.context.notify("select an item to ask about", Severity::Plain);
    } else {
        app.overlay = Some(Overlay::Why);
    }
}

fn open_filter(app: &mut App) {
    app.screens.focus_on_list(&app.monitor.context);
    let list = app.screens.focused(&app.monitor.context);
    if let Some(filter) = app.screens.panes.get_mut(list).filter_mut() {
        filter.line.select();
        app.mode = Mode::Filter(list);
    }
}

fn open_palette(app: &mut App) {
    if matches!(app.overlay, Some(Overlay::Palette(_))) {
        return;
    }
    // The commands of the panes work at the prompt too.
    let panes = (app.mode == Mode::Prompt).then(|| app.screens.key_contexts(&app.monitor.context));
    let contexts = panes.into_iter().flatten().chain(app.key_contexts_below());
    let contexts = contexts.chain([KeyContext::Always]);
    let palette = Palette::new(&app.monitor.context, contexts, |action| app.allows(action));
    app.overlay = Some(Overlay::Palette(Box::new(palette)));
}

fn toggle_mouse(cx: &mut Context) {
    cx.settings.mouse = !cx.settings.mouse;
    let owner = match (cx.settings.mouse, cx.front_end().is_in_browser()) {
        (true, _) => "monitor",
        (false, true) => "browser",
        (false, false) => "terminal",
    };
    cx.notify(format!("the {owner} handles the mouse"), Severity::Plain);
    cx.feedback.effects.push(UiEffect::CaptureMouse(cx.settings.mouse));
}

fn edit(app: &mut App, key: EditKey) -> Result<(), String> {
    match key {
        EditKey::Enter => enter(app)?,
        EditKey::Back => back(app)?,
        EditKey::Complete | EditKey::CompleteBack => {
            let known = app.known_names();
            app.prompt.complete(&known, key == EditKey::Complete);
        }
        EditKey::HistoryBack => app.prompt.back(),
        EditKey::HistoryForward => app.prompt.forward(),
    }
    Ok(())
}

fn enter(app: &mut App) -> Result<(), String> {
    if let Some(Overlay::Palette(palette)) =
        app.overlay.take_if(|window| matches!(window, Overlay::Palette(_)))
    {
        let Some(entry) = palette.selected() else { return Ok(()) };
        if let Some(action) = &entry.action {
            return app.perform(action.clone());
        }
        match app.monitor.parse(&entry.command) {
            Ok(Some(line)) if line.missing_arguments().is_none() => app.execute_lines(vec![line]),
            // The user adds the arguments.
            _ => app
                .monitor
                .context
                .navigate(Navigation::Prompt(Some(format!("{} ", entry.command)))),
        }
        return Ok(());
    }
    match app.mode {
        Mode::Prompt if app.is_at_empty_prompt() => {
            if let Some(input) = app.monitor.context.chosen_input() {
                app.perform(input.into())?;
            } else if app.enter_steps() {
                app.perform(PlayerAction::Step.into())?;
            }
        }
        Mode::Prompt => app.submit_line(),
        Mode::Filter(_) => app.mode = Mode::Normal,
        Mode::Normal => {}
    }
    Ok(())
}

/// Goes back one level. Never quits the program.
fn back(app: &mut App) -> Result<(), String> {
    if app.overlay.take().is_some() {
        return Ok(());
    }
    if let Some(job) = stop_replay(&mut app.monitor.context) {
        app.monitor.context.notify(format!("{job}; stopped"), Severity::Plain);
        return Ok(());
    }
    app.guard.has_strayed = false;
    let focused = app.screens.focused(&app.monitor.context);
    let is_filtered =
        app.screens.panes.get(focused).filter().is_some_and(|filter| !filter.text().is_empty());
    match std::mem::take(&mut app.mode) {
        // A rejected line is no draft. It stays in the history.
        Mode::Prompt if app.prompt.error().is_some() => app.prompt.clear(),
        Mode::Prompt => {}
        Mode::Filter(list) => app.change_filter(list, |line| line.set("")),
        Mode::Normal if app.screens.zoomed => app.screens.zoomed = false,
        Mode::Normal if is_filtered => app.change_filter(focused, |line| line.set("")),
        Mode::Normal => {
            if !leave_list(app)
                && let Some(action) = app.screens.back(&mut app.monitor.context)
            {
                app.perform(action)?;
            }
        }
    }
    Ok(())
}
