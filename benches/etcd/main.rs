//! Compares three replicas on disk with three members of etcd on the same disk, with three replicas in
//! memory, and with the bare gRPC stream. Each round measures all of them in turn. A second table shows how long
//! clients wait after a failure. The argument `failover` selects only that one. Needs `etcd` in the `PATH`.

mod failover;

use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context, ensure};
use serde_json::Value;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};
use tonic::Request;
use tonic::client::Grpc;
use tonic::transport::Channel;
use tonic_prost::ProstCodec;

const ROUNDS: usize = 3;
const WARM_UP: Duration = Duration::from_secs(1);
const DURATION: Duration = Duration::from_secs(4);

/// The connections, keys and values are the defaults of `epaxos-tui bench`.
const CONNECTIONS: usize = 6;
const KEYS: usize = 10_000;
const VALUE: [u8; 16] = [b'v'; 16];

fn main() -> anyhow::Result<()> {
    if let Err(error) = Command::new("etcd").arg("--version").output() {
        eprintln!("skipped the comparison, because etcd does not start: {error}");
        return Ok(());
    }
    if !std::env::args().any(|argument| argument == "failover") {
        throughput()?;
    }
    failover::compare()
}

fn throughput() -> anyhow::Result<()> {
    println!("Writes per second, median of {ROUNDS} rounds\n");
    println!("| in flight | etcd | on disk, unary calls | on disk | in memory | bare stream |");
    println!("|---:|---:|---:|---:|---:|---:|");
    for in_flight in [1, 100, 5000] {
        let mut rounds = (0..ROUNDS).map(|_| round(in_flight)).collect::<Result<Vec<_>, _>>()?;
        print!("| {in_flight} |");
        for column in 0..rounds[0].len() {
            rounds.sort_by(|one, other| one[column].total_cmp(&other[column]));
            print!(" {:.0} |", rounds[ROUNDS / 2][column]);
        }
        println!();
    }
    println!();
    Ok(())
}

/// Returns the writes per second for each column of the table.
fn round(in_flight: usize) -> anyhow::Result<[f64; 5]> {
    // The temporary folder of the system may be in memory.
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR"))?;
    let etcd =
        tokio::runtime::Runtime::new()?.block_on(Etcd::start(folder.path())?.measure(in_flight))?;
    let bench = |options: &[&str]| -> anyhow::Result<Value> {
        let output = Command::new(env!("CARGO_BIN_EXE_epaxos-tui"))
            .current_dir(folder.path())
            .args(["bench", "--json", "--rounds=1", &format!("--in-flight={in_flight}")])
            .args([format!("--warm-up={WARM_UP:?}"), format!("--duration={DURATION:?}")])
            .args(options)
            .output()?;
        ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        Ok(serde_json::from_slice(&output.stdout)?)
    };
    let rate = |part: &Value| part["throughput"].as_f64().context("the report has no throughput");
    let unary = rate(&bench(&["--data=unary", "--call=unary"])?["measured"])?;
    let on_disk = rate(&bench(&["--data=stream"])?["measured"])?;
    let in_memory = bench(&["--compare-transport"])?;
    Ok([etcd, unary, on_disk, rate(&in_memory["measured"])?, rate(&in_memory["bare_stream"])?])
}

/// A cluster of etcd with default options. Dropping it kills the members.
struct Etcd {
    members: Vec<Child>,
    client_urls: Vec<String>,
}

impl Etcd {
    fn start(folder: &Path) -> anyhow::Result<Self> {
        let free = [(); 6].map(|()| TcpListener::bind("127.0.0.1:0"));
        let urls = free.into_iter().map(|port| Ok(format!("http://{}", port?.local_addr()?)));
        let mut peers = urls.collect::<anyhow::Result<Vec<_>>>()?;
        let mut etcd = Self { members: Vec::new(), client_urls: peers.split_off(3) };
        let all: Vec<_> = peers.iter().enumerate().map(|(id, url)| format!("{id}={url}")).collect();
        for (id, (peer, client)) in peers.iter().zip(&etcd.client_urls).enumerate() {
            let member = Command::new("etcd")
                .current_dir(folder)
                .args(["--name", &id.to_string(), "--initial-cluster", &all.join(",")])
                .args(["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer])
                .args(["--listen-client-urls", client, "--advertise-client-urls", client])
                .stderr(Stdio::null())
                .spawn()?;
            etcd.members.push(member);
        }
        Ok(etcd)
    }

    /// Returns the successful writes per second. etcd may reject some under load.
    async fn measure(self, in_flight: usize) -> anyhow::Result<f64> {
        let mut channels = Vec::new();
        for url in self.client_urls.iter().cycle().take(CONNECTIONS) {
            let channel = Channel::from_shared(url.clone())?.connect_lazy();
            let elected = async {
                while put(channel.clone(), 0).await.is_err() {
                    sleep(Duration::from_millis(100)).await;
                }
            };
            timeout(Duration::from_secs(30), elected).await.context("etcd accepts no writes")?;
            channels.push(channel);
        }
        let start = Instant::now() + WARM_UP;
        let client = |(channel, seed): (Channel, u64)| async move {
            let (mut keys, mut written) = (fastrand::Rng::with_seed(seed), 0);
            while Instant::now() < start + DURATION {
                let is_written = put(channel.clone(), keys.usize(..KEYS)).await.is_ok();
                written +=
                    u32::from(is_written && (start..start + DURATION).contains(&Instant::now()));
            }
            written
        };
        let clients: JoinSet<_> =
            channels.into_iter().cycle().zip(0..).take(in_flight).map(client).collect();
        let written: u32 = clients.join_all().await.into_iter().sum();
        Ok(f64::from(written) / DURATION.as_secs_f64())
    }
}

impl Drop for Etcd {
    fn drop(&mut self) {
        for member in &mut self.members {
            member.kill().and_then(|()| member.wait()).ok();
        }
    }
}

/// The required fields of `etcdserverpb.PutRequest`.
#[derive(prost::Message)]
struct EtcdPut {
    #[prost(string, tag = "1")]
    key: String,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
}

async fn put(channel: Channel, key: usize) -> anyhow::Result<()> {
    let request = Request::new(EtcdPut { key: format!("key-{key:08}"), value: VALUE.into() });
    let mut client = Grpc::new(channel);
    client.ready().await?;
    client.unary(request, "/etcdserverpb.KV/Put".parse()?, ProstCodec::<_, ()>::default()).await?;
    Ok(())
}
