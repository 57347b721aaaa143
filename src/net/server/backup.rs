//! The Backup service. The event loop only copies the store; another thread sorts and encodes the copy.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::{self, BoxStream};
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinHandle;
use tonic::{Request, Response, Status};
use tracing::info;

use crate::net::backup_file::{BackupHeader, encode};
use crate::net::batching::Batching;
use crate::net::convert::ClientRequest;
use crate::net::server::{Service, admitted_call};
use crate::net::wire::backup_server::{Backup, BackupServer};
use crate::net::wire::{TakeRequest, TakeResponse};
use epaxos_protocol::command::{Listing, Operation, RequestId};
use epaxos_protocol::replica::CopyOrder;

/// The Backup service of one replica.
pub(super) struct BackupService<C> {
    service: Service<C>,
    /// Permits one copy in memory.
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
        let host = service.monitors.as_ref();
        let host = host.ok_or_else(|| Status::unimplemented("this replica takes no backups"))?;
        let turn = self.turn.clone().try_acquire_owned();
        let turn = turn.map_err(|_| Status::unavailable(format!("{me} already sends a backup")))?;
        let number = getrandom::u64().map_err(|error| Status::unavailable(error.to_string()))?;
        let id = RequestId::named(&format!("backup-{number:x}"), 1);
        let (order, copy) = CopyOrder::at(id.clone());
        host.order_copy(order).await;
        let operation = Operation::List(Listing { limit: 1, ..Listing::of("") }.into());
        let list = ClientRequest { id: Some(id), operation };
        service.propose_one(&admitted_call(&request), Ok(list), Batching::Refused).await?;

        info!("{me} sends a backup");
        let (sender, chunks) = mpsc::channel(1);
        let sending = tokio::task::spawn_blocking(move || {
            let _turn = turn;
            let replaced = || Status::unavailable(format!("{me} has replaced its store meanwhile"));
            let contents = copy.get().ok_or_else(replaced)?.contents();
            drop(copy);
            let header = BackupHeader::new(&contents)?;
            let mut remaining = header.items();
            encode(header, contents).try_for_each(|(chunk, items)| {
                remaining -= items;
                sender.blocking_send(TakeResponse { chunk, remaining }).map_err(|_| unread())
            })
        });
        let (responses, mut stream) = mpsc::channel(1);
        tokio::spawn(async move {
            if let Err(status) = pass_on(chunks, sending, &responses).await {
                responses.send(Err(status)).await.ok();
            }
        });
        Ok(Response::new(stream::poll_fn(move |context| stream.poll_recv(context)).boxed()))
    }
}

/// Passes the chunks of `sending` on. If the caller stops reading, closes their queue, which frees the copy.
async fn pass_on(
    mut chunks: mpsc::Receiver<TakeResponse>,
    sending: JoinHandle<Result<(), Status>>,
    responses: &mpsc::Sender<Result<TakeResponse, Status>>,
) -> Result<(), Status> {
    while let Some(chunk) = chunks.recv().await {
        responses.send_timeout(Ok(chunk), READ_TIMEOUT).await.map_err(|_| unread())?;
    }
    sending.await.map_err(|panic| Status::unknown(panic.to_string()))?
}

fn unread() -> Status {
    Status::unavailable("the caller has stopped reading")
}

const READ_TIMEOUT: Duration = Duration::from_mins(1);
