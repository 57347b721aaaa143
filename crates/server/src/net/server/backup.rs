//! The Backup service. It takes one part of the store at a time from the replica, as fast as its caller reads.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::{self, BoxStream};
use tokio::sync::{Semaphore, mpsc};
use tonic::{Request, Response, Status};
use tracing::info;

use crate::net::backup_file::{BackupHeader, BackupItem, BackupWriter};
use crate::net::batching::Batching;
use crate::net::convert::ClientRequest;
use crate::net::monitor::MonitorHost;
use crate::net::server::{Service, admitted_call};
use crate::net::wire::backup_server::{Backup, BackupServer};
use crate::net::wire::{TakeRequest, TakeResponse};
use crate::world;
use epaxos_protocol::command::{Listing, Operation, RequestId};
use epaxos_protocol::replica::{CopyOrder, CopySize};

/// The Backup service of one replica.
pub(super) struct BackupService<C> {
    service: Service<C>,
    /// Permits one backup at a time, since the replica keeps only one order.
    turn: Arc<Semaphore>,
}

impl<C: Send + 'static> Service<C> {
    pub(super) fn backups(&self) -> BackupServer<BackupService<C>> {
        BackupServer::new(BackupService { service: self.clone(), turn: Semaphore::new(1).into() })
    }
}

#[tonic::async_trait]
impl<C: Send + 'static> Backup for BackupService<C> {
    type TakeStream = BoxStream<'static, Result<TakeResponse, Status>>;

    async fn take(
        &self,
        request: Request<TakeRequest>,
    ) -> Result<Response<Self::TakeStream>, Status> {
        let (service, me) = (&self.service, self.service.codec.me);
        let host = service.monitors.clone();
        let host = host.ok_or_else(|| Status::unimplemented("this replica takes no backups"))?;
        let turn = self.turn.clone().try_acquire_owned();
        let turn = turn.map_err(|_| Status::unavailable(format!("{me} already sends a backup")))?;
        let number = world::random().map_err(|error| Status::unavailable(error.to_string()))?;
        let id = RequestId::named(&format!("backup-{number:x}"), 1);
        let (order, size) = CopyOrder::at(id.clone());
        host.order_copy(order).await;
        let operation = Operation::List(Listing { limit: 1, ..Listing::of("") }.into());
        let list = ClientRequest { id: Some(id), operation };
        service.propose_one(&admitted_call(&request), Ok(list), Batching::Refused).await?;
        let CopySize { keys, records } = *size.get().ok_or_else(replaced)?;
        let header = BackupHeader::new(keys, records)?;

        info!("{me} sends a backup");
        let (responses, mut stream) = mpsc::channel(1);
        world::spawn(async move {
            let sent = send(header, &*host, &responses).await;
            drop((size, turn));
            if let Err(status) = sent {
                responses.send(Err(status)).await.ok();
            }
        });
        Ok(Response::new(stream::poll_fn(move |context| stream.poll_recv(context)).boxed()))
    }
}

/// Sends the ordered copy, unless the caller stops reading.
async fn send(
    header: BackupHeader,
    host: &dyn MonitorHost,
    responses: &mpsc::Sender<Result<TakeResponse, Status>>,
) -> Result<(), Status> {
    let (mut writer, mut remaining) = (BackupWriter::begin(Vec::new(), header)?, header.items());
    loop {
        let part = host.read_copy().await.ok_or_else(replaced)?;
        for item in BackupItem::all(part.values, part.writes) {
            writer.add(item)?;
            remaining -= 1;
        }
        let response = TakeResponse { chunk: std::mem::take(&mut writer.target), remaining };
        let sent = responses.send_timeout(Ok(response), READ_TIMEOUT).await;
        sent.map_err(|_| Status::unavailable("the caller has stopped reading"))?;
        if remaining == 0 {
            return Ok(());
        }
    }
}

fn replaced() -> Status {
    Status::unavailable("the replica has stopped, or has replaced its store meanwhile")
}

const READ_TIMEOUT: Duration = Duration::from_mins(1);
