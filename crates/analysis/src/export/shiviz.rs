//! A log for ShiViz: each entry with its vector clock, on two lines.
//!
//! The first line of the file is the regular expression that parses it. The second line would
//! separate several runs. ShiViz requires that each host counts its own events from 1 without gaps
//! and that clocks refer only to events in the file. So the clocks count only the entries that the
//! log still keeps.

use std::fmt::Write;
use std::sync::Arc;

use serde_json::{Map, Value, json};

use crate::text;
use epaxos_observe::causality::VectorClock;
use epaxos_observe::events::log::Entry;
use epaxos_observe::view::View;
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};

/// Exports the entries that the log keeps.
pub(crate) fn text(view: &View) -> String {
    let mut text = format!("{PATTERN}\n\n");
    let mut clocks = Clocks::new(view);
    // ShiViz rejects a file without events.
    let nothing = view.log.is_empty().then(|| "the run has no steps yet".to_owned());
    let missing = nothing.into_iter().chain(text::forgotten(view)).chain(text::skipped(view));
    for missing in missing {
        event(&mut text, &missing, NETWORK, clocks.network(&VectorClock::default()));
    }
    for entry in view.log.iter() {
        let description = text::entry(entry, TEXT_CHARACTERS_MAX);
        match entry.moment.at {
            Some(replica) => {
                let clock = clocks.shown(&entry.moment.clock);
                event(&mut text, &description, &replica.to_string(), clock);
            }
            None => event(&mut text, &description, NETWORK, clocks.network(&entry.moment.clock)),
        }
    }
    text
}

fn event(text: &mut String, description: &str, host: &str, clock: Map<String, Value>) {
    let clock = Value::Object(clock);
    writeln!(text, "{description}\n{host} {clock}").expect("strings take any text");
}

/// Converts vector clocks for ShiViz.
struct Clocks {
    replicas: usize,
    /// The number of steps of each replica before the first exported one.
    missing: [u32; REPLICAS_MAX],
    /// The number of events of the host [`NETWORK`].
    events: u64,
    past: VectorClock,
}

impl Clocks {
    fn new(view: &View) -> Self {
        // A replica without exported steps must not appear in any clock.
        let mut missing = [u32::MAX; REPLICAS_MAX];
        let own = |entry: &Arc<Entry>| {
            entry.moment.at.map(|replica| (replica, entry.moment.clock.of(replica) - 1))
        };
        for (replica, before) in view.log.iter().rev().filter_map(own) {
            missing[replica.index()] = before;
        }
        let replicas = view.replicas.len();
        Self { replicas, missing, events: 0, past: VectorClock::default() }
    }

    /// Returns a clock without the steps that are not exported.
    fn shown(&self, clock: &VectorClock) -> Map<String, Value> {
        let counts = ReplicaId::all(self.replicas).map(|replica| {
            (replica, clock.of(replica).saturating_sub(self.missing[replica.index()]))
        });
        let known = counts.filter(|(_, count)| *count > 0);
        known.map(|(replica, count)| (replica.to_string(), json!(count))).collect()
    }

    /// Returns the clock of an event of the host [`NETWORK`]. The events of a host follow one
    /// another, so each knows those before it. No replica ever learns of them.
    fn network(&mut self, sent: &VectorClock) -> Map<String, Value> {
        self.events += 1;
        self.past.join(sent);
        let mut clock = self.shown(&self.past);
        clock.insert(NETWORK.to_owned(), json!(self.events));
        clock
    }
}

/// The default pattern of ShiViz.
const PATTERN: &str = r"(?<event>.*)\n(?<host>\S*) (?<clock>{.*})";

/// The host for lost and duplicated messages.
const NETWORK: &str = "network";

/// The longest description of an entry, in characters.
const TEXT_CHARACTERS_MAX: usize = 400;
