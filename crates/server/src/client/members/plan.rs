//! The members that an operator wants, and the next change toward them.

use crate::client::members::words::absence;
use crate::client::survey::Survey;
use crate::net::members::MemberState;
use epaxos_protocol::epoch::{Incarnation, Member};
use epaxos_protocol::feasibility::Refusal;
use epaxos_protocol::id::ReplicaId;

/// What an operator asks for.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Goal {
    /// The replica that waits to join with this ID is a member.
    Replace(ReplicaId),
    /// The members have these endpoints.
    Apply(Vec<String>),
}

impl Goal {
    /// Returns the members after the next change, or the present ones if the goal needs none.
    pub(super) fn next_members(
        &self,
        survey: &Survey,
        latest: &MemberState,
    ) -> Result<Vec<Member>, String> {
        let mut present = latest.members();
        match self {
            Self::Replace(id) => {
                let size = present.len();
                let unknown = format!(
                    "the cluster has {size} members and no {id}; add replicas with 'members apply'"
                );
                let member = present.get_mut(id.index()).ok_or(unknown)?;
                if let Some(new) = survey.newcomer(*id) {
                    let is_there = newcomer_at(survey, *id, &member.endpoint)
                        == Some(new.membership.incarnation);
                    let own = new.endpoints.get(id.index()).filter(|_| !is_there);
                    let endpoint = own.unwrap_or(&member.endpoint).clone();
                    *member = Member { endpoint, incarnation: new.membership.incarnation };
                } else if member.incarnation == Incarnation::FOUNDER
                    || survey.member(*id).is_none_or(|(_, it)| it.trouble.is_some())
                {
                    return Err(not_joining(survey, *id));
                }
                Ok(present)
            }
            Self::Apply(endpoints) => {
                let member = |(id, endpoint): (ReplicaId, &String)| {
                    let kept = present.get(id.index()).map(|it| it.incarnation);
                    let incarnation = newcomer_at(survey, id, endpoint).or(kept);
                    let incarnation = incarnation.ok_or_else(|| not_joining(survey, id))?;
                    Ok(Member { endpoint: endpoint.clone(), incarnation })
                };
                let wanted = ReplicaId::all(endpoints.len()).zip(endpoints).map(member);
                let mut wanted = wanted.collect::<Result<Vec<_>, String>>()?;
                // The members that continue must be a majority, so a cluster may grow in several changes.
                let kept = present
                    .iter()
                    .zip(&wanted)
                    .filter(|(old, new)| old.incarnation == new.incarnation);
                wanted.truncate((2 * kept.count()).saturating_sub(1).max(present.len()));
                Ok(wanted)
            }
        }
    }
}

/// Returns the incarnation of the joining replica at an address.
fn newcomer_at(survey: &Survey, id: ReplicaId, address: &str) -> Option<Incarnation> {
    let state = survey.of(id).find(|it| it.address == address)?.state.as_ref().ok()?;
    state.is_joining().then_some(state.membership.incarnation)
}

/// Says that no replica waits to join with this ID.
pub fn not_joining(survey: &Survey, id: ReplicaId) -> String {
    let failed = survey.of(id).find(|it| it.state.is_err());
    let cause = failed.map(|it| format!(" ({}: {})", it.address, absence(it)));
    format!("{}{}", Refusal::NotJoining(id), cause.unwrap_or_default())
}
