//! The part of the run that has room in the pane.

use ratatui::layout::Rect;

use crate::cells::area::split;
use crate::cells::text;
use crate::model::context::Context;
use crate::panes::space_time::cursor::Cursor;
use crate::panes::space_time::geometry::{Geometry, PITCH_MIN};
use crate::panes::space_time::paint;
use epaxos_analysis::diagram::{Colours, Content, Diagram, Item, LifelineHistory};
use epaxos_observe::events::log::EntryId;
use epaxos_observe::view::in_flight::Flight;
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};

/// Where the picture ends, and how close its steps are.
#[derive(Clone, Debug, Default)]
pub(super) struct Window {
    /// The last step of a held picture. The cursor moves within it, so that the picture stands still.
    end: Option<EntryId>,
    /// The cells from one column to the next, once the user has zoomed.
    pitch: Option<u16>,
    lifelines: LifelineHistory,
    /// How often the displayed cluster had been replaced at the last update.
    switches: u64,
    /// The step and the area for which `end` is right.
    checked: Option<(EntryId, Rect)>,
}

impl Window {
    /// Follows the run, and keeps a held cursor in sight. `area` is empty while the pane is not visible.
    pub(super) fn sync(&mut self, cursor: &Cursor, area: Rect, cx: &Context) {
        let view = cx.view();
        if self.switches != cx.timeline.switches() {
            *self = Self { switches: cx.timeline.switches(), pitch: self.pitch, ..Self::default() };
        }
        self.lifelines.follow(view);
        let Some(step) = cursor.steps.held_step(view) else {
            self.end = None;
            self.checked = None;
            return;
        };
        let mut end = self.end.unwrap_or(view.log.len() - 1).max(step);
        self.end = Some(end);
        if area.is_empty() || self.checked.replace((step, area)) == Some((step, area)) {
            return;
        }
        // A cursor that has left the picture gets some of its successors beside it.
        while end > step && !self.geometry(cursor, area, cx).shows(Item::Step(step)) {
            end = step.midpoint(end).min(step + u64::from(area.width));
            self.end = Some(end);
        }
    }

    /// Gives each column more or fewer cells.
    pub(super) fn zoom(&mut self, is_closer: bool, area: Rect) {
        let pitch = self.pitch(area);
        let pitch = if is_closer { pitch + pitch / 2 } else { pitch * 2 / 3 };
        self.pitch = Some(pitch.clamp(PITCH_MIN, PITCH_MAX));
        self.checked = None;
    }

    fn pitch(&self, area: Rect) -> u16 {
        self.pitch.unwrap_or((area.width / COLUMNS_OF_A_CONFLICT).clamp(PITCH_NARROW, PITCH_WIDE))
    }

    /// Lays out the picture. Its work depends on the area, and not on the length of the run.
    pub(super) fn geometry(&self, cursor: &Cursor, area: Rect, cx: &Context) -> Geometry {
        let view = cx.view();
        let lanes = lanes(cursor, area.height, cx);
        let names = text::column(lanes.iter().map(|id| paint::name(cx, *id)), 0).min(NAMES_MAX);
        let (_, cells) = split(area, u16::try_from(names).unwrap_or(0));
        // Under a load, the picture would shrink and grow with every frame.
        let may_shrink = self.pitch.is_none() && (view.load.is_none() || cx.stands_still());
        let pitch = self.pitch(area);
        let columns_max = usize::from(cells.width / if may_shrink { PITCH_MIN } else { pitch }) + 1;
        let end = cursor.steps.index_from(view, self.end.map_or(u64::MAX, |end| end + 1));
        // Senders before the left edge need their columns too.
        let first = end.saturating_sub((columns_max + SENDING_COLUMNS) * lanes.len());
        let steps = (first..end).filter_map(|index| cursor.steps.step(view, index));
        let is_present = self.end.is_none_or(|end| end + 1 >= view.log.len());
        let content = Content {
            steps: steps.filter(|entry| lanes.contains(&entry.lane())).collect(),
            flights: if is_present { flights(cursor, &lanes, cx) } else { Vec::new() },
            lanes,
            bookmarks: &[],
            lifelines: &self.lifelines,
            columns_max,
        };
        let diagram = Diagram::new(view, &content);
        let colours = Colours::new(view, &diagram.marks, cx.selection.instance);
        let newest = diagram.marks.iter().rev().find_map(|mark| mark.instance);
        let whole = match self.end {
            _ if !may_shrink => None,
            // A held picture must not change while the cursor passes from one command to another.
            Some(_) => newest,
            None => cx.selection.instance.or(newest),
        };
        Geometry::new(diagram, colours, cells, pitch, whole)
    }
}

/// Returns the replicas that have a line. If the rows are too few, these are the ones around the cursor.
fn lanes(cursor: &Cursor, rows: u16, cx: &Context) -> Vec<ReplicaId> {
    let view = cx.view();
    let all: Vec<_> = view.ids().filter(|id| !cursor.steps.hidden().contains(*id)).collect();
    let own = match cursor.item(view) {
        Some(Item::Step(id)) => view.log.get(id).map(|entry| entry.lane()),
        Some(Item::Flight(id)) => view.in_flight.get(id).map(|flight| flight.envelope.to),
        None => None,
    };
    let count = all.len().min(rows.into());
    let end = all.iter().position(|id| Some(*id) == own).map_or(0, |index| index + 1).max(count);
    all[end - count..end].to_vec()
}

/// Returns the oldest messages to each lane, and the selected one.
fn flights<'a>(cursor: &Cursor, lanes: &[ReplicaId], cx: &'a Context) -> Vec<&'a Flight> {
    let selected = cursor.item(cx.view());
    let mut counts = [0; REPLICAS_MAX];
    let is_shown = |flight: &&Flight| {
        let count = &mut counts[flight.envelope.to.index()];
        *count += 1;
        lanes.contains(&flight.envelope.to)
            && (*count <= FLIGHTS_TO_A_LANE || selected == Some(Item::Flight(flight.envelope.id)))
    };
    cursor.flights(cx.view()).filter(is_shown).collect()
}

/// About how many columns two conflicting writes take.
const COLUMNS_OF_A_CONFLICT: u16 = 11;

/// The cells between two columns in a narrow pane and in a wide one, and the most that zooming gives.
const PITCH_NARROW: u16 = 6;
const PITCH_WIDE: u16 = 13;
const PITCH_MAX: u16 = 24;

/// How many columns before the left edge are laid out.
const SENDING_COLUMNS: usize = 4;

const FLIGHTS_TO_A_LANE: usize = 3;

/// The most columns for the names of the lanes.
const NAMES_MAX: usize = 12;
