//! Gives each click and each turn of the wheel to the part of the screen under the pointer.

use ratatui::layout::Position;

use crate::app::clicks::accept;
use crate::app::clicks::echo_submitted;
use crate::app::clicks::point_at_panes;
use crate::app::screen_event::ScreenEvent;
use crate::app::{App, Mode};
use crate::chrome::{offer_at, player, timeline};
use crate::command::action::Action;
use crate::command::action::PastAction;
use crate::command::action::PlayerAction;
use crate::command::ids::PaneId;
use crate::command::offer::{ClusterPart, Offer};
use crate::command::pane_key::EditKey;
use crate::command::pane_key::Movement;
use crate::command::pane_key::PaneKey;
use crate::input::{MouseButton, MouseEvent, MouseEventKind};
use crate::model::confirmation::rule::withdraw_question;
use crate::model::context::{Navigation, Severity};
use crate::model::timeline::travel::go_to_and_report;
use crate::panes::charts;
use crate::widgets::overlay::WindowClick;
use crate::widgets::pane::Clicked;

/// Returns the offer under the pointer, if the event is a click.
pub(super) fn clicked_offer(app: &App, event: &ScreenEvent) -> Option<Offer> {
    let ScreenEvent::Mouse(mouse) = event else { return None };
    let is_click = mouse.kind == MouseEventKind::Down(MouseButton::Left);
    is_click.then(|| offer_at(Position::new(mouse.column, mouse.row), app))?
}

pub(super) fn on_mouse(app: &mut App, event: MouseEvent, offer: Option<Offer>) {
    let at = Position::new(event.column, event.row);
    if event.kind == MouseEventKind::Down(MouseButton::Left) {
        app.pointer.is_drag_over_text =
            !app.screens.layout(&app.monitor.context).timeline.contains(at);
    }
    if let Some(offer) = offer {
        app.pointer.clicked = None;
        return accept(app, &offer);
    }
    match event.kind {
        MouseEventKind::ScrollUp => scroll(app, at, Movement::Up),
        MouseEventKind::ScrollDown => scroll(app, at, Movement::Down),
        MouseEventKind::Down(MouseButton::Left) => click(app, at),
        MouseEventKind::Drag(MouseButton::Left) if app.pointer.is_drag_over_text => {
            explain_selection(app);
        }
        MouseEventKind::Drag(MouseButton::Left) if app.overlay.is_none() => {
            seek_at(app, at);
        }
        _ => {}
    }
}

/// Says once how to select text. A terminal cannot do that while the monitor receives the mouse.
fn explain_selection(app: &mut App) {
    if app.monitor.context.front_end().is_in_browser()
        || std::mem::replace(&mut app.pointer.has_explained_selection, true)
    {
        return;
    }
    let can_copy = app.overlay.is_some() && app.text_to_copy().is_some();
    app.monitor.add_tip(if can_copy {
        "to select text, hold Shift or type mouse; copy copies the whole answer"
    } else {
        "to select text, hold Shift or type mouse"
    });
}

/// Goes to the position of a click on the timeline. Returns whether the click is on it.
fn seek_at(app: &mut App, at: Position) -> bool {
    let cx = &mut app.monitor.context;
    let Some(step) = timeline::place_at(cx, at, player::track(app.screens.layout(cx).timeline, cx))
    else {
        return false;
    };
    seek(app, step);
    true
}

/// Goes to the position after this many steps, and shows the command that does the same.
fn seek(app: &mut App, step: u64) {
    let cx = &mut app.monitor.context;
    let (branch, _) = cx.timeline.position();
    if let Some(ended) = cx.timeline.branch().ended
        && step > cx.timeline.branch().len()
    {
        return cx.notify(format!("the replay ends before that moment: {ended}"), Severity::Bad);
    }
    go_to_and_report(cx, branch, step);
    let destination = step.checked_sub(1).map_or("start".to_owned(), |last| format!("#{last}"));
    app.pointer.echoed = Some(format!("goto {destination}"));
}

fn scroll(app: &mut App, at: Position, to: Movement) {
    if app.overlay.is_none() {
        if app.screens.layout(&app.monitor.context).timeline.contains(at) {
            let command = if to == Movement::Up {
                Action::Past(PastAction::StepBack)
            } else {
                Action::Player(PlayerAction::Step)
            };
            // The wheel never steps the live cluster.
            let is_replay = command == Action::Past(PastAction::StepBack)
                || app.monitor.context.has_next_step();
            if is_replay && app.allows(&command) {
                app.execute(command);
            }
            return;
        }
        if app.screens.focus_at(at, &app.monitor.context).is_none() {
            return;
        }
    }
    for _ in 0..WHEEL_ROWS {
        app.execute(PaneKey::Go(to));
    }
}

/// Selects what is at this position. A second click on the same item opens it.
fn click(app: &mut App, at: Position) {
    let cx = &mut app.monitor.context;
    // The click may select another replica than the one that the question names.
    withdraw_question(cx);
    if let Some(overlay) = &mut app.overlay {
        return match overlay.click(at, &app.screens.draw_context(cx)) {
            WindowClick::Close => app.overlay = None,
            WindowClick::Choose => app.execute(EditKey::Enter),
            WindowClick::Ignore => {}
        };
    }
    let layout = app.screens.layout(cx);
    if layout.prompt.contains(at) {
        if app.mode != Mode::Prompt {
            cx.navigate(Navigation::Prompt(None));
        }
        return;
    }
    if layout.timeline.contains(at) {
        seek_at(app, at);
    } else if app.screens.click_title(at, cx) {
        app.pointer.clicked = None;
    } else if let Some(area) = layout.pane(PaneId::Charts)
        && let Some(step) = charts::position_at(at, area, cx)
    {
        seek(app, step);
    } else if let Some(pane) = layout.pane_at(at) {
        point_at_panes(app);
        let item = match app.screens.click(at, &mut app.monitor.context) {
            Some(Clicked::Item(number)) => Some((pane, number)),
            Some(Clicked::Action(action)) => {
                app.execute(action);
                None
            }
            None => None,
        };
        // A whole column of the logs stands for its replica.
        let is_on_log = pane == PaneId::Logs && layout.place(pane, pane).rows(0).contains(at);
        if (item.is_some() || is_on_log)
            && let Some(ClusterPart::Replica(id)) =
                app.screens.panes.get(pane).selected_part(&app.monitor.context)
            && app.monitor.context.view().replica(id).serves(id)
        {
            app.monitor.context.selection.target = id;
        }
        // A click beside all items separates two clicks on the same item.
        let last = std::mem::replace(&mut app.pointer.clicked, item);
        if item.is_some() && item == last {
            app.pointer.clicked = None;
            app.execute(PaneKey::Open);
        }
        echo_submitted(app);
    }
}

/// How many rows one notch of the wheel scrolls.
const WHEEL_ROWS: usize = 3;
