//! Switches between the user's cluster, the course, the demo and a new cluster.
//!
//! The course has a run of its own, and so has the demo, unless the user has done nothing yet. Neither can
//! therefore change the cluster of the user.

use crate::command::action::Action;
use crate::command::action::CourseAction;
use crate::command::ids::Screen;
use crate::model::availability::check_reset;
use crate::model::confirmation::rule::{ask_to_repeat, withdraw_question};
use crate::model::context::Context;
use crate::model::context::MonitorSettings;
use crate::model::context::RunKind;
use crate::model::context::Severity;
use crate::model::demo::actions::start_demo;
use crate::model::effect::UiEffect;
use crate::model::following::actions::release_views;
use crate::model::monitor::Monitor;
use crate::model::run_end::abandon;
use crate::model::run_end::is_untouched;
use crate::model::run_kind::Hosting;
use crate::model::run_kind::Role;
use epaxos_core::Cluster;
use epaxos_core::timeline::tree::BranchId;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::view::View;
use std::mem;

impl Monitor {
    /// Returns the cluster or the recording, displayed or not. None if the monitor has only lessons.
    pub fn home(&self) -> Option<&Context> {
        self.behind.iter().chain([&self.context]).find(|cx| cx.kind.role() == Role::Home)
    }

    /// Whether the cluster or the recording has branches or bookmarks, which would end with this monitor.
    pub fn has_work(&self) -> bool {
        self.home().is_some_and(|cx| cx.timeline.has_work())
    }

    /// Whether another run waits behind the displayed one.
    pub(crate) fn has_run_behind(&self) -> bool {
        !self.behind.is_empty()
    }

    /// Shows the cluster or the recording, if the demo or the course covers it.
    pub fn show_home(&mut self) {
        self.leave_demo();
        bring_forward(self, Role::Home);
    }

    /// Goes from the course to the cluster or the recording. Requests a cluster if there is neither.
    pub(crate) fn go_home(&mut self) {
        if !bring_forward(self, Role::Home) {
            return self.context.feedback.effects.push(UiEffect::Reset);
        }
        let cx = &mut self.context;
        release_views(cx);
        // What has happened in the meantime matters more.
        if cx.feedback.message.is_none() {
            let is_away = cx.timeline.is_live() && !cx.showing().is_live();
            let away = if is_away { "; for the present, type now" } else { "" };
            cx.notify(
                format!("this is {}; {}{away}", cx.kind.name(), way_to_lessons(cx)),
                Severity::Plain,
            );
        }
    }

    /// Goes from the list of lessons to the cluster or the recording behind it. The list has no run that
    /// another screen could show. Returns false if it is not open, or if nothing waits behind it.
    pub(crate) fn leave_list(&mut self) -> bool {
        let leaves = self.context.course.listed().is_some() && self.home().is_some();
        if leaves {
            self.go_home();
        }
        leaves
    }

    /// Shows the empty cluster that [`UiEffect::Reset`] has requested. `remarks` say what has become of
    /// the previous run.
    pub(crate) fn open_cluster(&mut self, config: ClusterConfig, remarks: Vec<String>) {
        let mut said = vec!["this is a new, empty cluster".to_owned()];
        let hosting =
            Hosting { insecure: self.context.kind.hosting().insecure, ..Hosting::default() };
        let run = new_run(self, RunKind::Own(hosting), config);
        if self.context.kind.is_course() {
            cover(self, run);
            said.push(way_to_lessons(&self.context));
        } else {
            said.extend(abandon(&mut replace_shown(self, run)));
        }
        said.extend(remarks);
        self.notify(said.join("; "), Severity::Plain);
    }

    /// Plays the demo on the displayed cluster, which the user can take over.
    pub fn start_demo(&mut self) {
        self.show_screen(Screen::Overview);
        start_demo(&mut self.context);
    }

    /// Plays the demo on the cluster that [`UiEffect::Demo`] has requested.
    pub fn open_demo(&mut self, config: ClusterConfig) {
        let mut run = new_run(self, RunKind::Demo, config);
        run.settings.presenting |= run.front_end().is_in_browser();
        cover(self, run);
        self.start_demo();
    }

    /// Ends a demo that covers another run. Returns whether there was one.
    pub fn leave_demo(&mut self) -> bool {
        let Some(covered) = self.behind.pop_if(|_covered| self.context.kind == RunKind::Demo)
        else {
            return false;
        };
        replace_shown(self, covered);
        self.context.feedback.effects.push(UiEffect::EndDemo);
        self.notify(
            format!("the demo has ended; this is {} again", self.context.kind.name()),
            Severity::Plain,
        );
        true
    }

    /// Records that the output files of the cluster are complete, so that `reset` no longer asks about them.
    pub fn close_outputs(&mut self) {
        if let RunKind::Own(hosting) = &mut self.context.kind {
            hosting.has_outputs = false;
        }
    }

    /// Returns the end of the displayed branch, unless that is `main`.
    pub fn end_of_branch(&mut self) -> Result<Option<View>, String> {
        let timeline = &mut self.context.timeline;
        let (branch, _) = timeline.position();
        if branch == BranchId::MAIN {
            return Ok(None);
        }
        let end =
            timeline.run_tree_mut().at(branch, u64::MAX).map_err(|error| error.to_string())?;
        Ok(Some(end.view().clone()))
    }

    /// Takes the settings of the monitor that has had the screen. Whether this one shows the stage stays as it is.
    pub(crate) fn take_over_from(&mut self, other: &Self) {
        let settings = &other.context.settings;
        self.context.settings =
            MonitorSettings { presenting: self.context.settings.presenting, ..settings.clone() };
        self.adopt_progress(&settings.lessons);
    }
}

/// Shows a run, and returns the one that was displayed.
fn replace_shown(monitor: &mut Monitor, mut run: Context) -> Context {
    let from = &mut monitor.context;
    let was_presenting = mem::replace(&mut run.settings, from.settings.clone()).presenting;
    // A page opens on the stage, which is no wish of the user about other runs.
    if from.front_end().is_in_browser() {
        run.settings.presenting = was_presenting;
    }
    run.clock = from.clock;
    run.feedback.revision = run.feedback.revision.max(from.feedback.revision) + 1;
    from.feedback.clear_message();
    withdraw_question(from);
    from.playback.stop();
    mem::replace(from, run)
}

/// Shows a run in front of the displayed one.
pub(super) fn cover(monitor: &mut Monitor, mut run: Context) {
    if run.kind.role() != Role::Home {
        run.way_back = Some(monitor.context.kind);
    }
    let covered = replace_shown(monitor, run);
    monitor.behind.push(covered);
}

/// Shows the run with this role as the user has left it. Returns false if none waits.
pub(super) fn bring_forward(monitor: &mut Monitor, role: Role) -> bool {
    let Some(index) = monitor.behind.iter().position(|cx| cx.kind.role() == role) else {
        return false;
    };
    let run = monitor.behind.remove(index);
    cover(monitor, run);
    true
}

/// Returns a run without events.
pub(super) fn new_run(monitor: &Monitor, kind: RunKind, config: ClusterConfig) -> Context {
    Context::new(kind, config, monitor.context.settings.clone())
}

/// Requests a new cluster, or returns why there can be none. Asks once if the user would lose more
/// than the run.
pub(super) fn reset(monitor: &mut Monitor, is_confirmed: bool) -> Result<(), String> {
    monitor.home().map_or(Ok(()), check_reset)?;
    if !monitor.context.settings.starts_clusters {
        return Err("this monitor cannot start another cluster".to_owned());
    }
    let cost = monitor
        .home()
        .and_then(|cx| cost_of_reset(cx.timeline.has_work(), cx.kind.hosting().has_outputs));
    if !is_confirmed && let Some(cost) = cost {
        let question = format!("{cost}; reset again to go ahead");
        ask_to_repeat(&mut monitor.context, vec![Action::Reset], question);
    } else {
        monitor.show_home();
        monitor.context.feedback.effects.push(UiEffect::Reset);
    }
    Ok(())
}

/// Quits the monitor. If work would be lost, the monitor first says so, and quits at the second command.
pub(super) fn quit(monitor: &mut Monitor, is_confirmed: bool) {
    // The question concerns the cluster, and not the lesson.
    monitor.show_home();
    let cx = &mut monitor.context;
    let expects_saving =
        cx.settings.saves_runs && !cx.kind.is_course() && cx.front_end().has_screen();
    if !is_confirmed && expects_saving && cx.timeline.has_work() && !cx.is_run_saved() {
        let warning =
            "branches and bookmarks of this run are not saved; export them, or quit again to leave";
        return ask_to_repeat(cx, vec![Action::Quit], warning);
    }
    cx.feedback.effects.push(UiEffect::Quit);
}

/// Starts the demo on an untouched cluster, or else requests another one for it.
pub(super) fn request_demo(monitor: &mut Monitor) -> Result<(), String> {
    monitor.context.feedback.clear_message();
    if is_untouched(&monitor.context) {
        monitor.start_demo();
    } else if monitor.context.settings.starts_clusters {
        monitor.context.playback.stop();
        monitor.context.feedback.effects.push(UiEffect::Demo);
    } else {
        return Err("the demo needs an empty cluster, and this monitor cannot start one".into());
    }
    Ok(())
}

/// Says how the user returns to the lessons.
fn way_to_lessons(cx: &Context) -> String {
    let key = cx.settings.keys.name_of_key(CourseAction::Return);
    let key = if key.is_empty() { "lesson" } else { &key };
    format!("{key} returns to the lessons")
}

/// Describes what a new cluster would cost the user, apart from the run.
fn cost_of_reset(has_work: bool, has_outputs: bool) -> Option<String> {
    let work = "discards the branches and bookmarks of this run";
    let files = "completes the output files, which will not include the new cluster";
    let costs = [(has_work, work), (has_outputs, files)];
    let costs: Vec<_> = costs.into_iter().filter_map(|(is, cost)| is.then_some(cost)).collect();
    (!costs.is_empty()).then(|| format!("reset {}", costs.join(", and ")))
}
