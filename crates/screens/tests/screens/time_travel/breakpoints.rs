//! Breakpoints and `until` as in a debugger: they say what they mean, and stop whatever plays.

use crate::commands::every_row::{go, person};
use crate::front_ends::plain::pipe;
use crate::metrics::dashboard::reading::assert_shows;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::monitor::viewer::Viewer;

fn stopped_at(user: &User) -> Option<u64> {
    user.app.context().timeline.stopped().map(|hit| hit.entry)
}

#[test]
fn until_waits_for_the_next_match_of_a_load() {
    for (load, is_in_branch) in [("20/s", false), ("0.5/s", false), ("0.5/s", true)] {
        let mut viewer = Viewer::new(5, (120, 40), &["delay 5ms", "put x 1"]);
        viewer.watch(1);
        if is_in_branch {
            viewer.enter("back");
        }
        viewer.enter(&format!("load {load} conflict=100"));
        // The later ones begin in a pause.
        for _ in 0..3 {
            let before = viewer.user.view().log.len();
            viewer.enter("until key=x event=propose");
            viewer.watch_for("event=propose at #", 30);
            let view = viewer.user.view();
            let proposals =
                view.log.iter().filter(|it| it.id >= before && it.step.input.name() == "propose");
            assert_eq!((proposals.count(), view.conditions.paused), (1, true), "{load}");
        }
    }
}

#[test]
fn until_lets_a_timer_fire_in_a_pause_and_restores_the_pause() {
    let mut viewer = Viewer::new(5, (120, 40), &["pause", "put x 1 @R1", "step", "crash R1"]);
    viewer.enter("until path=recovery");
    viewer.watch_for("path=recovery at #", 20);
    viewer.enter("delay 1s");
    viewer.enter("put y 1");
    viewer.enter("until component>5");
    viewer.watch_for("was not reached, and the cluster is idle", 30);
    viewer.glance();
    assert!(viewer.user.view().conditions.paused);
}

#[test]
fn a_breakpoint_is_confirmed_or_refused() {
    for (line, confirmation) in [
        ("break seq > 1", "pausing after each step with seq>1"),
        (
            "break seq >= 2 and kind != Commit",
            "pausing after each step with seq>1 and !kind=commit",
        ),
        ("break if seq > 1", "pausing after each step with seq>1"),
        (
            "break component>1 component<4",
            "pausing after each step with component>1 and component<4",
        ),
        ("hold kind = Commit to= R2", "holding each message with kind=Commit to=R2"),
        (
            "break banana",
            "pausing after each step with banana, with \"banana\" in the lines of the trace",
        ),
        ("hold to=R2", "holding each message with to=R2"),
    ] {
        assert_eq!(pipe().enter(line), confirmation);
    }
    for (line, reason) in [
        ("break kind=Commit or kind=Accept", "set a breakpoint for each alternative"),
        ("until kind=Commit || kind=Accept", "set a breakpoint for each alternative"),
        ("break kind=Commit kind=Accept", "no step has both kind=commit and kind=accept"),
        ("break from=R1 to=R1", "no step has both"),
        ("break comitted", "Did you mean committed?"),
        ("break latency > 1", "compares nothing"),
        ("break replica=R7", "unknown replica R7"),
        ("break instance=R7.0", "unknown replica R7"),
        ("break R7", "unknown replica R7"),
        ("until R7.0", "unknown replica R7"),
        ("break path=fast path=slow", "no step has both"),
        ("break component>3 component<4", "no step has both"),
        ("break component=0", "at least one instance"),
        ("break seq<0", "no step has seq<0"),
        ("break kind Commit", "write kind=VALUE"),
        ("until slow path", "write path=VALUE"),
        ("break violation", "type until violation"),
        ("break noop", "write no-op"),
        ("break once", "once needs an event"),
        ("break answer>1", "not a time with a unit"),
        ("break #12", "until #12 runs up to that step"),
        ("unbreak #1", "takes no step number"),
        ("hold #1", "takes no step number"),
        ("hold from=R1 to=R1", "R1 sends no message to itself"),
        ("filter key=x or key=y", "is not understood"),
        ("hold to=R7", "unknown replica R7"),
        ("hold instance=R7.0", "unknown replica R7"),
    ] {
        let mut user = pipe();
        assert_eq!(user.enter(&format!("{line}; break")), "no breakpoint is set");
        let complaints = user.complaints();
        assert!(complaints[0].contains(reason), "{line}: {complaints:?}");
    }
    let said = pipe().enter("break seq > 1; put x 1; put x 2");
    assert!(said.contains("break seq>1 at #9"), "{said}");
}

#[test]
fn the_words_of_the_screen_stop_at_the_step_that_shows_them() {
    for (word, shown) in [
        ("lost", "dropped"),
        ("lose", "dropped"),
        ("event=lost", "dropped"),
        ("proposes", "proposes"),
        ("agrees", "agrees"),
        ("differs", "differs"),
        ("commits", "commits"),
        ("accepts", "accepts"),
        ("executes", "executes"),
        ("answers", "answers ok"),
        ("timeout", "resend"),
    ] {
        let lines =
            ["delay 5ms", "loss 100 R0 R1", &format!("break {word}"), "put x 1", "put x 2 @R4"];
        let mut viewer = Viewer::new(5, (160, 40), &[&["trace"], &lines[..]].concat());
        viewer.watch(1);
        let step = stopped_at(&viewer.user).expect(word);
        let text = viewer.user.text();
        let is_row = |row: &&str| row.split([' ', '►', '│']).any(|cell| cell == format!("#{step}"));
        assert!(text.lines().filter(is_row).any(|row| row.contains(shown)), "{word}\n{text}");
    }
}

#[test]
fn a_slow_answer_stops_the_run_by_the_clock_of_the_user() {
    for (line, is_stopped) in [("delay 100ms", false), ("delay 600ms", true), ("slow 600ms", true)]
    {
        let mut viewer = Viewer::new(5, (120, 40), &[line, "break answer > 1s", "put x 1"]);
        viewer.watch(2);
        let answer = viewer.user.view().series.latest_requests().next().unwrap().end.unwrap().step;
        assert_eq!(stopped_at(&viewer.user), is_stopped.then_some(answer), "{line}");
    }
}

#[test]
fn a_breakpoint_with_once_stops_once_wherever_it_is() {
    for (way, step) in [
        ("start; break once event=reply; step all", 4),
        ("break once event=reply; put a 1", 31),
        ("branch; break once event=reply; put a 1", 31),
    ] {
        let mut user = after_three_writes();
        go(&mut user, way);
        assert_eq!(stopped_at(&user), Some(step), "{way}");
        assert_eq!(user.view().conditions.breakpoints, [], "{way}");
    }
}

/// Each write takes nine steps, and its reply is in the fifth.
fn after_three_writes() -> User {
    person(ScriptedCluster::after(&["put x 1", "settle", "put y 1", "settle", "put z 1", "settle"]))
}

#[test]
fn a_breakpoint_stops_the_past_and_a_recording() {
    for (is_recording, way) in [
        (false, "break event=reply; start"),
        (false, "start; break event=reply"),
        (true, "break event=reply; start"),
    ] {
        let mut user = after_three_writes();
        if is_recording {
            user.open_recording();
        }
        go(&mut user, &format!("{way}; play"));
        (0..20).for_each(|second| user.tick(second));
        assert_eq!((stopped_at(&user), user.view().log.len()), (Some(4), 5), "{way}");
        assert_shows(&user, &["break event=reply at #4"]);
        go(&mut user, "step all");
        assert_eq!((stopped_at(&user), user.view().log.len()), (Some(13), 14), "{way}");
        go(&mut user, "step 3");
        assert_eq!((stopped_at(&user), user.view().log.len()), (None, 17), "{way}");
        go(&mut user, "unbreak; step all");
        assert_eq!(user.view().log.len(), 27, "{way}");
    }
}

#[test]
fn breakpoints_come_back_to_the_live_cluster() {
    let mut user = after_three_writes();
    go(&mut user, "break key=a; back 5; unbreak; break key=b; now; put a 1");
    assert_eq!(stopped_at(&user), None);
    go(&mut user, "put b 1");
    assert_eq!(stopped_at(&user), Some(36));
}

#[test]
fn a_pipe_plays_the_past_up_to_a_breakpoint() {
    for command in ["step all", "play"] {
        let mut user = pipe();
        user.enter("put x 1; put y 1; start; break key=y");
        let said = user.enter(command);
        assert!(said.starts_with("Step 0:") && said.ends_with("break key=y at #9"), "{said}");
    }
}

#[test]
fn a_pipe_reports_each_match_once() {
    for way in ["break event=reply; step all", "until event=reply", "break event=reply; run"] {
        let said = pipe().enter(&format!("pause; put x 1; {way}"));
        assert_eq!(said.matches("event=reply at #4").count(), 1, "{way}: {said}");
    }
}

#[test]
fn until_runs_up_to_a_numbered_step() {
    for start in ["pause; put x 1", "put x 1; start"] {
        let mut user = pipe();
        user.enter(start);
        let said = user.enter("until #3");
        assert!(said.contains("#3 at #3") && !said.contains("Step 4"), "{start}: {said}");
    }
}
