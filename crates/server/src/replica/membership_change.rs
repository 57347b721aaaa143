//! Checks a request to change the members against the running replicas, and begins the change.

use futures::future::join_all;
use tokio::sync::mpsc;

use crate::net::client::CallError;
use crate::net::client::members::{
    ANSWER_TIMEOUT, MemberState, MembersError, describe, is_dialable,
};
use crate::net::peers::handshake::membership::resembles;
use crate::net::service::not_ready::TroubleKind;
use crate::replica::driver::{ControlOperation, UserOperation};
use crate::replica::handle::ReplicaHandle;
use epaxos_observe::control::error::ControlError;
use epaxos_protocol::feasibility::Refusal;
use epaxos_protocol::replica::Options;
use epaxos_protocol::terms::epoch::{ChangeRequest, Member};
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::quorum::ReplicaSet;

impl ReplicaHandle {
    /// Returns what the replica says about its members.
    pub(crate) async fn member_state(&self) -> Result<MemberState, MembersError> {
        let (sender, mut state) = mpsc::unbounded_channel();
        self.control(ControlOperation::Members(sender)).await.ok();
        let stopped = |_| CallError::Unreachable(ControlError::Stopped(self.id).to_string()).into();
        state.try_recv().map_err(stopped)
    }

    /// Begins a change, unless it could not finish.
    pub(crate) async fn change_members(&self, request: ChangeRequest) -> Result<(), MembersError> {
        let request = self.admit_change(request).await?;
        let begun = self.control(UserOperation::ChangeMembers(request)).await;
        begun.map_err(|error| MembersError::Overtaken(error.to_string()))
    }

    /// Asks the present and the wanted members, and checks rules A1 to A5. Returns the request with all its
    /// endpoints.
    async fn admit_change(
        &self,
        mut request: ChangeRequest,
    ) -> Result<ChangeRequest, MembersError> {
        let own = self.member_state().await?;
        if let Some(why) = own.trouble {
            return Err(MembersError::Refused(why.to_string()));
        }
        let options = Options::new(self.id, own.endpoints.len());
        let kept = request.check(&options, &own.membership).map_err(refuse)?;
        for (id, member) in ReplicaId::all(request.members.len()).zip(&mut request.members) {
            if member.endpoint.is_empty() {
                let known = own.endpoints.get(id.index()).cloned();
                let known = known.or_else(|| self.admission.claimed_endpoint(id, None));
                member.endpoint = known.ok_or(refuse(Refusal::NotJoining(id)))?;
            }
        }
        let wanted: Vec<_> = request.members.iter().map(|it| it.endpoint.clone()).collect();
        check_endpoints(&wanted).map_err(MembersError::Refused)?;

        let (answers, moves) =
            tokio::join!(self.ask_all(&own, &wanted), self.check_moves(&own, &request, kept));
        moves.map_err(MembersError::Refused)?;
        for (id, answer) in ReplicaId::all(wanted.len()).zip(&answers) {
            if !kept.contains(id) {
                check_newcomer(&own, &wanted, id, answer).map_err(MembersError::Refused)?;
            }
        }
        let report = |id: ReplicaId| {
            let mut state = answers[id.index()].clone().ok()?;
            let target = wanted.get(id.index());
            let is_moved_now = state.endpoints.get(id.index()) == target
                && own.endpoints.get(id.index()).is_some_and(|present| Some(present) != target);
            if is_moved_now {
                // The seal ends this rejection.
                state.trouble.take_if(|trouble| trouble.kind == TroubleKind::Moved);
            }
            state.report().filter(|_| state.is_joining() || state.founders.overlaps(&own.founders))
        };
        // A concurrent change may have begun meanwhile.
        request.admit(&options, &self.member_state().await?.membership, report).map_err(refuse)?;
        Ok(request)
    }

    async fn ask(&self, id: ReplicaId, at: &str) -> Result<MemberState, MembersError> {
        describe(at, id, self.credentials.as_ref(), ANSWER_TIMEOUT).await
    }

    /// Asks each ID at its wanted endpoint, or at its present one if the change drops it.
    async fn ask_all(
        &self,
        own: &MemberState,
        wanted: &[String],
    ) -> Vec<Result<MemberState, MembersError>> {
        let endpoints = wanted.iter().chain(own.endpoints.iter().skip(wanted.len()));
        join_all(ReplicaId::all(REPLICAS_MAX).zip(endpoints).map(|(id, at)| self.ask(id, at))).await
    }

    /// Checks that each member with a new endpoint answers there.
    async fn check_moves(
        &self,
        own: &MemberState,
        request: &ChangeRequest,
        kept: ReplicaSet,
    ) -> Result<(), String> {
        for id in kept.iter() {
            let Member { endpoint, incarnation } = &request.members[id.index()];
            if *endpoint == own.endpoints[id.index()] {
                continue;
            }
            let old = &own.endpoints[id.index()];
            let is_member = |state: &MemberState| {
                state.membership.incarnation == *incarnation
                    && (state.is_joining() || state.founders.overlaps(&own.founders))
            };
            let why = match tokio::join!(self.ask(id, endpoint), self.ask(id, old)) {
                (Ok(new), Ok(left))
                    if is_member(&new) && is_member(&left) && new.start != left.start =>
                {
                    return Err(format!(
                        "{id} still runs at {old}, so its directory at {endpoint} is a stale copy; stop both, and \
                         move the directory again"
                    ));
                }
                (Ok(new), _) if is_member(&new) => match new.stale_copy() {
                    Some(why) => return Err(why.to_owned()),
                    None => continue,
                },
                (Ok(_), _) => "the replica there has other data".to_owned(),
                (Err(error), _) => error.to_string(),
            };
            return Err(format!(
                "{id} does not run at {endpoint} ({why}); start it there with its data directory"
            ));
        }
        Ok(())
    }
}

fn refuse(refusal: Refusal) -> MembersError {
    match refusal {
        Refusal::OtherEpoch(..) | Refusal::Sealed(_) => {
            MembersError::Overtaken(refusal.to_string())
        }
        _ => MembersError::Refused(refusal.to_string()),
    }
}

/// Checks that each member has an address of its own.
fn check_endpoints(endpoints: &[String]) -> Result<(), String> {
    for (index, endpoint) in endpoints.iter().enumerate() {
        let (host, port) = endpoint.rsplit_once(':').unwrap_or_default();
        let is_plain =
            host.bytes().all(|it| it.is_ascii_alphanumeric() || b"-_.:[]%".contains(&it));
        if host.is_empty() || !is_plain || port.parse::<u16>().is_err() || !is_dialable(endpoint) {
            return Err(format!("{endpoint:?} is not an address such as localhost:7000"));
        }
        if let Some(other) = endpoints[..index].iter().position(|other| other == endpoint) {
            return Err(format!("R{other} and R{index} have the same endpoint {endpoint}"));
        }
    }
    Ok(())
}

/// Checks that a new member answers, and was started for this cluster.
fn check_newcomer(
    own: &MemberState,
    wanted: &[String],
    id: ReplicaId,
    answer: &Result<MemberState, MembersError>,
) -> Result<(), String> {
    let (me, at) = (own.replica, &wanted[id.index()]);
    let state = answer.as_ref().map_err(|why| format!("{me} cannot reach {id} at {at}: {why}"))?;
    let belongs = if state.founders.is_empty() {
        resembles(&state.endpoints, wanted)
    } else {
        state.founders.overlaps(&own.founders)
    };
    if belongs || !state.is_joining() {
        return Ok(());
    }
    Err(format!(
        "{id} at {at} waits to join another cluster, at {}; check the address, or start it with an empty \
         directory and the configuration of this cluster",
        state.endpoints.join(" ")
    ))
}
