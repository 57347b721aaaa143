//! Reads the space-time diagram of a conflict back from its cells, for random orders of delivery. The cursor tells
//! where each step is.

use std::collections::BTreeMap;
use std::sync::Arc;

use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::{Entry, instance_of};
use epaxos_protocol::event::{Cause, Event};
use epaxos_screens::cells::area::inner;
use epaxos_screens::command::ids::PaneId;
use fastrand::Rng;
use ratatui::layout::{Position, Rect};
use ratatui::style::Modifier;

use crate::panes::space_time::open;
use crate::{LARGE, SMALL};
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::size::scaled;

/// Returns a cluster in which two writes of one key have ended, after `earlier` other ones.
fn conflict(random: &mut Rng, earlier: usize) -> ScriptedCluster {
    let mut cluster = ScriptedCluster::after(&["put a 0", "settle"].repeat(earlier));
    let first = random.usize(..5);
    let second = (first + random.usize(1..5)) % 5;
    cluster.run(&["pause", &format!("put x 1 @R{first}"), &format!("put x 2 @R{second}")]);
    loop {
        let held: Vec<_> =
            cluster.view().in_flight.iter().map(|flight| flight.envelope.id).collect();
        let Some(id) = random.choice(held) else { return cluster };
        cluster.run(&[&format!("deliver {id}")]);
    }
}

/// Returns the cell of each step from `first` on. The picture must stand still while the cursor visits them.
fn places(user: &mut User, first: u64) -> BTreeMap<u64, Position> {
    let area = inner(user.app.layout().pane(PaneId::SpaceTime).unwrap());
    // The last row may be the caption.
    let picture = Rect { height: area.height - 1, ..area };
    let letters = |user: &User| -> Vec<Position> {
        let buffer = user.buffer();
        picture.positions().filter(|at| ["P", "X"].contains(&buffer[*at].symbol())).collect()
    };
    let before = letters(user);
    let mut places = BTreeMap::new();
    for id in (first..user.view().log.len()).rev() {
        let buffer = user.buffer();
        let cursor = area.positions().find(|at| buffer[*at].modifier.contains(Modifier::REVERSED));
        places
            .insert(id, cursor.unwrap_or_else(|| panic!("#{id} is not visible\n{}", user.text())));
        assert!(letters(user) == before, "the picture has moved\n{}", user.text());
        user.press("k");
    }
    user.press("G");
    places
}

fn is_dots(symbol: &str) -> bool {
    symbol.chars().all(|c| ('\u{2801}'..='\u{28ff}').contains(&c))
}

/// Returns the distance of a cell from the line between two others, in columns.
fn distance(cell: Position, [from, to]: [Position; 2]) -> f64 {
    let point = |at: Position| (f64::from(at.x), 2.0 * f64::from(at.y));
    let [cell, from, to] = [cell, from, to].map(point);
    let way = (to.0 - from.0, to.1 - from.1);
    let along =
        ((cell.0 - from.0) * way.0 + (cell.1 - from.1) * way.1) / way.0.hypot(way.1).powi(2);
    let along = along.clamp(0.0, 1.0);
    (from.0 + along * way.0 - cell.0).hypot(from.1 + along * way.1 - cell.1)
}

/// Returns how the label of a step must begin.
fn label(entry: &Entry) -> Option<String> {
    let own = entry.events().filter(|event| event.instance() == instance_of(entry));
    let labels = own.filter_map(|event| match event {
        Event::Executed { .. } => Some("X".to_owned()),
        Event::Status(change) => Some(match &change.cause {
            Cause::PreAccept { proposal, .. } => {
                let added = change.after.deps.first_beyond(&proposal.deps);
                added.map_or("P".to_owned(), |id| format!("P+{}", id.replica))
            }
            _ => change.to.letter().to_string(),
        }),
        _ => None,
    });
    labels.last()
}

#[test]
fn scaled_each_message_of_a_conflict_is_one_line_from_its_sender_to_its_receiver() {
    for seed in 0..scaled(200) {
        let size = [SMALL, LARGE][usize::from(seed % 2 == 1)];
        let mut user = open(conflict(&mut Rng::with_seed(seed), 0), size);
        let places = places(&mut user, 0);
        let buffer = user.buffer();
        let text = format!("seed {seed}\n{}", user.text());
        let area = inner(user.app.layout().pane(PaneId::SpaceTime).unwrap());
        let mut lines = Vec::new();
        for entry in user.view().log.iter() {
            let at = places[&entry.id];
            let row = user.rows_in(area).remove(usize::from(at.y - area.y));
            assert!(row.starts_with(&entry.step.replica.to_string()), "#{}: {text}", entry.id);
            let own: String = row.chars().skip(usize::from(at.x - area.x)).collect();
            let expected = label(entry).unwrap_or_default();
            assert!(own.trim_start_matches('≠').starts_with(&expected), "#{}: {text}", entry.id);
            if let StepInput::Deliver(_) = entry.step.input {
                lines.push([places[&entry.cause.unwrap()], at]);
            }
        }
        for ends @ [from, to] in &lines {
            assert!(from.x < to.x, "{text}");
            for y in from.y.min(to.y) + 1..from.y.max(to.y) {
                let near = (area.left()..area.right()).map(|x| Position::new(x, y));
                let mut near = near.filter(|at| distance(*at, *ends) <= 1.2);
                // A label may cover a line, with the blanks between its words.
                assert!(
                    near.any(|at| ![" ", "─"].contains(&buffer[at].symbol())),
                    "{ends:?}: {text}"
                );
            }
        }
        for at in area.positions().filter(|at| is_dots(buffer[*at].symbol())) {
            assert!(lines.iter().any(|ends| distance(at, *ends) <= 1.6), "{at:?}: {text}");
        }
    }
}

#[test]
fn scaled_a_conflict_is_whole_after_earlier_writes_and_each_command_has_its_colour() {
    for seed in 0..scaled(100) {
        let mut user = open(conflict(&mut Rng::with_seed(seed), 6), SMALL);
        let is_proposal = |entry: &&Arc<Entry>| matches!(entry.step.input, StepInput::Propose(_));
        let first = user.view().log.iter().rev().filter(is_proposal).nth(1).unwrap().id;
        let text = user.text();
        assert!(text.contains("put x 1 (R") && text.contains("put x 2 (R"), "seed {seed}\n{text}");
        let places = places(&mut user, first);
        let buffer = user.buffer();
        let mut colours = BTreeMap::new();
        for (id, at) in places {
            let entry = user.view().log.get(id).unwrap();
            let mut shown: Vec<_> = entry.executions().map(|(id, _)| id).collect();
            if shown.is_empty() {
                shown.extend(instance_of(entry));
            }
            for (x, instance) in (at.x..).zip(shown) {
                let colour = *colours.entry(instance).or_insert(buffer[(x, at.y)].fg);
                assert_eq!(colour, buffer[(x, at.y)].fg, "#{id} of seed {seed}\n{text}");
            }
            let own = colours.iter().find(|(instance, _)| instance.replica == entry.lane());
            let is_answer =
                |y: &u16| buffer.cell((at.x + 2, *y)).is_some_and(|cell| cell.symbol() == "o");
            if entry.replies().next().is_some()
                && let Some(y) = [at.y - 1, at.y + 1].into_iter().find(is_answer)
            {
                assert_eq!(buffer[(at.x, y)].fg, *own.unwrap().1, "#{id} of seed {seed}\n{text}");
            }
        }
        let colours: Vec<_> = colours.into_values().collect();
        assert!(matches!(colours[..], [one, other] if one != other), "{colours:?}");
    }
}
