//! Turns `replace` and `resize` into the steps that a cluster takes.

use std::sync::Arc;

use epaxos_protocol::feasibility::{MemberReport, Refusal};
use epaxos_protocol::replica::Options;
use epaxos_protocol::terms::epoch::{ChangeRequest, Incarnation, Member, Membership, Standing};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::{CLUSTER_SIZES, ReplicaSet};

/// How a user changes the members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberChange {
    /// Empty replicas take over these IDs.
    Replace(ReplicaSet),
    /// The cluster grows or shrinks to this size.
    Resize(usize),
}

/// An admitted change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlannedChange {
    /// The new members that do not wait to join yet, and must be created first.
    pub wipes: Vec<(ReplicaId, Incarnation)>,
    /// The request.
    pub request: ChangeRequest,
}

impl MemberChange {
    /// Plans the request to the replica with these options and this state. New replicas get the
    /// incarnations from `fresh` on.
    pub fn plan(
        self,
        options: &Options,
        own: &Membership,
        fresh: Incarnation,
        report: impl Fn(ReplicaId) -> Option<MemberReport>,
    ) -> Result<PlannedChange, Refusal> {
        let mut members = own.members(options.quorums.replicas());
        let present = ReplicaSet::all(members.len());
        let new = match self {
            Self::Replace(ids) => ids,
            Self::Resize(size) if CLUSTER_SIZES.contains(&size) => {
                members.resize(size, Member::default());
                ReplicaSet::all(size).without(present)
            }
            Self::Resize(size) => return Err(Refusal::Size(size)),
        };
        let mut wipes = Vec::new();
        for id in new.iter() {
            let member = members.get_mut(id.index()).filter(|_| id != options.id);
            let member = member.ok_or(Refusal::NotAMember(id))?;
            let waiting = report(id).filter(|it| it.membership.standing == Standing::Joining);
            let waiting =
                waiting.map(|it| it.membership.incarnation).filter(|it| *it != member.incarnation);
            member.incarnation = waiting.unwrap_or(Incarnation(fresh.0 + wipes.len() as u128));
            wipes.extend(waiting.is_none().then_some((id, member.incarnation)));
        }
        let request = ChangeRequest { epoch: own.number(), members };
        request.admit(options, own, |id| match wipes.iter().find(|(wiped, _)| *wiped == id) {
            Some((_, incarnation)) => {
                let membership = Arc::new(Membership::joining(*incarnation));
                Some(MemberReport { membership, is_lagging: false, withholds: false })
            }
            None => report(id),
        })?;
        Ok(PlannedChange { wipes, request })
    }
}

/// Returns an incarnation that none of these replicas has, or has had. Scripts count from 1, so that
/// they print the same in every run. The random incarnations of processes lie far above.
pub fn fresh_incarnation<'a>(replicas: impl Iterator<Item = &'a Membership>) -> Incarnation {
    let known = replicas.flat_map(|it| {
        let members = it.epoch.iter().chain(it.decision()).flat_map(|epoch| &epoch.members);
        members.map(|member| member.incarnation).chain([it.incarnation])
    });
    Incarnation(known.map(|it| it.0).filter(|it| *it < 1 << 32).max().unwrap_or(0) + 1)
}
