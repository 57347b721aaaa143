//! `epaxos-tui film`: plays a script on the monitor of a live cluster, and writes the screens as an
//! animated SVG.

#![expect(clippy::disallowed_methods, reason = "waits for the cluster and measures time")]

use std::fmt::Write;
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use ratatui::buffer::Buffer;
use ratatui::crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};

use crate::cli::arguments::FilmArguments;
use crate::cli::cluster_options::script_options;
use crate::cli::files::{OutputFiles, open_output};
use crate::cli::output::print;
use crate::cli::resources::{self, ClusterRoom};
use crate::tui::log_pane;
use epaxos_core::script::service::ScriptRequest;
use epaxos_core::script::service::Service;
use epaxos_files::write_alarm::Alarm;
use epaxos_files::{FileKind, read_text};
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::request::Report;
use epaxos_observe::text::count::counted;
use epaxos_screens::FrontEnd;
use epaxos_screens::Monitor;
use epaxos_screens::RunKind;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::app::{App, Mode};
use epaxos_screens::cells::theme::Theme;
use epaxos_screens::model::context::MonitorSettings;
use epaxos_screens::model::effect::UiEffect;
use epaxos_screens::picture;
use epaxos_screens::screens::key_bindings;
use epaxos_server::live::cluster::{ClusterHandle, spawn};

/// The monitor of a live cluster, without a terminal.
struct FilmedMonitor {
    app: App,
    requests: UnboundedSender<ScriptRequest>,
    reports: UnboundedReceiver<Report>,
    started: Instant,
    ticked: Instant,
    /// Whether a command has asked for a file, the clipboard or a search.
    needs_terminal: bool,
}

impl FilmedMonitor {
    fn update(&mut self, event: ScreenEvent) {
        for effect in self.app.update_at(self.started.elapsed(), event) {
            if let UiEffect::Request(request) = effect {
                // If the cluster has ended, the request is lost, and the next `wait` fails.
                self.requests.send(request).ok();
            } else {
                self.needs_terminal |=
                    !matches!(effect, UiEffect::Redraw | UiEffect::CaptureMouse(_));
            }
        }
    }

    /// Executes a line at the prompt, and waits until the cluster has processed it.
    fn type_line(&mut self, line: &str) -> anyhow::Result<()> {
        // The last command may have opened a window.
        self.app.set_window(None);
        self.update(ScreenEvent::Paste(line.to_owned()));
        self.press("Enter")?;
        if let Some(error) = self.app.prompt().error() {
            bail!("{}", error.message);
        }
        self.app.set_mode(Mode::Normal);
        self.process_reports(Duration::from_millis(150));
        while !self.app.context().timeline.is_idle() && !self.reports.is_closed() {
            self.process_reports(Duration::from_millis(50));
        }
        Ok(())
    }

    fn press(&mut self, name: &str) -> anyhow::Result<()> {
        let code = match name {
            "Enter" => KeyCode::Enter,
            "Esc" => KeyCode::Esc,
            "Tab" => KeyCode::Tab,
            "BackTab" => KeyCode::BackTab,
            "Space" => KeyCode::Char(' '),
            other => match other.chars().collect::<Vec<_>>()[..] {
                [only] => KeyCode::Char(only),
                _ => bail!("{other} is not a key"),
            },
        };
        self.update(ScreenEvent::Key(KeyEvent::new(code, KeyModifiers::NONE)));
        Ok(())
    }

    /// Processes reports of the cluster for this time.
    fn process_reports(&mut self, time: Duration) {
        let deadline = Instant::now() + time;
        while Instant::now() < deadline {
            std::thread::sleep(Duration::from_millis(5));
            let reports = std::iter::from_fn(|| self.reports.try_recv().ok()).collect();
            self.update(ScreenEvent::Reports(reports));
            while self.app.context().has_job() {
                self.update(ScreenEvent::ContinueJob);
            }
        }
        // The demo relies on the usual time between ticks.
        if !self.app.context().is_in_demo() || self.ticked.elapsed() >= TICK {
            self.ticked = Instant::now();
            self.update(ScreenEvent::Tick(self.started.elapsed()));
        }
    }

    fn play(&mut self, line: &str, frames: &mut Vec<(Duration, Buffer)>) -> anyhow::Result<()> {
        let (command, rest) = line.split_once(' ').unwrap_or((line, ""));
        match command {
            "type" => self.type_line(rest)?,
            "keys" => {
                for name in rest.split(' ') {
                    self.press(name)?;
                    self.process_reports(Duration::from_millis(60));
                }
            }
            "wait" => {
                let started = Instant::now();
                while !picture::text(&picture::of(&self.app)).contains(rest) {
                    ensure!(started.elapsed() < Duration::from_secs(10), "{rest} did not appear");
                    self.process_reports(Duration::from_millis(20));
                }
            }
            "show" => frames.push((seconds(rest, 3600.0)?, picture::of(&self.app))),
            "record" => {
                for _ in 0..seconds(rest, 300.0)?.as_millis().div_ceil(FRAME.as_millis()) {
                    self.process_reports(FRAME);
                    frames.push((FRAME, picture::of(&self.app)));
                }
            }
            _ => {
                self.type_line(line)?;
                frames.push((Duration::from_secs(2), picture::of(&self.app)));
            }
        }
        ensure!(!self.needs_terminal, "this command works only in a terminal");
        Ok(())
    }
}

fn seconds(word: &str, most: f64) -> anyhow::Result<Duration> {
    let seconds = word.parse().ok().filter(|seconds| (0.01..=most).contains(seconds));
    seconds.map(Duration::from_secs_f64).with_context(|| format!("expected 0.01 to {most} seconds"))
}

/// The time between two frames of `record`.
const FRAME: Duration = Duration::from_millis(200);

/// Returns an animation that repeats the frames forever. If the viewer prefers reduced motion, it
/// shows only the last frame.
fn animation(frames: &[(Duration, Buffer)], theme: Theme) -> anyhow::Result<String> {
    let (_, first) = frames.first().context("the animation has no frames")?;
    if frames.len() == 1 {
        return Ok(picture::svg(first, theme));
    }
    let (width, height) = picture::size(first);
    let total: f64 = frames.iter().map(|(time, _)| time.as_secs_f64()).sum();
    let mut style = String::from(".frame{visibility:hidden}");
    let mut pictures = String::new();
    let mut start = 0.0;
    for (index, (time, buffer)) in frames.iter().enumerate() {
        let end = start + time.as_secs_f64();
        let (from, to) = (100.0 * start / total, 100.0 * end / total);
        let before = if index == 0 { "visible" } else { "hidden" };
        write!(
            style,
            "@keyframes f{index}{{0%{{visibility:{before}}}{from:.3}%{{visibility:visible}}\
             {to:.3}%{{visibility:hidden}}}}#f{index}{{animation:f{index} {total}s step-end infinite}}"
        )?;
        let picture = picture::frame(buffer, theme);
        writeln!(pictures, "<g id=\"f{index}\" class=\"frame\">{picture}</g>")?;
        start = end;
    }
    let last = frames.len() - 1;
    write!(
        style,
        "@media (prefers-reduced-motion:reduce){{.frame{{animation:none !important}}\
         #f{last}{{visibility:visible}}}}"
    )?;
    Ok(format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width} {height}\" \
         width=\"{width}\" height=\"{height}\">\n<style>{style}</style>\n{pictures}</svg>\n"
    ))
}

/// Plays the script, and writes the animation.
pub(crate) fn run(arguments: &FilmArguments) -> anyhow::Result<()> {
    let script = read_text(&arguments.script, FileKind::Script)?;
    let options = script_options(&arguments.cluster)?;
    let room = ClusterRoom::require(&options, resources::processors())?;
    let output = open_output("--output", &arguments.output)?;
    let mut files =
        OutputFiles::create(&arguments.cluster.outputs, options.replicas, &Alarm::default())?;
    let mut live = room.start()?;
    live.on_lines(files.tracer());
    files.record(&mut live);
    let theme = if arguments.light { Theme::Light } else { Theme::Dark };
    let settings = MonitorSettings {
        front_end: FrontEnd::Film,
        ..MonitorSettings::new(theme, key_bindings())
    };
    let mut monitor = Monitor::new(RunKind::default(), live.view().config.clone(), settings);
    if arguments.demo {
        monitor.start_demo();
    }
    let mode = if arguments.demo { Mode::Prompt } else { Mode::Normal };
    let app = App::of(monitor, mode).with_log(log_pane());
    let ClusterHandle { requests, reports, thread } =
        spawn(live, Service::default()).context("cannot start a thread")?;
    let started = Instant::now();
    let mut monitor =
        FilmedMonitor { app, requests, reports, started, ticked: started, needs_terminal: false };
    monitor.update(ScreenEvent::Resize(arguments.columns, arguments.rows));
    monitor.process_reports(Duration::from_millis(200));
    let mut frames = Vec::new();
    let lines = (1..).zip(script.lines().map(str::trim));
    for (number, line) in lines.filter(|(_, line)| !line.is_empty() && !line.starts_with('#')) {
        monitor.play(line, &mut frames).with_context(|| format!("line {number}: {line}"))?;
    }
    drop(monitor);
    files.finish(&thread.join().map_err(|_| anyhow::anyhow!("the cluster failed"))?.view)?;
    output.write(animation(&frames, theme)?.as_bytes())?;
    let frames = counted(frames.len(), "frame");
    Ok(print(&format!("wrote {frames} to {}\n", arguments.output.display()))?)
}

/// The usual time between two ticks.
const TICK: Duration = Duration::from_millis(500);
