//! Bookmarks as chapters, and what is saved or exported of them.

use crate::commands::every_row::{go, person};
use crate::metrics::dashboard::reading::assert_shows;
use crate::{LARGE, SMALL};
use epaxos_core::timeline::opened_run::OpenedRun;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_screens::app::Mode;
use epaxos_screens::exporting::ExportedFile;
use epaxos_screens::model::effect::UiEffect;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

/// Three chapters of nine steps each, whose names are not in alphabetical order.
fn lecture(size: (u16, u16)) -> User {
    let mut user = person(ScriptedCluster::new(5));
    user.resize(size.0, size.1);
    go(&mut user, "bookmark one; put x 1; bookmark two; put y 2 @R1; bookmark three; put x 3 @R2");
    user
}

#[track_caller]
pub fn written(user: &mut User, line: &str) -> ExportedFile {
    go(user, line);
    let Some(UiEffect::Write(file)) = user.effects.pop() else { panic!("{}", user.text()) };
    file
}

fn position(user: &User) -> u64 {
    user.app.context().timeline.position().1
}

#[test]
fn a_saved_lecture_plays_chapter_by_chapter() {
    let mut user = lecture(SMALL);
    let file = written(&mut user, "save lecture");
    assert_eq!(file.target.run_name(), Some("lecture"));
    assert_eq!(file.about, "the run (27 steps, 3 bookmarks)");
    let run = OpenedRun::read("lecture", file.text.as_bytes()).unwrap();
    user.reopen(ClusterConfig::new(5), |monitor| monitor.with_opened_run("lecture", run));
    user.app.set_mode(Mode::Normal);
    assert_eq!(position(&user), 0);
    assert_eq!(user.text().matches('┃').count(), 2, "{}", user.text());
    user.press("Space");
    (1..20).for_each(|second| user.tick(second));
    assert_eq!(position(&user), 9);
    assert_shows(&user, &["bookmark 2 of 3: two"]);
    for (key, at) in [(")", 18), (")", 18), ("(", 9), ("n", 10), ("(", 9), ("(", 0)] {
        user.press(key);
        assert_eq!(position(&user), at, "{key}\n{}", user.text());
    }
}

#[test]
fn the_next_chapter_follows_an_aside_in_a_branch() {
    let mut user = lecture(LARGE);
    go(&mut user, "goto two; crash R1; put z 1; bookmarks");
    assert_shows(&user, &["► two: after 9 steps of main"]);
    go(&mut user, "next-bookmark");
    assert_shows(&user, &["bookmark 3 of 3: three", "three ┃"]);
}

#[test]
fn a_slide_has_its_range_also_beyond_the_displayed_step() {
    let mut user = lecture(LARGE);
    go(&mut user, "goto one");
    for (range, extent, labels) in [
        ("two..three", "9 steps from #9 to #17", ["two", "put y 2 (R1.0)", "R1.0 fast path"]),
        ("two", "9 steps from #9 to #17", ["two", "put y 2 (R1.0)", "R1.0 fast path"]),
        (
            "three..",
            "9 steps from #18 to #26",
            ["three", "put x 3 (R2.0)", "R2.0 fast path, deps {R0.0}"],
        ),
        ("#0..#4", "5 steps from #0 to #4", ["one", "put x 1 (R0.0)", "R0.0 fast path"]),
    ] {
        let file = written(&mut user, &format!("export space-time {range} ../a..b.svg"));
        assert_eq!(file.target.file.as_deref(), Some("../a..b.svg"));
        assert_eq!(file.about, format!("the space-time diagram of {extent}"));
        assert!(file.text.contains(r#"width="1280" height="720""#));
        assert!(
            labels.iter().all(|label| file.text.contains(&format!(">{label}<"))),
            "{}",
            file.text
        );
        assert_eq!(file.text.matches(">put ").count(), 1, "{}", file.text);
    }
    go(&mut user, "now; space-time; filter key=x");
    assert!(
        written(&mut user, "export space-time")
            .about
            .ends_with("18 steps from #0 to #26 with key=x")
    );
}

#[test]
fn an_export_has_the_whole_branch_whatever_step_is_displayed() {
    let mut user = lecture(LARGE);
    let lines = ["export dot", "export space-time", "export html"];
    let at_the_end = lines.map(|line| written(&mut user, line));
    assert!(at_the_end[2].about.ends_with("(27 steps of main)"), "{}", at_the_end[2].about);
    go(&mut user, "goto one");
    assert_eq!(lines.map(|line| written(&mut user, line)), at_the_end);
    let first = written(&mut user, "export dot start..two");
    assert!(first.text.contains("R0.0") && !first.text.contains("R1.0"), "{}", first.text);

    go(&mut user, "goto two; put z 9; start");
    let of_branch = written(&mut user, "export trace").text;
    assert!(of_branch.contains("put z 9") && !of_branch.contains("put y 2"), "{of_branch}");
}

#[test]
fn a_deleted_bookmark_joins_two_chapters() {
    let mut user = lecture(LARGE);
    go(&mut user, "delete-bookmark two");
    assert!(written(&mut user, "export space-time one").about.ends_with("18 steps from #0 to #17"));
    assert_eq!(written(&mut user, "save talk").about, "the run (27 steps, 2 bookmarks)");
}

#[test]
fn what_cannot_be_written_is_refused_with_its_cause() {
    let mut user = lecture(LARGE);
    for (line, cause) in [
        ("export space-time three..two", "its start must come before its end"),
        ("export space-time one..four", "unknown bookmark \"four\""),
        ("export space-time #3..#99", "unknown step #99"),
        ("export script one..two", "takes no range"),
        ("export html two..three", "begins at the first step, as in start..#17"),
        ("export space-time tow slide.svg", "unknown bookmark \"tow\""),
        ("export space-time tow", "unknown bookmark \"tow\""),
        ("export html as run.html", "unknown bookmark \"as\""),
        ("export space-time two my slide.svg", "'slide.svg' is one word too many"),
        ("export space-time one..two two..three", "'two..three' is one word too many"),
        ("save as foo", "'foo' is one word too many"),
        ("delete-bookmark four", "unknown bookmark \"four\""),
        ("save 12", "is no number"),
        ("save ../up", "should end in .json"),
        ("save run.jsonl", "should end in .json"),
    ] {
        go(&mut user, line);
        assert_shows(&user, &[cause]);
        user.clear_line();
    }
    assert!(!user.effects.iter().any(|effect| matches!(effect, UiEffect::Write(_))));
    let remark = written(&mut user, "export recording").remark;
    assert_eq!(remark.as_deref(), Some("it has no bookmarks, which save NAME keeps"));
}

#[test]
fn a_run_has_a_name_only_once_it_is_written() {
    let mut user = User::conflict(crate::LARGE);
    crate::time_travel::branches::command(&mut user, "save talk");
    assert_eq!(user.app.context().timeline.place(), None);
    let Some(UiEffect::Write(file)) = user.effects.pop() else { panic!("no file") };
    user.app.call(|monitor| monitor.note_written(&file.target));
    assert_eq!(user.app.context().timeline.place(), Some("talk"));
    assert!(user.app.context().settings.kept_runs.contains("talk"));
}

#[test]
fn the_player_names_the_chapter_of_each_step() {
    for size in [SMALL, LARGE] {
        let mut user = lecture(size);
        for (line, chapter) in [("goto one", "one"), ("goto #12", "two"), ("goto #20", "three")] {
            go(&mut user, line);
            let player = user.rows_in(user.app.layout().timeline).concat();
            assert!(player.contains(&format!(" {chapter} ")), "{player}");
        }
    }
}
