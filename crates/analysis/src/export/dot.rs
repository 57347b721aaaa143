//! The dependency graph for Graphviz, with every edge. Its tool `tred` removes the edges that
//! others imply.

use std::fmt::Write;

use crate::export::graph::DependencyGraph;
use epaxos_observe::view::View;
use epaxos_protocol::terms::id::InstanceId;
use epaxos_protocol::terms::instance::Phase;

/// Exports the graph.
pub(crate) fn text(view: &View) -> String {
    let graph = DependencyGraph::of(view, INSTANCES_MAX);
    let mut text = String::new();
    write(&mut text, &graph).expect("strings take any text");
    text
}

fn write(text: &mut String, graph: &DependencyGraph) -> std::fmt::Result {
    let about = graph.about();
    writeln!(text, "digraph dependencies {{")?;
    writeln!(text, "  graph [label={}, labelloc=\"t\", rankdir=\"BT\"];", quoted(&about))?;
    writeln!(text, "  node [shape=\"box\", style=\"filled\", fontname=\"monospace\"];")?;
    for (index, component) in graph.components.iter().enumerate() {
        if let ([id], 1) = (component.members.as_slice(), component.size) {
            node(text, "  ", graph, *id)?;
            continue;
        }
        writeln!(text, "  subgraph \"cluster_{index}\" {{")?;
        writeln!(text, "    graph [label={}];", quoted(&[graph.caption(component)]))?;
        for id in &component.members {
            node(text, "    ", graph, *id)?;
        }
        writeln!(text, "  }}")?;
    }
    for (from, all) in &graph.edges {
        let cause = graph.causes(*from);
        for to in all {
            writeln!(text, "  \"{from}\" -> \"{to}\" [label={}];", quoted(&[cause(*to)]))?;
        }
    }
    writeln!(text, "}}")
}

fn node(
    text: &mut String,
    indent: &str,
    graph: &DependencyGraph,
    id: InstanceId,
) -> std::fmt::Result {
    let label = quoted(&graph.words(id, COMMAND_CHARACTERS_MAX));
    let phase = graph.nodes.get(&id).copied().flatten().map(|own| own.phase);
    let colour = match phase {
        None | Some(Phase::Initial) => "white",
        Some(Phase::PreAccepted) => "lightyellow",
        Some(Phase::Accepted) => "moccasin",
        Some(Phase::Committed) => "lightblue",
        Some(Phase::Executed) => "palegreen",
    };
    writeln!(text, "{indent}\"{id}\" [label={label}, fillcolor=\"{colour}\"];")
}

/// Returns lines as a DOT string without special characters. Graphviz decodes entities such as
/// `&lt;`, so `&` is escaped too.
fn quoted(lines: &[String]) -> String {
    let plain =
        |line: &String| line.replace('&', "&amp;").replace('\\', "\\\\").replace('"', "\\\"");
    let lines: Vec<_> = lines.iter().map(plain).collect();
    format!("\"{}\"", lines.join("\\n"))
}

/// The largest graph, in instances. On one key, each instance depends on all before it, so n
/// instances have n²/2 edges.
const INSTANCES_MAX: usize = 500;

/// The longest command, in characters.
const COMMAND_CHARACTERS_MAX: usize = 60;
