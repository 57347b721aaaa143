//! Processes the reports of a cluster, live or simulated, and tells the user what they mean.

use crate::context::answers::{ONE_LINE, ResultKind};
use crate::context::observed::{Observed, Origin};
use crate::context::outage::Outage;
use crate::context::{Context, Navigation, Severity, ShownCluster};
use epaxos_core::control::cluster::Cluster;
use epaxos_core::control::proposals::Answer;
use epaxos_core::control::request::Report;
use epaxos_core::control::request::ScriptResult;
use epaxos_core::observe::cluster_event::ClusterEvent;
use epaxos_core::observe::cluster_event::Effect;
use epaxos_core::observe::cluster_event::StepInput;
use epaxos_core::observe::log::instance_of;
use epaxos_core::observe::results::{ENTRIES_SHOWN, brief};
use epaxos_core::observe::view::View;
use epaxos_core::script::command::ScriptCommand;
use epaxos_protocol::command::{Outcome, text};
use epaxos_protocol::event::Event;

impl Context {
    /// Processes reports of the live cluster.
    pub fn on_reports(&mut self, reports: Vec<Report>) {
        for report in reports {
            self.on_report(Origin::Live, report);
        }
        let message = self.feedback.message.as_ref().map(|(shown, _)| shown.as_str());
        // The past and the branches have replicas of their own.
        let is_shown = self.showing().is_live();
        if let Some(Observed { requests, view, .. }) = &mut self.timeline.live
            && let Some((message, severity)) =
                requests.update_outage(message, is_shown.then_some(view))
        {
            self.notify(message, severity);
        }
        self.check_until();
        if let Some(message) = self.feedback.last.take() {
            self.notify(message, Severity::Good);
        }
    }

    /// Processes the new reports of the displayed replay.
    pub(super) fn follow_replay(&mut self, origin: Origin) {
        let Some(replay) = &mut self.timeline.replay else { return };
        let reports = replay.cluster.take_reports();
        self.on_replay_reports(origin, reports);
    }

    pub(super) fn on_replay_reports(&mut self, origin: Origin, reports: Vec<Report>) {
        if let (Origin::Branch, Some(replay)) = (origin, &mut self.timeline.replay) {
            replay.at = replay.cluster.view().log.len();
        }
        for report in reports {
            self.on_report(origin, report);
        }
    }

    fn on_report(&mut self, origin: Origin, report: Report) {
        if let Report::CommandOutput { request, result } = report {
            return self.on_output(origin, request, result);
        }
        let is_shown = origin != Origin::Live || self.showing().is_live();
        let is_step = matches!(report, Report::Event(ClusterEvent::Step(_)));
        if let Report::Event(event) = &report {
            let live = &self.timeline.live_or_shown().view;
            if origin == Origin::Live && self.is_elsewhere() && begins_process(event, live) {
                self.timeline.expect_new_clock();
            }
            if is_shown {
                self.follow_event(event);
            }
        }
        // The numbers in the header change without the view.
        self.feedback.revision += u64::from(matches!(report, Report::Progress { .. }));
        let last_hit = self.view().breakpoint_hit.clone();
        let answer = self.timeline.apply(origin, report);
        // The user knows what the recorded steps have led to.
        if origin == Origin::Past {
            return;
        }
        if is_shown {
            self.report_violation();
            if is_step && origin == Origin::Live {
                self.show_failed_test();
            }
            if self.view().breakpoint_hit != last_hit {
                self.report_breakpoint();
            }
        }
        match answer {
            // Lines of text have the answers after the steps of their turn.
            Some(answer) if origin == Origin::Live && !self.front_end().has_screen() => {
                self.feedback.answers.untold.push(answer);
            }
            Some(answer) => self.show_answer(&answer, origin),
            None => {}
        }
    }

    fn on_output(&mut self, origin: Origin, request: u64, output: ScriptResult) {
        let Some(Observed { requests, .. }) = self.timeline.observed_mut(origin) else { return };
        if requests.preview.take(request, &output) {
            return;
        }
        let Some(pending) = requests.pending.remove(&request) else {
            return self.show_result(String::new(), output);
        };
        if origin != Origin::Live {
            return self.finish_on_branch(&pending, output);
        }
        // A read-only monitor can propose at no replica.
        if let Err(error) = &output
            && self.settings.cluster != ShownCluster::ReadOnly
        {
            requests.outage = Some(Outage::of_command(error, pending.addressees));
        }
        if matches!(pending.command, ScriptCommand::Step(_)) && self.showing().is_live() {
            self.derived.timers.follow_step(self.timeline.view());
        }
        if !self.continue_until(request, &output) {
            self.show_result(pending.command.to_string(), output);
        }
    }

    /// Reports a new violation. At the first one, opens the Checks screen.
    pub(super) fn report_violation(&mut self) {
        let Some((index, violation)) = self.timeline.shown_mut().checks.next_unreported() else {
            return;
        };
        // The page of a challenge explains its violation.
        if self.challenge_in_force().is_some() {
            return;
        }
        self.notify(format!("#{}: {violation}", violation.at.saturating_sub(1)), Severity::Bad);
        if index == 0 {
            self.navigate(Navigation::Checks(violation.property));
        }
        self.feedback.revision += 1;
    }

    /// Reports the breakpoint hit, and selects its instance and its event.
    pub(super) fn report_breakpoint(&mut self) {
        let Some(hit) = self.view().breakpoint_hit.clone() else { return };
        self.playback.on = false;
        self.derived.subject.is_held = false;
        self.notify(hit.to_string(), Severity::Bad);
        self.timeline.stopped = Some(hit.clone());
        let instance = self.view().log.get(hit.entry).and_then(|entry| instance_of(entry));
        if let Some(instance) = instance.or(self.selection.instance) {
            self.selection.select_for_program(instance);
        }
        self.navigate(Navigation::Event(hit.entry));
    }

    /// Selects the new instance of a displayed step if the selection follows. Reports a panic of a replica.
    fn follow_event(&mut self, event: &ClusterEvent) {
        let ClusterEvent::Step(step) = event else { return };
        if let StepInput::Panic(sentence) = &step.input {
            self.notify(format!("{} has failed: {sentence}", step.replica), Severity::Bad);
        }
        let events = || step.effects.iter().filter_map(Effect::event);
        // The start of an epoch proposes the commands that have waited for it.
        if !matches!(step.input, StepInput::Propose(_))
            && !events().any(|event| matches!(event, Event::Change(_)))
        {
            return;
        }
        for event in events() {
            if let Event::Proposed { instance, commands, .. } = event {
                self.follow_proposal(*instance, commands);
            }
        }
    }

    /// Shows the answer to a proposal.
    pub(crate) fn show_answer(&mut self, answer: &Answer, origin: Origin) {
        let is_simulated = origin != Origin::Live;
        let name = answer.proposal.operation.to_string();
        // A long value must not push the result off the screen.
        let name =
            if self.front_end().has_screen() { crate::text::cut(&name, ONE_LINE) } else { name };
        // A lesson has no live cluster that the user could mistake for the source.
        let source = if is_simulated && !self.settings.has_lessons { " (simulated)" } else { "" };
        let cluster = is_simulated.then_some(self.timeline.switches);
        let outcome = match &answer.result {
            Ok(outcome @ Outcome::Unknown) => {
                let reason = "an earlier attempt may have taken effect";
                let error = format!("{name} = {outcome}: {reason}{source}");
                return self.show_result(name, Err(error));
            }
            Ok(outcome) => outcome,
            Err(error) => {
                // A process may end before the monitor hears of its last proposal.
                let error = if answer.proposal.instance.is_some() || self.is_elsewhere() {
                    format!("{name}: outcome unknown, it may still be executed: {error}{source}")
                } else {
                    format!("{name} failed: {error}{source}")
                };
                if let Some(Observed { requests, view, .. }) = self.timeline.observed_mut(origin) {
                    requests.outage = Some(Outage::of_answer(&error, view));
                    requests.doubt(answer, name.clone());
                }
                return self.show_result(name, Err(error));
            }
        };
        let listing = listing(outcome);
        let line = match listing {
            Some(_) => format!("{name} = {}{source}", brief(outcome)),
            None => format!("{name} = {outcome}{source}"),
        };
        let kind =
            if *outcome == Outcome::Written { ResultKind::Written } else { ResultKind::Answer };
        self.feedback.answers.remember(cluster, line.clone());
        self.show_line(line, kind);
        if let Some(lines) = listing {
            self.show_result(name, Ok(lines));
        }
    }

    /// Says what has become of the commands of the displayed cluster whose outcome was unknown.
    pub(crate) fn report_fates(&mut self) {
        for doubt in std::mem::take(&mut self.timeline.shown_mut().requests.doubts) {
            let Some(fate) = doubt.fate(self.view()) else {
                self.timeline.shown_mut().requests.doubts.push_back(doubt);
                continue;
            };
            // A later answer would bring the error back.
            self.feedback.answers.withdraw_error(&doubt.name);
            self.feedback.answers.remember(self.timeline.shown_source(), fate.clone());
            self.notify(fate, Severity::Plain);
        }
    }
}

/// Whether an event may be the first step that a view gets from a process.
fn begins_process(event: &ClusterEvent, view: &View) -> bool {
    let ClusterEvent::Step(step) = event else { return false };
    matches!(step.input, StepInput::Show(_) | StepInput::Load(_))
        || view.replicas.get(step.replica.index()).is_none_or(|replica| replica.steps == 0)
}

/// Returns a line for each entry of a list that is too long for one line.
fn listing(outcome: &Outcome) -> Option<Vec<String>> {
    let Outcome::Listed(page) = outcome else { return None };
    let entries = page
        .entries
        .iter()
        .map(|(key, value)| format!("{} = {}", text(key.as_bytes()), text(value)));
    let next = page
        .continues_after()
        .map(|key| format!("the list continues after {}", text(key.as_bytes())));
    (page.entries.len() > ENTRIES_SHOWN).then(|| entries.chain(next).collect())
}
