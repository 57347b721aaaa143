use std::collections::{BTreeMap, VecDeque};

use super::*;
use crate::host::Restartable;
use crate::node::{Action, BatchLimits, Grouping, NodeOptions, OpenGate, Request};
use crate::replica::Options;
use crate::state::retention::Retention;
use crate::store::kv::Change;
use crate::terms::command::{ANSWER_BYTES_MAX, Key, Value};
use crate::terms::command::{Operation, PAGE_KEYS_MAX, RequestId, Transaction};
use crate::terms::id::ReplicaId;
use crate::terms::message::Envelope;

#[derive(Clone)]
struct Caller;

impl Requester for Caller {}

/// Three nodes with disks. The watches are at the last one.
#[derive(Clone)]
struct Cluster {
    nodes: Vec<Node<Caller>>,
    network: Vec<Envelope>,
    /// The number of journal entries of each node.
    entries: [u64; 3],
    is_disk_stalled: bool,
    is_cut_off: bool,
    now: Time,
}

const WATCHED: usize = 2;

impl Cluster {
    fn new() -> Self {
        let retention =
            Retention { gossip_every: 1, retain: 2, max_lag: 8, ..Retention::default() };
        let batch = BatchLimits { commands: 1000, bytes: 8 << 20 };
        let node = |id| {
            let options =
                Options { retention, journaled: true, observed: false, ..Options::textbook(id, 3) };
            let batching = NodeOptions { batch, server_mode: false, ..NodeOptions::default() };
            Node::new(Restartable::new(options), OpenGate::default(), batching)
        };
        Self {
            nodes: ReplicaId::all(3).map(node).collect(),
            network: Vec::new(),
            entries: [0; 3],
            is_disk_stalled: false,
            is_cut_off: false,
            now: Time(1),
        }
    }

    fn request(&mut self, at: usize, id: Option<RequestId>, operation: Operation) {
        self.nodes[at].request([Request { id, operation, client: Caller }], Grouping::Independent);
    }

    /// Executes operations as one batch.
    fn execute(&mut self, operations: impl IntoIterator<Item = Operation>) {
        for operation in operations {
            self.request(0, None, operation);
        }
        self.settle();
    }

    fn advance(&mut self, at: usize) {
        let node = &mut self.nodes[at];
        node.tick(self.now);
        if at != WATCHED || !self.is_disk_stalled {
            node.stored(self.entries[at]);
        }
        while node.advance(self.now) {}
        while let Some(action) = node.next_action() {
            match action {
                Action::Send(envelope) => self.network.push(envelope),
                Action::Store(_) => self.entries[at] += 1,
                _ => {}
            }
        }
    }

    fn deliver(&mut self, envelope: Envelope) {
        let ends = [envelope.id.sender.index(), envelope.to.index()];
        if !(self.is_cut_off && ends.contains(&WATCHED)) {
            self.nodes[ends[1]].receive(envelope);
        }
    }

    /// Delivers all messages, while no time passes.
    fn settle(&mut self) {
        loop {
            // In the second round, the disks have written.
            for at in [0, 1, 2, 0, 1, 2] {
                self.advance(at);
            }
            if self.network.is_empty() {
                return;
            }
            for envelope in std::mem::take(&mut self.network) {
                self.deliver(envelope);
            }
        }
    }

    fn wait(&mut self, seconds: u64) {
        for _ in 0..seconds {
            self.now.0 += 1_000_000;
            self.settle();
        }
    }

    fn watch(&mut self, prefix: &str) -> WatchId {
        self.nodes[WATCHED].watch(prefix).unwrap()
    }

    fn next(&mut self, id: WatchId) -> Option<WatchUpdate> {
        self.nodes[WATCHED].read_watched_page(self.now);
        (0..2).for_each(|_| self.advance(WATCHED));
        self.nodes[WATCHED].next_update(id).unwrap()
    }

    fn updates(&mut self, id: WatchId) -> Vec<WatchUpdate> {
        std::iter::from_fn(|| self.next(id)).collect()
    }

    fn contents(&self, prefix: &str) -> Contents {
        let all = self.nodes[WATCHED].host().replica().unwrap().machine().iter();
        let watched = all.filter(|(key, _)| key.starts_with(prefix));
        watched.map(|(key, value)| (key.clone(), value.clone())).collect()
    }
}

type Contents = BTreeMap<Key, Value>;

fn apply(copy: &mut Contents, update: WatchUpdate) {
    match update {
        WatchUpdate::Reset(_) => copy.clear(),
        WatchUpdate::State(entries) => {
            assert!(copy.keys().next_back() < Some(&entries[0].0), "a page has only later keys");
            copy.extend(entries);
        }
        WatchUpdate::Current => {}
        WatchUpdate::Changes(changes) => {
            for Change { key, value } in changes {
                match value {
                    Some(value) => drop(copy.insert(key, value)),
                    None => assert!(copy.remove(&key).is_some(), "{key} had a value"),
                }
            }
        }
    }
}

fn state(key: &str, value: &str) -> WatchUpdate {
    WatchUpdate::State(vec![(key.into(), value.as_bytes().into())])
}

fn changes(changes: &[(&str, Option<&str>)]) -> WatchUpdate {
    let change = |(key, value): &(&str, Option<&str>)| Change {
        key: (*key).into(),
        value: value.map(|it| it.as_bytes().into()),
    };
    WatchUpdate::Changes(changes.iter().map(change).collect())
}

fn together(operations: impl IntoIterator<Item = Operation>) -> Operation {
    Transaction::new(Vec::new(), operations.into_iter().collect(), Vec::new()).unwrap().into()
}

/// Returns a cluster with a watch of all keys that has received the empty state.
fn watched() -> (Cluster, WatchId) {
    let mut cluster = Cluster::new();
    let id = cluster.watch("");
    assert_eq!(cluster.updates(id), [WatchUpdate::Reset(ResetReason::Start), WatchUpdate::Current]);
    (cluster, id)
}

#[test]
fn the_state_of_a_prefix_comes_before_its_changes() {
    let mut cluster = Cluster::new();
    cluster.execute(["a", "b/1", "c"].map(|key| Operation::put(key, "1")));
    let id = cluster.watch("b/");
    let start = [WatchUpdate::Reset(ResetReason::Start), state("b/1", "1"), WatchUpdate::Current];
    assert_eq!(cluster.updates(id), start);
    let puts = ["a", "b/2"].map(|key| Operation::put(key, "2"));
    cluster.execute([together(puts), Operation::delete("b/1")]);
    assert_eq!(cluster.updates(id), [changes(&[("b/2", Some("2")), ("b/1", None)])]);
}

#[test]
fn commands_without_an_effect_cause_no_change() {
    let (mut cluster, id) = watched();
    for expected in [vec![changes(&[("x", Some("1"))])], Vec::new()] {
        cluster.request(1, Some(RequestId::named("ann", 1)), Operation::put("x", "1"));
        let swap = Transaction::swap("y".into(), Some(b"0"[..].into()), None);
        cluster.execute([swap.into(), Operation::delete("y"), Operation::get("x")]);
        assert_eq!(cluster.updates(id), expected);
    }
}

#[test]
fn pages_and_changes_wait_for_the_disk() {
    let (mut cluster, early) = watched();
    cluster.is_disk_stalled = true;
    cluster.execute([Operation::put("x", "1")]);
    assert_eq!(cluster.contents("").len(), 1);
    let late = cluster.watch("");
    assert_eq!(cluster.updates(early), []);
    assert_eq!(cluster.updates(late), [WatchUpdate::Reset(ResetReason::Start)]);
    cluster.is_disk_stalled = false;
    assert_eq!(cluster.updates(early), [changes(&[("x", Some("1"))])]);
    assert_eq!(cluster.updates(late), [state("x", "1"), WatchUpdate::Current]);
}

#[test]
fn a_watch_ends_with_the_service_of_its_replica() {
    let check = |expected: &str, end: fn(&mut Node<Caller>)| {
        let (mut cluster, id) = watched();
        cluster.is_disk_stalled = true;
        cluster.execute([Operation::put("x", "1")]);
        let node = &mut cluster.nodes[WATCHED];
        end(node);
        assert_eq!(node.next_update(id), Err(expected.into()));
        assert_eq!(node.watch(""), Err(WatchRefusal::Unavailable(expected.into())));
    };
    check("R2 is down", |node| node.crash(Time(1)));
    check("R2 is down", |node| node.panicked(Time(1), "a bug".to_owned()));
    check("no space", |node| node.disk_failed(Time(1), "no space".into()));
    check("a stranger", |node| node.set_rejection(Some("a stranger".into())));
    check("R2 is shutting down; ask another replica", |node| _ = node.leave());
}

#[test]
fn the_state_follows_a_snapshot() {
    let (mut cluster, id) = watched();
    cluster.is_cut_off = true;
    for number in 0..30 {
        cluster.execute([Operation::put("x", &number.to_string())]);
        cluster.wait(1);
    }
    cluster.is_cut_off = false;
    cluster.execute([Operation::put("x", "last")]);
    cluster.wait(20);
    let reset = WatchUpdate::Reset(ResetReason::Snapshot);
    assert_eq!(cluster.updates(id), [reset, state("x", "last"), WatchUpdate::Current]);
    cluster.execute([Operation::delete("x")]);
    assert_eq!(cluster.updates(id), [changes(&[("x", None)])]);
}

#[test]
fn a_slow_client_gets_the_state_again_and_a_fast_one_every_change() {
    let (mut cluster, fast) = watched();
    let slow = cluster.watch("");
    cluster.updates(slow);
    let value = "v".repeat(1 << 20);
    for _ in 0..20 {
        cluster.execute([Operation::put("x", &value)]);
        assert!(cluster.updates(fast) == [changes(&[("x", Some(&value))])]);
        assert!(
            cluster.nodes[WATCHED].watches.open[&slow].backlog <= BACKLOG_MAX + value.len() * 2
        );
    }
    let reset = WatchUpdate::Reset(ResetReason::SlowClient);
    assert!(cluster.updates(slow) == [reset, state("x", &value), WatchUpdate::Current]);
}

#[test]
fn only_a_transaction_that_fits_no_update_is_split() {
    let (mut cluster, id) = watched();
    let put = Operation::put("x", &"v".repeat(ANSWER_BYTES_MAX / 3));
    cluster.execute([1, 2, 4].map(|count| together(vec![put.clone(); count])));
    let count = |update| if let WatchUpdate::Changes(changes) = update { changes.len() } else { 0 };
    let counts: Vec<_> = cluster.updates(id).into_iter().map(count).collect();
    assert_eq!(counts, [1, 2, 1, 1, 2]);
}

#[test]
fn the_number_of_watches_is_limited() {
    let mut cluster = Cluster::new();
    let ids: Vec<_> = (0..WATCHES_MAX).map(|_| cluster.watch("")).collect();
    assert_eq!(cluster.nodes[WATCHED].watch(""), Err(WatchRefusal::TooMany));
    cluster.nodes[WATCHED].unwatch(ids[0]);
    cluster.watch("");
}

#[test]
fn a_watch_leaves_no_trace_in_the_replica() {
    let (mut plain, (mut cluster, id)) = (Cluster::new(), watched());
    for cluster in [&mut plain, &mut cluster] {
        cluster.execute([Operation::put("x", "1")]);
        cluster.wait(1);
    }
    let node = &mut cluster.nodes[WATCHED];
    assert!(node.host() == plain.nodes[WATCHED].host());
    assert_eq!(node.host().fingerprint(), plain.nodes[WATCHED].host().fingerprint());
    node.unwatch(id);
    assert!(node.restart_recording().is_none(), "the store has stopped recording");
}

#[test]
fn in_random_runs_the_copy_follows_the_store() {
    let key = |number: usize| format!("{}/{number:04}", ["in", "in", "out"][number % 3]);
    let keys = 4 * PAGE_KEYS_MAX;
    let mut filled = Cluster::new();
    filled.execute((0..keys).map(|number| Operation::put(&key(number), "0")));
    for seed in 0..12 {
        let (mut cluster, mut rng) = (filled.clone(), fastrand::Rng::with_seed(seed));
        let (id, mut copy) = (cluster.watch("in/"), Contents::new());
        // The contents that each key has had at the replica, from the one that the client has seen last.
        let mut histories: BTreeMap<Key, VecDeque<Option<Value>>> = BTreeMap::new();
        let hot: Vec<Key> = (0..keys).step_by(301).map(|number| key(number).into()).collect();
        for step in 0..600 {
            let mut write = || match &hot[rng.usize(..hot.len())] {
                key if rng.u8(..4) == 0 => Operation::delete(key),
                key => Operation::put(key, &step.to_string()),
            };
            let operation = if step % 3 == 0 { together([write(), write()]) } else { write() };
            match rng.u8(..40) {
                0 => cluster.next(id).into_iter().for_each(|update| apply(&mut copy, update)),
                1 => cluster.is_disk_stalled = rng.bool(),
                2..6 => cluster.request(rng.usize(..3), None, operation),
                _ if cluster.network.is_empty() || rng.bool() => cluster.advance(rng.usize(..3)),
                _ => {
                    let envelope = cluster.network.remove(rng.usize(..cluster.network.len()));
                    cluster.deliver(envelope);
                    cluster.now.0 += 1000;
                }
            }
            let store = cluster.nodes[WATCHED].host().replica().unwrap().machine();
            for key in &hot {
                let history = histories.entry(key.clone()).or_default();
                history.push_back(store.get(key).cloned());
                if let Some(seen) = copy.get(key) {
                    let age = history.iter().position(|it| it.as_ref() == Some(seen));
                    history.drain(..age.unwrap_or_else(|| panic!("seed {seed}: {key} went back")));
                }
            }
        }
        cluster.is_disk_stalled = false;
        cluster.wait(20);
        cluster.updates(id).into_iter().for_each(|update| apply(&mut copy, update));
        assert!(copy == cluster.contents("in/"), "seed {seed}");
    }
}
