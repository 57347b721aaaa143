//! The key bar: the most useful keys that work now, beside those of the player.

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};

use crate::app::App;
use crate::area::split;
use crate::command::UiCommand;
use crate::context::WayBack;
use crate::context::key_route::{END_OF_INPUT, KeyRoute};
use crate::draw::offers;
use crate::ids::PaneId;
use crate::keys::{Binding, KeyContext};
use crate::offer::{Offer, OfferAction};
use crate::render::actions;
use crate::render::player::Control;

/// Draws the available keys, as many as fit.
pub(crate) fn render_hints(frame: &mut Frame, area: Rect, app: &App) {
    let area = split(area, 1).1;
    if app.context.is_in_demo() {
        return render_demo(frame, area, app);
    }
    let next_steps = actions::next_steps(app).len();
    offers::render_row(frame, area, fitting(area.width.into(), next_steps, app), &app.context);
}

fn render_demo(frame: &mut Frame, area: Rect, app: &App) {
    let cx = &app.context;
    let theme = cx.theme();
    let effect = cx.way_back.map(|back| format!("returns to {}", back.name()));
    let rest = format!("  Any other key {}.", effect.as_deref().unwrap_or("takes over"));
    let spans = vec![Span::styled("DEMO", theme.title(true)), Span::styled(rest, theme.dim())];
    frame.render_widget(Line::from(spans), area);
}

/// Returns the hints of the keys that work now.
pub(crate) fn all(app: &App) -> Vec<Offer> {
    if !app.is_at_empty_prompt() {
        return of_contexts(app, app.key_contexts(), &app.context.surface.key_route);
    }
    let mut hints = at_empty_prompt(app);
    if app.has_pointed && app.overlay.is_none() {
        // The clicked pane offers its actions to the mouse, since their letters are text now.
        let route = app.context.surface.key_route.in_panes();
        let mut clickable = of_contexts(app, route.panes.clone(), &route);
        clickable.retain(|own| {
            own.command() != Some(UiCommand::FocusNext)
                && hints.iter().all(|other| other.action != own.action)
        });
        let after_enter =
            usize::from(app.context.chosen_input().is_some() || app.enter_steps()).min(hints.len());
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
    let is = |hint: &Offer, command| hint.command() == Some(command);
    hints.sort_by_key(|it| (!is(it, UiCommand::Now), is(it, UiCommand::OpenPalette)));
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
    use UiCommand::{
        Branch, Complete, Enter, ExplainPane, FocusNext, HistoryBack, Lesson, Now, Observer, Open,
        OpenFilter, OpenPalette, Present, Quit, Release, Step, Wake, Why, Zoom,
    };
    let cx = &app.context;
    match hint.command() {
        // The palette lists all other keys.
        Some(OpenPalette | Now | Present) => 0,
        Some(FocusNext) if cx.settings.presenting => 3,
        Some(Enter | Step | FocusNext | Quit | Why) => 1,
        Some(Open) if app.screens.focused(cx) == PaneId::Logs => 3,
        Some(
            Complete | HistoryBack | OpenFilter | ExplainPane | Wake | Branch | Release | Observer
            | Zoom | Lesson,
        ) => 3,
        _ => 2,
    }
}

fn of_contexts(app: &App, contexts: Vec<KeyContext>, route: &KeyRoute) -> Vec<Offer> {
    let narrow = contexts.into_iter().filter(|context| *context != KeyContext::Always);
    let bindings = narrow.flat_map(|context| app.context.settings.keys.of(context));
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
    use UiCommand::{Back, Complete, Enter, HistoryBack, Now, OpenPalette, Present, Quit, Step};
    let cx = &app.context;
    let step = Offer { action: OfferAction::Execute(Step), ..cx.offer(Enter, "step") };
    let chosen = cx.chosen_input().map(|_| cx.offer(Enter, "deliver"));
    let mut hints = Vec::from_iter(chosen.or(app.enter_steps().then_some(step)));
    let shared = [Now, Present, OpenPalette];
    let bindings =
        cx.settings.keys.of(KeyContext::Normal).filter(|it| shared.contains(&it.command));
    hints.extend(bindings.filter_map(|binding| hint(app, binding, &cx.surface.key_route)));
    let back = if app.overlay.is_some() { "close" } else { "pane" };
    let own = [(Back, back), (Complete, "complete"), (HistoryBack, "history")];
    hints.extend(own.map(|(command, words)| cx.offer(command, words)));
    if cx.front_end().offers_key(Quit) {
        hints.push(Offer::new("quit", vec![END_OF_INPUT], OfferAction::Execute(Quit)));
    }
    hints.retain(|hint| hint.keys.len() == 1);
    hints
}

/// Returns the hint of a binding, if its command has an effect now, and one of its keys executes it.
fn hint(app: &App, binding: &Binding, route: &KeyRoute) -> Option<Offer> {
    let (cx, command) = (&app.context, binding.command);
    let is_cut = || cx.view().conditions.cuts.contains(&app.screens.panes.faults.link_cell);
    let words = match command {
        UiCommand::Present if cx.settings.presenting => "leave stage",
        _ if binding.hint.is_empty() => return None,
        UiCommand::Zoom if app.screens.zoomed => return None,
        UiCommand::Open if cx.selection.flight(cx.view()).is_some() => "deliver",
        UiCommand::Back if app.overlay.is_some() => "close",
        UiCommand::Cut if is_cut() => "uncut",
        UiCommand::Now if cx.way_back == Some(WayBack::Recording) => "back to the recording",
        UiCommand::Now if cx.way_back.is_some() => binding.hint,
        // The player and the row of the prompt name these keys.
        _ if command.is_of_player() || command == Control::Back.command(app) => return None,
        UiCommand::OpenPrompt => return None,
        UiCommand::Lesson if !cx.settings.has_lessons && app.hidden.is_none() => return None,
        _ => binding.hint,
    };
    // Another context may bind the same key to another command, which takes precedence.
    let key = route.key_for(command, &cx.settings).filter(|key| binding.keys.contains(key))?;
    app.can_execute(command).then(|| Offer::new(words, vec![key], OfferAction::Execute(command)))
}

/// The most hints in the key bar and at the end of the prompt together.
const HINTS_MAX: usize = 8;
