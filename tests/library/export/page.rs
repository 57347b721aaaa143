//! The data of the web page. `tests/exported_pages_test.py` tests how the page draws them.

use std::collections::BTreeMap;

use epaxos_analysis::export::{Format, export};
use epaxos_observe::events::cluster_event::{ClusterEvent, StepInput};
use epaxos_observe::view::View;
use epaxos_protocol::terms::command::text;
use serde_json::Value;

use epaxos_testkit::size::sample;

/// Checks the messages in flight after each step, and the tables after the last one.
pub fn check(name: &str, view: &View) {
    let run = run_of(view);
    check_tables(name, view, &run);
    check_messages(name, view, &run);
}

fn run_of(view: &View) -> Value {
    let page = export(Format::Html, view);
    let data = page.split("id=\"data\">").nth(1).and_then(|rest| rest.split("</script>").next());
    serde_json::from_str::<Value>(data.expect("data")).expect("JSON")["runs"][0].take()
}

/// Returns the value of a key after the last step.
fn last<'a>(run: &'a Value, key: &str) -> &'a [Value] {
    list(list(&run["steps"]).iter().rev().find_map(|step| step["set"].get(key)).expect(key))
}

#[test]
#[ignore = "long"]
fn long_a_frame_holds_all_shown_members_of_a_component_and_counts_the_others() {
    let waiting = ["hold kind=Accept", "burst 40 conflict=100", "settle"];
    for lines in sample([&["burst 40 conflict=100", "settle"][..], &waiting]) {
        let view = super::runs::after(5, lines);
        let run = run_of(&view);
        let names = |members| list(members).iter().map(|it| text_at(&run, &it[0]).parse().unwrap());
        let shown: Vec<_> = last(&run, "g").iter().flat_map(names).collect();
        let parts = super::pictures::parts(&view, |id| shown.contains(&id));
        assert!(parts.values().any(|size| *size > shown.len()), "{parts:?}");
        for (members, caption) in last(&run, "g").iter().zip(last(&run, "f")) {
            let expected = parts.get(&names(members).collect());
            let expected =
                expected.map(|it| format!("component of {it}, {} shown", list(members).len()));
            assert_eq!(caption.is_number().then(|| text_at(&run, caption)), expected.as_deref());
        }
    }
}

#[test]
fn the_graph_orders_by_epoch_and_has_the_boundary() {
    let run = run_of(&super::runs::after(5, &super::runs::ACROSS_EPOCHS));
    let names: Vec<_> = last(&run, "g").iter().map(|it| text_at(&run, &it[0][0])).collect();
    assert_eq!(names, ["R4.0", "R0.1"]);
    let [start] = last(&run, "e") else { panic!("one epoch starts") };
    assert!(start[0] == 1 && text_at(&run, &start[1]).starts_with("epoch 1 began"));
}

fn list(value: &Value) -> &[Value] {
    value.as_array().expect("a list")
}

fn text_at<'a>(run: &'a Value, index: &Value) -> &'a str {
    let index = usize::try_from(index.as_u64().expect("an index")).unwrap();
    run["texts"][index].as_str().expect("a text")
}

fn check_tables(name: &str, view: &View, run: &Value) {
    let changes = list(&run["steps"]).iter().flat_map(|step| step["set"].as_object().unwrap());
    let mut state = BTreeMap::new();
    for (key, value) in changes {
        state.insert(key.as_str(), value);
    }
    let found = state.iter().filter_map(|(key, value)| match &key[..1] {
        _ if value.is_null() => None,
        "i" => Some(((*key).to_owned(), text_at(run, &value[0]))),
        "s" => Some(((*key).to_owned(), "")),
        _ => None,
    });
    let mut expected = BTreeMap::new();
    for (at, replica) in view.replicas.iter().enumerate() {
        let (instances, keys) = (replica.instances.iter(), replica.store.iter());
        expected.extend(instances.map(|(id, own)| (format!("i {at} {id}"), own.phase.name())));
        expected.extend(keys.map(|(key, _)| (format!("s {at} {}", text(key.as_bytes())), "")));
    }
    assert_eq!(found.collect::<BTreeMap<_, _>>(), expected, "{name}");
    // The graph has the instance that changed last.
    let ids = view.replicas.iter().flat_map(|replica| replica.instances.iter()).map(|(id, _)| id);
    if let Some(last) = ids.max_by_key(|id| (view.best_known(*id).unwrap().since, *id)) {
        let mut nodes = list(state["g"]).iter().flat_map(list);
        assert!(nodes.any(|node| text_at(run, &node[0]) == last.to_string()), "{name}: {last}");
    }
}

fn check_messages(name: &str, view: &View, run: &Value) {
    let messages: Vec<_> = list(&run["messages"])
        .iter()
        .map(|it| {
            let flight = it[0].as_u64().unwrap()..it[1].as_u64().unwrap_or(u64::MAX);
            (flight, format!("R{} R{} {}", it[2], it[3], text_at(run, &it[4])))
        })
        .collect();
    let compare = |step: u64, view: &View| {
        let found = messages.iter().filter(|(flight, _)| flight.contains(&step));
        let mut found: Vec<_> = found.map(|(_, words)| words.clone()).collect();
        let sent = view.in_flight.iter().map(|flight| &flight.envelope);
        let mut expected: Vec<_> = sent
            .map(|it| {
                let (kind, instance) = (it.message.kind(), it.message.instance());
                let instance = instance.real().map(|id| format!(" {id}")).unwrap_or_default();
                format!("{} {} {kind}{instance}", it.id.sender, it.to)
            })
            .collect();
        found.sort();
        expected.sort();
        assert_eq!(found, expected, "{name}: after #{step}");
    };
    compare(view.log.len().saturating_sub(1), view);
    let mut past = View::new(view.config.clone());
    for entry in view.log.iter().take_while(|entry| view.log.truncated() == 0 && entry.id < 300) {
        past.apply(match &entry.step.input {
            StepInput::Lose(sent) => ClusterEvent::Lost(sent.id),
            _ => ClusterEvent::Step(entry.step.clone()),
        });
        compare(entry.id, &past);
    }
}

/// Allocated bytes stand for the time, because they are the same in every run.
#[test]
#[ignore = "long"]
fn long_the_size_and_the_work_for_a_step_do_not_grow_with_the_run() {
    for truncates in [false, true] {
        let [short, long] = [40, 320].map(|writes| {
            let view = super::runs::growing(writes, truncates);
            let mut size = 0;
            let work = allocation_counter::measure(|| size = export(Format::Html, &view).len());
            [size as u64, work.bytes_total].map(|bytes| bytes / view.log.len())
        });
        for (short, long) in short.into_iter().zip(long) {
            assert!(long < short * 5 / 4, "{short} and then {long} bytes a step; {truncates}");
        }
    }
}
