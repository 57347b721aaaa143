//! The commands on their way to a cluster.

pub(super) mod acknowledgement;
pub(super) mod addressees;
pub(crate) mod outage;
pub(crate) mod preview;
pub(crate) mod send;
pub(crate) mod submit;
pub(super) mod unknown_outcome;

use std::collections::{BTreeMap, VecDeque};

use crate::model::context::Severity;
use crate::model::requests::addressees::Addressees;
use crate::model::requests::outage::Outage;
use crate::model::requests::preview::Preview;
use crate::model::requests::unknown_outcome::Doubt;
use epaxos_core::script::command::{ScriptCommand, StepCount};
use epaxos_observe::control::proposals::{Answer, Proposal};
use epaxos_observe::control::request::Progress;
use epaxos_observe::view::View;
use epaxos_protocol::terms::id::ReplicaId;

/// The commands on their way to a cluster.
#[derive(Debug, Default)]
pub struct PendingCommands {
    /// The number of the next request.
    next: u64,
    /// The commands without a result yet, by request number.
    pending: BTreeMap<u64, Pending>,
    /// The oldest pending command at the last tick. If it is still pending at the next tick, the
    /// cluster is busy with it, and all later commands wait.
    oldest: Option<u64>,
    /// Whether the cluster is busy in this sense.
    busy: bool,
    /// The latest commands whose outcome is still unknown.
    doubts: VecDeque<Doubt>,
    /// The requests below this number come from the demo. Their answers would replace those of the user.
    demo_end: u64,
    /// The last submission of those requests.
    last_of_demo: u64,
    /// The last request that proposes, and its first submission once there is one.
    latest: Option<(u64, Option<u64>)>,
    /// The last failure, while its message is on the screen.
    outage: Option<Outage>,
    /// The predicted effect of the selected message or timer.
    preview: Preview,
}

/// A command without a result.
#[derive(Debug)]
pub(crate) struct Pending {
    pub command: ScriptCommand,
    pub addressees: Addressees,
    /// Whether the monitor has sent it for a purpose of its own.
    pub is_of_monitor: bool,
    progress: Progress,
    is_cancelled: bool,
}

impl Pending {
    fn can_be_cancelled(&self) -> bool {
        use ScriptCommand::{Burst, Settle, Sleep, Step};
        let is_long = matches!(
            self.command,
            Burst(_) | Sleep(_) | Settle | Step(StepCount::All | StepCount::Some(2..))
        );
        is_long && !self.is_cancelled
    }

    /// Returns the command with its progress.
    fn describe(&self) -> String {
        let percent = self.progress.percent.map(|percent| format!(" ({percent}%)"));
        format!("{}{}", self.command, percent.unwrap_or_default())
    }
}

impl PendingCommands {
    /// Returns the number of a new request.
    pub(crate) fn number(&mut self) -> u64 {
        self.next += 1;
        self.next - 1
    }

    /// Returns the number of commands without a result.
    pub(super) fn count(&self) -> usize {
        self.pending.len()
    }

    /// Ends a request, and returns its command.
    pub(super) fn take(&mut self, request: u64) -> Option<Pending> {
        self.pending.remove(&request)
    }

    /// Forgets all commands, and the prediction.
    pub(super) fn clear(&mut self) {
        self.pending.clear();
        self.preview = Preview::default();
    }

    /// Notes that all requests so far come from the demo.
    pub(super) fn assign_to_demo(&mut self) {
        self.demo_end = self.next;
    }

    pub(super) fn set_outage(&mut self, outage: Outage) {
        self.outage = Some(outage);
    }

    /// Returns the predicted effect of the selected message or timer.
    pub fn preview(&self) -> &Preview {
        &self.preview
    }

    pub(super) fn preview_mut(&mut self) -> &mut Preview {
        &mut self.preview
    }

    /// Removes the commands whose outcome has become known. Returns the name of each, and its fate in a sentence.
    pub(super) fn take_fates(&mut self, view: &View) -> Vec<(String, String)> {
        let mut fates = Vec::new();
        self.doubts.retain(|doubt| {
            let Some(fate) = doubt.fate(view) else { return true };
            fates.push((doubt.name.clone(), fate));
            false
        });
        fates
    }

    /// Records a command, and returns the number of its request.
    pub(crate) fn add(&mut self, command: ScriptCommand, target: ReplicaId, view: &View) -> u64 {
        let number = self.number();
        if command.proposes() {
            self.latest = Some((number, None));
        }
        let pending = Pending {
            is_of_monitor: false,
            addressees: Addressees::of(&command, target, view),
            command,
            progress: Progress::default(),
            is_cancelled: false,
        };
        self.pending.insert(number, pending);
        // The oldest command has been processed by now, or will never be.
        if self.pending.len() > PENDING_MAX {
            self.pending.pop_first();
        }
        number
    }

    /// Returns the commands that run or wait, the oldest first.
    fn active(&self) -> impl Iterator<Item = (&u64, &Pending)> {
        self.pending.iter().filter(|(_, pending)| !pending.progress.is_suspended)
    }

    /// Whether the cluster has processed all commands, or suspended them.
    pub(crate) fn is_idle(&self) -> bool {
        self.executing().is_none()
    }

    /// Returns the number of the request that the cluster executes now.
    fn executing(&self) -> Option<u64> {
        self.active().next().map(|(number, _)| *number)
    }

    pub(crate) fn note_progress(&mut self, request: u64, progress: Progress) {
        if let Some(pending) = self.pending.get_mut(&request) {
            pending.progress = progress;
        }
    }

    /// Records the number of a submission of the request that the cluster executes now.
    pub(crate) fn note_submission(&mut self, submission: u64) {
        let Some(executing) = self.executing() else { return };
        if executing < self.demo_end {
            self.last_of_demo = submission;
        }
        if self.latest == Some((executing, None)) {
            self.latest = Some((executing, Some(submission)));
        }
    }

    /// Whether a proposal belongs to the last request that proposes.
    pub(crate) fn is_latest(&self, proposal: &Proposal) -> bool {
        matches!(self.latest, Some((_, Some(first))) if proposal.submission >= first)
    }

    pub(crate) fn is_of_demo(&self, answer: &Answer) -> bool {
        answer.proposal.submission <= self.last_of_demo
    }

    /// Whether `cancel` would end a command.
    pub(crate) fn can_cancel(&self) -> bool {
        self.pending.values().any(Pending::can_be_cancelled)
    }

    /// Marks the command that `cancel` ends: the running one, or else the last suspended one.
    pub(crate) fn note_cancel(&mut self) {
        let long = self.pending.values_mut().filter(|pending| pending.can_be_cancelled());
        let (suspended, active): (Vec<_>, Vec<_>) =
            long.partition(|pending| pending.progress.is_suspended);
        if let Some(pending) = active.into_iter().chain(suspended.into_iter().rev()).next() {
            pending.is_cancelled = true;
        }
    }

    /// Follows a command whose client has got an error, if it has an instance.
    pub(crate) fn doubt(&mut self, answer: &Answer, name: String) {
        let Some(instance) = answer.proposal.instance else { return };
        self.doubts.push_back(Doubt { request: answer.request.clone(), name, instance });
        if self.doubts.len() > DOUBTS_MAX {
            self.doubts.pop_front();
        }
    }

    /// Adapts the `message` about a failure to the state of the `live` replicas. Returns the new one.
    pub(crate) fn update_outage(
        &mut self,
        message: Option<&str>,
        live: Option<&View>,
    ) -> Option<(String, Severity)> {
        self.outage.take_if(|outage| Some(outage.shown.as_str()) != message);
        let outage = self.outage.as_mut()?;
        match outage.message(live?) {
            Ok(over) => {
                self.outage = None;
                Some((over, Severity::Good))
            }
            Err(error) if error == outage.shown => None,
            Err(error) => {
                outage.shown.clone_from(&error);
                Some((error, Severity::Bad))
            }
        }
    }

    fn is_busy(&self) -> bool {
        self.oldest.is_some() && self.oldest == self.executing()
    }

    /// Describes the command that the cluster executes now.
    pub(crate) fn running(&self) -> Option<String> {
        self.active().next().map(|(_, pending)| pending.describe())
    }

    /// Describes the command that keeps the cluster busy, or else the one that a pause has suspended.
    pub(crate) fn activity(&self) -> Option<String> {
        let mut active = self.active();
        let Some((_, running)) = active.next().filter(|_running| self.busy && self.is_busy())
        else {
            let suspended = self.pending.values().rfind(|pending| pending.progress.is_suspended)?;
            return Some(format!("suspended: {}", suspended.describe()));
        };
        Some(match active.count() {
            0 => format!("busy: {}", running.describe()),
            waiting => format!("busy: {}, {waiting} waiting", running.describe()),
        })
    }

    /// Processes a tick. Returns whether the cluster has become busy or idle.
    pub(crate) fn tick(&mut self) -> bool {
        self.outage.iter_mut().for_each(Outage::tick);
        let was_busy = self.busy;
        self.busy = self.is_busy();
        self.oldest = self.executing();
        was_busy != self.busy
    }
}

/// The largest number of pending commands.
const PENDING_MAX: usize = 10_000;

/// How many commands with an unknown outcome are followed.
const DOUBTS_MAX: usize = 16;
