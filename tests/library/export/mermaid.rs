//! Reads a sequence diagram with a grammar that is stricter than Mermaid's: one statement per line,
//! and only characters without a special meaning.

use std::collections::BTreeSet;

use epaxos_analysis::export::{Format, export};
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::view::View;

/// A statement.
enum Statement {
    Arrow { from: String, line: &'static str, to: String, text: String },
    Note { over: Vec<String>, text: String },
}

const LINES: [&str; 4] = ["-->>", "->>", "--)", "-x"];

/// Decodes the text of a statement. Returns `None` if Mermaid could interpret a part of it
/// differently.
fn decode(text: &str) -> Option<String> {
    let mut decoded = String::new();
    let mut rest = text;
    while let Some(c) = rest.chars().next() {
        rest = &rest[c.len_utf8()..];
        if c == '#' {
            let (number, after) = rest.split_once(';')?;
            decoded.push(char::from_u32(number.parse().ok()?)?);
            rest = after;
        } else if c.is_alphanumeric() || " .,-_=/()[]{}+*!?@~…→".contains(c) {
            decoded.push(c);
        } else {
            return None;
        }
    }
    (!decoded.trim().is_empty()).then_some(decoded)
}

fn statement(line: &str, hosts: &BTreeSet<String>) -> Option<Statement> {
    let line = line.strip_prefix("    ")?;
    let (head, text) = line.split_once(": ")?;
    let text = decode(text)?;
    let host = |name: &str| hosts.get(name).cloned();
    if let Some(over) = head.strip_prefix("Note over ") {
        let over: Option<Vec<_>> = over.split(',').map(host).collect();
        return over.filter(|over| over.len() <= 2).map(|over| Statement::Note { over, text });
    }
    let line = LINES.into_iter().find(|line| head.contains(line))?;
    let (from, to) = head.split_once(line)?;
    Some(Statement::Arrow { from: host(from)?, line, to: host(to)?, text })
}

fn read(name: &str, view: &View) -> Vec<Statement> {
    let text = export(Format::Mermaid, view);
    assert!(text.encode_utf16().count() <= 50_000, "{name}: longer than Mermaid accepts");
    let mut lines = text.lines().peekable();
    assert_eq!(lines.next(), Some("sequenceDiagram"), "{name}");
    let mut hosts = BTreeSet::new();
    while let Some(host) = lines.next_if(|line| line.starts_with("    participant ")) {
        assert!(hosts.insert(host["    participant ".len()..].to_owned()), "{name}: {host}");
    }
    let replicas = (0..view.replicas.len()).map(|index| format!("R{index}"));
    assert_eq!(hosts, replicas.chain(["clients".to_owned()]).collect(), "{name}");
    let read = |line: &str| {
        statement(line, &hosts).unwrap_or_else(|| panic!("{name}: invalid line \"{line}\""))
    };
    lines.map(read).collect()
}

/// Returns all texts of the diagram as Mermaid shows them.
pub fn texts(view: &View) -> Vec<String> {
    let text_of = |statement| match statement {
        Statement::Arrow { text, .. } | Statement::Note { text, .. } => text,
    };
    read("typed", view).into_iter().map(text_of).collect()
}

/// Checks that the diagram matches the view.
pub fn check(name: &str, view: &View) {
    let statements = read(name, view);
    let left_out = statements.iter().find_map(|statement| match statement {
        Statement::Note { text, .. } => text.split_once(" earlier steps are left out"),
        Statement::Arrow { .. } => None,
    });
    let left_out = left_out.map_or(0, |(count, _)| count.parse().expect("a number"));
    let shown: Vec<_> = view.log.iter().skip(left_out).collect();
    let arrows = |kind: &str, to_clients: bool| {
        let arrows = statements.iter().filter_map(|statement| match statement {
            Statement::Arrow { from, line, to, text } if *line == kind => {
                let clients = from == "clients" || to == "clients";
                (clients == to_clients).then(|| (from.clone(), to.clone(), text.clone()))
            }
            _ => None,
        });
        arrows.collect::<Vec<_>>()
    };
    let expected = |wanted: fn(&StepInput) -> bool| {
        let entries = shown.iter().filter(|entry| wanted(&entry.step.input));
        let ends = entries.map(|entry| {
            let message = entry.step.input.message().expect("the step has a message");
            (message.id.sender.to_string(), message.to.to_string(), format!("[{}]", message.id))
        });
        ends.collect::<Vec<_>>()
    };
    check_arrows(
        name,
        &arrows("->>", false),
        &expected(|own| matches!(own, StepInput::Deliver(_))),
    );
    let is_lost = |own: &StepInput| matches!(own, StepInput::Drop(_) | StepInput::Lose(_));
    check_arrows(name, &arrows("-x", false), &expected(is_lost));
    let flights = view.in_flight.iter().take(50).map(|flight| {
        let message = &flight.envelope;
        (message.id.sender.to_string(), message.to.to_string(), format!("[{}]", message.id))
    });
    check_arrows(name, &arrows("--)", false), &flights.collect::<Vec<_>>());
    let proposals = shown.iter().filter(|own| matches!(own.step.input, StepInput::Propose(_)));
    assert_eq!(arrows("->>", true).len(), proposals.count(), "{name}: proposals");
    let count = |wanted: &dyn Fn(&StepInput) -> bool| {
        shown.iter().filter(|entry| wanted(&entry.step.input)).count()
    };
    for (phrase, expected) in [
        ("duplicated as [", count(&|own| matches!(own, StepInput::Duplicate(..)))),
        (" crashes and keeps", count(&|own| matches!(own, StepInput::Crash))),
        (" restarts with", count(&|own| matches!(own, StepInput::Restart))),
    ] {
        let notes = statements.iter().filter(
            |own| matches!(own, Statement::Note { over, text } if text.contains(phrase) && !over.is_empty()),
        );
        assert_eq!(notes.count(), expected, "{name}: \"{phrase}\"");
    }
}

/// Checks that the arrows are those of the messages, in the same order.
fn check_arrows(
    name: &str,
    arrows: &[(String, String, String)],
    messages: &[(String, String, String)],
) {
    assert_eq!(arrows.len(), messages.len(), "{name}");
    for (arrow, message) in arrows.iter().zip(messages) {
        assert_eq!((&arrow.0, &arrow.1), (&message.0, &message.1), "{name}: {}", arrow.2);
        assert!(arrow.2.contains(&message.2), "{name}: {} does not contain {}", arrow.2, message.2);
    }
}
