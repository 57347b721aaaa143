//! The list of clients.

use epaxos_screens::app::screen_event::ScreenEvent;

use crate::SIZES;
use crate::scripted_cluster::ScriptedCluster;
use crate::user::User;

#[test]
fn the_clients_pane_shows_requests_without_an_answer() {
    for (size, _) in SIZES {
        let cluster =
            ScriptedCluster::after(&["put x 1", "settle", "pause", "put x 2 @R1", "crash R1"]);
        let mut user = User::with(cluster, size);
        user.press("5");
        let row = |user: &User| {
            let text = user.text();
            let line = text.lines().find(|line| line.contains("script")).map(str::to_owned);
            let words = line.expect("a client").replace(['│', '►'], " ");
            words.split_whitespace().take(6).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(
            row(&user),
            "script R1 0 1 0 1",
            "client, replica, waiting, answered, repeated, failed"
        );
        user.cluster.run(&["restart R1", "put x 3 @R2"]);
        let reports = user.cluster.take_reports();
        user.send(ScreenEvent::Reports(reports));
        assert_eq!(row(&user), "script R2 1 1 0 1");
    }
}
