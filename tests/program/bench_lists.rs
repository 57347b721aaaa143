//! `bench` with lists of settings.

use std::collections::{BTreeMap, BTreeSet};

use predicates::str::contains;
use serde_json::Value;
use tempfile::TempDir;

use crate::wide_area::{assert_labels, run};

#[test]
fn each_setting_has_a_row_with_the_costs_of_the_protocol() {
    let folder = TempDir::new().unwrap();
    let line = "bench --virtual --delay 50ms --replicas 3,5 --thrifty on,off --conflict 0,100 --duration 1s \
                --in-flight 15 --csv out.csv --plot out.svg";
    run(folder.path(), line).success().stdout(contains("replicas   thrifty  conflict  commands/s"));
    let mut reader = csv::Reader::from_path(folder.path().join("out.csv")).unwrap();
    let rows: Vec<BTreeMap<String, String>> = reader.deserialize().map(Result::unwrap).collect();
    // Messages, the share of the fast path, and the time to the commit.
    let expected = [
        ("3 true 0.0", [4, 100, 100]),
        ("3 true 100.0", [6, 0, 200]),
        ("3 false 0.0", [6, 100, 100]),
        ("3 false 100.0", [10, 0, 200]),
        ("5 true 0.0", [8, 100, 100]),
        ("5 true 100.0", [12, 0, 200]),
        ("5 false 0.0", [12, 100, 100]),
        ("5 false 100.0", [20, 0, 200]),
    ];
    assert_eq!(rows.len(), expected.len());
    for (row, (setting, figures)) in rows.iter().zip(expected) {
        assert_eq!(
            ["replicas", "thrifty", "conflict_percent"].map(|name| &*row[name]).join(" "),
            setting
        );
        for (name, figure) in
            ["messages_per_command", "fast_path_percent", "commit_p50_ms"].into_iter().zip(figures)
        {
            assert!(
                (row[name].parse::<f64>().unwrap() - f64::from(figure)).abs() < 0.5,
                "{name}: {row:?}"
            );
        }
    }
    assert_labels(
        &folder.path().join("out.svg"),
        &["replicas 5, thrifty off", "100 %", "fast path, %"],
    );
}

#[test]
fn losses_and_a_range_of_delays_make_a_tail() {
    let folder = TempDir::new().unwrap();
    let line = "bench --virtual --delay 20ms..60ms --loss 0,5 --duration 5s --json";
    let json: Value =
        serde_json::from_slice(&run(folder.path(), line).success().get_output().stdout).unwrap();
    let figure = |row: usize, name: &str| json["rows"][row][name].as_f64().unwrap();
    assert_eq!(
        ["delay_ms", "delay_max_ms", "loss_percent"].map(|name| figure(1, name).to_string()),
        ["20", "60", "5"]
    );
    assert!(figure(0, "latency_p50_ms") < 100.0 && figure(0, "latency_p99_ms") <= 120.0, "{json}");
    assert!(figure(1, "latency_p99_ms") > 300.0, "{json}");
}

#[test]
fn a_sweep_keeps_each_site_and_the_single_leader() {
    let folder = TempDir::new().unwrap();
    let line = "bench --virtual --topology revisited-5 --sites JP,VA,CA --conflict 0,100 --duration 3s \
                --csv out.csv --plot out.svg";
    let output = run(folder.path(), line).success().get_output().stdout.clone();
    let words = String::from_utf8(output).unwrap().split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(words.contains("commit p50, ms JP VA CA conflict 0 % "), "{words}");
    assert!(words.contains("one leader in CA, at best "), "{words}");
    let mut reader = csv::Reader::from_path(folder.path().join("out.csv")).unwrap();
    let rows: Vec<BTreeMap<String, String>> = reader.deserialize().map(Result::unwrap).collect();
    assert_eq!(
        ["VA_commit_p50_ms", "VA_single_leader_ms"].map(|name| &*rows[0][name]),
        ["64", "128"]
    );
    assert_eq!(rows[1]["VA_commit_p50_ms"], "128");
    assert_labels(
        &folder.path().join("out.svg"),
        &["JP", "conflict 100 %", "one leader in CA, at best"],
    );
}

#[test]
fn many_series_have_their_own_colours_and_names() {
    let folder = TempDir::new().unwrap();
    let line = "bench --virtual --replicas 3,5 --delay 50ms,60ms..70ms --loss 0,1,2,3,4 --conflict 0,9 \
                --in-flight 5 --warm-up 0s --duration 300ms --plot out.svg";
    run(folder.path(), line).success();
    let file = folder.path().join("out.svg");
    assert_labels(
        &file,
        &["replicas 3, delay 50ms, loss 0 %", "replicas 5, delay 60ms..70ms, loss 4 %"],
    );
    let svg = std::fs::read_to_string(file).unwrap();
    let picture = roxmltree::Document::parse(&svg).unwrap();
    let bars = picture.descendants().filter(|node| node.has_tag_name("rect"));
    let colours: BTreeSet<_> = bars.filter_map(|bar| bar.attribute("fill")).collect();
    // The background is one more.
    assert_eq!(colours.len(), 21, "{colours:?}");
}

#[test]
fn on_grpc_the_delay_acts_and_batches_save_messages() {
    let folder = TempDir::new().unwrap();
    let line = "bench --delay 20ms --batching on,off --clients 3 --in-flight 60 --count 240 --warm-up 0s --json";
    let json: Value =
        serde_json::from_slice(&run(folder.path(), line).success().get_output().stdout).unwrap();
    let figure = |row: usize, name: &str| json["rows"][row][name].as_f64().unwrap();
    assert!(figure(0, "latency_p50_ms") >= 40.0 && figure(1, "latency_p50_ms") >= 40.0, "{json}");
    assert!(figure(0, "messages_per_command") < figure(1, "messages_per_command") / 2.0, "{json}");
}

#[test]
fn an_option_that_cannot_act_is_refused_before_any_measurement() {
    let folder = TempDir::new().unwrap();
    for (options, cause) in [
        ("--virtual --delay 5ms --batch", "no batch forms"),
        ("--virtual --delay 5ms --batching off,on", "no batch forms"),
        ("--virtual --delay 5ms --rounds 3", "cannot be used with"),
        ("--virtual", "needs --delay or --topology"),
        ("--virtual --delay 50ms,0s", "at least 1ms"),
        ("--config config.json --no-thrifty", "cannot be used with"),
        ("--config config.json --delay 5ms", "cannot be used with"),
        ("--config config.json --loss 5", "cannot be used with"),
        ("--loss 51", "from 0 to 50"),
        ("--delay 60ms..20ms", "such as 50ms or 20ms..60ms"),
        ("--sites VA,CA,JP", "--topology"),
        ("--replicas 3,4", "3, 5, 7 or 9"),
        ("--replicas 3,5 --single-acceptor", "needs 3 replicas, not 5"),
        ("--conflict 0,5 --watch", "take no lists"),
    ] {
        run(folder.path(), &format!("bench {options}")).code(2).stdout("").stderr(contains(cause));
    }
}
