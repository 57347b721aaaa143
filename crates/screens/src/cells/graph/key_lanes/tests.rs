//! Reads the painted lanes of random runs as a person would, and compares them with the true graph.

use std::collections::{BTreeMap, BTreeSet};

use fastrand::Rng;

use crate::cells::graph::key_lanes::KeyLanes;
use crate::cells::graph::order::InstanceOrder;
use crate::cells::graph::paint::as_text;
use crate::cells::theme::Theme;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::view::View;
use epaxos_observe::view::edges::depends;
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

const AT: ReplicaId = ReplicaId(0);

type Edges = BTreeSet<(InstanceId, InstanceId)>;

/// A word of a lane, and its columns.
struct Label {
    id: InstanceId,
    start: usize,
    end: usize,
}

/// What a picture claims.
#[derive(Default)]
struct Reading {
    shown: BTreeSet<InstanceId>,
    /// For each arrow: one of the first instances depends on one of the second.
    arrows: Vec<(Vec<InstanceId>, Vec<InstanceId>)>,
    cycles: Vec<Vec<InstanceId>>,
    /// The instances in braces.
    apart: Vec<Vec<InstanceId>>,
    arcs: usize,
}

fn labels(row: &[char]) -> Vec<Label> {
    let starts = (0..row.len()).filter(|at| row[*at] == 'R');
    let label = |start: usize| {
        let rest =
            row[start + 1..].iter().take_while(|sign| sign.is_ascii_digit() || **sign == '.');
        let end = start + 1 + rest.count();
        Label { id: row[start..end].iter().collect::<String>().parse().unwrap(), start, end }
    };
    starts.map(label).collect()
}

impl Reading {
    fn of(lines: &[String]) -> Self {
        let rows: Vec<Vec<char>> = lines.iter().map(|line| line.chars().collect()).collect();
        let mut reading = Self::default();
        for (y, row) in rows.iter().enumerate() {
            reading.read_lane(row);
            if let Some(below) = rows.get(y + 1) {
                reading.read_arcs(row, &labels(below));
            }
        }
        reading
    }

    fn read_lane(&mut self, row: &[char]) {
        // Each group with its opening bracket, and with whether an arrow leads from it to the left.
        let mut groups: Vec<(Option<char>, Vec<InstanceId>, bool)> = Vec::new();
        let mut is_open = false;
        let mut from = 0;
        for Label { id, start, end } in labels(row) {
            self.shown.insert(id);
            let gap = &row[std::mem::replace(&mut from, end)..start];
            is_open &= !gap.iter().any(|sign| "]}".contains(*sign));
            if is_open {
                let members = &mut groups.last_mut().unwrap().1;
                let before = *members.last().unwrap();
                self.arrows.extend(gap.contains(&'◄').then(|| (vec![id], vec![before])));
                self.arrows.extend(gap.contains(&'►').then(|| (vec![before], vec![id])));
                members.push(id);
            } else {
                assert!(!gap.contains(&'►'));
                let bracket = gap.last().copied().filter(|sign| "[{".contains(*sign));
                is_open = bracket.is_some();
                groups.push((bracket, vec![id], gap.contains(&'◄')));
            }
        }
        let units = |(bracket, members, _): &(Option<char>, Vec<InstanceId>, bool)| {
            let size = if *bracket == Some('[') { members.len() } else { 1 };
            members.chunks(size).map(<[_]>::to_vec).collect::<Vec<_>>()
        };
        for pair in groups.windows(2).filter(|pair| pair[1].2) {
            for sources in units(&pair[1]) {
                self.arrows
                    .extend(units(&pair[0]).into_iter().map(|targets| (sources.clone(), targets)));
            }
        }
        for (bracket, members, _) in groups {
            match bracket {
                Some('[') => self.cycles.push(members),
                Some(_) => self.apart.push(members),
                None => {}
            }
        }
    }

    fn read_arcs(&mut self, row: &[char], below: &[Label]) {
        let ends: Vec<usize> = (0..row.len()).filter(|at| "╭╮▼".contains(row[*at])).collect();
        for arc in ends.chunks(2) {
            let touched =
                |x: usize| below.iter().find(|label| (label.start..label.end).contains(&x));
            let mut ends = [arc[0], arc[1]].map(|x| vec![touched(x).expect("a loose end").id]);
            if row[arc[0]] == '▼' {
                ends.reverse();
            }
            self.arrows.push(ends.into());
            self.arcs += 1;
        }
    }
}

fn has_path(edges: &Edges, from: InstanceId, to: InstanceId) -> bool {
    let mut reached = BTreeSet::from([from]);
    let mut open = vec![from];
    while let Some(next) = open.pop() {
        let own =
            edges.range((next, InstanceId::new(AT, 0))..).take_while(|(source, _)| *source == next);
        open.extend(own.map(|(_, target)| *target).filter(|target| reached.insert(*target)));
    }
    reached.contains(&to)
}

fn picture(view: &View, size: (u16, u16)) -> (KeyLanes, Vec<String>) {
    let lanes = KeyLanes::new(&InstanceOrder::new(view, Some(AT), AT, None), size, &[]);
    let rows = as_text(size, false, |buffer, area| lanes.paint(buffer, area, Theme::Mono, None));
    (lanes, rows)
}

/// Compares a picture with the graph, and counts the kinds of its signs.
fn check(view: &View, size: (u16, u16), seen: &mut BTreeMap<&str, usize>) {
    let (lanes, rows) = picture(view, size);
    let text = rows.join("\n");
    let reading = Reading::of(&rows);
    let is_edge = |from: &InstanceId, to: &InstanceId| depends(view, AT, *from, *to);
    let known = view.replica(AT).instances.iter().map(|(id, _)| id);
    let all: BTreeSet<_> = known.chain(reading.shown.iter().copied()).collect();
    let pairs = all.iter().flat_map(|from| all.iter().map(move |to| (*from, *to)));
    let graph: Edges = pairs.filter(|(from, to)| is_edge(from, to)).collect();

    let mut claimed = Edges::new();
    for (sources, targets) in &reading.arrows {
        let exists = sources.iter().any(|from| targets.iter().any(|to| is_edge(from, to)));
        assert!(exists, "false edge from {sources:?} to {targets:?}\n{text}");
        claimed.insert((sources[0], targets[0]));
    }
    for pair in reading.cycles.iter().flat_map(|members| members.windows(2)) {
        for (from, to) in [(pair[0], pair[1]), (pair[1], pair[0])] {
            assert!(has_path(&graph, from, to), "false cycle of {from} and {to}\n{text}");
            claimed.insert((from, to));
        }
    }
    for members in &reading.apart {
        let has_edge = members.iter().any(|from| members.iter().any(|to| is_edge(from, to)));
        assert!(!has_edge, "an edge among {members:?}\n{text}");
    }
    let inside = graph
        .iter()
        .filter(|(from, to)| reading.shown.contains(from) && reading.shown.contains(to));
    let missing = inside.filter(|(from, to)| !has_path(&claimed, *from, *to)).count();
    assert_eq!(lanes.undrawn, missing, "\n{text}");
    let executed = reading.shown.iter().filter(|id| view.replica(AT).has_executed(**id)).count();
    assert_eq!(lanes.earlier + executed as u64, view.replica(AT).executed_total(), "\n{text}");
    let hidden = view.replica(AT).open.iter().filter(|id| !reading.shown.contains(id)).count();
    assert!(lanes.waiting >= hidden as u64, "\n{text}");

    let counts = [reading.cycles.len(), reading.apart.len(), reading.arcs, missing];
    for (kind, count) in ["cycles", "braces", "arcs", "undrawn"].into_iter().zip(counts) {
        *seen.entry(kind).or_default() += count;
    }
}

fn random_operation(random: &mut Rng, keys: &[&str], is_mixed: bool) -> Operation {
    let [key, other] = [0; 2].map(|_| keys[random.usize(..keys.len())]);
    let line = match random.u8(..20) {
        0..7 => format!("get {key}"),
        7..10 if is_mixed => format!("txn if {other} = 1 then put {key} 2"),
        10 if is_mixed => "list a".to_owned(),
        _ => format!("put {key} 1"),
    };
    Operation::from_words(&line.split(' ').collect::<Vec<_>>()).unwrap()
}

fn paused(replicas: usize) -> SimulatedCluster {
    let mut cluster = SimulatedCluster::new(ClusterConfig::new(replicas));
    cluster.set_conditions(NetworkConditions { paused: true, ..Default::default() }).unwrap();
    cluster
}

/// Delivers random messages until at most so many are left.
fn deliver(cluster: &mut SimulatedCluster, random: &mut Rng, left: usize) {
    loop {
        let ids: Vec<_> = cluster.in_flight().iter().map(|flight| flight.envelope.id).collect();
        if ids.len() <= left {
            return;
        }
        cluster.deliver(ids[random.usize(..ids.len())]).unwrap();
    }
}

#[test]
fn no_edge_is_false_and_each_omitted_one_is_implied_or_counted() {
    let mut seen = BTreeMap::new();
    for seed in 0..24 {
        let mut random = Rng::with_seed(seed);
        let replicas = [3, 5][random.usize(..2)];
        let keys = &["x", "x", "a", "b", "long-key", "c"][..random.usize(1..=6)];
        let is_mixed = seed % 2 == 1;
        let overlap = [0, 4, 8, 20][random.usize(..4)];
        let mut cluster = paused(replicas);
        for round in 1..=36 {
            let batch = if is_mixed && random.u8(..5) == 0 { 3 } else { 1 };
            let operations = (0..batch).map(|_| random_operation(&mut random, keys, is_mixed));
            let operations = operations.collect();
            cluster.propose(ReplicaId::from_index(random.usize(..replicas)), operations).unwrap();
            deliver(&mut cluster, &mut random, overlap);
            if round % 9 == 0 {
                check(cluster.view(), (random.u16(20..200), random.u16(1..30)), &mut seen);
            }
        }
    }
    assert!(seen.values().all(|count| *count >= 10), "{seen:?}");
}

#[test]
fn a_cycle_has_two_arrows_and_reads_share_one() {
    let mut cluster = paused(5);
    let rounds: [&[(u8, &str)]; 4] = [
        &[(0, "put x 1"), (3, "put y 1")],
        &[(0, "get x"), (1, "get x")],
        &[(4, "put x 2"), (0, "put x 3")],
        &[(0, "put x 4")],
    ];
    for proposals in rounds {
        let oldest =
            |cluster: &SimulatedCluster| Some(cluster.in_flight().iter().next()?.envelope.id);
        while let Some(id) = oldest(&cluster) {
            cluster.deliver(id).unwrap();
        }
        for (leader, line) in proposals {
            let operation = Operation::from_words(&line.split(' ').collect::<Vec<_>>()).unwrap();
            cluster.propose(ReplicaId(*leader), vec![operation]).unwrap();
        }
    }
    let expected = [
        "                                        ╭───────▼      ┊",
        "x          R0.0◄───{R0.1     R1.0}◄──[R0.2◄────R4.0]◄────R0.3 P",
        "           put x 1  get x    get x    put x 3  put x 2 ┊ put x 4",
        "                                                       ┊",
        "y                                              R3.0    ┊",
        "                                               put y 1 ┊",
    ];
    assert_eq!(picture(cluster.view(), (74, 6)).1, expected);
}

#[test]
fn every_size_is_safe() {
    let mut cluster = paused(3);
    for (leader, key) in [(0, "x"), (1, "x"), (2, "y"), (0, "x")] {
        cluster.propose(ReplicaId(leader), vec![Operation::put(key, "1")]).unwrap();
        deliver(&mut cluster, &mut Rng::with_seed(1), 2);
    }
    for size in (0..30).flat_map(|columns| (0..4).map(move |rows| (columns, rows))) {
        check(cluster.view(), size, &mut BTreeMap::new());
    }
}
