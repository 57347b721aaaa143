//! `epaxos-tui check` on trace files. It accepts every trace that the program writes, even if the
//! trace is cut off, and rejects an invalid line with an error message that names the field.

use epaxos_analysis::check::Property;
use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::session::Session;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::timeline::reader::Recorded;
use epaxos_core::timeline::tree::BranchId;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::view::View;
use epaxos_protocol::state::retention::Retention;
use epaxos_protocol::terms::command::{Listing, Operation, Transaction};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::MessageKind;
use epaxos_tui::tools::check::{CheckReport, check};
use epaxos_tui::tools::simulate::SimulationSearch;
use serde_json::{Value, json};

use crate::support::documents;
use epaxos_testkit::size::sample;

/// Returns a simulated cluster after a script.
fn play(replicas: usize, script: &[&str]) -> SimulatedCluster {
    play_with(ClusterConfig::new(replicas), script)
}

fn play_with(config: ClusterConfig, script: &[&str]) -> SimulatedCluster {
    let mut cluster = SimulatedCluster::new(config);
    let mut session = Session::default();
    for line in script {
        let command = ScriptCommand::parse(line).expect(line).expect(line);
        session.perform(&mut cluster, &command).expect(line);
    }
    cluster
}

/// Returns the trace of a run without its last line, the `end` event.
fn lines(view: &View) -> Vec<String> {
    assert_eq!(view.trace_truncated(), 0, "the trace is complete");
    view.trace.iter().map(|line| line.to_json(view.config.replicas()).to_string()).collect()
}

/// Returns the complete trace of a run.
fn complete_trace(view: &View) -> String {
    let mut lines = lines(view);
    lines.push(json!({"event": "end", "events": lines.len()}).to_string());
    lines.join("\n") + "\n"
}

/// The trace shows both values as `<1 bytes>`.
#[test]
fn a_failed_swap_of_bytes_is_no_violation() {
    let mut cluster = play(3, &[]);
    let swap =
        |old: u8| Transaction::swap("x".into(), Some(vec![old].into()), Some(vec![0xfd].into()));
    let put = Operation::Put("x".into(), vec![0xff].into());
    let operations = vec![put, swap(0xfe).into(), swap(0xff).into(), Listing::of("").into()];
    cluster.propose(ReplicaId(0), operations).unwrap();
    let settle = ScriptCommand::parse("settle").unwrap().unwrap();
    Session::default().perform(&mut cluster, &settle).unwrap();
    let trace = complete_trace(cluster.view());
    assert!(trace.contains(r#"["ok","failed","succeeded","{x=<1 bytes>}"]"#), "{trace}");
    let report = check(trace.as_bytes()).unwrap();
    assert_eq!(report.violations, []);
    assert!(!report.properties.contains(&Property::Linearizability));
}

/// Returns a run with a component of several commands, a crash and a recovery.
fn varied_run() -> SimulatedCluster {
    play(
        3,
        &[
            "put x 1 @R0",
            "put x 2 @R1",
            "batch 'put y 1' 'get x' @R2",
            "dup kind=PreAccept",
            "deliver kind=PreAccept",
            "drop kind=PreAcceptReply from=R1",
            "settle",
            "put x 3 @R0",
            "deliver kind=PreAccept",
            "crash R0",
            "wake R1",
            "settle",
            "restart R0",
            "settle",
        ],
    )
}

fn check_valid(trace: &str) -> CheckReport {
    let report = check(trace.as_bytes()).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(report.violations, [], "the run is correct");
    report
}

#[test]
fn a_complete_trace_is_checked_completely() {
    let cluster = play(3, &["put x 1", "settle", "get x @R1", "settle"]);
    let report = check_valid(&complete_trace(cluster.view()));
    assert_eq!((report.decided, report.properties.len()), (2, 18));
    assert_eq!(report.unchecked, Vec::<String>::new());
}

/// Random runs with all kinds of faults, of clusters of all sizes.
#[test]
#[ignore = "long"]
fn long_every_trace_that_the_program_writes_is_accepted() {
    let mut missing = MessageKind::ALL.to_vec();
    // Runs until every kind of message has occurred. Replicas truncate their logs in only few of
    // these runs.
    for seed in 30..230 {
        if missing.is_empty() {
            break;
        }
        let changes = missing.iter().all(|kind| kind.is_change());
        let search = SimulationSearch { changes, ..SimulationSearch::new(seed..seed + 1, None) };
        let text = search.recording(seed).expect("a recording");
        let mut recorded = Recorded::read(&text).expect("a recording");
        let cluster = recorded.run_tree.at(BranchId::MAIN, u64::MAX).expect("the run has an end");
        let trace = complete_trace(cluster.view());
        missing.retain(|kind| !trace.contains(&format!("\"message\":\"{kind}\"")));
        match check(trace.as_bytes()) {
            Ok(report) => assert_eq!(report.violations, [], "seed {seed}"),
            Err(error) => panic!("seed {seed}: {error}"),
        }
    }
    assert_eq!(missing, [], "every kind of message is sent");
    // A replica that missed many decisions fetches them.
    let mut config = ClusterConfig::new(3);
    config.options.retention =
        Retention { gossip_every: 80, retain: 100, ..config.options.retention };
    let mut script = vec!["crash R2"];
    script.extend(["put x 1 @R0", "settle"].repeat(79));
    script.extend(["restart R2", "put x 2 @R0", "settle"]);
    let trace = complete_trace(play_with(config, &script).view());
    assert!(trace.contains("\"message\":\"Fetch\""), "R2 fetches");
    check_valid(&trace);
}

/// A process may be killed while it writes. The written part is still a valid trace.
#[test]
fn scaled_a_trace_cut_off_at_any_byte_is_valid() {
    let cluster = varied_run();
    let trace = complete_trace(cluster.view());
    let first = trace.find('\n').expect("lines") + 1;
    // Cuts the trace at each end of a line and at several bytes within each line, one of them in
    // the middle of a name.
    let ends = trace.match_indices('\n').map(|(end, _)| end + 1).filter(|end| *end >= first);
    for end in sample(ends.take_while(|end| *end < trace.len())) {
        for cut in [end, end + 1, end + 9, end + 22] {
            let part = &trace.as_bytes()[..cut];
            let report = check(part).unwrap_or_else(|error| panic!("{cut}: {error}"));
            assert_eq!(report.violations, [], "cut off at {cut}");
            let unchecked = report.unchecked.concat();
            assert_eq!(unchecked.contains("is cut off"), cut > end, "{unchecked}");
            assert!(unchecked.contains("the trace has no end"), "{unchecked}");
        }
    }
    assert!(check(b"{\"n\":0,".as_slice()).is_err(), "the first line is incomplete");
    let middle = trace.replacen("\"replica\":\"R1\"", "\"replica\":\"R1", 1);
    assert!(check(middle.as_bytes()).is_err(), "only the last line may be incomplete");
}

/// Changes a line of the run above. Returns the error message of `check`.
fn error_of(find: &str, change: impl FnOnce(&mut serde_json::Map<String, Value>)) -> String {
    let mut lines = lines(varied_run().view());
    let index = lines.iter().position(|line| line.contains(find)).expect(find);
    let Ok(Value::Object(mut object)) = serde_json::from_str(&lines[index]) else {
        panic!("{} is not an object", lines[index]);
    };
    change(&mut object);
    lines[index] = Value::Object(object).to_string();
    let error = check(lines.join("\n").as_bytes()).expect_err(find).to_string();
    let line = format!("line {}: ", index + 1);
    error
        .strip_prefix(&line)
        .unwrap_or_else(|| panic!("{error:?} does not start with {line}"))
        .to_owned()
}

#[test]
fn a_line_that_violates_the_schema_is_rejected() {
    let execute = |change: fn(&mut serde_json::Map<String, Value>)| error_of("\"execute\"", change);
    for (error, expected) in [
        (
            execute(|it| drop(it.insert("event".into(), json!("exceute")))),
            "event \"exceute\" is unknown (did you mean \"execute\"?)",
        ),
        (
            execute(|it| drop(it.insert("event".into(), json!("juggle")))),
            "event \"juggle\" is unknown",
        ),
        (
            execute(|it| {
                let order = it.remove("order").expect("the field exists");
                it.insert("ordr".into(), order);
            }),
            "\"execute\": the field \"ordr\" is unknown (did you mean \"order\"?)",
        ),
        (execute(|it| drop(it.remove("order"))), "\"execute\": the field \"order\" is missing"),
        (
            execute(|it| drop(it.insert("order".into(), json!("2")))),
            "\"execute\": \"order\" must be a number, not \"2\"",
        ),
        (
            execute(|it| drop(it.insert("values".into(), json!([1])))),
            "\"execute\": \"values\" must be an array of texts, not [1]",
        ),
        (
            execute(|it| drop(it.insert("instance".into(), json!("R0-1")))),
            "\"execute\": in \"instance\", \"R0-1\" is not an instance, such as R0.1",
        ),
        (
            error_of("\"committed\"", |it| drop(it.insert("phase".into(), json!("comitted")))),
            "\"status\": \"phase\" cannot be \"comitted\" (did you mean \"committed\"?)",
        ),
        (
            error_of("\"committed\"", |it| drop(it.remove("path"))),
            "\"status\": the field \"path\" is missing",
        ),
        (
            error_of("\"pre-accepted\"", |it| drop(it.insert("path".into(), json!("fast")))),
            "\"status\": the field \"path\" is not allowed: it is present if phase is committed",
        ),
    ] {
        assert_eq!(error, expected);
    }
}

/// Returns the error message for a duplicate field.
fn duplicate_field_error() -> String {
    let trace =
        complete_trace(varied_run().view()).replacen("\"order\":0,", "\"order\":0,\"order\":1,", 1);
    let error = check(trace.as_bytes()).expect_err("the field is a duplicate").to_string();
    error.split_once(": ").expect("a line").1.to_owned()
}

/// A message must be sent before it is delivered, and all lines about it must agree.
#[test]
fn a_message_without_its_send_event_is_rejected() {
    let deliver = |name: &'static str, value: Value| {
        error_of("\"deliver\",\"id\":\"R0-0\"", move |it| drop(it.insert(name.into(), value)))
    };
    for (error, expected) in [
        (deliver("id", json!("R0-9")), "\"deliver\" R0-9: R0 has not sent it"),
        (deliver("id", json!("R0-0/7")), "\"deliver\" R0-0/7: no such duplicate is on its way"),
        (deliver("id", json!("R2-0")), "\"deliver\" R2-0: its sender is R0, but R2 sends R2-0"),
        (
            deliver("instance", json!("R0.3")),
            "\"deliver\" R0-0: instance R0.3, but R0-0 was sent for R0.0",
        ),
        (deliver("seq", json!(7)), "\"deliver\" R0-0: seq 7, but R0-0 was sent with seq 1"),
        (
            deliver("replica", json!("R2")),
            "\"deliver\" R0-0: receiver R2, but R0-0 was sent for R1",
        ),
        (
            error_of("\"drop\",\"id\":\"R1-", |it| drop(it.insert("seq".into(), json!(9)))),
            "\"drop\" R1-1: seq 9, but R1-1 was sent with seq 2",
        ),
        (
            error_of("\"duplicate\"", |it| drop(it.insert("copy".into(), json!("R0-1/1")))),
            "\"duplicate\" R0-0: R0-1/1 is not the name of a duplicate of it",
        ),
    ] {
        assert_eq!(error, expected);
    }
    // A second delivery of the same message is an error.
    let mut lines = lines(varied_run().view());
    let index = lines
        .iter()
        .position(|line| line.contains("\"deliver\""))
        .expect("the run delivers messages");
    lines.truncate(index + 1);
    let next = format!("{{\"n\":{},", index + 1);
    lines.push(lines[index].replacen(&format!("{{\"n\":{index},"), &next, 1));
    let error =
        check(lines.join("\n").as_bytes()).expect_err("the message is delivered twice").to_string();
    assert!(error.ends_with("it has already been delivered, dropped or lost"), "{error}");
}

/// The documented error messages match the program, except for line numbers.
#[test]
fn documented_errors_match_the_program() {
    let document = documents::read("reference/checking.md");
    let section = documents::section(&document, "## Checking a trace");
    let documented = documents::blocks(section, "refused")[0].lines();
    let documented: Vec<_> =
        documented.map(|line| line.split_once(": ").expect("a line").1).collect();
    let execute = |change: fn(&mut serde_json::Map<String, Value>)| error_of("\"execute\"", change);
    let deliver = |name: &'static str, value: Value| {
        error_of("\"deliver\",\"id\":\"R0-0\"", move |it| drop(it.insert(name.into(), value)))
    };
    let errors = [
        execute(|it| drop(it.insert("event".into(), json!("exceute")))),
        execute(|it| {
            let order = it.remove("order").expect("the field exists");
            it.insert("ordr".into(), order);
        }),
        execute(|it| drop(it.remove("order"))),
        duplicate_field_error(),
        execute(|it| drop(it.insert("order".into(), json!("2")))),
        deliver("instance", json!("R0.3")).replace("R0-0", "R0-5").replace("R0.0", "R0.2"),
        deliver("id", json!("R0-9")),
    ];
    assert_eq!(documented, errors);
}

/// If the monitor has skipped steps, a message may arrive without its send event. The format of the
/// lines is still checked.
#[test]
fn only_the_format_is_checked_after_skipped_steps() {
    let cluster = varied_run();
    let mut lines = lines(cluster.view());
    let half = lines.len() / 2;
    let next = |n: usize, line: &str| {
        let mut object: Value = serde_json::from_str(line).expect("an object");
        object["n"] = json!(n);
        object.to_string()
    };
    let show = json!({"n": 0, "t_us": 9, "replica": "R0", "event": "show", "unseen": 12});
    // After the `show` event, every other line is missing.
    let rest: Vec<_> = lines[half..].iter().step_by(2).cloned().collect();
    lines.truncate(half);
    for line in std::iter::once(show.to_string()).chain(rest) {
        lines.push(next(lines.len(), &line));
    }
    let report = check_valid(&lines.join("\n"));
    assert_eq!(report.skipped_from, Some(half as u64));
    assert_eq!((report.properties.len(), report.undecided.len()), (0, 18));
    assert!(report.unchecked[0].starts_with(&format!("events from {half} on")), "{report:?}");
    let last = lines.pop().expect("there are lines").replace("\"event\"", "\"evnt\"");
    lines.push(last);
    assert!(check(lines.join("\n").as_bytes()).is_err(), "the format is checked");
}

/// If a client uses one number for two operations, these are two requests, each with its own
/// answer.
#[test]
fn a_request_number_with_another_operation_is_another_request() {
    let view = play(3, &["put x 1 as=alice#1", "settle", "get x as=alice#1 @R1", "settle"]);
    check_valid(&complete_trace(view.view()));
}

/// All commands of a burst on one key are in few components. Still, each event has as many bytes as
/// in a small run, and its check needs as much memory.
#[test]
#[ignore = "long"]
fn long_the_size_of_a_trace_is_linear_in_its_events() {
    let memory = ["burst 100 conflict=100", "burst 400 conflict=100"].map(|burst| {
        let cluster = play(5, &[burst, "settle"]);
        let lines = lines(cluster.view());
        let mut largest = 0;
        for line in &lines {
            let object: Value = serde_json::from_str(line).expect("JSON");
            let lengths = object.as_object().expect("an object").values();
            let longest = lengths.filter_map(|value| value.as_array().map(Vec::len)).max();
            assert!(longest.unwrap_or_default() <= 8, "an array has {longest:?} elements: {line}");
            assert!(line.len() <= 400, "a line has {} bytes: {line}", line.len());
            largest = largest.max(object["component_size"].as_u64().unwrap_or_default());
        }
        let trace = complete_trace(cluster.view());
        let usage = allocation_counter::measure(|| drop(check_valid(&trace)));
        (largest, usage.bytes_max / lines.len() as u64, usage.count_total / lines.len() as u64)
    });
    let [(small, ..), (large, ..)] = memory;
    assert!(large >= 200 && large >= 3 * small, "components of {small} and {large}");
    let [(_, bytes, allocations), (_, more_bytes, more_allocations)] = memory;
    assert!(more_bytes <= bytes * 5 / 4, "{bytes} and {more_bytes} bytes per event");
    assert!(
        more_allocations <= allocations * 5 / 4,
        "{allocations} and {more_allocations} allocations per event"
    );
}
