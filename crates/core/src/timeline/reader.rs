//! Reads a recording, up to the first line that is not valid.

use std::fmt;
use std::sync::Arc;

use serde_json::Value;

use crate::script::conditions;
use crate::timeline::digest::Digests;
use crate::timeline::packed::{Allowance, unpack_message, unpack_shown, unpack_stored};
use crate::timeline::recording::{EndRecord, Header, StepRecord, VERSION, replica};
use crate::timeline::tree::{BranchId, RunTree};
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::ClusterEvent;
use epaxos_observe::events::replay_step::{ReplayInput, ReplayStep};
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::text::former_names::Named;
use epaxos_observe::text::json_error::name_comment;
use epaxos_protocol::state::validity::are_members;
use epaxos_protocol::terms::command::Command;
use epaxos_protocol::terms::epoch::Incarnation;
use epaxos_protocol::terms::id::{MessageId, ParseIdError, REPLICAS_MAX};
use epaxos_protocol::terms::time::Time;

/// A run that was read from a recording.
#[derive(Clone, Debug)]
pub struct Recorded {
    /// The run.
    pub run_tree: RunTree,
    /// The recorded digest after each step.
    pub digests: Vec<u64>,
    /// Whether the digests can be compared. Those of the first release were hashes of its memory.
    pub has_comparable_digests: bool,
    /// The first invalid line, if the file is not valid to its end.
    pub damage: Option<Damage>,
    /// Why the recording ends, if the run continued.
    pub why: Option<String>,
    /// Whether the members may differ from the first ones. Only the replay can then check the IDs.
    has_changes: bool,
}

/// The first invalid line of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Damage {
    /// The line number, from 1.
    pub line: usize,
    /// What is wrong, as a sentence.
    pub reason: String,
}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}: {}", self.line, self.reason)
    }
}

/// Why a file is not a recording.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotARecording {
    /// The first line is not valid.
    #[error("this is not a recording: {0}")]
    Header(String),
    /// Another version of the program wrote the file.
    #[error("the recording has version {0}, and this program reads version {VERSION}")]
    Version(u64),
    /// The first line has this unknown field.
    #[error(
        "the first line has the unknown field {0:?}; a later release may have written the file"
    )]
    Later(String),
}

/// How the replay differs from the recording.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Difference {
    /// The step has other effects.
    #[error(
        "#{at} has other effects than recorded: it is not deterministic, or the program differs"
    )]
    Digest {
        /// The number of the step, from 0.
        at: u64,
    },
    /// The step is not possible.
    #[error("#{at} is not possible: {reason}")]
    Impossible {
        /// The number of the step, from 0.
        at: u64,
        /// Why, as a sentence.
        reason: String,
    },
}

impl Recorded {
    /// Returns a run without digests.
    pub(super) fn of(run_tree: RunTree) -> Self {
        Self {
            run_tree,
            digests: Vec::new(),
            has_comparable_digests: true,
            damage: None,
            why: None,
            has_changes: false,
        }
    }

    /// Reads a file of any content. The run ends before the first line that is not valid.
    pub fn read(file: impl AsRef<[u8]>) -> Result<Self, NotARecording> {
        Self::read_within(file.as_ref(), &mut Allowance::of(file.as_ref().len()))
    }

    pub(super) fn read_within(
        file: &[u8],
        allowance: &mut Allowance,
    ) -> Result<Self, NotARecording> {
        let mut lines = (1..).zip(file.split_inclusive(|byte| *byte == b'\n'));
        let (_, first) = lines.next().unwrap_or((1, b""));
        let first = as_text(first).map_err(NotARecording::Header)?;
        let (header, has_comparable_digests) = header(first)?;
        let run_tree = RunTree::new(header.config().map_err(NotARecording::Header)?);
        let mut recorded = Self { has_comparable_digests, ..Self::of(run_tree) };
        let (mut ended, mut last) = (false, 1);
        for (line, bytes) in lines {
            last = line;
            let read = recorded.read_line(bytes, ended, allowance);
            match read {
                Ok(end) => ended = end,
                Err(reason) => {
                    recorded.damage = Some(Damage { line, reason });
                    break;
                }
            }
        }
        if !ended && recorded.damage.is_none() {
            let reason = "the last line is missing: the recording was interrupted".to_owned();
            recorded.damage = Some(Damage { line: last + 1, reason });
        }
        Ok(recorded)
    }

    /// Reads one line. Returns whether it is the last one of the recording.
    fn read_line(
        &mut self,
        bytes: &[u8],
        ended: bool,
        allowance: &mut Allowance,
    ) -> Result<bool, String> {
        if ended {
            return Err("this line follows the last one of the recording".to_owned());
        }
        if !bytes.ends_with(b"\n") {
            return Err("the line was cut off".to_owned());
        }
        let text = as_text(bytes)?;
        let invalid = |error: serde_json::Error| format!("the line is not a step: {error}");
        let value: Value =
            serde_json::from_str(text).map_err(|error| invalid(name_comment(error, text)))?;
        if value.get("end").is_some() {
            let EndRecord { end, why } = serde_json::from_value(value).map_err(invalid)?;
            self.why = why;
            let len = self.run_tree.main().len();
            return if end == len {
                Ok(true)
            } else {
                Err(format!("the recording has {len} steps, not {end}"))
            };
        }
        let record: StepRecord = serde_json::from_value(value).map_err(invalid)?;
        let expected = self.run_tree.main().len();
        if record.n != expected {
            return Err(format!("the line is step {}, but step {expected} is next", record.n));
        }
        let founders = self.run_tree.config().replicas();
        self.has_changes |=
            record.event == "wipe" || record.unseen.is_some() || record.state.is_some();
        let replicas = if self.has_changes { REPLICAS_MAX } else { founders };
        let digest = u64::from_str_radix(&record.digest, 16);
        let digest = digest.map_err(|_| format!("\"{}\" is not a digest", record.digest))?;
        let step = replay_step(&record, founders, replicas, allowance)?;
        if let Some(lines) = &record.gates {
            let new: NetworkConditions = conditions::from_commands(lines, replicas)?;
            self.run_tree.record_event(BranchId::MAIN, &ClusterEvent::Conditions(new));
        }
        self.run_tree.push_step(BranchId::MAIN, step, record.silent);
        if let Some(ended) = self.run_tree.main().ended {
            return Err(format!("the rest is not read: {ended}"));
        }
        self.digests.push(digest);
        Ok(false)
    }

    /// Replays all steps, and compares their digests with the recorded ones. At the first
    /// difference, truncates the run and returns the difference. Without comparable digests, checks that
    /// each step is possible.
    pub fn verify(&mut self) -> Result<(), Difference> {
        let mut digests = Digests::new(self.run_tree.config().replicas());
        let impossible = |at, reason| Difference::Impossible { at, reason };
        let mut cluster = self.run_tree.start();
        for (at, expected) in (0..).zip(&self.digests) {
            self.run_tree.offer_follower(&cluster);
            let replayed = self.run_tree.replay_step(BranchId::MAIN, at, &mut cluster);
            let difference = match (replayed, cluster.view().log.get(at)) {
                (Ok(()), _) if !self.has_comparable_digests => continue,
                (Ok(()), Some(entry)) if digests.add(&entry.step) == *expected => continue,
                (Ok(()), _) => Difference::Digest { at },
                (Err(divergence), _) => impossible(at, divergence.reason),
            };
            let kept = if matches!(difference, Difference::Digest { .. }) { at + 1 } else { at };
            self.run_tree.truncate(kept);
            return Err(difference);
        }
        Ok(())
    }
}

fn as_text(line: &[u8]) -> Result<&str, String> {
    std::str::from_utf8(line).map_err(|error| {
        format!("the line is not text: byte {} is not valid UTF-8", error.valid_up_to() + 1)
    })
}

/// Reads the first line. Returns also whether the digests can be compared.
fn header(line: &str) -> Result<(Header, bool), NotARecording> {
    let odd = |error: serde_json::Error| NotARecording::Header(error.to_string());
    let value: Value =
        serde_json::from_str(line).map_err(|error| odd(name_comment(error, line)))?;
    match value.get("epaxos_recording").and_then(Value::as_u64) {
        Some(VERSION) => {
            let is_first_form = value.get("keep").is_some();
            let header = serde_json::from_value(value).map_err(|error| {
                // Each change of behaviour has added a field.
                let is_unknown = error.to_string().starts_with("unknown field");
                let field = error.to_string().split('`').nth(1).map(str::to_owned);
                field.filter(|_| is_unknown).map_or_else(|| odd(error), NotARecording::Later)
            })?;
            Ok((header, !is_first_form))
        }
        Some(other) => Err(NotARecording::Version(other)),
        None => Err(NotARecording::Header("\"epaxos_recording\" is missing".to_owned())),
    }
}

pub(super) fn replay_step(
    record: &StepRecord,
    founders: usize,
    replicas: usize,
    allowance: &mut Allowance,
) -> Result<ReplayStep, String> {
    let message = |name: &Option<String>| -> Result<MessageId, String> {
        let name = name.as_deref().ok_or("the step names no message")?;
        let id: MessageId = name.parse().map_err(|error: ParseIdError| error.to_string())?;
        replica(&id.sender.to_string(), replicas).map(|_| id)
    };
    if record.t_us > TIME_MAX {
        return Err("the clock shows more than ten years".to_owned());
    }
    let id = replica(&record.replica, replicas)?;
    let state = || record.state.as_deref().ok_or("the step contains no state");
    let input = match Named::Event.present(&record.event) {
        "propose" => {
            let asked = record.commands.iter().flatten();
            let commands: Vec<Command> =
                asked.map(|asked| asked.command(replicas)).collect::<Result<_, _>>()?;
            if commands.is_empty() {
                return Err("the proposal has no commands".to_owned());
            }
            ReplayInput::Propose(commands)
        }
        "deliver" => ReplayInput::Deliver(message(&record.message)?),
        "drop" => ReplayInput::Drop(message(&record.message)?),
        "duplicate" => ReplayInput::Duplicate(message(&record.message)?, message(&record.copy)?),
        "lose" => ReplayInput::Lose(message(&record.message)?),
        "timer" => ReplayInput::Wake,
        "wipe" => {
            let incarnation = record.incarnation.filter(|it| *it != Incarnation::FOUNDER);
            ReplayInput::Wipe(incarnation.ok_or("the step names no new incarnation")?)
        }
        "change" => {
            let request = record.request.clone().filter(|it| are_members(&it.members));
            ReplayInput::Change(request.ok_or("the step has no valid request")?.into())
        }
        "crash" => ReplayInput::Crash,
        "restart" => ReplayInput::Restart,
        event @ ("reconnect" | "unreachable") => {
            let peers = record.peers.iter().flatten().map(|peer| replica(peer, replicas));
            let input = if event == "reconnect" {
                ReplayInput::Reconnect
            } else {
                ReplayInput::Unreachable
            };
            input(peers.collect::<Result<_, _>>()?)
        }
        "load" => ReplayInput::Load(Arc::new(unpack_stored(state()?, id, founders, allowance)?)),
        "show" => ReplayInput::Show(Arc::new(unpack_shown(state()?, id, founders, allowance)?)),
        "panic" => ReplayInput::Panic(record.sentence.clone().unwrap_or_default()),
        other => return Err(format!("the event \"{other}\" is unknown")),
    };
    let unseen = record.unseen.as_deref().map(|text| unpack_message(text, founders, allowance));
    let unseen = unseen.transpose()?.map(Box::new);
    Ok(ReplayStep { replica: id, now: Time(record.t_us), input, unseen })
}

/// The latest time that a clock may show, in microseconds: ten years.
const TIME_MAX: u64 = 10 * 365 * 24 * 3_600 * 1_000_000;
