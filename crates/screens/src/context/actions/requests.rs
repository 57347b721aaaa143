//! Sends commands to the cluster, and processes its reports.

use crate::context::addressees::Addressees;
use crate::context::answers::{ONE_LINE, ResultKind};
use crate::context::doubts::Doubt;
use crate::context::outage::Outage;
use crate::context::{Context, Navigation, Severity, ShownCluster};
use crate::shell::help;
use crate::shell::row::{Row, When};
use epaxos_core::control::cluster::ProposalResult;
use epaxos_core::control::load::is_of_load;
use epaxos_core::control::request::Report;
use epaxos_core::control::request::ScriptResult;
use epaxos_core::observe::cluster_event::ClusterEvent;
use epaxos_core::observe::cluster_event::Effect;
use epaxos_core::observe::cluster_event::StepInput;
use epaxos_core::observe::log::instance_of;
use epaxos_core::observe::results::{ENTRIES_SHOWN, brief};
use epaxos_core::script::grammar::ScriptCommand;
use epaxos_core::script::load::LoadWord;
use epaxos_protocol::command::{Outcome, text};
use epaxos_protocol::event::Event;
use epaxos_protocol::id::InstanceId;
use epaxos_protocol::time::Time;

impl Context {
    /// Executes a script command on the displayed cluster: sends it to the live one, or executes it on
    /// a branch. Panes need not know which one is displayed.
    pub fn submit(&mut self, command: ScriptCommand) {
        self.submitted.push(command.clone());
        // The help includes the commands of the screen, which the cluster does not know.
        if let ScriptCommand::Help { command } = &command {
            let result = self.help(command.as_deref().unwrap_or_default());
            return self.notify_error(result);
        }
        self.watching.mark_seen();
        // The changes arrive between commands too, so the monitor derives them from its own view.
        if let ScriptCommand::Watch { words } = &command {
            let output = self.watching.perform(words, &self.view, self.selection.target);
            return self.show_result(command.to_string(), output);
        }
        self.mark_step_start(&command);
        self.await_proposal(&command);
        let live = self.timeline.replay.as_ref().and_then(|replay| replay.live());
        let ends_live_load =
            matches!(command, ScriptCommand::Load { rate: Some(LoadWord::Off), .. })
                && self.view.load.is_none()
                && live.is_some_and(|(live, _)| live.load.is_some());
        if ends_live_load {
            self.notify("the load of the live cluster is off", Severity::Plain);
        } else if self.timeline.replay.is_some() {
            return self.execute_on_branch(&command);
        }
        if let ScriptCommand::Clock { replica, time } = command {
            self.timers.set_forward(replica, Time::default() + time);
        }
        self.supersede_until(&command);
        let addressees = Addressees::of(&command, self.selection.target, &self.view);
        self.requests.addressees.insert(self.requests.next, addressees);
        self.request(command);
    }

    /// Processes reports of the live cluster.
    pub fn on_reports(&mut self, reports: Vec<Report>) {
        for report in reports {
            self.on_report(report);
        }
        self.update_outage();
        self.check_until();
        if let Some(message) = self.feedback.last.take() {
            self.notify(message, Severity::Good);
        }
    }

    /// Adapts the message about a failure to the state of the replicas.
    fn update_outage(&mut self) {
        let Some(mut outage) = self.requests.outage.take() else { return };
        if self.feedback.message.as_ref().is_none_or(|(shown, _)| *shown != outage.shown) {
            return;
        }
        // The past and the branches have replicas of their own.
        match self.timeline.replay.is_none().then(|| outage.message(&self.view)) {
            Some(Ok(over)) => return self.notify(over, Severity::Good),
            Some(Err(error)) if error != outage.shown => {
                self.notify(error.clone(), Severity::Bad);
                outage.shown = error;
            }
            Some(Err(_)) | None => {}
        }
        self.requests.outage = Some(outage);
    }

    fn on_report(&mut self, report: Report) {
        match report {
            Report::Event(event) if self.timeline.replay.is_some() => self.record_event(event),
            Report::Event(event) => {
                self.record_proposals(&event);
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
                    self.on_command_result(request, result);
                }
                for answer in std::mem::take(&mut self.requests.early_answers) {
                    self.on_answer(&answer, false);
                }
            }
            Report::Answer(answer) if self.is_early(&answer) => {
                self.requests.early_answers.push(answer);
            }
            Report::Answer(answer) => self.on_answer(&answer, false),
        }
    }

    /// Whether an answer has overtaken the step that names its command. A replica in another process sends
    /// them on different connections. The step still comes before the result of the pending command.
    fn is_early(&self, answer: &ProposalResult) -> bool {
        self.is_elsewhere()
            && !self.requests.is_idle()
            // A refused proposal has no step.
            && answer.result.is_ok()
            && self.requests.proposal(&answer.request).is_none()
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

    /// Records proposals, and selects the new instance if the selection follows. Reports a panic of
    /// a replica.
    pub(super) fn record_proposals(&mut self, event: &ClusterEvent) {
        let ClusterEvent::Step(step) = event else { return };
        if let StepInput::Panic(sentence) = &step.input {
            self.notify(format!("{} has failed: {sentence}", step.replica), Severity::Bad);
        }
        // The start of an epoch proposes the commands that have waited for it.
        let mut events = step.effects.iter().filter_map(Effect::event);
        if !matches!(step.input, StepInput::Propose(_))
            && !events.any(|it| matches!(it, Event::Change(_)))
        {
            return;
        }
        for effect in &step.effects {
            let Some(Event::Proposed { instance, commands, .. }) = effect.event() else {
                continue;
            };
            self.follow_proposal(*instance, commands);
            let answered = commands.iter().filter(|command| !is_of_load(&command.request));
            // The events of a request come before its result, so this one is of the oldest request.
            let oldest = self.requests.pending.keys().next();
            if oldest.is_some_and(|request| *request < self.requests.demo_end) {
                self.requests.of_demo.extend(answered.map(|command| command.request.clone()));
                continue;
            }
            let answered = answered.take(RECENT_PROPOSALS_MAX).map(|it| (*instance, it.clone()));
            self.requests.recent_proposals.extend(answered);
            while self.requests.recent_proposals.len() > RECENT_PROPOSALS_MAX {
                self.requests.recent_proposals.pop_front();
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
        let command = self.requests.pending.remove(&request);
        let addressees = self.requests.addressees.remove(&request).unwrap_or_default();
        if self.continue_until(request, &output) {
            return;
        }
        if self.requests.steps.remove(&request) && output.is_err() && self.retry_step(request) {
            return;
        }
        // A read-only monitor can propose at no replica.
        if let Err(error) = &output
            && self.settings.cluster != ShownCluster::ReadOnly
        {
            self.requests.outage = Some(Outage::of_command(error, addressees));
        }
        self.show_result(command.unwrap_or_default(), output);
    }

    /// Returns the proposal of an answer from the displayed log.
    fn find_request(&self, answer: &ProposalResult) -> Option<String> {
        let mut entries = self.view.log.iter().rev().take(SEARCHED_ENTRIES);
        entries.find_map(|entry| match &entry.step.input {
            StepInput::Propose(commands) => {
                let mut commands = commands.iter();
                commands.find(|it| it.request == answer.request).map(ToString::to_string)
            }
            _ => None,
        })
    }

    /// Shows an answer of the live cluster, or of a branch if it `is_simulated`.
    pub(super) fn on_answer(&mut self, answer: &ProposalResult, is_simulated: bool) {
        if !is_simulated && self.requests.of_demo.remove(&answer.request) {
            return;
        }
        let proposal = self.requests.proposal(&answer.request);
        let instance = proposal.map(|(instance, _)| *instance);
        let proposal = proposal.map(|(_, command)| command.to_string());
        // In a branch, a request can have the identifier of another one in the live cluster.
        let in_replay = self.timeline.replay.as_ref().and_then(|_| self.find_request(answer));
        let name = in_replay.or(proposal).unwrap_or_else(|| answer.request.to_string());
        // A long value must not push the result off the screen.
        let name =
            if self.front_end().has_screen() { crate::text::cut(&name, ONE_LINE) } else { name };
        // A lesson has no live cluster that the user could mistake for the source.
        let source = if is_simulated && !self.settings.has_lessons { " (simulated)" } else { "" };
        match &answer.result {
            Ok(outcome @ Outcome::Unknown) => {
                let reason = "an earlier attempt may have taken effect";
                let error = format!("{name} = {outcome}: {reason}{source}");
                self.show_result(name, Err(error));
            }
            Ok(outcome @ Outcome::Listed(page)) if page.entries.len() > ENTRIES_SHOWN => {
                let entries = page
                    .entries
                    .iter()
                    .map(|(key, value)| format!("{} = {}", text(key.as_bytes()), text(value)));
                let next = page.continues_after().map(|key| text(key.as_bytes()));
                let next = next.map(|key| format!("the list continues after {key}"));
                let line = format!("{name} = {}{source}", brief(outcome));
                self.show_answer(line, ResultKind::Answer, is_simulated);
                self.show_result(name, Ok(entries.chain(next).collect()));
            }
            Ok(outcome) => {
                let kind = if *outcome == Outcome::Written {
                    ResultKind::Written
                } else {
                    ResultKind::Answer
                };
                self.show_answer(format!("{name} = {outcome}{source}"), kind, is_simulated);
            }
            Err(error) => {
                // A process may end before the monitor hears of its last proposal.
                let error = if instance.is_some() || self.is_elsewhere() {
                    format!("{name}: outcome unknown, it may still be executed: {error}{source}")
                } else {
                    format!("{name} failed: {error}{source}")
                };
                self.requests.outage = Some(Outage::of_answer(&error, &self.view));
                self.show_result(name.clone(), Err(error));
                if let Some(instance) = instance {
                    self.doubt(answer, name, instance, is_simulated);
                }
            }
        }
    }

    fn show_answer(&mut self, line: String, kind: ResultKind, is_simulated: bool) {
        self.answers.remember(is_simulated.then_some(self.timeline.switches), line.clone());
        self.show_line(line, kind);
    }

    /// Remembers a command whose outcome is unknown.
    fn doubt(&mut self, answer: &ProposalResult, name: String, id: InstanceId, is_simulated: bool) {
        let doubts = &mut self.requests.doubts;
        let request = answer.request.clone();
        let simulated_at = is_simulated.then_some(self.timeline.switches);
        doubts.push_back(Doubt { request, name, instance: id, simulated_at });
        if doubts.len() > DOUBTS_MAX {
            doubts.pop_front();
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

/// How many commands with an unknown outcome are followed.
const DOUBTS_MAX: usize = 16;

/// How many of the latest log entries are searched for the proposal of an answer.
const SEARCHED_ENTRIES: usize = 2_000;

/// How many proposals are stored until their answers arrive.
const RECENT_PROPOSALS_MAX: usize = 512;
