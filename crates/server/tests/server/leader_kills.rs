//! Clients get correct answers while 200 leaders of live clusters crash under load, each in a known
//! phase of an instance. No acknowledged write is lost, each request has one answer or one error
//! that allows a repetition, and the replicas agree at the end.

mod observer;
mod writers;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::network::filter::Filter;
use epaxos_observe::network::links::LinkId;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::MessageKind;
use epaxos_server::ClusterOptions;
use epaxos_server::live::embedded::EmbeddedCluster;
use epaxos_server::replica::driver::UserOperation;
use futures::future::join_all;
use observer::{Observer, Phase};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use writers::{ClientResults, Reader, WriteRequest};

use epaxos_testkit::live::start_embedded;

const REPLICAS: usize = 5;
const KILLS: u64 = 200;

/// The number of clusters that share the kills. Each one spends most of its time waiting for a
/// recovery.
const CLUSTERS: u64 = 8;

/// The maximum time to wait for an expected event. It is generous, since speed does not matter
/// here.
const TIMEOUT: Duration = Duration::from_mins(1);

/// One kill, with random parameters derived from its number.
#[derive(Debug)]
struct Kill {
    number: u64,
    leader: ReplicaId,
    phase: Phase,
    /// If true, the gates hold the leader's messages of this phase; otherwise, the replies to them.
    hold_requests: bool,
    /// If true, the held messages are lost in the crash; otherwise, they arrive late.
    lost: bool,
    /// If true, the leader restarts before another replica can recover the instance.
    early_restart: bool,
}

impl Kill {
    fn random(number: u64) -> Self {
        let mut rng = fastrand::Rng::with_seed(number);
        Self {
            number,
            leader: ReplicaId(rng.u8(..5)),
            phase: rng.choice(Phase::ALL).expect("the list is not empty"),
            hold_requests: rng.bool(),
            lost: rng.bool(),
            early_restart: rng.u8(..4) == 0,
        }
    }

    /// Returns the replica that follows the leader after this many places in the ring.
    fn after_leader(&self, places: u8) -> ReplicaId {
        ReplicaId((self.leader.0 + places) % 5)
    }

    /// Returns the rules that keep the instance in the phase.
    fn holds(&self) -> Vec<Filter> {
        let any = Filter::default();
        let sent = |kind| Filter { kind: Some(kind), from: Some(self.leader), ..any };
        let received = |kind| Filter { kind: Some(kind), to: Some(self.leader), ..any };
        match self.phase {
            Phase::Recorded if self.hold_requests => vec![sent(MessageKind::PreAccept)],
            Phase::Recorded => vec![received(MessageKind::PreAcceptReply)],
            // Only the reply of the first acceptor reaches the leader.
            Phase::Replied => (2..5)
                .map(|places| Filter {
                    from: Some(self.after_leader(places)),
                    ..received(MessageKind::PreAcceptReply)
                })
                .collect(),
            Phase::Voted => vec![
                received(MessageKind::Commit),
                if self.hold_requests {
                    sent(MessageKind::Accept)
                } else {
                    received(MessageKind::AcceptReply)
                },
            ],
            Phase::Committed => vec![received(MessageKind::Commit), sent(MessageKind::Commit)],
            Phase::Executed if self.hold_requests => vec![sent(MessageKind::Commit)],
            Phase::Executed => vec![],
        }
    }

    /// Returns the leader of a conflicting command that must be proposed first, if the phase needs
    /// one. For the slow path, this is a replica that the leader asks and that does not ask the
    /// leader, so its reply differs. For a commit without execution, it is a replica that asks the
    /// leader; the leader never receives its decision.
    fn conflict_leader(&self) -> Option<ReplicaId> {
        match self.phase {
            Phase::Voted => Some(self.after_leader(1)),
            Phase::Committed => Some(self.after_leader(4)),
            Phase::Recorded | Phase::Replied | Phase::Executed => None,
        }
    }
}

/// The results of the kills.
#[derive(Debug, Default)]
struct Tally {
    /// The number of leaders that crashed in each phase.
    phases: BTreeMap<Phase, u64>,
    /// The number of leaders that crashed in another phase than intended.
    missed: u64,
    results: ClientResults,
}

/// A cluster, its observer, and the results of its clients.
struct TestCluster {
    cluster: Arc<EmbeddedCluster>,
    observer: Observer,
    results: ClientResults,
}

impl TestCluster {
    async fn set_conditions(&self, conditions: &NetworkConditions) {
        let calls = ReplicaId::all(REPLICAS).map(|id| {
            self.cluster.control(id, UserOperation::SetConditions(conditions.clone().into()))
        });
        join_all(calls).await.into_iter().collect::<Result<(), _>>().expect("all replicas run");
    }

    /// Executes one kill. Returns the phase in which the leader crashed.
    async fn kill(&mut self, kill: &Kill) -> Option<Phase> {
        let key = match kill.conflict_leader() {
            Some(_) => format!("conflicting-{}", kill.number),
            None => format!("free-{}", kill.number),
        };
        let conditions = NetworkConditions { holds: kill.holds(), ..NetworkConditions::default() };
        self.set_conditions(&conditions).await;
        if let Some(leader) = kill.conflict_leader() {
            let write = WriteRequest::put(&format!("conflict-{}", kill.number), 0, &key, "before");
            writers::repeat_until_written(&self.cluster, leader, &write, &mut self.results).await;
        }

        let write = WriteRequest::put(&format!("target-{}", kill.number), 0, &key, "after");
        self.observer.set_target(kill.leader, &write.request);
        let (endpoint, copy) = (self.cluster.endpoint(kill.leader).to_owned(), write.clone());
        let call = tokio::spawn(async move { writers::propose(&endpoint, &copy).await });
        let target = kill.phase;
        // If other replicas decide the instance first, its leader never reaches the phase.
        let reached = |observer: &Observer| {
            observer.phase().is_some_and(|phase| phase >= target) || observer.is_decided_by_others()
        };
        self.observer.wait_until(reached).await;
        self.cluster.control(kill.leader, UserOperation::Crash).await.expect("the leader is up");
        self.observer.wait_until(Observer::is_killed).await;
        let phase = self.observer.phase();

        // The call has ended: with an answer if the leader could execute the command, otherwise
        // with an error.
        let answer = call.await.expect("no client panics");
        match &answer {
            Ok(()) => assert_eq!(phase, Some(Phase::Executed), "answered too early: {kill:?}"),
            Err(status) => {
                writers::check_down(status);
                assert_eq!(status.message(), format!("{} is down", kill.leader), "{kill:?}");
            }
        }
        self.results.count(&answer);

        if kill.lost {
            // The released messages meet cut links.
            let is_from_leader = |link: &LinkId| link.from == kill.leader;
            let cuts = LinkId::all(REPLICAS).filter(is_from_leader).collect();
            self.set_conditions(&NetworkConditions { cuts, ..NetworkConditions::default() }).await;
        }
        self.set_conditions(&NetworkConditions::default()).await;
        if !kill.early_restart {
            self.observer.wait_until(Observer::is_finished_by_others).await;
        }
        self.cluster.control(kill.leader, UserOperation::Restart).await.expect("it is down");
        // The client repeats the request at another replica, under the same name.
        if answer.is_err() {
            let other = kill.after_leader(2);
            writers::repeat_until_written(&self.cluster, other, &write, &mut self.results).await;
        } else {
            self.results.acknowledge(&write);
        }
        phase
    }

    /// Checks that every replica has all acknowledged writes, and that no property is violated.
    async fn check(mut self) -> ClientResults {
        let reads = ReplicaId::all(REPLICAS).map(async |replica| {
            let mut reader = Reader::connect(&self.cluster, replica).await;
            for (key, value) in &self.results.values {
                let read = reader.read(key).await;
                assert_eq!(read.as_deref(), Some(value.as_str()), "{key} at {replica}");
            }
            reader
        });
        let readers = join_all(reads).await;
        // Each read comes after all writes to its key. The events before the reads may still be in
        // the queue. The stores were equal at some time during these events, too.
        let have_reported = |observer: &Observer| {
            let last = |reader: &Reader| observer.has_executed(reader.replica, &reader.last());
            readers.iter().all(last)
        };
        self.observer.wait_until(have_reported).await;
        let count = self.results.acknowledged.len();
        self.observer.wait_until(Observer::stores_are_equal).await;
        for request in &self.results.acknowledged {
            for replica in ReplicaId::all(REPLICAS) {
                let executed = self.observer.has_executed(replica, request);
                assert!(executed, "{replica} has not executed {request}, one of {count}");
            }
        }
        self.cluster.shutdown().await;
        self.observer.finish();
        self.results
    }
}

/// Executes some of the kills on one cluster.
async fn play(kills: Vec<Kill>) -> Tally {
    let (reports, events) = mpsc::unbounded_channel();
    let seed = kills.first().map_or(0, |kill| kill.number);
    // The shortest possible delay: see `Timeouts::patient`.
    let recover_after = Some(Duration::from_millis(600));
    let options = ClusterOptions { recover_after, seed, ..ClusterOptions::embedded(REPLICAS) };
    let cluster = start_embedded(&options, Some(reports.into())).expect("free ports");
    let cluster = Arc::new(cluster);
    let observer = Observer::new(cluster.config().clone(), events);
    let results = ClientResults::default();
    let mut test_cluster = TestCluster { cluster: cluster.clone(), observer, results };

    let (end, ended) = watch::channel(false);
    let mut clients = JoinSet::new();
    for writer in 0..2 {
        clients.spawn(writers::run_caller(cluster.clone(), writer, ended.clone()));
    }
    clients.spawn(writers::run_streamer(cluster.clone(), ended.clone()));

    let mut tally = Tally::default();
    for kill in &kills {
        match test_cluster.kill(kill).await {
            Some(phase) if phase == kill.phase => *tally.phases.entry(phase).or_default() += 1,
            _ => tally.missed += 1,
        }
    }
    end.send(true).expect("the clients still run");
    while let Some(results) = clients.join_next().await {
        test_cluster.results.merge(results.expect("no client panics"));
    }
    tally.results = test_cluster.check().await;
    tally
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long"]
async fn long_acknowledged_writes_survive_leader_crashes_in_every_phase() {
    let mut clusters = JoinSet::new();
    for cluster in 0..CLUSTERS {
        let numbers = (0..KILLS).filter(|number| number % CLUSTERS == cluster);
        clusters.spawn(play(numbers.map(Kill::random).collect()));
    }
    let mut total = Tally::default();
    while let Some(tally) = clusters.join_next().await {
        let tally = tally.expect("no cluster panics");
        for (phase, count) in tally.phases {
            *total.phases.entry(phase).or_default() += count;
        }
        total.missed += tally.missed;
        total.results.merge(tally.results);
    }
    let Tally { phases, missed, results } = total;
    println!(
        "{phases:?}, {missed} in another phase; {} requests acknowledged, {} errors",
        results.acknowledged.len(),
        results.errors
    );
    assert_eq!(phases.values().sum::<u64>() + missed, KILLS);
    for phase in Phase::ALL {
        let count = phases.get(&phase).copied().unwrap_or(0);
        assert!(count >= KILLS / 10, "{count} leaders crashed in the phase {phase:?}: {phases:?}");
    }
    assert!(results.errors >= KILLS / 2, "expected more errors for clients: {}", results.errors);
}
