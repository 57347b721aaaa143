//! The members that an operator wants, and the next change toward them.

use crate::client::discovery::Survey;
use crate::client::members::words::absence;
use crate::net::client::members::MemberState;
use epaxos_protocol::feasibility::Refusal;
use epaxos_protocol::terms::epoch::{Incarnation, Member};
use epaxos_protocol::terms::id::ReplicaId;

/// What an operator asks for.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Goal {
    /// The replica that waits to join with this ID is a member.
    Replace(ReplicaId),
    /// The members have these endpoints.
    Apply(Vec<String>),
}

/// A goal, with the processes that it means.
#[derive(Clone, Debug)]
pub(super) enum Target {
    One(ReplicaId, Member),
    All(Vec<Member>),
}

impl Goal {
    /// Finds the replicas that the goal means. `known` are the addresses in the operator's configuration.
    pub(super) fn resolve(
        &self,
        known: &[String],
        survey: &Survey,
        latest: &MemberState,
    ) -> Result<Target, String> {
        let present = latest.members();
        match self {
            Self::Replace(id) => {
                let size = present.len();
                let unknown = format!(
                    "the cluster has {size} members and no {id}; add replicas with 'members apply'"
                );
                let member = present.get(id.index()).ok_or(unknown)?;
                let configured = known.get(id.index()).and_then(|at| newcomer_at(survey, *id, at));
                // The survey may also have asked at an address that the ID has left meanwhile.
                let there = newcomer_at(survey, *id, &member.endpoint);
                let successor = there.filter(|it| it.membership.incarnation != member.incarnation);
                if let Some(new) = configured.or(successor) {
                    let incarnation = new.membership.incarnation;
                    let is_there = there.is_some_and(|it| it.membership.incarnation == incarnation);
                    let is_listed = is_there || incarnation == member.incarnation;
                    let own = new.endpoints.get(id.index()).filter(|_| !is_listed);
                    let endpoint = own.unwrap_or(&member.endpoint).clone();
                    return Ok(Target::One(*id, Member { endpoint, incarnation }));
                }
                let works = survey.member(*id).is_some_and(|(_, it)| it.trouble.is_none());
                if member.incarnation == Incarnation::FOUNDER || !works {
                    return Err(not_joining(survey, *id));
                }
                Ok(Target::One(*id, member.clone()))
            }
            Self::Apply(endpoints) => {
                let member = |(id, endpoint): (ReplicaId, &String)| {
                    let kept = present.get(id.index()).map(|it| it.incarnation);
                    let new = newcomer_at(survey, id, endpoint).map(|it| it.membership.incarnation);
                    let incarnation = new.or(kept).ok_or_else(|| not_joining(survey, id))?;
                    Ok(Member { endpoint: endpoint.clone(), incarnation })
                };
                let wanted = ReplicaId::all(endpoints.len()).zip(endpoints).map(member);
                wanted.collect::<Result<_, String>>().map(Target::All)
            }
        }
    }
}

impl Target {
    /// Returns the members after the next change, or the present ones if the target needs none. `None` if the
    /// cluster no longer has the ID to replace.
    pub(crate) fn next_members(&self, present: &[Member]) -> Option<Vec<Member>> {
        match self {
            Self::One(id, member) => {
                let mut members = present.to_vec();
                members.get_mut(id.index())?.clone_from(member);
                Some(members)
            }
            Self::All(wanted) => {
                // The members that continue must be a majority, so a cluster may grow in several changes.
                let kept = present
                    .iter()
                    .zip(wanted)
                    .filter(|(old, new)| old.incarnation == new.incarnation);
                let size = (2 * kept.count()).saturating_sub(1).max(present.len());
                Some(wanted.iter().take(size).cloned().collect())
            }
        }
    }
}

/// Returns the joining replica at an address.
pub(super) fn newcomer_at<'a>(
    survey: &'a Survey,
    id: ReplicaId,
    address: &str,
) -> Option<&'a MemberState> {
    survey.of(id).find(|it| it.address == address)?.state.as_ref().ok().filter(|it| it.is_joining())
}

/// Says that no replica waits to join with this ID.
pub(crate) fn not_joining(survey: &Survey, id: ReplicaId) -> String {
    let failed = survey.of(id).find(|it| it.state.is_err());
    let cause = failed.map(|it| format!(" ({}: {})", it.address, absence(it)));
    format!("{}{}", Refusal::NotJoining(id), cause.unwrap_or_default())
}
