//! Repeats a recorded run on a new gRPC cluster, and checks whether the results are identical.

use crate::live::cluster::LiveCluster;
use crate::replica::driver::UserOperation;
use crate::replica::options::ClusterOptions;
use epaxos_observe::control::error::ControlError;
use epaxos_observe::events::cluster_event::{ClusterConfig, Step, StepInput};
use epaxos_observe::events::replay_step::ExpectedStep;
use epaxos_protocol::replica::Options;
use epaxos_protocol::rules::removed::RemovedRule;
use epaxos_protocol::terms::command::Command;
use epaxos_protocol::terms::id::ReplicaId;

/// The result of a rerun.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rerun {
    /// The number of identical steps before the first difference.
    pub same: u64,
    /// The reason why the rerun ended early, if it did.
    pub error: Option<RerunError>,
}

/// The reason why a rerun ended early.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RerunError {
    /// The same inputs had another result. The inputs do not determine everything that affects the
    /// cluster.
    #[error("NOT DETERMINISTIC: the run on gRPC differs at #{at}: {what}")]
    Difference {
        /// The number of the step.
        at: u64,
        /// The difference, as a sentence.
        what: String,
    },
    /// The cluster could not execute the step.
    #[error("cannot repeat #{at} on gRPC: {reason}")]
    Impossible {
        /// The number of the step.
        at: u64,
        /// The cause.
        reason: ControlError,
    },
    /// The run begins with replicas that already have a state.
    #[error("#{at} continues from an earlier state, and a rerun starts with empty replicas")]
    Stored {
        /// The number of the step.
        at: u64,
    },
    /// The replica panicked at this step. A rerun does not repeat panics.
    #[error("#{at} is a panic, which a rerun does not repeat")]
    Panic {
        /// The number of the step.
        at: u64,
    },
}

impl LiveCluster {
    /// Starts a cluster with this configuration, and gives it the same inputs at the same times.
    /// Compares the effects of each step, and the states that are given, with the expected
    /// ones. After each step, calls `progress` with the number of identical steps.
    pub fn rerun(
        config: &ClusterConfig,
        expected: &[ExpectedStep],
        mut progress: impl FnMut(u64),
    ) -> Result<Rerun, String> {
        if let Some(removed) = RemovedRule::of(config.options.rules) {
            return Err(removed.refusal());
        }
        let options = options(config);
        let mut cluster = Self::start(&options, true).map_err(|error| error.to_string())?;
        let observed = |options: &Options| Options { observed: true, ..options.clone() };
        if observed(&cluster.view.config.options) != observed(&config.options) {
            cluster.shutdown();
            return Err("cannot start a cluster with the same timeouts".to_owned());
        }
        let mut error = None;
        let mut same = 0;
        for (at, expected) in (0..).zip(expected) {
            match cluster.repeat_step(at, expected) {
                Ok(()) => same += 1,
                Err(cause) => {
                    error = Some(cause);
                    break;
                }
            }
            progress(same);
        }
        cluster.shutdown();
        Ok(Rerun { same, error })
    }

    fn repeat_step(&mut self, at: u64, expected: &ExpectedStep) -> Result<(), RerunError> {
        let ExpectedStep { step, state } = expected;
        let before = self.view.log.len();
        let done = self.repeat_input(at, step)?;
        if !done {
            return Ok(());
        }
        let differs = |what: String| RerunError::Difference { at, what };
        let new: Vec<_> =
            (before..self.view.log.len()).filter_map(|id| self.view.log.get(id)).collect();
        let [entry] = new.as_slice() else {
            return Err(differs(format!("the input caused {} steps, not one", new.len())));
        };
        if let Some(what) = difference(step, &entry.step) {
            return Err(differs(what));
        }
        let Some(state) = state else { return Ok(()) };
        let impossible = |reason| RerunError::Impossible { at, reason };
        let own = self.fingerprint(step.replica).map_err(impossible)?;
        if own != *state {
            return Err(differs(format!(
                "{} has a different state after the same effects",
                step.replica
            )));
        }
        Ok(())
    }

    /// Repeats the input of a step. Returns whether a replica reports it as a step.
    fn repeat_input(&mut self, at: u64, step: &Step) -> Result<bool, RerunError> {
        let replica = step.replica;
        let impossible = |reason| RerunError::Impossible { at, reason };
        if self.replicas.ids().contains(replica) {
            self.control(replica, UserOperation::SetClock(step.now)).map_err(impossible)?;
        }
        let done = match &step.input {
            StepInput::Propose(commands) => self.repeat_proposal(replica, commands),
            StepInput::Deliver(envelope) => {
                self.control(replica, UserOperation::Deliver(envelope.id))
            }
            StepInput::Drop(envelope) => self.control(replica, UserOperation::Drop(envelope.id)),
            StepInput::Duplicate(envelope, copy) => {
                self.control(replica, UserOperation::Duplicate(envelope.id, *copy))
            }
            // The rerun cannot make a link lose the message, but it can drop the message at the
            // gate.
            StepInput::Lose(envelope) => {
                return self
                    .control(envelope.to, UserOperation::Drop(envelope.id))
                    .map_err(impossible)
                    .map(|()| false);
            }
            StepInput::Wake => self.control(replica, UserOperation::Wake),
            StepInput::Crash => self.control(replica, UserOperation::Crash),
            StepInput::Restart => self.control(replica, UserOperation::Restart),
            StepInput::Reconnect(peers) => self.control(replica, UserOperation::Reconnect(*peers)),
            StepInput::Unreachable(peers) => {
                self.control(replica, UserOperation::SetUnreachable(*peers))
            }
            StepInput::Wipe(incarnation) => self.wipe_at(replica, *incarnation, Some(step.now)),
            StepInput::Change(request) => {
                self.control(replica, UserOperation::ChangeMembers((**request).clone()))
            }
            StepInput::Load(_) | StepInput::Show(_) => return Err(RerunError::Stored { at }),
            StepInput::Panic(_) => return Err(RerunError::Panic { at }),
        };
        done.map_err(impossible).map(|()| true)
    }

    /// Proposes commands under their original identities.
    fn repeat_proposal(&mut self, at: ReplicaId, commands: &[Command]) -> Result<(), ControlError> {
        let requests = self.submit(at, commands.to_vec(), self.batching);
        self.wait_for_proposals(at, &requests)
    }

    fn fingerprint(&self, replica: ReplicaId) -> Result<u64, ControlError> {
        self.runtime.block_on(self.replicas.fingerprint(replica))
    }
}

/// Returns the first difference between two steps, as a sentence.
fn difference(expected: &Step, own: &Step) -> Option<String> {
    let replica = expected.replica;
    if own.replica != replica || own.input != expected.input {
        return Some(format!("{} processed a different input", own.replica));
    }
    if own.now != expected.now {
        return Some(format!("{replica}'s clock shows {}, not {}", own.now, expected.now));
    }
    let pairs = expected.effects.iter().zip(&own.effects);
    if let Some(index) = pairs.clone().position(|(expected, own)| expected != own) {
        return Some(format!("{replica}'s effect {index} differs"));
    }
    if expected.effects.len() != own.effects.len() {
        let (expected, own) = (expected.effects.len(), own.effects.len());
        return Some(format!("{replica} has {own} effects, not {expected}"));
    }
    (expected.timer != own.timer).then(|| format!("{replica} has another next timer"))
}

/// Returns the options of a cluster with this configuration.
fn options(config: &ClusterConfig) -> ClusterOptions {
    let own = &config.options;
    ClusterOptions {
        thrifty: own.thrifty,
        quorum_order: own.quorum_order,
        adaptive_timeouts: own.adaptive_timeouts,
        single_acceptor: own.single_acceptor,
        hold_after: own.hold_after,
        resumes_snapshots: own.resumes_snapshots,
        // Each proposal arrives alone, with all commands of its instance.
        batch: false,
        reply_on: own.reply_on,
        recover_after: own.timeouts.recover,
        ask_after: own.ask_after,
        seed: own.seed,
        retention: own.retention,
        thresholds: own.thresholds,
        rules: own.rules,
        paused: true,
        ..ClusterOptions::embedded(config.replicas())
    }
}
