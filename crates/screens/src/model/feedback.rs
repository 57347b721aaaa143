//! What the shared state reports: messages to the user, and requests to the screen.

pub(crate) mod answers;
pub(crate) mod notice;

use crate::cells::text;
use crate::command::ids::Screen;
use crate::model::context::Severity;
use crate::model::effect::UiEffect;
use crate::model::feedback::answers::Answers;
use crate::model::feedback::answers::ONE_LINE;
use crate::model::feedback::answers::ResultKind;
use crate::model::feedback::notice::AnswerNotice;
use crate::model::feedback::notice::Notice;
use epaxos_analysis::explain::answer::ClauseLink;
use epaxos_core::script::command::ScriptCommand;
use epaxos_observe::events::log::EntryId;
use epaxos_observe::events::results::{ENTRIES_SHOWN, brief};
use epaxos_protocol::terms::command::Outcome;
use epaxos_protocol::terms::command::text as word;
use epaxos_protocol::terms::id::MessageId;

/// What the shared state reports to the user and to the rest of the monitor.
#[derive(Debug, Default)]
pub struct Feedback {
    /// The message above the prompt.
    pub message: Option<(String, Severity)>,
    /// A message to show after all other messages of the same batch of reports.
    pub last: Option<String>,
    /// The title and the lines of a window to open.
    pub output: Option<(String, Vec<String>)>,
    /// The actions to perform outside the screen.
    pub effects: Vec<UiEffect>,
    /// The requests to the screen, in order.
    pub navigation: Vec<Navigation>,
    /// A number that grows with every visible change, except changes of the view, which has its own
    /// version.
    pub revision: u64,
    /// The results of the latest commands.
    pub(crate) answers: Answers,
    /// The script commands that the present event has caused.
    pub(crate) submitted: Vec<ScriptCommand>,
    /// The notices that a front end without a screen has yet to print.
    pub(crate) unprinted: Vec<Notice>,
    /// The number of answers to proposals so far.
    pub(crate) answered: u64,
}

impl Feedback {
    /// Shows a notice in the message above the prompt, or in a window.
    pub(crate) fn show(&mut self, notice: Notice) {
        match notice {
            Notice::Message(text, severity) => self.set_message(text, severity),
            Notice::Position(sentence) => self.set_message(sentence, Severity::Plain),
            Notice::Breakpoint(sentence) => self.set_message(sentence, Severity::Bad),
            Notice::Failure(sentence) => self.show_error(sentence, None),
            Notice::Output { title, lines } => self.show_output(title, lines),
            Notice::Window { title, lines } => {
                self.output = Some((title, lines));
                self.revision += 1;
            }
            Notice::Answer(answer) => self.show_answer(answer),
        }
    }

    /// Keeps a notice for the printer. As on a screen, it replaces a remark that nobody has seen yet.
    pub(crate) fn keep_for_printer(&mut self, notice: Notice) {
        let takes_the_row = match &notice {
            Notice::Output { lines, .. } => lines.len() == 1,
            Notice::Window { .. } => false,
            Notice::Answer(answer) => !answer.is_live(),
            _ => true,
        };
        if takes_the_row {
            self.clear_message();
        }
        self.unprinted.push(notice);
    }

    /// Withdraws the message above the prompt. A printer keeps errors and results.
    pub(crate) fn clear_message(&mut self) {
        self.message = None;
        self.unprinted.retain(|notice| !notice.is_remark());
    }

    fn set_message(&mut self, text: String, severity: Severity) {
        self.message = Some((text, severity));
        self.revision += 1;
    }

    fn show_error(&mut self, sentence: String, proposal: Option<String>) {
        self.answers.add_error(sentence.clone(), proposal);
        self.set_message(sentence, Severity::Bad);
    }

    fn show_output(&mut self, title: String, lines: Vec<String>) {
        match lines.as_slice() {
            [] => {}
            [line] if text::width(line) < ONE_LINE => {
                self.show_line(line.clone(), ResultKind::Remark);
            }
            _ => {
                self.answers.add_output(title, lines);
                self.output = self.answers.window();
            }
        }
    }

    /// Shows a result of one line, together with the others of the same input.
    fn show_line(&mut self, line: String, kind: ResultKind) {
        self.answers.add(line, kind);
        let (message, severity) = self.answers.message();
        self.set_message(message, severity);
        if self.answers.overflow() {
            self.output = self.answers.window();
        }
    }

    fn show_answer(&mut self, AnswerNotice { name, result, remark, .. }: AnswerNotice) {
        let outcome = match result {
            Ok(outcome) => outcome,
            Err(sentence) => return self.show_error(sentence, Some(name)),
        };
        let listing = listing(&outcome);
        let line = match listing {
            Some(_) => format!("{name} = {}{remark}", brief(&outcome)),
            None => format!("{name} = {outcome}{remark}"),
        };
        let kind =
            if outcome == Outcome::Written { ResultKind::Written } else { ResultKind::Answer };
        self.show_line(line, kind);
        if let Some(lines) = listing {
            self.show_output(name, lines);
        }
    }
}

/// Returns a line for each entry of a list that is too long for one line.
fn listing(outcome: &Outcome) -> Option<Vec<String>> {
    let Outcome::Listed(page) = outcome else { return None };
    let entries = page
        .entries
        .iter()
        .map(|(key, value)| format!("{} = {}", word(key.as_bytes()), word(value)));
    let next = page
        .continues_after()
        .map(|key| format!("the list continues after {}", word(key.as_bytes())));
    (page.entries.len() > ENTRIES_SHOWN).then(|| entries.chain(next).collect())
}

/// A request to the screen. The screen knows which pane shows what.
#[derive(Clone, Debug, PartialEq)]
pub enum Navigation {
    /// Show the details of the selected instance.
    InstanceDetails,
    /// Describe the selected event.
    EventDetails,
    /// Open the prompt with the start of a command. Without text, the prompt keeps its line.
    Prompt(Option<String>),
    /// Open a window with the answer to the selected question.
    Answer,
    /// Go to the evidence of an answer.
    Link(ClauseLink),
    /// Show the details of the selected instance on the main screen.
    Violation,
    /// Show the checks, with this number in the list of properties.
    Checks(epaxos_analysis::check::Property),
    /// Select an event in every list of events, until the cluster continues.
    Event(EntryId),
    /// Select a message in the list of held ones, and focus the list.
    Deliverable(MessageId),
    /// Go to the end of every list of events: the last step is there.
    LastStep,
    /// The user has acted on the cluster, or asked for the present, so all lists follow again.
    Continue,
    /// Show all panes of a screen.
    Screen(Screen),
    /// Show the start of the lesson's text, or of the list.
    TextStart,
    /// Show the end of the lesson's text, which has its question.
    TextEnd,
    /// The user has turned a page of the lesson. Another screen stays, because it shows the new step too.
    PageTurned,
    /// Show the lesson.
    Lesson,
    /// Forget everything about the previous cluster, and show the lesson.
    NewCluster,
}
