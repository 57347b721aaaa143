//! A replica with a full store refuses writes that let it grow, and serves all other requests.

use epaxos_protocol::terms::command::{
    Command, Listing, Operation, Outcome, RequestId, Transaction,
};
use epaxos_server::net::client::{CallError, Connection};
use futures::{StreamExt, stream};
use tonic::client::Grpc;
use tonic::transport::Endpoint;
use tonic::{Code, Request};
use tonic_prost::ProstCodec;

use crate::deployment::{get, metrics_address};
use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::Process;
use crate::support::processes::RUNTIME;
use epaxos_testkit::waiting::wait_for;
use rustix::process::Signal;

/// Room for ten values of [`put`], and not for eleven.
const QUOTA: &str = "1050000";

#[derive(prost::Message)]
struct PutRequest {
    #[prost(string, tag = "1")]
    key: String,
    #[prost(bytes, tag = "2")]
    value: Vec<u8>,
}

impl ProcessCluster {
    fn start_with_quota(&self, id: usize) -> Process {
        let options = ["--max-store-bytes", QUOTA, "--metrics-listen", "127.0.0.1:0"];
        Process::durable_with(id, &self.config, &self.data(), &options)
    }

    fn connect(&self) -> Connection {
        let _runtime = RUNTIME.enter();
        Connection::new(&self.ports.endpoints()[0], None).unwrap()
    }

    fn propose_numbered(&self, number: u64, operation: Operation) -> Result<Outcome, CallError> {
        RUNTIME.block_on(self.connect().propose(&command(number, operation)))
    }
}

fn command(number: u64, operation: Operation) -> Command {
    Command { request: RequestId::named("ann", number), operation }
}

fn put(key: u64) -> Operation {
    Operation::put(&key.to_string(), &"v".repeat(100_000))
}

fn metric(replica: &Process, name: &str) -> u64 {
    let (_, page) = get(&metrics_address(replica), "/metrics");
    let line = page.lines().find(|line| line.starts_with(name)).expect(name);
    line.rsplit(' ').next().unwrap().parse().unwrap()
}

#[track_caller]
fn assert_full<T: std::fmt::Debug>(result: &Result<T, CallError>) {
    let is_full = |why: &str| why.contains("the store of R0 has no room for a write");
    assert!(matches!(result, Err(CallError::Rejected(why)) if is_full(why)), "{result:?}");
}

#[test]
fn a_full_store_refuses_only_writes_that_let_it_grow() {
    let cluster = ProcessCluster::stopped(3);
    let [mut first, _second, _third] = [0, 1, 2].map(|id| cluster.start_with_quota(id));
    for key in 0..10 {
        assert_eq!(cluster.propose_numbered(key, put(key)), Ok(Outcome::Written));
    }
    assert_full(&cluster.propose_numbered(10, put(10)));
    assert_full(&cluster.propose_numbered(11, Operation::put("0", &"v".repeat(200_000))));
    let batch = [command(12, Operation::delete("1")), command(13, put(10))];
    assert_full(&RUNTIME.block_on(cluster.connect().propose_batch(&batch)));
    let status = RUNTIME.block_on(async {
        let address = format!("http://{}", cluster.ports.endpoints()[0]);
        let mut client = Grpc::new(Endpoint::new(address).unwrap().connect_lazy());
        client.ready().await.unwrap();
        let request = Request::new(PutRequest { key: "k".into(), value: vec![0; 100_000] });
        let (path, codec) = ("/epaxos.v1.Kv/Put".parse().unwrap(), ProstCodec::<_, ()>::default());
        client.unary(request, path, codec).await.unwrap_err()
    });
    assert_eq!(status.code(), Code::ResourceExhausted, "{status}");
    first.wait_for_line("of 1050000 bytes; delete keys, or raise --max-store-bytes");
    assert_eq!(metric(&first, "epaxos_quota_rejections_total"), 5);
    assert_eq!(metric(&first, "epaxos_store_max_bytes").to_string(), QUOTA);
    let bytes = metric(&first, "epaxos_store_bytes");
    assert_eq!(bytes, 10 * (1 + 100_000 + 192 + 320));
    assert_eq!(metric(&first, "epaxos_ready"), 1);

    first.signal(Signal::TERM);
    first.wait_for_end();
    let first = cluster.start_with_quota(0);
    let read = wait_for("an answer", || cluster.propose_numbered(14, Operation::get("1")).ok());
    assert!(matches!(read, Outcome::Found(_)), "the batch has no effect");
    assert_eq!(metric(&first, "epaxos_store_bytes"), bytes);
    assert_full(&cluster.propose_numbered(15, put(10)));
    assert_eq!(cluster.propose_numbered(16, put(2)), Ok(Outcome::Written), "the same size");
    assert_eq!(cluster.propose_numbered(17, Operation::delete("3")), Ok(Outcome::Written));
    assert_eq!(cluster.propose_numbered(18, put(10)), Ok(Outcome::Written));
    assert_eq!(cluster.propose_numbered(3, put(3)), Ok(Outcome::Written), "a repetition");
    assert_full(&cluster.propose_numbered(19, put(3)));
}

#[test]
fn a_full_store_refuses_a_transaction_if_either_branch_lets_it_grow() {
    let cluster = ProcessCluster::stopped(3);
    let _replicas = [0, 1, 2].map(|id| cluster.start_with_quota(id));
    for key in 0..10 {
        assert_eq!(cluster.propose_numbered(key, put(key)), Ok(Outcome::Written));
    }
    let transact = |number, then, otherwise| {
        let transaction = Transaction::new(Vec::new(), then, otherwise).unwrap();
        cluster.propose_numbered(number, transaction.into())
    };
    assert_full(&transact(10, vec![put(0), put(10)], Vec::new()));
    assert_full(&transact(11, vec![put(0)], vec![put(10)]));
    transact(12, vec![put(0), Operation::delete("1")], vec![put(2)]).unwrap();
    assert_full(&transact(13, vec![put(10), put(11)], Vec::new()));
    let first = transact(14, vec![put(10)], vec![put(11)]).unwrap();
    assert_eq!(transact(14, vec![put(10)], vec![put(11)]), Ok(first), "a repetition");
    cluster.propose_numbered(15, Listing::of("").into()).unwrap();
}

/// Without a majority, all admitted writes are in the backlog.
#[test]
fn a_stream_answers_all_admitted_writes_before_it_ends() {
    let cluster = ProcessCluster::stopped(3);
    let first = cluster.start_with_quota(0);
    let puts = stream::iter((0..11).map(|key| (key, put(key)))).chain(stream::pending());
    let answers = RUNTIME.block_on(cluster.connect().propose_stream(puts)).unwrap();
    first.wait_for_line("has no room for a write");
    assert_eq!(metric(&first, "epaxos_store_bytes"), 0);
    let _others = [1, 2].map(|id| cluster.start_with_quota(id));
    let mut answers: Vec<_> = RUNTIME.block_on(answers.collect());
    assert_full(&answers.pop().unwrap());
    let mut answers: Vec<_> = answers.into_iter().map(Result::unwrap).collect();
    answers.sort();
    assert_eq!(answers, (0..10).map(|key| (key, Outcome::Written)).collect::<Vec<_>>());
}

#[cfg(target_os = "linux")]
#[test]
fn the_default_follows_the_limits_of_the_process() {
    for resource in ["-v", "-d"] {
        let (cluster, script) =
            (ProcessCluster::stopped(3), format!("ulimit {resource} 2097152; exec \"$@\""));
        let options = ["--metrics-listen".as_ref(), "127.0.0.1:0".as_ref()];
        let replica =
            Process::start_with(&["sh", "-c", &script, "sh"], 0, &cluster.config, &options);
        // The machine may have a lower limit.
        assert!((1..=512 << 20).contains(&metric(&replica, "epaxos_store_max_bytes")));
    }
}

#[test]
fn deleted_keys_leave_the_whole_quota() {
    let cluster = ProcessCluster::stopped(3);
    let replicas = [0, 1, 2].map(|id| cluster.start_with_quota(id));
    for key in 0..3 {
        assert_eq!(cluster.propose_numbered(2 * key, put(key)), Ok(Outcome::Written));
        let delete = Operation::delete(&key.to_string());
        assert_eq!(cluster.propose_numbered(2 * key + 1, delete), Ok(Outcome::Written));
    }
    assert_eq!(metric(&replicas[0], "epaxos_store_bytes"), 0);
}
