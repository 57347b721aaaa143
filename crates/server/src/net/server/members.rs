//! The Members service.

use tonic::{Request, Response, Status};

use crate::net::client::members::MembersError;
use crate::net::formats::convert::change::read_members;
use crate::net::monitor::MonitorService;
use crate::net::wire;
use crate::net::wire::members_server::Members;
use epaxos_protocol::terms::epoch::ChangeRequest;
use epaxos_protocol::terms::id::REPLICAS_MAX;

#[tonic::async_trait]
impl Members for MonitorService {
    async fn describe(
        &self,
        _: Request<wire::DescribeRequest>,
    ) -> Result<Response<wire::DescribeResponse>, Status> {
        let state = self.host.describe_members().await.map_err(to_status)?;
        let (received_parts, parts) = state.snapshot.unwrap_or_default();
        let mut response = Response::new(wire::DescribeResponse {
            replica: state.replica.0.into(),
            membership: Some((&*state.membership).into()),
            latest: state.latest.as_deref().map(Into::into),
            endpoints: state.endpoints,
            founders: state.founders.words(REPLICAS_MAX),
            lagging: state.is_lagging,
            withholds: state.withholds,
            received_parts,
            parts,
            trouble: state.trouble.as_ref().map(ToString::to_string),
            start: state.start,
        });
        if let Some(trouble) = state.trouble {
            trouble.kind.write(response.metadata_mut());
        }
        Ok(response)
    }

    async fn change(
        &self,
        request: Request<wire::ChangeMembersRequest>,
    ) -> Result<Response<wire::ChangeMembersResponse>, Status> {
        let wire::ChangeMembersRequest { epoch, members } = request.into_inner();
        let members =
            read_members(members).map_err(|error| Status::invalid_argument(error.to_string()))?;
        self.host.change_members(ChangeRequest { epoch, members }).await.map_err(to_status)?;
        Ok(Response::new(wire::ChangeMembersResponse {}))
    }
}

fn to_status(error: MembersError) -> Status {
    match error {
        MembersError::Refused(why) => Status::failed_precondition(why),
        MembersError::Overtaken(why) => Status::aborted(why),
        MembersError::Call(why) => Status::unavailable(why.to_string()),
    }
}
