//! Plays a scenario on a cluster and records the trace and the answers.
//!
//! | notation | meaning |
//! |---|---|
//! | `cluster` | the first command: create five replicas |
//! | `cluster n=3 thrifty=false reply-on=commit` | the same with options |
//! | `(settle)` | run the command silently |
//! | `!step` | expect an error |
//! | `at=R3` | stands for `@R3` |
//! | `"put x 1"` | one word; quote anything but letters, digits and `_ - . / @` |
//! | `ok` | no output |

use std::error::Error;
use std::fmt::Write;
use std::time::Duration;

use epaxos_analysis::check::Checker;
use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::session::Session;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_protocol::replica::{Replica, ReplyOn};
use epaxos_protocol::terms::command::text;
use epaxos_protocol::terms::id::ReplicaId;
use goldenscript::{Argument, Context};

/// Panics if a replica violates an invariant or the run violates a property.
#[allow(dead_code, reason = "a live cluster does not expose its replicas")]
pub fn check(cluster: &SimulatedCluster) {
    cluster.check_invariants();
    for id in ReplicaId::all(cluster.view().config.replicas()) {
        let silent = cluster.host(id).replica().map(Replica::silent).unwrap_or_default();
        assert_eq!(
            cluster.view().replica(id).silent,
            silent,
            "the view of {id} differs from its state"
        );
    }
    let options = &cluster.view().config.options;
    let mut checker = Checker::new(options.quorums, options.reply_on);
    for entry in cluster.view().log.iter() {
        checker.step(&entry.step);
    }
    checker.finish();
    if let Some(violation) = checker.violations().first() {
        panic!("{violation}");
    }
}

/// A scenario in progress. `cluster` creates a cluster; all other words are commands of the script
/// language.
pub struct Scenario<C, Make> {
    make: Make,
    /// Checks the cluster after every command.
    check: fn(&C),
    cluster: Option<C>,
    session: Session,
    /// The number of trace lines that the output already contains.
    written: u64,
}

impl<C: Cluster, Make: FnMut(ClusterConfig) -> Result<C, String>> Scenario<C, Make> {
    /// Creates a scenario without a cluster. `make` creates the cluster.
    pub fn new(make: Make, check: fn(&C)) -> Self {
        Self { make, check, cluster: None, session: Session::default(), written: 0 }
    }

    /// Returns the cluster in its current state.
    #[allow(dead_code, reason = "some tests do not use it")]
    pub fn cluster(&self) -> Option<&C> {
        self.cluster.as_ref()
    }

    fn start_cluster(&mut self, command: &goldenscript::Command) -> Result<String, Box<dyn Error>> {
        let mut arguments = command.consume_args();
        let replicas = arguments.take_key("n").map_or(Ok(5), str::parse)?;
        let mut config = ClusterConfig::new(replicas);
        config.options.thrifty = arguments.take_key("thrifty").map_or(Ok(true), str::parse)?;
        if arguments.take_key("reply-on") == Some("commit") {
            config.options.reply_on = ReplyOn::Commit;
        }
        let options = &mut config.options;
        options.quorum_order = arguments.take_key("quorum").unwrap_or("ring").parse()?;
        options.hold_after = arguments.take_key("hold-after").map(str::parse).transpose()?;
        options.resumes_snapshots = arguments.take_key("resume").map_or(Ok(false), str::parse)?;
        options.seed = arguments.take_key("seed").map_or(Ok(options.seed), str::parse)?;
        if let Some(millis) = arguments.take_key("recover-after-ms") {
            options.timeouts.recover = Some(Duration::from_millis(millis.parse()?));
        }
        let retention = &mut config.options.retention;
        for (name, option) in [
            ("gossip", &mut retention.gossip_every),
            ("keep", &mut retention.retain),
            ("keep-most", &mut retention.max_lag),
            ("gossip-bytes", &mut retention.gossip_bytes),
            ("keep-bytes", &mut retention.retain_bytes),
            ("keep-most-bytes", &mut retention.max_lag_bytes),
            ("fetch-after", &mut retention.fetch_after),
        ] {
            *option = arguments.take_key(name).map_or(Ok(*option), str::parse)?;
        }
        arguments.reject_next()?;
        let quorums = config.options.quorums;
        self.cluster = Some((self.make)(config)?);
        self.session = Session::default();
        self.written = 0;
        Ok(format!(
            "R0..R{} fast-quorum={} slow-quorum={}",
            quorums.replicas() - 1,
            quorums.fast(),
            quorums.slow(),
        ))
    }
}

impl<C: Cluster, Make: FnMut(ClusterConfig) -> Result<C, String>> goldenscript::Runner
    for Scenario<C, Make>
{
    type Command = goldenscript::Command;

    fn run(&mut self, command: &Self::Command, _: &Context) -> Result<String, Box<dyn Error>> {
        if command.name == "cluster" {
            return self.start_cluster(command);
        }
        let words = command.args.iter().map(|argument| match argument {
            Argument::KeyValue(key, value) => format!("{key}={}", text(value.as_bytes())),
            Argument::Positional(value) => text(value.as_bytes()),
            other => unreachable!("unsupported argument: {other:?}"),
        });
        let words: Vec<_> = words.collect();
        let line = format!("{} {}", command.name, words.join(" "));
        let command = ScriptCommand::parse(&line)?.ok_or("a command has a name")?;
        let cluster = self.cluster.as_mut().ok_or("a scenario must begin with `cluster`")?;
        let answer = self.session.perform(cluster, &command);
        (self.check)(cluster);

        let mut output = String::new();
        for line in cluster.view().trace.iter().filter(|line| line.n >= self.written) {
            writeln!(output, "{line}")?;
        }
        self.written = cluster.view().trace_len;
        for line in answer? {
            writeln!(output, "{line}")?;
        }
        Ok(output)
    }
}
