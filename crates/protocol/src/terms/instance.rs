//! The record of an instance at one replica. Its methods make every change of phase, with one
//! exception: a restart that rebuilds the store resets executed instances to committed.

use serde::{Deserialize, Serialize};
use strum::{Display, EnumCount, EnumString, IntoStaticStr, VariantArray};

use crate::terms::attributes::Attributes;
use crate::terms::command::Payload;
use crate::terms::id::{Ballot, InstanceId};

/// How far an instance has come at one replica. The phase never goes back, except in such a
/// restart.
#[derive(EnumCount, VariantArray, IntoStaticStr, Display, EnumString)]
#[strum(serialize_all = "kebab-case")]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Phase {
    /// The replica has neither pre-accepted the instance nor voted. It has joined a ballot.
    Initial,
    /// The replica has recorded the leader's proposal, and the interfering instances that it knew.
    PreAccepted,
    /// The replica has voted for the recorded attributes in `accepted_ballot`.
    Accepted,
    /// The instance is decided.
    Committed,
    /// The instance is decided, and applied to the store of this replica.
    Executed,
}

impl Phase {
    /// All phases, in order.
    pub const ALL: [Self; Self::COUNT] = *Self::VARIANTS.first_chunk().unwrap();

    /// Returns the name used in output and scripts.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Returns the phase as one letter for grids: `.` `P` `A` `C` `X`.
    pub fn letter(self) -> char {
        match self {
            Self::Initial => '.',
            Self::PreAccepted => 'P',
            Self::Accepted => 'A',
            Self::Committed => 'C',
            Self::Executed => 'X',
        }
    }

    /// Returns whether payload and attributes are final.
    pub fn is_committed(self) -> bool {
        self >= Self::Committed
    }
}

/// How an instance was committed.
#[derive(EnumCount, VariantArray, IntoStaticStr, Display, EnumString)]
#[strum(serialize_all = "kebab-case")]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Path {
    /// One round trip: a fast quorum had the leader's proposal.
    Fast,
    /// Two round trips: a majority voted for the union of the replies.
    Slow,
    /// A recovery: a replica finished the instance in a higher ballot.
    Recovery,
}

impl Path {
    /// All paths.
    pub const ALL: [Self; Self::COUNT] = *Self::VARIANTS.first_chunk().unwrap();

    /// Returns the name used in output and scripts.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// The content of the command leader's PreAccept. A recovery compares it with the attributes that a
/// replica recorded, to find out which replicas may have been part of a fast quorum.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Proposal {
    /// The client commands.
    pub payload: Payload,
    /// The leader's attributes.
    pub attributes: Attributes,
}

/// The record of an instance at one replica. All of it must survive a crash.
///
/// It has two ballots, since a promise is not a vote. If a replica reported an old vote under a
/// newer ballot that it had only joined, a recovery could choose the wrong value (Sutra, "On the
/// correctness of Egalitarian Paxos", 2019).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(from = "InstanceFields")]
pub struct Instance {
    /// The highest ballot joined. The replica nacks lower ones.
    pub ballot: Ballot,
    /// The ballot of the last vote; the initial ballot before any vote.
    pub accepted_ballot: Ballot,
    /// The phase at this replica.
    pub phase: Phase,
    /// The payload, once known. Change it only with [`Instance::set_payload`].
    pub payload: Option<Payload>,
    /// The bytes of the keys and values in the payload.
    #[serde(skip_serializing)]
    bytes: u64,
    /// The attributes, once known.
    pub attributes: Attributes,
    /// The command leader's proposal, once known. A vote does not change it.
    pub initial: Option<Proposal>,
    /// How the instance was committed, once it was. For observers only: the protocol does not use
    /// it.
    pub path: Option<Path>,
}

/// The encoded fields of an [`Instance`].
#[derive(Deserialize)]
struct InstanceFields {
    ballot: Ballot,
    accepted_ballot: Ballot,
    phase: Phase,
    payload: Option<Payload>,
    attributes: Attributes,
    initial: Option<Proposal>,
    path: Option<Path>,
}

impl From<InstanceFields> for Instance {
    fn from(fields: InstanceFields) -> Self {
        let InstanceFields { ballot, accepted_ballot, phase, payload, attributes, initial, path } =
            fields;
        let bytes = payload.as_ref().map_or(0, Payload::bytes);
        Self { ballot, accepted_ballot, phase, payload, bytes, attributes, initial, path }
    }
}

impl Instance {
    /// Creates the record of an instance of which only the id is known.
    pub fn new(id: InstanceId) -> Self {
        let ballot = Ballot::initial(id.replica);
        Self {
            ballot,
            accepted_ballot: ballot,
            phase: Phase::Initial,
            payload: None,
            bytes: 0,
            attributes: Attributes::default(),
            initial: None,
            path: None,
        }
    }

    /// Records the leader's proposal, and the attributes with which this replica answers it.
    pub(crate) fn pre_accept(&mut self, proposal: Proposal, attributes: Attributes) {
        assert_eq!(self.phase, Phase::Initial, "only an unknown instance is pre-accepted");
        assert!(self.ballot.is_initial(), "a replica that joined a recovery does not pre-accept");
        self.set_payload(proposal.payload.clone());
        self.attributes = attributes;
        self.initial = Some(proposal);
        self.phase = Phase::PreAccepted;
    }

    /// Promises to act on no ballot below `ballot`.
    pub(crate) fn join(&mut self, ballot: Ballot) {
        assert!(!self.phase.is_committed(), "no promise follows a decision");
        assert!(ballot >= self.ballot, "a replica joins no lower ballot");
        self.ballot = ballot;
    }

    /// Records the leader's proposal while a recovery validates it. Phase, attributes and vote do
    /// not change.
    ///
    /// Allowed only before a vote: a late Validate must not replace the value that the replica
    /// voted for.
    pub(crate) fn validate(&mut self, proposal: Proposal) {
        assert!(self.phase <= Phase::PreAccepted, "no validation follows a vote");
        self.set_payload(proposal.payload.clone());
        self.initial = Some(proposal);
    }

    /// Votes for a value in `ballot`.
    pub(crate) fn accept(&mut self, ballot: Ballot, payload: Payload, attributes: Attributes) {
        assert!(!self.phase.is_committed(), "no vote follows a decision");
        assert!(ballot >= self.ballot, "no vote below the joined ballot");
        self.ballot = ballot;
        self.accepted_ballot = ballot;
        self.set_payload(payload);
        self.attributes = attributes;
        self.phase = Phase::Accepted;
    }

    /// Records the decision, whatever ballot the replica has joined.
    pub(crate) fn commit(&mut self, payload: Payload, attributes: Attributes, path: Path) {
        assert!(!self.phase.is_committed(), "an instance is decided once");
        self.set_payload(payload);
        self.attributes = attributes;
        self.path = Some(path);
        self.phase = Phase::Committed;
    }

    /// Records the payload. Counts its bytes, unless it is the allocation recorded before.
    pub fn set_payload(&mut self, payload: Payload) {
        if !self.payload.as_ref().is_some_and(|known| known.ptr_eq(&payload)) {
            self.bytes = payload.bytes();
        }
        self.payload = Some(payload);
    }

    /// Returns the bytes of the keys and values; 0 while the payload is unknown.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Returns the number of commands that memory limits count; see [`Payload::weight`].
    pub(crate) fn weight(&self) -> u64 {
        self.payload.as_ref().map_or(1, Payload::weight)
    }

    /// Records that the commands have been applied to the store.
    pub(crate) fn execute(&mut self) {
        assert_eq!(self.phase, Phase::Committed, "an instance is executed once, after its commit");
        self.phase = Phase::Executed;
    }
}
