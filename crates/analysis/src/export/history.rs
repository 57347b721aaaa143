//! The calls of the clients as a figure: a bar from each request to its answer, the faults, and a
//! point at which each call can have taken effect.

use std::collections::{BTreeMap, BTreeSet};

use crate::check::Checker;
use crate::check::client_history::{ClientHistory, KeyVerdict};
use crate::check::linearization::OrderVerdict;
use crate::export::figure::Figure;
use crate::text;
use epaxos_observe::text::count::counted;
use epaxos_observe::view::View;

/// Draws the history of a run.
pub(super) fn of_run(view: &View) -> String {
    let mut checker = Checker::for_options(&view.config.options);
    let mut cuts = 0;
    for entry in view.log.iter().take_while(|_| view.log.truncated() == 0) {
        let now = view.conditions_at(entry.id).map_or(cuts, |conditions| conditions.cuts.len());
        if std::mem::replace(&mut cuts, now) != now {
            checker.record_fault(format!("{} cut", counted(now, "link")));
        }
        checker.step(&entry.step);
    }
    let is_complete = view.log.truncated() == 0 && checker.skipped_from().is_none();
    match checker.client_history().filter(|_| is_complete) {
        Some(history) => picture(&history, &history.verdicts()),
        None => {
            Figure::default().finish(TITLE, ["A history needs all steps of the run.".to_owned()])
        }
    }
}

/// Draws the last calls of a history as SVG. After a violation, draws the calls of that key which
/// lead to it.
pub fn picture(history: &ClientHistory, verdicts: &[KeyVerdict]) -> String {
    let offender = verdicts.iter().find_map(|verdict| verdict.offender);
    let relevant = history.calls.iter().enumerate().filter(|(index, call)| {
        offender.is_none_or(|it| {
            let offender = &history.calls[it];
            call.is_related_to(offender)
                && (*index <= it || *index < it + CALLS_MAX / 2 && call.call.asked < offender.end())
        })
    });
    let shown: BTreeMap<_, _> = relevant.rev().take(CALLS_MAX).collect();
    let mut times: BTreeSet<_> = shown.values().flat_map(|it| [it.call.asked, it.end()]).collect();
    let period = times.first().copied().unwrap_or(0)..times.last().copied().unwrap_or(0);
    let faults = history.faults.iter().filter(|(time, _)| period.contains(time)).take(CALLS_MAX);
    times.extend(faults.clone().map(|(time, _)| *time));
    let x = |time: u64| 270 + 28 * times.range(..time).count();
    let top = 28 + 14 * faults.clone().count();

    let mut figure = Figure::default();
    for (row, (time, fault)) in faults.enumerate() {
        figure.line("dashed bad", (x(*time), 8 + 14 * row), (x(*time), top + ROW * shown.len()));
        figure.text("bad", (x(*time) + 4, 14 + 14 * row), &text::one_line(fault, 40));
    }
    let points = points(history, verdicts);
    for (row, (index, call)) in shown.iter().enumerate() {
        let (y, is_offender) = (top + ROW * row, offender == Some(*index));
        let bad = if is_offender { "bad" } else { "" };
        let open = if call.call.answer.is_none() { "dashed" } else { "" };
        figure.text(bad, (12, y), &text::one_line(&call.to_string(), 38));
        figure.line(&format!("call {open} {bad}"), (x(call.call.asked), y), (x(call.end()), y));
        if is_offender {
            figure.text(bad, (x(call.end()) + 6, y), "no order explains this answer");
        } else if let Some((place, time)) = points.get(index) {
            figure.line("", (x(*time) + 10, y - 8), (x(*time) + 10, y + 8));
            figure.text("strong", (x(*time) + 13, y - 10), &place.to_string());
        }
    }
    let has = |wanted| verdicts.iter().any(|it| it.verdict == wanted);
    let verdict = match (has(OrderVerdict::Violated), has(OrderVerdict::Undecided)) {
        (true, _) => "Not linearizable. The numbers order the longest linearizable prefix.",
        (false, true) => "Undecided: the search for a linear order reached its limit.",
        (false, false) => "Linearizable. The numbers order the calls of each key.",
    };
    let count = format!("{} of {}", shown.len(), counted(history.calls.len(), "call"));
    figure.finish(
        TITLE,
        [format!("{count}, each from its request to its answer."), verdict.to_owned()],
    )
}

/// Returns for each ordered call its position, and the earliest time at which it can take effect.
fn points(history: &ClientHistory, verdicts: &[KeyVerdict]) -> BTreeMap<usize, (usize, u64)> {
    let mut points = BTreeMap::new();
    for verdict in verdicts {
        let mut time = 0;
        for (index, place) in verdict.order.iter().zip(1..) {
            time = history.calls[*index].call.asked.max(time);
            points.insert(*index, (place, time));
        }
    }
    points
}

const TITLE: &str = "History of the clients";

/// The number of calls that fit on a page.
const CALLS_MAX: usize = 30;

/// The height of a call, in pixels.
const ROW: usize = 26;
