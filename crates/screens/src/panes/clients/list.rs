//! The requests that the list shows, and the cells of each.

use std::cmp::Reverse;

use crate::cells::text;
use epaxos_analysis::explain;
use epaxos_observe::metrics::series::{Request, SLOWEST_KEPT};
use epaxos_observe::network::fields::EventFields;
use epaxos_observe::network::query::Query;
use epaxos_observe::text::count::counted;
use epaxos_observe::text::time::short_duration;
use epaxos_observe::view::View;
use epaxos_observe::view::wait::sums;

/// Which requests come first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Order {
    #[default]
    Slowest,
    Newest,
}

impl Order {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Slowest => "slowest first",
            Self::Newest => "newest first",
        }
    }

    pub(super) fn other(self) -> Self {
        match self {
            Self::Slowest => Self::Newest,
            Self::Newest => Self::Slowest,
        }
    }
}

/// Why a request has waited.
#[derive(Clone, Debug)]
pub(super) struct Causes {
    /// The main cause in words.
    pub main: String,
    /// The names of all its roots.
    roots: Vec<&'static str>,
}

impl Causes {
    pub(super) fn of(view: &View, request: &Request) -> Self {
        if let Some(failure) = request.end.filter(|end| !end.is_answered) {
            let wait = short_duration(failure.wait.unwrap_or_default());
            let main = format!("its replica {} failed after {wait}", request.at);
            return Self { main, roots: Vec::new() };
        }
        let parts = view.critical_path(request);
        let roots = sums(parts.iter()).into_iter().map(|(root, _)| root.name()).collect();
        Self { main: explain::main_cause(&parts), roots }
    }
}

/// Returns the requests that the monitor keeps. Of very many open ones, it takes those at both ends.
pub(super) fn kept(view: &View) -> impl Iterator<Item = &Request> {
    let series = &view.series;
    let newer = series.open_requests().rev();
    let count =
        usize::try_from(series.request_count() - series.ended_count()).unwrap_or(usize::MAX);
    let newest = newer.take(count.saturating_sub(OPEN_MAX).min(OPEN_MAX));
    series.open_requests().take(OPEN_MAX).chain(newest).chain(series.ended_requests())
}

/// Returns the kept requests that match a filter, in order. Words also match the `causes` of a request.
pub(super) fn listed<'a>(
    view: &'a View,
    order: Order,
    filter: &Query,
    causes: impl Fn(&Request) -> Causes,
) -> Vec<&'a Request> {
    let matches = |request: &&Request| {
        let words = || {
            let Causes { main, roots } = causes(request);
            format!("{} {main} {}", cells(view, request).join(" "), roots.join(" "))
        };
        filter.is_empty() || filter.matches(&EventFields::of_request(request, view), words)
    };
    let mut requests: Vec<_> = kept(view).filter(matches).collect();
    requests.sort_by_key(|request| Reverse((request.first_step, &request.command.request)));
    if order == Order::Slowest {
        requests.sort_by_key(|request| Reverse(request.wait(view.series.present())));
    }
    requests
}

/// Says which requests the monitor has kept. `None` if it has them all.
pub(super) fn what_is_kept(view: &View) -> Option<String> {
    let series = &view.series;
    let latest = series.latest_requests().len();
    let ended = (series.ended_count() > latest as u64)
        .then(|| format!("the last {latest} requests, and the {SLOWEST_KEPT} slowest of the run"));
    let open = (series.waiting() > Some(2 * OPEN_MAX as u64))
        .then(|| format!("the {OPEN_MAX} oldest and newest that wait"));
    let parts: Vec<_> = ended.into_iter().chain(open).collect();
    (!parts.is_empty()).then(|| format!("kept: {}", parts.join("; ")))
}

/// The titles of [`cells`], and of the cause.
pub(super) const TITLES: [&str; 7] =
    ["command", "client", "instance", "path", "commit", "answer", "cause"];

/// Returns what the list says about a request, except for its cause.
pub(super) fn cells(view: &View, request: &Request) -> [String; 6] {
    let wait = request.wait(view.series.present()).map_or("?".to_owned(), short_duration);
    [
        text::abridged(&request.command.operation).to_string(),
        request.command.request.to_string(),
        request.instance.map_or_else(|| format!("at {}", request.at), |(id, _)| id.to_string()),
        request.commit.map(|(_, path)| path.to_string()).unwrap_or_default(),
        request.commit.map(|(time, _)| short_duration(time)).unwrap_or_default(),
        match request.end {
            None => format!(">{wait}"),
            Some(end) if end.is_answered => wait,
            Some(_) => "failed".to_owned(),
        },
    ]
}

/// Counts the listed requests, and those that wait.
pub(super) fn summary(view: &View, listed: usize) -> String {
    let all = view.series.request_count();
    let share = if listed as u64 == all { String::new() } else { format!("{listed} of ") };
    let waiting = view.series.waiting().filter(|_| !view.config.external);
    let waiting = waiting.map_or("?".to_owned(), |count| count.to_string());
    format!("{share}{}, {waiting} waiting", counted(all, "request"))
}

/// Returns the list for a monitor without a screen: the slowest requests, and the newest ones if that leaves any out.
pub(crate) fn as_text(view: &View, filter: &Query) -> Vec<String> {
    let mut lines = Vec::new();
    for order in [Order::Slowest, Order::Newest] {
        let requests = listed(view, order, filter, |request| Causes::of(view, request));
        let shown = &requests[..requests.len().min(PRINTED_MAX)];
        lines.push(format!("Clients, {}: {}", order.name(), summary(view, shown.len())));
        lines.extend(shown.iter().map(|request| format!("  {}", sentence(view, request))));
        if requests.len() == shown.len() {
            break;
        }
    }
    lines.extend(what_is_kept(view));
    lines
}

/// Returns a row as one line, in which each cell has its title.
pub(super) fn sentence(view: &View, request: &Request) -> String {
    let [command, others @ ..] = cells(view, request);
    let others = others.into_iter().chain([Causes::of(view, request).main]).zip(&TITLES[1..]);
    let filled = others.filter(|(cell, _)| !cell.is_empty());
    let named: Vec<_> = filled.map(|(cell, title)| format!("{title} {cell}")).collect();
    format!("{command}: {}", named.join(", "))
}

const OPEN_MAX: usize = 200;

const PRINTED_MAX: usize = 10;
