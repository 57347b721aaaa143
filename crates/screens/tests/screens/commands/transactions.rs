//! Transactions, lists and watches at the prompt and in the panes.

use crate::SIZES;
use crate::graph::views::open;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

fn enter(user: &mut User, line: &str) -> String {
    user.type_in(line);
    user.press("Enter");
    user.text()
}

#[test]
fn the_graph_names_the_cause_of_each_edge_of_the_selection() {
    for (size, _) in SIZES {
        let lines = ["put y 1", "txn if x absent then put x 1 else put y 2 @R1", "list a @R2"];
        let mut user = open(ScriptedCluster::after(&lines.map(|it| [it, "settle"]).concat()), size);
        user.press("g j");
        let text = user.text();
        assert!(text.contains("R1.0 → R0.0: y  ← R2.0: (list)"), "{text}");
    }
}

#[test]
fn a_long_page_opens_a_window() {
    let mut user = User::with(ScriptedCluster::after(&["burst 10", "settle"]), (120, 40));
    user.press(":");
    assert!(enter(&mut user, "list k limit 2").contains("list k limit 2 = {k0=0 k1=1 ...}"));
    let text = enter(&mut user, "list k limit 9");
    assert!(text.contains("k8 = 8") && text.contains("the list continues after k8"), "{text}");
}

#[test]
fn a_watch_shows_changes_beside_the_answer() {
    let mut user = User::new((120, 40));
    user.press(":");
    assert!(enter(&mut user, "watch jobs/ @R1").contains("watch R1: jobs/ has {}"));
    let text = enter(&mut user, "cas --absent jobs/1 a");
    assert!(text.contains("= succeeded; watch R1: put jobs/1 a (R0.0)"), "{text}");
    assert!(!enter(&mut user, "cas --absent jobs/1 b").contains("watch R1"));
    assert!(enter(&mut user, "watch").contains("watch R1: put jobs/1 a (R0.0)"));
    user.press("Esc");
    assert!(user.app.context().view().replicas.iter().all(|it| it.store.len() == 1));
}
