//! A lock with a fencing number: `cargo run --example lock localhost:9001 localhost:9002 localhost:9003`.
//!
//! Each holder gets a higher number than all earlier ones. The lock does not expire: if its holder dies,
//! delete `lock/holder`. A holder that was only slow can then do no harm, since its number is too low.

#![expect(clippy::disallowed_methods, reason = "the clock numbers the requests")]

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use tonic::transport::Endpoint;
use tonic::{Code, Status};

use self::wire::kv_client::KvClient;
use self::wire::operation::Kind;
use self::wire::{Condition, Get, Operation, Put, Transaction, TxnRequest, TxnResponse};

/// The code that tonic generates from `proto/epaxos/v1`.
mod wire {
    #![allow(dead_code, missing_docs, clippy::all, clippy::pedantic)]
    tonic::include_proto!("epaxos.v1");
}

const HOLDER: &str = "lock/holder";
const FENCE: &str = "lock/fence";
const PAUSE: Duration = Duration::from_millis(20);

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let addresses: Vec<_> = std::env::args().skip(1).collect();
    anyhow::ensure!(!addresses.is_empty(), "usage: lock HOST:PORT...");
    println!("{}", work(&addresses).await?);
    Ok(())
}

/// Takes the lock, writes a report under its protection, and releases it. Returns the fencing number.
pub async fn work(addresses: &[String]) -> anyhow::Result<u64> {
    let replicas = addresses.iter().map(|address| Endpoint::new(format!("http://{address}")));
    let mut client = Client {
        replicas: replicas.collect::<Result<_, _>>()?,
        name: format!("worker-{:x}", fastrand::u64(..)),
        number: 0,
    };
    let fence = client.acquire().await?;
    let is_mine = vec![equals(FENCE, Some(&fence.to_string()))];
    let write = put("report", &format!("written under {fence}"));
    let written = client.txn(is_mine.clone(), vec![write], vec![]).await?;
    anyhow::ensure!(written.succeeded, "another client has taken the lock");
    let release = Operation { kind: Some(Kind::Delete(wire::Delete { key: HOLDER.into() })) };
    client.txn(is_mine, vec![release], vec![]).await?;
    Ok(fence)
}

struct Client {
    replicas: Vec<Endpoint>,
    name: String,
    number: u64,
}

impl Client {
    /// Waits for the lock, and returns its fencing number.
    async fn acquire(&mut self) -> anyhow::Result<u64> {
        let mut last: Option<String> = None;
        loop {
            let fence = last.as_deref().map_or(Ok(0), str::parse::<u64>)? + 1;
            let is_free = vec![equals(HOLDER, None), equals(FENCE, last.as_deref())];
            let take = vec![put(HOLDER, &self.name), put(FENCE, &fence.to_string())];
            let read = Operation { kind: Some(Kind::Get(Get { key: FENCE.into() })) };
            let answer = self.txn(is_free, take, vec![read]).await?;
            if answer.succeeded {
                return Ok(fence);
            }
            last = answer.reads[0].value.clone().map(String::from_utf8).transpose()?;
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Executes a transaction at most once: all attempts have the same name and number.
    async fn txn(
        &mut self,
        conditions: Vec<Condition>,
        success: Vec<Operation>,
        failure: Vec<Operation>,
    ) -> anyhow::Result<TxnResponse> {
        let now = SystemTime::now().duration_since(UNIX_EPOCH)?.as_micros().try_into()?;
        self.number = (self.number + 1).max(now);
        let transaction = Some(Transaction { conditions, success, failure });
        let mut request = TxnRequest { transaction, identity: self.name.clone(), number: None };
        // Whether an earlier attempt may have taken effect, or may still do so.
        let mut is_open = false;
        loop {
            request.number = Some(self.number);
            let limit = Duration::from_secs(2);
            let replica = self.replicas[0].clone().connect_timeout(limit).timeout(limit);
            // A replica that cannot be reached has received nothing.
            if let Ok(mut client) = KvClient::connect(replica).await {
                let status = match client.txn(request.clone()).await {
                    Ok(answer) => return Ok(answer.into_inner()),
                    Err(status) => status,
                };
                match next_number(&status) {
                    _ if may_pass(status.code()) => is_open = true,
                    Some(higher) if !is_open => self.number = higher,
                    _ if is_open && status.code() == Code::ResourceExhausted => {}
                    _ => return Err(status.into()),
                }
            }
            self.replicas.rotate_left(1);
            tokio::time::sleep(PAUSE).await;
        }
    }
}

/// Returns whether another replica may answer. tonic reports a broken connection as unknown, and its own
/// time limit as cancelled.
fn may_pass(code: Code) -> bool {
    matches!(code, Code::Unavailable | Code::DeadlineExceeded | Code::Unknown | Code::Cancelled)
}

/// Returns the number that a replica has proposed, if that of the request was too low.
fn next_number(status: &Status) -> Option<u64> {
    status.metadata().get("epaxos-next-number")?.to_str().ok()?.parse().ok()
}

fn equals(key: &str, value: Option<&str>) -> Condition {
    Condition { key: key.into(), value: value.map(Vec::from), differs: false }
}

fn put(key: &str, value: &str) -> Operation {
    Operation { kind: Some(Kind::Put(Put { key: key.into(), value: value.into() })) }
}
