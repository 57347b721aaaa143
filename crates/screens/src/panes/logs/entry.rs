//! One instance in a log: its name, its phase, its command and its attributes, in as much detail as fits.

use std::collections::BTreeMap;

use ratatui::text::{Line, Span};

use crate::cells::glyphs;
use crate::cells::text;
use crate::cells::text::{cell, whole};
use crate::model::context::Context;
use crate::panes::logs::conflicts::{Conflicts, MARK};
use crate::panes::logs::rows::AttributePlace;
use crate::widgets::draw::attributes::Compared;
use epaxos_analysis::explain::proposal;
use epaxos_observe::view::InstanceView;
use epaxos_observe::view::interference::namesake;
use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::command::{Operation, Payload};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;

/// The form of all entries of a frame. One form keeps equal entries equal.
pub(super) struct Form<'a> {
    conflicts: Conflicts<'a>,
    /// The width of a name with the blank after it.
    name: usize,
    /// The width of a command with the blank before it; 0 if none fits.
    command: usize,
    /// Whether `put x 1` becomes `x=1`.
    is_short: bool,
    /// The width of a whole column.
    columns: usize,
    /// Whether the attributes follow the command.
    has_attributes_beside: bool,
    /// What the leaders have proposed, for the entries that may differ from it.
    proposals: BTreeMap<InstanceId, Attributes>,
}

impl<'a> Form<'a> {
    /// Returns the form in which these entries fit into `columns`.
    pub(crate) fn of(
        entries: &[(InstanceId, &'a InstanceView)],
        columns: usize,
        attributes: AttributePlace,
        cx: &Context,
    ) -> Self {
        let conflicts = Conflicts::among(entries, cx);
        // Most entries occur in every log.
        let mut entries = entries.to_vec();
        entries.sort_unstable_by_key(|(id, _)| *id);
        entries.dedup_by(|one, other| {
            one.0 == other.0 && one.1.payload.commands().len() == other.1.payload.commands().len()
        });
        let has_attributes_beside = attributes == AttributePlace::Beside;
        let proposed = |(id, _): &(InstanceId, _)| Some((*id, *proposal(cx.view(), *id)?));
        let proposals = entries.iter().filter_map(proposed).collect();
        // The mark of the selection and the phase take a column each.
        let room =
            columns.saturating_sub(2 + if has_attributes_beside { ATTRIBUTES_MIN } else { 0 });
        let name = text::column(entries.iter().map(|(id, _)| id.to_string()), 5).min(room);
        let width = |is_short| {
            text::column(
                entries.iter().map(|(_, it)| command(&it.payload, None, is_short).concat()),
                0,
            )
        };
        let left = room - name;
        let long = width(false);
        let is_short = long > left && left < ROOMY;
        let command = if is_short { width(true) } else { long };
        let command = if left < 4 { 0 } else { command.min(left) };
        Self { conflicts, name, command, is_short, columns, has_attributes_beside, proposals }
    }

    /// Returns an entry in the present log of a replica, with its attributes beside it or in a second line.
    pub(crate) fn lines(
        &self,
        cx: &Context,
        at: ReplicaId,
        id: InstanceId,
        known: &InstanceView,
        is_tall: bool,
    ) -> impl Iterator<Item = Line<'static>> + use<> {
        let epoch = cx.view().replica(at).membership.number();
        // Another epoch uses the name for another instance.
        let proposal =
            if epoch == cx.view().epoch_number() { self.proposals.get(&id) } else { None };
        let attributes = |mut line: Line<'static>| {
            if let Some(compared) = Compared::of_record(cx.view(), at, known, proposal) {
                line.extend(compared.line(cx.theme(), self.columns.saturating_sub(line.width())));
            }
            line
        };
        let mut first = self.line(cx, epoch, id, known);
        if self.has_attributes_beside {
            first.push_span("  ");
            first = attributes(first);
        }
        let margin = match self.columns {
            INDENTED_FROM.. => "   seq ",
            LABELLED_FROM.. => " seq ",
            _ => " ",
        };
        let second = is_tall.then(|| attributes(Span::styled(margin, cx.theme().dim()).into()));
        [first].into_iter().chain(second)
    }

    /// Returns the line of an entry in the log of an epoch, without its attributes.
    pub(crate) fn line(
        &self,
        cx: &Context,
        epoch: u64,
        id: InstanceId,
        known: &InstanceView,
    ) -> Line<'static> {
        let theme = cx.theme();
        let is_selected = cx.selection.instance == Some(id)
            && cx.view().epoch_of(id).is_none_or(|it| it == epoch);
        let phase = theme.phase(known.phase);
        let is_marked = self.conflicts.is_marked(id, known);
        // In this pane, the colours of text stand for phases.
        let (name, words) = match (known.phase == Phase::Executed && !is_selected, is_marked) {
            (true, true) => (theme.text(), theme.text()),
            (true, false) => (theme.dim(), theme.text()),
            (false, _) => (phase, phase),
        };
        let words =
            if self.conflicts.is_contended(known) { words.patch(theme.strong()) } else { words };
        let letter = if cx.is_changed(known.since) { theme.changed(phase) } else { phase };
        let next = cx.view().epochs().find(|it| it.number == epoch + 1);
        let mark = match next {
            Some(next) if !next.cut().contains(id) => whole("×", 1, theme.membership()),
            _ if is_marked => whole(MARK, 1, theme.strong()),
            _ => whole(if is_selected { glyphs::SELECTED } else { " " }, 1, theme.accent()),
        };
        let [first, more] = command(
            &known.payload,
            cx.derived.subject.counterpart(id, cx.selection.instance, cx.view()),
            self.is_short,
        );
        // A batch must not look like one command, however little room there is.
        let first = text::cut(&first, self.command.saturating_sub(1 + more.len()));
        let spans = [
            cell(&self.name(id), self.name, name),
            Span::styled(known.phase.letter().to_string(), letter),
            whole(&format!(" {first}{more}"), self.command, words),
        ];
        let mut line = Line::from(mark);
        let background = match (is_selected, is_marked) {
            (true, _) => theme.selection(),
            (false, true) => theme.band(),
            (false, false) => theme.text(),
        };
        line.extend(spans.map(|span| span.patch_style(background)));
        line
    }

    /// Returns the name of an instance. If it is too long, the last digits of its slot remain.
    fn name(&self, id: InstanceId) -> String {
        let name = id.to_string();
        match (name.len() + 1).saturating_sub(self.name) {
            0 => name,
            over => {
                let digits = name.get("R0.".len() + over..).unwrap_or_default();
                format!("{}{}{digits}", id.replica, glyphs::CUT)
            }
        }
    }
}

/// Returns the command that names an instance, and the number of further ones.
fn command(payload: &Payload, beside: Option<&Payload>, is_short: bool) -> [String; 2] {
    let Some(command) = namesake(payload, beside) else {
        return [payload.to_string(), String::new()];
    };
    let first = match &*text::abridged(&command.operation) {
        _ if command.is_sweep() => command.to_string(),
        Operation::Put(key, value) => {
            let written = |bytes: &[u8]| match bytes.len() {
                ..=TEXT_MAX => epaxos_protocol::terms::command::text(bytes),
                length => format!("<{length} bytes>"),
            };
            let (key, value) = (written(key.as_bytes()), written(value));
            if is_short { format!("{key}={value}") } else { format!("put {key} {value}") }
        }
        operation @ Operation::Transaction(_) if operation.size() > TEXT_MAX => {
            format!("{} <{} bytes>", text::verb(operation), operation.size())
        }
        operation => operation.to_string(),
    };
    match payload.commands().len() - 1 {
        0 => [first, String::new()],
        more => [first, format!(" +{more}")],
    }
}

/// The least width of attributes beside a command, with the blanks before them.
const ATTRIBUTES_MIN: usize = 13;

/// The widths of a column from which the attributes beneath an entry are indented, and say `seq`.
const INDENTED_FROM: usize = 22;
const LABELLED_FROM: usize = 15;

/// The width from which a command that is cut still says enough.
const ROOMY: usize = 16;

/// The longest key or value that is shown as text, in bytes. A value can have a megabyte.
const TEXT_MAX: usize = 1_000;
