//! Reads the logs, the array of instances and the trace back from their cells, and compares them with the run.

use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::view::View;
use epaxos_protocol::event::{Cause, Event};
use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_screens::command::ids::PaneId;

use crate::random_runs::generator::RandomRun;
use crate::time_travel::branches::command;
use epaxos_testkit::size::scaled;

/// Returns what the leader of an instance has proposed, from its own step.
fn proposed(view: &View, id: InstanceId) -> Option<Attributes> {
    view.log.iter().flat_map(|entry| entry.events()).find_map(|event| match event {
        Event::Proposed { instance, attributes, .. } if *instance == id => Some(*attributes),
        _ => None,
    })
}

/// Compares words such as `3 {R0.0 +R1.0}` with attributes. Returns whether they mark an added dependency.
fn check_attributes(words: &str, own: Attributes, proposal: Attributes, run: &RandomRun) -> bool {
    let mut parts = words.split([' ', '{', '}']).filter(|part| !part.is_empty()).peekable();
    if let Some(seq) = parts.next_if(|part| !part.starts_with('+')) {
        assert_eq!(seq, own.seq.to_string(), "{words}\n{run}");
    }
    let named: Vec<&str> = parts.filter(|part| *part != "…").collect();
    let expected: Vec<String> = own
        .deps
        .iter()
        .map(|id| if proposal.deps.contains(id) { id.to_string() } else { format!("+{id}") })
        .collect();
    assert!(named.iter().all(|name| expected.iter().any(|own| own == name)), "{words}\n{run}");
    if words.ends_with('}') && !words.contains('…') {
        assert_eq!(named, expected, "{run}");
    }
    let is_marked = words.contains('+');
    assert_eq!(is_marked, !proposal.deps.covers(&own.deps), "{words}\n{run}");
    is_marked
}

/// Plays a run for as long as its instances keep their names and their history.
fn play(seed: u64, view: &str, mut check: impl FnMut(&RandomRun)) {
    let mut run = RandomRun::new(seed);
    if !view.is_empty() {
        command(&mut run.user, view);
    }
    for _ in 0..12 {
        run.advance();
        let view = run.user.view();
        let is_truncated = view.replicas.iter().any(|replica| replica.instances_truncated() > 0);
        if is_truncated || view.change_phase().is_some() || view.epoch().is_some() {
            return;
        }
        check(&run);
    }
}

/// Returns the rows of one of several equal columns.
fn column(rows: &[String], index: usize, count: usize) -> Vec<String> {
    let part = |row: &String| {
        let cells: Vec<char> = row.chars().collect();
        String::from_iter(&cells[cells.len() * index / count..cells.len() * (index + 1) / count])
    };
    rows.iter().map(part).collect()
}

/// Checks the log of a replica. Returns the numbers of its attributes, and of those with a mark.
fn check_log(rows: &[String], at: ReplicaId, run: &RandomRun) -> [usize; 2] {
    let view = run.user.view();
    let mut counts = [0, 0];
    let name = |row: &str| {
        let rest: String = row.chars().skip(1).collect();
        rest.split(' ').next()?.parse::<InstanceId>().ok()
    };
    for (index, row) in rows.iter().enumerate() {
        let Some(id) = name(row) else { continue };
        let known = view.replica(at).instance(id).unwrap_or_else(|| panic!("{id} at {at}\n{run}"));
        let beside = row.trim_end().rsplit_once("  ").map(|(_, end)| end);
        let beside = beside.filter(|end| end.starts_with(|c: char| c.is_ascii_digit()));
        let below = rows.get(index + 1).filter(|next| name(next).is_none());
        let below = below.map(|next| next.trim().trim_start_matches("seq "));
        let below = below.filter(|next| !next.is_empty() && !next.ends_with("more"));
        let is_count = |words: &&str| words.starts_with('+') && !words.starts_with("+R");
        match beside.or(below).filter(|words| !is_count(words)).zip(proposed(view, id)) {
            Some((words, proposal)) => {
                counts[0] += 1;
                counts[1] += usize::from(check_attributes(words, known.attributes, proposal, run));
            }
            None if known.payload == Payload::Noop => {}
            None => assert!(known.phase.is_committed(), "{id} at {at} lacks its attributes\n{run}"),
        }
    }
    counts
}

#[test]
fn scaled_the_logs_have_the_attributes_of_each_replica() {
    let mut counts = [0, 0];
    for seed in 0..scaled(400) {
        play(seed, ["", "logs"][usize::from(seed % 2 == 1)], |run| {
            let Some(rows) = run.user.rows_of(PaneId::Logs).filter(|rows| rows.len() > 4) else {
                return;
            };
            for at in run.user.view().ids() {
                let own = column(&rows[1..], at.index(), run.user.view().replicas.len());
                let [all, marked] = check_log(&own, at, run);
                counts = [counts[0] + all, counts[1] + marked];
            }
        });
    }
    assert!(counts[0] > 100 && counts[1] > 5, "{counts:?}");
}

#[test]
fn scaled_the_array_has_each_instance_in_the_row_of_its_leader_and_the_column_of_its_slot() {
    let mut cells = 0;
    for seed in 0..scaled(200) {
        play(seed, "instances", |run| {
            let view = run.user.view();
            let rows = run.user.rows_of(PaneId::Instances).unwrap();
            let starts: Vec<usize> = rows[0].match_indices("slot ").map(|(at, _)| at).collect();
            for (start, leader) in starts.iter().flat_map(|at| view.ids().map(move |id| (*at, id)))
            {
                let slot = rows[0][start..].split_whitespace().nth(1).unwrap().parse().unwrap();
                let row = rows.iter().find(|row| row.starts_with(&leader.to_string())).unwrap();
                let cell: String = row.chars().skip(start).collect();
                let id = InstanceId::new(leader, slot);
                let letter =
                    |at| view.replica(at).instance(id).map_or('.', |own| own.phase.letter());
                let mut letters: Vec<char> = view.ids().map(letter).collect();
                if letters.iter().all(|own| *own == letters[0]) {
                    letters.truncate(1);
                }
                let expected = match view.payload(id).map(ToString::to_string) {
                    Some(command) => format!("{} {}", String::from_iter(letters), &command[..3]),
                    None => "-".to_owned(),
                };
                assert!(cell.starts_with(&expected), "{id}: {expected}\n{run}");
                cells += usize::from(expected != "-");
            }
        });
    }
    assert!(cells > 20, "{cells}");
}

/// Checks the row of a step. Returns whether it says that a replica differs.
fn check_row(row: &str, id: u64, run: &RandomRun) -> bool {
    let entry = run.user.view().log.get(id).unwrap();
    let words: Vec<&str> = row.split([' ', '→']).filter(|word| !word.is_empty()).collect();
    if let Some(envelope) = entry.step.input.message() {
        let mut expected = vec![
            envelope.id.sender.to_string(),
            envelope.to.to_string(),
            envelope.message.kind().to_string(),
        ];
        expected.extend(envelope.message.instance().real().map(|id| id.to_string()));
        assert!(words.windows(expected.len()).any(|part| part == expected), "{row}\n{run}");
    }
    assert_eq!(row.contains("dropped"), matches!(entry.step.input, StepInput::Drop(_)), "{row}");
    for event in entry.events() {
        let Event::Status(change) = event else { continue };
        match &change.cause {
            Cause::PreAccept { proposal, .. } if *proposal == change.after => {
                assert!(row.contains("agrees"), "{row}\n{run}");
            }
            Cause::PreAccept { proposal, .. } => {
                let added = change.after.deps.iter().find(|id| !proposal.deps.contains(*id));
                let expected =
                    added.map_or("differs: seq".to_owned(), |id| format!("differs: adds {id}"));
                assert!(row.contains(&expected), "{row}\n{run}");
                return true;
            }
            Cause::FastQuorum { .. } => assert!(row.contains("fast path"), "{row}\n{run}"),
            Cause::SlowPath { .. } => assert!(row.contains("slow path"), "{row}\n{run}"),
            _ => {}
        }
    }
    false
}

#[test]
fn scaled_the_trace_has_a_true_row_for_each_of_the_last_steps() {
    let mut differing = 0;
    for seed in 0..scaled(400) {
        play(seed, ["", "trace"][usize::from(seed % 2 == 1)], |run| {
            let Some(rows) = run.user.rows_of(PaneId::Trace) else { return };
            let mut ids = (0..run.user.view().log.len()).rev();
            for row in rows.iter().rev().filter(|row| row.contains('#')) {
                let id = ids.next().unwrap();
                assert!(row.contains(&format!("#{id} ")), "{row}\n{run}");
                differing += usize::from(check_row(row, id, run));
            }
        });
    }
    assert!(differing > 0);
}
