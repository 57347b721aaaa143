//! The schedule search finds a schedule that makes a condition true.

use epaxos_analysis::check::Checker;
use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::session::Session;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::timeline::goal::Goal;
use epaxos_core::timeline::search::{ScheduleSearch, SearchOutcome, ShortestAmong};
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::events::replay_step::ReplayStep;
use epaxos_protocol::rules::Rules;
use epaxos_screens::Row;
use epaxos_screens::completion::{KnownNames, candidates};

use epaxos_testkit::mutations;
use epaxos_testkit::size::sample;

/// Returns a cluster after these commands.
fn after(config: ClusterConfig, lines: &[&str]) -> SimulatedCluster {
    let mut cluster = SimulatedCluster::new(config);
    let mut session = Session::default();
    for line in lines {
        let command = ScriptCommand::parse(line).expect(line).expect(line);
        session.perform(&mut cluster, &command).expect(line);
    }
    cluster
}

/// Searches for a schedule. Returns its steps and how far it is proven to be the shortest.
fn find(cluster: &SimulatedCluster, goal: &str) -> (Vec<ReplayStep>, Option<ShortestAmong>) {
    let mut search = ScheduleSearch::new(cluster, Goal::parse(goal).expect(goal));
    loop {
        match search.advance(1_000) {
            None => {}
            Some(SearchOutcome::Run { steps, shortest, .. }) => return (steps, shortest),
            Some(SearchOutcome::Nothing) => panic!("{goal}: no result in {}", search.progress()),
        }
    }
}

/// Returns the cluster after the steps of a schedule.
fn replay(cluster: &SimulatedCluster, steps: &[ReplayStep]) -> SimulatedCluster {
    let mut cluster = cluster.clone();
    for step in steps {
        cluster.replay(step).expect("the schedule is valid");
    }
    cluster
}

#[test]
fn the_shortest_schedule_for_the_slow_path_is_found() {
    let cluster = after(ClusterConfig::new(5), &["pause", "put x 1 @R0", "put x 2 @R4"]);
    let (steps, shortest) = find(&cluster, "path=slow");
    assert_eq!(shortest, Some(ShortestAmong::Deliveries));
    let after = replay(&cluster, &steps);
    assert_eq!(after.view().total().slows, 1);
    // Two PreAccepts, one of them to a replica that knows the other proposal, two replies, two
    // Accepts and two replies.
    assert_eq!(steps.len(), 8, "{steps:#?}");
    // Every step is necessary.
    for omitted in 0..steps.len() {
        let mut fewer = steps.clone();
        fewer.remove(omitted);
        let mut cluster = cluster.clone();
        for step in &fewer {
            // Steps that depend on the omitted one are impossible.
            cluster.replay(step).ok();
        }
        assert_eq!(cluster.view().total().slows, 0, "without {omitted}");
    }
}

#[test]
fn a_schedule_for_a_cycle_is_found() {
    let cluster = after(ClusterConfig::new(3), &["pause", "put x 1 @R0", "put x 2 @R2"]);
    let (steps, shortest) = find(&cluster, "component>1");
    assert_eq!(shortest, Some(ShortestAmong::Deliveries));
    let sizes = replay(&cluster, &steps);
    assert!(sizes.view().replicas.iter().any(|replica| replica.counters.executed > 1));
}

#[test]
#[ignore = "long"]
fn long_a_schedule_for_a_noop_is_found() {
    let cluster =
        after(ClusterConfig::new(3), &["pause", "put x 1 @R0", "put x 2 @R1", "crash R0"]);
    let (steps, _) = find(&cluster, "phase(R0.0)=noop");
    let after = replay(&cluster, &steps);
    assert!(after.view().total().noops > 0, "{steps:?}");
}

/// For each condition that the monitor offers, a suitable schedule exists in some cluster.
#[test]
#[ignore = "long"]
fn long_every_offered_condition_can_be_found() {
    let held = || after(ClusterConfig::new(3), &["pause", "put x 1 @R0", "put x 2 @R2"]);
    let crashed =
        || after(ClusterConfig::new(3), &["pause", "put x 1 @R0", "put x 2 @R1", "crash R0"]);
    let usages = ["find", "until"].map(|name| {
        let row = Row::named(name).expect("the command exists");
        row.arguments().split('|').map(str::to_owned).collect::<Vec<_>>()
    });
    let known = KnownNames { replicas: 3, ..KnownNames::default() };
    let completed = ["find ", "until "].map(|line| candidates(line, &known).1);
    for offered in usages.into_iter().chain(completed).flatten() {
        let (cluster, goals): (_, &[&str]) = match offered.as_str() {
            "path=P" | "path=" => (held(), &["path=fast", "path=slow"]),
            "kind=" => (held(), &["kind=PreAccept", "kind=AcceptReply", "kind=Commit"]),
            "from=" | "to=" => (held(), &["from=R1", "to=R2", "from=R1 to=R0"]),
            "key=" => (held(), &["key=x"]),
            "instance=" => (held(), &["instance=R2.0"]),
            "component>N" | "component>" => (held(), &["component>1"]),
            "seq>" => (held(), &["seq>1"]),
            "TERM" => (held(), &["accepted", "leader=R2", "since=#6"]),
            "phase(I)=P" => (held(), &["phase(R0.0)=accepted", "phase(R2.0)=executed"]),
            "noop" | "phase(R0.0)=noop" => {
                (crashed(), &["noop", "phase(R0.0)=noop", "path=recovery", "kind=Recover"])
            }
            // Only an incorrect protocol makes this condition true.
            "violation" => {
                let mut config = ClusterConfig::new(3);
                config.options.rules = &mutations::EQUAL_TO_EACH_OTHER;
                let found = find_violation(&after(config, &[]));
                assert!(!found.0.is_empty());
                continue;
            }
            other => panic!("no test for the condition {other}"),
        };
        for goal in goals {
            let (steps, _) = find(&cluster, goal);
            assert!(!steps.is_empty(), "{goal}");
        }
    }
}

/// With faults, the result is the shortest schedule of a different class.
#[test]
fn the_search_reports_how_short_a_schedule_is() {
    let cluster = after(ClusterConfig::new(3), &["pause", "put x 1 @R0"]);
    let (steps, shortest) = find(&cluster, "event=crash");
    assert_eq!((steps.len(), shortest), (1, Some(ShortestAmong::Faults)));
    let sentence = ShortestAmong::Faults.to_string();
    assert_eq!(sentence, "no run of deliveries, timers, losses, crashes and restarts is shorter");
    assert_eq!(ShortestAmong::Deliveries.to_string(), "no run of deliveries only is shorter");
    // `since` refers to the start of the run, not of the search.
    let (steps, _) = find(&cluster, "kind=PreAcceptReply since=#3");
    assert!(steps.len() > 2, "{steps:?}");
}

#[test]
fn conditions_that_are_already_true_are_reported() {
    let cluster = after(ClusterConfig::new(3), &["put x 1 @R0", "put x 2 @R2", "settle"]);
    let already = |goal: &str| Goal::parse(goal).expect(goal).already(cluster.view());
    assert_eq!(already("event=propose"), Some(1));
    assert_eq!(already("event=propose instance=R0.0"), Some(0));
    assert_eq!(already("phase(R0.0)=pre-accepted"), Some(0));
    assert!(already("phase(R2.0)=executed").is_some_and(|at| at > 2));
    assert_eq!(already("phase(R2.0)=noop"), None);
    assert_eq!((already("path=recovery"), already("noop")), (None, None));
}

#[test]
fn invalid_conditions_cause_an_error() {
    let error = |text: &str| Goal::parse(text).expect_err(text);
    assert!(error("").contains("path=slow"));
    assert!(error("phase(R0.0)=done").contains("noop"));
    assert!(error("path=scenic").contains("fast"));
}

/// For each mutation that affects a cluster of three replicas, the search finds a violation from an
/// empty cluster.
#[test]
fn scaled_violations_are_found() {
    for mutation in sample([
        &mutations::LATEST_ONLY,
        &mutations::SINGLE_BALLOT,
        &mutations::EQUAL_TO_EACH_OTHER,
        &mutations::NO_PROMISE,
        &mutations::SHARED_BALLOTS,
        &mutations::DROP_Q3,
    ]) {
        check_violation(mutation);
    }
}

/// This mutation needs several thousand more runs.
#[test]
#[ignore = "long"]
fn long_a_rare_violation_is_found() {
    check_violation(&mutations::SEQ_NOT_COMPARED);
}

fn check_violation(rules: &'static Rules) {
    let mut config = ClusterConfig::new(3);
    config.options.rules = rules;
    let cluster = after(config.clone(), &[]);
    let (steps, violation) = find_violation(&cluster);
    let property = violation.split(':').next().expect("a property").to_owned();
    let after = replay(&cluster, &steps);
    let mut checker = Checker::new(config.options.quorums, config.reply_on());
    after.view().log.iter().for_each(|entry| checker.step(&entry.step));
    checker.finish();
    // The checker cannot see all properties in a recorded run.
    let is_visible_only_in_simulations =
        ["liveness", "durability", "invariant"].contains(&property.as_str());
    assert!(
        is_visible_only_in_simulations || !checker.violations().is_empty(),
        "{rules:?}: {violation}"
    );
    assert!(!steps.is_empty(), "{rules:?}");
    println!("{rules:?}: {} steps, {violation}", steps.len());
}

/// The search can also start in the middle of a run.
#[test]
fn a_violation_is_found_in_the_middle_of_a_run() {
    let mut config = ClusterConfig::new(3);
    config.options.rules = &mutations::EQUAL_TO_EACH_OTHER;
    let cluster = after(config, &["pause", "put x 0", "step 2"]);
    let (steps, violation) = find_violation(&cluster);
    assert!(violation.contains("choice"), "{violation}");
    assert!(!steps.is_empty());
}

fn find_violation(cluster: &SimulatedCluster) -> (Vec<ReplayStep>, String) {
    let mut search = ScheduleSearch::new(cluster, Goal::parse("violation").expect("a goal"));
    loop {
        match search.advance(100) {
            None => {}
            Some(SearchOutcome::Run { steps, wrong, .. }) => {
                return (steps, wrong.expect("the result names the violation"));
            }
            Some(SearchOutcome::Nothing) => panic!("no violation in {}", search.progress()),
        }
    }
}

/// A search that keeps its states needs 8 KB or more for each. It may visit 100,000. The states of single
/// replicas that it keeps are far fewer.
#[test]
fn a_search_keeps_no_states() {
    let cluster = after(ClusterConfig::new(5), &["pause", "put x 1", "put x 2 @R1"]);
    let mut search = ScheduleSearch::new(&cluster, Goal::parse("banana").unwrap());
    let memory = allocation_counter::measure(|| assert_eq!(search.advance(2_000), None));
    assert!(memory.bytes_max < 2_000 * 2_000, "{} bytes", memory.bytes_max);
}
