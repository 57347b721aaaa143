use crate::replica::DurableStore;
use crate::replica::requests::outcomes::RequestOutcomes;
use crate::replica::requests::writes::group;
use crate::rules::Rules;
use crate::store::kv::Store;
use crate::terms::command::{Command, Operation, Outcome, RequestId, Sweep, Transaction};
use crate::terms::id::ReplicaId;
use crate::util::fnv::{OFFSET, fnv};
use crate::util::rng::random_number;
use crate::util::thresholds::{Threshold, Thresholds};

const ME: ReplicaId = ReplicaId(0);

/// A store that leaves the work of its sweeps open.
struct Sliced {
    store: DurableStore<Store>,
    thresholds: Thresholds,
}

impl Sliced {
    fn new(thresholds: Thresholds) -> Self {
        Self { store: DurableStore::new(ME, Store::default()), thresholds }
    }

    fn apply(&mut self, command: &Command) -> (Outcome, bool) {
        self.store.apply(command, &Rules::STANDARD, &self.thresholds)
    }

    fn apply_at_once(&mut self, command: &Command) -> (Outcome, bool) {
        let result = self.apply(command);
        self.store.finish_sweep();
        result
    }

    fn records(&self) -> &RequestOutcomes {
        self.store.requests.remembered()
    }
}

/// Random commands of clients that mostly increase their numbers.
struct Workload {
    seed: u64,
    draws: u64,
    /// Each with its last number. Most share a group.
    clients: Vec<(String, u64)>,
    sent: Vec<Command>,
}

impl Workload {
    fn new(seed: u64) -> Self {
        let names = || (0..).map(|index| format!("c{index}"));
        let names = names().filter(|name| group(name) == 0).take(5).chain(names().take(2));
        let clients = names.zip([0, 0, 500, 0, 1000, 0, 0]).collect();
        Self { seed, draws: 0, clients, sent: Vec::new() }
    }

    fn below(&mut self, end: usize) -> usize {
        self.draws += 1;
        usize::try_from(random_number(self.seed, [0, self.draws]) % end as u64).unwrap()
    }

    fn thresholds(&mut self) -> Thresholds {
        let limits =
            ["remembered-writes", "remembered-clients", "remembered-ranges", "swept-records"];
        Thresholds::from_named(limits.map(|name| (name, 1 + self.below(7) as u64))).unwrap()
    }

    fn operation(&mut self) -> Operation {
        let [one, other] = [(); 2].map(|()| self.below(14).to_string());
        match self.below(5) {
            0 | 1 => Operation::put(&one, "v"),
            2 | 3 => Operation::delete(&one),
            _ => {
                let writes = vec![Operation::put(&one, "v"), Operation::delete(&other)];
                Transaction::new(Vec::new(), writes, Vec::new()).unwrap().into()
            }
        }
    }

    fn command(&mut self, generation: u64) -> Command {
        let client = self.below(self.clients.len());
        let request = match self.below(100) {
            0..2 => return Command::sweep(ME, 0, Sweep::Ordinary),
            2 => return Command::sweep(ME, 0, Sweep::Forced),
            3..7 => return Command::sweep(ME, 0, Sweep::Compaction(generation)),
            7..9 => return Command::sweep(ME, 0, Sweep::Compaction(generation.saturating_sub(1))),
            9..14 if !self.sent.is_empty() => {
                let index = self.below(self.sent.len());
                return self.sent[index].clone();
            }
            14..19 => {
                let number = self.clients[client].1.saturating_sub(self.below(20) as u64);
                RequestId::named(&self.clients[client].0, number)
            }
            19..35 => RequestId::anonymous(ME, 0),
            _ => {
                self.clients[client].1 += 1 + self.below(3) as u64;
                RequestId::named(&self.clients[client].0, self.clients[client].1)
            }
        };
        let command = Command { request, operation: self.operation() };
        self.sent.push(command.clone());
        command
    }
}

#[test]
fn slices_change_no_outcome_and_no_record() {
    let mut during_sweeps = 0;
    for seed in 0..SEEDS {
        let mut workload = Workload::new(seed);
        let thresholds = workload.thresholds();
        let [mut sliced, mut at_once] = [thresholds; 2].map(Sliced::new);
        for step in 0..300 {
            let command = workload.command(at_once.records().generation());
            assert_eq!(sliced.apply(&command), at_once.apply_at_once(&command), "{seed}, {step}");
            during_sweeps += u64::from(sliced.records().is_sweeping());
            if step % 3 == seed % 4 {
                sliced.store.continue_sweep();
            }
            if step % [97, 41][usize::from(seed % 2 == 1)] == 40 {
                assert_eq!(sliced.store.image(), at_once.store.image(), "{seed}, {step}");
                sliced.store = DurableStore::from_image(sliced.store.image()).unwrap();
            }
        }
        sliced.store.finish_sweep();
        assert_eq!(sliced.store, at_once.store, "{seed}");
    }
    assert!(during_sweeps > 50 * SEEDS, "only {during_sweeps} commands have met an open sweep");
}

const SEEDS: u64 = 200;

/// Replicas of different releases share a cluster, so the effect of a sweep must never change.
#[test]
fn sweeps_leave_the_same_records_as_in_release_150a180c() {
    let mut digest = OFFSET;
    for seed in 0..30 {
        let mut workload = Workload::new(seed);
        let mut store = Sliced::new(workload.thresholds());
        for _ in 0..300 {
            store.apply_at_once(&workload.command(store.records().generation()));
        }
        for record in store.store.writes() {
            let recent = record.recent.iter().map(|write| write.number);
            let older =
                record.older.iter().flat_map(|set| set.bounds().into_iter().chain([set.since]));
            for number in recent.chain(older).chain(record.floor).chain([record.count]) {
                digest = fnv(digest, &number.to_le_bytes());
            }
        }
    }
    assert_eq!(digest, 3_974_208_911_072_730_212);
}

const SLICE: usize = 50;

const WRITES_PER_KEY: u64 = 5;

fn delete(client: u64, number: u64, key: u64) -> Command {
    let request = RequestId::named(&format!("c{client}"), number);
    Command { request, operation: Operation::delete(&format!("{key:04}")) }
}

/// Returns a store with 400 long records. It has executed the `first` sweep, and begun the `second`.
fn sweeping(first: &Command, second: &Command) -> Sliced {
    let mut thresholds = Thresholds::default();
    thresholds.set(Threshold::SweptRecords, SLICE as u64).unwrap();
    let mut sliced = Sliced::new(thresholds);
    for number in 0..400 * WRITES_PER_KEY {
        sliced.apply(&delete(number % 3, 2 * number, number % 400));
    }
    sliced.apply_at_once(first);
    for key in 400..500 {
        sliced.apply(&delete(0, 10_000 + 2 * key, key));
    }
    sliced.apply(second);
    sliced
}

fn pairs() -> [[Command; 2]; 2] {
    [
        [0, 1].map(|generation| Command::sweep(ME, 0, Sweep::Compaction(generation))),
        [0, 1].map(|number| Command::sweep(ME, number, Sweep::Ordinary)),
    ]
}

#[test]
fn a_slice_handles_a_bounded_number_of_records_and_numbers() {
    for [first, second] in pairs() {
        let mut sliced = sweeping(&first, &second);
        let sizes = |records: &RequestOutcomes| [records.written_keys(), records.dropped_numbers()];
        let mut before = [500, 0];
        loop {
            let after = sizes(sliced.records());
            let work = before[0] - after[0] + before[1].abs_diff(after[1]);
            assert!(work as u64 <= SLICE as u64 + WRITES_PER_KEY, "{before:?}, then {after:?}");
            if !sliced.records().is_sweeping() {
                break assert_eq!(after, [100, 0]);
            }
            before = after;
            sliced.store.continue_sweep();
        }
    }
}

#[test]
fn usual_commands_do_not_wait_for_the_rest_of_a_sweep() {
    for [first, second] in pairs() {
        let mut sliced = sweeping(&first, &second);
        for (command, outcome) in [
            (delete(1, 20_000, 399), Outcome::Written),
            // A new client, a request that others have overtaken, a prompt retry, and a late one.
            (delete(7, 1, 398), Outcome::Written),
            (delete(0, 10_801, 397), Outcome::Written),
            (delete(0, 10_800, 400), Outcome::Written),
            (delete(0, 2 * 396, 396), Outcome::Unknown),
            (second, Outcome::Written),
        ] {
            assert_eq!(sliced.apply(&command).0, outcome, "{command:?}");
            assert!(sliced.records().written_keys() > 480, "{command:?}");
        }
    }
}
