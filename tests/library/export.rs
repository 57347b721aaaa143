//! Strict readers accept every export format, and the content matches the view. The exported runs
//! are the scenarios and some runs that are difficult to export.

mod mermaid;
mod page;
mod pictures;
mod runs;
#[allow(dead_code, reason = "only the tests of the scenarios need all of it")]
mod shiviz;
mod table;
mod typed;

use epaxos_analysis::export::{Format, export};
use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::session::Session;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::view::View;

use epaxos_testkit::size::sample;

/// Checks that all exports of a run match its view.
fn check(name: &str, view: &View) {
    shiviz::check(name, view);
    mermaid::check(name, view);
    page::check(name, view);
    pictures::check(name, view);
    table::check(name, view);
    for format in Format::ALL {
        assert_eq!(export(format, view), export(format, view), "{name}: {format} differs");
    }
    save(name, view);
}

/// Writes the exports to the folder `KEEP_EXPORTS`, if it is set, so that other programs can read
/// them.
fn save(name: &str, view: &View) {
    let Some(folder) = std::env::var_os("KEEP_EXPORTS") else { return };
    for format in Format::ALL {
        let file = format!("{}.{}", name.replace('/', "-"), format.extension());
        let path = std::path::Path::new(&folder).join(file);
        std::fs::write(path, export(format, view)).expect("the folder can be written to");
    }
}

#[test]
#[ignore = "long"]
fn long_exports_of_all_scenarios_are_correct() {
    let scenarios = runs::scenarios();
    assert!(scenarios.len() > 70, "found only {} scenarios", scenarios.len());
    for (name, view) in &scenarios {
        check(name, view);
    }
    // The scenarios cover the difficult cases.
    let any = |seen: fn(&View) -> bool| scenarios.iter().any(|(_, view)| seen(view));
    assert!(any(|view| view.total().dropped > 0), "no message was dropped");
    assert!(any(|view| view.total().duplicated > 0), "no message was duplicated");
    assert!(any(|view| !view.in_flight.is_empty()), "no message is in flight");
    assert!(any(|view| view.replicas.iter().any(|replica| !replica.up)), "no replica is down");
    assert!(
        any(|view| view.replicas.iter().any(|own| own.instances_truncated() > 0)),
        "no instance was truncated"
    );
    assert!(any(|view| pictures::largest_component(view) > 1), "there are no cycles");
}

#[test]
#[ignore = "long"]
fn long_exports_of_special_keys_and_values_are_correct() {
    let runs = runs::special();
    for (index, view) in sample(runs.iter().enumerate()) {
        check(&format!("special-{index}"), view);
        // The export is short enough to contain the whole run.
        assert!(!export(Format::Mermaid, view).contains("left out"), "special-{index}");
        assert!(view.total().executed >= 20, "special-{index}");
        assert!(pictures::largest_component(view) > 1, "special-{index}");
    }
}

#[test]
#[ignore = "long"]
fn long_exports_of_lost_messages_are_correct() {
    let view = runs::lossy();
    check("lossy", &view);
    assert!(view.total().lost > 0 && view.total().dropped > 0);
}

#[test]
fn exports_report_steps_that_the_log_no_longer_has() {
    let view = runs::truncated();
    check("truncated", &view);
    let truncated = view.log.truncated();
    assert!(truncated > 100);
    for format in [Format::Shiviz, Format::Mermaid, Format::Dot, Format::Svg] {
        let expected = format!("{truncated} earlier steps are no longer kept");
        assert!(
            export(format, &view).contains(&expected),
            "{format} does not contain \"{expected}\""
        );
    }
    let expected = format!("log.entries_no_longer_kept,,,,,,{truncated}\n");
    assert!(export(Format::Csv, &view).ends_with(&expected));
}

#[test]
#[ignore = "long"]
fn long_exports_report_omitted_steps_and_instances() {
    let view = runs::long();
    check("long", &view);
    assert_eq!(view.log.truncated(), 0);
    assert!(export(Format::Mermaid, &view).chars().count() <= 50_000);
    assert!(export(Format::Mermaid, &view).contains("earlier steps are left out"));
    for format in [Format::Dot, Format::Svg] {
        let expected = "earlier instances are left out, with their edges";
        assert!(export(format, &view).contains(expected), "{format}");
    }
}

#[test]
fn the_name_of_a_client_reorders_no_export_and_no_screen() {
    let mut cluster = SimulatedCluster::new(ClusterConfig::new(3));
    let mut session = Session::default();
    for line in ["put x नमस्ते as=a\u{202e}b#1", "settle"] {
        session.perform(&mut cluster, &ScriptCommand::parse(line).unwrap().unwrap()).unwrap();
    }
    let view = cluster.view();
    let trace: Vec<_> = view.trace.iter().map(ToString::to_string).collect();
    assert!(trace.iter().any(|line| line == r##"R0 reply "a\u{202e}b"#1: ok"##), "{trace:?}");
    for text in Format::ALL.map(|format| export(format, view)) {
        assert!(!text.contains('\u{202e}') && !text.contains("u{94d}"), "{text}");
    }
    assert_eq!(epaxos_screens::cells::text::cut("a\u{202e}b", 9), "ab");
}
