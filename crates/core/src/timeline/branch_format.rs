//! Exports a branch as text that reproduces it: a recording, a script, a test, or a token of one
//! line.

use std::fmt::Write;

use strum::{EnumCount, EnumString, IntoStaticStr, VariantArray};

use crate::script::command::ScriptCommand;
use crate::script::session::Session;
use crate::sim::cluster::SimulatedCluster;
use crate::sim::schedule::flags;
use crate::timeline::packed::Allowance;
use crate::timeline::packed_run::{self, Refusal, RunLimits};
use crate::timeline::recorder::Recorder;
use crate::timeline::tree::{Branch, BranchId, RunTree};
use epaxos_observe::control::cluster::{Cluster, ProposedOperation, Proposer};
use epaxos_observe::events::cluster_event::{Effect, Step, StepInput};
use epaxos_observe::events::replay_step::{ReplayInput, ReplayStep};
use epaxos_observe::view::View;
use epaxos_protocol::rules::Rules;
use epaxos_protocol::rules::removed::RemovedRule;
use epaxos_protocol::state::retention::Retention;
use epaxos_protocol::terms::command::{Client, Command, Outcome};
use epaxos_protocol::terms::epoch::ChangeRequest;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::time::Time;

/// The file format of an exported branch.
#[derive(EnumCount, VariantArray, IntoStaticStr, EnumString)]
#[strum(serialize_all = "kebab-case")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BranchFormat {
    /// A recording, as `--record` writes it.
    Recording,
    /// A script for `run` with the same steps at the same times.
    Script,
    /// A Rust test that replays the run and compares its effects.
    Rust,
}

impl BranchFormat {
    /// All formats.
    pub const ALL: [Self; Self::COUNT] = *Self::VARIANTS.first_chunk().unwrap();

    /// Returns the name that commands use.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Returns the file name extension.
    pub fn extension(self) -> &'static str {
        match self {
            Self::Recording => "jsonl",
            Self::Script => "script",
            Self::Rust => "rs",
        }
    }

    /// Describes the format in one line.
    pub fn about(self) -> &'static str {
        match self {
            Self::Recording => "the branch as a recording, for replay",
            Self::Script => "the branch as a script, for run",
            Self::Rust => "the branch as a Rust test",
        }
    }

    /// Returns the branch in this format.
    pub fn write(self, run_tree: &RunTree, branch: BranchId) -> Result<String, String> {
        match self {
            Self::Recording => recording(run_tree, branch),
            Self::Script => script(run_tree, branch),
            Self::Rust => rust(run_tree, branch),
        }
    }
}

/// Returns a branch as a recording.
pub fn recording(run_tree: &RunTree, branch: BranchId) -> Result<String, String> {
    recording_of(run_tree, branch, run_tree.get(branch).map_or(0, Branch::len))
}

/// Returns the first steps of a branch as a recording.
pub(super) fn recording_of(
    run_tree: &RunTree,
    branch: BranchId,
    steps: u64,
) -> Result<String, String> {
    record(run_tree, branch, steps).map(|(text, _)| text)
}

/// Returns the first steps of a branch as a recording, and the cluster after them.
fn record(
    run_tree: &RunTree,
    branch: BranchId,
    steps: u64,
) -> Result<(String, SimulatedCluster), String> {
    run_tree.check_reproducible()?;
    let mut cluster = run_tree.start();
    cluster.record_events();
    let config = run_tree.config();
    let (mut recorder, mut text) = Recorder::new(config);
    text.push('\n');
    for at in 0..steps {
        run_tree.replay_step(branch, at, &mut cluster).map_err(|it| it.to_string())?;
        cluster.take_events().iter().for_each(|event| recorder.record_event(event));
        for line in recorder.lines(&cluster.view().log) {
            writeln!(text, "{line}").expect("strings take any text");
        }
    }
    writeln!(text, "{}", recorder.end()).expect("strings take any text");
    Ok((text, cluster))
}

/// Returns a branch as a script that replays it message by message, at the same times. The function
/// runs the script as it writes it, and fails if a command has other effects than the step.
fn script(run_tree: &RunTree, branch: BranchId) -> Result<String, String> {
    run_tree.check_reproducible()?;
    let mut config = run_tree.config().clone();
    if let Some(removed) = RemovedRule::of(config.options.rules) {
        return Err(format!("a script cannot turn a rule off ({removed}); use export recording"));
    }
    if config.options.rules.is_first_release {
        // No option selects these rules. Many runs have the same steps with the next ones.
        let Retention { gossip_every, retain, max_lag, .. } = config.options.retention;
        config.options.retention =
            Retention { gossip_every, retain, max_lag, ..Retention::default() };
        config.options.rules = &Rules::UNSAFE_FORGETTING;
    }
    let flags = flags(&config);
    let mut lines = vec![
        "# Replays a run step by step, at the recorded times.".to_owned(),
        format!("# epaxos-tui run FILE {flags}"),
        "pause".to_owned(),
    ];
    let (mut original, mut played) = (run_tree.start(), SimulatedCluster::new(config));
    let mut session = Session::default();
    session.perform(&mut played, &ScriptCommand::Pause)?;
    for (at, step) in (0..).zip(run_tree.steps(branch, 0)) {
        let fails = |reason: String| format!("a script cannot contain #{at}: {reason}");
        for line in commands(step, &played).map_err(fails)? {
            let command = ScriptCommand::parse(&line);
            let command = command.map_err(|error| fails(error.to_string()))?;
            let command = command.ok_or_else(|| fails("the line is empty".to_owned()))?;
            session.perform(&mut played, &command).map_err(fails)?;
            lines.push(line);
        }
        run_tree.replay_step(branch, at, &mut original).map_err(|it| it.to_string())?;
        let last = |cluster: &SimulatedCluster| cluster.view().log.iter().next_back().cloned();
        let same = match (last(&played), last(&original)) {
            (Some(is), Some(expected)) => is_alike(&is.step, &expected.step),
            _ => false,
        };
        if !same {
            return Err(fails("its commands have other effects".to_owned()));
        }
    }
    lines.push("status".to_owned());
    Ok(lines.join("\n") + "\n")
}

/// Whether two steps have the same effects, apart from request names. A script cannot lose a
/// message at its sender, so it drops the message at the receiver.
fn is_alike(is: &Step, expected: &Step) -> bool {
    if let StepInput::Lose(envelope) = &expected.input {
        return matches!(&is.input, StepInput::Drop(other) if other.id == envelope.id);
    }
    let sent = |step: &Step| -> Vec<_> {
        let sent = step.effects.iter().filter_map(|effect| match effect {
            Effect::Send(it) => Some((it.id, it.to, it.message.kind(), it.message.instance())),
            Effect::Event(_) | Effect::Reply(_) => None,
        });
        sent.collect()
    };
    let is_in_time = is.now == expected.now || matches!(is.input, StepInput::Wipe(_));
    is_in_time
        && (is.replica, is.input.name(), sent(is), is.timer)
            == (expected.replica, expected.input.name(), sent(expected), expected.timer)
}

/// Returns the commands that have the effects of a step, in a cluster that has replayed the steps
/// before it.
fn commands(step: &ReplayStep, played: &SimulatedCluster) -> Result<Vec<String>, String> {
    let replica = step.replica;
    let line = match &step.input {
        ReplayInput::Propose(commands) => proposal(replica, commands)?,
        ReplayInput::Deliver(id) => format!("deliver {id}"),
        ReplayInput::Drop(id) => format!("drop {id}"),
        // The command `drop` acts on the receiver, which has another clock.
        ReplayInput::Lose(id) => return Ok(vec![format!("drop {id}")]),
        ReplayInput::Duplicate(id, _) => format!("dup {id}"),
        ReplayInput::Wake => format!("wake {replica}"),
        ReplayInput::Crash => format!("crash {replica}"),
        ReplayInput::Restart => format!("restart {replica}"),
        ReplayInput::Reconnect(peers) => {
            ScriptCommand::Reconnect { replica, from: peers.iter().collect() }.to_string()
        }
        ReplayInput::Wipe(_) => ScriptCommand::Wipe { replica }.to_string(),
        ReplayInput::Change(request) => change(replica, request, played.view())?,
        ReplayInput::Unreachable(peers) => {
            ScriptCommand::Unreachable { replica, peers: peers.iter().collect() }.to_string()
        }
        ReplayInput::Load(_) | ReplayInput::Show(_) => return Err(STORED.to_owned()),
        ReplayInput::Panic(_) | ReplayInput::Failed(_) => {
            return Err("the replica panicked".to_owned());
        }
    };
    // No command sets the clock of a replica before it exists.
    if replica.index() >= played.view().replicas.len() {
        return Ok(vec![line]);
    }
    let due = played.host(replica).next_timer().map(|(due, _)| due);
    let shows = match step.input {
        // `wake` sets the clock forward.
        ReplayInput::Wake => due.into_iter().chain([played.replicas().clock(replica)]).max(),
        _ => Some(played.replicas().clock(replica)),
    };
    let mut lines = Vec::new();
    if shows.is_none_or(|shows| shows < step.now) {
        let time = step.now.since(Time::default());
        lines.push(ScriptCommand::Clock { replica, time }.to_string());
    }
    lines.push(line);
    Ok(lines)
}

fn change(at: ReplicaId, request: &ChangeRequest, view: &View) -> Result<String, String> {
    let size = request.members.len();
    let is_new = |id: &ReplicaId| {
        let present = view.replica(at).membership.members(view.config.replicas());
        let both = present.get(id.index()).zip(request.members.get(id.index()));
        both.is_some_and(|(old, new)| old.incarnation != new.incarnation)
    };
    let replaced: Vec<_> = view.ids().filter(is_new).map(|id| id.to_string()).collect();
    match (size == view.quorums_at(at).replicas(), replaced.is_empty()) {
        (true, false) => Ok(format!("replace {} @{at}", replaced.join(" "))),
        (false, true) => Ok(format!("resize {size} @{at}")),
        _ => Err("neither replace nor resize makes this membership change".to_owned()),
    }
}

fn proposal(at: ReplicaId, commands: &[Command]) -> Result<String, String> {
    if commands.iter().any(Command::is_sweep) {
        return Err("a script cannot propose a sweep".to_owned());
    }
    let proposed = |Command { request, operation }: &Command| {
        // The script chooses the same names for all other requests.
        let is_named =
            matches!(request.client, Client::Named(_)) && !Proposer::default().is_own(request);
        ProposedOperation {
            operation: operation.clone(),
            request: is_named.then(|| request.clone()),
        }
    };
    let operations = commands.iter().map(proposed).collect();
    Ok(ScriptCommand::Propose { at: Some(at), operations }.to_string())
}

/// Returns a branch as a Rust test. The test replays the run, compares the digest after each step,
/// and then compares the instances of each replica.
fn rust(run_tree: &RunTree, branch: BranchId) -> Result<String, String> {
    let (recording, end) = record(run_tree, branch, run_tree.get(branch).map_or(0, Branch::len))?;
    let known = known(end.view());
    let mut ended = String::new();
    for line in &known {
        writeln!(ended, "    {line:?},").expect("strings take any text");
    }
    let fence = "#".repeat(longest_run_of_hashes(&recording) + 1);
    let count = known.len().to_string();
    let parts =
        [("count", &count), ("ended", &ended), ("fence", &fence), ("recording", &recording)];
    let fill =
        |text: String, (name, value): (&str, &String)| text.replace(&format!("{{{name}}}"), value);
    // The recording comes last, because it may contain the name of a placeholder.
    Ok(parts.into_iter().fold(TEST.to_owned(), fill))
}

/// The test, with placeholders.
const TEST: &str = include_str!("../../assets/exported_test.rs.txt");

fn longest_run_of_hashes(text: &str) -> usize {
    text.split(|c| c != '#').map(str::len).max().unwrap_or(0)
}

/// Lists each instance at each replica, and each replica's store, one per line. Exported tests contain these lines.
pub fn known(view: &View) -> Vec<String> {
    let mut lines = Vec::new();
    for id in view.ids() {
        let replica = view.replica(id);
        for (instance, own) in replica.instances.iter() {
            let (phase, attributes, payload) = (own.phase, own.attributes, &own.payload);
            lines.push(format!("{id} {instance} {phase} {attributes} {payload:#}"));
        }
        for (key, value) in replica.store.iter() {
            let [key, value] = [key.as_bytes(), value].map(|it| Outcome::Found(it.into()));
            lines.push(format!("{id} {key:#} = {value:#}"));
        }
    }
    lines
}

/// Returns a short branch as one line, which people can paste anywhere.
pub fn token(run_tree: &RunTree, branch: BranchId) -> Result<String, String> {
    let len = run_tree.get(branch).map_or(0, Branch::len);
    if len > TOKEN_STEPS {
        return Err(format!(
            "a token can have {TOKEN_STEPS} steps, and the branch has {len}; use export recording FILE"
        ));
    }
    let recording = recording(run_tree, branch)?;
    let token = format!("{TOKEN}{}", packed_run::pack(&recording));
    let too_large = |_| "the run is too large for a token; use export recording FILE".to_owned();
    of_token(&token).map(|_| token).map_err(too_large)
}

/// Whether a text starts like a token.
pub fn is_token(text: &str) -> bool {
    text.trim_start().starts_with(TOKEN)
}

/// Returns the recording in a token. Refuses one that is out of proportion to the length of the token.
pub fn of_token(token: &str) -> Result<String, String> {
    let token = token.trim();
    let allowance = Allowance::of(token.len());
    let limits = RunLimits { steps: TOKEN_STEPS, bytes: TOKEN_BYTES_MAX, allowance };
    let packed = token.strip_prefix(TOKEN).ok_or(Refusal::Damaged);
    packed.and_then(|packed| packed_run::unpack(packed, limits)).map_err(|it| it.sentence("token"))
}

/// Why no format contains a run that begins with stored state.
const STORED: &str = "this run continues from an earlier state";

/// The start of every token. The recording in the token has its own version.
const TOKEN: &str = "epaxos:";

/// How many steps a token may hold: about ten kilobytes.
const TOKEN_STEPS: u64 = 300;

/// The largest recording that a token may hold, in bytes. The limit protects against decompression
/// bombs.
const TOKEN_BYTES_MAX: usize = 4_000_000;
