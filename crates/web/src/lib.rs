//! The monitor as a web page: the screens of [`epaxos_screens`] on a simulated cluster. `cargo page FOLDER` builds it.
//!
//! ```text
//!   page.js, input.js ──► Page ──► Monitor ──► App ──► Screen ──► the document
//!                                     │         ▲
//!                       host.js ◄─────┤         │ reports
//!                                     └──► PacedCluster
//! ```
//!
//! The scripts in `page/` pass on the events of the browser, and `host.js` has its clipboard, downloads and storage.

// The modules in reading order: `host`, `keys`, `screen` and `progress` speak to the browser. A `run` is an app with
// its cluster, and `effects` are its downloads and copies. The `monitor` has the runs. `opening` and `buttons` act on it.

mod buttons;
mod effects;
mod host;
mod keys;
mod monitor;
mod opening;
mod progress;
mod run;
mod screen;

use std::time::Duration;

use wasm_bindgen::prelude::wasm_bindgen;

use crate::monitor::Monitor;
use crate::progress::Progress;
use crate::screen::Screen;
use epaxos_core::challenge::Challenge;
use epaxos_screens::context::Severity;
use epaxos_screens::input::{KeyModifiers, MouseButton, MouseEvent, MouseEventKind};
use epaxos_screens::keys::Keyboard;
use epaxos_screens::{MonitorSettings, ScreenEvent, Theme, key_bindings};

/// The monitor, as the scripts call it.
#[wasm_bindgen]
pub struct Page {
    monitor: Monitor,
    screen: Screen,
    progress: Progress,
}

#[wasm_bindgen]
impl Page {
    /// Creates the monitor of an empty cluster, for a visitor with this language.
    #[wasm_bindgen(constructor)]
    pub fn new(language: &str) -> Self {
        std::panic::set_hook(Box::new(|panic| host::fail(&panic.to_string())));
        let progress = Progress::load();
        let settings = MonitorSettings {
            keyboard: Keyboard::of_locale(language),
            lessons: progress.stored().clone(),
            ..MonitorSettings::in_browser(Theme::Dark, key_bindings())
        };
        let (mut monitor, screen) = (Monitor::new(settings), Screen::new());
        monitor.send(screen.size());
        Self { monitor, screen, progress }
    }

    /// Adapts to the present size of the screen's element and of its font.
    pub fn resize(&mut self) {
        self.screen = Screen::new();
        self.monitor.send(self.screen.size());
    }

    /// Follows the colours of the system.
    pub fn set_light(&mut self, is_light: bool) {
        let theme = if is_light { Theme::Light } else { Theme::Dark };
        self.monitor.change_settings(|settings| settings.theme = theme);
    }

    /// Follows the visitor's wish for less motion.
    pub fn reduce_motion(&mut self, reduces: bool) {
        self.monitor.change_settings(|settings| settings.reduces_motion = reduces);
    }

    /// Lets time pass for the cluster and the screens.
    pub fn advance(&mut self, milliseconds: f64) {
        self.monitor.advance(Duration::try_from_secs_f64(milliseconds / 1e3).unwrap_or_default());
    }

    /// Does a slice of the work in the background. Returns false if there is none.
    pub fn work(&mut self) -> bool {
        self.monitor.work()
    }

    /// Draws the screen if it has changed, and stores the progress in lessons. Returns whether it has changed.
    pub fn draw(&mut self) -> bool {
        let has_changed = self.screen.draw(self.monitor.shown(), self.monitor.switches());
        if has_changed {
            self.progress.store(&self.monitor.app().context.settings.lessons);
        }
        has_changed
    }

    /// Returns the name of the theme on the screen.
    pub fn theme(&self) -> String {
        self.monitor.shown().context.theme().name().to_owned()
    }

    /// Returns the name of the lesson on the screen, as a link has it.
    pub fn lesson(&self) -> Option<String> {
        opening::shown_lesson(self.monitor.shown())
    }

    /// Whether the visitor would lose branches or bookmarks by leaving.
    pub fn has_work(&self) -> bool {
        self.monitor.app().has_work()
    }

    /// Begins with the demo.
    pub fn start_demo(&mut self) {
        opening::start_demo(&mut self.monitor);
    }

    /// Opens what the end of a link names, from `#` on.
    pub fn open_link(&mut self, fragment: &str) {
        let result = opening::open_link(&mut self.monitor, fragment);
        self.monitor.show_error(result);
    }

    /// Opens a dropped recording or lesson.
    pub fn open_file(&mut self, name: &str, text: &str) {
        let result = opening::open_file(&mut self.monitor, name, text);
        self.monitor.show_error(result);
    }

    /// Lists a lesson or a challenge after the built-in ones. Returns the error in it, if it has one.
    pub fn add_lesson(&mut self, name: &str, text: &str) -> Option<String> {
        if Challenge::is_one(text) {
            return opening::add_challenge(&mut self.monitor, name, text).err();
        }
        opening::add_lesson(&mut self.monitor, name, text).err()
    }

    /// Shows a message above the prompt.
    pub fn notify(&mut self, message: String, is_error: bool) {
        self.monitor.notify(message, if is_error { Severity::Bad } else { Severity::Good });
    }

    /// Processes a key, with the names of a `KeyboardEvent`. Returns false if the monitor has no such key.
    pub fn key(&mut self, key: &str, code: &str, shift: bool, control: bool) -> bool {
        if let Some((typed, english)) = keys::position(key, code, shift) {
            self.monitor.app_mut().context.settings.keyboard.learn(typed, english);
        }
        let event = keys::event(key, shift, control);
        event.inspect(|event| self.monitor.send(ScreenEvent::Key(*event))).is_some()
    }

    /// Processes pasted text.
    pub fn paste(&mut self, text: String) {
        self.monitor.send(ScreenEvent::Paste(text));
    }

    /// Whether the monitor handles the mouse.
    pub fn has_mouse(&self) -> bool {
        self.monitor.app().context.settings.mouse
    }

    /// Whether dragging from this point moves through the run, and selects no text.
    pub fn is_on_timeline(&self, x: f32, y: f32) -> bool {
        let app = self.monitor.shown();
        app.screens.layout(&app.context).timeline.contains(self.screen.cell_at(x, y))
    }

    /// Processes a click or a tap at a point, in pixels from the corner of the screen.
    pub fn click(&mut self, x: f32, y: f32) {
        self.point(MouseEventKind::Down(MouseButton::Left), x, y);
    }

    /// Processes a movement with the button pressed.
    pub fn drag(&mut self, x: f32, y: f32) {
        self.point(MouseEventKind::Drag(MouseButton::Left), x, y);
    }

    /// Processes one notch of the wheel.
    pub fn scroll(&mut self, x: f32, y: f32, is_up: bool) {
        self.point(if is_up { MouseEventKind::ScrollUp } else { MouseEventKind::ScrollDown }, x, y);
    }

    fn point(&mut self, kind: MouseEventKind, x: f32, y: f32) {
        let (at, modifiers) = (self.screen.cell_at(x, y), KeyModifiers::NONE);
        let event = MouseEvent { kind, column: at.x, row: at.y, modifiers };
        self.monitor.send(ScreenEvent::Mouse(event));
    }

    /// Returns the labels of the buttons that a touch screen shows now.
    pub fn buttons(&self) -> Vec<String> {
        buttons::of(self.monitor.shown()).into_iter().map(|(label, _)| label.to_owned()).collect()
    }

    /// Presses the button with this label.
    pub fn press(&mut self, label: &str) {
        buttons::press(&mut self.monitor, label);
    }
}
