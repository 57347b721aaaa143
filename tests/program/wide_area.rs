//! Topologies, plots and merged searches on the command line.

use std::fs;
use std::path::Path;

use assert_cmd::Command;
use assert_cmd::assert::Assert;
use predicates::prelude::*;
use predicates::str::contains;
use serde_json::{Value, json};

use crate::support::processes::program_path;

pub fn run(folder: &Path, line: &str) -> Assert {
    Command::new(program_path()).current_dir(folder).args(line.split(' ')).assert()
}

fn json(folder: &Path, line: &str) -> Value {
    serde_json::from_slice(&run(folder, line).success().get_output().stdout).unwrap()
}

pub fn assert_labels(file: &Path, labels: &[&str]) {
    let svg = fs::read_to_string(file).unwrap();
    let picture = roxmltree::Document::parse(&svg).unwrap();
    let texts: Vec<_> = picture.descendants().filter_map(|it| it.text()).map(str::trim).collect();
    assert!(labels.iter().all(|label| texts.contains(label)), "{texts:?}");
}

#[test]
fn a_virtual_benchmark_prints_and_plots_each_site() {
    let folder = tempfile::tempdir().unwrap();
    let result = json(
        folder.path(),
        "bench --topology revisited-5 --virtual --duration 3s --json --plot p.svg",
    );
    assert_eq!((&result["topology"], &result["conflict"]), (&json!("revisited-5"), &json!(0.0)));
    let virginia = json!({
        "site": "VA", "commit_p50_ms": 64.0, "commit_p99_ms": 64.0, "execute_p50_ms": 64.0,
        "execute_p99_ms": 64.0, "fast_share": 1.0, "closed_form_ms": 64.0, "published_p50_ms": 64.0,
        "single_leader_ms": 118.0,
    });
    assert_eq!(result["sites"][0], virginia);
    assert_labels(&folder.path().join("p.svg"), &["VA", "EU", "published", "measured p99"]);
}

#[test]
fn the_table_names_the_option_of_the_paper_and_the_site_of_one_leader() {
    let folder = tempfile::tempdir().unwrap();
    let bench = |options: &str| {
        run(folder.path(), &format!("bench --virtual --duration 1s --topology {options}")).success()
    };
    let remark = || contains("need --single-acceptor");
    bench("sosp-3 --conflict 100").stdout(remark());
    bench("sosp-3 --conflict 100 --single-acceptor").stdout(remark().not());

    let table = bench("revisited-5").stdout(remark().not()).stdout(contains(" in OR\n"));
    table.stdout(contains(" 188.0\n"));
    let lesson = include_str!("../../crates/core/assets/lessons/9-wide-area.lesson");
    assert!(lesson.contains("leader in Oregon. It serves Europe in 188 ms"));
}

#[test]
fn real_messages_take_at_least_the_distance_in_a_file() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("t"), "# Three towns\r\nA-B=20ms A-C=40ms\r\nB-C=30ms jitter=1ms")
        .unwrap();
    let result = json(folder.path(), "bench --topology t --count 90 --warm-up 0s --json");
    for (site, least) in result["sites"].as_array().unwrap().iter().zip([20.0, 20.0, 30.0]) {
        assert!(site["commit_p50_ms"].as_f64().unwrap() >= least, "{site}");
        assert_eq!(
            (&site["closed_form_ms"], &site["published_p50_ms"]),
            (&json!(least), &Value::Null)
        );
    }
}

#[test]
fn an_ordinary_benchmark_batches_by_default_and_has_a_plot() {
    let folder = tempfile::tempdir().unwrap();
    run(folder.path(), "bench --count 500 --warm-up 0s --plot p.svg")
        .success()
        .stdout(contains(", batched"));
    assert_labels(&folder.path().join("p.svg"), &["latency, ms", "time, s"]);
    run(folder.path(), "bench --count 50 --warm-up 0s --no-batch")
        .success()
        .stdout(contains("not batched"));
}

#[test]
fn a_benchmark_of_sites_says_whether_it_batches_like_a_replica() {
    let folder = tempfile::tempdir().unwrap();
    let sites = "bench --topology sosp-3 --warm-up 0s";
    for (options, expected) in [
        ("--count 30", "0% conflicts, batched\n"),
        ("--count 30 --no-batch", "0% conflicts, not batched\n"),
        ("--duration 1s --virtual", "0% conflicts, not batched\n"),
    ] {
        run(folder.path(), &format!("{sites} {options}")).success().stdout(contains(expected));
    }
}

#[test]
#[ignore = "long"]
fn long_the_report_says_when_commands_were_held_back() {
    let folder = tempfile::tempdir().unwrap();
    let line = "bench --topology sosp-5 --virtual --conflict 100 --duration 5s";
    let result = |options| json(folder.path(), &format!("{line} --json{options}"));
    let mut never = result(" --hold-after never");
    assert!(std::mem::replace(&mut never["rows"][0]["hold_after"], 12.into()).is_null());
    assert_eq!(result(""), never, "the published load is not held back");
    assert!(result(" --hold-after 2")["held"].as_f64().unwrap() > 0.5);
    let on_grpc = "bench --topology sosp-3 --conflict 100 --rate 300 --duration 2s --warm-up 0s";
    for line in [line, on_grpc] {
        let note = contains("% of the commands were deferred");
        run(folder.path(), &format!("{line} --hold-after 2")).success().stdout(note);
    }
}

#[test]
fn a_load_on_common_keys_is_not_called_free_of_conflicts() {
    let folder = tempfile::tempdir().unwrap();
    for zipf in ["0.9", "0"] {
        let line =
            format!("bench --topology sosp-5 --virtual --duration 1s --keys 10 --zipf {zipf}");
        let heading = contains(format!("quorums, 10 common keys with zipf {zipf}, not batched"));
        run(folder.path(), &line).success().stdout(heading);
        let result = json(folder.path(), &format!("{line} --json"));
        assert_eq!(result["sites"][0]["published_p50_ms"], Value::Null);
    }
}

#[test]
fn contradictory_options_are_refused() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("t"), "A-B=20ms\nA-C").unwrap();
    fs::write(folder.path().join("config.json"), include_str!("../../config.json")).unwrap();
    for (line, reason) in [
        ("bench --topology mars", "the built-in topologies are revisited-5"),
        ("bench --topology t", "t: line 2: expected two sites and a time"),
        ("sim --topology sosp-3 --replicas 5", "has 3 sites, but the cluster has 5 replicas"),
        ("bench --single-acceptor --replicas 5", "needs 3 replicas, not 5"),
        ("bench --single-acceptor --data d", "cannot be used with"),
        ("replica --id 0 --config config.json --single-acceptor", "needs a cluster in one process"),
    ] {
        run(folder.path(), line).code(2).stderr(contains(reason));
    }
}

#[test]
fn two_merged_runs_equal_one_search() {
    check_merge(1, 2);
}

#[test]
#[ignore = "long"]
fn long_merged_searches_equal_one_search() {
    check_merge(30, 50);
}

/// Merges the results of the seeds before `middle` with those from there to `end`.
fn check_merge(middle: u64, end: u64) {
    let folder = tempfile::tempdir().unwrap();
    let at = folder.path();
    for (file, options) in [
        ("a", format!("0..{middle}")),
        ("b", format!("{middle}..{end}")),
        ("c", "50..51 --disks".to_owned()),
    ] {
        fs::write(at.join(file), json(at, &format!("sim --json --seeds {options}")).to_string())
            .unwrap();
    }
    assert_eq!(json(at, "sim --merge b a"), json(at, &format!("sim --json --seeds 0..{end}")));
    run(at, "sim --merge a b a").code(1).stderr(contains("seed 0 is in two results"));
    run(at, "sim --merge a c").code(1).stderr(contains("c, line 1: the options"));
}

#[test]
fn a_table_of_regions_is_a_topology() {
    let folder = tempfile::tempdir().unwrap();
    let table = ",eu-north-1,Ireland,us-west-2\neu-north-1,0,40,160\nIreland,42,0,120\n";
    fs::write(folder.path().join("t.csv"), table).unwrap();
    fs::write(folder.path().join("s"), "topology\n").unwrap();
    run(folder.path(), "run s --topology t.csv --record r").success().stdout(contains(
        "ms site        fast  best  slow  best     R0    R1    R2\n\
         R0 eu-north-1     -    41     -    82      -    41   160\n",
    ));
    run(folder.path(), "replay r --check").success();
}
