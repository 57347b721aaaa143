//! Every row of the command table, without a screen.

use epaxos_screens::FrontEnd;

use crate::commands::every_row::{example, names};
use crate::front_ends::plain::Lines;

const WRITTEN: &str = "put x 1";
const PAUSED: &str = "pause; put x 1";
const BRANCH: &str = "put x 1; what-if #1 drop";
const WON: &str = "learn four-deliveries; step 2; deliver to=R0";

/// The lines before a command, the command, the lines that show its effect, and a part of what is printed.
const ROWS: &[(&str, &str, &str, &str)] = &[
    ("", "put y 2", "", "put y 2 = ok"),
    (WRITTEN, "get x", "", "get x = 1"),
    (WRITTEN, "del x", "get x", "get x = not found"),
    (WRITTEN, "cas x 1 2", "get x", "get x = 2"),
    ("", "txn put x 3", "get x", "get x = 3"),
    (WRITTEN, "list", "", "{x=1}"),
    ("", "watch x", "put x 1; status", "watch R0: put x 1"),
    (WRITTEN, "batch 'get x' 'get y'", "", "get x = 1\nget y = not found"),
    ("", "burst 2", "", "put k1 1 = ok"),
    ("", "load 5/s", "load", "proposed"),
    ("", "@R2", "get x", "R2 proposes get x"),
    ("", "slow", "put x 1; metrics", ".0ms"),
    ("", "pause", "", "Paused."),
    (PAUSED, "run", "", "put x 1 = ok"),
    (PAUSED, "play", "", "put x 1 = ok"),
    (PAUSED, "step", "", "Step 1: R1 pre-accepts R0.0"),
    (PAUSED, "round", "", "Step 2: R2 pre-accepts R0.0"),
    (PAUSED, "preview R0-1", "", "R2 pre-accepts R0.0"),
    (PAUSED, "deliver R0-1", "", "Step 1: R2 pre-accepts R0.0"),
    (PAUSED, "deliver all", "", "put x 1 = ok"),
    (PAUSED, "drop R0-1", "", "to R2, is dropped"),
    (PAUSED, "dup R0-1", "", "is duplicated"),
    ("", "hold kind=Commit", "put x 1", "Commit to R4"),
    ("hold; put x 1", "release", "", "put x 1 = ok"),
    (PAUSED, "wake R0", "", "PreAccept to R4"),
    ("hold; put x 1", "clock R0 100ms", "release; metrics", ".0ms"),
    (PAUSED, "settle", "", "put x 1 is open"),
    ("cut R0 R1; put x 1", "sleep 1s", "", "put x 1 = ok"),
    (WRITTEN, "why R0.0", "", "fast path"),
    (WRITTEN, "status", "", "store={x=1}"),
    (WRITTEN, "order", "", "R4: R0.0"),
    ("", "glossary deps", "", "deps: The"),
    (PAUSED, "answered", "", "Error: put x 1 is open"),
    ("", "break kind=Commit", "put x 1", "break kind=commit at #5"),
    ("break kind=Commit", "unbreak", "break", "no breakpoint is set"),
    (PAUSED, "until phase(R0.0)=committed", "", "phase(R0.0)=committed at #4"),
    ("pause; put x 1; put x 2 @R4", "find path=slow", "", "path=slow: found in"),
    ("", "cancel", "", "Error: nothing is running"),
    ("", "crash R3", "", "R3 crashes"),
    ("crash R3", "restart R3", "", "R3 restarts"),
    ("", "partition R0", "put x 1", "to R2, is"),
    ("cut R0 R1", "heal", "put x 1", "R1 pre-accepts"),
    ("", "cut R0 R1", "put x 1", "to R1, is"),
    ("cut R0 R1", "uncut R0 R1", "put x 1", "R1 pre-accepts"),
    ("", "loss 100", "put x 1", "to R1, is"),
    ("", "delay 1ms", "put x 1; metrics", "2.0ms"),
    ("", "unreachable R0 R1", "put x 1", "asks R2 and R3"),
    ("", "reconnect R0", "", "Step 0: R0"),
    ("loss 50", "seed 1", "put x 1", "to R1, is dropped.\nStep 2: R2 pre-accepts"),
    ("", "resize 3", "logs", "Log of R4 (removed)"),
    (WRITTEN, "wipe R3", "logs", "Log of R3: 0 instances"),
    ("wipe R3", "replace R3", "", "epoch 1"),
    ("", "topology", "", "topology"),
    (WRITTEN, "back", "logs", "Log of R4: 0 instances"),
    ("put x 1; back", "now", "", "this is the live cluster"),
    (WRITTEN, "start", "", "before the first step"),
    (WRITTEN, "goto #1", "", "R1 pre-accepts R0.0"),
    (WRITTEN, "previous-action", "", "R0 proposes put x 1"),
    ("put x 1; start", "next-action", "", "R0 proposes put x 1"),
    (BRANCH, "previous-fork", "", "R0 proposes put x 1"),
    ("put x 1; what-if #1 drop; start", "next-fork", "", "R0 proposes put x 1"),
    (WRITTEN, "bookmark", "", "goto m1 returns"),
    ("bookmark a; put x 1; bookmark b", "bookmarks", "", "a: after 0 steps of main\n► b: after 9"),
    ("bookmark a; put x 1; bookmark b", "previous-bookmark", "", "bookmark 1 of 2: a"),
    ("bookmark a", "delete-bookmark a", "", "deleted the bookmark a"),
    ("put x 1; back; bookmark b; start", "next-bookmark", "", "bookmark 1 of 1: b"),
    (WRITTEN, "branch", "", "this is alt1"),
    (BRANCH, "branches", "", "alt1: 15 steps, starts in main after 1 step"),
    (BRANCH, "switch main", "", "this is the live cluster"),
    (WRITTEN, "what-if #1 drop", "", "alt1 is the run with this change"),
    (BRANCH, "compare", "", "messages sent: 8 in main; 13 in alt1"),
    (BRANCH, "compare", "", "alt1 #14: R4 ← R0 Commit R0.0 seq=1 deps={} [R0-8]"),
    (BRANCH, "rename-branch mine", "branches", "mine: 15 steps"),
    (BRANCH, "delete-branch alt1", "", "deleted alt1"),
    ("", "learn", "", "learn 1: The fast path"),
    (PAUSED, "next", "", "Step 1: R1 pre-accepts R0.0"),
    (PAUSED, "continue", "", "put x 1 = ok"),
    ("learn four-deliveries; step", "again", "", "Held: R0-0"),
    ("learn four-deliveries; step", "undo", "", "Held: R0-0"),
    ("learn four-deliveries", "hint", "", "Hint: The fast quorum"),
    ("learn four-deliveries; hint; hint; hint", "solution", "", "Solution: "),
    (
        "learn stale-read; hint; hint; hint; solution; deliver all",
        "real rule",
        "",
        "With the real rule: ",
    ),
    (WON, "next challenge", "", "Goal, open: "),
    (WON, "hand in", "", "four-deliveries, 4 moves:\nepaxos:"),
    ("", "lesson 1", "", "The fast path"),
    ("", "lessons", "", "learn 1: The fast path"),
    ("learn five; next", "next", "", "Score: 0 of 1."),
    ("learn five", "a", "", "Right. Any."),
    ("learn five", "b", "", "Wrong. Any."),
    ("learn five", "c", "", "Wrong. Any."),
    ("learn five", "d", "", "Wrong. Any."),
    ("learn five", "e", "", "Wrong. Any."),
    (WRITTEN, "screen trace", "", "#4 R0 reply script#1: ok"),
    (WRITTEN, "overview", "", "executed\n\nDependency graph"),
    (WRITTEN, "logs", "", "Log of R4: 1 instance"),
    (WRITTEN, "trace", "", "#4 R0 reply script#1: ok"),
    (WRITTEN, "graph", "", "R0.0 put x 1: executed, seq=1 deps={}"),
    (WRITTEN, "dependencies", "", "R0.0 put x 1: executed, seq=1 deps={}"),
    (WRITTEN, "metrics", "", "Commit                  4    4    0"),
    (WRITTEN, "messages", "", "Commit                  4    4    0"),
    (WRITTEN, "token", "", "epaxos:"),
    ("", "help", "", "logs, graph and trace"),
    (PAUSED, "quit", "", "no answer to put x 1"),
    (PAUSED, "exit", "", "no answer to put x 1"),
];

fn output(before: &str, lines: &str) -> String {
    let mut user = Lines::new(FrontEnd::Plain);
    user.enter(before);
    user.enter(lines)
}

#[test]
#[ignore = "long"]
fn long_every_row_prints_its_result() {
    let mut wrong = Vec::new();
    for (before, line, after, expected) in ROWS {
        let said = output(before, &format!("{line}; {after}"));
        if !said.contains(expected) || said.contains("Error: ") != expected.contains("Error: ") {
            wrong.push(format!("{line} must print {expected:?}:\n{said}"));
        } else if !after.is_empty() && output(before, after).contains(expected) {
            wrong.push(format!("{after} prints {expected:?} without {line} too"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}

#[test]
fn every_other_row_prints_a_result_or_says_that_it_needs_the_screen() {
    let mut user = Lines::new(FrontEnd::Plain);
    let offered = user.enter("help all");
    for name in names() {
        let is_of_row = |line: &str| {
            line.strip_prefix(&name)
                .is_some_and(|rest| rest.is_empty() || rest.starts_with([' ', '2']))
        };
        if ROWS.iter().any(|(_, line, ..)| is_of_row(line)) {
            continue;
        }
        let line = example(&name).0;
        if offered
            .lines()
            .any(|listed| listed.starts_with(&format!("{name} ")) && is_of_row(listed))
        {
            let said = output(WRITTEN, &line);
            assert!(!said.is_empty() && !said.contains("Error: "), "{name}: {said}");
        } else {
            let said = user.enter(&line);
            let reason =
                if name == "share" { "only the web page" } else { "this command needs the screen" };
            assert!(said.starts_with(&format!("Error: {reason}")), "{name}: {said}");
        }
    }
    assert!(output(PAUSED, "drop").contains("drop needs the message; for example: drop R0-1"));
}
