//! Compares what the clients of two runs have experienced, over the same span of time.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use crate::timeline::compare_row::{ComparisonRow, row};
use epaxos_analysis::explain::main_cause;
use epaxos_observe::control::load::is_of_load;
use epaxos_observe::metrics::series::{Request, Series, Stage};
use epaxos_observe::text::count::ratio;
use epaxos_observe::text::time::short_time;
use epaxos_observe::view::View;

/// The figures of two runs, and the requests that fared differently.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientComparison {
    /// The latencies of the answers, and the main cause of the tail.
    pub latencies: Vec<ComparisonRow>,
    /// The requests whose wait has changed most, the largest change first.
    pub requests: Vec<ChangedRequest>,
    /// The other figures of the dashboard.
    pub figures: Vec<ComparisonRow>,
}

/// A request that both runs have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangedRequest {
    /// The request in each run.
    pub requests: [Request; 2],
    /// How long it has waited in each.
    pub waits: [Duration; 2],
    /// The main cause of the longer wait.
    pub cause: String,
}

/// Returns the time up to which both runs have had their load. `None` if neither ends early: a run without a load is
/// complete when it comes to rest.
pub fn common_end(runs: [&View; 2]) -> Option<Duration> {
    let last_of_load = runs.map(|view| {
        let of_load = requests(view).filter(|request| is_of_load(&request.command.request));
        of_load.map(Request::arrived).max()
    });
    let latest = last_of_load.into_iter().max()??;
    let end = |view: &View| {
        let last = requests(view).map(Request::arrived).max()?;
        if last + SAME_ARRIVAL < latest {
            return Some(last);
        }
        view.series.open_requests().next()?;
        Some(view.log.iter().next_back()?.time)
    };
    runs.into_iter().filter_map(end).min()
}

/// Returns the number of the steps of a run up to a time, or of those that its log has truncated.
pub fn steps_until(view: &View, end: Duration) -> u64 {
    view.log.len() - view.log.iter().rev().take_while(|entry| entry.time > end).count() as u64
}

fn requests(view: &View) -> impl Iterator<Item = &Request> {
    view.series.open_requests().chain(view.series.ended_requests())
}

impl ClientComparison {
    pub(super) fn of(runs: [&View; 2]) -> Self {
        let of = |label, value: &dyn Fn(&Series) -> Option<String>| {
            row(None, label, runs, |view| value(&view.series).unwrap_or_else(|| NONE.to_owned()))
        };
        let latency = |label, percent, stage| {
            of(label, &|series| series.total().percentile(percent, stage).map(short_time))
        };
        let tail = row(None, "cause of the tail", runs, |view| {
            view.tail().main_share().map_or(NONE, |share| share.root.name()).to_owned()
        });
        let answers = |series: &Series| series.total().reached(Stage::Answer);
        let span = span(runs);
        let figures = vec![
            of("answers", &|series| Some(answers(series).to_string())),
            of("answers/s", &|series| {
                Some(ratio(answers(series) * 1_000, span?.as_millis().try_into().ok()?))
            }),
            of("waiting or failed", &|series| {
                Some((series.waiting()? + series.total().failures).to_string())
            }),
            latency("commit p50", 50, Stage::CommitOfAnswer),
            of("fast path share", &|series| Some(format!("{}%", series.total().fast_percent()?))),
            of("messages per command", &|series| {
                Some(ratio(series.total().messages, series.total().committed()))
            }),
        ];
        let latencies = vec![
            latency("answer p50", 50, Stage::Answer),
            latency("answer p99", 99, Stage::Answer),
            tail,
        ];
        Self { latencies, requests: changed_requests(runs), figures }
    }
}

/// Returns the time from the first commit of either run to the last answer of either. `None` without a commit.
fn span(runs: [&View; 2]) -> Option<Duration> {
    let start = runs.iter().filter_map(|view| view.series.first_commit()).min()?;
    let last_answer = |view: &View| {
        let mut latest = view.series.latest_requests();
        latest.find_map(|request| Some(request.arrived() + request.answered_after()?))
    };
    let end = runs.into_iter().filter_map(last_answer).max().unwrap_or(start);
    // A shorter time would turn a few typed commands into thousands per second.
    Some(end.saturating_sub(start).max(Duration::from_secs(1)))
}

fn changed_requests(runs: [&View; 2]) -> Vec<ChangedRequest> {
    let present = runs[0].series.present().max(runs[1].series.present());
    let id = |request: &Request| (request.at, request.command.request.clone());
    let others: BTreeMap<_, _> = requests(runs[1]).map(|other| (id(other), other)).collect();
    let pairs = requests(runs[0]).filter_map(|one| {
        let other = *others.get(&id(one))?;
        let waits = [one.wait(present)?, other.wait(present)?];
        // Two branches that go on by themselves give the same numbers to different requests.
        let is_same = one.arrived().abs_diff(other.arrived()) <= SAME_ARRIVAL
            || !is_of_load(&one.command.request);
        (is_same && waits[0].abs_diff(waits[1]) >= NOTICEABLE).then_some(([one, other], waits))
    });
    let mut pairs: Vec<_> = pairs.collect();
    pairs.sort_by_key(|([one, _], waits)| (Reverse(waits[0].abs_diff(waits[1])), one.first_step));
    let changed = |(requests, waits): ([&Request; 2], [Duration; 2])| {
        let slower = usize::from(waits[1] > waits[0]);
        let cause = main_cause(&runs[slower].critical_path(requests[slower]));
        ChangedRequest { requests: requests.map(Request::clone), waits, cause }
    };
    pairs.into_iter().take(REQUESTS_MAX).map(changed).collect()
}

const NONE: &str = "–";

/// A repeated proposal has the time of the original, up to the rounding of a change of speed.
const SAME_ARRIVAL: Duration = Duration::from_millis(1);

/// A smaller change may be the time that a live replica takes for its steps.
const NOTICEABLE: Duration = Duration::from_millis(5);

const REQUESTS_MAX: usize = 5;
