//! Generates the commands of a load. The cluster provides the time, and proposes the commands.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::control::request::Report;
use crate::network::load::LoadSettings;
use crate::view::View;
use epaxos_protocol::terms::command::{Client, Command, Operation, Outcome, RequestId};
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::time::Time;
use epaxos_protocol::util::rng::random_number;

/// The client of a cluster that proposes the load. Its commands arrive in a Poisson process, and
/// follow from the seed of the network conditions.
#[derive(Clone, Debug)]
pub struct LoadGenerator {
    client: Client,
    /// The beginning of each key.
    prefix: String,
    /// The number of the last request.
    number: u64,
    /// The time of the next arrival.
    due: Time,
    /// The number of arrivals so far, including skipped ones. It selects the random numbers.
    arrivals: u64,
    /// The last value of each replica's key, and of the shared key.
    values: [u8; REPLICAS_MAX + 1],
    /// The requests without an answer, each with its replica.
    open: BTreeMap<RequestId, ReplicaId>,
    progress: LoadProgress,
}

/// The commands of a load since its start.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LoadProgress {
    /// The number of proposed commands.
    pub proposed: u64,
    /// The number of commands that no replica could take when they were due.
    pub skipped: u64,
    /// The number of commands that ended with an error.
    pub failed: u64,
    /// The last of these errors.
    pub last_error: Option<String>,
}

/// The purpose of a random number.
#[derive(Clone, Copy)]
enum LoadChoice {
    Gap,
    Replica,
    Key,
    Read,
}

impl Default for LoadGenerator {
    fn default() -> Self {
        Self::with_name(CLIENT.into())
    }
}

impl LoadGenerator {
    /// Creates a generator for a cluster that may have data, and may know the requests of an earlier load. Its client
    /// name and its keys contain the number, or its last bits.
    pub fn numbered(number: u128) -> Self {
        let prefix = format!("{CLIENT}-{:04x}/", number & 0xffff);
        Self { prefix, ..Self::with_name(format!("{CLIENT}-{number}").into()) }
    }

    /// Returns the beginning of all generated keys, which keeps them apart from those of users.
    pub fn prefix(&self) -> &str {
        &self.prefix
    }

    /// Returns what follows the prefix in a key of a [numbered](Self::numbered) generator.
    pub fn strip_prefix(key: &str) -> Option<&str> {
        let (number, rest) = key.strip_prefix(CLIENT)?.strip_prefix('-')?.split_once('/')?;
        (number.len() == 4 && number.bytes().all(|digit| digit.is_ascii_hexdigit())).then_some(rest)
    }

    fn with_name(name: Arc<str>) -> Self {
        Self {
            client: Client::Named(name),
            prefix: String::new(),
            number: 0,
            due: Time::default(),
            arrivals: 0,
            values: [0; REPLICAS_MAX + 1],
            open: BTreeMap::new(),
            progress: LoadProgress::default(),
        }
    }

    /// Begins a new load. Its first command is due at once, so that a user sees an effect at any rate.
    pub fn begin(&mut self, now: Time) {
        (self.due, self.progress) = (now, LoadProgress::default());
    }

    /// Returns the time of the next command. `None` without a load, and during a pause.
    pub fn due(&self, view: &View) -> Option<Time> {
        (view.load.is_some() && !view.conditions.paused).then_some(self.due)
    }

    /// Returns the next command with its replica, if it is due and a replica can take it. The caller
    /// must propose it, and pass its result to [`Self::take_answer`].
    pub fn next(&mut self, view: &View, now: Time) -> Option<(ReplicaId, Command)> {
        let due = self.due(view).filter(|due| *due <= now)?;
        let load = view.load?;
        self.arrivals += 1;
        let (seed, arrival) = (view.conditions.seed, self.arrivals);
        let random = |choice: LoadChoice| random_number(seed, [STREAM, arrival, choice as u64]);
        // The rate is that which the user sees.
        let gap = gap(load, random(LoadChoice::Gap));
        let gap = view.conditions.slow.on_clocks(gap).max(Duration::from_micros(1));
        // The commands of a pause, or of a long `settle`, must not all arrive at its end.
        if now.since(due) > LATE_MAX {
            self.due = now + gap;
            return None;
        }
        self.due = due + gap;
        let Some(at) = self.replica(view, load, random(LoadChoice::Replica)) else {
            self.progress.skipped += 1;
            return None;
        };
        let is_shared = random(LoadChoice::Key) % 100 < u64::from(load.conflict);
        let key = if is_shared { REPLICAS_MAX } else { at.index() };
        let name = format!("{}{}", self.prefix, KEYS[key]);
        let operation = if random(LoadChoice::Read) % 100 < READS {
            Operation::get(&name)
        } else {
            self.values[key] = self.values[key] % VALUE_MAX + 1;
            Operation::put(&name, &self.values[key].to_string())
        };
        self.number = self.number.wrapping_add(1);
        let request = RequestId { client: self.client.clone(), number: self.number };
        self.open.insert(request.clone(), at);
        self.progress.proposed += 1;
        Some((at, Command { request, operation }))
    }

    /// Chooses one of the replicas that serve clients and have few open commands. Each has its own
    /// limit, so that an isolated replica does not stop the load of the others.
    fn replica(&self, view: &View, load: LoadSettings, random: u64) -> Option<ReplicaId> {
        let mut open = [0; REPLICAS_MAX];
        self.open.values().for_each(|at| open[at.index()] += 1);
        let limit = OPEN_MIN.max(load.rate.thousandths / 1000 / OPEN_PART);
        let is_ready = |id: &ReplicaId| view.replica(*id).serves(*id) && open[id.index()] < limit;
        let ready: Vec<_> = view.ids().filter(is_ready).collect();
        let index = random.checked_rem(ready.len() as u64)?;
        ready.get(usize::try_from(index).ok()?).copied()
    }

    /// Records an answer, if it belongs to the load. Returns whether it does. Users see only the
    /// answers to their own commands.
    pub fn take_answer(&mut self, request: &RequestId, result: &Result<Outcome, String>) -> bool {
        let is_own = self.open.remove(request).is_some();
        if is_own && let Err(error) = result {
            self.progress.failed += 1;
            self.progress.last_error = Some(error.clone());
        }
        is_own
    }

    /// Returns the report that commands go to a replica, if a user waits for them.
    pub fn submission(&self, at: ReplicaId, commands: &[Command]) -> Option<Report> {
        let is_of_user =
            |command: &&Command| !self.open.contains_key(&command.request) && !command.is_sweep();
        let commands: Vec<_> = commands.iter().filter(is_of_user).cloned().collect();
        (!commands.is_empty()).then_some(Report::Submitted { at, commands })
    }

    /// Records the commands of a replayed step, which may come from the load of the original run.
    pub fn note(&mut self, at: ReplicaId, commands: &[Command]) {
        for request in commands.iter().map(|command| &command.request).filter(|it| is_of_load(it)) {
            if request.client == self.client {
                self.number = self.number.max(request.number);
            }
            self.open.insert(request.clone(), at);
        }
    }

    /// Returns the number of commands without an answer.
    pub fn open(&self) -> usize {
        self.open.len()
    }

    /// Returns the counts of the present load.
    pub fn progress(&self) -> &LoadProgress {
        &self.progress
    }
}

/// Returns whether a request has the client name of a load.
pub fn is_of_load(request: &RequestId) -> bool {
    matches!(&request.client, Client::Named(name) if name.split('-').next() == Some(CLIENT))
}

/// Returns an exponentially distributed time between two commands.
fn gap(load: LoadSettings, random: u64) -> Duration {
    let bits = u32::try_from(random >> 32).expect("the upper half fits");
    let uniform = (f64::from(bits) + 0.5) / (f64::from(u32::MAX) + 1.0);
    let seconds = -uniform.ln() * 1000.0 / f64::from(load.rate.thousandths.max(1));
    Duration::from_secs_f64(seconds)
}

/// The client name of a load.
const CLIENT: &str = "load";

/// Separates the random numbers of the load from those of the faults, which have the same seed.
const STREAM: u64 = u64::from_be_bytes(*b"the load");

/// The key of each replica, followed by the shared key. Only the shared key causes conflicts between
/// replicas.
const KEYS: [&str; REPLICAS_MAX + 1] = ["a", "b", "c", "d", "e", "f", "g", "h", "i", "x"];

/// The values of a key count up to this one and start again, so that commands stay short.
const VALUE_MAX: u8 = 99;

/// The percentage of the commands that read.
const READS: u64 = 20;

/// A replica may have this many open commands, or this part of the commands of a second if that is
/// more.
const OPEN_MIN: u32 = 10;
const OPEN_PART: u32 = 5;

/// A command that is later than this is left out.
const LATE_MAX: Duration = Duration::from_millis(100);
