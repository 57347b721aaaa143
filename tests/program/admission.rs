//! The rules for replica processes in a cluster: the other replicas reject a process that lost its
//! data and one with a different configuration.

use std::net::TcpStream;
use std::time::Duration;

use tonic::{Code, Status};

use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::RUNTIME;
use crate::support::processes::{Process, config};
use epaxos_testkit::ports::Ports;
use epaxos_testkit::waiting::wait_for;
use epaxos_testkit::wire::kv_client::KvClient;
use epaxos_testkit::wire::{GetRequest, PutRequest};

impl ProcessCluster {
    fn start_in_memory(&self, replicas: impl IntoIterator<Item = usize>) -> Vec<Process> {
        replicas.into_iter().map(|id| Process::listening(id, &self.config)).collect()
    }

    /// Starts a cluster, and waits until all other replicas know the incarnation of `known`.
    fn start_all_with_known(&self, replicas: usize, known: usize) -> Vec<Process> {
        let others = (0..replicas).filter(|id| *id != known);
        let mut all = self.start_in_memory(others.clone());
        let process = Process::start_with(&[], known, &self.config, &["-v".as_ref()]);
        others.for_each(|id| {
            process.wait_for_line(&format!("the link from R{known} to R{id} is up"));
        });
        all.insert(known, process);
        all
    }

    fn kv_client(&self, replica: usize) -> Result<KvClient<tonic::transport::Channel>, Status> {
        let endpoint = format!("http://{}", self.ports.endpoints()[replica]);
        let connected = RUNTIME.block_on(KvClient::connect(endpoint));
        connected.map_err(|error| Status::unavailable(error.to_string()))
    }

    /// Tries to write once, with a deadline.
    fn put(&self, replica: usize, key: &str, value: &str) -> Result<(), Status> {
        let mut client = self.kv_client(replica)?;
        let (key, value) = (key.to_owned(), value.into());
        let put = client.put(PutRequest { key, value, ..PutRequest::default() });
        let put = async { tokio::time::timeout(Duration::from_secs(5), put).await };
        match RUNTIME.block_on(put) {
            Ok(answer) => answer.map(drop),
            Err(_) => Err(Status::deadline_exceeded("no answer")),
        }
    }

    /// Repeats a write until it succeeds.
    fn put_until_accepted(&self, replica: usize, key: &str, value: &str) {
        wait_for("a put", || self.put(replica, key, value).ok());
    }

    fn get(&self, replica: usize, key: &str) -> Option<Vec<u8>> {
        let mut client = self.kv_client(replica).expect("the replica listens");
        let get = client.get(GetRequest { key: key.to_owned(), ..GetRequest::default() });
        match RUNTIME.block_on(get) {
            Ok(answer) => Some(answer.into_inner().value),
            Err(status) if status.code() == Code::NotFound => None,
            Err(status) => panic!("{status:?}"),
        }
    }
}

/// The reason why the other replicas reject R2 after its restart.
const AMNESIA: &str = "R2 came back without its data; it could contradict its own votes. Start it with \
                       its own data directory (--data), or replace it: start it with --join and an empty \
                       directory, and run 'epaxos-tui members replace R2'.";

/// Kills R2 of a cluster and starts it again. The new process must exit, and the other replicas
/// must continue.
fn kill_and_restart(replicas: usize) {
    let test = ProcessCluster::stopped(replicas);
    let mut all = test.start_all_with_known(replicas, 2);
    test.put_until_accepted(2, "x", "1");
    all[2].kill();
    all[2] = test.start_in_memory([2]).remove(0);
    // R2 rejects clients with the reason.
    let status = wait_for("a rejection", || {
        let status = test.put(2, "x", "2").err()?;
        (status.message() == AMNESIA).then_some(status)
    });
    assert_eq!(status.code(), Code::Unavailable);
    assert_eq!(all[2].wait_for_end().code(), Some(1));
    all[2].wait_for_line(&format!("epaxos-tui: {AMNESIA}"));
    // R2 and each replica that rejects it print the reason once.
    let others: Vec<_> = (0..replicas).filter(|id| *id != 2).collect();
    let lines: Vec<_> = others.iter().map(|id| format!("R{id} rejects R2: {AMNESIA}\n")).collect();
    let stderr = all[2].stderr();
    assert!(lines.iter().filter(|line| stderr.contains(*line)).count() > replicas / 2, "{stderr}");
    for (id, line) in others.iter().zip(&lines) {
        all[*id].wait_for_line(line);
        assert_eq!(all[*id].stderr().matches(AMNESIA).count(), 1, "{}", all[*id].stderr());
    }
    // The other replicas continue without R2.
    for id in others {
        test.put_until_accepted(id, "y", "3");
        assert_eq!(test.get(id, "x").as_deref(), Some(&b"1"[..]), "the first write is still there");
    }
}

#[test]
#[ignore = "long"]
fn long_one_of_five_replicas_without_its_data_is_rejected() {
    kill_and_restart(5);
}

#[test]
#[ignore = "long"]
fn long_one_of_three_replicas_without_its_data_is_rejected() {
    kill_and_restart(3);
}

#[test]
fn a_whole_cluster_can_restart() {
    let test = ProcessCluster::stopped(3);
    let mut all = test.start_in_memory(0..3);
    test.put_until_accepted(1, "x", "1");
    all.iter_mut().for_each(Process::kill);
    let mut all = test.start_in_memory(0..3);
    for id in 0..3 {
        test.put_until_accepted(id, "y", "2");
        assert_eq!(test.get(id, "x"), None, "the new processes have no data");
    }
    assert!(all.iter_mut().all(Process::is_running));
    assert!(all.iter().all(|process| !process.stderr().contains("rejects")));
}

#[test]
fn a_whole_cluster_can_restart_while_old_processes_still_run() {
    let test = ProcessCluster::stopped(5);
    let mut old = test.start_all_with_known(5, 0);
    test.put_until_accepted(0, "x", "1");
    old[..3].iter_mut().for_each(Process::kill);
    let mut new = test.start_in_memory([0]);
    new[0].wait_for_line("R3 rejects R0: R0 came back without its data");
    new[0].wait_for_line("R4 rejects R0: R0 came back without its data");
    assert!(test.put(0, "x", "2").is_err());
    old[3..].iter_mut().for_each(Process::kill);
    new.extend(test.start_in_memory(1..5));
    new[0].wait_for_line("R3 accepts R0");
    for id in 0..5 {
        test.put_until_accepted(id, "y", "3");
    }
    assert!(new.iter_mut().all(Process::is_running));
}

#[test]
fn a_replica_may_start_later_than_the_others() {
    let test = ProcessCluster::stopped(3);
    let mut all = test.start_in_memory(0..2);
    test.put_until_accepted(0, "x", "1");
    all.extend(test.start_in_memory([2]));
    test.put_until_accepted(2, "y", "2");
    assert_eq!(test.get(2, "x").as_deref(), Some(&b"1"[..]));
    assert!(all.iter().all(|process| !process.stderr().contains("rejects")));
}

#[test]
#[ignore = "long"]
fn long_a_replica_configured_for_five_is_rejected_by_three() {
    let test = ProcessCluster::stopped(5);
    let endpoints = test.ports.endpoints();
    let three = config(test.folder.path(), "three.json", &endpoints[..3]);
    let all = [0, 1].map(|id| Process::listening(id, &three));
    let mut five = Process::listening(2, &test.config);
    let reason = |id: usize| {
        format!(
            "R{id} rejects R2: the configuration of R2 lists 5 replicas, and that of R{id} lists 3; \
             start all replicas with the same configuration"
        )
    };
    assert_eq!(five.wait_for_end().code(), Some(1));
    for (id, replica) in all.iter().enumerate() {
        five.wait_for_line(&reason(id));
        replica.wait_for_line(&reason(id));
    }
    test.put_until_accepted(0, "x", "1");
}

#[test]
#[ignore = "long"]
fn long_a_replica_with_different_endpoints_is_rejected_and_exits() {
    let test = ProcessCluster::stopped(5);
    let mut endpoints = test.ports.endpoints();
    let unused = Ports::reserve(1);
    let elsewhere = unused.endpoints().remove(0);
    let right = std::mem::replace(&mut endpoints[1], elsewhere.clone());
    let wrong = config(test.folder.path(), "wrong.json", &endpoints);
    let all = test.start_in_memory([0, 1, 3, 4]);
    let mut other = Process::listening(2, &wrong);
    assert_eq!(other.wait_for_end().code(), Some(1));
    let reason = format!(
        "R0 rejects R2: the configuration of R2 has R1 at {elsewhere}, and that of R0 has it at \
         {right}; start all replicas with the same configuration"
    );
    other.wait_for_line(&reason);
    all[0].wait_for_line(&reason);
    test.put_until_accepted(0, "x", "1");
}

/// The same, but too few replicas reject R2, so it does not exit. It still serves no clients.
#[test]
fn a_replica_accepted_by_too_few_serves_no_clients() {
    let test = ProcessCluster::stopped(3);
    let mut endpoints = test.ports.endpoints();
    let unused = Ports::reserve(1);
    endpoints[1] = unused.endpoints().remove(0);
    let wrong = config(test.folder.path(), "wrong.json", &endpoints);
    let all = test.start_in_memory([0, 1]);
    let mut other = Process::listening(2, &wrong);
    let status = wait_for("a rejection", || {
        let status = test.put(2, "x", "2").err()?;
        status.message().contains("the configuration of R2 has R1 at").then_some(status)
    });
    assert_eq!(status.code(), Code::Unavailable);
    assert!(other.is_running());
    test.put_until_accepted(0, "x", "1");
    drop(all);
}

#[test]
#[ignore = "long"]
fn long_a_second_process_for_the_same_replica_is_rejected() {
    let test = ProcessCluster::stopped(3);
    let mut all = test.start_in_memory(0..3);
    test.put_until_accepted(0, "x", "1");
    // On the same machine, the port is in use.
    let mut second = Process::start(&[], 0, &test.config);
    assert_eq!(second.wait_for_end().code(), Some(1));
    second.wait_for_line("the port is in use");
    // On another machine, the process has its own endpoint and therefore a different configuration.
    let mut endpoints = test.ports.endpoints();
    let own = Ports::reserve(1);
    endpoints[0] = own.endpoints().remove(0);
    let elsewhere = config(test.folder.path(), "elsewhere.json", &endpoints);
    let mut second = Process::listening(0, &elsewhere);
    assert_eq!(second.wait_for_end().code(), Some(1));
    all[1].wait_for_line("R1 rejects R0: the configuration of R0 has R0 at ");
    second.wait_for_line("R1 rejects R0: the configuration of R0 has R0 at ");
    test.put_until_accepted(0, "x", "2");
    assert!(all.iter_mut().all(Process::is_running));
}

/// After a restart of the whole cluster, R0 numbers anonymous requests with new numbers. Otherwise
/// the other replicas could confuse them with requests of the old process.
#[test]
fn anonymous_requests_have_new_numbers_after_a_restart() {
    use epaxos_observe::control::request::Report;
    use epaxos_observe::events::cluster_event::{ClusterEvent, StepInput};
    use epaxos_protocol::terms::id::ReplicaId;
    use epaxos_server::ClusterOptions;
    use epaxos_server::replica::standalone::Standalone;

    let test = ProcessCluster::stopped(3);
    let options =
        ClusterOptions { endpoints: Some(test.ports.endpoints()), ..ClusterOptions::embedded(3) };
    let mut numbers = Vec::new();
    for _ in 0..2 {
        let (reports, mut events) = tokio::sync::mpsc::unbounded_channel();
        let handle = RUNTIME.handle();
        let start = |id, subscriber| {
            Standalone::start(&options, ReplicaId(id), subscriber, handle).unwrap()
        };
        let all = [start(0, Some(reports.into())), start(1, None), start(2, None)];
        test.put_until_accepted(0, "x", "1");
        test.put_until_accepted(0, "x", "2");
        let mut current = Vec::new();
        while let Ok(report) = events.try_recv() {
            if let Report::Event(ClusterEvent::Step(step)) = report
                && let StepInput::Propose(commands) = &step.input
            {
                current.extend(commands.iter().map(|command| command.request.number));
            }
        }
        assert!(
            current.len() >= 2 && current.is_sorted_by(|one, next| *one + 1 == *next),
            "{current:?}"
        );
        numbers.push(current);
        for replica in &all {
            RUNTIME.block_on(replica.shutdown());
        }
        // While another test starts a process, that child has a copy of each listener.
        for endpoint in test.ports.endpoints() {
            wait_for("the port is closed", || TcpStream::connect(&endpoint).err());
        }
    }
    assert!(numbers[1].iter().all(|number| !numbers[0].contains(number)), "{numbers:?}");
    assert!(numbers.iter().flatten().all(|number| *number > 1000), "{numbers:?}");
}
