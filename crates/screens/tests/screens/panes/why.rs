//! Why-questions: answers, their clauses, and the links of the clauses.

use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_screens::command::ids::PaneId;
use epaxos_screens::command::ids::Screen;
use epaxos_screens::panes::space_time::SpaceTimePane;
use epaxos_screens::widgets::overlay::Overlay;

use crate::graph::views;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

const LARGE: (u16, u16) = (120, 40);

#[test]
fn the_answer_opens_over_the_overview_and_esc_closes_it() {
    let mut user = User::conflict(LARGE);
    user.press("Tab Tab");
    let before = user.text();
    user.press("w");
    assert!(matches!(user.app.window(), Some(Overlay::Why)));
    assert!(user.text().contains("Why did R"), "{}", user.text());
    user.press("Esc");
    assert_eq!(user.text(), before);
}

#[test]
fn every_clause_leads_to_its_target_or_reports_that_it_has_no_link() {
    for (cluster, size) in [(ScriptedCluster::conflict(), LARGE), (views::blocked(), (80, 24))] {
        let mut user = views::open(cluster, size);
        user.press("w");
        assert_eq!(user.focused(), PaneId::Why);
        let (_, questions, _) = user.app.context().answer().expect("an answer");
        assert!(questions > 2);
        let mut links = 0;
        for question in 0..questions {
            let clauses = user.app.context().answer().expect("an answer").2.clauses;
            for (index, clause) in clauses.iter().enumerate() {
                let mut other = views::open(
                    if size == LARGE { ScriptedCluster::conflict() } else { views::blocked() },
                    size,
                );
                other.press("w");
                (0..question).for_each(|_| other.press("l"));
                (0..index).for_each(|_| other.press("j"));
                other.press("Enter");
                let text = other.text();
                let reports = text.contains("this clause has no link");
                assert_eq!(reports, clause.link.is_none(), "{clause:?}\n{text}");
                links += usize::from(clause.link.is_some());
            }
            user.press("l");
        }
        assert!(links > 4, "only {links} clauses have links");
    }
}

#[test]
fn a_clause_leads_to_the_event_that_proves_it() {
    let mut user = views::open(ScriptedCluster::conflict(), LARGE);
    user.press("/");
    user.type_in("key:x");
    user.press("Enter g w j");
    let answer = user.app.context().answer().expect("an answer").2;
    let link = answer.clauses[1].link.expect("a proof");
    let epaxos_analysis::explain::answer::ClauseLink::Entry(entry) = link else {
        panic!("{link:?}")
    };
    let selected = user.app.context().selection.instance;
    user.press("Enter");
    assert_eq!(user.shown(), Screen::SpaceTime);
    assert_eq!(
        user.panes().of::<SpaceTimePane>().cursor.steps.selected_step(user.view()).unwrap().id,
        entry
    );
    user.press("Esc");
    assert_eq!((user.shown(), user.focused()), (Screen::Graph, PaneId::Why));
    assert_eq!(
        (user.app.context().selection.instance, user.app.context().selection.observer),
        (selected, None)
    );
}

#[test]
fn a_typed_question_is_answered_and_an_invalid_one_is_rejected() {
    let mut user = User::conflict(LARGE);
    user.press(":");
    user.type_in("why R0.0 before=R4.0");
    user.press("Enter");
    assert!(user.text().contains("Why is R0.0"), "{:?} {}", user.app.prompt().error(), user.text());
    user.press("Esc :");
    user.type_in("why R0.0 medium");
    user.press("Enter");
    assert!(user.app.prompt().error().is_some());
    user.press("C-u");
    user.type_in("why R9.0");
    user.press("Enter");
    let message = user.app.prompt().error().map(|error| error.message.clone());
    assert!(message.is_some_and(|sentence| sentence.contains("R9")), "{}", user.text());
}

#[test]
fn a_message_in_flight_is_explained() {
    let mut user = User::with(ScriptedCluster::held(), LARGE);
    user.press("2 j w");
    assert!(user.text().contains("held"), "{}", user.text());
}

/// All descriptions of an instance use the local state of one replica. If the command leader lags,
/// this is the first of the best informed replicas.
#[test]
fn every_description_of_an_instance_uses_the_same_replica() {
    let half_way = ["pause", "put y 1 @R0", "step 2", "crash R0", "run", "sleep 20s", "settle"];
    let mut user = User::with(ScriptedCluster::after(&half_way), LARGE);
    let id = InstanceId::new(ReplicaId(0), 0);
    assert_eq!(user.app.context().selection.instance, Some(id));
    let best = user.view().best_informed(id);
    assert_eq!(best, Some(ReplicaId(1)));
    assert_eq!(user.app.context().derived.neighbourhood.observer(), best);
    let short = epaxos_screens::widgets::draw::reason::in_short(user.app.context());
    assert!(short.as_ref().is_some_and(|short| short.contains(" at R1: ")), "{short:?}");
    user.press("w");
    let answer = user.app.context().answer().expect("an answer").2;
    println!("{answer:?}");
    assert!(answer.paragraph().contains("R1"), "{answer:?}");
}

/// Returns the answer to a question after these commands.
fn answer(lines: &[&str], question: &str) -> String {
    let mut cluster = ScriptedCluster::after(lines);
    cluster.settles = false;
    let mut user = User::with(cluster, (300, 60));
    // On the overview, a pane may have the answer in place of a window.
    user.press("5 i");
    user.type_in(question);
    user.press("Enter");
    // The window breaks its sentences.
    let screen = user.text();
    let rows = screen.lines().skip_while(|row| !row.starts_with("┌ Why"));
    rows.filter_map(|row| row.split('│').nth(1)).map(str::trim).collect::<Vec<_>>().join(" ")
}

#[test]
fn replicas_that_hold_a_proposal_are_named_with_their_lost_replies() {
    let lost = ["pause", "put x 1", "deliver kind=PreAccept", "drop kind=PreAcceptReply"];
    for then in [&[][..], &["wake R0"], &["crash R0"], &["partition R0"]] {
        let text = answer(&[&lost, then].concat(), "why R0.0");
        for reply in ["R1's reply (R1-0) was dropped", "R2's reply (R2-0) was dropped"] {
            assert!(text.contains(reply), "{then:?}\n{text}");
        }
    }
}

#[test]
fn the_slot_of_the_start_of_an_epoch_is_not_called_truncated() {
    let lines = ["put x 9", "settle", "resize 3", "settle", "get x", "settle"];
    let text = answer(&lines, "why R0.2");
    assert!(text.contains("fast path") && !text.contains("truncated"), "{text}");
}

/// The table of an instance and the start of its dependency picture are visible immediately.
#[test]
fn an_instance_is_explained_without_scrolling() {
    let mut user = User::conflict(LARGE);
    user.press("g j Enter");
    let text = user.text();
    for part in ["┌ Instance R0.0", "DIFFERENT", "same decision on 5/5 replicas", "R0.0 put x 1"]
    {
        assert!(text.contains(part), "{part}: {text}");
    }
}
