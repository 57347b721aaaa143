//! Sweeps bound the records of deleted keys, and no write takes effect twice.

use std::collections::VecDeque;

use epaxos_core::sim::plan::Plan;
use epaxos_observe::events::encoding::{encode, try_decode};
use epaxos_protocol::replica::{DurableStore, StoredState};
use epaxos_protocol::rules::Rules;
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::command::{Command, Payload, RequestId, Sweep, Transaction};
use epaxos_protocol::terms::stored_writes::{RecentWrite, StoredWrites};
use epaxos_protocol::util::thresholds::Thresholds;
use epaxos_protocol::{
    Action, Envelope, Grouping, Node, NodeOptions, OpenGate, Operation, Options, Outcome,
    ReplicaId, Request, Requester, Restartable, Time,
};

const THRESHOLD: u64 = 20;

struct Caller;

impl Requester for Caller {}

/// Three nodes whose messages arrive in order.
struct Trio(Vec<Node<Caller>>);

impl Trio {
    fn new() -> Self {
        let thresholds = Thresholds::from_named([("swept-records", THRESHOLD)]).unwrap();
        let node = |id| {
            let host =
                Restartable::new(Options { observed: false, thresholds, ..Options::new(id, 3) });
            Node::new(host, OpenGate::default(), NodeOptions::default())
        };
        Self(ReplicaId::all(3).map(node).collect())
    }

    /// Sends a request to a node that its number selects, and lets the nodes finish their work.
    fn send(&mut self, id: Option<RequestId>, operation: Operation) -> Outcome {
        let at = id.as_ref().map_or(0, |id| usize::try_from(id.number % 3).unwrap());
        self.0[at].request([Request { id, operation, client: Caller }], Grouping::Independent);
        let (mut network, mut outcome) = (VecDeque::<Envelope>::new(), None);
        loop {
            for node in &mut self.0 {
                while node.advance(Time(0)) {}
                while let Some(action) = node.next_action() {
                    match action {
                        Action::Send(envelope) => network.push_back(envelope),
                        Action::Answer(_, reply) => outcome = Some(reply.outcome),
                        _ => {}
                    }
                }
            }
            let Some(envelope) = network.pop_front() else { return outcome.expect("an answer") };
            self.0[envelope.to.index()].receive(envelope);
        }
    }

    fn put(&mut self, key: u64) -> Outcome {
        self.send(Some(RequestId::named("ann", 3 * key)), Operation::put(&key.to_string(), "v"))
    }

    /// Deletes a key, in turn by a named and by an anonymous client.
    fn delete(&mut self, key: u64) -> Outcome {
        let id = key.is_multiple_of(2).then(|| RequestId::named("ann", 3 * key + 1));
        self.send(id, Operation::delete(&key.to_string()))
    }

    /// Returns the records, which must be the same at all nodes.
    fn records(&self) -> Vec<StoredWrites> {
        let of = |node: &Node<Caller>| {
            node.host().replica().unwrap().image().store.unwrap().contents.writes
        };
        assert!(self.0.iter().all(|node| of(node) == of(&self.0[0])));
        of(&self.0[0])
    }
}

#[test]
#[ignore = "long"]
fn long_deleted_keys_leave_few_records_and_no_write_takes_effect_twice() {
    let mut trio = Trio::new();
    assert_eq!(trio.put(0), Outcome::Written);
    for key in 1..=1500 {
        assert_eq!((trio.put(key), trio.delete(key)), (Outcome::Written, Outcome::Written));
        assert_eq!(trio.put(key.saturating_sub(THRESHOLD)), Outcome::Written, "after {key}");
        if key % 7 == 0 {
            assert!(trio.records().len() as u64 <= 2 * THRESHOLD + 8, "after {key}");
        }
    }
    assert_eq!(trio.put(0), Outcome::Written, "a key with a value keeps its record");
    assert!((1..1400).all(|key| trio.put(key) == Outcome::Unknown));
    (1400..=1500).for_each(|key| _ = trio.put(key));
    assert!(trio.0.iter().all(|node| node.host().replica().unwrap().machine().len() == 1));
}

/// The sweep has several slices, which no program has to ask for.
#[test]
fn a_node_with_the_default_options_sweeps_again_and_again() {
    let mut trio = Trio::new();
    for key in 0..200 {
        assert_eq!((trio.put(key), trio.delete(key)), (Outcome::Written, Outcome::Written));
        assert!(trio.0.iter().all(|node| !node.is_sweeping()), "after {key}");
    }
    assert!(trio.records().len() < 50);
}

/// Otherwise a replica that has forgotten the sweep would propose another `seq` than its acceptors.
#[test]
fn a_write_depends_on_a_sweep_but_keeps_its_seq() {
    let mut trio = Trio::new();
    trio.send(None, Operation::Sweep(Sweep::Ordinary));
    trio.put(0);
    let (_, put) = trio.0[0].host().durable().instances.iter().last().unwrap();
    assert_eq!(put.attributes.to_string(), "seq=1 deps={R0.0}");
}

#[test]
fn a_node_refuses_a_write_that_its_peers_would_read_as_a_sweep() {
    let node = &mut Trio::new().0[0];
    for sweep in [Sweep::Ordinary, Sweep::Forced, Sweep::Compaction(3)] {
        node.request(
            [Request { id: None, operation: sweep.to_stored(), client: Caller }],
            Grouping::Independent,
        );
        assert!(!node.advance(Time(0)));
        assert!(
            matches!(node.next_action(), Some(Action::Refuse(_, why)) if &*why == "the key is empty")
        );
    }
}

#[test]
fn a_sweep_is_encoded_as_an_anonymous_write_of_the_empty_key() {
    for (sweep, stored) in [
        (Sweep::Ordinary, Operation::delete("")),
        (Sweep::Forced, Operation::put("", "")),
        (Sweep::Compaction(0x41), Operation::put("", "A\0\0\0\0\0\0\0")),
    ] {
        let command = Command::sweep(ReplicaId(1), 7, sweep);
        let bytes = encode(&Command { operation: stored.clone(), ..command.clone() });
        assert_eq!(encode(&command), bytes);
        assert_eq!(command.operation.size(), stored.size());
        assert_eq!(command.operation.accesses().count(), 0);
        assert_eq!(try_decode(&bytes), Ok(command));
    }
}

/// A store that executes commands directly.
struct Direct(DurableStore<Store>, Thresholds);

impl Direct {
    fn new(thresholds: &[(&str, u64)]) -> Self {
        let thresholds = Thresholds::from_named(thresholds.iter().copied()).unwrap();
        Self(DurableStore::new(ReplicaId(0), Store::default()), thresholds)
    }

    fn execute(&mut self, command: Command) {
        self.0.execute(&Payload::one(command), &Rules::STANDARD, &self.1);
    }

    fn write(&mut self, client: &str, number: u64, operation: Operation) {
        self.execute(Command { request: RequestId::named(client, number), operation });
    }

    /// Executes a sweep, and checks that the stored form has the whole state.
    fn sweep(&mut self) {
        self.execute(Command::sweep(ReplicaId(0), 0, Sweep::Ordinary));
        assert_eq!(DurableStore::from_image(self.0.image()).as_ref(), Ok(&self.0));
    }

    /// The same for a compaction.
    fn compact(&mut self, generation: u64) {
        self.execute(Command::sweep(ReplicaId(0), 0, Sweep::Compaction(generation)));
        assert_eq!(DurableStore::from_image(self.0.image()).as_ref(), Ok(&self.0));
    }

    /// Returns the numbers of the writes that still get their first answers.
    fn recent(&self) -> Vec<u64> {
        let recent = self.0.writes().into_iter().flat_map(|record| record.recent);
        recent.filter(|write| !write.is_watermark()).map(|write| write.number).collect()
    }

    fn generation(&self) -> u64 {
        let mut recent = self.0.writes().into_iter().flat_map(|record| record.recent);
        recent.find(RecentWrite::is_watermark).map_or(0, |watermark| watermark.number)
    }

    fn keys(&self) -> Vec<String> {
        let records = self.0.writes().into_iter().filter(|it| !it.is_swept());
        records.map(|it| it.key.to_string()).collect()
    }
}

#[test]
fn a_sweep_without_enough_new_records_does_nothing() {
    let mut store = Direct::new(&[("swept-records", 2)]);
    for (number, key) in (0..).zip(["a", "b", "c"]) {
        store.write("ann", number, Operation::delete(key));
        store.sweep();
        store.sweep();
    }
    assert_eq!(store.keys(), ["a", "b", "c"]);
    store.write("ann", 3, Operation::delete("a"));
    store.sweep();
    assert_eq!(store.keys(), ["a", "c"], "a write removes the mark");
}

#[test]
fn no_write_takes_effect_twice_when_all_limits_are_exceeded() {
    let low = ["remembered-writes", "remembered-clients", "remembered-ranges", "swept-records"];
    let mut store = Direct::new(&low.map(|name| (name, 1)));
    let put = |store: &mut Direct, number: u64| {
        let client = format!("client{}", number / 3);
        store.write(&client, 2 * number, Operation::put(&(number / 3).to_string(), "v"));
    };
    for number in 0..3000 {
        put(&mut store, number);
        assert_eq!(store.0.machine().len(), 1, "{number} is new");
        let request = RequestId::anonymous(ReplicaId(0), 0);
        store.execute(Command { request, operation: Operation::delete(&(number / 3).to_string()) });
        if number % 90 == 89 {
            store.sweep();
        }
    }
    assert!(store.0.writes().len() <= 256 + 60);
    assert!(store.0.writes().iter().any(|it| it.is_swept() && it.floor.is_some()));
    (0..3000).for_each(|number| put(&mut store, number));
    assert!(store.0.machine().is_empty());
}

#[test]
fn one_client_with_huge_numbers_locks_nobody_out() {
    let mut store = Direct::new(&[("remembered-clients", 2), ("swept-records", 1)]);
    for number in 0..3000 {
        let client = format!("client{number}");
        let number = if number == 0 { 1 << 60 } else { number };
        store.write(&client, number, Operation::delete(&client));
        if number % 90 == 89 {
            store.sweep();
        }
    }
    let floors: Vec<_> = store.0.writes().iter().filter_map(|it| it.floor).collect();
    assert!(floors.len() > 250 && floors.iter().all(|floor| *floor < 3000), "{floors:?}");
}

#[test]
fn a_record_with_a_floor_stays() {
    let low = [("remembered-writes", 1), ("remembered-clients", 1), ("swept-records", 0)];
    let mut store = Direct::new(&low);
    for client in ["ann", "bob", "eve"] {
        store.write(client, 1, Operation::delete("x"));
    }
    store.sweep();
    store.sweep();
    assert_eq!(store.keys(), ["x"]);
}

#[test]
fn a_sweep_has_a_name_and_interferes_with_writes() {
    let named =
        |operation| Payload::one(Command { request: RequestId::named("ann", 1), operation });
    let sweep = Payload::one(Command::sweep(ReplicaId(0), 0, Sweep::Ordinary));
    assert_eq!(sweep.to_string(), "sweep");
    assert!(sweep.interferes_with(&named(Operation::put("x", "1"))));
    assert!(!sweep.interferes_with(&named(Operation::get("x"))));
    assert!(!named(Operation::delete("")).has_scan());
}

#[test]
fn an_eighth_of_the_random_runs_has_sweeps() {
    assert!((90..160).contains(&(0..1000).filter(|it| Plan::from_seed(*it, None).sweeps).count()));
}

#[test]
fn two_forced_sweeps_drop_a_single_record_and_keep_its_numbers() {
    let mut store = Direct::new(&[]);
    store.write("ann", 1, Operation::put("kept", "1"));
    store.write("ann", 2, Operation::put("x", "1"));
    store.write("ann", 3, Operation::delete("x"));
    for keys in [&["kept", "x"][..], &["kept"]] {
        store.execute(Command::sweep(ReplicaId(0), 0, Sweep::Forced));
        assert_eq!(store.keys(), keys);
    }
    store.write("ann", 2, Operation::put("x", "1"));
    assert!(store.0.machine().keys().eq(["kept"]));
}

#[test]
fn a_compaction_drops_only_the_writes_before_the_last_one() {
    let mut store = Direct::new(&[]);
    let put = |store: &mut Direct, numbers: std::ops::Range<u64>| {
        numbers.for_each(|number| store.write("ann", number, Operation::put("x", "1")));
    };
    put(&mut store, 10..14);
    store.compact(0);
    put(&mut store, 14..18);
    store.compact(0);
    assert_eq!(store.recent().len(), 8, "a second proposal of one compaction has no effect");
    store.compact(1);
    assert_eq!(store.recent(), [14, 15, 16, 17]);
    store.compact(2);
    assert!(store.keys().is_empty());
    put(&mut store, 10..19);
    store.write("bob", 1, Operation::put("x", "2"));
    assert_eq!(store.recent(), [18, 1], "only unused numbers are new");
}

#[test]
fn each_write_takes_effect_once_among_random_sweeps_and_compactions() {
    for seed in 0..60 {
        let mut rng = fastrand::Rng::with_seed(seed);
        let limits = ["remembered-writes", "remembered-clients", "remembered-ranges"];
        let mut store = Direct::new(&limits.map(|name| (name, rng.u64(1..6))));
        let has_effect = |store: &mut Direct, number: u64| {
            let key = (number % 3).to_string();
            let request = RequestId::anonymous(ReplicaId(0), 0);
            store.execute(Command { request, operation: Operation::delete(&key) });
            store.write(&format!("client{}", number % 5), number, Operation::put(&key, "v"));
            store.0.machine().get(&key).is_some()
        };
        for number in 0..200 {
            assert!(has_effect(&mut store, number), "seed {seed}: {number}");
            for _ in 0..rng.u8(..40).saturating_sub(36) {
                match rng.u8(..3) {
                    0 => store.execute(Command::sweep(ReplicaId(0), 0, Sweep::Forced)),
                    _ => store.compact(store.generation()),
                }
            }
            assert!(!has_effect(&mut store, rng.u64(..=number)), "seed {seed}: {number}");
        }
    }
}

#[test]
fn the_estimate_of_the_records_is_close_to_their_memory() {
    let read = vec![Operation::get("read"), Operation::put("x", "")];
    for (clients, operation) in [
        (1, Operation::put("x", "1")),
        (2000, Operation::put("x", "1")),
        (1, Transaction::new(vec![], read, vec![]).unwrap().into()),
    ] {
        let mut store = Direct::new(&[]);
        let measured = allocation_counter::measure(|| {
            for number in 0..2000 {
                let request = RequestId::anonymous(ReplicaId(0), 0);
                store.execute(Command {
                    request,
                    operation: Operation::put("read", &"v".repeat(500)),
                });
                store.write(&format!("worker-{:030}", number % clients), number, operation.clone());
            }
        });
        let state = StoredState { store: store.0, ..StoredState::new(ReplicaId(0), 3) };
        let mut host = Restartable::stored(Options::textbook(ReplicaId(0), 3), state);
        host.restart(Time(0), &mut Vec::new());
        let estimate = i64::try_from(host.replica().unwrap().long_record_bytes()).unwrap();
        let percent = 100 * estimate / measured.bytes_current;
        assert!((85..150).contains(&percent), "{operation} by {clients} clients: {percent} %");
    }
}

/// The server copies its state for a checkpoint only if that has few items.
#[test]
fn each_write_of_a_long_record_counts_as_an_item_to_copy() {
    let mut store = Direct::new(&[]);
    for number in 0..1000 {
        store.write("ann", number, Operation::put(&(number % 10).to_string(), "v"));
    }
    let state = StoredState { store: store.0, ..StoredState::new(ReplicaId(0), 3) };
    let mut host = Restartable::stored(Options::textbook(ReplicaId(0), 3), state);
    host.restart(Time(0), &mut Vec::new());
    let items = host.replica().unwrap().journaled_items();
    assert!((900..1200).contains(&items), "{items} items for 10 keys with 100 writes each");
}
