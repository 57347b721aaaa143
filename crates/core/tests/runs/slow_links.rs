//! A replica behind a slow link fetches a snapshot, in virtual time.

use std::collections::BTreeMap;
use std::time::Duration;

use epaxos_protocol::replica::{Input, Options, Output, Replica};
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::command::{Command, Operation, RequestId, Value};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::Message;
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;

const MB: u64 = 1 << 20;
const VALUE_BYTES: u64 = 64 << 10;
const LATE: ReplicaId = ReplicaId(2);

/// Three replicas. All messages to the late one share one link, which carries 1 MB per second.
struct Network {
    replicas: Vec<Replica<Store>>,
    now: Time,
    agenda: BTreeMap<(Time, u64), (ReplicaId, Input)>,
    scheduled: u64,
    /// When the link has carried all its messages. `None` while the late replica is absent.
    link_free: Option<Time>,
    carried: u64,
    /// The number of further Commits to lose after the installation.
    losses: u64,
    writes: u64,
    /// The number of keys that the writes use in turn.
    keys: u64,
    value: Value,
}

impl Network {
    /// Fills a store with `megabytes`, and then starts the late replica for the first time.
    fn new(megabytes: u64, resumes_snapshots: bool) -> Self {
        let replica = |id| {
            let mut options =
                Options { resumes_snapshots, observed: false, ..Options::textbook(id, 3) };
            let retention = &mut options.retention;
            (retention.gossip_bytes, retention.retain_bytes, retention.max_lag_bytes) =
                (MB / 4, MB, 2 * MB);
            Replica::new(options, Store::default())
        };
        let mut network = Self {
            replicas: ReplicaId::all(3).map(replica).collect(),
            now: Time(0),
            agenda: BTreeMap::new(),
            scheduled: 0,
            link_free: None,
            carried: 0,
            losses: 0,
            writes: 0,
            keys: megabytes * MB / VALUE_BYTES,
            value: vec![b'v'; usize::try_from(VALUE_BYTES).unwrap()].into(),
        };
        network.report_unreachable(ReplicaSet::from_iter([LATE]));
        network.run(1, megabytes * MB);
        network.link_free = Some(network.now);
        network.report_unreachable(ReplicaSet::default());
        network
    }

    fn report_unreachable(&mut self, peers: ReplicaSet) {
        for id in ReplicaId::all(2) {
            self.schedule(self.now, id, Input::Unreachable(peers));
        }
    }

    fn schedule(&mut self, time: Time, at: ReplicaId, input: Input) {
        self.scheduled += 1;
        self.agenda.insert((time, self.scheduled), (at, input));
    }

    /// Lets `seconds` pass, while clients write `rate` bytes per second.
    fn run(&mut self, seconds: u64, rate: u64) {
        let count = seconds * rate / VALUE_BYTES;
        for index in 0..count {
            self.writes += 1;
            let at = ReplicaId(u8::from(self.writes.is_multiple_of(2)));
            let operation =
                Operation::Put(format!("k{}", self.writes % self.keys).into(), self.value.clone());
            let command = Command { request: RequestId::anonymous(at, self.writes), operation };
            let time = self.now + Duration::from_micros(index * seconds * 1_000_000 / count);
            self.schedule(time, at, Input::Propose(vec![command]));
        }
        let end = self.now + Duration::from_secs(seconds);
        while let Some((at, input)) = self.next_input(end) {
            let mut out = Vec::new();
            self.replicas[at.index()].step(self.now, input, &mut out);
            for output in out {
                let Output::Send { to, message, .. } = output else { continue };
                let is_fetched = to == LATE
                    && self.replicas[2].installed_snapshots() > 0
                    && matches!(message, Message::Commit(_))
                    && self.replicas[at.index()].durable().executed_by[1]
                        .contains(message.instance());
                if is_fetched && self.losses > 0 {
                    self.losses -= 1;
                    continue;
                }
                let mut arrival = self.now + Duration::from_micros(100);
                match &mut self.link_free {
                    None if to == LATE => continue,
                    Some(free) if to == LATE => {
                        self.carried += message.bytes();
                        arrival = arrival.max(*free)
                            + Duration::from_micros(message.bytes() * 1_000_000 / MB);
                        *free = arrival;
                    }
                    _ => {}
                }
                self.schedule(arrival, to, Input::Receive { from: at, message });
            }
        }
        self.now = end;
    }

    fn next_input(&mut self, end: Time) -> Option<(ReplicaId, Input)> {
        let arrival = self.agenda.first_entry().filter(|first| first.key().0 <= end);
        let timers = self.replicas.iter().filter_map(|it| Some((it.next_wake()?, it.id())));
        let limit = arrival.as_ref().map_or(end, |first| first.key().0);
        if let Some((due, id)) = timers.min().filter(|(due, _)| *due < limit) {
            self.now = self.now.max(due);
            return Some((id, Input::Wake));
        }
        self.now = limit;
        Some(arrival?.remove())
    }

    /// Whether the late replica serves clients, and is at most a few instances behind.
    fn has_caught_up(&self) -> bool {
        let [first, second, late] = &self.replicas[..] else { unreachable!() };
        late.missing().is_none()
            && late.executed() + 4 >= first.executed()
            && !(first.is_lagging(LATE) || second.is_lagging(LATE))
    }
}

#[test]
fn an_idle_store_crosses_a_slow_link_about_once() {
    let mut network = Network::new(8, true);
    network.run(14, 0);
    assert!(network.has_caught_up() && network.carried < 13 * MB, "{} bytes", network.carried);
    assert!(network.replicas[2].machine() == network.replicas[0].machine());

    let mut impatient = Network::new(8, false);
    impatient.run(60, 0);
    assert!(!impatient.has_caught_up(), "the link is too fast to show the difference");
}

#[test]
fn a_transfer_outlasts_many_times_the_writes_that_a_replica_may_lag() {
    let mut network = Network::new(40, true);
    network.run(120, MB / 3);
    assert!(network.has_caught_up(), "{:?}", network.replicas[2].snapshot_progress());
    assert_eq!(network.replicas[2].installed_snapshots(), 1);
    network.replicas.iter().for_each(Replica::check_invariants);
    let retained = network.replicas.iter().map(|it| it.retained().bytes);
    assert!(retained.max() < Some(4 * MB), "the sender truncates again");
}

#[test]
fn a_lost_decision_after_the_installation_costs_no_second_snapshot() {
    let mut network = Network { losses: 1, ..Network::new(40, true) };
    network.run(150, MB / 4);
    assert!(network.has_caught_up() && network.losses == 0);
    assert_eq!(network.replicas[2].installed_snapshots(), 1);
}

#[test]
fn the_sender_gives_up_a_transfer_that_is_slower_than_the_writes() {
    let mut network = Network::new(40, true);
    network.run(3, 0);
    network.run(30, 4 * MB);
    assert!(network.replicas.iter().all(|it| it.retained().bytes < 16 * MB));
}
