//! Opens the monitor on the cause of a failure.

use crate::cli::arguments::outputs::OutputArguments;
use crate::cli::arguments::screen::ScreenArguments;
use crate::cli::monitor::MonitorSetup;
use epaxos_grade::external_cluster::ExternalCluster;
use epaxos_grade::marks::ExpectationVerdict;
use epaxos_grade::marks::Marks;
use epaxos_grade::saved_failure::Verdict;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::log::instance_of;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::view::View;
use epaxos_protocol::terms::command::shown;
use epaxos_protocol::terms::id::InstanceId;
use epaxos_screens::FailedTest;

/// Pauses the replicas that have failed a scenario, and shows them.
pub(crate) fn watch(
    screen: &ScreenArguments,
    marks: &Marks,
    mut cluster: ExternalCluster,
) -> anyhow::Result<()> {
    let mut conditions = NetworkConditions { paused: true, ..cluster.view().conditions.clone() };
    if marks.is_suite {
        // A suite holds every message by a rule. From now on the pause does.
        conditions.holds.clear();
    }
    cluster.set_conditions(conditions)?;
    let step = marks.trace.last().map_or("", |(heading, _)| heading);
    let evidence = marks.evidence.first().cloned().unwrap_or_default();
    let reason = match marks.judged.last().map(|judged| &judged.verdict) {
        Some(ExpectationVerdict::NotHeld(reason)) if marks.is_suite => reason.clone(),
        _ => marks.reason().unwrap_or_default(),
    };
    let mut verdict = evidence.verdict(step, &reason);
    // Only the present takes commands.
    verdict.cause.step = None;
    show(screen, verdict, cluster)
}

/// Shows a cluster at the step of its failure.
pub(crate) fn show(
    screen: &ScreenArguments,
    verdict: Verdict,
    cluster: ExternalCluster,
) -> anyhow::Result<()> {
    let view = cluster.view();
    let monitor =
        MonitorSetup::prepare(screen, &OutputArguments::default(), view.config.replicas())?;
    let Some(mut monitor) = monitor else { return Ok(()) };
    let Verdict { title, reason, situation, mut cause } = verdict;
    cause.instances.retain(|id| view.payload(*id).is_some());

    let mut test = FailedTest::default();
    test.rule = cause.rule.as_deref().map(shown::on_one_line);
    test.reason = shown::on_one_line(&reason);
    test.steps = view.log.len();
    test.at = cause.step.map_or(test.steps, |step| step.min(test.steps));
    let last_active = || {
        let entries = view.log.iter().rev().filter(|entry| entry.id < test.at);
        let is_suspect = |replica| cause.replicas.first().is_none_or(|first| *first == replica);
        let own = entries.filter(|entry| is_suspect(entry.step.replica));
        own.filter_map(|entry| instance_of(entry)).find(|id| view.payload(*id).is_some())
    };
    test.instance = cause.instances.first().copied().or_else(last_active);

    let mut lines = vec![test.reason.clone()];
    lines.extend(
        situation.iter().flat_map(|situation| [String::new(), shown::on_one_line(situation)]),
    );
    if !cause.instances.is_empty() {
        lines.extend([String::new(), "The instances at fault:".to_owned()]);
        lines.extend(cause.instances.iter().filter_map(|id| describe(view, *id)));
    }
    monitor.screen.window = Some((format!("failed: {}", shown::on_one_line(&title)), lines));
    monitor.screen.failed_test = Some(test);
    monitor.show_external(cluster)
}

fn describe(view: &View, id: InstanceId) -> Option<String> {
    let known = view.best_known(id)?;
    Some(format!("  {id}  {}  {} with {}", known.payload, known.phase, known.attributes))
}
