//! The file format of a recording: one JSON object per line. The first line describes the cluster.
//! Each further line is a step, with the digest of its effects. The last line holds the number of
//! steps; it is missing if the recording was interrupted. `docs/reference/formats.md` lists the fields.

use std::collections::BTreeMap;
use std::num::NonZeroU64;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};

use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_protocol::replica::{HOLD_AFTER_MAX, Options, ReplyOn, Timeouts};
use epaxos_protocol::round_trips::QuorumOrder;
use epaxos_protocol::rules::Rules;
use epaxos_protocol::rules::removed::RemovedRule;
use epaxos_protocol::state::retention::{FETCH_AFTER, Retention};
use epaxos_protocol::terms::command::{Client, Command, Key, Operation, RequestId};
use epaxos_protocol::terms::epoch::{ChangeRequest, Incarnation};
use epaxos_protocol::terms::id::{ParseIdError, ReplicaId};
use epaxos_protocol::util::thresholds::Thresholds;

/// The version of the format. The reader rejects all others.
pub(crate) const VERSION: u64 = 1;

/// The first line: the cluster configuration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[expect(clippy::struct_excessive_bools, reason = "the options are independent")]
pub(super) struct Header {
    /// The version. This field marks the file as a recording.
    pub epaxos_recording: u64,
    replicas: usize,
    thrifty: bool,
    batch: bool,
    reply_on: ReplyTime,
    seed: u64,
    fast_path_us: u64,
    resend_us: u64,
    resend_max_us: u64,
    recover_us: Option<u64>,
    gossip_every: u64,
    #[serde(alias = "keep")]
    retain: u64,
    #[serde(alias = "keep_most")]
    max_lag: u64,
    /// Without the three limits in bytes, the replicas follow [`Rules::FIRST_RELEASE`].
    #[serde(skip_serializing_if = "Option::is_none")]
    gossip_bytes: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    retain_bytes: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    max_lag_bytes: Option<u64>,
    #[serde(default = "default_fetch_after", skip_serializing_if = "is_default_fetch_after")]
    fetch_after: u64,
    #[serde(default, skip_serializing_if = "is_default")]
    quorum_order: QuorumOrder,
    #[serde(default, skip_serializing_if = "is_default")]
    adaptive_timeouts: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    single_acceptor: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    hold_after: Option<NonZeroU64>,
    #[serde(default, skip_serializing_if = "is_default")]
    resumes_snapshots: bool,
    /// Without this field, the replicas do not ask for decisions that block them.
    #[serde(default, skip_serializing_if = "is_default")]
    ask_us: Option<u64>,
    /// Without this field, the replicas follow [`Rules::UNSAFE_FORGETTING`].
    #[serde(default, skip_serializing_if = "is_default")]
    safe_forgetting: bool,
    /// The thresholds that are below their defaults, by name.
    #[serde(default, skip_serializing_if = "is_default")]
    thresholds: BTreeMap<String, u64>,
    /// The name of the [`RemovedRule`] that the replicas lack.
    #[serde(default, skip_serializing_if = "is_default")]
    rule_off: Option<String>,
}

/// When replicas answer clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum ReplyTime {
    Execute,
    Commit,
}

/// One step: every line except the first and the last.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct StepRecord {
    pub n: u64,
    pub t_us: u64,
    pub replica: String,
    pub event: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copy: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commands: Option<Vec<CommandRecord>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sentence: Option<String>,
    /// The replicas whose links work again, or that are unreachable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub peers: Option<Vec<String>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub incarnation: Option<Incarnation>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request: Option<ChangeRequest>,
    /// Whether the step reached a replica and had no effects.
    #[serde(default, skip_serializing_if = "is_default")]
    pub silent: bool,
    /// The commands that set the network conditions, if they changed before this step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gates: Option<Vec<String>>,
    /// The state of the replica, [packed](super::packed), if the steps before it are unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state: Option<String>,
    /// The message, [packed](super::packed), if the recording does not contain its sending.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unseen: Option<String>,
    pub digest: String,
}

/// The last line of a complete recording.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct EndRecord {
    /// The number of steps.
    pub end: u64,
    /// Why the recording ends, if the run continued.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub why: Option<String>,
}

/// A proposed command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct CommandRecord {
    /// The client's name. None for an anonymous client.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    client: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    via: Option<String>,
    number: u64,
    op: Verb,
    key: String,
    /// The value of a put, if it is text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    value: Option<String>,
    /// The value of a put in Base64, if it is not text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    bytes: Option<String>,
    /// The [words](Operation::words) of a transaction or a list.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    words: Vec<Word>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
enum Word {
    Text(String),
    Base64 { bytes: String },
}

impl Word {
    fn of(word: &[u8]) -> Self {
        let encoded = |_| Self::Base64 { bytes: STANDARD.encode(word) };
        std::str::from_utf8(word).map_or_else(encoded, |text| Self::Text(text.to_owned()))
    }

    fn decode(&self) -> Result<Vec<u8>, String> {
        match self {
            Self::Text(text) => Ok(text.clone().into_bytes()),
            Self::Base64 { bytes } => decode(bytes),
        }
    }
}

fn decode(base64: &str) -> Result<Vec<u8>, String> {
    STANDARD.decode(base64).map_err(|error| format!("\"{base64}\" is not Base64: {error}"))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Verb {
    Put,
    Get,
    Del,
    Txn,
    List,
}

fn default_fetch_after() -> u64 {
    FETCH_AFTER
}

#[cfg_attr(
    target_pointer_width = "64",
    expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")
)]
fn is_default_fetch_after(it: &u64) -> bool {
    *it == FETCH_AFTER
}

fn is_default<T: Default + PartialEq>(it: &T) -> bool {
    *it == T::default()
}

impl Header {
    pub(super) fn of(config: &ClusterConfig) -> Self {
        let Options { thrifty, seed, retention, .. } = config.options;
        let Retention { gossip_every, gossip_bytes, fetch_after, .. } = retention;
        let Retention { retain, retain_bytes, max_lag, max_lag_bytes, .. } = retention;
        let Timeouts { fast_path, resend, resend_max, recover } = config.options.timeouts;
        let micros =
            |time: std::time::Duration| u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
        let (lowered, rules) = (config.options.thresholds.lowered(), config.options.rules);
        let in_bytes = |limit| (!rules.is_first_release).then_some(limit);
        Self {
            epaxos_recording: VERSION,
            replicas: config.replicas(),
            thrifty,
            batch: config.batch,
            reply_on: match config.reply_on() {
                ReplyOn::Execute => ReplyTime::Execute,
                ReplyOn::Commit => ReplyTime::Commit,
            },
            seed,
            fast_path_us: micros(fast_path),
            resend_us: micros(resend),
            resend_max_us: micros(resend_max),
            recover_us: recover.map(micros),
            gossip_every,
            retain,
            max_lag,
            gossip_bytes: in_bytes(gossip_bytes),
            retain_bytes: in_bytes(retain_bytes),
            max_lag_bytes: in_bytes(max_lag_bytes),
            fetch_after,
            quorum_order: config.options.quorum_order,
            adaptive_timeouts: config.options.adaptive_timeouts,
            single_acceptor: config.options.single_acceptor,
            hold_after: config.options.hold_after,
            resumes_snapshots: config.options.resumes_snapshots,
            ask_us: config.options.ask_after.map(micros),
            safe_forgetting: *rules != Rules::UNSAFE_FORGETTING && !rules.is_first_release,
            thresholds: lowered.map(|(threshold, value)| (threshold.to_string(), value)).collect(),
            rule_off: RemovedRule::of(rules).map(|removed| removed.to_string()),
        }
    }

    /// Returns the cluster configuration, or the reason why it is not valid.
    pub(super) fn config(&self) -> Result<ClusterConfig, String> {
        use epaxos_protocol::terms::quorum::CLUSTER_SIZES;
        use std::time::Duration;
        if !CLUSTER_SIZES.contains(&self.replicas) {
            return Err(format!("a cluster has 3, 5, 7 or 9 replicas, not {}", self.replicas));
        }
        if [self.fast_path_us, self.resend_us, self.resend_max_us].contains(&0)
            || [self.recover_us, self.ask_us].contains(&Some(0))
        {
            return Err("with a timeout of 0, replicas never come to rest".to_owned());
        }
        if self.single_acceptor && self.replicas != 3 {
            return Err("a single acceptor needs 3 replicas".to_owned());
        }
        if self.hold_after.is_some_and(|limit| limit.get() > HOLD_AFTER_MAX) {
            return Err(format!("hold_after is at most {HOLD_AFTER_MAX}"));
        }
        let lowered = self.thresholds.iter().map(|(name, value)| (name.as_str(), *value));
        let mut config = ClusterConfig { batch: self.batch, ..ClusterConfig::new(self.replicas) };
        config.options = Options {
            thrifty: self.thrifty,
            quorum_order: self.quorum_order,
            adaptive_timeouts: self.adaptive_timeouts,
            single_acceptor: self.single_acceptor,
            hold_after: self.hold_after,
            resumes_snapshots: self.resumes_snapshots,
            ask_after: self.ask_us.map(Duration::from_micros),
            reply_on: match self.reply_on {
                ReplyTime::Execute => ReplyOn::Execute,
                ReplyTime::Commit => ReplyOn::Commit,
            },
            timeouts: Timeouts {
                fast_path: Duration::from_micros(self.fast_path_us),
                resend: Duration::from_micros(self.resend_us),
                resend_max: Duration::from_micros(self.resend_max_us),
                recover: self.recover_us.map(Duration::from_micros),
            },
            seed: self.seed,
            retention: Retention {
                gossip_every: self.gossip_every.max(1),
                gossip_bytes: self.gossip_bytes.unwrap_or_default().max(1),
                retain: self.retain,
                retain_bytes: self.retain_bytes.unwrap_or_default(),
                max_lag: self.max_lag,
                max_lag_bytes: self.max_lag_bytes.unwrap_or_default(),
                fetch_after: self.fetch_after,
            },
            thresholds: Thresholds::from_named(lowered).map_err(|error| error.to_string())?,
            rules: Rules::with_unsafe_forgetting(!self.safe_forgetting),
            ..config.options
        };
        match [self.gossip_bytes, self.retain_bytes, self.max_lag_bytes] {
            [Some(_), Some(_), Some(_)] => {}
            [None, None, None] => config.options = config.options.as_in_first_release(),
            _ => return Err("gossip_bytes, retain_bytes or max_lag_bytes is missing".to_owned()),
        }
        if let Some(name) = &self.rule_off {
            config.options.rules = RemovedRule::named(name)?.rules();
        }
        Ok(config)
    }
}

impl CommandRecord {
    pub(super) fn of(command: &Command) -> Self {
        let (client, via) = match &command.request.client {
            Client::Named(name) => (Some(name.to_string()), None),
            Client::Anonymous(replica) => (None, Some(replica.to_string())),
        };
        let (op, value) = match &command.operation {
            Operation::Put(_, value) => (Verb::Put, Some(value)),
            Operation::Get(_) => (Verb::Get, None),
            Operation::Delete(_) => (Verb::Del, None),
            Operation::Transaction(_) => (Verb::Txn, None),
            Operation::List(_) => (Verb::List, None),
            Operation::Sweep(sweep) => {
                return Self::of(&Command {
                    request: command.request.clone(),
                    operation: sweep.to_stored(),
                });
            }
        };
        let words = matches!(op, Verb::Txn | Verb::List).then(|| command.operation.words());
        let text = value.map(|value| std::str::from_utf8(value));
        Self {
            client,
            via,
            number: command.request.number,
            op,
            key: command.operation.key().to_string(),
            value: text.and_then(Result::ok).map(str::to_owned),
            bytes: text.and_then(Result::err).and(value).map(|value| STANDARD.encode(value)),
            words: words.iter().flatten().map(|word| Word::of(word)).collect(),
        }
    }

    pub(super) fn command(&self, replicas: usize) -> Result<Command, String> {
        let client = match (&self.client, &self.via) {
            (Some(name), None) => Client::Named(name.as_str().into()),
            (None, Some(via)) => Client::Anonymous(replica(via, replicas)?),
            _ => {
                return Err("a command needs either \"client\" or \"via\"".to_owned());
            }
        };
        // A run that continues must have further numbers.
        let highest = if self.client.is_some() { u64::MAX - (1 << 32) } else { u64::MAX / 2 };
        if self.number > highest {
            return Err(format!("{} is not a request number", self.number));
        }
        let key = Key::from(self.key.as_str());
        let operation = match (self.op, &self.value, &self.bytes) {
            (Verb::Put, Some(value), None) => Operation::Put(key, value.as_bytes().into()),
            (Verb::Put, None, Some(bytes)) => Operation::Put(key, decode(bytes)?.into()),
            (Verb::Txn | Verb::List, None, None) => {
                let words: Result<Vec<_>, _> = self.words.iter().map(Word::decode).collect();
                Operation::from_words(&words?).map_err(|error| format!("in \"words\", {error}"))?
            }
            (Verb::Get, None, None) => Operation::Get(key),
            (Verb::Del, None, None) => Operation::Delete(key),
            _ => return Err("a put needs one value, and any other command none".to_owned()),
        };
        Ok(Command::from_stored(RequestId { client, number: self.number }, operation))
    }
}

/// Returns the replica with this name in a cluster of `replicas`.
pub(super) fn replica(name: &str, replicas: usize) -> Result<ReplicaId, String> {
    let id: ReplicaId = name.parse().map_err(|error: ParseIdError| error.to_string())?;
    if id.index() < replicas {
        Ok(id)
    } else {
        Err(format!("a cluster of {replicas} replicas has no {id}"))
    }
}
