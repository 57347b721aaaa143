//! The monitor in a terminal: the event loop that drives [`epaxos_screens`], with the clock, the threads
//! and the files that the screens do without.
//!
//! ```text
//!   keys, mouse, paste, size ──┐                       ┌─► requests to the cluster
//!   the time ──────────────────┼─► ScreenEvent ─► App ─┤
//!   reports from the cluster ──┘                   │   └─► workers: copy, save, export, search
//!                                                  ▼
//!                                               Canvas
//! ```
//!
//! `input::Inputs` reads the terminal and separates user input from reports of the terminal.
//! The monitor draws a frame only after a change, and regardless of the number of reports: at most 60
//! times a second after an input, and else 5 to 25 times.
//! [`canvas::Canvas`] keeps the terminal identical to the drawn frame.

#![expect(clippy::disallowed_methods, reason = "the screen shows rates and elapsed time")]

pub mod canvas; // Writes frames to the terminal correctly, even if the terminal has other character widths
mod clipboard; // Copies text to the clipboard, with a tool of the system or through the terminal
pub(crate) mod headless; // The monitor without a terminal
pub(crate) mod input; // Reads the input of the terminal, and the signal that its size has changed
pub mod state_folder; // The folder in which the monitor remembers the user's place between two starts
pub(crate) mod terminal; // Takes over the terminal, and restores it on every exit

pub mod clusters; // The connection of the monitor to a cluster, and the clusters that it starts while it runs
pub(crate) mod environment; // What the environment variables say about the user's terminal
pub(crate) mod start_and_end; // The start and the end of a monitor, with or without a screen

mod asciicast; // Records the screen in the format asciicast v2, which asciinema and its web player read
mod ending; // What remains when a monitor has ended
mod log; // Collects the log of the program, and draws it for the log screen
mod options; // The options with which the command line starts the monitor
mod pacing; // When the monitor may next draw a frame and read reports
mod suspend; // Job control: suspends the monitor on Ctrl-Z, and resumes it on `fg`
mod workers; // Work that would block the screen: clipboard tools, files, searches and reruns

use std::io::{self, Write};
use std::ops::ControlFlow;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::time::{Duration, Instant};

use ratatui::crossterm::event::Event;
use rustix::io::Errno;
use tokio_util::sync::CancellationToken;

use crate::tui::asciicast::Asciicast;
use crate::tui::clusters::{ClusterHost, ClusterLink, weight};
use crate::tui::input::Inputs;
use crate::tui::input::parser::TerminalInput;
use crate::tui::pacing::{Pacing, REPORTS_MAX};
use crate::tui::start_and_end::{Visit, write_hand_in};
use crate::tui::suspend::{JobSignal, Signals};
use crate::tui::terminal::TerminalScreen;
use crate::tui::workers::{WorkerResult, Workers};
use epaxos_core::script::service::ScriptRequest;
use epaxos_files::streams;
use epaxos_files::write_alarm::Alarm;
use epaxos_screens::FrontEnd;
use epaxos_screens::Monitor;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::app::{App, Mode};
use epaxos_screens::cells::theme::Theme;
use epaxos_screens::model::context::Severity;
use epaxos_screens::model::effect::UiEffect;
use epaxos_screens::picture;
use futures::future::OptionFuture;

pub use crate::tui::ending::Ending;
pub(crate) use crate::tui::log::log_layer;
pub use crate::tui::log::log_pane;
pub use crate::tui::options::MonitorOptions;
pub(crate) use crate::tui::options::Opening;
pub(crate) use crate::tui::workers::write_export;

/// Runs the monitor on a link until the user quits, and restores the terminal in every case. `setup` prepares the
/// first screen. With a `host`, the user can start further clusters.
///
/// Call it within a tokio runtime, on a thread that may block.
pub fn show(
    mut options: MonitorOptions,
    link: ClusterLink,
    setup: impl FnOnce(Monitor) -> Monitor,
    host: Option<&mut dyn ClusterHost>,
) -> io::Result<Ending> {
    let runtime = tokio::runtime::Handle::current();
    let (visit, mut monitor) = Visit::begin(&mut options, link.config.clone(), FrontEnd::Terminal);
    monitor.settings_mut().starts_clusters = host.is_some();
    if options.opening == Opening::Demo {
        monitor.start_demo();
    }
    // The first step of a lesson plays too.
    monitor.set_clock(Duration::ZERO);
    let mut monitor = setup(monitor);
    let theme_is_guess = visit.theme.is_none();
    if theme_is_guess {
        match environment::theme_of_background() {
            Some(theme) => monitor.settings_mut().theme = theme,
            None => monitor.add_tip(THEME_TIP),
        }
    }
    if !options.ascii && environment::is_in_tmux_without_locale() {
        monitor.add_tip("if arrows appear as _, start with --ascii");
    }
    let mode = if options.opening == Opening::Panes { Mode::Normal } else { Mode::Prompt };
    let log = options.log.take().unwrap_or_else(log_pane);
    let app = App::of(monitor, mode).with_log(log).with_history(visit.history());
    let (signals, mut screen) = {
        let _entered = runtime.enter();
        (Signals::new()?, TerminalScreen::enter(options.mouse)?)
    };
    if theme_is_guess {
        screen.query_background()?;
    }
    let workers = Workers::new();
    link.backlog.set_limit(BACKLOG_MAX);
    let start = Instant::now();
    let MonitorOptions { ended, alarm, .. } = options;
    let cast = options.screen_recording.map(|file| Asciicast::new(file, screen.size()));
    let mut terminal = TerminalMonitor {
        first_theme: app.context().theme(),
        cast: cast.transpose()?,
        app,
        screen,
        theme_is_guess,
        link,
        host,
        demo: None,
        visit,
        signals,
        ended,
        alarm: Some(alarm),
        failures: Vec::new(),
        workers,
        start,
    };
    // A panic continues after the run and the history are saved.
    let ended = catch_unwind(AssertUnwindSafe(|| runtime.block_on(terminal.run())));
    let ending = terminal.end();
    ended.unwrap_or_else(|panic| resume_unwind(panic)).map(|()| ending)
}

struct TerminalMonitor<'a> {
    app: App,
    /// The cluster of a demo that covers the user's run. It ends with its link.
    demo: Option<ClusterLink>,
    screen: TerminalScreen,
    /// Whether the theme is a guess, because the terminal has not reported its background yet.
    theme_is_guess: bool,
    /// The theme before the user's first choice.
    first_theme: Theme,
    cast: Option<Asciicast>,
    link: ClusterLink,
    host: Option<&'a mut dyn ClusterHost>,
    visit: Visit,
    signals: Signals,
    ended: CancellationToken,
    /// `None` once the user knows of it.
    alarm: Option<Alarm>,
    /// The files that have stayed incomplete, each with the cause.
    failures: Vec<String>,
    workers: Workers,
    start: Instant,
}

impl TerminalMonitor<'_> {
    /// Runs the event loop, and restores the terminal.
    async fn run(&mut self) -> io::Result<()> {
        let ended = self.event_loop().await;
        self.screen.release();
        self.link.close();
        self.demo = None;
        ended
    }

    /// Saves the run, and finishes the files that the user has asked for.
    fn end(mut self) -> Ending {
        // The terminal may have closed.
        let say = |sentence: &str| _ = writeln!(streams::stdout(), "{sentence}");
        let chosen = Some(self.app.context().theme()).filter(|theme| *theme != self.first_theme);
        let prompt = self.app.prompt().clone();
        let mut monitor = self.app.into_monitor();
        match self.visit.end(&mut monitor, &prompt, chosen) {
            Ok(saved) => saved.iter().for_each(|sentence| say(sentence)),
            Err(error) => self.failures.push(format!("{error:#}")),
        }
        if self.workers.is_writing() {
            say("Finishing a file; Ctrl-C twice gives it up.");
        }
        for result in self.workers.finish_files() {
            match result {
                Ok(sentence) => say(&sentence),
                Err(sentence) => self.failures.push(sentence),
            }
        }
        Ending { monitor, failures: self.failures }
    }

    /// Tells the user once if a file of the run can no longer be written.
    fn show_alarm(&mut self) {
        if let Some(cause) = self.alarm.as_ref().and_then(Alarm::cause) {
            let sentence = format!("{cause}; the file ends there");
            self.app.call(|monitor| monitor.show_write_error(sentence));
            self.alarm = None;
        }
    }

    /// Shows an error.
    fn fail(&mut self, sentence: impl Into<String>) {
        self.app.call(|monitor| monitor.notify(sentence, Severity::Bad));
    }

    fn draw(&mut self) -> io::Result<()> {
        let picture = self.cast.is_some().then(|| picture::of(&self.app));
        if let Some((cast, picture)) = self.cast.as_mut().zip(picture)
            && let Err(error) = cast.record(self.start.elapsed(), picture)
        {
            let sentence = format!("--record-screen has stopped: {error}");
            self.app.call(|monitor| monitor.show_write_error(sentence.clone()));
            self.failures.push(sentence);
            self.cast = None;
        }
        self.screen.draw(&self.app)
    }

    /// Draws the screen, and processes input and reports, until the user quits.
    async fn event_loop(&mut self) -> io::Result<()> {
        let mut input = Inputs::new()?;
        // A new window may get its size just after the start, before the input listens for that.
        self.read_size()?;
        let mut drawn = None;
        let now = tokio::time::Instant::now;
        let mut pacing = Pacing::new(now());
        let background_deadline = now() + BACKGROUND_TIMEOUT;
        loop {
            let stale = drawn != Some(self.app.context().version());
            let frame_at = pacing.frame_at;
            let frame_at =
                if self.theme_is_guess { frame_at.max(background_deadline) } else { frame_at };
            let wake_at = self.start + self.app.next_wake(pacing.movement(now()));
            let wake_at = pacing.wake_at.max(wake_at.into());
            let events = tokio::select! {
                biased;
                input = input.next() => {
                    pacing.on_input(now());
                    // Without an input, the terminal has closed.
                    Vec::from_iter(self.receive(input?.ok_or(Errno::IO)?)?)
                }
                () = self.ended.cancelled() => return Ok(()),
                signal = self.signals.next() => {
                    self.suspend(signal).await?;
                    drawn = None;
                    continue;
                }
                result = self.workers.next() => {
                    self.show_result(result)?;
                    vec![ScreenEvent::Frame]
                }
                () = tokio::time::sleep_until(frame_at), if stale => {
                    let began = now();
                    self.draw()?;
                    pacing.adapt(self.app.is_moving(), now() - began);
                    drawn = Some(self.app.context().version());
                    pacing.on_frame(now());
                    continue;
                }
                () = tokio::time::sleep_until(wake_at) => self.app.wake(self.start.elapsed()),
                Some(reports) = OptionFuture::from(self.demo.as_mut().map(|demo| demo.next(REPORTS_MAX))) => {
                    vec![ScreenEvent::DemoReports(reports)]
                }
                reports = self.link.next_from(pacing.reports_at, pacing.reports_at_once) => {
                    pacing.on_reports(now(), reports.len());
                    log::log_turning_points(&reports);
                    vec![ScreenEvent::Reports(reports)]
                }
                // A job of the app has the lowest priority.
                () = std::future::ready(()), if self.app.context().can_use_idle_time() => vec![ScreenEvent::ContinueJob],
            };
            for event in events {
                if self.process_paced(event, &mut drawn, &mut pacing)?.is_break() {
                    return Ok(());
                }
            }
        }
    }

    /// Like [`Self::process`], and tells the pacing how long it has taken.
    fn process_paced(
        &mut self,
        event: ScreenEvent,
        drawn: &mut Option<(u64, u64)>,
        pacing: &mut Pacing,
    ) -> io::Result<ControlFlow<()>> {
        let began = tokio::time::Instant::now();
        let is_tick = matches!(event, ScreenEvent::Tick(_));
        let reports = if let ScreenEvent::Reports(reports) = &event { reports.len() } else { 0 };
        let flow = self.process(event, drawn)?;
        if is_tick {
            pacing.on_woken(began, tokio::time::Instant::now());
        } else if reports > 0 {
            pacing.on_processed(reports, began.elapsed());
        }
        Ok(flow)
    }

    /// Gives an event to the app, and executes its effects. Forgets the version that is `drawn` if the
    /// screen needs a new frame in any case. Breaks if the user quits.
    fn process(
        &mut self,
        event: ScreenEvent,
        drawn: &mut Option<(u64, u64)>,
    ) -> io::Result<ControlFlow<()>> {
        // If the user quickly shrinks and restores the window, the size is the same as before, but the
        // terminal has lost its content.
        if let ScreenEvent::Resize(width, height) = event {
            self.screen.resize(width, height);
        }
        if let ScreenEvent::Tick(_) = event {
            tui_logger::move_events();
            self.show_alarm();
        }
        let processed = weight(&event);
        let effects = self.app.update_at(self.start.elapsed(), event);
        while let Some(task) = self.app.call(Monitor::take_task) {
            self.workers.run(task, self.visit.folder().cloned());
        }
        self.link.backlog.acknowledge(processed);
        for effect in effects {
            match effect {
                UiEffect::Quit => return Ok(ControlFlow::Break(())),
                UiEffect::Redraw => {
                    self.screen.invalidate();
                    *drawn = None;
                }
                UiEffect::Reset | UiEffect::Demo => {
                    let is_demo = effect == UiEffect::Demo;
                    if let Err(error) = if is_demo { self.start_demo() } else { self.reset() } {
                        let sentence = format!("cannot start a cluster: {error:#}");
                        self.fail(sentence);
                    }
                    *drawn = None;
                    // Pasted commands may have waited for the cluster.
                    if self.process(ScreenEvent::Frame, drawn)?.is_break() {
                        return Ok(ControlFlow::Break(()));
                    }
                }
                effect => self.execute(effect)?,
            }
        }
        Ok(ControlFlow::Continue(()))
    }

    /// Replaces the live cluster by an empty one. Its run ends as it would with the monitor.
    fn reset(&mut self) -> anyhow::Result<()> {
        // The new cluster may need the ports of the old one.
        self.link.close();
        let files = clusters::ask(self.host.as_deref_mut(), |host| Ok(host.stop()))?;
        self.app.call(Monitor::close_outputs);
        let started = clusters::ask(self.host.as_deref_mut(), |host| host.start());
        self.link = started.map_err(|error| anyhow::anyhow!("{error}; reset tries again"))?;
        self.link.backlog.set_limit(BACKLOG_MAX);
        let saved = self.visit.save_replaced_run(self.app.monitor());
        self.app.open_cluster(self.link.config.clone(), saved.into_iter().chain(files).collect());
        Ok(())
    }

    fn start_demo(&mut self) -> anyhow::Result<()> {
        let link = clusters::ask(self.host.as_deref_mut(), |host| host.start_demo())?;
        self.app.call(|monitor| monitor.open_demo(link.config.clone()));
        self.demo = Some(link);
        Ok(())
    }

    /// Processes a report of the terminal, or returns the user's input.
    fn receive(&mut self, input: TerminalInput) -> io::Result<Option<ScreenEvent>> {
        match input {
            TerminalInput::Event(event) => return Ok(screen_event(event)),
            // If the user has chosen a theme in the meantime, it stays.
            TerminalInput::Background(lightness) => {
                if std::mem::take(&mut self.theme_is_guess)
                    && self.app.context().theme() == self.first_theme
                {
                    self.first_theme = Theme::of_background(lightness);
                    self.app.call(|monitor| {
                        monitor.settings_mut().theme = self.first_theme;
                        monitor.remove_tip(THEME_TIP);
                    });
                }
            }
            TerminalInput::Keyboard { distinct_escape: false } => {
                self.screen.distinguish_keys()?;
            }
            TerminalInput::Keyboard { distinct_escape: true } => {}
            TerminalInput::Position { typed, english } => {
                self.app.call(|monitor| monitor.settings_mut().keyboard.learn(typed, english));
            }
        }
        Ok(None)
    }

    /// Executes an effect without blocking the event loop.
    fn execute(&mut self, effect: UiEffect) -> io::Result<()> {
        match effect {
            // The signal stops the whole job, which includes this process.
            UiEffect::Suspend => suspend::stop_job().unwrap_or_else(|sentence| self.fail(sentence)),
            UiEffect::CaptureMouse(capture) => self.screen.capture_mouse(capture)?,
            UiEffect::Request(request) => self.send(request),
            UiEffect::Copy(text) => self.workers.copy(text),
            UiEffect::Save(save) => {
                let picture = picture::of(&self.app);
                self.workers.save(save, picture, self.app.context().theme());
            }
            // If the cluster of the demo has ended, so do its reports.
            UiEffect::DemoRequest(request) => {
                _ = self.demo.as_ref().map(|demo| demo.requests.send(request));
            }
            UiEffect::EndDemo => self.demo = None,
            UiEffect::StoreWins(new) => match self.visit.save_wins(new) {
                Ok(all) => self.app.call(|monitor| monitor.add_wins(all)),
                Err(error) => self.fail(format!("{error:#}")),
            },
            UiEffect::HandIn => {
                if let Some(text) = self
                    .app
                    .call(|monitor| monitor.hand_in(self.visit.stored_wins(), write_hand_in))
                {
                    self.workers.copy(text);
                }
            }
            // The workers write the exports.
            UiEffect::Write(..)
            | UiEffect::Quit
            | UiEffect::Redraw
            | UiEffect::Reset
            | UiEffect::Demo
            | UiEffect::CopyLink(_) => {}
        }
        Ok(())
    }

    /// Shows the result of a worker.
    fn show_result(&mut self, result: WorkerResult) -> io::Result<()> {
        if let Some(sequence) = &result.escape_sequence {
            self.screen.send(sequence)?;
            // A terminal that does not know the sequence may have printed it.
            self.screen.invalidate();
        }
        if let Some(export) = &result.written {
            self.app.call(|monitor| monitor.note_written(export));
        }
        if let Some(finished) = result.result {
            self.app.call(|monitor| monitor.finish_task(&result.ticket, finished));
        }
        Ok(())
    }

    fn send(&mut self, request: ScriptRequest) {
        if self.link.requests.send(request).is_err() {
            self.fail("the cluster has ended");
        }
    }

    /// Restores the terminal, stops the process if the signal requests it, and then takes over the
    /// terminal again. After `SIGCONT` without a preceding request, this repairs the terminal's
    /// settings.
    async fn suspend(&mut self, signal: JobSignal) -> io::Result<()> {
        self.screen.release();
        if signal == JobSignal::Stop {
            self.signals.stop().await;
        }
        self.screen.resume()?;
        self.read_size()
    }

    /// Adapts the screen and the app to the present size of the terminal.
    fn read_size(&mut self) -> io::Result<()> {
        let (width, height) = terminal::size()?.unwrap_or(self.screen.size());
        self.screen.resize(width, height);
        self.app.update(ScreenEvent::Resize(width, height));
        Ok(())
    }
}

/// Converts a terminal event. Returns `None` for an event without effect.
fn screen_event(event: Event) -> Option<ScreenEvent> {
    match event {
        Event::Key(key) => Some(ScreenEvent::Key(key)),
        // A movement without a pressed button changes nothing, but would cause a new frame.
        Event::Mouse(mouse) if mouse.kind == ratatui::crossterm::event::MouseEventKind::Moved => {
            None
        }
        Event::Mouse(mouse) => Some(ScreenEvent::Mouse(mouse)),
        Event::Paste(text) => Some(ScreenEvent::Paste(text)),
        Event::Resize(width, height) => Some(ScreenEvent::Resize(width, height)),
        Event::FocusGained | Event::FocusLost => None,
    }
}

/// The maximum delay of the first frame while the terminal has not reported its background. A later
/// report still sets the theme.
const BACKGROUND_TIMEOUT: Duration = Duration::from_millis(100);

/// The advice while the background of the terminal is unknown.
const THEME_TIP: &str = "if your background is white, type theme light";

/// The maximum weight of unprocessed reports. It corresponds to some hundred megabytes, or to a
/// burst of 20,000 commands.
const BACKLOG_MAX: u64 = 1_000_000;
