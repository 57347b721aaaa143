//! Checks during the run whether the cluster keeps the guarantees of the protocol.

use std::time::Duration;

use epaxos_analysis::check::{DecisionChecker, Property, RunChecker, Violation};
use epaxos_observe::events::cluster_event::{ClusterConfig, ClusterEvent, Step};
use epaxos_observe::view::View;

/// The checker of the displayed run.
#[derive(Clone, Debug)]
pub struct Checks {
    run: RunChecker,
    /// How many violations were reported to the user.
    reported: usize,
    /// How many steps the expensive checks covered when they last ran, and the time of that run.
    finished_at: u64,
    finished_when: Option<Duration>,
}

/// The result of checking a property.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PropertyStatus {
    /// It holds for the whole run.
    Holds,
    /// It held for this many steps. Later steps are not checked yet.
    HeldAt(u64),
    /// It holds for the instances that were proposed from this step on.
    HoldsSince(u64),
    /// It is not checked: the run is too long, the cluster does not guarantee the property, or the
    /// first check is still due.
    Unknown,
    /// The linearizability check exceeded its budget.
    Undecided,
    /// It is violated.
    Broken,
}

impl Checks {
    /// Creates the checks for a cluster without events.
    pub(crate) fn new(config: &ClusterConfig) -> Self {
        Self { run: RunChecker::new(config), reported: 0, finished_at: 0, finished_when: None }
    }

    /// Checks the run in `view` from the start, unless it is too long or truncated.
    pub(crate) fn restart(&mut self, view: &View) {
        if view.log.len() > STEPS_MAX || view.log.truncated() > 0 {
            return self.run.stop();
        }
        view.log.iter().for_each(|entry| self.step(&entry.step));
        self.reported = self.violations().len();
    }

    /// Checks a step.
    pub(crate) fn step(&mut self, step: &Step) {
        self.run.step(step);
    }

    /// Checks an event of a live cluster.
    pub(crate) fn event(&mut self, event: &ClusterEvent) {
        self.run.event(event);
    }

    /// Returns whether the checks of decisions continue, although the others have stopped.
    pub(crate) fn is_partial(&self) -> bool {
        self.run.decisions().is_some()
    }

    /// Runs the expensive checks if they are due and the run is short enough. Returns whether they
    /// ran.
    pub(crate) fn tick(&mut self, now: Duration) -> bool {
        if self.checked().is_some() {
            return false;
        }
        let since_last = self.finished_when.map(|last| now.saturating_sub(last));
        let too_soon = since_last.is_some_and(|time| time < FINISH_EVERY);
        let is_current = self.finished_at == self.run.complete().steps();
        if too_soon || is_current || self.run.complete().requests() > REQUESTS_MAX {
            return false;
        }
        self.finished_when = Some(now);
        self.finished_at = self.run.complete().steps();
        self.run.finish();
        true
    }

    /// Returns the first unreported violation with its index, and marks all violations as reported.
    pub(crate) fn next_unreported(&mut self) -> Option<(usize, Violation)> {
        let index = self.reported;
        let first = self.violations().get(index).cloned();
        self.reported = self.violations().len();
        first.map(|violation| (index, violation))
    }

    /// Returns how many steps were checked, if the monitor skipped later ones.
    pub(crate) fn checked(&self) -> Option<u64> {
        self.run.complete().skipped_from().map(|step| step.saturating_sub(1))
    }

    /// Returns all violations, in the order of their detection.
    pub fn violations(&self) -> &[Violation] {
        self.run.violations()
    }

    /// Returns the violations of one property.
    pub(crate) fn violations_of(&self, property: Property) -> impl Iterator<Item = &Violation> {
        self.violations().iter().filter(move |violation| violation.property == property)
    }

    /// Returns the status of a property.
    pub fn status(&self, property: Property) -> PropertyStatus {
        if self.violations_of(property).next().is_some() {
            return PropertyStatus::Broken;
        }
        if let Some(decisions) = self.run.decisions()
            && DecisionChecker::PROPERTIES.contains(&property)
        {
            return decisions.last_gap().map_or(PropertyStatus::Holds, PropertyStatus::HoldsSince);
        }
        if !self.run.complete().guarantees(property) {
            return PropertyStatus::Unknown;
        }
        if let Some(step) = self.checked() {
            return PropertyStatus::HeldAt(step);
        }
        match property {
            Property::Convergence | Property::Progress | Property::Linearizability => {
                if property == Property::Linearizability
                    && !self.run.complete().undecided().is_empty()
                {
                    PropertyStatus::Undecided
                } else if self.finished_at == self.run.complete().steps() {
                    PropertyStatus::Holds
                } else if self.finished_at > 0 {
                    PropertyStatus::HeldAt(self.finished_at)
                } else {
                    PropertyStatus::Unknown
                }
            }
            _ => PropertyStatus::Holds,
        }
    }
}

/// The time between two runs of the expensive checks.
const FINISH_EVERY: Duration = Duration::from_secs(1);

/// The longest run that is checked from the start. Checking a longer one would block the screen.
const STEPS_MAX: u64 = 5_000;

/// The largest number of requests for the expensive checks. With more, they would take longer than
/// a frame.
const REQUESTS_MAX: usize = 5_000;
