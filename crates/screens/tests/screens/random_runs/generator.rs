//! Seeded runs with faults and changes of the members, played through the screens.

use std::fmt;

use epaxos_core::script::command::ScriptCommand;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_screens::app::screen_event::ScreenEvent;
use fastrand::Rng;

use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

/// A run and its monitor. `Display` writes what a failed test needs: the seed, the script and the screen.
pub struct RandomRun {
    pub user: User,
    /// The source of all choices. Tests may draw their own from it.
    pub random: Rng,
    seed: u64,
    script: Vec<String>,
}

impl RandomRun {
    /// Starts a cluster of 3 to 9 replicas in a terminal from 80x24 to 200x60. Some truncate early.
    pub fn new(seed: u64) -> Self {
        let mut random = Rng::with_seed(seed);
        let mut config = ClusterConfig::new([3, 3, 5, 5, 5, 7, 9][random.usize(..7)]);
        if random.u8(..4) == 0 {
            (config.options.retention.gossip_every, config.options.retention.retain) = (4, 2);
        }
        let size = [(80, 24), (100, 30), (120, 40), (120, 40), (200, 60)][random.usize(..5)];
        let mut user = User::with(ScriptedCluster::with_config(config), size);
        // A request for a preview must not move the cluster.
        user.cluster.settles = false;
        Self { user, random, seed, script: Vec::new() }
    }

    /// Executes one random command, which the cluster may refuse, and shows its events.
    pub fn advance(&mut self) {
        let line = self.command();
        self.user.cluster.perform(&ScriptCommand::parse(&line).expect(&line).expect(&line));
        self.script.push(line);
        let reports = self.user.cluster.take_reports();
        self.user.send(ScreenEvent::Reports(reports));
    }

    fn command(&mut self) -> String {
        let (replicas, random) = (self.user.view().replicas.len(), &mut self.random);
        let (one, other) = (random.usize(..replicas), random.usize(..replicas));
        let (key, value) = (["x", "x", "y", "hot"][random.usize(..4)], self.script.len());
        match random.u8(..100) {
            0..20 => format!("put {key} {value} @R{one}"),
            20..26 => format!("get {key} @R{one}"),
            26..28 => format!("txn if x absent then put y {value} else get {key} @R{one}"),
            28..30 => format!("list @R{one}"),
            30..38 => format!("burst {} conflict={}", random.u8(2..16), random.u8(20..=100)),
            38..44 => "pause".to_owned(),
            44..54 => format!("step {}", random.u8(1..40)),
            54..60 => format!("deliver to=R{one}"),
            60..62 => format!("drop to=R{one}"),
            62..68 => "run".to_owned(),
            68..78 => "settle".to_owned(),
            78..83 => format!("sleep {}ms", random.u16(1..2_000)),
            83..85 => format!("crash R{one}"),
            85..89 => format!("restart R{one}"),
            89..91 if one != other => format!("cut R{one} R{other}"),
            91 => format!("loss {}", random.u8(..30)),
            92..95 => "heal".to_owned(),
            95..97 => format!("replace R{one}"),
            _ => format!("resize {}", [3, 5, 7][random.usize(..3)]),
        }
    }
}

impl fmt::Display for RandomRun {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "seed {}: {}\n{}", self.seed, self.script.join("; "), self.user.text())
    }
}
