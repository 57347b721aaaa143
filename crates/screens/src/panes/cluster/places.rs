//! The places of the replicas in the picture: on a ring, or by the distances of their sites.

use std::f64::consts::TAU;

use epaxos_observe::network::topology::Topology;
use epaxos_protocol::terms::id::ReplicaId;

/// A point, as its distances from the left and from the top.
pub(super) type Point = [f64; 2];

/// Returns the point that lies this share of the way from one point to another.
pub(super) fn between(from: Point, to: Point, share: f64) -> Point {
    [0, 1].map(|axis| from[axis] + (to[axis] - from[axis]) * share)
}

/// Returns a point in the unit square for each replica.
pub(super) fn of(replicas: usize, topology: Option<&Topology>) -> Vec<Point> {
    let angle =
        |id: ReplicaId| TAU * f64::from(id.0) / f64::from(ReplicaId::from_index(replicas).0);
    let mut points: Vec<Point> =
        ReplicaId::all(replicas).map(|id| [angle(id).sin(), -angle(id).cos()]).collect();
    if let Some(topology) = topology {
        approach(&mut points, topology);
    }
    for axis in [0, 1] {
        let values = points.iter().map(|point| point[axis]);
        let (least, most) = values.fold((f64::MAX, f64::MIN), |(a, b), it| (a.min(it), b.max(it)));
        for point in &mut points {
            point[axis] = (point[axis] - least) / (most - least).max(f64::EPSILON);
        }
    }
    points
}

/// Moves the points until their distances resemble the round trips. In turn, each point moves to the
/// mean of the places where the others want it (stress majorization).
fn approach(points: &mut [Point], topology: &Topology) {
    let all = ReplicaId::all(points.len());
    let time = |from, to| topology.round_trip(from, to).as_secs_f64();
    let times = all.clone().flat_map(|from| all.clone().map(move |to| time(from, to)));
    let longest = times.fold(f64::EPSILON, f64::max);
    for moved in (0..ROUNDS).flat_map(|_| all.clone()) {
        let here = points[moved.index()];
        let (mut mean, mut count) = (here, 0.0);
        for other in all.clone().filter(|other| *other != moved) {
            let there = points[other.index()];
            let distance = (here[0] - there[0]).hypot(here[1] - there[1]).max(f64::EPSILON);
            let wanted = NEAREST + time(moved, other) / longest;
            count += 1.0;
            mean = between(mean, between(there, here, wanted / distance), 1.0 / count);
        }
        points[moved.index()] = mean;
    }
}

const ROUNDS: usize = 100;

/// The distance of two replicas at one site, relative to the longest round trip. It leaves room for
/// their names.
const NEAREST: f64 = 0.5;
