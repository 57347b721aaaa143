//! Latencies between distant sites follow their closed form. Time is virtual, so they are exact.

use std::time::Duration;

use epaxos_core::script::topology::{NAMES, named};
use epaxos_core::sim::closed_loop::ClosedLoop;
use epaxos_protocol::round_trips::QuorumOrder;
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::time::Time;
use epaxos_server::ClusterOptions;
use epaxos_tui::bench::load::{CallMode, Limit, Load};
use epaxos_tui::bench::pacing::Pace;
use epaxos_tui::bench::wide_area::{SiteResult, WideAreaReport, measure_virtually};
use epaxos_tui::bench::workload::Workload;
use epaxos_tui::tools::simulate::SimulationSearch;

use epaxos_testkit::size::scaled;

fn nearest(name: &str) -> ClusterOptions {
    let topology = named(name).unwrap();
    let options = ClusterOptions::embedded(topology.sites.len());
    ClusterOptions {
        topology: Some(topology.into()),
        quorum_order: QuorumOrder::Nearest,
        ..options
    }
}

/// Measures ten clients per site.
fn sites(options: &ClusterOptions, conflict: f64) -> Vec<SiteResult> {
    let clients = 10 * options.replicas;
    let load = Load {
        clients,
        call: CallMode::Stream,
        pace: Pace::InFlight { max: clients as u64, think: Duration::ZERO },
        bare: false,
        credentials: None,
        workload: Workload { conflict, ..Workload::default() },
        warm_up: Duration::from_secs(1),
        limit: Limit::Time(Duration::from_secs(scaled(20))),
    };
    let stats = measure_virtually(options, &load, |_| false).unwrap().by_replica;
    WideAreaReport::new(options.topology.as_ref().unwrap(), conflict, &stats).sites
}

#[track_caller]
fn assert_median(site: &SiteResult, expected: f64, tolerance: f64) {
    let deviation = (site.commit_p50_ms.unwrap() / expected - 1.0).abs();
    assert!(deviation <= tolerance, "expected {expected}: {site:?}");
}

#[test]
#[ignore = "long"]
fn long_without_conflicts_the_median_is_the_closed_form() {
    for site in NAMES.into_iter().flat_map(|name| sites(&nearest(name), 0.0)) {
        assert_median(&site, site.closed_form_ms, 0.01);
    }
}

#[test]
fn scaled_ring_order_misses_the_published_minima_and_nearest_quorums_reach_them() {
    let ring = ClusterOptions { quorum_order: QuorumOrder::Ring, ..nearest("revisited-5") };
    for (options, expected) in
        [(ring, [64, 98, 129, 221, 137]), (nearest("revisited-5"), [64, 64, 59, 98, 129])]
    {
        for (site, expected) in sites(&options, 0.0).iter().zip(expected) {
            assert_median(site, expected.into(), 0.01);
        }
    }
}

#[test]
fn scaled_conflicts_double_the_median() {
    for site in NAMES.into_iter().flat_map(|name| sites(&nearest(name), 100.0)) {
        assert_median(&site, 2.0 * site.closed_form_ms, 0.1);
    }
}

#[test]
fn scaled_a_single_acceptor_reaches_the_published_medians_of_three_sites() {
    for site in sites(&ClusterOptions { single_acceptor: true, ..nearest("sosp-3") }, 100.0) {
        assert_median(&site, site.published_p50_ms.unwrap(), 0.06);
    }
}

#[test]
#[ignore = "long"]
fn long_few_conflicts_leave_most_commands_on_the_fast_path() {
    for site in sites(&nearest("revisited-5"), 2.0) {
        assert!((0.98..=0.998).contains(&site.fast_share.unwrap()), "{site:?}");
    }
}

/// In ring order, Singapore asks São Paulo, whose reply takes longer than the fixed timeout.
#[test]
fn no_timer_fires_before_a_reply_can_arrive() {
    let timeouts = |quorum_order, adaptive_timeouts| {
        let options =
            ClusterOptions { quorum_order, adaptive_timeouts, ..nearest("fantoch-aws-5") };
        let config = options.config(vec![String::new(); 5]).unwrap();
        let mut cluster =
            ClosedLoop::new(&config, options.network_conditions(), 10, Duration::ZERO);
        let mut operation = |client: usize| Operation::put(&(client % 3).to_string(), "1");
        cluster.run_until(Time(20_000_000), &mut operation, &mut |_, _| ());
        cluster.timeouts
    };
    assert!(timeouts(QuorumOrder::Ring, false) > 0);
    assert_eq!([timeouts(QuorumOrder::Ring, true), timeouts(QuorumOrder::Nearest, false)], [0, 0]);
}

#[test]
#[ignore = "long"]
fn long_random_runs_between_distant_sites_are_correct() {
    let topology = named("fantoch-aws-5").map(Into::into);
    let search = SimulationSearch { topology, ..SimulationSearch::new(0..1000, Some(5)) };
    assert_eq!(search.run(|_| ()).failure.map(|failure| failure.script()), None);
    search.recording(7).expect("a script reproduces the run");
}
