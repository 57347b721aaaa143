//! Challenges: the built-in ones can be won in several ways, the run decides, and a removed rule does no harm.

use epaxos_analysis::check::Property;
use epaxos_analysis::export::html;
use epaxos_core::challenge::attempt::{Attempt, Ending};
use epaxos_core::challenge::{CHALLENGES, Challenge};
use epaxos_core::lesson::{BUILT_IN, Lesson, find_lesson};
use epaxos_core::timeline::branch_format::{BranchFormat, token};
use epaxos_core::timeline::opened_run::OpenedRun;
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_core::{Checker, Cluster, ClusterConfig, ScriptCommand, SimulatedCluster};
use epaxos_observe::events::replay_step::ReplayStep;
use epaxos_protocol::rules::removed::RemovedRule;
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::ClusterOptions;
use epaxos_server::replica::standalone::Standalone;
use fastrand::Rng;

use crate::support::documents;
use epaxos_testkit::size::{scaled, seeds_from};

const REMOVED: [RemovedRule; 3] =
    [RemovedRule::FreeReads, RemovedRule::NoUnion, RemovedRule::SingleBallot];

fn text_of(name: &str) -> &'static str {
    CHALLENGES.iter().find(|source| source.name == name).unwrap().text
}

fn start(text: &str) -> Attempt {
    Attempt::new(Challenge::parse(text).unwrap()).unwrap()
}

fn command(line: &str) -> ScriptCommand {
    ScriptCommand::parse(line).unwrap().unwrap()
}

/// Plays commands, which semicolons separate.
fn played(mut attempt: Attempt, lines: &str) -> Result<Attempt, String> {
    for line in lines.split(';') {
        attempt.play(&command(line), ReplicaId(0))?;
    }
    Ok(attempt)
}

/// Returns a run as a teacher receives it.
fn shared(config: &ClusterConfig, steps: Vec<ReplayStep>) -> RunTree {
    let mut run_tree = RunTree::new(config.clone());
    for step in steps {
        run_tree.add_step(BranchId::MAIN, step);
    }
    let token = token(&run_tree, BranchId::MAIN).unwrap();
    let opened = OpenedRun::read("the token", token.as_bytes()).unwrap();
    assert_eq!(opened.problems, [""; 0]);
    opened.recorded.run_tree
}

fn random_attempt(mut attempt: Attempt, rng: &mut Rng) -> Attempt {
    while attempt.moves() < 40
        && let Some(line) = rng.choice(attempt.possible_moves())
    {
        attempt.play(&command(&line), ReplicaId(0)).unwrap();
    }
    attempt
}

fn is_safe(attempt: &Attempt) -> bool {
    let mut checker = Checker::for_options(&attempt.view().config.options);
    attempt.view().log.iter().for_each(|entry| checker.step(&entry.step));
    checker.finish();
    checker.violations().is_empty()
}

#[test]
fn every_challenge_is_correct_and_complete() {
    for source in CHALLENGES {
        let challenge = source.parse();
        challenge.check().unwrap_or_else(|error| panic!("{}: {error}", source.name));
        let solution = source.text.split_once("## Solution").unwrap().1;
        assert!(solution.matches("\n> ").count() <= 15, "{}", source.name);
        assert_eq!(challenge.hints().len(), 2, "{}", source.name);
        assert_eq!(challenge.opening().warnings, []);
        assert!(!challenge.opening().about.is_empty() && Challenge::is_one(source.text));
        assert!(find_lesson(source.lesson).is_some() && find_lesson(source.name).is_none());
    }
    let lesson = "# T\nAbout the\ngoal: none.\n## S\ngoal: text";
    assert!(!Challenge::is_one(lesson) && !BUILT_IN.iter().any(|own| Challenge::is_one(own.text)));
}

#[test]
fn another_way_to_the_goal_wins_too() {
    let others = [
        "deliver to=R4; deliver to=R3; deliver to=R0",
        "deliver from=R2; step all",
        "deliver kind=PreAccept; deliver from=R1; put x 2 @R2; step all",
        "deliver from=R3; deliver kind=PreAccept from=R4; step all",
        "deliver from=R2; deliver to=R2; deliver to=R0; deliver to=R2; deliver to=R1; deliver from=R1",
        "deliver kind=PreAccept; deliver instance=R0.0; deliver instance=R0.0; deliver instance=R0.0; deliver instance=R0.0",
        "step 3; get x @R2; deliver instance=R2.0; deliver instance=R2.0",
        "deliver to=R1; step all",
        "wake R4; deliver from=R4 to=R2; deliver from=R4 to=R3; deliver to=R4; step all",
        "wake R2; deliver kind=Recover from=R1; deliver from=R2 to=R0; deliver to=R2 from=R0",
    ];
    assert_eq!(others.len(), CHALLENGES.len());
    for (source, lines) in CHALLENGES.iter().zip(others) {
        let start = start(source.text);
        let other = played(start.clone(), lines).expect(source.name);
        assert!(other.is_solved(), "{}", source.name);
        assert_ne!(other.steps(0), start.solution().unwrap().steps(0), "{}", source.name);
        let run = shared(&other.view().config, other.steps(0));
        assert_eq!(start.verify(&run), Ok(other.moves()), "{}", source.name);
    }
}

#[test]
#[ignore = "long"]
fn long_random_moves_never_panic_and_are_safe_with_the_real_rule() {
    for source in CHALLENGES {
        let lines = source.text.lines().filter(|line| !line.starts_with("rule-off:"));
        let real = start(&lines.collect::<Vec<_>>().join("\n"));
        let own = start(source.text);
        let mut rng = Rng::with_seed(0);
        let mut violations = 0;
        // In `decide-twice`, the seventh attempt is the first with a violation.
        for _ in 0..scaled(60).max(7) {
            let attempt = random_attempt(own.clone(), &mut rng);
            assert!(!attempt.explanation().is_empty());
            if !is_safe(&attempt) {
                violations += 1;
                assert!(matches!(attempt.ending(), Some(Ending::Solved | Ending::Violated)));
                assert!(attempt.rescue().is_some(), "{}", source.name);
            }
            if own.challenge().removed_rule().is_some() {
                assert!(is_safe(&random_attempt(real.clone(), &mut rng)), "{}", source.name);
            }
        }
        assert_eq!(violations > 0, own.challenge().removed_rule().is_some(), "{}", source.name);
    }
}

/// A teacher may allow any move, and a recording may be continued with any command.
#[test]
#[ignore = "long"]
fn long_a_cluster_with_a_rule_off_stops_before_an_assertion_fails() {
    for removed in REMOVED {
        let mut stopped = 0;
        for seed in seeds_from(&[1, 2, 815], 1_500) {
            let mut rng = Rng::with_seed(seed);
            let size = [3, 3, 5][rng.usize(..3)];
            let mut config = ClusterConfig::new(size);
            config.options.rules = removed.rules();
            let mut cluster = SimulatedCluster::new(config);
            for step in 0..120 {
                let at = ReplicaId::from_index(rng.usize(..size));
                let ids: Vec<_> = cluster.in_flight().held().map(|own| own.envelope.id).collect();
                let mut propose = |operation| cluster.propose(at, vec![operation]).map(drop);
                let result = match (rng.choice(ids), rng.usize(..40)) {
                    _ if step < 2 => propose(Operation::put("x", &step.to_string())),
                    (_, 0) => propose(Operation::get("x")),
                    (_, 1) => cluster.crash(at),
                    (_, 2..5) => cluster.restart(at),
                    (None, _) | (_, 5..12) => cluster.wake(at),
                    (Some(id), 12) => cluster.duplicate(id),
                    (Some(id), 13..17) => Cluster::drop(&mut cluster, id),
                    (Some(id), _) => cluster.deliver(id),
                };
                if result.is_err_and(|error| error.to_string().ends_with("its first violation")) {
                    stopped += 1;
                    break;
                }
            }
        }
        assert!(stopped > 0, "{removed}");
    }
}

#[test]
fn a_command_ends_at_the_win_and_a_forbidden_one_changes_nothing() {
    let both = start(text_of("both-fast"));
    for (lines, reason) in [
        ("drop to=R1", "drop to=R1 is not allowed here; the moves are deliver, put x 2 @R2"),
        ("put x 2 @R1", "is not allowed"),
        ("put x 3 @R2", "is not allowed"),
        ("put x 2 @R2; put x 2 @R2", "put x 2 @R2 is not allowed here; the moves are deliver"),
        ("run", "is not allowed"),
        ("clock R0 1s", "is not allowed"),
        ("deliver R4-9", "no message R4-9 is on its way"),
        ("put x 2 @R2; step all; step", "no move is left"),
    ] {
        let error = played(both.clone(), lines).unwrap_err();
        assert!(error.contains(reason), "{lines}: {error}");
    }
    let in_turn = played(both.clone(), "step all; put x 2 @R2; step all").unwrap();
    assert_eq!(in_turn.goal().map(|(_, holds)| holds).collect::<Vec<_>>(), [false, true, true]);
    let won = played(both, "deliver to=R2; put x 2 @R2; step all").unwrap();
    assert!(won.is_solved() && !won.view().in_flight.is_empty());
    let limited = played(start(text_of("four-deliveries")), "step all").unwrap();
    assert_eq!((limited.ending(), limited.moves()), (Some(Ending::Limit(4)), 4));
    let violated = played(start(text_of("two-orders")), "step all").unwrap();
    assert_eq!(violated.ending(), Some(Ending::Violated));
}

#[test]
fn a_shared_run_counts_only_with_the_start_the_rules_and_allowed_moves() {
    let text = text_of("slow-path");
    let own = start(text);
    let verdict = |other: Attempt| own.verify(&shared(&other.view().config, other.steps(0)));
    let won = |from, to| start(&text.replace(from, to)).solution().unwrap();
    let lacks_start = Err("the run lacks the start of the challenge".to_owned());
    assert_eq!(verdict(won("put x 2 @R2", "put x 3 @R2")), lacks_start);
    assert_eq!(verdict(won("thrifty: no", "thrifty: no\nreply-on: commit")), lacks_start);
    let lenient = start(&text.replace("moves: deliver", "moves: deliver, drop"));
    let dropped = played(lenient, "deliver from=R2 to=R1; drop to=R0; step all").unwrap();
    assert_eq!(verdict(dropped), Err("move 2 is not allowed".to_owned()));
    let short = "after 1 move, \"put x 1 commits on the slow path\" is not met";
    assert_eq!(verdict(played(own.clone(), "step").unwrap()), Err(short.to_owned()));
}

#[test]
fn the_real_rule_acts_where_the_solution_relies_on_its_absence() {
    for (name, moves, broken, real) in [
        ("stale-read", 4, "seq=1 deps={}", "seq=2 deps={R0.0}"),
        ("two-orders", 4, "accepted seq=1 deps={}", "accepted seq=2 deps={R0.0}"),
        ("decide-twice", 4, "accepted seq=2 deps={R1.0}", "accepted no-op"),
    ] {
        let start = start(text_of(name));
        let rescue = start.solution().unwrap().rescue().unwrap();
        assert_eq!(rescue.steps.len(), start.steps(0).len() + moves, "{name}");
        assert!(rescue.broken.contains(broken) && rescue.real.contains(real), "{rescue:?}");
        assert_eq!(RemovedRule::of(rescue.config.options.rules), None);
    }
}

#[test]
fn a_removed_rule_is_recorded_and_stays_in_the_simulator() {
    for removed in REMOVED {
        let mut config = ClusterConfig::new(3);
        config.options.rules = removed.rules();
        let run = shared(&config, Vec::new());
        assert_eq!(RemovedRule::of(run.config().options.rules), Some(removed));
        let page = html::page("A run", &[("", run.start().view())], 0, &serde_json::Value::Null);
        assert!(page.contains(&format!("A run (RULE OFF: {removed})")));
        let script = BranchFormat::Script.write(&run, BranchId::MAIN).unwrap_err();
        assert!(script.starts_with("a script cannot turn a rule off"), "{script}");

        let runtime = tokio::runtime::Runtime::new().unwrap();
        let folder = tempfile::tempdir().unwrap();
        let options = ClusterOptions {
            rules: removed.rules(),
            endpoints: Some(vec!["127.0.0.1:0".to_owned(); 3]),
            data: Some(folder.path().join("data")),
            ..ClusterOptions::embedded(3)
        };
        let error = Standalone::start(&options, ReplicaId(0), None, runtime.handle()).err();
        assert!(error.unwrap().to_string().ends_with(&removed.refusal()));
        assert!(!folder.path().join("data").exists());
    }
}

#[test]
fn an_error_in_a_challenge_names_its_line_and_its_cause() {
    let text = text_of("four-deliveries");
    for (from, to, error) in [
        ("moves: deliver", "", "line 21: a line such as \"moves: deliver, drop\" is missing"),
        ("moves: deliver", "moves: deliver, cut", "line 6: \"cut\" is no move"),
        ("moves: deliver", "moves: crash R7", "line 6: a cluster of 5 replicas has no R7"),
        ("moves: deliver", "moves: drop", "deliver kind=PreAccept to=R1 is not allowed here"),
        ("limit: 4", "limit: 0", "line 7: limit must be a whole number from 1 to 200"),
        ("limit: 4", "Limit : 3", "the solution does not win: after 3 moves"),
        ("limit: 4", "", "line 12: the cluster reaches the goal if it just runs"),
        ("limit: 4", "rule-off: all", "line 7: unknown rule \"all\"; the rules are free-reads"),
        ("why: R0.0 path", "rule-off: no-union", "the solution wins with the real rule too"),
        ("why: R0.0 path", "why: R9.0", "line 8: "),
        ("why: R0.0 path", "find path=fast", "line 8: this line must follow one that begins"),
        ("=committed", "=pre-accepted", "line 12: the goal is met at the start"),
        ("  find phase(R0.0)=committed", "", "line 12: no expect or find follows this goal"),
        ("  find phase(R0.0)=committed", "expect said: ok", "line 13: moves print nothing"),
        ("  find kind=PreAccept", "violation: all", "line 16: unknown property \"all\""),
        ("win:", "miss:", "line 19: no expect or find follows this miss"),
        ("## Start", "## Begin", "line 21: a challenge has the steps ## Start"),
        ("## Solution", "## Hint", "a challenge has the steps ## Start"),
        ("two replies.", "two replies.\n> step", "a hint has no commands"),
        ("> put x 1 @R0", "> put x 1 @R0\nexpect status: executed=1", "no line of \"status\""),
        ("> put x 1 @R0", "> burst 101", "the start has 101 steps, and may have 100"),
    ] {
        assert!(text.contains(from), "{from}");
        let checked = Challenge::parse(&text.replace(from, to)).and_then(|own| own.check());
        let found = checked.expect_err(to).to_string();
        assert!(found.contains(error), "{to}: {found}");
    }
    assert!(Lesson::parse(text).is_err());
}

#[test]
fn the_documented_example_is_correct() {
    let document = documents::read("teach/write-a-challenge.md");
    let [example] = &documents::blocks(&document, "challenge")[..] else { panic!("one example") };
    let moves = Challenge::parse(example).unwrap().check().unwrap();
    assert!(document.contains(&format!("mine.challenge: the solution wins in {moves} moves")));
}

/// Whether a win shows the idea of its challenge. This reads the run, and not the goal.
fn shows_its_idea(name: &str, won: &Attempt) -> bool {
    let trace: Vec<String> = won.view().trace.iter().map(ToString::to_string).collect();
    let first = |text: &str| trace.iter().position(|line| line.contains(text));
    let has = |text: &str| first(text).is_some();
    let in_order = |one, other| has(one) && first(one) < first(other);
    let mut checker = Checker::for_options(&won.view().config.options);
    won.view().log.iter().for_each(|entry| checker.step(&entry.step));
    checker.finish();
    let violates = |property| checker.violations().iter().any(|found| found.property == property);
    match name {
        "four-deliveries" => won.moves() == 4 && has("fast path"),
        "slow-path" => {
            has("R1 → R0 PreAcceptReply R0.0 seq=2") || has("R1 → R0 PreAcceptReply R0.0 seq=3")
        }
        "both-fast" => in_order("R2 R2.0 pre-accepted seq=2 deps={R0.0}", "R0 R0.0 committed"),
        "cycle-of-three" => {
            let [a, b, c] = ["R0.0", "R3.0", "R4.0"].map(|id| id.parse().unwrap());
            let edge = |from, to| won.view().best_known(from).unwrap().attributes.deps.contains(to);
            edge(a, b) && edge(b, c) && edge(c, a) || edge(a, c) && edge(c, b) && edge(b, a)
        }
        "two-orders" => violates(Property::Order),
        "not-executed" => !has("R0 reply") && !has("R1.0 committed"),
        "stale-read" => violates(Property::Linearizability) && in_order("R0 reply", "R2 propose"),
        "keep-the-write" => has("rule Q4") && !has("no-op"),
        "lose-the-write" => has("rule Q5") && !has("R0 reply"),
        "decide-twice" => violates(Property::Choice),
        _ => panic!("{name} has no idea here"),
    }
}

#[test]
#[ignore = "long"]
fn long_every_random_win_shows_the_idea_and_every_dead_end_has_a_reason() {
    for source in CHALLENGES {
        let own = start(source.text);
        let solution = own.solution().unwrap();
        assert!(shows_its_idea(source.name, &solution), "{}", source.name);
        let run = shared(&own.view().config, solution.steps(0));
        let mut rng = Rng::with_seed(1);
        let mut wins = 0;
        for round in 0..scaled(100) {
            // Chance alone hardly wins some challenges, so every other attempt begins like the solution.
            let guided = if round % 2 == 0 { 0 } else { rng.u64(..solution.moves()) };
            let begun = own.follow(&run, BranchId::MAIN, own.view().log.len() + guided).unwrap();
            let attempt = random_attempt(begun, &mut rng);
            let is_right = match attempt.ending() {
                Some(Ending::Solved) => shows_its_idea(source.name, &attempt),
                Some(_) => attempt.miss().is_some(),
                None => true,
            };
            assert!(is_right, "{}: {:?}", source.name, attempt.steps(0));
            wins += u32::from(attempt.is_solved());
        }
        println!("{}: {wins} random wins", source.name);
    }
}

#[test]
fn a_near_miss_loses_and_says_why() {
    let recovery = "deliver kind=Recover to=R2; deliver kind=RecoverReply to=R0";
    let misses = [
        ("four-deliveries", "step all", "needs only two"),
        ("slow-path", "deliver from=R0 to=R2; deliver to=R0; step all", "confirmed R0's proposal"),
        ("both-fast", "put x 2 @R2; step all", "before it knew put x 1"),
        ("both-fast", "step all; put x 2 @R2; step all", "do not overlap"),
        ("cycle-of-three", "step all", "without a dependency"),
        ("cycle-of-three", "deliver from=R4; step all", "R3.0"),
        ("two-orders", "step all", "it has R0's order"),
        ("not-executed", "step all", "nothing left to wait for"),
        ("stale-read", "get x @R2; step all", "began before the write was answered"),
        ("stale-read", "step all; get x @R2; step all", "has received the Commit"),
        ("keep-the-write", "step all", "replies of R3 and R4"),
        ("lose-the-write", "step all", "heard from R1"),
        ("decide-twice", &format!("deliver R1-5; wake R0; {recovery}"), "In its own recovery"),
        (
            "decide-twice",
            "deliver R1-5; wake R0; deliver from=R0; deliver from=R2; step all",
            "In its own recovery",
        ),
        ("decide-twice", "wake R2; deliver from=R2 to=R0; deliver from=R0", "reported ballot 0"),
        ("decide-twice", "deliver kind=Accept", "old vote for put x 1 is gone"),
        ("decide-twice", "deliver kind=Commit to=R2", "answers with the decision"),
    ];
    for (name, lines, reason) in misses {
        let lost = played(start(text_of(name)), lines).expect(lines);
        assert!(lost.miss().is_some_and(|miss| miss.contains(reason)), "{name}: {:?}", lost.miss());
    }
    for source in CHALLENGES {
        assert!(misses.iter().any(|(name, ..)| *name == source.name));
        assert_eq!(start(source.text).miss(), None);
    }
}

#[test]
#[ignore = "long"]
fn long_a_watched_solution_is_no_win_even_with_an_own_last_move() {
    for source in CHALLENGES {
        let own = start(source.text);
        let run = |attempt: &Attempt| shared(&own.view().config, attempt.steps(0));
        let watched = own.demonstration().unwrap();
        assert!(watched.is_solved(), "{}", source.name);
        assert_eq!(own.verify(&run(&own.solution().unwrap())), Ok(watched.moves()));
        let last = watched.view().log.len() - 1;
        let nearly = own.follow(&run(&watched), BranchId::MAIN, last).unwrap();
        let message = watched.steps(last)[0].input.message().unwrap();
        for attempt in [played(nearly, &format!("deliver {message}")).unwrap(), watched] {
            assert!(own.verify(&run(&attempt)).unwrap_err().contains("follows the solution"));
        }
    }
}

#[test]
fn a_line_that_resembles_one_of_a_challenge_stays_text_and_gets_a_warning() {
    let text = text_of("slow-path");
    for (line, form) in [
        ("Find path=slow", Some("find TERMS")),
        ("Find: violation", Some("find TERMS")),
        ("limit = 2", Some("limit: VALUE")),
        ("- **Limit:** 2", Some("limit: VALUE")),
        ("rule off: no-union", Some("rule-off: VALUE")),
        ("2. limit: 2", Some("limit: VALUE")),
        ("### Hint", Some("## Hint")),
        ("expect no trace: R1 <- R0", Some("→ and ←")),
        ("% limit = 2", None),
        ("Find a way to the slow path.", None),
    ] {
        for heading in ["## Start", "## Hint"] {
            let changed = text.replacen(heading, &format!("{line}\n\n{heading}"), 1);
            let challenge = Challenge::parse(&changed).expect(line);
            let warnings = &challenge.opening().warnings;
            assert_eq!(warnings.len(), form.iter().len(), "{line}: {warnings:?}");
            assert!(form.is_none_or(|form| warnings[0].reason.contains(form)), "{warnings:?}");
            assert_eq!((challenge.limit(), challenge.removed_rule()), (None, None));
        }
    }
    let wrapped = text.replacen("the messages.", "the messages, or\nmiss: the goal.", 1);
    assert!(Challenge::parse(&wrapped).unwrap().opening().about.ends_with("or miss: the goal."));
}

#[test]
fn a_start_is_refused_at_its_limit() {
    for commands in ["> run\n> load 1000/s\n> sleep 1h", "> burst 100000"] {
        let text = text_of("slow-path").replacen("> put x 1 @R0", commands, 1);
        let error = Challenge::parse(&text).unwrap().check().unwrap_err();
        assert_eq!(error.reason, "the run exceeds its limit of 100 steps");
    }
}

#[test]
#[ignore = "long"]
fn long_a_lesson_is_refused_at_its_limit() {
    let lesson = Lesson::parse("# T\n## S\nText.\n> load 1000/s\n> sleep 1h").unwrap();
    assert_eq!(
        lesson.check().unwrap_err().to_string(),
        "line 5: the run exceeds its limit of 50000 steps"
    );
}
