//! Sends commands to the cluster, and processes its reports.

use crate::context::addressees::Addressees;
use crate::context::answers::{ONE_LINE, ResultKind};
use crate::context::outage::Outage;
use crate::context::proposals::Answered;
use crate::context::requests::Pending;
use crate::context::{Context, Navigation, Severity, ShownCluster};
use crate::effect::UiEffect;
use crate::shell::help;
use crate::shell::row::{Row, When};
use epaxos_core::control::request::Report;
use epaxos_core::control::request::ScriptResult;
use epaxos_core::observe::cluster_event::ClusterEvent;
use epaxos_core::observe::cluster_event::Effect;
use epaxos_core::observe::cluster_event::StepInput;
use epaxos_core::observe::log::instance_of;
use epaxos_core::observe::results::{ENTRIES_SHOWN, brief};
use epaxos_core::script::command::{Inspection, ScriptCommand};
use epaxos_core::script::session::ScriptRequest;
use epaxos_protocol::command::{Outcome, text};
use epaxos_protocol::event::Event;
use epaxos_protocol::time::Time;

impl Context {
    /// Executes a script command on the displayed cluster: sends it to the live one, or executes it on
    /// a branch. Panes need not know which one is displayed.
    pub fn submit(&mut self, command: ScriptCommand) {
        if !self.has_consent_to(&command) {
            return;
        }
        self.submitted.push(command.clone());
        // The help includes the commands of the screen, which the cluster does not know.
        if let ScriptCommand::Inspect(Inspection::Help(command)) = &command {
            let result = self.help(command.as_deref().unwrap_or_default());
            return self.notify_error(result);
        }
        self.watching.mark_seen();
        // The changes arrive between commands too, so the monitor derives them from its own view.
        if let ScriptCommand::Watch(request) = &command {
            let output = self.watching.perform(request.clone(), &self.view, self.selection.target);
            return self.show_result(command.to_string(), output);
        }
        self.mark_step_start(&command);
        self.subject.awaits_proposal |= command.proposes();
        let ends_live_load = matches!(command, ScriptCommand::Load(None))
            && self.view.load.is_none()
            && self.timeline.live_view(&self.view).load.is_some();
        if ends_live_load {
            self.notify("the load of the live cluster is off", Severity::Plain);
        } else if !self.showing().is_live() {
            let result = self.execute_on_branch(&command);
            return self.notify_error(result);
        }
        if let ScriptCommand::Clock { replica, time } = command {
            self.timers.set_forward(replica, Time::default() + time);
        }
        match command {
            ScriptCommand::Run => self.end_until(),
            // The command itself removes the breakpoint of `until`.
            ScriptCommand::Unbreak(_) => self.jobs.until = None,
            _ => {}
        }
        self.request(command);
    }

    /// Sends a request to the live cluster, also while a replay is shown.
    pub(crate) fn request(&mut self, command: ScriptCommand) {
        let default_replica = self.selection.target;
        let id = self.requests.add(&command, Addressees::of(&command, default_replica, &self.view));
        self.feedback.effects.push(UiEffect::Request(ScriptRequest {
            id,
            default_replica,
            command,
        }));
    }

    /// Processes reports of the live cluster.
    pub fn on_reports(&mut self, reports: Vec<Report>) {
        for report in reports {
            self.on_report(report);
        }
        let message = self.feedback.message.as_ref().map(|(shown, _)| shown.as_str());
        // The past and the branches have replicas of their own.
        let live = self.showing().is_live().then_some(&self.view);
        if let Some((message, severity)) = self.requests.update_outage(message, live) {
            self.notify(message, severity);
        }
        self.check_until();
        if let Some(message) = self.feedback.last.take() {
            self.notify(message, Severity::Good);
        }
    }

    fn on_report(&mut self, report: Report) {
        let executing = self.requests.executing();
        // Nearly every report is an event, which completes no answer.
        let may_answer = !matches!(report, Report::Event(_));
        if let Report::Event(ClusterEvent::Step(step)) = &report {
            self.requests.proposals.on_step(step, executing);
        }
        match report {
            Report::Event(event) if !self.showing().is_live() => self.record_event(event),
            Report::Event(event) => {
                self.follow_event(&event);
                let last_hit = self.view.breakpoint_hit.clone();
                let is_step = matches!(event, ClusterEvent::Step(_));
                self.record_event(event);
                self.report_violation();
                if is_step {
                    self.show_failed_test();
                }
                if self.view.breakpoint_hit != last_hit {
                    self.report_breakpoint();
                }
            }
            Report::CommandOutput { request, result } => {
                if !self.requests.preview.take(request, &result) {
                    self.requests.proposals.on_output(request, result.is_err());
                    self.on_command_result(request, result);
                }
            }
            Report::Answer(answer) => self.requests.proposals.on_answer(answer, executing),
        }
        // Lines of text have the answers after the steps of their turn.
        if may_answer && self.front_end().has_screen() {
            for answered in self.take_answers() {
                self.show_answer(&answered, false);
            }
        }
    }

    /// Returns the new answers to the user's proposals in the live cluster.
    pub(crate) fn take_answers(&mut self) -> Vec<Answered> {
        let mut answers = self.requests.proposals.take_answers(self.timeline.live_view(&self.view));
        answers.retain(|answered| {
            answered.number.is_none_or(|number| number >= self.requests.demo_end)
        });
        answers
    }

    /// Reports a new violation. At the first one, opens the Checks screen.
    pub(super) fn report_violation(&mut self) {
        let Some((index, violation)) = self.checks.next_unreported() else { return };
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
        let Some(hit) = self.view.breakpoint_hit.clone() else { return };
        self.playback.on = false;
        self.subject.is_held = false;
        self.notify(hit.to_string(), Severity::Bad);
        self.timeline.stopped = Some(hit.clone());
        let instance = self.view.log.get(hit.entry).and_then(|entry| instance_of(entry));
        if let Some(instance) = instance.or(self.selection.instance) {
            self.selection.select_for_program(instance);
        }
        self.navigate(Navigation::Event(hit.entry));
    }

    /// Selects the new instance of a displayed step if the selection follows. Reports a panic of a replica.
    pub(super) fn follow_event(&mut self, event: &ClusterEvent) {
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

    /// Shows the main commands, or explains a command, a topic or a term.
    pub(crate) fn help(&mut self, name: &str) -> Result<(), String> {
        let front = self.front_end();
        // A later state may allow the other examples.
        let applies = |row: &Row| {
            self.is_available(row) || !self.is_read_only() && row.when != When::Resettable
        };
        let lines = match name {
            "" if self.challenge_in_force().is_some() => {
                help::overview(help::IN_CHALLENGE, front, applies)
            }
            "" => help::overview(help::ESSENTIALS, front, applies),
            name => help::about(name, front, &self.settings.keys)?,
        };
        self.feedback.message = None;
        self.show_result(format!("help {name}").trim_end().to_owned(), Ok(lines));
        Ok(())
    }

    fn on_command_result(&mut self, request: u64, output: ScriptResult) {
        let Pending { line, addressees, is_step } =
            self.requests.pending.remove(&request).unwrap_or_default();
        if self.continue_until(request, &output) {
            return;
        }
        if is_step && output.is_err() && self.retry_step(request) {
            return;
        }
        // A read-only monitor can propose at no replica.
        if let Err(error) = &output
            && self.settings.cluster != ShownCluster::ReadOnly
        {
            self.requests.outage = Some(Outage::of_command(error, addressees));
        }
        self.show_result(line, output);
    }

    /// Shows an answer of the live cluster, or of a branch if it `is_simulated`.
    pub(crate) fn show_answer(&mut self, answered: &Answered, is_simulated: bool) {
        let name = answered.name();
        // A long value must not push the result off the screen.
        let name =
            if self.front_end().has_screen() { crate::text::cut(&name, ONE_LINE) } else { name };
        // A lesson has no live cluster that the user could mistake for the source.
        let source = if is_simulated && !self.settings.has_lessons { " (simulated)" } else { "" };
        let cluster = is_simulated.then_some(self.timeline.switches);
        let outcome = match &answered.answer.result {
            Ok(outcome @ Outcome::Unknown) => {
                let reason = "an earlier attempt may have taken effect";
                let error = format!("{name} = {outcome}: {reason}{source}");
                return self.show_result(name, Err(error));
            }
            Ok(outcome) => outcome,
            Err(error) => {
                // A process may end before the monitor hears of its last proposal.
                let error = if answered.instance.is_some() || self.is_elsewhere() {
                    format!("{name}: outcome unknown, it may still be executed: {error}{source}")
                } else {
                    format!("{name} failed: {error}{source}")
                };
                self.requests.outage = Some(Outage::of_answer(&error, &self.view));
                self.requests.doubt(answered, name.clone(), cluster);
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
        self.answers.remember(cluster, line.clone());
        self.show_line(line, kind);
        if let Some(lines) = listing {
            self.show_result(name, Ok(lines));
        }
    }

    /// Says what has become of the commands of the displayed cluster whose outcome was unknown.
    pub(crate) fn report_fates(&mut self) {
        let shown = self.timeline.shown_source();
        for doubt in std::mem::take(&mut self.requests.doubts) {
            match (doubt.simulated_at == shown).then(|| doubt.fate(&self.view)).flatten() {
                Some(fate) => {
                    // A later answer would bring the error back.
                    self.answers.withdraw_error(&doubt.name);
                    self.answers.remember(shown, fate.clone());
                    self.notify(fate, Severity::Plain);
                }
                None => self.requests.doubts.push_back(doubt),
            }
        }
    }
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
