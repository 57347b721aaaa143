//! `propose` as the client of a store.

#![expect(clippy::disallowed_methods, reason = "measures the time of a failover")]

use std::fs::File;
use std::process::Stdio;
use std::time::{Duration, Instant};

use assert_cmd::assert::Assert;
use assert_cmd::cargo::cargo_bin;
use predicates::prelude::*;
use predicates::str::contains;
use serde_json::{Value, json};

use crate::support::process_cluster::ProcessCluster;
use epaxos_testkit::waiting::wait_for;
use rustix::process::Signal;

impl ProcessCluster {
    fn client(&self, line: &str) -> Assert {
        self.command(&format!("propose {line}")).assert()
    }
}

/// Returns a cluster whose replicas all accept every kind of operation.
fn ready() -> ProcessCluster {
    let cluster = ProcessCluster::start(3);
    (0..3).for_each(|id| drop(cluster.answer(id, &["list"])));
    cluster
}

/// Returns the JSON objects that a command has printed.
pub fn objects(assert: &Assert) -> Vec<Value> {
    let text = str::from_utf8(&assert.get_output().stdout).unwrap();
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[test]
fn a_failed_comparison_has_status_3() {
    let cluster = ready();
    let at_1 = |line: &str| cluster.client(&format!("{line} --at R1"));
    at_1("cas --absent x 1").success().stdout("wrote \"x\": \"1\" to R1\n");
    at_1("cas --absent x 2").code(3).stdout("").stderr(contains("\"x\" already has a value"));
    at_1("cas x 1 -2").success();
    at_1("cas x 1 3").code(3).stderr(contains("\"x\" does not have the value \"1\""));
    at_1("txn if x = -2 then put y 7 and get x").success().stdout("succeeded at R1\nx\t-2\n");
    let failing = "txn if x absent then del y else get y and get z";
    at_1(failing).code(3).stdout("failed at R1\ny\t7\nz\t(none)\n");
    let reads = json!([{"key": "y", "value": "7"}, {"key": "z", "value": null}]);
    assert_eq!(
        objects(&at_1(&format!("--json {failing} --as ann#1")).code(3)),
        [json!({"replica": "R1", "request": "ann#1", "succeeded": false, "reads": reads})]
    );
    at_1("cas --delete x 1").code(3);
    at_1("cas --delete x -2").success().stdout("deleted \"x\" at R1\n");
    at_1("get x").code(1).stdout("").stderr("epaxos-tui: R1 has no value for \"x\"\n");
}

#[test]
fn a_named_request_takes_effect_once() {
    let cluster = ready();
    for at in 0..3 {
        cluster.client(&format!("--as ann#1 --at {at} cas --absent lock ann")).success();
    }
    cluster.client("--as ann#2 cas --absent lock ann").code(3);
}

#[test]
fn values_keep_their_bytes() {
    let cluster = ready();
    let large: Vec<u8> = (0..=255).cycle().take(1 << 20).collect();
    for value in [&large[..], b"\xEF\xBB\xBFline\r\n", b"\xFF\0\n"] {
        let mut put = cluster.command("propose put x --at 2");
        let line = format!("wrote \"x\": {} bytes to R2\n", value.len());
        put.write_stdin(value).assert().success().stdout(line);
        assert!(cluster.client("get x --raw").success().get_output().stdout == value);
    }
    assert_eq!(objects(&cluster.client("get x --json"))[0]["bytes"], "/wAK");
    assert_eq!(objects(&cluster.client("list --json")), [json!({"key": "x", "bytes": "/wAK"})]);
    cluster.client("get y --raw").code(1).stdout("");
    assert_eq!(
        objects(&cluster.client("get y --json").code(1))[0].get("value"),
        Some(&Value::Null)
    );
}

#[test]
fn endless_input_is_refused() {
    let cluster = ProcessCluster::stopped(3);
    let mut put = std::process::Command::new(cargo_bin("epaxos-tui"));
    put.current_dir(cluster.folder.path()).args(["propose", "put", "x"]);
    let output = put.stdin(Stdio::from(File::open("/dev/zero").unwrap())).output().unwrap();
    Assert::new(output).code(1).stderr(contains("standard input has more than 1 MiB"));
}

#[test]
fn a_value_may_begin_with_a_dash_but_an_option_is_no_value() {
    let cluster = ready();
    for (words, value) in [("-5", "-5"), ("-- -", "-"), ("-- --json", "--json"), ("", "")] {
        let put = cluster.client(&format!("--at 1 put x {words}")).success();
        put.stderr("").stdout(format!("wrote \"x\": \"{value}\" to R1\n"));
    }
    for (words, advice) in
        [("put x --jsno", "'--json'"), ("put x -", "-- "), ("put x -high", "-- ")]
    {
        let put = cluster.command(&format!("propose {words}")).write_stdin("piped").assert();
        put.code(2).stderr(contains(advice));
    }
    cluster.client("put x kept").success();
    cluster.client("put x").code(2).stderr(contains("write an empty value as \"\""));
    cluster.client("get x --raw").stdout("kept");
    let put = cluster.command("propose put x --json").write_stdin("piped").assert().success();
    assert_eq!(objects(&put)[0]["key"], "x");
    assert_eq!(objects(&cluster.client("get x --json"))[0]["value"], "piped");
    assert_eq!(objects(&cluster.client("put put v --json"))[0]["key"], "put");
    let lines = [0, 1, 2, 0].map(|id| format!("read \"put\": \"v\" from R{id}\n"));
    cluster.client("--round-robin --count 4 get put").success().stdout(lines.concat());
    cluster.client("--at 2 del put").success().stdout("deleted \"put\" at R2\n");
}

#[test]
#[ignore = "long"]
fn long_a_list_follows_all_pages() {
    let cluster = ready();
    let keys: Vec<_> = (0..2100).map(|number| format!("jobs/{number:04}")).collect();
    for keys in keys.chunks(100) {
        let puts: Vec<_> = keys.iter().map(|key| format!("put {key} 1")).collect();
        cluster.client(&format!("txn {}", puts.join(" and "))).success();
    }
    cluster.command("propose put other").arg("two\nlines").assert().success();
    let lines: Vec<_> = keys.iter().map(|key| format!("{key}\t1\n")).collect();
    cluster.client("list jobs/").success().stdout(lines.concat());
    cluster.client("list").success().stdout(lines.concat() + "other\t\"two\\nlines\"\n");
    cluster.client("list jobs/ --limit 1001").success().stdout(lines[..1001].concat());
    cluster.client("list jobs/ --after jobs/2097").success().stdout(lines[2098..].concat());
    cluster.client("list none/").success().stdout("");
}

#[test]
fn the_client_moves_on_from_a_dead_or_frozen_replica() {
    for signal in [Signal::KILL, Signal::STOP] {
        let cluster = ready();
        cluster.signal(0, signal);
        let start = Instant::now();
        let swap = cluster.client("--timeout 2m cas --absent x 1").success();
        swap.stdout(contains("to R0").not());
        assert!(start.elapsed() < Duration::from_secs(9), "{:?}", start.elapsed());
        cluster.client("--at 0 get x --timeout 300ms").code(1);
        cluster.client("--at 1 del x").success();
        if signal == Signal::STOP {
            // R0 now reads the request that it has missed.
            cluster.signal(0, Signal::CONT);
            wait_for("R0", || cluster.propose(0, &["list"]).ok());
            cluster.client("--at 0 get x").code(1).stderr(contains("no value"));
        }
    }
}

#[test]
#[ignore = "long"]
fn long_without_an_answer_the_error_has_the_reason_of_each_replica() {
    let mut cluster = ProcessCluster::stopped(3);
    let refused = cluster.client("put x 1 --timeout 1s").code(1);
    let text = String::from_utf8_lossy(&refused.get_output().stderr).into_owned();
    assert_eq!(text.matches("Connection refused").count(), 3, "{text}");
    assert!(!text.contains("take effect"), "{text}");
    cluster.start_replica(1);
    let alone = cluster.client("put x 1 --timeout 4s").code(1);
    alone.stderr(contains("R1 waits for R0, R2: ").and(contains("may still take effect")));
}

#[test]
fn wrong_arguments_name_the_cause() {
    let cluster = ProcessCluster::stopped(3);
    for (line, cause) in [
        ("cas x 1", "write cas KEY EXPECTED NEW"),
        ("cas --absent x 1 2", "wrong number of values"),
        ("cas --absent --delete x 1", "cannot be used with"),
        ("txn if x is 1", "expected =, !=, absent or exists, but found 'is'"),
        ("--json get x --raw", "--raw cannot be used with --json"),
        ("--at 1 get x --round-robin", "cannot be used with"),
        ("get x --at R3", "unknown replica 3"),
        ("get x --at first", "such as R1 or 1"),
        ("get x --timeout 0s", "from 1ms to 24h"),
        ("get x --as ann", "such as ann#7"),
        ("list --limit 0", "--limit"),
    ] {
        cluster.client(line).code(2).stderr(contains(cause));
    }
}

#[test]
fn a_value_that_looks_like_the_help_is_written_or_refused() {
    let cluster = ready();
    for line in [
        "cas --absent lock -hX9token",
        "cas lock a -h",
        "cas --absent -h ann",
        "txn put k -high",
        "txn put k --help",
        "put k -h",
        "put k --help",
        "put put -hh",
        "get -home",
    ] {
        cluster.client(line).code(2).stdout("").stderr(contains("write -- before it"));
    }
    cluster.command("backup -hourly").assert().code(2).stdout("");
    for line in ["-h", "--help put k v", "put -h", "--at 1 txn --help", "cas --absent --help"] {
        cluster.client(line).success().stdout(contains("Usage:"));
    }
    for line in ["cas --absent -- a -hX9", "txn -- put b -high", "put c -- -h", "put -- d -high"] {
        cluster.client(line).success();
    }
    cluster.client("list").stdout("a\t-hX9\nb\t-high\nc\t-h\nd\t-high\n");
}

#[test]
fn values_are_readable_and_differ_if_their_bytes_do() {
    let cluster = ready();
    for (value, shown) in [
        ("नमस्ते ❤️".as_bytes(), "\"नमस्ते ❤️\""),
        ("\u{202e}\u{9b}".as_bytes(), r#""\u{202e}\u{9b}""#),
        (b"\xff", r#""\xff""#),
        (b"\xfe", r#""\xfe""#),
    ] {
        cluster.command("propose put தமிழ்").write_stdin(value).assert().success();
        cluster.client("get தமிழ் --at 1").stdout(format!("read \"தமிழ்\": {shown} from R1\n"));
        cluster.client("list").stdout(format!("தமிழ்\t{shown}\n"));
    }
    let put = cluster.client("--json --as a\u{202e}#1 put k v").stdout(contains("\"a\\u202e#1\""));
    assert_eq!(objects(&put)[0]["request"], "a\u{202e}#1");
}
