//! What takes long in a monitor of lines: a search, and a run until a goal. The next line waits for them.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use crate::app::App;
use epaxos_core::control::free_run::FREE_RUN_MAX;
use epaxos_core::timeline::search::ScheduleSearch;

#[derive(Default)]
pub(super) struct Work {
    search: Option<(ScheduleSearch, Arc<AtomicBool>)>,
    /// How long the live cluster has run until its goal.
    waited: Duration,
}

impl Work {
    pub(super) fn begin_search(&mut self, app: &mut App) -> Result<(), String> {
        self.search = Some(app.context.prepare_search()?);
        Ok(())
    }

    pub(super) fn is_searching(&self) -> bool {
        self.search.is_some()
    }

    /// Does a slice of the search.
    pub(super) fn continue_search(&mut self, app: &mut App) {
        if let Some((search, identity)) = &mut self.search
            && let Some(outcome) = search.advance(STATES_AT_ONCE)
        {
            app.finish_search(identity, Ok(outcome));
            self.search = None;
        }
    }

    /// Ends a run that will not reach its goal. It has as much time as in a branch.
    pub(super) fn pass_time(&mut self, app: &mut App, time: Duration) {
        let cx = &mut app.context;
        self.waited = if cx.awaits_goal() { self.waited + time } else { Duration::ZERO };
        cx.check_until_idle();
        if self.waited >= FREE_RUN_MAX {
            self.waited = Duration::ZERO;
            cx.give_up_goal(FREE_RUN_MAX);
        }
    }
}

/// The number of states to search before the front end can see a signal.
const STATES_AT_ONCE: u64 = 50;
