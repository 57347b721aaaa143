//! The service `Kv`, for clients of the store.

use std::sync::Arc;

use futures::stream::{self, BoxStream};
use tonic::{Code, Request, Response, Status};

use super::Incoming;
use super::responder::Charged;
use super::store_stream::{new_moment, while_read};
use super::watch::{PendingWatch, WatchReceiver, WatchResponses};
use super::{Service, admitted_call};
use crate::net::formats::convert::{ClientRequest, InvalidMessage};
use crate::net::service::batching::Batching;
use crate::net::service::bounds::calls::AdmittedCall;
use crate::net::service::{next_number, watch_heartbeat};
use crate::net::wire;
use crate::net::wire::kv_server::Kv;
use epaxos_protocol::replica::ListOrder;
use epaxos_protocol::terms::command::{
    Key, Listing, Operation, Outcome, Page, RequestId, Transaction, Value, shown,
};
use tokio::sync::oneshot;

impl<C: Send + 'static> Service<C> {
    /// Reads through the log, so that the store has all completed writes, and then begins a watch.
    async fn open_watch(&self, call: &AdmittedCall, prefix: &str) -> Result<WatchReceiver, Status> {
        let barrier = Listing { limit: 1, ..Listing::of(prefix) };
        let barrier = ClientRequest::read(String::new(), None, Ok(barrier.into()));
        self.propose_one(call, barrier, Batching::Allowed).await?;
        call.release_answer();
        let (answer, answered) = oneshot::channel();
        let pending = PendingWatch { prefix: prefix.into(), answer };
        self.queue.send(Incoming::Watch(pending)).await.map_err(|_| self.stopped())?;
        answered.await.map_err(|_| self.stopped())?
    }
}

#[tonic::async_trait]
impl<C: Send + 'static> Kv for Service<C> {
    async fn put(
        &self,
        request: Request<wire::PutRequest>,
    ) -> Result<Response<wire::PutResponse>, Status> {
        let call = admitted_call(&request);
        let wire::PutRequest { key, value, identity, number } = request.into_inner();
        let put = Operation::Put(key.into(), value.into());
        self.write(&call, ClientRequest::read(identity, number, Ok(put))).await?;
        Ok(Response::new(wire::PutResponse {}))
    }

    async fn get(
        &self,
        request: Request<wire::GetRequest>,
    ) -> Result<Response<wire::GetResponse>, Status> {
        let call = admitted_call(&request);
        let wire::GetRequest { key, identity, number } = request.into_inner();
        let get = Operation::Get(key.into());
        let request = ClientRequest::read(identity, number, Ok(get.clone()));
        match self.propose_one(&call, request, Batching::Allowed).await?.it {
            Outcome::Found(value) => Ok(Response::new(wire::GetResponse { value: value.to_vec() })),
            _ => Err(Status::not_found(format!("the key {} has no value", quoted(get.key())))),
        }
    }

    async fn delete(
        &self,
        request: Request<wire::DeleteRequest>,
    ) -> Result<Response<wire::DeleteResponse>, Status> {
        let call = admitted_call(&request);
        let wire::DeleteRequest { key, identity, number } = request.into_inner();
        let delete = Operation::Delete(key.into());
        self.write(&call, ClientRequest::read(identity, number, Ok(delete))).await?;
        Ok(Response::new(wire::DeleteResponse {}))
    }

    async fn compare_and_swap(
        &self,
        request: Request<wire::CompareAndSwapRequest>,
    ) -> Result<Response<wire::CompareAndSwapResponse>, Status> {
        let call = admitted_call(&request);
        let wire::CompareAndSwapRequest { key, expected, value, identity, number } =
            request.into_inner();
        let swap = Transaction::swap(key.into(), expected.map(Value::from), value.map(Value::from));
        let result = self.transact(&call, identity, number, Ok(swap)).await?;
        Ok(Response::new(wire::CompareAndSwapResponse { succeeded: result.succeeded }))
    }

    async fn txn(
        &self,
        request: Request<wire::TxnRequest>,
    ) -> Result<Response<wire::TxnResponse>, Status> {
        let call = admitted_call(&request);
        let wire::TxnRequest { transaction, identity, number } = request.into_inner();
        let transaction = transaction.unwrap_or_default().try_into();
        let wire::TransactionResult { succeeded, reads } =
            self.transact(&call, identity, number, transaction).await?;
        Ok(Response::new(wire::TxnResponse { succeeded, reads }))
    }

    async fn list(
        &self,
        request: Request<wire::ListRequest>,
    ) -> Result<Response<wire::ListResponse>, Status> {
        let call = admitted_call(&request);
        let wire::ListRequest { prefix, after, limit } = request.into_inner();
        let listing = Listing::from(wire::List { prefix, after, limit });
        let request = ClientRequest::read(String::new(), None, Ok(listing.into()));
        let Outcome::Listed(page) = self.propose_one(&call, request, Batching::Allowed).await?.it
        else {
            return Err(Status::unknown("the replica has answered a list without a page"));
        };
        Ok(Response::new(list_response(&page)))
    }

    type ListAllStream = BoxStream<'static, Result<wire::ListResponse, Status>>;

    async fn list_all(
        &self,
        request: Request<wire::ListRequest>,
    ) -> Result<Response<Self::ListAllStream>, Status> {
        let call = admitted_call(&request);
        let wire::ListRequest { prefix, after, limit } = request.into_inner();
        let listing = Listing::from(wire::List { prefix, after, limit });
        let host = self.monitors.clone();
        let host = host.ok_or_else(|| Status::unimplemented("this replica pins no lists"))?;
        let moment = Arc::new(new_moment()?);
        host.pin_list(ListOrder::at(&moment, listing.clone())).await;
        self.reach_moment(&call, RequestId::clone(&moment), listing).await?;
        let pages = stream::try_unfold(Some((host, moment)), |state| async move {
            let Some((host, moment)) = state else { return Ok(None) };
            let page = host.read_pinned_page(RequestId::clone(&moment)).await;
            let page = page.ok_or_else(|| Status::unavailable(LIST_DROPPED))?;
            Ok(Some((list_response(&page), page.has_more.then_some((host, moment)))))
        });
        Ok(Response::new(while_read(pages)))
    }

    type WatchStream = WatchResponses;

    async fn watch(
        &self,
        request: Request<wire::WatchRequest>,
    ) -> Result<Response<WatchResponses>, Status> {
        let receiver = self.open_watch(&admitted_call(&request), &request.get_ref().prefix).await?;
        let has_heartbeats = watch_heartbeat::FLAG.is_set(request.metadata());
        let mut response = Response::new(receiver.into_responses(has_heartbeats, self.stopped()));
        if has_heartbeats {
            watch_heartbeat::FLAG.set(response.metadata_mut());
        }
        Ok(response)
    }
}

impl<C: Send + 'static> Service<C> {
    /// Proposes a request that may write, unless it is invalid, and waits for a known outcome.
    async fn write(
        &self,
        call: &AdmittedCall,
        request: Result<ClientRequest, InvalidMessage>,
    ) -> Result<Outcome, Status> {
        let key = request.as_ref().ok().and_then(|it| only_written_key(&it.operation)).cloned();
        match self.propose_one(call, request, Batching::Allowed).await? {
            Charged { it: Outcome::Unknown, next_number, .. } => {
                Err(unknown(key.as_ref(), next_number))
            }
            known => Ok(known.it),
        }
    }

    /// Proposes a transaction, unless it is invalid, and waits for its result.
    async fn transact(
        &self,
        call: &AdmittedCall,
        identity: String,
        number: Option<u64>,
        transaction: Result<Transaction, InvalidMessage>,
    ) -> Result<wire::TransactionResult, Status> {
        let request = ClientRequest::read(identity, number, transaction.map(Operation::from));
        match self.write(call, request).await? {
            Outcome::Transacted(result) => Ok((&*result).into()),
            _ => Err(Status::unknown("the replica has answered a transaction without a result")),
        }
    }
}

fn list_response(page: &Page) -> wire::ListResponse {
    let next_after = page.continues_after().map(ToString::to_string).unwrap_or_default();
    wire::ListResponse { entries: wire::Page::from(page).entries, next_after }
}

const LIST_DROPPED: &str =
    "the replica has stopped, has replaced its store, or has no room for this list";

/// Returns the key that an operation may write, unless it may write several.
fn only_written_key(operation: &Operation) -> Option<&Key> {
    let key = operation.key();
    operation.accesses().all(|(other, is_write)| !is_write || other == key).then_some(key)
}

/// Returns the error for a write of which the replica no longer knows whether it took effect. `key` is the
/// only key that would show the effect, if there is one.
fn unknown(key: Option<&Key>, next: Option<u64>) -> Status {
    let text = format!(
        "this call had no effect, and the replica no longer knows whether an earlier call with the same \
         identity and number had one; if there was such a call, read {}, and if the write is still \
         needed, send it {}",
        key.map_or_else(|| "the keys that it writes".to_owned(), |key| quoted(key)),
        next.map_or("without an identity".to_owned(), |it| format!("under a higher number: {it}"))
    );
    Status::with_metadata(Code::FailedPrecondition, text, next_number::metadata(next))
}

/// Quotes a key for a status message, and shortens a long one. Otherwise the status could exceed
/// the client's size limit, and the client would report that limit instead.
fn quoted(key: &str) -> String {
    match key.char_indices().nth(QUOTED_MAX) {
        None => shown::quoted(key),
        Some((end, _)) => format!("{}...", shown::quoted(&key[..end])),
    }
}

/// Maximum number of characters of a quoted key.
const QUOTED_MAX: usize = 64;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_outcome_quotes_the_start_of_its_key() {
        let status = unknown(Some(&"€".repeat(1365).into()), None);
        assert_eq!(status.message().matches('€').count(), QUOTED_MAX);
    }

    /// A client that read only `a` would miss the effect, and execute the transaction again.
    #[test]
    fn an_unknown_transaction_names_a_key_only_if_it_writes_no_other() {
        for (otherwise, advice) in [("z", "read \"z\","), ("a", "read the keys that it writes,")] {
            let then = vec![Operation::get("b"), Operation::put("z", "1")];
            let transaction = Transaction::new(vec![], then, vec![Operation::put(otherwise, "1")]);
            let operation = Operation::from(transaction.unwrap());
            let status = unknown(only_written_key(&operation), None);
            assert!(status.message().contains(advice), "{status}");
        }
    }
}
