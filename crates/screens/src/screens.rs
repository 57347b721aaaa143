//! The screens: which panes exist, where they are, and which one has the focus. Only this module and
//! its layout name the panes.

mod all_panes;
pub(crate) mod layout;
mod shared_edge;
mod titles;

use std::collections::BTreeMap;

use ratatui::layout::{Position, Rect};
use ratatui::widgets::Clear;

use crate::cells::area::SizeClass;
use crate::command::action::Action;
use crate::command::action::CourseAction;
use crate::command::action::ScreenAction;
use crate::command::ids::{PaneId, Screen};
use crate::command::keys::table::{ANSWER, GLOBAL, TEXT};
use crate::command::keys::{KeyBindings, KeyContext};
use crate::command::pane_key::PaneKey;
use crate::model::context::{Context, Navigation, Ticked};
use crate::model::derived::sync::sync_derived;
use crate::model::questions::actions::sync_questions;
use crate::model::selection::Selection;
use crate::panes::clients::ClientsPane;
use crate::panes::debug_log::LogPane;
use crate::panes::detail;
use crate::panes::lesson;
use crate::panes::sites;
use crate::panes::space_time::SpaceTimePane;
use crate::panes::trace::TracePane;
use crate::screens::layout::{
    Layout, LayoutRequest, LessonNeeds, RunContent, has_room_for_cluster, size_class,
};
use crate::widgets::draw_context::{DrawContext, Surface};
use crate::widgets::frame::Frame;
use crate::widgets::pane::{Clicked, Handled};
use crate::widgets::pane_context::PaneContext;
use epaxos_analysis::diagram::Item;
use epaxos_analysis::explain::answer::ClauseLink;
use epaxos_analysis::explain::joined_ballots;
use epaxos_analysis::export::space_time::DiagramPart;

pub use crate::screens::all_panes::Panes;

/// The displayed screen, and the panes of all screens.
#[derive(Default)]
pub struct Screens {
    /// The displayed screen.
    pub shown: Screen,
    /// For each screen, the pane that the user focused last.
    focuses: BTreeMap<Screen, PaneId>,
    /// Whether the focused pane fills the screen.
    pub zoomed: bool,
    /// That pane, if the layout has no place for it.
    alone: Option<PaneId>,
    /// The panes.
    pub panes: Panes,
    /// The panes of the live cluster, while a replay is shown.
    live_panes: Option<Box<Panes>>,
    /// The jump list: where the user followed links, the latest last.
    jump_list: Vec<JumpOrigin>,
    /// The rows of the message above the prompt.
    pub(crate) sentence_rows: u16,
    pub(crate) surface: Surface,
}

/// A copy of what the user can change in the screens with a key.
pub(crate) struct SavedScreens {
    shown: Screen,
    focuses: BTreeMap<Screen, PaneId>,
    zoomed: bool,
    panes: Panes,
}

/// The position before a followed link.
struct JumpOrigin {
    screen: Screen,
    pane: PaneId,
    selection: Selection,
    /// The cursor of the space-time diagram, unless it followed the run.
    cursor: Option<Item>,
}

/// Returns the default key bindings.
pub fn key_bindings() -> KeyBindings {
    let panes = Panes::default();
    let of_panes = PaneId::ALL.iter().map(|id| panes.get(*id).keys());
    KeyBindings::new(
        &[GLOBAL].into_iter().chain(of_panes).chain([ANSWER, TEXT]).collect::<Vec<_>>(),
    )
}

/// Whether a terminal shows the stage. The demo is about the cluster, which only a very large overview has.
fn is_presenting(area: Rect, cx: &Context) -> bool {
    let panes = Rect { height: area.height.saturating_sub(ROWS_AROUND_PANES), ..area };
    cx.settings.presenting || (cx.is_in_demo() && !has_room_for_cluster(panes))
}

/// The rows of a large terminal for the header, the tabs, the message, the prompt, the player and the keys.
const ROWS_AROUND_PANES: u16 = 6;

impl Screens {
    pub(crate) fn save(&self) -> SavedScreens {
        SavedScreens {
            shown: self.shown,
            focuses: self.focuses.clone(),
            zoomed: self.zoomed,
            panes: self.panes.clone(),
        }
    }

    pub(crate) fn restore(&mut self, saved: SavedScreens) {
        self.panes = saved.panes;
        self.shown = saved.shown;
        self.focuses = saved.focuses;
        self.zoomed = saved.zoomed;
    }

    /// Whether the displayed screen is that of a challenge.
    pub(crate) fn shows_challenge(&self, cx: &Context) -> bool {
        self.shown == Screen::Lesson && cx.course.shown_challenge().is_some()
    }

    pub(crate) fn draw_context<'a>(&'a self, cx: &'a Context) -> DrawContext<'a> {
        DrawContext::new(cx, &self.surface)
    }

    /// Returns the layout of the terminal.
    pub fn layout(&self, cx: &Context) -> Layout {
        self.layout_of(self.surface.area, cx)
    }

    /// Returns the layout for an area of another size.
    fn layout_of(&self, area: Rect, cx: &Context) -> Layout {
        self.layout_with_message(area, self.sentence_rows, cx)
    }

    /// Returns the layout for a message of this many rows.
    pub(crate) fn layout_with_message(&self, area: Rect, message: u16, cx: &Context) -> Layout {
        let is_recovered = |id| joined_ballots(cx.view(), id).iter().any(Option::is_some);
        let height = &|width| lesson::height_needed(width, &self.draw_context(cx));
        let needs = LessonNeeds {
            panes: lesson::side_panes(cx),
            height,
            spare_rows: lesson::spare_rows(cx),
            is_challenge: self.shows_challenge(cx),
            distances_width: sites::distances_width(cx),
            is_moving: cx.is_within_animation(),
            has_recovery: self.shown == Screen::Lesson
                && cx.selection.instance.is_some_and(is_recovered),
        };
        let request = LayoutRequest {
            screen: self.shown,
            focus: self.wanted_focus(cx),
            is_holding: cx.is_holding(),
            is_paused: cx.view().conditions.paused,
            is_replay: !cx.showing().is_live(),
            zoomed: self.zoomed,
            alone: self.alone.filter(|_pane| self.zoomed),
            replicas: u16::try_from(cx.replicas()).unwrap_or(u16::MAX),
            has_sites: cx.view().conditions.topology.is_some(),
            presenting: cx.settings.presenting,
            narration_rows: 0,
            message_rows: message,
            content: RunContent::of(cx),
            lesson: needs,
        };
        if cx.front_end().is_in_browser() {
            return Layout::of_panes(area, request);
        }
        let request = LayoutRequest {
            presenting: is_presenting(area, cx),
            narration_rows: self.narration_rows(area, cx),
            ..request
        };
        Layout::of(area, request)
    }

    /// Returns the rows of the narration in a terminal.
    pub(crate) fn narration_rows(&self, area: Rect, cx: &Context) -> u16 {
        let is_overview = self.shown == Screen::Overview;
        let is_challenge = self.shows_challenge(cx);
        match (is_presenting(area, cx), size_class(area.width, area.height)) {
            (_, SizeClass::Large) if is_challenge => 3,
            _ if is_challenge => 2 * u16::from(area.height >= 22),
            (true, _) => layout::narration_rows(area, self.shown),
            // A larger overview has the story in the pane Instance.
            (false, SizeClass::Compact) => u16::from(is_overview && cx.running_story().is_some()),
            (false, _) => 0,
        }
    }

    /// Returns the settings of the space-time diagram if it is visible, and otherwise the filter of the trace.
    pub(crate) fn diagram(&self, cx: &Context) -> DiagramPart {
        if self.layout(cx).place(PaneId::SpaceTime, PaneId::SpaceTime).area.is_empty() {
            return DiagramPart { filter: cx.trace_filter.clone(), ..DiagramPart::default() };
        }
        self.panes.of::<SpaceTimePane>().settings(cx)
    }

    /// Returns the focused pane.
    pub fn focused(&self, cx: &Context) -> PaneId {
        self.focus_in(&self.layout(cx), cx)
    }

    /// Returns the pane that the user focused on this screen. Until then, the focus on the overview
    /// goes to the held messages, while there are any.
    fn wanted_focus(&self, cx: &Context) -> PaneId {
        let is_running = self.shown == Screen::Overview && !cx.is_holding();
        let default = if is_running { PaneId::Logs } else { PaneId::Messages };
        self.focuses.get(&self.shown).copied().unwrap_or(default)
    }

    /// Returns the wanted pane, or the first one if the layout does not contain it.
    fn focus_in(&self, layout: &Layout, cx: &Context) -> PaneId {
        let focus = self.wanted_focus(cx);
        match layout.order {
            order if order.contains(&focus) => focus,
            [first, ..] => *first,
            [] => PaneId::Messages,
        }
    }

    /// Focuses a pane of the displayed screen.
    fn focus_on(&mut self, pane: PaneId) {
        self.alone.take_if(|alone| *alone != pane);
        self.focuses.insert(self.shown, pane);
    }

    /// Ends the enlargement of a pane. Its focus ends too, since that may hide other panes.
    pub(crate) fn show_all_panes(&mut self) {
        if std::mem::take(&mut self.zoomed) {
            self.focuses.remove(&self.shown);
        }
    }

    /// Shows another screen, with the focus on a pane.
    fn show(&mut self, screen: Screen, pane: PaneId) {
        self.shown = screen;
        self.focus_on(pane);
    }

    /// Returns the pane whose keys apply on the whole screen.
    fn main_pane(&self) -> Option<PaneId> {
        match self.shown {
            Screen::SpaceTime => Some(PaneId::SpaceTime),
            Screen::Graph => Some(PaneId::Graph),
            Screen::Overview
            | Screen::Metrics
            | Screen::Store
            | Screen::Debug
            | Screen::Faults
            | Screen::Checks
            | Screen::Lesson => None,
        }
    }

    /// Returns the contexts of the keys that act on panes, the most specific first.
    pub(crate) fn key_contexts(&self, cx: &Context) -> Vec<KeyContext> {
        let panes = [Some(self.focused(cx)), self.main_pane()];
        let own = panes.into_iter().flatten().filter_map(|id| self.panes.get(id).key_context());
        let mut contexts: Vec<KeyContext> = own.chain([KeyContext::Normal]).collect();
        contexts.dedup();
        contexts
    }

    /// Stores the panes of the live cluster if the display has switched to a replay, and restores them
    /// after the return.
    pub(crate) fn follow_display(&mut self, cx: &Context) {
        match (!cx.showing().is_live(), self.live_panes.take()) {
            (true, None) => self.live_panes = Some(Box::new(self.panes.clone())),
            (true, live) => self.live_panes = live,
            (false, Some(live)) => self.panes = *live,
            (false, None) => {}
        }
    }

    /// Updates all panes after a change.
    pub(crate) fn sync(&mut self, cx: &mut Context) {
        sync_derived(cx);
        self.alone.take_if(|_pane| !self.zoomed);
        let layout = self.layout(cx);
        let focus = self.focus_in(&layout, cx);
        for id in PaneId::ALL.iter().copied().filter(|id| !layout.order.contains(id)) {
            self.panes
                .get_mut(id)
                .sync(layout.place(id, focus), &mut PaneContext::new(cx, &self.surface));
        }
        // Only the panes of this screen publish their selection.
        (cx.selection.event, cx.selection.input) = (None, None);
        // Only the list of held messages selects one by itself.
        cx.selection.is_input_chosen = true;
        for id in layout.order {
            self.panes
                .get_mut(*id)
                .sync(layout.place(*id, focus), &mut PaneContext::new(cx, &self.surface));
        }
        cx.selection.focused = self.panes.get(focus).focused_item(cx);
        sync_questions(cx);
    }

    /// Whether a tick changes what the screen shows.
    pub(crate) fn changes_with(&mut self, ticked: Ticked, cx: &Context) -> bool {
        let shown = self.layout(cx).order;
        let mut changed = false;
        for &id in PaneId::ALL {
            changed |= self.panes.get_mut(id).changes_with(ticked, cx) && shown.contains(&id);
        }
        changed
    }

    /// Whether the user holds any view.
    pub(crate) fn has_held_view(&self, cx: &Context) -> bool {
        cx.selection.is_held(cx.showing())
            || !self.panes.of::<TracePane>().list.follow
            || !self.panes.of::<SpaceTimePane>().cursor.steps.follow
            || self.panes.of::<ClientsPane>().is_held
            || self.panes.of::<LogPane>().is_held()
    }

    /// Whether something moves in a pane.
    pub(crate) fn is_moving(&self) -> bool {
        PaneId::ALL.iter().copied().any(|id| self.panes.get(id).is_moving())
    }

    /// Returns the panes that can execute a command, in order of precedence. Only the focused pane
    /// moves its selection or opens it.
    fn candidates(&self, key: PaneKey, cx: &Context) -> Vec<PaneId> {
        let focus = self.focused(cx);
        match key {
            PaneKey::Go(_) | PaneKey::Open => vec![focus],
            _ => [focus]
                .into_iter()
                .chain(self.main_pane())
                .chain(PaneId::ALL.iter().copied())
                .collect(),
        }
    }

    /// Shows all panes of another screen.
    pub(crate) fn switch_to(&mut self, screen: Screen) {
        self.show_all_panes();
        self.shown = screen;
        self.jump_list.clear();
    }

    /// Gives a key to the first pane that knows it. Returns the actions that the key stands for there.
    pub(crate) fn handle(&mut self, key: PaneKey, cx: &mut Context) -> Vec<Action> {
        let layout = self.layout(cx);
        let focus = self.focus_in(&layout, cx);
        for id in self.candidates(key, cx) {
            let place = layout.place(id, focus);
            match self.panes.get_mut(id).handle(
                key,
                place,
                &mut PaneContext::new(cx, &self.surface),
            ) {
                Handled::Ignored => {}
                Handled::Done => break,
                Handled::Shown => {
                    self.reveal(id, &layout);
                    break;
                }
                Handled::Actions(actions) => return actions,
            }
        }
        Vec::new()
    }

    /// Focuses a pane of the displayed screen, if it is not visible otherwise.
    fn reveal(&mut self, id: PaneId, layout: &Layout) {
        if layout.order.contains(&id) && layout.pane(id).is_none() {
            self.focus_on(id);
        }
    }

    /// Whether the panes and their arrangement leave a use for an action.
    pub(crate) fn allows(&self, action: &Action, cx: &Context) -> bool {
        use ScreenAction::{FocusBack, FocusNext, NextObserver, Zoom};
        match action {
            Action::Screen(Zoom) if self.zoomed => true,
            Action::Screen(FocusNext | FocusBack | NextObserver | Zoom) => {
                self.layout(cx).order.len() > 1
            }
            Action::Pane(key) => {
                let mut panes = self.candidates(*key, cx).into_iter().map(|id| self.panes.get(id));
                panes.find_map(|pane| pane.can_handle(*key, cx)).unwrap_or(true)
            }
            Action::Course(CourseAction::Return) if cx.course.shown_challenge().is_some() => {
                self.layout(cx).place(PaneId::Lesson, PaneId::Lesson).area.is_empty()
            }
            Action::Course(CourseAction::Return) => {
                !(self.focused(cx) == PaneId::Lesson
                    && cx.lesson().is_some()
                    && cx.showing().is_lesson())
            }
            _ => true,
        }
    }

    pub(crate) fn move_focus(&mut self, by: isize, cx: &Context) {
        let order = self.layout(cx).order;
        let here = order.iter().position(|pane| *pane == self.focused(cx)).unwrap_or(0);
        let count = isize::try_from(order.len()).unwrap_or(1).max(1);
        let next = (isize::try_from(here).unwrap_or(0) + by).rem_euclid(count);
        if let Some(pane) = usize::try_from(next).ok().and_then(|next| order.get(next)) {
            self.focus_on(*pane);
        }
    }

    /// Focuses the pane at a position, and selects the item there.
    pub(crate) fn click(&mut self, at: Position, cx: &mut Context) -> Option<Clicked> {
        let pane = self.focus_at(at, cx)?;
        let place = self.layout(cx).place(pane, pane);
        self.panes.get_mut(pane).click(at, place, &mut PaneContext::new(cx, &self.surface))
    }

    /// Focuses the pane at a position, and returns it.
    pub(crate) fn focus_at(&mut self, at: Position, cx: &Context) -> Option<PaneId> {
        let pane = self.layout(cx).pane_at(at)?;
        self.focus_on(pane);
        Some(pane)
    }

    /// Focuses the list whose filter the user wants to edit: the focused one. If the focused pane is no
    /// list, this is the main list of the screen, or the trace.
    pub(crate) fn focus_on_list(&mut self, cx: &Context) {
        if self.panes.get(self.focused(cx)).filter().is_some() {
            return;
        }
        match self.shown {
            Screen::SpaceTime => self.focus_on(PaneId::SpaceTime),
            Screen::Graph => self.focus_on(PaneId::Execution),
            Screen::Lesson => self.focus_on(PaneId::Trace),
            Screen::Metrics => self.focus_on(PaneId::Clients),
            Screen::Overview | Screen::Store | Screen::Debug | Screen::Faults | Screen::Checks => {
                self.show(Screen::Overview, PaneId::Trace);
            }
        }
    }

    /// Shows what was requested, and tells the panes.
    pub(crate) fn navigate(&mut self, to: &Navigation, cx: &mut Context) {
        match to {
            Navigation::InstanceDetails => self.focus_on(PaneId::Detail),
            Navigation::EventDetails => self.focus_on(PaneId::Event),
            Navigation::Deliverable(_) => self.focus_on(PaneId::Messages),
            Navigation::Link(link) => self.follow(*link, cx),
            Navigation::Violation => self.show(Screen::Overview, PaneId::Detail),
            Navigation::Checks(_) => self.shown = Screen::Checks,
            Navigation::Lesson if cx.course.shown_challenge().is_some() => {
                self.show(Screen::Lesson, PaneId::Messages);
            }
            Navigation::Lesson => self.show(Screen::Lesson, PaneId::Lesson),
            Navigation::NewCluster => {
                let before = std::mem::take(self);
                *self.panes.of_mut::<LogPane>() = before.panes.of::<LogPane>().clone();
                self.surface = before.surface;
                self.show(Screen::Lesson, PaneId::Lesson);
            }
            Navigation::Screen(screen) => {
                self.shown = *screen;
                self.zoomed = false;
                self.focuses.remove(screen);
            }
            Navigation::PageTurned => self.reveal(PaneId::Lesson, &self.layout(cx)),
            Navigation::Prompt(_)
            | Navigation::TextStart
            | Navigation::TextEnd
            | Navigation::Answer
            | Navigation::Event(_)
            | Navigation::LastStep
            | Navigation::Continue => {}
        }
        for &id in PaneId::ALL {
            self.panes.get_mut(id).navigate(to, &mut PaneContext::new(cx, &self.surface));
        }
    }

    fn follow(&mut self, link: ClauseLink, cx: &mut Context) {
        self.jump_list.push(JumpOrigin {
            screen: self.shown,
            pane: self.focused(cx),
            selection: cx.selection.clone(),
            cursor: self.panes.of::<SpaceTimePane>().cursor.chosen(cx.view()),
        });
        match link {
            ClauseLink::Entry(_) | ClauseLink::Message(_) => {
                self.show(Screen::SpaceTime, PaneId::SpaceTime);
            }
            // The observer does not change, because another one could hide the knowledge of the
            // other replicas.
            ClauseLink::Instance(id, _) => {
                cx.selection.select_for_program(id);
                if self.shown == Screen::SpaceTime {
                    self.shown = Screen::Graph;
                }
            }
            ClauseLink::Replica(_) => self.show(Screen::Overview, PaneId::Replicas),
        }
    }

    /// Returns to the position before the last followed link, or else to the main pane or screen. From a
    /// lesson, the way leads on with the returned action.
    pub(crate) fn back(&mut self, cx: &mut Context) -> Option<Action> {
        if let Some(origin) = self.jump_list.pop() {
            self.show(origin.screen, origin.pane);
            let cursor = &mut self.panes.of_mut::<SpaceTimePane>().cursor;
            match origin.cursor {
                Some(item) => cursor.select(cx.view(), item),
                None => cursor.release(),
            }
            cx.selection = origin.selection;
            return None;
        }
        match (self.shown, self.focused(cx)) {
            (_, PaneId::Why) => self.focus_on(PaneId::Messages),
            (Screen::Overview, PaneId::Detail | PaneId::Replicas | PaneId::Instances) => {
                self.focuses.remove(&Screen::Overview);
            }
            (Screen::Overview, _) if cx.kind.is_course() => cx.navigate(Navigation::Lesson),
            (Screen::Overview, _) => cx.feedback.clear_message(),
            (Screen::Lesson, pane) if pane == PaneId::Lesson || self.shows_challenge(cx) => {
                return Some(CourseAction::List.into());
            }
            (Screen::Lesson, _) => self.focus_on(PaneId::Lesson),
            _ => self.shown = Screen::Overview,
        }
        None
    }

    /// Focuses the pane with answers to questions. Returns false if the layout has none.
    pub(crate) fn focus_on_answer(&mut self, cx: &Context) -> bool {
        let has_pane = self.layout(cx).order.contains(&PaneId::Why);
        if has_pane {
            self.focus_on(PaneId::Why);
        }
        has_pane
    }

    /// Whether a visible pane has the whole answer to the typed question, so that it needs no window.
    pub(crate) fn shows_answer(&self, cx: &Context) -> bool {
        let layout = self.layout(cx);
        let place = layout.place(PaneId::Detail, self.focus_in(&layout, cx));
        !place.area.is_empty() && detail::shows_answer(cx, place)
    }

    /// Whether the state of the selected instance needs a line, because no visible pane shows it.
    pub(crate) fn needs_summary(&self, area: Rect, cx: &Context) -> bool {
        self.shown == Screen::Overview && self.layout_of(area, cx).pane(PaneId::Detail).is_none()
    }

    /// Returns the titles under which the glossary explains the focused pane.
    pub(crate) fn titles(&self, cx: &Context) -> &'static [&'static str] {
        self.panes.get(self.focused(cx)).titles()
    }

    /// Returns the selected item of the focused pane as text, or the whole pane if it has no items.
    pub(crate) fn text_to_copy(&self, cx: &Context) -> Option<String> {
        self.panes.get(self.focused(cx)).text_to_copy(&self.draw_context(cx))
    }

    /// Draws the visible panes. While a window or the prompt has the keys, no frame shows the focus.
    pub(crate) fn render(
        &self,
        frame: &mut Frame,
        layout: &Layout,
        keys_elsewhere: bool,
        cx: &DrawContext,
    ) {
        let focus = self.focus_in(layout, cx);
        for (id, area) in layout.panes.iter().filter(|(_, area)| !area.is_empty()) {
            let mut place = layout.place(*id, focus);
            place.framed = place.focused && !keys_elsewhere;
            let edge = shared_edge::above(*area, layout);
            if let Some(edge) = edge {
                frame.render_widget(Clear, edge);
            }
            self.panes.get(*id).render(frame, place, cx);
            if let Some(edge) = edge {
                shared_edge::join(frame.buffer_mut(), edge);
            }
            if self.zoomed && (layout.order.len() > 1 || self.alone.is_some()) {
                self.render_way_back(frame, *area, cx);
            }
        }
    }
}
