//! `--plain`: the monitor as lines of text, for screen readers. It moves no cursor, and uses no
//! colour and no diagram.

use std::io::{self, ErrorKind};
use std::mem::ManuallyDrop;
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::timeout;

use crate::cli::challenges::rule_off;
use crate::cli::output::{OutputError, print};
use crate::tui::MonitorOptions;
use crate::tui::clusters::ClusterLink;
use crate::tui::state_folder::StateFolder;
use epaxos_core::control::request::Report;
use epaxos_screens::{App, MonitorSettings, PlainMonitor};

/// Returns the app of a plain monitor, before it opens anything.
pub(super) fn app(options: &MonitorOptions, link: &ClusterLink) -> App {
    let settings = MonitorSettings::new(options.theme.unwrap_or_default(), options.keys.clone());
    let mut app =
        App::new(link.config.clone(), MonitorSettings { cluster: options.cluster, ..settings });
    app.add_wins(options.state.as_ref().map(StateFolder::wins).unwrap_or_default());
    app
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
        let (mut said, requests) = monitor.take();
        if let Some((folder, new)) = options.state.as_ref().zip(monitor.take_new_wins()) {
            said.extend(folder.save_wins(new).err().map(|error| format!("Error: {error:#}")));
        }
        say(said)?;
        for request in requests {
            // If the cluster has ended, so do its reports.
            link.requests.send(request).ok();
        }
        if monitor.has_ended() {
            return Ok(timeout(ENDING_MAX, tell_rest(&mut monitor, &mut link))
                .await
                .unwrap_or(Ok(()))?);
        }
        tokio::select! {
            () = options.ended.cancelled() => return Ok(()),
            input = lines.recv(), if !monitor.is_busy() => match input.transpose() {
                Err(error) if error.kind() == ErrorKind::InvalidData => {
                    print("Error: the line is not UTF-8\n")?;
                }
                input => monitor.enter(input?.as_deref()),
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

/// Prints reports until the cluster is quiet. A pipe ends before the answer to its last line arrives.
async fn tell_rest(monitor: &mut PlainMonitor, link: &mut ClusterLink) -> Result<(), OutputError> {
    while let Ok(Some(report)) = timeout(QUIET, link.reports.recv()).await {
        monitor.report(report);
        say(monitor.take().0)?;
    }
    Ok(())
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

/// The time without a report after which the cluster counts as quiet.
const QUIET: Duration = Duration::from_millis(300);

/// The longest wait for that, since a load never ends.
const ENDING_MAX: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_core::ClusterConfig;

    #[tokio::test(start_paused = true)]
    async fn the_end_waits_for_a_late_report() {
        let (sender, reports) = mpsc::unbounded_channel();
        let mut link = ClusterLink { reports, ..ClusterLink::closed(ClusterConfig::new(3)) };
        let mut monitor = PlainMonitor::new(app(&MonitorOptions::default(), &link));
        monitor.enter(Some("pause"));
        assert!(monitor.is_busy());
        let late = async {
            tokio::time::sleep(QUIET / 2).await;
            sender.send(Report::CommandOutput { request: 0, result: Ok(Vec::new()) }).unwrap();
        };
        let (told, ()) = tokio::join!(tell_rest(&mut monitor, &mut link), late);
        assert!(told.is_ok() && !monitor.is_busy());
    }
}
