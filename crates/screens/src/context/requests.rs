//! The commands on their way to the live cluster.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use crate::context::addressees::Addressees;
use crate::context::answers::Source;
use crate::context::doubts::Doubt;
use crate::context::feedback::Severity;
use crate::context::outage::Outage;
use crate::context::preview::Preview;
use crate::context::proposals::{Answered, Proposals};
use epaxos_core::observe::view::View;
use epaxos_core::script::command::ScriptCommand;

/// The commands on their way to the live cluster.
#[derive(Debug, Default)]
pub struct PendingCommands {
    /// The number of the next request.
    pub(super) next: u64,
    /// The commands without a result yet, by request number.
    pub(super) pending: BTreeMap<u64, Pending>,
    /// The oldest pending command at the last tick. If it is still pending at the next tick, the
    /// cluster is busy with it, and all later commands wait.
    oldest: Option<u64>,
    /// Whether the cluster is busy in this sense.
    busy: bool,
    pub(crate) proposals: Proposals,
    pub(super) consent: Consent,
    /// The latest commands whose outcome is still unknown.
    pub(super) doubts: VecDeque<Doubt>,
    /// The requests below this number come from the demo. Their answers would replace those of the user.
    pub(super) demo_end: u64,
    /// The request with which the player has last fired a timer.
    pub(super) last_wake: u64,
    /// The last failure, while its message is on the screen.
    pub(super) outage: Option<Outage>,
    /// The predicted effect of the selected message or timer.
    pub preview: Preview,
}

/// Whether the user has agreed to disturb an attached cluster.
#[derive(Debug, Default)]
pub(super) struct Consent {
    pub is_given: bool,
    /// The commands about which the monitor has asked, and when. One action may consist of several. The repetition
    /// of any is the answer.
    pub questions: Vec<(ScriptCommand, Duration)>,
}

/// A command without a result.
#[derive(Debug, Default)]
pub(super) struct Pending {
    pub line: String,
    pub addressees: Addressees,
    /// Whether it is a step of the player.
    pub is_step: bool,
}

impl PendingCommands {
    /// Records a command, and returns the number of its request.
    pub(super) fn add(&mut self, command: &ScriptCommand, addressees: Addressees) -> u64 {
        let number = self.next;
        self.next += 1;
        self.pending
            .insert(number, Pending { line: command.to_string(), addressees, is_step: false });
        // The oldest command has been processed by now, or will never be.
        if self.pending.len() > PENDING_MAX {
            self.pending.pop_first();
        }
        self.proposals.expect(number, command);
        number
    }

    /// Whether the cluster has processed all commands.
    pub fn is_idle(&self) -> bool {
        self.pending.is_empty()
    }

    /// Returns the number of the request that the session executes now.
    pub(super) fn executing(&self) -> Option<u64> {
        self.pending.keys().next().copied()
    }

    /// Follows a command whose client has got an error, if it has an instance.
    pub(super) fn doubt(&mut self, answered: &Answered, name: String, simulated_at: Source) {
        let Some(instance) = answered.instance else { return };
        let request = answered.answer.request.clone();
        self.doubts.push_back(Doubt { request, name, instance, simulated_at });
        if self.doubts.len() > DOUBTS_MAX {
            self.doubts.pop_front();
        }
    }

    /// Adapts the `message` about a failure to the state of the `live` replicas. Returns the new one.
    pub(super) fn update_outage(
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
        self.oldest.is_some_and(|oldest| self.pending.contains_key(&oldest))
    }

    /// Returns the command that keeps the cluster busy, and how many commands wait behind it.
    pub(crate) fn busy_with(&self) -> Option<(&str, usize)> {
        let (_, command) =
            self.pending.first_key_value().filter(|_| self.busy && self.is_busy())?;
        Some((&command.line, self.pending.len() - 1))
    }

    /// Processes a tick. Returns whether the cluster has become busy or idle.
    pub(super) fn tick(&mut self) -> bool {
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
