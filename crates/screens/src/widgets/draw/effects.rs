//! What a step has done, in a few phrases: `fast path, commits, executes, answers ok`.

use ratatui::style::Style;
use ratatui::text::{Line, Span};

use crate::cells::text;
use crate::cells::theme::Theme;
use crate::model::context::Context;
use crate::widgets::draw::members;
use epaxos_analysis::difference::Difference;
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::{Entry, instance_of};
use epaxos_observe::events::results::brief;
use epaxos_observe::events::trace::reach;
use epaxos_observe::text::count::counted;
use epaxos_protocol::event::{Cause, Event, StatusChange};
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::epoch::{member_list, member_name};
use epaxos_protocol::terms::id::InstanceId;
use epaxos_protocol::terms::message::MessageKind;
use epaxos_protocol::terms::quorum::ReplicaSet;

/// Returns the effects of a step in at most `columns`.
pub(crate) fn line(cx: &Context, entry: &Entry, columns: usize) -> Line<'static> {
    let mut effects = Effects { theme: cx.theme(), own: instance_of(entry), phrases: Vec::new() };
    effects.add_input(cx, entry);
    // A single commit can lead to thousands of events.
    for event in entry.events() {
        if effects.phrases.len() < PHRASES_MAX {
            effects.add_event(event);
        }
    }
    effects.add_results(entry);
    effects.add_messages(cx, entry);
    if effects.phrases.is_empty() {
        effects.add(inaction(cx, entry), cx.theme().dim());
    }
    effects.fit(columns)
}

struct Effects {
    theme: Theme,
    /// The instance of the step, which needs no name.
    own: Option<InstanceId>,
    phrases: Vec<Phrase>,
}

struct Phrase {
    words: String,
    style: Style,
    /// Whether a narrow row can do without it, mostly because the other phrases imply it.
    is_optional: bool,
}

impl Effects {
    fn add(&mut self, words: impl Into<String>, style: Style) {
        self.phrases.push(Phrase { words: words.into(), style, is_optional: false });
    }

    fn add_optional(&mut self, words: impl Into<String>, style: Style) {
        self.phrases.push(Phrase { words: words.into(), style, is_optional: true });
    }

    /// Adds what the input itself does.
    fn add_input(&mut self, cx: &Context, entry: &Entry) {
        let theme = self.theme;
        match &entry.step.input {
            StepInput::Deliver(envelope) => {
                if Difference::is_in_reply(cx.view(), envelope, entry.cause) {
                    self.add("differs", theme.differing());
                }
            }
            StepInput::Propose(_) | StepInput::Wake => {}
            StepInput::Drop(_) => self.add("dropped", theme.bad()),
            StepInput::Lose(_) => self.add("lost", theme.bad()),
            StepInput::Duplicate(_, copy) => {
                self.add(format!("duplicated as {copy}"), theme.notable());
            }
            StepInput::Crash | StepInput::Restart if entry.inferred => {
                self.add("a durable state is assumed", theme.dim());
            }
            StepInput::Crash => self.add("keeps its durable state", theme.text()),
            StepInput::Restart => self.add_optional("has its durable state", theme.text()),
            StepInput::Load(_) => self.add("loads its stored state", theme.text()),
            StepInput::Reconnect(peers) => self.add(format!("reaches {peers}"), theme.text()),
            StepInput::Unreachable(peers) => self.add(reach(*peers), theme.text()),
            StepInput::Panic(sentence) => self.add(sentence, theme.bad()),
            StepInput::Show(shown) => {
                self.add(format!("after {}", counted(shown.skipped, "unseen step")), theme.text());
            }
            StepInput::Wipe(incarnation) => {
                let name = member_name(entry.step.replica, *incarnation);
                self.add(format!("starts empty, as {name}"), theme.text());
            }
            StepInput::Change(request) => {
                self.add(member_list(&request.members), theme.membership());
            }
        }
    }

    fn add_event(&mut self, event: &Event) {
        let theme = self.theme;
        let (words, style) = match event {
            Event::Status(change) => return self.add_change(change),
            Event::Proposed { instead_of: Some(noop), instance, .. } => {
                (format!("proposes {noop} again as {instance}"), theme.text())
            }
            Event::Proposed { instance, .. } => (self.about("proposes", *instance), theme.text()),
            Event::HeldBack { cause, .. } => (format!("defers it ({cause})"), theme.notable()),
            Event::Repeated { request } => (format!("{request} is repeated"), theme.text()),
            Event::Blocked { instance, on, .. } if Some(*instance) == self.own => {
                (format!("waits for {on}"), theme.text())
            }
            Event::Blocked { instance, on, .. } => {
                return self.add_optional(format!("{instance} waits for {on}"), theme.text());
            }
            Event::Recovering { instance, ballot } => {
                (format!("{} in {ballot}", self.about("recovers", *instance)), theme.notable())
            }
            Event::Joined { ballot, .. } => (format!("joins {ballot}"), theme.text()),
            Event::RuleApplied { rule, .. } => (format!("rule {}", rule.name()), theme.notable()),
            Event::Truncated { up_to, .. } => (format!("truncates {up_to}"), theme.dim()),
            Event::Lagging { .. } => ("lags too far".to_owned(), theme.bad()),
            Event::CaughtUp => ("has caught up".to_owned(), theme.notable()),
            Event::SnapshotInstalled { .. } => ("installs a snapshot".to_owned(), theme.notable()),
            Event::Silent { peer, .. } => {
                return self.add_optional(format!("{peer} is silent"), theme.notable());
            }
            Event::AnswersAgain { peer } => (format!("{peer} answers again"), theme.notable()),
            Event::Ignored { reason, .. } => (format!("ignored: {reason}"), theme.dim()),
            Event::Change(change) => (members::note(change), theme.membership()),
            Event::Executed { .. }
            | Event::Searched { .. }
            | Event::Members { .. }
            | Event::TimerFired(_) => return,
        };
        self.add(words, style);
    }

    fn add_change(&mut self, change: &StatusChange) {
        let theme = self.theme;
        let verb = if change.to.is_committed() { "commits" } else { "accepts" };
        let mut words = self.about(verb, change.instance);
        if change.payload == Payload::Noop {
            words.push_str(" a no-op");
        }
        match &change.cause {
            Cause::Proposed => {}
            Cause::PreAccept { proposal, .. } if *proposal == change.after => {
                self.add("agrees", theme.text());
            }
            Cause::PreAccept { proposal, .. } => {
                let difference = Difference::between(proposal, &change.after);
                self.add(format!("differs: {}", difference.in_words()), theme.differing());
            }
            Cause::FastQuorum { .. } | Cause::SingleAcceptor { .. } => {
                self.add("fast path", theme.strong());
                self.add_optional(words, theme.text());
            }
            Cause::SlowPath { .. } => self.add("slow path", theme.strong()),
            Cause::RecoveryQuorum { .. } if change.payload != Payload::Noop => {
                self.add("recovered", theme.strong());
                self.add_optional(words, theme.text());
            }
            Cause::SlowQuorum { .. } | Cause::RecoveryQuorum { .. } => {
                self.add(words, theme.strong());
            }
            Cause::Committed { .. } if change.payload != Payload::Noop => {
                self.add_optional(words, theme.text());
            }
            Cause::Accept { .. }
            | Cause::Recovery(_)
            | Cause::Committed { .. }
            | Cause::BeyondCut => self.add(words, theme.text()),
        }
    }

    /// Adds the executions, and the answers to clients.
    fn add_results(&mut self, entry: &Entry) {
        let executed: Vec<InstanceId> = entry.executions().map(|(id, _)| id).collect();
        let mut replies = entry.replies();
        let first_reply = replies.next();
        let words = match executed[..] {
            [] => None,
            [only] => Some(self.about("executes", only)),
            [first, second] => Some(format!("executes {first} {second}")),
            _ => Some(format!("executes {}", counted(executed.len(), "instance"))),
        };
        if let Some(words) = words {
            let style = self.theme.text();
            self.phrases.push(Phrase { words, style, is_optional: first_reply.is_some() });
        }
        let Some(reply) = first_reply else { return };
        let answer = match replies.count() {
            0 => text::cut(&brief(&reply.outcome), ANSWER_COLUMNS_MAX),
            more => counted(more + 1, "client"),
        };
        self.add(format!("answers {answer}"), self.theme.strong());
    }

    /// Adds the receivers of each kind of message, except that of a plain reply.
    fn add_messages(&mut self, cx: &Context, entry: &Entry) {
        let arrived = entry.step.input.message().map(|envelope| envelope.message.kind());
        let mut kinds: Vec<(MessageKind, ReplicaSet)> = Vec::new();
        for envelope in entry.sent() {
            let kind = envelope.message.kind();
            match kinds.iter_mut().find(|(known, _)| *known == kind) {
                Some((_, receivers)) => _ = receivers.insert(envelope.to),
                None => kinds.push((kind, [envelope.to].into_iter().collect())),
            }
        }
        let peers = cx.view().quorums_at(entry.step.replica).replicas() - 1;
        let has_said_more = !self.phrases.is_empty();
        for (kind, receivers) in kinds {
            let is_reply = arrived.and_then(reply_to) == Some(kind);
            let names =
                if receivers.len() >= peers { "all".to_owned() } else { text::listed(receivers) };
            match kind {
                _ if is_reply && has_said_more => {}
                _ if is_reply => self.add("replies", self.theme.text()),
                MessageKind::PreAccept => self.add(format!("asks {names}"), self.theme.text()),
                _ if has_said_more => {
                    self.add_optional(format!("{kind} to {names}"), self.theme.dim());
                }
                _ => self.add(format!("{kind} to {names}"), self.theme.text()),
            }
        }
    }

    /// Returns a verb, with its instance if that is another one than the step's.
    fn about(&self, verb: &str, instance: InstanceId) -> String {
        if Some(instance) == self.own { verb.to_owned() } else { format!("{verb} {instance}") }
    }

    /// Joins the phrases. The optional ones give way first, and then the end is cut.
    fn fit(mut self, columns: usize) -> Line<'static> {
        let width = |phrases: &[Phrase]| {
            let words: usize = phrases.iter().map(|phrase| text::width(&phrase.words)).sum();
            words + COMMA.len() * phrases.len().saturating_sub(1)
        };
        while width(&self.phrases) > columns
            && self.phrases.len() > 1
            && let Some(index) = self.phrases.iter().rposition(|phrase| phrase.is_optional)
        {
            self.phrases.remove(index);
        }
        let mut line = Line::default();
        let last = self.phrases.len().saturating_sub(1);
        for (index, Phrase { mut words, style, .. }) in self.phrases.into_iter().enumerate() {
            if index < last {
                words.push_str(COMMA);
            }
            let room = columns.saturating_sub(line.width());
            // The sign of a cut needs a column too.
            if index < last && text::width(&words) >= room {
                line.push_span(Span::styled(text::cut(&format!("{words} "), room), style));
                break;
            }
            line.push_span(Span::styled(text::cut(&words, room), style));
        }
        line
    }
}

/// Returns the words for a step without any event.
fn inaction(cx: &Context, entry: &Entry) -> &'static str {
    let arrived = entry.step.input.message().map(|envelope| envelope.message.kind());
    let is_reply = MessageKind::ALL.into_iter().any(|request| reply_to(request) == arrived);
    match arrived {
        _ if cx.view().config.external => "nothing visible",
        Some(_) if is_reply => "waits for more",
        _ => "no change",
    }
}

/// Returns the kind of the usual reply to a request.
pub(crate) fn reply_to(request: MessageKind) -> Option<MessageKind> {
    match request {
        MessageKind::PreAccept => Some(MessageKind::PreAcceptReply),
        MessageKind::Accept => Some(MessageKind::AcceptReply),
        MessageKind::Recover => Some(MessageKind::RecoverReply),
        MessageKind::Validate => Some(MessageKind::ValidateReply),
        MessageKind::Seal => Some(MessageKind::SealReply),
        MessageKind::Close => Some(MessageKind::CloseReply),
        _ => None,
    }
}

const COMMA: &str = ", ";

/// The number of phrases after which further events get none. No row has room for them.
const PHRASES_MAX: usize = 24;

/// The most columns of a value in an answer.
const ANSWER_COLUMNS_MAX: usize = 24;
