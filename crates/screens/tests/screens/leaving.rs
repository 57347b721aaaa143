//! The question before the monitor ends.

use epaxos_screens::context::ShownCluster;

use crate::LARGE;
use crate::user::User;

#[test]
fn quitting_asks_only_if_a_bookmark_would_be_lost() {
    for (cluster, asks) in [(ShownCluster::Own, false), (ShownCluster::Attached, true)] {
        let mut user = User::conflict(LARGE);
        user.app.context.settings.saves_runs = true;
        user.app.context.settings.cluster = cluster;
        user.press("i");
        user.type_in("bookmark here");
        user.press("Enter Esc q");
        assert_eq!(user.text().contains("are not saved"), asks, "{}", user.text());
    }
}
