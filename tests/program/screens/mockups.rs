//! The situations that the screens are designed for. The scripts `mockups/*.script` create them on
//! a live cluster. Snapshots beside the scripts contain the screens.
//!
//! The replicas and their network are real. They run in lockstep, so that the screens are always
//! the same. The screens show fixed ports instead of the free ports that the cluster uses.

use std::collections::VecDeque;
use std::path::Path;

use epaxos_core::script::file::Script;
use epaxos_core::script::service::ScriptRequest;
use epaxos_core::script::service::Service;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::{ClusterConfig, ClusterEvent, Effect};
use epaxos_screens::app::App;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::cells::theme::Theme;
use epaxos_screens::chrome::render;
use epaxos_screens::command::ids::PaneId;
use epaxos_screens::model::context::MonitorSettings;
use epaxos_screens::model::effect::UiEffect;
use epaxos_screens::panes::deliverable::DeliverablePane;
use epaxos_screens::panes::deliverable::deliverables::Deliverable;
use epaxos_screens::screens::key_bindings;
use epaxos_server::ClusterOptions;
use epaxos_server::live::cluster::{ClusterHandle, ShutdownReport, spawn};
use ratatui::Terminal;
use ratatui::backend::TestBackend;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};

use epaxos_testkit::monitor::{picture, user};

use epaxos_testkit::live::start_live;

/// A monitor of a live cluster, without a terminal.
struct Monitor {
    app: App,
    requests: UnboundedSender<ScriptRequest>,
    reports: UnboundedReceiver<Report>,
    thread: std::thread::JoinHandle<ShutdownReport>,
    /// How many answers the replicas have sent, and how many of them have reached their clients.
    replies: usize,
    answers: usize,
}

impl Monitor {
    fn start() -> Self {
        let options = ClusterOptions { thrifty: false, ..ClusterOptions::embedded(5) };
        let cluster = start_live(&options, true).expect("free ports");
        let endpoints = (0..5).map(|index| format!("127.0.0.1:{}", 50_051 + index)).collect();
        let config = ClusterConfig { endpoints, ..cluster.view().config.clone() };
        let ClusterHandle { requests, reports, thread } =
            spawn(cluster, Service::default()).expect("a thread");
        let app = App::new(config, MonitorSettings::new(Theme::Dark, key_bindings()));
        Self { app, requests, reports, thread, replies: 0, answers: 0 }
    }

    /// Sends an event to the app and executes the resulting requests. Waits for the output of each
    /// one.
    fn send(&mut self, event: ScreenEvent) {
        let mut events = VecDeque::from([event]);
        while let Some(event) = events.pop_front() {
            for effect in self.app.update(event) {
                let UiEffect::Request(request) = effect else { continue };
                let id = request.id;
                self.requests.send(request).expect("a running cluster");
                loop {
                    let report = self.receive();
                    let is_output =
                        matches!(&report, Report::CommandOutput { request, .. } if *request == id);
                    events.push_back(ScreenEvent::Reports(vec![report]));
                    if is_output {
                        break;
                    }
                }
            }
        }
    }

    fn receive(&mut self) -> Report {
        let report = self.reports.blocking_recv().expect("a report of the cluster");
        match &report {
            Report::Event(ClusterEvent::Step(step)) => {
                let is_reply = |effect: &&Effect| matches!(effect, Effect::Reply(_));
                self.replies += step.effects.iter().filter(is_reply).count();
            }
            Report::Answer(_) => self.answers += 1,
            _ => {}
        }
        report
    }

    fn press(&mut self, keys: &str) {
        keys.split(' ').for_each(|name| self.send(ScreenEvent::Key(user::key(name))));
    }

    fn run(&mut self, script: &str) {
        let path = Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("tests/program/screens/mockups")
            .join(script);
        let script = Script::parse(&std::fs::read_to_string(path).expect("a script"));
        for (_, command) in script.expect("a script").commands {
            self.press("i");
            self.send(ScreenEvent::Paste(command.to_string()));
            self.press("Enter Esc");
        }
        // An answer reaches its client some time after the step that sends it.
        while self.answers < self.replies {
            let report = self.receive();
            self.send(ScreenEvent::Reports(vec![report]));
        }
        // The order of the answers varies, so the snapshot excludes the last message.
        self.app.call(epaxos_screens::Monitor::clear_message);
    }

    fn picture(&mut self, width: u16, height: u16) -> String {
        self.send(ScreenEvent::Resize(width, height));
        let mut terminal = Terminal::new(TestBackend::new(width, height)).expect("a terminal");
        terminal.draw(|frame| render(frame, &self.app)).expect("a frame");
        picture::with_styles(terminal.backend().buffer())
    }

    fn stop(self) {
        let Self { requests, reports, thread, .. } = self;
        drop((requests, reports));
        thread.join().expect("the cluster stops");
    }
}

/// Compares a screen with its snapshot.
fn compare(monitor: &mut Monitor, name: &str, (width, height): (u16, u16)) {
    let picture = monitor.picture(width, height);
    insta::with_settings!({ snapshot_path => "mockups", prepend_module_to_snapshot => false, omit_expression => true }, {
        insta::assert_snapshot!(format!("{name}_{width}x{height}"), picture);
    });
}

const LARGE: (u16, u16) = (120, 40);

const SMALL: (u16, u16) = (80, 24);

#[test]
fn overview() {
    for size in [LARGE, SMALL] {
        let mut monitor = Monitor::start();
        monitor.send(ScreenEvent::Resize(size.0, size.1));
        monitor.run("overview.script");
        // Select R0's write, then R1's reply to R4. The screen previews the delivery of this reply.
        while monitor.app.screens().focused(monitor.app.context()) != PaneId::Instances {
            monitor.press("Tab");
        }
        monitor.press("k k k k");
        while monitor.app.screens().focused(monitor.app.context()) != PaneId::Messages {
            monitor.press("Tab");
        }
        monitor.press("g");
        let row =
            monitor.app.screens().panes.of::<DeliverablePane>().list.rows().iter().position(
                |row| matches!(row, Deliverable::Message(id) if id.to_string() == "R1-1"),
            );
        (0..row.expect("it is held")).for_each(|_| monitor.press("j"));
        compare(&mut monitor, "overview", size);
        monitor.stop();
    }
}

#[test]
fn space_time() {
    for size in [LARGE, SMALL] {
        let mut monitor = Monitor::start();
        monitor.send(ScreenEvent::Resize(size.0, size.1));
        monitor.run("space_time.script");
        monitor.press("2");
        monitor.app.settings_mut().ascii = size == SMALL;
        compare(&mut monitor, "space_time", size);
        monitor.stop();
    }
}

#[test]
fn graph() {
    for size in [LARGE, SMALL] {
        let mut monitor = Monitor::start();
        monitor.send(ScreenEvent::Resize(size.0, size.1));
        monitor.run("graph.script");
        monitor.press("3 g");
        while monitor.app.context().selection.instance.map(|id| id.to_string()).as_deref()
            != Some("R4.0")
        {
            monitor.press("j");
        }
        compare(&mut monitor, "graph", size);
        monitor.stop();
    }
}
