//! The run of the visitor, and the earlier ones to which the browser can go back.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::run::Run;
use crate::wins::StoredWins;
use crate::{effects, host};
use epaxos_core::ClusterConfig;
use epaxos_core::timeline::opened_run::OpenedRun;
use epaxos_screens::Monitor;
use epaxos_screens::RunKind;
use epaxos_screens::app::Mode;
use epaxos_screens::cells::area::SizeClass;
use epaxos_screens::command::ids::{PaneId, Screen};
use epaxos_screens::model::context::Severity;
use epaxos_screens::{App, MonitorSettings, ScreenEvent, UiEffect};

/// The size of a cluster, unless a link names another.
const REPLICAS: usize = 5;

pub(crate) struct Visit {
    own: Run,
    /// The size of the next cluster.
    replicas: usize,
    /// How often another app has taken the screen.
    switches: u64,
    /// The number of the user's run. A link or a file opens another.
    number: u32,
    /// The last runs before it, by their numbers, for Back and Forward.
    replaced: BTreeMap<u32, Run>,
    wins: StoredWins,
}

impl Visit {
    pub(crate) fn new(settings: MonitorSettings) -> Self {
        let own = Run::new(App::new(ClusterConfig::new(REPLICAS), settings));
        let mut visit = Self {
            own,
            replicas: REPLICAS,
            switches: 0,
            number: 0,
            replaced: BTreeMap::new(),
            wins: StoredWins::default(),
        };
        visit.open_cluster(REPLICAS);
        visit
    }

    /// Returns the app of the user.
    pub(crate) fn app(&self) -> &App {
        &self.own.app
    }

    pub(crate) fn switches(&self) -> u64 {
        self.switches
    }

    pub(crate) fn number(&self) -> u32 {
        self.number
    }

    /// Takes over the wins of the other tabs.
    pub(crate) fn load_wins(&mut self) {
        self.own.app.call(|monitor| self.wins.share(monitor, self.number));
    }

    /// Ends a demo that covers the run. Returns whether there was one.
    pub(crate) fn uncover(&mut self) -> bool {
        let was_covered = self.app().context().kind == RunKind::Demo;
        if was_covered {
            self.send(ScreenEvent::Paste(String::new()));
        }
        was_covered
    }

    /// Ends the demo, and leaves none of its steps in the visitor's run.
    pub(crate) fn discard_demo(&mut self) {
        self.uncover();
        if self.own.app.context().is_in_demo() {
            self.perform(vec![UiEffect::Reset]);
        }
    }

    /// Shows the visitor's run in place of a demo or a lesson.
    pub(crate) fn show_run(&mut self) {
        self.discard_demo();
        self.call(Monitor::show_home);
    }

    /// Shows the live cluster on the stage. A new one takes the place of a recording.
    pub(crate) fn play(&mut self) {
        self.show_run();
        if !self.own.app.context().timeline.is_live() {
            self.open_cluster(self.replicas);
        }
        self.call(|monitor| {
            monitor.settings_mut().presenting = true;
            monitor.show_screen(Screen::Overview);
        });
        self.call_app(|app| {
            app.set_window(None);
            app.set_mode(Mode::Prompt);
        });
    }

    /// Replaces the run by an empty cluster.
    pub(crate) fn open_cluster(&mut self, replicas: usize) {
        if self.may_discard_run() {
            self.replicas = replicas;
            self.open(ClusterConfig::new(replicas), Mode::Prompt, |monitor| monitor);
            self.own.start_cluster(ClusterConfig::new(replicas));
        }
    }

    /// Replaces the run by a recorded one.
    pub(crate) fn open_run(&mut self, name: &str, run: OpenedRun) {
        if self.may_discard_run() {
            self.open(run.recorded.run_tree.config().clone(), Mode::Normal, |monitor| {
                monitor.with_opened_run(name, run)
            });
        }
    }

    /// Asks the visitor if more than the steps would be lost, as `reset` does.
    fn may_discard_run(&mut self) -> bool {
        let may = !self.app().monitor().has_work()
            || host::confirm("Discard the branches and bookmarks of this run?");
        // In a frame, the browser may refuse without asking.
        if !may {
            let message = "this run stays, with its branches and bookmarks; reset discards it";
            self.notify(message.to_owned(), Severity::Plain);
        }
        may
    }

    fn open(&mut self, config: ClusterConfig, mode: Mode, setup: impl FnOnce(Monitor) -> Monitor) {
        let settings =
            MonitorSettings { presenting: false, ..self.app().context().settings.clone() };
        let mut empty = App::new(config, settings);
        empty.take_over_from(self.app());
        // A small overview has neither the room for the four views nor a picture of the cluster.
        let layout = empty.layout();
        let needs_stage = layout.size != SizeClass::Large && layout.pane(PaneId::Cluster).is_none();
        let mut monitor = empty.into_monitor();
        monitor.settings_mut().presenting = needs_stage;
        let highest = self.replaced.keys().copied().fold(self.number, u32::max);
        self.replace(highest + 1, Run::new(App::of(setup(monitor), mode)));
    }

    /// Makes an earlier run that of the user again. Returns false if it is gone.
    pub(crate) fn restore(&mut self, number: u32) -> bool {
        if let Some(run) = self.replaced.remove(&number) {
            self.replace(number, run);
        }
        self.number == number
    }

    fn replace(&mut self, number: u32, mut run: Run) {
        run.app.take_over_from(self.app());
        self.own.app.call(Monitor::show_home);
        let before = std::mem::replace(&mut self.own, run);
        if self.replaced.len() == REPLACED_MAX {
            self.replaced.pop_first();
        }
        self.replaced.insert(std::mem::replace(&mut self.number, number), before);
        self.switches += 1;
    }

    /// Ends the demo, as any key does, and calls the model.
    pub(crate) fn call<T>(&mut self, call: impl FnOnce(&mut Monitor) -> T) -> T {
        self.send(ScreenEvent::Paste(String::new()));
        self.call_app(|app| app.call(call))
    }

    /// Calls the app, and performs its effects.
    pub(crate) fn call_app<T>(&mut self, call: impl FnOnce(&mut App) -> T) -> T {
        let result = call(self.own.app_now());
        self.send(ScreenEvent::Frame);
        result
    }

    pub(crate) fn change_settings<T>(
        &mut self,
        change: impl FnOnce(&mut MonitorSettings) -> T,
    ) -> T {
        self.call_app(|app| app.call(|monitor| change(monitor.settings_mut())))
    }

    /// Shows a message. The sentences of the demo would hide it.
    pub(crate) fn notify(&mut self, message: String, severity: Severity) {
        self.call(|monitor| monitor.notify(message, severity));
    }

    pub(crate) fn show_error(&mut self, result: Result<(), String>) {
        if let Err(sentence) = result {
            self.notify(sentence, Severity::Bad);
        }
    }

    pub(crate) fn send(&mut self, event: ScreenEvent) {
        let effects = self.own.update(event);
        self.perform(effects);
    }

    pub(crate) fn advance(&mut self, elapsed: Duration) {
        let effects = self.own.advance(elapsed);
        self.perform(effects);
    }

    /// Does a slice of a job. Returns false if there is none.
    pub(crate) fn work(&mut self) -> bool {
        let has_job = self.app().context().can_use_idle_time();
        if has_job {
            self.send(ScreenEvent::ContinueJob);
        }
        has_job
    }

    fn perform(&mut self, effects: Vec<UiEffect>) {
        for effect in effects {
            let (app, config) = (&mut self.own.app, ClusterConfig::new(self.replicas));
            match effect {
                UiEffect::Reset => {
                    app.open_cluster(config.clone(), Vec::new());
                    self.own.start_cluster(config);
                    // Pasted commands may have waited for the cluster.
                    self.send(ScreenEvent::Frame);
                }
                UiEffect::Demo => self.own.start_demo(config),
                UiEffect::StoreWins(new) => app.call(|monitor| self.wins.store(monitor, new)),
                effect => effects::perform(app, effect),
            }
        }
    }
}

/// The number of runs that Back can return to.
const REPLACED_MAX: usize = 4;
