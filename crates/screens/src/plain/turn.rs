//! Decides when the live cluster has done what a line asked for, so that the next line sees the result.

use std::mem;
use std::time::Duration;

use crate::model::connectivity;
use crate::model::observed::Observed;
use epaxos_analysis::explain::waits_for;
use epaxos_core::script::service::Order;
use epaxos_observe::control::proposals::{Proposal, Stage};
use epaxos_observe::text::count::counted;
use epaxos_observe::view::View;

/// What a turn waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Wait {
    /// What happens faster than anyone types.
    Moment,
    /// Also delayed messages, and answers that need a timer.
    Result,
}

/// The time that the last line has taken.
#[derive(Debug, Default)]
pub(super) struct Turn {
    /// The time since the last command or answer. `None` when the turn is over.
    waited: Option<Duration>,
    /// The last submission that a turn has waited for in vain, if only proposals have followed.
    overdue: u64,
}

impl Turn {
    /// Begins the turn of a command that goes to the cluster.
    pub(crate) fn begin(&mut self, order: &Order) {
        match order {
            Order::Command(command) if command.is_read_only() => return,
            Order::Command(command) if command.proposes() => {}
            // It may have removed the obstacle.
            _ => self.overdue = 0,
        }
        self.restart();
    }

    pub(crate) fn restart(&mut self) {
        self.waited = Some(Duration::ZERO);
    }

    /// Lets time pass. Returns whether the wait has just become long enough to explain it.
    pub(crate) fn pass(&mut self, time: Duration) -> bool {
        let Some(waited) = &mut self.waited else { return false };
        let before = mem::replace(waited, *waited + time);
        before < NOTICEABLE && *waited >= NOTICEABLE
    }

    /// Ends the turn if nothing is left to wait for, or if its time is up.
    pub(crate) fn check(&mut self, live: &Observed, wait: Wait) {
        let Some(waited) = self.waited else { return };
        let conditions = &live.view.conditions;
        // A later line may have to release what a rule holds.
        let limit = if conditions.holds.is_empty() { PATIENCE } else { MOMENT };
        let limit = match wait {
            Wait::Moment => MOMENT,
            Wait::Result => conditions.slow.in_real_time(limit).min(PATIENCE_MAX),
        };
        if waited >= limit {
            if wait == Wait::Result {
                self.overdue = live.proposals.submissions();
            }
            self.waited = None;
        } else if !expects_messages(&live.view, wait) && !expects_answers(live, self.overdue, wait)
        {
            self.waited = None;
        }
    }

    pub(crate) fn is_over(&self) -> bool {
        self.waited.is_none()
    }
}

fn expects_messages(view: &View, wait: Wait) -> bool {
    let waits_for_delays = wait == Wait::Result && !view.conditions.paused;
    let is_moving =
        view.in_flight.in_transit() > 0 || waits_for_delays && view.in_flight.delayed() > 0;
    // The messages of a load never end.
    is_moving && view.load.is_none()
}

fn expects_answers(Observed { proposals, view, .. }: &Observed, overdue: u64, wait: Wait) -> bool {
    let is_hindered = view.conditions.paused || wait == Wait::Moment && !view.conditions.is_open();
    let can_commit = connectivity::with_majority(view);
    proposals.open().any(|(_, proposal)| match proposal.stage {
        _ if proposal.submission <= overdue => false,
        Stage::Sent | Stage::Replied => true,
        // The call to a crashed leader is about to fail.
        Stage::Received if !view.replica(proposal.leader).up => true,
        Stage::Received => !is_hindered && can_commit.contains(proposal.leader),
    })
}

/// Refuses a proposal if too many wait for a majority. No line waits for them, and the replicas repeat the messages of
/// each, so every further line would take longer.
pub(super) fn check_room(Observed { proposals, view, .. }: &Observed) -> Result<(), String> {
    let waiting = proposals.open().len();
    if waiting < STALLED_MAX || view.conditions.paused {
        return Ok(());
    }
    let can_commit = connectivity::with_majority(view);
    let stalled = proposals.open().filter(|(_, proposal)| !can_commit.contains(proposal.leader));
    if stalled.count() < STALLED_MAX {
        return Ok(());
    }
    Err(format!(
        "{STALLED_MAX} proposals wait for a majority, which is the limit; restart or heal first"
    ))
}

/// Names the oldest proposal without an answer, with the reason, and counts the others.
pub(super) fn describe_open(Observed { proposals, view, .. }: &Observed) -> Option<String> {
    let (request, Proposal { operation, .. }) =
        proposals.open().min_by_key(|(_, proposal)| proposal.submission)?;
    let reason = waits_for(view, request);
    let reason = reason.map(|reason| format!(": {reason}")).unwrap_or_default();
    let others = match proposals.open().len() - 1 {
        0 => String::new(),
        count => format!(" and {}", counted(count, "later proposal")),
    };
    Some(format!("{operation}{others}{reason}"))
}

/// The longest wait of a person's next line.
const MOMENT: Duration = Duration::from_secs(1);

/// A longer wait is explained.
const NOTICEABLE: Duration = Duration::from_secs(2);

/// The longest wait for a result. With the default timeouts, it outlasts a recovery.
const PATIENCE: Duration = Duration::from_secs(10);

/// The most to which slow motion stretches a wait.
const PATIENCE_MAX: Duration = Duration::from_mins(1);

/// The most proposals whose leaders reach no majority.
const STALLED_MAX: usize = 500;
