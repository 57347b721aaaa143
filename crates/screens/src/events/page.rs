//! The input of a web page, which has the controls and the text field of an
//! [`Outline`](crate::chrome::outline::Outline). A [`Frame`](ScreenEvent::Frame) event must follow each call that
//! changes the app, and returns its effects.

use crate::app::clicks::accept;
use crate::app::screen_event::ScreenEvent;
use crate::app::{App, Mode};
use crate::chrome::outline::Region;
use crate::command::action::Action;
use crate::command::action::ScreenAction;
use crate::command::ids::{PaneId, Screen};
use crate::command::offer::Offer;
use crate::command::pane_key::EditKey;
use crate::command::pane_key::Movement;
use crate::command::pane_key::PaneKey;
use crate::events::process;
use crate::events::steer_demo;
use crate::input::{KeyCode, KeyEvent, KeyModifiers};
use crate::model::context::Navigation;
use crate::widgets::overlay::Overlay;
use crate::widgets::prompt::Prompt;

impl App {
    /// Performs an offer of a region. The demo goes on if the offer belongs to the player, or to a window.
    pub fn press(&mut self, region: Region, offer: &Offer) {
        if self.monitor.context.is_in_demo()
            && let Some(control) = offer.command().filter(|command| command.is_of_player())
        {
            return steer_demo(self, control.clone());
        }
        if !matches!(region, Region::Playback | Region::Window) {
            self.interrupt();
        }
        if region != Region::Window {
            self.overlay = None;
        }
        if region == Region::Lesson {
            self.focus(region);
        }
        self.pointer.clicked = None;
        self.monitor.context.playback.release_step_key();
        self.monitor.context.feedback.submitted.clear();
        accept(self, offer);
        // The window of a button gets the focus, so that a screen reader reads it.
        if region != Region::Window && matches!(self.overlay, Some(Overlay::Why)) {
            self.mode = Mode::Normal;
        }
    }

    /// Follows the focus of the page.
    pub fn focus(&mut self, region: Region) {
        match region {
            Region::Field if self.edited_line().is_none() => {
                self.overlay = None;
                self.mode = Mode::Prompt;
            }
            Region::Lesson if self.screens.shown == Screen::Lesson => {
                self.monitor.context.navigate(Navigation::Lesson);
            }
            Region::Panes => {
                self.overlay = None;
                self.mode = Mode::Normal;
            }
            _ => {}
        }
        self.settle();
    }

    /// Takes the new content of the text field. One more character at its end counts as a key, since a space
    /// or a digit at the empty prompt acts on the panes.
    pub fn edit(&mut self, text: &str, cursor: usize) {
        self.focus(Region::Field);
        let Some(line) = self.edited_line() else { return };
        let kept = if line.is_selected() { "" } else { line.text() };
        let typed = text.strip_prefix(kept).and_then(|added| added.parse().ok());
        let was_at_end = line.cursor() == line.text().chars().count();
        if let Some(typed) = typed
            && was_at_end
            && cursor == text.chars().count()
        {
            return process(
                self,
                ScreenEvent::Key(KeyEvent::new(KeyCode::Char(typed), KeyModifiers::NONE)),
            );
        }
        self.interrupt();
        self.overwrite_line(text, cursor);
    }

    /// Replaces the line that keys edit now.
    pub(super) fn overwrite_line(&mut self, text: &str, cursor: usize) {
        match (&mut self.overlay, self.mode) {
            (Some(Overlay::Palette(palette)), _) => palette.overwrite(text, cursor),
            (_, Mode::Filter(list)) => {
                self.change_filter(list, |line| line.overwrite(text, cursor));
            }
            _ => self.prompt.overwrite(text, cursor),
        }
    }

    /// Processes Tab in a region. Returns false if the focus must move on in the page: after the last
    /// pane, and after the last completion.
    pub fn tab(&mut self, region: Region, is_back: bool) -> bool {
        let order = self.screens.layout(&self.monitor.context).order;
        let end = if is_back { order.first() } else { order.last() };
        let has_next = end != Some(&self.screens.focused(&self.monitor.context));
        match region {
            Region::Field if !is_back && self.completes() => {
                self.execute(EditKey::Complete);
                true
            }
            Region::Panes if !self.monitor.context.is_in_demo() && (has_next || !is_back) => {
                self.execute(if is_back {
                    Action::Screen(ScreenAction::FocusBack)
                } else {
                    Action::Screen(ScreenAction::FocusNext)
                });
                has_next
            }
            _ => false,
        }
    }

    /// Returns how a key scrolls the text of a lesson or of an output, which the page has to do.
    pub fn scrolls_text(&self, key: &KeyEvent) -> Option<Movement> {
        let is_text = match &self.overlay {
            Some(overlay) => matches!(overlay, Overlay::Output(_)),
            None => {
                self.screens.focused(&self.monitor.context) == PaneId::Lesson
                    && self.monitor.context.course.listed().is_none()
            }
        };
        match self.key_route().command(key, &self.monitor.context.settings)? {
            Action::Pane(PaneKey::Go(to)) if is_text => Some(to),
            _ => None,
        }
    }

    /// Does what precedes any input, such as the end of the demo.
    fn interrupt(&mut self) {
        process(self, ScreenEvent::Paste(String::new()));
    }

    /// Returns the line that keys edit now.
    pub(crate) fn edited_line(&self) -> Option<&Prompt> {
        match (self.focused_window(), self.mode) {
            (Some(Overlay::Palette(palette)), _) => Some(&palette.query),
            (Some(_), _) => None,
            (None, Mode::Prompt) => Some(&self.prompt),
            (None, _) => self.filter_line(),
        }
    }

    /// Whether the prompt has a begun line, and a completion that it has not yet shown.
    pub(crate) fn completes(&self) -> bool {
        if self.mode != Mode::Prompt
            || self.focused_window().is_some()
            || self.prompt.text().is_empty()
        {
            return false;
        }
        let candidates = self.prompt.candidates(&self.known_names());
        candidates.last().is_some_and(|(_, is_shown)| !is_shown)
    }
}
