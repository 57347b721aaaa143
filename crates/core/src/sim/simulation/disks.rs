//! The simulated disks of the replicas. A disk stores the journal of its replica some steps late,
//! and a crash loses the changes that it has not stored.
//!
//! What is not on the disk has not happened for the rest of the cluster: the messages and the answers
//! of a step leave when its changes are stored, as the [contract](epaxos_protocol::host) of a host
//! requires.

use std::collections::VecDeque;

use fastrand::Rng;

use crate::check::fact::Fact;
use crate::observe::cluster_event::ClusterConfig;
use epaxos_protocol::durable::Durable;
use epaxos_protocol::event::Event;
use epaxos_protocol::host::Host;
use epaxos_protocol::id::ReplicaId;
use epaxos_protocol::journal::{EarlyProposals, JournalEntry};
use epaxos_protocol::kv::Store;
use epaxos_protocol::replica::{JournalError, Options, Output, StoredState};
use epaxos_protocol::time::Time;

/// The disks of all replicas.
#[derive(Debug)]
pub(super) struct Disks {
    options: Options,
    replicas: Vec<Disk>,
    rng: Rng,
    /// The chance that a disk stores its waiting changes during a step of any replica, in percent.
    promptness: u8,
}

/// The disk of one replica.
#[derive(Debug)]
struct Disk {
    /// The state that the disk contains.
    stored: StoredState<Store>,
    /// The proposals that need not wait for the disk.
    early: Option<EarlyProposals>,
    /// The changes that the disk has not stored, oldest first, each with the step whose outputs wait
    /// for them.
    waiting: VecDeque<(JournalEntry, Option<StepOutputs>)>,
}

/// The outputs of a step, while they wait for a disk.
#[derive(Debug)]
pub(super) struct StepOutputs {
    pub replica: ReplicaId,
    /// The time of the step.
    pub now: Time,
    /// The input, if it is a crash or a restart.
    pub input: Option<&'static Fact<'static>>,
    /// Each output with the number of messages that the replica has created before it.
    pub outputs: Vec<(u64, Output)>,
}

impl Disks {
    /// Returns the disks of a new cluster.
    pub(super) fn new(config: &ClusterConfig, seed: u64) -> Self {
        let count = config.replicas();
        let disk = |id| {
            let stored = StoredState::new(id, count);
            Disk { stored, early: None, waiting: VecDeque::new() }
        };
        let mut rng = Rng::with_seed(seed.rotate_left(32));
        let promptness = [5, 20, 60, 100][rng.usize(..4)];
        let replicas = ReplicaId::all(count).map(disk).collect();
        Self { options: config.options.clone(), replicas, rng, promptness }
    }

    /// Takes the proposals that need not wait for the disk out of a step. `durable` is the state after
    /// the step. Returns them with the event that announces them, as a step of their own, or `None` if
    /// there are none.
    pub(super) fn take_early(
        &self,
        step: &mut StepOutputs,
        durable: &Durable,
    ) -> Option<StepOutputs> {
        let early = self.replicas[step.replica.index()].early?;
        let is_permitted = |output: &Output| match output {
            Output::Send { message, .. } => early.permit(message, durable),
            _ => false,
        };
        if !step.outputs.iter().any(|(_, output)| is_permitted(output)) {
            return None;
        }
        let is_early = |(_, output): &mut (u64, Output)| match output {
            Output::Observe(event) => matches!(**event, Event::Proposed { .. }),
            _ => is_permitted(output),
        };
        let outputs = step.outputs.extract_if(.., is_early).collect();
        Some(StepOutputs { input: None, outputs, ..*step })
    }

    /// Writes changes to the disk of a replica. The outputs of `step` wait for them.
    pub(super) fn write(&mut self, id: ReplicaId, entry: JournalEntry, step: Option<StepOutputs>) {
        self.replicas[id.index()].waiting.push_back((entry, step));
    }

    /// Lets some disks store their waiting changes, or all of them. Returns the steps whose outputs
    /// may leave, in order for each replica.
    pub(super) fn store(&mut self, all: bool) -> Result<Vec<StepOutputs>, JournalError> {
        let mut steps = Vec::new();
        for id in ReplicaId::all(self.replicas.len()) {
            if all || self.rng.u8(..100) < self.promptness {
                let waiting = self.replicas[id.index()].waiting.len();
                steps.extend(self.store_first(id, waiting)?);
            }
        }
        Ok(steps)
    }

    /// Lets a disk store the changes of the first `count` waiting steps.
    fn store_first(
        &mut self,
        id: ReplicaId,
        count: usize,
    ) -> Result<Vec<StepOutputs>, JournalError> {
        let options = Options { id, ..self.options.clone() };
        let Disk { stored, early, waiting } = &mut self.replicas[id.index()];
        let steps = waiting.drain(..count).map(|(entry, step)| {
            *early = EarlyProposals::after(&entry).or(*early);
            stored.apply(entry, &options)?;
            Ok(step)
        });
        steps.filter_map(Result::transpose).collect()
    }

    /// Returns an error if the journal does not rebuild the state of the replica.
    pub(super) fn compare(&self, host: &Host<Store>) -> Result<(), String> {
        let id = host.id();
        let Disk { stored, waiting, .. } = &self.replicas[id.index()];
        let (mut rebuilt, options) = (stored.clone(), Options { id, ..self.options.clone() });
        for (entry, _) in waiting {
            rebuilt.apply(entry.clone(), &options).map_err(|error| error.to_string())?;
        }
        let parts = [
            ("log", rebuilt.durable == *host.durable()),
            ("store", host.durable_store().is_none_or(|store| rebuilt.store == store)),
        ];
        let wrong = parts.iter().find(|(_, same)| !same);
        wrong.map_or(Ok(()), |(part, _)| {
            Err(format!("the journal of {id} does not rebuild its {part}"))
        })
    }

    /// Loses some of the waiting changes. Returns the steps whose changes the disk has stored in the
    /// last moment, and the replica in the state that its disk contains.
    pub(super) fn crash(
        &mut self,
        id: ReplicaId,
    ) -> Result<(Vec<StepOutputs>, Host<Store>), JournalError> {
        let count = self.rng.usize(..=self.replicas[id.index()].waiting.len());
        let steps = self.store_first(id, count)?;
        let Disk { stored, waiting, .. } = &mut self.replicas[id.index()];
        waiting.clear();
        let options = Options { id, ..self.options.clone() };
        let survives = options.rules.survives;
        let mut host = Host::stored(options.clone(), stored.clone());
        // Some wrong rules lose a part of the state.
        stored.durable = survives(id, host.durable().clone());
        stored.reserved = 0;
        host.load(stored.clone());
        Ok((steps, host))
    }
}
