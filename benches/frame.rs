//! Cost of a frame on every screen at 120x40, after short and long runs. It must not grow with the
//! length of the run (`docs/reference/performance.md`).
//!
//! `cargo bench --bench frame` prints, for each screen, the time to draw a frame after 500
//! instances and after 110,000 instances (more than a million steps), and the time to process one
//! more event. It also measures the overview at 200x60 under load.

use std::hint::black_box;
use std::time::Duration;

use criterion::{BatchSize, Criterion};
use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::session::Session;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::{ClusterConfig, ClusterEvent};
use epaxos_screens::action::Action;
use epaxos_screens::action::ScreenAction;
use epaxos_screens::app::App;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::cells::theme::Theme;
use epaxos_screens::chrome::render;
use epaxos_screens::command::ids::Screen;
use epaxos_screens::model::context::MonitorSettings;
use epaxos_screens::pane_key::Movement;
use epaxos_screens::pane_key::PaneKey;
use epaxos_screens::screens::key_bindings;
use ratatui::Terminal;
use ratatui::backend::TestBackend;

/// The monitor of a simulated cluster.
struct MonitoredCluster {
    app: App,
    cluster: SimulatedCluster,
    session: Session,
}

impl MonitoredCluster {
    /// Creates a cluster of five replicas and proposes `instances` writes, a thousand at a time.
    /// `conflict` percent of them write the same key.
    fn after(instances: u32, conflict: u32) -> Self {
        let mut cluster = SimulatedCluster::new(ClusterConfig::new(5));
        cluster.record_events();
        let app =
            App::new(ClusterConfig::new(5), MonitorSettings::new(Theme::Dark, key_bindings()))
                .with_log(epaxos_tui::tui::log_pane());
        let mut monitored = Self { app, cluster, session: Session::default() };
        monitored.app.update(ScreenEvent::Resize(120, 40));
        let mut left = instances;
        while left > 0 {
            let count = left.min(1_000);
            monitored.run(&format!("burst {count} keys=1000 conflict={conflict}"));
            monitored.run("settle");
            left -= count;
        }
        monitored
    }

    fn run(&mut self, line: &str) {
        let command = ScriptCommand::parse(line).expect("a command").expect("a command");
        self.session.perform(&mut self.cluster, &command).expect("the command is valid");
        let reports: Vec<Report> =
            self.cluster.take_events().into_iter().map(Report::Event).collect();
        for chunk in reports.chunks(2_048) {
            self.app.update(ScreenEvent::Reports(chunk.to_vec()));
        }
    }
}

fn frames(criterion: &mut Criterion, name: &str, monitored: &mut MonitoredCluster) {
    let mut group = criterion.benchmark_group(format!("frame/{name}"));
    group.sample_size(30);
    let mut terminal = Terminal::new(TestBackend::new(120, 40)).expect("a terminal");
    for screen in Screen::TABS {
        monitored.app.update(ScreenEvent::Execute(Action::Screen(ScreenAction::Show(screen))));
        group.bench_function(screen.name(), |bencher| {
            bencher.iter(|| {
                terminal.draw(|frame| render(frame, black_box(&monitored.app))).expect("a frame");
            });
        });
    }
    monitored
        .app
        .update(ScreenEvent::Execute(Action::Screen(ScreenAction::Show(Screen::Overview))));
    group.bench_function("Overview, after a key", |bencher| {
        let mut movements = [Movement::Up, Movement::Down].into_iter().cycle();
        bencher.iter(|| {
            let to = movements.next().expect("a cycle has no end");
            monitored.app.update(ScreenEvent::Execute(Action::Pane(PaneKey::Go(to))));
            terminal.draw(|frame| render(frame, black_box(&monitored.app))).expect("a frame");
        });
    });
    monitored
        .app
        .update(ScreenEvent::Execute(Action::Screen(ScreenAction::Show(Screen::SpaceTime))));
    (0..4).for_each(|_| {
        drop(monitored.app.update(ScreenEvent::Execute(Action::Pane(PaneKey::ZoomOut))));
    });
    group.bench_function("Space-time, overview", |bencher| {
        bencher.iter(|| {
            terminal.draw(|frame| render(frame, black_box(&monitored.app))).expect("a frame");
        });
    });
    monitored.app.update(ScreenEvent::Execute(Action::Screen(ScreenAction::Show(Screen::Graph))));
    for (name, command) in [
        ("Graph, matrix", Action::Pane(PaneKey::Matrix)),
        ("Graph, waiting", Action::Pane(PaneKey::Waiting)),
        ("Graph, walk", Action::Pane(PaneKey::Walk)),
    ] {
        monitored.app.update(ScreenEvent::Execute(command));
        group.bench_function(name, |bencher| {
            bencher.iter(|| {
                terminal.draw(|frame| render(frame, black_box(&monitored.app))).expect("a frame");
            });
        });
    }
    // The overview shows the view that was chosen last.
    monitored.app.update(ScreenEvent::Execute(Action::Pane(PaneKey::Walk)));
    group.finish();
}

/// Measures a frame of the overview at 200x60 under load: 16 new commands arrive for each frame, as at
/// 1,000 a second. The time includes the processing of their events.
fn under_load(criterion: &mut Criterion, name: &str, monitored: &mut MonitoredCluster) {
    let mut terminal = Terminal::new(TestBackend::new(200, 60)).expect("a terminal");
    let MonitoredCluster { app, cluster, session } = monitored;
    app.update(ScreenEvent::Resize(200, 60));
    app.update(ScreenEvent::Execute(Action::Screen(ScreenAction::Show(Screen::Overview))));
    let mut next_reports = || {
        for line in ["burst 16 keys=1000 conflict=20", "settle"] {
            let command = ScriptCommand::parse(line).expect("a command").expect("a command");
            session.perform(cluster, &command).expect("the command is valid");
        }
        cluster.take_events().into_iter().map(Report::Event).collect()
    };
    criterion.bench_function(&format!("load/{name}"), |bencher| {
        let frame = |reports| {
            let now = app.context().clock.unwrap_or_default() + Duration::from_millis(16);
            app.update_at(now, ScreenEvent::Reports(reports));
            terminal.draw(|frame| render(frame, black_box(app))).expect("a frame");
        };
        bencher.iter_batched(&mut next_reports, frame, BatchSize::PerIteration);
    });
}

/// Measures the work between two frames: processing an event and updating the data of the current
/// screen.
fn updates(criterion: &mut Criterion, name: &str, monitored: &mut MonitoredCluster) {
    let mut group = criterion.benchmark_group(format!("update/{name}"));
    group.sample_size(30);
    for screen in Screen::TABS {
        monitored.app.update(ScreenEvent::Execute(Action::Screen(ScreenAction::Show(screen))));
        group.bench_function(screen.name(), |bencher| {
            bencher.iter(|| {
                let event =
                    ClusterEvent::Conditions(monitored.app.context().view().conditions.clone());
                monitored.app.update(ScreenEvent::Reports(vec![Report::Event(black_box(event))]))
            });
        });
    }
    group.finish();
}

fn main() {
    let mut criterion = Criterion::default().configure_from_args();
    // A short run, a long run, and a run with a single key, which has components of hundreds of
    // instances.
    for (instances, conflict) in [(500, 5), (110_000, 5), (20_000, 100)] {
        let mut monitored = MonitoredCluster::after(instances, conflict);
        let view = monitored.app.context().view();
        eprintln!(
            "{instances} instances: {} steps, {} kept in {} MB, {} lines of the trace",
            view.log.len(),
            view.log.iter().len(),
            view.log.bytes() / 1_000_000,
            view.trace_len
        );
        let name = format!("{instances} instances, {conflict}% conflict");
        frames(&mut criterion, &name, &mut monitored);
        updates(&mut criterion, &name, &mut monitored);
        under_load(&mut criterion, &name, &mut monitored);
    }
    criterion.final_summary();
}
