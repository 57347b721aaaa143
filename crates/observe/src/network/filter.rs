//! Filters for messages, which gates, scripts and lists use.

use std::fmt;

use serde::{Deserialize, Serialize};

use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::message::{Envelope, MessageKind};

/// A condition on messages. Fields that are None match every message. Written like the user's
/// input: `kind=Commit from=R0 to=R3 instance=R0.1`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Filter {
    /// The kind of message.
    pub kind: Option<MessageKind>,
    /// The sender.
    pub from: Option<ReplicaId>,
    /// The receiver.
    pub to: Option<ReplicaId>,
    /// The instance that the message is about.
    pub instance: Option<InstanceId>,
}

impl Filter {
    /// Whether the message matches.
    pub fn matches(&self, envelope: &Envelope) -> bool {
        let message = &envelope.message;
        self.kind.is_none_or(|kind| kind == message.kind())
            && self.from.is_none_or(|from| from == envelope.id.sender)
            && self.to.is_none_or(|to| to == envelope.to)
            && self.instance.is_none_or(|instance| instance == message.instance())
    }

    /// Returns the replicas that it names, also as the leader of its instance.
    pub fn replicas(&self) -> impl Iterator<Item = ReplicaId> + use<> {
        self.from.into_iter().chain(self.to).chain(self.instance.map(|id| id.replica))
    }

    /// Whether every message matches.
    pub fn is_any(&self) -> bool {
        *self == Self::default()
    }
}

impl fmt::Display for Filter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut separator = "";
        let mut term = |name: &str, value: Option<String>| match value {
            Some(value) => {
                let result = write!(f, "{separator}{name}={value}");
                separator = " ";
                result
            }
            None => Ok(()),
        };
        term("kind", self.kind.map(|kind| kind.to_string()))?;
        term("from", self.from.map(|from| from.to_string()))?;
        term("to", self.to.map(|to| to.to_string()))?;
        term("instance", self.instance.map(|instance| instance.to_string()))
    }
}
