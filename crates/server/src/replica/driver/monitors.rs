//! Which monitor has disturbed the replica, and the end of the disturbances of one that is gone.

use std::collections::BTreeMap;
use std::sync::Arc;

use tracing::warn;

use crate::replica::driver::Driver;
use crate::replica::driver::operation::{MonitorAction, UserOperation};
use epaxos_observe::control::error::ControlError;
use epaxos_observe::events::cluster_event::ClusterEvent;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_protocol::terms::time::Time;

/// The monitors in other processes, and what ends with them.
#[derive(Debug, Default)]
pub(super) struct Monitors {
    /// The number of sessions of each monitor that are open, or have vanished recently.
    sessions: BTreeMap<Arc<str>, usize>,
    /// The conditions that end with no monitor: those of the start, and of the monitor in this process.
    kept: NetworkConditions,
    /// The monitor with which all other conditions end. It has changed them last.
    conditions_of: Option<Arc<str>>,
    /// The monitor with which the crash of the replica ends.
    crash_of: Option<Arc<str>>,
    /// Who has paused the replica, while it is paused.
    paused_by: Option<Arc<str>>,
    /// The monitor that has crashed the replica, while it is down.
    crashed_by: Option<Arc<str>>,
}

impl Monitors {
    /// Creates the record of a replica that starts with these conditions.
    pub(crate) fn new(conditions: &NetworkConditions) -> Self {
        let paused_by = conditions.paused.then(|| "--paused".into());
        Self { kept: conditions.clone(), paused_by, ..Self::default() }
    }

    /// Returns who has paused the replica, if it is paused.
    pub(crate) fn paused_by(&self) -> Option<&Arc<str>> {
        self.paused_by.as_ref()
    }

    /// Returns the monitor that has crashed the replica, if it is down for that reason.
    pub(crate) fn crashed_by(&self) -> Option<&Arc<str>> {
        self.crashed_by.as_ref()
    }

    /// Records a successful operation of a monitor. `None` is the monitor in this process.
    fn record(&mut self, by: Option<&Arc<str>>, operation: &UserOperation) {
        match operation {
            UserOperation::SetConditions(new) => {
                self.kept = if by.is_some() { common(&self.kept, new) } else { (**new).clone() };
                self.conditions_of = by.cloned();
                let before = self.paused_by.take();
                self.paused_by = new.paused.then(|| before.unwrap_or_else(|| title(by).into()));
            }
            UserOperation::Crash => (self.crash_of, self.crashed_by) = (by.cloned(), by.cloned()),
            UserOperation::Restart | UserOperation::Wipe(_) => {
                (self.crash_of, self.crashed_by) = (None, None);
            }
            _ => {}
        }
    }

    /// Returns whether the conditions, and whether the crash, end with this monitor.
    fn owned_by(&self, name: &Arc<str>) -> (bool, bool) {
        (self.conditions_of.as_ref() == Some(name), self.crash_of.as_ref() == Some(name))
    }

    /// Forgets a session. Returns whether it was the last one of its monitor.
    fn close(&mut self, name: &Arc<str>) -> bool {
        let left = self.sessions.remove(name).unwrap_or(0).saturating_sub(1);
        self.sessions.extend((left > 0).then(|| (name.clone(), left)));
        left == 0
    }
}

impl Driver {
    /// Executes the action of a monitor in another process.
    pub(super) fn on_monitor(
        &mut self,
        now: Time,
        name: &Arc<str>,
        action: MonitorAction,
    ) -> Result<(), ControlError> {
        self.is_overruled &= !matches!(action, MonitorAction::Forget);
        match action {
            MonitorAction::Attach => *self.monitors.sessions.entry(name.clone()).or_default() += 1,
            MonitorAction::Execute(operation) => {
                if let UserOperation::Wipe(incarnation) = operation {
                    self.check_wipe(incarnation)
                        .map_err(|reason| ControlError::Remote { replica: self.id(), reason })?;
                }
                return self.execute(now, Some(name), operation);
            }
            MonitorAction::Preview(next, sender) => {
                self.check_small()?;
                // The requester may have stopped waiting.
                sender.send(self.preview(now, next)?).ok();
            }
            MonitorAction::Forget => {
                if self.monitors.close(name) {
                    return self.restore(now, name);
                }
            }
        }
        Ok(())
    }

    /// Executes an operation of a monitor. `None` is the monitor in this process.
    pub(super) fn execute(
        &mut self,
        now: Time,
        by: Option<&Arc<str>>,
        operation: UserOperation,
    ) -> Result<(), ControlError> {
        let (id, was_paused) = (self.id(), self.node.gate().conditions().paused);
        self.on_user_operation(now, operation.clone())?;
        self.monitors.record(by, &operation);
        // The monitor in this process shows its own operations.
        let Some(by) = by else { return Ok(()) };
        match operation {
            UserOperation::SetConditions(new) if new.paused != was_paused => {
                let change = if new.paused { "paused" } else { "resumed" };
                warn!("{id} is {change} by monitor {by}");
            }
            UserOperation::Wipe(_) => warn!("{id} is wiped by monitor {by}"),
            UserOperation::Crash => warn!("{id} is crashed by monitor {by}"),
            UserOperation::Restart => {
                warn!("{id} is restarted by monitor {by}");
            }
            _ => {}
        }
        Ok(())
    }

    /// Records that a breakpoint has paused the replica.
    pub(super) fn note_breakpoint(&mut self) {
        let owner = self.monitors.conditions_of.as_ref();
        let by = format!("a breakpoint of {}", title(owner));
        if owner.is_some() {
            warn!("{} is paused by {by}", self.id());
        }
        self.monitors.paused_by = Some(by.into());
    }

    /// Records that the breakpoints are removed, which may have resumed the replica.
    pub(super) fn note_removed_breakpoints(&mut self) {
        if !self.node.gate().conditions().paused
            && let Some(by) = self.monitors.paused_by.take()
        {
            warn!("{} is no longer paused by {by}", self.id());
        }
    }

    /// Ends what a monitor has set, after it has left or vanished.
    fn restore(&mut self, now: Time, name: &Arc<str>) -> Result<(), ControlError> {
        let (id, (has_conditions, has_crash)) = (self.id(), self.monitors.owned_by(name));
        let conditions = self.monitors.kept.clone();
        if has_conditions && conditions != *self.node.gate().conditions() {
            warn!("{id} ends the pause and the faults of monitor {name}, which is gone");
            self.breakpoints.clear();
            self.execute(now, None, UserOperation::SetConditions(conditions.clone().into()))?;
            let by = format!("the loss of {name}").into();
            self.subscribers.report(&ClusterEvent::ChangedBy { by, conditions });
            // Cut links and a full gate have lost messages.
            if self.node.host().is_up() && self.node.exclusion().is_none() {
                self.node.reconnect(self.clock.now(), self.peers());
            }
        }
        if has_crash {
            warn!("{id} restarts, because monitor {name} has crashed it and is gone");
            self.execute(self.clock.now(), None, UserOperation::Restart)?;
        }
        Ok(())
    }
}

/// Names a monitor in a sentence.
fn title(name: Option<&Arc<str>>) -> String {
    name.map_or_else(|| "the monitor in its process".to_owned(), |name| format!("monitor {name}"))
}

/// Returns the conditions of `kept` that `new` has too.
fn common(kept: &NetworkConditions, new: &NetworkConditions) -> NetworkConditions {
    fn same<T: Clone + Default + PartialEq>(kept: &T, new: &T) -> T {
        if kept == new { kept.clone() } else { T::default() }
    }
    fn both<T: Clone + PartialEq>(kept: &[T], new: &[T]) -> Vec<T> {
        kept.iter().filter(|it| new.contains(it)).cloned().collect()
    }
    NetworkConditions {
        paused: kept.paused && new.paused,
        holds: both(&kept.holds, &new.holds),
        delays: both(&kept.delays, &new.delays),
        cuts: &kept.cuts & &new.cuts,
        loss: same(&kept.loss, &new.loss),
        duplicates: same(&kept.duplicates, &new.duplicates),
        link_delays: same(&kept.link_delays, &new.link_delays),
        topology: same(&kept.topology, &new.topology),
        breakpoints: both(&kept.breakpoints, &new.breakpoints),
        seed: new.seed,
        slow: same(&kept.slow, &new.slow),
    }
}
