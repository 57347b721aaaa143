//! A user whose cluster runs by itself, in virtual time.

use std::time::Duration;

use epaxos_core::sim::cluster::paced::PacedCluster;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_screens::app::Mode;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::input::{KeyModifiers, MouseButton, MouseEvent, MouseEventKind};
use epaxos_screens::model::effect::UiEffect;

use crate::monitor::scripted_cluster::ScriptedCluster;
use crate::monitor::user::{User, key};

pub struct Viewer {
    /// Reads the screen. Its own cluster is unused.
    pub user: User,
    cluster: PacedCluster,
    now: Duration,
}

impl Viewer {
    /// Starts at the prompt, and types these lines.
    pub fn new(replicas: usize, size: (u16, u16), lines: &[&str]) -> Self {
        let mut user = User::with(ScriptedCluster::new(replicas), size);
        user.app.set_mode(Mode::Prompt);
        let cluster = PacedCluster::new(ClusterConfig::new(replicas), NetworkConditions::default());
        let mut viewer = Self { user, cluster, now: Duration::ZERO };
        for line in lines {
            viewer.enter(line);
        }
        viewer
    }

    pub fn enter(&mut self, line: &str) {
        self.send(ScreenEvent::Paste(line.to_owned()));
        self.press("Enter");
    }

    /// Presses keys. `names` separates them with spaces.
    pub fn press(&mut self, names: &str) {
        for name in names.split(' ') {
            self.send(ScreenEvent::Key(key(name)));
            self.advance(Duration::ZERO);
        }
    }

    /// Presses keys before the cluster has answered the first.
    pub fn press_at_once(&mut self, names: &str) {
        names.split(' ').for_each(|name| self.send(ScreenEvent::Key(key(name))));
    }

    pub fn click(&mut self, column: u16, row: u16) {
        self.use_mouse(MouseEventKind::Down(MouseButton::Left), column, row);
    }

    pub fn scroll_up(&mut self, column: u16, row: u16) {
        self.use_mouse(MouseEventKind::ScrollUp, column, row);
    }

    fn use_mouse(&mut self, kind: MouseEventKind, column: u16, row: u16) {
        self.send(ScreenEvent::Mouse(MouseEvent {
            kind,
            column,
            row,
            modifiers: KeyModifiers::NONE,
        }));
        self.advance(Duration::ZERO);
    }

    /// Replaces the cluster by one that reports nothing.
    pub fn end_cluster(&mut self) {
        self.cluster =
            PacedCluster::new(self.user.view().config.clone(), NetworkConditions::default());
        self.cluster.advance(Duration::ZERO);
    }

    /// Lets a tenth of a second pass.
    pub fn glance(&mut self) {
        self.advance(GLANCE);
        if self.now.subsec_millis().is_multiple_of(500) {
            self.send(ScreenEvent::Tick(self.now));
        }
    }

    pub fn watch(&mut self, seconds: u32) {
        (0..10 * seconds).for_each(|_| self.glance());
    }

    /// Watches until the screen has a text.
    #[track_caller]
    pub fn watch_for(&mut self, text: &str, seconds: u32) {
        for _ in 0..=10 * seconds {
            if self.user.text().contains(text) {
                return;
            }
            self.glance();
        }
        panic!("no {text} within {seconds} s\n{}", self.user.text());
    }

    /// Returns the sentences of the story on the screen, without their signs.
    pub fn sentences(&self) -> Vec<String> {
        let area = self.user.app.layout().message;
        let sentence = |row: &String| Some(row.split_once(['✓', '►'])?.1.trim().to_owned());
        self.user.rows_in(area).iter().filter_map(sentence).collect()
    }

    fn advance(&mut self, time: Duration) {
        self.now += time;
        let reports = self.cluster.advance(time);
        if !reports.is_empty() {
            self.send(ScreenEvent::Reports(reports));
        }
        if self.user.app.is_moving() {
            self.send(ScreenEvent::Frame);
        }
    }

    fn send(&mut self, event: ScreenEvent) {
        self.user.set_clock(self.now);
        for effect in self.user.app.update(event) {
            match effect {
                UiEffect::Request(request) => self.cluster.request(request),
                effect => self.user.effects.push(effect),
            }
        }
    }
}

const GLANCE: Duration = Duration::from_millis(100);
