//! The space-time diagram for a slide. Each replica is a horizontal line, time runs from left to right, and an
//! arrow leads from the step that sent a message to the step that received it.
//!
//! This file chooses the steps, [`diagram`](crate::diagram) lays them out, and `slide` paints them.

mod part;
mod slide;
mod svg;

use std::sync::Arc;

use crate::diagram::{Content, Diagram, LifelineHistory};
use epaxos_observe::events::log::Entry;
use epaxos_observe::network::fields::EventFields;
use epaxos_observe::network::query::Query;
use epaxos_observe::text::count::counted;
use epaxos_observe::view::View;
use epaxos_observe::view::in_flight::Flight;

pub use crate::export::space_time::part::DiagramPart;

/// A finished diagram.
#[derive(Clone, Debug)]
pub struct Slide {
    /// The text of its file.
    pub svg: String,
    /// Which steps it shows, as in `12 steps from #3 to #40 with key=x`.
    pub extent: String,
}

/// Draws a part of a run. Fails if a range has steps that the view lacks, or too many.
pub fn picture(view: &View, part: &DiagramPart) -> Result<Slide, String> {
    let kept = view.log.truncated()..view.log.len();
    let steps = part.steps.clone().unwrap_or(kept.clone());
    if steps.start < kept.start {
        return Err(format!("the monitor keeps only the steps from #{} on", kept.start));
    }
    let is_present = steps.end >= kept.end;
    let mut newest = steps.rev().filter_map(|id| view.log.get(id)).filter(|entry| {
        !part.hidden.contains(&entry.lane()) && view.entry_matches(entry, &part.filter)
    });
    let mut entries: Vec<_> = newest.by_ref().take(STEPS_MAX).collect();
    if part.steps.is_some() && newest.next().is_some() {
        return Err(format!(
            "a diagram has room for {STEPS_MAX} steps; choose a shorter range, or set a filter"
        ));
    }
    entries.reverse();
    let extent = extent(view, &entries, &part.filter);
    let mut lifelines = LifelineHistory::default();
    lifelines.follow(view);
    let content = Content {
        lanes: view.ids().filter(|id| !part.hidden.contains(id)).collect(),
        steps: entries,
        flights: if is_present { flights(view, part) } else { Vec::new() },
        bookmarks: &part.bookmarks,
        lifelines: &lifelines,
        columns_max: usize::MAX,
    };
    let svg = slide::draw(view, &Diagram::new(view, &content), part.selected, &extent);
    Ok(Slide { svg, extent })
}

/// Returns the oldest messages in flight that belong to the part.
fn flights<'a>(view: &'a View, part: &DiagramPart) -> Vec<&'a Flight> {
    let belongs = |flight: &&Flight| {
        let fields = EventFields::of_flight(flight, view);
        !part.hidden.contains(&flight.envelope.to)
            && part.filter.matches(&fields, || flight.envelope.to_string())
    };
    view.in_flight.iter().filter(belongs).take(FLIGHTS_MAX).collect()
}

fn extent(view: &View, entries: &[&Arc<Entry>], filter: &Query) -> String {
    let steps = match entries {
        [] => "no step".to_owned(),
        [only] => format!("step #{}", only.id),
        [first, .., last] => {
            format!("{} from #{} to #{}", counted(entries.len(), "step"), first.id, last.id)
        }
    };
    let is_all = entries.len() as u64 == view.log.len();
    if filter.is_empty() || is_all { steps } else { format!("{steps} with {filter}") }
}

/// The most steps of a diagram. With more, it would be several slides wide.
const STEPS_MAX: usize = 300;

/// The most messages in flight. Each may need a column.
const FLIGHTS_MAX: usize = 24;
