//! The commands on their way to the live cluster.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::context::addressees::Addressees;
use crate::context::doubts::Doubt;
use crate::context::outage::Outage;
use crate::context::preview::Preview;
use epaxos_core::control::cluster::ProposalResult;
use epaxos_protocol::command::{Command, RequestId};
use epaxos_protocol::id::InstanceId;

/// The commands on their way to the live cluster.
#[derive(Debug, Default)]
pub struct PendingCommands {
    /// The number of the next request.
    pub(super) next: u64,
    /// The commands without a result yet, by request number.
    pub(super) pending: BTreeMap<u64, String>,
    /// The oldest pending command at the last tick. If it is still pending at the next tick, the
    /// cluster is busy with it, and all later commands wait.
    oldest: Option<u64>,
    /// Whether the cluster is busy in this sense.
    busy: bool,
    /// The latest proposals with their instances, to show them with their answers.
    pub(super) recent_proposals: VecDeque<(InstanceId, Command)>,
    /// The answers that have arrived before the step of their proposal.
    pub(super) early_answers: Vec<ProposalResult>,
    /// The latest commands whose outcome is still unknown.
    pub(super) doubts: VecDeque<Doubt>,
    /// The requests below this number come from the demo.
    pub(super) demo_end: u64,
    /// The proposals of the demo without an answer. Their answers would replace those of the user.
    pub(super) of_demo: BTreeSet<RequestId>,
    /// The replicas that each pending command of the user needs, by request number.
    pub(super) addressees: BTreeMap<u64, Addressees>,
    /// The pending requests that are steps of the player.
    pub(super) steps: BTreeSet<u64>,
    /// The request with which the player has last fired a timer.
    pub(super) last_wake: u64,
    /// The last failure, while its message is on the screen.
    pub(super) outage: Option<Outage>,
    /// The predicted effect of the selected message or timer.
    pub preview: Preview,
}

impl PendingCommands {
    /// Whether the cluster has processed all commands.
    pub fn is_idle(&self) -> bool {
        self.pending.is_empty()
    }

    /// Returns the latest proposal of a request, with its instance.
    pub(super) fn proposal(&self, request: &RequestId) -> Option<&(InstanceId, Command)> {
        self.recent_proposals.iter().rfind(|(_, command)| command.request == *request)
    }

    fn is_busy(&self) -> bool {
        self.oldest.is_some_and(|oldest| self.pending.contains_key(&oldest))
    }

    /// Returns the command that keeps the cluster busy, and how many commands wait behind it.
    pub fn busy_with(&self) -> Option<(&str, usize)> {
        let (_, command) =
            self.pending.first_key_value().filter(|_| self.busy && self.is_busy())?;
        Some((command, self.pending.len() - 1))
    }

    /// Processes a tick. Returns whether the cluster has become busy or idle.
    pub(super) fn tick(&mut self) -> bool {
        self.outage.iter_mut().for_each(Outage::tick);
        let was_busy = self.busy;
        self.busy = self.is_busy();
        self.oldest = self.pending.keys().next().copied();
        was_busy != self.busy
    }
}
