//! One instance in a log: its name, its command and its phase, in as much detail as fits.

use ratatui::text::{Line, Span};

use crate::epaxos::command::{Operation, Payload};
use crate::epaxos::id::InstanceId;
use crate::epaxos::instance::Phase;
use crate::observe::view::InstanceView;
use crate::tui::context::Context;
use crate::tui::draw::row_of;
use crate::tui::draw::text::{self, cell, whole};
use crate::tui::glyphs;

/// The form of all entries of a frame. One form keeps equal entries equal.
pub(super) struct Form {
    /// The width of a name with the blank after it.
    name: usize,
    /// The width of a command with the blank after it; 0 if none fits.
    command: usize,
    /// Whether `put x 1` becomes `x=1`.
    is_short: bool,
}

impl Form {
    /// Returns the form in which these entries fit into `columns`.
    pub fn of<'a>(
        entries: impl Iterator<Item = (InstanceId, &'a InstanceView)> + Clone,
        columns: usize,
    ) -> Self {
        // The mark of the selection and the phase take a column each.
        let room = columns.saturating_sub(2);
        let name = text::column(entries.clone().map(|(id, _)| id.to_string()), 5).min(room);
        let long = text::column(entries.map(|(_, it)| command(&it.payload, false)), 8);
        match room - name {
            0..4 => Self { name, command: 0, is_short: true },
            left => Self { name, command: long.min(left), is_short: long > left && left < ROOMY },
        }
    }

    /// Returns the line of an entry.
    pub fn line(&self, cx: &Context, id: InstanceId, known: &InstanceView) -> Line<'static> {
        let theme = cx.theme();
        let is_selected = cx.selection.instance == Some(id);
        let phase = theme.phase(known.phase);
        let (name, words) = if known.phase == Phase::Executed {
            (theme.dim(), theme.text())
        } else {
            (phase, phase)
        };
        let letter = if cx.is_changed(known.since) { theme.changed(phase) } else { phase };
        let spans = vec![
            cell(&self.name(id), self.name, name),
            cell(&command(&known.payload, self.is_short), self.command, words),
        ];
        let mut line = row_of(theme, spans, is_selected).spans;
        let mark = if is_selected { glyphs::SELECTED } else { " " };
        line.insert(0, whole(mark, 1, theme.accent()));
        line.push(Span::styled(known.phase.letter().to_string(), letter));
        Line::from(line)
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

/// Returns the first command of an instance, and the number of further ones.
fn command(payload: &Payload, is_short: bool) -> String {
    let mut operations = payload.operations();
    let first = match operations.next() {
        None => return payload.to_string(),
        Some(Operation::Put(key, value)) => {
            let written = |bytes: &[u8]| match bytes.len() {
                ..=TEXT_MAX => crate::epaxos::command::text(bytes),
                length => format!("<{length} bytes>"),
            };
            let (key, value) = (written(key.as_bytes()), written(value));
            if is_short { format!("{key}={value}") } else { format!("put {key} {value}") }
        }
        Some(operation) => operation.to_string(),
    };
    match operations.len() {
        0 => first,
        more => format!("{first} +{more}"),
    }
}

/// The width from which a command that is cut still says enough.
const ROOMY: usize = 16;

/// The longest key or value that is shown as text, in bytes. A value can have a megabyte.
const TEXT_MAX: usize = 1_000;
