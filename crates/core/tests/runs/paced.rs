//! The simulated cluster that runs by itself, as the web page uses it.

use std::time::Duration;

use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::service::{Order, ScriptRequest};
use epaxos_core::sim::cluster::paced::PacedCluster;
use epaxos_core::timeline::branch_format::{known, recording};
use epaxos_core::timeline::opened_run::OpenedRun;
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::{ClusterConfig, ClusterEvent};
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::network::slow_motion::SlowMotion;
use epaxos_observe::view::View;
use epaxos_protocol::terms::id::ReplicaId;

use epaxos_testkit::size::scaled;

/// Five replicas in slow motion, and what a monitor learns from their reports.
pub struct Watched {
    cluster: PacedCluster,
    view: View,
    pub run: RunTree,
    now: u64,
    /// The time of each answer, in milliseconds.
    answers: Vec<u64>,
    /// The time and the output of each command.
    outputs: Vec<(u64, String)>,
}

impl Watched {
    pub fn after(lines: &str, milliseconds: u64) -> Self {
        let config = ClusterConfig::new(5);
        let slow = NetworkConditions { slow: SlowMotion::USUAL, ..NetworkConditions::default() };
        let (view, run) = (View::new(config.clone()), RunTree::new(config.clone()));
        let cluster = PacedCluster::new(config, slow);
        let mut watched = Self { cluster, view, run, now: 0, answers: vec![], outputs: vec![] };
        watched.play(lines, milliseconds);
        watched
    }

    /// Sends commands, and lets time pass in frames of 20 ms.
    fn play(&mut self, lines: &str, milliseconds: u64) {
        for line in lines.split_terminator(';') {
            let command = ScriptCommand::parse(line).unwrap().unwrap();
            self.cluster.request(ScriptRequest {
                id: 0,
                default_replica: ReplicaId(0),
                order: Order::Command(command),
            });
        }
        self.frame(0);
        (0..milliseconds / 20).for_each(|_| self.frame(20));
    }

    fn frame(&mut self, milliseconds: u64) {
        self.now += milliseconds;
        for report in self.cluster.advance(Duration::from_millis(milliseconds)) {
            match report {
                Report::Event(event) => self.record(event),
                Report::Submitted { .. } | Report::Refused(_) | Report::Progress { .. } => {}
                Report::Answer(_) => self.answers.push(self.now),
                Report::CommandOutput { result, .. } => {
                    self.outputs.push((self.now, result.map_or_else(|it| it, |it| it.join(";"))));
                }
            }
        }
    }

    fn record(&mut self, event: ClusterEvent) {
        self.run.record_event(BranchId::MAIN, &event);
        self.view.apply(event);
        self.run.record_steps(BranchId::MAIN, &self.view.log);
    }
}

#[test]
fn an_answer_takes_two_hops_and_is_reported_once() {
    assert_eq!(Watched::after("put x 1", 3000).answers, [800]);
    assert_eq!(Watched::after("slow off;put x 1", 3000).answers, [0]);
}

#[test]
fn a_pause_stops_the_time() {
    let mut watched = Watched::after("put x 1", 600);
    watched.play("pause", 60_000);
    assert_eq!((watched.view.log.len(), watched.answers.len()), (3, 0));
    watched.play("run", 1000);
    assert_eq!(watched.answers, [60_800]);
}

#[test]
fn sleep_and_settle_take_their_time_and_hold_up_later_commands() {
    let watched = Watched::after("sleep 1s;put x 1;settle;get x;settle;answered", 5000);
    let outputs: Vec<_> = watched.outputs.iter().map(|(at, text)| (*at, text.as_str())).collect();
    assert_eq!(outputs, [1000, 1000, 2200, 2200, 3400, 3400].map(|at| (at, "")));
    assert_eq!(watched.answers, [1800, 3000]);
}

#[test]
fn a_breakpoint_pauses_at_its_step() {
    let watched = Watched::after("break kind:PreAcceptReply;put x 1", 3000);
    assert!(watched.view.conditions.paused);
    let hit = watched.view.breakpoint_hit.as_ref().expect("a hit");
    assert_eq!((hit.entry, watched.view.log.len()), (3, 4));
}

#[test]
fn a_clock_that_is_ahead_goes_on() {
    let mut watched = Watched::after("clock R0 1h;partition R0 / R1 R2 R3 R4;put x 1", 200);
    watched.play("heal", 20_000);
    assert_eq!(watched.answers.len(), 1);
    let mut cut = Watched::after("clock R0 1h;partition R0 / R1 R2 R3 R4;put x 1", 500);
    let steps = cut.view.log.len();
    cut.play("", 5000);
    assert!(cut.view.log.len() > steps, "R0 repeats its messages");
}

#[test]
fn one_frame_does_a_limited_amount_of_work() {
    let mut watched = Watched::after("slow off;burst 2001;burst 100 keys=100", 0);
    assert_eq!(watched.outputs[1].1, "a burst in the simulator has at most 2000 commands");
    assert_eq!(watched.view.log.len(), 100 + 200);
    watched.play("", 200);
    assert_eq!(watched.answers.len(), 100);
}

#[test]
fn scaled_runs_with_random_commands_replay() {
    let lines = "put x 1;put x 2 @R4;crash R1;restart R1;wake R0;wake R3;pause;run;step;round;loss 20;\
                 dup 20;heal;partition R0 R1 / R2 R3 R4;slow off;slow 200ms;load 20/s conflict=50;load off;\
                 wipe R2;replace R2;resize 7;resize 3;hold kind=Commit;release;settle;sleep 1s;delay 30ms";
    let lines: Vec<_> = lines.split(';').collect();
    for seed in 0..scaled(30) {
        let (mut random, mut watched) = (fastrand::Rng::with_seed(seed), Watched::after("", 0));
        for _ in 0..30 {
            watched.play(lines[random.usize(..lines.len())], random.u64(..1000));
        }
        let text = recording(&watched.run, BranchId::MAIN).unwrap();
        let mut opened = OpenedRun::read("run", text.as_bytes()).unwrap();
        assert_eq!(opened.problems, Vec::<String>::new(), "seed {seed}");
        let replayed = opened.recorded.run_tree.at(BranchId::MAIN, u64::MAX).unwrap();
        assert_eq!(known(replayed.view()), known(&watched.view), "seed {seed}");
    }
}
