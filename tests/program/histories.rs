//! `check` with the histories of Jepsen and Maelstrom.

use std::fs;

use assert_cmd::assert::Assert;
use predicates::str::contains;

use crate::wide_area::{assert_labels, run};

/// The read begins after the value has become 2.
pub const STALE_READ: &str = "\
{:process 0, :type :invoke, :f :write, :value 1}
{:process 0, :type :ok, :f :write, :value 1}
{:process :nemesis, :type :info, :f :partition}
{:process 1, :type :invoke, :f :cas, :value [1 2]}
{:process 1, :type :ok, :f :cas, :value [1 2]}
{:process 2, :type :invoke, :f :read, :value nil}
{:process 0, :type :invoke, :f :write, :value 3}
{:process 2, :type :ok, :f :read, :value 1}
";

fn check(history: &str) -> Assert {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("h"), history).unwrap();
    run(folder.path(), "check h")
}

#[test]
fn a_violation_names_the_prefix_the_offender_and_its_neighbours() {
    check(STALE_READ)
        .code(1)
        .stdout(contains("2. p1#3 put x 2 if 1 = ok"))
        .stdout(contains("no order explains the next answer: p2#5 get x = 1"))
        .stdout(contains("at the same time: p0#6 put x 3, no answer"));
}

#[test]
fn the_plot_of_a_violation_has_the_fault_and_the_offender() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("h"), STALE_READ).unwrap();
    run(folder.path(), "check h --plot p.svg").code(1);
    assert_labels(&folder.path().join("p.svg"), &["partition", "no order explains this answer"]);
}

#[test]
fn failed_operations_have_no_effect_and_unknown_ones_may_have() {
    for (cas, read, status) in
        [("ok", 2, 0), ("ok", 3, 0), ("fail", 1, 0), ("fail", 2, 1), ("info", 1, 0), ("info", 2, 0)]
    {
        let history = STALE_READ.replace(":ok, :f :cas", &format!(":{cas}, :f :cas"));
        check(&history.replace(":read, :value 1", &format!(":read, :value {read}"))).code(status);
    }
    check(&STALE_READ.replace("[1 2]", "[7 1]")).code(1);
}

#[test]
fn json_histories_have_independent_keys() {
    let history = r#"[{"process":0,"type":"invoke","f":"write","value":["a",1]},
        {"process":0,"type":"ok","f":"write","value":["a",1]},
        {"process":0,"type":"invoke","f":"read","value":["b",null]},
        {"process":0,"type":"ok","f":"read","value":["b",null]}]"#;
    check(history).success();
    check(&history.replace("\"b\"", "\"a\"")).code(1).stdout(contains("no order explains"));
}

#[test]
fn invalid_histories_are_refused_with_the_reason() {
    let deep = format!("{{:process {}{}}}", "[".repeat(100_000), "]".repeat(100_000));
    for (history, reason) in [
        ("{:process 0", "invalid EDN at line 1"),
        ("{:process 0 :type :ok :f :read}", "process 0 has invoked nothing"),
        ("{:process 0 :type :invoke :f :append}", "not append"),
        (&deep, "nested too deeply"),
    ] {
        check(history).code(1).stderr(contains(reason));
    }
}

fn check_with(history: &str, options: &str) -> Assert {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("h"), history).unwrap();
    run(folder.path(), &format!("check h {options}"))
}

/// Returns a history of one process from rows of `f`, the value of the request, and that of the answer.
fn sequence(rows: &[[&str; 3]]) -> String {
    let entry = |kind: &str, f: &str, value: &str| {
        format!("{{:process 0 :type :{kind} :f :{f} :value {value}}}\n")
    };
    let both = |[f, asked, answer]: &[&str; 3]| entry("invoke", f, asked) + &entry("ok", f, answer);
    rows.iter().map(both).collect::<Vec<_>>().concat()
}

#[test]
fn values_keep_their_type_and_may_be_pairs() {
    for (written, read, status) in [
        ("3", "\"3\"", 1),
        (":a", "\"a\"", 1),
        ("5N", "5", 0),
        ("\"event\"", "\"event\"", 0),
        ("[1 5]", "(1 5)", 0),
        ("[1 5]", "[2 5]", 1),
    ] {
        let history = sequence(&[["write", written, written], ["read", "nil", read]]);
        check(&history).code(status).stdout(contains("linearizability"));
    }
    let swap = "[[1 5] [2 6]]";
    check(&sequence(&[["write", "[1 5]", "nil"], ["cas", swap, swap], ["read", "nil", "[2 6]"]]))
        .success();
}

#[test]
fn other_models_are_named() {
    for (row, model) in [
        (["transfer", "{:from 0 :to 1 :amount 2}", "nil"], "a bank"),
        (["read", "nil", "{0 7, 1 3}"], "a bank"),
        (["add", "1", "1"], "a set or a counter"),
        (["txn", "[[:append 1 2]]", "nil"], "list-append transactions"),
        (["read", "[[:r 1 nil]]", "[[:r 1 2]]"], "transactions"),
        (["enqueue", "1", "1"], "a queue"),
    ] {
        check(&sequence(&[row])).code(1).stderr(contains(format!("a history of {model},")));
    }
}

#[test]
fn logs_are_read_with_every_prefix() {
    let rows = [
        "0\t:invoke\t:write\t1",
        ":nemesis\t:info\t:start\tCut off {",
        "0   :info   :write  :timed-out",
        "1\t:invoke\t:read\tnil",
        "1\t:ok\t:read\t1",
    ];
    for prefix in
        ["", "INFO  jepsen.util - ", "2024-05-06 07:08:09,1\tINFO\t[worker 0] jepsen.print: "]
    {
        let log = rows.map(|row| format!("{prefix}{row}\r\n")).concat();
        let log = format!("INFO  jepsen.core - Worker 0 starting\n{log}");
        check(&log).success().stdout(contains("3 events"));
        check(&log.replace(":read\t1", ":read\t2")).code(1).stdout(contains("get x = 2"));
        check(&log.replace(":read\t1", ":read")).code(1).stderr(contains("line 6: expected"));
    }
}

#[test]
fn a_history_without_any_effect_is_linearizable() {
    check(&sequence(&[["cas", "[1 2]", "[1 2]"]]).replace(":ok", ":fail")).success();
}

#[test]
fn a_history_without_a_completed_call_confirms_nothing() {
    let unanswered = sequence(&[["write", "1", "1"]]).replace(":ok", ":info");
    check(&unanswered).code(3).stdout(contains("?    linearizability  undecided\nnot checked: "));
    check("[{:process :nemesis :type :info :f :kill}]").code(3).stdout(contains("undecided"));
    check("[]\n").code(1).stderr(contains("it is empty"));
}

#[test]
fn registers_begin_with_the_initial_value() {
    let read = |value| ["read", "nil", value];
    let history = sequence(&[read("0"), ["cas", "[0 1]", "[0 1]"]]);
    check(&history).code(1).stderr(contains("add --initial"));
    check_with(&history, "--initial 0").success();
    check_with(&history, "--initial \"0\"").code(1).stdout(contains("next answer: p0#0"));
    check_with(&history, "--initial [0").code(2);
    for (rows, status) in [
        ([read("nil"), read("-1")], 0),
        ([read("-1"), read("nil")], 1),
        ([["write", "-1", "-1"], read("nil")], 1),
        ([["delete", "nil", "nil"], read("-1")], 1),
        ([["delete", "nil", "nil"], read("nil")], 0),
    ] {
        check_with(&sequence(&rows), "--initial -1").code(status).stdout(contains("4 events"));
    }
}

/// The violation at the end is certain only after all orders of forty concurrent writes.
#[test]
#[ignore = "long"]
fn long_an_undecided_history_has_its_own_status() {
    let mut lines = vec!["99 :invoke :write 99".to_owned()];
    for kind in ["invoke", "ok"] {
        lines.extend(
            (0..40).map(|n| format!("{n} :{kind} :write {n}\n{} :{kind} :read {n}", n + 40)),
        );
    }
    for call in [":cas [99 0]", ":read 99"] {
        lines.push(format!("0 :invoke {call}\n0 :ok {call}"));
    }
    check(&lines.join("\n")).code(3).stdout(contains("undecided")).stderr(contains("undecided"));
}

#[test]
fn an_error_is_about_the_form_that_the_file_has() {
    let json = r#"{"process":0,"type":"invoke","f":"read"}"#;
    for (file, reason) in [
        ("{:type :invoke, :f :read}", "entry 0: the field process is missing"),
        ("; run 1\n[#op{:type :invoke}]", "entry 0: the field process is missing"),
        (r#"{"type":"invoke","f":"read"}"#, "entry 0: the field process is missing"),
        (&format!("// run 1\n{json}"), "JSON has no comments; remove the comment at line 1"),
        (&format!("# run 1\n[{json}]"), "JSON has no comments"),
        (&format!("[/* run\n1 */ {json}]"), "JSON has no comments"),
        (&format!("; run 1\n{json}"), "JSON has no comments"),
        (&format!("```json\n{json}\n```"), "invalid JSON: expected value at line 1"),
        ("0 :invoke :\x1b[2J\u{202e} 1", "not \\u001b[2J\\u202e"),
        ("# run 1\n\n{:process 0", "invalid EDN at line 3"),
        ("# run 1\nR0 propose R0.0 put x 1", "neither a trace"),
    ] {
        check(file).code(1).stderr(contains(reason));
    }
    for title in ["# Run 1 (etcd)\n", "#run\n\n", "// {x}\n"] {
        check(&format!("{title}0 :invoke :write 1\n0 :ok :write 1"))
            .success()
            .stdout(contains("2 events"));
        check(&format!("{title}{STALE_READ}")).code(1).stdout(contains("p2#5 get x = 1"));
    }
}
