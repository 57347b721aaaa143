//! The clients: which requests they wait for, and how long their last answers took.

use std::collections::{BTreeMap, VecDeque};

use ratatui::Frame;
use ratatui::layout::Position;
use ratatui::text::Line;

use crate::cells::area::take_top;
use crate::cells::glyphs;
use crate::cells::text;
use crate::cells::text::{cell, number, whole};
use crate::command::pane_key::PaneKey;
use crate::model::context::Context;
use crate::widgets::draw::{clock, draw_lines, framed, row_of};
use crate::widgets::list::ListState;
use crate::widgets::pane::{Handled, ListFilter, Pane, Placement};
use epaxos_observe::events::cluster_event::{Effect, StepInput};
use epaxos_observe::events::log::{Entry, EntryId};
use epaxos_observe::events::results::brief;
use epaxos_observe::network::fields::EventFields;
use epaxos_observe::text::count::counted;
use epaxos_observe::view::View;
use epaxos_protocol::event;
use epaxos_protocol::terms::command::{Client, Command};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::time::Time;

/// The list of clients.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClientsPane {
    list: ListState,
    filter: ListFilter,
    clients: BTreeMap<Client, ClientActivity>,
    /// The number of switches between clusters, and the next log entry to read.
    read: (u64, EntryId),
}

/// What a client has asked, and what it was answered.
#[derive(Clone, Debug, Default)]
struct ClientActivity {
    /// The unanswered requests by number, with the replica that received them, the time on its
    /// clock, and the step. The replicas limit them.
    waiting: BTreeMap<u64, (ReplicaId, Time, EntryId)>,
    /// The replica that received the last request.
    replica: ReplicaId,
    answered: u64,
    /// How many requests were received more than once.
    repeated: u64,
    /// How many requests remained unanswered, because their replica crashed.
    unknown: u64,
    /// The last answers with their latencies, the newest first. The steps of another implementation
    /// have only the times at which the monitor relayed them, so their latencies are unknown.
    answers: VecDeque<(String, String)>,
}

impl ClientActivity {
    fn propose(&mut self, command: &Command, entry: &Entry) {
        let replica = entry.step.replica;
        let earlier =
            self.waiting.insert(command.request.number, (replica, entry.step.now, entry.id));
        self.repeated += u64::from(earlier.is_some());
        self.replica = replica;
    }

    fn answer(&mut self, reply: &event::Reply, entry: &Entry, view: &View) {
        let Some((_, since, step)) = self.waiting.remove(&reply.command.request.number) else {
            return;
        };
        self.answered += 1;
        let answer = format!("{} = {}", reply.command, brief(&reply.outcome));
        let latency = if entry.inferred {
            "?".to_owned()
        } else {
            clock::between(view, [step, entry.id], entry.step.now.since(since))
        };
        self.answers.push_front((latency, answer));
        self.answers.truncate(ANSWERS);
    }

    fn crash(&mut self, replica: ReplicaId) {
        let before = self.waiting.len();
        self.waiting.retain(|_, (receiver, ..)| *receiver != replica);
        self.unknown += u64::try_from(before - self.waiting.len()).unwrap_or(0);
    }

    /// Returns the latencies of the last answers.
    fn latencies(&self) -> String {
        let latencies = self.answers.iter().map(|(latency, _)| latency.as_str());
        latencies.collect::<Vec<_>>().join(" ")
    }
}

impl ClientsPane {
    /// Reads the log entries since the last call, or all of them after a switch to another cluster.
    fn read_log(&mut self, cx: &Context) {
        if self.read.0 != cx.timeline.switches {
            self.read = (cx.timeline.switches, 0);
            self.clients.clear();
        }
        for id in self.read.1.max(cx.view().log.truncated())..cx.view().log.len() {
            if let Some(entry) = cx.view().log.get(id) {
                self.read_entry(entry, cx.view());
            }
        }
        self.read.1 = cx.view().log.len();
    }

    fn read_entry(&mut self, entry: &Entry, view: &View) {
        let replica = entry.step.replica;
        match &entry.step.input {
            StepInput::Propose(commands) => {
                for command in commands {
                    let client = self.clients.entry(command.request.client.clone()).or_default();
                    client.propose(command, entry);
                }
            }
            StepInput::Crash | StepInput::Panic(_) => {
                self.clients.values_mut().for_each(|client| client.crash(replica));
            }
            _ => {}
        }
        for effect in &entry.step.effects {
            if let Effect::Reply(reply) = effect
                && let Some(client) = self.clients.get_mut(&reply.command.request.client)
            {
                client.answer(reply, entry, view);
            }
        }
    }

    /// Returns the clients that match the filter.
    fn listed(&self) -> Vec<(&Client, &ClientActivity)> {
        let query = self.filter.query();
        let matches = |(client, history): &(&Client, &ClientActivity)| {
            let mut fields = EventFields::default();
            fields.replicas.push(history.replica);
            query.is_empty() || query.matches(&fields, || client.to_string())
        };
        self.clients.iter().filter(matches).collect()
    }
}

impl Pane for ClientsPane {
    fn titles(&self) -> &'static [&'static str] {
        &["Clients"]
    }

    fn sync(&mut self, place: Placement, cx: &mut Context) {
        let rows = place.height(HEADINGS);
        if rows > 0 {
            self.read_log(cx);
            self.list.keep_in_view(self.listed().len(), rows);
        }
    }

    fn handle(&mut self, command: PaneKey, place: Placement, _cx: &mut Context) -> Handled {
        let PaneKey::Go(to) = command else { return Handled::Ignored };
        self.list.go(to.by(place.height(HEADINGS)), self.listed().len());
        Handled::Done
    }

    fn can_handle(&self, command: PaneKey, _cx: &Context) -> Option<bool> {
        matches!(command, PaneKey::Go(_)).then_some(true)
    }

    fn click(&mut self, at: Position, place: Placement, _cx: &mut Context) -> Option<usize> {
        let index = self.list.offset + place.row_at(at, HEADINGS)?;
        (index < self.listed().len()).then(|| self.list.selected = index)?;
        Some(index)
    }

    fn filter(&self) -> Option<&ListFilter> {
        Some(&self.filter)
    }

    fn filter_mut(&mut self) -> Option<&mut ListFilter> {
        Some(&mut self.filter)
    }

    /// Returns the client with its last answers.
    fn text_to_copy(&self, _cx: &Context) -> Option<String> {
        let listed = self.listed();
        let (client, history) = listed.get(self.list.selected)?;
        let waiting = counted(history.waiting.len(), "waiting request");
        let answers = history.answers.iter();
        let answers = answers.map(|(latency, answer)| format!("\n  {latency} {answer}"));
        Some(format!(
            "{client}: {waiting}, {} answered{}",
            history.answered,
            answers.collect::<String>()
        ))
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &Context) {
        let theme = cx.theme();
        let listed = self.listed();
        let waiting: usize = listed.iter().map(|(_, client)| client.waiting.len()).sum();
        let remark = format!("{}, {waiting} waiting", counted(listed.len(), "client"));
        let mut rows = framed(frame, place, theme, &self.filter.title("Clients"), &remark);
        let heading = take_top(&mut rows, HEADINGS);
        let title = " client         at  waiting answered repeated unknown  last answers took";
        draw_lines(frame, heading, vec![Line::styled(title, theme.heading())]);
        if listed.is_empty() {
            let hint = " No client has sent a request yet.";
            return draw_lines(frame, rows, vec![Line::styled(hint, theme.dim())]);
        }
        let seen = listed.into_iter().enumerate().skip(self.list.offset);
        let lines = seen.take(usize::from(rows.height)).map(|(index, (client, history))| {
            let selected = index == self.list.selected;
            let mark = if selected { glyphs::SELECTED } else { " " };
            let count = |count: u64, columns, style| {
                let style = if count == 0 { theme.dim() } else { style };
                number(&text::brief(count, columns), columns, style)
            };
            let waiting = u64::try_from(history.waiting.len()).unwrap_or(u64::MAX);
            let spans = vec![
                whole(mark, 1, theme.accent()),
                cell(&client.to_string(), 14, theme.strong()),
                cell(&history.replica.to_string(), 3, theme.text()),
                count(waiting, 9, theme.notable()),
                count(history.answered, 9, theme.text()),
                count(history.repeated, 9, theme.notable()),
                count(history.unknown, 8, theme.notable()),
                whole("  ", 2, theme.text()),
                cell(&history.latencies(), 30, theme.text()),
            ];
            row_of(theme, spans, selected)
        });
        draw_lines(frame, rows, lines.collect());
    }
}

/// The number of rows with the titles of the columns.
const HEADINGS: u16 = 1;

/// How many answers of a client are shown.
const ANSWERS: usize = 4;
