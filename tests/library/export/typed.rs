//! Every format shows keys and values as the user typed them. The tests read the text of an
//! operation back as the program for this format shows it.

use epaxos_analysis::export::{Format, export};
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::view::View;
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::ReplicaId;
use layout::gv::DotParser;
use layout::gv::parser::ast;

use super::mermaid;

/// Text with a special meaning for at least one reader.
const SPECIAL: [&str; 28] = [
    "<b>",
    "&lt;",
    "&amp;lt;",
    "&#60;",
    "&",
    "\"quoted\"",
    "it's",
    "back\\slash",
    "\\n\\l\\N\\G",
    "two\nlines",
    "a\r\nb\tc",
    "\u{1}\u{7f}\u{85}",
    "\u{1b}[31m",
    "👩‍👩‍👧",
    "e\u{301}",
    "left\u{200f}right\u{202e}",
    "שלום",
    "100%",
    "%%{init: {}}%%",
    "#35;",
    "#quot;",
    "a;b",
    "a,b",
    "=1+2",
    "@SUM(A1)",
    "-->",
    "]]>",
    "<script>x</script>",
];

/// Returns a run that writes this text as a key and as a value, and the text of the operation.
fn run(text: &str) -> (View, String) {
    let mut cluster = SimulatedCluster::new(ClusterConfig::new(3));
    let operation = Operation::put(text, text);
    let typed = operation.to_string();
    cluster.propose(ReplicaId(0), vec![operation]).expect("the replica is up");
    cluster.settle().expect("the simulation settles");
    (cluster.view().clone(), typed)
}

/// Returns the lines of a label as Graphviz shows them. Graphviz processes backslashes first, then
/// HTML entities.
fn graphviz(label: &str) -> Vec<String> {
    let mut lines = vec![String::new()];
    let mut characters = label.chars();
    while let Some(c) = characters.next() {
        match (c, if c == '\\' { characters.next() } else { None }) {
            ('\\', Some('n')) => lines.push(String::new()),
            ('\\', Some(c @ ('\\' | '"'))) => lines.last_mut().unwrap().push(c),
            ('\\', other) => panic!("\\{other:?} has a special meaning"),
            (c, _) => lines.last_mut().unwrap().push(c),
        }
    }
    lines.iter().map(|line| decode_entities(line)).collect()
}

fn decode_entities(line: &str) -> String {
    let mut shown = String::new();
    let mut rest = line;
    while let Some(at) = rest.find('&') {
        shown.push_str(&rest[..at]);
        let name = rest[at + 1..].split_once(';').map(|(name, _)| name);
        assert_eq!(name, Some("amp"), "unexpected entity in {line}");
        shown.push('&');
        rest = &rest[at + 5..];
    }
    shown + rest
}

/// Returns the labels of the nodes as the file contains them, between their quotes.
fn labels(text: &str) -> Vec<String> {
    // The parser only checks the syntax, since it treats backslashes differently from Graphviz.
    let graph = DotParser::new(text).process().expect("the file is valid DOT");
    let nodes = graph.list.list.iter().filter(|it| matches!(it, ast::Stmt::Node(_))).count();
    let label = |line: &str| {
        let (_, rest) = line.split_once("\" [label=\"")?;
        Some(rest.split_once("\", fillcolor=")?.0.to_owned())
    };
    let labels: Vec<_> = text.lines().filter_map(label).collect();
    assert_eq!(labels.len(), nodes, "{text}");
    labels
}

#[test]
fn every_format_shows_the_typed_text() {
    for text in SPECIAL {
        let (view, typed) = run(text);
        let expected = format!("R0.0 {typed}");
        let dot = export(Format::Dot, &view);
        let [label] = &labels(&dot)[..] else { panic!("expected one instance: {dot}") };
        assert_eq!(graphviz(label)[0], expected);

        let svg = export(Format::Svg, &view);
        let picture = roxmltree::Document::parse(&svg).expect("the picture is valid XML");
        let node = picture.descendants().find(|node| node.attribute("id") == Some("R0.0"));
        let title = node.and_then(|node| node.first_element_child()).and_then(|it| it.text());
        assert_eq!(title.and_then(|title| title.split_once(" seq=")).unwrap().0, expected);

        let texts = mermaid::texts(&view);
        assert!(texts.contains(&typed), "{typed} is missing in {texts:?}");
        let answer = format!("{typed}: ok");
        assert!(texts.contains(&answer), "{answer} is missing in {texts:?}");

        let log = export(Format::Shiviz, &view);
        assert!(log.lines().any(|line| line.contains(&typed)), "{typed} is missing in {log}");

        // The table contains only numbers, so spreadsheets cannot interpret a text as a formula.
        let table = export(Format::Csv, &view);
        let mut reader = csv::Reader::from_reader(table.as_bytes());
        for record in reader.records().map(|record| record.expect("a row")) {
            let is_number = |cell: &str| cell.chars().all(|c| c.is_ascii_digit());
            assert!(record.iter().skip(1).all(is_number), "{record:?}");
        }
    }
}

/// The output of Graphviz itself.
#[test]
#[ignore = "needs Graphviz"]
fn graphviz_shows_the_typed_text() {
    use std::io::Write;
    use std::process::{Command, Stdio};

    for text in SPECIAL {
        let (view, typed) = run(text);
        let mut command = Command::new("dot");
        let child = command.arg("-Tsvg").stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
        let mut child = child.expect("Graphviz starts");
        let dot = export(Format::Dot, &view);
        child.stdin.take().unwrap().write_all(dot.as_bytes()).expect("Graphviz reads its input");
        let output = child.wait_with_output().expect("Graphviz exits");
        assert!(output.status.success(), "{dot}");
        let svg = String::from_utf8(output.stdout).expect("the picture is text");
        // The parser does not read documents with a DTD.
        let svg = svg.split_once("<svg").map(|(_, rest)| format!("<svg{rest}")).expect("a picture");
        let picture = roxmltree::Document::parse(&svg).expect("the picture is valid XML");
        let shown: Vec<_> = picture
            .descendants()
            .filter(|node| node.has_tag_name("text"))
            .filter_map(|node| node.text())
            // Graphviz replaces spaces with non-breaking spaces.
            .map(|text| text.replace('\u{a0}', " "))
            .collect();
        assert!(shown.contains(&format!("R0.0 {typed}")), "{typed} is missing in {shown:?}");
    }
}
