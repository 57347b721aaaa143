//! A command that fails changes nothing.

use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::session::Session;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::ClusterConfig;

/// `@` stands for a random replica, which may not exist.
const COMMANDS: &str = "pause; pause; run; burst 7; burst 9 conflict=50; put x 1 at=@; batch 'put x 2' 'get y' at=@; \
    crash @; crash @; restart @; wipe @; replace @; resize 3; resize 7; step 3; step all; round; deliver to=@; \
    drop from=@; dup to=@; hold to=@; release; partition @ @; cut @ @; heal; heal @; reconnect @ @; wake @; \
    unreachable @ @; delay 10ms; sleep 50ms; settle; topology sosp-3; clock @ 1s";

#[test]
fn a_failed_command_takes_no_step_and_keeps_the_conditions() {
    let templates: Vec<_> = COMMANDS.split("; ").collect();
    let mut failures = 0;
    for seed in 0..40 {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut cluster = SimulatedCluster::new(ClusterConfig::new(5));
        let mut session = Session::default();
        for _ in 0..40 {
            let mut line = random.choice(&templates).unwrap().to_string();
            while line.contains('@') {
                line = line.replacen('@', &format!("R{}", random.u8(..6)), 1);
            }
            let Ok(Some(command)) = ScriptCommand::parse(&line) else { continue };
            let state = |cluster: &SimulatedCluster| {
                (cluster.view().log.len(), cluster.view().conditions.clone())
            };
            let before = state(&cluster);
            if let Err(reason) = session.perform(&mut cluster, &command) {
                assert_eq!(state(&cluster), before, "seed {seed}: {line}: {reason}");
                failures += 1;
            }
        }
    }
    assert!(failures > 300, "{failures}");
}
