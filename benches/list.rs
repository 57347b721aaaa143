//! Lists a large store page by page, while another client puts. The time per key should not depend on the
//! size of the store. An argument sets the number of keys: `cargo bench --bench list -- 100000`.

use std::time::Duration;

use anyhow::{Context, bail, ensure};
use epaxos_protocol::terms::command::{Command, Listing, Operation, Outcome, RequestId};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::ClusterOptions;
use epaxos_server::live::embedded::EmbeddedCluster;
use epaxos_server::net::client::Connection;
use epaxos_server::net::formats::limits::BATCH_MAX;
use tokio::runtime::Handle;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

const VALUE: &str = "0123456789abcdef";

/// The allocator of the program.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let keys = std::env::args().skip(1).find(|argument| !argument.starts_with('-'));
    let keys: u32 = keys.map_or(Ok(1_000_000), |it| it.parse()).context("the number of keys")?;
    println!("| keys | list | per key | puts meanwhile | longest put |");
    println!("|---:|---:|---:|---:|---:|");
    measure(keys.div_ceil(4)).await?;
    measure(keys).await
}

async fn measure(keys: u32) -> anyhow::Result<()> {
    let cluster = EmbeddedCluster::start(&ClusterOptions::embedded(3), None, &Handle::current())?;
    let connect =
        |id| Connection::new(cluster.endpoint(ReplicaId(id)), None).context("an endpoint");
    let (reader, writer) = (connect(0)?, connect(1)?);
    for first in (0..keys).step_by(BATCH_MAX) {
        let put = |key| anonymous(Operation::put(&format!("key/{key:09}"), VALUE));
        let batch: Vec<_> = (first..keys).take(BATCH_MAX).map(put).collect();
        writer.propose_batch(&batch).await?;
    }
    let is_listed = CancellationToken::new();
    let puts = tokio::spawn(put_until(writer, is_listed.clone()));
    let start = Instant::now();
    let listed = list(&reader).await?;
    let time = start.elapsed();
    is_listed.cancel();
    let (puts, longest) = puts.await??;
    ensure!(listed == keys as usize, "the list has {listed} of {keys} keys");
    println!("| {keys} | {time:.2?} | {:.2?} | {puts} | {longest:.1?} |", time / keys.max(1));
    cluster.shutdown().await;
    Ok(())
}

/// Reads all pages, and returns the number of keys.
async fn list(connection: &Connection) -> anyhow::Result<usize> {
    let (mut listing, mut keys) = (Listing::of("key/"), 0);
    loop {
        let Outcome::Listed(page) = connection.propose(&anonymous(listing.clone().into())).await?
        else {
            bail!("the answer is no page");
        };
        keys += page.entries.len();
        listing.after = page.continues_after().cloned();
        if listing.after.is_none() {
            return Ok(keys);
        }
    }
}

/// Puts one key after another. Returns the number of puts, and the time of the longest.
async fn put_until(
    connection: Connection,
    end: CancellationToken,
) -> anyhow::Result<(u64, Duration)> {
    let (mut puts, mut longest) = (0, Duration::ZERO);
    while !end.is_cancelled() {
        let start = Instant::now();
        connection.propose(&anonymous(Operation::put(&format!("other/{puts}"), VALUE))).await?;
        (puts, longest) = (puts + 1, longest.max(start.elapsed()));
    }
    Ok((puts, longest))
}

/// The replica numbers such a command itself.
fn anonymous(operation: Operation) -> Command {
    Command { request: RequestId::anonymous(ReplicaId(0), 0), operation }
}
