//! The progress of a measurement on gRPC.

use std::sync::Mutex;
use std::time::Duration;

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use tokio_util::sync::CancellationToken;

use crate::bench::BenchmarkStage;
use crate::bench::load::Limit;
use crate::cli::terminal;

/// A progress bar for the current stage of the measurement.
#[derive(Clone)]
pub(super) struct Bar(std::sync::Arc<(Mutex<Option<BenchmarkStage>>, ProgressBar)>);

impl Bar {
    /// Creates a bar whose message begins with `prefix`.
    pub(super) fn new(prefix: String) -> Self {
        let bar = ProgressBar::no_length().with_prefix(prefix);
        if !terminal::shows_progress() {
            bar.set_draw_target(ProgressDrawTarget::hidden());
        }
        let style = ProgressStyle::with_template("{bar:30} {prefix}{wide_msg}");
        bar.set_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()));
        Self(std::sync::Arc::new((Mutex::new(None), bar)))
    }

    pub(super) fn enter(&self, stage: BenchmarkStage) {
        self.0.1.reset();
        *self.0.0.lock().expect("no panic with the lock") = Some(stage);
    }

    pub(super) fn clear(&self) {
        self.0.1.finish_and_clear();
    }

    /// Ends the current stage early.
    pub(super) fn end(&self) {
        if let Some(stage) = &*self.0.0.lock().expect("no panic with the lock") {
            stage.progress.stop();
        }
    }

    /// Ends the current stage early when `ended` is cancelled.
    pub(super) async fn end_with(self, ended: CancellationToken) {
        ended.cancelled().await;
        self.end();
    }

    /// Updates the bar until the task is aborted.
    pub(super) async fn keep_showing(self, limit: Limit) {
        let length = match limit {
            Limit::Time(time) => time.as_millis().try_into().unwrap_or(u64::MAX),
            Limit::Count(count) => count,
        };
        self.0.1.set_length(length);
        let mut last = 0;
        loop {
            tokio::time::sleep(TICK).await;
            let Some(stage) = self.0.0.lock().expect("no panic with the lock").clone() else {
                continue;
            };
            let answered = stage.progress.answered();
            match limit {
                Limit::Count(_) => self.0.1.set_position(answered),
                // Answers during the warm-up do not count.
                Limit::Time(_) if answered > 0 => {
                    self.0.1.inc(TICK.as_millis().try_into().unwrap_or(0));
                }
                Limit::Time(_) => {}
            }
            let rate = answered.saturating_sub(last) * TICKS_A_SECOND;
            last = answered;
            self.0.1.set_message(format!("round {}, {}: {rate}/s", stage.round, stage.what));
        }
    }
}

/// The time between updates of the bar.
const TICK: Duration = Duration::from_millis(1000 / TICKS_A_SECOND);
const TICKS_A_SECOND: u64 = 10;
