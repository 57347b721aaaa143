//! The watch that the user has set at the prompt. It follows the displayed cluster.

use std::collections::VecDeque;

use epaxos_core::script::command::WatchRequest;
use epaxos_core::script::watch::Watch;
use epaxos_observe::control::request::ScriptResult;
use epaxos_observe::view::View;
use epaxos_protocol::terms::id::ReplicaId;

/// A watch and its latest lines.
#[derive(Debug, Default)]
pub(crate) struct Watching {
    watch: Option<Watch>,
    lines: VecDeque<String>,
    /// How many of the lines are newer than the last command.
    fresh: usize,
    /// The number of switches between clusters at the last update.
    switches: u64,
}

impl Watching {
    /// Executes `watch`. Without words, it returns the lines so far.
    pub(crate) fn perform(
        &mut self,
        request: WatchRequest,
        view: &View,
        current: ReplicaId,
    ) -> ScriptResult {
        if request == WatchRequest::Show && self.watch.is_some() {
            return Ok(self.lines.iter().cloned().collect());
        }
        let output = request.perform(&mut self.watch, view, current)?;
        (self.lines, self.fresh) = (output.iter().cloned().collect(), 0);
        Ok(output)
    }

    /// Adds the lines for new steps, or the state if the monitor shows another time or branch now.
    pub(crate) fn sync(&mut self, view: &View, switches: u64) {
        let has_switched = std::mem::replace(&mut self.switches, switches) != switches;
        let Some(watch) = &mut self.watch else { return };
        if has_switched {
            self.fresh = 0;
        }
        let lines = if has_switched { vec![watch.begin_again(view)] } else { watch.changes(view) };
        self.fresh += lines.len();
        self.lines.extend(lines);
        self.lines.drain(..self.lines.len().saturating_sub(LINES_MAX));
    }

    /// Ends the display of the lines so far.
    pub(crate) fn mark_seen(&mut self) {
        self.fresh = 0;
    }

    /// Returns the latest lines since the last command, for the place above the prompt.
    pub(crate) fn news(&self) -> Option<String> {
        let shown = self.fresh.min(NEWS_MAX);
        let lines = self.lines.range(self.lines.len() - shown..).cloned();
        let earlier = self.fresh - shown;
        let earlier = (earlier > 0).then(|| format!("watch alone lists {earlier} earlier"));
        (shown > 0).then(|| lines.chain(earlier).collect::<Vec<_>>().join("; "))
    }
}

/// The most lines that the monitor keeps.
const LINES_MAX: usize = 1_000;

/// The most lines above the prompt.
const NEWS_MAX: usize = 2;
