//! Compares the trace and the metrics with `docs/reference/trace.md`. The tests read the tables and examples
//! from the document, so it always matches the program.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use epaxos_analysis::check::recorded;
use epaxos_core::script::file::Script;
use epaxos_core::script::session::Session;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::{
    ClusterConfig, ClusterEvent, Effect, ShownState, Step, StepInput,
};
use epaxos_observe::events::trace::TraceLine;
use epaxos_observe::text::schema;
use epaxos_observe::view::View;
use epaxos_protocol::host::Restartable;
use epaxos_protocol::replica::{Input, Options, Output, Replica, StoredState};
use epaxos_protocol::state::retention::Retention;
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::attributes::{Attributes, Dependencies};
use epaxos_protocol::terms::command::{Command, Operation, Payload, RequestId};
use epaxos_protocol::terms::id::{Ballot, InstanceId, MessageId, ReplicaId};
use epaxos_protocol::terms::instance::Path;
use epaxos_protocol::terms::message::{
    Commit, Envelope, Executed, Message, PreAcceptReply, Truncated,
};
use epaxos_protocol::terms::time::Time;
use epaxos_tui::tools::{metrics, order, run};
use serde_json::{Map, Value, json};

use crate::support::documents;

const REPLICAS: usize = 5;

/// The script that prints most examples of the document.
const SCRIPT: &str = "\
sleep 1ms
hold kind=Commit
put x 1 @R0
dup kind=PreAccept to=R1
settle
put x 2 @R3
settle
release
settle
batch 'put y 1' 'get y' @R1
drop kind=PreAccept
wake R1
settle
put z 1 @R2
step 4
drop kind=Commit
crash R2
wake R3
settle
restart R2
settle";

fn run_documented_script() -> SimulatedCluster {
    let mut cluster = SimulatedCluster::new(ClusterConfig::new(REPLICAS));
    let mut session = Session::default();
    for (line, command) in Script::parse(SCRIPT).unwrap().commands {
        session.perform(&mut cluster, &command).unwrap_or_else(|error| panic!("{line}: {error}"));
    }
    cluster
}

/// Returns the view of R0, one of three replicas, after a client has repeated its request at R0 and
/// R2.
fn view_of_repeated_request() -> View {
    let request = RequestId::named("alice", 1);
    let command = Command { request, operation: Operation::put("x", "1") };
    let attributes = Attributes::FIRST;
    let reply = PreAcceptReply {
        instance: InstanceId::new(ReplicaId(0), 0),
        ballot: Ballot::initial(ReplicaId(0)),
        attributes,
    };
    let commit = Commit {
        instance: InstanceId::new(ReplicaId(2), 0),
        payload: Payload::one(command.clone()),
        attributes,
        path: Path::Fast,
    };
    let mut replica = Replica::new(Options::textbook(ReplicaId(0), 3), Store::default());
    let mut view = View::new(ClusterConfig::new(3));
    for input in [
        Input::Propose(vec![command.clone()]),
        Input::Propose(vec![command]),
        Input::Receive { from: ReplicaId(1), message: Message::PreAcceptReply(reply) },
        Input::Receive { from: ReplicaId(2), message: Message::Commit(commit) },
    ] {
        let mut out = Vec::new();
        replica.step(Time(0), input, &mut out);
        let effects = out.into_iter().filter_map(|output| match output {
            Output::Observe(event) => Some(Effect::Event(event)),
            Output::Reply(reply) => Some(Effect::Reply(reply)),
            Output::Send { .. } | Output::Deviate(_) => None,
        });
        // Only the effects matter here. The step input `Wake` adds no trace lines.
        let (input, effects) = (StepInput::Wake, effects.collect());
        let (replica, now) = (ReplicaId(0), Time(0));
        view.apply(ClusterEvent::Step(Step { replica, now, input, effects, timer: None }.into()));
    }
    view
}

/// Returns the view after a replica has panicked. Scripts cannot cause this.
fn view_of_panic() -> View {
    let mut view = View::new(ClusterConfig::new(3));
    let message = "index out of bounds: the len is 3 but the index is 3".to_owned();
    let (replica, now, effects) = (ReplicaId(1), Time(0), Vec::new());
    let input = StepInput::Panic(message);
    view.apply(ClusterEvent::Step(Step { replica, now, input, effects, timer: None }.into()));
    view
}

/// Returns the view after a sender has lost a message. Simulated links never do this.
fn view_of_lost_message() -> View {
    let mut view = View::new(ClusterConfig::new(5));
    let id = MessageId { sender: ReplicaId(0), number: 3, copy: 0 };
    let commit = Commit {
        instance: InstanceId::new(ReplicaId(0), 0),
        payload: Payload::one(Command {
            request: RequestId::named("alice", 1),
            operation: Operation::put("x", "1"),
        }),
        attributes: Attributes::FIRST,
        path: Path::Slow,
    };
    let sent =
        Effect::Send(Envelope { id, to: ReplicaId(2), message: Message::Commit(commit), epoch: 0 });
    let (replica, now, input) = (ReplicaId(0), Time(1_000), StepInput::Wake);
    view.apply(ClusterEvent::Step(
        Step { replica, now, input, effects: vec![sent], timer: None }.into(),
    ));
    let lines = view.apply(ClusterEvent::Lost(id));
    assert_eq!(lines.len(), 1, "the loss is reported");
    assert!(view.apply(ClusterEvent::Lost(id)).is_empty(), "the loss is reported once");
    assert_eq!((view.log.len(), view.total().lost), (2, 1));
    view
}

/// Returns the view of a lagging replica. Another replica reports the truncation, then R0 receives
/// the missing decision anyway, and truncates it when all replicas have executed it.
fn view_of_truncation() -> View {
    let retention = Retention { gossip_every: 1, retain: 0, ..Retention::default() };
    let options = Options { retention, ..Options::textbook(ReplicaId(0), REPLICAS) };
    let mut replica = Replica::new(options, Store::default());
    let mut view = View::new(ClusterConfig::new(REPLICAS));
    let instance = InstanceId::new(ReplicaId(1), 0);
    let all: Dependencies = [instance].into_iter().collect();
    let commit = Commit {
        instance,
        payload: Payload::one(Command {
            request: RequestId::named("alice", 1),
            operation: Operation::put("x", "1"),
        }),
        attributes: Attributes::FIRST,
        path: Path::Fast,
    };
    let mut messages = vec![
        (ReplicaId(4), Message::Truncated(Truncated { instance, truncated: all })),
        (ReplicaId(1), Message::Commit(commit)),
    ];
    messages.extend((1..5).map(|peer| {
        (
            ReplicaId(peer),
            Message::Executed(Box::new(Executed {
                instance,
                executed: all,
                decided: all,
                truncated: all,
                catching_up: true,
            })),
        )
    }));
    let mut sent = 0;
    for (from, message) in messages {
        let mut out = Vec::new();
        replica.step(Time(0), Input::Receive { from, message }, &mut out);
        let effects =
            out.into_iter().filter_map(|output| Effect::of(output, ReplicaId(0), &mut sent));
        let (input, effects) = (StepInput::Wake, effects.collect());
        let (replica, now) = (ReplicaId(0), Time(0));
        view.apply(ClusterEvent::Step(Step { replica, now, input, effects, timer: None }.into()));
    }
    assert_eq!(view.replicas[0].instances.len(), 0, "all instances are truncated");
    assert_eq!(view.replicas[0].instances_truncated(), 1);
    assert_eq!(view.total().truncated, 1);
    view
}

/// Returns the view after links have healed.
fn view_of_healed_links() -> View {
    let mut cluster = SimulatedCluster::new(ClusterConfig::new(REPLICAS));
    let mut session = Session::default();
    let script = Script::parse("cut R0 R2\ncut R1 R2\nput x 1 @R3\nsettle\nheal\n").unwrap();
    for (_, command) in script.commands {
        session.perform(&mut cluster, &command).expect("the command is valid");
    }
    cluster.view().clone()
}

/// Returns the view after a replica that lagged has installed a snapshot.
fn view_of_installed_snapshot() -> View {
    let mut config = ClusterConfig::new(REPLICAS);
    let retention = &mut config.options.retention;
    (retention.gossip_every, retention.retain, retention.max_lag) = (1, 0, 1);
    let mut cluster = SimulatedCluster::new(config);
    let mut session = Session::default();
    let script = "crash R4\nput x 1 @R0\nsettle\nput x 2 @R0\nsettle\nput y 3 @R0\nsettle\n\
                  restart R4\nsettle\nwake R4\nsettle\n";
    for (_, command) in Script::parse(script).unwrap().commands {
        session.perform(&mut cluster, &command).expect("the command is valid");
    }
    assert_eq!(cluster.view().total().snapshots_installed, 1);
    cluster.view().clone()
}

/// Returns the view after a leader has held a command back, and a replica has become unreachable.
fn view_of_held_command() -> View {
    let mut config = ClusterConfig::new(REPLICAS);
    config.options.hold_after = std::num::NonZeroU64::new(1);
    let mut cluster = SimulatedCluster::new(config);
    let mut session = Session::default();
    let script = "pause\nput x 1 @R4\ndeliver to=R0\nput x 2 @R0\nput x 6 @R0\nunreachable R2 R1\n";
    for (_, command) in Script::parse(script).unwrap().commands {
        session.perform(&mut cluster, &command).expect("the command is valid");
    }
    cluster.view().clone()
}

/// Returns the view after a replacement, and a change that a timer has continued.
fn view_of_changes() -> View {
    let (mut cluster, mut session) =
        (SimulatedCluster::new(ClusterConfig::new(REPLICAS)), Session::default());
    let script = "put x 1\nsettle\nreplace R2\nsettle\nresize 3\nwake R0\nsettle\n";
    for (_, command) in Script::parse(script).unwrap().commands {
        session.perform(&mut cluster, &command).expect("the command is valid");
    }
    cluster.view().clone()
}

/// Returns the view of a replica whose events were skipped.
fn view_of_skipped_events() -> View {
    let config = ClusterConfig::new(REPLICAS);
    let host = Restartable::new(config.options.clone());
    let snapshot = ShownState { skipped: 48_123, ..ShownState::of(host) };
    let mut view = View::new(config);
    view.apply(ClusterEvent::Step(
        Step {
            replica: ReplicaId(0),
            now: Time(8_123_456),
            input: StepInput::Show(Arc::new(snapshot)),
            effects: Vec::new(),
            timer: None,
        }
        .into(),
    ));
    assert_eq!(view.total().skipped, 48_123);
    view
}

/// Returns the view of a replica that has loaded its stored state.
fn view_of_stored_state() -> View {
    let (replica, now) = (ReplicaId(0), Time(104));
    let input = StepInput::Load(Arc::new(StoredState::new(replica, REPLICAS)));
    let mut view = View::new(ClusterConfig::new(REPLICAS));
    let step = Step { replica, now, input, effects: Vec::new(), timer: None };
    view.apply(ClusterEvent::Step(step.into()));
    view
}

/// Returns the trace lines of all these views.
fn lines() -> Vec<TraceLine> {
    let documented = run_documented_script();
    let (repeated, panicked) = (view_of_repeated_request(), view_of_panic());
    let lost = view_of_lost_message();
    let truncated = view_of_truncation();
    let skipped = view_of_skipped_events();
    let healed = view_of_healed_links();
    let installed = view_of_installed_snapshot();
    let loaded = view_of_stored_state();
    let others = [&repeated, &panicked, &lost, &truncated, &skipped, &healed, &installed, &loaded];
    let (held, changed) = (view_of_held_command(), view_of_changes());
    let lines = others.into_iter().chain([&held, &changed]).flat_map(|view| &view.trace);
    documented.view().trace.iter().chain(lines).cloned().collect()
}

fn parse(line: &TraceLine) -> Map<String, Value> {
    let text = line.to_json(REPLICAS).to_string();
    match serde_json::from_str(&text) {
        Ok(Value::Object(object)) => object,
        other => panic!("{text} is not an object but {other:?}"),
    }
}

/// A field in a table of the document: its name, its type, and when it is present.
type Field = (String, String, String);

fn fields(text: &str) -> Vec<Field> {
    let field = |row: Vec<String>| (row[0].clone(), row[1].clone(), row[2].clone());
    documents::rows(text).into_iter().filter(|row| row.len() == 4).map(field).collect()
}

/// Returns the documented events with all their fields, including the common ones.
fn documented() -> BTreeMap<String, Vec<Field>> {
    let document = documents::read("reference/trace.md");
    let common = documents::section(&document, "## The trace as JSON");
    let events = documents::section(&document, "## Events");
    let mut documented = BTreeMap::new();
    for heading in events.lines().filter(|line| line.starts_with("### ")) {
        // A section describes the event in its heading, or those in its table of two columns.
        let section = documents::section(events, heading);
        let listed = documents::rows(section).into_iter().filter(|row| row.len() == 2);
        let named = heading.split('`').nth(1).map(str::to_owned);
        for name in named.into_iter().chain(listed.map(|row| row[0].clone())) {
            let own = fields(section).into_iter().filter_map(|field| field_of(&name, field));
            let all = fields(common).into_iter().chain(own).collect();
            assert!(documented.insert(name, all).is_none(), "{heading} repeats an event");
        }
    }
    documented
}

/// Resolves a condition on the name of the event. None if the event lacks the field.
fn field_of(event: &str, (name, kind, condition): Field) -> Option<Field> {
    let Some(events) = condition.strip_prefix("if event is ") else {
        return Some((name, kind, condition));
    };
    events.split(" or ").any(|own| own == event).then(|| (name, kind, "always".to_owned()))
}

/// Whether a line meets a condition of the document.
fn is_present(condition: &str, line: &Map<String, Value>) -> bool {
    let is = |condition: &str| {
        let (name, value) = condition.split_once(" is ").unwrap_or_else(|| panic!("{condition}"));
        value.split(" or ").any(|value| line[name] == value)
    };
    match condition.split_once(' ') {
        None if condition == "always" => true,
        Some(("if", condition)) => is(condition),
        Some(("unless", "it is 0")) => line.get("epoch").is_some_and(|epoch| epoch != 0),
        Some(("unless", condition)) => !is(condition),
        _ => panic!("\"{condition}\" is not a condition"),
    }
}

fn is_of_type(value: &Value, kind: &str) -> bool {
    let all = |kind| value.as_array().is_some_and(|all| all.iter().all(|v| is_of_type(v, kind)));
    match kind {
        "number" => value.is_i64() || value.is_u64(),
        "number or null" => value.is_null() || is_of_type(value, "number"),
        "name or null" => value.is_null() || is_of_type(value, "name"),
        "text" => value.is_string(),
        "name" => value.as_str().is_some_and(|name| name.contains(char::is_numeric)),
        "boolean" => value.is_boolean(),
        "array of numbers" => all("number"),
        "array of names" => all("name"),
        "array of texts" => all("text"),
        "array of booleans" => all("boolean"),
        _ => panic!("\"{kind}\" is not a type"),
    }
}

#[test]
fn every_line_has_the_documented_fields() {
    let documented = documented();
    let mut found = BTreeSet::new();
    let mut conditions = BTreeSet::new();
    for line in lines() {
        let object = parse(&line);
        let name = object["event"].as_str().unwrap();
        let read = recorded::line::Line::read(line.to_json(REPLICAS).to_string().as_bytes());
        assert_eq!(
            read.map(|line| line.event().to_owned()),
            Ok(name.to_owned()),
            "`check` can read the line"
        );
        let fields = documented.get(name).unwrap_or_else(|| panic!("{name} is not documented"));
        let present: Vec<_> =
            fields.iter().filter(|(.., condition)| is_present(condition, &object)).collect();
        let expected: Vec<_> = present.iter().map(|(field, ..)| field).collect();
        assert_eq!(object.keys().collect::<Vec<_>>(), expected, "the fields of {name}");
        for (field, kind, _) in present {
            assert!(is_of_type(&object[field], kind), "{name}: {field} is not of type {kind}");
        }
        for (field, _, condition) in fields.iter().filter(|(.., when)| when != "always") {
            conditions.insert((name.to_owned(), field.clone(), is_present(condition, &object)));
        }
        found.insert(name.to_owned());
    }
    assert!(documented.keys().eq(found.iter()), "found: {found:?}");
    for message in ["send", "deliver"] {
        for (field, present) in [("ballot", true), ("ballot", false), ("seq", false)] {
            let case = (message.to_owned(), field.to_owned(), present);
            assert!(conditions.contains(&case), "{case:?} never occurred");
        }
    }
}

/// `check` uses the documented schema.
#[test]
fn the_schema_matches_the_document() {
    let document = documents::read("reference/trace.md");
    let mut documented = documented();
    for (name, heading) in [("output", "### Output of commands"), ("end", "### End of the trace")] {
        documented.insert(name.to_owned(), fields(documents::section(&document, heading)));
    }
    let field =
        |it: &schema::Field| (it.name.to_owned(), it.holds.to_string(), it.present.to_string());
    let event = |it: &schema::EventSchema| (it.event.to_owned(), it.fields().map(field).collect());
    let schema: BTreeMap<String, Vec<Field>> = schema::EVENTS.iter().map(event).collect();
    assert_eq!(schema, documented);
}

#[test]
fn lines_are_numbered_without_gaps() {
    let cluster = run_documented_script();
    let numbers = cluster.view().trace.iter().map(|line| line.n);
    assert!(numbers.eq(0..cluster.view().trace_len));
}

#[test]
fn documented_examples_occur_in_real_traces() {
    let document = documents::read("reference/trace.md");
    let events = documents::section(&document, "## Events");
    let lines = lines();
    let text: BTreeSet<_> = lines.iter().map(ToString::to_string).collect();
    let json: BTreeSet<_> = lines.iter().map(|line| line.to_json(REPLICAS).to_string()).collect();
    for (language, lines) in [("text", text), ("json", json)] {
        for example in documents::blocks(events, language).iter().flat_map(|block| block.lines()) {
            assert!(lines.contains(example), "no run prints {example}");
        }
    }
}

#[test]
fn a_send_event_has_the_specified_format() {
    let send = run_documented_script().view().trace[2].clone();
    assert_eq!(send.to_string(), "R0 → R1 PreAccept R0.0 seq=1 deps={} [R0-0]");
    let json = r#"{"n":2,"t_us":1000,"replica":"R0","event":"send","id":"R0-0","message":"PreAccept","to":"R1","instance":"R0.0","ballot":"b0.R0","seq":1,"deps":[-1,-1,-1,-1,-1]}"#;
    assert_eq!(send.to_json(REPLICAS).to_string(), json);
    assert_eq!(
        send.to_json(3)["deps"],
        json!([-1, -1, -1]),
        "the vector has one element per replica"
    );
}

#[test]
fn a_command_without_effect_is_marked() {
    let view = view_of_repeated_request();
    let executed: Vec<_> = view.trace.iter().filter(|line| line.event() == "execute").collect();
    let marks: Vec<_> = executed.iter().map(|line| line.to_json(3)["repeated"].clone()).collect();
    assert_eq!(marks, [json!([false]), json!([true])]);
    assert_eq!(executed[1].to_string(), "R0 R2.0 executed put x 1 = ok (repeated, no effect)");
}

#[test]
fn output_lines_have_the_documented_fields() {
    let document = documents::read("reference/trace.md");
    let script = Script::parse(SCRIPT).unwrap();
    let mut out = Vec::new();
    let mut printer = Mutex::new(run::TracePrinter::new(&mut out, true, REPLICAS));
    run::run(&mut SimulatedCluster::new(ClusterConfig::new(REPLICAS)), &script, &printer, || false)
        .unwrap();
    let cluster = run_documented_script();
    let events: Vec<_> = cluster.view().trace.iter().take(11).cloned().collect();
    let events_too = printer.get_mut().unwrap();
    events_too.trace(&events);
    events_too.end();
    drop(printer);
    let out = String::from_utf8(out).unwrap();
    let (out, end) = out.trim_end().rsplit_once('\n').unwrap();
    assert_eq!(end, documents::blocks(&document, "end")[0]);
    let out = out.lines().filter(|line| !line.starts_with("{\"n\""));
    let out: String = out.flat_map(|line| [line, "\n"]).collect();
    let example = documents::blocks(&document, "output")[0];
    assert!(out.lines().any(|line| line == example), "{out}");

    let fields = fields(documents::section(&document, "### Output of commands"));
    for line in out.lines() {
        let line: Map<String, Value> = serde_json::from_str(line).unwrap();
        assert!(line.keys().eq(fields.iter().map(|(field, ..)| field)));
    }
}

/// Returns the names and types of the fields of a counter. `protocol.md` lists messages and rules.
fn counter_fields(document: &str, counter: &str) -> Vec<Vec<String>> {
    let table = |heading| documents::rows(documents::section(document, heading));
    let first_cells = |text| documents::rows(text).into_iter().map(|row| row[0].clone());
    let number = |name| vec![name, "number".to_owned()];
    let protocol = documents::read("internals/protocol.md");
    match counter {
        "counters" => table("### Counters"),
        "histogram" => table("### Histogram"),
        "by reason" => table("### Reasons"),
        "by kind" => {
            let messages = documents::section(&protocol, "## Messages");
            let kinds = first_cells(messages.split_once("\n### ").unwrap().0);
            ["total".to_owned()].into_iter().chain(kinds).map(number).collect()
        }
        "by rule" => {
            let is_rule = |cell: &String| cell.len() == 2 && cell.starts_with(['Q', 'V', 'W']);
            let rules: BTreeSet<_> = first_cells(&protocol).filter(is_rule).collect();
            rules.into_iter().map(number).collect()
        }
        _ => panic!("\"{counter}\" is not a type"),
    }
}

/// Compares a counter with its documented fields, and its parts with theirs.
fn check_metrics(document: &str, object: &Value, counter: &str, skip: Option<&str>) {
    let rows = counter_fields(document, counter);
    let expected = rows.iter().filter(|row| Some(row[0].as_str()) != skip);
    let keys = object.as_object().unwrap().keys();
    assert!(keys.eq(expected.clone().map(|row| &row[0])), "{counter}: {object}");
    for row in expected {
        let value = &object[&row[0]];
        match row[1].as_str() {
            part @ ("by kind" | "by reason" | "by rule" | "histogram") => {
                check_metrics(document, value, part, None);
            }
            kind => assert!(is_of_type(value, kind), "{counter}: {} is {value}", row[0]),
        }
    }
}

#[test]
fn metrics_have_the_documented_fields() {
    let document = documents::read("reference/metrics.md");
    let cluster = run_documented_script();
    let json = metrics::to_json(cluster.view());
    let section = documents::section(&document, "## Counters in JSON");
    let (top, _) = section.split_once("\n### ").unwrap();
    let rows = documents::rows(top);
    let names = |prefix: &str| {
        let names = rows.iter().filter_map(|row| row[0].strip_prefix(prefix));
        names.map(|name| name.split('.').next().unwrap().to_owned()).collect::<Vec<_>>()
    };
    let mut expected = names("");
    expected.dedup();
    assert!(json.as_object().unwrap().keys().eq(&expected), "{expected:?}");
    assert!(json["cluster"].as_object().unwrap().keys().eq(&names("cluster.")));
    for row in rows.iter().filter(|row| row[0].starts_with("cluster.")) {
        let pointer = format!("/{}", row[0].replace('.', "/"));
        assert!(is_of_type(json.pointer(&pointer).unwrap(), &row[1]), "{pointer}");
    }

    check_metrics(&document, &json["total"], "counters", Some("replica"));
    for replica in json["replicas"].as_array().unwrap() {
        check_metrics(&document, replica, "counters", None);
    }
    assert_eq!(
        json["replicas"][1],
        metrics::replica_to_json(ReplicaId(1), &cluster.view().replica(ReplicaId(1)).counters)
    );
    // The script has one fast write, one slow write, a batch of two that needs a timer, and a write
    // that another replica completes when its timer fires.
    let total = &json["total"];
    let counts = ["proposals", "aggregated", "fasts", "slows", "timers", "dropped", "duplicated"];
    assert_eq!(counts.map(|name| total[name].as_u64()), [5, 1, 3, 1, 2, 9, 1].map(Some));
}

#[test]
fn the_documented_order_is_correct() {
    let document = documents::read("reference/checking.md");
    let block = |language| documents::blocks(&document, language)[0];
    let log = order::parse(block("log")).unwrap();
    let order = order::order(&log);
    assert_eq!(order::to_text(&log, &order).trim_end(), block("order"));
    assert_eq!(order::blocked_text(&order).trim_end(), block("blocked"));
    assert!(document.contains(&format!("`{}`", order::to_json(&order))));
}
