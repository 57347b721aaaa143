//! Generates the lists of the manual from the code. `UPDATE_GOLDENFILES=1` writes them.

use std::fmt::Write;

use epaxos_screens::screens::key_bindings;
use epaxos_screens::{Row, glossary};

use crate::support::documents;

/// Returns a row of a Markdown table.
fn table_row(cells: &[&str]) -> String {
    let cells: Vec<_> = cells.iter().map(|cell| cell.replace('|', "\\|")).collect();
    format!("| {} |\n", cells.join(" | "))
}

#[test]
fn the_list_of_commands_is_current() {
    let mut page = String::from(
        "# Commands\n\nThe prompt accepts these commands, and `help NAME` explains one. Those with a link also work in\n\
         [scripts](script.md). This page is generated from the [table](../../crates/screens/src/command/table.rs) in the code.\n",
    );
    for (heading, rows) in Row::by_topic() {
        write!(page, "\n## {heading}\n\n| Command | Effect |\n|---|---|\n").unwrap();
        for row in rows {
            let name = row.name();
            let usage = if row.is_script() {
                format!("[`{name}`](script.md#{name})")
            } else {
                format!("`{}`", row.usage())
            };
            page += &table_row(&[&usage, row.description()]);
        }
    }
    documents::assert_generated("reference/commands.md", &page);
}

#[test]
fn the_list_of_keys_is_current() {
    let mut page = String::from(
        "# Keys\n\nPress `Esc` to leave the prompt, and `?` for the keys that apply. The keys of `normal` work in every pane;\n\
         most other headings name a pane. This page is generated from the default [bindings](../learn/settings.md#key-bindings).\n",
    );
    let bindings = key_bindings();
    for context in bindings.contexts() {
        let mut rows = String::new();
        for binding in bindings.of(context).filter(|binding| !binding.keys.is_empty()) {
            let keys: Vec<_> = binding.keys.iter().map(|key| format!("`{key}`")).collect();
            rows += &table_row(&[&keys.join(" "), binding.about]);
        }
        if !rows.is_empty() {
            let name = context.name();
            write!(page, "\n## `{name}`\n\n| Key | Effect |\n|---|---|\n{rows}").unwrap();
        }
    }
    documents::assert_generated("reference/keys.md", &page);
}

/// The terms that a newcomer meets first. The monitor explains all others.
const MAIN_TERMS: [&str; 32] = [
    "acceptor",
    "attributes",
    "ballot, owner",
    "batch",
    "branch",
    "command",
    "command leader",
    "component",
    "conflict",
    "decision",
    "dependency",
    "deps",
    "epoch",
    "fast path",
    "gate",
    "instance",
    "interfere, interference",
    "linearizable",
    "no-op",
    "proposal, propose",
    "quorum",
    "recovery",
    "replica",
    "row",
    "seq",
    "slot",
    "slow path",
    "step",
    "thrifty",
    "timeout",
    "truncate",
    "vote",
];

#[test]
fn the_glossary_is_current() {
    assert!(MAIN_TERMS.is_sorted());
    let mut page = String::from(
        "# Glossary\n\nThese are the main terms. In the monitor, `glossary WORD` explains\n\
         [all others](../../crates/screens/assets/glossary.txt), and `K` the signs of the focused pane.\n\n\
         | Term | Meaning |\n|---|---|\n",
    );
    for name in MAIN_TERMS {
        let term = glossary::terms().find(|term| term.term == name).expect(name);
        page += &table_row(&[name, term.meaning]);
    }
    documents::assert_generated("learn/glossary.md", &page);
}
