//! Tests of the grammar: commands print as they were typed, and errors have a reason.

use super::*;
use crate::script::command::{MessageSelector, NetworkChange, StepCount};
use epaxos_observe::control::cluster::ProposedOperation;
use epaxos_observe::network::links::LinkId;
use epaxos_protocol::terms::command::{Operation, RequestId};
use epaxos_protocol::terms::id::ReplicaId;
use proptest::prelude::*;

fn parse(line: &str) -> ScriptCommand {
    ScriptCommand::parse(line).expect(line).expect("a command")
}

fn error(line: &str) -> String {
    ScriptCommand::parse(line).expect_err(line).to_string()
}

/// Returns an error without its example.
fn reason_for(line: &str) -> String {
    error(line).split("; for example: ").next().unwrap().to_owned()
}

#[test]
fn a_command_prints_as_it_was_typed() {
    for line in [
        "put x 1",
        r#"put x "hello world" @R4"#,
        "put x 1 as=alice#7",
        "del x as=alice#7 @R2",
        r##"get x as="the other one"#18446744073709551615"##,
        r#"batch "put x 1 as=alice#7" "get x" @R1"#,
        "put -k -1",
        "get x @R2",
        "del x",
        r#"batch "put x 1" "get y" "del z" @R2"#,
        "burst 20 keys=3 conflict=30",
        r#"break key="my key" !"put x""#,
        "replace R1 R2 @R0",
        "resize 7",
        "topology revisited-5",
        "slow 400ms",
        "load",
        "load off",
        "load 5/s conflict=20",
        "load 0.25/s",
        "pause",
        "run",
        "step 3",
        "step all",
        "round",
        "break path=slow",
        "break component>1 key=x !leader=R0",
        "unbreak",
        "unbreak kind=recover",
        "preview R0-5",
        "preview R3",
        "deliver R0-5",
        "drop kind=Accept to=R1",
        "dup R3-0/1",
        "hold kind=Commit from=R0 to=R3 instance=R0.1",
        "hold",
        "release",
        "wake R2",
        "partition R0 R1 / R2 R3 R4",
        "cut R0 R3",
        "uncut R0 R3",
        "heal",
        "heal R0 R3",
        "loss 20",
        "loss 20 R0 R3",
        "dup 5",
        "dup 5 R0 R3",
        "dup kind=Commit to=R1",
        "delay 20ms",
        "delay 5ms..40ms",
        "delay 5ms..1s500ms R0 R3",
        "delay 0s kind=Commit to=R1",
        "seed 7",
        "crash R0",
        "restart R0",
        "settle",
        "sleep 1s200ms",
        "status R0.1",
        "order",
        "why R0.1 dep=R4.0 @R1",
        "help put",
    ] {
        assert_eq!(parse(line).to_string(), line);
    }
    assert_eq!(parse("step"), ScriptCommand::Step(StepCount::Some(1)));
    assert_eq!(parse("put x -1").to_string(), "put x -1");
    assert_eq!(parse("sleep 1200ms").to_string(), "sleep 1s200ms");
    assert_eq!(ScriptCommand::parse("  # a comment"), Ok(None));
}

#[test]
fn a_command_with_a_grammar_of_its_own_prints_as_it_was_typed() {
    for line in [
        "cas x 1 2 as=alice#7 @R1",
        "cas --absent x -- @R1",
        r#"txn if x = 1 and y != 2 then put x "a b" else get x"#,
        r#"list "" @R1"#,
        "put -- -h",
        r#"list "" after x limit 2"#,
        r#"batch "cas --delete x 1 as=alice#7" "txn get x and get y" "list jobs/" @R1"#,
        "watch jobs/ @R1",
        "watch off",
    ] {
        assert_eq!(parse(line).to_string(), line);
    }
}

#[test]
fn an_invalid_line_is_rejected_with_a_reason() {
    assert_eq!(error("put x"), "put needs the value; for example: put x 1");
    assert_eq!(
        error("partition R0,R1"),
        "\"R0,R1\" is not a replica, such as R0; for example: partition R0 R1"
    );
    assert_eq!(error("putt x 1"), "unknown command 'putt'; did you mean put?");
    assert_eq!(error("put x 1 R3"), "'R3' is invalid here; did you mean put x 1 @R3?");
    assert_eq!(
        error("hold R0-1"),
        "R0-1 names one message; describe future messages, such as kind=Commit"
    );
    for name in ["alice", "alice#", "#7", "~R2#7", "alice#-1", "alice#18446744073709551616"] {
        let sentence = reason_for(&format!("put x 1 as={name}"));
        assert!(sentence.ends_with("expected a client and a number, such as as=alice#7"), "{name}");
    }
    assert_eq!(error("put x 1 @R0 @R1"), "a proposal goes to one replica only");
    assert_eq!(error("get x as=alice#7 as=bob#7"), "a request has one name only");
    assert_eq!(error("put 'x 1"), "a quotation mark is not closed");
    assert!(error("sleep 584542046000years").contains("the maximum is one day"));
    assert_eq!(error("cut R0 R0"), "R0 has no link to itself");
    assert_eq!(error("uncut R3 R3"), "R3 has no link to itself");
    assert_eq!(error("heal R2 R2"), "R2 has no link to itself");
    assert!(error("hold kind=Prepare").contains("unknown message kind \"Prepare\""));
    assert!(error("deliver kind=Commit kind=Accept").contains("can each appear only once"));
}

#[test]
fn an_invalid_load_is_rejected_with_a_reason() {
    assert_eq!(parse("load 5 conflict=20%").to_string(), "load 5/s conflict=20");
    for (line, reason) in [
        ("load 1001/s", "the maximum is 1000/s; for more, use burst or epaxos-tui bench"),
        ("load inf", "the maximum is 1000/s; for more, use burst or epaxos-tui bench"),
        ("load 0/s", "the minimum is 0.01/s; load off stops the load"),
        ("load -5/s", "the minimum is 0.01/s; load off stops the load"),
        ("load NaN", "such as 5/s or 0.5/s, or off"),
        ("load 5/min", "such as 5/s or 0.5/s, or off"),
        ("load conflict=20", "such as 5/s or 0.5/s, or off"),
        ("load 5/s 20", "expected conflict=P, such as conflict=20"),
        ("load 5/s conflict=101", "is not a percentage from 0 to 100"),
        ("load off conflict=20", "load off takes no further argument"),
    ] {
        assert!(reason_for(line).ends_with(reason), "{line}: {}", error(line));
    }
}

#[test]
fn dup_accepts_a_percentage_or_messages() {
    let share = |percent, link| ScriptCommand::Network(NetworkChange::Dup(percent, link));
    let link = LinkId { from: ReplicaId(0), to: ReplicaId(3) };
    assert_eq!(parse("dup 5"), share(5, None));
    assert_eq!(parse("dup 5%"), share(5, None));
    assert_eq!(parse("dup 5 R0 R3"), share(5, Some(link)));
    assert!(matches!(parse("dup R0-5"), ScriptCommand::Dup(MessageSelector::Id(_))));
    assert!(matches!(parse("dup to=R0"), ScriptCommand::Dup(MessageSelector::Filter(_))));
    assert!(error("dup R0").contains("\"R0\" is not a message, such as R0-5"));
    assert!(error("dup R0").contains("nor a percentage of future messages"));
    assert!(error("dup 101").contains("\"101\" is not a percentage from 0 to 100"));
    assert!(error("dup 5-").contains("\"5-\" is not a message"));
    assert_eq!(error("dup 5 R0 R0"), "R0 has no link to itself");
    assert_eq!(error("dup 5 R0"), "write a link as its two replicas only, such as R0 R3");
    assert_eq!(
        error("dup 5 kind=Commit"),
        "a percentage applies to all links or to one link, such as R0 R3"
    );
    assert_eq!(error("dup R0-5 R1"), "R1 is not a description; write from=R1 or to=R1");
    assert_eq!(error("dup R0-5 kind=Commit"), "R0-5 names one message; remove the other terms");
}

#[test]
fn an_invalid_fault_is_rejected_with_a_reason() {
    assert_eq!(reason_for("loss 101"), "\"101\" is not a percentage from 0 to 100");
    assert!(error("loss -1").contains("-1"));
    assert!(error("loss some").contains("\"some\" is not a percentage from 0 to 100"));
    assert_eq!(error("loss 5 R1 R1"), "R1 has no link to itself");
    assert!(error("loss 5 R1").contains("needs the receiver of the link"));
    assert!(error("heal R1").contains("needs the receiver of the link"));
    assert!(error("loss 5 R1 R9").contains("\"R9\" is not a replica, such as R0"));
    assert_eq!(error("delay 5ms R1 R1"), "R1 has no link to itself");
    for reversed in ["delay 40ms..5ms", "delay 5ms..5ms"] {
        assert!(error(reversed).contains("the first time of a range must be shorter"));
    }
    for open in ["delay 5ms..", "delay ..40ms", "delay .."] {
        assert!(error(open).contains("a range needs two times, such as 5ms..40ms"));
    }
    assert!(error("delay 5").contains("expected a time, such as 200ms or 1s"));
    assert!(error("delay 1ms..2days").contains("the maximum is one day"));
    assert_eq!(
        error("delay 5ms R0-1"),
        "R0-1 names one message; describe future messages, such as kind=Commit"
    );
    assert_eq!(
        error("delay 5ms R0 kind=Commit"),
        "write a link as its two replicas only, such as R0 R3"
    );
    assert!(error("delay 5ms other").contains("nor a description of messages"));
    assert!(error("seed x").contains("'x' is not a valid number"));
}

proptest! {
    #[test]
    fn any_line_is_a_command_or_a_one_line_error(line in "\\PC{0,40}") {
        if let Err(error) = ScriptCommand::parse(&line) {
            prop_assert!(!error.to_string().is_empty());
            prop_assert!(!error.to_string().contains('\n'));
        }
    }

    #[test]
    fn any_text_is_a_valid_key_value_and_client(
        texts in proptest::collection::vec(".{1,9}|[-@at=R1,;#'\"\\\\ ]{1,6}|at=R1|@R1", 3),
        count in 1..3usize,
    ) {
        let request = (!texts[2].starts_with('~')).then(|| RequestId::named(&texts[2], 7));
        let put = ProposedOperation { operation: Operation::put(&texts[0], &texts[1]), request };
        let command = ScriptCommand::Propose { at: None, operations: vec![put; count] };
        prop_assert_eq!(ScriptCommand::parse(&command.to_string()), Ok(Some(command)));
    }
}
