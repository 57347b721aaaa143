//! Runs external replicas through a lesson, and checks its expectations.

use std::str::FromStr;

use crate::evidence::Evidence;
use crate::external_cluster::ExternalCluster;
use crate::finding::Finding;
use crate::marks::Marks;
use crate::marks::{ExpectationVerdict, JudgedExpectation};
use crate::outside_view::{OutsideView, expectations};
use crate::processes::Notify;
use crate::rules::Scope;
use crate::saved_failure::SavedFailure;
use crate::setup::Setup;
use epaxos_core::lesson::expectation::Expectation;
use epaxos_core::lesson::{Lesson, LessonStep};
use epaxos_core::script::session::Session;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::ClusterConfig;

/// Starts replicas, runs them through a lesson, and saves a failure.
pub(super) fn run(
    lesson: &Lesson,
    view: &OutsideView,
    setup: &Setup,
    notify: Notify,
) -> Result<(Marks, Option<ExternalCluster>), String> {
    let (options, _ports) = setup.cluster(lesson.config.replicas())?;
    let endpoints = options.endpoints.iter().map(ToString::to_string).collect();
    let config = ClusterConfig { endpoints, ..lesson.config.clone() };
    let mut cluster = ExternalCluster::start(&options, config, Scope::Lesson, notify)?;
    let mut marks = play(lesson, view, &mut cluster, setup.stops_at_failure);
    let Some(reason) = marks.reason() else { return Ok((marks, None)) };
    if setup.start.is_some()
        && let Some(evidence) = marks.evidence.first_mut()
    {
        let folder = setup.logs.as_deref();
        evidence.file =
            Some(SavedFailure::save(&cluster, evidence.verdict(&lesson.title, &reason), folder));
    }
    Ok((marks, setup.stops_at_failure.then_some(cluster)))
}

fn play(
    lesson: &Lesson,
    view: &OutsideView,
    cluster: &mut ExternalCluster,
    stops_at_failure: bool,
) -> Marks {
    let mut report = Marks { title: lesson.title.clone(), ..Marks::default() };
    let mut session = Session::default();
    let mut evidence = None;
    for (index, step) in lesson.steps.iter().enumerate() {
        let output = perform(step, &mut session, cluster);
        let trace = cluster.take_trace();
        let failure = session.take_failure();
        report.trace.push((step.heading.clone(), trace.clone()));
        report.stopped = output.as_ref().err().cloned();
        let Ok(output) = output else { break };
        for (_, expectation) in expectations(lesson).filter(|(after, _)| *after == index) {
            let line = expectation.line;
            let expected = expectation.to_string();
            let mut verdict = judge(expectation, cluster, &output, &trace, failure.as_deref());
            if view.hidden.contains(&line) && verdict != ExpectationVerdict::Held {
                verdict = ExpectationVerdict::NotSeen;
            }
            if evidence.is_none() && matches!(verdict, ExpectationVerdict::NotHeld(_)) {
                let finding = Finding::from(expected.clone())
                    .by(named(&expected))
                    .involving(named(&expected));
                let mut own = Evidence::of(&finding, cluster, line);
                own.instead = expectation.nearest_lines(&output, &trace);
                evidence = Some(own);
            }
            report.judged.push(JudgedExpectation { line, expected, verdict });
        }
        if stops_at_failure && !(report.is_passed() && cluster.violations().is_empty()) {
            break;
        }
    }
    let mut unanswered = None;
    if report.is_passed() && !view.leaves_requests_open {
        let allows_errors = expectations(lesson).any(|(_, own)| own.expects_failure());
        unanswered = cluster.wait_for_answers(allows_errors);
    }
    let mut findings = cluster.all_findings();
    findings.extend(unanswered);
    let stopped = report.stopped.as_ref().map(|(_, reason)| Finding::from(reason.clone()));
    let first = findings.first().or(stopped.as_ref());
    let evidence = evidence.or_else(|| first.map(|finding| Evidence::of(finding, cluster, 0)));
    report.violations = findings.into_iter().map(|finding| finding.sentence).collect();
    // A lesson has all its points or none.
    let points = if report.is_passed() { lesson.points } else { 0 };
    Marks { evidence: Vec::from_iter(evidence), points, ..report }
}

/// Returns the replicas or the instances that the author of a lesson names in an expectation.
fn named<T: FromStr>(expected: &str) -> impl Iterator<Item = T> {
    let words = expected.split(|sign: char| !sign.is_alphanumeric() && sign != '.');
    let names = words.filter(|word| word.starts_with('R'));
    names.filter_map(|name| name.trim_end_matches('.').parse().ok())
}

/// Runs the commands of a step, and returns their output.
fn perform(
    step: &LessonStep,
    session: &mut Session,
    cluster: &mut ExternalCluster,
) -> Result<Vec<String>, (usize, String)> {
    let mut output = Vec::new();
    for (line, command) in &step.commands {
        let lines = session.perform(cluster, command);
        // A question may need more than the messages show.
        if command.is_read_only() {
            output.extend(lines.unwrap_or_default());
            continue;
        }
        output.extend(lines.map_err(|reason| (*line, reason))?);
        // Deliver all messages if the cluster is not paused, as in a lesson.
        if !cluster.view().conditions.paused {
            cluster.settle().map_err(|error| (*line, error.to_string()))?;
        }
    }
    Ok(output)
}

fn judge(
    expectation: &Expectation,
    cluster: &mut ExternalCluster,
    output: &[String],
    trace: &[String],
    failure: Option<&str>,
) -> ExpectationVerdict {
    if expectation.is_internal() {
        return ExpectationVerdict::NotSeen;
    }
    match expectation.check(cluster, output, trace) {
        Ok(Ok(())) => ExpectationVerdict::Held,
        Ok(Err(reason)) | Err(reason) => {
            // A failed command of this step may be the cause.
            let reasons: Vec<&str> = std::iter::once(reason.as_str()).chain(failure).collect();
            ExpectationVerdict::NotHeld(reasons.join("; "))
        }
    }
}
