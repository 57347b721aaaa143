//! The requests that the list shows, and the cells of each.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::cells::text;
use epaxos_analysis::explain::part_summary;
use epaxos_observe::metrics::series::{Request, RequestKey};
use epaxos_observe::network::fields::EventFields;
use epaxos_observe::network::query::Query;
use epaxos_observe::text::count::counted;
use epaxos_observe::text::time::short_duration;
use epaxos_observe::view::View;
use epaxos_observe::view::wait::main_part;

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

/// Returns the requests that the monitor keeps. Of very many open ones, it takes those at both ends.
pub(super) fn kept(view: &View) -> BTreeMap<RequestKey, &Request> {
    let series = &view.series;
    let open = series.open_requests().take(OPEN_MAX);
    let open = open.chain(series.open_requests().rev().take(OPEN_MAX));
    let all = open.chain(series.slowest_requests()).chain(series.latest_requests());
    all.map(|request| (request.key(), request)).collect()
}

/// Returns the kept requests that match a filter, in order. Words also match the `cause` of a request.
pub(super) fn listed<'a>(
    view: &'a View,
    order: Order,
    filter: &Query,
    cause: impl Fn(&Request) -> String,
) -> Vec<&'a Request> {
    let matches = |request: &&Request| {
        let words = || format!("{} {}", cells(view, request).join(" "), cause(request));
        filter.matches(&EventFields::of_request(request), words)
    };
    let mut requests: Vec<_> = kept(view).into_values().rev().filter(matches).collect();
    if order == Order::Slowest {
        requests.sort_by_key(|request| Reverse(request.wait(view.series.present())));
    }
    requests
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

/// Returns the cause of the main part of a request's wait.
pub(super) fn main_cause(view: &View, request: &Request) -> String {
    if let Some(failure) = request.end.filter(|end| !end.is_answered) {
        let wait = short_duration(failure.wait.unwrap_or_default());
        return format!("its replica {} failed after {wait}", request.at);
    }
    let parts = view.critical_path(request);
    main_part(&parts).map(|index| part_summary(&parts[index])).unwrap_or_default()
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
        let requests = listed(view, order, filter, |request| main_cause(view, request));
        let shown = &requests[..requests.len().min(PRINTED_MAX)];
        lines.push(format!("Clients, {}: {}", order.name(), summary(view, shown.len())));
        lines.extend(shown.iter().map(|request| format!("  {}", sentence(view, request))));
        if requests.len() == shown.len() {
            break;
        }
    }
    lines
}

/// Returns a row as one line, in which each cell has its title.
pub(super) fn sentence(view: &View, request: &Request) -> String {
    let [command, others @ ..] = cells(view, request);
    let others = others.into_iter().chain([main_cause(view, request)]).zip(&TITLES[1..]);
    let filled = others.filter(|(cell, _)| !cell.is_empty());
    let named: Vec<_> = filled.map(|(cell, title)| format!("{title} {cell}")).collect();
    format!("{command}: {}", named.join(", "))
}

const OPEN_MAX: usize = 100;

const PRINTED_MAX: usize = 10;
