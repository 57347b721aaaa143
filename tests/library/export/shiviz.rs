//! Reads a log for ShiViz by the rules of ShiViz.

use std::collections::BTreeMap;

use epaxos_analysis::export::{Format, export};
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::view::View;

type Clock = BTreeMap<String, u64>;

/// An event of the log.
struct Event {
    text: String,
    host: String,
    clock: Clock,
}

impl Event {
    fn own_count(&self) -> u64 {
        self.clock[&self.host]
    }
}

/// Reads the file with the format in its first line.
fn read(name: &str, text: &str) -> Vec<Event> {
    let head = "(?<event>.*)\\n(?<host>\\S*) (?<clock>{.*})\n\n";
    let body = text.strip_prefix(head).unwrap_or_else(|| panic!("{name}: unexpected header"));
    // JavaScript also treats these characters as ends of a line.
    assert!(!text.contains(['\r', '\u{2028}', '\u{2029}']), "{name}: unexpected end of a line");
    let lines: Vec<&str> = body.lines().collect();
    let event = |pair: &[&str]| {
        let [text, at] = pair else { panic!("{name}: incomplete event") };
        let (host, clock) = at.split_once(' ').unwrap_or_else(|| panic!("{name}: {at}"));
        assert!(!host.is_empty() && clock.starts_with('{') && clock.ends_with('}'), "{name}: {at}");
        let clock = serde_json::from_str(clock).unwrap_or_else(|_| panic!("{name}: {at}"));
        assert!(!text.trim().is_empty(), "{name}: an event without text");
        Event { text: (*text).to_owned(), host: host.to_owned(), clock }
    };
    lines.chunks(2).map(event).collect()
}

/// Checks the vector clocks. ShiViz rejects some errors, and silently accepts others.
fn check_clocks(name: &str, events: &[Event]) {
    let mut at: BTreeMap<(&str, u64), &Event> = BTreeMap::new();
    let mut last: BTreeMap<&str, &Event> = BTreeMap::new();
    for event in events {
        let before = last.insert(&event.host, event);
        assert_eq!(
            event.own_count(),
            before.map_or(0, Event::own_count) + 1,
            "{name}: {}",
            event.text
        );
        assert!(before.is_none_or(|before| covers(&event.clock, &before.clock)), "{name}");
        for (host, count) in event.clock.iter().filter(|(host, _)| **host != event.host) {
            // A cause always precedes its effects, so the reader already knows it.
            let known = at.get(&(host.as_str(), *count));
            let known = known.unwrap_or_else(|| panic!("{name}: unknown event {host}:{count}"));
            assert!(
                covers(&event.clock, &known.clock),
                "{name}: {} has an incomplete clock",
                event.text
            );
        }
        at.insert((&event.host, event.own_count()), event);
    }
}

fn covers(later: &Clock, earlier: &Clock) -> bool {
    earlier.iter().all(|(host, count)| later.get(host).is_some_and(|own| own >= count))
}

/// Checks that the file matches the view.
pub fn check(name: &str, view: &View) {
    let events = read(name, &export(Format::Shiviz, view));
    check_clocks(name, &events);
    let notes = usize::from(view.log.is_empty())
        + usize::from(view.log.truncated() > 0)
        + usize::from(view.total().skipped > 0);
    assert_eq!(events.len(), notes + view.log.iter().len(), "{name}");
    let first = view.log.truncated();
    let event = |id: u64| &events[notes + usize::try_from(id - first).unwrap()];
    for entry in view.log.iter() {
        let own = event(entry.id);
        let host = match entry.step.input {
            StepInput::Drop(_) | StepInput::Lose(_) | StepInput::Duplicate(..) => {
                "network".to_owned()
            }
            _ => entry.step.replica.to_string(),
        };
        assert_eq!(own.host, host, "{name}: {}", own.text);
        if let Some(message) = entry.step.input.message() {
            assert!(own.text.contains(&format!("[{}]", message.id)), "{name}: {}", own.text);
        }
        let expected = match entry.step.input {
            StepInput::Drop(_) => "dropped",
            StepInput::Lose(_) => "lost",
            StepInput::Duplicate(..) => "duplicated",
            StepInput::Crash => "crashes",
            StepInput::Restart => "restarts",
            _ => "",
        };
        assert!(own.text.contains(expected), "{name}: {}", own.text);
        // The receiver of a message knows everything that the sender knew.
        if let Some(cause) = entry.cause.filter(|cause| *cause >= first) {
            assert!(covers(&own.clock, &event(cause).clock), "{name}: {}", own.text);
        }
    }
}
