//! The monitor as a web page: the screens of [`epaxos_screens`] on a simulated cluster. `cargo page FOLDER` builds it.
//!
//! ```text
//!   page.js, input.js ──► Page ──► Visit ──► App ──► Screen, Words ──► view.js
//!                                     │         ▲
//!                       host.js ◄─────┤         │ reports
//!                                     └──► PacedCluster
//! ```
//!
//! The scripts in `page/` pass on the events of the browser, and `host.js` has its clipboard, downloads and storage.
//!
//! Only the panes are cells, drawn as runs of text. All else is an outline, which the scripts turn into paragraphs and
//! buttons. The page has its own font (`font.py`), because few fonts have Braille patterns and lines that meet.

#![warn(unreachable_pub)]

mod effects; // The effects that leave the page: copied text and downloads
mod history; // The run of the visitor, and the earlier ones to which the browser can go back
mod host; // The functions of `page/host.js`
mod keys; // Converts the keys of a browser
mod opening; // Opens links and files
mod outline; // Describes the text and the offers of the screen for `page/words.js`, and finds the offer of a button
mod progress; // Keeps the progress in lessons in the storage of the browser, which all tabs share
mod run; // An app with its cluster, and the time for both
mod screen; // Draws the panes, and describes their rows as runs of text for `page/panes.js`
mod storage; // Reads what the browser has stored
mod wins; // Keeps the winning runs in the storage of the browser, which all tabs share

use std::time::Duration;

use ratatui::layout::Position;
use serde_json::json;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::history::Visit;
use crate::outline::Words;
use crate::progress::Progress;
use crate::screen::Screen;
use epaxos_core::challenge::Challenge;
use epaxos_screens::chrome::outline::Region;
use epaxos_screens::command::keys::Keyboard;
use epaxos_screens::input::{KeyModifiers, MouseButton, MouseEvent, MouseEventKind};
use epaxos_screens::model::context::Severity;
use epaxos_screens::{MonitorSettings, ScreenEvent, Theme, key_bindings, picture};

/// The monitor, as the scripts call it.
#[wasm_bindgen]
pub struct Page {
    visit: Visit,
    screen: Screen,
    words: Option<Words>,
    /// The number of the app in the document, and the version of its picture.
    drawn: Option<(u64, (u64, u64))>,
    progress: Progress,
}

#[wasm_bindgen]
impl Page {
    /// Creates the monitor of an empty cluster, for a visitor with this language.
    #[wasm_bindgen(constructor)]
    pub fn new(language: &str) -> Self {
        std::panic::set_hook(Box::new(|panic| host::fail(&panic.to_string())));
        let settings = MonitorSettings {
            keyboard: Keyboard::of_locale(language),
            ..MonitorSettings::in_browser(Theme::Dark, key_bindings())
        };
        let mut visit = Visit::new(settings);
        let mut progress = Progress::default();
        progress.exchange(&mut visit);
        Self { visit, screen: Screen::default(), words: None, drawn: None, progress }
    }

    /// Sets the number of cells for the panes.
    pub fn resize(&mut self, columns: u16, rows: u16) {
        self.visit.send(ScreenEvent::Resize(columns, rows));
    }

    /// Follows the colours of the system.
    pub fn set_light(&mut self, is_light: bool) {
        let theme = if is_light { Theme::Light } else { Theme::Dark };
        self.visit.change_settings(|settings| settings.theme = theme);
    }

    /// Follows the visitor's wish for less motion.
    pub fn reduce_motion(&mut self, reduces: bool) {
        self.visit.change_settings(|settings| settings.reduces_motion = reduces);
    }

    /// Lets time pass for the cluster and the screens.
    pub fn advance(&mut self, milliseconds: f64) {
        self.visit.advance(Duration::try_from_secs_f64(milliseconds / 1e3).unwrap_or_default());
    }

    /// Does a slice of the work in the background. Returns false if there is none.
    pub fn work(&mut self) -> bool {
        self.visit.work()
    }

    /// Exchanges the progress in lessons with the storage. Returns what has changed on the screen, as JSON.
    pub fn draw(&mut self) -> Option<String> {
        self.visit.load_wins();
        self.progress.exchange(&mut self.visit);
        let app = self.visit.app();
        let version = (self.visit.switches(), app.context().version());
        if self.drawn.replace(version) == Some(version) {
            return None;
        }
        let (cells, shapes, offers) = picture::with_shapes(app);
        let parts = self.screen.draw(cells, app);
        let words = Words::of(app, offers);
        let changed = (self.words.as_ref() != Some(&words)).then(|| words.describe());
        self.words = Some(words);
        let is_stage = app.context().settings.presenting;
        let frame =
            json!({ "parts": parts, "shapes": shapes, "words": changed, "isStage": is_stage });
        Some(frame.to_string())
    }

    /// Returns the end of a link to the demo, the list, the lesson or the cluster on the screen.
    pub fn place(&self) -> String {
        self.visit.app().monitor().place()
    }

    /// Returns a number that changes when a link or a file replaces the visitor's run.
    pub fn run(&self) -> u32 {
        self.visit.number()
    }

    /// Returns to the run with this number. Returns false if it is gone.
    pub fn restore(&mut self, run: u32) -> bool {
        self.visit.restore(run)
    }

    /// Names the position on the screen, if the visitor has made it by own steps in a lesson or a challenge.
    pub fn own_position(&self) -> Option<String> {
        let app = self.visit.app();
        let timeline = &app.context().timeline;
        let is_kept = app.monitor().shows_own_steps() && timeline.branch().len() <= KEPT_STEPS_MAX;
        is_kept.then(|| {
            format!("{} {:?} {}", timeline.switches(), timeline.position(), app.monitor().place())
        })
    }

    /// Returns the end of a link to the step on the screen, if the run fits into one.
    pub fn link(&self) -> Option<String> {
        self.visit.app().monitor().link().ok()
    }

    /// Shows an earlier place as the visitor has left it.
    pub fn return_to(&mut self, place: &str) {
        let result = opening::return_to(&mut self.visit, place);
        self.visit.show_error(result);
    }

    /// Copies a link to the step on the screen. The demo goes on.
    pub fn share(&mut self) {
        let result = self.visit.app().monitor().link().map(|fragment| host::copy_link(&fragment));
        self.visit.show_error(result);
    }

    /// Shows a text in a window, where the visitor can select it.
    pub fn show(&mut self, title: String, text: &str) {
        let lines = text.lines().map(str::to_owned).collect();
        self.visit.call_app(|app| app.call(|monitor| monitor.show_window(title, lines)));
    }

    /// Whether the visitor would lose branches or bookmarks by leaving.
    pub fn has_work(&self) -> bool {
        self.visit.app().monitor().has_work()
    }

    /// Plays the demo.
    pub fn start_demo(&mut self) {
        opening::start_demo(&mut self.visit);
    }

    /// Opens what the end of a link names, from `#` on.
    pub fn open_link(&mut self, fragment: &str) {
        let result = opening::open_link(&mut self.visit, fragment);
        self.visit.show_error(result);
    }

    /// Opens a dropped recording or lesson.
    pub fn open_file(&mut self, name: &str, text: &str) {
        let result = opening::open_file(&mut self.visit, name, text);
        self.visit.show_error(result);
    }

    /// Lists a lesson or a challenge after the built-in ones. Returns the error in it, if it has one.
    pub fn add_lesson(&mut self, name: &str, text: &str) -> Option<String> {
        if Challenge::is_one(text) {
            return opening::add_challenge(&mut self.visit, name, text).err();
        }
        opening::add_lesson(&mut self.visit, name, text).err()
    }

    /// Shows a message above the prompt.
    pub fn notify(&mut self, message: String, is_error: bool) {
        self.visit.notify(message, if is_error { Severity::Bad } else { Severity::Good });
    }

    /// Processes a key, with the names of a `KeyboardEvent`. Returns false if the monitor has no such key.
    pub fn key(&mut self, key: &str, code: &str, shift: bool) -> bool {
        if let Some((typed, english)) = keys::position(key, code, shift) {
            self.visit.change_settings(|settings| settings.keyboard.learn(typed, english));
        }
        let Some(event) = keys::event(key) else { return false };
        if let Some(to) = self.visit.app().scrolls_text(&event) {
            host::scroll_text(to.by(1));
        }
        // A window closes without the end of the demo behind it.
        if key == "Escape"
            && self.visit.app().context().is_in_demo()
            && self.visit.call_app(|app| app.set_window(None).is_some())
        {
            return true;
        }
        self.visit.send(ScreenEvent::Key(event));
        true
    }

    /// Processes Tab in a region. Returns false if the browser must move the focus.
    pub fn tab(&mut self, region: &str, is_back: bool) -> bool {
        region.parse().is_ok_and(|region| self.visit.call_app(|app| app.tab(region, is_back)))
    }

    /// Follows the focus into a region.
    pub fn focus(&mut self, region: &str) {
        if let Ok(region) = region.parse() {
            self.visit.call_app(|app| app.focus(region));
        }
    }

    /// Takes the content of the text field, with the number of characters before its cursor.
    pub fn edit(&mut self, text: &str, cursor: usize) {
        self.visit.uncover();
        self.visit.call_app(|app| app.edit(text, cursor));
    }

    /// Performs the offer of a button.
    pub fn press(&mut self, region: &str, button: &str) {
        let Ok(region) = region.parse() else { return };
        let Some(offer) = self.words.as_ref().and_then(|words| words.offer(region, button)) else {
            return;
        };
        // The offers of a demo are not meant for the run behind it.
        if matches!(region, Region::Playback | Region::Window) || !self.visit.uncover() {
            self.visit.call_app(|app| app.press(region, offer));
        }
    }

    /// Processes pasted text.
    pub fn paste(&mut self, text: String) {
        self.visit.send(ScreenEvent::Paste(text));
    }

    /// Whether the monitor handles the mouse.
    pub fn has_mouse(&self) -> bool {
        self.visit.app().context().settings.mouse
    }

    /// Whether dragging from this cell moves through the run, and selects no text.
    pub fn is_on_timeline(&self, column: u16, row: u16) -> bool {
        let app = self.visit.app();
        app.layout().timeline.contains(Position::new(column, row))
    }

    /// Processes a click or a tap on a cell.
    pub fn click(&mut self, column: u16, row: u16) {
        self.visit.call_app(|app| app.focus(Region::Panes));
        self.point(MouseEventKind::Down(MouseButton::Left), column, row);
    }

    /// Processes a movement with the button pressed.
    pub fn drag(&mut self, column: u16, row: u16) {
        self.point(MouseEventKind::Drag(MouseButton::Left), column, row);
    }

    /// Processes one notch of the wheel.
    pub fn scroll(&mut self, column: u16, row: u16, is_up: bool) {
        self.point(
            if is_up { MouseEventKind::ScrollUp } else { MouseEventKind::ScrollDown },
            column,
            row,
        );
    }

    fn point(&mut self, kind: MouseEventKind, column: u16, row: u16) {
        let event = MouseEvent { kind, column, row, modifiers: KeyModifiers::NONE };
        self.visit.send(ScreenEvent::Mouse(event));
    }
}

/// The longest branch of a lesson that a reload restores. Its link is made anew after each step.
const KEPT_STEPS_MAX: u64 = 400;
