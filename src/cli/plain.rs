//! `--plain`: the monitor as lines of text, for screen readers. It moves no cursor, and uses no
//! colour and no diagram.

use std::io::{self, ErrorKind};
use std::mem::ManuallyDrop;

use tokio::sync::mpsc;

use crate::cli::challenges::rule_off;
use crate::cli::output::{OutputError, print};
use crate::tui::MonitorOptions;
use crate::tui::clusters::ClusterLink;
use epaxos_core::control::request::Report;
use epaxos_screens::{App, MonitorSettings, PlainMonitor};

/// Returns the app of a plain monitor, before it opens anything.
pub(super) fn app(options: &MonitorOptions, link: &ClusterLink) -> App {
    let settings = MonitorSettings::new(options.theme.unwrap_or_default(), options.keys.clone());
    App::new(link.config.clone(), MonitorSettings { cluster: options.cluster, ..settings })
}

/// Executes the lines of standard input, and prints what happens, until `quit` or the end of the input.
pub(super) async fn monitor(
    options: &MonitorOptions,
    app: App,
    mut link: ClusterLink,
) -> anyhow::Result<()> {
    let is_live = app.context.timeline.is_live();
    if is_live {
        let replicas = link.config.replicas();
        say([format!("{replicas} replicas. Type a command such as put x 1, help or quit.")])?;
    }
    say(rule_off(&app.context.view.config))?;
    say(options.window.iter().flat_map(|(_, lines)| lines.clone()))?;
    // The process exits soon after. Freeing the whole view first would delay the shell prompt.
    let mut monitor = ManuallyDrop::new(PlainMonitor::new(app));
    let (sender, mut lines) = mpsc::channel(1);
    if !monitor.has_ended() {
        let read = move || io::stdin().lines().try_for_each(|line| sender.blocking_send(line));
        std::thread::Builder::new().spawn(read)?;
    }
    link.backlog.set_limit(BACKLOG_MAX);
    loop {
        let (said, requests) = monitor.take();
        say(said)?;
        for request in requests {
            // If the cluster has ended, so do its reports.
            link.requests.send(request).ok();
        }
        if monitor.has_ended() {
            return Ok(());
        }
        tokio::select! {
            () = options.ended.cancelled() => return Ok(()),
            line = lines.recv(), if !monitor.is_busy() => match line.transpose() {
                Err(error) if error.kind() == ErrorKind::InvalidData => {
                    print("Error: the line is not UTF-8\n")?;
                }
                line => monitor.enter(line?.as_deref()),
            },
            report = link.reports.recv(), if is_live => {
                let Some(report) = report else { return Ok(()) };
                if let Report::Event(event) = &report {
                    link.backlog.acknowledge(event.weight());
                }
                monitor.report(report);
            }
        }
    }
}

fn say(lines: impl IntoIterator<Item = String>) -> Result<(), OutputError> {
    lines.into_iter().try_for_each(|line| print(&(spoken(&line) + "\n")))
}

/// Replaces the signs that a screen reader would name or skip.
fn spoken(line: &str) -> String {
    line.replace(" → ", " to ").replace('→', " to ").replace('←', "from").replace('…', "...")
}

/// The weight of the events that may wait for a slow reader.
const BACKLOG_MAX: u64 = 100_000;
