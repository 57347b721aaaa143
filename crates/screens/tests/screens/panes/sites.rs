//! A topology on the screens.

use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_protocol::round_trips::QuorumOrder;

use crate::{SIZES, SMALL};
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

/// A low terminal has them behind the dashboard.
fn show_sites(user: &mut User) {
    user.press("4");
    if user.app.area().height == SMALL.1 {
        assert!(user.text().contains("Tab sites"), "{}", user.text());
        user.press("Tab");
    }
}

#[test]
fn the_screens_show_sites_latencies_and_the_scale_of_time() {
    for (size, _) in SIZES {
        let cluster = ScriptedCluster::after(&["topology revisited-5", "put x 1 @R1", "settle"]);
        let mut user = User::with(cluster, size);
        show_sites(&mut user);
        // In ring order, California waits for Japan, although Virginia is nearer.
        let row = "R1 CA      98    64     -   128     98    64    -   26   98  137";
        assert!(user.find(row).is_some(), "{}", user.text());

        user.press("2 Tab Tab Tab");
        let text = user.text();
        let (_, scale) = text.split_once("To scale").expect(&text);
        let column = |site: &str, letter| {
            let (_, lane) = scale.split_once(site).expect(&text);
            lane.chars().position(|c| c == letter).expect(&text)
        };
        let (start, commit) = (column("R1 CA", 'P'), column("R1 CA", 'X'));
        assert!(commit > start + 20, "{text}");
        assert_eq!(column("R3 JP", 'P'), start.midpoint(commit), "{text}");
    }
}

#[test]
fn a_median_above_the_best_has_a_reason() {
    let screen = |order, lines: &[&str], size| {
        let mut config = ClusterConfig::new(5);
        (config.options.quorum_order, config.options.adaptive_timeouts) = (order, true);
        let mut cluster = ScriptedCluster::with_config(config);
        cluster.run(&[&["topology revisited-5"], lines, &["settle"]].concat());
        let mut user = User::with(cluster, size);
        show_sites(&mut user);
        user.text()
    };
    for (size, _) in SIZES {
        // Only the first instance of each leader goes to all peers.
        let first = screen(QuorumOrder::Nearest, &["burst 20"], size);
        assert!(first.contains("in ring order until they have measured their peers"), "{first}");
        assert!(first.contains("  3 of 4 "), "{first}");
        let later = screen(QuorumOrder::Nearest, &["burst 20", "settle", "burst 40"], size);
        assert!(!later.contains("above best") && later.contains("  3 of 12 "), "{later}");
        let ring = screen(QuorumOrder::Ring, &["burst 20"], size);
        assert!(ring.contains("try --quorum nearest"), "{ring}");
        let delayed = screen(QuorumOrder::Nearest, &["delay 50ms", "put x 1"], size);
        assert!(delayed.contains("faults add to the distances"), "{delayed}");
    }
}
