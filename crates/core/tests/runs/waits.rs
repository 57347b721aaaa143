//! The list of requests and their critical paths, compared with what the log of a run shows.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::num::NonZeroU64;
use std::time::Duration;

use epaxos_analysis::explain::question::{About, Question};
use epaxos_analysis::explain::{explain, explain_with_times, part_summary};
use epaxos_core::script::file::Script;
use epaxos_core::script::session::Session;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_core::timeline::what_if::StepChange;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::{ClusterConfig, Effect, StepInput};
use epaxos_observe::metrics::series::Request;
use epaxos_observe::view::View;
use epaxos_observe::view::wait::WaitCause;
use epaxos_protocol::terms::command::RequestId;
use epaxos_protocol::terms::instance::Phase;
use epaxos_protocol::terms::message::MessageKind;

pub fn run_with(config: ClusterConfig, script: &str) -> SimulatedCluster {
    let mut cluster = SimulatedCluster::new(config);
    cluster.record_events();
    let mut session = Session::default();
    for (_, command) in Script::parse(&script.replace("; ", "\n")).expect("a script").commands {
        session.perform(&mut cluster, &command).expect(script);
    }
    cluster
}

pub fn run(script: &str) -> SimulatedCluster {
    run_with(ClusterConfig::new(5), script)
}

/// Returns the tree of a run, with each change of the conditions at its step.
pub fn tree_of(cluster: &mut SimulatedCluster) -> RunTree {
    let config = cluster.view().config.clone();
    let mut tree = RunTree::new(config.clone());
    let mut view = View::new(config);
    for event in cluster.take_events() {
        tree.record_event(BranchId::MAIN, &event);
        view.apply(event);
        tree.record_view(BranchId::MAIN, &view);
    }
    tree
}

/// A load, during which replicas crash and restart, and partitions come and go.
fn faulty(seed: u64, periods: u32) -> SimulatedCluster {
    let mut random = fastrand::Rng::with_seed(seed);
    let mut config = ClusterConfig::new(5);
    config.options.ask_after.take_if(|_| seed % 3 == 1);
    config.options.hold_after = NonZeroU64::new(seed % 2 * 3);
    let loss = [1, 5, 10][random.usize(..3)];
    let mut script = format!("seed {seed}; delay 20ms..60ms; loss {loss}; load 10/s conflict=50");
    for _ in 0..periods {
        let replica = random.u8(..5);
        let (fault, repair) = match random.u8(..3) {
            0 => (format!("crash R{replica}"), format!("restart R{replica}")),
            1 => (format!("partition R{replica}"), format!("heal; delay 20ms..60ms; loss {loss}")),
            _ => (format!("hold kind=Commit to=R{replica}"), "release".to_owned()),
        };
        let (lasts, rest) = (random.u32(100..4000), random.u32(100..2000));
        write!(script, "; {fault}; sleep {lasts}ms; {repair}; sleep {rest}ms").unwrap();
    }
    run_with(config, &script)
}

fn kept(view: &View) -> impl Iterator<Item = &Request> {
    let series = &view.series;
    series.open_requests().chain(series.ended_requests())
}

/// Returns the wait of each request that has ended, by the clock of its replica, and the open requests.
fn recount(view: &View) -> (BTreeMap<RequestId, Duration>, BTreeSet<RequestId>) {
    let mut open = BTreeMap::new();
    let mut ended = BTreeMap::new();
    for entry in view.log.iter() {
        let step = &entry.step;
        match &step.input {
            StepInput::Propose(commands) => {
                open.extend(
                    commands.iter().map(|it| (it.request.clone(), (step.replica, step.now))),
                );
            }
            StepInput::Crash => {
                let failed = open.extract_if(.., |_, (at, _)| *at == step.replica);
                ended.extend(failed.map(|(request, (_, since))| (request, step.now.since(since))));
            }
            _ => {}
        }
        for effect in &step.effects {
            if let Effect::Reply(reply) = effect {
                let (request, (_, since)) = open.remove_entry(&reply.command.request).unwrap();
                ended.insert(request, step.now.since(since));
            }
        }
    }
    (ended, open.into_keys().collect())
}

/// Returns the names of the causes that the paths have.
fn check_paths(seed: u64, periods: u32) -> BTreeSet<String> {
    let cluster = faulty(seed, periods);
    let view = cluster.view();
    let (ended, open) = recount(view);
    let listed: BTreeSet<_> =
        view.series.open_requests().map(|it| it.command.request.clone()).collect();
    assert_eq!(listed, open, "seed {seed}");
    let mut waits: Vec<_> = ended.values().rev().copied().collect();
    waits.sort_by(|one, other| other.cmp(one));
    waits.truncate(100);
    let slowest = view.series.slowest_requests().map(|it| it.end.unwrap().wait.unwrap());
    assert_eq!(slowest.collect::<Vec<_>>(), waits, "seed {seed}");

    let mut causes = BTreeSet::new();
    for request in kept(view) {
        let wait = request.wait(view.series.present()).unwrap();
        assert!(request.end.is_none() || wait == ended[&request.command.request]);
        let parts = view.critical_path(request);
        let context = format!("seed {seed}: {request:?}: {parts:#?}");
        assert_eq!(parts.iter().map(|part| part.took).sum::<Duration>(), wait, "{context}");
        if request.end.is_some_and(|end| !end.is_answered) {
            continue;
        }
        for part in parts.iter() {
            assert_ne!(part.cause, WaitCause::Unknown, "{context}");
            causes.insert(format!("{:?}", part.cause).split(['(', ' ']).next().unwrap().to_owned());
            // Without a fault, two round trips and a Commit take at most five delays of 60 ms.
            let is_usual = matches!(part.cause, WaitCause::Travel(_));
            let most = Duration::from_millis(300) * u32::try_from(part.more + 1).unwrap();
            assert!(!is_usual || part.took <= most, "{context}");
        }
    }
    for at in view.ids().filter(|at| view.replica(*at).up) {
        let replica = view.replica(at);
        for id in replica
            .open
            .iter()
            .filter(|id| replica.instance(**id).unwrap().phase == Phase::Committed)
        {
            let on = replica.waits_for(*id).unwrap_or_else(|| panic!("seed {seed}: {id} at {at}"));
            assert!(replica.instance(on).is_none_or(|known| !known.phase.is_committed()));
        }
    }
    causes
}

#[test]
fn the_parts_add_up_and_the_list_agrees_with_a_recount() {
    for seed in 0..3 {
        check_paths(seed, 2);
    }
}

#[test]
#[ignore = "long"]
fn long_the_parts_add_up_under_all_faults() {
    let causes: BTreeSet<_> = (0..40).flat_map(|seed| check_paths(seed, 5)).collect();
    let expected =
        ["CutOff", "Down", "HeldBack", "HoldRule", "Lost", "NoMajority", "Recovery", "Travel"];
    assert!(expected.iter().all(|cause| causes.contains(*cause)), "{causes:?}");
}

fn check_what_ifs(seed: u64, most: usize) {
    let script = format!(
        "seed {seed}; delay 20ms..60ms; loss 3; load 10/s conflict=50; sleep 3s; load off; sleep 20s"
    );
    let mut cluster = run(&script);
    let mut tree = tree_of(&mut cluster);
    let view = cluster.view();
    let mut tried = BTreeSet::new();
    for request in view.series.slowest_requests() {
        for part in view.critical_path(request).iter() {
            let WaitCause::Lost { step: Some(loss), kind, to } = part.cause else { continue };
            if tried.len() == most || !tried.insert(loss) {
                continue;
            }
            let (_, changed) =
                tree.what_if(BranchId::MAIN, loss, &StepChange::Deliver, None).unwrap();
            let changed = changed.view();
            let same = kept(changed).find(|it| it.command == request.command).unwrap();
            let parts = changed.critical_path(same);
            let context = format!("seed {seed}: {part:?} of {request:?} became {parts:#?}");
            assert!(parts.iter().all(|new| new.cause != part.cause), "{context}");
            // The time must not just have moved into another part.
            let awaited = parts.iter().filter(|new| new.awaited == part.awaited && new.more == 0);
            let mut usual = awaited.filter(|new| matches!(new.cause, WaitCause::Travel(_)));
            assert!(usual.all(|new| new.took <= Duration::from_millis(300)), "{context}");
            if kind == MessageKind::Commit {
                let known = changed.replica(to).instance(part.awaited.unwrap()).unwrap();
                assert_eq!(known.committed_in, Some(loss), "{context}");
                assert!(part.end > Some(loss), "{context}");
            }
        }
    }
    assert!(!tried.is_empty(), "seed {seed}");
}

#[test]
fn a_what_if_that_delivers_a_blamed_message_removes_its_part() {
    check_what_ifs(0, 3);
}

#[test]
#[ignore = "long"]
fn long_no_blamed_loss_survives_its_what_if() {
    (1..12).for_each(|seed| check_what_ifs(seed, 20));
}

/// Returns the parts of the last request, each with its duration in milliseconds.
fn last_path(script: &str) -> Vec<(u128, String)> {
    let cluster = run(&format!("delay 10ms; {script}"));
    let view = cluster.view();
    let request = kept(view)
        .filter(|it| it.command.to_string().starts_with("put x"))
        .max_by_key(|it| it.key());
    let parts = view.critical_path(request.unwrap());
    parts.iter().map(|part| (part.took.as_millis(), part_summary(part))).collect()
}

#[test]
fn each_fault_has_its_part() {
    let own = "its messages were on their way";
    let lost_commit = "hold kind=Commit to=R4; put x 1 @R3; sleep 50ms; drop kind=Commit; release";
    for (script, expected) in [
        ("put x 1; sleep 1s".to_owned(), vec![(20, own)]),
        (
            "hold kind=PreAcceptReply; put x 1; sleep 200ms; release; sleep 1s".to_owned(),
            vec![(200, "a rule held its PreAcceptReply")],
        ),
        (
            "loss 100 R0 R1; put x 1; sleep 1s".to_owned(),
            vec![(300, "lost PreAccept to R1"), (20, own)],
        ),
        ("crash R1; put x 1; sleep 1s".to_owned(), vec![(300, "R1 was down"), (20, own)]),
        (
            "partition R0 R1; put x 1; sleep 800ms; heal; delay 10ms; sleep 1s".to_owned(),
            vec![(900, "R0 reached no majority"), (20, own)],
        ),
        (
            format!("{lost_commit}; put x 2 @R4; sleep 400ms; put y 1 @R4; sleep 1s"),
            vec![(20, own), (400, "lost Commit to R4, for put x 1 (R3.0)")],
        ),
        (
            "delay 2s kind=Commit; put x 1 @R3; sleep 50ms; put x 2 @R4; sleep 3s".to_owned(),
            vec![(20, own), (1950, "slow link R3→R4, for put x 1 (R3.0)")],
        ),
        ("delay 100ms R0 R1; put x 1; sleep 1s".to_owned(), vec![(100, "slow link R0→R1"), (10, own)]),
        ("delay 500ms R0 R1; put x 1; sleep 1s".to_owned(), vec![(300, "slow link R0→R1"), (20, own)]),
        ("cut R0 R1; put x 1; sleep 1s".to_owned(), vec![(300, "cut link to R1"), (20, own)]),
        (
            "put x 1; put x 2 @R4; sleep 1s".to_owned(),
            vec![(20, own), (20, "slow path after a conflict")],
        ),
        // The loss was over before the wait for that instance began.
        (
            "loss 100 R0 R1; put x 1; sleep 295ms; put x 2 @R2; sleep 1s".to_owned(),
            vec![(20, own), (35, "lost PreAccept to R1, for put x 1 (R0.0)")],
        ),
        // The crash has begun and ended within one round.
        (
            "loss 100 R1 R2; put x 1 @R1; sleep 50ms; put x 2 @R3; crash R1; sleep 1s; restart R1; sleep 9s"
                .to_owned(),
            vec![
                (20, own),
                (1290, "R1 was down, for put x 1 (R1.0)"),
                (70, "lost PreAccept to R2, for put x 1 (R1.0)"),
                (20, "slow path after the loss, for put x 1 (R1.0)"),
            ],
        ),
    ] {
        let expected: Vec<_> =
            expected.into_iter().map(|(took, text)| (took, text.to_owned())).collect();
        assert_eq!(last_path(&script), expected, "{script}");
    }
}

#[test]
fn a_blocker_with_another_key_is_named_with_its_reason() {
    let lost =
        "delay 10ms; hold kind=Commit to=R4; get e @R3; sleep 50ms; drop kind=Commit; release";
    let cluster = run(&format!(
        "{lost}; put x 1 @R3; sleep 50ms; put x 2 @R4; sleep 400ms; put y 1 @R4; sleep 1s"
    ));
    let question = Question::new(About::Instance("R4.0".parse().unwrap()));
    let text = explain_with_times(cluster.view(), &question).lines().join("\n");
    for part in [
        "waited for get e (R3.0): its Commit to R4 was lost at #8 (--ask-after 300ms)",
        "get e (R3.0) does not conflict with it, but a dependency on R3 covers all its earlier slots",
    ] {
        assert!(text.contains(part), "{part}\n{text}");
    }
}

#[test]
fn the_slowest_request_keeps_its_path_when_the_log_has_forgotten_it() {
    let mut cluster =
        run("delay 10ms; crash R1; put x 1; sleep 1s; restart R1; sleep 1s; delay 0ms; burst 300");
    cluster.settle().unwrap();
    let mut view = View::with_capacity(ClusterConfig::new(5), 1_500, 1_500);
    cluster.take_events().into_iter().for_each(|event| drop(view.apply(event)));
    let slowest = view.series.slowest_requests().next().unwrap();
    assert!(view.log.truncated() > slowest.end.unwrap().step);
    let question = Question::new(About::Instance("R0.0".parse().unwrap()));
    let lines = explain_with_times(&view, &question).lines();
    assert_eq!(lines[0], "put x 1 (R0.0) was answered after 320ms.");
    assert!(lines[1].starts_with("  300ms  R1 was down"), "{lines:?}");
}

#[test]
fn forgotten_steps_are_a_part_of_their_own() {
    let mut cluster = run("hold instance=R0.0; put x 1; sleep 2s; load 50/s conflict=0; sleep 1s");
    let mut view = View::with_capacity(ClusterConfig::new(5), 100, 100);
    cluster.take_events().into_iter().for_each(|event| drop(view.apply(event)));
    let oldest = view.series.open_requests().next().unwrap();
    let parts = view.critical_path(oldest);
    assert!(parts[0].cause == WaitCause::Unknown && parts[0].took > Duration::from_secs(2));
    assert_eq!(parts.last().unwrap().cause, WaitCause::HoldRule(MessageKind::PreAccept));
    assert_eq!(Some(parts.iter().map(|part| part.took).sum()), oldest.wait(view.series.present()));
}

#[test]
fn a_message_has_an_answer_as_long_as_the_trace_shows_it() {
    let cluster = run("put x 1; burst 300; settle");
    let question = Question::new(About::Message("R0-0".parse().unwrap()));
    let answer = explain(cluster.view(), &question).paragraph();
    assert!(answer.starts_with("R0 sent it to R1 at #0. It was delivered at #"), "{answer}");
}
