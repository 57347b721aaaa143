//! The trace as text, with the time of each line and the gap since the line above.

use std::fmt::Write;
use std::time::Duration;

use epaxos_observe::events::trace::TraceLine;
use epaxos_observe::network::fields::EventFields;
use epaxos_observe::network::query::Query;
use epaxos_observe::text::count::counted;
use epaxos_observe::text::time::{short_duration, timestamp};
use epaxos_observe::view::View;

/// Returns the lines that match a filter, after a comment that counts them.
pub fn text(view: &View, filter: &Query) -> String {
    let lines = lines(view, filter);
    let mut text = format!("# {}", heading(view, filter, lines.len()));
    if view.trace_truncated() > 0 {
        let forgotten = counted(view.trace_truncated(), "earlier line");
        write!(text, "; the monitor no longer keeps {forgotten}").expect("strings take any text");
    }
    if view.config.external {
        text.push_str("; the events are inferred, and executions, stores and timers are unknown");
    }
    text.push('\n');
    lines.iter().fold(text, |text, line| text + line + "\n")
}

/// Says how many lines the trace has, and how many of them match a filter.
pub fn heading(view: &View, filter: &Query, matches: usize) -> String {
    let all = counted(view.trace_len, "line");
    if filter.is_empty() { all } else { format!("{matches} of {all}, with {filter}") }
}

/// Returns the lines that match a filter, each with its step and its times.
pub fn lines(view: &View, filter: &Query) -> Vec<String> {
    let matches = |line: &&TraceLine| {
        filter.is_empty() || filter.matches(&EventFields::of_line(line, view), || line.to_string())
    };
    let mut above = None;
    let timed = |line: &TraceLine| {
        let time = line.entry.time;
        let gap = gap(above.replace(time), time);
        format!("{:>12} {gap:>7} #{} {line}", timestamp(time), line.entry.id)
    };
    view.trace.iter().filter(matches).map(timed).collect()
}

/// Formats the time since the line above. The first line has none.
pub fn gap(above: Option<Duration>, time: Duration) -> String {
    above
        .map(|above| format!("+{}", short_duration(time.saturating_sub(above))))
        .unwrap_or_default()
}
