//! Checks decisions and the ballots that lead to them: agreement, and that every later ballot
//! preserves the choice of a quorum.

use crate::check::fact::{Fact, Record};
use crate::check::property::Property;
use crate::check::violation::ViolationLog;
use epaxos_protocol::terms::attributes::{Attributes, Dependencies};
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::{Ballot, InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::{Path, Phase, Proposal};
use epaxos_protocol::terms::instance_space::Rows;
use epaxos_protocol::terms::quorum::{Quorums, ReplicaSet};

/// The value of an instance: the subject of the agreement.
pub(super) type Tuple = (Payload, Attributes);

/// The combined knowledge about the instances of all replicas.
#[derive(Clone, Debug)]
pub(super) struct Consensus {
    quorums: Quorums,
    instances: Rows<Box<GlobalInstance>>,
    /// For each replica, the state of each instance.
    replicas: Vec<Rows<LocalInstance>>,
    decided: u64,
    /// The instances that are truncated. The checker no longer examines them.
    truncated: Dependencies,
    /// Whether the steps of some replicas may be missing.
    has_gaps: bool,
}

/// An instance as seen across all replicas. No single replica has this view.
#[derive(Clone, Debug, Default)]
struct GlobalInstance {
    /// The commands of clients that the leader put into the instance.
    submitted: Option<Payload>,
    /// The leader's initial proposal.
    proposal: Option<Tuple>,
    /// For each ballot with an Accept: the ballot, its proposal, and the replicas that voted.
    ballots: Vec<(Ballot, Tuple, ReplicaSet)>,
    /// The lowest ballot known to have chosen a value, and the value.
    chosen: Option<(Ballot, Tuple)>,
    /// The first replica that decided the instance, and its decision.
    decision: Option<(ReplicaId, Tuple)>,
}

/// An instance as one replica has reported it.
#[derive(Clone, Copy, Debug)]
struct LocalInstance {
    ballot: Ballot,
    /// The ballot of the replica's last vote.
    voted: Option<Ballot>,
    decided: bool,
}

impl Consensus {
    pub(super) fn new(quorums: Quorums) -> Self {
        let replicas = quorums.replicas();
        Self {
            quorums,
            instances: Rows::new(replicas),
            replicas: (0..replicas).map(|_| Rows::new(replicas)).collect(),
            decided: 0,
            truncated: Dependencies::NONE,
            has_gaps: false,
        }
    }

    /// Creates the knowledge for a run in which the steps of some replicas may be missing.
    pub(super) fn with_gaps(quorums: Quorums) -> Self {
        Self { has_gaps: true, ..Self::new(quorums) }
    }

    /// Ignores the instances before `first` in its row, which must be empty.
    pub(super) fn begin_row_at(&mut self, first: InstanceId) {
        if let Some(before) = first.slot.checked_sub(1) {
            self.begin_row_after(InstanceId::new(first.replica, before));
        }
    }

    /// Ignores an instance and all before it in its row, which must be empty.
    pub(super) fn begin_row_after(&mut self, last: InstanceId) {
        self.truncated.add(last);
    }

    /// Returns the number of decided instances.
    pub(super) fn decided(&self) -> u64 {
        self.decided
    }

    /// Returns the decision of an instance, once a replica has reported one.
    pub(super) fn decision(&self, id: InstanceId) -> Option<&Tuple> {
        self.instances.get(id)?.decision.as_ref().map(|(_, tuple)| tuple)
    }

    /// Returns the truncated instances, which the checker no longer examines.
    pub(super) fn truncated(&self) -> &Dependencies {
        &self.truncated
    }

    /// Forgets the truncated beginning of each row. All replicas have executed it, so every later
    /// decision comes after it, with or without a dependency. Calls `forgotten` for each decided
    /// instance that it forgets.
    pub(super) fn forget(
        &mut self,
        up_to: &Dependencies,
        mut forgotten: impl FnMut(InstanceId, &Payload),
    ) {
        for row in ReplicaId::all(self.quorums.replicas()) {
            for slot in self.truncated.prefix(row)..up_to.prefix(row) {
                let id = InstanceId::new(row, slot);
                for local in &mut self.replicas {
                    local.remove(id);
                }
                let global = self.instances.remove(id);
                if let Some((_, (payload, _))) = global.and_then(|global| global.decision) {
                    forgotten(id, &payload);
                }
            }
        }
        self.truncated.merge(up_to);
    }

    /// Checks a fact. Returns its record if it is the first decision of an instance.
    pub(super) fn observe<'a, 'b>(
        &mut self,
        replica: ReplicaId,
        fact: &'a Fact<'b>,
        report: &mut ViolationLog,
    ) -> Option<&'a Record<'b>> {
        if fact.consensus_instance().is_some_and(|id| self.truncated.contains(id)) {
            return None;
        }
        match fact {
            Fact::Proposed { instance, commands, .. } => {
                let global = self.instances.get_or_insert_with(*instance, Box::default);
                if global.submitted.is_some() {
                    let sentence = format!("{replica} proposes a second command in {instance}");
                    report.violation(Property::Proposals, replica, *instance, sentence);
                }
                global.submitted = Some(Payload::Commands((*commands).clone()));
            }
            Fact::Joined { instance, ballot } => {
                self.join(replica, *instance, *ballot, report);
            }
            Fact::Recorded(record) => {
                return self.record(replica, record, report).then_some(record);
            }
            Fact::SentPreAccept { instance, payload, attributes } => {
                self.check_proposal(replica, *instance, payload, attributes, report);
            }
            Fact::ReportedProposal { instance, proposal } => {
                let Proposal { payload, attributes } = proposal;
                self.check_proposal(replica, *instance, payload, attributes, report);
            }
            Fact::SentAccept { instance, ballot, payload, attributes } => {
                self.propose(replica, *instance, *ballot, payload, attributes, report);
            }
            _ => {}
        }
        None
    }

    /// Checks a report of the leader's initial proposal. The first report is that of the leader
    /// itself.
    fn check_proposal(
        &mut self,
        replica: ReplicaId,
        id: InstanceId,
        payload: &Payload,
        attributes: &Attributes,
        report: &mut ViolationLog,
    ) {
        let global = self.instances.get_or_insert_with(id, Box::default);
        let (proposed, with) =
            global.proposal.get_or_insert_with(|| (payload.clone(), *attributes));
        if (&*proposed, &*with) != (payload, attributes) {
            let sentence =
                format!("{id} was proposed with {with}, but {replica} reports {attributes}");
            report.violation(Property::Proposals, replica, id, sentence);
        }
    }

    /// Records that a replica is in a ballot.
    fn join(
        &mut self,
        replica: ReplicaId,
        id: InstanceId,
        ballot: Ballot,
        report: &mut ViolationLog,
    ) -> &mut LocalInstance {
        let local = self.replicas[replica.index()].get_or_insert_with(id, || LocalInstance {
            ballot,
            voted: None,
            decided: false,
        });
        if ballot < local.ballot {
            let sentence = format!("{replica} returns from {} to {ballot} of {id}", local.ballot);
            report.violation(Property::Ballots, replica, id, sentence);
        }
        local.ballot = ballot;
        local
    }

    /// Checks a new state of an instance. Returns whether it is the first decision.
    fn record(
        &mut self,
        replica: ReplicaId,
        record: &Record<'_>,
        report: &mut ViolationLog,
    ) -> bool {
        let id = record.instance;
        let local = self.join(replica, id, record.ballot, report);
        if local.decided {
            let sentence = format!("{replica} changes its decision of {id}");
            report.violation(Property::Stability, replica, id, sentence);
            return false;
        }
        match record.phase {
            Phase::Initial => {}
            Phase::PreAccepted => self.pre_accepted(replica, record, report),
            Phase::Accepted => self.accepted(replica, record, report),
            Phase::Committed | Phase::Executed => {
                local.decided = true;
                return self.committed(replica, record, report);
            }
        }
        false
    }

    fn pre_accepted(&mut self, replica: ReplicaId, record: &Record<'_>, report: &mut ViolationLog) {
        let (id, attributes) = (record.instance, record.attributes);
        if !record.ballot.is_initial() {
            let sentence = format!("{replica} pre-accepts {id} after joining {}", record.ballot);
            report.violation(Property::Ballots, replica, id, sentence);
        }
        let global = self.instances.get_or_insert_with(id, Box::default);
        if replica == id.replica {
            global.proposal.get_or_insert_with(|| (record.payload.clone(), *attributes));
        } else if let Some((_, proposed)) = &global.proposal
            && !attributes.covers(proposed)
        {
            let sentence =
                format!("{replica} records {id} with {attributes}, less than {proposed}");
            report.violation(Property::Growth, replica, id, sentence);
        }
    }

    fn accepted(&mut self, replica: ReplicaId, record: &Record<'_>, report: &mut ViolationLog) {
        let Record { instance: id, ballot, payload, attributes, .. } = *record;
        let local = self.replicas[replica.index()].get_mut(id).expect("the replica joined");
        if let Some(voted) = local.voted.filter(|voted| *voted > ballot) {
            let sentence = format!("{replica} votes in {ballot} of {id} after a vote in {voted}");
            report.violation(Property::Ballots, replica, id, sentence);
        }
        local.voted = Some(ballot);
        // If the owner of the ballot is not visible, the first vote reveals its proposal.
        if ballot.replica == replica || self.has_gaps {
            self.propose(replica, id, ballot, payload, attributes, report);
        }
        let slow = self.quorums.slow();
        let global = self.instances.get_or_insert_with(id, Box::default);
        let Some((_, tuple, voters)) = global.ballots.iter_mut().find(|(of, ..)| *of == ballot)
        else {
            let sentence = format!("{replica} votes in {ballot} of {id}, which has no proposal");
            return report.violation(Property::Ballots, replica, id, sentence);
        };
        if (&tuple.0, &tuple.1) != (payload, attributes) {
            let sentence = format!(
                "{replica} votes in {ballot} of {id} for {payload} {attributes}, but not for {} {}",
                tuple.0, tuple.1
            );
            return report.violation(Property::Ballots, replica, id, sentence);
        }
        voters.insert(replica);
        if voters.len() >= slow {
            let tuple = tuple.clone();
            self.choose(replica, id, ballot, tuple, report);
        }
    }

    /// Records the proposal of a ballot.
    fn propose(
        &mut self,
        replica: ReplicaId,
        id: InstanceId,
        ballot: Ballot,
        payload: &Payload,
        attributes: &Attributes,
        report: &mut ViolationLog,
    ) {
        let global = self.instances.get_or_insert_with(id, Box::default);
        if let Some((_, tuple, _)) = global.ballots.iter().find(|(of, ..)| *of == ballot) {
            if (&tuple.0, &tuple.1) != (payload, attributes) {
                let sentence = format!(
                    "{ballot} of {id} has two proposals: {} {}, and {payload} {attributes}",
                    tuple.0, tuple.1
                );
                report.violation(Property::Proposals, replica, id, sentence);
            }
            return;
        }
        if let Some((of, (chosen, with))) = &global.chosen
            && *of < ballot
            && (chosen, with) != (payload, attributes)
        {
            let sentence = format!(
                "{replica} proposes {payload} {attributes} in {ballot} of {id}, after {chosen} \
                 {with} was chosen in {of}"
            );
            report.violation(Property::Choice, replica, id, sentence);
        }
        let tuple = (payload.clone(), *attributes);
        global.ballots.push((ballot, tuple, ReplicaSet::default()));
    }

    /// Records that a quorum has chosen a value in a ballot.
    fn choose(
        &mut self,
        replica: ReplicaId,
        id: InstanceId,
        ballot: Ballot,
        tuple: Tuple,
        report: &mut ViolationLog,
    ) {
        let global = self.instances.get_or_insert_with(id, Box::default);
        let later = global.ballots.iter().find(|(of, other, _)| *of > ballot && *other != tuple);
        if let Some((of, (payload, attributes), _)) = later {
            let sentence = format!(
                "{} {} is chosen in {ballot} of {id}, but {of} proposes {payload} {attributes}",
                tuple.0, tuple.1
            );
            report.violation(Property::Choice, replica, id, sentence);
        }
        match &global.chosen {
            Some((of, _)) if *of <= ballot => {}
            _ => global.chosen = Some((ballot, tuple)),
        }
    }

    /// Compares a decision with the first one. Returns whether it is the first.
    fn committed(
        &mut self,
        replica: ReplicaId,
        record: &Record<'_>,
        report: &mut ViolationLog,
    ) -> bool {
        let Record { instance: id, payload, attributes, path, .. } = *record;
        let global = self.instances.get_or_insert_with(id, Box::default);
        if let Some((first, decided)) = &global.decision {
            if (&decided.0, &decided.1) != (payload, attributes) {
                let sentence = format!(
                    "{first} decides {id} as {} {}, but {replica} as {payload} {attributes}",
                    decided.0, decided.1
                );
                report.violation(Property::Agreement, replica, id, sentence);
            }
            return false;
        }
        let tuple = (payload.clone(), *attributes);
        global.decision = Some((replica, tuple.clone()));
        self.decided += 1;
        if *payload != Payload::Noop && global.submitted.as_ref() != Some(payload) {
            let sentence =
                format!("{id} is decided as {payload}, which no client sent to {}", id.replica);
            report.violation(Property::Nontriviality, replica, id, sentence);
        }
        if path == Some(Path::Fast) {
            self.choose(replica, id, Ballot::initial(id.replica), tuple, report);
        }
        true
    }
}
