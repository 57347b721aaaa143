//! Reads the dependency graph as DOT and as SVG, and compares both with the dependencies in the
//! view.

use std::collections::{BTreeMap, BTreeSet};

use epaxos_analysis::export::{Format, export};
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::view::{InstanceView, View};
use epaxos_protocol::terms::id::InstanceId;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use layout::gv::DotParser;
use layout::gv::parser::ast;
use petgraph::algo::tarjan_scc;
use petgraph::prelude::DiGraphMap;

type Edges = BTreeSet<(InstanceId, InstanceId)>;

/// The content of a DOT file.
#[derive(Default)]
struct Dot {
    labels: BTreeMap<InstanceId, String>,
    edges: Edges,
    causes: BTreeMap<(InstanceId, InstanceId), String>,
    clusters: Vec<(String, BTreeSet<InstanceId>)>,
    label: String,
}

fn id(name: &str) -> InstanceId {
    name.parse().unwrap_or_else(|error| panic!("{error}"))
}

fn read(name: &str, text: &str) -> Dot {
    let graph = DotParser::new(text).process();
    let graph = graph.unwrap_or_else(|error| panic!("{name}: {error}"));
    let mut dot = Dot::default();
    statements(&graph, None, &mut dot);
    dot
}

fn statements(graph: &ast::Graph, cluster: Option<usize>, dot: &mut Dot) {
    let find = |list: &ast::AttributeList, wanted: &str| {
        let found = list.iter().find(|(key, _)| key == wanted);
        found.map(|(_, value)| value.clone())
    };
    for statement in &graph.list.list {
        match statement {
            ast::Stmt::Node(node) => {
                let label = find(&node.list, "label").expect("every node has a label");
                let own = id(&node.id.name);
                assert!(dot.labels.insert(own, label).is_none(), "{own} twice");
                if let Some(cluster) = cluster {
                    dot.clusters[cluster].1.insert(own);
                }
            }
            ast::Stmt::Edge(edge) => {
                let cause = find(&edge.list, "label").expect("every edge has a label");
                for (to, arrow) in &edge.to {
                    assert!(matches!(arrow, ast::ArrowKind::Arrow));
                    let edge = (id(&edge.from.name), id(&to.name));
                    assert!(dot.edges.insert(edge), "{edge:?} twice");
                    dot.causes.insert(edge, cause.clone());
                }
            }
            ast::Stmt::Attribute(attribute) => {
                let label = find(&attribute.list, "label");
                match (cluster, label) {
                    (Some(cluster), Some(label)) => dot.clusters[cluster].0 = label,
                    (None, Some(label)) => dot.label = label,
                    (_, None) => {}
                }
            }
            ast::Stmt::SubGraph(inner) => {
                assert!(inner.name.starts_with("cluster_"), "{}", inner.name);
                dot.clusters.push((String::new(), BTreeSet::new()));
                statements(inner, Some(dot.clusters.len() - 1), dot);
            }
        }
    }
}

/// Returns each instance as the replica with the latest phase knows it, preferably its leader.
fn known(view: &View) -> BTreeMap<InstanceId, &InstanceView> {
    let latest = view.replicas.iter().filter(|replica| replica.is_in(view.epoch_number()));
    let all = latest.flat_map(|replica| replica.instances.iter().map(|(id, _)| id));
    let ids: BTreeSet<InstanceId> = all.collect();
    let best = |id: InstanceId| {
        let phase = view.instance(id).into_iter().flatten().map(|own| own.phase).max();
        let leader = view.instance(id)[id.replica.index()].filter(|own| Some(own.phase) == phase);
        let mut all = view.instance(id).into_iter().flatten();
        leader
            .or_else(|| all.find(|own| Some(own.phase) == phase))
            .expect("at least one replica knows it")
    };
    ids.into_iter().map(|id| (id, best(id))).collect()
}

/// Returns the dependencies between all known instances.
fn dependencies(view: &View) -> Edges {
    let known = known(view);
    let mut edges = Edges::new();
    for (id, own) in &known {
        for (other, theirs) in &known {
            let depends = own.attributes.deps.contains(*other);
            if id != other && depends && own.payload.interferes_with(&theirs.payload) {
                edges.insert((*id, *other));
            }
        }
        let is_truncated =
            |last: InstanceId| view.replicas.iter().any(|own| own.truncated.contains(last));
        let unknown = own.attributes.deps.iter();
        let unknown = unknown.filter(|last| !known.contains_key(last) && !is_truncated(*last));
        edges.extend(unknown.map(|last| (*id, last)));
    }
    edges
}

fn components(edges: &Edges) -> BTreeSet<BTreeSet<InstanceId>> {
    let graph: DiGraphMap<_, ()> = edges.iter().map(|(from, to)| (key(*from), key(*to))).collect();
    let several = tarjan_scc(&graph).into_iter().filter(|members| members.len() > 1);
    let components =
        several.map(|members| members.into_iter().map(|(row, slot)| instance(row, slot)).collect());
    components.collect()
}

/// Returns the shown members of each component that has several, with the number of all. A cycle may
/// lead through truncated instances, so an executed component is the one that a replica has reported.
pub fn parts(
    view: &View,
    is_shown: impl Fn(InstanceId) -> bool,
) -> BTreeMap<BTreeSet<InstanceId>, usize> {
    let known = known(view);
    let reported = known.keys().filter_map(|id| {
        view.instance(*id).into_iter().flatten().find_map(|it| it.component.clone())
    });
    let reported: BTreeSet<BTreeSet<_>> = reported.map(|it| it.iter().copied().collect()).collect();
    let is_open = |members: &BTreeSet<_>| reported.iter().all(|it| it.is_disjoint(members));
    let open = components(&dependencies(view)).into_iter().filter(is_open).collect();
    let part = |all: &BTreeSet<InstanceId>| {
        let shown: BTreeSet<_> = all.iter().copied().filter(|id| is_shown(*id)).collect();
        (all.len() > 1 && !shown.is_empty()).then_some((shown, all.len()))
    };
    reported.union(&open).filter_map(part).collect()
}

fn key(id: InstanceId) -> (u8, u64) {
    (id.replica.0, id.slot)
}

fn instance(row: u8, slot: u64) -> InstanceId {
    InstanceId::new(epaxos_protocol::terms::id::ReplicaId(row), slot)
}

/// Returns the size of the largest component.
pub fn largest_component(view: &View) -> usize {
    components(&dependencies(view)).iter().map(BTreeSet::len).max().unwrap_or(0)
}

/// Returns the transitive closure.
fn closure(edges: &Edges) -> Edges {
    let mut successors: BTreeMap<InstanceId, Vec<InstanceId>> = BTreeMap::new();
    for (from, to) in edges {
        successors.entry(*from).or_default().push(*to);
    }
    let mut closure = Edges::new();
    for from in successors.keys() {
        let mut queue = vec![*from];
        while let Some(id) = queue.pop() {
            for to in successors.get(&id).into_iter().flatten() {
                if closure.insert((*from, *to)) {
                    queue.push(*to);
                }
            }
        }
    }
    closure
}

/// Checks that the graph and the picture match the view.
pub fn check(name: &str, view: &View) {
    let dot = read(name, &export(Format::Dot, view));
    let all = dependencies(view);
    let known = known(view);
    let is_shown = |(from, to): &&(InstanceId, InstanceId)| {
        dot.labels.contains_key(from) && dot.labels.contains_key(to)
    };
    let expected: Edges = all.iter().filter(is_shown).copied().collect();
    assert_eq!(dot.edges, expected, "{name}");
    assert_eq!(known.len() <= 500, !dot.label.contains("left out"), "{name}");
    if known.len() <= 500 {
        assert_eq!(dot.edges, all, "{name}");
        assert!(known.keys().all(|id| dot.labels.contains_key(id)), "{name}");
    }
    for (id, label) in &dot.labels {
        assert!(label.starts_with(&id.to_string()), "{name}: {label}");
        if let Some(own) = known.get(id) {
            let expected = format!("seq={}, {}", own.attributes.seq, own.phase);
            assert!(
                label.contains(&expected),
                "{name}: \"{label}\" does not contain \"{expected}\""
            );
            let path = own.path.is_none_or(|path| label.contains(&format!("{path} path")));
            assert!(path, "{name}: {label}");
        }
    }
    for ((from, to), cause) in &dot.causes {
        assert_eq!(cause.is_empty(), !known.contains_key(to), "{name}: {from} -> {to}");
    }
    let clusters = dot.clusters.iter().map(|(_, members)| members.clone()).collect();
    let true_parts = parts(view, |id| dot.labels.contains_key(&id));
    assert_eq!(true_parts.keys().cloned().collect::<BTreeSet<_>>(), clusters, "{name}");
    for (label, members) in &dot.clusters {
        let (size, shown) = (true_parts[members], members.len());
        assert!(label.contains(&format!("component of {size}")), "{name}: {label}");
        assert_eq!(label.contains(&format!(", {shown} shown")), shown < size, "{name}: {label}");
    }
    check_picture(name, view, &dot);
}

#[test]
fn a_picture_counts_the_members_that_it_leaves_out() {
    let view = super::runs::after(5, &["burst 80 conflict=100", "settle"]);
    check("large component", &view);
    assert!(export(Format::Svg, &view).contains("is in a component of 80, 60 shown"));
}

#[test]
fn the_start_of_an_epoch_is_no_truncation() {
    let view = super::runs::after(5, &super::runs::ACROSS_EPOCHS);
    for format in [Format::Dot, Format::Svg] {
        let text = export(format, &view);
        assert!(text.contains("epoch 1 began after the cut {R4.0}, in the slots {R0.0 R1.0 R2.0}"));
        assert!(!text.contains("truncated"), "{text}");
    }
}

#[test]
fn an_edge_names_its_cause() {
    let mut cluster = SimulatedCluster::new(ClusterConfig::new(3));
    let lines = ["put y 1", "txn if x absent then put x 1 else put y 2", "list a", "settle"];
    super::runs::run(&mut cluster, &lines);
    let dot = read("causes", &export(Format::Dot, cluster.view()));
    assert_eq!(dot.causes.values().collect::<Vec<_>>(), ["y", "(list)", "(list)"]);
    let text = export(Format::Svg, cluster.view());
    let picture = roxmltree::Document::parse(&text).expect("a picture");
    let causes = picture.descendants().filter(|node| node.attribute("class") == Some("cause"));
    assert_eq!(causes.filter_map(|node| node.text()).collect::<Vec<_>>(), ["y", "(list)"]);
    assert!(export(Format::Html, cluster.view()).contains(r#""(list)""#));
}

fn check_picture(name: &str, view: &View, dot: &Dot) {
    let text = export(Format::Svg, view);
    let picture =
        roxmltree::Document::parse(&text).unwrap_or_else(|error| panic!("{name}: {error}"));
    let with = |class: &'static str| {
        picture.descendants().filter(move |node| node.attribute("class") == Some(class))
    };
    let groups = picture.descendants().filter(|node| node.has_tag_name("g"));
    let boxes: BTreeMap<InstanceId, _> =
        groups.filter_map(|group| Some((id(group.attribute("id")?), group))).collect();
    let is_complete = dot.labels.len() <= 60;
    if is_complete {
        assert!(boxes.keys().eq(dot.labels.keys()), "{name}");
    }
    assert_eq!(with("node").count(), boxes.len(), "{name}");
    let mut edges = Edges::new();
    for edge in with("edge") {
        let title = edge.children().find_map(|child| child.text()).expect("a title");
        let (from, to) = title.split_once(" depends on ").expect("two ends");
        edges.insert((id(from), id(to)));
        assert!(edge.attribute("d").expect("a path").starts_with('M'), "{name}");
    }
    let expected_edges: Edges = dot
        .edges
        .iter()
        .filter(|(from, to)| boxes.contains_key(from) && boxes.contains_key(to))
        .copied()
        .collect();
    assert!(edges.is_subset(&expected_edges), "{name}: an edge without a dependency");
    assert_eq!(closure(&edges), closure(&expected_edges), "{name}: the transitive closure differs");
    assert!(text.contains("marker-end: url(#arrow)") && text.contains(r#"<marker id="arrow""#));
    check_positions(name, &picture);
    let frames =
        with("component").map(|frame| frame.children().filter(|it| it.has_tag_name("rect")));
    let count: usize = frames.map(Iterator::count).sum();
    let parts = parts(view, |id| boxes.contains_key(&id));
    assert_eq!(count, parts.keys().map(BTreeSet::len).sum::<usize>(), "{name}: frames");
    for (members, size) in parts.iter().filter(|(members, size)| members.len() < **size) {
        let note = format!("component of {size}, {} shown", members.len());
        assert!(with("about").any(|it| it.text().is_some_and(|it| it.ends_with(&note))), "{name}");
    }
}

/// Checks that no box overlaps another one or the border of the picture.
fn check_positions(name: &str, picture: &roxmltree::Document) {
    let number = |node: &roxmltree::Node, name: &str| -> usize {
        node.attribute(name).and_then(|text| text.parse().ok()).expect("a number")
    };
    let root = picture.root_element();
    let (width, height) = (number(&root, "width"), number(&root, "height"));
    let boxes = picture.descendants().filter(|node| node.attribute("class") == Some("node"));
    let bounds = |node: roxmltree::Node| {
        let (x, y) = (number(&node, "x"), number(&node, "y"));
        (x, y, x + number(&node, "width"), y + number(&node, "height"))
    };
    let all_bounds: Vec<_> = boxes.map(bounds).collect();
    for (index, own) in all_bounds.iter().enumerate() {
        assert!(own.2 <= width && own.3 <= height, "{name}: a box exceeds the picture");
        for other in &all_bounds[..index] {
            let apart =
                own.0 >= other.2 || other.0 >= own.2 || own.1 >= other.3 || other.1 >= own.3;
            assert!(apart, "{name}: two boxes overlap");
        }
    }
}

#[test]
fn the_two_arrows_of_a_cycle_lie_apart() {
    let cluster = ScriptedCluster::conflict();
    let picture = export(Format::Svg, cluster.view());
    let paths = picture.split(r#"<path class="edge" d="M"#).skip(1);
    let columns: Vec<usize> =
        paths.map(|path| path.split(' ').next().unwrap().parse().unwrap()).collect();
    assert!(matches!(columns[..], [one, other] if one.abs_diff(other) > 20), "{columns:?}");
}
