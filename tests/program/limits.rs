//! Small files that would take much memory or time. The program runs with 512 MiB and ten seconds.

use std::fs;

use assert_cmd::Command;
use assert_cmd::assert::Assert;
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::timeline::recorder::Recorder;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_protocol::terms::command::{Listing, Operation};
use epaxos_protocol::terms::id::ReplicaId;
use miniz_oxide::deflate::compress_to_vec;
use predicates::str::contains;
use serde_json::json;

fn run_capped(command: &str, input: &str) -> Assert {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("input"), input).unwrap();
    let script = format!("ulimit -d 524288; ulimit -t 10; exec \"$0\" {command} input");
    let mut shell = Command::new("sh");
    shell
        .current_dir(folder.path())
        .args(["-c", &script, env!("CARGO_BIN_EXE_epaxos-tui")])
        .assert()
}

/// Returns raw deflate for `start`, followed by about `mebibytes` of one byte (RFC 1951, section 3.2).
fn bomb(start: &[u8], byte: u8, mebibytes: usize) -> Vec<u8> {
    use miniz_oxide::deflate::core::{CompressorOxide, TDEFLFlush, compress_to_output};
    // A full flush ends at a whole byte and refers to nothing earlier, so such parts can be joined.
    let part = |bytes: &[u8]| {
        let (mut compressor, mut packed) = (CompressorOxide::new(16), Vec::new());
        compress_to_output(&mut compressor, bytes, TDEFLFlush::Full, |it| {
            packed.extend(it);
            true
        });
        packed
    };
    [part(start), part(&vec![byte; 1 << 20]).repeat(mebibytes), compress_to_vec(&[], 1)].concat()
}

/// Returns a recording whose steps each load this state.
fn recording(version: &str, packed: &[u8], steps: usize) -> String {
    let state = format!("{version}:{}", STANDARD.encode(packed));
    let step = |n| json!({"n": n, "t_us": 0, "replica": "R0", "event": "load", "state": state, "digest": "0"});
    let lines = (0..steps).map(|n| step(n).to_string());
    let lines: Vec<_> =
        [Recorder::new(&ClusterConfig::new(3)).1].into_iter().chain(lines).collect();
    lines.join("\n") + "\n"
}

fn token(recording: &str) -> String {
    format!("epaxos:{}", URL_SAFE_NO_PAD.encode(compress_to_vec(recording.as_bytes(), 9)))
}

#[test]
fn states_that_unpack_to_too_much_are_refused() {
    // An array of empty texts in a field that the reader would skip.
    let array = |mebibytes: u32| [&b"\x81\xa1x\xdd"[..], &(mebibytes << 20).to_be_bytes()].concat();
    for mebibytes in [8, 240] {
        let recording = recording("2", &bomb(&array(mebibytes), 0xa0, mebibytes as usize), 1);
        let token = token(&recording);
        assert!(token.len() < 3000, "{}", token.len());
        run_capped("replay --check", &token)
            .code(1)
            .stderr(contains("more than a token may contain"));
    }
    let recording = recording("2", &bomb(&array(40), 0xa0, 40), 1);
    let refusal = "line 2: the state unpacks to more than a recording of this size may contain";
    run_capped("replay --check", &recording).code(1).stdout(contains(refusal));
}

#[test]
fn a_token_has_a_limited_length_and_number_of_steps() {
    let endless = format!("epaxos:{}", URL_SAFE_NO_PAD.encode(bomb(b"{", b' ', 1000)));
    for token in [endless, token(&recording("2", &[], 303))] {
        run_capped("replay --check", &token)
            .code(1)
            .stderr(contains("more than a token may contain"));
    }
}

#[test]
fn the_first_encoding_has_the_same_limits() {
    // A state begins with its rows. Each of these is empty.
    let token = token(&recording("e034f277", &bomb(b"\xff\xff\xff\x7f", 0, 30), 1));
    run_capped("replay --check", &token).code(1).stderr(contains("more than a token may contain"));
}

#[test]
fn a_token_within_a_token_is_refused() {
    let inner = token(&recording("2", &[], 0));
    run_capped("replay --check", &token(&inner)).code(1).stderr(contains("the token is damaged"));
}

#[test]
fn a_token_whose_trace_would_be_huge_is_refused() {
    for (read, count) in [(Operation::get("x"), 1000), (Listing::of("y").into(), 2001)] {
        let mut run = SimulatedCluster::new(ClusterConfig::new(3));
        run.propose(ReplicaId(0), vec![Operation::put("x", "v")]).unwrap();
        run.settle().unwrap();
        run.propose(ReplicaId(0), vec![read; count]).unwrap();
        run.settle().unwrap();
        let (mut recorder, first) = Recorder::new(&ClusterConfig::new(3));
        let text = [vec![first], recorder.lines(&run.view().log)].concat().join("\n") + "\n";
        let text = text.replace("\"v\"", &format!("\"{}\"", "v".repeat(1 << 20)));
        run_capped("replay --check", &token(&text))
            .code(1)
            .stderr(contains("more than a token may contain"));
    }
}

#[test]
fn deep_edn_is_refused_before_it_is_parsed() {
    let history = format!("{{:process 0 :value {}{}}}", "#{".repeat(200_000), "}".repeat(200_000));
    run_capped("check", &history).code(1).stderr(contains("nested too deeply"));
}

#[test]
fn a_line_of_a_trace_with_very_many_fields_is_refused() {
    let fields: Vec<_> = (0..100_000).map(|it| format!("\"{it:06}\":0")).collect();
    let line = format!("{{\"event\":\"crash\",{}}}", fields.join(","));
    run_capped("check", &line).code(1).stderr(contains("line 1"));
}
