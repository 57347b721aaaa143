//! The Backup service. It takes one part of the store at a time from the replica, as fast as its caller reads.

use std::sync::Arc;

use futures::stream::{self, BoxStream};
use futures::{Stream, StreamExt};
use tokio::sync::Semaphore;
use tonic::{Request, Response, Status};
use tracing::info;

use crate::net::formats::backup_file::{BackupHeader, BackupItem, BackupWriter};
use crate::net::monitor::MonitorHost;
use crate::net::server::store_stream::{new_moment, while_read};
use crate::net::server::{Service, admitted_call};
use crate::net::wire::backup_server::{Backup, BackupServer};
use crate::net::wire::{TakeRequest, TakeResponse};
use epaxos_protocol::replica::{CopyOrder, CopySize};
use epaxos_protocol::terms::command::Listing;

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
        let moment = new_moment()?;
        let (order, size) = CopyOrder::at(moment.clone());
        host.order_copy(order).await;
        service.reach_moment(&admitted_call(&request), moment, Listing::of("")).await?;
        let CopySize { keys, records } = *size.get().ok_or_else(replaced)?;
        let chunks = chunks(BackupHeader::new(keys, records)?, host)?;

        info!("{me} sends a backup");
        // The order and the turn last as long as the stream.
        let held = (size, turn);
        Ok(Response::new(while_read(chunks.inspect(move |_| _ = &held))))
    }
}

/// Returns the ordered copy as the bytes of a backup file.
fn chunks(
    header: BackupHeader,
    host: Arc<dyn MonitorHost>,
) -> Result<impl Stream<Item = Result<TakeResponse, Status>>, Status> {
    let start = (BackupWriter::begin(Vec::new(), header)?, header.items(), host);
    Ok(stream::try_unfold(Some(start), |state| async move {
        let Some((mut writer, mut remaining, host)) = state else { return Ok(None) };
        let part = host.read_copy().await.ok_or_else(replaced)?;
        for item in BackupItem::all(part.values, part.writes) {
            writer.add(item)?;
            remaining -= 1;
        }
        let response = TakeResponse { chunk: std::mem::take(&mut writer.target), remaining };
        Ok(Some((response, (remaining > 0).then_some((writer, remaining, host)))))
    }))
}

fn replaced() -> Status {
    Status::unavailable("the replica has stopped, or has replaced its store meanwhile")
}
