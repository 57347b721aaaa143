//! Checks a recorded trace, for `epaxos-tui check`.

use std::fmt::Write;
use std::io::{self, BufRead};

use serde_json::{Value, json};

use epaxos_analysis::check::client_history::{ClientCall, ClientHistory, KeyVerdict};
use epaxos_analysis::check::history::describe_violation;
use epaxos_analysis::check::linearization::OrderVerdict;
use epaxos_analysis::check::recorded::{Finished, NotATrace, Recording};
use epaxos_analysis::check::{Property, Violation};
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_observe::events::cluster_event::{ClusterConfig, Effect, Step, StepInput};
use epaxos_observe::events::log::Log;
use epaxos_observe::text::count::counted;
use epaxos_protocol::event::Reply;
use epaxos_protocol::terms::command;
use epaxos_protocol::terms::command::Command;
use epaxos_protocol::terms::time::Time;

/// The result of the check of a trace.
#[derive(Clone, Debug)]
pub struct CheckReport {
    /// The number of events in the trace.
    pub events: u64,
    /// The number of committed instances.
    pub decided: u64,
    /// The properties that are known to hold, or to be violated.
    pub properties: Vec<Property>,
    /// The violations, in order of detection.
    pub violations: Vec<Violation>,
    /// The event before which the trace skips steps, if it does. Later events are not checked.
    pub skipped_from: Option<u64>,
    /// The unchecked parts, each with the reason.
    pub unchecked: Vec<String>,
    /// The calls of the clients. Empty if the trace does not permit a search for their order.
    pub history: ClientHistory,
    /// The verdict on the calls of each key.
    pub verdicts: Vec<KeyVerdict>,
    /// The properties without a violation that were not checked completely.
    pub undecided: Vec<Property>,
}

/// An error that prevents the check of a trace.
#[derive(Debug, thiserror::Error)]
pub enum CheckError {
    /// The file cannot be read.
    #[error("cannot read the trace")]
    Read(#[from] io::Error),
    /// A line is not a valid event.
    #[error("line {line}: {error}")]
    Line {
        /// The line number, from 1.
        line: usize,
        /// The problem.
        error: NotATrace,
    },
    /// The trace contains no instance.
    #[error("the trace contains no instance, so nothing to check")]
    Empty,
}

/// Reads a trace, one JSON object per line, and checks it. Skips empty lines. If the last line is
/// truncated, because the process was killed or the copy is incomplete, checks the lines before it.
pub fn check(mut trace: impl BufRead) -> Result<CheckReport, CheckError> {
    let mut recording = Recording::default();
    let (mut text, mut cut_off): (_, Option<(usize, NotATrace)>) = (Vec::new(), None);
    for line in 1.. {
        text.clear();
        if trace.read_until(b'\n', &mut text)? == 0 {
            break;
        }
        if text.trim_ascii().is_empty() {
            continue;
        }
        // A truncated line is an error unless it is the last one.
        if let Some((line, error)) = cut_off {
            return Err(CheckError::Line { line, error });
        }
        match recording.line(text.trim_ascii()) {
            Ok(()) => {}
            Err(error @ NotATrace::CutOff(_)) if recording.events() > 0 => {
                cut_off = Some((line, error));
            }
            Err(error) => return Err(CheckError::Line { line, error }),
        }
    }
    let cut_off = cut_off.map(|(line, _)| format!("line {line} is cut off"));
    let events = recording.events();
    let Finished { checker, unchecked, mut undecided } =
        recording.finish().ok_or(CheckError::Empty)?;
    if cut_off.is_some() {
        undecided = Property::ALL.into_iter().filter(|own| checker.guarantees(*own)).collect();
    }
    undecided.retain(|own| checker.violations().iter().all(|found| found.property != *own));
    let shows =
        |property: &Property| checker.guarantees(*property) && !undecided.contains(property);
    let properties = Property::ALL.into_iter().filter(shows).collect();
    let has_history = checker.guarantees(Property::Linearizability)
        && checker.skipped_from().is_none()
        && checker.undecided().is_empty();
    let history = if has_history { checker.client_history() } else { None }.unwrap_or_default();
    Ok(CheckReport {
        verdicts: history.verdicts(),
        undecided,
        history,
        events,
        decided: checker.decided(),
        properties,
        violations: checker.violations().to_vec(),
        skipped_from: checker.skipped_from(),
        unchecked: cut_off.into_iter().chain(unchecked).collect(),
    })
}

impl CheckReport {
    /// Checks a history of clients in which every key has the value `initial` at first. `None` if no client has called.
    pub(crate) fn of_history(
        history: Option<ClientHistory>,
        initial: Option<&command::Value>,
    ) -> Self {
        // A history omits the calls that have certainly failed. These have completed, so they leave no doubt.
        let lacks_answers = history.as_ref().is_none_or(|ClientHistory { calls, .. }| {
            !calls.is_empty() && calls.iter().all(|own| own.call.answer.is_none())
        });
        let history = history.unwrap_or_default();
        let (verdicts, property) = (history.verdicts_from(initial), Property::Linearizability);
        let with = |wanted| verdicts.iter().filter(move |it| it.verdict == wanted);
        let violations =
            with(OrderVerdict::Violated).map(|KeyVerdict { key, offender, .. }| {
                let at = offender.map_or(0, |index| history.calls[index].end());
                let sentence = describe_violation(key, &[], None);
                Violation { property, at, replica: None, instance: None, sentence }
            });
        let violations: Vec<_> = violations.collect();
        let unchecked = with(OrderVerdict::Undecided).map(|KeyVerdict { key, .. }| {
            format!("the operations on {key}: the search for their order exceeded its budget")
        });
        let mut unchecked: Vec<_> = unchecked.collect();
        if lacks_answers {
            unchecked.push("the answers: no call has completed with ok".to_owned());
        }
        let is_decided = unchecked.is_empty() || !violations.is_empty();
        Self {
            events: history.calls.iter().map(|it| 1 + u64::from(it.call.answer.is_some())).sum(),
            decided: 0,
            properties: Vec::from_iter(is_decided.then_some(property)),
            violations,
            skipped_from: None,
            undecided: Vec::from_iter((!is_decided).then_some(property)),
            unchecked,
            history,
            verdicts,
        }
    }

    /// Returns the violations, followed by the calls around those of linearizability.
    pub(crate) fn findings(&self) -> Vec<String> {
        let violations = self.violations.iter().map(|it| format!("event {}: {it}", it.at));
        violations.chain(self.verdicts.iter().flat_map(|it| self.history.describe(it))).collect()
    }

    /// Returns the calls as a run for the monitor. After a violation, it has the calls of that key up
    /// to the offending answer.
    pub(crate) fn run_of_clients(&self) -> RunTree {
        let calls = &self.history.calls;
        let offender = self.verdicts.iter().find_map(|it| Some(&calls[it.offender?]));
        let is_shown =
            |it: &&ClientCall| offender.is_none_or(|offender| it.is_related_to(offender));
        let mut steps = Vec::new();
        for ClientCall { request, replica, call, .. } in calls.iter().filter(is_shown) {
            let command = Command { request: request.clone(), operation: call.operation.clone() };
            let step = |now, input, effects| Step {
                replica: *replica,
                now: Time(now),
                input,
                effects,
                timer: None,
            };
            steps.push(step(call.asked, StepInput::Propose(vec![command.clone()]), Vec::new()));
            if let Some((time, outcome)) = call.answer.clone() {
                let reply = Reply {
                    command,
                    outcome,
                    commit_latency: None,
                    execute_latency: None,
                    path: None,
                };
                steps.push(step(time, StepInput::Wake, vec![Effect::Reply(reply)]));
            }
        }
        steps.retain(|step| offender.is_none_or(|offender| step.now.0 <= offender.end()));
        steps.sort_by_key(|step| step.now);
        // The next odd number is a size of a cluster.
        let replicas = calls.iter().map(|it| it.replica.index() + 1).fold(3, usize::max) | 1;
        let config = ClusterConfig { external: true, ..ClusterConfig::new(replicas) };
        let (mut run, mut log) = (RunTree::new(config), Log::new(1).inferred(true));
        for step in steps {
            log.append(step);
            run.record_steps(BranchId::MAIN, &log);
        }
        run
    }

    /// Formats the result as text: the properties, the violations, and the unchecked parts.
    pub fn to_text(&self) -> String {
        let (events, decided) = (counted(self.events, "event"), counted(self.decided, "instance"));
        // A history of clients has no instances.
        let has_instances =
            self.properties.iter().chain(&self.undecided).any(|own| *own == Property::Agreement);
        let mut text = if has_instances {
            format!("{events}, {decided} decided\n")
        } else {
            format!("{events}\n")
        };
        for property in &self.properties {
            let holds = self.violations.iter().all(|violation| violation.property != *property);
            let sign = if holds { "ok  " } else { "FAIL" };
            writeln!(text, "{sign} {property:<16} {}", property.summary()).expect("infallible");
        }
        for property in &self.undecided {
            writeln!(text, "?    {property:<16} undecided").expect("infallible");
        }
        for finding in self.findings() {
            writeln!(text, "{finding}").expect("infallible");
        }
        for unchecked in &self.unchecked {
            writeln!(text, "not checked: {unchecked}").expect("infallible");
        }
        text
    }

    /// Formats the result as one JSON object.
    pub(crate) fn to_json(&self) -> Value {
        let violations = self.violations.iter().map(|violation| {
            json!({
                "event": violation.at,
                "property": violation.property.name(),
                "replica": violation.replica.map(|replica| replica.to_string()),
                "instance": violation.instance.map(|instance| instance.to_string()),
                "sentence": violation.sentence,
            })
        });
        json!({
            "events": self.events,
            "decided": self.decided,
            "properties": self.properties.iter().map(|it| it.name()).collect::<Vec<_>>(),
            "violations": violations.collect::<Vec<_>>(),
            "blind_since": self.skipped_from,
            "unchecked": self.unchecked,
            "undecided": !self.undecided.is_empty(),
        })
    }
}
