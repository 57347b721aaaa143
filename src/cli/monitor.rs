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
use crate::cli::output::print;
use crate::cli::preferences::Preferences;
use crate::cli::rerun::rerun;
use crate::cli::{plain, resources, terminal};
use crate::files::output::{Claim, IfExists};
use crate::files::{FileKind, read_text};
use crate::grade::external_cluster::ExternalCluster;
use crate::tui;
use crate::tui::clusters::ClusterLink;
use epaxos_core::observe::cluster_event::ClusterConfig;
use epaxos_screens::FailedTest;
use epaxos_screens::app::App;
use epaxos_screens::keys::{FileError, KeyBindings};
use epaxos_screens::screens;
use epaxos_server::live::cluster::LiveCluster;
use epaxos_server::security::credentials::AccessPolicy;

/// Starts a cluster, and shows it in the monitor until the user quits.
pub fn run(cluster: &ClusterArguments, screen: &ScreenArguments) -> anyhow::Result<()> {
    open(cluster, screen, false)
}

/// Starts a cluster, and shows the demo on it.
pub fn demo(cluster: &ClusterArguments, screen: &ScreenArguments) -> anyhow::Result<()> {
    open(cluster, screen, true)
}

fn open(cluster: &ClusterArguments, screen: &ScreenArguments, is_demo: bool) -> anyhow::Result<()> {
    let options = embedded_options(cluster)?;
    let Some(mut monitor) = MonitorSetup::prepare(screen, &cluster.outputs, options.replicas)?
    else {
        return Ok(());
    };
    resources::require(resources::embedded_files(&options), MONITOR_THREADS)?;
    if is_demo {
        monitor.screen.opening = tui::Opening::Demo;
        monitor.is_plain = false;
    }
    monitor.screen.insecure = options.access == AccessPolicy::Everyone;
    monitor.screen.has_data = options.data.is_some();
    let cluster = LiveCluster::start(&options, false)?;
    monitor.host.options = Some(options);
    monitor.show(cluster)
}

/// The monitor before it has a cluster.
pub(super) struct MonitorSetup {
    pub screen: tui::MonitorOptions,
    /// The test that the cluster has failed.
    pub failed_test: Option<FailedTest>,
    is_plain: bool,
    interrupt: Interrupt,
    host: Host,
}

impl MonitorSetup {
    /// Checks the terminal, and opens the output files. Returns `None` with `--print-keys`.
    pub fn prepare(
        screen: &ScreenArguments,
        outputs: &OutputArguments,
        replicas: usize,
    ) -> anyhow::Result<Option<Self>> {
        let Some((screen, is_plain)) = prepare(screen)? else { return Ok(None) };
        let interrupt = Interrupt::listen_and(tui::terminal::restore)?;
        let screen = tui::MonitorOptions { ended: interrupt.token(), ..screen };
        let mut host = Host::default();
        host.files = Some(OutputFiles::create(outputs, replicas)?);
        Ok(Some(Self { screen, failed_test: None, is_plain, interrupt, host }))
    }

    /// Shows a cluster until the user quits.
    pub fn show(mut self, cluster: LiveCluster) -> anyhow::Result<()> {
        let link = self.host.serve(cluster)?;
        self.show_served(link)
    }

    /// Shows replicas of another implementation until the user quits.
    pub fn show_external(mut self, cluster: ExternalCluster) -> anyhow::Result<()> {
        let link = self.host.serve_external(cluster)?;
        self.show_served(link)
    }

    fn show_served(mut self, link: ClusterLink) -> anyhow::Result<()> {
        let runtime = resources::screen_runtime()?;
        if self.is_plain {
            let told = runtime.block_on(plain::monitor(
                &self.screen,
                plain::app(&self.screen, &link),
                link,
            ));
            self.host.end(told.is_ok() && self.interrupt.check().is_ok())?;
            self.interrupt.check()?;
            return told;
        }
        let seen = {
            let has_outputs = self.host.files.as_ref().is_some_and(OutputFiles::has_any);
            let opening = self.screen.opening;
            let setup = |mut app: App| {
                app.context.settings.has_outputs = has_outputs;
                if let Some(test) = self.failed_test {
                    app = app.with_failed_test(test);
                }
                prepared_for(opening, app)
            };
            let _runtime = runtime.enter();
            // The process exits soon. Freeing the whole view first would delay the shell prompt.
            tui::show(self.screen, link, setup, Some(&mut self.host)).map(mem::forget)
        };
        self.host.end(seen.is_ok() && self.interrupt.check().is_ok())?;
        end(seen.as_ref().err(), &self.interrupt)
    }
}

/// A program that presses keys announces itself with `--start-in-panes`.
fn prepared_for(opening: tui::Opening, mut app: App) -> App {
    if opening == tui::Opening::Panes {
        app.expect_program();
    }
    app
}

/// Returns the result of the command after the screen has closed.
fn end(failed: Option<&io::Error>, interrupt: &Interrupt) -> anyhow::Result<()> {
    interrupt.check()?;
    match failed {
        None => Ok(()),
        Some(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        // When a terminal closes, its I/O can fail before the hangup signal arrives.
        Some(error) if error.raw_os_error() == Some(Errno::IO.raw_os_error()) => {
            Err(Interrupted(SignalKind::hangup().as_raw_value()).into())
        }
        Some(error) => Err(anyhow!("the screen failed: {error}")),
    }
}

/// Opens the monitor without a live cluster, until the user quits. `setup` prepares the screen, for
/// example with a recording or a lesson.
pub(super) fn look_at(
    screen: &ScreenArguments,
    config: ClusterConfig,
    setup: impl FnOnce(App) -> App,
) -> anyhow::Result<()> {
    let Some((options, is_plain)) = prepare(screen)? else { return Ok(()) };
    if is_plain {
        let link = ClusterLink::closed(config);
        let app = setup(plain::app(&options, &link));
        return resources::screen_runtime()?.block_on(plain::monitor(&options, app, link));
    }
    let wanted = options.opening;
    let setup = |app| setup(prepared_for(wanted, app));
    let interrupt = Interrupt::listen_and(tui::terminal::restore)?;
    // A person begins a recording or a lesson with keys.
    let opening = tui::Opening::Panes;
    let options = tui::MonitorOptions { ended: interrupt.token(), opening, ..options };
    let runtime = resources::screen_runtime()?;
    // No cluster starts until the user asks for one.
    let mut host = Host::default();
    let seen = {
        let _runtime = runtime.enter();
        tui::show(options, ClusterLink::closed(config), setup, Some(&mut host))
    };
    // The process exits soon. Freeing the whole view first would delay the shell prompt.
    let seen = seen.map(mem::forget);
    host.end(false)?;
    end(seen.as_ref().err(), &interrupt)
}

/// Checks the terminal. Returns the options of the screen, and whether lines replace the screen. With
/// `--print-keys` or `--print-config`, prints these and returns `None`.
fn prepare(arguments: &ScreenArguments) -> anyhow::Result<Option<(tui::MonitorOptions, bool)>> {
    let preferences = Preferences::of(arguments)?;
    let keys = keys(preferences.keys.as_deref())?;
    if arguments.print_keys || arguments.print_config {
        print(&if arguments.print_keys { keys.to_string() } else { preferences.to_string() })?;
        return Ok(None);
    }
    let Preferences { ascii, theme, mouse, plain, .. } = preferences;
    if !plain {
        terminal::require_screen()?;
        tracing_subscriber::registry().with(tui::log_layer()).try_init().ok();
    }
    let open = |file| Claim::new("--record-screen", file)?.stream(IfExists::Keep);
    let screen_recording =
        arguments.record_screen.as_deref().map(open).transpose().map_err(write_error)?;
    let state = preferences.state_folder();
    let options = tui::MonitorOptions {
        ascii,
        theme,
        mouse,
        opening: if preferences.start_in_panes {
            tui::Opening::Panes
        } else {
            tui::Opening::Prompt
        },
        state,
        screen_recording,
        keys,
        rerun,
        ..tui::MonitorOptions::default()
    };
    Ok(Some((options, plain)))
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
