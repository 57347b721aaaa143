//! The client of `Kv.ListAll`.

use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};

use crate::net::client::{CallError, send};
use crate::net::peers::liveness::{Dialer, Distance};
use crate::net::wire::kv_client::KvClient;
use crate::net::wire::{self, ListRequest, ListResponse};
use crate::security::credentials::Credentials;
use epaxos_protocol::terms::command::{Listing, Page};

/// Asks the replica at `address`, as `host:port`, for all pages of a listing at one moment. The call has no time limit.
pub async fn list_all(
    address: &str,
    listing: &Listing,
    credentials: Option<&Credentials>,
) -> Result<BoxStream<'static, Result<Page, CallError>>, CallError> {
    let invalid = || CallError::NotConnected(format!("{address:?} is not an address"));
    let dialer = Dialer::new(address, Distance::Network).ok_or_else(invalid)?;
    let client = KvClient::new(dialer.with_tls(credentials, None).connect_lazy());
    let wire::List { prefix, after, limit } = listing.into();
    let request = ListRequest { prefix, after, limit };
    let responses = send(|| async { client.clone().list_all(request.clone()).await }).await?;
    let page = |ListResponse { entries, next_after }| {
        Page::from(wire::Page { entries, more: !next_after.is_empty() })
    };
    Ok(responses.into_inner().map_ok(page).err_into().boxed())
}
