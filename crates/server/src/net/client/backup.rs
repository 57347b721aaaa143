//! The client of the Backup service.

use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};

use crate::net::client::{CallError, send};
use crate::net::formats::limits::MESSAGE_MAX;
use crate::net::peers::liveness::{Dialer, Distance};
use crate::net::wire::TakeRequest;
use crate::net::wire::backup_client::BackupClient;
use crate::security::credentials::Credentials;
use epaxos_protocol::terms::id::ReplicaId;

/// The bytes of a [backup file](crate::net::formats::backup_file) in chunks, each with the number of items after it.
pub(crate) type BackupChunks = BoxStream<'static, Result<(Vec<u8>, u64), CallError>>;

/// Asks the replica `id` at `address`, as `host:port`, for a backup. The call has no time limit.
pub async fn take_backup(
    address: &str,
    id: ReplicaId,
    credentials: Option<&Credentials>,
) -> Result<BackupChunks, CallError> {
    let invalid = || CallError::NotConnected(format!("{address:?} is not an address"));
    let dialer = Dialer::new(address, Distance::Network).ok_or_else(invalid)?;
    let channel = dialer.with_tls(credentials, Some(id)).connect_lazy();
    let client = BackupClient::new(channel).max_decoding_message_size(MESSAGE_MAX);
    let chunks = send(|| async { client.clone().take(TakeRequest {}).await }).await?;
    Ok(chunks.into_inner().map_ok(|part| (part.chunk, part.remaining)).err_into().boxed())
}
