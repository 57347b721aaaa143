//! The start and the end of a monitor, with or without a screen: what it recalls, and what it saves.

use std::env;
use std::fmt::Write;
use std::io::{self, IsTerminal};
use std::path::PathBuf;

use crate::tui::state_folder::{RunSource, StateFolder, UserState};
use crate::tui::{MonitorOptions, environment};
use epaxos_files::output::write_numbered;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::text::count::counted;
use epaxos_protocol::terms::command::text;
use epaxos_screens::FrontEnd;
use epaxos_screens::Monitor;
use epaxos_screens::Prompt;
use epaxos_screens::command::keys::Keyboard;
use epaxos_screens::{MonitorSettings, Theme, Wins};

/// One use of the monitor.
pub(crate) struct Visit {
    folder: Option<StateFolder>,
    /// The content of the folder at the start.
    start: UserState,
    source: RunSource,
    /// The theme that the user has asked for, if any.
    pub theme: Option<Theme>,
}

impl Visit {
    /// Returns the visit, and a monitor that knows the user's progress and wins.
    pub(crate) fn begin(
        options: &mut MonitorOptions,
        config: ClusterConfig,
        front_end: FrontEnd,
    ) -> (Self, Monitor) {
        let folder = options.state.clone();
        // The end reports a file that cannot be read.
        let start = folder.as_ref().and_then(|folder| folder.load().ok()).unwrap_or_default();
        let theme = options.theme.or_else(environment::required_theme).or(start.theme);
        let mut settings = MonitorSettings {
            keyboard: Keyboard::of_locale(&environment::locale().unwrap_or_default()),
            ascii: options.ascii,
            mouse: options.mouse,
            lessons: start.lessons.clone(),
            saves_runs: folder.as_ref().is_some_and(|folder| folder.saved_runs > 0),
            front_end,
            ..MonitorSettings::new(theme.unwrap_or_default(), options.keys.clone())
        };
        settings.rerun = options.rerun.unwrap_or(settings.rerun);
        settings.kept_runs =
            folder.iter().flat_map(|folder| folder.kept_runs().into_keys()).collect();
        let mut monitor = Monitor::new(options.kind, config, settings);
        if let Some((title, lines)) = options.window.take() {
            monitor.show_window(title, lines);
        }
        if let Some(test) = options.failed_test.take() {
            monitor = monitor.with_failed_test(test);
        }
        // A script may also use `--plain`, so the front end does not tell who gives the commands.
        let source = if io::stdin().is_terminal() { RunSource::Typed } else { RunSource::Piped };
        let visit = Self { folder, start, source, theme };
        // The next win or `hand in` reports a file that cannot be read.
        monitor.add_wins(visit.stored_wins().unwrap_or_default());
        (visit, monitor)
    }

    pub(crate) fn folder(&self) -> Option<&StateFolder> {
        self.folder.as_ref()
    }

    /// Returns the wins that all monitors have stored so far.
    pub(crate) fn stored_wins(&self) -> Result<Wins, String> {
        let stored = self.folder.as_ref().map(StateFolder::wins).transpose();
        stored.map(Option::unwrap_or_default).map_err(|error| format!("{error:#}"))
    }

    /// Stores new wins, and returns them with those of other monitors.
    pub(crate) fn save_wins(&self, new: Wins) -> anyhow::Result<Wins> {
        match &self.folder {
            Some(folder) => folder.save_wins(new),
            None => Ok(new),
        }
    }

    /// Saves a run that a new cluster replaces. Returns what the user must know about it.
    pub(crate) fn save_replaced_run(&self, monitor: &Monitor) -> Option<String> {
        Some(match (self.folder.as_ref()?.save_run_of(monitor, self.source), saved_part(monitor)) {
            (Ok(false), _) => return None,
            (Ok(true), None) => {
                "epaxos-tui resume opens the previous run until the next is saved".to_owned()
            }
            (Ok(true), Some(part)) => format!("the previous run is saved {part}"),
            (Err(error), _) => format!("{error:#}"),
        })
    }

    /// Saves the run and the user's place. Returns a sentence about the run, if it was one to save.
    pub(crate) fn end(
        self,
        monitor: &mut Monitor,
        prompt: &Prompt,
        chosen: Option<Theme>,
    ) -> anyhow::Result<Option<String>> {
        monitor.show_home();
        let Some(folder) = self.folder else { return Ok(None) };
        let is_saved = folder.save(self.source, monitor, prompt, &self.start, chosen)?;
        let part = saved_part(monitor).map(|part| format!(" {part}")).unwrap_or_default();
        let mut sentence = format!("The run is saved{part}; epaxos-tui resume opens it.");
        if let Some(place) = monitor.context().timeline.place() {
            let place = text(place.as_bytes());
            write!(
                sentence,
                "\nLater changes are not in {place}; to put them there, type save! {place} after resume."
            )?;
        }
        Ok(is_saved.then_some(sentence))
    }

    /// Returns the lines of earlier visits, the oldest first.
    pub(crate) fn history(&self) -> &[String] {
        &self.start.history
    }
}

/// Writes the text to hand in as a file, and returns its name. The state folder is hidden, so a student would not
/// find a file there when attaching it.
pub(crate) fn write_hand_in(text: &str) -> Result<String, String> {
    let write_to = |folder: PathBuf| write_numbered(&folder, "epaxos-wins", "txt", text);
    let file =
        write_to(env::current_dir().unwrap_or_default()).or_else(|_| write_to(env::temp_dir()));
    file.map_err(|error| error.to_string())
}

/// Says which part of a run the monitor has, unless it has all.
fn saved_part(monitor: &Monitor) -> Option<String> {
    let main = monitor.context().timeline.run_tree().main();
    Some(format!("only for its first {}, because {}", counted(main.len(), "step"), main.ended?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_core::timeline::tree::BranchId;
    use epaxos_observe::events::cluster_event::ClusterEvent;
    use epaxos_observe::events::replay_step::{ReplayInput, ReplayStep};
    use epaxos_protocol::terms::id::ReplicaId;
    use epaxos_protocol::terms::time::Time;

    #[test]
    fn the_end_names_the_saved_part_of_a_run_with_skipped_events_and_the_name_that_lacks_it() {
        let folder = tempfile::tempdir().unwrap();
        let state = Some(StateFolder { path: folder.path().to_owned(), saved_runs: 1 });
        let mut options = MonitorOptions { state, ..MonitorOptions::default() };
        let (visit, monitor) =
            Visit::begin(&mut options, ClusterConfig::new(3), FrontEnd::Terminal);
        let mut tree = monitor.context().timeline.run_tree().clone();
        let replica = ReplicaId(0);
        tree.add_step(
            BranchId::MAIN,
            ReplayStep { replica, now: Time(0), input: ReplayInput::Crash, unseen: None },
        );
        tree.record_event(BranchId::MAIN, &ClusterEvent::Throttled { replica, skipped: 9 });
        let monitor = monitor.with_recording(tree);
        let part = "saved only for its first 1 step, because the monitor skipped the events";
        assert!(visit.save_replaced_run(&monitor).unwrap().contains(part));
        let mut monitor = monitor.with_place(Some("week 3"));
        let last = visit.end(&mut monitor, &Prompt::default(), None).unwrap().unwrap();
        assert!(
            last.contains(part) && last.ends_with(r#"type save! "week 3" after resume."#),
            "{last}"
        );
    }
}
