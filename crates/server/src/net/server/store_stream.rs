//! What the calls share that stream the store as it was at one moment: `Backup.Take` and `Kv.ListAll`.

use std::pin::pin;
use std::time::Duration;

use futures::stream::{self, BoxStream};
use futures::{Stream, StreamExt};
use tokio::sync::mpsc;
use tonic::Status;

use crate::net::formats::convert::ClientRequest;
use crate::net::server::Service;
use crate::net::service::batching::Batching;
use crate::net::service::bounds::calls::AdmittedCall;
use crate::world;
use epaxos_protocol::terms::command::{Listing, RequestId};

/// Returns a new request for the list that marks a moment.
pub(super) fn new_moment() -> Result<RequestId, Status> {
    let number = world::random().map_err(|error| Status::unavailable(error.to_string()))?;
    Ok(RequestId::named(&format!("moment-{number:x}"), 1))
}

impl<C: Send + 'static> Service<C> {
    /// Executes a list in an instance of its own, which is ordered against all writes.
    pub(super) async fn reach_moment(
        &self,
        call: &AdmittedCall,
        moment: RequestId,
        listing: Listing,
    ) -> Result<(), Status> {
        let list = Listing { limit: 1, ..listing }.into();
        let checked = ClientRequest::read(String::new(), None, Ok(list));
        let named = checked.map(|request| ClientRequest { id: Some(moment), ..request });
        self.propose_one(call, named, Batching::Refused).await?;
        call.release_answer();
        Ok(())
    }
}

/// Sends responses as fast as the caller reads. Drops them if it stops reading, since the replica keeps memory for them.
pub(super) fn while_read<T: Send + 'static>(
    responses: impl Stream<Item = Result<T, Status>> + Send + 'static,
) -> BoxStream<'static, Result<T, Status>> {
    let (sender, mut receiver) = mpsc::channel(1);
    world::spawn(async move {
        if !forward(responses, &sender).await {
            sender.send(Err(Status::unavailable("the caller has stopped reading"))).await.ok();
        }
    });
    stream::poll_fn(move |context| receiver.poll_recv(context)).boxed()
}

/// Returns whether the receiver has taken all items in time.
async fn forward<T>(items: impl Stream<Item = T>, sender: &mpsc::Sender<T>) -> bool {
    let mut items = pin!(items);
    while let Some(item) = items.next().await {
        if sender.send_timeout(item, READ_TIMEOUT).await.is_err() {
            return false;
        }
    }
    true
}

const READ_TIMEOUT: Duration = Duration::from_mins(1);
