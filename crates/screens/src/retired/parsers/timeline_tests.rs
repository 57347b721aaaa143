//! Tests of the released parser for time travel.

use super::*;
use crate::shell::timeline_command::Destination;
use epaxos_core::timeline::what_if::StepChange;
use epaxos_protocol::command::Operation;
use epaxos_protocol::id::ReplicaId;

fn parsed(line: &str) -> TimelineCommand {
    let (name, rest) = line.split_once(' ').unwrap_or((line, ""));
    parse_timeline_command(name, rest).expect("a command of this module").expect(line)
}

fn error(line: &str) -> String {
    let (name, rest) = line.split_once(' ').unwrap_or((line, ""));
    parse_timeline_command(name, rest).expect("a command of this module").expect_err(line)
}

#[test]
fn arguments_are_parsed() {
    assert_eq!(parsed("goto #12"), TimelineCommand::GoTo(Destination::Step(12)));
    assert_eq!(parsed("goto 12"), TimelineCommand::GoTo(Destination::Step(12)));
    assert_eq!(
        parsed("goto slow"),
        TimelineCommand::GoTo(Destination::Bookmark("slow".to_owned()))
    );
    assert_eq!(parsed("branch"), TimelineCommand::Branch(None));
    let put = vec![Operation::put("x", "2")];
    assert_eq!(
        parsed("what-if #3 change \"put x 2\" as other"),
        TimelineCommand::WhatIf(
            Some(3),
            StepChange::Propose(put.clone()),
            Some("other".to_owned())
        )
    );
    assert_eq!(
        parsed("what-if add 'put x 2' @R1"),
        TimelineCommand::WhatIf(None, StepChange::Add(ReplicaId(1), put), None)
    );
    assert_eq!(
        parsed("what-if crash R2"),
        TimelineCommand::WhatIf(None, StepChange::Crash(Some(ReplicaId(2))), None)
    );
    assert!(parse_timeline_command("step", "").is_none());
}

#[test]
fn errors_name_the_problem() {
    assert_eq!(error("goto"), "goto needs a step or a bookmark; for example: goto #1");
    assert!(error("what-if explode").ends_with("for example: what-if #1 drop"));
    assert!(error("what-if add 'put x 2'").contains("@R1"));
    assert!(error("what-if change nonsense").contains("nonsense"));
    assert!(error("what-if #many drop").contains("many"));
    for name in ["start", "now", "end", "12abc", "7", "'#3'"] {
        let error = error(&format!("bookmark {name}"));
        assert!(error.contains("another meaning in goto"), "{error}");
    }
    assert_eq!(parsed("bookmark slow"), TimelineCommand::Bookmark(Some("slow".to_owned())));
    assert!(error("what-if #0 change 'put x 1 @R3'").starts_with("remove \"@R3\""));
    assert!(error("what-if add 'put x 1 @R3' @R1").starts_with("remove \"@R3\""));
}
