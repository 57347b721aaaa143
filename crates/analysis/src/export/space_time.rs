//! The space-time diagram for print. Time runs downwards, and an arrow leads from the step that sent
//! a message to the step that received it.

use crate::export::figure::Figure;
use crate::export::text;
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::{Entry, EntryId};
use epaxos_observe::view::View;
use epaxos_protocol::event::{ChangeEvent, Event};
use epaxos_protocol::terms::id::ReplicaId;

/// The part of a run that a diagram shows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiagramPart {
    /// The steps, in order.
    pub entries: Vec<EntryId>,
    /// The replicas, from left to right.
    pub lanes: Vec<ReplicaId>,
    /// The lines of text for each step: none, the input, and from two on the new state as well.
    pub lines: usize,
    /// The step to emphasize.
    pub selected: Option<EntryId>,
}

impl DiagramPart {
    /// Returns the last steps of a run, at all replicas.
    pub fn last_steps(view: &View) -> Self {
        let first = view.log.len().saturating_sub(STEPS_MAX).max(view.log.truncated());
        let lanes = view.ids().collect();
        Self { entries: (first..view.log.len()).collect(), lanes, lines: 2, selected: None }
    }
}

/// Draws a part of a run as SVG.
pub fn picture(view: &View, part: &DiagramPart) -> String {
    let mut figure = Figure::default();
    let x = |id| part.lanes.iter().position(|lane| *lane == id).map(|lane| 70 + LANE * lane);
    // The texts stand beside the lanes, where no arrow crosses them.
    let margin = 20 + LANE * part.lanes.len();
    let y = |row: usize| TOP + 16 + row * (5 + 13 * part.lines);
    for (id, x) in part.lanes.iter().filter_map(|id| Some((*id, x(*id)?))) {
        figure.text("strong", (x - 8, 16), &text::lane(view, id));
        figure.line("lane", (x, TOP), (x, y(part.entries.len())));
    }
    for (row, id) in part.entries.iter().enumerate() {
        let Some(entry) = view.log.get(*id) else { continue };
        let Some(at) = x(entry.step.replica).map(|x| (x, y(row))) else { continue };
        let strong = if part.selected == Some(*id) { "strong" } else { "" };
        if let Some(from) = entry.step.input.message().and_then(|sent| x(sent.id.sender)) {
            // A message from a step outside the diagram has a level arrow.
            let sent = entry.cause.and_then(|cause| part.entries.binary_search(&cause).ok());
            let arrives = matches!(entry.step.input, StepInput::Deliver(_));
            let class = format!("{} {strong}", if arrives { "message" } else { "dashed" });
            figure.line(&class, (from, sent.map_or(at.1, y)), at);
        }
        if part.lines > 0 {
            figure.line("dot", at, at);
            figure.text(&format!("note {strong}"), (12, at.1), &format!("#{id}"));
            figure.text(
                strong,
                (margin, at.1),
                &format!("{}: {}", entry.step.replica, text::label(entry)),
            );
        }
        if let Some(state) = new_state(entry).filter(|_| part.lines > 1) {
            figure.text("note", (margin, at.1 + 13), &state);
        }
    }
    let (shown, all) = (part.entries.len() as u64, view.log.len());
    let omitted = (shown < all).then(|| format!("{shown} of {all} steps"));
    figure.finish("Space-time diagram", omitted.into_iter().chain(text::skipped(view)))
}

fn new_state(entry: &Entry) -> Option<String> {
    if let Some(change) =
        entry.changes().filter(|it| !matches!(it, ChangeEvent::Established(_))).last()
    {
        return Some(change.to_string());
    }
    entry.events().find_map(|event| match event {
        Event::Status(change) => Some(format!("{} {}", change.to, change.after)),
        _ => None,
    })
}

/// The distance between lanes, in pixels.
const LANE: usize = 80;

/// Where the lanes begin, in pixels.
const TOP: usize = 28;

/// The number of steps in a diagram of a whole run.
const STEPS_MAX: u64 = 200;
