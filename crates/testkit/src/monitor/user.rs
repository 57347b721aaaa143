//! A simulated user of the monitor: presses keys, clicks, and reads the screen.

use epaxos_observe::control::request::Report;
use std::collections::VecDeque;
use std::time::Duration;

use epaxos_core::ClusterConfig;
use epaxos_observe::view::View;
use epaxos_screens::RunKind;
use epaxos_screens::Wins;
use epaxos_screens::action::{Destination, PastAction};
use epaxos_screens::app::App;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::cells::area::inner;
use epaxos_screens::cells::theme::Theme;
use epaxos_screens::chrome::render;
use epaxos_screens::command::ids::{PaneId, Screen};
use epaxos_screens::input::{
    KeyCode, KeyEvent, KeyModifiers, MouseButton, MouseEvent, MouseEventKind,
};
use epaxos_screens::model::context::MonitorSettings;
use epaxos_screens::model::effect::UiEffect;
use epaxos_screens::screens::{Panes, key_bindings};
use epaxos_screens::{Monitor, Task};
use ratatui::Terminal;
use ratatui::backend::TestBackend;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::monitor::picture;
use crate::monitor::scripted_cluster::ScriptedCluster;

/// The monitor of a [`ScriptedCluster`], and the user who operates it.
pub struct User {
    pub app: App,
    pub cluster: ScriptedCluster,
    /// The effects that the app requested, except requests to the cluster. The oldest is first.
    pub effects: Vec<UiEffect>,
    /// The searches and other tasks that a terminal would run on its threads, except exports.
    pub tasks: Vec<Task>,
    size: (u16, u16),
    /// What the cluster has reported before the user came.
    first_reports: Vec<Report>,
    /// Whether `send` completes background jobs immediately.
    pub runs_jobs: bool,
}

impl User {
    pub fn new(size: (u16, u16)) -> Self {
        Self::with(ScriptedCluster::new(5), size)
    }

    pub fn conflict(size: (u16, u16)) -> Self {
        Self::with(ScriptedCluster::conflict(), size)
    }

    pub fn held(size: (u16, u16)) -> Self {
        Self::with(ScriptedCluster::held(), size)
    }

    pub fn with(mut cluster: ScriptedCluster, size: (u16, u16)) -> Self {
        let app = App::new(
            cluster.view().config.clone(),
            MonitorSettings::new(Theme::Dark, key_bindings()),
        );
        let reports = cluster.take_reports();
        let mut user = Self {
            app,
            cluster,
            effects: Vec::new(),
            tasks: Vec::new(),
            size,
            first_reports: reports.clone(),
            runs_jobs: true,
        };
        user.send(ScreenEvent::Resize(size.0, size.1));
        user.send(ScreenEvent::Reports(reports));
        user
    }

    /// Sends an event to the app, executes the resulting requests, and sends their reports.
    pub fn send(&mut self, event: ScreenEvent) {
        let mut events = VecDeque::from([event]);
        while let Some(event) = events.pop_front() {
            for effect in self.app.update(event) {
                match effect {
                    UiEffect::Request(request) => {
                        events.push_back(ScreenEvent::Reports(self.cluster.serve(&request)));
                    }
                    UiEffect::HandIn => {
                        let text = self.app.call(|monitor| {
                            monitor.hand_in(Ok(Wins::default()), |_| Ok("wins.txt".to_owned()))
                        });
                        self.effects.extend(text.map(UiEffect::Copy));
                    }
                    effect => self.effects.push(effect),
                }
            }
            while let Some(task) = self.app.call(Monitor::take_task) {
                if task.makes_file() {
                    self.finish(task);
                } else {
                    self.tasks.push(task);
                }
            }
            // Background jobs continue when no event waits.
            if events.is_empty() && self.runs_jobs && self.app.context().has_job() {
                events.push_back(ScreenEvent::ContinueJob);
            }
        }
    }

    /// Runs a task to its end, and passes its result on.
    pub fn finish(&mut self, task: Task) {
        let ticket = task.ticket();
        if let Some(result) = task.run() {
            self.app.call(|monitor| monitor.finish_task(&ticket, result));
            self.send(ScreenEvent::Frame);
        }
    }

    /// Replaces the monitor by a new one with the same settings, which `setup` prepares.
    pub fn reopen(&mut self, config: ClusterConfig, setup: impl FnOnce(Monitor) -> Monitor) {
        let monitor = Monitor::new(RunKind::default(), config, self.app.context().settings.clone());
        self.app = App::of(setup(monitor), self.app.mode());
        self.resize(self.size.0, self.size.1);
    }

    /// Replaces the live cluster by the recording of its run.
    pub fn open_recording(&mut self) {
        let run = self.app.context().timeline.run_tree().clone();
        let clock = self.app.context().clock;
        self.reopen(run.config().clone(), |monitor| monitor.with_recording(run));
        if let Some(now) = clock {
            self.set_clock(now);
        }
    }

    /// Starts again with a monitor of another kind, before the user has changed the cluster.
    pub fn reopen_as(&mut self, kind: RunKind) {
        let cx = self.app.context();
        let clock = cx.clock;
        let mut monitor = Monitor::new(kind, cx.view().config.clone(), cx.settings.clone());
        monitor.show_screen(self.shown());
        self.app = App::of(monitor, self.app.mode());
        self.resize(self.size.0, self.size.1);
        self.send(ScreenEvent::Reports(self.first_reports.clone()));
        if let Some(now) = clock {
            self.set_clock(now);
        }
    }

    pub fn set_clock(&mut self, now: Duration) {
        self.app.call(|monitor| monitor.set_clock(now));
    }

    pub fn clear_message(&mut self) {
        self.app.call(Monitor::clear_message);
    }

    /// Goes to the position after this many steps of the displayed branch.
    pub fn go_to(&mut self, at: u64) {
        let destination = at.checked_sub(1).map_or(Destination::Start, Destination::Step);
        self.send(ScreenEvent::Execute(PastAction::GoTo(destination).into()));
    }

    /// Empties the line at the prompt. The window and the mode stay.
    pub fn clear_line(&mut self) {
        if !self.app.prompt().text().is_empty() {
            let window = self.app.set_window(None);
            let mode = self.app.mode();
            self.app.edit("", 0);
            self.app.set_window(window);
            self.app.set_mode(mode);
        }
    }

    /// Executes commands as another client of the cluster.
    pub fn meanwhile(&mut self, lines: &[&str]) {
        self.cluster.run(lines);
        let reports = self.cluster.take_reports();
        self.send(ScreenEvent::Reports(reports));
    }

    /// Presses keys. `keys` separates their names with spaces.
    pub fn press(&mut self, keys: &str) {
        for name in keys.split(' ') {
            self.send(ScreenEvent::Key(key(name)));
        }
    }

    pub fn type_in(&mut self, text: &str) {
        for c in text.chars() {
            self.send(ScreenEvent::Key(KeyEvent::new(KeyCode::Char(c), KeyModifiers::NONE)));
        }
    }

    pub fn click(&mut self, column: u16, row: u16) {
        let kind = MouseEventKind::Down(MouseButton::Left);
        let modifiers = KeyModifiers::NONE;
        self.send(ScreenEvent::Mouse(MouseEvent { kind, column, row, modifiers }));
    }

    pub fn resize(&mut self, width: u16, height: u16) {
        self.size = (width, height);
        self.send(ScreenEvent::Resize(width, height));
    }

    pub fn tick(&mut self, seconds: u64) {
        self.send(ScreenEvent::Tick(Duration::from_secs(seconds)));
    }

    /// Lets this many milliseconds pass on the clock of the screen.
    pub fn wait(&mut self, milliseconds: u64) {
        let now = self.app.context().clock.unwrap_or_default();
        self.set_clock(now + Duration::from_millis(milliseconds));
        if self.app.is_moving() {
            self.send(ScreenEvent::Frame);
        }
    }

    /// Presses Tab until a pane has the focus.
    pub fn focus(&mut self, pane: PaneId) {
        for _ in PaneId::ALL {
            if self.focused() != pane {
                self.press("Tab");
            }
        }
        assert_eq!(self.focused(), pane);
    }

    pub fn buffer(&self) -> Buffer {
        let mut terminal = Terminal::new(TestBackend::new(self.size.0, self.size.1)).unwrap();
        terminal.draw(|frame| render(frame, &self.app)).unwrap();
        terminal.backend().buffer().clone()
    }

    /// Returns the displayed cluster.
    pub fn view(&self) -> &View {
        self.app.context().view()
    }

    /// Returns the displayed screen.
    pub fn shown(&self) -> Screen {
        self.app.screens().shown
    }

    /// Returns the focused pane.
    pub fn focused(&self) -> PaneId {
        self.app.screens().focused(self.app.context())
    }

    /// Returns the state of the panes.
    pub fn panes(&self) -> &Panes {
        &self.app.screens().panes
    }

    /// Returns the screen as text.
    pub fn text(&self) -> String {
        picture::text(&self.buffer())
    }

    /// Returns the screen as text, followed by its styles.
    pub fn picture(&self) -> String {
        picture::with_styles(&self.buffer())
    }

    /// Returns the rows within the frame of a visible pane.
    pub fn rows_of(&self, pane: PaneId) -> Option<Vec<String>> {
        let area = self.app.layout().pane(pane)?;
        Some(self.rows_in(inner(area)))
    }

    pub fn rows_in(&self, area: Rect) -> Vec<String> {
        picture::rows(&self.buffer(), area)
    }

    /// Returns the column and row of the first occurrence of a text on the screen.
    pub fn find(&self, text: &str) -> Option<(u16, u16)> {
        let screen = self.text();
        screen.lines().enumerate().find_map(|(row, line)| {
            let column = line[..line.find(text)?].chars().count();
            Some((u16::try_from(column).unwrap(), u16::try_from(row).unwrap()))
        })
    }
}

/// Returns the key with a name such as `Enter`, `x`, `C-c` (Ctrl-C) or `A-q` (Alt-Q).
pub fn key(name: &str) -> KeyEvent {
    let plain = |code| KeyEvent::new(code, KeyModifiers::NONE);
    match name {
        "Enter" => plain(KeyCode::Enter),
        "Esc" => plain(KeyCode::Esc),
        "Tab" => plain(KeyCode::Tab),
        "BackTab" => KeyEvent::new(KeyCode::BackTab, KeyModifiers::SHIFT),
        "Backspace" => plain(KeyCode::Backspace),
        "Up" => plain(KeyCode::Up),
        "Down" => plain(KeyCode::Down),
        "Left" => plain(KeyCode::Left),
        "Right" => plain(KeyCode::Right),
        "PgUp" => plain(KeyCode::PageUp),
        "PgDn" => plain(KeyCode::PageDown),
        "Space" => plain(KeyCode::Char(' ')),
        "F1" => plain(KeyCode::F(1)),
        name if name.starts_with("C-") => {
            KeyEvent::new(key(&name[2..]).code, KeyModifiers::CONTROL)
        }
        name if name.starts_with("A-") => {
            let key = key(&name[2..]);
            KeyEvent::new(key.code, key.modifiers | KeyModifiers::ALT)
        }
        name => plain(KeyCode::Char(name.chars().next().unwrap())),
    }
}
