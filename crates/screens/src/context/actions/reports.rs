//! Processes the reports of a cluster, live or simulated, and tells the user what they mean.

use crate::context::answers::ONE_LINE;
use crate::context::notice::AnswerNotice;
use crate::context::notice::Notice;
use crate::context::observed::{Observed, Origin};
use crate::context::outage::Outage;
use crate::context::requests::Pending;
use crate::context::{Context, Navigation, Severity};
use epaxos_core::control::cluster::Cluster;
use epaxos_core::control::proposals::Answer;
use epaxos_core::control::request::Report;
use epaxos_core::control::request::ScriptResult;
use epaxos_core::observe::cluster_event::ClusterEvent;
use epaxos_core::observe::cluster_event::Effect;
use epaxos_core::observe::cluster_event::StepInput;
use epaxos_core::observe::log::instance_of;
use epaxos_core::observe::view::View;
use epaxos_protocol::command::Outcome;
use epaxos_protocol::event::Event;

impl Context {
    /// Processes the new reports of the displayed replay.
    pub(super) fn follow_replay(&mut self, origin: Origin) {
        let Some(replay) = &mut self.timeline.replay else { return };
        if origin == Origin::Branch {
            replay.at = replay.cluster.view().log.len();
        }
        for report in replay.cluster.take_reports() {
            self.on_report(origin, report);
        }
    }

    /// Returns the command that an output ends. Keeps a preview, and shows an output without a command.
    pub(super) fn take_pending(
        &mut self,
        origin: Origin,
        request: u64,
        output: &ScriptResult,
    ) -> Option<Pending> {
        let Observed { requests, .. } = self.timeline.observed_mut(origin)?;
        if requests.preview.take(request, output) {
            return None;
        }
        let pending = requests.pending.remove(&request);
        if pending.is_none() {
            self.show_result(String::new(), output.clone());
        }
        pending
    }

    /// Processes a report that is no output.
    pub(super) fn on_report(&mut self, origin: Origin, report: Report) {
        let is_shown = origin != Origin::Live || self.showing().is_live();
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
            if self.view().breakpoint_hit != last_hit {
                self.report_breakpoint();
            }
        }
        if let Some(answer) = answer {
            self.show_answer(&answer, origin);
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
        self.tell(Notice::Breakpoint(hit.to_string()));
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

    /// Tells the answer to a proposal.
    fn show_answer(&mut self, answer: &Answer, origin: Origin) {
        let is_simulated = origin != Origin::Live;
        let name = answer.proposal.operation.to_string();
        // A long value must not push the result off the screen.
        let name =
            if self.front_end().has_screen() { crate::text::cut(&name, ONE_LINE) } else { name };
        // A lesson has no live cluster that the user could mistake for the source.
        let remark = if is_simulated && !self.kind.is_course() { " (simulated)" } else { "" };
        let result = match &answer.result {
            Ok(outcome @ Outcome::Unknown) => {
                Err(format!("{name} = {outcome}: an earlier attempt may have taken effect{remark}"))
            }
            Ok(outcome) => Ok(outcome.clone()),
            Err(error) => {
                // A process may end before the monitor hears of its last proposal.
                let error = if answer.proposal.instance.is_some() || self.is_elsewhere() {
                    format!("{name}: outcome unknown, it may still be executed: {error}{remark}")
                } else {
                    format!("{name} failed: {error}{remark}")
                };
                if let Some(Observed { requests, view, .. }) = self.timeline.observed_mut(origin) {
                    requests.outage = Some(Outage::of_answer(&error, view));
                    requests.doubt(answer, name.clone());
                }
                Err(error)
            }
        };
        let source = is_simulated.then_some(self.timeline.switches);
        self.feedback.answered += 1;
        self.tell(Notice::Answer(AnswerNotice { name, result, source, remark }));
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
