//! Runs the monitor: a cluster in this process, and the screen that shows it.

use std::io;
use std::mem;
use std::path::Path;

use anyhow::anyhow;
use rustix::io::Errno;
use tokio::signal::unix::SignalKind;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

use crate::cli::arguments::ClusterArguments;
use crate::cli::arguments::outputs::OutputArguments;
use crate::cli::arguments::screen::ScreenArguments;
use crate::cli::cluster_options::embedded_options;
use crate::cli::error::UsageError;
use crate::cli::files::{OutputFiles, write_error};
use crate::cli::host::Host;
use crate::cli::interrupt::{Interrupt, Interrupted};
use crate::cli::output::{OutputError, print};
use crate::cli::plain::Reader;
use crate::cli::preferences::Preferences;
use crate::cli::rerun::rerun;
use crate::cli::resources::ClusterRoom;
use crate::cli::{plain, resources, terminal};
use crate::tui;
use crate::tui::Ending;
use crate::tui::clusters::ClusterLink;
use epaxos_core::timeline::tree::RunTree;
use epaxos_files::output::{Claim, IfExists};
use epaxos_files::write_alarm::Alarm;
use epaxos_files::{FileKind, read_text};
use epaxos_grade::external_cluster::ExternalCluster;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_screens::Hosting;
use epaxos_screens::Monitor;
use epaxos_screens::RunKind;
use epaxos_screens::command::keys::{FileError, KeyBindings};
use epaxos_screens::screens;
use epaxos_server::live::cluster::LiveCluster;
use epaxos_server::security::credentials::AccessPolicy;

/// Starts a cluster, and shows it in the monitor until the user quits.
pub(crate) fn run(cluster: &ClusterArguments, screen: &ScreenArguments) -> anyhow::Result<()> {
    open(cluster, screen, false)
}

/// Starts a cluster, and shows the demo on it.
pub(crate) fn demo(cluster: &ClusterArguments, screen: &ScreenArguments) -> anyhow::Result<()> {
    open(cluster, screen, true)
}

fn open(cluster: &ClusterArguments, screen: &ScreenArguments, is_demo: bool) -> anyhow::Result<()> {
    let options = embedded_options(cluster)?;
    let Some(mut monitor) = MonitorSetup::new(screen, is_demo)? else { return Ok(()) };
    monitor.create_files(&cluster.outputs, options.replicas)?;
    let room = ClusterRoom::require(&options, MONITOR_THREADS)?;
    if is_demo {
        monitor.screen.opening = tui::Opening::Demo;
    }
    monitor.screen.kind = RunKind::Own(Hosting {
        insecure: options.access == AccessPolicy::Everyone,
        has_data: options.data.is_some(),
        has_outputs: monitor.host.files.as_ref().is_some_and(OutputFiles::has_any),
    });
    let cluster = room.start()?;
    monitor.host.options = Some(options);
    monitor.show(cluster)
}

/// Opens the monitor without a live cluster, until the user quits. `setup` prepares the screen, for
/// example with a recording or a lesson.
pub(super) fn look_at(
    screen: &ScreenArguments,
    config: ClusterConfig,
    setup: impl FnOnce(Monitor) -> Monitor,
) -> anyhow::Result<()> {
    let Some(mut monitor) = MonitorSetup::new(screen, false)? else { return Ok(()) };
    // A person begins a recording or a lesson with keys.
    monitor.screen.opening = tui::Opening::Panes;
    monitor.run(ClusterLink::closed(config), setup)
}

/// Returns who reads the monitor as lines. `None` stands for the screen.
fn choose_reader(
    arguments: &ScreenArguments,
    preferences: &Preferences,
    is_demo: bool,
) -> anyhow::Result<Option<Reader>> {
    use terminal::ScreenOption::OnlyOnScreen;
    let option = match () {
        () if is_demo => Some(OnlyOnScreen("--demo")),
        () if preferences.plain => return Ok(Some(Reader::Person)),
        () if arguments.record_screen.is_some() => Some(OnlyOnScreen("--record-screen")),
        () if terminal::has_piped_input() => return Ok(Some(Reader::Pipe)),
        () => None,
    };
    terminal::require_screen(option)?;
    tracing_subscriber::registry().with(tui::log_layer()).try_init().ok();
    Ok(None)
}

/// The monitor before it has a cluster.
pub(super) struct MonitorSetup {
    pub screen: tui::MonitorOptions,
    /// `None` on the screen.
    reader: Option<Reader>,
    interrupt: Interrupt,
    host: Host,
}

impl MonitorSetup {
    /// Chooses the front end. With `--print-keys` or `--print-config`, prints these and returns `None`.
    fn new(arguments: &ScreenArguments, is_demo: bool) -> anyhow::Result<Option<Self>> {
        let preferences = Preferences::of(arguments)?;
        let keys = keys(preferences.keys.as_deref())?;
        if arguments.print_keys || arguments.print_config {
            print(&if arguments.print_keys { keys.to_string() } else { preferences.to_string() })?;
            return Ok(None);
        }
        let reader = choose_reader(arguments, &preferences, is_demo)?;
        let open = |file| Claim::new("--record-screen", file)?.stream(IfExists::Keep);
        let screen_recording =
            arguments.record_screen.as_deref().map(open).transpose().map_err(write_error)?;
        let interrupt = Interrupt::listen_and(tui::terminal::restore)?;
        let Preferences { ascii, theme, mouse, start_in_panes, .. } = preferences;
        let ended = interrupt.token().child_token();
        // Nobody watches a pipe, so it stops when its run is no longer recorded.
        let is_pipe = reader == Some(Reader::Pipe);
        let alarm = if is_pipe { Alarm::cancelling(ended.clone()) } else { Alarm::default() };
        let screen = tui::MonitorOptions {
            ascii: ascii || tui::environment::needs_ascii(),
            theme,
            mouse,
            opening: if start_in_panes { tui::Opening::Panes } else { tui::Opening::Prompt },
            state: preferences.state_folder(),
            screen_recording,
            keys,
            rerun: Some(rerun_aside),
            ended,
            alarm,
            ..tui::MonitorOptions::default()
        };
        Ok(Some(Self { screen, reader, interrupt, host: Host::default() }))
    }

    /// Like [`Self::new`], and opens the output files of a cluster.
    pub(crate) fn prepare(
        screen: &ScreenArguments,
        outputs: &OutputArguments,
        replicas: usize,
    ) -> anyhow::Result<Option<Self>> {
        let Some(mut monitor) = Self::new(screen, false)? else { return Ok(None) };
        monitor.create_files(outputs, replicas)?;
        Ok(Some(monitor))
    }

    fn create_files(&mut self, outputs: &OutputArguments, replicas: usize) -> anyhow::Result<()> {
        self.host.files = Some(OutputFiles::create(outputs, replicas, &self.screen.alarm)?);
        Ok(())
    }

    /// Shows a cluster until the user quits.
    pub(crate) fn show(mut self, cluster: LiveCluster) -> anyhow::Result<()> {
        let link = self.host.serve(cluster)?;
        self.run(link, |monitor| monitor)
    }

    /// Shows replicas of another implementation until the user quits.
    pub(crate) fn show_external(mut self, cluster: ExternalCluster) -> anyhow::Result<()> {
        let link = self.host.serve_external(cluster)?;
        self.run(link, |monitor| monitor)
    }

    fn run(
        mut self,
        link: ClusterLink,
        setup: impl FnOnce(Monitor) -> Monitor,
    ) -> anyhow::Result<()> {
        let runtime = resources::screen_runtime()?;
        let has_streams = self.host.files.as_ref().is_some_and(OutputFiles::has_streams);
        let stop = self.screen.ended.clone();
        let mut ending = if let Some(reader) = self.reader {
            runtime.block_on(plain::show(reader, self.screen, link, setup))
        } else {
            let _runtime = runtime.enter();
            tui::show(self.screen, link, setup, Some(&mut self.host)).map_err(screen_error)
        };
        let has_quit = ending.is_ok() && !stop.is_cancelled();
        let mut branch = None;
        if let Ok(Ending { monitor, failures }) = &mut ending
            && self.host.files.as_ref().is_some_and(OutputFiles::has_any)
        {
            branch = monitor.end_of_branch().unwrap_or_else(|reason| {
                failures.push(format!("the output files have main, and not the branch: {reason}"));
                None
            });
            if branch.is_some() && has_streams && self.reader == Some(Reader::Pipe) {
                failures.push(STREAMS_LACK_BRANCH.to_owned());
            }
        }
        self.host.end(has_quit, branch.as_ref())?;
        let failures = ending.map(|Ending { monitor, failures }| {
            // The process exits soon. Freeing the whole run first would delay the shell prompt.
            mem::forget(monitor);
            failures
        });
        match (failures, self.interrupt.check()) {
            (Ok(failures), _) if !failures.is_empty() => Err(anyhow!(failures.join("; "))),
            (_, Err(interrupted)) => Err(interrupted.into()),
            (failures, Ok(())) => failures.map(drop),
        }
    }
}

/// Repeats a run on another thread, since a cluster cannot start within the runtime of a front end.
fn rerun_aside(run: &RunTree) -> Result<String, String> {
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().spawn_scoped(scope, || rerun(run));
        let thread = thread.map_err(|error| format!("cannot start a thread: {error}"))?;
        thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

const STREAMS_LACK_BRANCH: &str = "the input has ended in a branch, but --trace and --record have only main; \
                                   end the input with: switch main";

fn screen_error(error: io::Error) -> anyhow::Error {
    if error.kind() == io::ErrorKind::BrokenPipe {
        OutputError(error).into()
    } else if error.raw_os_error() == Some(Errno::IO.raw_os_error()) {
        // When a terminal closes, its I/O can fail before the hangup signal arrives.
        Interrupted(SignalKind::hangup().as_raw_value()).into()
    } else {
        anyhow!("the screen failed: {error}")
    }
}

/// Returns the key bindings, with the changes from the file of `--keys`.
fn keys(file: Option<&Path>) -> anyhow::Result<KeyBindings> {
    let Some(file) = file else { return Ok(screens::key_bindings()) };
    let text = read_text(file, FileKind::Keys)?;
    let name = file.display();
    let keys = screens::key_bindings().with_file(&text);
    keys.map_err(|error: FileError| UsageError(format!("{name}, {error}")).into())
}

/// The number of threads of the monitor, including those of its cluster on a small machine.
const MONITOR_THREADS: usize = 8;
