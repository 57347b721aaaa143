//! The monitor without a screen, in virtual time: its turns, its views and its end.

use std::time::Duration;

use epaxos_core::lesson::Lesson;
use epaxos_core::script::service::ScriptRequest;
use epaxos_observe::control::request::Report;
use epaxos_screens::FrontEnd;
use epaxos_screens::Monitor;
use epaxos_screens::RunKind;
use epaxos_screens::{MonitorSettings, PlainMonitor, Theme, key_bindings};
use epaxos_screens::{UiEffect, Wins};

use crate::commands::every_row::FIVE;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;

/// A front end of lines. As in the program, its app has no size and no clock, and gets no key.
pub struct Lines {
    monitor: PlainMonitor,
    cluster: ScriptedCluster,
    waited: Duration,
}

impl Lines {
    pub fn new(front_end: FrontEnd) -> Self {
        let cluster = ScriptedCluster::new(5);
        let mut settings = MonitorSettings::new(Theme::Dark, key_bindings());
        settings.own_lessons.push(("five".to_owned(), Lesson::parse(FIVE).unwrap()));
        settings.front_end = front_end;
        settings.rerun = |_run| Ok("done".to_owned());
        let monitor = Monitor::new(RunKind::default(), cluster.view().config.clone(), settings);
        Self { monitor: PlainMonitor::new(monitor), cluster, waited: Duration::ZERO }
    }

    /// Enters lines that semicolons separate, and returns what is printed.
    pub fn enter(&mut self, lines: &str) -> String {
        let mut said = Vec::new();
        for line in lines.split("; ") {
            self.monitor.enter(Some(line));
            self.perform_effects();
            self.wait();
            said.extend(self.monitor.take_lines());
        }
        said.join("\n")
    }

    /// Returns the errors and warnings since the last call.
    pub fn complaints(&mut self) -> Vec<String> {
        self.monitor.take_complaints()
    }

    pub fn finish(self) -> Monitor {
        self.monitor.finish().0
    }

    fn perform_effects(&mut self) {
        while self.monitor.has_job() {
            self.monitor.continue_job();
        }
        while let effects @ [_, ..] = &self.monitor.take_effects()[..] {
            for effect in effects {
                match effect {
                    UiEffect::Request(request) => {
                        let reports = self.cluster.serve(request);
                        for report in reports {
                            self.monitor.report(report);
                        }
                    }
                    UiEffect::HandIn => {
                        self.monitor.hand_in(Ok(Wins::default()), |_| Ok("wins.txt".to_owned()));
                    }
                    UiEffect::Write(..) => self.monitor.tell(Ok("done".to_owned())),
                    _ => {}
                }
            }
        }
    }

    fn wait(&mut self) {
        let tick = Duration::from_millis(100);
        while !self.monitor.is_ready() {
            self.waited += tick;
            assert!(self.waited < Duration::from_mins(1), "the monitor hangs");
            self.cluster.run(&["sleep 100ms"]);
            for report in self.cluster.take_reports_and_answers() {
                self.monitor.report(report);
            }
            self.monitor.pass_time(tick);
            self.perform_effects();
        }
    }
}

/// Returns a pipe to a cluster whose messages need time.
pub fn pipe() -> Lines {
    let mut user = Lines::new(FrontEnd::Pipe);
    user.cluster.settles = false;
    user
}

fn requests(monitor: &mut PlainMonitor) -> Vec<ScriptRequest> {
    let request =
        |effect| if let UiEffect::Request(request) = effect { Some(request) } else { None };
    monitor.take_effects().into_iter().filter_map(request).collect()
}

#[test]
fn a_piped_line_waits_for_the_answer_before_it() {
    for before in ["", "slow", "delay 200ms", "crash R1", "loss 20", "load 20/s", "hold to=R1"] {
        let said = pipe().enter(&format!("{before}; put y 1; get y @R3"));
        let written = said.find("put y 1 = ok").expect(before);
        assert!(written < said.find("R3 proposes get y").unwrap(), "{before}: {said}");
        assert!(said.contains("get y = 1"), "{before}: {said}");
    }
}

#[test]
fn a_pipe_ends_with_the_reason_for_a_missing_answer() {
    for (obstacle, seconds, kind, reason) in [
        ("pause", 0, "Warning", "R0.0 is pre-accepted, and the cluster is paused"),
        (
            "crash R1; crash R2; crash R3",
            0,
            "Error",
            "R0.0 is pre-accepted, and R0 reaches no majority",
        ),
        ("partition R0", 0, "Error", "R0.0 is pre-accepted, and R0 reaches no majority"),
        ("hold", 1, "Error", "R0.0 is pre-accepted"),
        ("delay 1m", 10, "Error", "R0.0 is pre-accepted"),
    ] {
        let mut user = pipe();
        let said = user.enter(&format!("{obstacle}; put x 1; logs; status; quit"));
        assert_eq!(user.waited.as_secs(), seconds, "{obstacle}");
        assert_eq!(said.contains("Waiting for put x 1"), seconds > 2, "{said}");
        let complaint = user.monitor.take_complaints().concat();
        assert!(
            complaint.starts_with(&format!("{kind}: no answer to put x 1: {reason}")),
            "{complaint}"
        );
        assert_eq!(user.monitor.finish().1, usize::from(kind == "Error"));
    }
}

#[test]
fn a_repair_brings_the_answer_within_its_turn() {
    for (obstacle, repair) in [("pause", "run"), ("hold", "release"), ("partition R0", "heal")] {
        let mut user = pipe();
        user.enter(&format!("{obstacle}; put x 1"));
        assert!(user.enter(repair).contains("put x 1 = ok"), "{repair}");
        assert_eq!(user.enter("answered; quit"), "");
        assert_eq!(user.monitor.finish().1, 0);
    }
}

#[test]
fn a_person_types_on_in_slow_motion_and_the_end_waits_for_a_late_report() {
    let mut user = Lines::new(FrontEnd::Plain);
    user.cluster.settles = false;
    assert!(!user.enter("slow; put x 1").contains("= ok"));
    user.monitor.enter(None);
    user.wait();
    assert!(user.monitor.take_lines().contains(&"put x 1 = ok".to_owned()));
}

#[test]
fn an_answer_names_its_command_although_its_step_is_late_or_skipped() {
    for (line, has_steps) in [("put x 1", true), ("batch 'put x 1'", true), ("put x 1", false)] {
        let Lines { mut monitor, mut cluster, .. } = Lines::new(FrontEnd::Pipe);
        monitor.enter(Some(line));
        let mut reports = cluster.serve(&requests(&mut monitor)[0]);
        reports.retain(|report| has_steps || !matches!(report, Report::Event(_)));
        reports[1..].sort_by_key(|report| !matches!(report, Report::Answer(_)));
        for report in reports {
            monitor.report(report);
        }
        assert!(monitor.is_ready());
        assert_eq!(monitor.take_lines().last().unwrap(), "put x 1 = ok");
    }
}

#[test]
fn the_views_show_a_cycle_in_the_present_and_its_beginning_in_the_past() {
    let mut user = pipe();
    user.enter("pause; put x 1; put x 2 @R4; deliver R4-1; step all");
    assert_eq!(
        user.enter("graph"),
        "Dependency graph, in the execution order of R0:\n  \
         R0.0 put x 1: executed, seq=2 deps={R4.0}, in the cycle of 2 that begins with R0.0\n  \
         R4.0 put x 2: executed, seq=2 deps={R0.0}, in the cycle of 2 that begins with R0.0"
    );
    let log = "2 instances\n  R0.0 put x 1: executed\n  R4.0 put x 2: executed";
    assert_eq!(user.enter("logs").matches(log).count(), 5);
    let metrics = user.enter("metrics");
    assert!(
        metrics.contains(" 0% fast path") && metrics.contains("slow path            2 commits")
    );
    user.enter("goto #0");
    assert!(user.enter("logs").contains("R0.0 put x 1: pre-accepted\nLog of R1: 0 instances"));
    assert!(user.enter("trace").ends_with("#0 R0 → R2 PreAccept R0.0 seq=1 deps={} [R0-1]"));
}

#[test]
fn metrics_has_the_figures_of_the_dashboard() {
    let mut user = pipe();
    user.enter("delay 1ms; batch 'put x 1' 'put y 1'; settle");
    let text = user.enter("metrics");
    for part in [
        "last 1s: 2.0 answers/s   0 waiting   p50 2.0ms  p99 2.0ms   4.0 messages per command",
        "last 1s: 2.0 commits/s   100% fast path   commit p50:  fast 2.0ms",
        "takes 8 messages, not 12; batching: 2.0 commands per instance",
        "  led                     2    2    0",
    ] {
        assert!(text.contains(part), "{part}\n{text}");
    }
}

#[test]
fn metrics_counts_idle_time() {
    let mut user = pipe();
    user.enter("delay 1ms; put x 1; put x 2");
    user.monitor.pass_time(Duration::from_secs(13));
    assert!(user.enter("metrics").starts_with("last 10s: 0 answers/s"));
    // A branch has only the time of its commands.
    assert!(user.enter("back; put x 3; metrics").contains("last 1s: 3.0 answers/s"));
    assert!(user.enter("sleep 13s; metrics").contains("last 10s: 0 answers/s"));
}

#[test]
fn metrics_counts_a_commit_before_its_answer() {
    let mut user = pipe();
    user.enter("delay 1ms; hold kind=Commit; put x 1 @R1; put x 2; put x 3");
    let text = user.enter("metrics").split_whitespace().collect::<Vec<_>>().join(" ");
    for part in ["2 waiting up to", "answer latency 1 command", "commit latency 1 command "] {
        assert!(text.contains(part), "{part}\n{text}");
    }
    assert!(text.contains("slows 2 ") && text.contains("slow path 2 commits"), "{text}");
}

#[test]
fn metrics_has_one_clock_in_slow_motion_and_names_it() {
    let text = pipe().enter("slow; put x 1; metrics");
    assert!(
        text.contains("p50 800ms") && text.contains(" 800.0ms") && !text.contains("200"),
        "{text}"
    );
    assert!(text.contains("times are on your clock; the replicas' clocks run 4× slower"), "{text}");
}

#[test]
fn metrics_has_the_time_to_the_answer_of_each_site() {
    let text = pipe().enter("topology revisited-5; put x 1 @R1; metrics");
    assert!(
        text.contains("slow  best answer")
            && text.contains("R1 CA      98    64     -   128     98 "),
        "{text}"
    );
}

/// Every monitor has a client of this name, and may propose what this one does.
#[test]
fn a_pipe_does_not_wait_for_the_proposal_of_another_monitor() {
    for other in ["get x as=script-7#1", "put y 1 as=script-7#1"] {
        let mut user = pipe();
        user.enter("partition R4");
        user.monitor.enter(Some("get x"));
        user.cluster.run(&[&format!("{other} @R4")]);
        let requests = requests(&mut user.monitor);
        for report in user.cluster.serve(&requests[0]) {
            user.monitor.report(report);
        }
        user.wait();
        assert!(user.monitor.take_lines().contains(&"get x = not found".to_owned()));
        user.enter("quit");
        assert_eq!(user.monitor.take_complaints(), [""; 0], "{other}");
    }
}

#[test]
fn a_retry_and_a_refused_proposal_leave_nothing_open() {
    let mut user = pipe();
    let said =
        user.enter("pause; put x 1 as=ann#1; put x 1 as=ann#1 @R1; run; crash R2; get x @R2; quit");
    assert!(said.contains("put x 1 = ok") && !said.contains("ann#1 ="), "{said}");
    assert_eq!(user.monitor.take_complaints().len(), 1);
    assert!(user.waited < Duration::from_secs(1));
}

#[test]
#[ignore = "long"]
fn long_a_branch_names_an_answer_long_after_its_proposal() {
    let before = "partition R0; put x 1; load 100/s; sleep 4s; load off; pause; back";
    for (repair, expected) in
        [("heal; run; sleep 2s", "put x 1 = ok"), ("crash R0", "outcome unknown")]
    {
        let mut user = Lines::new(FrontEnd::Plain);
        assert!(user.enter(before).contains("Step 2100:"));
        let said = user.enter(repair);
        assert!(said.contains(expected) && !said.contains("script#"), "{said}");
    }
}

#[test]
fn until_gives_up_when_the_cluster_is_idle_or_after_a_limit() {
    for (before, reason) in
        [("put x 1", ", and the cluster is idle"), ("load 0.1/s", " within 30s")]
    {
        let mut user = pipe();
        assert!(
            user.enter(&format!("{before}; until path=slow; break"))
                .ends_with("no breakpoint is set")
        );
        assert_eq!(
            user.complaints(),
            [format!("Error: line 2: path=slow was not reached{reason}")]
        );
    }
}
