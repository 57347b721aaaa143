//! The monitor without a terminal. It processes every report and draws every frame in memory, to
//! measure the cost of the monitor.

use std::collections::BTreeMap;
use std::time::Instant;

use ratatui::Terminal;
use ratatui::backend::TestBackend;
use tokio::sync::mpsc::UnboundedReceiver;

use crate::tui::BACKLOG_MAX;
use crate::tui::clusters::{drain, weight};
use crate::tui::pacing::{FRAME, REPORTS_MAX};
use epaxos_observe::control::backlog::Backlog;
use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::{ClusterConfig, ClusterEvent, StepInput};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_screens::app::App;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::cells::theme::Theme;
use epaxos_screens::chrome::render;
use epaxos_screens::model::context::MonitorSettings;
use epaxos_screens::screens;

/// The result of a headless monitor.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct HeadlessReport {
    /// The number of frames drawn.
    pub frames: u64,
    /// The number of reports that were unprocessed at the end.
    pub behind: usize,
    /// The number of steps that the monitor received.
    pub steps: u64,
    /// The number of steps that the replicas reported as skipped, because the monitor fell behind.
    pub skipped: u64,
}

/// Processes reports and draws them on a screen with a width in columns and a height in rows.
/// Returns when the reports end or `ended` completes.
///
/// Call it within a tokio runtime whose timers run on another thread.
pub(crate) async fn watch(
    config: ClusterConfig,
    (width, height): (u16, u16),
    mut reports: UnboundedReceiver<Report>,
    backlog: &Backlog,
    ended: impl Future<Output = ()>,
) -> HeadlessReport {
    let mut ended = std::pin::pin!(ended);
    let Ok(mut terminal) = Terminal::new(TestBackend::new(width, height));
    let mut app = App::new(config, MonitorSettings::new(Theme::Dark, screens::key_bindings()));
    app.update(ScreenEvent::Resize(width, height));
    backlog.set_limit(BACKLOG_MAX);
    let start = Instant::now();
    let (mut frames, mut drawn) = (0, None);
    let mut skipped = SkippedSteps::default();
    let mut next_frame = tokio::time::Instant::now();
    loop {
        let current = app.context().version();
        let wake_at = start + app.next_wake(FRAME);
        let events = tokio::select! {
            biased;
            () = &mut ended => break,
            () = tokio::time::sleep_until(next_frame), if drawn != Some(current) => {
                let Ok(_) = terminal.draw(|frame| render(frame, &app));
                (frames, drawn) = (frames + 1, Some(current));
                next_frame = tokio::time::Instant::now() + FRAME;
                continue;
            }
            () = tokio::time::sleep_until(wake_at.into()) => app.wake(start.elapsed()),
            report = reports.recv() => match report {
                Some(report) => vec![ScreenEvent::Reports(drain(report, &mut reports, REPORTS_MAX))],
                None => break,
            },
        };
        for event in events {
            if let ScreenEvent::Reports(reports) = &event {
                for report in reports {
                    skipped.record(report);
                }
            }
            let processed = weight(&event);
            // The effects would need a user or a terminal.
            app.update_at(start.elapsed(), event);
            backlog.acknowledge(processed);
        }
    }
    let (steps, skipped) = (app.context().view().log.len(), skipped.total());
    HeadlessReport { frames, behind: reports.len(), steps, skipped }
}

/// Counts skipped steps. The steps before the monitor attached do not count.
#[derive(Default)]
struct SkippedSteps {
    /// The steps in the gaps that have ended.
    ended: u64,
    /// The steps so far in the gap of each replica that does not report now.
    open: BTreeMap<ReplicaId, u64>,
}

impl SkippedSteps {
    fn record(&mut self, report: &Report) {
        match report {
            Report::Event(ClusterEvent::Throttled { replica, skipped }) => {
                self.open.insert(*replica, *skipped);
            }
            Report::Event(ClusterEvent::Step(step)) => {
                if let StepInput::Show(snapshot) = &step.input
                    && self.open.remove(&step.replica).is_some()
                {
                    self.ended += snapshot.skipped;
                }
            }
            _ => {}
        }
    }

    fn total(&self) -> u64 {
        self.ended + self.open.values().sum::<u64>()
    }
}
