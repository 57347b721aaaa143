//! The key bar: the most useful keys that work now, beside those of the player.

use ratatui::layout::Rect;
use ratatui::text::{Line, Span};

use crate::app::App;
use crate::cells::area::split;
use crate::chrome::actions;
use crate::chrome::player::Control;
use crate::command::action::Action;
use crate::command::action::CourseAction;
use crate::command::action::PastAction;
use crate::command::action::PlayerAction;
use crate::command::action::ScreenAction;
use crate::command::ids::PaneId;
use crate::command::keys::{Binding, KeyContext};
use crate::command::offer::{Offer, OfferAction};
use crate::command::pane_key::EditKey;
use crate::command::pane_key::PaneKey;
use crate::key_route::{END_OF_INPUT, KeyRoute};
use crate::model::context::RunKind;
use crate::panes::faults::FaultsPane;
use crate::widgets::draw::offers;
use crate::widgets::frame::Frame;
use epaxos_core::script::command::ScriptCommand;

/// Draws the available keys, as many as fit.
pub(crate) fn render_hints(frame: &mut Frame, area: Rect, app: &App) {
    let area = split(area, 1).1;
    if app.monitor.context.is_in_demo() {
        return render_demo(frame, area, app);
    }
    let next_steps = actions::next_steps(app).len();
    offers::render_row(
        frame,
        area,
        fitting(area.width.into(), next_steps, app),
        &app.monitor.context,
    );
}

fn render_demo(frame: &mut Frame, area: Rect, app: &App) {
    let cx = &app.monitor.context;
    let theme = cx.theme();
    let effect = cx.way_back.map(|back| format!("returns to {}", back.name()));
    let rest = format!("  Any other key {}.", effect.as_deref().unwrap_or("takes over"));
    let spans = vec![Span::styled("DEMO", theme.title(true)), Span::styled(rest, theme.dim())];
    frame.render_widget(Line::from(spans), area);
}

/// Returns the hints of the keys that work now.
pub(crate) fn all(app: &App) -> Vec<Offer> {
    if !app.is_at_empty_prompt() {
        return of_contexts(app, app.key_contexts(), &app.screens.surface.key_route);
    }
    let mut hints = at_empty_prompt(app);
    if app.pointer.has_pointed && app.overlay.is_none() {
        // The clicked pane offers its actions to the mouse, since their letters are text now.
        let route = app.screens.surface.key_route.in_panes();
        let mut clickable = of_contexts(app, route.panes.clone(), &route);
        clickable.retain(|own| {
            !own.is(ScreenAction::FocusNext) && hints.iter().all(|other| other.action != own.action)
        });
        let after_enter =
            usize::from(app.monitor.context.chosen_input().is_some() || app.enter_steps())
                .min(hints.len());
        hints.splice(
            after_enter..after_enter,
            clickable.into_iter().map(|own| Offer { keys: Vec::new(), ..own }),
        );
    }
    hints
}

/// Returns the hints that fit into `columns`, in order, beside a number of next steps.
pub(super) fn fitting(columns: usize, next_steps: usize, app: &App) -> Vec<Offer> {
    let mut hints = all(app);
    // The row of the prompt has the offers of the selection.
    let (_, above) = actions::of_selection(app).unwrap_or_default();
    let mut places = HINTS_MAX.saturating_sub(above.len() + next_steps);
    hints.retain(|hint| above.iter().all(|other| other.action != hint.action));
    hints.retain(|hint| {
        !hint.keys.is_empty() || above.iter().all(|other| other.label != hint.label)
    });
    // The way back to the live cluster comes first, and the palette last.
    hints.sort_by_key(|hint| (!hint.is(Action::NOW), hint.is(ScreenAction::OpenPalette)));
    let mut left = columns;
    for wanted in 0..=3 {
        hints.retain(|hint| {
            if rank(hint, app) != wanted {
                return true;
            }
            let fits = places > 0 && offers::width(hint) <= left;
            places -= usize::from(fits);
            left -= if fits { offers::width(hint) } else { 0 };
            fits
        });
    }
    hints
}

/// Hints of a lower rank get their room first.
pub(crate) fn rank(hint: &Offer, app: &App) -> u8 {
    use ScreenAction::{
        FocusNext, Legend, NextObserver, OpenFilter, OpenPalette, ToggleStage, Wake, Why, Zoom,
    };
    let cx = &app.monitor.context;
    let Some(action) = hint.command() else { return 2 };
    match action {
        // The palette lists all other keys.
        Action::Screen(OpenPalette | ToggleStage) | &Action::NOW => 0,
        Action::Screen(FocusNext) if cx.settings.presenting => 3,
        Action::Edit(EditKey::Enter)
        | Action::Player(PlayerAction::Step)
        | Action::Screen(FocusNext | Why)
        | Action::Quit => 1,
        Action::Pane(PaneKey::Open) if app.screens.focused(cx) == PaneId::Logs => 3,
        Action::Edit(EditKey::Complete | EditKey::HistoryBack)
        | Action::Screen(OpenFilter | Legend | Wake | NextObserver | Zoom)
        | Action::Past(PastAction::Branch(_))
        | Action::Cluster(ScriptCommand::Release(_))
        | Action::Course(CourseAction::Return) => 3,
        _ => 2,
    }
}

fn of_contexts(app: &App, contexts: Vec<KeyContext>, route: &KeyRoute) -> Vec<Offer> {
    let narrow = contexts.into_iter().filter(|context| *context != KeyContext::Always);
    let bindings = narrow.flat_map(|context| app.monitor.context.settings.keys.of(context));
    let mut hints: Vec<Offer> = Vec::new();
    for hint in bindings.filter_map(|binding| hint(app, binding, route)) {
        if hints.iter().all(|other| other.action != hint.action) {
            hints.push(hint);
        }
    }
    hints
}

/// Returns the keys of the prompt, and those of the panes that begin no line.
fn at_empty_prompt(app: &App) -> Vec<Offer> {
    use EditKey::{Back, Complete, Enter, HistoryBack};
    let cx = &app.draw_context();
    let step = Offer {
        action: OfferAction::Execute(PlayerAction::Step.into()),
        ..cx.offer(Enter, "step")
    };
    let chosen = cx.chosen_input().map(|_| cx.offer(Enter, "deliver"));
    let mut hints = Vec::from_iter(chosen.or(app.enter_steps().then_some(step)));
    let shared = [Action::NOW, ScreenAction::ToggleStage.into(), ScreenAction::OpenPalette.into()];
    let bindings = cx.settings.keys.of(KeyContext::Normal).filter(|it| shared.contains(&it.action));
    hints.extend(bindings.filter_map(|binding| hint(app, binding, &cx.surface.key_route)));
    let back = if app.overlay.is_some() { "close" } else { "pane" };
    let own = [(Back, back), (Complete, "complete"), (HistoryBack, "history")];
    hints.extend(own.map(|(command, words)| cx.offer(command, words)));
    if cx.front_end().performs(&Action::Quit) {
        hints.push(Offer::new("quit", vec![END_OF_INPUT], OfferAction::Execute(Action::Quit)));
    }
    hints.retain(|hint| hint.keys.len() == 1);
    hints
}

/// Returns the hint of a binding, if its command has an effect now, and one of its keys executes it.
fn hint(app: &App, binding: &Binding, route: &KeyRoute) -> Option<Offer> {
    let cx = &app.monitor.context;
    let command = &binding.action;
    let is_cut =
        || cx.view().conditions.cuts.contains(&app.screens.panes.of::<FaultsPane>().link_cell);
    let words = match command {
        Action::Screen(ScreenAction::ToggleStage) if cx.settings.presenting => "leave stage",
        _ if binding.hint.is_empty() => return None,
        Action::Screen(ScreenAction::Zoom) if app.screens.zoomed => return None,
        Action::Pane(PaneKey::Open) if cx.selection.flight(cx.view()).is_some() => "deliver",
        Action::Edit(EditKey::Back) if app.overlay.is_some() => "close",
        Action::Pane(PaneKey::Cut) if is_cut() => "uncut",
        &Action::NOW if cx.way_back == Some(RunKind::Recording) => "back to the recording",
        &Action::NOW if cx.way_back.is_some() => binding.hint,
        // The player and the row of the prompt name these keys.
        _ if command.is_of_player() || *command == Control::Back.command(app) => return None,
        Action::Screen(ScreenAction::OpenPrompt) => return None,
        Action::Course(CourseAction::Return)
            if !cx.kind.is_course() && !app.monitor.has_run_behind() =>
        {
            return None;
        }
        _ => binding.hint,
    };
    // Another context may bind the same key to another command, which takes precedence.
    let key = route.key_for(command, &cx.settings).filter(|key| binding.keys.contains(key))?;
    app.allows(command).then(|| Offer::new(words, vec![key], OfferAction::Execute(command.clone())))
}

/// The most hints in the key bar and at the end of the prompt together.
const HINTS_MAX: usize = 8;
