//! The four views show the present, unless they say that the user holds them.

use std::time::Duration;

use epaxos_observe::events::log::proposed_instance;
use epaxos_observe::view::ReplicaView;
use epaxos_protocol::terms::id::InstanceId;
use epaxos_protocol::terms::instance::Phase;
use epaxos_screens::command::ids::PaneId;
use epaxos_screens::panes::trace::TracePane;
use fastrand::Rng;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::graph::key_lanes::last_executed;
use crate::{LARGE, SMALL};
use epaxos_testkit::monitor::picture;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::monitor::viewer::Viewer;
use epaxos_testkit::size::scaled;

const HELD: &str = "view pinned";

const VIEWS: [PaneId; 4] = [PaneId::Logs, PaneId::Graph, PaneId::Trace, PaneId::Counters];

fn area(viewer: &Viewer, pane: PaneId) -> Rect {
    viewer.user.app.layout().pane(pane).expect("it is visible")
}

fn names(text: &str, id: InstanceId) -> bool {
    let mut words = text.split(|sign: char| !sign.is_ascii_alphanumeric() && sign != '.');
    words.any(|word| word == id.to_string())
}

fn subject(viewer: &Viewer) -> Option<InstanceId> {
    viewer.user.app.context().selection.instance
}

fn newest_proposal(viewer: &Viewer) -> Option<InstanceId> {
    viewer.user.view().log.iter().rev().find_map(|entry| proposed_instance(entry))
}

/// A user who does random things, and remembers which of them may hold a view.
struct Session {
    viewer: Viewer,
    random: Rng,
    script: Vec<String>,
    may_hold: bool,
    /// The subject, and for how long it has been finished and outdated.
    dwelling: (Option<InstanceId>, Duration),
    /// How often a view was held, and how often one was checked in a branch.
    met: [u32; 2],
}

impl Session {
    fn enter(&mut self, line: &str) {
        self.script.push(line.to_owned());
        self.viewer.enter(line);
        // The cluster may refuse a line, which then stays at the prompt.
        if !self.viewer.user.app.prompt().text().is_empty() {
            self.viewer.press("C-c");
        }
    }

    fn act(&mut self) {
        let replica = self.random.usize(..5);
        let lines = [
            "load 3/s".to_owned(),
            "load 6/s conflict=80".to_owned(),
            "load off".to_owned(),
            "slow 200ms".to_owned(),
            "slow off".to_owned(),
            format!("put x {} @R{replica}", self.script.len()),
            format!("crash R{}", replica % 2),
            format!("restart R{}", replica % 2),
            format!("partition R{replica}"),
            "heal".to_owned(),
            "run".to_owned(),
        ];
        let line = self.random.choice(lines).unwrap();
        self.enter(&line);
        self.may_hold = false;
    }

    fn point(&mut self) {
        let rows = area(&self.viewer, self.random.choice(VIEWS).unwrap());
        let column = self.random.u16(rows.x + 1..rows.right() - 1);
        let row = self.random.u16(rows.y + 1..rows.bottom() - 1);
        let is_click = self.random.bool();
        self.script.push(format!("{} {column},{row}", if is_click { "click" } else { "scroll" }));
        if is_click {
            self.viewer.click(column, row);
        } else {
            self.viewer.scroll_up(column, row);
        }
        // A second click has opened the instance, in the place of other views.
        if self.viewer.user.focused() == PaneId::Detail {
            self.viewer.press("Esc Esc :");
        }
        // In the trace, it has opened the step.
        if self.viewer.user.app.window().is_some() {
            self.viewer.press("Esc");
        }
        self.may_hold = true;
    }

    fn ask(&mut self) {
        let Some(id) = subject(&self.viewer) else { return };
        let asked = InstanceId::new(id.replica, self.random.u64(..=id.slot));
        self.enter(&format!("why {asked}"));
        self.viewer.watch(1);
        let edge = self.viewer.user.rows_in(area(&self.viewer, PaneId::Logs)).remove(0);
        // A long critical path needs the rows of the logs too.
        assert!(edge.contains(HELD) || edge.starts_with("┌ Why"), "{}", self.describe());
        self.viewer.press("Esc");
    }

    fn advance(&mut self) {
        match self.random.u8(..20) {
            0..8 => self.act(),
            8..13 => self.point(),
            13..15 => self.ask(),
            15 => self.enter("pause"),
            16 => {
                self.enter("back 3");
                self.enter("put y 1 @R3");
                self.enter("run");
                self.may_hold = false;
            }
            17 => {
                self.enter("now");
                self.may_hold = false;
            }
            _ => {}
        }
        self.check();
        for _ in 0..self.random.u8(..5) {
            (0..5).for_each(|_| self.viewer.glance());
            self.check_dwelling(Duration::from_millis(500));
            self.check();
        }
    }

    fn describe(&self) -> String {
        format!("{}\n{}", self.script.join("; "), self.viewer.user.text())
    }

    fn check(&mut self) {
        let buffer = self.viewer.user.buffer();
        self.met[1] += u32::from(self.viewer.user.app.context().timeline.replay().is_some());
        for pane in VIEWS {
            let area = area(&self.viewer, pane);
            let rows = picture::rows(&buffer, area);
            if rows[0].contains(HELD) {
                assert!(self.may_hold, "the user does not hold {pane:?}: {}", self.describe());
                self.met[0] += 1;
                continue;
            }
            let shows_present = match pane {
                PaneId::Logs => self.has_newest_entries(&buffer, area),
                PaneId::Graph if rows[0].contains("┊ waiting") => {
                    last_executed(&self.viewer.user).is_none_or(|id| names(&rows.join(" "), id))
                }
                PaneId::Graph => subject(&self.viewer).is_none_or(|id| self.has_node(&rows, id)),
                PaneId::Trace => self.has_last_step(&rows),
                _ => self.has_all_messages(&rows),
            };
            assert!(shows_present, "{pane:?} shows the past: {}", self.describe());
        }
    }

    /// Each log has its last execution or its last arrival, or it waits for the subject.
    fn has_newest_entries(&self, buffer: &Buffer, area: Rect) -> bool {
        let has_newest = |(index, replica): (u16, &ReplicaView)| {
            let [start, end] = [index, index + 1].map(|edge| (area.width - 2) * edge / 5);
            let column = Rect::new(area.x + 1 + start, area.y + 2, end - start, area.height - 3);
            let shown = picture::rows(buffer, column).join(" ");
            let arrival = |id: &InstanceId| replica.history.get(*id).map(|steps| steps[0]);
            let newest = [
                replica.executed.back().copied(),
                replica.open.iter().copied().max_by_key(arrival),
                subject(&self.viewer).filter(|id| replica.open.contains(id)),
            ];
            newest == [None; 3] || newest.into_iter().flatten().any(|id| names(&shown, id))
        };
        (0..).zip(&self.viewer.user.view().replicas).all(has_newest)
    }

    /// A crowded graph names an instance only by its command.
    fn has_node(&self, rows: &[String], id: InstanceId) -> bool {
        let command = self.viewer.user.view().payload(id).map(ToString::to_string);
        let shown = rows.join(" ");
        names(&shown, id) || command.is_some_and(|command| shown.contains(&command))
    }

    fn has_last_step(&self, rows: &[String]) -> bool {
        let view = self.viewer.user.view();
        let number = |row: &String| row.split_once('#')?.1.split(' ').next()?.parse::<u64>().ok();
        rows[1..rows.len() - 1].iter().filter_map(number).next_back()
            == view.log.len().checked_sub(1)
    }

    /// The title has the total, and the rows add up to it.
    fn has_all_messages(&self, rows: &[String]) -> bool {
        let sent: u64 = self.viewer.user.view().total().sends.iter().sum();
        let words = rows[1..rows.len() - 1].iter().flat_map(|row| row.split([' ', '│']));
        // `+2 more` counts kinds, and `4+3` messages.
        let words = words.filter(|word| !word.starts_with('+')).flat_map(|word| word.split('+'));
        // A count such as `1k` stands for a range.
        let range = |word: &str| match word.strip_suffix('k') {
            Some(thousands) => thousands.parse::<u64>().ok().map(|count| (count * 1_000, 999)),
            None => word.parse::<u64>().ok().map(|count| (count, 0)),
        };
        let counts: Vec<_> = words.filter_map(range).collect();
        let least: u64 = counts.iter().map(|(count, _)| count).sum();
        let slack: u64 = counts.iter().map(|(_, slack)| slack).sum();
        rows[0].contains(&format!(" {sent} sent "))
            && (least..=least + slack).contains(&sent)
            && !rows.concat().contains('…')
    }

    /// A finished story that has a successor stays no longer than its reading takes.
    fn check_dwelling(&mut self, passed: Duration) {
        let cx = self.viewer.user.app.context();
        let id = subject(&self.viewer);
        let is_finished = id.is_some_and(|id| {
            cx.view().best_known(id).is_some_and(|known| known.phase == Phase::Executed)
        });
        let is_outdated = cx.view().load.is_some() && !cx.view().conditions.paused;
        let dwells = is_finished && is_outdated && cx.selection.follow && self.dwelling.0 == id;
        self.dwelling = (id, if dwells { self.dwelling.1 + passed } else { Duration::ZERO });
        assert!(self.dwelling.1 <= Duration::from_secs(12), "{}", self.describe());
    }
}

fn check_sessions(seeds: std::ops::Range<u64>, moves: usize) -> [u32; 2] {
    let mut met = [0; 2];
    for seed in seeds {
        let size = if seed % 3 == 2 { LARGE } else { SMALL };
        let first = [format!("seed {seed}"), "load 3/s".to_owned()];
        let mut viewer = Viewer::new(5, size, &first.each_ref().map(String::as_str));
        viewer.watch(1);
        let mut session = Session {
            viewer,
            random: Rng::with_seed(seed),
            script: first.to_vec(),
            may_hold: false,
            dwelling: (None, Duration::ZERO),
            met,
        };
        (0..moves).for_each(|_| session.advance());
        session.enter("now");
        session.may_hold = false;
        session.check();
        met = session.met;
    }
    met
}

#[test]
fn each_view_shows_the_present_or_says_that_it_is_held() {
    let [held, _] = check_sessions(0..1, 20);
    assert!(held > 0);
}

#[test]
#[ignore = "long"]
fn long_each_view_shows_the_present_live_and_in_branches() {
    let [held, in_branch] = check_sessions(1..1 + scaled(12), 50);
    assert!(held > 0 && in_branch > 0, "{held} {in_branch}");
}

#[test]
fn under_a_load_the_logs_move_with_each_execution_and_the_story_moves_on() {
    let mut viewer = Viewer::new(5, SMALL, &["load 3/s"]);
    let mut subjects = vec![subject(&viewer)];
    for _ in 0..120 {
        viewer.glance();
        let last = *viewer.user.view().replicas[0].executed.back().unwrap();
        let logs = viewer.user.rows_of(PaneId::Logs).unwrap().join(" ");
        assert!(names(&logs, last), "{}", viewer.user.text());
        subjects.push(subject(&viewer));
    }
    subjects.dedup();
    assert_eq!(subjects.len(), 3, "{subjects:?}");
}

#[test]
fn after_a_load_the_graph_ends_on_the_newest_command() {
    let mut viewer = Viewer::new(5, SMALL, &["delay 100ms", "load 10/s conflict=50"]);
    viewer.watch(3);
    viewer.enter("load off");
    viewer.watch(20);
    assert_eq!(subject(&viewer), newest_proposal(&viewer));
}

#[test]
fn closing_an_answer_ends_only_the_selection_that_it_made() {
    let mut viewer = Viewer::new(5, SMALL, &["put x 1", "load 3/s"]);
    viewer.watch(4);
    viewer.enter("why R0.0");
    assert!(viewer.user.text().contains("Logs: view pinned, [$] now"), "{}", viewer.user.text());
    viewer.press("Esc");
    assert!(!viewer.user.text().contains(HELD), "{}", viewer.user.text());
    assert_eq!(subject(&viewer), newest_proposal(&viewer));

    viewer.click(3, 5);
    let clicked = subject(&viewer);
    viewer.enter("why R0.0");
    viewer.press("Esc");
    viewer.watch(1);
    assert!(subject(&viewer) == clicked && viewer.user.text().contains("Logs: view pinned"));
}

#[test]
fn now_and_each_action_release_a_clicked_trace_but_a_pause_does_not() {
    for line in ["now", "put x 3", "step", "load 1/s", "crash R4", "cut R0 R1", "pause", "status"] {
        let mut viewer = Viewer::new(5, SMALL, &["put x 1", "pause", "put x 2"]);
        let trace = area(&viewer, PaneId::Trace);
        viewer.click(trace.x + 9, trace.y + 1);
        assert!(
            viewer.user.text().contains("Trace: view pinned, [$] now"),
            "{}",
            viewer.user.text()
        );
        viewer.enter(line);
        let stays = ["pause", "status"].contains(&line);
        assert_eq!(viewer.user.panes().of::<TracePane>().list.follow, !stays, "{line}");
        assert!(!viewer.user.text().contains("no effect"), "{}", viewer.user.text());
    }
    Viewer::new(5, SMALL, &["now"]).watch_for("this is the live cluster", 0);
}

#[test]
fn the_way_back_from_a_held_view_stays_in_the_branch() {
    let mut viewer = Viewer::new(5, SMALL, &["put x 1", "back 2", "put y 1"]);
    viewer.watch(1);
    for pane in [PaneId::Logs, PaneId::Trace] {
        let rows = area(&viewer, pane);
        viewer.click(rows.x + 3, rows.y + if pane == PaneId::Logs { 2 } else { 1 });
        let mark = viewer.user.find("view pinned, End follow");
        let (column, row) = mark.unwrap_or_else(|| panic!("{}", viewer.user.text()));
        viewer.click(column + 16, row);
        let text = viewer.user.text();
        assert!(!text.contains(HELD) && text.contains("alt1"), "{text}");
    }
}

#[test]
fn each_form_of_the_graph_has_a_way_back_in_the_past() {
    for (keys, title) in
        [("m", "Component"), ("b", "Waiting"), ("t", "Search for"), ("Enter", "lanes")]
    {
        let mut user = User::conflict(LARGE);
        user.press("p 3");
        user.focus(PaneId::Graph);
        user.app.selection_mut().select("R0.0".parse().unwrap());
        user.press(keys);
        let text = user.text();
        assert!(text.contains(title), "{text}");
        let (column, row) = user.find("G follow").expect(&text);
        user.click(column, row);
        let text = user.text();
        assert!(!text.contains(HELD) && text.contains("BACK") && text.contains(title), "{text}");
    }
}
