use std::collections::{BTreeMap, VecDeque};

use super::*;
use crate::event::{Event, Reply};
use crate::replica::{Input, Options, StoredState};
use crate::state::retention::Retention;
use crate::terms::attributes::{Attributes, Dependencies};
use crate::terms::command::{
    Command, Key, Operation, Outcome, Payload, RequestId, StateMachine, Value,
};
use crate::terms::id::{Ballot, InstanceId};
use crate::terms::instance::Path;
use crate::terms::message::{
    Commit, Executed, MessageKind, PreAccept, Recover, SnapshotContent, SnapshotProgress, Truncated,
};
use crate::terms::quorum::ReplicaSet;

/// A key-value store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Values(BTreeMap<Key, Value>);

impl StateMachine for Values {
    fn apply(&mut self, operation: &Operation) -> Outcome {
        match operation {
            Operation::Put(key, value) => {
                self.0.insert(key.clone(), value.clone());
                Outcome::Written
            }
            Operation::Get(key) => {
                self.0.get(key).cloned().map_or(Outcome::NotFound, Outcome::Found)
            }
            Operation::Delete(key) => {
                self.0.remove(key);
                Outcome::Written
            }
            Operation::Transaction(it) => Outcome::Transacted(it.apply_to(self).into()),
            Operation::Sweep(_) => Outcome::Written,
            Operation::List(it) => {
                let entries = self.0.range::<Key, _>((it.start(), std::ops::Bound::Unbounded));
                Outcome::Listed(it.page(entries).into())
            }
        }
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        self.0.clone().into_iter().collect()
    }

    fn from_contents(contents: Vec<(Key, Value)>) -> Self {
        Self(contents.into_iter().collect())
    }
}

/// Replicas that truncate their logs early. Each step is stored in a journal, which must rebuild the
/// state of the replica.
struct Network {
    options: Options,
    replicas: Vec<Replica<Values>>,
    stored: Vec<StoredState<Values>>,
    now: Time,
    /// The replicas that receive nothing.
    cut: ReplicaSet,
    queue: VecDeque<(ReplicaId, ReplicaId, Message)>,
    replies: Vec<Reply>,
    events: Vec<Event>,
}

impl Network {
    /// Creates a cluster in which a part of a snapshot has at most `part_bytes` bytes.
    fn new(part_bytes: u64) -> Self {
        let retention = Retention {
            gossip_every: 1,
            retain: 2,
            max_lag: 8,
            retain_bytes: part_bytes,
            ..Retention::default()
        };
        let options = Options { retention, journaled: true, ..Options::textbook(ReplicaId(0), 3) };
        let new = |id| Replica::new(Options { id, ..options.clone() }, Values::default());
        Self {
            replicas: ReplicaId::all(3).map(new).collect(),
            stored: ReplicaId::all(3).map(|id| StoredState::new(id, 3)).collect(),
            options,
            now: Time(1),
            cut: ReplicaSet::default(),
            queue: VecDeque::new(),
            replies: Vec::new(),
            events: Vec::new(),
        }
    }

    fn step(&mut self, at: ReplicaId, input: Input) {
        let mut out = Vec::new();
        self.replicas[at.index()].step(self.now, input, &mut out);
        self.finish_step(at, out);
    }

    fn finish_step(&mut self, at: ReplicaId, out: Vec<Output>) {
        let replica = &mut self.replicas[at.index()];
        replica.check_invariants();
        let stored = &mut self.stored[at.index()];
        let options = Options { id: at, ..self.options.clone() };
        stored.apply(replica.take_journal_entry(), &options).expect("the entry is valid");
        assert!(stored.durable == *replica.durable(), "the journal of {at} rebuilds its log");
        assert!(stored.store == replica.clone().into_store(), "the journal rebuilds its store");
        for output in out {
            match output {
                Output::Send { to, message, .. } => self.queue.push_back((at, to, message)),
                Output::Reply(reply) => self.replies.push(reply),
                Output::Observe(event) => self.events.push(*event),
                Output::Deviate(_) => {}
            }
        }
    }

    /// Delivers the next message.
    fn deliver(&mut self) -> Option<MessageKind> {
        let (from, to, message) = self.queue.pop_front()?;
        let kind = message.kind();
        if !self.cut.contains(from) && !self.cut.contains(to) {
            self.step(to, Input::Receive { from, message });
        }
        Some(kind)
    }

    fn deliver_all(&mut self) {
        while self.deliver().is_some() {}
    }

    fn put(&mut self, at: u8, number: u64) {
        let operation = Operation::put(&format!("key-{}", number % 5), &number.to_string());
        let command = Command { request: RequestId::named("ann", number), operation };
        self.step(ReplicaId(at), Input::Propose(vec![command]));
        self.deliver_all();
    }

    /// Fires the next timer of a replica.
    fn wake(&mut self, at: ReplicaId) {
        let due = self.replicas[at.index()].next_wake().expect("the replica has a timer");
        self.now = self.now.max(due);
        self.step(at, Input::Wake);
    }

    /// Cuts R2 off until the others have truncated instances that it lacks, and lets it notice.
    fn make_r2_lag(&mut self) {
        self.put(2, 0);
        self.cut = ReplicaSet::from_iter([ReplicaId(2)]);
        (1..=40).for_each(|number| self.put(0, number));
        self.cut = ReplicaSet::default();
        assert!(self.replicas[0].is_lagging(ReplicaId(2)), "R0 has truncated without R2");
        self.step(ReplicaId(2), Input::Reconnect(ReplicaSet::from_iter([ReplicaId(0)])));
        self.deliver_all();
        assert!(self.replicas[2].missing().is_some());
    }

    /// Returns the value that R2 reads.
    fn read_at_r2(&mut self, key: &str, number: u64) -> Outcome {
        let command =
            Command { request: RequestId::named("bob", number), operation: Operation::get(key) };
        self.step(ReplicaId(2), Input::Propose(vec![command]));
        self.deliver_all();
        self.replies.pop().expect("R2 answers").outcome
    }

    fn check_caught_up(&mut self) {
        assert_eq!(self.replicas[2].missing(), None);
        assert_eq!(self.read_at_r2("key-0", 1), Outcome::Found(b"40"[..].into()));
        assert_eq!(self.replicas[2].machine(), self.replicas[0].machine());
    }
}

#[test]
fn a_lagging_replica_installs_a_snapshot_and_serves_again() {
    for part_bytes in [1, 300, 4 << 20] {
        let mut network = Network::new(part_bytes);
        network.make_r2_lag();
        network.wake(ReplicaId(2));
        network.deliver_all();
        assert_eq!(network.replicas[2].installed_snapshots(), 1);
        network.check_caught_up();
        let installed = |event: &Event| matches!(event, Event::SnapshotInstalled { .. });
        assert_eq!(network.events.iter().filter(|event| installed(event)).count(), 1);
    }
}

#[test]
fn a_repeated_request_has_no_effect_after_a_snapshot() {
    let mut network = Network::new(4 << 20);
    network.make_r2_lag();
    network.wake(ReplicaId(2));
    network.deliver_all();
    network.replies.clear();
    // The client repeats an older write of the same key.
    network.put(2, 35);
    assert_eq!(network.replies.pop().expect("R2 answers").outcome, Outcome::Written);
    network.check_caught_up();
}

#[test]
fn a_lost_part_is_requested_again() {
    let mut network = Network::new(1);
    network.make_r2_lag();
    network.wake(ReplicaId(2));
    let mut parts = 0;
    while let Some((.., message)) = network.queue.front() {
        parts += u32::from(message.kind() == MessageKind::SnapshotPart);
        if message.kind() == MessageKind::SnapshotPart && parts == 3 {
            network.queue.pop_front();
        } else {
            network.deliver();
        }
    }
    assert!(network.replicas[2].missing().is_some());
    network.wake(ReplicaId(2));
    let Some((.., Message::FetchSnapshot(request))) = network.queue.front() else {
        panic!("R2 repeats its request: {:?}", network.queue)
    };
    assert_eq!(request.part, 2, "the first two parts remain useful");
    network.deliver_all();
    network.check_caught_up();
}

#[test]
fn another_replica_sends_the_snapshot_if_the_first_one_is_down() {
    let mut network = Network::new(1);
    network.make_r2_lag();
    network.cut = ReplicaSet::from_iter([ReplicaId(0)]);
    network.wake(ReplicaId(2));
    network.deliver_all();
    assert!(network.replicas[2].missing().is_some());
    network.wake(ReplicaId(2));
    network.deliver_all();
    assert_eq!(network.replicas[2].missing(), None);
    network.cut = ReplicaSet::default();
    network.step(ReplicaId(2), Input::Reconnect(ReplicaSet::from_iter([ReplicaId(0)])));
    network.deliver_all();
    network.check_caught_up();
}

/// The sender restarts between two parts, and continues with the same snapshot.
#[test]
fn a_snapshot_survives_a_restart_of_its_sender() {
    let mut network = Network::new(1);
    network.make_r2_lag();
    network.wake(ReplicaId(2));
    while network.queue.front().is_some_and(|(.., message)| match message {
        Message::FetchSnapshot(request) => request.part < 4,
        _ => true,
    }) {
        network.deliver();
    }
    let r0 = network.replicas.remove(0);
    let options = Options { id: ReplicaId(0), ..network.options.clone() };
    let mut out = Vec::new();
    let r0 = Replica::restart(options, r0.crash(), Values::default(), network.now, &mut out);
    network.replicas.insert(0, r0);
    network.finish_step(ReplicaId(0), out);
    network.deliver_all();
    assert_eq!(network.replicas[2].installed_snapshots(), 1);
    network.check_caught_up();
}

#[test]
fn the_sender_retains_what_the_receiver_needs_for_a_limited_time() {
    let mut network = Network::new(1);
    network.make_r2_lag();
    network.wake(ReplicaId(2));
    // R2 requests the first part and then fails.
    network.deliver();
    let snapshot = |network: &Network| network.replicas[0].snapshots.offers(0);
    let first = |network: &Network| network.replicas[0].durable().truncated;
    network.cut = ReplicaSet::from_iter([ReplicaId(2)]);
    let before = network.replicas[0].executed_prefixes();
    (41..=46).for_each(|number| network.put(0, number));
    assert!(snapshot(&network) && before.covers(&first(&network)));
    (47..=80).for_each(|number| network.put(0, number));
    assert!(!snapshot(&network) && !before.covers(&first(&network)));
    assert!(network.replicas[0].retained().commands <= 16);
}

/// R3 holds a proposal of R4 from before its gap. A truncated instance of R0 conflicts with it.
#[test]
fn a_replica_with_a_snapshot_does_not_hide_a_conflict() {
    let ids = [0, 4].map(|replica| InstanceId::new(ReplicaId(replica), 0));
    let [truncated, proposed] = ids;
    let mut replica = Replica::new(Options::textbook(ReplicaId(3), 5), Values::default());
    let mut now = Time(1);
    let mut receive = |replica: &mut Replica<Values>, from, message| {
        let mut out = Vec::new();
        now = now.max(replica.next_wake().unwrap_or_default());
        if replica.missing().is_some() {
            replica.step(now, Input::Wake, &mut out);
        }
        replica.step(now, Input::Receive { from: ReplicaId(from), message }, &mut out);
        replica.check_invariants();
        let sent = out.into_iter().filter_map(|output| match output {
            Output::Send { to, message, .. } => Some((to, message.kind())),
            _ => None,
        });
        sent.collect::<Vec<_>>()
    };
    let request = RequestId::named("ann", 1);
    let payload = Payload::one(Command { request, operation: Operation::put("x", "2") });
    let message = Message::PreAccept(PreAccept {
        instance: proposed,
        ballot: Ballot::initial(proposed.replica),
        payload,
        attributes: Attributes::FIRST,
    });
    receive(&mut replica, 4, message);
    let prefixes: Dependencies = [truncated].into_iter().collect();
    let message = Truncated { instance: truncated, truncated: prefixes };
    receive(&mut replica, 0, Message::Truncated(message));
    let none = Dependencies::NONE;
    let progress = SnapshotProgress {
        truncated: prefixes,
        executed_by: vec![none, prefixes, prefixes, none, none],
    };
    let content = SnapshotContent {
        progress: Some(progress),
        values: vec![("x".into(), b"1"[..].into())],
        ..SnapshotContent::default()
    };
    let part = SnapshotPart { instance: truncated, number: 1, part: 0, parts: 1, content };
    receive(&mut replica, 0, Message::SnapshotPart(Box::new(part)));
    assert_eq!((replica.missing(), replica.durable().installed), (None, prefixes));

    let ballot = Ballot { round: 1, replica: ReplicaId(1) };
    let recover = || Message::Recover(Recover { instance: proposed, ballot });
    let sent = receive(&mut replica, 1, recover());
    assert_eq!(sent, [(ReplicaId(4), MessageKind::Truncated)], "R3 asks R4 for its progress");
    let report = Executed {
        instance: truncated,
        executed: prefixes,
        decided: prefixes,
        truncated: none,
        catching_up: false,
    };
    receive(&mut replica, 4, Message::Executed(Box::new(report)));
    assert_eq!(replica.durable().installed, none);
    let sent = receive(&mut replica, 1, recover());
    assert_eq!(sent, [(ReplicaId(1), MessageKind::RecoverReply)]);
}

#[test]
fn a_sender_receives_the_decision_that_it_lacks_long_after_its_last_report() {
    let [r0, r1, r2] = [0, 1, 2].map(ReplicaId);
    let mut network = Network::new(1 << 20);
    for replica in &mut network.replicas {
        replica.options.retention = Retention::default();
    }
    network.cut = ReplicaSet::from_iter([r2]);
    network.put(0, 0);
    network.cut = ReplicaSet::from_iter([r1]);
    // Both execute 301 instances, more than a replica sends at once. Only R2 knows R1.300.
    for (at, count) in [(r0, 300), (r2, 301)] {
        for slot in 0..count {
            let (instance, payload) = (InstanceId::new(r1, slot), Payload::Noop);
            let commit =
                Commit { instance, payload, attributes: Attributes::NONE, path: Path::Recovery };
            network.step(at, Input::Receive { from: r1, message: Message::Commit(commit) });
        }
    }
    let instance = InstanceId::new(r0, 0);
    let truncated = Truncated { instance, truncated: Dependencies::from_iter([instance]) };
    network.step(r2, Input::Receive { from: r0, message: Message::Truncated(truncated) });
    // R2 asks R0, then R1, and then R0 again.
    for _ in 0..3 {
        assert!(network.replicas[2].missing().is_some());
        network.wake(r2);
        network.deliver_all();
    }
    assert_eq!((network.replicas[2].missing(), network.replicas[2].executed()), (None, 302));
}
