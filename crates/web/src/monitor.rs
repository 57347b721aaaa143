//! The run of the user, the demo that may cover it, and the search in the background.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crate::run::Run;
use crate::wins::StoredWins;
use crate::{effects, host};
use epaxos_core::ClusterConfig;
use epaxos_core::timeline::opened_run::OpenedRun;
use epaxos_core::timeline::search::ScheduleSearch;
use epaxos_screens::app::Mode;
use epaxos_screens::context::Severity;
use epaxos_screens::ids::{PaneId, Screen};
use epaxos_screens::{App, MonitorSettings, ScreenEvent, UiEffect};

/// The size of a cluster, unless a link names another.
const REPLICAS: usize = 5;

pub(crate) struct Monitor {
    own: Run,
    demo: Option<Run>,
    /// The size of the next cluster.
    replicas: usize,
    search: Option<Search>,
    /// How often another app has taken the screen.
    switches: u64,
    /// The number of the user's run. A link or a file opens another.
    number: u32,
    /// The last runs before it, by their numbers, for Back and Forward.
    replaced: BTreeMap<u32, Run>,
    wins: StoredWins,
}

struct Search {
    states: ScheduleSearch,
    cancelled: Arc<AtomicBool>,
    /// The time since the last report of its progress.
    silent: Duration,
}

impl Monitor {
    pub(crate) fn new(settings: MonitorSettings) -> Self {
        let own = Run::new(App::new(ClusterConfig::new(REPLICAS), settings));
        let mut monitor = Self {
            own,
            demo: None,
            replicas: REPLICAS,
            search: None,
            switches: 0,
            number: 0,
            replaced: BTreeMap::new(),
            wins: StoredWins::default(),
        };
        monitor.open_cluster(REPLICAS);
        monitor
    }

    /// Returns the app of the user.
    pub(crate) fn app(&self) -> &App {
        &self.own.app
    }

    pub(crate) fn app_mut(&mut self) -> &mut App {
        &mut self.own.app
    }

    /// Returns the app on the screen.
    pub(crate) fn shown(&self) -> &App {
        &self.demo.as_ref().unwrap_or(&self.own).app
    }

    pub(crate) fn switches(&self) -> u64 {
        self.switches
    }

    pub(crate) fn number(&self) -> u32 {
        self.number
    }

    /// Takes over the wins of the other tabs.
    pub(crate) fn load_wins(&mut self) {
        self.wins.share(&mut self.own.app, self.number);
    }

    /// Ends a demo that covers the run. Returns whether there was one.
    pub(crate) fn uncover(&mut self) -> bool {
        let was_covered = self.demo.is_some();
        if was_covered {
            self.send(ScreenEvent::Paste(String::new()));
        }
        was_covered
    }

    /// Ends the demo, and leaves none of its steps in the visitor's run.
    pub(crate) fn discard_demo(&mut self) {
        self.uncover();
        if self.own.app.context.is_in_demo() {
            self.perform(vec![UiEffect::Reset]);
        }
    }

    /// Shows the visitor's run in place of a demo or a lesson.
    pub(crate) fn show_run(&mut self) {
        self.discard_demo();
        self.call(App::leave_lessons);
    }

    /// Shows the live cluster on the stage. A new one takes the place of a recording.
    pub(crate) fn play(&mut self) {
        self.show_run();
        if !self.own.app.context.timeline.is_live() {
            self.open_cluster(self.replicas);
        }
        self.call(|app| {
            app.context.settings.presenting = true;
            app.screens.shown = Screen::Overview;
            app.overlay = None;
            app.mode = Mode::Prompt;
        });
    }

    /// Replaces the run by an empty cluster.
    pub(crate) fn open_cluster(&mut self, replicas: usize) {
        if self.may_discard_run() {
            self.replicas = replicas;
            self.open(ClusterConfig::new(replicas), |app| app);
            self.own.app.mode = Mode::Prompt;
            self.own.start_cluster(ClusterConfig::new(replicas));
        }
    }

    /// Replaces the run by a recorded one.
    pub(crate) fn open_run(&mut self, name: &str, run: OpenedRun) {
        if self.may_discard_run() {
            self.open(run.recorded.run_tree.config().clone(), |app| app.with_opened_run(name, run));
        }
    }

    /// Asks the visitor if more than the steps would be lost, as `reset` does.
    fn may_discard_run(&mut self) -> bool {
        let may = !self.own.app.has_work()
            || host::confirm("Discard the branches and bookmarks of this run?");
        // In a frame, the browser may refuse without asking.
        if !may {
            let message = "this run stays, with its branches and bookmarks; reset discards it";
            self.notify(message.to_owned(), Severity::Plain);
        }
        may
    }

    fn open(&mut self, config: ClusterConfig, setup: impl FnOnce(App) -> App) {
        let settings = self.own.app.context.settings.clone();
        let mut app = App::new(config, MonitorSettings { presenting: false, ..settings });
        self.hand_over(&mut app);
        // A small overview has no picture of the cluster.
        app.context.settings.presenting =
            app.screens.layout(&app.context).pane(PaneId::Cluster).is_none();
        let highest = self.replaced.keys().copied().fold(self.number, u32::max);
        self.replace(highest + 1, Run::new(setup(app)));
    }

    /// Makes an earlier run that of the user again. Returns false if it is gone.
    pub(crate) fn restore(&mut self, number: u32) -> bool {
        if let Some(mut run) = self.replaced.remove(&number) {
            self.hand_over(&mut run.app);
            self.replace(number, run);
        }
        self.number == number
    }

    /// Gives another app all that does not belong to a run.
    fn hand_over(&self, app: &mut App) {
        let before = &self.own.app;
        let presenting = app.context.settings.presenting;
        app.context.settings =
            MonitorSettings { has_lessons: false, presenting, ..before.context.settings.clone() };
        app.adopt_progress(before.context.settings.lessons.clone());
        app.update(ScreenEvent::Resize(
            before.context.surface.area.width,
            before.context.surface.area.height,
        ));
        app.prompt = before.prompt.clone();
    }

    fn replace(&mut self, number: u32, run: Run) {
        self.own.app.leave_lessons();
        if self.search.take().is_some() {
            self.own.app.context.cancel_search();
        }
        let before = std::mem::replace(&mut self.own, run);
        if self.replaced.len() == REPLACED_MAX {
            self.replaced.pop_first();
        }
        self.replaced.insert(std::mem::replace(&mut self.number, number), before);
        self.demo = None;
        self.switches += 1;
    }

    /// Ends the demo, as any key does, and calls the app.
    pub(crate) fn call<T>(&mut self, call: impl FnOnce(&mut App) -> T) -> T {
        self.send(ScreenEvent::Paste(String::new()));
        self.call_shown(call)
    }

    /// Calls the app on the screen, and performs its effects.
    pub(crate) fn call_shown<T>(&mut self, call: impl FnOnce(&mut App) -> T) -> T {
        let result = call(self.demo.as_mut().unwrap_or(&mut self.own).app_now());
        self.send(ScreenEvent::Frame);
        result
    }

    pub(crate) fn change_settings(&mut self, change: impl Fn(&mut MonitorSettings)) {
        for run in self.demo.iter_mut().chain([&mut self.own]) {
            change(&mut run.app.context.settings);
        }
        self.send(ScreenEvent::Frame);
    }

    /// Shows a message. The sentences of the demo would hide it.
    pub(crate) fn notify(&mut self, message: String, severity: Severity) {
        self.call(|app| app.context.notify(message, severity));
    }

    pub(crate) fn show_error(&mut self, result: Result<(), String>) {
        if let Err(sentence) = result {
            self.notify(sentence, Severity::Bad);
        }
    }

    /// Processes an event. An input ends or pauses a demo that covers the run.
    pub(crate) fn send(&mut self, event: ScreenEvent) {
        let event = match &mut self.demo {
            None => Some(event),
            Some(demo) if demo.app.pauses_demo(&event) => {
                demo.update(event);
                None
            }
            Some(_) if event.is_input() => {
                (self.demo, self.switches) = (None, self.switches + 1);
                self.own.app.return_from_demo(event)
            }
            Some(_) if matches!(event, ScreenEvent::Mouse(_)) => None,
            Some(demo) => {
                demo.update(event.clone());
                Some(event)
            }
        };
        let effects = event.map(|event| self.own.update(event));
        self.perform(effects.unwrap_or_default());
    }

    pub(crate) fn advance(&mut self, elapsed: Duration) {
        if let Some(demo) = &mut self.demo {
            demo.advance(elapsed);
        }
        if let Some(search) = &mut self.search {
            search.silent += elapsed;
        }
        let effects = self.own.advance(elapsed);
        self.perform(effects);
    }

    /// Does a slice of the app's job, or of the search. Returns false if there is neither.
    pub(crate) fn work(&mut self) -> bool {
        if self.own.app.context.has_job() {
            self.send(ScreenEvent::ContinueJob);
            return true;
        }
        self.search.take_if(|it| it.cancelled.load(Ordering::Relaxed));
        let Some(Search { states, cancelled, silent }) = &mut self.search else { return false };
        if let Some(outcome) = states.advance(STATES_AT_ONCE) {
            self.own.app.finish_search(cancelled, Ok(outcome));
            self.search = None;
        } else if *silent >= PROGRESS_INTERVAL {
            *silent = Duration::ZERO;
            let (goal, progress) = (states.goal(), states.progress());
            let message = format!("searching for {goal}: {progress}; use cancel to stop");
            self.own.app.context.notify(message, Severity::Plain);
        }
        true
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
                UiEffect::Demo => {
                    let (mut demo, area) =
                        (Run::new(app.demo_beside(config.clone())), app.context.surface.area);
                    demo.start_cluster(config);
                    demo.update(ScreenEvent::Resize(area.width, area.height));
                    (self.demo, self.switches) = (Some(demo), self.switches + 1);
                }
                UiEffect::Find => match app.context.prepare_search() {
                    Ok((states, cancelled)) => {
                        self.search = Some(Search { states, cancelled, silent: Duration::ZERO });
                    }
                    Err(sentence) => app.context.notify(sentence, Severity::Bad),
                },
                UiEffect::StoreWins(new) => self.wins.store(app, new),
                effect => effects::perform(app, effect),
            }
        }
    }
}

/// The number of runs that Back can return to.
const REPLACED_MAX: usize = 4;

/// The number of states that a search visits before the page can draw again.
const STATES_AT_ONCE: u64 = 5;

/// The time between two reports of a search.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);
