//! Compares what the header, the preview and the stage claim during random runs with a plain calculation
//! from the steps, or with what then happens.

use std::collections::BTreeSet;

use epaxos_core::script::command::ScriptCommand;
use epaxos_observe::events::cluster_event::{Effect, StepInput};
use epaxos_observe::text::count::counted;
use epaxos_observe::view::View;
use epaxos_protocol::event::{Cause, Event};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::Message;
use epaxos_screens::app::screen_event::ScreenEvent;

use crate::panes::stage::card;
use crate::random_runs::generator::RandomRun;
use crate::time_travel::preview::{announced, last_input};
use epaxos_testkit::size::{capped, scaled, seeds_from};

/// Executes a command that the cluster may refuse.
fn perform(run: &mut RandomRun, line: &str) {
    run.user.cluster.perform(&ScriptCommand::parse(line).unwrap().unwrap());
    let reports = run.user.cluster.take_reports();
    run.user.send(ScreenEvent::Reports(reports));
}

/// Takes a step of the run. Sometimes adds a fault that the run does not have by itself.
pub fn advance(run: &mut RandomRun) {
    run.advance();
    let faults = [
        "partition R0",
        "partition R0 R2",
        "partition R0 / R1",
        "wipe R1",
        "slow",
        "hold to=R2",
        "release",
        "dup 20",
    ];
    if let Some(line) = faults.get(run.random.usize(..8 * faults.len())) {
        perform(run, line);
    }
    // The answer to a list opens a window.
    run.user.app.set_window(None);
}

/// Returns the facts of a header that has room for all.
fn header(run: &mut RandomRun) -> Vec<String> {
    let area = run.user.app.area();
    run.user.resize(400, 16);
    let facts = run.user.text().lines().next().unwrap().split("  ").map(str::to_owned).collect();
    run.user.resize(area.width, area.height);
    facts
}

/// Returns the counts that the header must have.
fn counts(view: &View) -> [String; 3] {
    let (mut flights, mut fast, mut slow) = (BTreeSet::new(), 0, 0);
    for entry in view.log.iter() {
        match &entry.step.input {
            StepInput::Deliver(it) | StepInput::Drop(it) | StepInput::Lose(it) => {
                flights.remove(&it.id);
            }
            StepInput::Duplicate(_, copy) => _ = flights.insert(*copy),
            _ => {}
        }
        for effect in &entry.step.effects {
            match (effect, effect.event()) {
                (Effect::Send(it), _) => _ = flights.insert(it.id),
                (_, Some(Event::Status(change))) => {
                    fast += usize::from(matches!(change.cause, Cause::FastQuorum { .. }));
                    slow += usize::from(matches!(change.cause, Cause::SlowQuorum { .. }));
                }
                _ => {}
            }
        }
    }
    [
        counted(view.log.iter().count(), "step"),
        format!("{} in flight", flights.len()),
        format!("instances: fast {fast} slow {slow}"),
    ]
}

fn is_crashed(view: &View, id: ReplicaId) -> bool {
    let own = view.log.iter().rev().filter(|entry| entry.step.replica == id);
    let mut changes = own.filter_map(|entry| match entry.step.input {
        StepInput::Crash => Some(true),
        StepInput::Restart | StepInput::Wipe(_) => Some(false),
        _ => None,
    });
    changes.next().unwrap_or(false)
}

fn check_header(run: &mut RandomRun) {
    let facts = header(run);
    let view = run.user.cluster.view();
    for count in counts(view) {
        let is_same =
            |fact: &String| *fact == count || fact.starts_with(&format!("{count} recovered"));
        assert!(facts.iter().any(is_same), "{count} in {facts:?}\n{run}");
    }
    let named = |word: &str, id: ReplicaId| {
        let mut lists = facts.iter().filter_map(|fact| Some(fact.split_once(word)?.0));
        lists.any(|list| list.contains(&id.to_string()))
    };
    for id in ReplicaId::all(view.quorums().replicas()) {
        assert_eq!(named(" DOWN", id), is_crashed(view, id), "{id} in {facts:?}\n{run}");
        assert!(!(named(" silent", id) && is_crashed(view, id)), "{id} in {facts:?}\n{run}");
    }
}

/// Compares the votes in the box of the selected instance's leader with the replies that it has received.
fn check_quorum(run: &RandomRun) -> bool {
    let (view, selected) = (run.user.cluster.view(), run.user.app.context().selection.instance);
    let Some(id) = selected else { return false };
    let is_waiting = view
        .replica(id.replica)
        .instance(id)
        .is_some_and(|it| it.cause == Some(Cause::Proposed) && it.ballot.is_initial());
    let mut replies = BTreeSet::new();
    for entry in view.log.iter().rev().filter(|it| it.step.replica == id.replica && is_waiting) {
        match &entry.step.input {
            StepInput::Crash | StepInput::Change(_) => break,
            StepInput::Deliver(reply) if matches!(&reply.message, Message::PreAcceptReply(it) if it.instance == id) =>
            {
                replies.insert(reply.id.sender);
            }
            _ => {}
        }
        if entry
            .events()
            .any(|it| matches!(it, Event::Proposed { instance, .. } if *instance == id))
        {
            let votes = format!(" {}/{}", replies.len() + 1, view.quorums_at(id.replica).fast());
            let shown = card(&run.user, id.replica.index()).unwrap_or_default();
            assert!(
                shown.contains(&votes) || view.member_state(id.replica).is_some(),
                "{id}:{votes}\n{run}"
            );
            return true;
        }
    }
    false
}

#[test]
fn scaled_the_header_and_the_stage_agree_with_the_steps() {
    let mut quorums = 0;
    for seed in 0..scaled(12) {
        let mut run = RandomRun::new(seed);
        run.user.press("V");
        for _ in 0..40 {
            advance(&mut run);
            if run.random.u8(..3) == 0 {
                check_header(&mut run);
                quorums += usize::from(check_quorum(&run));
            }
        }
    }
    assert!(quorums > capped(20), "{quorums}");
}

#[test]
fn scaled_a_new_write_commits_unless_the_header_denies_a_majority() {
    let mut denials = 0;
    for seed in seeds_from(&[2], 30) {
        let mut run = RandomRun::new(seed);
        (0..25).for_each(|_| advance(&mut run));
        for line in ["run", "release", "loss 0", "slow off", "sleep 30s"] {
            perform(&mut run, line);
        }
        let is_denied = header(&mut run).contains(&"NO MAJORITY".to_owned());
        let (view, start) = (run.user.view(), run.user.view().log.len());
        // A change holds new commands back, and the header names it.
        let is_changing = view.change_phase().is_some();
        view.ids().for_each(|id| perform(&mut run, &format!("put new-{id} 1 @{id}")));
        perform(&mut run, "sleep 30s");
        let events =
            run.user.view().log.iter().filter(|it| it.id >= start).flat_map(|it| it.events());
        let is_decision = |it: &Event| matches!(it, Event::Status(it) if matches!(it.cause, Cause::FastQuorum { .. } | Cause::SlowQuorum { .. }));
        let commits = events.into_iter().any(is_decision);
        assert!(if is_denied { !commits } else { commits || is_changing }, "{run}");
        denials += usize::from(is_denied);
    }
    assert!(denials > 0);
}

#[test]
fn scaled_enter_does_what_the_preview_announces() {
    let mut previews = 0;
    for seed in 0..scaled(12) {
        let mut run = RandomRun::new(seed);
        for _ in 0..40 {
            advance(&mut run);
            if run.random.u8(..3) > 0 {
                continue;
            }
            let keys = [":", "Down :", "Down Down Up :", "G :"][run.random.usize(..4)];
            run.user.clear_message();
            run.user.press(keys);
            if let Some(expected) = announced(&run.user) {
                let before = run.user.view().log.len();
                run.user.press("Enter");
                assert!(run.user.view().log.len() > before, "{expected}\n{run}");
                assert_eq!(last_input(&run.user), expected, "{run}");
                previews += 1;
            }
            run.user.press("Esc");
        }
    }
    assert!(previews > capped(20), "{previews}");
}
