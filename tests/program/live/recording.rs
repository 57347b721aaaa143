//! Recordings reproduce their runs. A damaged recording is usable up to the damage.

use std::sync::{Arc, Mutex};

use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::session::Session;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::timeline::reader::{Difference, NotARecording, Recorded};
use epaxos_core::timeline::recorder::Recorder;
use epaxos_core::timeline::tree::BranchId;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::events::replay_step::ExpectedStep;
use epaxos_observe::view::View;
use epaxos_server::ClusterOptions;
use epaxos_server::live::cluster::{LiveCluster, Rerun};
use epaxos_tui::tools::simulate::SimulationSearch;
use proptest::prelude::*;

use epaxos_testkit::actions::{Action, actions, perform};
use epaxos_testkit::live::start_live;

/// Plays a random run of three replicas. Returns the cluster and the recording.
fn record(actions: &[Action]) -> (SimulatedCluster, String) {
    let mut cluster = SimulatedCluster::new(ClusterConfig::new(3));
    cluster.record_events();
    let (mut recorder, first) = Recorder::new(&ClusterConfig::new(3));
    let mut lines = vec![first];
    let (mut session, mut view) = (Session::default(), View::new(ClusterConfig::new(3)));
    for action in actions {
        perform(&mut cluster, &mut session, *action);
        for event in cluster.take_events() {
            recorder.record_event(&event);
            view.apply(event);
            lines.extend(recorder.lines(&view.log));
        }
    }
    lines.push(recorder.end());
    (cluster, lines.join("\n") + "\n")
}

/// Recordings of random simulated runs, with all kinds of faults, can be opened too.
#[test]
#[ignore = "long"]
fn long_recordings_of_simulated_runs_are_reproducible() {
    for seed in 0..24 {
        let text =
            SimulationSearch::new(seed..seed + 1, None).recording(seed).expect("a recording");
        let mut recorded = Recorded::read(&text).expect("a recording");
        assert_eq!(recorded.damage, None, "seed {seed}");
        assert_eq!(recorded.verify(), Ok(()), "seed {seed}");
        assert!(recorded.run_tree.main().len() > 10, "seed {seed}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, ..ProptestConfig::default() })]

    #[test]
    #[ignore = "long"]
    fn long_a_recording_reproduces_its_run(actions in actions(120)) {
        let (cluster, text) = record(&actions);
        let mut recorded = Recorded::read(&text).expect("a recording");
        prop_assert_eq!(&recorded.damage, &None);
        prop_assert_eq!(recorded.verify(), Ok(()));
        let replayed = recorded.run_tree.at(BranchId::MAIN, u64::MAX).expect("the run has an end");
        prop_assert_eq!(replayed.view().log.len(), cluster.view().log.len());
        for id in epaxos_protocol::terms::id::ReplicaId::all(3) {
            prop_assert_eq!(replayed.host(id), cluster.host(id));
        }
    }

    /// A truncated recording is read up to its last complete line.
    #[test]
    fn a_truncated_recording_is_read_up_to_its_last_complete_line(
        actions in actions(60),
        cut in any::<prop::sample::Index>(),
    ) {
        let (_, text) = record(&actions);
        let cut = cut.index(text.len());
        let Some(part) = text.get(..cut) else { return Ok(()) };
        let complete_lines = part.matches('\n').count();
        match Recorded::read(part) {
            Err(NotARecording::Header(_)) => prop_assert_eq!(complete_lines, 0),
            Err(error) => prop_assert!(false, "{}", error),
            Ok(mut recorded) => {
                prop_assert_eq!(recorded.digests.len(), complete_lines.saturating_sub(1));
                prop_assert!(recorded.damage.is_some());
                prop_assert_eq!(recorded.verify(), Ok(()));
            }
        }
    }

    /// The damage may be an incomplete character at the end or an invalid byte in a line.
    #[test]
    fn a_recording_is_read_up_to_the_first_invalid_byte(
        actions in actions(40),
        position in any::<prop::sample::Index>(),
    ) {
        let (_, text) = record(&actions);
        let text = text.replace("\"x\"", "\"schlüssel日本\"");
        let header = text.find('\n').expect("lines") + 1;
        let position = header + position.index(text.len() - header);
        let complete_lines = text.as_bytes()[..position].split(|byte| *byte == b'\n').count() - 1;
        let (before, after) = text.as_bytes().split_at(position);
        let invalid = [before, &[0xff], after].concat();
        for bytes in [before.to_vec(), invalid] {
            let mut recorded = Recorded::read(&bytes).expect("the first line is complete");
            prop_assert_eq!(recorded.digests.len(), complete_lines - 1);
            prop_assert_eq!(recorded.damage.take().map(|it| it.line), Some(complete_lines + 1));
            recorded.run_tree.at(BranchId::MAIN, u64::MAX).expect("the remaining steps are valid");
        }
    }

    /// A recording with a random change is either rejected or read up to the first invalid step.
    #[test]
    fn a_damaged_recording_never_causes_a_panic(
        actions in actions(60),
        position in any::<prop::sample::Index>(),
        byte in any::<char>(),
    ) {
        let (_, text) = record(&actions);
        let mut chars: Vec<char> = text.chars().collect();
        let position = position.index(chars.len());
        chars[position] = byte;
        let damaged: String = chars.into_iter().collect();
        if let Ok(mut recorded) = Recorded::read(&damaged) {
            let read = recorded.run_tree.main().len();
            if recorded.verify().is_err() {
                prop_assert!(recorded.run_tree.main().len() <= read);
            }
            recorded.run_tree.at(BranchId::MAIN, u64::MAX).expect("the remaining steps are valid");
        }
    }
}

#[test]
fn invalid_text_is_reported_with_its_line() {
    let (_, text) = record(&[Action::Put(0, 0), Action::Settle]);
    let len = Recorded::read(&text).expect("a recording").digests.len();
    let third = text.match_indices('\n').nth(1).expect("lines").0 + 10;
    let mut bytes = text.clone().into_bytes();
    bytes[third] = 0xff;
    let recorded = Recorded::read(&bytes).expect("a recording");
    let damage = recorded.damage.expect("the recording is damaged").to_string();
    assert_eq!(damage, "line 3: the line is not text: byte 10 is not valid UTF-8");
    assert_eq!(recorded.digests.len(), 1);
    // Data after the end does not affect the run.
    let recorded =
        Recorded::read([text.as_bytes(), b"\xfe\xff\x00"].concat()).expect("the run is complete");
    assert_eq!(recorded.digests.len(), len);
    assert!(recorded.damage.expect("the rest is reported").reason.contains("follows the last one"));
    assert!(matches!(Recorded::read(b"\xff\xfe"), Err(NotARecording::Header(_))));
}

fn lines(text: &str, change: impl Fn(usize, &str) -> String) -> String {
    let changed: Vec<_> = text.lines().enumerate().map(|(at, line)| change(at, line)).collect();
    changed.join("\n") + "\n"
}

#[test]
fn other_versions_are_rejected() {
    let (_, text) = record(&[Action::Put(0, 0), Action::Settle]);
    let newer = text.replacen("\"epaxos_recording\":1", "\"epaxos_recording\":2", 1);
    let error = Recorded::read(&newer).expect_err("the version is unknown");
    assert_eq!(error, NotARecording::Version(2));
    assert_eq!(error.to_string(), "the recording has version 2, and this program reads version 1");
    for text in ["", "{}", "put x 1\n", "{\"epaxos_recording\":1}\n"] {
        assert!(matches!(Recorded::read(text), Err(NotARecording::Header(_))), "{text}");
    }
}

#[test]
fn impossible_steps_are_reported() {
    let (_, text) = record(&[Action::Put(0, 0), Action::Settle]);
    let changed = lines(&text, |at, line| {
        if at == 2 { line.replace("\"digest\":\"", "\"digest\":\"f") } else { line.to_owned() }
    });
    let mut recorded = Recorded::read(&changed).expect("a recording");
    // A digest has 16 digits, not 17.
    assert_eq!(recorded.run_tree.main().len(), 1);
    assert!(recorded.damage.take().is_some_and(|damage| damage.line == 3));

    let other = lines(&text, |at, line| {
        if at == 2 { line.replace(&line[line.len() - 6..], "1234\"}") } else { line.to_owned() }
    });
    let mut recorded = Recorded::read(&other).expect("a recording");
    assert_eq!(recorded.verify(), Err(Difference::Digest { at: 1 }));

    let never = text.replacen("R0-1\"", "R0-77\"", 1);
    let mut recorded = Recorded::read(&never).expect("a recording");
    assert!(matches!(recorded.verify(), Err(Difference::Impossible { .. })));
}

/// Runs a script on a live cluster. Returns the recording.
fn record_live(options: &ClusterOptions, script: &str) -> String {
    let mut cluster = start_live(options, false).expect("the loopback has free ports");
    let (mut recorder, first) = Recorder::new(&cluster.view().config);
    let lines = Arc::new(Mutex::new((vec![first], String::new())));
    let shared = lines.clone();
    cluster.on_events(move |event, view| {
        recorder.record_event(event);
        let mut lines = shared.lock().unwrap();
        lines.0.extend(recorder.lines(&view.log));
        lines.1 = recorder.end();
    });
    let mut session = Session::default();
    for line in script.lines() {
        let command = ScriptCommand::parse(line).expect(line).expect(line);
        // Requests to a replica that is down fail.
        session.perform(&mut cluster, &command).ok();
    }
    cluster.shutdown();
    let (lines, end) =
        Arc::try_unwrap(lines).expect("the cluster has stopped").into_inner().unwrap();
    format!("{}\n{end}\n", lines.join("\n"))
}

/// A live run over real gRPC, with crashes, has the same result in the simulator, digest by digest.
#[test]
#[ignore = "long"]
fn long_the_simulator_reproduces_a_live_run_with_crashes() {
    let options = ClusterOptions::embedded(5);
    let script = "loss 5\nburst 200 keys=5 conflict=40\ncrash R1\nburst 100 conflict=50\nsettle\n\
                  restart R1\ndup 10\ndelay 0ms..3ms\nburst 200 conflict=30\nsleep 400ms\ncrash R4\n\
                  put x 1 @R0\nwake R2\nrestart R4\nheal\nsettle";
    let text = record_live(&options, script);
    let mut recorded = Recorded::read(&text).expect("a recording");
    assert_eq!(recorded.damage, None);
    let len = recorded.run_tree.main().len();
    assert!(len > 1_000, "{len}");
    assert!(text.contains("\"event\":\"crash\"") && text.contains("\"event\":\"restart\""));
    assert_eq!(recorded.verify(), Ok(()));
    assert_eq!(recorded.run_tree.main().len(), len);
}

#[test]
fn the_simulator_reproduces_a_live_run_with_a_load() {
    let script = "load 200/s conflict=50\nsleep 300ms\ncrash R1\nput x 1\nsleep 300ms\nsettle";
    let text = record_live(&ClusterOptions::embedded(3), script);
    assert!(text.contains(r#""client":"load""#), "{text}");
    let mut recorded = Recorded::read(&text).expect("a recording");
    assert_eq!((recorded.damage.clone(), recorded.verify()), (None, Ok(())));
}

/// The same applies if a replica panics during a step.
#[test]
fn the_simulator_reproduces_a_live_run_with_a_panic() {
    let options = ClusterOptions {
        panic_at: Some((epaxos_protocol::terms::id::ReplicaId(2), "boom".into())),
        ..ClusterOptions::embedded(3)
    };
    let text = record_live(
        &options,
        "put a 1\nput boom 1\nsettle\nput b 2\nsettle\nrestart R2\nput c 3\nsettle",
    );
    let mut recorded = Recorded::read(&text).expect("a recording");
    assert!(text.contains("\"event\":\"panic\""), "{text}");
    assert_eq!((recorded.verify(), recorded.damage), (Ok(()), None));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 6, ..ProptestConfig::default() })]

    /// A simulated run has the same states over real gRPC.
    #[test]
    fn a_live_cluster_reproduces_a_simulated_run(actions in actions(80)) {
        let (_, text) = record(&actions);
        let run_tree = Recorded::read(&text).expect("a recording").run_tree;
        let expected = run_tree.expected(BranchId::MAIN).expect("the run is valid");
        let rerun = LiveCluster::rerun(run_tree.config(), &expected, |_| ()).expect("a cluster");
        prop_assert_eq!(rerun, Rerun { same: expected.len() as u64, error: None });
    }
}

/// A rerun reports the first step with a different effect, a different state, or a missing step.
#[test]
fn a_rerun_reports_the_first_difference() {
    let (_, text) = record(&[Action::Put(0, 0), Action::Put(1, 0), Action::Settle]);
    let run_tree = Recorded::read(&text).expect("a recording").run_tree;
    let expected = run_tree.expected(BranchId::MAIN).expect("the run is valid");
    let rerun = |expected: &[ExpectedStep]| {
        let rerun = LiveCluster::rerun(run_tree.config(), expected, |_| ()).expect("a cluster");
        (rerun.same, rerun.error.map(|error| error.to_string()).unwrap_or_default())
    };
    let mut other = expected.clone();
    Arc::make_mut(&mut other[4].step).effects.pop();
    let (same, why) = rerun(&other);
    assert_eq!(same, 4);
    assert!(why.starts_with("NOT DETERMINISTIC: the run on gRPC differs at #4"), "{why}");

    let mut other = expected.clone();
    other[3].state = other[3].state.map(|state| state ^ 1);
    let (same, why) = rerun(&other);
    assert_eq!(same, 3);
    assert!(why.contains("has a different state after the same effects"), "{why}");

    let mut other = expected;
    other.remove(1);
    let (same, why) = rerun(&other);
    assert!(same < other.len() as u64 && !why.is_empty(), "{same} {why}");
}

/// Recordings that the program would never write are rejected and cause no panic.
#[test]
fn invalid_recordings_are_rejected() {
    let (_, text) = record(&[Action::Put(0, 0), Action::Settle]);
    let read = |from: &str, to: &str| {
        assert!(text.contains(from), "{from} in {text}");
        let mut recorded =
            Recorded::read(text.replacen(from, to, 1)).map_err(|it| it.to_string())?;
        let damage = recorded.damage.take().map(|damage| damage.reason);
        damage.map_or_else(|| recorded.verify().map_err(|it| it.to_string()), Err)
    };
    let deliver = "\"replica\":\"R1\",\"event\":\"deliver\",\"message\":\"R0-0\"";
    let to_sender = deliver.replacen("R1", "R0", 1);
    assert!(read(deliver, &to_sender).unwrap_err().contains("is not in flight to R0"));
    let duplicate = "\"replica\":\"R1\",\"event\":\"duplicate\",\"message\":\"R0-0\",\"copy\":\"R0-0/4294967295\"";
    assert!(read(deliver, duplicate).unwrap_err().contains("is not a valid name for a duplicate"));
    let number = "\"number\":1";
    let high = read(number, "\"number\":18000000000000000000");
    assert!(!high.is_err_and(|it| it.contains("is not a request number")));
    assert!(
        read(number, "\"number\":18446744073709551615")
            .unwrap_err()
            .contains("is not a request number")
    );
    assert!(read("\"t_us\":0", "\"t_us\":18446744073709551615").unwrap_err().contains("clock"));
    assert!(read("\"resend_us\":300000", "\"resend_us\":0").unwrap_err().contains("come to rest"));
}
