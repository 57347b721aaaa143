//! Searches random runs for colours, sentences and notations that contradict the cluster or each other. Each
//! kind also has the shortest run that shows it.

use epaxos_analysis::explain::explain;
use epaxos_analysis::explain::question::Question;
use epaxos_observe::network::conditions::HeldBy;
use epaxos_protocol::terms::epoch::Epoch;
use epaxos_protocol::terms::id::InstanceId;
use epaxos_protocol::terms::instance::Phase;
use epaxos_screens::cells::area::inner;
use epaxos_screens::command::ids::PaneId;

use crate::LARGE;
use crate::random_runs::generator::RandomRun;
use crate::random_runs::header_and_preview::advance;
use crate::time_travel::branches::command;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::size::seeds_from;

/// A check of a screen. It returns whether the screen has the situation that it is about.
type Check = fn(&User) -> bool;

/// No entry of a log has the colour that the legend gives to another phase.
fn colours_are_phases(user: &User) -> bool {
    let Some(pane) = user.app.layout().pane(PaneId::Logs) else {
        return false;
    };
    let (buffer, theme, area) = (user.buffer(), user.app.context().theme(), inner(pane));
    let mut has_marked = false;
    for at in area.positions().filter(|at| buffer[*at].symbol() == "•") {
        let width = area.width / u16::try_from(user.view().replicas.len()).unwrap();
        let cells: Vec<_> = (at.x..at.x + width).map(|x| &buffer[(x, at.y)]).collect();
        let text: String = cells.iter().map(|cell| cell.symbol()).collect();
        let letter = text.split_whitespace().nth(1).unwrap();
        let others = Phase::ALL[1..].iter().filter(|it| it.letter().to_string() != letter);
        for colour in others.filter_map(|phase| theme.phase(*phase).fg) {
            assert!(cells.iter().all(|cell| cell.fg != colour), "{text}\n{}", user.text());
        }
        has_marked |= letter == "X";
    }
    has_marked
}

/// An answer that counts replicas for a fast quorum names those with other attributes.
fn a_fast_quorum_has_equal_attributes(user: &User) -> bool {
    let (view, mut has_differing) = (user.view(), false);
    let open =
        view.ids().flat_map(|at| view.replica(at).open.iter().filter(move |it| it.replica == at));
    for id in open.filter(|id| view.best_known(**id).is_some_and(|it| !it.phase.is_committed())) {
        let answer = explain(view, &Question::suggested(view, *id, None)).paragraph();
        let Some((_, counted)) = answer.split_once("A fast quorum needs") else { continue };
        let proposal = view.replica(id.replica).instance(*id).unwrap().attributes;
        for (at, known) in view.ids().zip(view.instance(*id)) {
            if known.is_some_and(|it| it.phase == Phase::PreAccepted && it.attributes != proposal) {
                let excludes =
                    |it: &str| it.contains(&at.to_string()) && it.contains("fast quorum");
                assert!(counted.split(". ").any(excludes), "{at}: {answer}");
                has_differing = true;
            }
        }
    }
    has_differing
}

/// The graph says "waits for" only of an instance that is not committed.
fn the_awaited_instance_is_undecided(user: &User) -> bool {
    let Some(pane) = user.app.layout().pane(PaneId::Graph) else {
        return false;
    };
    let footer = user.rows_in(pane).pop().unwrap();
    let Some((_, rest)) = footer.split_once("waits for ") else { return false };
    let awaited: InstanceId = rest.split(' ').next().unwrap().parse().expect(&footer);
    let selected = user.app.context().selection.instance.unwrap();
    let blocks = |at| {
        let is = |id, phase: fn(Phase) -> bool| {
            user.view().replica(at).instance(id).is_some_and(|it| phase(it.phase))
        };
        is(selected, |it| it == Phase::Committed) && !is(awaited, Phase::is_committed)
    };
    assert!(user.view().ids().any(blocks), "{}", user.text());
    true
}

/// A pane that abbreviates the slots of earlier epochs does so everywhere.
fn dependencies_have_one_notation(user: &User) -> bool {
    let text = user.rows_of(PaneId::Detail).unwrap_or_default().join(" ");
    let Some(base) = user.view().epoch().map(Epoch::base).filter(|_| text.contains("+epoch"))
    else {
        return false;
    };
    for set in text.split("deps={").skip(1).filter_map(|rest| rest.split_once('}')) {
        let mut named = set.0.split_whitespace().filter_map(|it| it.parse().ok());
        assert!(named.all(|id| !base.contains(id)), "{}", user.text());
    }
    text.contains("deps={")
}

/// Only the live cluster is slow.
fn a_replay_has_no_slow_motion(user: &User) -> bool {
    let header = user.text().lines().next().unwrap().to_owned();
    let is_replay = user.app.context().timeline.replay().is_some();
    assert!(!is_replay || !header.contains("SLOW") && !header.contains("slower"), "{header}");
    is_replay && !user.view().conditions.slow.is_off()
}

/// Without a fault, nothing is late, delayed or blamed on one.
fn only_faults_are_blamed(user: &User) -> bool {
    let (view, conditions) = (user.view(), &user.view().conditions);
    let has_delays = !conditions.delays.is_empty() || !conditions.link_delays.is_default();
    if has_delays || conditions.topology.is_some() {
        return false;
    }
    let text = user.text();
    let mut words = text.split(|sign: char| !sign.is_alphabetic());
    assert!(!words.any(|word| word == "delayed") && !text.contains("│ late"), "{text}");
    assert!(!text.contains("►late") && !text.contains(" is late"), "{text}");
    view.in_flight.iter().any(|it| matches!(it.held, Some(HeldBy::Delay(_))))
}

const CHECKS: [Check; 6] = [
    colours_are_phases,
    a_fast_quorum_has_equal_attributes,
    the_awaited_instance_is_undecided,
    dependencies_have_one_notation,
    a_replay_has_no_slow_motion,
    only_faults_are_blamed,
];

#[test]
#[ignore = "long"]
fn long_random_screens_have_no_false_picture() {
    let mut met = [0; CHECKS.len()];
    for seed in seeds_from(&[2, 10, 11], 16) {
        let mut run = RandomRun::new(seed);
        for _ in 0..40 {
            advance(&mut run);
            let (there, back) =
                [("1", "1"), ("1", "1"), ("2", "1"), ("p", "$")][run.random.usize(..4)];
            run.user.press(there);
            for (check, count) in CHECKS.iter().zip(&mut met) {
                *count += usize::from(check(&run.user));
            }
            run.user.press(back);
        }
    }
    assert!(met.iter().all(|count| *count > 0), "{met:?}");
}

fn after(lines: &[&str]) -> User {
    let mut cluster = ScriptedCluster::after(lines);
    cluster.settles = false;
    User::with(cluster, LARGE)
}

#[test]
fn an_executed_conflict_is_not_yellow() {
    let mut user = User::conflict(LARGE);
    user.press("g j");
    assert!(colours_are_phases(&user));
}

#[test]
fn a_changed_reply_on_its_way_does_not_count() {
    let user = after(&["pause", "put x 1 @R3", "put x 2 @R2", "deliver from=R2"]);
    assert!(a_fast_quorum_has_equal_attributes(&user));
}

#[test]
fn the_graph_names_the_instance_that_blocks_the_selected_one() {
    let user =
        after(&["hold instance=R0.0", "put x 1", "put y 1", "sleep 2s", "put y 2", "sleep 2s"]);
    assert!(the_awaited_instance_is_undecided(&user), "{}", user.text());
    assert!(user.text().contains("R0.2 waits for R0.0 to commit"), "{}", user.text());
}

#[test]
fn the_first_instance_of_an_epoch_has_one_notation() {
    assert!(dependencies_have_one_notation(&after(&["resize 3", "settle", "put x 1", "settle"])));
}

#[test]
fn a_branch_of_a_slow_run_is_not_called_slow() {
    let mut user = after(&["slow", "put x 1", "sleep 2s"]);
    user.press("p");
    command(&mut user, "put y 2");
    assert!(a_replay_has_no_slow_motion(&user));
}

#[test]
fn distant_sites_in_slow_motion_blame_no_fault() {
    let script = ["topology revisited-5", "slow", "burst 20", "sleep 2s"];
    for (fault, is_blamed) in [("heal", false), ("loss 1", true)] {
        let mut user = after(&[&script[..], &[fault]].concat());
        user.press("4");
        assert!(user.text().contains("above best: "), "{}", user.text());
        assert_eq!(user.text().contains("faults add"), is_blamed, "{}", user.text());
    }
}

#[test]
fn slow_motion_is_no_fault() {
    let mut user = after(&["slow", "put x 1"]);
    for keys in ["2 G", "w"] {
        user.press(keys);
        assert!(only_faults_are_blamed(&user));
    }
}
