//! Checks the changes of the members. Within each epoch, the other checks apply as to a whole run.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::check::consensus::Consensus;
use crate::check::execution::Executions;
use crate::check::fact::Fact;
use crate::check::property::Property;
use crate::check::violation::ViolationLog;
use crate::check::visibility::Visibility;
use epaxos_protocol::event::ChangeEvent;
use epaxos_protocol::state::validity::ClusterRange;
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::epoch::{Epoch, Incarnation, member_name};
use epaxos_protocol::terms::id::{Ballot, REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::quorum::{Quorums, ReplicaSet};

/// The epochs of a run, and the place of each replica.
#[derive(Clone, Debug)]
pub(super) struct Epochs {
    /// The epochs that some replica has started, by number.
    pub all: Vec<EpochChecks>,
    /// The epoch of each replica. `None` while it joins.
    places: [Option<usize>; REPLICAS_MAX],
    incarnations: [Incarnation; REPLICAS_MAX],
}

/// What the checker knows about one epoch.
#[derive(Clone, Debug)]
pub(super) struct EpochChecks {
    pub consensus: Consensus,
    pub visibility: Visibility,
    pub executions: Executions,
    quorums: Quorums,
    started: ReplicaSet,
    /// The last committed command of each row.
    commands: Dependencies,
    /// The voters for each proposal of the next epoch.
    votes: BTreeMap<(Ballot, Arc<Epoch>), ReplicaSet>,
    /// The next epoch, from the moment at which a majority has voted for it.
    next: Option<Arc<Epoch>>,
}

/// A violated property, with the evidence.
type Checked = Result<(), (Property, String)>;

impl Epochs {
    pub(crate) fn new(quorums: Quorums) -> Self {
        let size = quorums.replicas();
        Self {
            all: vec![EpochChecks::new(quorums, Executions::new(size))],
            places: std::array::from_fn(|index| (index < size).then_some(0)),
            incarnations: [Incarnation::FOUNDER; REPLICAS_MAX],
        }
    }

    /// Returns the executions of the latest epoch. They know the effects of all earlier commands.
    pub(crate) fn executions(&self) -> &Executions {
        &self.all.last().expect("a run has epoch 0").executions
    }

    /// Returns the epoch of a replica and its quorums. `None` while the replica joins.
    pub(crate) fn place(&self, replica: ReplicaId) -> Option<(u64, Quorums)> {
        self.places[replica.index()].map(|number| (number as u64, self.all[number].quorums))
    }

    /// Checks a fact against the rules of a change. Returns the epoch to which it belongs.
    pub(crate) fn observe(
        &mut self,
        replica: ReplicaId,
        fact: &Fact<'_>,
        report: &mut ViolationLog,
    ) -> Option<&mut EpochChecks> {
        let checked = match fact {
            Fact::Wiped(incarnation) => {
                (self.places[replica.index()], self.incarnations[replica.index()]) =
                    (None, *incarnation);
                Ok(())
            }
            Fact::Changed(event) => self.change(replica, event),
            Fact::Crashed | Fact::Restarted | Fact::TraceCutOff => Ok(()),
            _ => self.own(replica).and_then(|own| own.record(fact)),
        };
        if let Err((property, sentence)) = checked {
            report.violation(property, replica, fact.consensus_instance(), sentence);
            return None;
        }
        self.places[replica.index()].map(|number| &mut self.all[number])
    }

    fn own(&mut self, replica: ReplicaId) -> Result<&mut EpochChecks, (Property, String)> {
        let own = self.places[replica.index()].map(|number| &mut self.all[number]);
        own.ok_or_else(|| {
            (Property::Epochs, format!("{replica} takes part, but has started no epoch"))
        })
    }

    fn change(&mut self, replica: ReplicaId, event: &ChangeEvent) -> Checked {
        match event {
            ChangeEvent::Sealed(_) => {
                self.own(replica).map(|own| own.executions.keep_store(replica))
            }
            ChangeEvent::Voted(ballot, next) => self.own(replica)?.vote(replica, *ballot, next),
            ChangeEvent::Closed(next) | ChangeEvent::Fetching(next, _) => {
                self.chosen(replica, next).map(drop)
            }
            ChangeEvent::Started(epoch) => {
                let number = self.chosen(replica, epoch)?;
                self.complete(replica, number, epoch)?;
                self.start(replica, number, epoch)
            }
            ChangeEvent::Entered(epoch) => self.start(replica, self.chosen(replica, epoch)?, epoch),
            ChangeEvent::Established(epoch) | ChangeEvent::Removed(epoch) => {
                self.own(replica)?.executions.keep_store(replica);
                let started = self
                    .all
                    .get(self.chosen(replica, epoch)?)
                    .map(|it| it.started)
                    .unwrap_or_default();
                require(epoch.is_established(started), || {
                    format!("{replica} {event}, but only {started} have started it")
                })
            }
        }
    }

    /// Returns the number of an epoch on which a replica acts, if a majority has voted for it.
    fn chosen(&self, replica: ReplicaId, epoch: &Arc<Epoch>) -> Result<usize, (Property, String)> {
        let before = self.all.iter().position(|it| it.next.as_ref() == Some(epoch));
        before.map(|before| before + 1).ok_or_else(|| {
            (
                Property::Agreement,
                format!(
                    "{replica} acts on epoch {} with {epoch}, which no majority has chosen",
                    epoch.number
                ),
            )
        })
    }

    /// Checks that a replica has executed the cut. The first one determines how the next epoch begins.
    fn complete(&mut self, replica: ReplicaId, number: usize, epoch: &Epoch) -> Checked {
        let is_next = self.places[replica.index()] == Some(number - 1);
        require(is_next, || {
            format!("{replica} starts epoch {number}, but is not in the one before")
        })?;
        let executions = &self.all[number - 1].executions;
        if let Some(missing) = executions.first_unexecuted(replica, &epoch.cut()) {
            return Err((
                Property::Epochs,
                format!("{replica} starts epoch {number} before it executes {missing}"),
            ));
        }
        if number == self.all.len() {
            let mut new = EpochChecks::new(epoch.quorums(), executions.continued(replica, epoch));
            epoch.base().iter().for_each(|last| new.consensus.begin_row_after(last));
            self.all.push(new);
        }
        Ok(())
    }

    fn start(&mut self, replica: ReplicaId, number: usize, epoch: &Epoch) -> Checked {
        let incarnation = self.incarnations[replica.index()];
        let starts = || format!("{} starts epoch {number}", member_name(replica, incarnation));
        require(epoch.names(replica, incarnation), || format!("{}, which has {epoch}", starts()))?;
        require(number < self.all.len(), || {
            format!("{} with a snapshot that nobody has", starts())
        })?;
        let is_later = self.places[replica.index()].replace(number) < Some(number);
        require(self.all[number].started.insert(replica) && is_later, || {
            format!("{} again", starts())
        })
    }
}

impl EpochChecks {
    fn new(quorums: Quorums, executions: Executions) -> Self {
        Self {
            consensus: Consensus::new(quorums),
            visibility: Visibility::new(quorums.replicas()),
            executions,
            quorums,
            started: ReplicaSet::NONE,
            commands: Dependencies::NONE,
            votes: BTreeMap::new(),
            next: None,
        }
    }

    /// Checks that a fact stays within the rows and the cut of the epoch.
    fn record(&mut self, fact: &Fact<'_>) -> Checked {
        let rows = ClusterRange(self.quorums.replicas());
        let fits = match fact {
            Fact::Recorded(it) => {
                rows.replica(it.instance.replica) && it.attributes.deps.size() <= rows.0
            }
            Fact::Executed { instance, .. } => rows.replica(instance.replica),
            _ => fact.consensus_instance().is_none_or(|id| rows.replica(id.replica)),
        };
        require(fits, || format!("an epoch of {} members uses a further row", rows.0))?;
        match fact {
            Fact::Recorded(it) if it.phase.is_committed() && *it.payload != Payload::Noop => {
                self.commands.add(it.instance);
                self.check_cut()
            }
            _ => Ok(()),
        }
    }

    fn vote(&mut self, replica: ReplicaId, ballot: Ballot, next: &Arc<Epoch>) -> Checked {
        let voters = self.votes.entry((ballot, next.clone())).or_default();
        voters.insert(replica);
        if voters.len() < self.quorums.slow() {
            return Ok(());
        }
        let first = self.next.get_or_insert_with(|| next.clone());
        if first != next {
            return Err((
                Property::Agreement,
                format!(
                    "epoch {} is chosen with {first}, and in {ballot} with {next}",
                    next.number
                ),
            ));
        }
        self.check_cut()
    }

    fn check_cut(&self) -> Checked {
        let Some(cut) = self.next.as_ref().map(|next| next.cut()) else { return Ok(()) };
        let beyond = self.commands.iter().find(|last| !cut.contains(*last));
        beyond.map_or(Ok(()), |id| {
            Err((Property::Epochs, format!("{id} commits a command beyond the cut {cut}")))
        })
    }
}

fn require(condition: bool, sentence: impl FnOnce() -> String) -> Checked {
    if condition { Ok(()) } else { Err((Property::Epochs, sentence())) }
}
