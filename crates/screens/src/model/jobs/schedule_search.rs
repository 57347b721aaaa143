//! Searches for a schedule from the displayed position.

use crate::command::action::Action;
use crate::model::checks::Checks;
use crate::model::context::{Context, Severity};
use crate::model::jobs::SearchStart;
use crate::model::jobs::actions::seek_first;
use crate::model::jobs::actions::start_task;
use crate::model::jobs::task::Work;
use crate::model::requests::acknowledgement::as_text;
use crate::model::timeline::travel::go_to;
use epaxos_core::timeline::goal::Goal;
use epaxos_core::timeline::search::{ScheduleSearch, SearchOutcome};
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::text::count::counted;
use epaxos_observe::view::View;
use epaxos_protocol::rules::removed::RemovedRule;

/// Starts the search for a schedule that reaches a goal.
pub(crate) fn start_search(cx: &mut Context, goal: Goal) -> Result<(), String> {
    cx.timeline.run_tree().check_reproducible()?;
    if RemovedRule::of(cx.view().config.options.rules).is_some() {
        return Err("find cannot search a run with a rule off".to_owned());
    }
    if let Some(search) = cx.jobs.search() {
        return Err(format!("a search for {} is still running; cancel stops it", search.goal));
    }
    let from = cx.timeline.position();
    let (branch, at) = from;
    let is_live = cx.showing().is_live();
    if is_live && let Some(ended) = cx.timeline.run_tree().main().ended {
        return Err(format!("a search cannot start here: {ended}"));
    }
    if let Some(message) = already_met(&goal, cx.view(), cx.checks()) {
        cx.notify(message, Severity::Plain);
        return Ok(());
    }
    if seek_first(cx, branch, at, Action::Find(goal.clone())) {
        return Ok(());
    }
    let as_text = as_text(goal.texts());
    cx.notify(with_advice(format!("searching for {goal}{as_text}"), &goal), Severity::Plain);
    let cluster = cx.timeline.run_tree_mut().at(branch, at).map_err(|error| error.to_string())?;
    let work = Work::Search(Box::new(ScheduleSearch::new(&cluster, goal.clone())));
    start_task(
        cx,
        format!("searching for {goal}"),
        work,
        Some(SearchStart { goal, from, is_live }),
    );
    Ok(())
}

/// Creates a branch with the result, and shows it unless that would disturb the user.
pub(in crate::model) fn show_search_result(
    cx: &mut Context,
    search: SearchStart,
    outcome: SearchOutcome,
) {
    let is_live = cx.showing().is_live();
    let moved = cx.timeline.position() != search.from || is_live != search.is_live;
    let disturbs = cx.is_user_busy || moved;
    let SearchStart { goal, from: (from, at), .. } = search;
    let SearchOutcome::Run { steps, shortest, wrong } = outcome else {
        let message = format!("no schedule found for {goal}: the search has reached its limit");
        return cx.notify(with_advice(message, &goal), Severity::Bad);
    };
    let conditions = match cx.timeline.run_tree_mut().at(from, at) {
        Ok(cluster) => cluster.view().conditions.clone(),
        Err(error) => return cx.notify(error.to_string(), Severity::Bad),
    };
    let count = steps.len();
    let run_tree = cx.timeline.run_tree_mut();
    let branch = match run_tree.branch(from, at, &conditions, None) {
        Ok(branch) => branch,
        Err(sentence) => return cx.notify(sentence, Severity::Bad),
    };
    for step in steps {
        run_tree.add_step(branch, step);
    }
    let name = run_tree.get(branch).map(|it| it.name.clone()).unwrap_or_default();
    if !disturbs && let Err(sentence) = go_to(cx, branch, u64::MAX) {
        return cx.notify(sentence, Severity::Bad);
    }
    let steps = counted(count, "step");
    let how = shortest.map_or_else(String::new, |among| format!(", and {among}"));
    let opens =
        if disturbs { format!("switch {name} shows it") } else { format!("this is {name}") };
    let violation = wrong.map(|violation| format!("; {violation}")).unwrap_or_default();
    cx.notify(format!("{goal}: found in {steps}{how}; {opens}{violation}"), Severity::Good);
}

/// Returns a message if a run has reached a goal for good. A goal about steps waits for the next one that matches.
pub(in crate::model) fn already_met(goal: &Goal, view: &View, checks: &Checks) -> Option<String> {
    let at = match checks.violations().first() {
        _ if goal.is_event() => return None,
        None if goal.violation => return None,
        Some(violation) if goal.is_violation() => violation.at.saturating_sub(1),
        _ => goal.already(view)?,
    };
    Some(format!("{goal}: already true at #{at}"))
}

fn with_advice(message: String, goal: &Goal) -> String {
    match goal.advice() {
        Some(advice) => format!("{message}; {advice}"),
        None => message,
    }
}
