//! The client of the Members service, and its answers.

use std::sync::Arc;
use std::time::Duration;

use tonic::Code;
use tonic::transport::Channel;

use crate::net::client::{CallError, send};
use crate::net::peers::handshake::history::Roster;
use crate::net::peers::liveness::{Dialer, Distance};
use crate::net::service::not_ready::{Trouble, TroubleKind};
use crate::net::wire;
use crate::net::wire::members_client::MembersClient;
use crate::security::credentials::Credentials;
use epaxos_protocol::feasibility::MemberReport;
use epaxos_protocol::terms::epoch::{ChangeRequest, Epoch, Member, Membership, Standing};
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::quorum::CLUSTER_SIZES;

/// What a replica says about itself and its members.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberState {
    /// The replica.
    pub replica: ReplicaId,
    /// Its incarnation, its epoch, and its part in a change.
    pub membership: Arc<Membership>,
    /// The latest decided epoch that it knows, started or not. `None` is epoch 0.
    pub latest: Option<Arc<Epoch>>,
    /// The endpoints of the members of that epoch.
    pub endpoints: Vec<String>,
    /// The identity of its cluster.
    pub founders: Roster,
    /// Whether it needs a snapshot.
    pub is_lagging: bool,
    /// See [`MemberReport::withholds`].
    pub withholds: bool,
    /// The parts of a snapshot that have arrived, and all its parts.
    pub snapshot: Option<(u32, u32)>,
    /// Why it takes no part: it is down, or other replicas reject it.
    pub trouble: Option<Trouble>,
    /// The number of its last start, or 0 without a data folder.
    pub start: u64,
}

impl MemberState {
    /// Returns the number of the latest epoch.
    pub fn epoch(&self) -> u64 {
        self.latest.as_ref().map_or(0, |epoch| epoch.number)
    }

    /// Returns the members of the latest epoch, each with its endpoint.
    pub fn members(&self) -> Vec<Member> {
        let listed = |index: usize| Some(self.latest.as_ref()?.members.get(index)?.incarnation);
        let member =
            |(index, endpoint)| Member { endpoint, incarnation: listed(index).unwrap_or_default() };
        self.endpoints.iter().cloned().enumerate().map(member).collect()
    }

    /// Whether the replica has never been in an epoch.
    pub fn is_joining(&self) -> bool {
        self.membership.standing == Standing::Joining
    }

    /// Returns what [`ChangeRequest::admit`] needs to know. `None` if the replica takes no part.
    pub(crate) fn report(&self) -> Option<MemberReport> {
        let Self { is_lagging, withholds, .. } = *self;
        let report = MemberReport { membership: self.membership.clone(), is_lagging, withholds };
        self.trouble.is_none().then_some(report)
    }

    /// Returns the sentence about its trouble if that is a stale copy of its data.
    pub(crate) fn stale_copy(&self) -> Option<&str> {
        let trouble = self.trouble.as_ref()?;
        (trouble.kind == TroubleKind::Outdated).then_some(&trouble.reason)
    }

    fn read(answer: wire::DescribeResponse, kind: TroubleKind) -> Option<Self> {
        let latest = answer.latest.map(Epoch::try_from).transpose().ok()?.map(Arc::new);
        let size = answer.endpoints.len();
        let fits =
            CLUSTER_SIZES.contains(&size) && latest.iter().all(|it| it.members.len() == size);
        let replica = ReplicaId::all(REPLICAS_MAX).nth(answer.replica as usize).filter(|_| fits)?;
        Some(Self {
            replica,
            membership: Arc::new(answer.membership?.try_into().ok()?),
            latest,
            endpoints: answer.endpoints,
            founders: Roster(std::array::from_fn(|index| answer.founders.get(index)?.parse().ok())),
            is_lagging: answer.lagging,
            withholds: answer.withholds,
            snapshot: (answer.parts > 0).then_some((answer.received_parts, answer.parts)),
            trouble: answer.trouble.map(|reason| Trouble { kind, reason: reason.into() }),
            start: answer.start,
        })
    }
}

/// Why a call of the Members service has failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MembersError {
    /// The replica does not begin the change, for this reason.
    #[error("{0}")]
    Refused(String),
    /// Another change has ended the epoch, or is ending it.
    #[error("{0}")]
    Overtaken(String),
    /// The replica has not answered.
    #[error(transparent)]
    Call(#[from] CallError),
}

/// Asks the replica `id` at `address`, as `host:port`, about its members.
pub async fn describe(
    address: &str,
    id: ReplicaId,
    credentials: Option<&Credentials>,
    limit: Duration,
) -> Result<MemberState, MembersError> {
    let client = connect(address, id, credentials)?;
    let call = send(|| async { client.clone().describe(wire::DescribeRequest {}).await });
    let (metadata, answer, _) = within(limit, call).await?.map_err(CallError::from)?.into_parts();
    let state =
        MemberState::read(answer, TroubleKind::read(&metadata)).ok_or(CallError::InvalidAnswer)?;
    if state.replica != id {
        let reason = format!("{} answers at this address; check the configuration", state.replica);
        return Err(CallError::NotConnected(reason).into());
    }
    Ok(state)
}

/// Asks the replica `id` at `address` to begin a change.
pub async fn change(
    address: &str,
    id: ReplicaId,
    credentials: Option<&Credentials>,
    request: &ChangeRequest,
) -> Result<(), MembersError> {
    let client = connect(address, id, credentials)?;
    let members = request.members.iter().map(Into::into).collect();
    let request = wire::ChangeMembersRequest { epoch: request.epoch, members };
    let call = send(|| async { client.clone().change(request.clone()).await });
    within(2 * ANSWER_TIMEOUT, call).await?.map(drop).map_err(|status| match status.code() {
        Code::FailedPrecondition => MembersError::Refused(status.message().to_owned()),
        Code::Aborted => MembersError::Overtaken(status.message().to_owned()),
        _ => CallError::from(status).into(),
    })
}

/// Whether a link can dial this endpoint.
pub(crate) fn is_dialable(endpoint: &str) -> bool {
    Dialer::new(endpoint, Distance::Network).is_some()
}

fn connect(
    address: &str,
    id: ReplicaId,
    credentials: Option<&Credentials>,
) -> Result<MembersClient<Channel>, CallError> {
    let invalid = || CallError::NotConnected(format!("{address:?} is not an address"));
    let dialer = Dialer::new(address, Distance::Network).ok_or_else(invalid)?;
    Ok(MembersClient::new(dialer.with_tls(credentials, Some(id)).connect_lazy()))
}

async fn within<T>(limit: Duration, call: impl Future<Output = T>) -> Result<T, CallError> {
    let late = format!("no answer within {}", humantime::format_duration(limit));
    tokio::time::timeout(limit, call).await.map_err(|_| CallError::Unreachable(late))
}

/// The time after which a silent replica counts as failed in a change.
pub const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);
