//! What is typed is what is done.

use std::fs;

use predicates::prelude::*;
use predicates::str::contains;
use serde_json::{Value, json};

use crate::support::process_cluster::ProcessCluster;

const LECTURE: &str = "bookmark first\nput x 1\nbookmark second\nput y 2\n";

#[test]
fn a_resumed_lecture_exports_all_its_steps() {
    let cluster = ProcessCluster::stopped(3);
    let prepared = format!("{LECTURE}save talk.json\nexport mermaid live.mmd\n");
    cluster.piped("--replicas 3", &prepared).success();
    let exports =
        "export html handout.html\nexport mermaid resumed.mmd\nexport trace first part.txt\n";
    let wrote = cluster.piped("resume talk.json", exports).success();
    wrote.stdout(contains(" steps of main), to handout.html").and(contains("(the first ")));
    assert!(cluster.read_file("handout.html").contains("put y 2"));
    assert_eq!(cluster.read_file("resumed.mmd"), cluster.read_file("live.mmd"));
    let part = cluster.read_file("part.txt");
    assert!(part.contains("put x 1") && !part.contains("put y 2"), "{part}");
}

#[test]
fn doubled_quotation_marks_are_refused_with_the_form_that_works() {
    let cluster = ProcessCluster::stopped(3);
    for (typed, right) in
        [("'O''Brien'", r#""O'Brien""#), (r#""{""port"":80}""#, r#""{\"port\":80}""#)]
    {
        for line in
            [format!("put c {typed}"), format!("bookmark {typed}"), format!("break key={typed}")]
        {
            let refused = cluster.piped("--replicas 3", &line).failure();
            refused.stderr(contains("loses its doubled quotation marks; write "));
        }
        cluster
            .piped("--replicas 3", &format!("put c {typed}"))
            .stderr(contains(format!("write {right}")));
    }
    let stored = cluster.piped("--replicas 3", "put c \"O'Brien\"\nget c\n").success();
    stored.stdout(contains("get c = ").and(contains("O'Brien")));
}

#[test]
fn a_named_run_is_checked_and_listed_despite_broken_settings() {
    let cluster = ProcessCluster::stopped(3);
    let folder = cluster.folder.path();
    cluster.piped("--replicas 3", &format!("{LECTURE}save talk\n")).success();
    fs::create_dir_all(folder.join("settings/epaxos-tui")).unwrap();
    cluster.write_file("settings/epaxos-tui/config.toml", "theme = ");
    for (line, said) in [("replay --check talk", "every step"), ("resume --list", "talk")] {
        let mut command = cluster.command(line);
        command.env("XDG_STATE_HOME", folder).env("XDG_CONFIG_HOME", folder.join("settings"));
        command.assert().success().stdout(contains(said));
    }
}

#[test]
fn the_rows_of_a_benchmark_have_all_that_determines_their_figures() {
    let cluster = ProcessCluster::stopped(3);
    let bench = "bench --virtual --duration 1s --json --csv out.csv --reads 30 --zipf 0.5 --keys 50 --reply-on commit";
    for (network, topology) in
        [("--delay 50ms", Value::Null), ("--topology sosp-3", json!("sosp-3"))]
    {
        let output = cluster.command(&format!("{bench} {network}")).assert().success();
        let report: Value = serde_json::from_slice(&output.get_output().stdout).unwrap();
        let row = report["rows"][0].as_object().unwrap();
        let shown = ["reads_percent", "zipf", "reply_on", "topology", "virtual"]
            .map(|name| row[name].clone());
        assert_eq!(shown, [json!(30.0), json!(0.5), json!("commit"), topology, json!(true)]);
        let csv = cluster.read_file("out.csv");
        // Each site has columns of its own, such as `CA_commit_p50_ms`.
        let columns = csv
            .lines()
            .next()
            .unwrap()
            .split(',')
            .filter(|name| !name.starts_with(char::is_uppercase));
        assert!(columns.eq(row.keys().filter(|key| *key != "sites")));
    }
}

#[test]
fn many_clients_in_virtual_time_keep_a_low_rate_from_the_start() {
    let line =
        "bench --virtual --delay 1ms --clients 2000 --rate 200 --duration 2s --warm-up 0s --json";
    let output = ProcessCluster::stopped(3).command(line).assert().success();
    let report: Value = serde_json::from_slice(&output.get_output().stdout).unwrap();
    let rate = report["rows"][0]["commands_per_second"].as_f64().unwrap();
    assert!((170.0..230.0).contains(&rate), "{rate}");
}

#[test]
fn the_recording_of_a_seed_is_a_whole_run_and_says_what_it_lacks() {
    let cluster = ProcessCluster::stopped(3);
    let recorded = cluster.command("sim --replicas 7 --seed 652 --record run").assert().success();
    recorded.stderr(contains("lasting faults, so run is the whole run of seed 652 without them"));
    cluster.command("replay --check run").assert().success();
}
